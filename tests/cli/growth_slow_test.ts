/** Commands do no more than their work. These tests count; `deno task bench --only growth` measures times. */
import { assert, assertEquals } from "@std/assert";
import { RecordQuery } from "../../lib/storage/database/record_row.ts";
import { DiskStore } from "../../lib/storage/disk/disk_store.ts";
import { replaceMethod } from "../server/double.ts";
import { type Owner, testAsOwner } from "./owner.ts";
import { askPage } from "./history/trash/household.ts";

/** Counts the records that the server reads from its database during a command, and its transactions. */
async function workOf(owner: Owner, line: string): Promise<Record<"rows" | "writes", number>> {
  const work = { rows: 0, writes: 0 };
  using _all = replaceMethod(RecordQuery.prototype, "all", (all) =>
    function (this: RecordQuery, ...values) {
      const rows = all.apply(this, values);
      work.rows += rows.length;
      return rows;
    });
  using _get = replaceMethod(RecordQuery.prototype, "get", (get) =>
    function (this: RecordQuery, ...values) {
      work.rows++;
      return get.apply(this, values);
    });
  using _write = replaceMethod(DiskStore.prototype, "write", (write) =>
    function (this: DiskStore, ...values) {
      work.writes++;
      return write.apply(this, values);
    });
  await owner.run(line);
  return work;
}

async function makeFolders(owner: Owner, { top, count }: { top: string; count: number }): Promise<readonly string[]> {
  const folders = Array.from({ length: count }, (_, index) => `${top}/${index}/`);
  for (const folder of [`${top}/`, ...folders]) {
    assertEquals(await owner.send({ method: "MKCOL", target: `/${folder}`, body: "" }), 201);
  }
  return folders;
}

testAsOwner(
  "four times the empty folders take at most five times the reads to move, to list and to undo",
  async (owner) => {
    const rows: number[][] = [];
    for (const count of [20, 80]) {
      await makeFolders(owner, { top: `old${count}`, count });
      const lines = [`move old${count}/ new${count}/`, "log", "undo"];
      rows.push(await Array.fromAsync(lines, async (line) => (await workOf(owner, line)).rows));
    }
    const [few = [], many = []] = rows;
    // The log has the first round, too.
    const limits = few.map((count, index) => (index === 1 ? 8 : 5) * count);
    assert(many.every((count, index) => count <= (limits[index] ?? 0)), `${few} rows, and then ${many}`);
  },
  { onDisk: true },
);

testAsOwner("the links in a folder follow its move and its undo in few transactions", async (owner) => {
  const folders = await makeFolders(owner, { top: "old", count: 60 });
  owner.save(Object.fromEntries(folders.map((folder) => [`${folder}a.txt`, folder])));
  await owner.run("put ~/old");
  for (const folder of folders) await askPage(owner, `POST share?folder=${folder}&kind=read&name=guest`);
  for (const [line, top] of [["move old/ new/", "new"], ["undo", "old"]] as const) {
    const { writes } = await workOf(owner, line);
    assert(writes < folders.length / 2, `${line}: ${writes} transactions`);
    const { shares } = JSON.parse((await askPage(owner, "GET shares.json")).text);
    const places = shares.flatMap(({ read }: { read: string[] }) => read);
    assertEquals(places.sort(), folders.map((folder) => folder.replace("old", top)).sort());
  }
}, { onDisk: true });

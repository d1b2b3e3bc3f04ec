import { assertEquals } from "@std/assert";
import { systemClock } from "../../../lib/clock.ts";
import { FolderWriter, makeOwnFolder, prepareDisk } from "../../../lib/sync/mirror/folder_writer.ts";
import { LocalTree } from "../../../lib/sync/mirror/local_tree.ts";
import { TempDirectory } from "../../temp_directory.ts";
import { needs } from "../../permission.ts";

Deno.test({
  name: "a file counts as placed, even if a program deletes it at once",
  ...needs("read", "write"),
  fn: () => {
    const root = Deno.makeTempDirSync({ prefix: "ring-writer-" });
    const { renameSync } = Deno;
    try {
      makeOwnFolder(root);
      const writer = new FolderWriter(new LocalTree(root, prepareDisk(root)), systemClock);
      const path = writer.newTemporaryPath();
      Deno.writeTextFileSync(path, "abc");
      Deno.renameSync = (from, to) => {
        renameSync(from, to);
        Deno.removeSync(to);
      };
      const record = { name: "a", stamp: "1", sha256: "", size: 3, contentType: "" };
      assertEquals(writer.place(record, { name: "a", path, replaces: undefined })?.size, 3);
    } finally {
      Deno.renameSync = renameSync;
      Deno.removeSync(root, { recursive: true });
    }
  },
});

Deno.test("a file that leaves without a proof is kept for 30 days", needs("read", "write"), () => {
  using directory = new TempDirectory();
  const root = directory.path;
  makeOwnFolder(root);
  let date = Date.parse("2026-12-19T23:00Z");
  const tree = new LocalTree(root, prepareDisk(root));
  const writer = new FolderWriter(tree, { ...systemClock, date: () => date });
  const record = { name: "a", stamp: "1", sha256: "", size: 0, contentType: "" };
  for (const proof of [undefined, "inRing", undefined] as const) {
    Deno.writeTextFileSync(`${root}/a`, "abc");
    const facts = tree.findFacts("a");
    assertEquals(facts && writer.erase(record, { name: "a", file: { facts, proof } }), true);
  }
  const daysAfter = (days: number) => {
    date += days * 86_400_000;
    writer.sweepAside();
    return Array.from(Deno.readDirSync(`${root}/.ring/replaced`), ({ name }) => name).sort();
  };
  assertEquals([daysAfter(30), daysAfter(1)], [["2026-12-19", "2026-12-19 2"], []]);
});

/** A command costs what it touches, not what the ring holds. */
import { assert, assertEquals } from "@std/assert";
import { moveFiles } from "../../lib/cli/files/move.ts";
import { listPrivate } from "../../lib/cli/access/private.ts";
import { DiskStore } from "../../lib/storage/disk/disk_store.ts";
import type { Store } from "../../lib/storage/store.ts";
import { replaceMethod } from "../server/double.ts";
import { eventually } from "../support/eventually.ts";
import { fillFolder } from "./many_files.ts";
import { type Owner, testAsOwner, testWithoutSite } from "./owner.ts";

/** Saves files of the site. They are too many to ask for their readers one by one. */
function saveSite(owner: Owner, round: string): void {
  for (let index = 0; index < 70; index++) owner.save({ [`site/${index}.html`]: `${round} ${index}` });
  owner.save({ [`site/${round}.css`]: round });
}

/** Each command runs once in each round. */
const commands: Readonly<Record<string, (owner: Owner, round: string) => Promise<unknown>>> = {
  "sync": (owner, round) => {
    saveSite(owner, round);
    return owner.run("sync ~/site/ --yes");
  },
  "sync with a changed _headers": async (owner, round) => {
    owner.save({
      "site/_headers": `/*\n  X-Round: ${round}\n/club/*\n  Basic-Auth: ada:${round}\n`,
      "site/club/a.txt": "a",
    });
    await owner.run("sync ~/site/");
    owner.save({ "site/_headers": undefined, "site/club": undefined });
  },
  "sync into a folder": (owner, round) => owner.run(`sync ~/site/ --to copy-${round}/`),
  "put among the other files": (owner, round) => owner.run(`put ~/site/0.html --as Documents/${round}.html`),
  "put of many files among the other files": (owner) => owner.run("put ~/site/ --to Documents/"),
  "sync among the other files, with its readers": (owner) => owner.run("sync ~/site/ --to Documents/pages/"),
  "log": (owner) => owner.run("log --limit 2"),
  "private": (owner, round) => owner.set(`private copy-${round}/`),
  "list of what is private": (owner) => owner.context().ask((client) => listPrivate(client, owner.context())),
  "move of a file": (owner, round) =>
    moveFiles(owner.context(), { from: `Documents/${round}.html`, to: `Documents/${round}.htm` }),
  "move of a folder": (owner, round) => moveFiles(owner.context(), { from: `copy-${round}/`, to: `${round}/` }),
  "undo of many files among the other files": async (owner, round) => {
    saveSite(owner, `${round}-later`);
    const { json } = await owner.run("put ~/site/ --to Documents/");
    await owner.run(`undo ${json.undo}`);
  },
  "status": (owner) => owner.run("status"),
};

/** Counts the records that the store returns during a task. */
async function countRead(task: () => Promise<unknown>): Promise<number> {
  let count = 0;
  using replaced = new DisposableStack();
  for (const method of ["look", "scan", "search", "history"] as const) {
    replaced.use(
      replaceMethod(DiskStore.prototype, method, (original) =>
        function (this: DiskStore, ...values: unknown[]) {
          const result = Reflect.apply(original, this, values);
          count += (result?.records ?? result?.files ?? result)?.length ?? 1;
          return result;
        }),
    );
  }
  await task();
  return count;
}

async function countAll(owner: Owner, round: string): Promise<ReadonlyMap<string, number>> {
  const counts = new Map<string, number>();
  for (const [name, run] of Object.entries(commands)) counts.set(name, await countRead(() => run(owner, round)));
  return counts;
}

for (const [kind, test] of [["with", testAsOwner], ["without", testWithoutSite]] as const) {
  const stores: Store[] = [];
  test(
    `no command reads more beside ten times the files, in a ring ${kind} a site folder`,
    async (owner) => {
      if (kind === "without") await owner.mark("Documents/");
      await fillFolder(owner, "Documents/1/", { count: 900 });
      // The first round creates the files that the others replace.
      await countAll(owner, "first");
      const few = await countAll(owner, "second");
      await fillFolder(owner, "Documents/2/", { count: 8100 });
      // Until the store has written a large change, a search of names is a scan.
      await eventually(() => stores.at(-1)?.count?.("") !== undefined);
      const many = await countAll(owner, "third");
      const grown = [...many].filter(([name, count]) => count > (few.get(name) ?? 0) + 600);
      assertEquals(grown.map(([name, count]) => `${name}: ${few.get(name)}, and then ${count}`), []);
    },
    { onDisk: true, server: { scrubIntervalMs: 3_600_000, onStore: (store) => void stores.push(store) } },
  );
}

testWithoutSite("the first list of what is private gets only the marked records from the database", async (owner) => {
  await fillFolder(owner, "Documents/", { count: 2500 });
  await owner.set("private Documents/999.txt");
  // This waits until the last change is in the table.
  await owner.run("log --limit 1");
  const count = await countRead(async () => {
    const { places } = await owner.context().ask((client) => listPrivate(client, owner.context()));
    assertEquals(places, [{ name: "Documents/999.txt", isPrivate: true }]);
  });
  assert(count < 600, `${count} records`);
}, { onDisk: true, server: { scrubIntervalMs: 3_600_000 } });

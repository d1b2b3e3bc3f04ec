/** A database and its logs are one thing, also in a conflict. */
import { assertEquals } from "@std/assert";
import { testWithoutSite } from "../../../cli/owner.ts";
import { folderTexts } from "../folder_texts.ts";
import { PlayedMirrors } from "../played_mirrors.ts";

// deno-fmt-ignore
const cases = [
  // the common files; the change that is sent first; the other change; the folder of that one afterwards
  [{}, { "x.db-wal": "a" }, { "x.db": "b" }, { "x.db": "old", "x.db-wal": "a", "x (conflict).db": "b" }],
  [{}, { "x.db": "a" }, { "x.db-journal": "b" }, { "x.db": "a", "x (conflict).db": "old", "x (conflict).db-journal": "b" }],
  [{ "x.db-wal": "log" }, { "x.db": "a", "x.db-wal": undefined }, { "x.db": "b" }, { "x.db": "a", "x (conflict).db": "b", "x (conflict).db-wal": "log" }],
  // A log that was written here shows an open database, which waits. A program that has only read makes an empty one.
  [{}, { "x.db": "a" }, { "x.db-wal": "b" }, { "x.db": "old", "x.db-wal": "b" }],
  [{ "x.db-wal": "log" }, { "x.db": "a", "x.db-wal": undefined }, { "x.db-wal": "b" }, { "x.db": "old", "x.db-wal": "b" }],
  [{}, { "x.db": "a" }, { "x.db-wal": "" }, { "x.db": "old", "x.db-wal": "" }],
] as const;

for (const [common, first, second, expected] of cases) {
  const inFolder = (folder: string, texts: Readonly<Record<string, string | undefined>>) =>
    Object.fromEntries(Object.entries(texts).map(([name, text]) => [`${folder}/${name}`, text]));
  testWithoutSite(`${JSON.stringify(first)} meets ${JSON.stringify(second)}`, async (owner) => {
    await using mirrors = await PlayedMirrors.start(owner);
    const { a, b } = mirrors;
    owner.save(inFolder("a", { "x.db": "old", ...common }));
    await mirrors.pass(1000);
    owner.save({ ...inFolder("a", first), ...inFolder("b", second) });
    // The second mirror tries to send its change before it hears of the first.
    for (const machine of [a, b]) {
      machine.disk.report({ now: machine.now, fate: undefined });
      await Array.fromAsync(machine.run({ ms: 1000, isDeaf: true }));
    }
    await mirrors.pass(30_000);
    assertEquals(folderTexts(owner, "b"), expected);
    // The ring has one machine's database with that machine's log.
    const withRows = (texts: object) => Object.fromEntries(Object.entries(texts).filter(([, text]) => text));
    assertEquals(withRows(folderTexts(owner, "a")), withRows({ "x.db": "old", ...common, ...first }));
  });
}

testWithoutSite("the log of an ignored database neither leaves nor arrives", async (owner) => {
  await using mirrors = await PlayedMirrors.start(owner);
  owner.save({ "b/.ringignore": "*.db\n", "b/x.db": "b", "b/y.db": "b", "b/y.db-wal": "b" });
  owner.save({ "a/x.db": "a", "a/x.db-wal": "a" });
  await mirrors.pass(30_000);
  assertEquals(folderTexts(owner, "a"), { "x.db": "a", "x.db-wal": "a" });
  assertEquals(Object.keys(folderTexts(owner, "b")).sort(), [".ringignore", "x.db", "y.db", "y.db-wal"]);
});

testWithoutSite("once an ignored database is gone, its log follows the ring again", async (owner) => {
  await using mirrors = await PlayedMirrors.start(owner);
  owner.save({ "a/x.db": "a", "a/x.db-wal": "a" });
  await mirrors.pass(30_000);
  owner.save({ "b/.ringignore": "*.db\n" });
  await mirrors.pass(30_000);
  Deno.removeSync(owner.path("a/x.db-wal"));
  await mirrors.pass(120_000);
  assertEquals(Object.keys(folderTexts(owner, "b")).sort(), [".ringignore", "x.db", "x.db-wal"]);
  Deno.removeSync(owner.path("b/x.db"));
  await mirrors.pass(120_000);
  assertEquals(Object.keys(folderTexts(owner, "b")), [".ringignore"]);
});

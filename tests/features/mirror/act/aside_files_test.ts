/** The three bounds of `.ring/replaced`. */
import { assertEquals, assertMatch } from "@std/assert";
import { systemClock } from "../../../../lib/runtime/clock.ts";
import { readableNames } from "../../../../lib/runtime/system/files.ts";
import { AsideFiles } from "../../../../lib/features/mirror/act/aside_files.ts";
import { factsOf } from "../../../../lib/features/mirror/notice/local_tree.ts";
import { needs } from "../../../support/permission.ts";
import { TempDirectory } from "../../../support/temp_directory.ts";
import { asideTexts } from "../folder_texts.ts";

/** The copies of a mirror whose disk has 1,000 bytes: it is short with less than 10 free ones. */
function asideIn(root: string) {
  const world = { date: Date.parse("2026-12-19T23:00Z"), free: 1000 };
  const clock = { ...systemClock, date: () => world.date, now: () => world.date };
  const aside = new AsideFiles(root, { clock, spaceOf: () => ({ total: 1000, free: world.free }) });
  const add = (name: string, text: string) => aside.add(name, (path) => Deno.writeTextFileSync(path, text));
  const pass = (days: number) => {
    world.date += days * 86_400_000;
    aside.sweep({ checksSpace: true });
  };
  return { aside, world, add, pass };
}

const permissions = needs("read", "write");

Deno.test("a copy is kept for 30 days", permissions, () => {
  using directory = new TempDirectory();
  const { add, pass } = asideIn(directory.path);
  add("a", "1");
  add("a/b", "2");
  pass(30);
  add("a", "3");
  assertEquals(asideTexts(directory.path), ["a: 1", "a/b: 2", "a: 3"]);
  pass(1);
  assertEquals(asideTexts(directory.path), ["a: 3"]);
});

Deno.test("a name keeps its three newest copies, in three folders of a day at most", permissions, () => {
  using directory = new TempDirectory();
  const { aside, add, pass } = asideIn(directory.path);
  add("other", "stays");
  add("sub/a", "0");
  pass(1);
  for (let number = 1; number <= 12; number++) {
    assertEquals(Deno.readTextFileSync(add("sub/a", `${number}`)), `${number}`);
    const kept = [number - 2, number - 1, number].filter((one) => one >= 0).map((one) => `sub/a: ${one}`);
    assertEquals(asideTexts(directory.path), ["other: stays", ...kept]);
  }
  const folders = Array.from(Deno.readDirSync(`${directory.path}/.ring/replaced`), ({ name }) => name).sort();
  assertEquals(folders, ["2026-12-19", "2026-12-20", "2026-12-20 2", "2026-12-20 3"]);
  assertMatch(aside.takeLines("a").join("\n"), /keeps a copy for 30 days.*\n.*has deleted the oldest/);
  assertEquals(aside.takeLines("a"), []);
});

// deno-fmt-ignore
const rooms = [
  // the free bytes; those of a download; the copies of 10 bytes that stay
  [10, 0, "abc"],
  [9, 0, "c"],
  [50, 40, "abc"],
  [50, 50, "c"],
  // Only without spare room does the download fit.
  [50, 65, ""],
  // It cannot fit.
  [50, 71, "abc"],
] as const;

for (const [free, bytes, expected] of rooms) {
  Deno.test(`with ${free} free bytes and a download of ${bytes}, the copies ${expected} stay`, permissions, () => {
    using directory = new TempDirectory();
    const { aside, world, add, pass } = asideIn(directory.path);
    for (const name of "abc") {
      add(name, "0123456789");
      pass(1);
    }
    aside.takeLines("");
    world.free = free;
    if (bytes === 0) pass(1);
    else aside.makeSpace(bytes);
    assertEquals(asideTexts(directory.path).map(([name]) => name).join(""), expected);
    const files = expected === "" ? '3 files: "a", "b", "c"' : '2 files: "a", "b"';
    const line = `This computer is low on disk space, so x/.ring/replaced no longer keeps its oldest ${files}`;
    assertEquals(aside.takeLines("x"), expected === "abc" ? [] : [line]);
  });
}

Deno.test("a full disk keeps the copies whose room would not help", permissions, () => {
  using directory = new TempDirectory();
  const { world, add, pass } = asideIn(directory.path);
  add("letter", "short");
  world.free = 0;
  pass(1);
  assertEquals(asideTexts(directory.path), ["letter: short"]);
});

Deno.test("age and number end a database that has not changed, and a lack of room does not", permissions, async () => {
  using directory = new TempDirectory();
  const { aside, world, add, pass } = asideIn(directory.path);
  for (let number = 1; number <= 5; number++) {
    const files = ["-wal", ""].map((ending) => {
      const path = `${directory.path}/${number}${ending}`;
      Deno.writeTextFileSync(path, "0123456789");
      return { ending, path, facts: factsOf(Deno.statSync(path)) };
    });
    const database = await aside.databases.prepare("x.db", { files, movedAt: world.date });
    for (const file of files) aside.databases.link(database, file);
  }
  const kept = () => readableNames(`${directory.path}/.ring/databases`).toSorted().join("");
  Deno.writeTextFileSync(`${directory.path}/1-wal`, "a later commit");
  pass(30);
  assertEquals(kept(), "1345");
  add("a", "a plain file");
  world.free = 9;
  aside.makeSpace(20);
  assertEquals(kept(), "1345");
  world.free = 1000;
  pass(1);
  assertEquals(kept(), "1");
});

/** An upgrade from the last release changes no URL and no reader of a file, also while an old server is in the ring. */
import { assertEquals, assertRejects } from "@std/assert";
import { cpSync } from "node:fs";
import { testReleases } from "./release.ts";
import { Access, Belongings, type Readers } from "./ring_access.ts";
import { ringKinds } from "./ring_kinds.ts";

/** The servers that get writes after the upgrade, in this order. */
const tags = ["new", "old"];

/** A line for each answer of a server that differs from the expected one. */
async function compareReaders(ring: Access, expected: Readers): Promise<readonly string[]> {
  const found = await ring.findReaders();
  return Object.keys(expected).filter((question) => found[question] !== expected[question])
    .map((question) => `${question}: ${found[question]} instead of ${expected[question]}`);
}

for (const [description, { flags = [], hasSecret = true, fill, open, write }] of Object.entries(ringKinds)) {
  testReleases(`${description} keeps its readers`, async (machine, released) => {
    const belongings = new Belongings(machine, { hasSecret });
    const first = await belongings.start(["--data", "first", ...flags], released);
    await fill(first);
    assertEquals(await first.findOpen(), open);
    const before = await first.findReaders();
    await first.server.stop("SIGTERM");
    cpSync(machine.path("first"), machine.path("copy"), { recursive: true });

    // A copy that stays with the release shows which readers the later writes have to give.
    const unchanged = await belongings.start(["--data", "copy", ...flags], released);
    const later = new Map<string, Readers>();
    for (const tag of tags) later.set(tag, await write(unchanged, tag).then(() => unchanged.findReaders()));
    await unchanged.server.stop("SIGKILL");

    const upgraded = await belongings.start(["--data", "first", ...flags]);
    assertEquals(await compareReaders(upgraded, before), [], "after the upgrade");
    const old = await belongings.start(["--data", "second", "--port", "4044", "--prev-port", "4043"], released);
    await upgraded.waitForSameFiles(old);
    assertEquals(await compareReaders(old, before), [], "at the old server that has joined");
    for (const [tag, expected] of later) {
      await write(tag === "new" ? upgraded : old, tag);
      await upgraded.waitForSameFiles(old);
      const differences = await Promise.all([compareReaders(upgraded, expected), compareReaders(old, expected)]);
      assertEquals(differences, [[], []], `after writes at the ${tag} server`);
    }
  });
}

testReleases("only a password for a path with a final slash takes readers away", async (machine, released) => {
  const belongings = new Belongings(machine);
  const old = await belongings.start([], released);
  const headers = "/staff/\n  Basic-Auth: grace:hopper\n/staff/board/*\n  Basic-Auth: alan:turing\n";
  const staff = ["staff/index.html", "staff/list.txt", "staff/board/budget.txt", "staff/vault/key.txt"];
  await old.deploy(["index.html", "staffroom.txt", ...staff], { headers });
  await old.run("private", "staff/vault/");
  const before = await old.findReaders();
  await old.server.stop("SIGTERM");
  assertEquals(await compareReaders(await belongings.start([]), before), [
    "stranger at the site: staff/list.txt: 401 instead of staff/list.txt",
    "alan at the site: staff/list.txt: 401 instead of staff/list.txt",
    "stranger at the page: staff/list.txt: 401 instead of staff/list.txt",
    "alan at the page: staff/list.txt: 401 instead of staff/list.txt",
  ]);
});

testReleases("an old site stays online when its server joins an empty one of today", async (machine, released) => {
  const belongings = new Belongings(machine);
  const flags = ["--data", "old", "--port", "4044"];
  const alone = await belongings.start(flags, released);
  await alone.put("index.html", "docs/manual.txt", "photos/a.jpg");
  await alone.run("private", "photos/");
  const before = await alone.findReaders();
  await alone.server.stop("SIGTERM");

  const replacement = await belongings.start([]);
  // Reading stores no default.
  await replacement.run("list");
  assertEquals(await replacement.findOpen(), []);
  const old = await belongings.start([...flags, "--prev-port", "4043"], released);
  await replacement.waitForSameFiles(old);
  for (const ring of [replacement, old]) assertEquals(await compareReaders(ring, before), []);
  await replacement.put("new.html");
  for (const ring of [replacement, old]) {
    assertEquals(await ring.findOpen(), ["docs/manual.txt", "index.html", "new.html"]);
  }
});

for (const moment of ["before", "after"]) {
  testReleases(
    `a new ring serves only www/ if an old server joins ${moment} its first file`,
    async (machine, released) => {
      const belongings = new Belongings(machine);
      const current = await belongings.start([]);
      const fill = () => current.put("diary.txt", "www/index.html");
      if (moment === "after") await fill();
      const old = await belongings.start(["--port", "4044", "--prev-port", "4043"], released);
      await current.waitForSameFiles(old);
      if (moment === "before") await fill();
      await old.put("tax.txt", "www/old.html");
      for (const ring of [current, old]) assertEquals(await ring.findOpen(), ["index.html", "old.html"]);
    },
  );
}

testReleases("today's command loses no password at an old server", async (machine, released) => {
  const belongings = new Belongings(machine);
  const old = await belongings.start([], released);
  const names = ["index.html", "staff/list.txt"];
  await old.deploy(names, { headers: "/staff/*\n  Basic-Auth: grace:hopper\n" });
  const today = new Access(belongings, old.server, {});
  await today.deploy(names, { headers: "/staff/*\n  Basic-Auth: alan:turing\n" });
  const withoutRule = () => today.deploy(names, { headers: "/*\n  X-Frame-Options: DENY\n" });
  await assertRejects(withoutRule, Error, "Nothing was changed, as a password would end for ");
  assertEquals(await old.findOpen(), ["index.html"]);
});

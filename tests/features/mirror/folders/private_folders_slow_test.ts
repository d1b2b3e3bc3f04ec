/** A private folder in a public mirror stays private, however it is renamed. */
import { assertEquals, assertMatch, assertRejects } from "@std/assert";
import { listPrivateFolders } from "../../../../lib/sync/public_paths.ts";
import { type Owner, testWithoutSite } from "../../../cli/owner.ts";
import { eventually } from "../../../support/eventually.ts";
import { PlayedMirrors } from "../played_mirrors.ts";

const hourMs = 3_600_000;

function rename(owner: Owner, from: string, to: string): void {
  Deno.renameSync(owner.path(from), owner.path(to));
}

async function waitForNames(owner: Owner, names: string): Promise<void> {
  await eventually(async () => (await owner.names()).join(" ") === names, { what: names });
}

testWithoutSite("a new folder waits for the user if a private one is missing", async (owner) => {
  await using mirrors = await PlayedMirrors.start(owner);
  for (const folder of ["full/", "empty/"]) await owner.mark(folder);
  owner.save({ "a/full/one": "1", "a/open": "2" });
  await mirrors.pass(3000);
  rename(owner, "a/empty", "a/later");
  owner.save({ "a/new/other": "changed", "a/full": undefined });
  await mirrors.pass(hourMs + 60_000);
  owner.save({ "a/later/two": "new" });
  await mirrors.pass(3000);
  await owner.assertFiles({ public: ["open"] });
  assertMatch(mirrors.a.output, /new\/ is not uploaded.*`ring private new\/` or `ring public new\/`/);
  await owner.set("private new/");
  await owner.set("public later/");
  await mirrors.pass(100_000);
  await owner.assertFiles({ private: ["new/other"], public: ["later/two", "open"] });
});

testWithoutSite(
  "a private folder and a private file stay private if two mirrors rename them at once",
  async (owner) => {
    owner.save({ "a/in/one": "1", "a/alone": "2", "b/keep": "3" });
    await owner.mark("site/in/");
    await owner.mirrorOnce("~/a --to site/");
    await owner.set("private site/alone");
    await using _first = await owner.mirror("~/a");
    await using _second = await owner.mirror("~/b --to site/");
    await waitForNames(owner, "site/alone site/in/one site/keep");
    for (const machine of ["a", "b"]) {
      rename(owner, `${machine}/in`, `${machine}/in-${machine}`);
      rename(owner, `${machine}/alone`, `${machine}/alone-${machine}`);
    }
    const renamed = ["site/alone-a", "site/alone-b", "site/in-a/one", "site/in-b/one"];
    await waitForNames(owner, [...renamed, "site/keep"].join(" "));
    await owner.assertFiles({ private: renamed, public: ["site/keep"] });
  },
);

testWithoutSite("a private file stays private if it is renamed again while its rename is sent", async (owner) => {
  await using mirrors = await PlayedMirrors.start(owner);
  await owner.mark("in/");
  owner.save({ "a/in/one": "1", "a/in/stays": "2" });
  await mirrors.pass(3000);
  mirrors.a.slowLine = { ms: 5000, bytesMin: 0 };
  rename(owner, "a/in/one", "a/first");
  await mirrors.pass(1000);
  rename(owner, "a/first", "a/second");
  await mirrors.pass(60_000);
  await owner.assertFiles({ private: ["in/stays", "second"] });
});

testWithoutSite("a private file stays private if it has a hidden name for a while", async (owner) => {
  await using mirrors = await PlayedMirrors.start(owner);
  await owner.mark("in/");
  owner.save({ "a/in/one": "1", "a/open": "2" });
  await mirrors.pass(3000);
  rename(owner, "a/in/one", "a/.one");
  await mirrors.pass(30_000);
  await owner.assertFiles({ public: ["open"] });
  rename(owner, "a/.one", "a/one");
  await mirrors.pass(3000);
  await owner.assertFiles({ public: ["open"] });
});

testWithoutSite("a private file stays private if it is edited, and its public folder is renamed", async (owner) => {
  await using mirrors = await PlayedMirrors.start(owner);
  owner.save({ "a/old/open": "1", "a/old/edited": "2", "a/old/closed": "3", "a/old/sub/closed": "4" });
  await mirrors.pass(3000);
  await owner.set("private old/closed");
  await mirrors.pass(3000);
  owner.save({ "a/old/edited": "5", "a/old/closed": "6", "a/old/sub/closed": "7" });
  rename(owner, "a/old", "a/new");
  await mirrors.pass(30_000);
  await owner.assertFiles({ private: ["new/closed"], public: ["new/edited", "new/open", "new/sub/closed"] });
});

testWithoutSite(
  "new files are held back if they appear while a private file is missing, or within an hour",
  async (owner) => {
    await using mirrors = await PlayedMirrors.start(owner);
    await owner.mark("hr/");
    owner.save({ "a/hr/salary": "100", "a/hr/moved": "1", "a/hr/stays": "2", "a/old": "3", "a/page": "4" });
    await mirrors.pass(3000);
    // Neither an exact move nor the deletion of a public file starts the hour.
    rename(owner, "a/hr/moved", "a/moved");
    owner.save({ "a/old": undefined, "a/before": "5" });
    await mirrors.pass(10_000);
    owner.save({ "a/hr/salary": undefined, "a/pay": "200", "a/page": "6" });
    await mirrors.pass(10_000);
    assertMatch(mirrors.a.output, /pay is not uploaded.*ring put \S+ --as pay/);
    await mirrors.a.stop();
    await mirrors.a.start(mirrors.a.now);
    await mirrors.pass(25 * 60_000);
    owner.save({ "a/within": "7" });
    await mirrors.pass(6 * 60_000);
    owner.save({ "a/after": "8" });
    await mirrors.pass(3000);
    await owner.assertFiles({ private: ["hr/stays", "moved"], public: ["after", "before", "page"] });
    await owner.run("put ~/a/within --as within");
    rename(owner, "a/pay", "a/hr/pay");
    await mirrors.pass(100_000);
    await owner.assertFiles({
      private: ["hr/pay", "hr/stays", "moved"],
      public: ["after", "before", "page", "within"],
    });
    assertEquals(mirrors.a.stuckNames, []);
  },
);

for (const place of ["hr/", "hr/salary"]) {
  testWithoutSite(
    `a new file is held back if the system has not reported that a file of ${place} is gone`,
    async (owner) => {
      await using mirrors = await PlayedMirrors.start(owner);
      owner.save({ "a/hr/salary": "100" });
      await mirrors.pass(1000);
      await owner.set(`private ${place}`);
      await mirrors.pass(1000);
      owner.save({ "a/hr/salary": undefined });
      mirrors.a.disk.report({ now: mirrors.a.now, fate: "never" });
      owner.save({ "a/pay": "200" });
      await mirrors.pass(1000);
      await owner.assertFiles({ private: ["hr/salary"] });
    },
  );
}

testWithoutSite("a private folder that is renamed with its files is private for good", async (owner) => {
  await using mirrors = await PlayedMirrors.start(owner);
  await owner.mark("in/");
  owner.save({ "a/in/same": "1", "a/in/edited": "2" });
  await mirrors.pass(3000);
  rename(owner, "a/in", "a/new");
  owner.save({ "a/new/edited": "3" });
  await mirrors.pass(30_000);
  assertEquals(await owner.context().ask((client) => listPrivateFolders(client, "new")), new Set(["new/"]));
  await owner.assertFiles({ private: ["new/edited", "new/same"] });
});

testWithoutSite(
  "a link follows the folder that a mirror renames, and opens no new one of the old name",
  async (owner) => {
    await using mirrors = await PlayedMirrors.start(owner);
    await owner.mark("album/");
    owner.save({ "a/album/one": "1" });
    await mirrors.pass(3000);
    const password = await owner.addKey({ name: "guest", read: ["album/"], write: [], isLink: true });
    const read = (name: string) => owner.send({ target: `/${name}`, headers: { Authorization: `Bearer ${password}` } });
    assertEquals(await read("album/one"), 200);
    rename(owner, "a/album", "a/old");
    owner.save({ "a/album/later": "2" });
    await mirrors.pass(30_000);
    mirrors.assertTexts({ "b/old/one": "1", "b/album/later": "2" });
    await eventually(async () => await read("album/later") === 403);
    assertEquals(await read("old/one"), 200);
  },
);

testWithoutSite("a new private mirror names a link to a folder in it", async (owner) => {
  owner.save({ "a/album/one": "1" });
  await owner.mirrorOnce("~/a --private");
  await owner.addKey({ name: "guest", read: ["a/album/"], write: [], isLink: true });
  assertMatch(await owner.mirrorOnce("~/b --private --to a/"), /People with the link "guest" can read files in a\//);
});

testWithoutSite("a private mirror that has lost its state does not become a public one", async (owner) => {
  owner.save({ "a/tax.txt": "1" });
  await owner.mirrorOnce("~/a --private");
  Deno.removeSync(owner.path("a/.ring/mirror.db"));
  await assertRejects(() => owner.mirrorOnce("~/a"), Error, "does not know which folder of the ring to sync");
  await owner.mirrorOnce("~/a --private");
  assertEquals(await owner.names(), ["a/tax.txt"]);
});

/** Lets the file `pay` of the folder `b` lose against that of `a`. */
async function makeConflict(owner: Owner): Promise<void> {
  owner.save({ "a/pay": "winner", "b/pay": "loser" });
  Deno.utimeSync(owner.path("b/pay"), 1000, 1000);
  for (const folder of ["a", "b", "a"]) await owner.mirrorOnce(`~/${folder}`);
}

/** Runs the mirror `b` until it holds the file `mine` back. */
async function untilHeld(owner: Owner): Promise<void> {
  await using _ = await owner.mirror("~/b", { until: /mine is not uploaded/ });
}

function findCopy(owner: Owner, folder: string): string {
  return `${folder}/${[...Deno.readDirSync(owner.path(folder))].find(({ name }) => name.includes("conflict"))?.name}`;
}

testWithoutSite("the conflict copy of a private file stays private under another name", async (owner) => {
  owner.save({ "a/pay": "1" });
  for (const folder of ["a", "b"]) await owner.mirrorOnce(`~/${folder} --to site/`);
  await owner.set("private site/pay");
  await makeConflict(owner);
  rename(owner, findCopy(owner, "b"), "b/mine");
  await untilHeld(owner);
  await owner.assertFiles({ private: ["site/pay"] });
});

testWithoutSite("the conflict copy of a private file stays private after the file is deleted", async (owner) => {
  owner.save({ "a/pay": "1" });
  for (const folder of ["a", "b"]) await owner.mirrorOnce(`~/${folder} --to site/`);
  await owner.set("private site/pay");
  await makeConflict(owner);
  await owner.run("delete site/pay");
  await owner.mirrorOnce("~/b");
  rename(owner, findCopy(owner, "b"), "b/mine");
  await untilHeld(owner);
  await owner.assertFiles({});
});

testWithoutSite("a conflict copy has the permissions of its file on every machine", async (owner) => {
  owner.save({ "a/pay": "1" });
  for (const folder of ["a", "b"]) await owner.mirrorOnce(`~/${folder} --to docs/ --private`);
  Deno.chmodSync(owner.path("a/pay"), 0o600);
  await makeConflict(owner);
  assertEquals((Deno.statSync(owner.path(findCopy(owner, "a"))).mode ?? 0) & 0o777, 0o600);
});

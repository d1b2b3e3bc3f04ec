/** A program overwrites photos that take 60 % of the room, with and without `--keep-at-least`. */
import { assert, assertEquals, assertMatch, assertRejects, assertStringIncludes } from "@std/assert";
import { stateOfProblem } from "../../../lib/status/problems.ts";
import { listBackups } from "../../../lib/features/backup/kept_backups.ts";
import { largeDeletionBytes } from "../../../lib/status/units.ts";
import { SmallDisk } from "../../storage/small_disk.ts";
import { eventually } from "../../support/eventually.ts";
import { askPage, contents } from "./trash/household.ts";
import { type Owner, testAsOwner } from "../owner.ts";

const photoBytes = 200_000;
const spaceBytes = 20 * photoBytes;
const keepAtLeastMs = 7 * 86_400_000;

const names = Array.from({ length: 12 }, (_, n) => `Pictures/${n}.jpg`);
const photos = Object.fromEntries(names.map((name) => [name, name.padEnd(photoBytes)]));

async function putPhotos(owner: Owner): Promise<void> {
  owner.save(photos);
  await owner.run("put ~/Pictures");
}

/** Returns the statuses of the writes. */
async function overwrite(owner: Owner): Promise<ReadonlySet<number>> {
  const statuses = new Set<number>();
  for (const name of names) {
    statuses.add(await owner.send({ method: "PUT", target: `/${name}`, body: name.padStart(photoBytes) }));
  }
  return statuses;
}

/** Types the first steps of Troubleshooting. Returns the output of the last one. */
async function typeSteps(owner: Owner, count: number): Promise<string> {
  const page = Deno.readTextFileSync(new URL("../../../docs/troubleshooting.md", import.meta.url));
  const [, section = ""] = /## All my files were overwritten(.*?)\n## /s.exec(page) ?? [];
  const lines = Array.from(section.matchAll(/`ring (.*?)`/g), ([, line = ""]) => line);
  assertEquals(lines.length, 4);
  let [id, output] = ["", ""];
  for (const line of lines.slice(0, count)) {
    ({ output } = await owner.run(
      line.replace("ID", id).replace(/\/mnt\S+/, () => `${listBackups(owner.path("backup"))[0]} --yes`),
    ));
    id ||= output.split("\n").findLast((row) => /HTTP|mirror/.test(row))?.split(" ")[0] ?? output;
    assert(!output.includes("purge"), output);
  }
  return output;
}

async function problemsOf(owner: Owner) {
  const { health } = await owner.context().ask((client) => client.status({ withHealth: true }));
  return health?.problems ?? [];
}

const limits = {
  "on a disk": { onDisk: true, server: {} },
  "with a quota": { onDisk: true, server: { bytesMax: spaceBytes } },
  "in memory": { onDisk: false, server: { bytesMax: spaceBytes } },
};

for (const [where, { onDisk, server }] of Object.entries(limits)) {
  const limit = ({ ring }: Owner) =>
    "bytesMax" in server
      ? undefined
      : new SmallDisk(ring.directories[0] ?? "", { freeBytes: spaceBytes, isReported: true });

  testAsOwner(`dropped photos are a problem, and come back from a backup, ${where}`, async (owner) => {
    using _ = limit(owner);
    await putPhotos(owner);
    await owner.run("backup ~/backup --keep 2");
    assertEquals(await overwrite(owner), new Set([204]));
    await owner.run("backup ~/backup");
    assertMatch((await owner.run("status")).output, /last copy of (\d+) overwritten files.*\1 files in Pictures\//s);
    const [problem] = await problemsOf(owner);
    assert(problem && !JSON.stringify(stateOfProblem(problem)).includes("Pictures"));
    await owner.run(`status --dismiss ${problem.id}`);
    assertEquals(await problemsOf(owner), []);
    await typeSteps(owner, 4);
    assert(JSON.stringify(await contents(owner), names) === JSON.stringify(photos));
  }, { onDisk, server: { ...server, keepAtLeastMs: 0 } });

  testAsOwner(`--keep-at-least refuses the writes, and all photos come back, ${where}`, async (owner) => {
    using _ = limit(owner);
    await putPhotos(owner);
    assert((await overwrite(owner)).has(507));
    assertEquals((await problemsOf(owner)).map(({ kind }) => kind), ["full"]);
    const film = { size: 2 * photoBytes, body: new Uint8Array(2 * photoBytes) };
    const putFilm = () => owner.context().ask((client) => client.put("film", film));
    await assertRejects(putFilm, Error, "--keep-at-least");
    for (const line of ["move Pictures/ Photos/", "undo", "delete Pictures/11.jpg", "restore Pictures/ --deleted"]) {
      assertEquals((await owner.run(line)).exitCode, 0, line);
    }
    const { versions } = JSON.parse((await askPage(owner, "GET versions.json?name=Pictures/0.jpg")).text);
    assertEquals((await askPage(owner, `POST restore?name=Pictures/0.jpg&stamp=${versions.at(-1).stamp}`)).status, 200);
    await typeSteps(owner, 3);
    assert(JSON.stringify(await contents(owner), names) === JSON.stringify(photos));
    assertEquals(await problemsOf(owner), []);
    await putFilm();
  }, { onDisk, server: { ...server, keepAtLeastMs } });

  testAsOwner(`a restore names a stuck mirror that is off, until that has sent its junk, ${where}`, async (owner) => {
    using _ = limit(owner);
    await putPhotos(owner);
    const untilStatus = (text: RegExp) => eventually(async () => text.test((await owner.run("status")).output));
    const junk = names.map((name) => [name, name.padStart(photoBytes + 1)]);
    {
      await using mirror = await owner.mirror("~/Pictures --to Pictures/");
      owner.save(Object.fromEntries(junk.slice(0, 6)));
      await mirror.says(/(^put [^]*){6}/m);
      owner.save(Object.fromEntries(junk.slice(6)));
      await untilStatus(/^ +stuck /m);
    }
    await untilStatus(/last seen/);
    assertMatch(await typeSteps(owner, 3), /The mirror \S+Pictures on .* is off, .* repeat the restore/);
    {
      await using _mirror = await owner.mirror("~/Pictures --to Pictures/");
      await untilStatus(/up to date/);
    }
    assert(!(await typeSteps(owner, 3)).includes("The mirror"));
    assert(JSON.stringify(await contents(owner), names) === JSON.stringify(photos));
  }, { onDisk, server: { ...server, keepAtLeastMs } });

  testAsOwner(`--keep-at-least refuses a folder that needs the room of deleted files, ${where}`, async (owner) => {
    using _ = limit(owner);
    await putPhotos(owner);
    await owner.run("delete Pictures/");
    owner.save(Object.fromEntries(names.map((name) => [`New/${name}`, name.padStart(photoBytes)])));
    const output = await owner.run("put ~/New").then(({ output }) => output, String);
    assertEquals(output.match(/--keep-at-least/g)?.length, 1, output);
    assertEquals(output.includes("--max-bytes"), "bytesMax" in server, output);
    assertStringIncludes((await owner.run("purge / --deleted --yes")).output, "12 deleted files purged");
    assertEquals((await owner.run("put ~/New")).exitCode, 0);
  }, { onDisk, server: { ...server, keepAtLeastMs } });
}

testAsOwner("a full server's advice is printed once, and the other files are counted", async (owner) => {
  owner.save(photos);
  const { output, json } = await owner.run("put ~/Pictures");
  assertEquals(output.match(/--max-bytes/g)?.length, 1, output);
  assertStringIncludes(output, "No disk space for 11 more files");
  assertEquals(JSON.stringify(json.files).match(/--max-bytes/g)?.length, 12);
}, { server: { bytesMax: photoBytes / 2 } });

testAsOwner("a large deletion says that --keep-at-least keeps its room", async (owner) => {
  owner.save({ film: "film".padEnd(largeDeletionBytes) });
  await owner.run("put ~/film");
  assertStringIncludes((await owner.run("delete film")).output, "use disk space at least until");
}, { server: { keepAtLeastMs } });

testAsOwner("a full disk without protected files does not blame --keep-at-least", async (owner) => {
  using _ = new SmallDisk(owner.ring.directories[0] ?? "", { freeBytes: 0, isReported: true });
  const film = { size: spaceBytes, body: new Uint8Array(spaceBytes) };
  await assertRejects(() => owner.context().ask((client) => client.put("film", film)), Error, "on this server's disk");
}, { onDisk: true, server: { keepAtLeastMs } });

testAsOwner("a folder fits on a full disk if an earlier try has left most of its files there", async (owner) => {
  using _ = new SmallDisk(owner.ring.directories[0] ?? "", { freeBytes: spaceBytes, isReported: true });
  await putPhotos(owner);
  await owner.run("delete Pictures/");
  const edited = names.map((name) => [name, name.padStart(photoBytes)] as const);
  for (const [name, text] of edited.slice(2)) {
    const file = { size: photoBytes, body: new TextEncoder().encode(text), beside: true };
    await owner.context().ask((client) => client.put(name, file));
  }
  owner.save(Object.fromEntries(edited));
  assertEquals((await owner.run("put ~/Pictures")).exitCode, 0);
  assert(JSON.stringify(await contents(owner), names) === JSON.stringify(Object.fromEntries(edited)));
}, { onDisk: true, server: { keepAtLeastMs: 0 } });

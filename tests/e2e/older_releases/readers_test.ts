/** An upgrade changes no URL and no reader of a file, also while a server of the last release is in the ring. */
import { assertEquals } from "@std/assert";
import { lastRelease } from "../old_scripts/differences.ts";
import type { Machine } from "../ring_process.ts";
import { programAt, type Release, releasesWithRings, sharedProgram, testReleasedData, unpack } from "./release.ts";
import { type Access, Belongings, type Readers } from "./ring_access.ts";
import { ringKinds } from "./ring_kinds.ts";
import { folderOfRing, type RingNotes } from "./stored_rings.ts";

const withRings = { only: releasesWithRings };

/** Since 2.0.0, a password for `/staff/` also covers the other files of that folder. */
function withStaffProtected(readers: Readers): Readers {
  const isClosed = (question: string) => /^(stranger|alan) at .*: staff\/list\.txt$/.test(question);
  return Object.fromEntries(Object.entries(readers).map(([key, answer]) => [key, isClosed(key) ? 401 : answer]));
}

/** A line for each answer of a server that differs from the expected one. */
async function compareReaders(ring: Access, recorded: Readers): Promise<readonly string[]> {
  const [found, expected] = [await ring.findReaders(), withStaffProtected(recorded)];
  return Object.keys(expected).filter((question) => found[question] !== expected[question])
    .map((question) => `${question}: ${found[question]} instead of ${expected[question]}`);
}

/** Unpacks a stored ring. Returns its notes, the flags of its server, and today's program with the clock of then. */
async function unpackRing(machine: Machine, { release, description }: { release: Release; description: string }) {
  const folder = folderOfRing(description);
  await unpack(folder, { directory: machine.directory, release });
  const notes: RingNotes = JSON.parse(await Deno.readTextFile(machine.path(folder, "notes.json")));
  const [now, belongings] = [notes.madeAt + 60_000, new Belongings(machine, notes.belongings)];
  belongings.aheadMs = now - Date.now();
  const today = { program: await programAt(machine, now) };
  const last = { program: await programAt(machine, now, { source: await sharedProgram() }) };
  return { ...notes, belongings, flags: ["--data", `${folder}/data`, ...notes.flags], today, last };
}

for (const [description, { write }] of Object.entries(ringKinds)) {
  testReleasedData(`${description} keeps its readers`, async (machine, release) => {
    const { belongings, flags, before, later, today, last } = await unpackRing(machine, { release, description });
    const upgraded = await belongings.start(flags, today);
    assertEquals(await compareReaders(upgraded, before), [], "after the upgrade");
    const joining = ["--data", "second", "--port", "4044", "--prev-port", "4043"];
    const other = await belongings.start(joining, release === lastRelease ? last : today);
    await upgraded.waitForSameFiles(other);
    assertEquals(await compareReaders(other, before), [], "at the server that has joined");
    for (const [tag, expected] of Object.entries(later)) {
      await write(tag === "new" ? upgraded : other, tag);
      await upgraded.waitForSameFiles(other);
      const differences = await Promise.all([compareReaders(upgraded, expected), compareReaders(other, expected)]);
      assertEquals(differences, [[], []], `after writes at the ${tag} server`);
    }
  }, withRings);
}

testReleasedData("an old site stays online when its server joins an empty one", async (machine, release) => {
  const description = "a public ring with a private folder";
  const { belongings, flags: [_, data = ""], before, today } = await unpackRing(machine, { release, description });
  const replacement = await belongings.start([], today);
  // Reading stores no default.
  await replacement.run("list");
  assertEquals(await replacement.findOpen(), []);
  const old = await belongings.start(["--data", data, "--port", "4044", "--prev-port", "4043", "--merge"], today);
  await replacement.waitForSameFiles(old);
  for (const ring of [replacement, old]) assertEquals(await compareReaders(ring, before), []);
  await replacement.put("new.html");
  for (const ring of [replacement, old]) {
    assertEquals(await ring.findOpen(), ["docs/manual.txt", "index.html", "new.html"]);
  }
}, withRings);

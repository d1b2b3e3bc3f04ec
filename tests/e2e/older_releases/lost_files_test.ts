/** Today's program repairs the files whose content a release has deleted together with a purged copy. */
import { assertEquals, assertMatch, assertStringIncludes } from "@std/assert";
import { eventually } from "../../support/eventually.ts";
import { type Machine, type ServerProcess, waitForRing } from "../ring_process.ts";
import { answerTo, lostNames as names, type LostNotes, put, read } from "./lost_files.ts";
import { programAt, type Release, testReleasedData, unpack } from "./release.ts";

const withBug = { only: ["b001c4b7"] } as const;

testReleasedData(
  "files that a release has lost are named at the start, and come back from a backup or an upload",
  async (machine, release) => {
    const { program } = await unpackLost(machine, release);
    await Deno.rename(machine.path("lost/backup"), machine.path("backup"));
    const now = await machine.startServer(["--data", "lost/alone"], { program });
    const ring = (...words: readonly string[]) => machine.run([...words, ...now.clientFlags], { program });
    const advice = "no other server has it. To restore it: ring restore / --lost --from BACKUP";
    for (const name of names) {
      await logs(now, `"site/${name}" was damaged or missing on this disk, and ${advice}`);
    }

    // The nightly backup fails for the file that it never had, and keeps its copies of the others.
    assertMatch((await ring("backup", "backup")).stderr, /site\/unsaved/);
    await put(now, "site/edited", "edited since the backup");
    assertMatch((await ring("restore", "site/by-name", "--from", "backup")).stdout, /1 restored/);
    assertEquals((await ring("put", "backup/site/by-put", "--as", "site/by-put")).code, 0);
    await Deno.mkdir(machine.path("site"));
    await Deno.writeTextFile(machine.path("site/by-sync"), "by-sync");
    assertMatch((await ring("sync", "site", "--to", "site/", "--no-delete")).stdout, /1 put/);
    const tried = await ring("restore", "/", "--lost", "--from", "backup", "--dry-run");
    assertEquals(tried.stdout, "would restore site/by-lost 7 B\nbackup: 1 to restore, 1 not in this backup\n");
    assertEquals(await read(now, names), [503, "by-name", "by-put", "by-sync", 503]);

    const restored = await ring("restore", "/", "--lost", "--from", "backup");
    assertEquals(restored.stdout, "restored site/by-lost 7 B\nbackup: 1 restored, 1 not in this backup\n");
    assertStringIncludes(restored.stderr, '"site/unsaved": backup does not have its content');
    assertEquals(restored.code, 1);
    assertEquals(await read(now, ["by-lost", "edited"]), ["by-lost", "edited since the backup"]);
    await ring("delete", "site/unsaved");
    assertEquals((await ring("restore", "/", "--lost", "--from", "backup")).code, 0);
    // The deleted file has left a version without content. That loss is reported once.
    const verified = await ring("verify");
    assertStringIncludes(verified.stdout, '1 older version damaged, 1 lost: "site/unsaved"');
    assertEquals([verified.code, (await ring("verify")).code], [1, 0]);
    assertMatch((await ring("undo")).stderr, /site\/unsaved.*no version/);
  },
  withBug,
);

testReleasedData(
  "files and versions that a release has lost are fetched from another server at the start",
  async (machine, release) => {
    const { program, version } = await unpackLost(machine, release);
    const other = await machine.startServer(["--data", "lost/whole", "--port", "4044"], { program });
    const now = await machine.startServer(["--data", "lost/damaged", "--prev-port", "4044"], { program });
    await waitForRing([now, other]);
    await logs(now, '"site/file" was damaged or missing on this disk, and was repaired');
    await eventually(async () => await answerTo(now, version) === "version");
    await other.stop("SIGKILL");
    assertEquals(await read(now, ["file"]), ["file"]);
  },
  withBug,
);

/** Unpacks `lost/`. Returns today's program, at a time when the versions have not ended. */
async function unpackLost(machine: Machine, release: Release) {
  await unpack("lost", { directory: machine.directory, release });
  const { madeAt, version }: LostNotes = JSON.parse(await Deno.readTextFile(machine.path("lost/notes.json")));
  return { program: await programAt(machine, madeAt + 60_000), version };
}

/** Waits for a line of the log, for a shorter time than it takes until the first pass of the scrub. */
async function logs(server: ServerProcess, text: string): Promise<void> {
  await eventually(() => server.stderr.includes(text), { what: text, withinMs: 25_000 });
}

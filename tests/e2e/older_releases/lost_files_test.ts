/** Today's program repairs the files whose content a release has deleted together with a purged copy. */
import { assertEquals, assertMatch, assertStringIncludes } from "@std/assert";
import { eventually } from "../../support/eventually.ts";
import { type ServerProcess, waitForRing } from "../ring_process.ts";
import { putOverWeb, webUrl } from "../web_front.ts";
import { type Released, testReleases } from "./release.ts";

const withBug = { only: ["b001c4b7"] } as const;

testReleases(
  "files that a release has lost are named at the start, and come back from a backup or an upload",
  async (machine, released) => {
    const names = ["by-lost", "by-name", "by-put", "by-sync", "unsaved"];
    const old = await machine.startServer([], released);
    for (const name of [...names.slice(0, -1), "edited"]) await putWithCopy(old, name);
    const backup = await machine.run(["backup", "backup", ...old.clientFlags], released);
    assertEquals(backup.code, 0, backup.stderr);
    await putWithCopy(old, "unsaved");
    for (const name of names) await lose(old, { text: name, released });
    assertEquals(await read(old, names), names.map(() => 503));
    await old.stop("SIGKILL");

    const now = await machine.startServer();
    const ring = (...words: readonly string[]) => machine.run([...words, ...now.clientFlags]);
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
    assertMatch((await ring("sync", "site", "--to", "site/", "--keep")).stdout, /1 put/);
    const tried = await ring("restore", "/", "--lost", "--from", "backup", "--dry-run");
    assertEquals(tried.stdout, "would restore site/by-lost 7 B\nbackup: 1 to restore, 1 still lost\n");
    assertEquals(await read(now, names), [503, "by-name", "by-put", "by-sync", 503]);

    const restored = await ring("restore", "/", "--lost", "--from", "backup");
    assertEquals(restored.stdout, "restored site/by-lost 7 B\nbackup: 1 restored, 1 still lost\n");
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

testReleases(
  "files and versions that a release has lost are fetched from another server at the start",
  async (machine, released) => {
    const old = await machine.startServer([], released);
    const other = await machine.startServer(["--prev-port", "4043"]);
    await waitForRing([old, other]);
    for (const name of ["file", "version"]) await putWithCopy(old, name);
    const before = new Date().toISOString();
    await put(old, "site/version", "newer");
    for (const text of ["file", "version"]) await lose(old, { text, released });
    const version = `_ring/at/${before}/site/version`;
    assertEquals(await answerTo(old, version), 503);
    await old.stop("SIGKILL");

    const now = await machine.startServer(["--port", "4043"]);
    await logs(now, '"site/file" was damaged or missing on this disk, and was repaired');
    await eventually(async () => await answerTo(now, version) === "version");
    await other.stop("SIGKILL");
    assertEquals(await read(now, ["file"]), ["file"]);
  },
  withBug,
);

/** Stores a file in `site/` whose text is its name. Its body is in the row of an earlier copy. */
async function putWithCopy(server: ServerProcess, name: string): Promise<void> {
  for (const folder of ["copies", "site"]) await put(server, `${folder}/${name}`, name);
}

/** Makes a released server lose a content: it purges two versions of the copy at once. */
async function lose(
  server: ServerProcess,
  { text, released }: { readonly text: string; readonly released: Released },
): Promise<void> {
  const name = `copies/${text}`;
  for (const next of [text, "other"]) await put(server, name, next);
  const purged = await server.runClient(["--purge", name], released);
  assertEquals(purged.code, 0, purged.stderr);
}

async function put(server: ServerProcess, name: string, text: string): Promise<void> {
  await putOverWeb(server, name, new TextEncoder().encode(text));
}

/** The answers for files in `site/`. */
function read(server: ServerProcess, names: readonly string[]): Promise<(string | number)[]> {
  return Promise.all(names.map((name) => answerTo(server, `site/${name}`)));
}

/** The text of a file, or the status of the failure. */
async function answerTo(server: ServerProcess, path: string): Promise<string | number> {
  const response = await fetch(webUrl(server, path));
  const text = await response.text();
  return response.ok ? text : response.status;
}

/** Waits for a line of the log, for a shorter time than it takes until the first pass of the scrub. */
async function logs(server: ServerProcess, text: string): Promise<void> {
  await eventually(() => server.stderr.includes(text), { what: text, withinMs: 25_000 });
}

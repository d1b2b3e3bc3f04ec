/**
 * Files whose content b001c4b7 has deleted together with a purged copy.
 *
 * `make.ts` runs {@linkcode makeLostFiles} once, and puts the folder `lost/` into the archive of that release:
 *
 * - `alone/` and `backup/`: a lone server that has lost the files of {@linkcode lostNames}, and its backup,
 * - `damaged/` and `whole/`: a server that has lost a file and a version, and another one that has both,
 * - `notes.json`: see {@linkcode LostNotes}.
 */
import { assertEquals } from "@std/assert";
import { type Machine, type ServerProcess, waitForRing } from "../ring_process.ts";
import { putOverWeb, webUrl } from "../web_front.ts";
import { commandFor, unpackProgram } from "./release.ts";

/** The lost files in `site/` of the lone server. The backup lacks the last one. */
export const lostNames = ["by-lost", "by-name", "by-put", "by-sync", "unsaved"];

/** The file `notes.json`. */
export interface LostNotes {
  /** When the data was complete, in milliseconds since 1970. */
  readonly madeAt: number;
  /** The address of the lost version. */
  readonly version: string;
}

/** Makes the folder `lost/` on a machine, with the program that has the bug. */
export async function makeLostFiles(machine: Machine, program: readonly string[]): Promise<void> {
  const alone = await machine.startServer(["--data", "lost/alone"], { program });
  for (const name of [...lostNames.slice(0, -1), "edited"]) await putWithCopy(alone, name);
  const backup = await machine.run(["backup", "lost/backup", ...alone.clientFlags], { program });
  assertEquals(backup.code, 0, backup.stderr);
  await putWithCopy(alone, "unsaved");
  for (const name of lostNames) await lose(alone, { text: name, program });
  assertEquals(await read(alone, lostNames), lostNames.map(() => 503));
  await alone.stop("SIGKILL");

  await Deno.mkdir(machine.path("last"));
  await unpackProgram({ directory: machine.path("last") });
  const damaged = await machine.startServer(["--data", "lost/damaged"], { program });
  const whole = await machine.startServer(["--data", "lost/whole", "--prev-port", "4043"], {
    program: commandFor(machine.path("last/ring.js")),
  });
  await waitForRing([damaged, whole]);
  for (const name of ["file", "version"]) await putWithCopy(damaged, name);
  const version = `_ring/at/${new Date().toISOString()}/site/version`;
  await put(damaged, "site/version", "newer");
  for (const text of ["file", "version"]) await lose(damaged, { text, program });
  assertEquals(await answerTo(damaged, version), 503);
  for (const server of [damaged, whole]) await server.stop("SIGKILL");
  const notes: LostNotes = { madeAt: Date.now(), version };
  await Deno.writeTextFile(machine.path("lost/notes.json"), JSON.stringify(notes));
}

/** Stores a file in `site/` whose text is its name. Its body is in the row of an earlier copy. */
async function putWithCopy(server: ServerProcess, name: string): Promise<void> {
  for (const folder of ["copies", "site"]) await put(server, `${folder}/${name}`, name);
}

/** Makes a released server lose a content: it purges two versions of the copy at once. */
async function lose(
  server: ServerProcess,
  { text, program }: { readonly text: string; readonly program: readonly string[] },
): Promise<void> {
  const name = `copies/${text}`;
  for (const next of [text, "other"]) await put(server, name, next);
  const purged = await server.runClient(["--purge", name], { program });
  assertEquals(purged.code, 0, purged.stderr);
}

/** Stores a text over HTTP. */
export async function put(server: ServerProcess, name: string, text: string): Promise<void> {
  await putOverWeb(server, name, new TextEncoder().encode(text));
}

/** The answers for files in `site/`. */
export function read(server: ServerProcess, names: readonly string[]): Promise<(string | number)[]> {
  return Promise.all(names.map((name) => answerTo(server, `site/${name}`)));
}

/** The text of a file, or the status of the failure. */
export async function answerTo(server: ServerProcess, path: string): Promise<string | number> {
  const response = await fetch(webUrl(server, path));
  const text = await response.text();
  return response.ok ? text : response.status;
}

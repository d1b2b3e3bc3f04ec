/**
 * Makes an archive of this folder from the commit of a release: its program as one file, the data that two of its
 * servers wrote, a household (`household.ts`), and older versions of large files (`older_versions.ts`).
 *
 *     deno run -A tests/e2e/older_releases/make.ts a824f753
 *
 * First add the commit to the lists in `release.ts`. The archive of a release is never made again, as the tests would
 * then run with other data.
 */
import { fileURLToPath } from "node:url";
import { Machine, type ServerProcess, waitForRing } from "../ring_process.ts";
import { webUrl } from "../web_front.ts";
import { encodeName } from "./asking.ts";
import { makeHousehold } from "./household.ts";
import { makeOlderVersions } from "./older_versions.ts";
import { programIn, releasedIp, releasesWithHousehold } from "./release.ts";

/** Returns a text of this size. A body above 64 KiB is stored in a separate file. */
function textOf(bytes: number): string {
  return "All work and no play makes Jack a dull boy.\n".repeat(bytes / 44 + 1).slice(0, bytes);
}

/** The name, type and content of each file, in the order of the PUTs. */
export const files: readonly (readonly [name: string, type: string, body: BodyInit])[] = [
  ["index.html", "text/html; charset=utf-8", "<!doctype html>\n<title>Grüße</title>\n"],
  ["css/site.css", "text/css", "body { color: green }\n"],
  ["same bytes.css", "text/css", "body { color: green }\n"],
  ["empty.txt", "text/plain", ""],
  ["no extension", "text/markdown", "# A title\n"],
  ["100% & more?#.txt", "text/plain", "odd"],
  ["日本/東京.txt", "text/plain", "東京\n"],
  ["composed/caf\u00e9.txt", "text/plain", "composed"],
  ["decomposed/cafe\u0301.txt", "text/plain", "decomposed"],
  ["both/caf\u00e9.txt", "text/plain", "composed, and there is another"],
  ["both/cafe\u0301.txt", "text/plain", "decomposed, and there is another"],
  [
    "windows-1252.html",
    "text/html",
    Uint8Array.from("<meta charset=windows-1252><p>Stra\u00dfencaf\u00e9", (c) => c.charCodeAt(0)),
  ],
  ["large.txt", "text/plain", textOf(70_000)],
  ["deleted.txt", "text/plain", "deleted"],
  ["deleted large.txt", "text/plain", textOf(66_000)],
  ["deleted while a server was away.txt", "text/plain", "deleted"],
  ["replaced.txt", "text/plain", "before"],
];

/** The names that are deleted: on both servers, and on the first one only. */
export const deletedNames = ["deleted.txt", "deleted large.txt"];
export const deletedLater = "deleted while a server was away.txt";

/** A file that is replaced on the first server only, and its new content. */
export const replacedLater = { name: "replaced.txt", body: "after" };

/** Differs from an earlier name only in its Unicode form: 10f4301 refuses it, and 1cb40d3 replaces the earlier file. */
export const refusedName = "both/cafe\u0301.txt";

async function ask(server: ServerProcess, name: string, init: RequestInit): Promise<void> {
  const response = await fetch(webUrl(server, encodeName(name)), init);
  const isRefused = response.status === 412 && name === refusedName;
  if (!response.ok && !isRefused) {
    throw new Error(`${init.method} ${name}: ${await response.text()}`);
  }
  await response.body?.cancel();
}

async function put(server: ServerProcess, [name, type, body]: typeof files[number]): Promise<void> {
  await ask(server, name, { method: "PUT", headers: { "Content-Type": type }, body });
}

/** Starts two servers, and puts and deletes files. Both servers are killed, one before the other. */
async function writeData(machine: Machine): Promise<void> {
  const options = { ip: releasedIp, program: programIn(machine) };
  const first = await machine.startServer([], options);
  const second = await machine.startServer(["--prev-port", "4043"], options);
  await waitForRing([first, second]);
  for (const file of files) await put(second, file);
  for (const name of deletedNames) await ask(first, name, { method: "DELETE" });
  await second.stop("SIGKILL");
  await waitForRing([first]);
  await ask(first, deletedLater, { method: "DELETE" });
  await put(first, [replacedLater.name, "text/plain", replacedLater.body]);
  await first.stop("SIGKILL");
}

async function run(command: string, args: readonly string[], cwd: string): Promise<void> {
  const { success } = await new Deno.Command(command, { args: [...args], cwd, stdout: "inherit", stderr: "inherit" })
    .output();
  if (!success) throw new Error(`${command} ${args.join(" ")} failed`);
}

async function make(commit: string): Promise<void> {
  const root = fileURLToPath(new URL("../../../", import.meta.url));
  await using machine = await Machine.create();
  const source = machine.path("source");
  await Deno.mkdir(source);
  await run("git", ["archive", "--output", machine.path("source.tar"), commit], root);
  await run("tar", ["-xf", machine.path("source.tar")], source);
  await run(Deno.execPath(), ["bundle", "--platform=deno", "--output", machine.path("ring.js"), "main.ts"], source);
  // The bundler's comments name each package by its path in this machine's cache.
  const bundle = await Deno.readTextFile(machine.path("ring.js"));
  await Deno.writeTextFile(machine.path("ring.js"), bundle.replaceAll(/(?:\.\.\/)+\S*?\/npm\/[^/\s]+\//g, "npm/"));
  await writeData(machine);
  const hasHousehold = releasesWithHousehold.some((release) => release === commit);
  if (hasHousehold) {
    await makeHousehold(machine, programIn(machine));
    await makeOlderVersions(machine, programIn(machine));
  }
  const archive = fileURLToPath(new URL(`${commit}.tar.gz`, import.meta.url));
  // A server without the file `reserve`, which has random bytes, writes a new one.
  await run(
    "tar",
    ["--exclude=reserve*", "-czf", archive, "ring.js", "ring-data", ...hasHousehold ? ["household", "older"] : []],
    machine.directory,
  );
  console.log(`Wrote ${archive}, ${(await Deno.stat(archive)).size} bytes.`);
}

if (import.meta.main) await make(Deno.args[0] ?? "");

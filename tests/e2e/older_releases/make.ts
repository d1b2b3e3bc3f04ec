/**
 * Makes the archive of a release from its commit, or adds the {@linkcode parts} that the archive lacks.
 *
 *     deno run -A tests/e2e/older_releases/make.ts a824f753
 *
 * First add the commit to `releases` in `release.ts`. A part is never made again, as the tests would then run with
 * other data. The program stays in the archive only while it is the last release.
 */
import { cpSync, existsSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { lastRelease } from "../old_scripts/differences.ts";
import { Machine, type ServerProcess, waitForRing } from "../ring_process.ts";
import { webUrl } from "../web_front.ts";
import { encodeName, readHoldings } from "./asking.ts";
import { makeHousehold } from "./household.ts";
import { makeLostFiles } from "./lost_files.ts";
import { makeMirror } from "./mirror.ts";
import { makeOlderVersions } from "./older_versions.ts";
import {
  commandFor,
  type Release,
  releasedIp,
  releases,
  releasesWithDeltas,
  releasesWithHousehold,
  releasesWithRings,
} from "./release.ts";
import { makeRingWithoutSite } from "./site_folder.ts";
import { makeRings } from "./stored_rings.ts";

/** A file or folder in the archives of some releases. */
interface Part {
  readonly name: string;
  readonly of: readonly Release[];
  /** Makes it on an empty machine. The folder `made` has the parts before it. */
  make(machine: Machine, program: readonly string[], made: string): Promise<void>;
}

const parts: readonly Part[] = [
  { name: "ring-data", of: releases, make: writeData },
  { name: "holdings.json", of: releases, make: writeHoldings },
  { name: "household", of: releasesWithHousehold, make: makeHousehold },
  { name: "mirrored", of: releasesWithHousehold, make: makeMirror },
  { name: "older", of: releasesWithDeltas, make: makeOlderVersions },
  { name: "rings", of: releasesWithRings, make: makeRings },
  { name: "lost", of: ["b001c4b7"], make: makeLostFiles },
  { name: "without_site", of: ["31be1fd9"], make: makeRingWithoutSite },
];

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
async function writeData(machine: Machine, program: readonly string[]): Promise<void> {
  const options = { ip: releasedIp, program };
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

/** Records what the release answers with the data of its first server. */
async function writeHoldings(machine: Machine, program: readonly string[], made: string): Promise<void> {
  cpSync(`${made}/ring-data/4043`, machine.path("copy"), { recursive: true });
  const holdings = await readHoldings(await machine.startServer(["--data", "copy"], { program }));
  await Deno.writeTextFile(machine.path("holdings.json"), JSON.stringify(holdings, null, 1));
}

async function run(command: string, args: readonly string[], cwd: string): Promise<void> {
  const { success } = await new Deno.Command(command, { args: [...args], cwd, stdout: "inherit", stderr: "inherit" })
    .output();
  if (!success) throw new Error(`${command} ${args.join(" ")} failed`);
}

/** Writes the program of a commit into one file. */
async function bundle(commit: string, path: string): Promise<void> {
  const root = fileURLToPath(new URL("../../../", import.meta.url));
  await using machine = await Machine.create();
  await run("git", ["archive", "--output", machine.path("source.tar"), commit], root);
  await run("tar", ["-xf", "source.tar"], machine.directory);
  await run(Deno.execPath(), ["bundle", "--platform=deno", "--output", path, "main.ts"], machine.directory);
  // The bundler's comments name each package by its path in this machine's cache.
  const text = await Deno.readTextFile(path);
  await Deno.writeTextFile(path, text.replaceAll(/(?:\.\.\/)+\S*?\/npm\/[^/\s]+\//g, "npm/"));
}

async function make(release: Release): Promise<void> {
  const archive = fileURLToPath(new URL(`${release}.tar.gz`, import.meta.url));
  await using content = await Machine.create();
  if (existsSync(archive)) await run("tar", ["-xzpf", archive], content.directory);
  const source = content.path("ring.js");
  if (!existsSync(source)) await bundle(release, source);
  for (const { name, of, make } of parts) {
    if (!of.includes(release) || existsSync(content.path(name))) continue;
    await using machine = await Machine.create();
    await make(machine, commandFor(source), content.directory);
    await Deno.rename(machine.path(name), content.path(name));
  }
  if (release !== lastRelease) await Deno.remove(source);
  const names = Array.from(Deno.readDirSync(content.directory), ({ name }) => name).sort();
  // These files only set space aside, with random bytes. A server that lacks them writes new ones.
  const excluded = ["reserve*", "due.bodies", "due.[01]"].map((pattern) => `--exclude=${pattern}`);
  await run("tar", [...excluded, "-czf", archive, ...names], content.directory);
  console.log(`Wrote ${archive}, ${(await Deno.stat(archive)).size} bytes.`);
}

if (import.meta.main) {
  const release = releases.find((commit) => commit === Deno.args[0]);
  if (release === undefined) throw new Error(`Name one of these commits: ${releases.join(", ")}`);
  await make(release);
}

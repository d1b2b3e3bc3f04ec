/**
 * The releases. The data of each has to open with today's program, and the last one has to work in one ring with it.
 *
 * Each release has an archive with the data that its program has written: `make.ts` lists the parts. The archive of
 * the last release also has that program as one file, `ring.js`.
 *
 * To run only these tests: `deno test -A tests/e2e/older_releases/`. To run the last release by hand:
 *
 *     tar -xzf tests/e2e/older_releases/83057daa.tar.gz -C /tmp ring.js
 *     deno run -A --no-config /tmp/ring.js server
 */
import { assertNotEquals } from "@std/assert";
import { fileURLToPath } from "node:url";
import { runtimeFlags } from "../../../lib/build/permissions.ts";
import { lastRelease as lastVersion } from "../../../lib/protocol/wire/last_release.ts";
import { lastRelease } from "../old_scripts/differences.ts";
import { ringProgram } from "../ring_bundle.ts";
import { type Machine, withCodeCache } from "../ring_process.ts";
import { testOnMachine } from "../test_on_machine.ts";

/** The commits of the releases. */
export const releases = [
  "298c1a5",
  "10f4301",
  "1cb40d3",
  "acb5577a",
  "b001c4b7",
  "a824f753",
  "31be1fd9",
  "bc8057f2",
  "c5a9f00d",
  "95fd062a",
  "bf8c8f81",
  "068f894a",
  "bd75c9a2",
  "83057daa",
] as const;

/** The releases that have mirrors, and a household in their archive. */
export const releasesWithHousehold: readonly Release[] = releases.slice(releases.indexOf("b001c4b7"));

/** The first release that stores versions as differences, and those since 1.0.0. */
export const releasesWithDeltas: readonly Release[] = ["a824f753", ...releases.slice(releases.indexOf("c5a9f00d"))];

/** The releases whose archive has a ring of each kind. */
export const releasesWithRings: readonly Release[] = releases.slice(releases.indexOf("bd75c9a2"));

/** One of {@linkcode releases}. */
export type Release = typeof releases[number];

/** The address of the two servers, at ports 4043 and 4044. No {@linkcode Machine} uses this address. */
export const releasedIp = "127.15.0.2";

/** The program of the last release on a machine. */
export interface Released {
  /** The path of its `ring.js`. */
  readonly source: string;
  /** The command that runs it. */
  readonly program: readonly string[];
}

/** Declares a test for the data of each release, on a machine of its own. */
export function testReleasedData(
  name: string,
  body: (machine: Machine, release: Release) => Promise<void>,
  { only = releases }: { only?: readonly Release[] } = {},
): void {
  for (const release of only) testOnMachine(`${name} (${release})`, (machine) => body(machine, release));
}

/** Declares a test that gets a machine of its own with the program of the last release. */
export function testReleases(
  name: string,
  body: (machine: Machine, released: Released) => Promise<void>,
  options: { ignore?: boolean } = {},
): void {
  testOnMachine(`${name} (${lastRelease})`, async (machine) => {
    const source = await sharedProgram();
    await body(machine, { source, program: withCodeCache(commandFor(source)) });
  }, options);
}

/** Unpacks the program of the last release, which {@linkcode programIn} runs. */
export async function unpackProgram({ directory }: { readonly directory: string }): Promise<void> {
  await unpack("ring.js", { directory, release: lastRelease });
}

/** Unpacks a stub for a release that is too old for today's rings: the last release, which calls itself 1.4.0. */
export async function unpackTooOldStub({ directory }: { readonly directory: string }): Promise<void> {
  await unpackProgram({ directory });
  const text = await Deno.readTextFile(`${directory}/ring.js`);
  const stub = text.replace(`version: "${lastVersion}"`, 'version: "1.4.0"');
  assertNotEquals(stub, text);
  await Deno.writeTextFile(`${directory}/ring.js`, stub);
}

/** Unpacks `ring-data/` into a directory, as the two servers of a release left it. */
export async function unpackData({ directory }: { readonly directory: string }, release: Release): Promise<void> {
  await unpack("ring-data", { directory, release });
}

/** Returns the command that runs `ring.js` in the directory of a machine. */
export function programIn(machine: Machine): readonly string[] {
  return commandFor(machine.path("ring.js"));
}

/**
 * A program with a clock that is set to `time` now: previews, deleted assets, versions and links expire. It is today's
 * program, unless `source` names another one.
 */
export async function programAt(
  machine: Machine,
  time: number,
  { source = `${ringProgram()}/start.js` } = {},
): Promise<readonly string[]> {
  const clock = await Deno.makeTempFile({ dir: machine.directory, suffix: ".js" });
  await Deno.writeTextFile(clock, `const { now } = Date; Date.now = () => now() + ${time - Date.now()};`);
  return [Deno.execPath(), "run", "--quiet", "--no-config", ...runtimeFlags(), "--preload", clock, source];
}

/** The command that runs the `ring.js` at this path. */
export function commandFor(source: string): readonly string[] {
  const flags = [...runtimeFlags(), "--no-config", "--no-lock", "--no-npm"];
  return [Deno.execPath(), "run", "--quiet", ...flags, source];
}

/** Unpacks the last release to a path that is the same in all tests: Deno parses each new path again. */
export async function sharedProgram(): Promise<string> {
  const cache = fileURLToPath(new URL("../../../.cache", import.meta.url));
  await Deno.mkdir(cache, { recursive: true });
  // Other tests may be reading the file.
  const directory = await Deno.makeTempDir({ dir: cache });
  await unpackProgram({ directory });
  const path = `${cache}/released-${lastRelease}.js`;
  await Deno.rename(`${directory}/ring.js`, path);
  await Deno.remove(directory);
  return path;
}

/** Unpacks a file or folder of the archive of a release into a directory. */
export async function unpack(
  name: string,
  { directory, release }: { directory: string; release: string },
): Promise<void> {
  const archive = fileURLToPath(new URL(`./${release}.tar.gz`, import.meta.url));
  const { success, stderr } = await new Deno.Command("tar", { args: ["-xzf", archive, "-C", directory, name] })
    .output();
  if (!success) throw new Error(`Cannot unpack ${archive}: ${new TextDecoder().decode(stderr)}`);
}

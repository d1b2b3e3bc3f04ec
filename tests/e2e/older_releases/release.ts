/**
 * Released versions, whose programs and data have to work with this one.
 *
 * The archive of a release has its program as one file, `ring.js`, and `ring-data/`, which two of its servers wrote.
 * `make.ts` made them, and lists the files in them. From b001c4b7 on, it also has a ring with private and public things
 * (`household.ts`), and from a824f753 on, older versions that are stored as differences (`older_versions.ts`).
 *
 * To run only these tests: `deno test -A tests/e2e/older_releases/`. To run an old program by hand:
 *
 *     tar -xzf tests/e2e/older_releases/298c1a5.tar.gz -C /tmp
 *     deno run -A --no-config /tmp/ring.js server
 */
import { fileURLToPath } from "node:url";
import { runtimeFlags } from "../../../lib/build/permissions.ts";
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
] as const;

/** The releases that have mirrors, and a household in their archive. */
export const releasesWithHousehold: readonly Release[] = [
  "b001c4b7",
  "a824f753",
  "31be1fd9",
  "bc8057f2",
  "c5a9f00d",
  "95fd062a",
  "bf8c8f81",
  "068f894a",
  "bd75c9a2",
];

/** The releases that change files one by one, so that a ring with one of them cannot undo a command. */
export const releasesWithoutUndo: readonly Release[] = ["298c1a5", "10f4301", "1cb40d3"];

/** One of {@linkcode releases}. */
export type Release = typeof releases[number];

/** The address of the two servers, at ports 4043 and 4044. No {@linkcode Machine} uses this address. */
export const releasedIp = "127.15.0.2";

/** A released program on a machine. */
export interface Released {
  readonly release: Release;
  /** The path of its `ring.js`. */
  readonly source: string;
  /** The command that runs it. */
  readonly program: readonly string[];
}

/** Declares a test for each release, which gets a machine of its own with the released program. */
export function testReleases(
  name: string,
  body: (machine: Machine, released: Released) => Promise<void>,
  { only = releases, ...options }: { only?: readonly Release[]; ignore?: boolean } = {},
): void {
  for (const release of only) {
    testOnMachine(`${name} (${release})`, async (machine) => {
      const source = await sharedProgram(release);
      await body(machine, { release, source, program: withCodeCache(commandFor(source)) });
    }, options);
  }
}

/** Unpacks the program of a release, which {@linkcode programIn} runs. */
export async function unpackProgram({ directory }: { readonly directory: string }, release: Release): Promise<void> {
  await unpack("ring.js", { directory, release });
}

/** Unpacks `ring-data/` into a directory, as the two servers of a release left it. */
export async function unpackData({ directory }: { readonly directory: string }, release: Release): Promise<void> {
  await unpack("ring-data", { directory, release });
}

/** Returns the command that runs `ring.js` in the directory of a machine. */
export function programIn(machine: Machine): readonly string[] {
  return commandFor(machine.path("ring.js"));
}

/** Today's program with a clock that is set to `time` now: previews, deleted assets, versions and links expire. */
export async function programAt(machine: Machine, time: number): Promise<readonly string[]> {
  const clock = machine.path("clock.js");
  await Deno.writeTextFile(clock, `const { now } = Date; Date.now = () => now() + ${time - Date.now()};`);
  const flags = ["--quiet", "--no-config", ...runtimeFlags(), "--preload", clock];
  return [Deno.execPath(), "run", ...flags, `${ringProgram()}/start.js`];
}

function commandFor(source: string): readonly string[] {
  const flags = [...runtimeFlags(), "--no-config", "--no-lock", "--no-npm"];
  return [Deno.execPath(), "run", "--quiet", ...flags, source];
}

/** Unpacks the program of a release to a path that is the same in all tests: Deno parses each new path again. */
async function sharedProgram(release: Release): Promise<string> {
  const cache = fileURLToPath(new URL("../../../.cache", import.meta.url));
  await Deno.mkdir(cache, { recursive: true });
  // Other tests may be reading the file.
  const directory = await Deno.makeTempDir({ dir: cache });
  await unpackProgram({ directory }, release);
  const path = `${cache}/released-${release}.js`;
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

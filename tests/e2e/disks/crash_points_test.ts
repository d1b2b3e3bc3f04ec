/**
 * Simulates a power cut at every point: a child process performs 200 operations on a store while its system calls are
 * recorded. The test then repeats these calls on a model of a disk, cuts the power between two of them, and opens the
 * store with the files that survive.
 *
 * There are some thousand points, of which a sample is tested. `RING_CRASH_POINTS=all` tests all of them, and
 * `RING_CRASH_SEED=2` other operations.
 */
import { assert, assertEquals } from "@std/assert";
import { type FileRecord, inlineBytesMax } from "../../../lib/ring/file_record.ts";
import type { DiskStore } from "../../../lib/storage/disk/disk_store.ts";
import { openDiskStore } from "../../../lib/storage/disk/open_disk_store.ts";
import { keptBody } from "../../../lib/storage/store_rules.ts";
import { inline } from "../../storage/sample.ts";
import { canTrace, readCalls, straceArguments, type SystemCall } from "../../storage/system_calls.ts";
import { needs } from "../../support/permission.ts";
import { CrashDisk, type Loss } from "./crash_disk.ts";
import { type Contents, contentsAfter, nothing, operationsOf, randomOf, versions } from "./crash_trace.ts";

/** The number of points in the sample. */
const pointsSampled = 60;

const permissions = needs("read", "write", "run", "env");
const ignore = permissions.ignore || Deno.build.os !== "linux" || !await canTrace();
const seed = ignore ? 0 : Number(Deno.env.get("RING_CRASH_SEED") ?? 1);
const isSampled = ignore || Deno.env.get("RING_CRASH_POINTS") !== "all";

/** The possible contents after a crash. */
interface Expected {
  /** The store's id, if it was acknowledged before the crash. */
  readonly id: string | undefined;
  /** The contents after the last acknowledged operation, and those after the unfinished one. */
  readonly contents: readonly Contents[];
}

Deno.test({
  name: "DiskStore loses no acknowledged write in a power cut, and keeps no incomplete one",
  ignore,
  fn: async (test) => {
    const directory = Deno.makeTempDirSync();
    try {
      const calls = await record(directory);
      checkRecord(calls, directory);
      const points = new Set(isSampled ? sampleOf(calls.length) : calls.keys());
      await test.step(
        `${3 * points.size} power cuts at ${points.size} of ${calls.length} system calls, with seed ${seed}`,
        () => cutAll(calls, { directory, points }),
      );
    } finally {
      Deno.removeSync(directory, { recursive: true });
    }
  },
});

/** Runs the child on a store in the folder `data` of `directory`, and returns its system calls. */
async function record(directory: string): Promise<SystemCall[]> {
  const trace = `${directory}.strace`;
  try {
    const { success, stderr } = await new Deno.Command("strace", {
      args: [...straceArguments(trace), ...[
        Deno.execPath(),
        "run",
        "--quiet",
        "--no-prompt",
        "--allow-read",
        "--allow-write",
      ], ...[import.meta.resolve("./crash_points_child.ts"), `${directory}/data`, `${seed}`]],
    }).output();
    assert(success, new TextDecoder().decode(stderr));
    return readCalls(await Deno.readTextFile(trace), directory);
  } finally {
    Deno.removeSync(trace);
  }
}

/** Checks that the recording is complete: the model has to contain the same files as the real directory. */
function checkRecord(calls: readonly SystemCall[], directory: string): void {
  const disk = new CrashDisk(directory);
  for (const call of calls) disk.call(call);
  // Another call after the last write, so that the model does not tear that write.
  disk.call({ type: "print", text: "" });
  const copy = Deno.makeTempDirSync();
  try {
    disk.crash(copy, { type: "tear", random: () => 0 });
    const paths = filesIn(directory);
    assertEquals(filesIn(copy), paths);
    for (const path of paths) {
      const [original, copied] = [directory, copy].map((root) => Deno.readFileSync(root + path));
      assert(original !== undefined && copied !== undefined);
      assert(equalBytes(original, copied), `the copy of ${path} is not equal`);
    }
  } finally {
    Deno.removeSync(copy, { recursive: true });
  }
}

/** Cuts the power before each of the points, with three kinds of loss. */
async function cutAll(
  calls: readonly SystemCall[],
  { directory, points }: { directory: string; points: ReadonlySet<number> },
): Promise<void> {
  const operations = operationsOf(seed);
  const disk = new CrashDisk(directory);
  let before = nothing;
  let after = nothing;
  let id: string | undefined;
  for (const [point, call] of calls.entries()) {
    if (points.has(point)) {
      const random = randomOf(seed + point);
      for (const loss of [{ type: "all" }, { type: "tear", random }, { type: "some", random }] as const) {
        await cut(disk, { loss, point, expected: { id, contents: [before, after] } });
      }
    }
    disk.call(call);
    if (call.type !== "print") continue;
    const [number = "", name] = call.text.trim().split(" ");
    id ??= name;
    before = after;
    const next = operations[Number(number)];
    if (next !== undefined) after = contentsAfter(before, next);
  }
}

async function cut(
  disk: CrashDisk,
  { loss, point, expected }: { loss: Loss; point: number; expected: Expected },
): Promise<void> {
  const target = Deno.makeTempDirSync();
  try {
    disk.crash(target, loss);
    const store = openDiskStore(`${target}/data`, { versions });
    try {
      await checkStore(store, expected);
      checkBodies(store, `${target}/data`);
      const [again] = store.write([inline("after", { stamp: 1, body: new Uint8Array(9) })]);
      assertEquals(again, { outcome: "stored" });
    } finally {
      store.close();
    }
  } catch (cause) {
    throw new Error(`The power was cut before call ${point}, losing ${loss.type}: ${cause}`, { cause });
  } finally {
    Deno.removeSync(target, { recursive: true });
  }
}

async function checkStore(store: DiskStore, { id, contents }: Expected): Promise<void> {
  assertEquals(store.id, id ?? store.id);
  const [before, after] = contents.map(orderedContents);
  const records = store.scan({ limit: 1000, tombstones: true });
  const found = { records, versions: store.versions({ limit: 1000 }), ring: store.load() };
  if (JSON.stringify(found) !== JSON.stringify(after)) assertEquals(found, before);
  // Checks all bodies, the totals and the digest.
  assertEquals(await store.scrub("", 1000), { damaged: [], totalsRepaired: false });
}

function orderedContents({ records, versions, ring }: Contents) {
  const byName = (a: FileRecord, b: FileRecord) => a.name < b.name ? -1 : a.name > b.name ? 1 : 0;
  return {
    records: [...records.values()].sort(byName),
    versions: versions.toSorted((a, b) => byName(a, b) || (a.stamp < b.stamp ? 1 : -1)),
    ring,
  };
}

/** Checks that the folder has a file for every large body, and no other files. */
function checkBodies(store: DiskStore, directory: string): void {
  const records = store.scan({ limit: 1000, tombstones: false });
  const bodies = [...records, ...store.versions({ limit: 1000 })].filter(({ size }) => size > inlineBytesMax).map((
    record,
  ) => keptBody(record) ?? "").map((sha256) => `/${sha256.slice(0, 2)}/${sha256}`);
  assertEquals(filesIn(`${directory}/bodies`), [...new Set(bodies)].sort());
}

/** Splits all points into equal ranges, and returns a random point of each. */
function sampleOf(count: number): number[] {
  const random = randomOf(seed);
  const distance = Math.max(1, Math.floor(count / pointsSampled));
  return Array.from({ length: Math.min(count, pointsSampled) }, (_, i) => i * distance + random(distance));
}

/** The sorted paths of all files in a directory, relative to it. */
function filesIn(directory: string, path = ""): string[] {
  return [...Deno.readDirSync(directory + path)].flatMap(({ name, isDirectory }) =>
    isDirectory ? filesIn(directory, `${path}/${name}`) : [`${path}/${name}`]
  ).sort();
}

function equalBytes(a: Uint8Array, b: Uint8Array): boolean {
  return a.length === b.length && a.every((byte, i) => byte === b[i]);
}

/** Compares ring with Garage and SeaweedFS: the CPU time of three servers for the same requests of S3, and at rest. */
import { Buffer } from "node:buffer";
import { randomBytes, randomInt } from "node:crypto";
import { Machine } from "../../../e2e/ring_process.ts";
import { pause } from "../../chaos/pause.ts";
import type { Comparison, Pair, Row } from "../comparison.ts";
import { cpuOf } from "../http_load.ts";
import { askStore, bucket, type ObjectStore, startGarage, startRing, startSeaweed } from "../peers/object_store.ts";
import { measureRest } from "../rest.ts";
import { median } from "../statistics.ts";

const peers = [["Garage", startGarage], ["SeaweedFS", startSeaweed]] as const;

/** How long the stores rest before they are measured, and while they are, in milliseconds. */
const restMs = { before: 40_000, measured: 15_000 };

/** A store has finished its work when it uses at most this share of a core. SeaweedFS needs 0.15 at rest. */
const settledShare = 0.25;

/** How often that is checked at most, ten times a second. */
const settleLooksMax = 100;

const [KiB, MiB] = [1024, 1024 ** 2];

/** Objects of one size: they are in a folder of their own, and have numbers as their names. */
interface Objects {
  readonly folder: string;
  readonly bytes: number;
  /** The distance between their contents in `randomData`. Ring and Garage would store equal blocks only once. */
  readonly step: number;
}

const small: Objects = { folder: "small", bytes: 4 * KiB, step: 4099 };
const medium: Objects = { folder: "medium", bytes: MiB, step: MiB / 2 + 1 };
const large: Objects = { folder: "large", bytes: 256 * MiB, step: 7 };

/** The contents of all objects are parts of this. */
let randomData: Buffer | undefined;

/** Requests of one kind. */
interface Work {
  readonly title: string;
  readonly clients: number;
  /** How many turns are measured, and how many requests each has. */
  readonly turns: number;
  readonly count: number;
  /** Whether a further turn comes first, which is not measured. */
  readonly warmsUp: boolean;
  /** Sends the request with this number, and checks the answer. */
  readonly send: (store: ObjectStore, index: number) => Promise<void>;
}

const usual = { turns: 3, warmsUp: true };
const slow = { clients: 1, count: 1, turns: 2, warmsUp: false };

/** The reads find what the writes before them have stored. */
const works: readonly Work[] = [
  { ...usual, title: "PUT 4 KiB, 32 clients", clients: 32, count: 1000, send: put(small) },
  { ...usual, title: "GET 4 KiB at random", clients: 32, count: 2000, send: get(small, 4000) },
  { ...usual, title: "list 1,000 keys", clients: 1, count: 20, send: list },
  { ...usual, title: "PUT 1 MiB, 4 clients", clients: 4, count: 40, send: put(medium) },
  { ...usual, title: "GET 1 MiB, 4 clients", clients: 4, count: 150, send: get(medium, 160) },
  { ...slow, title: "PUT 256 MiB", send: put(large) },
  { ...slow, title: "GET 256 MiB", send: get(large, 2) },
];

const workRows = new Map(works.map((work) => [work, rowsOf(work.title, "ms")]));
const memoryRows = rowsOf("at rest: memory", "MiB");
const cpuRows = rowsOf("at rest: share of a core", "%");

export const stores: Comparison = {
  rows: [...workRows.values(), memoryRows, cpuRows].flat(),
  programs: ["garage", "weed"],
  roundsMax: 1,
  fairness: "The CPU time of three servers together for one signed request of S3, including the " +
    "work after the answer. All requests go to the first server, and each answer is checked. The " +
    "stores take turns; a figure is the median of 3 turns, or of 2 with 256 MiB. All keep three " +
    "copies. ring answers when all three are on disk (fsync), Garage when two are in the system's " +
    "file cache, SeaweedFS when three are. ring and Garage encrypt between their servers. Rest is " +
    "measured 40 s after the start; memory is `RssAnon`.",
  async measure() {
    await using machine = await Machine.create();
    await using running = new AsyncDisposableStack();
    running.defer(() => void (randomData = undefined));
    const all = [await startRing(machine, running)];
    for (const [, start] of peers) all.push(await start(machine, running));
    await pause(restMs.before);
    const rests = await Promise.all(all.map(({ pids }) => measureRest(pids, restMs.measured)));
    const pairs = [
      ...pairsOf(memoryRows, rests.map(({ memoryMiB }) => memoryMiB)),
      ...pairsOf(cpuRows, rests.map(({ cpuPercent }) => cpuPercent)),
    ];
    for (const [work, rows] of workRows) pairs.push(...pairsOf(rows, await takeTurns(all, work)));
    return new Map(pairs);
  },
};

function rowsOf(work: string, unit: string): readonly Row[] {
  return peers.map(([peer]) => ({ work, peer, unit }));
}

/** Pairs the figure of ring with that of each peer. */
function pairsOf(rows: readonly Row[], [ours = NaN, ...theirs]: readonly number[]): [Row, Pair][] {
  return rows.map((row, index) => [row, { ours, theirs: theirs[index] ?? NaN }]);
}

/** Returns the CPU time of each store for one request, in milliseconds. */
async function takeTurns(all: readonly ObjectStore[], work: Work): Promise<readonly number[]> {
  const times = all.map((): number[] => []);
  for (let turn = 0; turn < work.turns + Number(work.warmsUp); turn++) {
    for (const [index, store] of all.entries()) {
      const before = await cpuOf(store.pids);
      let sent = 0;
      await Promise.all(Array.from({ length: work.clients }, async () => {
        while (sent < work.count) await work.send(store, turn * work.count + sent++);
      }));
      times[index]?.push(1000 * (await cpuWhenSettled(store) - before) / work.count);
    }
  }
  return times.map((all) => median(all.slice(-work.turns)));
}

/** Waits for the work that follows the answers, such as Garage's third copy. Returns the CPU time in seconds. */
async function cpuWhenSettled({ pids }: ObjectStore): Promise<number> {
  let now = await cpuOf(pids);
  for (let look = 0; look < settleLooksMax; look++) {
    const [before, began] = [now, performance.now()];
    await pause(100);
    now = await cpuOf(pids);
    if (1000 * (now - before) <= settledShare * (performance.now() - began)) break;
  }
  return now;
}

function put(objects: Objects): Work["send"] {
  return async (store, index) => {
    const target = `/${bucket}/${keyOf(objects, index)}`;
    await askStore(store, { method: "PUT", target, body: contentOf(objects, index) });
  };
}

/** Reads one of the first `count` objects at random. */
function get(objects: Objects, count: number): Work["send"] {
  return async (store) => {
    const index = randomInt(count);
    const target = `/${bucket}/${keyOf(objects, index)}`;
    const isRight = contentOf(objects, index).equals(await askStore(store, { target }));
    if (!isRight) throw new Error(`${store.origin}${target} has a wrong content`);
  };
}

async function list(store: ObjectStore): Promise<void> {
  const first = randomInt(1, 3000);
  const after = encodeURIComponent(keyOf(small, first - 1));
  const target = `/${bucket}?list-type=2&max-keys=1000&prefix=${small.folder}%2F&start-after=${after}`;
  const xml = new TextDecoder().decode(await askStore(store, { target }));
  const keys = [...xml.matchAll(/<Key>([^<]*)<\/Key>/g)].map(([, key]) => key);
  const isRight = keys.length === 1000 && keys.every((key, at) => key === keyOf(small, first + at));
  if (!isRight) throw new Error(`${store.origin}${target} has wrong keys`);
}

function keyOf({ folder }: Objects, index: number): string {
  return `${folder}/${`${index}`.padStart(6, "0")}`;
}

function contentOf({ bytes, step }: Objects, index: number): Buffer {
  randomData ??= randomBytes(large.bytes + MiB);
  const start = (index + 1) * step;
  return randomData.subarray(start, start + bytes);
}

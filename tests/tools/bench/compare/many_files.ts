/** Compares a server with 100,000 files with one that has 1,000 files, and with nginx. */
import { createHash } from "node:crypto";
import { StampClock, stampZero } from "../../../../lib/ring/stamp.ts";
import type { RecordWrite } from "../../../../lib/ring/step.ts";
import { openDiskStore } from "../../../../lib/storage/disk/open_disk_store.ts";
import { residentMiB } from "../../../e2e/process_cost.ts";
import { Machine } from "../../../e2e/ring_process.ts";
import { webUrl } from "../../../e2e/web_front.ts";
import { type Comparison, inTurn, type Pair, type Row } from "../comparison.ts";
import { type Load, runLoad, type Target } from "../http_load.ts";
import { startNginx } from "../peers/nginx.ts";

const many = 100_000;
const few = 1000;
const bodyBytes = 1024;
const commitRecords = 1000;
/** A server that has just started searches its database for lost bodies, and compiles its code. */
const warmUpSeconds = 5;
const seconds = 3;

const peer = "1,000 files";
const rate: Row = { work: "100,000 files of 1 KiB: GET rate, names at random", peer, unit: "/s" };
const hotRate: Row = { work: "100,000 files of 1 KiB: GET rate, 1,000 of the names at random", peer, unit: "/s" };
const cost: Row = { work: "100,000 files of 1 KiB: CPU time of a GET, names at random", peer: "nginx", unit: "µs" };
const start: Row = { work: "100,000 files: from the start of the process to the first GET", unit: "s" };
const memory: Row = { work: "100,000 files: peak memory (VmHWM) at the end of it", unit: "MiB" };

/** Results for one server, with many or few files. */
interface Figures {
  readonly startSeconds: number;
  readonly load: Load;
  readonly hotLoad: Load;
  readonly peakMiB: number;
}

export const manyFiles: Comparison = {
  rows: [rate, hotRate, cost, start, memory],
  programs: ["wrk", "nginx"],
  fairness: "One server alone, once with 100,000 files and once with 1,000. Its data directory is " +
    "filled before it starts. `wrk` runs with one thread and 32 connections, and asks for a " +
    "random name each time: first of all files, then of the same 1,000 files in both cases. " +
    "nginx has one worker, and the same 100,000 files in one folder.",
  async measure(round) {
    const { ours, theirs } = await inTurn(round, () => measureServer(many), () => measureServer(few));
    return new Map<Row, Pair>([
      [rate, { ours: rateOf(ours.load), theirs: rateOf(theirs.load) }],
      [hotRate, { ours: rateOf(ours.hotLoad), theirs: rateOf(theirs.hotLoad) }],
      [cost, { ours: microsecondsOf(ours.load), theirs: microsecondsOf(await measureNginx()) }],
      [start, { ours: ours.startSeconds }],
      [memory, { ours: ours.peakMiB }],
    ]);
  },
};

async function measureServer(files: number): Promise<Figures> {
  await using machine = await Machine.create();
  const data = machine.path("data");
  fill(data, files);
  const begun = performance.now();
  const server = await machine.startServer(["--data", data]);
  const response = await fetch(webUrl(server, nameOf(files - 1)));
  const { byteLength } = await response.arrayBuffer();
  const startSeconds = (performance.now() - begun) / 1000;
  if (byteLength !== bodyBytes) throw new Error(`The first GET is answered: ${response.status}`);
  const target = { url: webUrl(server, ""), pids: [server.pid] };
  return {
    startSeconds,
    load: await askAtRandom(target, files),
    hotLoad: await askAtRandom(target, few),
    peakMiB: await residentMiB(server.pid, "VmHWM"),
  };
}

async function measureNginx(): Promise<Load> {
  await using machine = await Machine.create();
  const root = machine.path("site");
  Deno.mkdirSync(`${root}/folder`, { recursive: true });
  for (let index = 0; index < many; index++) Deno.writeFileSync(`${root}/${nameOf(index)}`, bodyOf(index));
  const { url, process } = await startNginx(machine, root);
  await using _ = process;
  return await askAtRandom({ url, pids: [process.pid] }, many);
}

async function askAtRandom(server: Target, names: number): Promise<Load> {
  const target = { ...server, script: randomScript(names) };
  await runLoad(target, warmUpSeconds);
  return await runLoad(target, seconds);
}

function rateOf({ requests, seconds }: Load): number {
  return requests / seconds;
}

function microsecondsOf({ requests, cpuSeconds }: Load): number {
  return 1e6 * cpuSeconds / requests;
}

function bodyOf(index: number): Uint8Array {
  return new TextEncoder().encode(`${index}`.padStart(bodyBytes, "x"));
}

/** Returns the name of a file. All names have the same length, for any number of files. */
function nameOf(index: number): string {
  return `folder/${`${index}`.padStart(6, "0")}.html`;
}

function randomScript(names: number): string {
  return `
request = function()
  return wrk.format("GET", string.format("/folder/%06d.html", math.random(0, ${names - 1})))
end
`;
}

/** Fills a data directory like a server, but commits many files at once. */
function fill(directory: string, files: number): void {
  const store = openDiskStore(directory);
  const stamps = new StampClock(store.id, stampZero);
  try {
    for (let first = 0; first < files; first += commitRecords) {
      store.write(Array.from({ length: commitRecords }, (_, index) => {
        return writeOf(first + index, stamps.next(Date.now()));
      }));
    }
  } finally {
    store.close();
  }
}

function writeOf(index: number, stamp: string): RecordWrite {
  const body = bodyOf(index);
  const sha256 = createHash("sha256").update(body).digest("hex");
  const record = { name: nameOf(index), stamp, sha256, size: bodyBytes, contentType: "text/html" };
  return { record, body };
}

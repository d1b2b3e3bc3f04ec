/** The tasks for `--work`, by their names. */
import { join } from "node:path";
import type { RingClient } from "../../../lib/client/client.ts";
import { RingError } from "../../../lib/client/ring_error.ts";
import { median } from "../bench/statistics.ts";
import { pause } from "../chaos/pause.ts";
import type { FarRing } from "./far_ring.ts";
import { runReturn } from "./return_work.ts";
import type { Bench, Outcome, Work } from "./work.ts";

const folderFiles = 100;
const folderFileBytes = 60_000;
const largeBytes = 20_000_000;
const breakMs = 4000;

/** The number of clients that upload the files for a measurement before it starts. */
const preparers = 16;

/** The number of files of each size that are put after the warm-up; the median is reported. */
const warmPuts = 15;

/** The number of clients that keep a link fully used. */
const fullWriters = 48;

/** All tasks. */
export const works: ReadonlyMap<string, Work> = new Map([
  ["tcp", runTcp],
  ["put", runPuts],
  ["get", runGet],
  ["folder", runFolder],
  ["large", runLarge],
  ["break", runBreak],
  ["return", runReturn],
  ["catch-up", runCatchUp],
  ["full", runFull],
  ["join", runJoin],
]);

/** The baseline: sends the same amounts of data as the other tasks over one plain TCP connection. */
async function runTcp({ ring, measure }: Bench): Promise<void> {
  const sizes = { "63 KiB": 63 * 1024, "200 KiB": 200 * 1024, "6 MB": 6_000_000, "20 MB": largeBytes };
  for (const [size, bytes] of Object.entries(sizes)) {
    await measure(`plain TCP, ${size}`, async () => ({ seconds: await ring.sendPlain(bytes) }));
  }
}

/** Puts small and larger files in turn. The first one of each size is measured before the servers are warm. */
async function runPuts({ ring, measure }: Bench): Promise<void> {
  const client = await ring.connect();
  const sizes = [63, 200];
  const putAgain = (kibibytes: number, name: string) =>
    put(client, { name: `${kibibytes}/${name}`, size: kibibytes * 1024 });
  for (const size of sizes) {
    await measure(`put ${size} KiB, cold`, () => putAgain(size, "cold"));
  }
  const times = new Map<number, number[]>(sizes.map((size) => [size, []]));
  for (let index = 0; index < warmPuts; index++) {
    for (const [size, all] of times) {
      const start = performance.now();
      await putAgain(size, String(index));
      all.push((performance.now() - start) / 1000);
    }
  }
  for (const [size, all] of times) {
    const longest = Math.max(...all).toFixed(2);
    await measure(`put ${size} KiB, warm`, () => Promise.resolve({ seconds: median(all), longest }));
  }
  client.close();
}

/** Downloads a file to a client that is as far from the server as the other servers are. */
async function runGet({ ring, measure }: Bench): Promise<void> {
  await prepare(ring, { files: 2, size: 200 * 1024 });
  for (const name of ["0", "1"]) {
    await measure("get 200 KiB from afar", async () => ({ seconds: await ring.getFromAfar(name) }));
  }
}

/** Uploads many files of medium size with `ring put DIR`. */
async function runFolder({ ring, measure }: Bench): Promise<void> {
  const folder = join(ring.directory, "folder");
  await Deno.mkdir(folder, { recursive: true });
  for (let index = 0; index < folderFiles; index++) {
    await Deno.writeFile(join(folder, `${index}.bin`), randomBytes(folderFileBytes));
  }
  await measure("folder of 100 files of 60 kB", () => putPath(ring, folder));
  await measureUntilEqual({ ring, measure });
}

/** Uploads a large file with `ring put FILE`. */
async function runLarge({ ring, measure }: Bench): Promise<void> {
  const file = await writeLargeFile(ring);
  await measure("file of 20 MB", () => putPath(ring, file));
  await measureUntilEqual({ ring, measure });
}

/** Uploads a large file while one link is broken for 4 s, after about half of the file. */
async function runBreak({ ring, measure }: Bench): Promise<void> {
  const file = await writeLargeFile(ring);
  await measure("file of 20 MB, its link broken for 4 s", async () => {
    const halfMs = largeBytes * 8 / (ring.kind.megabits * 1000) / 2;
    const broken = pause(halfMs).then(async () => {
      ring.network.setBroken([[0, 1]]);
      await pause(breakMs);
      ring.network.setBroken([]);
    });
    const outcome = await putPath(ring, file);
    await broken;
    return outcome;
  });
  await measureUntilEqual({ ring, measure });
}

async function writeLargeFile(ring: FarRing): Promise<string> {
  const file = join(ring.directory, "large.bin");
  await Deno.writeFile(file, randomBytes(largeBytes));
  return file;
}

/** A server catches up after it was cut off while the others received 6 MB. */
async function runCatchUp({ ring, measure }: Bench): Promise<void> {
  const away = ring.servers.length - 1;
  const others = ring.servers.slice(0, away);
  ring.network.setBroken(others.map(({ index }) => [index, away]));
  const since = performance.now();
  await ring.waitUntil("a ring without the last", () => ring.observer.agree([others], since));
  await prepare(ring, { files: folderFiles, size: folderFileBytes });
  await measure("catch up with 100 files of 60 kB", async () => {
    ring.network.setBroken([]);
    await ring.waitUntilWhole();
    await ring.waitUntilEqual();
    return {};
  });
}

/** Writes more at one server than its link can carry, so that the queue of the link is never empty. */
async function runFull({ ring, lastsMs, measure }: Bench): Promise<void> {
  const before = await countVerdicts(ring);
  await measure(`link full for ${lastsMs / 1000} s`, async () => {
    const end = performance.now() + lastsMs;
    let [done, failed, failure] = [0, 0, ""];
    await Promise.all(Array.from({ length: fullWriters }, async (_, writer) => {
      const client = await ring.connect();
      for (let index = 0; performance.now() < end; index++) {
        const name = `full/${writer}/${index}`;
        const { fault } = await put(client, { name, size: folderFileBytes });
        if (fault === undefined) {
          done++;
          continue;
        }
        failed++;
        failure = String(fault);
      }
      client.close();
    }));
    const { suspected, dead } = await countVerdicts(ring);
    const verdicts = { suspected: suspected - before.suspected, dead: dead - before.dead };
    const isWrong = failed + verdicts.suspected + verdicts.dead > 0;
    return { done, failed, ...verdicts, ...(isWrong ? { fault: failure || "healthy servers were suspected" } : {}) };
  });
}

/** A new server joins a ring with many small files. */
async function runJoin({ ring, measure }: Bench): Promise<void> {
  await prepare(ring, { files: 2000, size: 10_000 });
  await measure("join with 2,000 files of 10 kB", async () => {
    await ring.newcomer.start({ previous: ring.first });
    await ring.waitUntilWhole();
    const complaints = await ring.countLogged(/No answer/);
    return { complaints, ...(complaints > 0 ? { fault: "a log reports that servers do not answer" } : {}) };
  });
}

/** Puts files called 0, 1, … while the links are fast. */
async function prepare(
  ring: FarRing,
  { files, size }: { readonly files: number; readonly size: number },
): Promise<void> {
  await ring.atHome(async () => {
    const names = Array.from({ length: files }, (_, index) => String(index)).values();
    await Promise.all(Array.from({ length: preparers }, async () => {
      const client = await ring.connect();
      for (const name of names) await client.put(name, { size, body: randomBytes(size) });
      client.close();
    }));
  });
}

/**
 * Measures how long it takes until all servers have the same files. This should already be so when the client gets
 * its answer.
 */
async function measureUntilEqual({ ring, measure }: Pick<Bench, "ring" | "measure">): Promise<void> {
  await measure("  until all are equal", async () => {
    await ring.waitUntilEqual();
    return {};
  });
}

async function countVerdicts(ring: FarRing): Promise<{ suspected: number; dead: number }> {
  const suspected = await ring.countLogged(/ is suspect/);
  return { suspected, dead: await ring.countLogged(/ is dead/) };
}

/**
 * Uploads a file or a folder with the `ring` program on the machine of the first server. Subtracts the
 * start time of the program, which depends on how busy this machine is.
 */
async function putPath(ring: FarRing, path: string): Promise<Outcome> {
  const [idle, busy] = [await ring.runClient(["--help"]), await ring.runClient(["--put", path])];
  const { code, stdout, stderr } = busy;
  const seconds = busy.seconds - idle.seconds;
  const done = stdout.split("\n").filter((line) => line.startsWith("put ")).length;
  if (code === 0) return { seconds, done };
  const reason = stderr.trimEnd().split("\n").at(-1) ?? "";
  return { seconds, done, fault: `exit code ${code}, ${reason}` };
}

async function put(
  client: RingClient,
  { name, size }: { readonly name: string; readonly size: number },
): Promise<Outcome> {
  try {
    const { copies = 0 } = await client.put(name, { size, body: randomBytes(size) });
    return { copies };
  } catch (error) {
    if (!(error instanceof RingError)) throw error;
    return { fault: error.message };
  }
}

/** Returns random bytes, which cannot be compressed. */
function randomBytes(size: number): Uint8Array<ArrayBuffer> {
  const bytes = new Uint8Array(size);
  for (let at = 0; at < size; at += 65536) crypto.getRandomValues(bytes.subarray(at, at + 65536));
  return bytes;
}

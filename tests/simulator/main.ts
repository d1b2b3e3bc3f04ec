/**
 * `deno task sim [--seeds N] [--first S] [--jobs J] [--seed S [--faults F,…|none]] [--KIND] [-v]`: runs seeds until one
 * fails.
 *
 * Without `--first`, the seeds that once failed are run first; with it they are left out, as the tests run them.
 *
 * After a failure it prints the end of the trace, the check that failed,
 * the fewest faults with which the seed still fails, the command that runs it again with these (`-v` prints the
 * whole trace), and a link that shows it in the lab.
 *
 * Each seed chooses its kind (`seeds.ts`). A flag forces one kind for all seeds:
 *
 * - `--plain`: only servers, clients and faults. Each other kind adds events to these.
 * - `--links`: servers are in different places, with slow links between them.
 * - `--slow`: processes get little CPU time for minutes.
 * - `--contest`: some clients change the same files with conditional writes.
 * - `--losers`: these clients also add versions before others, as `ring mirror` does.
 * - `--locks`: some clients take a lock, and move a file while they hold it.
 * - `--changes`: some clients change several files at one moment.
 * - `--packs`: the same, and they upload the files in packs.
 * - `--hidden`: most servers are behind routers, which forget connections and get new addresses.
 * - `--site`: servers pull some files first, and answer for them while they lack others. In some seeds, a firewall
 *   closes the port of a server.
 * - `--deploys`: deploys of a site and faults follow each other without a pause to heal, and bodies are slow.
 * - `--private`: the same with private files, and servers that are online only for a moment.
 */
import { parseArgs } from "@std/cli";
import {
  type Batch,
  type BatchResult,
  describeFailure,
  type FailedFault,
  type FailedSeed,
  playBatch,
} from "./batch.ts";
import { type SeedKind, seedKinds } from "../../lib/simulator/seed_kinds.ts";
import { isNew, kindOfSeed, recordedSeeds, type Seed, seedsBetween } from "./seeds.ts";
import { writeLink } from "../../lib/teaching/lab/experiment.ts";
import { simulate } from "../../lib/simulator/simulation.ts";
import { type Counts, Statistics } from "../../lib/simulator/statistics.ts";

const seedsDefault = 200;
/** How many seeds are in a batch; the first one is run twice. */
const batchSeeds = 25;
const jobsMax = 64;
/** How often the progress is printed, in milliseconds. */
const tellMs = 30_000;
/** On the command line: no fault at all. */
const noFaults = "none";
/** With so many plain seeds, every situation has to be reached; otherwise the simulator has a bug. */
const seedsForAllSituations = 2_000;

/** The situations that no plain seed reaches: they need conditional writes, or a site. */
const contestSituations: ReadonlySet<string> = new Set([
  "a conditional write is done",
  "a conditional write is refused",
  "a version is added before another one",
  "a lock is taken",
  "a change of several files is done",
  "a change of several files is refused",
  "a server hears of a first file that it has not stored",
  "a lone server is asked for a private file that it lacks",
  "a server with a closed port answers a visitor",
]);

if (import.meta.main) Deno.exit(await main(Deno.args));

/** Runs the seeds that the arguments ask for; returns the exit code. */
export async function main(args: readonly string[]): Promise<number> {
  const flags = parseArgs(args, {
    string: ["seeds", "seed", "first", "jobs", "faults"],
    boolean: [...seedKinds, "verbose"],
    alias: { verbose: "v" },
    default: { seeds: String(seedsDefault), jobs: String(Math.min(navigator.hardwareConcurrency, jobsMax)) },
    unknown: refuseFlag,
  });
  const kind = seedKinds.find((kind) => flags[kind] === true);
  if (flags.seed !== undefined) {
    const faults = readFaults(flags.faults);
    const isVerbose = flags.verbose === true;
    const seed = readNumber("seed", flags.seed);
    return playOne(seed, { faults, kind: kind ?? kindOfSeed(seed), isVerbose });
  }
  const [first, count] = [readNumber("first", flags.first ?? 1), readNumber("seeds", flags.seeds)];
  const jobs = Math.min(readNumber("jobs", flags.jobs), jobsMax);
  const recorded = recordedSeeds.filter((each) => flags.first === undefined && each.kind === (kind ?? each.kind));
  const range = seedsBetween(first, first + count - 1, { kind });
  const mustReachAll = range.filter((each) => each.kind === "plain").length >= seedsForAllSituations;
  const mustReach = (situation: string) => mustReachAll && !(kind === "plain" && contestSituations.has(situation));
  return await playAll([...recorded, ...range.filter(isNew)], { jobs, mustReach });
}

function refuseFlag(flag: string): never {
  const known = ["seeds", "first", "jobs", "seed", "faults", ...seedKinds].map((name) => `--${name}`).join(", ");
  console.error(`Unknown flag ${flag}; there are ${known} and --verbose.`);
  Deno.exit(2);
}

function readNumber(flag: string, value: unknown): number {
  const number = value === "" ? NaN : Number(value);
  if (Number.isSafeInteger(number) && number >= 0) return number;
  console.error(`--${flag} must be an integer from 0, not "${String(value)}".`);
  Deno.exit(2);
}

/** The numbers of the faults to inject; `undefined` for all. */
function readFaults(value: unknown): readonly number[] | undefined {
  if (value === undefined) return undefined;
  if (value === noFaults) return [];
  return String(value).split(",").map((number) => readNumber("faults", number));
}

function playOne(
  seed: number,
  { faults, kind, isVerbose }: { faults: readonly number[] | undefined; kind: SeedKind; isVerbose: boolean },
): number {
  const result = simulate(seed, {
    kind,
    ...(faults !== undefined && { faults }),
    ...(isVerbose && { onLine: (line: string) => console.log(line) }),
  });
  const { failure, events, hash } = result;
  if (failure === undefined) {
    console.log(`Seed ${seed} (${kind}) passes: ${events} events, trace ${hash}.`);
    return 0;
  }
  if (isVerbose) console.log(`Seed ${seed} fails (${failure.check}): ${failure.message}.`);
  else reportFailure(describeFailure(result, kind));
  return 1;
}

/** Runs batches until a seed fails or none is left, `jobs` batches at a time. */
async function playAll(
  seeds: readonly Seed[],
  { jobs, mustReach }: { jobs: number; mustReach: (situation: string) => boolean },
): Promise<number> {
  const statistics = new Statistics();
  const startedAt = performance.now();
  const batches = batchesOf(seeds);
  const { length: repeated } = batches;
  let [played, events, toldAt] = [0, 0, startedAt];
  let failed: FailedSeed | undefined;
  const players = Array.from({ length: Math.max(jobs, 1) }, async () => {
    using player = jobs > 1 ? startWorker() : { play: playHere, [Symbol.dispose]() {} };
    for (let batch = batches.shift(); batch !== undefined; batch = batches.shift()) {
      if (failed !== undefined) return;
      const result = await player.play(batch);
      statistics.add(result.counts);
      played += result.played;
      events += result.events;
      failed ??= result.failed;
      if (performance.now() - toldAt < tellMs) continue;
      toldAt = performance.now();
      console.error(`${played} of ${seeds.length} seeds done`);
    }
  });
  await Promise.all(players);
  if (failed !== undefined) {
    reportFailure(failed);
    return 1;
  }
  const seconds = (performance.now() - startedAt) / 1000;
  reportStatistics(statistics);
  const rate = (played / seconds).toFixed(1);
  console.log(`${played} seeds pass: ${events} events, ${rate} seeds/s.`);
  console.log(`${repeated} of them were run twice, with the same trace.`);
  return reportUnreached(statistics, mustReach);
}

/** Divides the seeds into batches of one kind each. */
function batchesOf(all: readonly Seed[]): Batch[] {
  const batches: Batch[] = [];
  for (const [kind, seeds] of Map.groupBy(all, ({ kind }) => kind)) {
    for (let start = 0; start < seeds.length; start += batchSeeds) {
      batches.push({ seeds: seeds.slice(start, start + batchSeeds).map(({ seed }) => seed), kind });
    }
  }
  return batches;
}

function playHere(batch: Batch): Promise<BatchResult> {
  return Promise.resolve(playBatch(batch));
}

function startWorker(): Disposable & { play(batch: Batch): Promise<BatchResult> } {
  const worker = new Worker(new URL("./worker.ts", import.meta.url).href, { type: "module" });
  return {
    play: (batch) =>
      new Promise((resolve, reject) => {
        worker.onmessage = ({ data }: MessageEvent<BatchResult>) => resolve(data);
        worker.onerror = (event) => reject(new Error(event.message));
        worker.postMessage(batch);
      }),
    [Symbol.dispose]: () => worker.terminate(),
  };
}

function reportStatistics({ faults, reached }: Counts): void {
  console.log("Faults injected:");
  for (const [kind, count] of faults) console.log(`${String(count).padStart(9)}  ${kind}`);
  console.log("Situations reached:");
  for (const [situation, count] of reached) {
    console.log(`${String(count).padStart(9)}  ${situation}`);
  }
}

function reportUnreached({ reached }: Counts, mustReach: (situation: string) => boolean): number {
  const unreached = reached.filter(([situation, count]) => count === 0 && mustReach(situation));
  for (const [situation] of unreached) console.log(`Never reached: ${situation}.`);
  return unreached.length === 0 ? 0 : 1;
}

function reportFailure(failed: FailedSeed | undefined): void {
  if (failed === undefined) return;
  const { seed, kind, check, message, faults, faultsDrawn, lines } = failed;
  for (const line of lines) console.log(line);
  console.log(`Seed ${seed} fails (${check}): ${message}.`);
  const names = faults.map(describeFault).join(", ") || noFaults;
  console.log(`It fails with ${faults.length} of its ${faultsDrawn} faults: ${names}.`);
  const numbers = faults.map(({ number }) => number).join(",") || noFaults;
  console.log(`Run it again: deno task sim --${kind} --seed ${seed} --faults ${numbers} -v`);
  console.log(`Watch it: deno task lab, then open dist/lab/index.html#${linkTo(failed)}`);
}

/** A link to the moment of a failure in the lab. */
export function linkTo({ seed, kind, faults, lines }: FailedSeed): string {
  const seconds = Number(lines.at(-1)?.trim().split(" ", 1)[0] ?? 0);
  const subject = { type: "seed", kind, faults: faults.map(({ number }) => number) } as const;
  const experiment = { subject, seed, bug: "", actions: [] };
  return writeLink({ experiment, at: Math.round(seconds * 1000) });
}

function describeFault({ number, name, at }: FailedFault): string {
  return `${number} (${name}, at ${(at / 1000).toFixed(3)} s)`;
}

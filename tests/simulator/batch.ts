/** Runs a batch of seeds, in this thread or in a worker, and summarizes the results. */
import type { SeedKind } from "../../lib/simulator/seed_kinds.ts";
import { shrinkFaults } from "./shrink.ts";
import { simulate, type SimulationResult } from "../../lib/simulator/simulation.ts";
import { type Counts, Statistics } from "../../lib/simulator/statistics.ts";

/** The seeds to run. */
export interface Batch {
  readonly seeds: readonly number[];
  readonly kind: SeedKind;
}

/** A seed that failed, as plain data. */
export interface FailedSeed {
  readonly seed: number;
  readonly kind: SeedKind;
  readonly check: string;
  readonly message: string;
  /** The faults that are needed for it to fail, and when they were injected. */
  readonly faults: readonly FailedFault[];
  /** How many faults the seed has. */
  readonly faultsDrawn: number;
  /** The last lines of the trace, with these faults only. */
  readonly lines: readonly string[];
}

/** One fault of a seed that failed. */
export interface FailedFault {
  readonly number: number;
  readonly name: string;
  /** In virtual milliseconds. */
  readonly at: number;
}

/** The result of a batch; it ends with the first seed that fails. */
export interface BatchResult {
  readonly counts: Counts;
  readonly played: number;
  readonly events: number;
  readonly failed?: FailedSeed;
}

/** Runs seeds until one fails. The first one is run twice, and both traces must be the same. */
export function playBatch({ seeds, kind }: Batch): BatchResult {
  const statistics = new Statistics();
  let [played, events] = [0, 0];
  for (const seed of seeds) {
    const repeats = played === 0;
    const result = simulate(seed, { kind, isTraced: repeats });
    const failed = judge(result, { kind, repeats });
    statistics.add(result.statistics);
    events += result.events;
    played++;
    if (failed !== undefined) return { counts: plain(statistics), played, events, failed };
  }
  return { counts: plain(statistics), played, events };
}

function judge(
  result: SimulationResult,
  { kind, repeats }: { kind: SeedKind; repeats: boolean },
): FailedSeed | undefined {
  const { seed, hash, failure } = result;
  if (failure !== undefined) return describeFailure(result, kind);
  if (!repeats || simulate(seed, { kind }).hash === hash) return undefined;
  const message = "Two runs of the same seed gave different traces: the core or the simulator is not deterministic";
  return { seed, kind, check: "repeatable", message, faults: [], faultsDrawn: 0, lines: [] };
}

/** Describes a failure, with as few faults as possible. */
export function describeFailure(result: SimulationResult, kind: SeedKind): FailedSeed | undefined {
  const { seed, failure, faults: drawn } = result;
  if (failure === undefined) return undefined;
  const numbers = drawn.map(({ number }) => number);
  const kept = shrinkFaults(
    numbers,
    (faults) => simulate(seed, { kind, faults }).failure?.check === failure.check,
  );
  const { failure: last = failure, faults, lines } = simulate(seed, { kind, faults: kept });
  const { check, message } = last;
  return {
    seed,
    kind,
    check,
    message,
    faults: faults.map(({ number, at, fault }) => ({ number, at, name: fault.name })),
    faultsDrawn: drawn.length,
    lines,
  };
}

function plain({ faults, reached }: Counts): Counts {
  return { faults, reached };
}

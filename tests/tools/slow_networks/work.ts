/** The types of measurements across slow links, and of their results. */
import type { Sent } from "./far_network.ts";
import type { FarRing } from "./far_ring.ts";

/** Results by their names; `fault` describes a wrong one. */
export type Outcome = Readonly<Record<string, string | number>> & { readonly fault?: string };

/** The result of one measurement. */
export interface Finding {
  readonly name: string;
  readonly seconds: number;
  readonly outcome: Outcome;
  /** How much each server has sent to others during the measurement. */
  readonly sent: readonly Sent[];
}

/** The ring of a task, and the function that measures its parts. */
export interface Bench {
  readonly ring: FarRing;
  /** The duration of tasks that have no natural end, in milliseconds. */
  readonly lastsMs: number;
  /** Measures a part of a task. The outcome can replace the measured time with its own `seconds`. */
  measure(name: string, run: () => Promise<Outcome>): Promise<void>;
}

/** A task that is measured. */
export type Work = (bench: Bench) => Promise<void>;

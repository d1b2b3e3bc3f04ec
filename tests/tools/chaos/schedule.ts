/**
 * Draws an endless stream of faults from a seed; the same seed gives the same faults.
 *
 * A fault lists the servers to strike by number, and its duration. Kinds are drawn like cards: each comes
 * once before any comes again, so that a short run meets them all. The state of the ring, such as a
 * server's successor, is looked up when the fault begins.
 */
import { Random } from "../../../lib/simulator/random.ts";

export const faultKinds = [
  "kill one",
  "kill neighbours",
  "kill all but one",
  "kill all",
  "pause one",
  "pause neighbours",
  "terminate one",
  "rolling restart",
  "wiped disk",
  "cut in halves",
  "cut off one",
  "cut to successor",
  "cut from successor",
  "packet loss",
  "full disk",
  "clock step",
] as const;

/** The further kinds in a ring with homes. */
export const routerKinds = ["new address", "router restart"] as const;

/** One of {@linkcode faultKinds} or {@linkcode routerKinds}. */
export type FaultKind = typeof faultKinds[number] | typeof routerKinds[number];

/** A fault that is going to happen. */
export interface PlannedFault {
  /** The number of the fault, from 1. */
  readonly number: number;
  readonly kind: FaultKind;
  /** All servers, by number from 0, in random order: the fault strikes the first ones. */
  readonly order: readonly number[];
  /** The time between the end of the previous fault and the beginning of this one, in milliseconds. */
  readonly gapMs: number;
  /** Whether to begin only after the ring has recovered, or while it is still recovering. */
  readonly waits: boolean;
  /** From its beginning to its end, in milliseconds. */
  readonly lastsMs: number;
  /** How far a clock is set, in milliseconds, forward or back. */
  readonly clockStepMs: number;
  /** Whether a restarted server gets the address of a previous server, or has to find its ring itself. */
  readonly hasPrevious: boolean;
  /** Whether a server that is started again listens at another port than before. */
  readonly hasNewPort: boolean;
}

/** The duration of a fault, in milliseconds: any time in a range, or one of several values. */
type Duration = { readonly least: number; readonly most: number } | readonly number[];

/** For killed servers: about as long as a restart by hand takes. */
const briefly: Duration = { least: 200, most: 6_000 };
/** For paused servers: too short to be noticed, just long enough to count as dead, and much longer. */
const paused: Duration = [1_000, 10_000, 60_000];
const pausedTogether: Duration = [1_000, 10_000];
/** For partitions: about the time that both sides need to form their own circles, sometimes less. */
const cut: Duration = { least: 2_000, most: 12_000 };
const lossy: Duration = { least: 3_000, most: 12_000 };
const atOnce: Duration = { least: 0, most: 0 };

const durations: Readonly<Record<FaultKind, Duration>> = {
  "kill one": briefly,
  "kill neighbours": briefly,
  "kill all but one": briefly,
  "kill all": briefly,
  "pause one": paused,
  "pause neighbours": pausedTogether,
  "terminate one": briefly,
  "rolling restart": atOnce,
  "wiped disk": briefly,
  "cut in halves": cut,
  "cut off one": cut,
  "cut to successor": cut,
  "cut from successor": cut,
  "packet loss": lossy,
  "full disk": lossy,
  "clock step": lossy,
  "new address": atOnce,
  "router restart": cut,
};

const gap: Duration = { least: 300, most: 3_000 };
/** Clocks are changed a little, which leads to unusual stamps, or so much that the server must refuse writes. */
const clockStepMsMax = { little: 50_000, much: 3_600_000 };
const waitChance = 0.7;
const previousChance = 0.4;
const newPortChance = 0.2;

/** Returns the endless list of faults that `seed` determines. `kinds` are the allowed kinds, at least one. */
export function* planFaults(
  seed: string,
  { kinds, servers }: { readonly kinds: readonly FaultKind[]; readonly servers: number },
): Generator<PlannedFault, never, void> {
  const random = new Random(seed).fork("faults");
  for (let number = 1;;) {
    for (const kind of random.shuffle(kinds)) {
      yield planFault(random, { kind, number: number++, servers });
    }
  }
}

/**
 * Whether running servers may miss writes that others acknowledge during the fault. After "kill all" the first server
 * that returns cannot ask the others.
 */
export function divides(kind: FaultKind): boolean {
  switch (kind) {
    case "kill all":
    case "cut in halves":
    case "cut off one":
    case "cut to successor":
    case "cut from successor":
    case "packet loss":
    case "new address":
    case "router restart":
      return true;
    default:
      return false;
  }
}

/** The same in a ring with homes, which lose each other while the rented machine, server 0, is away. */
export function dividesHomes({ kind, order: [first] }: PlannedFault): boolean {
  const strikesOne = ["kill one", "pause one", "terminate one", "wiped disk"].includes(kind);
  return strikesOne ? first === 0 : kind !== "full disk" && kind !== "clock step";
}

/**
 * Draws a random fault. The number of random values is the same for all kinds, so that later faults do not depend on
 * it.
 */
function planFault(
  random: Random,
  { kind, number, servers }: { kind: FaultKind; number: number; servers: number },
): PlannedFault {
  const draw = (duration: Duration) =>
    "least" in duration ? random.between(duration.least, duration.most) : random.pick(duration) ?? 0;
  const stepMsMax = random.chance(0.5) ? clockStepMsMax.little : clockStepMsMax.much;
  return {
    number,
    kind,
    order: random.shuffle(Array.from({ length: servers }, (_, index) => index)),
    gapMs: draw(gap),
    waits: random.chance(waitChance),
    lastsMs: draw(durations[kind]),
    clockStepMs: random.between(-stepMsMax, stepMsMax),
    hasPrevious: random.chance(previousChance),
    hasNewPort: random.chance(newPortChance),
  };
}

/**
 * The scenario of a seed: how many servers and clients there are, on which network, and which faults happen
 * when.
 */
import { inlineBytesMax } from "../ring/file_record.ts";
import type { Load } from "./client.ts";
import { type Fault, serversMax } from "./faults/fault.ts";
import { clockFaults, diskFaults } from "./faults/machine_faults.ts";
import { linkBreak, networkFaults, routerFaults } from "./faults/network_faults.ts";
import { joinFaults, processFaults, slowFaults } from "./faults/process_faults.ts";
import type { NetworkQuality } from "./network/network.ts";
import type { Random } from "./random.ts";

/** All faults; each is drawn by its weight. */
const faults: readonly [Fault, ...Fault[]] = [
  ...processFaults,
  ...networkFaults,
  ...diskFaults,
  ...clockFaults,
  ...joinFaults,
];

/** How servers join: one after the other, all at once, or at random times. */
export type Forming = "sequence" | "at once" | "scattered";

/** A fault, and when it happens. */
export interface PlannedFault {
  /** Its number among the faults of its seed, from 0. */
  readonly number: number;
  readonly at: number;
  readonly fault: Fault;
}

/** Everything that happens in one seed. Times are virtual milliseconds from the beginning. */
export interface Scenario {
  readonly servers: number;
  readonly forming: Forming;
  readonly clients: number;
  readonly items: readonly string[];
  readonly quality: NetworkQuality;
  readonly skewMsMax: number;
  /** The longest sync of a disk. */
  readonly syncMsMax: number;
  /** How many servers must have a write before it is acknowledged. */
  readonly minCopies: number;
  /** In the order of their times. */
  readonly faults: readonly PlannedFault[];
  /** When clients stop and all faults end. */
  readonly until: number;
  /** When clients ask to drop tombstones. */
  readonly collections: readonly number[];
  /** When a client purges a file. */
  readonly purges: readonly number[];
  /** How much clients write; absent if sizes do not matter, as there are no slow links. */
  readonly load?: Load;
}

const syncMsMax = 12;
const slowSyncMsMax = 400;
const minCopiesMax = 4;
const clientsMax = 4;
const itemsMax = 4;
/** How often a lost message is sent again before a connection breaks: for up to 3, or 25, seconds. */
const resendsMin = 4;
const resendsMax = 7;
const faultsMax = 7;
/** How often a client asks to drop tombstones again and again, whatever else happens. */
const collectingChance = 0.3;
/** The average time between two of these requests, in milliseconds. */
const collectMsMin = 300;
const collectMsMax = 4_000;
/** How often clients purge files, and how many times. */
const purgingChance = 0.1;
const purgesMax = 4;
/** Faults begin when a small ring has formed. */
const faultsFrom = 6_000;
const untilMin = 14_000;
const untilMax = 40_000;

export function drawScenario(random: Random): Scenario {
  const until = random.between(untilMin, untilMax);
  return {
    servers: random.between(1, serversMax),
    forming: random.pick<Forming>(["sequence", "at once", "scattered"]) ?? "sequence",
    clients: random.between(1, clientsMax),
    items: drawItems(random, itemsMax),
    quality: drawQuality(random),
    skewMsMax: random.chance(0.5) ? 0 : random.between(1, 5_000),
    syncMsMax: random.chance(0.75) ? syncMsMax : random.between(syncMsMax, slowSyncMsMax),
    minCopies: random.chance(0.7) ? 1 : random.between(1, minCopiesMax),
    faults: drawFaults(drawCount(random), { random, from: faultsFrom, until, draw: () => random.weighted(faults) }),
    until,
    collections: drawCollections(random, until),
    purges: drawPurges(random, until),
  };
}

/** The probability that a fault hits a router, in a scenario with hidden servers. */
const routerFaultChance = 0.4;

/** Draws a scenario for a ring in which most servers are hidden behind routers. */
export function drawHomeScenario(random: Random): Scenario {
  const drawn = drawScenario(random);
  return {
    ...drawn,
    servers: Math.max(2, drawn.servers),
    faults: drawn.faults.map((planned) =>
      random.chance(routerFaultChance) ? { ...planned, fault: random.weighted(routerFaults) } : planned
    ),
  };
}

function drawCollections(random: Random, until: number): number[] {
  if (!random.chance(collectingChance)) return [];
  const count = Math.ceil(until / random.between(collectMsMin, collectMsMax));
  return Array.from({ length: count }, () => random.integer(until));
}

function drawPurges(random: Random, until: number): number[] {
  if (!random.chance(purgingChance)) return [];
  return Array.from({ length: random.between(1, purgesMax) }, () => random.integer(until));
}

function drawItems(random: Random, most: number): string[] {
  return Array.from({ length: random.between(1, most) }, (_, item) => `file-${item}.html`);
}

function drawQuality(random: Random): NetworkQuality {
  const delayMsMin = random.between(0, 5);
  const isGood = random.chance(0.4);
  const isSlow = !isGood && random.chance(0.3);
  return {
    delayMsMin,
    delayMsMax: delayMsMin + random.between(1, isSlow ? 200 : 20),
    slowChance: !isGood && random.chance(0.4) ? 0.02 : 0,
    lossChance: !isGood && random.chance(0.4) ? random.between(1, 30) / 100 : 0,
    breakChance: !isGood && random.chance(0.4) ? random.between(1, 50) / 1000 : 0,
    repeatChance: random.chance(0.2) ? random.between(1, 50) / 100 : 0,
    resends: isGood ? resendsMin : random.between(resendsMin, resendsMax),
    tellsIdleBreaks: random.chance(0.5),
  };
}

/** How many faults there are. Often it is only one: only then the deadlines of a ring are checked. */
function drawCount(random: Random): number {
  const chance = random.integer(100);
  if (chance < 15) return 0;
  return chance < 50 ? 1 : random.between(2, faultsMax);
}

function drawFaults(
  count: number,
  { random, from, until, draw }: { random: Random; from: number; until: number; draw: () => Fault },
): PlannedFault[] {
  const times = Array.from({ length: count }, () => random.between(from, until - 1_000));
  return times.sort((a, b) => a - b).map((at, number) => ({ number, at, fault: draw() }));
}

/** A network that loses nothing. */
export const goodQuality = {
  delayMsMin: 0,
  slowChance: 0,
  lossChance: 0,
  breakChance: 0,
  repeatChance: 0,
  resends: resendsMin,
  tellsIdleBreaks: false,
};

/** Limits of scenarios in which servers are far apart. Times are in milliseconds. */
const distant = {
  serversMin: 2,
  serversMax: 6,
  clientsMax: 3,
  itemsMax: 16,
  syncMsMax: 12,
  /** How long a client's request takes to its server. */
  clientDelayMsMax: 20,
  /** How often a client sends several requests at once, and how many. */
  burstMin: 1,
  burstMax: 40,
  bytesMin: 10_000,
  largeBytesMax: 1_000_000,
  /** How often no link breaks: only then the sent bytes and wrong suspicions are checked. */
  calmChance: 0.5,
  breaksMax: 3,
  /** Links break when the ring has formed. */
  breaksFrom: 10_000,
  untilMin: 20_000,
  untilMax: 40_000,
};

/** Draws a scenario with servers far apart: large files, and links that are slow or break for a moment. */
export function drawLinkScenario(random: Random): Scenario {
  const until = random.between(distant.untilMin, distant.untilMax);
  return {
    servers: random.between(distant.serversMin, distant.serversMax),
    forming: random.pick<Forming>(["sequence", "at once"]) ?? "sequence",
    clients: random.between(1, distant.clientsMax),
    items: drawItems(random, distant.itemsMax),
    quality: {
      ...goodQuality,
      delayMsMax: random.between(1, distant.clientDelayMsMax),
      tellsIdleBreaks: random.chance(0.5),
      hasLinks: true,
    },
    skewMsMax: 0,
    syncMsMax: distant.syncMsMax,
    minCopies: 1,
    faults: random.chance(distant.calmChance) ? [] : drawBreaks(random, until),
    until,
    collections: [],
    purges: [],
    load: {
      bytesMin: distant.bytesMin,
      bytesMax: inlineBytesMax,
      largeBytesMax: distant.largeBytesMax,
      burstMax: random.between(distant.burstMin, distant.burstMax),
    },
  };
}

/** Limits of scenarios in which processes are slow. Times are in milliseconds. */
const slowness = {
  serversMin: 2,
  serversMax: 4,
  faultsMax: 3,
  /** How often there is another fault, too: else no answer may ever be older than a confirmed write. */
  otherFaultChance: 0.3,
  untilMin: 12_000,
  untilMax: 30_000,
  /** How often all takes minutes: so many times as long. */
  longChance: 0.05,
  longTimes: 8,
  clientsMax: 2,
};

/** Draws a scenario with a good network, in which processes get little CPU time for minutes. */
export function drawSlowScenario(random: Random): Scenario {
  const times = random.chance(slowness.longChance) ? slowness.longTimes : 1;
  const until = times * random.between(slowness.untilMin, slowness.untilMax);
  const others = random.chance(slowness.otherFaultChance) ? 1 : 0;
  const count = random.between(1, slowness.faultsMax);
  const planned = Array.from({ length: count + others }, (_, index) => ({
    at: random.between(faultsFrom, until - 1_000),
    fault: random.weighted(index < count ? slowFaults : faults),
  }));
  return {
    servers: random.between(slowness.serversMin, slowness.serversMax),
    forming: "sequence",
    clients: random.between(1, slowness.clientsMax),
    items: drawItems(random, itemsMax),
    quality: { ...goodQuality, delayMsMax: random.between(1, 20) },
    skewMsMax: random.chance(0.5) ? 0 : random.between(1, 5_000),
    syncMsMax,
    minCopies: 1,
    faults: planned.sort((a, b) => a.at - b.at).map((each, number) => ({ number, ...each })),
    until,
    collections: drawCollections(random, until),
    purges: drawPurges(random, until),
  };
}

function drawBreaks(random: Random, until: number): PlannedFault[] {
  const count = random.between(1, distant.breaksMax);
  return drawFaults(count, { random, from: distant.breaksFrom, until, draw: () => linkBreak });
}

/**
 * Runs one seed: a ring forms, clients work, faults happen, the ring recovers. Checks run all the time, and at
 * the end.
 */
import { Node, type NodeOptions } from "../ring/node.ts";
import { startChanges } from "./changing_clients.ts";
import { Client, purge, readAll } from "./client.ts";
import { ClosedPort, forClosedPort } from "./closed_port.ts";
import { drawContest, startContest, startLocks } from "./conditional_clients.ts";
import { forDeploys, planDeploys } from "./deploys.ts";
import { fail, SimulationFailure } from "./failure.ts";
import { findsAt } from "./faults/fault.ts";
import { planOldDisk } from "./faults/machine_faults.ts";
import { assertSettled } from "./checks/final_checks.ts";
import { form, type Server } from "./server.ts";
import type { Core } from "./process.ts";
import { Random } from "./random.ts";
import {
  drawHomeScenario,
  drawLinkScenario,
  drawScenario,
  drawSlowScenario,
  type PlannedFault,
  type Scenario,
} from "./scenario.ts";
import type { SeedKind } from "./seed_kinds.ts";
import { planSite } from "./site.ts";
import type { Statistics } from "./statistics.ts";
import { Trace } from "./trace.ts";
import type { Travel } from "./network/network.ts";
import { World } from "./world.ts";

/** How long the ring has to recover after all faults have ended, in milliseconds. */
export const settleMs = 60_000;
/** How long, at the end of that time, only CHECKs may be sent, in milliseconds. */
const quietMs = 10_000;
/** How long the last reading of all files may take, in milliseconds. */
const readingMs = 5_000;
/**
 * How long after the last fault servers that have lost each other are restarted with a valid address, in milliseconds.
 * The second time is for servers that were about to find each other when the first restart interrupted them.
 */
const strayMs = [100, 5_000];

/** How long clients take locks at most, in milliseconds: they make many requests. */
const lockingMs = 40_000;

/** How often the content of a file is put under another name before the file is purged. */
const copyChance = 0.5;

/** How often all servers scrub their disks after all faults have ended, in milliseconds. */
const scrubMs = 10_000;

/** The other events in a ring with a site. */
const siteVariants: readonly [SiteVariant, ...SiteVariant[]] = [
  { weight: 10, kind: "plain" },
  { weight: 4, kind: "changes" },
  { weight: 3, kind: "hidden" },
  { weight: 2, kind: "slow" },
  { weight: 1, kind: "links" },
];

/** How often a firewall closes a port, among the rings with a site and without a variant. */
const closedPortChance = 0.4;

type SiteVariant = { readonly weight: number; readonly kind: SeedKind };

export interface SimulationOptions {
  /** `plain` if absent. */
  readonly kind?: SeedKind;
  /** Creates the core of each server: the real `Node` unless given. */
  readonly createCore?: (options: NodeOptions) => Core;
  /** The numbers of the faults to inject; all faults of the seed if absent. */
  readonly faults?: readonly number[];
  /** Whether a server returns with an old disk near the end. */
  readonly hasOldDisk?: boolean;
  /** Whether to keep a trace; true if absent. Without it the result has no hash and no lines. */
  readonly isTraced?: boolean;
  /** Called with every line of the trace. */
  readonly onLine?: (line: string) => void;
  /** Called for every message that is sent. */
  readonly onTravel?: (travel: Travel) => void;
}

/** A seed that is ready to run. */
export interface Stage {
  readonly world: World;
  readonly scenario: Scenario;
}

export interface SimulationResult {
  readonly seed: number;
  /** The check that failed; absent if all passed. */
  readonly failure?: SimulationFailure;
  /** Two runs of a seed have the same hash. */
  readonly hash: string;
  /** The last lines of the trace. */
  readonly lines: readonly string[];
  readonly statistics: Statistics;
  readonly events: number;
  /** The faults that were planned, in the order of their times. */
  readonly faults: readonly PlannedFault[];
}

/** Runs one seed. A failed check is in the result; any other error is thrown. */
export function simulate(seed: number, options: SimulationOptions = {}): SimulationResult {
  const stage = prepare(seed, options);
  const failure = play(stage);
  const { world, world: { statistics, events, trace }, scenario } = stage;
  if (failure !== undefined) trace.line(world.now, "!", `${failure.check}: ${failure.message}`);
  const { hash, last: lines } = trace;
  const result = { seed, hash, lines, statistics, events, faults: scenario.faults };
  return failure === undefined ? result : { ...result, failure };
}

/** Makes the world of a seed; {@linkcode begin} starts it. */
export function prepare(seed: number, options: SimulationOptions = {}): Stage {
  const random = new Random(String(seed));
  const { createCore = (options) => new Node(options), faults, isTraced = true, onLine, onTravel } = options;
  const hasSite = options.kind === "site";
  const { kind = "plain" } = hasSite ? random.fork("site").weighted(siteVariants) : options;
  const hasContest = kind === "contest" || kind === "losers";
  const hasChanges = kind === "changes" || kind === "packs";
  const hasDeploys = kind === "deploys" || kind === "private";
  const hasLocks = kind === "locks" || (kind === "slow" && random.fork("locks").chance(0.5));
  const drawn = drawScenarioOf(kind, random);
  const contest = hasContest || hasLocks || hasChanges ? drawContest(random.fork("contest"), drawn) : undefined;
  const contested = hasContest || hasLocks ? contest?.items ?? [] : [];
  const firewall = random.fork("firewall");
  const hasClosedPort = hasSite && kind === "plain" && firewall.chance(closedPortChance);
  const scenario = hasDeploys
    ? forDeploys(drawn, random.fork("deploys"))
    : keepFaults(hasClosedPort ? forClosedPort(drawn, firewall) : { ...drawn, ...contest?.rule }, faults);
  const { until, servers } = scenario;
  const trace = new Trace(onLine, { isKept: isTraced });
  const items = [...scenario.items, ...contested];
  const hasHomes = kind === "hidden";
  const world = new World({ ...scenario, seed: String(seed), trace, items, createCore, hasHomes, onTravel });
  if (options.hasOldDisk) planOldDisk({ world, random: world.random.fork("old disk"), until });
  if (hasSite) planSite(world, scenario);
  if (hasClosedPort) new ClosedPort(world, scenario).plan();
  if (hasDeploys) planDeploys(world, { hasPrivateFiles: kind === "private", servers });
  if (hasChanges) startChanges(world, { until, hasPacks: kind === "packs" });
  if (hasLocks) startLocks(world, { until: Math.min(until, lockingMs) });
  if (hasContest) startContest(world, { items: contested, until, hasLosers: kind === "losers" });
  return { world, scenario };
}

function drawScenarioOf(kind: SeedKind, random: Random): Scenario {
  if (kind === "links") return drawLinkScenario(random.fork("link scenario"));
  if (kind === "slow") return drawSlowScenario(random.fork("slow scenario"));
  return kind === "hidden" ? drawHomeScenario(random.fork("home scenario")) : drawScenario(random.fork("scenario"));
}

function keepFaults(scenario: Scenario, kept: readonly number[] | undefined): Scenario {
  if (kept === undefined) return scenario;
  return { ...scenario, faults: scenario.faults.filter(({ number }) => kept.includes(number)) };
}

function play(stage: Stage): SimulationFailure | undefined {
  try {
    const endsAt = begin(stage);
    stage.world.runUntil(endsAt);
    finish(stage.world);
    return undefined;
  } catch (error) {
    if (error instanceof SimulationFailure) return error;
    throw error;
  }
}

/**
 * Starts everything that is planned for a seed. Returns when the ring must have recovered, in virtual
 * milliseconds.
 */
export function begin({ world, scenario }: Stage): number {
  form(world, scenario);
  startClients(world, scenario);
  planFaults(world, scenario);
  planCollections(world, scenario);
  planPurges(world, scenario);
  world.schedule(scenario.until, () => world.mend());
  for (const at of strayMs) world.schedule(scenario.until + at, () => bringStraysBack(world));
  for (let at = scrubMs; at < settleMs - quietMs; at += scrubMs) {
    world.schedule(scenario.until + at, () => world.servers.forEach(({ process }) => process?.scrub()));
  }
  world.checks.quietFrom = scenario.until + settleMs - quietMs;
  return scenario.until + settleMs;
}

/** Checks a ring that must have recovered; throws a `SimulationFailure`. */
export function finish(world: World): void {
  assertSettled(world);
  assertReadable(world);
}

function startClients(world: World, { clients, items, until, load }: Scenario): void {
  for (let index = 1; index <= clients; index++) {
    const name = `c${index}`;
    const random = world.random.fork(`client ${name}`);
    const client = new Client(world, { name, random, items, until, ...(load && { load }) });
    world.clients.push(client);
    client.start();
  }
}

function planFaults(world: World, { faults, until }: Scenario): void {
  for (const { number, at, fault } of faults) {
    const context = { world, random: world.random.fork(`fault ${number}`), until };
    world.schedule(at, () => {
      world.trace.line(world.now, "!", fault.name);
      if (fault.inject(context)) world.statistics.countFault(fault.name);
    });
  }
}

/** Asks servers that are `alive` to drop tombstones. */
function planCollections(world: World, { collections }: Scenario): void {
  const random = world.random.fork("collections");
  for (const at of collections) {
    world.schedule(at, () => random.pick(world.established)?.process?.collect());
  }
}

/** Purges files at servers that are `alive`. */
function planPurges(world: World, { purges, items }: Scenario): void {
  const random = world.random.fork("purges");
  for (const at of purges) {
    world.schedule(at, () => {
      const server = random.pick(world.established);
      const [item = "", other] = random.shuffle(items);
      if (server === undefined) return;
      world.statistics.countSituation("a file is purged");
      purge(server, { item, copy: random.chance(copyChance) ? other : undefined });
    });
  }
}

/**
 * Restarts servers that have lost the ring, each with the address of another one. They know no valid address, and no
 * other server knows theirs: all have moved at once, or those that they knew have left. Only an operator can help then.
 */
function bringStraysBack(world: World): void {
  const isEntrance = ({ router, running }: Server) => router === undefined && running !== undefined;
  // Homes need a server that is not hidden, to find each other.
  if (world.hasHomes && !world.servers.some(isEntrance)) world.servers[0]?.start();
  const first = world.servers.find(isEntrance);
  if (first === undefined) return;
  const rest = world.servers.filter((server) => server !== first && server.running !== undefined);
  const found = [first];
  for (const server of found) {
    found.push(...rest.filter((each) => isNew(each) && knows(each, server)));
  }
  for (const stray of rest.filter(isNew)) {
    world.statistics.countSituation("a server is told the new address of another one");
    stray.process?.kill();
    stray.start({ previous: first.address });
  }

  function isNew(server: Server): boolean {
    return !found.includes(server);
  }
}

/** Whether one of the two servers knows the address of the other. */
function knows(a: Server, b: Server): boolean {
  return isListed(a, b) || isListed(b, a);
}

function isListed(server: Server, by: Server): boolean {
  // The address of a hidden server leads nowhere until that server has a line.
  return server.router === undefined &&
    findsAt(by.process?.members ?? [], { id: server.disk.id, address: server.address });
}

/** Whether a server knows that a file was replaced, and no running server has the new content. */
function isOutOfReach({ runningServers: live }: World, { server, name }: { server: string; name: string }): boolean {
  const due = live.find((one) => one.name === server)?.process?.findDue(name);
  return due !== undefined && !due.deleted && !live.some(({ disk }) => disk.hasBody(due.sha256));
}

/** Gets every file from every server. */
function assertReadable(world: World): void {
  world.checks.quietFrom = Infinity;
  const reader = readAll(world, "end");
  world.runUntil(world.now + readingMs);
  for (const { answer, ask, server } of reader.operations) {
    const isAnswered = typeof answer === "object" && (answer.status === 200 || answer.status === 404);
    if (isAnswered || world.isBodyLost) continue;
    const heard = typeof answer === "object" ? answer.status : answer ?? "nothing";
    if (heard === 503 && isOutOfReach(world, { server, name: ask.item })) continue;
    fail("reads", `At the end ${server} answered GET "${ask.item}" with ${heard}`);
  }
}

/**
 * Faults of the network: partitions, links that are broken in one direction, slow hosts. All of them end after
 * a while.
 */
import { isLive } from "../../ring/membership/member.ts";
import { Client, type Load, readAll } from "../client.ts";
import { expectDetours, expectKept, expectMerged } from "../checks/deadline.ts";
import { drawLength, type Fault, type FaultContext, pickVictim } from "./fault.ts";
import { hostOf } from "../network/links.ts";
import type { Server } from "../server.ts";

/** How long links are cut, in milliseconds. */
const cutMs = { least: 500, most: 20_000 };
/** How long a distant server is cut off, in milliseconds. */
const breakMs = { least: 1_000, most: 10_000 };
/** How many clients work, and how long, in milliseconds, after a distant server has returned. */
const busyClients = 6;
const busyMs = 4_000;
/** They write small files: many requests show more than long ones. */
const smallLoad: Load = { bytesMin: 100, bytesMax: 1_000, largeBytesMax: 100_000, burstMax: 4 };
/** How long after a cut all files are read from all servers, in milliseconds. */
const readAfterMs = [600, 1_000, 1_500];
const lagMsMin = 50;
const lagMsMax = 1_000;
/** How often a link is cut in a random partition, each direction separately. */
const randomCutChance = 0.3;
/** How often a broken link is one between neighbours: no message can go round the ring without it. */
const neighbourChance = 0.5;

/** How long a hidden server takes to notice that its lines are broken, and to open new ones, in milliseconds. */
const noticeMs = { least: 100, most: 4_500 };
/** How long it takes to try again when the router is back, in milliseconds. */
const retryMsMax = 2_500;

/** Faults of routers. For a server, they differ only in how long its home is offline. */
export const routerFaults: readonly [Fault, ...Fault[]] = [
  { name: "router forgets connections", weight: 3, inject: (context) => restart(context, 0) },
  { name: "router gets a new address", weight: 3, inject: (context) => restart(context, 3_000) },
  { name: "home without internet", weight: 2, inject: (context) => restart(context, 25_000) },
];

/** Two servers; the first cannot reach the second. */
type Pair = readonly [Server, Server];

export const networkFaults: readonly [Fault, ...Fault[]] = [
  { name: "partition: two halves", weight: 4, inject: (context) => cut(context, halves) },
  { name: "partition: one alone", weight: 3, inject: (context) => cut(context, alone) },
  { name: "partition: random", weight: 2, inject: (context) => cut(context, someLinks) },
  { name: "one-way link", weight: 5, inject: (context) => cut(context, oneWay) },
  { name: "one heard by nobody", weight: 2, inject: (context) => cut(context, mute) },
  { name: "one that hears nobody", weight: 2, inject: (context) => cut(context, deaf) },
  { name: "slow host", weight: 2, inject: slow },
];

/** The fault of long links: one server is cut off for a moment. */
export const linkBreak: Fault = {
  name: "link break",
  weight: 1,
  inject: (context) => cut(context, breakOff, { lengthMs: breakMs, onHeal: writeOn }),
};

/** Cuts links for a while. */
function cut(
  context: FaultContext,
  choose: (context: FaultContext, servers: readonly Server[]) => readonly Pair[],
  { lengthMs = cutMs, onHeal = () => {} }: { lengthMs?: typeof cutMs; onHeal?: (context: FaultContext) => void } = {},
): boolean {
  const { world, random } = context;
  const servers = random.shuffle(world.upServers);
  // A server keeps its host, even if it moves to another port.
  const pairs = choose(context, servers).map(([a, b]) => [a.address, b.address] as const);
  if (pairs.length === 0 || world.established.length === 0) return false;
  const length = drawLength(context, lengthMs);
  world.disturb({ stalls: true });
  // A third server can vouch for one that another server cannot reach, unless it is on one of their hosts.
  const cutOff = new Set(pairs.flat().map(hostOf));
  if (pairs.length === 1 && servers.some(({ address }) => !cutOff.has(hostOf(address)))) {
    expectDetours(world);
    expectKept(world, { forMs: length - 1 });
  }
  for (const [from, to] of pairs) world.network.cut(from, to);
  world.schedule(length, () => {
    world.disturb({ stalls: true });
    for (const [from, to] of pairs) world.network.heal(from, to);
    expectMerged(world);
    onHeal(context);
    for (const afterMs of readAfterMs) {
      world.schedule(afterMs, () => readAll(world, `h${world.now}`));
    }
  });
  return true;
}

function halves({ random }: FaultContext, servers: readonly Server[]): readonly Pair[] {
  if (servers.length < 2) return [];
  const size = random.between(1, servers.length - 1);
  return between(servers.slice(0, size), servers.slice(size));
}

function alone(_context: FaultContext, [one, ...others]: readonly Server[]): readonly Pair[] {
  return one === undefined ? [] : between([one], others);
}

function breakOff(context: FaultContext, servers: readonly Server[]): readonly Pair[] {
  const [one] = servers;
  if (one !== undefined) one.wasCutOff = true;
  return alone(context, servers);
}

/** Starts more clients for a moment, to check that a server that returns does not disturb the others. */
function writeOn({ world, random, until }: FaultContext): void {
  const { items, now, clients } = world;
  for (let count = 1; count <= busyClients; count++) {
    const name = `b${clients.length + 1}`;
    const client = new Client(world, {
      name,
      random: random.fork(name),
      items,
      until: Math.min(now + busyMs, until),
      load: smallLoad,
    });
    clients.push(client);
    client.start();
  }
}

function someLinks({ random }: FaultContext, servers: readonly Server[]): readonly Pair[] {
  return allPairs(servers).filter(() => random.chance(randomCutChance));
}

function oneWay({ random }: FaultContext, servers: readonly Server[]): readonly Pair[] {
  const [from, other] = servers;
  if (from === undefined || other === undefined) return [];
  const to = random.chance(neighbourChance) ? successorOf(from, servers) ?? other : other;
  return [[from, to]];
}

/** The server to which another one passes messages. */
function successorOf({ process }: Server, servers: readonly Server[]): Server | undefined {
  const [, successor] = process?.members.filter(isLive) ?? [];
  return servers.find(({ disk }) => disk.id === successor?.id);
}

function mute(_context: FaultContext, [one, ...others]: readonly Server[]): readonly Pair[] {
  return one === undefined ? [] : others.map((other) => [one, other]);
}

function deaf(_context: FaultContext, [one, ...others]: readonly Server[]): readonly Pair[] {
  return one === undefined ? [] : others.map((other) => [other, one]);
}

/** Pairs in both directions between two groups. */
function between(ours: readonly Server[], theirs: readonly Server[]): readonly Pair[] {
  return ours.flatMap((a) => theirs.flatMap((b): readonly Pair[] => [[a, b], [b, a]]));
}

function allPairs(servers: readonly Server[]): readonly Pair[] {
  return servers.flatMap((a) => servers.filter((b) => b !== a).map((b): Pair => [a, b]));
}

/** Delays all messages to and from one host for a while. */
function slow(context: FaultContext): boolean {
  const { world, random } = context;
  const victim = pickVictim(context);
  if (victim === undefined) return false;
  const { address } = victim;
  world.disturb({ stalls: true });
  world.network.lag(address, random.between(lagMsMin, lagMsMax));
  world.schedule(drawLength(context, cutMs), () => {
    world.disturb({ stalls: true });
    world.network.lag(address, 0);
  });
  return true;
}

/** Lets a router forget its connections, and keeps it offline for up to so many milliseconds. */
function restart(context: FaultContext, offlineMsMax: number): boolean {
  const { world, random, world: { now } } = context;
  const router = random.pick(world.servers.flatMap(({ router }) => router ?? []));
  if (router === undefined) return false;
  const offlineMs = drawLength(context, { least: 0, most: offlineMsMax });
  const lineMs = Math.max(drawLength(context, noticeMs), offlineMs + random.integer(retryMsMax));
  world.disturb({ stalls: true });
  world.network.noteBreak();
  router.restarts++;
  router.offlineUntil = Math.max(router.offlineUntil, now + offlineMs);
  router.linesFrom = Math.max(router.linesFrom, now + lineMs);
  world.schedule(lineMs, () => expectMerged(world));
  return true;
}

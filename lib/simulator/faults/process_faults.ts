/**
 * Faults of processes: they are killed, paused or stopped. And what operators do: they stop and add servers,
 * and drop tombstones.
 */
import { expectGone, expectKept } from "../checks/deadline.ts";
import { hasVersions } from "../../storage/versions/version_rules.ts";
import { isLockItem } from "../conditional_clients.ts";
import type { Process } from "../process.ts";
import { join, type Server } from "../server.ts";
import {
  drawLength,
  type Fault,
  type FaultContext,
  pickVictim,
  restartLater,
  restartPerhaps,
  serversMax,
} from "./fault.ts";

/** How long a list may be wrong after a server on a running host was killed, in milliseconds. */
export const killNoticeMsMax = 2_000;
/** How long a list may be wrong after a server has stopped answering, in milliseconds. */
export const pauseNoticeMsMax = 8_000;
/** How long a server may take to leave before it is killed, in milliseconds. */
export const leaveMsMax = 5_000;

/** How long a server may be silent without being declared dead, in milliseconds. */
const unnoticedMsMax = 3_000;
const pauseMsMin = 100;
const pauseMsMax = 30_000;
/** How long a machine is suspended, in milliseconds: long enough for the others to declare it dead. */
const suspendMs = { least: 4_000, most: 12_000 };
/** How many effects of a step are performed before a server dies in the middle of it. */
const effectsBeforeDeathMax = 6;
/** How soon such a server is killed if it has not had so many effects, in milliseconds. */
const deathMsMax = 2_500;

/**
 * How soon a server dies after it has begun to delete a file, in milliseconds: perhaps before any other server
 * knows.
 */
const deletingMsMax = 30;
/** How often tombstones are dropped after it has returned, and within how many milliseconds. */
const collectionsOnReturn = 4;
const collectOnReturnMsMax = 2_500;

/** How often tombstones are dropped later, and within how many milliseconds. */
const collectionsMax = 6;
const collectMsMax = 20_000;

/** Faults of processes, and actions of operators. */
export const processFaults: readonly [Fault, ...Fault[]] = [
  { name: "kill one", weight: 4, inject: (context) => killSome(context, 1) },
  { name: "kill neighbours", weight: 3, inject: (context) => kill(context, pickNeighbours(context)) },
  { name: "kill all but one", weight: 2, inject: (context) => killSome(context, Infinity) },
  { name: "kill in a step", weight: 3, inject: killInStep },
  { name: "kill who deletes", weight: 3, inject: killDeleting },
  { name: "power cut", weight: 2, inject: cutPower },
  { name: "pause", weight: 2, inject: (context) => pauseOne(context) },
  { name: "suspend", weight: 2, inject: (context) => pauseOne(context, { isSuspended: true }) },
  { name: "pause neighbours", weight: 2, inject: (context) => pause(context, pickNeighbours(context)) },
  { name: "leave", weight: 2, inject: (context) => leave(context, 1) },
  { name: "leave, two at once", weight: 1, inject: (context) => leave(context, 2) },
  { name: "drop tombstones", weight: 5, inject: collect },
];

function killSome(context: FaultContext, most: number): boolean {
  const servers = context.random.shuffle(context.world.established).slice(1);
  return kill(context, servers.slice(0, most));
}

/** Picks two neighbours on the circle, if there is another server besides them. */
function pickNeighbours({ world, random }: FaultContext): readonly Server[] {
  const servers = world.established;
  const [witness] = servers;
  if (witness?.process === undefined || servers.length < 3) return [];
  const circle = witness.process.members.flatMap(({ id }) => servers.filter(({ disk }) => disk.id === id));
  const at = random.integer(circle.length);
  return [...circle, ...circle].slice(at, at + 2);
}

function kill(context: FaultContext, victims: readonly Server[]): boolean {
  const { world } = context;
  if (victims.length === 0) return false;
  world.disturb({ harms: true });
  // No host refuses a connection if one of its ends is hidden.
  expectGone(world, { victims, withinMs: world.hasHomes ? pauseNoticeMsMax : killNoticeMsMax });
  for (const victim of victims) {
    victim.process?.kill();
    restartPerhaps(context, victim);
  }
  return true;
}

/** Lets a server die in the middle of a step. */
function killInStep(context: FaultContext): boolean {
  const { world, random } = context;
  const victim = pickVictim(context);
  if (victim?.process === undefined) return false;
  const { process } = victim;
  world.disturb({ harms: true });
  process.kill(random.between(1, effectsBeforeDeathMax));
  world.schedule(deathMsMax, () => {
    process.kill();
    restartPerhaps(context, victim);
  });
  return true;
}

/** Lets a server die while it deletes a file, and drops tombstones after it has returned. */
function killDeleting(context: FaultContext): boolean {
  const { world, random } = context;
  const victim = pickVictim(context);
  const record = random.pick(
    // Files that are moved under a lock may be deleted only by the client that holds it, and the mark of a purge never.
    victim?.disk.records.filter(({ deleted, name }) => !deleted && !isLockItem(name) && hasVersions(name)) ?? [],
  );
  if (victim?.process === undefined || record === undefined) return false;
  world.disturb({ harms: true });
  world.network.lag(victim.address, deletingMsMax);
  victim.process.ask({ type: "DELETE", item: record.name }, () => {});
  world.schedule(random.between(1, deletingMsMax), () => {
    world.network.lag(victim.address, 0);
    victim.process?.kill();
    const backMs = restartLater(context, victim);
    world.schedule(backMs, () => {
      collectOften(context, { times: collectionsOnReturn, withinMs: collectOnReturnMsMax });
    });
  });
  return true;
}

/** Kills all servers at once; all of them return. */
function cutPower(context: FaultContext): boolean {
  const { world } = context;
  const victims = world.upServers;
  if (world.established.length === 0) return false;
  world.disturb({ harms: true });
  for (const victim of victims) victim.process?.kill();
  for (const victim of victims) restartLater(context, victim);
  return true;
}

function pauseOne(context: FaultContext, how: { isSuspended?: boolean } = {}): boolean {
  const victim = pickVictim(context);
  return victim !== undefined && pause(context, [victim], how);
}

/** Pauses servers (SIGSTOP), or suspends their machines, and resumes them later. */
function pause(context: FaultContext, victims: readonly Server[], { isSuspended = false } = {}): boolean {
  const { world, random } = context;
  if (victims.length === 0) return false;
  const processes = victims.flatMap(({ process }) => process ?? []);
  const pauseMs = { least: pauseMsMin, most: random.chance(0.4) ? unnoticedMsMax : pauseMsMax };
  const length = drawLength(context, isSuspended ? suspendMs : pauseMs);
  world.disturb({ stalls: true });
  if (length > pauseNoticeMsMax) expectGone(world, { victims, withinMs: pauseNoticeMsMax });
  if (length <= unnoticedMsMax) expectKept(world, { forMs: length - 1 });
  for (const process of processes) process.pause();
  world.schedule(length, () => {
    if (processes.every(({ state }) => state !== "paused")) return;
    world.disturb({ stalls: true });
    for (const process of processes) {
      process.resume({ suspendedMs: isSuspended ? length : 0 });
      // A user who opens a laptop reads files at once.
      if (isSuspended) readAll(process, world.items);
    }
  });
  return true;
}

function readAll(process: Process, items: readonly string[]): void {
  for (const item of items) process.ask({ type: "GET", item }, () => {});
}

/** Asks to drop tombstones a few times, while other things happen. */
function collect(context: FaultContext): boolean {
  const { world, random } = context;
  const server = random.pick(world.established);
  if (server === undefined) return false;
  server.process?.collect();
  collectOften(context, { times: random.integer(collectionsMax), withinMs: collectMsMax });
  return true;
}

function collectOften(context: FaultContext, { times, withinMs }: { times: number; withinMs: number }): void {
  const { world, random } = context;
  for (let time = 0; time < times; time++) {
    const at = drawLength(context, { least: 0, most: withinMs });
    world.schedule(at, () => random.pick(world.established)?.process?.collect());
  }
}

/** Stops servers (SIGTERM). */
function leave(context: FaultContext, count: number): boolean {
  const { world, random } = context;
  const victims = random.shuffle(world.established).slice(1, count + 1);
  if (victims.length < count) return false;
  world.disturb({ harms: true });
  for (const victim of victims) {
    const { process } = victim;
    process?.leave();
    world.schedule(leaveMsMax, () => {
      process?.kill();
      restartPerhaps(context, victim);
    });
  }
  return true;
}

/** How long processes get little CPU time, in milliseconds. */
const slowMs = { least: 5_000, most: 180_000 };
/** How long the first ones do if they take turns. */
const firstTurnMs = { least: 5_000, most: 12_000 };
/** How long they wait on average until they run again, in milliseconds. */
const slowWaitMs = [50, 300, 1_000, 2_000, 3_000, 5_000];
/** How many inputs they have time for in a second. */
const slowInputsPerSecond = [10, 30, 100];
/** How often they have to run at most until they have read a message. */
const slowReadingTurns = [1, 4, 16];
/** The longest pause of a client that reads from a slow process, in milliseconds. */
const slowReadMsMax = 1_000;

/** Processes that get little CPU time, for minutes: one, some, all, or in turn, as on one busy machine. */
export const slowFaults: readonly [Fault, ...Fault[]] = [
  { name: "slow process", weight: 2, inject: (context) => slowDown(context, 1) },
  { name: "some slow processes", weight: 1, inject: (context) => slowDown(context, 3) },
  { name: "all processes slow", weight: 3, inject: (context) => slowDown(context, Infinity) },
  { name: "processes slow in turn", weight: 2, inject: slowDownInTurn },
];

function slowDown(context: FaultContext, most: number): boolean {
  const { world, random } = context;
  const processes = random.shuffle(world.established).slice(0, most).flatMap(({ process }) => process ?? []);
  if (processes.length === 0) return false;
  const length = drawLength(context, slowMs);
  starve(context, processes, length);
  readEverywhere(context, length);
  return true;
}

/** Slows some processes down until the others have gone on without them, and then the others instead. */
function slowDownInTurn(context: FaultContext): boolean {
  const { world, random } = context;
  const processes = random.shuffle(world.established).flatMap(({ process }) => process ?? []);
  if (processes.length < 2) return false;
  const first = processes.splice(0, random.between(1, processes.length - 1));
  const firstMs = drawLength(context, firstTurnMs);
  starve(context, first, firstMs);
  world.schedule(firstMs, () => {
    const length = drawLength(context, slowMs);
    starve(context, processes, length);
    readEverywhere(context, length);
  });
  return true;
}

/** Gives processes little CPU time for so many milliseconds. */
function starve({ world, random }: FaultContext, processes: readonly Process[], ms: number): void {
  const waitMs = random.pick(slowWaitMs) ?? 0;
  const inputsMax = Math.ceil((random.pick(slowInputsPerSecond) ?? 1) * waitMs / 1000);
  const readingTurns = random.pick(slowReadingTurns) ?? 1;
  world.disturb({ slows: true });
  for (const process of processes) {
    process.slowDown({ waitMs, inputsMax, readingTurns, random: random.fork(process.id) });
  }
  world.schedule(ms, () => {
    world.disturb({ slows: true });
    for (const process of processes) process.slowDown();
  });
}

/** Reads at all servers for so many milliseconds: one may have missed what others have confirmed. */
function readEverywhere(context: FaultContext, ms: number): void {
  const { servers, now } = context.world;
  for (const { process, isUp } of servers) {
    if (isUp && process !== undefined) readOn(context, process, now + ms);
  }
}

/** Reads one file after the other until a certain time. */
function readOn(context: FaultContext, process: Process, until: number): void {
  const { world, random } = context;
  process.ask({ type: "GET", item: random.pick(world.items) ?? "" }, (answer) => {
    if (answer === "closed" || world.now >= until) return;
    world.schedule(random.integer(slowReadMsMax), () => readOn(context, process, until));
  });
}

/** How soon a server dies after a newcomer has begun to join it, in milliseconds: it is still sending its files. */
const sourceLifeMsMax = 200;

/** Newcomers, one or two at the same time. */
export const joinFaults: readonly [Fault, ...Fault[]] = [
  { name: "join", weight: 2, inject: (context) => addServers(context, 1) },
  { name: "join, two at once", weight: 2, inject: (context) => addServers(context, 2) },
  { name: "join, and the one before dies", weight: 2, inject: addAfterDying },
];

function addServers({ world, random, until }: FaultContext, count: number): boolean {
  const before = world.established;
  if (before.length === 0 || world.servers.length + count > serversMax) return false;
  world.disturb();
  for (let added = 0; added < count; added++) {
    join(world, { server: world.addServer(), before, random, until });
  }
  return true;
}

/** Kills the server that inserts a newcomer and sends it the files, if there is another one. */
function addAfterDying(context: FaultContext): boolean {
  const { world, random, until } = context;
  const [, before] = random.shuffle(world.established);
  if (before === undefined || world.servers.length >= serversMax) return false;
  world.disturb({ harms: true });
  join(world, { server: world.addServer(), before: [before], random, until });
  world.schedule(random.between(1, sourceLifeMsMax), () => {
    world.disturb({ harms: true });
    before.process?.kill();
    restartPerhaps(context, before);
  });
  return true;
}

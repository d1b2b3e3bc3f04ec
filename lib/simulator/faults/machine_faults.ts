/**
 * Faults of disks and clocks. Disks get full, fail, are lost or damaged. Wall clocks are set wrong, or run too
 * fast or too slow; monotonic clocks never go back.
 */
import { hasLargeBody } from "../../ring/file_record.ts";
import { isLive, type MemberId } from "../../ring/membership/member.ts";
import { join, type Server } from "../server.ts";
import type { World } from "../world.ts";
import { drawLength, type Fault, type FaultContext, pickVictim, restartPerhaps } from "./fault.ts";

const fullMsMin = 500;
const fullMsMax = 20_000;
/** How soon a server whose disk fails is killed if it has not written anything, in milliseconds. */
const failMsMax = 4_000;
const wipeMsMax = 8_000;
/** The probability that a client sends a FORGET for a server some time after its disk was lost. */
const forgetChance = 0.5;
const forgetMs = 9_000;

/** The earliest time of a backup, and how long before the end it is restored, in milliseconds. */
const backupMsMin = 6_000;
const restoreMs = 3_000;
/** How often tombstones are dropped in between, in milliseconds. */
const dropMs = 500;

/** How soon a scrub finds damaged files, in milliseconds. */
const scrubMsMax = 30_000;

export const diskFaults: readonly [Fault, ...Fault[]] = [
  { name: "disk full", weight: 4, inject: (context) => fill(context, pickSome(context)) },
  { name: "all disks full", weight: 2, inject: (context) => fill(context, context.world.servers) },
  { name: "fsync error", weight: 3, inject: failSync },
  { name: "disk lost", weight: 3, inject: wipe },
  { name: "record damaged", weight: 3, inject: (context) => damage(context, "record") },
  { name: "body damaged", weight: 3, inject: (context) => damage(context, "body") },
];

function pickSome({ world, random }: FaultContext): readonly Server[] {
  return random.shuffle(world.servers).slice(0, random.between(1, 2));
}

/** Fills some disks for a while. */
function fill(context: FaultContext, servers: readonly Server[]): boolean {
  const { world } = context;
  const disks = servers.map(({ disk }) => disk);
  world.disturb({ stalls: true });
  for (const disk of disks) disk.isFull = true;
  world.schedule(drawLength(context, { least: fullMsMin, most: fullMsMax }), () => {
    world.disturb({ stalls: true });
    for (const disk of disks) disk.isFull = false;
  });
  return true;
}

/** Lets the next sync of a disk fail, which stops its server. */
function failSync(context: FaultContext): boolean {
  const { world } = context;
  const victim = pickVictim(context);
  if (victim?.process === undefined) return false;
  const { process, disk } = victim;
  world.disturb({ harms: true });
  disk.failsNextSync = true;
  world.schedule(failMsMax, () => {
    disk.failsNextSync = false;
    process.kill();
    restartPerhaps(context, victim);
  });
  return true;
}

/**
 * Kills a server and replaces its disk by an empty one. It joins again as a newcomer, if another server has
 * everything.
 */
function wipe(context: FaultContext): boolean {
  const { world, random, until } = context;
  const victim = pickVictim(context);
  if (victim?.process === undefined) return false;
  if (isLastWhole(world, victim)) return false;
  world.disturb({ harms: true });
  const { id } = victim.disk;
  victim.process.kill();
  victim.wipe();
  if (random.chance(forgetChance)) world.schedule(forgetMs, () => forget(context, id));
  world.schedule(random.integer(wipeMsMax), () => {
    if (!victim.isUp) join(world, { server: victim, before: world.established, random, until });
  });
  return true;
}

/** Damages a file on one server that others still have, like a flipped bit. A scrub finds it later. */
function damage(context: FaultContext, part: "record" | "body"): boolean {
  const { world, random } = context;
  const victim = pickVictim(context);
  if (victim === undefined) return false;
  const { disk } = victim;
  const others = world.established.filter((server) => server !== victim);
  const { history } = world.checks;
  const record = random.pick(
    disk.records.filter((record) =>
      (part === "record" || !record.deleted) && history.isAcknowledged(record) &&
      others.some((other) => history.holds(other.disk, record))
    ),
  );
  if (record === undefined) return false;
  world.disturb({ harms: true });
  // All files with the same body lose it.
  const lost = disk.records.filter(({ name, sha256, deleted }) =>
    name === record.name || (part === "body" && !deleted && sha256 === record.sha256)
  );
  for (const each of lost) {
    disk.damage(each.name, part);
    history.handleDamaged(disk, each);
  }
  const at = drawLength(context, { least: 0, most: scrubMsMax });
  world.schedule(at, () => victim.disk === disk && victim.process?.scrub());
  return true;
}

/**
 * Plans that a server returns with files from a backup, after their tombstones were dropped. This is not among
 * the faults that are drawn: a new server has dropped no tombstones, and might keep such a file.
 */
export function planOldDisk({ world, random, until }: FaultContext): void {
  const backupAt = random.between(backupMsMin, until / 2);
  world.schedule(backupAt, () => {
    const victim = random.pick(world.established);
    const backup = victim?.disk.backup() ?? [];
    for (let at = 0; at < until - backupAt - restoreMs; at += dropMs) {
      world.schedule(at, () => random.pick(world.established)?.process?.collect());
    }
    world.schedule(until - backupAt - restoreMs, () => {
      const old = backup.filter(({ record }) =>
        victim?.disk.look(record.name) === undefined && world.checks.tombstones.wasDropped(record)
      );
      if (victim === undefined || old.length === 0 || world.established.length < 2) return;
      world.disturb({ harms: true });
      world.statistics.countFault("old disk");
      victim.process?.kill();
      victim.disk.restore(old.map((write) => {
        const { record, body } = write;
        if (body === undefined || !hasLargeBody(record)) return write;
        // A large body never comes with its record: it has to be on the disk first.
        victim.disk.putBody(record.sha256, body);
        return { record };
      }));
      victim.start();
    });
  });
}

/** Whether this server may have the only undamaged copy of some file. */
function isLastWhole({ servers, established, checks: { history } }: World, server: Server): boolean {
  const others = established.filter((other) => other !== server);
  const { records } = server.disk;
  return servers.some(({ disk }) => disk.wasDamaged) &&
    !others.some(({ disk }) => records.every((record) => history.holds(disk, record)));
}

function forget({ world, random }: FaultContext, id: MemberId): void {
  const told = random.pick(world.established);
  const member = told?.process?.members.find((member) => member.id === id);
  if (told?.process === undefined || member === undefined || isLive(member)) return;
  world.statistics.countSituation("a lost server is forgotten");
  told.process.forget(id);
}

const stepMsMax = 3_600_000;
/**
 * A step so small that no server refuses writes, in milliseconds: stamps of different servers then have the same time.
 */
const smallStepMsMax = 2_000;
/** How much faster or slower a clock runs at most. */
const driftMax = 0.1;

/** Faults of wall clocks; they last until all faults end. */
export const clockFaults: readonly [Fault, ...Fault[]] = [
  { name: "clock step", weight: 3, inject: (context) => step(context, stepMsMax) },
  { name: "small clock step", weight: 2, inject: (context) => step(context, smallStepMsMax) },
  { name: "clock drift", weight: 2, inject: drift },
];

function step(context: FaultContext, msMax: number): boolean {
  const { world, random } = context;
  return touch(context, (server) => server.wall.step(world.now, random.between(-msMax, msMax)));
}

function drift(context: FaultContext): boolean {
  const { world, random } = context;
  const parts = 1_000;
  const rate = random.between(-parts, parts) / parts * driftMax;
  return touch(context, (server) => server.wall.run(world.now, rate));
}

function touch({ world, random }: FaultContext, change: (server: Server) => void): boolean {
  const server = random.pick(world.established);
  if (server === undefined) return false;
  world.disturb({ mistimes: true });
  change(server);
  return true;
}

/** The checks at the end of a simulation, when all faults have ended and the ring has had time to recover. */
import { type FileRecord, hasLargeBody } from "../../ring/file_record.ts";
import { isLive, type Member } from "../../ring/membership/member.ts";
import { type Disk, sha256 } from "../disk.ts";
import { fail } from "../failure.ts";
import type { Server } from "../server.ts";
import type { World } from "../world.ts";

/** Throws a `SimulationFailure` unless all servers have the same list and the same files. */
export function assertSettled(world: World): void {
  const live = world.runningServers;
  const [first, ...others] = live;
  if (first === undefined || world.isBodyLost) return;
  assertLists(world, live);
  for (const other of others) {
    assertSameCircle(world, first, other);
    assertSameFiles(first, other);
  }
  assertBodies(live);
  assertAcknowledged(world, live);
  assertNothingBack(world, live);
  assertCompared(world, live);
  for (const server of live) world.checks.versions.assertSettled(server);
}

/** Checks that every live server knows that it has the files of the others. */
function assertCompared({ trace }: World, live: readonly Server[]): void {
  for (const { process, name } of live) {
    const open = process?.completeness?.uncompared.find((id) => live.some(({ disk }) => disk.id === id));
    if (open !== undefined) fail("pulls", `At the end ${name} has not compared with ${trace.nameOf(open)}`);
  }
}

/** Checks that no deleted file is back after its tombstone was dropped. */
function assertNothingBack({ checks: { tombstones } }: World, live: readonly Server[]): void {
  for (const server of live) {
    for (const record of server.disk.records) tombstones.assertNotBack(server, record);
  }
}

function membersOf({ process }: Server): readonly Member[] {
  return process?.members ?? [];
}

/** Checks that every live server has the right status of every server in its list. */
function assertLists(world: World, live: readonly Server[]): void {
  for (const server of live) {
    for (const other of world.servers) {
      const member = memberOf(server, other.disk);
      const isRight = live.includes(other)
        ? member?.status === "alive" && member.address === other.address
        : member === undefined || !isLive(member);
      if (!isRight) {
        fail(
          "lists",
          `At the end ${server.name} lists ${other.name} as ${member?.status ?? "unknown"}, ` +
            `but it is ${live.includes(other) ? "live" : "gone"}`,
        );
      }
    }
    assertNoGhost(world, server);
  }
}

/** Checks that no server is live under an identity that was lost with its disk. */
function assertNoGhost({ retired, trace }: World, server: Server): void {
  for (const disk of retired) {
    const member = memberOf(server, disk);
    if (member !== undefined && isLive(member)) {
      fail("lists", `At the end ${server.name} lists ${trace.nameOf(disk.id)} as live, whose disk is lost`);
    }
  }
}

function memberOf(server: Server, { id }: Disk): Member | undefined {
  return membersOf(server).find((member) => member.id === id);
}

/** Checks that two servers have the same members in the same circular order. */
function assertSameCircle({ trace }: World, a: Server, b: Server): void {
  const [ours, theirs] = [membersOf(a), membersOf(b)];
  const start = theirs.findIndex(({ id }) => id === ours[0]?.id);
  const turned = [...theirs.slice(start), ...theirs.slice(0, start)];
  if (JSON.stringify(ours.map(fields)) !== JSON.stringify(turned.map(fields))) {
    fail("lists", `At the end ${a.name} has [${trace.list(ours)}] and ${b.name} [${trace.list(theirs)}]`);
  }
}

function fields({ id, incarnation, status, address, position }: Member): readonly unknown[] {
  return [id, incarnation, status, address, position];
}

function assertSameFiles(a: Server, b: Server): void {
  const names = [...a.disk.records, ...b.disk.records].map(({ name }) => name);
  const differs = names.find((name) => !isSame(a.disk.look(name), b.disk.look(name)));
  if (a.disk.digest !== b.disk.digest || differs !== undefined) {
    fail("files", `At the end ${a.name} and ${b.name} differ in "${differs ?? "a record"}"`);
  }
}

/**
 * Whether two servers have the same record. Ignores `more` in tombstones: a store that restores a dropped tombstone
 * does not know this field.
 */
function isSame(a: FileRecord | undefined, b: FileRecord | undefined): boolean {
  return a?.stamp === b?.stamp && (a?.deleted === true || a?.more === b?.more);
}

function assertBodies(live: readonly Server[]): void {
  for (const { disk, name } of live) {
    const bare = disk.records.find((record) => !hasItsBody(disk, record));
    if (bare !== undefined) fail("files", `At the end ${name} has "${bare.name}" without its body`);
  }
}

/** Whether the body under the hash of a record has that hash. A large body has a small substitute. */
function hasItsBody(disk: Disk, record: FileRecord): boolean {
  if (record.deleted) return true;
  const body = disk.body(record.sha256);
  if (body === undefined || hasLargeBody(record)) return disk.hasBody(record.sha256);
  return sha256(body) === record.sha256;
}

/**
 * Checks that no acknowledged write is lost if a server that had it is running. Exception: the write was damaged there,
 * and no other server has it.
 */
function assertAcknowledged({ checks: { history } }: World, live: readonly Server[]): void {
  for (const { record, holders } of history.acknowledged) {
    if (!live.some(({ disk }) => holders.includes(disk))) continue;
    const bare = live.find(({ disk }) => !history.holds(disk, record));
    const isLost = history.wasDamaged(record) && !live.some(({ disk }) => history.holds(disk, record));
    if (isLost) continue;
    if (bare !== undefined) {
      fail("files", `At the end ${bare.name} lost the acknowledged write ${record.stamp}, "${record.name}"`);
    }
  }
}

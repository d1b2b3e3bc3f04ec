/**
 * Checks all answers to clients against the history of writes.
 *
 * When a write is acknowledged, it is on the disks of all servers that its creator considers live, except those
 * that have reported that they could not store it (`durable`). A later GET must return that write or a newer
 * one (`reads`):
 *
 * - at each of these servers, as long as it keeps its disk;
 * - if the ring was undivided then, and the network loses nothing: also at servers that could not store the
 *   write, were down or paused, as soon as they reach a server that has it;
 * - at all servers that were never cut off from each other, whatever other servers return.
 */
import type { FileRecord } from "../../ring/file_record.ts";
import { isLive, type Member, type MemberId } from "../../ring/membership/member.ts";
import type { CircleName } from "../../ring/message.ts";
import { type Stamp, stampZero } from "../../ring/stamp.ts";
import { higherStamp } from "../../storage/store_rules.ts";
import type { Answering } from "./checks.ts";
import { isContested, isLoser } from "../conditional_clients.ts";
import type { Disk } from "../disk.ts";
import { nameOf } from "./coverage.ts";
import { fail } from "../failure.ts";
import type { Process } from "../process.ts";
import type { Server } from "../server.ts";
import type { World } from "../world.ts";

/** The state of a server when it got a request. */
export interface Knowledge {
  /** The stamp of its record of the requested name. */
  readonly stamp: Stamp | undefined;
  /** The stamp of its due record of that name. */
  readonly dueStamp: Stamp | undefined;
  /** The members that it considered live. */
  readonly live: ReadonlySet<MemberId>;
  /** How wrong its wall clock was, in milliseconds. */
  readonly clockError: number;
}

/** A write that was acknowledged to a client. */
export interface Acknowledgement {
  readonly record: FileRecord;
  readonly at: number;
  /** The disks that had it at that time. */
  readonly holders: readonly Disk[];
  /** The disks of the servers that the creator considered live. */
  readonly believed: ReadonlySet<Disk>;
  /** Whether these were all running servers: the ring was undivided. */
  readonly isWhole: boolean;
  /** Whether the server that answered was never cut off from the other servers that were never cut off. */
  readonly isSound: boolean;
}

/** All writes of a world, and the acknowledged ones. */
export class History {
  readonly #world: World;
  readonly #records = new Map<Stamp, FileRecord>();
  /** The highest stamp with which each name was deleted, acknowledged or not. */
  readonly #lastDeletions = new Map<string, Stamp>();
  /** The acknowledged writes of each name. */
  readonly #acknowledged = new Map<string, Acknowledgement[]>();
  /** When each write was first seen, in virtual milliseconds. */
  readonly #madeAt = new Map<Stamp, number>();
  readonly #damaged = new Set<Stamp>();
  readonly #answered = new Set<Stamp>();
  /**
   * Writes that were answered 507 (no server has space): the time of the answer, and the servers that were live then.
   */
  readonly #refused = new Map<Stamp, { readonly at: number; readonly live: ReadonlySet<Disk> }>();
  /** The stamps of the writes in each FORWARD, by the ID of its circle. */
  readonly #carried = new Map<string, Set<Stamp>>();
  /** The first circle that has carried each write. */
  readonly #carriers = new Map<Stamp, string>();
  /** The disks of the servers that were alive before any link was cut. */
  readonly #established = new Set<Disk>();
  /** The disks that could not store each write. */
  readonly #failed = new Map<Stamp, Set<Disk>>();

  constructor(world: World) {
    this.#world = world;
  }

  /** The acknowledged writes of all names. */
  get acknowledged(): readonly Acknowledgement[] {
    return [...this.#acknowledged.values()].flat();
  }

  /** Handles a circle that carries a write. */
  handleForward(circle: CircleName, record: FileRecord): void {
    this.#addRecord(record);
    const [name, { stamp }] = [nameOf(circle), record];
    this.#carried.set(name, (this.#carried.get(name) ?? new Set()).add(stamp));
    const carrier = this.#carriers.get(stamp);
    if (carrier === undefined) this.#carriers.set(stamp, name);
    else if (carrier !== name) {
      this.#world.statistics.countSituation("a write is sent again in a message of its own");
    }
  }

  /**
   * Checks a report that a server could not store a write: its own stamps must be higher from then on, also
   * after a restart.
   */
  handleFailed({ disk, name }: Server, circle: CircleName): void {
    const { highestStamp } = disk.load();
    for (const stamp of this.#carried.get(nameOf(circle)) ?? []) {
      this.#noteFailed(disk, stamp);
      if (stamp > highestStamp) {
        fail("stamps", `${name} has no room for ${stamp}, but has saved only the ceiling ${highestStamp}`);
      }
    }
  }

  /** Whether a write was acknowledged to a client. */
  isAcknowledged({ stamp }: FileRecord): boolean {
    return this.#answered.has(stamp);
  }

  /** Notes that a disk has lost a record or its body. */
  handleDamaged(disk: Disk, { name, sha256 }: FileRecord): void {
    // Several records may have the same body, and all writes that they replaced are missing as well.
    const sharing = disk.records.filter((record) => record.sha256 === sha256);
    const names = new Set([name, ...sharing.map((record) => record.name)]);
    for (const record of this.#records.values()) {
      if (!names.has(record.name) && record.sha256 !== sha256) continue;
      this.#noteFailed(disk, record.stamp);
      this.#damaged.add(record.stamp);
    }
  }

  /** Whether a write was damaged on some disk. */
  wasDamaged({ stamp }: FileRecord): boolean {
    return this.#damaged.has(stamp);
  }

  /** Whether a disk has a write or a newer one of the same name, or had one and dropped its tombstone. */
  holds(disk: Disk, write: FileRecord): boolean {
    const record = disk.lookDurable(write.name);
    if (record === undefined) return this.#world.checks.tombstones.wasDropped(write);
    return record.stamp >= write.stamp && (record.deleted === true || disk.hasBody(record.sha256));
  }

  /** Notes that there was no space for a record. */
  handleFull(disk: Disk, { stamp }: FileRecord): void {
    this.#noteFailed(disk, stamp);
  }

  /**
   * Checks a record that a server is about to store: its own new stamps must be above all that it has on disk.
   */
  handleStore(disk: Disk, record: FileRecord): void {
    const { stamp, name } = record;
    const isNew = !this.#records.has(stamp);
    // A conditional write has the stamp with which it claimed the name. Other writes may have got a stamp
    // since.
    const newestBefore = isContested(name) ? disk.look(name)?.stamp ?? "" : disk.highestStamp;
    if (isNew && !stamp.endsWith(disk.id)) fail("stamps", `A write to "${record.name}" has the unknown stamp ${stamp}`);
    if (isNew && stamp <= newestBefore && !isLoser(record)) {
      fail("stamps", `A server made the stamp ${stamp}, but has ${newestBefore} on its disk`);
    }
    this.#addRecord(record);
  }

  /** Notes a record: a stamp may belong to one write only. */
  #addRecord(record: FileRecord): void {
    const known = this.#records.get(record.stamp);
    if (known !== undefined && !isSameRecord(known, record)) {
      fail("stamps", `A write to "${record.name}" and another one have the same stamp ${record.stamp}`);
    }
    if (known !== undefined) return;
    this.#records.set(record.stamp, record);
    this.#madeAt.set(record.stamp, this.#world.now);
    if (!record.deleted) return;
    const before = this.#lastDeletions.get(record.name) ?? stampZero;
    this.#lastDeletions.set(record.name, higherStamp(before, record.stamp));
  }

  /**
   * Checks that no server stores a write after a client got the answer 507 (no server has space) for it. A server that
   * has joined since may still get it, and the others may get it from there.
   */
  assertNotRefused({ name: server, disk, process }: Server, { name, stamp }: FileRecord): void {
    const refusal = this.#refused.get(stamp);
    if (refusal === undefined) return;
    const wasThere = refusal.live.has(disk) && (process?.startedAt ?? 0) < refusal.at;
    if (wasThere) fail("refusals", `${server} stored "${name}" ${stamp} after the answer that there is no room for it`);
    this.#refused.delete(stamp);
  }

  /** Checks an answer that no server has space for a file: no server may have it, not even one that has died. */
  assertNowhere(server: Server, { ask, askedAt, process }: Answering): void {
    // If there are several empty files of one name, it is unknown which one was refused.
    if (ask.type !== "PUT" || ask.size === 0) return;
    for (const { name, stamp, sha256 } of this.#records.values()) {
      const isAsked = name === ask.item && sha256 === ask.sha256 &&
        stamp.endsWith(server.disk.id) && (this.#madeAt.get(stamp) ?? 0) >= askedAt;
      if (!isAsked) continue;
      this.#refused.set(stamp, { at: this.#world.now, live: new Set(this.#believed(process)) });
      const holder = this.#world.allDisks.find((disk) => disk.look(name)?.stamp === stamp);
      if (holder !== undefined) {
        const other = this.#world.trace.nameOf(holder.id);
        fail("refusals", `${server.name} answered that no server has room for "${name}", but ${other} has it`);
      }
    }
  }

  /** Checks the answer to a write: an acknowledged write must be on all disks that the answer counts. */
  handleWrite(server: Server, answering: Answering): void {
    const { ask, answer, knew, process } = answering;
    const { status, copies } = answer;
    if (status !== 200 && status !== 201) return;
    const record = this.#acknowledgedRecord(server, answering);
    const { stamp } = record;
    this.#answered.add(stamp);
    if (isLoser(record)) {
      // Only the versions have to keep it.
      this.#world.statistics.countSituation("a version is added before another one");
      return this.#world.checks.versions.handleAcknowledged(record);
    }
    if (stamp <= (knew.stamp ?? "")) {
      fail("order", `${server.name} acknowledged "${ask.item}" below ${knew.stamp}, which it had before`);
    }
    this.#assertOrder(server, { answering, record });
    const holders = this.#world.allDisks.filter((disk) => this.holds(disk, record));
    const believed = this.#believed(process);
    this.#world.checks.coverage.assertAllHeard(server, { answering, believed });
    for (const disk of believed) {
      if (!holders.includes(disk) && !this.#hasFailed(disk, stamp)) {
        const other = this.#world.trace.nameOf(disk.id);
        fail("durable", `${server.name} acknowledged "${ask.item}" when ${other} did not have it on disk`);
      }
    }
    for (const disk of believed) this.#assertLapsed(disk, record);
    const { minCopies } = this.#world;
    const counted = [...believed, ...this.#givenUpBy(server, believed)];
    // A damaged record may have been on the disk when it was counted.
    const most = counted.filter((disk) => holders.includes(disk) || disk.wasDamaged).length;
    const least = believed.filter((disk) => !this.#hasFailed(disk, stamp)).length;
    if (copies === undefined || copies < Math.max(minCopies, least) || copies > most) {
      fail(
        "durable",
        `${server.name} reported ${copies} copies of "${ask.item}"; there are ${least}–${most}, ` +
          `and ${minCopies} are required`,
      );
    }
    if (least < most) {
      this.#world.statistics.countSituation("a write is acknowledged with fewer copies");
    }
    const { now } = this.#world;
    const isWhole = this.#world.runningServers.every(({ disk }) => believed.includes(disk));
    const acknowledgement = {
      record,
      at: now,
      holders,
      believed: new Set(believed),
      isWhole,
      isSound: this.#isSound(server),
    };
    const before = this.#acknowledged.get(record.name);
    if (before === undefined) this.#acknowledged.set(record.name, [acknowledgement]);
    else before.push(acknowledgement);
    this.#world.checks.versions.handleAcknowledged(record);
  }

  /**
   * Checks a server that marks itself as `alive`. If the network loses nothing, it must have all acknowledged writes
   * that the live members in its list have.
   */
  handleAlive(server: Server, members: readonly Member[]): void {
    // While links are cut, a server may join another one that is cut off.
    if (this.#world.isCalm) this.#established.add(server.disk);
    this.assertCaughtUp(server, members);
  }

  /** The same for a joining server, and the files for which it answers from its disk. */
  assertCaughtUp(server: Server, members: readonly Member[]): void {
    if (!this.#world.network.wasReliable || this.#wasDamaged()) return;
    const isJoining = members.some(({ id, status }) => id === server.disk.id && status === "joining");
    const sources = this.#world.servers.filter((other) =>
      other !== server && other.process?.isAlive === true && members.some((member) => isCurrent(member, other))
    );
    for (const { record } of this.acknowledged) {
      const isKnown = sources.some(({ disk }) => {
        const held = disk.look(record.name);
        return held !== undefined && held.stamp >= record.stamp && this.isAcknowledged(held);
      });
      if (!isKnown || (isJoining && !server.process?.isAliveFor(record.name))) continue;
      if (this.holds(server.disk, record) || (isJoining && server.process?.hasDue(record))) continue;
      fail("reads", `${server.name} is alive, but lacks "${record.name}" ${record.stamp}`);
    }
  }

  /**
   * Checks a server that begins to claim that it has everything. Unlike one that is only `alive`, it must also have the
   * writes of servers that are gone. Exceptions: the ring was divided, a disk was damaged, or all servers that had the
   * write are forgotten, or in another ring.
   */
  handleComplete({ disk, name, process }: Server): void {
    if (this.#wasDamaged()) return;
    const known = new Set(process?.members.filter(({ status }) => status !== "forgotten").map(({ id }) => id));
    for (const { record, isWhole, holders } of this.acknowledged) {
      if (!isWhole || !holders.some(({ id }) => known.has(id))) continue;
      if (!this.holds(disk, record)) {
        fail("pulls", `${name} claims to have everything, but lacks "${record.name}" ${record.stamp}`);
      }
    }
  }

  /** Checks that a server which could not store an acknowledged write does not mark itself as `alive`. */
  #assertLapsed(disk: Disk, record: FileRecord): void {
    const server = this.#world.servers.find((server) => server.disk === disk);
    if (server?.process?.isAliveFor(record.name) !== true || disk.wasDamaged) return;
    // A server that was cut off learns only now that it has missed something.
    if (!this.#world.network.wasReliable) return;
    if (this.holds(disk, record) || (!server.process.isAlive && server.process.hasDue(record))) return;
    fail("reads", `${server.name} is alive without "${record.name}", for which it had no room`);
  }

  /** Checks that a write is newer than all that were acknowledged before it was requested. */
  #assertOrder(server: Server, { answering, record }: { answering: Answering; record: FileRecord }): void {
    for (const acknowledgement of this.#acknowledged.get(record.name) ?? []) {
      const { record: before, at } = acknowledgement;
      if (at >= answering.askedAt) continue;
      if (!acknowledgement.believed.has(server.disk)) continue;
      if (record.stamp <= before.stamp) {
        fail(
          "order",
          `${server.name} acknowledged "${record.name}" at ${record.stamp}, ` +
            `after ${before.stamp} was acknowledged`,
        );
      }
    }
  }

  /** The write that an answer is about; it must be the requested one. */
  #acknowledgedRecord(server: Server, { ask, answer: { stamp = "" } }: Answering): FileRecord {
    const record = this.#records.get(stamp);
    if (record === undefined) {
      fail("answers", `${server.name} acknowledged a write to "${ask.item}" with the unknown stamp ${stamp}`);
    }
    const isAsked = record.name === ask.item && (record.deleted === true) === (ask.type === "DELETE") &&
      (ask.type !== "PUT" || (record.sha256 === ask.sha256 && record.size === ask.size));
    if (!isAsked) {
      fail("answers", `${server.name} acknowledged ${ask.type} "${ask.item}" with the stamp of another write`);
    }
    if (this.#answered.has(stamp)) fail("answers", `Two requests were acknowledged with the stamp ${stamp}`);
    return record;
  }

  /**
   * Checks the answer to a GET, or a DELETE with status 404: it must contain the last write that was
   * acknowledged before the request, or a newer one.
   */
  handleRead(server: Server, answering: Answering): void {
    const { ask, askedAt, answer } = answering;
    const { status, stamp = "" } = answer;
    if (status !== 200 && status !== 404) return;
    if (status === 200) this.#assertBody(server, answering);
    for (const acknowledgement of this.#acknowledged.get(ask.item) ?? []) {
      const { record, at } = acknowledgement;
      if (at >= askedAt) continue;
      const isInAnswer = status === 200 ? stamp >= record.stamp : record.deleted || this.#isDeletedAfter(record);
      if (!isInAnswer && this.#isOwed(server, { answering, acknowledgement })) {
        fail(
          "reads",
          `${server.name} answered ${ask.type} "${ask.item}" with ${status} ${stamp},` +
            ` after ${record.stamp} was acknowledged`,
        );
      }
    }
  }

  /** Whether a server that answers a GET has to know a write. */
  #isOwed(
    server: Server,
    { answering, acknowledgement }: { answering: Answering; acknowledgement: Acknowledgement },
  ): boolean {
    const { disk } = server;
    const { process, knew } = answering;
    const { at, holders, believed, isWhole, isSound } = acknowledgement;
    if (disk.wasDamaged) return false;
    if (isSound && this.#isSound(server)) return true;
    if (believed.has(disk) && holders.includes(disk)) return true;
    const { isCalm, isBrisk } = this.#world;
    // If servers were only slow, this also applies to one that catches up.
    if (isCalm && (process.isAliveFor(answering.ask.item) || !isBrisk)) return true;
    if (!this.#wasDamaged() && this.#world.checks.isUnited) {
      return this.#world.servers.some((holder) => holder.isUp && holders.includes(holder.disk));
    }
    if (!isWhole || !this.#world.network.wasReliable || this.#wasDamaged()) return false;
    const live = process.liveIds;
    return this.#world.servers.some((holder) =>
      holders.includes(holder.disk) && runsSince(at, holder) &&
      knew.live.has(holder.disk.id) && live.has(holder.disk.id) &&
      (believed.has(disk) || process.startedAt > at && hasRemembered(process, holder) ||
        process.disturbedAt > at && isListed(process, holder))
    );
  }

  /** Whether a server was never cut off from the others, if hosts are far apart. */
  #isSound({ disk, wasCutOff }: Server): boolean {
    return this.#world.quality.hasLinks === true && !wasCutOff && this.#established.has(disk);
  }

  /** The disks of the members that a process considers live, and its own. */
  #believed(process: Process): readonly Disk[] {
    const live = process.liveIds;
    return this.#world.allDisks.filter((disk) => live.has(disk.id) || disk.id === process.id);
  }

  /** The disks of members that a process declares dead at this moment, perhaps after it has counted them. */
  #givenUpBy(server: Server, believed: readonly Disk[]): readonly Disk[] {
    const before = this.#world.checks.listBefore(server).filter(isLive);
    return this.#world.allDisks.filter((disk) => !believed.includes(disk) && before.some(({ id }) => id === disk.id));
  }

  #wasDamaged(): boolean {
    return this.#world.allDisks.some((disk) => disk.wasDamaged);
  }

  #noteFailed(disk: Disk, stamp: Stamp): void {
    const disks = this.#failed.get(stamp) ?? new Set();
    this.#failed.set(stamp, disks.add(disk));
  }

  #hasFailed(disk: Disk, stamp: Stamp): boolean {
    return this.#failed.get(stamp)?.has(disk) ?? false;
  }

  /** The greatest stamp with which a name was deleted, acknowledged or not. */
  lastDeletionOf(name: string): Stamp {
    return this.#lastDeletions.get(name) ?? stampZero;
  }

  /** Whether there is a newer deletion of the same name, acknowledged or not. */
  #isDeletedAfter({ name, stamp }: FileRecord): boolean {
    return this.lastDeletionOf(name) > stamp;
  }

  #assertBody(server: Server, { answer: { item, stamp = "" }, isPassedOn }: Answering): void {
    const record = this.#records.get(stamp);
    if (record === undefined || record.name !== item || record.deleted) {
      fail("reads", `${server.name} answered GET "${item}" with ${stamp}, which is the stamp of another file`);
    }
    if (!isPassedOn && !server.disk.hasBody(record.sha256)) {
      fail("reads", `${server.name} answered GET "${item}" with 200, but does not have its body`);
    }
  }
}

function runsSince(at: number, { process, isUp }: Server): boolean {
  return isUp && process !== undefined && process.startedAt < at;
}

/** Whether a process knew the address of another server when it started. */
function hasRemembered({ remembered }: Process, server: Server): boolean {
  return remembered.some((member) => isAt(member, server));
}

/** Whether a process knows the address of another server. */
function isListed({ members }: Process, server: Server): boolean {
  return members.some((member) => isAt(member, server));
}

function isAt(member: Member, { disk, address }: Server): boolean {
  return member.id === disk.id && member.address === address && isLive(member);
}

/** Whether a member's record is the same as in that member's own list. */
function isCurrent({ id, incarnation, status }: Member, { disk, process }: Server): boolean {
  return process?.members.some((own) =>
    own.id === disk.id && own.id === id && own.incarnation === incarnation && own.status === status
  ) === true;
}

function isSameRecord(a: FileRecord, b: FileRecord): boolean {
  return a.name === b.name && a.stamp === b.stamp && a.sha256 === b.sha256 && a.size === b.size &&
    a.contentType === b.contentType && a.deleted === b.deleted;
}

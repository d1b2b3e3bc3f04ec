/**
 * Members: the record of each server, and the list of all of them (`Membership`).
 *
 * Records of one id are totally ordered, and merging takes the greater. A maximum is commutative,
 * associative and idempotent, so lost, repeated or reordered messages cannot keep two servers apart. The
 * order is SWIM's (Das et al., 2002, section 4.2): a higher incarnation overrides, and within an
 * incarnation the worse status does. Only the owner raises its incarnation, so a member that reads that it
 * is suspect or dead answers by raising it.
 *
 * The circle has no pointers: it is computed, the live members sorted by `(position, id)`. So no pointer
 * is ever wrong, and two servers with the same list see the same circle. Zave ("How to Make Chord
 * Correct", 2015) shows what pointers cost.
 */
import { type Address, localAddressOf, parseAddress } from "../address.ts";
import { assert } from "../assert.ts";
import type { Command, Insert, MemberMessage, Refuse, Update } from "../message.ts";
import type { Parts } from "../parts.ts";
import { recordsIn } from "../repair/due_set.ts";
import { type Stamp, stampMillis, stampZero } from "../stamp.ts";
import type { Link } from "../step.ts";

/** 128 random bits, as 32 lower-case hexadecimal digits; kept in the data directory. */
export type MemberId = string;

/** The statuses of a member. Within one incarnation, each overrides those before it. */
export const memberStatuses = [
  "joining",
  "alive",
  "suspect",
  "dead",
  "left",
  /** Will not return, as a user has declared: neither shown nor checked. */
  "forgotten",
] as const;

/** One of {@linkcode memberStatuses}. */
export type MemberStatus = typeof memberStatuses[number];

/** The record of one server, the same on all servers. Immutable: a change is a new record. */
export interface Member {
  readonly id: MemberId;
  /** Counts the changes that this member has made to its own record. An integer from 1. */
  readonly incarnation: number;
  readonly status: MemberStatus;
  readonly address: Address;
  /** The position on the circle: bytes as hexadecimal digits, in the order of `position.ts`. */
  readonly position: string;
  /** Where its web front is, as `http://host:port/`; absent if it has none. */
  readonly web?: string;
}

/** The most members that a list may hold. If it is full, a new one replaces one that is gone. */
export const membersMax = 512;

/** How often in a row this server denies that it is dead while no other server connects to it. */
export const denialsMax = 1;

/** How soon members are dropped from a full list; those that are live never are. */
const dropOrder: readonly MemberStatus[] = ["forgotten", "left", "dead"];

/**
 * How often, in milliseconds, the list is sent to a server that refuses messages because it does not know their sender.
 */
export const introductionMs = 1000;

/** Negative if `b` overrides `a`, positive if `a` overrides `b`, 0 if they are equal. */
export function compareMember(a: Member, b: Member): number {
  return a.incarnation - b.incarnation ||
    memberStatuses.indexOf(a.status) - memberStatuses.indexOf(b.status) ||
    compareText(a.position, b.position) ||
    compareText(a.address, b.address) ||
    compareText(a.web ?? "", b.web ?? "");
}

/** Merges two records of one server: the greater stays. */
export function mergeMember(a: Member, b: Member): Member {
  return compareMember(a, b) >= 0 ? a : b;
}

/** Whether this member is on the circle: it gets messages, and is checked. */
export function isLive(member: Pick<Member, "status">): boolean {
  return member.status === "joining" || member.status === "alive" || member.status === "suspect";
}

/**
 * Negative if `a` is dropped from a full list before `b`. The order is the same on all servers, so that they drop the
 * same members. If the status is the same, the longest position is dropped first: that member was inserted last, into
 * the narrowest gap, and makes space there.
 */
function compareDrop(a: Member, b: Member): number {
  const rank = ({ status }: Member) => isLive({ status }) ? dropOrder.length : dropOrder.indexOf(status);
  return rank(a) - rank(b) || b.position.length - a.position.length ||
    compareText(a.position, b.position) || compareText(a.id, b.id);
}

/** Orders text by UTF-16 code unit: the same everywhere, whatever the locale. */
export function compareText(a: string, b: string): number {
  return a < b ? -1 : a > b ? 1 : 0;
}

/** The digest of a list of members: equal on two servers when, and only when, their lists are. */
export function listDigest(members: readonly Member[], sha256: (text: string) => string): string {
  return sha256(
    [...members].sort(comparePlace).map(({ id, incarnation, status, address, position, web }) =>
      [id, incarnation, status, address, position, web].join(" ")
    ).join("\n"),
  );
}

/**
 * The members of the ring, as this server knows them. It merges the lists that others send, and sends its
 * own round the ring (UPDATE) when it changes its own record or the status of another member.
 */
export class Membership {
  readonly #parts: Parts;
  readonly #sha256: (text: string) => string;
  readonly #records = new Map<MemberId, Member>();
  /** Derived from the records when needed. */
  #ordered: readonly Member[] | undefined;
  #fromSelf: readonly Member[] | undefined;
  #others: readonly Member[] | undefined;
  #digest: string | undefined;
  #version = 0;
  #incarnation: number;
  /** When this server started, in monotonic milliseconds, and with which incarnation. */
  #startedAt = 0;
  #startedWith: number;
  /** How often others have declared this server dead since one of them last connected to it. */
  #deaths = 0;
  #isCutOff = false;

  constructor(parts: Parts, sha256: (text: string) => string) {
    this.#parts = parts;
    this.#sha256 = sha256;
    this.#incarnation = parts.incarnation;
    this.#startedWith = parts.incarnation;
  }

  /** The record of a member. */
  get(id: MemberId): Member | undefined {
    return this.#records.get(id);
  }

  /** Whether this server stays dead until another one connects to it. It follows the others (`repair/follower.ts`). */
  get isCutOff(): boolean {
    return this.#isCutOff;
  }

  /** Counts the changes of the list, of {@linkcode expected}, and of `Follower.isCurrent`. */
  get version(): number {
    return this.#version;
  }

  /** Counts a change of {@linkcode version} while the list stays the same. */
  noteChange(): void {
    this.#version++;
  }

  /** This server's incarnation. Its record in the list may still have a lower one. */
  get incarnation(): number {
    return this.#incarnation;
  }

  /** This server's own record; absent until it has been inserted. */
  get self(): Member | undefined {
    return this.#records.get(this.#parts.self);
  }

  /** All records, dead ones too, in the order of the circle from its start. */
  get all(): readonly Member[] {
    this.#ordered ??= [...this.#records.values()].sort(comparePlace);
    return this.#ordered;
  }

  /** All records, dead ones too, in the order of the circle from this server on. */
  get fromSelf(): readonly Member[] {
    return this.#fromSelf ??= this.#rotate();
  }

  /** The live members from this server on; empty while this server is not one of them. */
  get circle(): readonly Member[] {
    const self = this.self;
    return self === undefined || !isLive(self) ? [] : [self, ...this.others];
  }

  /**
   * The live members other than this server, from its successor on. A server that has marked itself as left still needs
   * them, to finish open requests before it stops.
   */
  get others(): readonly Member[] {
    this.#others ??= this.fromSelf.filter((member) => member.id !== this.#parts.self && isLive(member));
    return this.#others;
  }

  /**
   * The members that a write or a search has to reach: the live ones, and those on which two servers disagree. Such
   * a member is dead in this list and live in another, and is being asked itself (`confirmations.ts`).
   */
  get expected(): readonly MemberId[] {
    const { peers } = this.#parts;
    const asked = this.all.filter((member) => {
      const { confirmation } = peers.of(member.id);
      return confirmation !== undefined && isLive(confirmation.theirs) && !isLive(member);
    });
    return [...this.others, ...asked].map(({ id }) => id);
  }

  /** The next live member; absent when this server is alone. */
  get successor(): Member | undefined {
    return this.others[0];
  }

  /** The {@linkcode listDigest} of this list. */
  get digest(): string {
    return this.#digest ??= listDigest(this.all, this.#sha256);
  }

  /**
   * The position of the first record after `position`: dead members count, but not the one that a newcomer would
   * replace.
   */
  positionAfter(position: string): string | undefined {
    const dropped = this.#nextDropped;
    return this.all.find((member) => member.position > position && member !== dropped)?.position;
  }

  /** Merges records into the list; returns whether that has changed it. */
  merge(records: readonly Member[]): boolean {
    let changed = false;
    for (const record of records) {
      const known = this.#records.get(record.id);
      if (known === undefined && !this.#makeSpaceFor(record)) continue;
      const merged = known === undefined ? record : mergeMember(known, record);
      if (merged === known) continue;
      const mayHaveRestarted = known !== undefined && isLive(known) && merged.status === "joining";
      if (mayHaveRestarted && record.id !== this.#parts.self) {
        this.#parts.peers.of(record.id).noteRestart();
      }
      this.#records.set(record.id, merged);
      changed = true;
    }
    if (changed) {
      this.#version++;
      this.#ordered = undefined;
      this.#fromSelf = undefined;
      this.#others = undefined;
      this.#digest = undefined;
    }
    return changed;
  }

  /** Whether there is no space for another member. */
  get isFull(): boolean {
    return this.#records.size >= membersMax && this.#nextDropped === undefined;
  }

  /** The member that the next newcomer will replace; absent if there is space, or all are live. */
  get #nextDropped(): Member | undefined {
    if (this.#records.size < membersMax) return undefined;
    let dropped: Member | undefined;
    for (const member of this.#records.values()) {
      if (isLive(member) || member.id === this.#parts.self) continue;
      if (dropped === undefined || compareDrop(member, dropped) < 0) dropped = member;
    }
    return dropped;
  }

  /** Drops another member if the list is full; returns whether there is space for `record` then. */
  #makeSpaceFor(record: Member): boolean {
    if (this.#records.size < membersMax) return true;
    const dropped = this.#nextDropped;
    if (dropped === undefined || compareDrop(record, dropped) < 0) return false;
    this.#records.delete(dropped.id);
    this.#parts.peers.forget(dropped.id);
    return true;
  }

  /** Starts this server, with an incarnation above all that it has had before. */
  start(): void {
    this.#incarnation++;
    this.#startedAt = this.#parts.effects.now.monotonic;
    this.#startedWith = this.#incarnation;
  }

  /** Sets this server's own record, above all records that others have of it. */
  setSelf(own: Pick<Member, "status" | "address" | "position">): void {
    const { self: id, web } = this.#parts;
    const known = this.self;
    const record = { id, incarnation: this.#incarnation, ...own, ...(web === undefined ? {} : { web }) };
    if (known !== undefined && compareMember(known, record) > 0) {
      this.#incarnation = known.incarnation + 1;
    }
    this.merge([{ ...record, incarnation: this.#incarnation }]);
  }

  /** Marks this server as `alive`, because it has every file now, and announces this. */
  becomeAlive(): void {
    const own = this.self;
    if (own?.status !== "joining") return;
    this.setSelf({ ...locationOf(own), status: "alive" });
    this.announce();
  }

  /** Marks this server as `joining`, because it may lack files, and announces this. */
  becomeJoining(): void {
    const own = this.self;
    if (own?.status !== "alive") return;
    this.#incarnation++;
    this.setSelf({ ...locationOf(own), status: "joining" });
    this.announce();
  }

  /** Marks this server as one that has left. */
  leave(): void {
    this.#isCutOff = false;
    this.#parts.follower.lapse();
    const own = this.self;
    if (own !== undefined && isLive(own)) this.setSelf({ ...locationOf(own), status: "left" });
  }

  /** Declares another member suspect or dead, and announces this. */
  declare(id: MemberId, status: "suspect" | "dead"): void {
    assert(id !== this.#parts.self, `a server declared itself ${status}`);
    const member = this.get(id);
    if (member === undefined || !this.merge([{ ...member, status }])) return;
    this.#parts.effects.log("warning", `${localAddressOf(member.address)} is ${status}`);
    this.announce();
  }

  /** Marks a member that is gone as `forgotten`, and announces this. */
  forget(id: MemberId): void {
    const member = this.get(id);
    if (member === undefined || isLive(member)) return;
    if (this.merge([{ ...member, status: "forgotten" }])) this.announce();
  }

  /**
   * Merges the list of another member. If this server is suspect or gone in that list, it denies this by raising its
   * incarnation.
   */
  handleList(list: readonly Member[], from: MemberId): void {
    const { confirmations, ownDelays, repair } = this.#parts;
    const members = list.filter((member) => isCredibleMember(member, this.get(member.id)));
    this.#checkMissedWrites(members, from);
    const before = this.self;
    this.merge(confirmations.sift(members));
    this.#stayDeadIfUnreached(members, from);
    const own = this.self;
    if (before === undefined || own === undefined || own === before) return;
    const wasCalledGone = !isLive(own) && isLive(before);
    if (wasCalledGone) {
      repair.requireSync();
      repair.requireSyncFrom(from);
      if (own.status === "dead" && ++this.#deaths > denialsMax) this.#cutOff();
    }
    if (this.#isCutOff) return;
    this.setSelf({ ...locationOf(before), status: wasCalledGone ? "joining" : before.status });
    ownDelays.noteSuspected();
    // Only after `setSelf`, because the message contains this server's own address.
    if (isLive(own) && own.address !== before.address) this.rejectClone(own.address);
    // A server that is leaving does not deny it: the higher incarnation would bring it back.
    if (before.status !== "left") this.announce();
  }

  /**
   * Takes over its death from a member that returns, if this server was cut off before it was left alone, and no member
   * has connected to it since. Otherwise the member would wait for it, and so would the member's visitors.
   */
  #stayDeadIfUnreached(members: readonly Member[], from: MemberId): void {
    const own = this.self;
    if (this.#deaths <= denialsMax || own === undefined || !this.others.some(({ id }) => id === from)) return;
    if (members.some(({ id, status }) => id === own.id && status === "dead")) this.merge([{ ...own, status: "dead" }]);
  }

  /**
   * Accepts that the others have declared this server dead: its firewall may block all connections. If it came back
   * again and again, writes would wait for it each time.
   */
  #cutOff(): void {
    this.#isCutOff = true;
    this.#parts.effects.log("warning", describeCutOff(this.#parts.address));
    for (const member of this.others) this.#parts.failureDetector.check(member);
  }

  /** Starts this server as it has stopped: cut off. */
  startCutOff(own: Member): void {
    this.#deaths = denialsMax + 1;
    this.setSelf({ ...locationOf(own), status: "dead" });
    this.#cutOff();
  }

  /** Another member has connected to this server, which can return if it was cut off. */
  noteContact(): void {
    this.#deaths = 0;
    this.#return();
  }

  /** A server that is cut off goes on alone when all others are gone: no write can wait for it any more. */
  returnIfAlone(): void {
    if (this.others.length === 0) this.#return();
  }

  #return(): void {
    const own = this.self;
    if (!this.#isCutOff || own === undefined) return;
    this.#isCutOff = false;
    this.#parts.repair.requireSync();
    this.setSelf({ ...locationOf(own), address: this.#parts.address, status: "joining" });
    this.announce();
  }

  /** If this server is gone in a member's list, that member may have accepted writes that this server has missed. */
  #checkMissedWrites(members: readonly Member[], from: MemberId): void {
    const { self, repair, peers } = this.#parts;
    const peer = peers.of(from);
    const own = members.find(({ id }) => id === self);
    if (own === undefined) return;
    if (own.incarnation >= this.#startedWith) peer.knowsRestart = true;
    if (isLive(own) || this.#isCutOff) return;
    const isNews = own.incarnation > peer.calledGone;
    if (isNews) peer.calledGone = own.incarnation;
    if (!peer.knowsRestart) {
      repair.requireSyncFrom(from);
      return repair.requireSync();
    }
    // Merging ignores an old record of this server, so `handleList` would not react to it.
    const isCatchingUp = this.self?.status === "joining";
    if (isNews && isCatchingUp && own.incarnation < this.#incarnation) repair.requireSyncFrom(from);
  }

  /**
   * Sends this server's uptime to a server with the same id at another address. One of the two runs on a copy of the
   * other's data directory; the one that was started later stops.
   */
  rejectClone(address: Address): void {
    this.#parts.effects.send(address, this.#cloneRejection());
  }

  #cloneRejection(): Refuse {
    const { self } = this.#parts;
    return {
      type: "REFUSE",
      from: self,
      to: self,
      status: 409,
      intended: self,
      uptime: this.#uptime,
      error: `The server at ${localAddressOf(this.self?.address ?? "")} has run for longer with the same identity. ` +
        "One of the two data folders is a copy",
      code: "cannotJoin",
      args: { why: "copy" },
    };
  }

  /**
   * Stops this server if another one with the same id has run for longer. If not, replies on `link` with this server's
   * uptime. `link` is absent if the other one already has it.
   */
  handleCloneRejected({ from, uptime = 0, error }: Refuse, link: Link | undefined): void {
    const { self, effects } = this.#parts;
    if (from !== self) return;
    if (uptime > this.#uptime) effects.add({ type: "stop", reason: "cloned", text: error });
    else if (link !== undefined) effects.reply(link, this.#cloneRejection());
  }

  /** For how long this server has run, in whole milliseconds. */
  get #uptime(): number {
    return Math.floor(this.#parts.effects.now.monotonic - this.#startedAt);
  }

  /** Sends the list round the ring, to the member `first` before all others if that is given. */
  announce(first?: MemberId): void {
    const { self, circles } = this.#parts;
    const circle = { ...circles.name(), attempt: 0, visited: [{ id: self, deed: "stored" as const }] };
    const payload = { type: "UPDATE" as const, members: this.all };
    if (first === undefined) circles.pass(circle, payload);
    else circles.passTo(first, circle, payload);
  }

  /** Sends the list to a member that does not know this server, at most every `introductionMs`. */
  introduce(id: MemberId): void {
    const now = this.#parts.effects.now.monotonic;
    const peer = this.#parts.peers.of(id);
    if (this.get(id) === undefined || now - peer.introducedAt < introductionMs) return;
    peer.introducedAt = now;
    this.announce(id);
  }

  /** Merges the list of an UPDATE, and passes it on with what this server knows. */
  handleUpdate(message: Update): void {
    const { self, confirmations, circles } = this.#parts;
    this.handleList(message.members, message.from);
    if (message.circle.creator === self) return;
    if (circles.receive(message.circle).arrival !== "new") return;
    const payload = { type: "UPDATE" as const, members: confirmations.passOn() };
    circles.visitAndPass(message.circle, payload, "stored");
  }

  #rotate(): readonly Member[] {
    const at = this.all.findIndex((member) => member.id === this.#parts.self);
    return at < 0 ? this.all : [...this.all.slice(at), ...this.all.slice(0, at)];
  }
}

/** Why the server at this address takes no writes while it is cut off. */
export function describeCutOff(address: Address): string {
  return `The other servers cannot connect to ${localAddressOf(address)}, so this server takes no writes: ` +
    `open TCP port ${parseAddress(address)?.port} in its firewall`;
}

/** Orders members by their positions on the circle: the same on all servers. */
export function comparePlace(a: Member, b: Member): number {
  return compareText(a.position, b.position) || compareText(a.id, b.id);
}

function locationOf({ address, position }: Member): Pick<Member, "address" | "position"> {
  return { address, position };
}

/**
 * How far a stamp may be ahead of the wall clock, in milliseconds: 1000 years. A server whose clock was never
 * set, and shows 1970, can still take the writes of others.
 */
export const stampAheadMsMax = 1000 * 365 * 24 * 3_600_000;

/** How far an incarnation may be above the known one of the same server. */
export const incarnationStepMax = 2 ** 20;

/**
 * Checks the messages that one server receives: which are handled, and which are refused or ignored.
 *
 * A message for another member is refused with 421: this proves to the sender that the member is no longer at this
 * address. A message from a server that is not in the list is refused with 403. Its sender then introduces itself with
 * an UPDATE. An UPDATE is accepted even from an unknown server if it contains the sender's own record. It also contains
 * this server's id, which only members know.
 *
 * A message with an impossible value is ignored. When a faulty member is gone, most of the harm that it has done
 * ends. But two numbers only grow, and would stay too high: after the greatest possible stamp a clock can make no
 * more, and nobody can raise an incarnation above the greatest integer. So a stamp may not be ages ahead of
 * this server's clock, nor an incarnation far above the known one. Hybrid logical clocks are bounded in the
 * same way (Kulkarni et al., 2014, section 5), but more tightly.
 */
export class MessageChecks {
  readonly #parts: Parts;

  constructor(parts: Parts) {
    this.#parts = parts;
  }

  /** Whether to handle a message. If it is from an unknown server, or for another server, it is refused. */
  accept(message: Exclude<MemberMessage, Insert>, link: Link): boolean {
    const { self, membership, effects } = this.#parts;
    const refuse = (status: 403 | 421, error: string): false => {
      const { type, from: to, to: intended } = message;
      if (type === "REFUSE") return false;
      effects.reply(link, { type: "REFUSE", from: self, to, status, intended, error });
      return false;
    };
    if (message.to !== self && !isFollowersPage(message)) return refuse(421, "This is another server");
    if (membership.get(message.from) === undefined && !this.#isIntroduction(message)) {
      return refuse(403, "The sender is not in the list");
    }
    return isCredible(message, effects.now.wall);
  }

  /**
   * Whether a message may come from a server that is not in the list. It has to contain the sender's record: then what
   * this server remembers of unknown senders is limited by the size of the list.
   */
  #isIntroduction(message: MemberMessage): boolean {
    if (message.type === "REFUSE") return true;
    if (message.type !== "UPDATE" && message.type !== "INSERTED") return false;
    return !this.#parts.membership.isFull && message.members.some(({ id }) => id === message.from);
  }
}

/** Whether a message answers a COMPARE that was sent in its receiver's name (`repair/follower.ts`). */
export function isFollowersPage(message: MemberMessage): boolean {
  return message.type === "PAGE" && message.from === message.to;
}

/** Whether all stamps in a message are possible, and a FIND has found a record of the name that it looks for. */
function isCredible(message: MemberMessage, wall: number): boolean {
  const stampMax = wall + stampAheadMsMax;
  const isPossible = (stamp: Stamp) => stampMillis(stamp) <= stampMax;
  switch (message.type) {
    case "INSERTED":
    case "UPDATE":
      return isPossible(message.stamp);
    case "PAGE":
      return [...message.records, ...message.due?.flatMap(recordsIn) ?? []].every(({ stamp }) => isPossible(stamp));
    case "FORWARD":
      return isCredibleCommand(message.errand, isPossible);
    case "REPORT":
      return message.claims?.every(isPossible) !== false;
    default:
      return true;
  }
}

function isCredibleCommand(errand: Command, isPossible: (stamp: Stamp) => boolean): boolean {
  switch (errand.type) {
    case "WRITE":
      return errand.records.every(({ stamp }) => isPossible(stamp)) && errand.claims?.every(isPossible) !== false;
    case "FIND": {
      const record = errand.found?.record;
      return [errand.claim, errand.greater].every((claim) => isPossible(claim ?? stampZero)) &&
        (record === undefined || (record.name === errand.item && isPossible(record.stamp)));
    }
    case "SURVEY":
    case "COLLECT":
      return isPossible(errand.upTo);
  }
}

/** Whether the incarnation of a member's record is possible; `known` is the record that is in the list. */
function isCredibleMember({ incarnation }: Member, known: Member | undefined): boolean {
  return known === undefined || incarnation <= known.incarnation + incarnationStepMax;
}

/**
 * The checks that run during the whole simulation. Each has a name, which a failure shows. The checks at the
 * end are in `final_checks.ts`.
 *
 * The checks know more than any server: the contents of all disks, and all answers to clients.
 */
import type { FileAnswer } from "../../protocol/requests.ts";
import type { FileRecord } from "../../ring/file_record.ts";
import { compareMember, isLive, type Member, type MemberId } from "../../ring/membership/member.ts";
import { firstPosition } from "../../ring/membership/position.ts";
import type { Circle, Compare, Forward, MemberMessage } from "../../ring/message.ts";
import type { FileRequest, Input, RecordWrite, SavedRing } from "../../ring/step.ts";
import { HeardRecords } from "./heard_records.ts";
import { Attempts } from "./attempts.ts";
import { NamedLacks } from "./named_lacks.ts";
import { Circulation, LinkChecks } from "./traffic.ts";
import { fail } from "../failure.ts";
import { Changes, isOfChange } from "./changes.ts";
import { Conditions, Locks } from "./conditions.ts";
import { areOneRing, assertService, isGood } from "./deadline.ts";
import type { Disk } from "../disk.ts";
import { FirstFileChecks } from "./first_files.ts";
import { History, type Knowledge } from "./history.ts";
import type { Process, StopReason } from "../process.ts";
import { Pulls, Returns } from "./catching_up.ts";
import type { Server } from "../server.ts";
import { Coverage } from "./coverage.ts";
import { type Drop, Tombstones } from "./tombstones.ts";
import { assertDigests, Versions, type Written } from "./versions.ts";
import type { World } from "../world.ts";

/**
 * How long all lists must have been the same before every server has to know all acknowledged writes, in
 * milliseconds.
 */
const unitedMs = 500;
/**
 * How long after the end of a partition a server may take to learn that it has missed writes, in milliseconds. In that
 * time MISSED is repeated.
 */
const missedMs = 1_500;

/** An answer that a client is about to get. */
export interface Answering {
  readonly ask: FileRequest;
  /** When the request arrived, in virtual milliseconds. */
  readonly askedAt: number;
  /** The state of the server at that time. */
  readonly knew: Knowledge;
  readonly answer: FileAnswer;
  /** Whether the body comes from another server, as there is no space for it here. */
  readonly isPassedOn: boolean;
  /** The process that answers. */
  readonly process: Process;
}

/** The list on a disk, and the one before the moment at which it was saved. */
interface SavedList {
  readonly members: readonly Member[];
  readonly savedAt: number;
  readonly before: readonly Member[];
}

/** Checks a world; every method throws a `SimulationFailure` if something is wrong. */
export class Checks {
  readonly history: History;
  readonly coverage: Coverage;
  readonly tombstones: Tombstones;
  readonly versions: Versions;
  readonly conditions: Conditions;
  readonly changes: Changes;
  readonly attempts = new Attempts();
  readonly firstFiles: FirstFileChecks;
  readonly heard: HeardRecords;
  readonly named: NamedLacks;
  readonly locks: Locks;
  readonly links: LinkChecks;
  readonly #circulation: Circulation;
  readonly pulls: Pulls;
  readonly returns: Returns;
  readonly #world: World;
  /** The highest incarnation that each member has saved. */
  readonly #incarnations = new Map<MemberId, number>();
  /** The process that last saved something on each disk; each process has to begin with a new incarnation. */
  readonly #savers = new Map<Disk, Process>();
  /** The last saved list of each disk. */
  readonly #lists = new Map<Disk, SavedList>();
  /** Servers that have received a list in which they are dead, and have not begun to catch up since. */
  readonly #heldDead = new Set<Disk>();
  #listChangedAt = 0;
  /** From this time on only CHECKs may be sent, in virtual milliseconds. */
  quietFrom = Infinity;

  constructor(world: World) {
    this.#world = world;
    this.history = new History(world);
    this.coverage = new Coverage(world);
    this.tombstones = new Tombstones(world);
    this.versions = new Versions(world);
    this.conditions = new Conditions(world);
    this.changes = new Changes(world);
    this.firstFiles = new FirstFileChecks(world);
    this.heard = new HeardRecords(world);
    this.named = new NamedLacks(world);
    this.locks = new Locks(world);
    this.links = new LinkChecks(world);
    this.#circulation = new Circulation(world);
    this.pulls = new Pulls(world);
    this.returns = new Returns(world);
  }

  onInput(server: Server, input: Input): void {
    const { statistics } = this.#world;
    this.returns.handleInput(server, input);
    this.coverage.handleInput(input);
    if (input.type === "message") this.#noteMessage(server, input.message);
    if (input.type === "message" && input.message.type === "INSERT") {
      const joining = this.#world.runningServers.filter(({ process }) => !process?.isAlive);
      if (joining.length > 1) statistics.countSituation("a server joins while others join");
      if (this.#world.servers.some(({ process }) => process?.hasWriteInFlight)) {
        statistics.countSituation("a server joins while a write is in flight");
      }
    }
    if (input.type === "request" && server.process?.members.length === 1) {
      statistics.countSituation("a ring of one serves");
    }
  }

  /** The list of a server before the current moment. */
  listBefore({ disk }: Pick<Server, "disk">): readonly Member[] {
    const list = this.#lists.get(disk);
    return (list?.savedAt === this.#world.now ? list.before : list?.members) ?? [];
  }

  #noteMessage(server: Server, message: MemberMessage): void {
    this.#noteHeldDead(server, message);
    if (isFollowing(message)) return;
    if (message.type === "COMPARE") this.pulls.handleAsked(server, message);
    if (message.type === "PAGE") this.pulls.handleGiven(server, message);
    if (message.type === "INSERTED" || message.type === "UPDATE") this.tombstones.handlePlace(server, message);
  }

  /** Whether all running servers are alive, and have had the same list for a while. */
  get isUnited(): boolean {
    const { now, quality, upServers, network } = this.#world;
    if (!isGood(quality) || network.uncutMs < missedMs) return false;
    return now >= this.#listChangedAt + unitedMs && areOneRing(upServers);
  }

  /** Notes that the receiver of a message is dead in the sender's list: then it has missed writes. */
  #noteHeldDead({ disk, process }: Server, message: MemberMessage): void {
    // A server refuses messages from unknown servers, except an UPDATE.
    const isRead = message.type === "UPDATE" || process?.members.some(({ id }) => id === message.from) === true;
    const told = isRead && "members" in message ? message.members ?? [] : [];
    const own = told.find(({ id }) => id === disk.id);
    const isNews = own !== undefined && own.incarnation >= (this.#incarnations.get(disk.id) ?? 0);
    if (isNews && own.status === "dead") this.#heldDead.add(disk);
  }

  /** Checks a list that is saved. Only a server itself may raise its incarnation. */
  onSave(server: Server, saved: SavedRing): void {
    const { incarnation, members } = saved;
    const { disk, name } = server;
    this.tombstones.handleSave(server, saved);
    const before = this.#incarnations.get(disk.id) ?? 0;
    const isNew = before > 0 && server.process !== this.#savers.get(disk);
    if (isNew ? incarnation <= before : incarnation < before) {
      fail("incarnations", `${name} saved incarnation ${incarnation} after ${before}${isNew ? ", at its start" : ""}`);
    }
    if (server.process !== undefined) this.#savers.set(disk, server.process);
    this.#incarnations.set(disk.id, incarnation);
    this.#assertMembers(server, members);
    this.links.handleSave(server, members);
    this.#assertPositions(server, members);
    this.#assertCaughtUp(server, members);
    this.#assertComplete(server, members);
    this.pulls.handleSave(server, members);
    this.#assertNothingForgotten(server, { incarnation, members });
    const isStarting = server.process?.startedAt === this.#world.now;
    if (before > 0 && incarnation > before && !isStarting) {
      this.#world.statistics.countSituation("a live server that is said to be dead denies it");
    }
  }

  onSend(server: Server, message: MemberMessage): void {
    this.#assertQuiet(server, message);
    if (isFollowing(message)) return;
    this.returns.handleSend(server, message);
    if ("members" in message && message.members) this.#assertMembers(server, message.members);
    switch (message.type) {
      case "INSERT":
        return this.#assertIncarnation(server, message.from, message.incarnation);
      case "UPDATE":
        return this.#circulation.handleHop(server, message);
      case "FORWARD":
        this.#circulation.handleHop(server, message);
        this.#assertLive(server, message);
        if (message.errand.type === "WRITE") {
          this.#assertCeiling(server, message);
          this.coverage.assertListTold(server, message);
          return this.#noteWrites(message.circle, message.errand.records);
        }
        if (message.errand.type !== "FIND") return;
        return this.#world.statistics.countSituation("a GET asks all servers");
      case "COMPARE":
        if (message.after === "" && message.within === undefined) this.#heldDead.delete(server.disk);
        if (message.member.status === "joining") this.#assertLive(server, message);
        return this.pulls.handleAsking(server, message);
      case "PAGE":
        if (server.process?.isAlive !== true && message.partial !== true) {
          fail("reads", `${server.name} is not alive, but does not mark its page as partial`);
        }
        return this.pulls.handleGiving(server, message);
      case "REPORT":
        if (message.outcomeOf !== undefined) return;
        this.coverage.handleReport(server, message);
        if (message.deed === "failed") this.history.handleFailed(server, message.circle);
    }
  }

  #noteWrites(circle: Circle, records: readonly FileRecord[]): void {
    if (records.length > 1 && circle.attempt === 0 && circle.visited.length === 1) {
      this.#world.statistics.countSituation("several writes share one message");
    }
    for (const record of records) {
      this.coverage.handleForward(circle, record.stamp);
      if (!isOfChange(record.name)) this.history.handleForward(circle, record);
    }
  }

  onWrite(server: Server, { record }: RecordWrite): void {
    this.changes.handleStore(server, record);
    this.attempts.add(record, this.changes.recordsIn(record));
    if (!isOfChange(record.name)) this.history.handleStore(server.disk, record);
    this.tombstones.handleStore(server, record);
    this.versions.handleStore(record);
  }

  onDropped(server: Server, drop: Drop): void {
    this.#world.statistics.countSituation("a tombstone is dropped", drop.dropped.length);
    this.tombstones.handleDropped(server, drop);
  }

  /** Checks a record that was written: it may only replace an older one. */
  onWritten(server: Server, written: Written): void {
    const { write: { record }, outcome } = written;
    this.versions.assertKept(server, written);
    const { statistics } = this.#world;
    if (outcome.outcome === "superseded") statistics.countSituation("a write is superseded");
    if (outcome.outcome === "bodyMissing") statistics.countSituation("a write lacks its body");
    if (outcome.outcome === "full") {
      statistics.countSituation("there is no room for a write");
      this.history.handleFull(server.disk, record);
    }
    if (outcome.outcome === "stored") {
      this.changes.handleStored(server, record);
      this.tombstones.assertNotBack(server, record);
      this.history.assertNotRefused(server, record);
    }
    if (outcome.outcome !== "stored" || outcome.previous === undefined) return;
    const { previous } = outcome;
    if (previous.stamp > record.stamp) fail("regress", `${server.name} replaced "${record.name}" by an older record`);
  }

  onAnswer(server: Server, answering: Answering): void {
    const { statistics } = this.#world;
    const { ask, answer } = answering;
    if (answer.type !== ask.type || answer.item !== ask.item) {
      fail("answers", `${server.name} answered ${ask.type} "${ask.item}" with ${answer.type} "${answer.item}"`);
    }
    const { type, status } = answer;
    if (type === "GET" && status === 200) statistics.countSituation("a GET is answered 200");
    if (type === "GET" && status === 404) statistics.countSituation("a GET is answered 404");
    if (type === "PUT" && status === 200) statistics.countSituation("a PUT is answered 200");
    if (type === "PUT" && status === 201) statistics.countSituation("a PUT is answered 201");
    if (type === "DELETE" && status === 200) statistics.countSituation("a DELETE is answered 200");
    if (type === "DELETE" && status === 404) statistics.countSituation("a DELETE is answered 404");
    if (type === "GET" && status === 503) statistics.countSituation("a GET is answered 503");
    if (type !== "GET" && status === 503) {
      statistics.countSituation("a write is refused before it is stored");
    }
    if (type !== "GET" && status === 504) statistics.countSituation("a write is answered 504");
    if (type !== "GET" && status === 507) statistics.countSituation("a write is answered 507");
    if (status === 507) this.history.assertNowhere(server, answering);
    assertService(this.#world, server, answering);
    if (status === 404) this.coverage.assertAllLooked(server, answering);
    this.conditions.handleAnswer(server, answering);
    this.changes.handleAnswer(server, answering);
    if (this.#world.sitePaths.length > 0) this.heard.handleAnswer(server, answering);
    if (this.#world.privateNames.length > 0) this.named.handleAnswer(server, answering);
    if (isOfChange(ask.item)) return;
    if (type === "GET" || status === 404) this.history.handleRead(server, answering);
    else this.history.handleWrite(server, answering);
  }

  onEnd(server: Server, process: Process): void {
    this.conditions.handleEnd(server);
    assertDigests(server);
    if (process.hasWriteInFlight) {
      this.#world.statistics.countSituation("a creator dies with a write in flight");
    }
  }

  onStop(server: Server, reason: StopReason): void {
    const { statistics } = this.#world;
    if (reason === "cloned") fail("members", `${server.name} stops, as if another server had the same identity`);
    if (reason === "left") {
      this.#assertToldOthers(server);
      statistics.countSituation("a server leaves in time");
    } else statistics.countSituation("a server finds no previous server");
  }

  /** Checks that a server stops only after another server knows that it leaves, if another one can be reached. */
  #assertToldOthers({ process, disk, name }: Server): void {
    const listeners = this.#world.established.filter((other) => process?.liveIds.has(other.disk.id));
    const isKnown = this.#world.servers.some(({ running }) =>
      running?.id !== disk.id && running?.isLeaving === false &&
      running.members.some(({ id, status }) => id === disk.id && status === "left")
    );
    if (!isKnown && listeners.length > 0 && this.#world.isBrisk && isGood(this.#world.quality)) {
      fail("leaving", `${name} stopped, but no other server knows that it has left`);
    }
  }

  /**
   * Checks that a server which others have declared dead catches up before it marks itself as `alive`, unless it is
   * alone.
   */
  #assertCaughtUp({ disk, name }: Server, members: readonly Member[]): void {
    const isAlone = !members.some((member) => member.id !== disk.id && isLive(member));
    if (isAlone) this.#heldDead.delete(disk);
    const own = members.find(({ id }) => id === disk.id);
    if (own?.status === "alive" && this.#heldDead.has(disk)) {
      fail("members", `${name} was declared dead, and is alive before it has caught up`);
    }
  }

  /** Checks that a server which has just marked itself as `alive` has every acknowledged write. */
  #assertComplete(server: Server, members: readonly Member[]): void {
    const { disk } = server;
    const isAlive = (list: readonly Member[]) => list.some(({ id, status }) => id === disk.id && status === "alive");
    const before = this.#lists.get(disk)?.members ?? [];
    if (isAlive(before) && !isAlive(members)) this.pulls.handleLapsed(server);
    if (isAlive(before) || !isAlive(members)) return;
    this.pulls.handleAlive(server, members);
    this.returns.handleAlive(server, members);
    this.history.handleAlive(server, members);
  }

  /** Checks that no two members have the same position. */
  #assertPositions({ name }: Server, members: readonly Member[]): void {
    const positions = new Set(members.map(({ position }) => position));
    // A rented machine that replaces the only one starts a ring of its own, and the homes join that.
    const founders = members.filter(({ position }) => position === firstPosition).length;
    if (positions.size === members.length || (this.#world.hasHomes && founders > 1)) return;
    fail("places", `${name} has ${members.length} members at ${positions.size} positions`);
  }

  /**
   * Checks that the record of a member never gets older or disappears in a server's list, not even when that server
   * restarts.
   */
  #assertNothingForgotten(
    server: Server,
    { incarnation, members }: { incarnation: number; members: readonly Member[] },
  ): void {
    const before = this.#lists.get(server.disk)?.members ?? [];
    this.returns.handleSave(server, { before, members, incarnation });
    const now = new Map(members.map((member) => [member.id, member]));
    for (const member of before) {
      // A server that asks to be inserted again does not know its own position yet.
      if (member.id === server.disk.id) continue;
      const later = now.get(member.id);
      if (later !== member && (later === undefined || compareMember(later, member) < 0)) {
        const other = this.#world.trace.nameOf(member.id);
        fail("members", `${server.name} has lost its record of ${other}, or has an older one`);
      }
    }
    if (this.#lists.get(server.disk)?.members !== members) this.#listChangedAt = this.#world.now;
    const savedAt = this.#world.now;
    this.#lists.set(server.disk, { members, savedAt, before: this.listBefore(server) });
  }

  #assertMembers(server: Server, members: readonly Member[]): void {
    for (const { id, incarnation } of members) this.#assertIncarnation(server, id, incarnation);
  }

  /** Checks that a server knows no higher incarnation of a member than that member has saved. */
  #assertIncarnation(server: Server, id: MemberId, incarnation: number): void {
    const own = this.#incarnations.get(id) ?? 0;
    if (incarnation > own) {
      const other = this.#world.trace.nameOf(id);
      fail("incarnations", `${server.name} has ${other} at incarnation ${incarnation}, but that has saved only ${own}`);
    }
  }

  /** Checks that a server sends no FORWARD and no COMPARE to members that were already gone in its list. */
  #assertLive({ disk, name }: Server, { type, to }: Forward | Compare): void {
    const list = this.#lists.get(disk);
    const member = list?.members.find(({ id }) => id === to);
    if (member !== undefined && !isLive(member) && list?.savedAt !== this.#world.now) {
      fail(
        type === "FORWARD" ? "circles" : "pulls",
        `${name} sends a ${type} to ${this.#world.trace.nameOf(to)}, which is ${member.status}`,
      );
    }
  }

  /** Checks that the stamps of a server which it sends to others are below the ceiling that it has saved. */
  #assertCeiling({ disk, name }: Server, { circle, errand }: Forward): void {
    if (circle.creator !== disk.id || errand.type !== "WRITE") return;
    const { highestStamp } = disk.load();
    const above = errand.records.find(({ stamp }) => stamp > highestStamp);
    if (above !== undefined) {
      fail("stamps", `${name} sends the stamp ${above.stamp}, but has saved only the ceiling ${highestStamp}`);
    }
  }

  #assertQuiet(server: Server, message: MemberMessage): void {
    if (this.#world.now < this.quietFrom) return;
    if (["CHECK", "CHECKED", "REFUSE"].includes(message.type) || this.#world.isBodyLost) return;
    fail("quiet", `${server.name} sent ${this.#world.trace.message(message)} when only CHECKs are expected`);
  }
}

/** Whether a message belongs to the list of a server that is cut off. Such a list counts as no pull. */
function isFollowing(message: MemberMessage): boolean {
  return (message.type === "COMPARE" || message.type === "PAGE") && message.from === message.to;
}

/**
 * Checks a server that lacks private files: in its reserve, on a full disk, or after a broken catch-up. Whether it has
 * to know a record follows from messages and disks alone.
 *
 * A server has to know a record if it was live when the write was acknowledged, or if the record was in a list of which
 * it has received each page in time, or if the only other live server had to know it when it sent that list. That outlasts a restart, unless its log was lost.
 *
 * - `replaced`: it never answers with an older record, and says 404 only for a deletion.
 * - `partial`: while it claims to know the names of a member, it knows all that the member had when they last met. The
 *   shell acts on whole folders then. After a start, it waits for the members that were live, until it has had a list.
 * - `needless`: it makes that claim after a complete list, and keeps it when it is left alone, also after a restart.
 *   Alone, it answers at once for each file that it has stored. The list of an awaited member that waits for nobody
 *   ends its wait.
 */
import { changeName, type FileRecord } from "../../ring/file_record.ts";
import { isLive, type Member, type MemberId } from "../../ring/membership/member.ts";
import type { MemberMessage } from "../../ring/message.ts";
import { pageTimeoutMs } from "../../ring/repair/pull.ts";
import type { Stamp } from "../../ring/stamp.ts";
import type { Effect, Input } from "../../ring/step.ts";
import type { Disk } from "../disk.ts";
import { fail } from "../failure.ts";
import type { Process } from "../process.ts";
import type { Server } from "../server.ts";
import type { World } from "../world.ts";
import type { Answering } from "./checks.ts";

/** How long a server may take to handle the last page of a list beside the syncs of its disk, in milliseconds. */
const quietMs = 300;

/** A list of all files that is arriving. */
interface List {
  readonly process: Process;
  readonly source: MemberId;
  readonly begunAt: number;
  readonly records: FileRecord[];
  /** The records that the source has to know, if it can pass on their names. */
  readonly passed: FileRecord[];
  /** Whether the source has said that it waits for a member. */
  isWaiting?: boolean;
  /** The page that was asked for last, and when that request times out. */
  request: { readonly sequence: number; readonly until: number };
}

/** A step of a process. */
interface Step {
  readonly process: Process;
  readonly message: MemberMessage | undefined;
  readonly effects: readonly Effect[];
}

/** The facts about one disk. They outlast its processes. */
interface Account {
  /** The newest record of each name that it has to know, and since when. */
  readonly known: Map<string, { readonly record: FileRecord; readonly at: number }>;
  /** The last list that each member has begun for this server, and the acknowledged records that it had then. */
  readonly met: Map<MemberId, { readonly list: List; readonly records: readonly FileRecord[] }>;
  /** The members that have listed everything, with no event since that may end the names; and for which process. */
  readonly listed: Map<MemberId, Process>;
  list?: List;
  /** The time of the last event that may have broken a list off. */
  disturbedAt: number;
  /** The other members after the last step. */
  others: readonly Member[];
  /** The running process, the members that were live at its start, and whether a list may have ended its wait. */
  start?: { readonly process: Process; readonly live: readonly MemberId[]; hasList: boolean };
}

/** Checks the servers of a world with private files. */
export class NamedLacks {
  readonly #world: World;
  readonly #accounts = new Map<Disk, Account>();
  readonly #acknowledgedAt = new Map<Stamp, number>();

  constructor(world: World) {
    this.#world = world;
  }

  /** A disk has lost its log of private due records. */
  handleLostLog(disk: Disk): void {
    const { known, listed } = this.#accountOf(disk);
    known.clear();
    listed.clear();
  }

  /** Handles a step whose effects are performed. */
  handleStep({ process, disk, name }: Server, { input, effects }: { input: Input; effects: readonly Effect[] }): void {
    if (process === undefined) return;
    const account = this.#accountOf(disk);
    const message = input.type === "message" ? input.message : undefined;
    const { list } = account;
    const isAwaited = list?.process === process && this.#world.now < list.request.until;
    if (account.start?.process !== process) {
      const live = process.members.filter((member) => member.id !== process.id && isLive(member)).map(({ id }) => id);
      account.start = { process, live, hasList: false };
    }
    if (message?.type === "PAGE" && message.next === undefined) account.start.hasList = true;
    if (isAwaited && message?.type === "PAGE" && list.request.sequence === message.sequence) {
      if (list.isWaiting === undefined) this.#noteMeeting(account, list);
      list.isWaiting ??= (message.awaited ?? []).length > 0;
      list.records.push(...message.records);
      if (message.next === undefined && this.#hasSite(process)) {
        // A request for the due records continues the list.
        const note = () => list.request.sequence === message.sequence && this.#noteList(account, list);
        this.#world.schedule(quietMs + 3 * this.#world.syncMsMax, note);
      }
    }
    this.#noteEvents(account, { process, message, effects });
    // A server that is alive beside only one other has had all pages of its last list.
    if (list?.process === process && process.isAlive && account.others.some(({ id }) => id === list.source)) {
      for (const record of list.passed.splice(0)) this.#note(account, record);
    }
    // A search has found a file of the site that no list had: the server has missed a write, and lists the site again.
    const listsSiteAgain = effects.some((effect) => effect.type === "digest" && effect.range !== undefined);
    if (input.type === "looked" && listsSiteAgain) account.listed.clear();
    for (const effect of effects) {
      if (effect.type !== "send" || effect.message.type !== "COMPARE" || effect.message.within !== undefined) continue;
      const { to: source, after, sequence, member, due } = effect.message;
      const request = { sequence, until: this.#world.now + pageTimeoutMs };
      if (member.status !== "joining") delete account.list;
      else if (after === "" && !due) {
        const passed = account.others.length === 1 ? this.#findPassed(source) : [];
        account.list = { process, source, begunAt: this.#world.now, records: [], passed, request };
      } else if (account.list !== undefined) account.list.request = request;
    }
    for (const id of account.listed.keys()) {
      if (!process.knowsNamesAt(id)) fail("needless", `${name} has a whole list of ${id}, but not its names`);
    }
  }

  /** The records that a member has to know, if it claims to know all names. */
  #findPassed(id: MemberId): FileRecord[] {
    const server = this.#world.servers.find(({ disk }) => disk.id === id);
    const process = server?.process;
    if (server === undefined || !process?.members.every((member) => process.knowsNamesAt(member.id))) return [];
    return this.#accountOf(server.disk).known.values().map(({ record }) => record).toArray();
  }

  /** Looks for the events of a step that break a list off, or after which a server needs a new one. */
  #noteEvents(account: Account, { process, message, effects }: Step): void {
    const { listed, others: before } = account;
    const others = account.others = process.members.filter((member) => member.id !== process.id && isLive(member));
    const isNew = ({ id, incarnation }: Member) =>
      !before.some((one) => one.id === id && one.incarnation === incarnation);
    const gone = before.filter(({ id }) => !others.some((one) => one.id === id));
    const theirs = message !== undefined && "members" in message ? message.members : undefined;
    const hasMissed = message?.type === "MISSED" || theirs?.some((one) => one.id === process.id && !isLive(one)) ||
      (message !== undefined && others.some(isNew)) || gone.some(({ id }) => !listed.has(id));
    const isBack = message !== undefined && listed.values().some((lister) => lister !== process);
    const lacksList = effects.some((effect) => effect.type === "fetch" && effect.record.name === changeName);
    if (hasMissed || isBack || lacksList) listed.clear();
    const isWritten = (message?.type === "FORWARD" && message.errand.type === "WRITE") ||
      effects.some((one) => one.type === "send" && one.message.type === "REPORT" && one.message.deed === "failed");
    if (hasMissed || gone.length > 0 || isWritten || process.hasWriteInFlight) account.disturbedAt = this.#world.now;
  }

  #noteMeeting({ met }: Account, list: List): void {
    const { source, begunAt } = list;
    const records = this.#world.servers.find(({ disk }) => disk.id === source)?.disk.records ?? [];
    const isOlder = (record: FileRecord) => (this.#acknowledgedAt.get(record.stamp) ?? Infinity) < begunAt;
    met.set(source, { list, records: records.filter((record) => this.#isPrivate(record) && isOlder(record)) });
  }

  #noteList(account: Account, list: List): void {
    const { process, source, begunAt, records } = list;
    const isWhole = process.state === "running" && account.disturbedAt < begunAt &&
      this.#world.previouslyDisturbedAt < begunAt;
    if (!isWhole || !this.#hasSite(process)) return;
    account.listed.set(source, process);
    for (const record of records.filter((record) => this.#isPrivate(record))) this.#note(account, record);
    if (!list.isWaiting && account.start?.live.includes(source) && process.completeness?.awaited !== undefined) {
      fail("needless", `A server has the list of ${source}, for which it has waited, but goes on waiting`);
    }
  }

  /** A list of all files counts only after the list of the site. */
  #hasSite(process: Process): boolean {
    return this.#world.sitePaths.length === 0 || process.hasFirstFiles;
  }

  #note({ known }: Account, record: FileRecord): void {
    if (record.stamp > (known.get(record.name)?.record.stamp ?? "")) {
      known.set(record.name, { record, at: this.#world.now });
    }
  }

  /** Checks an answer. */
  handleAnswer(server: Server, answering: Answering): void {
    const { ask, answer: { status, stamp = "" }, process } = answering;
    if (ask.type === "GET") return this.#handleRead(server, answering);
    if (status >= 300) return;
    this.#acknowledgedAt.set(stamp, this.#world.now);
    const { servers, checks: { attempts } } = this.#world;
    const records = attempts.recordsOf(stamp).filter((record) => this.#isPrivate(record));
    for (const { disk } of servers.filter(({ disk }) => process.liveIds.has(disk.id))) {
      for (const record of records) this.#note(this.#accountOf(disk), record);
    }
  }

  #handleRead(server: Server, answering: Answering): void {
    const { ask: { item }, askedAt, answer: { status, stamp = "" }, knew, process } = answering;
    const { disk, name } = server;
    if (!this.#isPrivate({ name: item })) return;
    const { attempts } = this.#world.checks;
    const isAlone = knew.live.size === 1 && process.isAlive;
    if (isAlone) this.#assertWhole(server, process);
    if (isAlone && status === 503 && knew.stamp === attempts.newestOf(item)) {
      fail("needless", `${name} is alone and has the newest "${item}", but answered 503`);
    }
    const { record, at = Infinity } = this.#accountOf(disk).known.get(item) ?? {};
    if (record === undefined || at >= askedAt) return;
    if (isAlone && record.stamp > (knew.stamp ?? "")) {
      this.#world.statistics.countSituation("a lone server is asked for a private file that it lacks");
    }
    if (status === 200 ? stamp < record.stamp : status === 404 && attempts.lastDeletionOf(item) < record.stamp) {
      fail("replaced", `${name} answered GET "${item}" with ${status} ${stamp}, after it had heard of ${record.stamp}`);
    }
  }

  /** Checks a lone server that would list its folders, as it counts files of no member without their names. */
  #assertWhole({ disk, name }: Server, process: Process): void {
    const { onlyAt: holders = [], awaited = [] } = process.completeness ?? {};
    const { live = [], hasList = true } = this.#accountOf(disk).start ?? {};
    const unmet = process.members.find(({ id, status }) => live.includes(id) && status !== "forgotten");
    if (!hasList && unmet !== undefined && awaited.length === 0) {
      fail("partial", `${name} has started alone, and lists its folders without the files of ${unmet.id}`);
    }
    if (!holders.every(({ id }) => process.knowsNamesAt(id))) return;
    const isLacking = ({ name, stamp }: FileRecord) => stamp > (disk.look(name)?.stamp ?? "");
    for (const [id, { list, records }] of this.#accountOf(disk).met) {
      // A list that has broken off before a missing file leaves no trace on the disk.
      const isRemembered = list.process === process ||
        list.records.some((record) => this.#isPrivate(record) && record.size > 0 && isLacking(record));
      if (!isRemembered || !process.knowsNamesAt(id)) continue;
      const unknown = records.find((record) => isLacking(record) && !process.hasDue(record));
      if (unknown !== undefined) fail("partial", `${name} lists its folders without "${unknown.name}" of ${id}`);
    }
  }

  #isPrivate({ name }: Pick<FileRecord, "name">): boolean {
    return this.#world.privateNames.includes(name);
  }

  #accountOf(disk: Disk): Account {
    const account = this.#accounts.get(disk) ??
      { known: new Map(), met: new Map(), listed: new Map(), disturbedAt: -Infinity, others: [] };
    this.#accounts.set(disk, account);
    return account;
  }
}

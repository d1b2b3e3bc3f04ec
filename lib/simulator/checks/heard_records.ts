/**
 * Checks that a server never goes back behind a first file that it has heard of: not alone, not on a full disk, and not
 * after a restart. These checks see only messages, disks and answers. They never ask a core whether it is ready.
 *
 * A server has heard of a record if it was live when the write was acknowledged, whether or not it had space. It also
 * has if the record was in a list of which it has received each page in time, and a quiet moment has followed.
 *
 * - `heard`: it answers with that record or a newer one, or with 503. It says 404 only for a deletion, or while it has
 *   not learnt the outcome of the write. Until then it also keeps a `_headers` that the write has deleted.
 * - `waits`: after such lists from all members, it answers at once if its disk has the newest record.
 * - `whole`: in an undisturbed ring, no server shows a change that was refused everywhere.
 * - `refusals`: no write fails because a server keeps its space for the site.
 */
import type { FileRecord } from "../../ring/file_record.ts";
import { isLive, type MemberId } from "../../ring/membership/member.ts";
import { pageTimeoutMs } from "../../ring/repair/pull.ts";
import { awaitMs } from "../../ring/repair/repair.ts";
import type { Stamp } from "../../ring/stamp.ts";
import type { Effect, Input } from "../../ring/step.ts";
import type { Disk } from "../disk.ts";
import { fail } from "../failure.ts";
import type { Process } from "../process.ts";
import type { Server } from "../server.ts";
import type { World } from "../world.ts";
import type { Answering } from "./checks.ts";
import { isGood } from "./deadline.ts";

/** How long a server may take to handle a list, or to learn the outcome of a write, in milliseconds. */
const quietMs = 300;

/** A record, and when a server has heard of it. */
interface Heard {
  readonly record: FileRecord;
  readonly at: number;
  /** Whether the server knows that another one has stored it. */
  readonly isConfirmed: boolean;
}

/** A list that is arriving. */
interface List {
  readonly source: MemberId;
  readonly begunAt: number;
  readonly records: FileRecord[];
  /** The page that was asked for last, and when that request times out. */
  request: { readonly sequence: number; readonly until: number };
}

/** The lists of one process. */
interface Account {
  list?: List;
  /** The members that have listed since the last disturbance, and when. */
  readonly listedAt: Map<MemberId, number>;
  /** The time of the last event after which a server has to list again. */
  disturbedAt: number;
  /** The members after the last step. */
  members: string;
}

/** Checks the answers of all servers against the records that each has heard of. */
export class HeardRecords {
  readonly #world: World;
  readonly #heard = new Map<Disk, Map<string, Heard>>();
  readonly #accounts = new Map<Process, Account>();
  /** The changes that all servers know to be refused. */
  readonly #refused = new Set<Stamp>();

  constructor(world: World) {
    this.#world = world;
  }

  /** Handles a step whose effects are performed. */
  handleStep({ process, disk }: Server, { input, effects }: { input: Input; effects: readonly Effect[] }): void {
    if (process === undefined) return;
    const account = this.#accountOf(process);
    const message = input.type === "message" ? input.message : undefined;
    const members = process.members.map((one) => `${one.id} ${one.incarnation} ${isLive(one)}`).join();
    const theirs = message !== undefined && "members" in message ? message.members : undefined;
    const hasMissed = message?.type === "MISSED" || theirs?.some((one) => one.id === process.id && !isLive(one));
    if (
      hasMissed || input.type === "first" || input.type === "damaged" || members !== account.members
    ) {
      [account.disturbedAt, account.members] = [this.#world.now, members];
      account.listedAt.clear();
    }
    const { list } = account;
    const isAwaited = list !== undefined && this.#world.now < list.request.until;
    if (
      isAwaited && message?.type === "PAGE" && list.source === message.from &&
      list.request.sequence === message.sequence
    ) {
      list.records.push(...message.records);
      if (message.next === undefined) this.#world.schedule(quietMs, () => this.#noteList(process, { list, disk }));
    }
    for (const effect of effects) {
      if (effect.type !== "send" || effect.message.type !== "COMPARE" || effect.message.within === undefined) continue;
      const { to: source, after, sequence } = effect.message;
      const request = { sequence, until: this.#world.now + pageTimeoutMs };
      if (after !== "" && account.list !== undefined) account.list.request = request;
      else account.list = { source, begunAt: this.#world.now, records: [], request };
      account.listedAt.delete(source);
    }
  }

  #noteList(process: Process, { list, disk }: { list: List; disk: Disk }): void {
    const account = this.#accountOf(process);
    if (!this.#runsSince(process, list.begunAt) || account.disturbedAt > list.begunAt) return;
    const isRepeated = account.list !== list && account.list?.source === list.source;
    if (isRepeated) return;
    account.listedAt.set(list.source, this.#world.now);
    for (const record of list.records) this.#note(disk, { record, isConfirmed: true });
  }

  #note(disk: Disk, { record, isConfirmed }: Omit<Heard, "at">): void {
    if (!this.#world.sitePaths.includes(record.name)) return;
    const heard = this.#heard.get(disk) ?? new Map<string, Heard>();
    this.#heard.set(disk, heard);
    const before = heard.get(record.name);
    const isNews = record.stamp > (before?.record.stamp ?? "") ||
      (record.stamp === before?.record.stamp && isConfirmed && !before.isConfirmed);
    if (isNews) heard.set(record.name, { record, at: this.#world.now, isConfirmed });
    if (isNews && record.stamp > (disk.look(record.name)?.stamp ?? "")) {
      this.#world.statistics.countSituation("a server hears of a first file that it has not stored");
    }
  }

  /** Checks an answer. */
  handleAnswer(server: Server, answering: Answering): void {
    const { ask, answer: { status, stamp = "" }, process } = answering;
    if (ask.type === "GET") return this.#handleRead(server, answering);
    const { servers, checks: { attempts } } = this.#world;
    const disks = servers.map(({ disk }) => disk).filter(({ id }) => process.liveIds.has(id));
    const note = (isConfirmed: boolean) => {
      for (const disk of disks) {
        for (const record of attempts.recordsOf(stamp)) this.#note(disk, { record, isConfirmed });
      }
    };
    if (status < 300 && !("before" in ask)) {
      note(false);
      this.#ifUndisturbed(() => note(true));
    }
    if (status !== 507) return;
    if (ask.type === "CHANGE") this.#ifUndisturbed(() => this.#refused.add(attempts.lastChangeWith(ask.list)));
    // Only the creator has a large body at first, and it may have had no space for that.
    if (ask.type === "PUT" && ask.body === undefined) return;
    if (!disks.some(({ keepsReserve, isFull }) => keepsReserve && !isFull)) return;
    // A disk may have been freed at this very moment.
    this.#world.schedule(1, () => {
      if (this.#world.previouslyDisturbedAt < answering.askedAt) {
        fail(
          "refusals",
          `${server.name} answered that there is no room for "${ask.item}", but a server only keeps its reserve`,
        );
      }
    });
  }

  /** Calls `then` in a moment, if all messages that were just sent have certainly arrived by then. */
  #ifUndisturbed(then: () => void): void {
    const world = this.#world;
    const { now } = world;
    if (world.fetchDelayMs === undefined) return;
    world.schedule(quietMs, () => {
      const isQuiet = world.previouslyDisturbedAt < now - awaitMs && world.network.uncutMs > awaitMs;
      if (isQuiet && isGood(world.quality)) then();
    });
  }

  #handleRead(server: Server, answering: Answering): void {
    const { ask: { item }, askedAt, answer: { status, stamp = "" } } = answering;
    const { disk, name } = server;
    if (disk.wasDamaged || !this.#world.sitePaths.includes(item)) return;
    this.#assertPrompt(server, answering);
    if (this.#refused.has(stamp) && stamp !== "") {
      fail("whole", `${name} shows "${item}" of the change ${stamp}, which was refused everywhere`);
    }
    const { record, at = Infinity, isConfirmed } = this.#heard.get(disk)?.get(item) ?? {};
    if (record === undefined || at >= askedAt || (status !== 200 && status !== 404)) return;
    if (!isConfirmed && record.deleted && item.endsWith("/_headers")) return;
    const deletion = this.#world.checks.attempts.lastDeletionOf(item);
    if (status === 200 ? stamp < record.stamp : isConfirmed && deletion < record.stamp) {
      fail("heard", `${name} answered GET "${item}" with ${status} ${stamp}, after it had heard of ${record.stamp}`);
    }
  }

  #assertPrompt({ disk, name }: Server, { ask: { item }, askedAt, answer, knew, process }: Answering): void {
    const { listedAt, disturbedAt } = this.#accountOf(process);
    const others = process.members.filter((member) => member.id !== disk.id && isLive(member));
    const hasLists = others.length > 0 && others.every(({ id }) => (listedAt.get(id) ?? Infinity) < askedAt);
    // A server also waits for a member that has sent MISSED, and is gone.
    const isSettled = askedAt > disturbedAt + awaitMs && this.#runsSince(process, disturbedAt);
    if (!hasLists || !isSettled || knew.stamp !== this.#world.checks.attempts.newestOf(item)) return;
    const tookMs = this.#world.now - askedAt;
    if (answer.status === 503 || tookMs !== 0) {
      fail("waits", `${name} has the newest "${item}", but answered ${answer.status} after ${tookMs} ms`);
    }
  }

  /** Whether a process has run at full speed, and with a steady clock. */
  #runsSince({ state, disturbedAt, isSlow, isLeaving }: Process, at: number): boolean {
    return state === "running" && disturbedAt < at && !isSlow && !isLeaving && !this.#world.isMistimed;
  }

  #accountOf(process: Process): Account {
    const account = this.#accounts.get(process) ?? { listedAt: new Map(), disturbedAt: -Infinity, members: "" };
    this.#accounts.set(process, account);
    return account;
  }
}

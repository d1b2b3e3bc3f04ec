/**
 * Checks of conditional writes (`conditions`), and of locks that are built on them (`locks`).
 *
 * No acknowledged write may come between a conditional write and the record that it replaces. This holds while all
 * running servers consider each other live, and one of them has everything. If each write needs more than half of all
 * servers that have ever existed, it holds on any network, provided that all writes are conditional.
 *
 * Two clients never hold the same lock at the same time, and a file that is moved under a lock never disappears. This
 * follows from conditional writes, and is checked only while they are guaranteed.
 */
import type { Replaceable } from "../../protocol/requests.ts";
import type { Stamp } from "../../ring/stamp.ts";
import { isLockItem, isLoser } from "../conditional_clients.ts";
import { fail } from "../failure.ts";
import type { Process } from "../process.ts";
import type { Server } from "../server.ts";
import type { World } from "../world.ts";
import type { Answering } from "./checks.ts";

/** A write that was acknowledged. */
export interface Written {
  readonly stamp: Stamp;
  readonly isDeletion: boolean;
  /** Absent if the write was not conditional. */
  readonly replaces: Replaceable | undefined;
  /** Whether another client may have deleted the file already: then the change deletes nothing. */
  readonly mayBeGone?: boolean;
}

/** Checks the conditional writes. */
export class Conditions {
  readonly #world: World;
  readonly #written = new Map<string, Written[]>();

  /** Whether there was a moment at which no server was `alive`: the first servers to return may lack writes. */
  #isCutOff = false;

  constructor(world: World) {
    this.#world = world;
  }

  /** Handles the end of a process. */
  handleEnd(server: Server): void {
    const { servers } = this.#world;
    if (!servers.some((other) => other !== server && other.process?.isAlive)) this.#isCutOff = true;
  }

  /** Checks the answer to a write. */
  handleAnswer(server: Server, { ask, answer: { status, stamp }, process }: Answering): void {
    // Locks have their own checks.
    if (ask.type === "GET" || ask.type === "CHANGE" || isLockItem(ask.item)) return;
    const { statistics } = this.#world;
    if (status === 412) statistics.countSituation("a conditional write is refused");
    if (stamp === undefined || (status !== 200 && status !== 201)) return;
    // A version that is added later comes between others on purpose.
    if (ask.type === "PUT" && isLoser(ask)) return;
    const { item, replaces } = { replaces: undefined, ...ask };
    if (replaces !== undefined) statistics.countSituation("a conditional write is done");
    const written = { stamp, isDeletion: ask.type === "DELETE", replaces };
    this.handleWritten(server, { item, written, process });
  }

  /** Checks a write that was acknowledged, or one of those in a change. */
  handleWritten(
    server: Server,
    { item, written, process }: { item: string; written: Written; process: Process },
  ): void {
    if (!this.isPromised(process)) return;
    const others = this.#written.get(item) ?? [];
    this.#written.set(item, [...others, written]);
    for (const other of others) {
      for (const [one, between] of [[written, other], [other, written]] as const) {
        if (this.#isIgnored(item, one, between)) {
          fail(
            "conditions",
            `${server.name} acknowledged "${item}" ${written.stamp} after ${other.stamp}, ` +
              `but ${one.stamp} may replace only "${one.replaces}"`,
          );
        }
      }
    }
  }

  /**
   * Whether a conditional write has ignored another write that came between it and the record that it replaces.
   */
  #isIgnored(item: string, { stamp, replaces, mayBeGone }: Written, between: Written): boolean {
    if (replaces === undefined || between.stamp >= stamp) return false;
    if (between.stamp <= replaces) return false;
    if (replaces !== "" && !mayBeGone) return true;
    // The stamp of a deletion may be greater than that of the change: the server that made it had a faster clock.
    return !between.isDeletion && this.#world.checks.attempts.lastDeletionOf(item) <= between.stamp;
  }

  /** Whether conditions are guaranteed for a write of this process now. */
  isPromised(process: Process): boolean {
    const { servers, minCopies } = this.#world;
    return this.#isIntact && (minCopies * 2 > servers.length || this.#isAmongAll(process));
  }

  /** Whether this process is guaranteed to find every file. */
  isPromisedToFind(process: Process): boolean {
    return this.#isIntact && this.#isAmongAll(process);
  }

  get #isIntact(): boolean {
    const { servers, retired } = this.#world;
    return retired.length === 0 && !servers.some(({ disk }) => disk.wasDamaged);
  }

  /**
   * Whether a process considers all running servers live, and there was always a server that had everything.
   */
  #isAmongAll({ liveIds: live }: Process): boolean {
    const { runningServers, network } = this.#world;
    return network.wasReliable && !this.#isCutOff && runningServers.every(({ disk }) => live.has(disk.id));
  }
}

/** Checks the lock of the simulated clients. */
export class Locks {
  readonly #world: World;
  /** The client that holds the lock, and until when, in virtual milliseconds. */
  #holder: { readonly name: string; readonly until: number } | undefined;
  #isJudged = true;
  /** Whether the file that is moved was ever acknowledged. */
  #isMade = false;

  constructor(world: World) {
    this.#world = world;
  }

  /** Notes that a client has got the lock. */
  take(name: string, { until, isPromised }: { until: number; isPromised: boolean }): void {
    const holder = this.#holder;
    this.#isJudged &&= isPromised;
    this.#holder = { name, until };
    this.#world.statistics.countSituation("a lock is taken");
    if (!this.#isJudged) return;
    if (holder !== undefined && holder.until > this.#world.now) {
      fail("locks", `${name} got the lock while ${holder.name} holds it`);
    }
  }

  /** Notes that a client releases the lock, or gives up. */
  release(name: string): void {
    if (this.#holder?.name === name) this.#holder = undefined;
  }

  /** Notes that the file was put. */
  make(isPromised: boolean): void {
    this.#isJudged &&= isPromised;
    this.#isMade = true;
  }

  /** Checks what the holder of the lock has found in the two folders. */
  find({ isThere, isPromised }: { isThere: boolean; isPromised: boolean }): void {
    this.#isJudged &&= isPromised;
    if (!this.#isJudged) return;
    if (!isThere && this.#isMade) fail("locks", "A file that was moved under a lock has disappeared");
  }
}

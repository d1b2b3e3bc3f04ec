/**
 * Own delays: how a server notices that it was stopped itself, or gets too little CPU time.
 *
 * The others cannot tell such a server from a dead one. They go on without it, and confirm writes that it lacks. So it
 * has to notice its delay before they have declared it dead, and catch up before it answers from its store. There are
 * two signs:
 *
 * 1. A pause: there was no step for seconds, or a timer has waited for as long.
 * 2. Unread messages: its timers are late again and again, and it has read no answer to the CHECKs of the last seconds.
 *
 * It begins to catch up when a new CHECK has been answered (`hasBacklog`). By then it has answered the CHECKs that were
 * waiting, and the others count its missed answers from zero.
 *
 * Until it has caught up, it waits much longer for silent members (`mayBeLeftBehind`). Servers on a busy machine are
 * slow in turn: the member that has gone on without this server may be the slow one now. The wait ends when another
 * member answers that is alive: that one has had no delay, or has caught up, so the silent one has not gone on without
 * it.
 */
import type { Parts } from "../parts.ts";
import type { Now } from "../step.ts";
import { lateMsMax, suspectAfter } from "./failure_detector.ts";

/**
 * The shortest pause that shows a stop of this server, in milliseconds. The event loop may be busy for less. The others
 * need longer to declare this server dead.
 */
export const pauseMsMin = 3000;

/**
 * If a server has noticed that it is too slow, and so many milliseconds later the next `wake` has still not come, it
 * refuses requests.
 */
export const behindMsMax = 1000;

/** A server that is stopped again and again notes this only once in this time, unless a stop is much longer. */
const pauseNoteMs = 600_000;

/** For how long after a late timer this server counts as slow, in milliseconds. */
const slowMs = 10_000;

/**
 * How late its timers have to be in sum, since a CHECK was sent, before its answer may be unread. One timer that is
 * a little late is common on a busy machine: an unanswered CHECK then shows a silent member, as on an idle one.
 */
const lateInAllMsMin = 500;

/** When a timer was due, and when a step last found it late. */
interface LateTimer {
  readonly dueAt: number;
  readonly lateAt: number;
}

/** The delays of one server. Times are in monotonic milliseconds. */
export class OwnDelays {
  /** The time of the last `wake` effect, until its input comes. */
  wakeAt = Infinity;
  readonly #parts: Parts;
  #steppedAt: Now | undefined;
  /** The late timers of the last seconds. */
  #lateTimers: readonly LateTimer[] = [];
  /** When this server last noticed a pause. */
  #pausedAt = -Infinity;
  /** The last pause that was noted, in milliseconds, and when. */
  #notedPause = { ms: 0, at: -Infinity };
  /** The CHECKs that were sent after the last one that was answered: the first of each step, the oldest first. */
  #openChecks: { readonly sequence: number; readonly sentAt: number }[] = [];
  /** The number of the last CHECK. */
  #lastCheck = 0;
  /** After a delay: the number of the last CHECK before it, until a later one is answered. */
  #backlogUpTo: number | undefined;
  /** The number of the last CHECK before the last delay. */
  #delayedAfter = 0;
  #mayBeLeftBehind = false;

  constructor(parts: Parts) {
    this.#parts = parts;
  }

  /** Whether the others may have gone on without this server because it was slow, and it has not caught up yet. */
  get mayBeLeftBehind(): boolean {
    return this.#mayBeLeftBehind;
  }

  /** Whether messages may still be unread that arrived during the last delay. */
  get hasBacklog(): boolean {
    return this.#backlogUpTo !== undefined && this.#parts.membership.successor !== undefined;
  }

  /** Whether inputs have waited for seconds, and still do. */
  get isBehind(): boolean {
    const { monotonic } = this.#steppedAt ?? { monotonic: 0 };
    return this.wakeAt < this.#pausedAt && monotonic > this.#pausedAt + behindMsMax;
  }

  /** Whether the timer is late: answers that have arrived may not be read yet. */
  isLateAt({ monotonic }: Now): boolean {
    return monotonic > this.wakeAt + lateMsMax;
  }

  /** Whether a step at this time would notice a delay. */
  isDelayedAt(now: Now): boolean {
    return this.#pauseMs(now) >= pauseMsMin || this.#hasUnread(now);
  }

  /** Looks for delays. Called at the beginning of each step. */
  notice(): void {
    const { effects: { now }, failureDetector, intervalMs } = this.#parts;
    const pauseMs = this.#pauseMs(now);
    const waitedMs = this.#waitedMs(now);
    const isLong = (ms: number) => ms >= Math.max(pauseMsMin, suspectAfter * intervalMs);
    this.#steppedAt = now;
    if (this.isLateAt(now)) this.#lateTimers = this.#lateTimersAt(now);
    if (isLong(pauseMs)) {
      this.#pausedAt = now.monotonic;
      // A machine that was suspended may wake up in another network: it does not wait longer than usual.
      if (isLong(waitedMs)) this.#mayBeLeftBehind = true;
      this.#logPause(pauseMs);
      this.#catchUp();
      failureDetector.resume();
    } else if (this.#hasUnread(now)) {
      this.#catchUp();
    } else if (this.#isOldestCheckOverdue(now)) {
      // The others are silent. This server is not slow, so it has read and answered all their messages so far.
      this.#openChecks.shift();
    }
  }

  #catchUp(): void {
    this.#openChecks = [];
    this.#backlogUpTo = this.#delayedAfter = this.#lastCheck;
    this.#parts.repair.requireSync();
  }

  /** Notes that a CHECK is sent. */
  noteCheckSent(sequence: number): void {
    this.#lastCheck = sequence;
    const sentAt = this.#parts.effects.now.monotonic;
    if (this.#openChecks.at(-1)?.sentAt !== sentAt) this.#openChecks.push({ sequence, sentAt });
  }

  /** Notes the answer to a CHECK: this server has read the messages that arrived before the CHECK was sent. */
  noteCheckAnswered(sequence: number): void {
    this.#openChecks = this.#openChecks.filter((check) => check.sequence > sequence);
    if (sequence > (this.#backlogUpTo ?? Infinity)) this.#backlogUpTo = undefined;
  }

  /** Notes that a member has answered a CHECK, and is alive by its own list. */
  noteCurrentMember(sequence: number): void {
    if (sequence > this.#delayedAfter) this.#mayBeLeftBehind = false;
  }

  /** Notes that this server is suspect or dead in the list of another one. */
  noteSuspected(): void {
    const { effects, membership } = this.#parts;
    if (membership.self?.status === "joining" && this.#lateTimersAt(effects.now).length > 0) {
      this.#mayBeLeftBehind = true;
    }
  }

  /** Notes that this server has the writes that it may have missed, or has stopped waiting for them. */
  noteCaughtUp(): void {
    this.#backlogUpTo = undefined;
    this.#mayBeLeftBehind = false;
  }

  #lateTimersAt(now: Now): readonly LateTimer[] {
    const earlier = this.#lateTimers.filter(({ dueAt, lateAt }) =>
      dueAt !== this.wakeAt && now.monotonic <= lateAt + slowMs
    );
    return this.isLateAt(now) ? [...earlier, { dueAt: this.wakeAt, lateAt: now.monotonic }] : earlier;
  }

  /** Whether messages of others may have waited for seconds: then the others may miss the answers of this server. */
  #hasUnread(now: Now): boolean {
    if (!this.#isOldestCheckOverdue(now) || this.#parts.membership.successor === undefined) return false;
    const timers = this.#lateTimersAt(now).filter(({ lateAt }) => lateAt >= (this.#openChecks[0]?.sentAt ?? 0));
    return timers.reduce((sum, { dueAt, lateAt }) => sum + lateAt - dueAt, 0) >= lateInAllMsMin;
  }

  #isOldestCheckOverdue({ monotonic }: Now): boolean {
    const sentAt = this.#openChecks[0]?.sentAt ?? Infinity;
    return monotonic >= sentAt + suspectAfter * this.#parts.intervalMs;
  }

  /**
   * For how long this server has had no CPU time: the time since the last step, or for which the next `wake` is
   * overdue. The failure detector ticks once an interval, so a longer gap shows a stop.
   */
  #waitedMs({ monotonic }: Now): number {
    if (this.#steppedAt === undefined) return 0;
    return monotonic - Math.min(this.#steppedAt.monotonic, Math.max(this.wakeAt, this.#pausedAt));
  }

  /**
   * The same, or for how long the machine was suspended. Its monotonic clock stands still then, and only the wall clock
   * shows the pause. If somebody has set the wall clock, this server catches up although it has missed nothing.
   */
  #pauseMs(now: Now): number {
    return Math.max(this.#waitedMs(now), now.wall - (this.#steppedAt ?? now).wall);
  }

  #logPause(ms: number): void {
    const { effects } = this.#parts;
    const { monotonic: at } = effects.now;
    if (at < this.#notedPause.at + pauseNoteMs && ms < 2 * this.#notedPause.ms) return;
    this.#notedPause = { ms, at };
    const seconds = Math.round(ms / 1000);
    effects.log(
      "warning",
      `This server was stopped for ${seconds} s or had no CPU time, or its clock was changed. ` +
        "It catches up by itself",
    );
  }
}

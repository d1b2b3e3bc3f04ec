/**
 * Jobs: runs the background work of a server. `start/parts.ts` has the list of all jobs.
 *
 * A job says whether it is due, and does its work. The runner does the rest:
 *
 * 1. It asks each job once a second, and whenever the job is woken. Two runs of one job never overlap.
 * 2. It pauses after a run, and tries again after a failure. If the failures go on, it logs a warning.
 * 3. At the end it aborts the runs that are under way, and waits for them.
 */
import { type Clock, systemClock } from "../runtime/clock.ts";
import { messageOf } from "../runtime/errors.ts";
import { internalErrors } from "../runtime/internal_errors.ts";
import { logger } from "../runtime/log.ts";

/** How often the jobs are asked, in milliseconds. Other checks share this timer, so it does not wake an idle server. */
export const lookMsDefault = 1000;

/**
 * A job gets a warning when it has failed so often in a row, and for so many milliseconds. A dead server takes less.
 */
const warnedAfter = { failures: 3, ms: 30_000 };

const log = logger("server");

/** Work that a server does in the background. */
export interface Job {
  /** Completes the sentence "Cannot …" in the log: `check the links`. */
  readonly purpose: string;
  /** The pause after a run that has succeeded, in milliseconds; none if absent. */
  readonly pauseMs?: number;
  /** The pause after a failure, in milliseconds; until the next look if absent. */
  readonly retryMs?: number;
  /** Whether there is work, and it can be done now; always if absent. Has to be quick. */
  isDue?(): boolean;
  /** Does the work, or throws. `signal` aborts when the server stops. */
  run(signal: AbortSignal): void | Promise<void>;
}

/** The state of one job. Times are those of `Clock.now`. */
interface Entry {
  readonly job: Job;
  running: Promise<void> | undefined;
  pausedUntil: number;
  /** Present if the last run has failed. */
  failing: { readonly since: number; count: number; isReported: boolean } | undefined;
}

/** The background work of one server. */
export class Jobs {
  readonly #clock: Pick<Clock, "now" | "every">;
  readonly #lookMs: number;
  readonly #entries = new Map<Job, Entry>();
  readonly #abort = new AbortController();
  #stopLooking: (() => void) | undefined;

  constructor({ clock = systemClock, lookMs = lookMsDefault }: JobsOptions = {}) {
    this.#clock = clock;
    this.#lookMs = lookMs;
  }

  /** Runs these jobs from now on. Those that are due begin at once, in this order. */
  start(jobs: readonly Job[]): void {
    if (this.#abort.signal.aborted) return;
    for (const job of jobs) {
      this.#entries.set(job, { job, running: undefined, pausedUntil: -Infinity, failing: undefined });
    }
    const lookAtAll = () => this.#entries.forEach((entry) => this.#look(entry));
    this.#stopLooking ??= this.#clock.every(this.#lookMs, lookAtAll);
    lookAtAll();
  }

  /**
   * Asks a job now, or as soon as its current run has ended, unless it pauses. Resolves when that run has ended, too.
   * The job never begins during this call, so the core may make it in the middle of a step.
   */
  async wake(job: Job): Promise<void> {
    const entry = this.#entries.get(job);
    if (entry === undefined) return;
    await entry.running;
    this.#look(entry);
    await entry.running;
  }

  /** Like {@linkcode wake}, but ends a pause: the cause of a failure may be gone. */
  async wakeEarly(job: Job): Promise<void> {
    const entry = this.#entries.get(job);
    if (entry === undefined) return;
    await entry.running;
    entry.pausedUntil = -Infinity;
    await this.wake(job);
  }

  /** Begins no more runs, and aborts those that are under way. Resolves when they have ended. */
  async close(): Promise<void> {
    this.#stopLooking?.();
    this.#abort.abort();
    await Promise.all(this.#entries.values().map(({ running }) => running));
  }

  #look(entry: Entry): void {
    const isFree = entry.running === undefined && !this.#abort.signal.aborted;
    if (!isFree || this.#clock.now() < entry.pausedUntil) return;
    internalErrors.contain(entry.job.purpose, () => {
      if (entry.job.isDue?.() !== false) entry.running = this.#run(entry).finally(() => entry.running = undefined);
    });
  }

  /** Never rejects. */
  async #run(entry: Entry): Promise<void> {
    const { job } = entry;
    try {
      await job.run(this.#abort.signal);
      if (entry.failing?.isReported) log.info(`This server can ${job.purpose} again`);
      entry.failing = undefined;
    } catch (error) {
      // The parts of a server that stops fail in many ways.
      if (!this.#abort.signal.aborted) this.#handleFailure(entry, error);
    }
    entry.pausedUntil = this.#clock.now() + ((entry.failing === undefined ? job.pauseMs : job.retryMs) ?? 0);
  }

  #handleFailure(entry: Entry, error: unknown): void {
    const now = this.#clock.now();
    const failing = entry.failing ??= { since: now, count: 0, isReported: false };
    const text = `Cannot ${entry.job.purpose}: ${messageOf(error)}`;
    const goesOn = ++failing.count >= warnedAfter.failures && now - failing.since >= warnedAfter.ms;
    if (!goesOn || failing.isReported) return log.debug(text);
    failing.isReported = true;
    log.warn(`${text}. This server keeps trying`);
  }
}

interface JobsOptions {
  readonly clock?: Pick<Clock, "now" | "every">;
  /** How often the jobs are asked, in milliseconds; a second if absent. */
  readonly lookMs?: number | undefined;
}

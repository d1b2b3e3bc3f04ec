/**
 * The timeline of an experiment, with a current moment that moves forward and back.
 *
 * A run only moves forward. So the timeline keeps snapshots: runs that wait at earlier moments. Going back continues
 * the last snapshot before that moment. Snapshots are made while the page is idle.
 */
import type { Action } from "./action.ts";
import { actionsMax, type Experiment, timeMsMax } from "./experiment.ts";
import { Run } from "./run.ts";
import type { Happening } from "./watcher.ts";

/** How many snapshots are kept, and their smallest distance, in milliseconds. */
const snapshotsMax = 12;
const snapshotGapMsMin = 10_000;

/** By how much a new snapshot advances at a time, in milliseconds. */
const tendMs = 2_000;

/** How far a step goes if nothing happens, in milliseconds. */
const silentMsMax = 5_000;

/** An experiment at some moment. Times are in milliseconds after the start. */
export class Timeline {
  #run: Run;
  /** Sorted by time. */
  #snapshots: Run[] = [];
  /** The next snapshot, while it advances to its moment. */
  #nextSnapshot: { readonly run: Run; readonly to: number } | undefined;
  /** The latest moment reached so far. */
  #end = 0;
  /** All events until then. */
  #story: readonly Happening[];

  constructor(experiment: Experiment, at = 0) {
    this.#run = new Run(experiment);
    this.#story = this.#run.watcher.happenings;
    this.seek(at);
  }

  get experiment(): Experiment {
    return this.#run.experiment;
  }

  get run(): Run {
    return this.#run;
  }

  get now(): number {
    return this.#run.now;
  }

  get end(): number {
    return this.#end;
  }

  /** All events until the end, also those after the current moment. */
  get story(): readonly Happening[] {
    return this.#story;
  }

  /** Goes to a moment, forward or back. */
  seek(to: number): void {
    const at = Math.max(0, Math.min(timeMsMax, Math.round(to)));
    this.#resumeSnapshot(at);
    this.#run.advance(at);
    if (this.now < this.#end) return;
    this.#end = this.now;
    this.#story = this.#run.watcher.happenings;
  }

  /** Goes to the next event. */
  stepForward(): void {
    const before = this.#run.watcher.stepCount;
    const until = this.now + silentMsMax;
    while (this.#run.watcher.stepCount <= before) {
      const { nextAt } = this.#run;
      if (nextAt === undefined || nextAt > until) return this.seek(until);
      this.seek(Math.max(nextAt, this.now));
    }
  }

  /** Goes to the moment before the last event. */
  stepBack(): void {
    const { watcher, now } = this.#run;
    const times = watcher.steps.map(({ at }) => Math.ceil(this.#run.sinceBegin(at)));
    const last = times.findLast((at) => at <= now) ?? 0;
    this.seek(times.findLast((at) => at < Math.min(last, now)) ?? Math.min(last, now - 1));
  }

  /**
   * Performs an action now; returns whether it was possible. If so, discards everything after this moment.
   */
  perform(action: Action): boolean {
    const { now } = this;
    if (this.#run.isOver || this.experiment.subject.type === "seed") return false;
    const actions = this.experiment.actions.filter(({ at }) => at < now);
    if (actions.length >= actionsMax) return false;
    const experiment = { ...this.experiment, actions: [...actions, { at: now, action }] };
    const run = new Run(experiment);
    run.advance(now);
    const before = run.actionsDone;
    run.advance(now + 1);
    // `actionsDone` does not count an action that breaks a promise at once.
    if (run.actionsDone === before && run.broken === undefined) return false;
    this.#run = run;
    this.#snapshots = [];
    this.#nextSnapshot = undefined;
    this.#end = now;
    this.seek(now + 1);
    return true;
  }

  /** Works on the next snapshot for a moment; returns whether there is more to do. */
  tend(): boolean {
    if (this.#nextSnapshot === undefined) {
      const apart = Math.max(snapshotGapMsMin, this.#end / snapshotsMax);
      const times = Array.from({ length: Math.floor(this.#end / apart) }, (_, at) => (at + 1) * apart);
      const to = times.find((time) => !this.#snapshots.some(({ now }) => now <= time && now > time - apart));
      if (to === undefined) return false;
      this.#nextSnapshot = { run: new Run(this.experiment), to: Math.floor(to) };
    }
    const { run, to } = this.#nextSnapshot;
    run.advance(Math.min(to, run.now + tendMs));
    if (run.now < to && !run.isOver) return true;
    this.#nextSnapshot = undefined;
    this.#keep(run);
    return !run.isOver;
  }

  /**
   * Chooses the run to continue from: the current one, or the last snapshot before a moment if that is closer. Without
   * a snapshot, starts a new run. Keeps the replaced run as a snapshot.
   */
  #resumeSnapshot(to: number): void {
    const index = this.#snapshots.findLastIndex(({ now }) => now <= to);
    const nearest = this.#snapshots[index];
    if (this.now <= to && (nearest === undefined || nearest.now <= this.now)) return;
    if (nearest !== undefined) this.#snapshots.splice(index, 1);
    this.#keep(this.#run);
    this.#run = nearest ?? new Run(this.experiment);
  }

  /** Keeps a run as a snapshot. If there are too many, drops the one closest to its predecessor. */
  #keep(run: Run): void {
    this.#snapshots = [...this.#snapshots, run].sort((a, b) => a.now - b.now);
    if (this.#snapshots.length <= 2 * snapshotsMax) return;
    const gaps = this.#snapshots.map(({ now }, index) => now - (this.#snapshots[index - 1]?.now ?? 0));
    this.#snapshots.splice(gaps.indexOf(Math.min(...gaps)), 1);
  }
}

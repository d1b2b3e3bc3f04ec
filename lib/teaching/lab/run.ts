/**
 * A run of an experiment. It only moves forward. To go back, start another run and advance it to that moment: the
 * result is the same.
 */
import { isLive, type Member } from "../../ring/membership/member.ts";
import { Node, type NodeOptions } from "../../ring/node.ts";
import { type Stamp, stampMillis } from "../../ring/stamp.ts";
import { ignoring } from "../../runtime/errors.ts";
import { epochMs, type Server } from "../../simulator/server.ts";
import type { Core } from "../../simulator/process.ts";
import { SimulationFailure } from "../../simulator/failure.ts";
import type { NetworkQuality, Travel } from "../../simulator/network/network.ts";
import { begin, finish, prepare } from "../../simulator/simulation.ts";
import { Trace } from "../../simulator/trace.ts";
import { World } from "../../simulator/world.ts";
import { findBug } from "./bugs.ts";
import { perform } from "./action.ts";
import { actionsMax, type Experiment, type Moment, type TimedAction, timeMsMax } from "./experiment.ts";
import { Watcher } from "./watcher.ts";

/**
 * How long messages take, in milliseconds: long enough to be seen when time goes slowly, and short enough for every
 * promise about time to hold (`lib/simulator/checks/deadline.ts`).
 */
const quality: NetworkQuality = {
  delayMsMin: 45,
  delayMsMax: 60,
  slowChance: 0,
  lossChance: 0,
  breakChance: 0,
  repeatChance: 0,
  resends: 4,
  tellsIdleBreaks: true,
};

/** The longest time of a disk sync, in milliseconds: long enough to see which servers wait for it. */
const syncMsMax = 200;

/** How long a ring may take to form, and how long it then runs undisturbed, in milliseconds. */
const formMsMax = 60_000;
const calmMs = 6_000;

/** A broken promise, in the words of the check that found it. */
export interface Broken {
  /** The name of the check. */
  readonly check: string;
  readonly message: string;
  /** Milliseconds after the start. */
  readonly at: number;
}

/** One run. All times are in virtual milliseconds after its begin. */
export class Run {
  readonly world: World;
  readonly experiment: Experiment;
  /** All actions of the user, also those after this moment. */
  readonly actions: readonly TimedAction[];
  /** How many actions had an effect. */
  actionsDone = 0;
  /** Messages that have not arrived, and some that have. */
  travels: Travel[] = [];
  broken: Broken | undefined;
  readonly watcher: Watcher;
  readonly #beganAt: number;
  /** The end of a seed of the simulator; infinite for a ring of the user. */
  readonly #endsAt: number;

  constructor(experiment: Experiment) {
    const { subject, seed, bug, actions } = experiment;
    this.experiment = experiment;
    this.actions = actions;
    const planted = findBug(bug);
    const createCore = (options: NodeOptions): Core =>
      this.watcher.watch(planted?.createCore(options, () => this.world) ?? new Node(options), options.id);
    const onTravel = (travel: Travel) => this.travels.push(travel);
    this.watcher = new Watcher(() => this.world, { tellsReads: subject.type === "ring" });
    if (subject.type === "seed") {
      const { kind, faults } = subject;
      const stage = prepare(seed, { kind, createCore, onTravel, ...(faults && { faults }) });
      this.world = stage.world;
      this.#beganAt = 0;
      this.#endsAt = this.#try(() => begin(stage)) ?? 0;
    } else {
      this.world = new World({
        seed: `${seed}`,
        trace: new Trace(),
        quality,
        createCore,
        onTravel,
        syncMsMax,
        skewMsMax: 0,
        minCopies: subject.minCopies,
        items: [],
      });
      this.#beganAt = this.#try(() => form(this.world, subject.servers)) ?? this.world.now;
      this.#endsAt = Infinity;
      this.watcher.forget();
      this.travels = [];
    }
    actions.forEach((timed, index) => this.#plan(timed, (index + 1) / (actionsMax + 1)));
  }

  get now(): number {
    // Rounds up: actions happen between two whole milliseconds, and one of them may break a promise there.
    return Math.ceil(this.world.now - this.#beganAt);
  }

  /** This moment, without the actions after it. */
  get moment(): Moment {
    const actions = this.actions.filter(({ at }) => at < this.now);
    return { experiment: { ...this.experiment, actions }, at: this.now };
  }

  /** The next timer of a server, in milliseconds after the start. */
  wakeOf({ disk }: Server): number | undefined {
    const at = this.watcher.wakes.get(disk.id);
    return at === undefined ? undefined : this.sinceBegin(at);
  }

  /** Converts a time of the world to milliseconds after the start. */
  sinceBegin(worldTime: number): number {
    return worldTime - this.#beganAt;
  }

  /** When the next event happens; `undefined` if there is none. */
  get nextAt(): number | undefined {
    const { nextAt } = this.world;
    return nextAt === undefined || this.isOver ? undefined : Math.ceil(this.sinceBegin(nextAt));
  }

  /** Whether it has ended: a promise is broken, a seed is finished, or the time is up. */
  get isOver(): boolean {
    return this.broken !== undefined || this.world.now >= this.#endsAt || this.now >= timeMsMax;
  }

  /** Advances to a whole millisecond, or to the end of the run. */
  advance(to: number): void {
    if (this.isOver) return;
    const { world } = this;
    const until = Math.min(this.#beganAt + to, this.#endsAt);
    this.#try(() => world.runUntil(until));
    if (this.broken === undefined && until === this.#endsAt) this.#try(() => finish(world));
    this.travels = this.travels.filter(({ arrivesAt }) => arrivesAt > world.now);
  }

  /**
   * Schedules an action between two whole milliseconds: at a whole one its order among the other events would be
   * undefined. Each action has its own fraction, which its consequences inherit.
   */
  #plan({ at, action }: TimedAction, fraction: number): void {
    const { world } = this;
    world.schedule(this.#beganAt + at + fraction - world.now, () => {
      const slot = this.watcher.hold();
      const text = perform(world, action);
      if (text === undefined) return;
      this.actionsDone++;
      const isWrite = action.type === "put" || action.type === "delete";
      const kind = isWrite ? "write" : action.type === "get" ? "read" : "action";
      // Inserts the action before its immediate consequences, which were noted first.
      const writer = isWrite ? { writer: action.server } : {};
      this.watcher.note({ text, tone: "plain", kind, ...writer }, slot);
    });
  }

  /** Calls `run`. If a check of the simulator fails, notes the broken promise and returns `undefined`. */
  #try<Result>(run: () => Result): Result | undefined {
    try {
      return run();
    } catch (error) {
      if (!(error instanceof SimulationFailure)) throw error;
      const { check } = error;
      const message = error.message.replace(
        /[0-9a-f]{12}-[0-9a-f]{4}-[0-9a-f]{32}/g,
        (stamp) => this.describeStamp(stamp),
      );
      this.broken = { check, message, at: this.now };
      this.watcher.note({ text: `${message}.`, tone: "bad", kind: "action" });
      return undefined;
    }
  }

  /** Describes when a write was made, by the clock of its server, and at which server. */
  describeStamp(stamp: Stamp): string {
    return `${(this.writtenAt(stamp) / 1000).toFixed(2)} s, by ${this.writerOf(stamp)}`;
  }

  /** When a write was made, by the clock of its server, in milliseconds after the start. */
  writtenAt(stamp: Stamp): number {
    return this.sinceBegin(stampMillis(stamp) - epochMs);
  }

  /** The name of the server that has made a write. */
  writerOf(stamp: Stamp): string {
    return this.world.trace.nameOf(stamp.slice(18));
  }

  /** The list of a server, beginning with itself; empty if it has none, or if its core has failed. */
  listOf({ isUp, process }: Server): readonly Member[] {
    if (!isUp || process === undefined) return [];
    return ignoring([SimulationFailure], () => process.members) ?? [];
  }

  /** The next server on the circle; `undefined` if a server is alone or does not run. */
  successorOf(server: Server): Server | undefined {
    const [, next] = this.listOf(server).filter(isLive);
    return this.world.servers.find(({ disk }) => disk.id === next?.id);
  }
}

/** Starts servers one after the other; returns when all have been in the ring for a while. */
function form(world: World, count: number): number {
  world.addServer().start();
  for (let index = 1; index < count; index++) {
    untilAllAlive(world);
    const previous = world.servers.at(-1)?.address;
    world.addServer().start(previous === undefined ? {} : { previous });
  }
  untilAllAlive(world);
  world.runUntil(world.now + calmMs);
  return world.now;
}

function untilAllAlive(world: World): void {
  const isDone = () =>
    world.servers.every(({ process }) => process?.isAlive && process.members.length === world.servers.length);
  while (!isDone() && world.now < formMsMax) world.runUntil(world.now + 100);
}

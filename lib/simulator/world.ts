/** The simulated world of one seed: virtual time, servers, clients, and the network between them. */
import { sendQueueBytesMax } from "../protocol/wire/frame.ts";
import type { NodeOptions } from "../ring/node.ts";
import { Checks } from "./checks/checks.ts";
import type { Client } from "./client.ts";
import type { Disk } from "./disk.ts";
import { EventQueue } from "./event_queue.ts";
import { fail } from "./failure.ts";
import { Network, type NetworkQuality, type Travel } from "./network/network.ts";
import type { Upload } from "./network/transfer.ts";
import type { Core } from "./process.ts";
import { Random } from "./random.ts";
import { Server } from "./server.ts";
import { Statistics } from "./statistics.ts";
import type { Trace } from "./trace.ts";

/**
 * How many messages of one server may be on their way: as many as fit into the queue of one connection, at 1 KiB each.
 * The number is highest if the server gets no answers: then every attempt of every open circle is on its way.
 */
const inFlightMax = sendQueueBytesMax / 1024;

export interface WorldOptions {
  readonly seed: string;
  readonly trace: Trace;
  readonly quality: NetworkQuality;
  /** How far a wall clock may be wrong at the beginning, in milliseconds, either way. */
  readonly skewMsMax: number;
  /** The longest sync of a disk, in milliseconds. */
  readonly syncMsMax: number;
  /** How many servers must have a write before it is acknowledged. */
  readonly minCopies: number;
  /** The files that clients put, get and delete. */
  readonly items: readonly string[];
  readonly createCore: (options: NodeOptions) => Core;
  /** Whether most servers are hidden behind routers. */
  readonly hasHomes?: boolean;
  /** Called for each message that is sent. */
  readonly onTravel?: ((travel: Travel) => void) | undefined;
}

/** Everything that is simulated. */
export class World {
  readonly random: Random;
  readonly trace: Trace;
  readonly statistics = new Statistics();
  readonly network: Network;
  readonly checks: Checks;
  readonly quality: NetworkQuality;
  readonly skewMsMax: number;
  readonly syncMsMax: number;
  readonly minCopies: number;
  readonly items: readonly string[];
  readonly createCore: (options: NodeOptions) => Core;
  readonly hasHomes: boolean;
  /** The paths of the first files; none if the ring has no site. */
  firstPaths: readonly string[] = [];
  /** Those of them that were published from the start. */
  sitePaths: readonly string[] = [];
  /** The names of the private files that `checks/named_lacks.ts` watches. */
  privateNames: readonly string[] = [];
  /** Present if a fetch may wait, as behind other bodies on a thin line: for how many milliseconds. */
  fetchDelayMs: (() => number) | undefined;
  readonly servers: Server[] = [];
  /** Disks that were lost, each with the identity of its server. */
  readonly retired: Disk[] = [];
  readonly clients: Client[] = [];
  /** Large bodies that are sent ahead over links, by their hashes. */
  readonly uploads = new Map<string, Upload>();
  readonly #queue = new EventQueue();
  /** When the only fault began, a link that is broken in one direction; absent if there are others, or none. */
  detourSince: number | undefined;
  #now = 0;
  #disturbances = 0;
  #disturbedAt = 0;
  #previouslyDisturbedAt = 0;
  #hasBroken = false;
  #hasStalled = false;
  #isMistimed = false;
  #events = 0;

  constructor(options: WorldOptions) {
    const { seed, trace, quality, skewMsMax, syncMsMax, minCopies, items, createCore, onTravel } = options;
    this.random = new Random(seed);
    this.trace = trace;
    this.quality = quality;
    this.skewMsMax = skewMsMax;
    this.syncMsMax = syncMsMax;
    this.minCopies = minCopies;
    this.items = items;
    this.createCore = createCore;
    this.hasHomes = options.hasHomes ?? false;
    this.checks = new Checks(this);
    this.network = new Network(() => this.#now, {
      quality,
      random: this.random.fork("network"),
      schedule: (delayMs, run) => this.schedule(delayMs, run),
      onBreak: () => {
        this.#hasBroken = true;
        this.statistics.countFault("connection break");
        this.statistics.countSituation("a connection breaks");
      },
      ...(onTravel && { onTravel }),
      onSent: (bytes) => this.checks.links.handleSent(bytes),
      onFlight: ({ address }, messages) => {
        if (messages > inFlightMax) {
          fail("bounded", `${inFlightMax} messages from ${address} are on their way at the same time`);
        }
      },
    });
  }

  /** Virtual time, in milliseconds from the beginning. */
  get now(): number {
    return this.#now;
  }

  /** The disks of all servers, and those that were lost. */
  get allDisks(): readonly Disk[] {
    return [...this.servers.map(({ disk }) => disk), ...this.retired];
  }

  /** The time of the next event; `undefined` if there is none. */
  get nextAt(): number | undefined {
    return this.#queue.nextAt;
  }

  /** How many events have happened. */
  get events(): number {
    return this.#events;
  }

  /** How often a server was started or stopped, or a fault began or ended. */
  get disturbances(): number {
    return this.#disturbances;
  }

  /** The time of the last disturbance before the current moment. */
  get previouslyDisturbedAt(): number {
    return this.#disturbedAt < this.#now ? this.#disturbedAt : this.#previouslyDisturbedAt;
  }

  /** Whether there was never a fault, a broken connection, or a lost message. */
  get isCalm(): boolean {
    return !this.#hasBroken && this.network.wasReliable;
  }

  /** The servers that have a process, perhaps a paused one. */
  get upServers(): readonly Server[] {
    return this.servers.filter(({ isUp }) => isUp);
  }

  get runningServers(): readonly Server[] {
    return this.servers.filter(({ running }) => running !== undefined);
  }

  /** The running servers that are `alive`. */
  get established(): readonly Server[] {
    return this.servers.filter(({ process }) => process?.isAlive);
  }

  /** Ends all faults. */
  mend(): void {
    this.disturb();
    this.network.mend();
    for (const { disk, process, wall } of this.servers) {
      wall.mend(this.#now);
      disk.isFull = false;
      disk.failsNextSync = false;
      process?.resume();
      process?.slowDown();
    }
  }

  /** Whether no server, link or disk was ever interrupted. */
  get isBrisk(): boolean {
    return !this.#hasStalled && this.network.wasReliable;
  }

  /**
   * Whether a body was damaged on the last running server that had it. The others ask for it for ever, and do not
   * become `alive`.
   */
  get isBodyLost(): boolean {
    const disks = this.runningServers.map(({ disk }) => disk);
    if (!disks.some(({ wasDamaged }) => wasDamaged)) return false;
    return disks.some(({ records }) =>
      records.some(({ deleted, sha256 }) => !deleted && !disks.some((disk) => disk.hasBody(sha256)))
    );
  }

  /** Whether a clock was ever changed. */
  get isMistimed(): boolean {
    return this.#isMistimed;
  }

  /**
   * Notes that a server was started or stopped, or that a fault began or ended. `harms`: a fault stops a process, or
   * loses data. `stalls`: it interrupts a server, a link or a disk. `slows`: it only takes CPU time away from
   * processes. `mistimes`: it changes a clock.
   */
  disturb({ harms = false, stalls = false, slows = false, mistimes = false } = {}): void {
    // A server that dies is only silent if it or the other side is hidden.
    if (stalls || slows || (harms && this.hasHomes)) this.#hasStalled = true;
    if (mistimes) this.#isMistimed = true;
    this.#previouslyDisturbedAt = this.previouslyDisturbedAt;
    this.#disturbedAt = this.#now;
    this.#disturbances++;
    this.detourSince = undefined;
    if (harms || stalls || mistimes) this.#hasBroken = true;
  }

  /** Adds a server without starting it. */
  addServer(): Server {
    const server = new Server(this, this.servers.length);
    this.servers.push(server);
    return server;
  }

  /** Schedules an event after a delay in milliseconds. */
  schedule(delayMs: number, run: () => void): void {
    this.#queue.push(this.#now + delayMs, run);
  }

  /** Runs all events up to a virtual time. */
  runUntil(time: number): void {
    while ((this.#queue.nextAt ?? Infinity) <= time) {
      const event = this.#queue.pop();
      if (event === undefined) break;
      this.#now = event.at;
      this.#events++;
      event.run();
    }
    this.#now = time;
  }
}

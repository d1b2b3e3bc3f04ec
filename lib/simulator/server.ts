/**
 * A simulated server: a machine with a disk, clocks and an address, the process that runs on it, and how it
 * joins the ring.
 */
import { type Address, hideAddress, isHidden } from "../ring/address.ts";
import type { Now } from "../ring/step.ts";
import { Disk } from "./disk.ts";
import { Router } from "./network/routers.ts";
import { Process } from "./process.ts";
import type { Random } from "./random.ts";
import type { Scenario } from "./scenario.ts";
import type { World } from "./world.ts";

/** How a process is started. */
export interface StartOptions {
  readonly previous?: Address;
  /** The new address of the server; absent if it stays the same. */
  readonly address?: Address;
}

/** How many ports each server has, one for each start. */
const livesMax = 1_000;

/** The largest base of a monotonic clock. */
const monotonicBaseMax = 1_000_000;

/** In a world with homes: how often a server is hidden, and how often it then shares a home with an earlier one. */
const hiddenChance = 0.75;
const sharedHomeChance = 0.2;

/** One machine of the ring. */
export class Server {
  readonly wall: WallClock;
  /** Present if the server is hidden. */
  readonly router: Router | undefined;
  disk: Disk;
  address: Address;
  process: Process | undefined;
  /** Whether its links were cut for a while. */
  wasCutOff = false;
  readonly #world: World;
  readonly #random: Random;
  /** Each server has its own ports, as several of them may be on one host. */
  readonly #firstPort: number;
  #lives = 0;
  #disks = 0;

  /** `index` is from 0; the first server is named A. */
  constructor(world: World, index: number, readonly name = String.fromCharCode(65 + index)) {
    this.#world = world;
    this.#random = world.random.fork(`server ${name}`);
    this.wall = new WallClock(this.#random.between(-world.skewMsMax, world.skewMsMax));
    this.disk = this.#newDisk();
    this.router = world.hasHomes && index > 0 ? this.#drawRouter() : undefined;
    this.address = `10.0.0.${index + 1}:4043`;
    this.address = this.#ownAddress(this.address);
    this.#firstPort = 5000 + index * livesMax;
  }

  #drawRouter(): Router | undefined {
    const random = this.#random.fork("home");
    if (!random.chance(hiddenChance)) return undefined;
    const routers = this.#world.servers.flatMap(({ router }) => router ?? []);
    return (random.chance(sharedHomeChance) ? random.pick(routers) : undefined) ?? new Router();
  }

  /** The address that this server has if it is started at `wanted`. All homes have the same private address. */
  #ownAddress(wanted: Address): Address {
    if (this.router === undefined) return isHidden(wanted) ? this.address : wanted;
    return hideAddress(`192.168.1.10${wanted.slice(wanted.lastIndexOf(":"))}`, this.disk.id);
  }

  /** Replaces the disk by an empty one, with a new identity; only while no process runs. */
  wipe(): void {
    this.#world.retired.push(this.disk);
    this.disk = this.#newDisk();
  }

  #newDisk(): Disk {
    const disk = new Disk(this.#random.hex(32));
    this.#world.trace.name(disk.id, this.name + "'".repeat(this.#disks++));
    return disk;
  }

  /** The process, if it is neither ended nor paused. */
  get running(): Process | undefined {
    return this.process?.state === "running" ? this.process : undefined;
  }

  /** Whether there is a process, perhaps a paused one. */
  get isUp(): boolean {
    return this.process !== undefined && this.process.state !== "ended";
  }

  /** How often a process was started. */
  get lives(): number {
    return this.#lives;
  }

  /** Starts a process with the data on the disk, unless there is one already. */
  start({ previous, address = this.address }: StartOptions = {}): void {
    const world = this.#world;
    if (this.isUp) return;
    this.#lives++;
    const own = this.#ownAddress(address);
    this.address = this.#ownAddress(world.network.isListening(own) ? this.freeAddress() : own);
    const random = this.#random.fork(`life ${this.#lives}`);
    const clock = new Clock(random.integer(monotonicBaseMax), this.wall);
    world.trace.line(world.now, this.name, `starts at ${this.address}, after ${previous ?? "none"}`);
    world.disturb();
    this.process = new Process({ world, server: this, clock, random, ...(previous !== undefined && { previous }) });
    this.process.start();
  }

  /** An address that no server has ever had. */
  freeAddress(): Address {
    return this.address.replace(/:\d+$/, `:${this.#firstPort + this.#lives}`);
  }
}

/** The wall clock at the virtual time 0, in milliseconds since 1970; any date would do. */
export const epochMs = 1_767_225_600_000;

/** The wall clock of a machine. It may be wrong, be set, and run too fast or too slow. */
export class WallClock {
  readonly #initialSkew: number;
  /** How far it is ahead, in milliseconds, at `#since`. */
  #skew: number;
  #since = 0;
  /** How much faster it runs: 0.01 is 10 ms a second. */
  #drift = 0;

  /** `skew` is how far it is ahead at the beginning, in milliseconds. */
  constructor(skew: number) {
    this.#initialSkew = skew;
    this.#skew = skew;
  }

  /** Its time in whole milliseconds since 1970, at a virtual time. */
  at(worldTime: number): number {
    return epochMs + Math.round(worldTime + this.#skewAt(worldTime));
  }

  /** How far it is from where it would be without any fault, in milliseconds. */
  error(worldTime: number): number {
    return this.#skewAt(worldTime) - this.#initialSkew;
  }

  /** When the clock became right again; absent while a fault changes it. */
  get rightSince(): number | undefined {
    return this.#drift === 0 && this.#skew === this.#initialSkew ? this.#since : undefined;
  }

  /** Sets it forward by so many milliseconds, or back if `ms` is negative. */
  step(worldTime: number, ms: number): void {
    this.#skew = this.#skewAt(worldTime) + ms;
    this.#since = worldTime;
  }

  /** Makes it faster by a factor of 1 + `drift`, or slower if that is negative. */
  run(worldTime: number, drift: number): void {
    this.step(worldTime, 0);
    this.#drift = drift;
  }

  /** Sets it to the time that it would show without any fault. */
  mend(worldTime: number): void {
    this.#skew = this.#initialSkew;
    this.#since = worldTime;
    this.#drift = 0;
  }

  #skewAt(worldTime: number): number {
    return this.#skew + (worldTime - this.#since) * this.#drift;
  }
}

/** The clocks of a process: a monotonic clock with its own base, and the machine's wall clock. */
export class Clock {
  #base: number;

  /** `base` is what the monotonic clock shows at the virtual time 0. */
  constructor(base: number, readonly wall: WallClock) {
    this.#base = base;
  }

  /** The time of a step at a virtual time. */
  now(worldTime: number): Now {
    return { monotonic: this.#base + worldTime, wall: this.wall.at(worldTime) };
  }

  /**
   * Stops the monotonic clock for so many milliseconds, because the machine was suspended; the wall clock runs
   * on.
   */
  standStill(ms: number): void {
    this.#base -= ms;
  }

  /** The virtual time at which the monotonic clock shows `monotonic`. */
  worldTime(monotonic: number): number {
    return monotonic - this.#base;
  }
}

/** How soon a server is started again that found no other one, in milliseconds. */
const retryMs = 1_000;
/** How often the next server of a sequence checks whether the earlier ones have joined, in milliseconds. */
const pollMs = 100;

/** A server that has not joined yet. */
export interface Newcomer {
  readonly server: Server;
  /** The servers of which it joins one when it starts for the first time. */
  readonly before: readonly Server[];
  readonly random: Random;
  /** When it gives up, in virtual milliseconds. */
  readonly until: number;
}

/** Adds the servers of a scenario, and starts each of them after an earlier one. */
export function form(world: World, { servers, forming, until }: Scenario): void {
  const random = world.random.fork("forming");
  for (let index = 0; index < servers; index++) {
    const server = world.addServer();
    if (index === 0) {
      server.start();
      continue;
    }
    const before = world.servers.slice(0, index);
    const start = () => join(world, { server, before, random, until });
    if (forming === "at once") world.schedule(random.integer(200), start);
    else if (forming === "scattered") world.schedule(random.integer(until / 2), start);
    else startInTurn(world, { servers: before, start, until });
  }
}

/** Starts a server when all earlier ones have joined. */
function startInTurn(world: World, turn: { servers: readonly Server[]; start: () => void; until: number }): void {
  const isTurn = turn.servers.every(({ process }) => process?.isAlive === true);
  if (isTurn) return turn.start();
  if (world.now < turn.until) world.schedule(pollMs, () => startInTurn(world, turn));
}

/** Starts a server that joins one of the given ones. Starts it again if it stops because that server did not answer. */
export function join(world: World, newcomer: Newcomer): void {
  const { server, before, random, until } = newcomer;
  const candidates = server.lives === 0 ? before : world.established;
  // An invitation names a server that is not hidden.
  const hosts = candidates.filter((each) => each !== server && each.router === undefined);
  const previous = random.pick(hosts)?.address;
  if (world.now >= until) return;
  if (previous === undefined) return world.schedule(retryMs, () => join(world, newcomer));
  server.start({ previous });
  const { process } = server;
  const retry = () => {
    if (server.process !== process) return;
    if (process?.endedAs === "noPrevious") join(world, newcomer);
    else if (process?.state === "running" && !process.isAlive) world.schedule(retryMs, retry);
  };
  world.schedule(retryMs, retry);
}

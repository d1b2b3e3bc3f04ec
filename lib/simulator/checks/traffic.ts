/**
 * Checks of the messages between servers.
 *
 * `circles`: a circle takes few messages, and returns only after every member was tried that may be reachable.
 *
 * If servers are far apart, and nothing was ever harmed: `bytes`, servers send little more than necessary,
 * and `suspicion`, no server declares another one dead by mistake. Slow and busy links are no fault. But if a packet is
 * lost several times, a server may be suspect for a moment.
 */
import { isLive, type Member } from "../../ring/membership/member.ts";
import type { Circle, Forward, Update } from "../../ring/message.ts";
import { fail } from "../failure.ts";
import type { Process } from "../process.ts";
import type { Server } from "../server.ts";
import type { World } from "../world.ts";
import { nameOf } from "./coverage.ts";
import { isGood } from "./deadline.ts";

/** How often one attempt of a circle may be sent from one server to another. */
const sendsPerPairMax = 4;
/** How often all others together may send it to one server, while there was no fault: on its way round, and back. */
const calmSendsPerMemberMax = 3;

interface CircleCount {
  sends: number;
  attempt: number;
}

/** Checks the circles of a world. */
export class Circulation {
  readonly #world: World;
  readonly #counts = new Map<string, CircleCount>();
  /** The number of the last hop of each process. */
  readonly #lastHops = new Map<Process, number>();

  constructor(world: World) {
    this.#world = world;
  }

  /** Checks a circle that a server passes on, for the first time or again. */
  handleHop(server: Server, message: Update | Forward): void {
    this.#count(message.circle);
    const { process } = server;
    if (process === undefined || message.hop <= (this.#lastHops.get(process) ?? 0)) return;
    this.#lastHops.set(process, message.hop);
    this.#assertAllTried(server, message);
  }

  #count(circle: Circle): void {
    const { creator, sequence, attempt } = circle;
    const key = nameOf(circle);
    const count = this.#counts.get(key) ?? { sends: 0, attempt };
    if (attempt > count.attempt) this.#world.statistics.countSituation("a circle is sent again");
    count.sends++;
    count.attempt = Math.max(count.attempt, attempt);
    this.#counts.set(key, count);
    const most = (count.attempt + 1) * this.#sendsMax();
    if (count.sends > most) {
      fail("circles", `Circle ${this.#world.trace.nameOf(creator)}/${sequence} took more than ${most} messages`);
    }
  }

  /** How many messages one attempt of a circle may take; a hop that times out sends it two ways. */
  #sendsMax(): number {
    const { servers, quality, isCalm, isBrisk } = this.#world;
    const isSteady = isCalm && isBrisk && isGood(quality);
    return servers.length * (isSteady ? calmSendsPerMemberMax : servers.length * sendsPerPairMax);
  }

  /**
   * Checks that a server which returns a circle has tried all members that only one other server has skipped: perhaps
   * only the link between those two is broken.
   */
  #assertAllTried({ name, disk, process }: Server, { to, circle }: Update | Forward): void {
    const { creator, visited } = circle;
    const skips = visited.filter(({ deed }) => deed === "skipped");
    // Ignores a server that only relays a circle to its creator, because another server could not reach the creator.
    const isErrand = skips.some(({ id }) => id === creator);
    if (to !== creator || isErrand) return;
    const untried = process?.members.filter(isLive).find(({ id }) => {
      const [first, ...more] = skips.filter((skip) => skip.id === id);
      return id !== disk.id && first !== undefined && more.length === 0 && first.by !== disk.id;
    });
    if (untried !== undefined) {
      const other = this.#world.trace.nameOf(untried.id);
      fail("circles", `${name} returns a circle, but has not tried ${other}, which only one other server has skipped`);
    }
  }
}

/** How many times as much as necessary may be sent. */
const excessMax = 1.25;
/** The bytes that the messages about one request may take for each server. */
const requestBytes = 4_000;
/** The bytes that the other messages of a server may take in a millisecond. */
const idleBytesPerMs = 2;
/** The bytes that a join may take, without the files. */
const joinBytes = 100_000;

/** Checks the links of a world. */
export class LinkChecks {
  readonly #world: World;
  #requests = 0;
  /** The bytes of all bodies: sent once to each server, and twice to one that is joining. */
  #bodies = 0;
  #sent = 0;

  constructor(world: World) {
    this.#world = world;
  }

  /** Handles a client's request; a PUT has so many bytes. */
  handleRequest(bytes: number): void {
    const { servers, established } = this.#world;
    this.#requests++;
    // A joining server gets the write, and perhaps again when it catches up.
    this.#bodies += bytes * (servers.length - 1 + servers.length - established.length);
  }

  /** Checks that a saved list does not mark servers as dead that were running all the time. */
  handleSave({ name }: Server, members: readonly Member[]): void {
    const { isCalm, quality, servers, trace } = this.#world;
    if (!isCalm || !quality.hasLinks) return;
    const suspected = members.find(({ id, status }) =>
      status === "dead" && servers.some(({ disk, running, lives }) => disk.id === id && running && lives === 1)
    );
    if (suspected !== undefined) {
      fail("suspicion", `${name} lists ${trace.nameOf(suspected.id)} as ${suspected.status}`);
    }
  }

  /** Checks the number of bytes that have been sent. */
  handleSent(bytes: number): void {
    this.#sent += bytes;
    const { isCalm, now, servers } = this.#world;
    if (!isCalm) return;
    const messages = this.#requests * requestBytes + now * idleBytesPerMs + joinBytes;
    const needed = this.#bodies + messages * servers.length;
    if (this.#sent > needed * excessMax) {
      fail("bytes", `Servers have sent ${this.#sent} bytes, but only ${Math.round(needed)} were necessary`);
    }
  }
}

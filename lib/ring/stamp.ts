/**
 * Stamps: a hybrid logical clock that orders all writes of all servers.
 *
 * A stamp consists of the wall clock's milliseconds, a counter for writes within the same millisecond, and the server's
 * id. Each has a fixed width, so that text order is time order; and no two servers make the same stamp. A new stamp is
 * above all that its server has made or seen, whatever the wall clock does.
 *
 * A server sends a write before it has stored it. So it first saves a ceiling: a stamp above all that it has made, and
 * above those that it has seen but could not store. After a crash its stamps begin above the ceiling. Stamps are also
 * the dates of versions, so a server that starts waits until its clock has passed the ceiling (`startDelayMs`).
 *
 * Source: Kulkarni et al., "Logical Physical Clocks", 2014.
 */
import type { MemberId } from "./membership/member.ts";

/** 12 hexadecimal digits of milliseconds since 1970, 4 of a counter, 32 of a server id, with `-`. */
export type Stamp = string;

/** A stamp below all others. */
export const stampZero: Stamp = `000000000000-0000-${"0".repeat(32)}`;

/** A text above all stamps. */
export const stampLast: Stamp = "f".repeat(48);

const counterMax = 0xffff;

/** The number of characters before the server's id: the time, a dash, and the counter. */
const timeDigits = 17;

/** How far a new ceiling is above the stamp, in milliseconds: it is saved once in this time. */
export const ceilingMs = 1000;

/**
 * How far the ceiling is ahead of the wall clock at most, unless a stamp is further ahead, in milliseconds. A stored
 * one may always be so far ahead.
 */
export const ceilingAheadMsMax = 10_000;

/** Whether `text` has the form of a stamp. */
export function isStamp(text: string): boolean {
  return /^[0-9a-f]{12}-[0-9a-f]{4}-[0-9a-f]{32}$/.test(text);
}

/** The time in a stamp: the wall clock of the server that made it, in milliseconds since 1970. */
export function stampMillis(stamp: Stamp): number {
  return parseInt(stamp.slice(0, 12), 16);
}

/** The lowest stamp with this time, in milliseconds since 1970. */
export function stampAt(millis: number): Stamp {
  return millis.toString(16).padStart(12, "0") + stampZero.slice(12);
}

/** The server that made this stamp. */
export function stampOwner(stamp: Stamp): MemberId {
  return stamp.slice(timeDigits + 1);
}

/**
 * How long a server waits before it starts, so that its first stamps are not dated ahead, in milliseconds. `highest` is
 * the highest stamp that it has stored, or the ceiling. If that is further ahead than `ceilingMs`, a clock is wrong,
 * and the server does not wait for the rest.
 */
export function startDelayMs(highest: Stamp, wall: number): number {
  return Math.max(0, Math.min(stampMillis(highest) - wall, ceilingMs));
}

/** Makes one server's stamps. */
export class StampClock {
  #millis: number;
  #counter: number;
  #ceiling: Stamp;

  /** Starts above `highest`, the highest stamp that the server has stored, or the ceiling. */
  constructor(private readonly id: MemberId, highest: Stamp) {
    this.#millis = stampMillis(highest);
    this.#counter = parseInt(highest.slice(13, 17), 16);
    this.#ceiling = highest;
  }

  /** A stamp above all that were made here: it must be saved before one of them is sent. */
  get ceiling(): Stamp {
    return this.#ceiling;
  }

  /** The greatest time and counter that this server has made or observed, with its own id. */
  get latest(): Stamp {
    return this.#format(this.#millis);
  }

  /** Whether all stamps made from now on are above this one. */
  isAbove(stamp: Stamp): boolean {
    return stamp.slice(0, timeDigits) <= this.latest.slice(0, timeDigits);
  }

  /** A stamp above all that were made or observed; `wall` is milliseconds since 1970. */
  next(wall: number): Stamp {
    if (wall > this.#millis) {
      this.#millis = wall;
      this.#counter = 0;
    } else if (this.#counter < counterMax) {
      this.#counter++;
    } else {
      this.#millis++;
      this.#counter = 0;
    }
    const stamp = this.#format(this.#millis);
    this.#raiseCeiling(stamp, wall);
    return stamp;
  }

  /** Makes sure that all stamps made from now on are above this one, also after a restart. */
  forgo(stamp: Stamp, wall: number): void {
    this.observe(stamp);
    this.#raiseCeiling(stamp, wall);
  }

  /** Notes a stamp of another server: the next one made here will be above it. */
  observe(stamp: Stamp): void {
    const millis = stampMillis(stamp);
    const counter = parseInt(stamp.slice(13, 17), 16);
    if (millis < this.#millis || (millis === this.#millis && counter <= this.#counter)) return;
    this.#millis = millis;
    this.#counter = counter;
  }

  /**
   * Sets the ceiling above the stamp, which may follow a faster clock of another server. The limit relative to the wall
   * clock keeps many restarts from pushing the stamps further and further ahead.
   */
  #raiseCeiling(stamp: Stamp, wall: number): void {
    if (stamp < this.#ceiling) return;
    const millis = stampMillis(stamp);
    const wanted = Math.min(Math.max(millis, wall) + ceilingMs, wall + ceilingAheadMsMax);
    this.#ceiling = this.#format(Math.max(millis + 1, wanted));
  }

  #format(millis: number): Stamp {
    const time = millis.toString(16).padStart(12, "0");
    const counter = this.#counter.toString(16).padStart(4, "0");
    return `${time}-${counter}-${this.id}`;
  }
}

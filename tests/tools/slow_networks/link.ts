/**
 * A simulated link between two machines that are far apart: a queue and a limited rate, then a varying delay, and loss.
 * The caller gives the time. No packet overtakes another.
 */

/** The maximum size of a packet in bytes. */
export const packetBytesMax = 1500;

/** How long a packet may wait until its first bit is sent, in milliseconds, before newer ones are dropped. */
const queueMsMax = 200;

/** The queue always accepts this number of packets, even if they have to wait longer. */
const queuePacketsMin = 64;

/** The properties of a link, in one direction. */
export interface LinkKind {
  /** The time from sending a packet until it arrives. */
  readonly delayMs: number;
  /** How much the delay of a packet may differ from `delayMs`, in both directions. */
  readonly jitterMs: number;
  /** The share of lost packets in percent. */
  readonly lossPercent: number;
  /** The bandwidth in millions of bits per second; `Infinity` for no limit. */
  readonly megabits: number;
}

/** One direction of a link, with the packets on their way. */
export class Link<Packet> {
  readonly #kind: LinkKind;
  readonly #random: () => number;
  readonly #queueMsMax: number;
  readonly #underWay: { readonly packet: Packet; readonly arrivesAt: number }[] = [];
  /** The time when all packets in the queue will have been sent. */
  #idleAt = 0;
  #lastArrivesAt = 0;

  /** `random` returns numbers from 0 up to 1, as `Math.random` does. */
  constructor(kind: LinkKind, random: () => number) {
    this.#kind = kind;
    this.#random = random;
    this.#queueMsMax = Math.max(queueMsMax, this.#sendMs(queuePacketsMin * packetBytesMax));
  }

  /** The time when the next packet arrives; `Infinity` if none is on its way. */
  get arrivesAt(): number {
    return this.#underWay[0]?.arrivesAt ?? Infinity;
  }

  /** Sends a packet at the time `now`, in milliseconds. Returns whether there was room in the queue. */
  send(packet: Packet, { bytes, now }: { readonly bytes: number; readonly now: number }): boolean {
    const startsAt = Math.max(now, this.#idleAt);
    if (startsAt - now > this.#queueMsMax) return false;
    this.#idleAt = startsAt + this.#sendMs(bytes);
    const { delayMs, jitterMs, lossPercent } = this.#kind;
    if (this.#random() * 100 < lossPercent) return true;
    const arrivesAt = this.#idleAt + delayMs + (2 * this.#random() - 1) * jitterMs;
    this.#lastArrivesAt = Math.max(this.#lastArrivesAt, arrivesAt);
    this.#underWay.push({ packet, arrivesAt: this.#lastArrivesAt });
    return true;
  }

  /** Removes and returns the packets that have arrived by `now`, in the order in which they were sent. */
  receive(now: number): readonly Packet[] {
    const first = this.#underWay.findIndex(({ arrivesAt }) => arrivesAt > now);
    const count = first < 0 ? this.#underWay.length : first;
    return this.#underWay.splice(0, count).map(({ packet }) => packet);
  }

  #sendMs(bytes: number): number {
    return bytes * 8 / (this.#kind.megabits * 1000);
  }
}

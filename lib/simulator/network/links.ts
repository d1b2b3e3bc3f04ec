/**
 * Links between hosts far apart: each pair of hosts has its own delay, and each direction its own
 * rate.
 *
 * Data is sent in streams, like TCP connections: the data of one stream arrives in order, and all streams share
 * the rate. Data that is sent while the link is cut is lost. It is sent again with everything behind it, after
 * a time that doubles with each attempt. After too many attempts the stream breaks.
 */
import { type Address, parseAddress } from "../../ring/address.ts";
import type { Random } from "../random.ts";

/** The delay from one host to another, in milliseconds. */
const delayMsMin = 10;
const delayMsMax = 250;
/** How much longer a message may take, as a fraction of the delay. */
const jitterMax = 0.25;
/** The probability that data is lost and requested again, which takes one more round trip. */
const lossChance = 0.01;
/**
 * How often a single packet is lost on a busy link, because a queue is full. As nothing follows it, the
 * receiver does not notice, and it is sent again only after a timeout that doubles with each loss.
 */
const fullLossChance = 0.1;
const packetBytes = 1_400;
/** How often this happens in a row: a connection that is silent for longer is closed. */
const lossesMax = 2;
/** The rates of links, in Mbit/s. */
const ratesMbit = [1, 2, 5, 10, 20, 50, 100] as const;
/** Bytes in a millisecond at 1 Mbit/s. */
const bytesPerMbit = 125;
/** How soon data that was lost in a cut is sent again the first time, in milliseconds. */
const resendMs = 200;
/** The longest of these times: a real server would have opened a new connection by then, and sent the rest. */
const resendMsMax = 2_000;

export interface LinksOptions {
  readonly random: Random;
  readonly now: () => number;
  readonly schedule: (delayMs: number, run: () => void) => void;
  /** Whether one host cannot reach another now. */
  readonly isCut: (from: Address, to: Address) => boolean;
  /** How often data is sent again before its stream breaks. */
  readonly resends: number;
  /** Called with the number of bytes that have left a host. */
  readonly onSent: (bytes: number) => void;
}

/** The two ends of a stream. */
export interface Route {
  readonly from: Address;
  readonly to: Address;
  /** Called when the stream breaks, after which nothing more arrives. Without it, the stream never breaks. */
  readonly onBroken?: () => void;
}

/** All links of a world. */
export class Links {
  readonly #options: LinksOptions;
  /** By pair of hosts, in any order. */
  readonly #delays = new Map<string, number>();
  /** By direction. */
  readonly #queues = new Map<string, FairQueue>();
  readonly #pipes = new Map<string, Stream>();

  constructor(options: LinksOptions) {
    this.#options = options;
  }

  /** The delay of a message from one host to another, in milliseconds. */
  delayMs(from: Address, to: Address): number {
    return this.#vary(this.#delayMsOf(from, to));
  }

  open(route: Route): Stream {
    const queue = this.#queueOf(`${hostOf(route.from)} to ${hostOf(route.to)}`);
    const leastMs = this.#delayMsOf(route.from, route.to);
    return new Stream({ ...this.#options, route, queue, delayMs: () => this.#vary(leastMs) });
  }

  /** The shared stream of a route, for everything small. */
  pipe(route: Route): Stream {
    const direction = `${route.from} to ${route.to}`;
    const pipe = this.#pipes.get(direction) ?? this.open(route);
    this.#pipes.set(direction, pipe);
    return pipe;
  }

  #vary(delayMs: number): number {
    const { random } = this.#options;
    const lateMs = random.integer(Math.ceil(delayMs * jitterMax) + 1);
    return delayMs + lateMs + (random.chance(lossChance) ? 2 * delayMs : 0);
  }

  #delayMsOf(from: Address, to: Address): number {
    const pair = [from, to].map(hostOf).sort().join(" ");
    const known = this.#delays.get(pair);
    if (known !== undefined) return known;
    const drawn = this.#options.random.fork(pair).between(delayMsMin, delayMsMax);
    this.#delays.set(pair, drawn);
    return drawn;
  }

  #queueOf(direction: string): FairQueue {
    const known = this.#queues.get(direction);
    if (known !== undefined) return known;
    const { random, now, schedule } = this.#options;
    const rateMbit = random.fork(direction).pick(ratesMbit) ?? 1;
    const queue = new FairQueue({ bytesPerMs: rateMbit * bytesPerMbit, now, schedule });
    this.#queues.set(direction, queue);
    return queue;
  }
}

/** The host of an address; several servers may share one. */
export function hostOf(address: Address): string {
  return parseAddress(address)?.host ?? address;
}

interface StreamOptions extends LinksOptions {
  readonly route: Route;
  readonly queue: FairQueue;
  readonly delayMs: () => number;
}

interface Piece {
  readonly bytes: number;
  /** Called when the data has left, with the virtual time at which it will arrive. */
  readonly onLeave: ((arrivesAt: number) => void) | undefined;
  readonly onArrival: () => void;
}

/** One direction of a connection. */
export class Stream {
  readonly #options: StreamOptions;
  /** Data that has not left, or was lost. */
  #pieces: Piece[] = [];
  #bytesWaiting = 0;
  #lastArrival = 0;
  /** How often in a row data was lost. */
  #losses = 0;
  /** Raised when all waiting data is to be sent again. */
  #attempt = 0;
  #state: "open" | "stuck" | "closed" = "open";

  constructor(options: StreamOptions) {
    this.#options = options;
  }

  /** How many bytes have not left, or were lost. */
  get bytesWaiting(): number {
    return this.#bytesWaiting;
  }

  /** Sends data; `onArrival` is called when it arrives, unless the stream was closed. */
  send(bytes: number, onArrival: () => void, onLeave?: Piece["onLeave"]): void {
    if (this.#state === "closed") return;
    const piece = { bytes, onArrival, onLeave };
    this.#pieces.push(piece);
    this.#bytesWaiting += bytes;
    if (this.#state === "open") this.#transmit(piece);
  }

  /** Closes the stream: nothing more arrives. */
  close(): void {
    this.#state = "closed";
    this.#pieces = [];
    this.#options.queue.drop(this);
  }

  #transmit(piece: Piece): void {
    const attempt = this.#attempt;
    this.#options.queue.send(this, piece.bytes, () => {
      if (this.#state === "open" && attempt === this.#attempt) this.#leave(piece);
    });
  }

  /** Sends a chunk of data, which arrives unless the link is cut. */
  #leave({ bytes, onArrival, onLeave }: Piece): void {
    const { now, schedule, route, isCut, onSent, delayMs, queue } = this.#options;
    onSent(bytes);
    if (isCut(route.from, route.to)) return this.#lose();
    this.#losses = 0;
    this.#pieces.shift();
    this.#bytesWaiting -= bytes;
    const lateMs = bytes <= packetBytes && queue.isSharedWith(this) ? this.#drawLossMs() : 0;
    this.#lastArrival = Math.max(this.#lastArrival, now() + delayMs() + lateMs);
    onLeave?.(this.#lastArrival);
    schedule(this.#lastArrival - now(), () => {
      if (this.#state !== "closed") onArrival();
    });
  }

  /** Draws how much later a packet arrives because it was lost, perhaps several times, in milliseconds. */
  #drawLossMs(): number {
    const { random, delayMs } = this.#options;
    const firstMs = resendMs + 2 * delayMs();
    let losses = 0;
    while (losses < lossesMax && random.chance(fullLossChance)) losses++;
    return firstMs * (2 ** losses - 1);
  }

  /** Waits, and then sends all data again that has not arrived. */
  #lose(): void {
    const { schedule, queue, resends, route } = this.#options;
    this.#state = "stuck";
    this.#attempt++;
    queue.drop(this);
    if (route.onBroken !== undefined && this.#losses >= resends) {
      this.close();
      return route.onBroken();
    }
    schedule(Math.min(resendMs * 2 ** this.#losses++, resendMsMax), () => {
      if (this.#state !== "stuck") return;
      if (this.#options.isCut(route.from, route.to)) return this.#lose();
      this.#state = "open";
      for (const piece of this.#pieces) this.#transmit(piece);
    });
  }
}

export interface FairQueueOptions extends Pick<LinksOptions, "now" | "schedule"> {
  readonly bytesPerMs: number;
}

interface QueuedBytes {
  readonly bytes: number;
  readonly onSent: () => void;
}

/** The data that one stream has to send; it is never empty. */
interface SendQueue {
  readonly pieces: QueuedBytes[];
  /** How many bytes of the first chunk have not left. */
  left: number;
}

/** A chunk with fewer bytes left than this is finished; the rest is a rounding error. */
const bytesMin = 1e-6;

/**
 * One direction of a link: its streams share the rate evenly, about as TCP connections do. The data of one
 * stream leaves in order. Source: Parekh and Gallager, "A Generalized Processor Sharing Approach to Flow
 * Control", 1993.
 */
export class FairQueue {
  readonly #options: FairQueueOptions;
  readonly #queues = new Map<object, SendQueue>();
  #servedUntil = 0;
  #timer = 0;

  constructor(options: FairQueueOptions) {
    this.#options = options;
  }

  /** Whether another stream has data to send. */
  isSharedWith(stream: object): boolean {
    return this.#queues.size > (this.#queues.has(stream) ? 1 : 0);
  }

  /** Sends bytes of a stream; `onSent` is called when they have left, at the next whole millisecond. */
  send(stream: object, bytes: number, onSent: () => void): void {
    this.#serve();
    const queue = this.#queues.get(stream);
    if (queue !== undefined) {
      queue.pieces.push({ bytes, onSent });
      return;
    }
    this.#queues.set(stream, { pieces: [{ bytes, onSent }], left: bytes });
    this.#plan();
  }

  /** Drops the data that a stream has not sent yet. */
  drop(stream: object): void {
    this.#serve();
    if (this.#queues.delete(stream)) this.#plan();
  }

  /** Sends what the rate has allowed since the last call. */
  #serve(): void {
    const now = this.#options.now();
    let ms = now - this.#servedUntil;
    this.#servedUntil = now;
    const sent: QueuedBytes[] = [];
    while (ms > 0 && this.#queues.size > 0) {
      const served = Math.min(ms, this.#nextMs);
      ms -= served;
      sent.push(...this.#take(served * this.#bytesPerMs));
    }
    for (const { onSent } of sent) onSent();
  }

  /** Takes the same number of bytes from every queue, and returns the chunks that are finished. */
  #take(bytes: number): readonly QueuedBytes[] {
    const sent: QueuedBytes[] = [];
    for (const [stream, queue] of this.#queues) {
      queue.left -= bytes;
      if (queue.left > bytesMin) continue;
      sent.push(...queue.pieces.splice(0, 1));
      const [next] = queue.pieces;
      if (next === undefined) this.#queues.delete(stream);
      else queue.left = next.bytes;
    }
    return sent;
  }

  /** The rate of each queue. */
  get #bytesPerMs(): number {
    return this.#options.bytesPerMs / this.#queues.size;
  }

  /** How many milliseconds it takes until the next chunk is finished. */
  get #nextMs(): number {
    let least = Infinity;
    for (const { left } of this.#queues.values()) least = Math.min(least, left);
    return least / this.#bytesPerMs;
  }

  #plan(): void {
    const timer = ++this.#timer;
    if (this.#queues.size === 0) return;
    this.#options.schedule(Math.ceil(this.#nextMs), () => {
      if (timer !== this.#timer) return;
      this.#serve();
      this.#plan();
    });
  }
}

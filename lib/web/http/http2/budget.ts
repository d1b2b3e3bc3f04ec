/**
 * The budget of HTTP/2: limits the connections and streams of a whole server, so that they fit a machine with 256 MB.
 *
 * A stream that is being answered takes about 250 KiB while its client does not read, and a connection can have 200.
 * So beyond the budget, streams wait before their handler is called. When many wait, or when there are many connections,
 * new clients get HTTP/1.1 instead of a refusal.
 */
import { compareRanked, type Ranked } from "./priority.ts";

/** How many connections use HTTP/2. Each takes four file descriptors, and up to 1 MiB for uploads. */
const connectionsMax = 64;

/** How many streams are answered at a time. Uploads may add half as many. */
const streamsMax = 256;

/** Each connection may always have this many active streams, so that other clients cannot block it. */
const ownStreams = 2;

/** How many streams may wait. From a quarter of that on, new connections get HTTP/1.1. */
const waitingMax = 4096;

/** The limits of a {@linkcode Budget}. */
export type Http2Limits = Readonly<Record<"connectionsMax" | "streamsMax" | "ownStreams" | "waitingMax", number>>;

/** The limits of `--http2`. */
export const http2Limits: Http2Limits = { connectionsMax, streamsMax, ownStreams, waitingMax };

/** A stream, as the budget sees it. */
export interface Claim extends Ranked {
  /** False for an upload: its unread bytes would block the other uploads of its connection. */
  readonly canWait: boolean;
  start(): void;
}

/** The streams of one connection. */
export interface Share {
  readonly active: Set<Claim>;
  readonly waiting: Set<Claim>;
}

/** Decides when each stream of a server is answered. */
export class Budget {
  readonly #limits: Http2Limits;
  readonly #shares = new Set<Share>();
  #active = 0;
  #waiting = 0;

  constructor(limits: Http2Limits) {
    this.#limits = limits;
  }

  /** How many connections use HTTP/2. */
  get connections(): number {
    return this.#shares.size;
  }

  /** Whether so many more connections may use HTTP/2. */
  hasSpaceFor(connections: number): boolean {
    const { connectionsMax, waitingMax } = this.#limits;
    return this.connections + connections <= connectionsMax && this.#waiting < waitingMax / 4;
  }

  /** Counts a connection until {@linkcode close}. */
  open(): Share {
    const share: Share = { active: new Set(), waiting: new Set() };
    this.#shares.add(share);
    return share;
  }

  /** Starts no more streams of a connection. Each still counts until it leaves. */
  close(share: Share): void {
    this.#shares.delete(share);
  }

  /** Starts a stream now or later, and counts it until {@linkcode leave}. Returns `false` if it has to be refused. */
  enter(share: Share, stream: Claim): boolean {
    // Downloads cannot take the last places of uploads.
    const isUploadAllowed = !stream.canWait && this.#active < 1.5 * this.#limits.streamsMax;
    if (this.#mayStart(share) || isUploadAllowed) this.#start(share, stream);
    else if (stream.canWait && this.#waiting < this.#limits.waitingMax) {
      share.waiting.add(stream);
      this.#waiting++;
    } else return false;
    return true;
  }

  /** Ends a stream. The connection with the fewest active streams gets its place, for its most urgent one. */
  leave(share: Share, stream: Claim): void {
    if (share.waiting.delete(stream)) this.#waiting--;
    if (!share.active.delete(stream)) return;
    this.#active--;
    if (this.#waiting === 0) return;
    const [neediest] = [...this.#shares].filter(({ waiting }) => waiting.size > 0)
      .sort((one, other) => one.active.size - other.active.size);
    const [next] = [...neediest?.waiting ?? []].sort(compareRanked);
    if (neediest === undefined || next === undefined || !this.#mayStart(neediest)) return;
    neediest.waiting.delete(next);
    this.#waiting--;
    this.#start(neediest, next);
  }

  #mayStart({ active }: Share): boolean {
    return this.#active < this.#limits.streamsMax || active.size < this.#limits.ownStreams;
  }

  #start({ active }: Share, stream: Claim): void {
    active.add(stream);
    this.#active++;
    stream.start();
  }
}

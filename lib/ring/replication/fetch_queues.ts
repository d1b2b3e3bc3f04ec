/**
 * Fetch queues: decide how many bodies a server fetches at the same time, and which ones first.
 *
 * All transfers share the server's network link, which may be slow. Each further fetch takes bandwidth from the fetches
 * that a client waits for. So background fetches, such as those of a catch-up, begin with few at a time. Their number
 * grows only while each of them is quick, as in TCP's slow start (RFC 5681). No background fetch begins while a client
 * waits for a slow fetch.
 */

/** How many small bodies are fetched at the same time: about a page of records. */
export const smallFetchesMax = 256;
/** How many large bodies of one kind are fetched at the same time: each is a stream to the disk. */
export const largeFetchesMax = 16;
/** How many background fetches run on a slow line. The second one fills the pauses of the first. */
export const slowFetchesMax = 2;

/** The kinds of fetches. Each kind has its own queue. */
export type FetchKind =
  /** A small body. */
  | "small"
  /** The large body of a write that another server waits for. The clients of that server limit their number. */
  | "write"
  /** The large body of a file that a client reads, or that visitors need. */
  | "read"
  /** A large body that no client waits for. */
  | "background";

/** A fetch that has begun. */
export interface RunningFetch {
  readonly kind: FetchKind;
  /** Whether its body has been arriving for a second or longer. */
  isSlow: boolean;
}

/** The running and the waiting fetches of one server. */
export class FetchQueues<Job> {
  readonly #running: Record<FetchKind, Set<RunningFetch>> = {
    small: new Set(),
    write: new Set(),
    read: new Set(),
    background: new Set(),
  };
  readonly #waiting: Record<FetchKind, Job[]> = { small: [], write: [], read: [], background: [] };
  #backgroundMax = slowFetchesMax;

  /** Counts a fetch as running if it may begin now. Otherwise queues its job, and returns `undefined`. */
  begin(job: Job, { kind, isUrgent }: { kind: FetchKind; isUrgent: boolean }): RunningFetch | undefined {
    if (this.#hasTurn(kind)) {
      const fetch = { kind, isSlow: false };
      this.#running[kind].add(fetch);
      return fetch;
    }
    if (isUrgent) this.#waiting[kind].unshift(job);
    else this.#waiting[kind].push(job);
    return undefined;
  }

  /** Counts a fetch as ended. */
  end(fetch: RunningFetch): void {
    this.#running[fetch.kind].delete(fetch);
    if (fetch.kind !== "background") return;
    this.#backgroundMax = fetch.isSlow ? slowFetchesMax : this.#backgroundMax + 1;
    this.#backgroundMax = Math.min(this.#backgroundMax, largeFetchesMax);
  }

  /** Takes a waiting job whose fetch may begin now. */
  takeNext(): Job | undefined {
    const kind = (["small", "read", "background"] as const).find((kind) =>
      this.#waiting[kind].length > 0 && this.#hasTurn(kind)
    );
    return kind && this.#waiting[kind].shift();
  }

  #hasTurn(kind: FetchKind): boolean {
    const { small, write, read, background } = this.#running;
    switch (kind) {
      case "small":
        return small.size < smallFetchesMax;
      case "write":
        return true;
      case "read":
        return read.size < largeFetchesMax;
      case "background":
        return background.size < this.#backgroundMax && ![...write, ...read].some(({ isSlow }) => isSlow);
    }
  }
}

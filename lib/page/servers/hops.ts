/**
 * Hops: the messages between servers, each shown once and in an order that can be followed.
 *
 * Both the sender and the receiver report a hop, in either order: the second report is dropped. A message passes all
 * servers within milliseconds, so the page shows it in slow motion: each hop of a circle begins when the previous one
 * has ended.
 */

/** A message from one server to the next. */
export interface Hop {
  /** CHECK, FORWARD, …. */
  message: string;
  direction: "sent" | "received";
  from: string;
  to: string;
  circle?: string;
  creator?: string;
}

/** A hop with the times at which the page shows it, in milliseconds of `performance.now()`. */
export type Travel = { hop: Hop; startsAt: number; endsAt: number };

/** The longest time between the two reports of a hop, in milliseconds. */
const pairMs = 900;

/** How long to collect hops of circles before they are sorted, in milliseconds. */
const collectMs = 150;

/** How many hops and how many circles are remembered. */
const pendingMax = 2000;
const circlesMax = 200;

/** The longest delay with which a hop is shown, in milliseconds. Hops with a longer delay are dropped. */
const delayMsMax = 6000;

const shown = new Set(["CHECK", "FORWARD", "UPDATE", "PAGE"]);

/** Turns the reports of servers into hops to draw. */
export class Hops {
  #onTravel;
  #durationMs;
  /** Reports whose counterpart from the other server has not arrived yet. */
  #pending = new Map<string, { direction: string; at: number }[]>();
  #collected: Hop[] = [];
  /** The times at which the page shows that a circle reaches a server, by circle and server. */
  #arrivals = new Map<string, Map<string, number>>();

  /** @param durationMs how long a hop is visible */
  constructor(onTravel: (travel: Travel) => void, durationMs: (message: string) => number) {
    this.#onTravel = onTravel;
    this.#durationMs = durationMs;
  }

  handle(hop: Hop): number | undefined {
    if (!shown.has(hop.message) || this.#isSecond(hop)) return;
    if (hop.circle === undefined) return this.#begin(hop, performance.now());
    if (this.#collected.length === 0) setTimeout(() => this.#order(), collectMs);
    if (this.#collected.length < pendingMax) this.#collected.push(hop);
  }

  #isSecond(hop: Hop): boolean {
    const key = [hop.message, hop.from, hop.to, hop.circle].join(" ");
    const now = performance.now();
    const waiting = (this.#pending.get(key) ?? []).filter(({ at }) => now - at < pairMs);
    const pair = waiting.findIndex(({ direction }) => direction !== hop.direction);
    if (pair >= 0) waiting.splice(pair, 1);
    else waiting.push({ direction: hop.direction, at: now });
    this.#pending.delete(key);
    if (waiting.length > 0) this.#pending.set(key, waiting);
    forgetOldest(this.#pending, pendingMax);
    return pair >= 0;
  }

  /** Shows the collected hops in their order. Each circle begins at the server that has created the message. */
  #order(): void {
    let rest = this.#collected;
    this.#collected = [];
    for (let before = Infinity; rest.length < before;) {
      before = rest.length;
      rest = rest.filter((hop) => !this.#follow(hop, false));
    }
    for (const hop of rest) this.#follow(hop, true);
  }

  /** @param isForced whether to show the hop even if no earlier hop to its sender is known */
  #follow(hop: Hop, isForced: boolean): boolean {
    const arrivals = this.#arrivals.get(hop.circle ?? "") ?? new Map();
    const arrival = arrivals.get(hop.from);
    if (arrival === undefined && hop.from !== hop.creator && !isForced) return false;
    const now = performance.now();
    const startsAt = Math.max(now, arrival ?? now);
    if (startsAt < now + delayMsMax) {
      const endsAt = this.#begin(hop, startsAt);
      if (!arrivals.has(hop.to)) arrivals.set(hop.to, endsAt);
      this.#arrivals.set(hop.circle ?? "", arrivals);
      forgetOldest(this.#arrivals, circlesMax);
    }
    return true;
  }

  #begin(hop: Hop, startsAt: number): number {
    const endsAt = startsAt + this.#durationMs(hop.message);
    this.#onTravel({ hop, startsAt, endsAt });
    return endsAt;
  }
}

function forgetOldest(map: Map<string, unknown>, sizeMax: number): void {
  for (const key of map.keys()) {
    if (map.size <= sizeMax) return;
    map.delete(key);
  }
}

/**
 * The future events of a simulated world, ordered by time in a binary heap. Events of the same time happen in
 * the order in which they were scheduled.
 */

import { BinaryHeap } from "@std/data-structures/binary-heap";
import { fail } from "./failure.ts";

interface Event {
  readonly at: number;
  readonly sequence: number;
  readonly run: () => void;
}

/** How many events may wait: a core that schedules without end fails instead of hanging. */
const eventsMax = 200_000;

/** Events in the order of (time, sequence). */
export class EventQueue {
  readonly #heap = new BinaryHeap<Event>((a, b) => a.at - b.at || a.sequence - b.sequence);
  #sequence = 0;

  /** The time of the next event, or `undefined` if there is none. */
  get nextAt(): number | undefined {
    return this.#heap.peek()?.at;
  }

  /** Adds an event at the time `at`, in milliseconds. */
  push(at: number, run: () => void): void {
    if (this.#heap.length >= eventsMax) fail("bounded", `${eventsMax} events are waiting`);
    this.#heap.push({ at, sequence: this.#sequence++, run });
  }

  /** Removes and returns the first event, or `undefined` if there is none. */
  pop(): { readonly at: number; readonly run: () => void } | undefined {
    return this.#heap.pop();
  }
}

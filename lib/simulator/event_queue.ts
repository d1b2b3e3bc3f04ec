/**
 * The future events of a simulated world, ordered by time in a binary heap. Events of the same time happen in
 * the order in which they were scheduled.
 */

import { assertCheck } from "./failure.ts";

/** A future event. */
interface Event {
  readonly at: number;
  readonly sequence: number;
  readonly run: () => void;
}

/** How many events may wait: a core that schedules without end fails instead of hanging. */
const eventsMax = 200_000;

/** Events in the order of (time, sequence). */
export class EventQueue {
  readonly #heap: Event[] = [];
  #sequence = 0;

  get size(): number {
    return this.#heap.length;
  }

  /** The time of the next event, or `undefined` if there is none. */
  get nextAt(): number | undefined {
    return this.#heap[0]?.at;
  }

  /** Adds an event at the time `at`, in milliseconds. */
  push(at: number, run: () => void): void {
    assertCheck(this.#heap.length < eventsMax, "bounded", () => `${eventsMax} events are waiting`);
    this.#rise({ at, sequence: this.#sequence++, run });
  }

  /** Removes and returns the first event, or `undefined` if there is none. */
  pop(): { readonly at: number; readonly run: () => void } | undefined {
    const first = this.#heap[0];
    const last = this.#heap.pop();
    if (first === undefined || last === undefined || first === last) return first;
    this.#sink(last);
    return first;
  }

  /** Adds an event at the end of the heap, and moves it up while its parent is later. */
  #rise(event: Event): void {
    const heap = this.#heap;
    let index = heap.length;
    while (index > 0) {
      const parent = (index - 1) >> 1;
      const above = heap[parent];
      if (above === undefined || !isBefore(event, above)) break;
      heap[index] = above;
      index = parent;
    }
    heap[index] = event;
  }

  /** Puts an event in the place of the first one, and moves it down while a child is earlier. */
  #sink(event: Event): void {
    const heap = this.#heap;
    let index = 0;
    while (true) {
      const left = 2 * index + 1;
      const [a, b] = [heap[left], heap[left + 1]];
      const isRight = a !== undefined && b !== undefined && isBefore(b, a);
      const below = isRight ? b : a;
      if (below === undefined || !isBefore(below, event)) break;
      heap[index] = below;
      index = isRight ? left + 1 : left;
    }
    heap[index] = event;
  }
}

function isBefore(a: Event, b: Event): boolean {
  return a.at < b.at || (a.at === b.at && a.sequence < b.sequence);
}

import { assert, assertEquals } from "@std/assert";
import {
  type FetchKind,
  FetchQueues,
  largeFetchesMax,
  type RunningFetch,
  slowFetchesMax,
} from "../../../lib/ring/replication/fetch_queues.ts";

/** Queues with a hundred background fetches. */
class CatchUp {
  readonly queues = new FetchQueues<FetchKind>();
  readonly running: RunningFetch[] = [];

  constructor() {
    for (let count = 0; count < 100; count++) this.#add("background");
  }

  /** Begins a fetch that a client waits for. */
  beginAwaited(kind: FetchKind): RunningFetch {
    const fetch = this.queues.begin(kind, { kind, isUrgent: false });
    assert(fetch !== undefined, `a ${kind} waits`);
    return fetch;
  }

  /** Ends the oldest background fetch, so many times. Returns how many are running then. */
  endOldest(times: number, { isSlow }: { isSlow: boolean }): number {
    for (let count = 0; count < times; count++) {
      const fetch = this.running.shift();
      assert(fetch !== undefined);
      this.end(Object.assign(fetch, { isSlow }));
    }
    return this.running.length;
  }

  end(fetch: RunningFetch): void {
    this.queues.end(fetch);
    for (let kind = this.queues.takeNext(); kind !== undefined; kind = this.queues.takeNext()) this.#add(kind);
  }

  #add(kind: FetchKind): void {
    const fetch = this.queues.begin(kind, { kind, isUrgent: false });
    if (fetch !== undefined) this.running.push(fetch);
  }
}

Deno.test("background fetches become more while they are quick, and few again after a slow one", () => {
  const catchUp = new CatchUp();
  assertEquals(catchUp.endOldest(5, { isSlow: true }), slowFetchesMax);
  assertEquals(catchUp.endOldest(1, { isSlow: false }), slowFetchesMax + 1);
  assertEquals(catchUp.endOldest(2 * largeFetchesMax, { isSlow: false }), largeFetchesMax);
  assertEquals(catchUp.endOldest(largeFetchesMax, { isSlow: true }), slowFetchesMax);
});

for (const kind of ["write", "read"] as const) {
  Deno.test(`a ${kind} does not wait for background fetches, and pauses them only while it is slow`, () => {
    const catchUp = new CatchUp();
    const awaited = catchUp.beginAwaited(kind);
    assertEquals(catchUp.endOldest(3, { isSlow: true }), slowFetchesMax);
    awaited.isSlow = true;
    assertEquals(catchUp.endOldest(slowFetchesMax, { isSlow: true }), 0);
    catchUp.end(awaited);
    assertEquals(catchUp.running.length, slowFetchesMax);
  });
}

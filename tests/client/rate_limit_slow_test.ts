/** `--limit-rate` slows all connections of a command down together. */
import { assert, assertEquals } from "@std/assert";
import { type RateClock, RateLimit } from "../../lib/client/rate_limit.ts";
import type { ByteStream } from "../../lib/protocol/wire/byte_stream.ts";
import { testWithoutSite } from "../cli/owner.ts";

/** A line without a limit. */
const endless: ByteStream = {
  read: (buffer) => Promise.resolve(buffer.length),
  write: (bytes) => Promise.resolve(bytes.length),
  close() {},
};

/** A clock that jumps to the earliest end of a sleep as soon as all transfers sleep. */
class JumpingClock implements RateClock {
  #now = 0;
  readonly #sleepers: { readonly until: number; readonly wake: () => void }[] = [];

  constructor(public transfers: number) {}

  now(): number {
    return this.#now;
  }

  sleep(ms: number): Promise<void> {
    return new Promise((wake) => {
      this.#sleepers.push({ until: this.#now + ms, wake });
      this.#wakeFirst();
    });
  }

  endTransfer(): void {
    this.transfers--;
    this.#wakeFirst();
  }

  #wakeFirst(): void {
    if (this.#sleepers.length < this.transfers) return;
    const first = this.#sleepers.sort((a, b) => a.until - b.until).shift();
    this.#now = first?.until ?? this.#now;
    first?.wake();
  }
}

/** Transfers 1 MB for each direction in the list, all at once, at 100 kB/s. Returns the second in which each ends. */
function transferAll(directions: readonly ("read" | "write")[]): Promise<number[]> {
  const clock = new JumpingClock(directions.length);
  const limit = new RateLimit(100_000, clock);
  return Promise.all(directions.map(async (direction) => {
    const stream = limit.apply(endless);
    for (let rest = new Uint8Array(1_000_000); rest.length > 0;) {
      rest = rest.subarray(await stream[direction](rest) ?? 0);
    }
    const seconds = Math.round(clock.now() / 1000);
    clock.endTransfer();
    return seconds;
  }));
}

Deno.test("connections share the rate evenly, and each direction has all of it", async () => {
  assertEquals(await transferAll(["write"]), [10]);
  assertEquals(await transferAll(["write", "write", "write"]), [30, 30, 30]);
  assertEquals(await transferAll(["read", "read", "write"]), [20, 20, 10]);
});

testWithoutSite("--limit-rate slows down an upload and a download", async (owner) => {
  const text = "x".repeat(100_000);
  owner.save({ "large.txt": text });
  for (const line of ["put ~/large.txt", "get large.txt -o ~/copy.txt"]) {
    const begunAt = performance.now();
    assertEquals((await owner.run(`${line} --limit-rate 200kB`)).exitCode, 0);
    // A lower bound holds on a machine of any speed.
    assert(performance.now() - begunAt > 350, line);
  }
  assertEquals(Deno.readTextFileSync(owner.path("copy.txt")), text);
});

/**
 * Limits how fast a command sends and receives (`--limit-rate`), over all its connections together.
 *
 * The bytes pass in slices, and the connections take turns. So each connection makes progress, and none counts as
 * stalled (`lib/protocol/wire/stall.ts`).
 */
import type { ByteStream } from "../protocol/wire/byte_stream.ts";
import { type Clock, systemClock } from "../runtime/clock.ts";

/** The lowest limit, in bytes per second. Below it, the 32 connections of an upload would stall. */
export const rateMin = 10_000;

/** How long a slice takes at the limit, in milliseconds. */
const sliceMs = 50;

/**
 * How much unused time a transfer can make up for, in milliseconds. Timers fire late, and that must not lower the rate.
 */
const burstMs = 100;

/** The time, for tests. All values are in milliseconds. */
export type RateClock = Pick<Clock, "now" | "sleep">;

/** The limit of one command. Each direction has the whole rate. */
export class RateLimit {
  readonly #bytesPerMs: number;
  readonly #clock: RateClock;
  /** When all bytes that have passed so far would have passed at the limit. */
  readonly #freeAt = { read: -Infinity, write: -Infinity };

  constructor(bytesPerSecond: number, clock: RateClock = systemClock) {
    this.#bytesPerMs = bytesPerSecond / 1000;
    this.#clock = clock;
  }

  /** The same stream within this limit. */
  apply(stream: ByteStream): ByteStream {
    const sliceBytes = Math.ceil(this.#bytesPerMs * sliceMs);
    return {
      read: async (buffer) => {
        const count = await stream.read(buffer.subarray(0, sliceBytes));
        await this.#pass("read", count ?? 0);
        return count;
      },
      write: async (bytes) => {
        const count = await stream.write(bytes.subarray(0, sliceBytes));
        await this.#pass("write", count);
        return count;
      },
      close: () => stream.close(),
      closeWrite: async () => await stream.closeWrite?.(),
    };
  }

  /** Waits for the time that these bytes take, after those of the other connections. */
  async #pass(direction: "read" | "write", bytes: number): Promise<void> {
    const now = this.#clock.now();
    const end = Math.max(this.#freeAt[direction], now - burstMs) + bytes / this.#bytesPerMs;
    this.#freeAt[direction] = end;
    if (end > now) await this.#clock.sleep(end - now);
  }
}

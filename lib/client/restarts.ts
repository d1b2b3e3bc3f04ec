/** Lets an upload go on when its server restarts: at another server, or at the same one when it is back. */
import { hasCode } from "../protocol/codes.ts";
import { systemClock } from "../runtime/clock.ts";
import type { RingClient } from "./client.ts";
import { isUnavailable, RingError } from "./ring_error.ts";

/** How long a command waits for a server, in milliseconds. A restart takes a few seconds. */
export const restartMsMax = 15_000;

/** The pause before each further try, in milliseconds. */
const pauseMs = 250;

/** A request that may be repeated. */
export interface Repeatable<Result> {
  readonly request: (client: RingClient) => Promise<Result>;
  /** Whether it may also be repeated if its outcome is unknown. */
  readonly isIdempotent: boolean;
}

/** Repeats the connections and the requests of one command. */
export class Restarts {
  /** When the wait for a server ends, in milliseconds of `performance.now()`. All connections share it. */
  #deadline: number | undefined;

  /** Calls `open` until a server answers. */
  async connect(open: () => Promise<RingClient>): Promise<RingClient> {
    for (;;) {
      try {
        const client = await open();
        this.#deadline = undefined;
        return client;
      } catch (error) {
        this.#deadline ??= performance.now() + restartMsMax;
        if (!isUnavailable(error) || performance.now() >= this.#deadline) throw error;
        await systemClock.sleep(pauseMs);
      }
    }
  }

  /** Sends a request over `first`, and again over a connection from `connect` if its server has stopped meanwhile. */
  async repeat<Result>(
    first: RingClient,
    { request, isIdempotent, connect }: Repeatable<Result> & { readonly connect: () => Promise<RingClient> },
  ): Promise<Result> {
    let deadline: number | undefined;
    for (let client = first;;) {
      let failure: unknown;
      try {
        return await request(client);
      } catch (error) {
        if (error instanceof RingError && hasCode(error, "stopping")) client.close();
        deadline ??= performance.now() + restartMsMax;
        const isSafe = isUnavailable(error) || (isIdempotent && error instanceof RingError && error.kind === "unknown");
        if (!client.closed || !isSafe || performance.now() >= deadline) throw error;
        failure = error;
      } finally {
        if (client !== first) client.close();
      }
      await systemClock.sleep(pauseMs);
      // The error of the request says whether the write may have been done.
      client = await connect().catch(() => Promise.reject(failure));
    }
  }
}

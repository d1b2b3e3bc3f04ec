/** Connects to the first of several servers that answers. */
import { firstSuccess } from "../protocol/wire/first_success.ts";
import { nearbyMs } from "../protocol/wire/ways.ts";
import { type Address, isHidden } from "../ring/address.ts";
import type { RingClient } from "./client.ts";
import { RingError } from "./ring_error.ts";

/** How to connect to several servers. */
export interface FirstAnswerOptions {
  /** Connects to a server, until the signal is aborted. */
  readonly connect: (address: Address, signal: AbortSignal) => Promise<RingClient>;
  /** How long to wait for an answer before the next server is asked, too, in milliseconds. */
  readonly delayMs: number;
  /** Whether hidden servers come first, for a moment. One that answers is in the network of this machine. */
  readonly prefersNearby?: boolean;
}

/**
 * Asks the servers in this order, each a little later than the one before, and returns the first connection. A server
 * that is only slow can still be the first.
 *
 * @throws {Deno.errors.NotCapable} if no server answers, and this program may not ask one of them.
 * @throws {RingError} if no server accepts the client: a refusal if there was one, or else the error of the first.
 */
export async function connectToFirst(
  addresses: readonly Address[],
  { connect, delayMs, prefersNearby = false }: FirstAnswerOptions,
): Promise<RingClient> {
  const nearby = prefersNearby ? addresses.filter(isHidden) : [];
  const order = [...new Set([...nearby, ...addresses])];
  const attempts = order.map((address, index) => ({
    start: (signal: AbortSignal) => connect(address, signal),
    headStartMs: index >= nearby.length ? delayMs : address === nearby.at(-1) ? nearbyMs : 0,
  }));
  try {
    return await firstSuccess(attempts, {
      discard: (client) => client.close(),
      isFatal: (error) => !(error instanceof RingError || error instanceof Deno.errors.NotCapable),
    });
  } catch (error) {
    if (!(error instanceof AggregateError)) throw error;
    const { errors } = error;
    throw errors.find((one) => one instanceof Deno.errors.NotCapable) ??
      errors.find((one) => one instanceof RingError && one.kind !== "unavailable") ??
      errors[order.indexOf(addresses[0] ?? "")];
  }
}

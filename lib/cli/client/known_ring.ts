/** Finds the ring and its secret for the commands that are not short for a flag of `ring client`, such as `ring key`. */
import { connectionFlags, readConnection } from "../flags/client_flags.ts";
import { type Flag, type GivenFlags, helpFlag } from "../flags/parse_flags.ts";
import { ClientContext } from "./client_context.ts";
import { findRing, type Target, thisMachine } from "./find_ring.ts";

/** The flags that all these commands have. */
export const ringFlags: readonly Flag[] = [...connectionFlags, helpFlag];

/** Finds the ring that the flags name, or else the one of this folder or user. */
export function findKnownRing(
  given: GivenFlags,
  { isForServer = false }: Pick<Target, "isForServer"> = {},
): ClientContext {
  const options = readConnection(given);
  return new ClientContext({ ...options, ...findRing({ ...options, isForServer }, thisMachine) });
}

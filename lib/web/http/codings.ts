/** Content codings (RFC 9110, section 8.4.1). */
import Negotiator from "negotiator";

/** The content codings that this server knows, the best first. */
export const codings = ["br", "gzip"] as const;
export type Coding = typeof codings[number];

const offered = [...codings, "identity"] as const;

/**
 * The codings that an `Accept-Encoding` allows, the preferred one first. `identity`, the file as it is, is allowed
 * unless the client refuses it, and is last unless the client says otherwise.
 */
export function acceptedCodings(header: string | undefined): readonly (Coding | "identity")[] {
  return new Negotiator({ headers: { "accept-encoding": header } }).encodings(offered, { preferred: offered });
}

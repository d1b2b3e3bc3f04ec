/**
 * Makes invitations to a ring, and accepts them. An invitation is a short text that gives access for a limited time.
 */
import { messageOf } from "../runtime/errors.ts";
import { RingError } from "./ring_error.ts";
import { ConnectionError } from "../protocol/wire/byte_stream.ts";
import { HandshakeError } from "../protocol/wire/handshake.ts";
import { formatInvitation, type Invitation, invitationExpiry } from "../protocol/wire/invitation.ts";
import { type Apply, redeem, type Redeemed } from "../protocol/wire/redeem.ts";
import type { Secret } from "../protocol/wire/secret.ts";
import type { Address } from "../ring/address.ts";

/** How long an invitation is valid unless the user says otherwise, in milliseconds. */
export const validMsDefault = 3_600_000;

/** Makes an invitation to the ring of the server at `address`, valid for `validMs`. */
export function makeInvitation(
  secret: Secret,
  { address, validMs = validMsDefault }: { address: Address; validMs?: number | undefined },
): string {
  return formatInvitation(secret, { address, end: invitationExpiry(Date.now() + validMs) });
}

/**
 * Asks the server that the invitation names for the ring's secret; with `apply`, for the key of a computer.
 *
 * @throws {RingError} `unavailable` if the server does not answer in time, or rejects the invitation.
 */
export async function acceptInvitation(
  invitation: Invitation,
  { timeoutMs, apply }: { timeoutMs: number; apply?: Apply },
): Promise<Redeemed> {
  try {
    return await redeem(invitation, { signal: AbortSignal.timeout(timeoutMs), apply });
  } catch (cause) {
    if (cause instanceof Deno.errors.NotCapable) throw cause;
    const text = `Cannot join at ${invitation.address}: ${reasonOf(cause)}`;
    throw new RingError("unavailable", text, { cause });
  }
}

function reasonOf(cause: unknown): string {
  if (cause instanceof HandshakeError) return cause.message;
  const isTimeout = cause instanceof Error && cause.name === "TimeoutError" || cause instanceof ConnectionError;
  const reason = isTimeout ? "no answer" : messageOf(cause);
  return `${reason}; check that the server is running, and that no firewall blocks this port`;
}

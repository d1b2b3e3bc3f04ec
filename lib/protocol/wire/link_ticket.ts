/**
 * The address of a link: `_ring/?ticket=NAME.PROOF`. The proof has 128 bits, and is derived from the password of the
 * link's key, so it is the same each time, and ends with the key and with the ring's secret.
 *
 * The address of one file of a link has `NAME.PART.PROOF`, with the proof of a key that opens only this file.
 *
 * The parameter is called `ticket` because the logs of all releases hide its value.
 */
import { Buffer } from "node:buffer";
import { timingSafeEqual } from "node:crypto";
import type { Secret } from "./secret.ts";

const proofBytes = 16;

const ticketPattern = /^([A-Za-z][\w-]{0,31})\.(?:([\w-]*)\.)?([\w-]*)$/;

/** The parts of a ticket. */
export interface LinkTicket {
  /** The name of the link. */
  readonly name: string;
  /** The name of one file, without the path of the link at its beginning: the link may move. */
  readonly part: string | undefined;
  readonly proof: string;
}

/** The key for a link, or for one of its files. */
interface Opener {
  readonly name: string;
  readonly part?: string | undefined;
  /** The password of the key. */
  readonly secret: Secret;
}

export function linkTicketOf({ name, part, secret }: Opener): string {
  return [name, ...part === undefined ? [] : [Buffer.from(part).toString("base64url")], proofOf(secret)].join(".");
}

/** The address of a link, relative to the root of the page's origin. */
export function linkReferenceOf(opener: Opener): string {
  return `_ring/?ticket=${linkTicketOf(opener)}`;
}

/** Splits a ticket, also one that was cut short; `undefined` for other texts, such as the tokens of `token.ts`. */
export function decodeLinkTicket(text: string): LinkTicket | undefined {
  const [, name, part, proof = ""] = ticketPattern.exec(text) ?? [];
  if (name === undefined) return undefined;
  return { name, part: part === undefined ? undefined : Buffer.from(part, "base64url").toString(), proof };
}

/** Whether a text has the form of a ticket, with nothing cut off or appended. */
export function isWholeTicket(text: string): boolean {
  return decodeLinkTicket(text)?.proof.length === Math.ceil(proofBytes * 4 / 3);
}

/** Whether a ticket was made with this password. The comparison takes constant time. */
export function isLinkTicket({ proof }: LinkTicket, secret: Secret): boolean {
  const given = Buffer.from(proof);
  return secret.all.map((one) => Buffer.from(proofOf(one))).some((right) =>
    right.length === given.length && timingSafeEqual(right, given)
  );
}

function proofOf(secret: Secret): string {
  return Buffer.from(secret.derive("ring link", []).subarray(0, proofBytes)).toString("base64url");
}

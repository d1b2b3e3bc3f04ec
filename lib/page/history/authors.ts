/** Authors: the words for the client that has made a change. */
import type { Origin } from "../../protocol/records/origin.ts";
import { isIp, splitAddress } from "../../status/members.ts";
import type { Ring } from "../servers/ring.ts";

/** The fields of an origin that tell the client. `by` is the name of a key, or an IP address. */
export type Author = Pick<Origin, "by" | "computer" | "login">;

/** `You` for this login, its computer and its key. Otherwise the name of a computer, a key or a server, or an address. */
export function authorOf(
  { by, computer, login }: Author,
  { status = {}, members, hasSecret, labels }: Pick<Ring, "status" | "members" | "hasSecret"> & {
    labels?: ReadonlyMap<string, string>;
  },
): string | undefined {
  // Without a secret, there are no logins, and the address is all that tells people apart.
  const own = [[login, status.login], [computer, status.computer], [by, hasSecret ? status.user : status.client]];
  if (own.some(([theirs, ours]) => theirs !== undefined && theirs === ours)) return "You";
  // Each server records a client on its machine under its own address, and one machine has many loopback addresses.
  if (!hasSecret && [by, status.client].every((host) => host?.startsWith("127."))) return "You";
  if (computer !== undefined || by === undefined) return computer;
  const host = by.includes(":") ? `[${by}]` : by;
  if (!isIp(host)) return labels?.get(by) ?? by;
  return members.find(({ address }) => splitAddress(address).host === host)?.name ?? by;
}

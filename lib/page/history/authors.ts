/**
 * Authors: the words for the client that has made a change. The servers store the name of its key, or its IP address.
 */
import { isIp, splitAddress } from "../../status/members.ts";
import type { Ring } from "../servers/ring.ts";

/**
 * For example `You`, `Anna`, or `You (attic)`: clients without a key have the ring's secret, as this user has.
 *
 * @param by the name of a key, or an IP address
 */
export function authorOf(
  by: string,
  { status: { user, client } = {}, members, hasSecret, labels }: Pick<Ring, "status" | "members" | "hasSecret"> & {
    labels?: ReadonlyMap<string, string>;
  },
): string {
  if (by === (user ?? client)) return "You";
  const host = by.includes(":") ? `[${by}]` : by;
  if (!isIp(host)) return labels?.get(by) ?? by;
  // The server's own machine has this address, whichever server that was.
  const isLocal = /^127\.|^::1$/.test(by);
  if (isLocal && hasSecret && user === undefined) return "You";
  const machine = members.find(({ address }) => splitAddress(address).host === host)?.name ?? by;
  return hasSecret && user === undefined ? `You (${machine})` : machine;
}

/** Authors: the words for the client that has made a change. The servers store the name of its key, or its IP address. */
import { isIp, splitAddress } from "./members.js";

/**
 * For example `You`, `Anna`, or `You (attic)`: clients without a key have the ring's secret, as this user has.
 *
 * @param {string} by the name of a key, or an IP address
 * @param {Pick<import("./ring.js").Ring, "status" | "members" | "hasSecret"> & { labels?: ReadonlyMap<string, string> }} ring
 */
export function authorOf(by, { status: { user, client } = {}, members, hasSecret, labels }) {
  if (by === (user ?? client)) return "You";
  const host = by.includes(":") ? `[${by}]` : by;
  if (!isIp(host)) return labels?.get(by) ?? by;
  const machine = members.find(({ address }) => splitAddress(address).host === host)?.name ?? by;
  return hasSecret && user === undefined ? `You (${machine})` : machine;
}

/** Entrances: the addresses of a ring that are given to people, in invitations and links. */
import { type Address, isHidden, isLoopback, localAddressOf } from "../../ring/address.ts";
import { isLive, type Member } from "../../ring/membership/member.ts";
import { hasPublicHost } from "../../runtime/public_hosts.ts";
import type { StatusAnswer } from "../requests.ts";

const isIpAddress = /^[\d.]+$|^\[/;

/** The addresses of the live members that accept connections from other networks. They are the relays, too. */
export function reachableAddresses(members: readonly Member[]): readonly Address[] {
  return members.filter((member) => isLive(member) && !isHidden(member.address)).map(({ address }) => address);
}

/** Whether an address is valid at least as far as another one: on a machine, in a private network, or everywhere. */
export function isAsReachable(address: Address, other: Address): boolean {
  const rankOf = (one: Address) => isLoopback(one) ? 0 : hasPublicHost(`http://${localAddressOf(one)}`) ? 2 : 1;
  return rankOf(address) >= rankOf(other);
}

/** The address for another machine: that of the server with this status, or of another one if that is hidden. */
export function entranceOf({ address, members }: Pick<StatusAnswer, "address" | "members">): Address {
  if (!isHidden(address)) return address;
  return reachableAddresses(members)[0] ?? localAddressOf(address);
}

/**
 * The address of the server's page. If the server has a domain, it is at the domain: the certificate does not know the
 * IP address.
 */
export function pageAddress(
  { id, members, page, sites = [] }: Pick<StatusAnswer, "id" | "members" | "page" | "sites">,
): string | undefined {
  if (page !== undefined) return page;
  const web = members.find((member) => member.id === id)?.web;
  if (web === undefined) return undefined;
  const { port, protocol } = new URL(web);
  const site = sites.map(({ url }) => new URL(url)).find((url) =>
    url.port === port && url.protocol === protocol && !isIpAddress.test(url.hostname)
  );
  return site?.href ?? web;
}

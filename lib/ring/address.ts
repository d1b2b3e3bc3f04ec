/**
 * An address: where a server listens, as `host:port`, with an IPv6 host in brackets.
 *
 * Addresses are compared as text. So all servers use the spelling in which a server announces its own address.
 *
 * A hidden server can only connect out, as from behind a router. Its address is a name that no DNS server knows: its
 * host in its own network, the beginning of its ID, and `.hidden`. So two homes that both have 192.168.1.10 have
 * different addresses, and the core needs to know nothing of routers.
 */

/** `host:port`, for example `127.0.1.1:4043` or `[::1]:4043`. */
export type Address = string;

/** An address in its two parts; `host` is without brackets. */
export interface HostAndPort {
  readonly host: string;
  readonly port: number;
}

/** The port of servers, by default. */
export const portDefault = 4043;

/** The most characters an address may have: a DNS name of 253, brackets, a colon and a port. */
export const addressLengthMax = 262;

/** Writes the two parts as one address: `formatAddress({ host: "::1", port: 1 })` is `[::1]:1`. */
export function formatAddress({ host, port }: HostAndPort): Address {
  return host.includes(":") ? `[${host}]:${port}` : `${host}:${port}`;
}

/** Reads an address, or returns `undefined` if `text` is not `host:port` with a port of 1–65535. */
export function parseAddress(text: string): HostAndPort | undefined {
  if (text.length > addressLengthMax) return undefined;
  const match = /^(?:\[([0-9a-fA-F:.]+)\]|([A-Za-z0-9._-]+)):([0-9]{1,5})$/.exec(text);
  if (match === null) return undefined;
  const host = match[1] ?? match[2];
  const port = Number(match[3]);
  if (host === undefined || port < 1 || port > 65535) return undefined;
  return { host, port };
}

/** How many digits of its ID the address of a hidden server has. */
const hiddenIdDigits = 8;

const hiddenAddress = /^(.+)\.([0-9a-f]{8})\.hidden(:[0-9]+)$/;

/** The address of a hidden server that listens at `local`: `192.168.1.10.3f9a2c1b.hidden:4043`. */
export function hideAddress(local: Address, id: string): Address {
  const end = local.lastIndexOf(":");
  // A name has no colons, so those of an IPv6 address become underscores.
  const host = local.slice(0, end).replace(/^\[|\]$/g, "").replaceAll(":", "_");
  return `${host}.${id.slice(0, hiddenIdDigits)}.hidden${local.slice(end)}`;
}

/** Whether this is the address of a hidden server. */
export function isHidden(address: Address): boolean {
  return hiddenAddress.test(address);
}

/** The beginning of the ID of a hidden server; `undefined` for other addresses. */
export function hiddenIdOf(address: Address): string | undefined {
  return hiddenAddress.exec(address)?.[2];
}

/** The address at which the machines in its own network reach a server. It differs only for a hidden server. */
export function localAddressOf(address: Address): Address {
  const [, host, , port] = hiddenAddress.exec(address) ?? [];
  if (host === undefined) return address;
  const isIpv6 = /^[0-9a-f]*(_[0-9a-f.]*){2,}$/i.test(host);
  return `${isIpv6 ? `[${host.replaceAll("_", ":")}]` : host}${port}`;
}

/** Whether a server that listens on `host` listens on all addresses of its machine: `0.0.0.0` or `::`. */
export function isWildcard(host: string): boolean {
  return /^0+(\.0+){0,3}$/.test(host) || /^[0:]*:[0:]*$/.test(host);
}

/** Whether an address, with or without a port, can be reached from this machine only. */
export function isLoopback(text: string): boolean {
  const host = parseAddress(localAddressOf(text))?.host ?? text;
  return /^127(\.[0-9]+){1,3}$/.test(host) || host === "::1" || host.toLowerCase() === "localhost";
}

/**
 * Returns a loopback address among those of a ring, if the ring is not on one machine: the other machines cannot reach
 * it. `here` is an address of this machine.
 */
export function findLocalAddress(addresses: readonly Address[], here: Address): Address | undefined {
  const hostOf = (address: Address) => parseAddress(address)?.host;
  // A server on a loopback address only has contact with its own machine.
  const isHere = (address: Address) => isLoopback(here) || isLoopback(address) || hostOf(address) === hostOf(here);
  return addresses.every(isHere) ? undefined : addresses.find(isLoopback);
}

/** The address of a client's machine for other servers. A client on the machine of `server` may have used loopback. */
export function machineOf(client: string, server: Address): string {
  return isLoopback(client) ? parseAddress(localAddressOf(server))?.host ?? client : client;
}

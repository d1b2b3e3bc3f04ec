/** Lists of hosts, as Deno's permission for the network takes them. */

/**
 * Loopback addresses, private networks (100.64.0.0/10 is also Tailscale), and the addresses for listening on all of
 * them.
 */
export const privateHosts: readonly string[] = [
  "127.0.0.0/8",
  "[::1]",
  "localhost",
  "10.0.0.0/8",
  "172.16.0.0/12",
  "192.168.0.0/16",
  "100.64.0.0/10",
  "0.0.0.0",
  "[::]",
];

/**
 * Addresses that are never allowed: link-local addresses, and those of cloud metadata services, which give out the
 * credentials of a machine (AWS, Google, Alibaba, Oracle, Azure).
 */
export const deniedHosts: readonly string[] = [
  ...["169.254.0.0/16", "100.100.100.200", "192.0.0.192", "168.63.129.16"],
  ...["[fd00:ec2::254]", "[fd20:ce::254]"],
];

/** `RING_NET` is not valid. The message tells the user. */
export class HostListError extends Error {
  override readonly name = "HostListError";
}

/**
 * Reads `RING_NET`, a list of hosts separated by commas.
 *
 * @throws {HostListError} if the list is not valid.
 */
export function parseHostList(text: string): readonly string[] {
  const hosts = text.split(",").map((host) => host.trim()).filter((host) => host !== "");
  const invalid = hosts.find((host) => !isHost(host));
  if (invalid === undefined) return hosts;
  throw new HostListError(
    `Cannot read RING_NET: ${JSON.stringify(invalid)} is not a host. Write host names, IPv4 addresses ` +
      "or networks such as 203.0.113.0/24, or IPv6 addresses in brackets, separated by commas",
  );
}

/**
 * Whether a text is one of
 *
 * - a name, `example.com`, or all names in a domain, `*.example.com`,
 * - an IPv4 address or network, `203.0.113.0/24`,
 * - an IPv6 address in brackets, `[2001:db8::1]`. Deno does not support IPv6 networks.
 *
 * Names and addresses may have a port.
 */
export function isHost(text: string): boolean {
  const bracketed = /^(\[[0-9a-f:.]+\])(?::(\d{1,5}))?$/i.exec(text);
  if (bracketed !== null) {
    const [, address, port] = bracketed;
    return URL.canParse(`http://${address}/`) && isPort(port);
  }
  const [, name = "", bits, port] = /^([^:/]+)(?:\/(\d{1,2})|:(\d{1,5}))?$/.exec(text) ?? [];
  if (bits !== undefined) return isIpv4(name) && Number(bits) <= 32;
  return (isIpv4(name) || isHostName(name.replace(/^\*\./, ""))) && isPort(port);
}

const nameLengthMax = 253;
const label = /^\w([\w-]{0,61}\w)?$/;

/** Whether a text is a DNS name, and not an IP address. */
export function isHostName(text: string): boolean {
  const labels = text.replace(/\.$/, "").split(".");
  return text.length <= nameLengthMax && /[a-z]/i.test(text) && labels.every((part) => label.test(part));
}

function isIpv4(text: string): boolean {
  const parts = text.split(".");
  return parts.length === 4 && parts.every((part) => /^\d{1,3}$/.test(part) && Number(part) <= 255);
}

function isPort(digits: string | undefined): boolean {
  return digits === undefined || (Number(digits) >= 1 && Number(digits) <= 65535);
}

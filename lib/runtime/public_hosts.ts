/** Tells hosts in private networks from those on the internet. */
import { BlockList, isIP } from "node:net";

/** Loopback, private, shared and link-local addresses (the IANA registries of special-purpose addresses). */
const privateNetworks = new BlockList();
for (
  const [network, bits] of [
    ["127.0.0.0", 8],
    ["10.0.0.0", 8],
    ["172.16.0.0", 12],
    ["192.168.0.0", 16],
    ["100.64.0.0", 10],
    ["169.254.0.0", 16],
  ] as const
) privateNetworks.addSubnet(network, bits, "ipv4");
for (const [network, bits] of [["::1", 128], ["fc00::", 7], ["fe80::", 10]] as const) {
  privateNetworks.addSubnet(network, bits, "ipv6");
}

/** Host names that no public name server resolves, so that no site can point them to this server. */
export const privateName = /^[^.]+$|\.(localhost|local|internal|home\.arpa)$/;

/** Whether the host of a URL can be one on the internet: a public address, or a name that is not a local one. */
export function hasPublicHost(url: string): boolean {
  const host = URL.parse(url)?.hostname.replace(/^\[|\]$/g, "") ?? "";
  return isIP(host) === 0 ? host !== "" && !privateName.test(host) : isPublicAddress(host);
}

/** Whether a text is an IP address of the internet. */
export function isPublicAddress(text: string): boolean {
  const [address = ""] = text.split("%", 1);
  const version = isIP(address);
  return version !== 0 && !privateNetworks.check(address, version === 4 ? "ipv4" : "ipv6");
}

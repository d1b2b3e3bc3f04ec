/** A `--domain` that is the server's own IP address follows the server to a new one. */
import { isIP } from "node:net";
import { isPublicAddress } from "../../runtime/public_hosts.ts";
import { isWildcard, parseAddress } from "../../ring/address.ts";
import { domainNameIn } from "./server_flags.ts";

/** The values of `--ip` and `--advertise`. */
interface Addresses {
  readonly ip?: string | undefined;
  readonly advertise?: string | undefined;
}

/** Replaces a former address of the server in the values of `--domain` by the new one of its kind: public or private. */
export function followAddress(
  domains: readonly string[],
  { before, after }: { readonly before: Addresses; readonly after: Addresses },
): readonly string[] {
  const [former, present, names] = [ipsOf(before), ipsOf(after), domains.map(domainNameIn)];
  return domains.flatMap((text) => {
    const name = domainNameIn(text);
    const ip = present.find((ip) => isPublicAddress(ip) === isPublicAddress(name));
    if (!former.includes(name) || present.includes(name) || ip === undefined) return text;
    return names.includes(ip) ? [] : text.replace(/^[^=]*/, ip);
  });
}

function ipsOf({ ip = "", advertise = "" }: Addresses): readonly string[] {
  return [parseAddress(advertise)?.host ?? advertise, ip].map(domainNameIn)
    .filter((host) => isIP(host) !== 0 && !isWildcard(host));
}

/** The values of `--domain` from one start to the next: no host name is dropped, and an IP address follows the server. */
import { isIP } from "node:net";
import { isPublicAddress } from "../../runtime/public_hosts.ts";
import { isWildcard, parseAddress } from "../../ring/address.ts";
import { domainNameIn } from "../flags/site_values.ts";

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

/**
 * The former values and the given ones. The former order stays, as the web UI is at the first name. A new IP address
 * replaces the missing ones of its family; other missing addresses come last, as the machine may have lost them.
 */
export function joinDomains(former: readonly string[], given: readonly string[]): readonly string[] {
  const [formerNames, givenNames] = [former.map(domainNameIn), given.map(domainNameIn)];
  const newFamilies = givenNames.filter((name) => !formerNames.includes(name)).map((name) => isIP(name));
  const { staying = [], doubtful = [] } = Object.groupBy(former, (text) => {
    const name = domainNameIn(text);
    if (isIP(name) === 0 || givenNames.includes(name)) return "staying";
    return newFamilies.includes(isIP(name)) ? "replaced" : "doubtful";
  });
  const all = new Map([...staying, ...given, ...doubtful].map((text) => [domainNameIn(text), text]));
  // The given values alone keep their order, and their mistakes.
  return all.size === new Set(givenNames).size ? given : [...all.values()];
}

function ipsOf({ ip = "", advertise = "" }: Addresses): readonly string[] {
  return [parseAddress(advertise)?.host ?? advertise, ip].map(domainNameIn)
    .filter((host) => isIP(host) !== 0 && !isWildcard(host));
}

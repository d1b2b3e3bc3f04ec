/** The name of a server without `--name`. */
import { isLoopback } from "../../ring/address.ts";
import { hostName } from "../../sync/host_name.ts";

/**
 * The name of this machine without its domain, for a server that listens on `ip`. `undefined` on a loopback address:
 * all servers of such a ring are on one machine, so its name tells nothing.
 */
export function hostNameAt(ip: string): string | undefined {
  return isLoopback(ip) ? undefined : hostName();
}

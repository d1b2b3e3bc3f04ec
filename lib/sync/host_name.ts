/** The name of this machine: for a server without `--name`, and for the copies that a mirror makes in a conflict. */
import { isServerName, serverNameLengthMax } from "../protocol/wire/server_name.ts";
import { isLoopback } from "../ring/address.ts";
import { isGranted } from "../runtime/permissions.ts";

/** The name of this machine without its domain; `undefined` if it has none that can be used. `cuts` a long one. */
export function hostName({ cuts = false } = {}): string | undefined {
  if (!isGranted({ name: "sys", kind: "hostname" })) return undefined;
  const [whole = ""] = Deno.hostname().split(".");
  const name = cuts ? whole.slice(0, serverNameLengthMax) : whole;
  return isServerName(name) && name !== "localhost" ? name : undefined;
}

/**
 * The name of this machine without its domain, for a server that listens on `ip`. `undefined` on a loopback address:
 * all servers of such a ring are on one machine, so its name tells nothing.
 */
export function hostNameAt(ip: string): string | undefined {
  return isLoopback(ip) ? undefined : hostName();
}

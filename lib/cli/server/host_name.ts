/** The name of this machine: for a server without `--name`, and for the copies that a mirror makes in a conflict. */
import { isServerName } from "../../protocol/wire/server_name.ts";
import { isLoopback } from "../flags/flag_value.ts";

/**
 * The name of this machine without its domain, for a server that listens on `ip`. `undefined` on a loopback address: all
 * servers of such a ring are on one machine, so its name tells nothing.
 */
export function hostNameAt(ip: string): string | undefined {
  return isLoopback(ip) ? undefined : hostName();
}

/** The name of this machine without its domain; `undefined` if it has none that can be used. */
export function hostName(): string | undefined {
  const { state } = Deno.permissions.querySync({ name: "sys", kind: "hostname" });
  if (state !== "granted") return undefined;
  const [name = ""] = Deno.hostname().split(".");
  return isServerName(name) && name !== "localhost" ? name : undefined;
}

/** The name of this machine: for a server without `--name`, and for the copies that a mirror makes in a conflict. */
import { isServerName } from "../protocol/wire/server_name.ts";

/** The name of this machine without its domain; `undefined` if it has none that can be used. */
export function hostName(): string | undefined {
  const { state } = Deno.permissions.querySync({ name: "sys", kind: "hostname" });
  if (state !== "granted") return undefined;
  const [name = ""] = Deno.hostname().split(".");
  return isServerName(name) && name !== "localhost" ? name : undefined;
}

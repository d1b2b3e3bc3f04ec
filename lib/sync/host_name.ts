/** The name of this machine: for a server without `--name`, and for the copies that a mirror makes in a conflict. */
import { isServerName } from "../protocol/wire/server_name.ts";
import { isGranted } from "../runtime/permissions.ts";

/** The name of this machine without its domain; `undefined` if it has none that can be used. */
export function hostName(): string | undefined {
  if (!isGranted({ name: "sys", kind: "hostname" })) return undefined;
  const [name = ""] = Deno.hostname().split(".");
  return isServerName(name) && name !== "localhost" ? name : undefined;
}

/**
 * The last command of each client that no undo takes back, such as `key remove ben`. Such commands are not in the log,
 * so each client has an empty file whose origin is that command. `ring undo` stops there.
 */
import { hash } from "node:crypto";
import { internalNames } from "../../protocol/internal_files/names.ts";
import { type CommandKind, commandKindOf } from "../../protocol/records/command_kind.ts";
import type { Origin } from "../../protocol/records/origin.ts";
import { isLoopback } from "../../ring/address.ts";

/** A computer is known by its name, and a client with the secret by its IP address. */
export type Client = Pick<Origin, "by" | "computer">;

/** The file of a client. */
export function lastCommandFileOf({ by = "", computer }: Client): string {
  return internalNames.lastCommands + hash("sha256", computer ?? (isLoopback(by) ? "" : by), "hex").slice(0, 16);
}

/** Whether a write is that of a client. A browser is known by its address: a computer may have logged in a phone. */
export function isSameClient(write: Client & Pick<Origin, "login">, client: Client): boolean {
  const computer = write.login === undefined ? write.computer : undefined;
  return computer === client.computer && (computer !== undefined || isSameMachine(write, client));
}

/** Whether two clients have one address. A local client can appear with any loopback address. */
function isSameMachine({ by: a }: Client, { by: b }: Client): boolean {
  return a !== undefined && b !== undefined && (a === b || (isLoopback(a) && isLoopback(b)));
}

/** The remedy for each kind of such commands. */
const remedies: Partial<Record<CommandKind["type"], (names: string) => string>> = {
  addKey: (name) => `To revoke that key, run \`ring key remove ${name}\``,
  removeKey: (name) => `To create that key again, with a new password, run \`ring key add ${name}\` with its folders`,
  siteOff: () => "To have a site folder again, run `ring site FOLDER/`",
  site: () => "To turn the site folder off, run `ring site --off`",
  mount: (folder) => `To remove that folder, run \`ring unmount ${folder}\``,
  unmount: (folder) => `To bring that folder back, run \`ring mount ${folder}\` with its bucket`,
  private: (names) => `To make it public again, run \`ring public ${names}\``,
  public: (names) => `To make it private again, run \`ring private ${names}\``,
  forget: () => "To bring a machine back, run `ring invite`, and there `ring join` or `ring server --join`",
};

/** The error for an undo without an ID after such a command. */
export function lastCommandText(origin: Origin): string {
  const kind = commandKindOf(origin);
  const remedy = remedies[kind.type]?.(("names" in kind ? kind.names : undefined) ?? "…");
  return [
    `The last command is "${origin.what ?? ""}", which cannot be undone, so nothing was changed`,
    ...remedy === undefined ? [] : [remedy],
    "For an earlier command, run `ring undo ID`: `ring log` shows the IDs",
  ].join(". ");
}

/**
 * The last command of each client that no undo takes back, such as `key remove ben`. Such commands are not in the log,
 * so each client has an empty file whose origin is that command. `ring undo` stops there.
 */
import { hash } from "node:crypto";
import { internalNames } from "../../protocol/internal_files/names.ts";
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

/** The beginnings of such commands, each with its remedy. `$1` is the rest of the command. */
const remedies: readonly (readonly [RegExp, string])[] = [
  [/^key add (.*)/s, "To revoke that key, run `ring key remove $1`"],
  [/^key remove (.*)/s, "To create that key again, with a new password, run `ring key add $1` with its folders"],
  [/^site --off$/, "To have a site folder again, run `ring site FOLDER/`"],
  [/^site .*/s, "To turn the site folder off, run `ring site --off`"],
  [/^mount (.*)/s, "To remove that folder, run `ring unmount $1`"],
  [/^unmount (.*)/s, "To bring that folder back, run `ring mount $1` with its bucket"],
  [/^private (.*)/s, "To make it public again, run `ring public $1`"],
  [/^public (.*)/s, "To make it private again, run `ring private $1`"],
  [
    /^(?:forget|secret) .*/s,
    "To bring a machine back, run `ring invite`, and there `ring join` or `ring server --join`",
  ],
];

/** The error for an undo without an ID after such a command. */
export function lastCommandText(what: string): string {
  const remedy = remedies.filter(([pattern]) => pattern.test(what)).slice(0, 1).map((rule) => what.replace(...rule));
  return [
    `The last command is "${what}", which cannot be undone, so nothing was changed`,
    ...remedy,
    "For an earlier command, run `ring undo ID`: `ring log` shows the IDs",
  ].join(". ");
}

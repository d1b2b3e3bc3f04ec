/**
 * Turns the ID of a command into the time before it. The log has only the writes whose versions are kept, so a command
 * can lose its first writes, or all of them. Its ID still has the time of its start, by the clock that has made it.
 */
import type { RingClient } from "../../client/client.ts";
import { isNotFound, RingError } from "../../client/ring_error.ts";
import { commandTime, isCommandId } from "../../protocol/records/command_id.ts";
import { isTyped } from "../../protocol/records/command_kind.ts";
import type { LoggedCommand } from "../../protocol/requests.ts";
import { keepMsDefault } from "../../storage/versions/version_rules.ts";
import type { PastTime } from "../flags/flag_value.ts";
import { findCommand } from "./log.ts";

interface Retry {
  /** Returns the user's command with another `--at TIME`, as a dry run. */
  readonly retry: (at: string) => string;
}

/**
 * The time that the user means, in milliseconds since 1970.
 *
 * @throws {RingError} `notFound` if it is the ID of a command that the server does not know.
 */
export async function resolveTime(client: RingClient, at: PastTime, { retry }: Retry): Promise<number> {
  if (typeof at === "number") return at;
  const command = await findCommand(client, at);
  if (command !== undefined) return await findTimeBefore(client, command);
  const error = new RingError("notFound", `There is no command ${at}; \`ring log\` shows the last ones`);
  throw await withTimeOfId(client, { id: at, error, retry });
}

/** Only the ID of a program's writes has a reliable time: a server has made it at the first write. */
async function findTimeBefore(client: RingClient, command: LoggedCommand): Promise<number> {
  const logged = command.from - 1;
  if (isTyped(command) || !await mayLackWrites(client, command.id)) return logged;
  const start = timeBeforeId(command.id);
  // The writes of earlier commands stay.
  for await (const { from, until } of client.log()) {
    if (from <= logged) return Math.min(logged, Math.max(start, until));
  }
  return Math.min(logged, start);
}

/** Adds a way out to the error for an unknown ID, if versions of its time were dropped. */
export async function withTimeOfId(
  client: RingClient,
  { id, error, retry }: Retry & { readonly id: string; readonly error: unknown },
): Promise<unknown> {
  const isUnknown = isNotFound(error) && isCommandId(id);
  if (!isUnknown || !await mayLackWrites(client, id) || await isBeforeHistory(client, id)) return error;
  return new RingError("notFound", `${error.message}. ${adviseTimeOfId(id, { retry })}`, { cause: error });
}

/** The sentences that offer the time in an ID instead of the ID. */
export function adviseTimeOfId(id: string, { retry }: Retry): string {
  const line = retry(`--at ${new Date(timeBeforeId(id)).toISOString()}`);
  return "Versions from that time were evicted, so the log is incomplete. " +
    `Try the time at which the command ran: ${line}`;
}

/** The last moment before a command has begun, in milliseconds since 1970. */
export function timeBeforeId(id: string): number {
  return commandTime(id) - 1;
}

/** Whether the server lacks versions since the start of a command, although their time is not over. */
async function mayLackWrites(client: RingClient, id: string): Promise<boolean> {
  if (await client.keptFrom() < commandTime(id)) return false;
  const { keepMs = keepMsDefault } = await client.status();
  return commandTime(id) > Date.now() - keepMs;
}

/** Whether the ring has no history at all for the time of an ID, although it has dropped nothing: it is younger. */
async function isBeforeHistory(client: RingClient, id: string): Promise<boolean> {
  if ((await client.status()).dropped !== undefined) return false;
  try {
    // A folder without files has no gaps of its own.
    await client.plan({ prefix: `${id}/`, at: timeBeforeId(id) });
    return false;
  } catch (error) {
    if (error instanceof RingError && !client.closed) return true;
    throw error;
  }
}

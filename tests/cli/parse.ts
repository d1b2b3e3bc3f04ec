/** Reads command lines as `ring` does, but runs nothing, and ignores the variables of this process. */
import { assert } from "@std/assert";
import { type Call, parseCall, type RunCall, tableOf } from "../../lib/cli/command.ts";
import { readCommonSettings } from "../../lib/cli/connection/common_flags.ts";
import { parseFlags } from "../../lib/cli/flags/parse_flags.ts";
import type { Variables } from "../../lib/cli/flags/variables.ts";
import { mirrorCommand, readMirror } from "../../lib/features/mirror/cli/mirror.ts";
import { commands } from "../../lib/cli/commands.ts";
import { parseClient } from "../../lib/cli/ring_client.ts";

const none: Variables = () => undefined;

/**
 * Reads the words that follow `ring`; `undefined` if the first one is no command.
 *
 * @throws {UsageError} if the others are not valid.
 */
export async function parseWords([name, ...args]: readonly string[], variables = none): Promise<Call | undefined> {
  if (name === "client") return await parseClient(args, { commands, variables });
  const row = commands.find((row) => row.name === name);
  return row && await parseCall(row, args, { commands, variables });
}

/** Reads the words after `ring`, which have to run a command. */
export async function parseRun(words: readonly string[], variables = none): Promise<RunCall> {
  const call = await parseWords(words, variables);
  assert(call?.type === "run", `ring ${words.join(" ")} runs no command`);
  return call;
}

/** Reads the words after `ring mirror`, for a call of `mirrorFolder`. */
export function parseMirror(args: readonly string[]) {
  const given = parseFlags(args, tableOf("mirror", { command: mirrorCommand }), none);
  return { flags: readMirror(given), settings: readCommonSettings(given, { variables: none, usesRing: true }) };
}

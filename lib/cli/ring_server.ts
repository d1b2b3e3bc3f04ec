/** Begins `ring server`. The command itself is in `server/server.ts`. */
import { configureLog, logger } from "../runtime/log.ts";
import { readVariable } from "../runtime/permissions.ts";
import { parseCall } from "./command.ts";
import { rowOf } from "./commands.ts";
import type { ExitCode } from "./errors.ts";
import { variableOf } from "./flags/variables.ts";
import { beginCommand, runCall } from "./runner.ts";
import { writesToJournal } from "./server/under_systemd.ts";
import { listVariables, warningsAbout } from "./server/unknown_variables.ts";

/** Runs `ring server` with these arguments, and returns its exit code. */
export async function runServer(args: readonly string[]): Promise<ExitCode> {
  const parsing = beginCommand();
  // Reads the log format before all other arguments, so that errors in the arguments are logged in this format, too.
  const [, format = readVariable(variableOf("log-format"))] =
    /(?:^| )--?log-format[= ](\w+)(?: |$)/.exec(args.join(" ")) ?? [];
  configureLog({ verbose: false, format: format === "json" ? "json" : "text", isJournal: writesToJournal() });
  // Before the flags: a misspelt variable may be the reason for their error.
  for (const warning of warningsAbout(listVariables())) logger("server").warn(warning);
  return await runCall(await parseCall(rowOf("server"), args, parsing));
}

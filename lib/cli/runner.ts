/** Runs every command: finds its ring, and prints its help, or its JSON object. */
import { printable } from "../protocol/records/name.ts";
import { describeUnreached } from "../protocol/unreached.ts";
import { configureLog } from "../runtime/log.ts";
import { isPlainBuild, readVariable, refuseWithoutPrompt } from "../runtime/permissions.ts";
import { askOnStderr } from "../runtime/question.ts";
import { type Call, parseCall, type Parsing, type RunCall, type UrlCall } from "./command.ts";
import { commands } from "./commands.ts";
import { findRing, keepAnswering, otherRingWarning, thisMachine } from "./connection/find_ring.ts";
import { CommandContext, type Outcome } from "./context.ts";
import { type ExitCode, exitCode } from "./errors.ts";
import { helpText } from "./flags/help.ts";
import { printText } from "./output.ts";

/** Runs a command of the table, or else `ring` without a command. `main.ts` dispatches `server` and `client`. */
export async function runOtherCommand(words: readonly string[]): Promise<ExitCode> {
  const [name, ...args] = words;
  const row = commands.find((row) => row.name === name);
  if (row === undefined) return await (await import("./overview.ts")).runWithoutCommand(words);
  return await runCall(await parseCall(row, args, beginCommand()));
}

/** The first step of every command. Returns the surroundings of its command line. */
export function beginCommand(): Parsing {
  // Commands use files in too many places to ask for each one. Deno prompts only at a terminal.
  if (isPlainBuild && Deno.stdin.isTerminal() && Deno.stderr.isTerminal()) {
    for (const name of ["read", "write"] as const) refuseWithoutPrompt({ name });
  }
  return { commands, variables: readVariable };
}

/** Runs a command whose arguments are read, or prints its help. Returns its exit code. */
export async function runCall(call: Call): Promise<ExitCode> {
  if (call.type === "help") {
    await printText(helpText(call.manual));
    return exitCode.done;
  }
  const { name, command: { ring: use }, settings } = call;
  configureLog({ verbose: settings.verbose, logsAll: settings.logsAll, format: "text", quiet: true });
  const target = { ...settings, isForServer: use === "prefersFolder", stopsServer: use === "stopsServer" };
  const ring = use === "none" ? { addresses: [] } : findRing(target, thisMachine);
  const context = new CommandContext({ ...settings, ...ring, name });
  const warning = use === "reads" ? undefined : otherRingWarning(ring);
  if (warning !== undefined) context.remark(warning);
  const { exitCode: code = exitCode.done, json } = await perform(call, context);
  keepAnswering(ring, context.answering);
  context.assertPrinted();
  context.printResult(json, { ok: code === exitCode.done });
  return code;
}

/** Calls the function of a command. */
export async function perform(call: RunCall | UrlCall, context: CommandContext): Promise<Outcome> {
  const { command } = call;
  const options = call.type === "run" ? call.options : call.readOptions(
    await context.ask(async (client) => (await import("./ring_urls.ts")).findNames(client, call.urls)),
  );
  const isLasting = command.reconnects?.(options);
  using _ = isLasting ? undefined : context.keepConnection();
  using _questions = context.json ? askOnStderr(() => context.showNotes()) : undefined;
  const run = async () => withForeseenExit(await command.run(context, options));
  if (isLasting) return await run();
  const servers = context.unreached = new Map();
  try {
    const outcome = await run();
    return servers.size === 0 ? outcome : { ...outcome, json: { ...outcome.json, unreached: [...servers.values()] } };
  } finally {
    if (servers.size > 0) context.warn(printable(describeUnreached([...servers.values()])));
  }
}

/** Gives a dry run that the ring would refuse the exit code of the real run (`VerdictResult`). */
function withForeseenExit(outcome: Outcome): Outcome {
  const { dryRun, refusal, isTemporary } = outcome.json;
  if (!dryRun || (refusal === undefined && !isTemporary)) return outcome;
  return { ...outcome, exitCode: outcome.exitCode || (isTemporary ? exitCode.unavailable : exitCode.failed) };
}

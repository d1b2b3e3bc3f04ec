/** Runs every command: reads its arguments, finds its ring, and prints its help, its error, or its JSON object. */
import { printable } from "../protocol/records/name.ts";
import { describeUnreached } from "../protocol/unreached.ts";
import { configureLog } from "../runtime/log.ts";
import { isPlainBuild, readVariable, refuseWithoutPrompt } from "../runtime/permissions.ts";
import { askOnStderr } from "../runtime/question.ts";
import { parseCall, type RunCall } from "./command.ts";
import { commands } from "./commands.ts";
import { findRing, keepAnswering, otherRingWarning, thisMachine } from "./connection/find_ring.ts";
import { CommandContext, type Outcome } from "./context.ts";
import { type ExitCode, exitCode } from "./errors.ts";
import { asksFor, reportFailure } from "./failure.ts";
import { helpText } from "./flags/help.ts";
import { printText } from "./output.ts";
import { catchUncaught } from "./uncaught_errors.ts";

/** Runs the command of this process, and ends the process. */
export async function runProcess(): Promise<never> {
  const verbose = asksFor(Deno.args, "verbose");
  const fail = (error: unknown) => Deno.exit(reportFailure(error, { verbose }));
  // Reports an error that nothing has caught in one line, not with a stack trace.
  catchUncaught(fail);
  return Deno.exit(await runWords(Deno.args).catch(fail));
}

/** Runs `ring` with these words, and returns its exit code. */
export async function runWords(words: readonly string[]): Promise<ExitCode> {
  try {
    const [name, ...args] = words;
    const row = commands.find((row) => row.name === name);
    if (row === undefined) return await (await import("./overview.ts")).runWithoutCommand(words);
    // Commands use files in too many places to ask for each one. Deno prompts only at a terminal.
    if (isPlainBuild && Deno.stdin.isTerminal() && Deno.stderr.isTerminal()) {
      for (const name of ["read", "write"] as const) refuseWithoutPrompt({ name });
    }
    (await row.load()).setUp?.(args);
    const call = await parseCall(row, args, { commands, variables: readVariable });
    if (call.type === "run") return await runCall(call);
    await printText(helpText(call.manual));
    return exitCode.done;
  } catch (error) {
    return reportFailure(error, { json: asksFor(words, "json"), verbose: asksFor(words, "verbose") });
  }
}

async function runCall(call: RunCall): Promise<ExitCode> {
  const { name, command: { ring: use }, settings } = call;
  configureLog({ verbose: settings.verbose, format: "text", quiet: true });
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
export async function perform({ command, options }: RunCall, context: CommandContext): Promise<Outcome> {
  const isLasting = command.reconnects?.(options);
  using _ = isLasting ? undefined : context.keepConnection();
  using _questions = context.json ? askOnStderr(() => context.showNotes()) : undefined;
  if (isLasting) return await command.run(context, options);
  const servers = context.unreached = new Map();
  try {
    const outcome = await command.run(context, options);
    return servers.size === 0 ? outcome : { ...outcome, json: { ...outcome.json, unreached: [...servers.values()] } };
  } finally {
    if (servers.size > 0) context.warn(printable(describeUnreached([...servers.values()])));
  }
}

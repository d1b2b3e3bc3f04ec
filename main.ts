/** `ring`: runs the command that the first argument names, and exits with its exit code. */
import { commands } from "./lib/cli/commands.ts";
import type { ExitCode } from "./lib/cli/errors.ts";
import { asksFor, reportFailure } from "./lib/cli/failure.ts";

/** Runs the command with these words, and returns its exit code. */
export async function main(words: readonly string[]): Promise<ExitCode> {
  const run = commands.find(({ name }) => name === words[0])?.run;
  if (run !== undefined) return await run(words.slice(1));
  return await (await import("./lib/cli/ring_command.ts")).runRing(words);
}

if (import.meta.main) {
  const verbose = asksFor(Deno.args, "verbose");
  const fail = (error: unknown) => Deno.exit(reportFailure(error, { verbose }));
  // Reports an error that nothing has caught in one line, not with a stack trace.
  addEventListener("error", (event) => fail(event.error));
  addEventListener("unhandledrejection", (event) => fail(event.reason));
  Deno.exit(await main(Deno.args).catch(fail));
}

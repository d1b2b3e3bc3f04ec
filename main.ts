/**
 * `ring`: runs a server, or a client. Every form of the program dispatches here. A full build first gives the command
 * its permissions (`lib/cli/start/start.ts`), and then calls {@linkcode runProcess}.
 */
import type { ExitCode } from "./lib/cli/errors.ts";
import { asksFor, reportFailure } from "./lib/cli/failure.ts";
import { runOtherCommand } from "./lib/cli/runner.ts";
import { catchUncaught } from "./lib/cli/uncaught_errors.ts";
import { exitIfTooOld } from "./lib/runtime/system/deno_version.ts";

/** Runs `ring` with these words, and returns its exit code. Each command loads only its own modules. */
export async function main(words: readonly string[]): Promise<ExitCode> {
  const [name, ...args] = words;
  try {
    switch (name) {
      case "server": {
        const { runServer } = await import("./lib/cli/ring_server.ts");
        return await runServer(args);
      }
      case "client": {
        const { runClient } = await import("./lib/cli/ring_client.ts");
        return await runClient(args);
      }
      default:
        // `ring put`, `ring get` and the others in `lib/cli/commands.ts`; or the help.
        return await runOtherCommand(words);
    }
  } catch (error) {
    return reportFailure(error, { json: asksFor(words, "json"), verbose: asksFor(words, "verbose") });
  }
}

/** Runs the command of this process, and ends the process. */
export async function runProcess(): Promise<never> {
  const verbose = asksFor(Deno.args, "verbose");
  const fail = (error: unknown) => Deno.exit(reportFailure(error, { verbose }));
  // Reports an error that nothing has caught in one line, not with a stack trace.
  catchUncaught(fail);
  return Deno.exit(await main(Deno.args).catch(fail));
}

if (import.meta.main) {
  exitIfTooOld();
  // The build makes a script of this file, which cannot await here. A command that never ends has failed.
  Deno.exitCode = 1;
  void runProcess();
}

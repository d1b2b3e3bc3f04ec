/**
 * `ring`: runs the command that the first argument names (`lib/cli/commands.ts`), and exits with its exit code.
 *
 * A full build begins in `lib/cli/start/start.ts`, which gives the command its permissions, and then does the same.
 */
import { runProcess, runWords } from "./lib/cli/runner.ts";
import { exitIfTooOld } from "./lib/runtime/system/deno_version.ts";

/** Runs the command with these words, and returns its exit code. */
export const main = runWords;

if (import.meta.main) {
  exitIfTooOld();
  await runProcess();
}

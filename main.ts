/**
 * `ring`: runs the command that the first argument names (`lib/cli/commands.ts`), and exits with its exit code.
 *
 * In a build, `lib/cli/start/start.ts` runs first, and gives the command its permissions.
 */
import { exitCode } from "./lib/cli/errors.ts";
import { printNote } from "./lib/cli/output.ts";
import { runProcess, runWords } from "./lib/cli/runner.ts";
import { exitIfTooOld } from "./lib/runtime/system/deno_version.ts";

/** Runs the command with these words, and returns its exit code. */
export const main = runWords;

export { runProcess };

if (import.meta.main) {
  exitIfTooOld();
  if (Deno.build.standalone) {
    printNote(
      "`deno compile main.ts` leaves out the page and the permissions. Type `deno task compile`, " +
        "which runs `deno compile` with them",
    );
    Deno.exit(exitCode.failed);
  }
  await runProcess();
}

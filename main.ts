/** `ring`: runs the command that the first argument names, and exits with its exit code. */
import type { ExitCode } from "./lib/cli/errors.ts";
import { asksFor, reportFailure } from "./lib/cli/failure.ts";

/**
 * Runs the command with these words, and returns its exit code. Imports only the module of that command: without the
 * server's modules, a client starts faster.
 */
export async function main(words: readonly string[]): Promise<ExitCode> {
  const [command, ...args] = words;
  switch (command) {
    case "server":
      return await (await import("./lib/cli/server/server_command.ts")).runServer(args);
    case "client":
      return await (await import("./lib/cli/client/client_command.ts")).runClient(args);
    case "invite":
      return await (await import("./lib/cli/client/invite_command.ts")).runInvite(args);
    case "login":
      return await (await import("./lib/cli/client/login_command.ts")).runLogin(args);
    case "key":
      return await (await import("./lib/cli/client/key_command.ts")).runKey(args);
    case "private":
      return await (await import("./lib/cli/client/private_command.ts")).runPrivate(args);
    case "public":
      return await (await import("./lib/cli/client/private_command.ts")).runPublic(args);
    case "mount":
      return await (await import("./lib/cli/client/mount_command.ts")).runMount(args);
    case "unmount":
      return await (await import("./lib/cli/client/mount_command.ts")).runUnmount(args);
    case "move":
      return await (await import("./lib/cli/client/move_command.ts")).runMove(args);
    case "service":
      return await (await import("./lib/cli/server/service_command.ts")).runService(args);
    case "upgrade":
      return await (await import("./lib/cli/server/upgrade_command.ts")).runUpgrade(args);
    case "lab":
      return await (await import("./lib/cli/server/lab_command.ts")).runLab(args);
    case "grade":
      return await (await import("./lib/cli/grade/grade_command.ts")).runGrade(args);
    default:
      return await (await import("./lib/cli/ring_command.ts")).runRing(words);
  }
}

if (import.meta.main) {
  const verbose = asksFor(Deno.args, "verbose");
  const fail = (error: unknown) => Deno.exit(reportFailure(error, { verbose }));
  // Reports an error that nothing has caught in one line, not with a stack trace.
  addEventListener("error", (event) => fail(event.error));
  addEventListener("unhandledrejection", (event) => fail(event.reason));
  Deno.exit(await main(Deno.args).catch(fail));
}

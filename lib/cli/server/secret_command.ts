/** `ring secret`: prints a new secret for a ring. */
import { Secret } from "../../protocol/wire/secret.ts";
import { type ExitCode, exitCode } from "../errors.ts";
import { type FlagTable, helpFlag, jsonFlag } from "../flags/parse_flags.ts";
import { printLine } from "../output.ts";
import { runCommand } from "../run_command.ts";

/** The flags of `ring secret`, and its help. */
export const secretFlags: FlagTable = {
  command: "ring secret",
  introduction: `\
ring secret: print a new secret for a ring

Usage
  (umask 077; ring secret > secret)    save it in a file that only you can read
  ring server --secret-file secret     start each server with a copy of that file

Most rings do not need this: the first server makes a secret, and invitations pass it on.
Use it if a script sets up the servers, or to change the secret of a ring.
`,
  groups: [{ title: "Flags", flags: [jsonFlag, helpFlag] }],
};

/** Runs `ring secret` with the arguments that follow these words; returns the exit code. */
export function runSecret(args: readonly string[]): Promise<ExitCode> {
  return runCommand(args, secretFlags, (given) => {
    const secret = Secret.generate();
    printLine(given.has("json") ? JSON.stringify({ ok: true, command: "secret", secret }) : secret);
    return Promise.resolve(exitCode.done);
  });
}

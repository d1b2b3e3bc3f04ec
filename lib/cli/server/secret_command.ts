/** `ring secret`: prints a new secret for a ring. */
import { Secret } from "../../protocol/wire/secret.ts";
import { type ExitCode, exitCode } from "../errors.ts";
import { type FlagTable, helpFlag, jsonFlag } from "../flags/parse_flags.ts";
import { printLine } from "../output.ts";
import { runCommand } from "../run_command.ts";

/** The flags of `ring secret`, and its help. */
export const secretFlags: FlagTable = {
  command: "ring secret",
  subcommands: ["change"],
  introduction: `\
ring secret: print a new secret, or change that of a running ring

Usage
  (umask 077; ring secret > secret)    save it in a file that only you can read
  ring server --secret-file secret     start each server with a copy of that file
  ring secret change                   give all servers a new secret, as after a theft
  ring secret change --without attic   all but this one

Most rings need no file: the first server makes a secret, and invitations pass it on.
\`ring secret change --help\` has the flags of that command.
`,
  groups: [{ title: "Flags", flags: [jsonFlag, helpFlag] }],
};

/** Runs `ring secret` with the arguments that follow these words; returns the exit code. */
export async function runSecret(args: readonly string[]): Promise<ExitCode> {
  if (args[0] === "change") return await (await import("../client/change_secret.ts")).runChangeSecret(args.slice(1));
  return await runCommand(args, secretFlags, (given) => {
    const secret = Secret.generate();
    printLine(given.has("json") ? JSON.stringify({ ok: true, command: "secret", secret }) : secret);
    return Promise.resolve(exitCode.done);
  });
}

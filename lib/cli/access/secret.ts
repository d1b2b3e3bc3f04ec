/** `ring secret`: prints a new secret for a ring. `change_secret.ts` has `ring secret change`. */
import { Secret } from "../../protocol/wire/secret.ts";
import type { Command } from "../command.ts";
import { changeSecretCommand } from "./change_secret.ts";

export const secretCommand: Command = {
  usage: `\
  (umask 077; ring secret > secret)    save it in a file that only you can read
  ring server --secret-file secret     start each server with a copy of that file
  ring secret change                   rotate the secret on all servers, as after a theft
  ring secret change --without attic   all but this one

Most rings need no file: the first server makes a secret, and invitations pass it on.
\`ring secret change --help\` has the flags of that command.
`,
  flagsTitle: "Flags",
  ring: "none",
  subcommands: { change: changeSecretCommand },
  run(context) {
    const secret = Secret.generate();
    context.printAnswer(secret);
    return { json: { secret } };
  },
};

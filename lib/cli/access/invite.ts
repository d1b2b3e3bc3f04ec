/** `ring invite`: prints an invitation, with which a server or a client joins the ring. */
import { makeInvitation, validMsDefault } from "../../client/invitation.ts";
import { invitedMsMax } from "../../protocol/wire/computer_messages.ts";
import { entranceOf } from "../../protocol/wire/entrances.ts";
import { isLoopback } from "../../ring/address.ts";
import { LocalError } from "../../sync/local_error.ts";
import type { Command } from "../command.ts";
import { assertNoKey } from "../connection/credential_files.ts";
import type { CommandContext, Outcome } from "../context.ts";
import { flagsWithDefaults } from "../connection/common_flags.ts";
import type { GivenFlags } from "../flags/parse_flags.ts";

/** How long an invitation can be valid, in milliseconds. */
const validRange = { min: 60_000, max: invitedMsMax };

export const inviteCommand: Command = {
  usage: `\
  ring invite                      run this in a server's folder, or after ring join
  ring server --join INVITATION    on the other machine: add a server to the ring
  ring join INVITATION             or there: only use the files of the ring
`,
  flags: [{ name: "for", value: "TIME", help: "how long the invitation is valid: 10m, 1h, 7d (1h)" }],
  flagsTitle: flagsWithDefaults,
  notes: `\
Send an invitation only to people you trust: it gives access to all files of the ring. It
can be used several times until it expires. To revoke it earlier, forget the computer that
has created it, or run: ring secret change
`,
  ring: "prefersFolder",
  run: invite,
};

async function invite(context: CommandContext, given: GivenFlags): Promise<Outcome> {
  const { secret } = await context.connectOptions();
  if (secret === undefined && context.isServiceClosed) {
    throw new LocalError(
      "Cannot invite, as only root may read the secret of this machine's service: run `sudo ring invite`",
    );
  }
  if (secret === undefined) {
    throw new LocalError(
      "Cannot invite, as there is no secret here: run this in the folder where you started a " +
        "server with the machine's own address (ring server --ip 10.0.0.1), or add " +
        "--secret-file FILE. A server on a loopback address has no secret",
    );
  }
  assertNoKey(secret, "invite");
  // The server knows the address at which others reach it, and checks the secret.
  const address = entranceOf(await context.status());
  const validMs = given.value("for")?.milliseconds(validRange) ?? validMsDefault;
  const invitation = await context.ask(async (client) =>
    client.secret?.computer === undefined
      ? makeInvitation(client.secret ?? secret, { address, validMs })
      : await client.askToMake({ act: "invite", validMs: Math.round(validMs) })
  );
  context.printAnswer(invitation);
  if (isLoopback(address)) {
    context.remark(
      `Only this machine can use the invitation, as the server listens on ${address}. ` +
        "For other machines, start the server with --ip and an address of this machine",
    );
  } else if (!context.json && Deno.stdout.isTerminal()) {
    context.remark(
      "On another machine, run `ring server --join INVITATION` to add a server, or `ring join INVITATION` to use " +
        "the files",
    );
  }
  return { json: { invitation } };
}

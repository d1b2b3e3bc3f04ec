/** Tells the ring about a command that no undo takes back (`lib/files/history/last_commands.ts`). */
import { RingError } from "../../client/ring_error.ts";
import type { CommandKind } from "../../protocol/records/command_kind.ts";
import { shortenWhat } from "../../protocol/records/origin.ts";
import type { CommandContext } from "../context.ts";

/** Notes a command that has succeeded, so that `ring undo` does not skip it. If that fails, the command stays valid. */
export async function noteLastCommand(context: CommandContext, what: string, kind: CommandKind): Promise<void> {
  try {
    await context.ask(async (client) => {
      if (client.secret?.user === undefined) await client.askComputers({ act: "done", what: shortenWhat(what), kind });
    });
  } catch (error) {
    if (!(error instanceof RingError)) throw error;
    context.warn(
      "The change is made, but the ring could not log it. Do not use `ring undo` for it: that would undo an earlier " +
        `command. ${error.message}`,
    );
  }
}

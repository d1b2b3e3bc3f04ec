/** `ring leave`: removes a running server from the ring. */
import type { Command } from "../command.ts";
import { yesFlag } from "../flags/common_flags.ts";

/** `ring leave`. */
export const leaveCommand: Command = {
  usage: `\
  ring leave --ip 10.0.0.1
  ring leave --ip 10.0.0.1 --yes     even if the others lack older versions of files

Without --ip, it only stops a server on this machine, never one of a ring that you joined.
It waits until another server has all older versions of files, for \`ring undo\`.
`,
  flags: [yesFlag],
  ring: "stopsServer",
  run: (context, given) =>
    context.askPast(async (client) => {
      await client.leave({ safely: !given.has("yes") });
      context.print(`${client.address} leaves the ring`);
      context.remark("It is reported as a problem until it is back. If it is gone for good: ring forget ADDRESS");
      return { json: { address: client.address } };
    }, "Waiting until another server has the older versions of files; with --yes, the command does not wait"),
};

/** `ring gc`: removes the tombstones, which are the records of deleted files. */
import { isLive } from "../../ring/membership/member.ts";
import { countText } from "../../runtime/counts.ts";
import type { Command } from "../command.ts";

export const gcCommand: Command = {
  usage: `\
  ring gc

A tombstone records that a file was deleted. Without it, a server that was down would
bring the file back. So the command needs all servers.
`,
  run: (context) =>
    context.ask(async (client) => {
      const dropped = await client.collect();
      const servers = (await client.status()).members.filter(isLive).length;
      const where = servers === 1 ? "" : ` on each of ${servers} servers`;
      context.print(`dropped ${countText(dropped, "tombstone")}${where}`);
      return { json: { dropped, servers } };
    }),
};

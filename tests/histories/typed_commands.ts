/** Tells a person whether `ring undo` needs the ID of a command: it never takes a program's write for their own. */
import { isTyped } from "../../lib/protocol/records/command_kind.ts";
import type { Server } from "./servers.ts";

/** Whether the log shows that a program has made this command, or a later one. */
export async function hasProgramWritten(server: Server, { since }: { readonly since: string }): Promise<boolean> {
  const { text } = await server.get(server.owner, "_ring/log.json");
  const { commands = [] }: { commands?: { id: string; what?: string }[] } = JSON.parse(text);
  return commands.some((command) => command.id >= since && !isTyped(command));
}

/** `ring forget`: ends a computer, or removes a server that is gone from the ring. */
import { RingError } from "../../client/ring_error.ts";
import { isServerName } from "../../protocol/wire/server_name.ts";
import type { Forgotten } from "../../ring/computer_request.ts";
import { agrees } from "../../runtime/question.ts";
import { isMeant } from "../../server/peers/gone_member.ts";
import type { Command } from "../command.ts";
import type { CommandContext, JsonFields, Outcome } from "../context.ts";
import { noteLastCommand } from "../history/last_command.ts";

/** `ring forget`. */
export const forgetCommand: Command = {
  argument: { value: "NAME" },
  usage: `\
  ring forget laptop    a lost computer: its key, its logins and its invitations end
  ring forget attic     a server that is gone for good, by its name, address or ID

\`ring status\` shows the names. For a computer, the command says whether that is enough.
`,
  run: (context, given) => forget(context, given.argument.text),
};

async function forget(context: CommandContext, name: string): Promise<Outcome> {
  const { members, knowsComputers, rotates } = await context.status();
  const isServer = members.some((member) => isMeant(member, name));
  let first: Forgotten | undefined;
  try {
    if (knowsComputers && rotates && isServerName(name)) first = await forgetComputer(context, name);
  } catch (error) {
    // A ring may be unable to list its files until this very server is forgotten.
    if (!(error instanceof RingError)) throw error;
    if (!isServer) {
      if (error.kind === "unavailable") context.warn("If this cannot wait, type `ring secret change`");
      throw error;
    }
    context.warn(`If a computer has this name, too, repeat the command. ${error.message}`);
  }
  const computers = first === undefined ? [] : [first];
  for (const other of first?.sameMachine ?? []) {
    const isWanted = agrees(`Forget ${other} on that machine, too?`, { json: context.json });
    const forgotten = isWanted ? await forgetComputer(context, other) : undefined;
    if (forgotten !== undefined) computers.push(forgotten);
  }
  const server = isServer || first === undefined ? await forgetServer(context, name) : {};
  return { json: { ...server, ...(first && { computers }) } };
}

async function forgetComputer(context: CommandContext, name: string): Promise<Forgotten | undefined> {
  const { forgotten } = await context.ask((client) => client.askComputers({ act: "forget", name: name.normalize() }));
  if (forgotten === undefined) return undefined;
  const { names, verdict, lines } = forgotten;
  context.print(`forgot the computer ${names.join(", also called ")}: its key, logins and invitations have ended`);
  for (const line of lines) {
    if (context.isQuiet && verdict !== "enough") context.warn(line);
    else context.print(line);
  }
  return forgotten;
}

async function forgetServer(context: CommandContext, name: string): Promise<JsonFields> {
  const { id, address } = await context.ask((client) => client.forget(name)).catch((error) => {
    if (!(error instanceof RingError && error.kind === "notFound")) throw error;
    const advice = "`ring status` lists servers and computers. A key ends with `ring key remove`, " +
      "and a laptop that has joined with the secret ends with `ring secret change`";
    throw new RingError("notFound", `${error.message}. ${advice}`, { cause: error });
  });
  context.print(`forgot ${address}, ${id}`);
  if ((await context.connectOptions()).secret !== undefined) {
    context.remark("That machine still has the secret, and can return. If it was stolen: ring secret change");
  }
  await noteLastCommand(context, `forget ${name}`);
  return { id, address };
}

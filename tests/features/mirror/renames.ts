/** The actions of a person who renames and shares folders. */
import { cpSync } from "node:fs";
import type { Owner } from "../../cli/owner.ts";
import type { PlayedMirrors } from "./played_mirrors.ts";

/** Makes a link, and opens it. Returns a function for the folder that it opens; `undefined` if it has ended. */
export async function share(owner: Owner, folder: string): Promise<() => Promise<string | undefined>> {
  const send = (path: string, init: RequestInit) => fetch(`${owner.ring.server().web}${path}`, init);
  const headers = { authorization: `Bearer ${owner.secret?.reveal()}` };
  const made = await send(`_ring/share?name=Oma&folder=${folder}&kind=read&private`, { method: "POST", headers });
  const opened = await send((await made.json()).link, { redirect: "manual" });
  await opened.body?.cancel();
  const cookie = opened.headers.getSetCookie().map((cookie) => cookie.split(";")[0]).join("; ");
  return async () => (await (await send("_ring/status.json", { headers: { cookie } })).json()).rights?.read[0];
}

/** Carries out commands such as `mv a b` in the folder of the first mirror. */
export function type(owner: Owner, commands: string): void {
  for (const [verb, name = "", to] of commands.split("; ").map((command) => command.split(" "))) {
    if (verb === "mv") Deno.renameSync(owner.path(`a/${name}`), owner.path(`a/${to}`));
    else if (verb === "cp") cpSync(owner.path(`a/${name}`), owner.path(`a/${to}`), { recursive: true });
    else if (verb === "mkdir") Deno.mkdirSync(owner.path(`a/${name}`));
    else owner.save({ [`a/${name}`]: verb === "save" ? `saved as ${name}` : undefined });
  }
}

/** Stops the first mirror, types the commands, saves the texts of `meanwhile`, and starts the mirror again. */
export async function renameWhileOff(
  mirrors: PlayedMirrors,
  { commands, meanwhile = {} }: { commands: string; meanwhile?: Record<string, string | undefined> },
): Promise<void> {
  await mirrors.pass(1000);
  await mirrors.a.stop();
  type(mirrors.owner, commands);
  mirrors.owner.save(meanwhile);
  await mirrors.pass(15_000);
  await mirrors.a.start(0);
  await mirrors.pass(30_000);
}

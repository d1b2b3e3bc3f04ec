/** Short ways for the tests of the trash and of moves to change a ring, and to look at it. */
import { assert } from "@std/assert";
import { encodeReference } from "../../../../lib/protocol/records/name.ts";
import { readText } from "../../../../lib/sync/ring_files.ts";
import { eventually } from "../../../support/eventually.ts";
import { ask, type HttpAnswer } from "../../../web/exchange.ts";
import type { Owner } from "../../owner.ts";

/** Puts files, each with a command of its own. Returns a time after that, and before the next write. */
export async function put(owner: Owner, texts: Readonly<Record<string, string>>): Promise<string> {
  let time = 0;
  for (const [name, text] of Object.entries(texts)) {
    const body = new TextEncoder().encode(text);
    await owner.context().another(`put ${name}`, { type: "put" }).ask((client) =>
      client.put(name, { size: body.length, body })
    );
    time = Date.now();
    await eventually(() => Date.now() > time + 10);
  }
  return new Date(time).toISOString();
}

/** The contents of all files. */
export async function contents(owner: Owner): Promise<Record<string, string>> {
  const found: Record<string, string> = {};
  for (const name of await owner.names()) found[name] = await owner.context().ask((client) => readText(client, name));
  return found;
}

/** The names in the trash. */
export function bin(owner: Owner, prefix = ""): Promise<string[]> {
  return owner.context().askPast((client) => Array.fromAsync(client.deleted({ prefix }), ({ record }) => record.name));
}

/** Sends a request such as `GET deleted.json` below `/_ring/`, with the secret or the password of a key. */
export function askPage(owner: Owner, line: string, password = owner.secret?.reveal()): Promise<HttpAnswer> {
  const [method = "", path] = line.split(" ");
  const headers = password === undefined ? {} : { Authorization: `Bearer ${password}` };
  return ask(Number(new URL(owner.ring.server().web ?? "").port), { method, target: `/_ring/${path}`, headers });
}

/** Moves a file or a folder over WebDAV. */
export async function moveOverDav(
  owner: Owner,
  { from, to, command }: { from: string; to: string; command?: string },
): Promise<void> {
  const headers = { Destination: `/${encodeReference(to)}`, ...(command && { "Ring-Command": `${command} save` }) };
  assert(await owner.send({ method: "MOVE", target: `/${encodeReference(from)}`, headers }) < 300);
}

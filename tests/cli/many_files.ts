/** Fills a ring with many small files, quickly. */
import { commandId } from "../../lib/protocol/records/command_id.ts";
import { eventually } from "../support/eventually.ts";
import type { Owner } from "./owner.ts";

/** Adds files with one content to a folder, in one command. Their names are `0.txt`, `1.txt` and so on. */
export async function fillFolder(
  owner: Owner,
  folder: string,
  { count, more }: { readonly count: number; readonly more?: string },
): Promise<void> {
  const body = new TextEncoder().encode(folder);
  await owner.context().another("put", { type: "put" }).ask(async (client) => {
    const { sha256 = "" } = await client.put(`${folder}0.txt`, { size: body.length, body, beside: true });
    const file = { sha256, size: body.length, contentType: "text/plain", ...(more && { more }) };
    await client.change(Array.from({ length: count }, (_, index) => ({ name: `${folder}${index}.txt`, ...file })));
  });
  // The ID of the next command has to be a later one.
  const id = commandId(Date.now()).slice(0, 8);
  await eventually(() => !commandId(Date.now()).startsWith(id));
}

/** Tells the user what has become of a file or a folder that a command has not found. */
import type { RingClient } from "../../../client/client.ts";
import { isNotFound, RingError, unlessFailed } from "../../../client/ring_error.ts";
import { followedMovesMax } from "../../../files/versions/earlier_names.ts";
import { movedTo } from "../../../protocol/records/move.ts";
import { isFolderName, quoteText } from "../../../protocol/records/name.ts";
import { type Address, localAddressOf } from "../../../ring/address.ts";
import { shellWord } from "../../../sync/words.ts";

/** Where a key restores deleted files. The server refuses its `ring restore`. */
export const wayOfKeys = '"Deleted files" in the web UI';

/** The flags with which a command asks one server. */
export function flagsOfServer(address: Address): string {
  return `--ip ${localAddressOf(address).replace(/:(\d+)$/, " --port $1")}`;
}

/** Adds a hint to the error for a missing name, if that was deleted or moved. Returns other errors as they are. */
export async function withWhereabouts<Failure>(
  client: RingClient,
  { name, error }: { readonly name: string; readonly error: Failure },
): Promise<Failure | RingError> {
  if (!isNotFound(error)) return error;
  // The server may show this client no versions, or be unable to list them now.
  const hint = await unlessFailed((isFolderName(name) ? describeFolder : describeFile)(client, name));
  return hint === undefined ? error : new RingError("notFound", `${error.message}. ${hint}`, { cause: error });
}

async function describeFile(client: RingClient, given: string): Promise<string | undefined> {
  let name = given;
  for (let count = 0; count < followedMovesMax; count++) {
    const { value: newest } = await client.versions(name).next();
    if (!newest) return undefined;
    const next = movedTo(newest);
    if (next === undefined) break;
    name = next;
  }
  const moved = name === given ? undefined : `moved to ${quoteText(name)}`;
  if (await hasDeleted(client, name)) {
    const way = client.secret?.user === undefined ? `\`ring restore ${shellWord(name)} --deleted\`` : wayOfKeys;
    return `It was ${moved ? `${moved}, and ` : ""}deleted: ${way} brings it back`;
  }
  return moved && `It was ${moved}: see \`ring versions ${shellWord(name)}\``;
}

async function describeFolder(client: RingClient, folder: string): Promise<string | undefined> {
  const prefix = folder === "/" ? "" : folder;
  if (await hasDeleted(client, prefix)) return `It has deleted files: see \`ring list --deleted ${shellWord(folder)}\``;
  const { value: first } = await client.list(prefix, { tombstones: true }).next();
  const to = first && movedTo(first);
  if (!first || !to) return undefined;
  return `Its file ${quoteText(first.name)} was moved to ${quoteText(to)}: see \`ring log\``;
}

async function hasDeleted(client: RingClient, prefix: string): Promise<boolean> {
  return !(await client.deleted({ prefix }).next()).done;
}

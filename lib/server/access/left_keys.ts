/** Finds the keys whose folders a change has moved away. Unlike a link, a key belongs to the name of its folder. */
import { listKeys } from "../../files/access/links.ts";
import type { Files } from "../../files/backend.ts";
import { currentRequester } from "../../files/client_changes.ts";
import { placeOf } from "../../protocol/internal_files/names.ts";
import { factOf } from "../../protocol/records/facts.ts";
import { foldersAbove } from "../../protocol/records/name.ts";
import type { ListedFile } from "../../protocol/requests.ts";
import { forEachInTurns } from "../../runtime/turn.ts";
import { describeLeftKeys } from "../../status/link_changes.ts";

/** The sentences about these keys. A client with a key learns nothing about other keys. */
export async function findLeftKeys(lines: readonly ListedFile[], backend: Files): Promise<readonly string[]> {
  const folders = new Set<string>();
  await forEachInTurns(lines.filter(({ moved }) => moved), (line) => {
    const folder = foldersAbove(placeOf(line.name.normalize()) ?? "")[(factOf(line, "removes") ?? 0) - 1];
    if (folder !== undefined) folders.add(folder);
  });
  if (folders.size === 0) return [];
  const { shares = [] } = await listKeys(backend, { isWhole: true }) ?? {};
  const own = shares.find(({ name }) => name === currentRequester()?.by);
  const keys = (own ? [own] : shares).map((key) => ({ ...key, places: [...key.read, ...key.write] }));
  return describeLeftKeys(keys, folders);
}

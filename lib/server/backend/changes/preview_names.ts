/** The names of previews, each of which leads to the newest preview that has it. */
import { hash } from "node:crypto";
import type { Files, Refused } from "../../../files/backend.ts";
import { receiveBytes } from "../../../files/file_request.ts";
import { listOrEmpty, unlessUnlisted, walk } from "../../../files/walk.ts";
import { internalNames } from "../../../protocol/internal_files/names.ts";
import { factOf, withFacts } from "../../../protocol/records/facts.ts";
import { pageRecordsMax } from "../../../ring/file_record.ts";
import { randomId } from "../../../storage/store.ts";

/**
 * Lets a name, such as `pr-12`, lead to the preview with this `list`, or returns why that has failed. So one URL shows
 * the newest preview of a folder.
 *
 * The URL of a preview is its password, so the name alone must not open it. Its alias is `NAME-TOKEN`. An empty internal
 * file for each folder and name has the random token, and the hash of the newest list.
 */
export async function namePreview(
  backend: Files,
  { folder, name, list }: Readonly<Record<"folder" | "name" | "list", string>>,
): Promise<Refused | undefined> {
  const file = `${internalNames.previewNames}${name}/${hash("sha256", folder).slice(0, 16)}`;
  const [last] = await listOrEmpty(backend, { prefix: file, limit: 1 });
  const alias = (last && factOf(last, "preview")?.alias) ?? `${name}-${randomId()}`;
  const put = await receiveBytes(backend, file);
  const { answer } = await backend.request({ ...put, more: withFacts(undefined, { preview: { alias, list } }) });
  return answer.status < 300 ? undefined : answer;
}

/** The hash of the list that an alias leads to. */
export async function resolveAlias(backend: Files, alias: string): Promise<string | undefined> {
  const [, name] = /^(\w[\w.-]*)-[0-9a-f]{32}$/.exec(alias) ?? [];
  const aliases = name === undefined ? [] : await readAliases(backend, `${name}/`);
  // Compares hashes, so that the time tells nothing about the token.
  return [...aliases].find(([, known]) => hash("sha256", known) === hash("sha256", alias))?.[0];
}

/** The aliases by the hashes of their lists. A server that gets no list from the others knows none. */
export async function readAliases(backend: Files, start = ""): Promise<ReadonlyMap<string, string>> {
  const query = { prefix: internalNames.previewNames + start, limit: pageRecordsMax };
  const files = await unlessUnlisted(Array.fromAsync(walk(backend, query))) ?? [];
  return new Map(files.flatMap((file) => factOf(file, "preview") ?? []).map(({ list, alias }) => [list, alias]));
}

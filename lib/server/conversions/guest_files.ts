/**
 * Marks the files that links have written at servers of older releases, which set no fact `guest`
 * (`lib/protocol/records/guest_files.ts`).
 *
 * The record of such a file has the name of its link as `by`. After the end of the link, nothing tells that name from
 * the name of a key for a deploy, so the mark has to be stored before.
 */
import { findLink } from "../../files/access/guest_marks.ts";
import { SiteRules } from "../../files/access/site_rules.ts";
import type { Files } from "../../files/backend.ts";
import { handleFor } from "../../files/client_changes.ts";
import { lineOfRecord } from "../../protocol/change_list.ts";
import { internalNames } from "../../protocol/internal_files/names.ts";
import { factOf, withFacts } from "../../protocol/records/facts.ts";
import { folderAbove, isHeadersFile, isInternalFile, quoteText } from "../../protocol/records/name.ts";
import { originOf } from "../../protocol/records/origin.ts";
import type { ListedFile } from "../../protocol/requests.ts";
import type { FileRecord } from "../../ring/file_record.ts";
import { logger } from "../../runtime/log.ts";
import type { ReadPages } from "../../files/walk.ts";

const log = logger("web");

/**
 * Marks the files of all links. Returns whether none is left.
 *
 * @throws {Error} If the ring does not accept a change now.
 */
export async function markGuestFiles(backend: Files, read: ReadPages): Promise<boolean> {
  let isComplete = true;
  for await (const keys of read(internalNames.keys)) {
    for (const by of keys.map(({ name }) => name.slice(internalNames.keys.length))) {
      for await (const files of findUnmarked(backend, { read, by })) {
        if (!await mark(backend, { files, by })) isComplete = false;
      }
    }
  }
  return isComplete;
}

/** The files without a mark that the key with the name `by` has written, if it is a link. */
async function* findUnmarked(
  backend: Files,
  { read, by }: { readonly read: ReadPages; readonly by: string },
): AsyncGenerator<readonly FileRecord[]> {
  const link = findLink(backend, by);
  if (link === undefined) return;
  for (const folder of [...link.write, ...link.add ?? []]) {
    for await (const records of read(folder)) {
      yield records.filter((record) =>
        record.stamp > link.since && originOf(record).by === by && factOf(record, "guest") === undefined &&
        !isInternalFile(record.name)
      );
    }
  }
}

/** Returns whether all files have got the mark. */
async function mark(
  backend: Files,
  { files, by }: { readonly files: readonly FileRecord[]; readonly by: string },
): Promise<boolean> {
  const lines: ListedFile[] = [];
  for (const record of files) {
    if (await isOnlyProtection(backend, record)) {
      log.warn(
        `The link ${by} has written ${quoteText(record.name)}, whose passwords still count: ` +
          "check that file, or make its folder private and delete it",
      );
      continue;
    }
    const line = lineOfRecord(record);
    lines.push({ ...line, replaces: record.stamp, more: withFacts(line.more, { guest: true }) });
  }
  if (lines.length === 0) return files.length === 0;
  const { refused } = await handleFor(
    { by, kind: { type: "other" }, what: "marked as files of a link" },
    () => backend.changeFiles(lines, { areKeys: true, isInRing: true }),
  );
  const failure = refused.values().find(({ status }) => status >= 500);
  if (failure !== undefined) throw new Error(failure.error);
  return refused.size === 0 && lines.length === files.length;
}

/** Whether a file is a `_headers` with passwords in a public folder. Without it, everybody could read more. */
async function isOnlyProtection(backend: Files, { name }: FileRecord): Promise<boolean> {
  if (!isHeadersFile(name)) return false;
  const [rules, folder] = [new SiteRules(backend), folderAbove(name)];
  const { headers } = await rules.files.rulesOf(folder);
  return headers?.hasPasswords !== false && await rules.guardOf(folder, { outside: folder }) === undefined;
}

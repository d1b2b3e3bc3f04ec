/**
 * The past as a key or a link sees it: nothing that was deleted, moved away or replaced before it was made
 * (`Key.pastFrom`). The web server and the ring's port both pass their answers through these functions.
 */
import { placeOf } from "../../protocol/internal_files/names.ts";
import { factOf, withFacts } from "../../protocol/records/facts.ts";
import type { DeletedAnswer, DeletedFile, LogAnswer, VersionsAnswer } from "../../protocol/requests.ts";
import { type FileRecord, purgedFolder } from "../../ring/file_record.ts";
import { stampMillis } from "../../ring/stamp.ts";
import { thinnedTo } from "../../storage/versions/version_rules.ts";
import type { ProxyServer } from "../backend.ts";
import type { Past } from "../past.ts";
import { cursorAfter } from "../trash_order.ts";
import type { Key } from "./key.ts";

/**
 * The records of a file, the newest first, that were current during the time of a key. A guest gets them without the
 * addresses and the commands of others. `past` is absent if the records are from a proxy.
 */
export function versionsFor(
  key: Key,
  { records, past }: { readonly records: readonly FileRecord[]; readonly past?: Pick<Past, "endOf"> | undefined },
): readonly FileRecord[] {
  const from = key.pastFrom(records[0]?.name ?? "");
  // The record that replaced a version may have been dropped, so the store is asked when the version ended. A proxy
  // cannot be asked, but its list has gaps only after it was thinned out.
  const hasLasted = (version: FileRecord) =>
    past === undefined ? records.length < thinnedTo : (past.endOf(version) ?? 0) >= stampMillis(from);
  return records.filter((record, index) => {
    if (key.hidesContent(record)) return false;
    if (record.stamp >= from || (index === 0 && !record.deleted)) return true;
    return !record.deleted && (records[index - 1]?.stamp ?? "") > from && hasLasted(record);
  }).map((record) => !key.isLink || factOf(record, "by") === key.name ? record : withoutAuthor(record));
}

function withoutAuthor(record: FileRecord): FileRecord {
  return { ...record, more: withFacts(record.more, { by: undefined, what: undefined, kind: undefined }) };
}

/**
 * A page of versions for a key. It is from the `proxy`, or else from `past`. The last deletion and the mark of a
 * purge stay in the page. They have no content, and without them a mirror would upload the file again.
 */
export async function versionPageFor(
  key: Key,
  { page, past, proxy }: {
    readonly page: VersionsAnswer;
    readonly past: Past;
    readonly proxy: ProxyServer | undefined;
  },
): Promise<VersionsAnswer> {
  const shown = new Map<string, ReadonlySet<string>>();
  for (const name of new Set(page.records.map(({ name }) => name))) {
    // An earlier name may be outside the folders of the key.
    const records = name.startsWith(purgedFolder) || key.mayWrite(name) ? await (proxy ?? past).versions(name) : [];
    const versions = versionsFor(key, { records, past: proxy === undefined ? past : undefined });
    shown.set(name, new Set([...records.slice(0, 1), ...versions].map(({ stamp }) => stamp)));
  }
  return { ...page, records: page.records.filter(({ name, stamp }) => shown.get(name)?.has(stamp)) };
}

/** The next page of the trash that has files for a key. `read` returns the whole page that follows a name. */
export async function trashPageFor(
  key: Key,
  { after, read }: { readonly after: string; readonly read: (after: string) => Promise<DeletedAnswer> },
): Promise<DeletedAnswer> {
  const isShown = ({ deletion }: DeletedFile) => deletion.stamp >= key.pastFrom(placeOf(deletion.name) ?? "");
  for (let start = after;;) {
    const page = await read(start);
    const [files, others] = [page.files.filter(isShown), page.others?.filter(isShown) ?? []];
    const folders = page.folders?.filter(isShown) ?? [];
    const lists = { files, ...(others.length > 0 && { others }), ...(folders.length > 0 && { folders }) };
    const answer = { type: page.type, status: page.status, ...lists };
    if (page.next === undefined) return answer;
    // The page may end at the name of a hidden file.
    const next = cursorAfter([...files, ...others, ...folders]);
    if (next !== undefined) return { ...answer, next };
    start = page.next;
  }
}

/** A page of the log for a key that may write all files. */
export function logPageFor(key: Key, { next, ...page }: LogAnswer): LogAnswer {
  const from = key.pastFrom("");
  const commands = page.commands.filter(({ until }) => until > stampMillis(from));
  return { ...page, commands, ...(next !== undefined && next > from && { next }) };
}

/** Answers the requests about the older versions of one file: to read one, to restore one, and to purge all. */
import { factOf, type Facts, withFacts } from "../../protocol/records/facts.ts";
import { isLongerThan, toName } from "../../protocol/records/name.ts";
import type { FileAnswer, HistoryRequest } from "../../protocol/requests.ts";
import { describeFile, type FileRecord, nameBytesMax, purgedFolder } from "../../ring/file_record.ts";
import { type Stamp, stampMillis } from "../../ring/stamp.ts";
import { takeSmall } from "../../storage/body.ts";
import type { Answered } from "../../storage/store.ts";
import { purgedBefore } from "../../storage/versions/version_rules.ts";
import type { Files, Refusal } from "../backend.ts";
import { nameForms, receiveBytes } from "../file_request.ts";
import { isDue, isMissing } from "../missing.ts";
import { asRefusal, type Problem } from "../problem.ts";
import { spansForMark } from "./deployed_spans.ts";
import { factsToRestore } from "./past_steps.ts";

/** The refusal of a version that is no longer kept. */
const versionGone: Problem = { status: 404, detail: "This server no longer has this version" };

/** A version of a file. */
interface Version {
  readonly item: string;
  readonly stamp: Stamp;
}

const lacksNewest = "This server lacks the newest version of this file: ask the server that has it, or start it";

/** Whether a record is the current one of its name, and this server has not stored it. */
function isDueVersion(backend: Files, record: FileRecord | undefined): boolean {
  return record !== undefined && isDue(backend, record.name) &&
    backend.look(record.name)?.stamp === record.stamp;
}

/** Refuses to put an older version in the place of a content that nobody can look at now. */
export function refuseOverDue(backend: Files, name: string): Refusal | undefined {
  return isMissing(backend, name) ? { status: 503, error: lacksNewest } : undefined;
}

/** Answers a GET of one version of a file. */
export async function openVersion(backend: Files, { item, stamp }: Version): Promise<Answered> {
  const type = "GET";
  const refuse = (problem: Problem): Answered => ({ answer: { type, item, ...asRefusal(problem) } });
  const purged = await backend.past.refusePurged({ name: item, stamp });
  if (purged !== undefined) return refuse(purged);
  const record = backend.past.versions(item).find((record) => record.stamp === stamp);
  const body = record?.deleted ? undefined : record && backend.openBody(record.sha256);
  if (body === undefined && record?.deleted !== true && isDueVersion(backend, record)) {
    return refuse({ status: 503, detail: lacksNewest });
  }
  if (record === undefined || body === undefined) return refuse(versionGone);
  return { answer: { type, item, status: 200, ...describeFile(record) }, body };
}

/** Stores an older version of a file again. */
export async function restoreVersion(
  backend: Files,
  { item, stamp, replaces }: Extract<HistoryRequest, { type: "RESTORE" }>,
): Promise<FileAnswer> {
  const type = "RESTORE";
  const { answer: version, body } = await openVersion(backend, { item, stamp });
  // Sends only a small body: a large one is on every server that has the version, and the others fetch it.
  const bytes = takeSmall(body);
  const { sha256, size = 0, contentType = "", modified } = version;
  if (sha256 === undefined) return { ...version, type };
  const refusal = refuseOverDue(backend, item) ?? backend.putRefusal(item, size, { isStored: true });
  if (refusal !== undefined) return { type, item, ...refusal };
  const versions = backend.past.versions(item);
  const record = versions.find((record) => record.stamp === stamp);
  // The current version is only written again, with its permission.
  const more = record === versions[0] ? record?.more : record && factsToRestore(record, { stamp });
  const { answer } = await backend.request({
    type: "PUT",
    item,
    sha256,
    size,
    contentType,
    replaces,
    ...(modified === undefined ? {} : { modified }),
    ...(more === undefined ? {} : { more }),
    ...(bytes === undefined ? {} : { body: bytes }),
  });
  return { ...answer, type };
}

/**
 * Deletes a file, and marks it, so that no server keeps an older version of it.
 *
 * 1. The first mark removes the older versions, and the content from the staging area, where `ring put` has uploaded
 *    it.
 * 2. The file is deleted. As it is older than the mark, it does not become a version.
 * 3. The second mark counts for what others have written in between.
 */
export async function purgeFile(
  backend: Files,
  { item, inPreview, isPreviewed }: Extract<HistoryRequest, { type: "PURGE" }> & {
    /** Whether a preview has a file of this name. */
    readonly isPreviewed?: () => Promise<boolean>;
  },
): Promise<FileAnswer> {
  const type = "PURGE";
  if (nameForms(item).some((form) => isLongerThan(purgedFolder + form, nameBytesMax))) {
    const error =
      "Its name is too long for a purge: delete the file, and its versions expire after 30 days (--keep-versions)";
    return { type, item, status: 409, error };
  }
  const isKnown = backend.past.versions(item).some(({ deleted }) => !deleted);
  // Another server may have more space, and still have versions.
  const marked = await markPurged(backend, { name: item, isByName: true });
  if (marked.status >= 400) return { ...marked, type, item };
  if (!isKnown) {
    if (inPreview || await isPreviewed?.()) return { ...marked, type, item };
    return { type, item, status: 404, error: "There is no such file, and no older version of it" };
  }
  const { answer } = await backend.request({ type: "DELETE", item });
  if (answer.status >= 400 && answer.status !== 404) return { ...answer, type };
  const { linkNews, unreached } = answer;
  const news = { ...(linkNews && { linkNews }), ...(unreached && { unreached }) };
  return { ...await markPurged(backend, { name: item, isByName: true }), type, item, ...news };
}

/** Marks a name as purged, in all its Unicode forms. With `before`, only its older records are purged. */
export async function markPurged(
  backend: Files,
  { name: item, before, isByName, keepsContent }:
    & { readonly name: string; readonly before?: Stamp; readonly isByName: boolean }
    & Pick<Facts, "keepsContent">,
): Promise<FileAnswer> {
  const mark = backend.look(purgedFolder + item);
  const deployed = spansForMark(backend.past.versions(item), { mark, before, isByName });
  const more = withFacts(undefined, { purgesBefore: before, keepsContent, deployed });
  let answer: FileAnswer = { type: "PUT", item, status: 200 };
  for (const form of new Set([toName(item), ...backend.past.versions(item).map(({ name }) => name)])) {
    ({ answer } = await backend.request({ ...await receiveBytes(backend, purgedFolder + form), more }));
    if (answer.status >= 400) break;
  }
  return answer;
}

/**
 * Whether a file was purged since a time, in milliseconds since 1970: its content from before must not come back.
 * `mark` is the record of its name in `purgedFolder`.
 */
export function isPurgedSince(since: number, mark: Pick<FileRecord, "stamp" | "deleted"> | undefined): boolean {
  return mark !== undefined && mark.deleted !== true && stampMillis(mark.stamp) >= since;
}

/** Whether a mark is that of a purge by name or folder. Other marks have emptied the trash, or freed space. */
export function isPurgedByName(mark: Pick<FileRecord, "more"> | undefined): boolean {
  if (mark === undefined) return false;
  return factOf(mark, "purgesBefore") === undefined || factOf(mark, "deployed")?.at(-1)?.isByName === true;
}

/**
 * See `Past.refusePurged`. A server that is catching up, or is full, may still have a version that the others have
 * purged. So it asks them for the mark of a purge before it sends a version.
 */
export async function refusePurged(
  backend: Pick<Files, "knowsNewest" | "request">,
  { name, stamp }: Pick<FileRecord, "name" | "stamp">,
): Promise<Problem | undefined> {
  const markName = purgedFolder + name;
  // A server that knows the mark lists no purged version. A name without space for a mark cannot be purged.
  if (backend.knowsNewest(markName) || isLongerThan(markName, nameBytesMax)) return undefined;
  const { answer, body, record: mark } = await backend.request({ type: "GET", item: markName, isLookUp: true });
  body?.close();
  if (answer.status !== 200 && answer.status !== 404) {
    return { status: 503, detail: "This server cannot ask the others whether this version was purged; try again" };
  }
  return mark !== undefined && !mark.deleted && purgedBefore(mark) > stamp ? versionGone : undefined;
}

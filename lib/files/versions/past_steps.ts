/** Decides for one file which step an undo or a restore needs. `history.ts` collects these steps into a plan. */
import { optional } from "../../protocol/field.ts";
import { isMarker, markerNameOf } from "../../protocol/internal_files/marker.ts";
import { commandTime } from "../../protocol/records/command_id.ts";
import { undoneBy } from "../../protocol/records/command_kind.ts";
import { factOf, type Facts, factsBytesMax, withFacts } from "../../protocol/records/facts.ts";
import { isFromGuest } from "../../protocol/records/guest_files.ts";
import { foldersAbove, foldersOf, isLongerThan } from "../../protocol/records/name.ts";
import { factsWithoutOrigin, originOf } from "../../protocol/records/origin.ts";
import type { PlannedStep } from "../../protocol/requests.ts";
import type { FileRecord } from "../../ring/file_record.ts";
import { stampMillis } from "../../ring/stamp.ts";
import type { Store } from "../../storage/store.ts";
import type { PastFile } from "../past.ts";

/** The methods of a store that tell which versions may have been dropped. */
type KeptVersions = Pick<Store, "replacedAt" | "retention" | "versionsFrom">;

type UndoStore = KeptVersions & Pick<Store, "look" | "scan" | "recordsOf">;

/** A stamp that is further in the future than this, in milliseconds, is wrong. */
const aheadMsMax = 60_000;

/** The record that was current at a time. `records` are all records of a name, the newest first. */
export function recordAt(records: readonly FileRecord[], at: number): FileRecord | undefined {
  const then = records.find((record) => writtenAt(record) <= at);
  const first = records.at(-1);
  if (then !== undefined || first === undefined) return then;
  // The object had the same content while it was a legacy object.
  return (factOf(first, "since") ?? Infinity) <= at ? first : undefined;
}

/**
 * When a record was written. After one write with a clock that was far ahead, all stamps are dated ahead, perhaps for
 * years. The ID of the command then has the real time.
 */
function writtenAt(record: FileRecord): number {
  const stamped = stampMillis(record.stamp);
  const { command } = stamped > Date.now() + aheadMsMax ? originOf(record) : {};
  return command === undefined ? stamped : Math.min(stamped, commandTime(command));
}

/** The state of a file at a time. `records` are all of its records, the newest first. */
export function fileAt(store: KeptVersions, records: readonly FileRecord[], at: number): PastFile {
  const then = recordAt(records, at);
  const index = then === undefined ? -1 : records.indexOf(then);
  const next = index === -1 ? records.at(-1) : records[index - 1];
  // A record that is still current is known, however old it is.
  if (at >= store.versionsFrom || index === 0) return then ?? "missing";
  if (next === undefined) return "forgotten";
  const isKnown = then === undefined
    ? !next.deleted && !store.retention.mayLack(Math.min(at, stampMillis(next.stamp)), next.name)
    : at < (store.replacedAt(then) ?? 0) || hasReplaced(store, next, then);
  return isKnown ? then ?? "missing" : "forgotten";
}

/** The step that brings a file back to a time. `records` are all of its records, the newest first. */
export function restoreStep(store: KeptVersions, records: readonly FileRecord[], at: number): PlannedStep | undefined {
  const then = fileAt(store, records, at);
  const [now] = records;
  if (then !== "forgotten") return stepTo(then === "missing" ? undefined : then, now);
  return now && { item: now.name, replaces: fileIn(now)?.stamp ?? "", lost: true };
}

/** The record if it is that of a file, not a tombstone. */
function fileIn(record: FileRecord | undefined): FileRecord | undefined {
  return record?.deleted ? undefined : record;
}

/** Whether two records of a name have the same content. Both may be tombstones, or absent. */
export function haveSameContent(a: FileRecord | undefined, b: FileRecord | undefined): boolean {
  const [file, other] = [fileIn(a), fileIn(b)];
  return file?.sha256 === other?.sha256 && file?.contentType === other?.contentType;
}

/**
 * The step from the current state of a file to an earlier one; `undefined` if they are equal. `undoes` is the command
 * that the step takes back.
 */
export function stepTo(
  then: FileRecord | undefined,
  now: FileRecord | undefined,
  undoes?: string,
): PlannedStep | undefined {
  const [to, current] = [fileIn(then), fileIn(now)];
  const item = (then ?? now)?.name;
  if (item === undefined || isSameState(then, now, undoes)) return undefined;
  const replaces = current?.stamp ?? "";
  const restores = { ...(to && { stamp: to.stamp }), ...(undoes !== undefined && { undoes }) };
  if (to !== undefined) {
    return { item, replaces, to: { ...to, more: factsToRestore(to, restores) } };
  }
  return { item, replaces, ...(undoes !== undefined && { more: withFacts(undefined, { restores }) }) };
}

/**
 * Whether going back from the record `now` to `then` would change nothing. If only the permission differs:
 *
 * - A file that has become private stays private.
 * - A file that a user has made public gets its old permission back with an undo, but not with a restore.
 */
function isSameState(then: FileRecord | undefined, now: FileRecord | undefined, undoes: string | undefined): boolean {
  const [before, after] = [fileIn(then), fileIn(now)];
  if (!haveSameContent(before, after)) return false;
  if (before === undefined || after === undefined) return true;
  if (isFromGuest(before) !== isFromGuest(after)) return false;
  const acl = factOf(after, "acl");
  return factOf(before, "acl") === acl || acl === "private" || undoes === undefined;
}

/**
 * The metadata that a client sends to restore a version. It omits the author, and adds `restores`: the server needs
 * that to look up the old permission. Clients pass it on.
 */
export function factsToRestore(version: FileRecord, restores: Facts["restores"]): string {
  const facts = withFacts(factsWithoutOrigin(version), { restores });
  return isLongerThan(facts, factsBytesMax) ? withFacts(facts, { parts: undefined }) : facts;
}

/**
 * The step that undoes what a command has done to a file. `record` is one of its writes, and `past` has all records of
 * that file.
 */
export function undoStep(
  store: UndoStore,
  record: FileRecord,
  { command, past, isWhole = false }: {
    readonly command: string;
    readonly past: ReturnType<Store["recordsOf"]>;
    /** Whether later edits are reverted, too, as the files of a deploy depend on each other. A later deletion stays. */
    readonly isWhole?: boolean;
  },
): PlannedStep | undefined {
  const isOwn = (other: FileRecord) => originOf(other).command === command;
  const records = past.get(record.name) ?? [];
  const index = records.findIndex(isOwn);
  // The newest write of the command to this file stands for all of them.
  if (records[index]?.stamp !== record.stamp) return undefined;
  const [current] = records;
  const beforeAt = records.findIndex((other, at) => at > index && !isOwn(other));
  const before = records[beforeAt];
  const first = records.at(beforeAt === -1 ? -1 : beforeAt - 1) ?? record;
  // Skips a write that changed nothing. If a version was dropped just before it, the write may have changed the file.
  const isSame = before !== undefined && isSameState(before, record, command);
  if (isSame && hasReplaced(store, first, before)) return undefined;
  // An undo of this command was interrupted, and has restored this file already.
  if (current !== undefined && undoneBy(originOf(current)) === command) return undefined;
  // Compares the content and not the stamp: an undo of later commands may have restored what this command had written.
  const isEdited = !haveSameContent(record, current);
  if (isEdited && !(isWhole && fileIn(current) && !record.deleted)) {
    const removed = record.deleted ? fileIn(before)?.sha256 : undefined;
    return { item: record.name, replaces: fileIn(current)?.stamp ?? "", changed: true, ...optional("sha256", removed) };
  }
  // If the first write was a deletion, there was a file before it, which may have been purged.
  const isLost = before === undefined
    ? first.deleted || store.retention.mayLack(stampMillis(first.stamp), record.name)
    : !hasReplaced(store, first, before);
  if (isLost) {
    return { item: record.name, replaces: fileIn(current)?.stamp ?? "", lost: true };
  }
  const reverting = stepTo(before, current, command);
  const step = reverting && isEdited ? { ...reverting, edited: true } as const : reverting;
  if (step?.to === undefined) return step && { ...step, sha256: record.sha256 };
  const isBlocked = step.replaces === "" && isNameTaken(store, record, isOwn);
  return isBlocked ? { ...step, sha256: step.to.sha256 } : step;
}

/**
 * Whether others have made a folder of this name since, or a file of one of its folders. `isOwn` finds the undone
 * writes.
 */
function isNameTaken(store: UndoStore, { name, stamp }: FileRecord, isOwn: (record: FileRecord) => boolean): boolean {
  const inside = store.scan({ prefix: `${name}/`, after: "", limit: 1, tombstones: false });
  const above = foldersOf(name).flatMap((folder) => fileIn(store.look(folder)) ?? []);
  const isOlder = (record: FileRecord) => record.stamp < stamp || isOwn(record);
  return [...inside, ...above].some(({ name }) => !store.recordsOf([name]).get(name)?.some(isOlder));
}

/**
 * Whether a record has replaced this version directly. There may have been another one between them that is not kept
 * any more.
 */
export function hasReplaced(store: KeptVersions, record: FileRecord, version: FileRecord): boolean {
  const moment = stampMillis(record.stamp);
  const end = store.replacedAt(version);
  // The end is later if this server has received the record late.
  if (end !== undefined && end >= moment) return true;
  // `ring gc` ends a tombstone without a record that replaces it.
  return (end === undefined || version.deleted === true) && !store.retention.mayLack(moment, record.name);
}

/**
 * Keeps the files that an undo or a restore would delete, if other files cannot come back under names that were freed
 * since. These may have been moved, and the new names then have the only copies. A folder stays with its files.
 */
export function keepMovedFiles(steps: readonly PlannedStep[]): readonly PlannedStep[] {
  const isAnyLost = steps.some(({ lost, replaces }) => lost && replaces === "");
  const blocked = new Set(steps.flatMap(({ to, changed, sha256 }) => (to || changed) && sha256 ? [sha256] : []));
  const kept = steps.map((step): PlannedStep => {
    const deletes = !step.to && !step.lost && !step.changed && !isMarker(step.item);
    return deletes && (isAnyLost || blocked.has(step.sha256 ?? "")) ? { ...step, lost: true, moved: true } : step;
  });
  const staying = kept.filter(({ lost, changed, replaces }) => (lost || changed) && replaces !== "");
  const markers = new Set(staying.flatMap(({ item }) => foldersAbove(item).map(markerNameOf)));
  return kept.filter(({ item, to }) => to !== undefined || !markers.has(item));
}

/** The steps of a plan that users see: those of its files. Only a plan without files shows its folders. */
export function shownSteps(steps: readonly PlannedStep[]): readonly PlannedStep[] {
  const files = steps.filter(({ item }) => !isMarker(item));
  return files.length > 0 ? files : steps;
}

/**
 * Splits the records of a name into the files that have had it. A scanner calls every new file `scan.pdf`:
 *
 *     put, deleted | put, put, moved to rent.pdf | put
 *
 * The trash, thinning, the order for space, `ring versions` and purges all ask {@linkcode splitIntoFiles}. Nothing is
 * stored for it. Each tombstone ends a file, unless it was taken back or is a step of a save.
 */
import { movedFrom, movedTo } from "../../protocol/records/move.ts";
import { folderAbove } from "../../protocol/records/name.ts";
import { isOneCommand } from "../../protocol/records/origin.ts";
import { type FileRecord, tombstoneOf } from "../../ring/file_record.ts";
import { stampMillis } from "../../ring/stamp.ts";

/** The renames and the deletion of one save are at most so many milliseconds apart. */
const saveMsMax = 10_000;

/** Returns all records of a name, the newest first. */
export type ReadRecords = (name: string) => readonly FileRecord[];

/**
 * The end of a file under one name.
 *
 * - `deleted`: with `isReplacedAtOnce`, the same command has written the next file. That may have been a save.
 * - `saved`: a program has moved the `document` aside to this name, replaced it, and deleted it. So the file is an older
 *   version of that document.
 */
export type FileEnd =
  | { readonly type: "there"; readonly tombstone?: undefined }
  | { readonly type: "moved"; readonly tombstone: FileRecord; readonly to: string }
  | { readonly type: "deleted"; readonly tombstone: FileRecord; readonly isReplacedAtOnce: boolean }
  | { readonly type: "saved"; readonly tombstone: FileRecord; readonly document: string };

/** One file, for the time in which it had one name. */
export interface NamedFile {
  /** Its records without tombstones, the newest first. */
  readonly contents: readonly [FileRecord, ...FileRecord[]];
  readonly end: FileEnd;
}

/**
 * Returns the files of a name, the newest first.
 *
 * @param records All records of the name, the newest first.
 * @param read Reads the other name of a move. Without it, a file whose end depends on that name counts as deleted.
 */
export function splitIntoFiles(records: readonly FileRecord[], read: ReadRecords = () => []): readonly NamedFile[] {
  const files: { readonly contents: [FileRecord, ...FileRecord[]]; readonly end: FileEnd }[] = [];
  /** The tombstones between a content and the `next` one, the oldest first. */
  let tombstones: FileRecord[] = [];
  let next: FileRecord | undefined;
  for (const content of records) {
    if (content.deleted) {
      tombstones.unshift(content);
      continue;
    }
    if (next !== undefined && isSameFile(content, { tombstones, next })) files.at(-1)?.contents.push(content);
    else files.push({ contents: [content], end: findEnd(content, { tombstones, next, read }) });
    [next, tombstones] = [content, []];
  }
  return files;
}

/** The oldest kept content of a file that is not empty. File managers store an empty file before each upload. */
export function firstContentOf({ contents }: NamedFile): FileRecord | undefined {
  return contents.findLast(({ size }) => size > 0);
}

/** Puts the current record of a name before its versions. On a full disk, `ring gc` leaves no tombstone. */
export function withCurrent(versions: readonly FileRecord[], current: FileRecord | undefined): readonly FileRecord[] {
  const [newest] = versions;
  if (current !== undefined) return [current, ...versions];
  return newest === undefined || newest.deleted ? versions : [tombstoneOf(newest.name, newest.stamp), ...versions];
}

function isSameFile(
  content: FileRecord,
  { tombstones, next }: { readonly tombstones: readonly FileRecord[]; readonly next: FileRecord },
): boolean {
  return next.sha256 === content.sha256 || tombstones.every((tombstone) => isStepOfSave(tombstone, next));
}

/** Whether a program has moved a document aside with this tombstone, to write the `next` content. */
export function isStepOfSave(tombstone: FileRecord, next: FileRecord): boolean {
  const aside = movedTo(tombstone);
  return aside !== undefined && isOneCommand(tombstone, next) && completesSave(next, aside);
}

/** Office programs move a document aside, and rename a new file. Editors move `a.txt` to `a.txt~`, and write it again. */
function completesSave(next: FileRecord, aside: string): boolean {
  return movedFrom(next) !== undefined || aside.startsWith(next.name);
}

function findEnd(
  content: FileRecord,
  { tombstones: [first, ...later], next, read }: {
    readonly tombstones: readonly FileRecord[];
    readonly next: FileRecord | undefined;
    readonly read: ReadRecords;
  },
): FileEnd {
  if (first === undefined) return { type: "there" };
  // While servers were apart, one side may have deleted the file that the other has moved. The move takes that back.
  const tombstone = later.findLast((one) => findArrival(one, read)?.sha256 === content.sha256) ?? first;
  const to = movedTo(tombstone);
  if (to !== undefined) return { type: "moved", tombstone, to };
  const document = isSoonAfter(tombstone, content) ? findSavedDocument(content, read) : undefined;
  if (document !== undefined) return { type: "saved", tombstone, document };
  return { type: "deleted", tombstone, isReplacedAtOnce: next !== undefined && isOneCommand(tombstone, next) };
}

/** The record at the new name, if this is the tombstone of a move. */
function findArrival(tombstone: FileRecord, read: ReadRecords): FileRecord | undefined {
  const to = movedTo(tombstone);
  return to === undefined ? undefined : read(to).find(({ stamp }) => stamp === tombstone.stamp);
}

/** The name in the same folder from which a file was moved, if a save has filled that name again at once. */
function findSavedDocument(aside: FileRecord, read: ReadRecords): string | undefined {
  const document = movedFrom(aside);
  if (document === undefined || folderAbove(document) !== folderAbove(aside.name)) return undefined;
  const records = read(document);
  const next = records.findLast(({ stamp, deleted }) => !deleted && stamp > aside.stamp);
  if (next === undefined) return undefined;
  // Only a save loses its tombstone while the content before it stays.
  const before = records.find(({ stamp }) => stamp <= aside.stamp);
  if (before?.sha256 === aside.sha256 && !before.deleted) return document;
  if (!completesSave(next, aside.name)) return undefined;
  // If this save was thinned out, the next one shows how the document is saved.
  const isThinned = !records.some(({ stamp }) => stamp === aside.stamp);
  return isThinned || isSoonAfter(next, aside) ? document : undefined;
}

function isSoonAfter(later: FileRecord, earlier: FileRecord): boolean {
  return stampMillis(later.stamp) - stampMillis(earlier.stamp) <= saveMsMax;
}

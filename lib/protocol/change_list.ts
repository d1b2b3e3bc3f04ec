/**
 * The list of a change: many files that are put and deleted at one moment. It is a text with one line of JSON for each
 * file:
 *
 * ```
 * {"name":"index.html","replaces":"019b…","sha256":"9f86…","size":812,"contentType":"text/html; charset=utf-8"}
 * {"name":"old.css","replaces":"019a…"}
 * ```
 *
 * The second line deletes a file. `replaces` is the stamp of the current file, or empty if there is none. Without it,
 * any file is replaced. `more` has facts about a file that no reader of the list needs to know, such as those of S3.
 *
 * `readers` limits who may read a file. With `sameUsers`, it has the last `users` before it: these can be thousands.
 *
 * The list of a preview has another line at its beginning:
 *
 * ```
 * {"preview":{"folder":"docs/","files":12,"key":"5f0c…","until":1798372800000}}
 * ```
 *
 * The key is random. So nobody can guess the hash of the list, which is the key to the preview.
 */
import { addressLengthMax } from "../ring/address.ts";
import { type FileRecord, nameBytesMax } from "../ring/file_record.ts";
import type { KnownRecords } from "../ring/repair/due_records.ts";
import { BoundedMap } from "../runtime/bounded_map.ts";
import {
  asName,
  emptyOr,
  listOf,
  objectOf,
  readContentType,
  readCount,
  readDate,
  readDigest,
  readId,
  readMore,
  readName,
  readStamp,
  readTrue,
  textUpTo,
} from "./field.ts";
import { readDeployLabel, readPreviewName } from "./records/deploy_names.ts";
import { encodeMore, factsBytesMax, withFacts } from "./records/facts.ts";
import { isLongerThan } from "./records/name.ts";
import { factsWithoutOrigin, originOf } from "./records/origin.ts";
import type { PlannedStep } from "./requests.ts";
import { ProtocolError } from "./wire/protocol_error.ts";
import { SharedTexts } from "./wire/shared_texts.ts";

/** Facts about a preview: a change that is not made yet. */
export type PreviewFacts = ReturnType<typeof readPreview>;
const readPreview = objectOf({}, {
  /** The folder of the ring that the preview is for: empty for all files, else with a slash at its end. */
  folder: asName(textUpTo(nameBytesMax)),
  /** How many files there were in the local folder. */
  files: readCount,
  /** As in a {@linkcode Deploy}: the preview can be published until the folder is deployed again. */
  since: emptyOr(readStamp),
  /** As in a {@linkcode Deploy}, for its publication. */
  label: readDeployLabel,
  keeps: readTrue,
  /** Its name: one URL leads to the newest preview of a folder with this name. */
  name: readPreviewName,
  /** The name as the user has typed it, if a URL cannot have that. */
  typedName: readDeployLabel,
  /** Absent in stored previews from before 2.0, which have ended with the first change of their site. */
  isFixed: readTrue,
  /** The IP address of the client that made the preview, or the name of its key. The server adds it, and all below. */
  by: textUpTo(addressLengthMax),
  /** The stamp of that key, or the ID of the client's computer. The preview is revoked with it. */
  keyStamp: readStamp,
  computerId: textUpTo(addressLengthMax),
  /** Random digits. */
  key: readId,
  /** When the preview expires, in milliseconds since 1970. After that it can be neither seen nor published. */
  until: readDate,
});

/** The most files in one change. */
export const listedFilesMax = 100_000;

/** About how many bytes of a list are encoded or decoded at a time. */
const chunkBytes = 64 * 1024;

const lineEnd = "\n".charCodeAt(0);

/** The most bytes in a list: names of 1 KiB are allowed, but few files have them. */
export const listBytesMax = 64 * 1024 * 1024;

/** The most users with a password for one file: as many as fit into a `_headers`. */
const usersMax = 300_000;

/** The readers of a content, besides clients with the ring's secret or with a key for its path. */
export type Readers = ReturnType<typeof readReaders>;
export const readReaders = objectOf({
  /** The protected file itself, or its protected folder, with a slash at the end; empty for all files. */
  place: textUpTo(nameBytesMax + 1),
}, {
  /** The SHA-256 of each `name:password` that opens it. If absent, any password of its path does. */
  users: listOf(readDigest, usersMax),
  /** The path is private: it stays closed when its passwords are removed. */
  isPrivate: readTrue,
  /** Only in the text of a list, in place of `users`. */
  sameUsers: readTrue,
});

/** A line in the list of a change: a file to put, or to delete if it has no `sha256`. */
export type ListedFile = ReturnType<typeof readLine>;
const readLine = objectOf({ name: readName }, {
  /** Absent if any file of this name may be replaced. */
  replaces: emptyOr(readStamp),
  sha256: readDigest,
  size: readCount,
  contentType: readContentType,
  /** When the file was last modified, in milliseconds since 1970. */
  modified: readDate,
  /** Facts for the field `more` of the record, without who has written the file. */
  more: readFacts,
  /** The file is moved: another line puts its content under a new name. The file must still exist. */
  moved: readTrue,
  /** The readers that the content has in a preview, a backup or a local folder. The file gets no others. */
  readers: readReaders,
});

function readFacts(value: unknown, at: string): string {
  // Measures the facts as they are encoded in the record: `1e20` becomes `100000000000000000000`.
  const more = withFacts(readMore(value, at), {});
  if (!isLongerThan(more, factsBytesMax)) return more;
  throw new ProtocolError(400, `Cannot read ${at}: it has more than ${factsBytesMax} bytes`);
}

const previewStart = '{"preview":';
const readPreviewLine = objectOf({ preview: readPreview });

/** Encodes a list. The list of a preview begins with the facts about the preview. */
export function encodeList(files: Iterable<ListedFile>, preview?: PreviewFacts): Uint8Array<ArrayBuffer> {
  return joinBytes([...encodeParts(files, preview)]);
}

/** Encodes a list part by part. One text for all lines would take three times the memory of the list. */
export function* encodeParts(files: Iterable<ListedFile>, preview?: PreviewFacts): Generator<Uint8Array, void, void> {
  const encoder = new TextEncoder();
  let text = preview === undefined ? "" : `${JSON.stringify({ preview })}\n`;
  let lastUsers: Readers["users"];
  for (const file of files) {
    const { name, replaces, sha256, size, contentType, modified, more, moved } = file;
    const { users } = file.readers ?? {};
    const readers = users !== undefined && users === lastUsers
      ? { ...file.readers, users: undefined, sameUsers: true }
      : file.readers;
    if (users !== undefined) lastUsers = users;
    const line = { name, replaces, sha256, size, contentType, modified, more, moved, readers };
    text += `${JSON.stringify(line)}\n`;
    if (text.length < chunkBytes) continue;
    yield encoder.encode(text);
    text = "";
  }
  yield encoder.encode(text);
}

/**
 * The facts about a preview in its list; `undefined` if it is the list of another change.
 *
 * @throws {ProtocolError} 400 if the first line is invalid.
 */
export function previewIn(bytes: Uint8Array): PreviewFacts | undefined {
  const end = bytes.indexOf(lineEnd);
  const line = decodeText(bytes.subarray(0, end === -1 ? bytes.length : end));
  if (!line.startsWith(previewStart)) return undefined;
  return readPreviewLine(parseLine(line, 1), "line 1").preview;
}

/**
 * Decodes a list, one file after the other.
 *
 * @throws {ProtocolError} 400 if a line is invalid, 413 if there are too many.
 */
export function* decodeList(bytes: Uint8Array): Generator<ListedFile> {
  const decoder = new ListDecoder();
  yield* decoder.decode(bytes);
  yield* decoder.end();
}

/** Decodes a list that arrives in chunks. Its methods throw as {@linkcode decodeList} does. */
export class ListDecoder {
  /** The bytes after the last line end. */
  #rest: Uint8Array[] = [];
  #lines = 0;
  #files = 0;
  /** The last users that a line has named. */
  #users: readonly string[] = [];
  readonly #texts = new SharedTexts();

  /** Decodes the lines that end in the next chunk, some at a time: all at once would block the event loop. */
  *decode(chunk: Uint8Array): Generator<ListedFile> {
    for (let start = 0; start < chunk.length; start += chunkBytes) {
      const piece = chunk.subarray(start, start + chunkBytes);
      const end = piece.lastIndexOf(lineEnd);
      if (end !== -1) {
        this.#rest.push(piece.subarray(0, end));
        yield* this.end();
      }
      this.#rest.push(piece.subarray(end + 1));
    }
  }

  /** Decodes the rest: the last line needs no line end. */
  *end(): Generator<ListedFile> {
    for (const line of decodeText(joinBytes(this.#rest.splice(0))).split("\n")) {
      const number = ++this.#lines;
      if (line === "") continue;
      if (number === 1 && line.startsWith(previewStart)) {
        readPreviewLine(parseLine(line, number), "line 1");
        continue;
      }
      if (++this.#files > listedFilesMax) {
        throw new ProtocolError(413, `Cannot change more than ${listedFilesMax} files at once`);
      }
      const file = { ...readLine(parseLine(line, number), `line ${number}`) };
      if (file.replaces !== undefined) file.replaces = this.#texts.share(file.replaces);
      if (file.contentType !== undefined) file.contentType = this.#texts.share(file.contentType);
      if (file.more !== undefined) file.more = this.#texts.share(file.more);
      if (file.readers !== undefined) {
        const { sameUsers, ...readers } = file.readers;
        this.#users = readers.users ?? this.#users;
        file.readers = sameUsers ? { ...readers, users: this.#users } : readers;
      }
      yield file;
    }
  }
}

function joinBytes(parts: readonly Uint8Array[]): Uint8Array<ArrayBuffer> {
  const bytes = new Uint8Array(parts.reduce((sum, { length }) => sum + length, 0));
  let end = 0;
  for (const part of parts) {
    bytes.set(part, end);
    end += part.length;
  }
  return bytes;
}

function decodeText(bytes: Uint8Array): string {
  try {
    return new TextDecoder("utf-8", { fatal: true }).decode(bytes);
  } catch (cause) {
    throw new ProtocolError(400, "Cannot read the list of a change: it is not UTF-8", { cause });
  }
}

function parseLine(line: string, number: number): unknown {
  try {
    return JSON.parse(line);
  } catch (cause) {
    throw new ProtocolError(400, `Cannot read line ${number} of a change: it is not JSON`, { cause });
  }
}

/** The line for one step of an undo or a restore. The servers have the older version, so its content is not sent. */
export function lineOfStep({ item: name, replaces, to, more }: PlannedStep): ListedFile {
  if (to === undefined) return { name, replaces, ...(more !== undefined && { more }) };
  return { ...lineOfRecord(to), name, replaces, ...(to.more !== undefined && { more: to.more }) };
}

/** The line that stores the content of a record again, with the facts that stay with the file. */
export function lineOfRecord(record: FileRecord): ListedFile {
  const { name, sha256, size, contentType, modified } = record;
  const more = factsWithoutOrigin(record);
  return {
    name,
    sha256,
    size,
    contentType,
    ...(modified !== undefined && { modified }),
    ...(more !== undefined && { more }),
  };
}

/** The last results of {@linkcode moreOfListed}, by their facts. The lines of a deploy or a move share a few texts. */
const knownMore = new BoundedMap<string, { readonly origin: string | undefined; readonly more: string }>(8);

/** The field `more` with the facts of a line, and the origin of its change. */
function moreOfListed(change: Pick<FileRecord, "more">, facts: string): string {
  const { more: origin } = change;
  const known = knownMore.get(facts);
  if (known !== undefined && known.origin === origin) return known.more;
  const more = encodeMore(originOf(change), facts);
  knownMore.set(facts, { origin, more });
  return more;
}

/** The record of a listed file after a change, which has this stamp and origin. */
export function recordOfListed(
  { name, sha256, size = 0, contentType = "", modified, more: facts }: ListedFile,
  change: Pick<FileRecord, "stamp" | "more">,
): FileRecord {
  const { stamp } = change;
  const more = facts === undefined || facts === "{}" ? change.more : moreOfListed(change, facts);
  // Literals with all fields are the smallest objects, and a server holds 100,000 of them.
  if (more !== undefined && sha256 !== undefined && modified !== undefined) {
    return { name, stamp, sha256, size, contentType, modified, more };
  }
  const rest = more === undefined ? {} : { more };
  if (sha256 === undefined) {
    return { name, stamp, sha256: "", size: 0, contentType: "", deleted: true, ...rest };
  }
  const date = modified === undefined ? {} : { modified };
  return { name, stamp, sha256, size, contentType, ...date, ...rest };
}

/**
 * Whether others have changed a file since a list was made. `stored` is the record of the file on one server. If this
 * server may lack files, `after` is a stamp, and only newer records count: other servers compare the older ones.
 */
export function hasChanged(
  stored: FileRecord | undefined,
  { file, after }: { readonly file: ListedFile; readonly after?: string | undefined },
): boolean {
  if (file.replaces === undefined) return false;
  const isNeeded = file.sha256 !== undefined || file.moved === true;
  if (after !== undefined && (stored?.stamp ?? "") <= after) return false;
  // The file was deleted, and its tombstone is gone.
  if (stored === undefined) return file.replaces !== "" && isNeeded;
  if (file.replaces === "") return stored.deleted !== true;
  if (stored.stamp <= file.replaces) return false;
  // A file that others have deleted may be deleted again.
  return stored.deleted !== true || isNeeded;
}

/**
 * As {@linkcode hasChanged}, at a server with due records. A list may expect an unconfirmed record, as clients see it, or
 * the confirmed one, as its write may be stored nowhere. A list that writes the due content may also expect the stored
 * record: it was made at a server without the due one, and loses nothing.
 */
export function hasChangedWithDue(
  stored: FileRecord | undefined,
  { due, ...options }: Parameters<typeof hasChanged>[1] & { readonly due: KnownRecords | undefined },
): boolean {
  const { name, sha256 } = options.file;
  if (!due?.has(name)) return hasChanged(stored, options);
  const newest = due.newest(name, stored);
  const expected = [newest, due.newestConfirmed(name, stored)];
  if (sha256 !== undefined && sha256 === newest?.sha256) expected.push(stored);
  return expected.every((record) => hasChanged(record, options));
}

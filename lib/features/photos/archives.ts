/**
 * Archives: downloads many files as one ZIP archive (`zip.ts`), which the server writes while it sends it.
 *
 * Each request lists the files again, as its client may read them now. The entity tag covers all that the bytes depend
 * on, so a browser that goes on after a break never joins parts of two archives.
 */
import { createHash, hash } from "node:crypto";
import { crc32 } from "node:zlib";
import { pMapIterable } from "p-map";
import { BoundedMap } from "../../runtime/bounded_map.ts";
import { closing } from "../../runtime/closing.ts";
import { ignoring } from "../../runtime/errors.ts";
import type { GpsRemoval } from "../../protocol/photo_replies.ts";
import type { ClientFile } from "../../files/client_file.ts";
import { ByteCache } from "../../files/byte_cache.ts";
import type { Files } from "../../files/backend.ts";
import { markerNameOf } from "../../protocol/internal_files/marker.ts";
import { internalNames, placeOf } from "../../protocol/internal_files/names.ts";
import { folderAbove, foldersAbove, isInternalFile, nameError, toName } from "../../protocol/records/name.ts";
import { modifiedAt } from "../../ring/file_record.ts";
import type { BodyRange } from "../../storage/store.ts";
import { Turns } from "../../runtime/turn.ts";
import { findRecord } from "../../files/find_file.ts";
import {
  assertKnown,
  findMissing,
  isMissing,
  isUnavailable,
  isUnknown,
  isUnstored,
  missingError,
} from "../../files/missing.ts";
import { StatusError } from "../../files/problem.ts";
import { listOrThrow, mayLackFiles, walk } from "../../files/walk.ts";
import { contentKeyOf, openContent } from "./open_file.ts";
import { removeGps } from "./formats/gps.ts";
import { isHeldBack, openedAtOnce } from "./held_back.ts";
import { Zip, type ZipContents, type ZipEntry } from "./zip.ts";

/** The most files in all archives that a server is sending. Each takes about 300 bytes of memory. */
const archivedFilesMax = 100_000;

/** The most bytes of the names in one selection, and of all selections that are kept. */
export const selectionBytesMax = 2 * 1024 * 1024;
const selectionsBytesMax = 8 * 1024 * 1024;

/** How many CRCs are remembered for downloads that go on. */
const crcsMax = 20_000;

/** A client, as far as an archive depends on it. */
export interface Downloader {
  /** The files as it sees them. */
  readonly files: Files;
  /** Asked for each file, and again before the file is sent: a link may end during a download. */
  readonly mayRead: (name: string) => boolean | Promise<boolean>;
  readonly hidesGps: GpsRemoval | undefined;
  /** Its time zone, such as `Europe/Berlin`. */
  readonly zone: string;
  /** Whether it takes an archive without the files that only a server which is off has. */
  readonly acceptsPartial?: boolean;
}

/** An archive that can be sent. The caller closes it. */
export interface Archive {
  readonly etag: string;
  /** Bytes. */
  readonly size: number;
  /** The name under which a browser saves it. */
  readonly name: string;
  /** How many files it has, and how many are left out because their GPS position cannot be removed. */
  readonly files: number;
  readonly refused: number;
  /** How many empty folders it has. */
  readonly folders: number;
  /** Of a partial archive: the files that it leaves out, and whether there may be more whose names are unknown. */
  readonly missing: readonly string[];
  readonly mayLackMore: boolean;
  chunks(range: BodyRange): AsyncIterable<Uint8Array>;
  close(): void;
}

interface Entry extends ZipEntry {
  /** The name in the archive, which leaves out the folders above the archive's own. */
  name: string;
  readonly file: ClientFile;
  /** Known once the file was read. */
  crc?: number;
}

/** The archives of one server. */
export class Archives {
  readonly #selections = new ByteCache<string>(selectionsBytesMax);
  readonly #crcs = new BoundedMap<string, number>(crcsMax);
  /** How many files all open archives have. */
  #openFiles = 0;

  /** Keeps names that are too many for a URL, one in each line, and returns their ID. The ID gives no access. */
  keepSelection(names: string): string {
    const id = hash("sha256", names, "hex");
    this.#selections.keep(id, names, 2 * names.length);
    return id;
  }

  /** @throws {StatusError} If the selection is not kept any more. */
  selectionOf(id: string): readonly string[] {
    const names = this.#selections.get(id);
    if (names === undefined) throw new StatusError(410, "This download has expired: start it again in the web UI");
    // An empty name stands for all files, which an empty line must not.
    return names === "" ? [""] : names.split(/[\r\n]+/).filter((name) => name !== "");
  }

  /**
   * Opens the archive of some files and folders. The name of a folder ends with a slash, or is empty for all files.
   *
   * @throws {StatusError} If a name is not valid, or there are no files, or too many, or this server lacks some.
   */
  async open(paths: readonly string[], client: Downloader): Promise<Archive> {
    const places = paths.map(toName);
    const isZone = ignoring([RangeError], () => Temporal.Now.zonedDateTimeISO(client.zone)) !== undefined;
    if (!isZone) throw new StatusError(400, "The parameter zone must be a time zone");
    const entries: Entry[] = [];
    using opened = new DisposableStack();
    opened.defer(() => this.#openFiles -= entries.length);
    const etag = createHash("sha256").update(`${client.zone} ${client.hidesGps ?? false}`);
    let [refused, emptyFolders] = [0, 0];
    const missing: string[] = [];
    for await (const { found: { name, size, contentType, ...record }, isHeld } of checkFiles(client, places)) {
      const { stamp, sha256, etag: bucketTag = "" } = record;
      const content = sha256 === undefined ? { etag: bucketTag } : { sha256 };
      const file = { name, size, contentType, stamp, ...content };
      if (isUnavailable(client.files, file)) {
        if (!client.acceptsPartial) throw missingError(name);
        missing.push(name);
        continue;
      }
      if (isFolder(name)) emptyFolders++;
      else if (isHeld) {
        refused++;
        continue;
      }
      if (this.#openFiles === archivedFilesMax) throw tooMany(entries.length);
      const modified = modifiedAt(record, Infinity);
      entries.push({ name, size, modified, file });
      this.#openFiles++;
      etag.update(`\n${contentKeyOf(file)} ${modified} ${name}`);
    }
    if (entries.length + refused + missing.length === 0) throw new StatusError(404, "There are no such files");
    // A chosen folder keeps its name, even if all its files are in one subfolder.
    const folders = sharedFolders([
      ...entries.map(({ name }) => name),
      ...places.filter((place) => place.endsWith("/")),
    ]);
    const above = folders.slice(0, -1).map((folder) => `${folder}/`).join("");
    for (const entry of entries) entry.name = entry.name.slice(above.length);
    // The entity tag tells which part of the names is left out. All servers must agree on it, to resume a download.
    etag.update(above);
    const zip = new Zip(entries, client);
    const closing = opened.move();
    return {
      etag: `"${etag.digest("hex")}"`,
      size: zip.size,
      name: `${folders.at(-1) ?? "files"}.zip`,
      files: entries.length - emptyFolders,
      folders: emptyFolders,
      refused,
      missing,
      mayLackMore: places.some((place) => isUnknown(client.files, place)),
      chunks: (range) => zip.chunks(range, this.#contentsFor(client)),
      close: () => closing.dispose(),
    };
  }

  #contentsFor({ files, mayRead, hidesGps }: Downloader): ZipContents<Entry> {
    const crcs = this.#crcs;
    const keyOf = ({ file }: Entry) => `${hidesGps} ${contentKeyOf(file)}`;
    async function* read(entry: Entry, range: BodyRange): AsyncGenerator<Uint8Array> {
      if (!await mayRead(entry.file.name)) throw new StatusError(403, "Your access has expired, or was revoked");
      const body = await openContent(files, entry.file);
      using _ = closing(body);
      const reader = hidesGps ? await removeGps(body, hidesGps) : body;
      if (reader?.size !== entry.size) {
        throw new StatusError(503, "A file has changed during the download; try again");
      }
      const isWhole = range.end - range.start === entry.size;
      let crc = 0;
      for await (const chunk of reader.chunks(range, { isLent: true })) {
        if (isWhole) crc = crc32(chunk, crc);
        yield chunk;
      }
      if (!isWhole) return;
      entry.crc = crc;
      crcs.set(keyOf(entry), crc);
    }
    async function crcOf(entry: Entry): Promise<number> {
      const known = entry.size === 0 ? 0 : entry.crc ?? crcs.get(keyOf(entry));
      if (known !== undefined) return known;
      for await (const _ of read(entry, { start: 0, end: entry.size }));
      return entry.crc ?? 0;
    }
    return { read, crcOf };
  }
}

/** Yields the results of {@linkcode findFiles} in their order, each with whether the client's link holds it back. */
async function* checkFiles(
  client: Downloader,
  places: readonly string[],
): AsyncGenerator<{ found: ClientFile; isHeld: boolean }> {
  const { files, hidesGps: removal } = client;
  if (removal === undefined) {
    for await (const found of findFiles(client, places)) yield { found, isHeld: false };
    return;
  }
  const check = async (file: ClientFile) => ({
    found: file,
    isHeld: file.size > 0 && !isUnavailable(files, file) && await isHeldBack(files, { file, removal }),
  });
  yield* pMapIterable(findFiles(client, places), check, { concurrency: openedAtOnce });
}

/** Yields each file and each empty folder of some paths once, if the client may read it. */
async function* findFiles(client: Downloader, places: readonly string[]): AsyncGenerator<ClientFile> {
  const { files, mayRead, acceptsPartial } = client;
  const { mounts = [] } = files.status();
  const turns = new Turns();
  let folder: string | undefined;
  // A folder is sorted directly before its content.
  for (const place of [...new Set(places)].sort()) {
    if (folder !== undefined && place.startsWith(folder)) continue;
    const error = place === "" ? undefined : nameError(place.replace(/\/$/, ""));
    if (error !== undefined) throw new StatusError(400, error);
    if (!acceptsPartial) await assertWhole(client, place);
    if (isFolder(place)) folder = place;
    // The list of a folder lacks the buckets that are mounted in it.
    const inner = mounts.filter((mount) => place === folder && isBelow(mount, place));
    /** The folders that have something in them. */
    const filled = new Set<string>();
    for (const one of [place, ...inner]) {
      for await (
        const file of isFolder(one) ? walk(files, { prefix: one, errorOf: mayLackFiles }) : findFile(files, one)
      ) {
        const isUnderMount = one === place && inner.some((mount) => file.name.startsWith(mount));
        if (!isUnderMount && !isInternalFile(file.name) && await mayRead(file.name)) {
          if (!filled.has(folderAbove(file.name))) foldersAbove(file.name).forEach((above) => filled.add(above));
          yield file;
        }
        if (turns.isOver) await turns.share();
      }
    }
    if (isFolder(place)) yield* findEmptyFolders({ files, mayRead }, { place, filled });
    if (turns.isOver) await turns.share();
  }
}

/** Yields the marker of each folder at a path that is not `filled`, under the name of that folder. */
async function* findEmptyFolders(
  { files, mayRead }: Pick<Downloader, "files" | "mayRead">,
  { place, filled }: { readonly place: string; readonly filled: ReadonlySet<string> },
): AsyncGenerator<ClientFile> {
  const query = { prefix: markerNameOf(place), limit: 1, isName: true, errorOf: mayLackFiles };
  const own = place === "" ? [] : (await listOrThrow(files, query)).filter(({ name }) => name === query.prefix);
  for (const markers of [own, walk(files, { prefix: internalNames.markers + place, errorOf: mayLackFiles })]) {
    for await (const marker of markers) {
      const name = placeOf(marker.name) ?? "";
      if (!filled.has(name) && await mayRead(name)) yield { ...marker, name, size: 0 };
    }
  }
}

/** @throws {ResourceError} 503 if a path may have files that this server cannot read now. */
async function assertWhole({ files, mayRead }: Downloader, place: string): Promise<void> {
  assertKnown(files, place);
  const lacking = isFolder(place)
    ? await findMissing(files, { prefix: place, mayRead })
    : isMissing(files, place) && await mayRead(place) && place;
  if (lacking) throw missingError(lacking);
}

function isFolder(place: string): boolean {
  return place === "" || place.endsWith("/");
}

function isBelow(name: string, folder: string): boolean {
  return name !== folder && name.startsWith(folder);
}

async function* findFile(files: Files, name: string): AsyncGenerator<ClientFile> {
  // The ring answers 503 for a missing file, but this server has its record.
  const due = isUnstored(files, name) ? files.look(name) : undefined;
  if (due !== undefined && !due.deleted) return yield due;
  const found = await findRecord(files, name);
  if (found.outcome === "found") yield found.record;
  if (found.outcome === "unknown" && found.status >= 500) {
    throw new StatusError(found.status, found.error, found);
  }
}

/** The folders that contain all these names, from the top. The last one gives the archive its name. */
function sharedFolders(names: readonly string[]): string[] {
  const folders = names[0]?.split("/").slice(0, -1) ?? [];
  for (const name of names) {
    while (folders.length > 0 && !name.startsWith(`${folders.join("/")}/`)) folders.pop();
  }
  return folders;
}

function tooMany(ownFiles: number): StatusError {
  const most = archivedFilesMax.toLocaleString("en");
  return ownFiles === archivedFilesMax
    ? new StatusError(413, `An archive may have at most ${most} files: download the folders one by one`)
    : new StatusError(503, "This server is sending other large archives; try again later");
}

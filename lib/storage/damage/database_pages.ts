/**
 * Reads the rows of a damaged SQLite database that SQLite itself refuses to read.
 *
 * Every page of a tree is read on its own, so that a damaged page loses only its own rows. Pages are found in two ways:
 *
 * 1. By following the trees of all tables and indexes, from the schema on.
 * 2. By the pointer map, which databases with `auto_vacuum` have: it lists the pages that belong to trees. Free pages
 *    are ignored, as they still contain deleted rows.
 *
 * The rows are not verified here. The caller does that by checksums and hashes.
 *
 * Source: SQLite, "Database File Format".
 */
import { ignoring } from "../../runtime/errors.ts";
import { ifFound } from "../system/data_directory.ts";
import { isUnreadable } from "../system/disk_error.ts";
import { pageBytes } from "../database/schema.ts";

/** The value of a column. Integers are `bigint`. */
export type Value = null | bigint | number | string | Uint8Array;

/** The types of pages in trees. */
const indexInterior = 2;
const tableInterior = 5;
const indexLeaf = 10;
const tableLeaf = 13;

/** The types of entries in the pointer map for pages of trees: roots, and all others. */
const mapRoot = 1;
const mapChild = 5;
const mapEntryBytes = 5;

const headerBytes = 100;
const magic = "SQLite format 3\0";
const logHeaderBytes = 32;
const frameHeaderBytes = 24;

/** SQLite does not use the page at this offset of the file, as its locks are there. */
const lockOffset = 0x40000000;

/** The longest row to read, in bytes. Rows with small bodies are shorter. */
const rowBytesMax = 1024 * 1024;

/** The content of one page of a tree. */
interface TreePage {
  readonly rows: Value[][];
  /** The numbers of the pages below it. */
  readonly children: number[];
}

/** The pages of a database and of its log. No process may write to these files while they are open here. */
export class DatabasePages implements Disposable {
  readonly #opened = new DisposableStack();
  readonly #file: Deno.FsFile;
  readonly #log: Deno.FsFile | undefined;
  readonly #size: number;
  /** How many pages the file has, without those that are only in the log. */
  readonly #stored: number;
  /** The highest number of a page. It is much too high if a number in the log is damaged. */
  readonly #count: number;
  /** The offsets in the log of the newest versions of pages. */
  readonly #logged: ReadonlyMap<number, number>;

  constructor(path: string) {
    this.#file = this.#opened.use(Deno.openSync(path));
    this.#log = ifFound(() => Deno.openSync(`${path}-wal`));
    if (this.#log !== undefined) this.#opened.use(this.#log);
    this.#size = pageSizeOf(readAt(this.#file, 0, headerBytes));
    this.#logged = this.#log === undefined ? new Map() : framesOf(this.#log, this.#size);
    this.#stored = Math.ceil(this.#file.statSync().size / this.#size);
    this.#count = this.#logged.keys().reduce((most, page) => Math.max(most, page), this.#stored);
  }

  [Symbol.dispose](): void {
    this.#opened.dispose();
  }

  /** Lists all readable rows, of tables and of indexes, in no particular order. */
  *rows(): Generator<Value[]> {
    const seen = new Set<number>();
    for (const [, , , root] of this.#tree(1, seen)) {
      if (typeof root === "bigint") yield* this.#tree(Number(root), seen);
    }
    for (const page of this.#numbers()) {
      if (!seen.has(page) && this.#isMapped(page)) yield* this.#tree(page, seen);
    }
  }

  /** The numbers of all pages after the first one. */
  *#numbers(): Generator<number> {
    for (let page = 2; page <= this.#stored; page++) yield page;
    for (const page of this.#logged.keys()) if (page > Math.max(1, this.#stored)) yield page;
  }

  /** Lists the rows of a page and of all pages below it that have not been seen. */
  *#tree(root: number, seen: Set<number>): Generator<Value[]> {
    const waiting = [root];
    for (let page = waiting.pop(); page !== undefined; page = waiting.pop()) {
      if (page < 1 || page > this.#count || seen.has(page)) continue;
      seen.add(page);
      const { rows, children } = this.#treePage(page);
      waiting.push(...children);
      yield* rows;
    }
  }

  /** Whether a page belongs to a tree according to the pointer map. */
  #isMapped(page: number): boolean {
    const span = Math.floor(this.#size / mapEntryBytes) + 1;
    const first = Math.floor((page - 2) / span) * span + 2;
    const map = first === lockOffset / this.#size + 1 ? first + 1 : first;
    if (page <= map) return false;
    const kind = this.#page(map)[(page - map - 1) * mapEntryBytes];
    return kind === mapRoot || kind === mapChild;
  }

  #page(page: number): Uint8Array<ArrayBuffer> {
    const logged = this.#logged.get(page);
    if (logged !== undefined && this.#log !== undefined) {
      return readAt(this.#log, logged, this.#size);
    }
    return readAt(this.#file, (page - 1) * this.#size, this.#size);
  }

  /** Reads a page of a tree. Other pages, and damaged ones, have no rows and no children. */
  #treePage(page: number): TreePage {
    const bytes = this.#page(page);
    const view = new DataView(bytes.buffer);
    const start = page === 1 ? headerBytes : 0;
    const type = bytes[start] ?? 0;
    const isInterior = type === indexInterior || type === tableInterior;
    if (!isInterior && type !== indexLeaf && type !== tableLeaf) return { rows: [], children: [] };
    const found: TreePage = { rows: [], children: isInterior ? [view.getUint32(start + 8)] : [] };
    const pointers = start + (isInterior ? 12 : 8);
    for (let cell = 0; cell < view.getUint16(start + 3); cell++) {
      // A damaged cell may point outside its page.
      ignoring([RangeError], () => {
        let at = view.getUint16(pointers + 2 * cell);
        if (isInterior) {
          found.children.push(view.getUint32(at));
          at += 4;
        }
        if (type === tableInterior) return;
        const row = this.#row(bytes, at, type === tableLeaf);
        if (row !== undefined) found.rows.push(row);
      });
    }
    return found;
  }

  /** Reads the row at an offset of a page. A long row continues in other pages (overflow pages). */
  #row(page: Uint8Array<ArrayBuffer>, at: number, isTable: boolean): Value[] | undefined {
    let [length, start] = readVarint(page, at);
    if (isTable) [, start] = readVarint(page, start);
    if (length > rowBytesMax) return undefined;
    const here = this.#bytesHere(length, isTable);
    const payload = new Uint8Array(length);
    payload.set(page.subarray(start, start + here));
    if (here === length) return decodeRow(payload);
    let next = new DataView(page.buffer).getUint32(start + here);
    for (let filled = here; filled < length;) {
      if (next < 1 || next > this.#count) return undefined;
      const more = this.#page(next);
      const part = more.subarray(4, 4 + length - filled);
      payload.set(part, filled);
      filled += part.length;
      next = new DataView(more.buffer).getUint32(0);
    }
    return decodeRow(payload);
  }

  /** Returns how many bytes of a row are in its first page. */
  #bytesHere(length: number, isTable: boolean): number {
    const size = this.#size;
    const max = isTable ? size - 35 : Math.floor((size - 12) * 64 / 255) - 23;
    if (length <= max) return length;
    const min = Math.floor((size - 12) * 32 / 255) - 23;
    const surplus = min + (length - min) % (size - 4);
    return surplus <= max ? surplus : min;
  }
}

/** Reads the size of the pages from the header. If the header is damaged, returns the page size of new databases. */
function pageSizeOf(header: Uint8Array<ArrayBuffer>): number {
  if (!new TextDecoder().decode(header).startsWith(magic)) return pageBytes;
  const size = new DataView(header.buffer).getUint16(16);
  if (size === 1) return 65536;
  const isValid = size >= 512 && (size & (size - 1)) === 0;
  return isValid ? size : pageBytes;
}

/** The header of a page in the log. */
interface Frame {
  readonly page: number;
  /** Where the page begins in the log. */
  readonly offset: number;
  /** SQLite changes the salt when it restarts the log. So the pages left over from before have another one. */
  readonly salt: string;
  /** Whether the page is the last one of a transaction. */
  readonly isCommit: boolean;
}

/** Reads the headers of all pages in the log, from the one with the number `first` on. */
function readFrames(log: Deno.FsFile, pageSize: number, first = 0): Frame[] {
  const { size } = log.statSync();
  const step = frameHeaderBytes + pageSize;
  const frames: Frame[] = [];
  for (let at = logHeaderBytes + first * step; at + step <= size; at += step) {
    const header = readAt(log, at, frameHeaderBytes);
    const view = new DataView(header.buffer);
    const salt = header.subarray(8, 16).toHex();
    const isCommit = view.getUint32(4) > 0;
    frames.push({ page: view.getUint32(0), offset: at + frameHeaderBytes, salt, isCommit });
  }
  return frames;
}

/** The salt in the header of the log. */
function saltOf(log: Deno.FsFile): string {
  return readAt(log, 0, logHeaderBytes).subarray(16, 24).toHex();
}

/**
 * Finds the newest committed versions of pages in the log, and returns their offsets. The checksums of the pages are
 * not verified, because each row has its own checksum, which the caller verifies.
 */
function framesOf(log: Deno.FsFile, pageSize: number): Map<number, number> {
  const all = readFrames(log, pageSize);
  const salts = all.map((frame) => frame.salt);
  // If the header is damaged, takes the first salt that several pages have: new pages come before those left over.
  const salt = [saltOf(log), ...salts].find((salt) =>
    /[^0]/.test(salt) && salts.indexOf(salt) < salts.lastIndexOf(salt)
  );
  const committed = new Map<number, number>();
  let open: Frame[] = [];
  for (const frame of all.filter((frame) => salts.length === 1 || frame.salt === salt)) {
    open.push(frame);
    if (!frame.isCommit) continue;
    for (const { page, offset } of open) committed.set(page, offset);
    open = [];
  }
  return committed;
}

/**
 * A power failure can damage a page of the log while it is being synced. At most this many transactions follow such a
 * page. If there are more, the disk has damaged the page later.
 */
const unsyncedMax = 2;

/**
 * Whether the log has transactions that SQLite ignores, because it stops reading at a damaged page. `pages` is the
 * number of pages that SQLite has read.
 */
export function hasUnreadPages(path: string, pages: number): boolean {
  using log = Deno.openSync(`${path}-wal`);
  using file = Deno.openSync(path);
  const pageSize = pageSizeOf(readAt(file, 0, headerBytes));
  const salt = saltOf(log);
  const unread = readFrames(log, pageSize, pages).filter((frame) => frame.salt === salt);
  return unread.filter(({ isCommit }) => isCommit).length > unsyncedMax;
}

/** Decodes the columns of a row. */
function decodeRow(payload: Uint8Array<ArrayBuffer>): Value[] {
  const values: Value[] = [];
  let [at, next] = readVarint(payload, 0);
  for (const end = at; next < end;) {
    let type: number;
    [type, next] = readVarint(payload, next);
    const length = lengthOf(type);
    const bytes = payload.subarray(at, at + length);
    // A value that ends after the end of its row is damaged. The other values may be intact.
    values.push(bytes.length < length ? null : decodeValue(bytes, type));
    at += length;
  }
  return values;
}

function lengthOf(type: number): number {
  if (type >= 12) return Math.floor((type - 12) / 2);
  return [0, 1, 2, 3, 4, 6, 8, 8, 0, 0][type] ?? 0;
}

function decodeValue(bytes: Uint8Array<ArrayBuffer>, type: number): Value {
  if (type >= 12) return type % 2 === 0 ? bytes.slice() : new TextDecoder().decode(bytes);
  if (type === 0) return null;
  if (type === 7) return new DataView(bytes.slice().buffer).getFloat64(0);
  if (type >= 8) return BigInt(type - 8);
  return BigInt.asIntN(8 * bytes.length, BigInt(`0x${bytes.toHex()}`));
}

/** Decodes a variable-length integer (varint) of up to 9 bytes, and returns the offset after it. */
function readVarint(bytes: Uint8Array, at: number): [value: number, next: number] {
  let value = 0;
  for (let i = 0; i < 9; i++) {
    const byte = bytes[at + i];
    if (byte === undefined) throw new RangeError("a number ends after the end of the page");
    if (i === 8) return [value * 256 + byte, at + 9];
    value = value * 128 + (byte & 127);
    if (byte < 128) return [value, at + i + 1];
  }
  return [value, at + 9];
}

/** Reads the bytes at an offset. Bytes after the end of the file, or that the disk cannot read, are 0. */
function readAt(file: Deno.FsFile, offset: number, length: number): Uint8Array<ArrayBuffer> {
  const bytes = new Uint8Array(length);
  file.seekSync(offset, Deno.SeekMode.Start);
  try {
    for (let filled = 0; filled < length;) filled += file.readSync(bytes.subarray(filled)) || length;
  } catch (error) {
    if (!isUnreadable(error)) throw error;
  }
  return bytes;
}

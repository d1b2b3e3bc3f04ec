/**
 * Writes a ZIP archive, or any range of its bytes.
 *
 * Files are not compressed, as photos would not shrink. So the position of each byte follows from the names and the
 * sizes: a browser shows the progress, and goes on after a break, even at another server. Libraries write an archive
 * only from its start.
 *
 * An archive has a header, the content and a descriptor for each file; then a directory with a record for each file;
 * then its end. Numbers that need more than 32 bits are in further fields, called Zip64.
 *
 * Source: PKWARE, APPNOTE.TXT 6.3.10.
 */
import { Buffer } from "node:buffer";
import type { BodyRange } from "../../storage/store.ts";
import { Turns } from "../../runtime/turn.ts";

/** A file in an archive; or an empty folder, whose name ends with a slash. */
export interface ZipEntry {
  readonly name: string;
  /** Bytes. */
  readonly size: number;
  /** Milliseconds since 1970. */
  readonly modified: number;
}

/** The contents of the entries. */
export interface ZipContents<Entry> {
  /** Reads a part of a file. */
  read(entry: Entry, range: BodyRange): AsyncIterable<Uint8Array>;
  /** The CRC-32 of a whole file. */
  crcOf(entry: Entry): Promise<number>;
}

/** An entry, with the position of its header. */
interface Positioned extends ZipEntry {
  readonly offset: number;
}

/** A number, and how many bytes it takes. */
type Field = readonly [value: number, bytes: 1 | 2 | 4 | 8];

/** The highest number of 32 bits. In a field, it says that Zip64 has the number. */
const max32 = 0xffff_ffff;

/** The lengths of the parts that are always the same, in bytes. */
const fixedBytes = { header: 30, record: 46, date: 9 };

/** The CRC follows the content, and the name is in UTF-8. */
const flags = 1 << 3 | 1 << 11;

/** Made on Unix, with version 4.5 of the format; a file that its owner may write and everybody may read. */
const madeBy = 3 << 8 | 45;
const fileAttributes = 0o100644 * 2 ** 16;

/** The same for a folder, with the flag that MS-DOS has for one. */
const folderAttributes = 0o40755 * 2 ** 16 + 0x10;

/** Small parts are collected until they have this many bytes. */
const collectedBytes = 32 * 1024;

/** An archive of some files. */
export class Zip<Entry extends ZipEntry> {
  /** Bytes. */
  readonly size: number;
  readonly #entries: readonly Entry[];
  readonly #zone: string;
  /** The position of each header. */
  readonly #offsets: number[] = [];
  readonly #end: Uint8Array;

  /** `zone` is the time zone of the person who unpacks it: Windows reads only dates without a zone. */
  constructor(entries: readonly Entry[], { zone }: { readonly zone: string }) {
    this.#entries = entries;
    this.#zone = zone;
    let [offset, directoryBytes] = [0, 0];
    for (const { name, size, modified } of entries) {
      const entry = { name, size, modified, offset };
      this.#offsets.push(offset);
      offset += headerBytesOf(entry) + size + descriptorBytesOf(entry);
      directoryBytes += recordBytesOf(entry);
    }
    this.#end = encodeEnd({ count: entries.length, start: offset, bytes: directoryBytes });
    this.size = offset + directoryBytes + this.#end.length;
  }

  /** Yields the bytes of a range. */
  async *chunks(range: BodyRange, contents: ZipContents<Entry>): AsyncGenerator<Uint8Array> {
    const turns = new Turns();
    let [at, collected] = [0, Buffer.alloc(0)];
    for (const { length, encode, entry } of this.#parts(contents)) {
      const [start, end] = [Math.max(0, range.start - at), Math.min(length, range.end - at)];
      at += length;
      if (turns.isOver) await turns.share();
      if (start >= end) continue;
      if (encode) collected = Buffer.concat([collected, (await encode()).subarray(start, end)]);
      const isDue = entry !== undefined || collected.length >= collectedBytes || at >= range.end;
      if (isDue && collected.length > 0) yield collected;
      if (isDue) collected = Buffer.alloc(0);
      if (entry !== undefined) yield* contents.read(entry, { start, end });
      if (at >= range.end) return;
    }
  }

  /** All parts in their order. Each is the content of an `entry`, or has a function that makes its bytes. */
  *#parts(
    contents: ZipContents<Entry>,
  ): Generator<{ length: number; entry?: Entry; encode?: () => Uint8Array | Promise<Uint8Array> }> {
    const zone = this.#zone;
    for (const [entry, positioned] of this.#positioned()) {
      yield { length: headerBytesOf(positioned), encode: () => encodeHeader(positioned, zone) };
      yield { length: entry.size, entry };
      const encode = async () => encodeDescriptor(positioned, await contents.crcOf(entry));
      yield { length: descriptorBytesOf(positioned), encode };
    }
    for (const [entry, positioned] of this.#positioned()) {
      const encode = async () => encodeRecord(positioned, { crc: await contents.crcOf(entry), zone });
      yield { length: recordBytesOf(positioned), encode };
    }
    yield { length: this.#end.length, encode: () => this.#end };
  }

  *#positioned(): Generator<readonly [Entry, Positioned]> {
    for (const [index, entry] of this.#entries.entries()) {
      const { name, size, modified } = entry;
      yield [entry, { name, size, modified, offset: this.#offsets[index] ?? 0 }];
    }
  }
}

/** The numbers that the header and the record of an entry have in Zip64. */
function wideInHeader({ size }: Positioned): readonly number[] {
  return size >= max32 ? [size, size] : [];
}

function wideInRecord(entry: Positioned): readonly number[] {
  return [...wideInHeader(entry), ...entry.offset >= max32 ? [entry.offset] : []];
}

function extraBytesOf(wide: readonly number[]): number {
  return fixedBytes.date + (wide.length === 0 ? 0 : 4 + 8 * wide.length);
}

function headerBytesOf(entry: Positioned): number {
  return fixedBytes.header + Buffer.byteLength(entry.name) + extraBytesOf(wideInHeader(entry));
}

function recordBytesOf(entry: Positioned): number {
  return fixedBytes.record + Buffer.byteLength(entry.name) + extraBytesOf(wideInRecord(entry));
}

function descriptorBytesOf({ size }: Positioned): number {
  return size >= max32 ? 24 : 16;
}

function encodeHeader(entry: Positioned, zone: string): Uint8Array {
  const wide = wideInHeader(entry);
  const fields = encode([[0x04034b50, 4], ...commonFields(entry, { crc: 0, zone, wide })]);
  return Buffer.concat([fields, encodeNameAndExtra(entry, wide)]);
}

function encodeDescriptor({ size }: Positioned, crc: number): Uint8Array {
  const field: Field = [size, size >= max32 ? 8 : 4];
  return encode([[0x08074b50, 4], [crc, 4], field, field]);
}

function encodeRecord(entry: Positioned, { crc, zone }: { crc: number; zone: string }): Uint8Array {
  const [wide, attributes] = [wideInRecord(entry), entry.name.endsWith("/") ? folderAttributes : fileAttributes];
  const fields = encode([
    ...[[0x02014b50, 4], [madeBy, 2], ...commonFields(entry, { crc, zone, wide })] as const,
    // No comment, the first disk, and no internal attributes.
    ...[[0, 2], [0, 2], [0, 2], [attributes, 4], [Math.min(entry.offset, max32), 4]] as const,
  ]);
  return Buffer.concat([fields, encodeNameAndExtra(entry, wide)]);
}

/** The fields that a header and a record both have. */
function commonFields(
  { name, size, modified }: Positioned,
  { crc, zone, wide }: { crc: number; zone: string; wide: readonly number[] },
): readonly Field[] {
  const [version, method, narrow] = [wide.length > 0 ? 45 : 20, 0, Math.min(size, max32)];
  return [
    ...[[version, 2], [flags, 2], [method, 2], [dosDateOf(modified, zone), 4], [crc, 4]] as const,
    ...[[narrow, 4], [narrow, 4], [Buffer.byteLength(name), 2], [extraBytesOf(wide), 2]] as const,
  ];
}

/** The name, the exact date in Info-ZIP's field `UT`, and the numbers of Zip64. */
function encodeNameAndExtra({ name, modified }: Positioned, wide: readonly number[]): Uint8Array {
  const seconds = Math.min(Math.max(0, Math.floor(modified / 1000)), 2 ** 31 - 1);
  const fields: Field[] = [[0x5455, 2], [5, 2], [1, 1], [seconds, 4]];
  if (wide.length > 0) fields.push([1, 2], [8 * wide.length, 2]);
  for (const value of wide) fields.push([value, 8]);
  return Buffer.concat([Buffer.from(name), encode(fields)]);
}

/** A date as MS-DOS stores it. Its years begin with 1980. */
function dosDateOf(millis: number, zone: string): number {
  const { year, month, day, hour, minute, second } = Temporal.Instant.fromEpochMilliseconds(Math.floor(millis))
    .toZonedDateTimeISO(zone);
  const date = year < 1980 ? 1 << 5 | 1 : Math.min(year - 1980, 127) << 9 | month << 5 | day;
  return date * 2 ** 16 + (year < 1980 ? 0 : hour << 11 | minute << 5 | second >> 1);
}

/** The end of an archive, which says where its directory is. */
function encodeEnd({ count, start, bytes }: Record<"count" | "start" | "bytes", number>) {
  const narrowCount: Field = [Math.min(count, 0xffff), 2];
  const narrow: readonly Field[] = [
    ...[[0x06054b50, 4], [0, 4], narrowCount, narrowCount] as const,
    ...[[Math.min(bytes, max32), 4], [Math.min(start, max32), 4], [0, 2]] as const,
  ];
  if (count < 0xffff && start + bytes < max32) return encode(narrow);
  return encode([
    ...[[0x06064b50, 4], [44, 8], [madeBy, 2], [45, 2], [0, 8]] as const,
    ...[[count, 8], [count, 8], [bytes, 8], [start, 8]] as const,
    ...[[0x07064b50, 4], [0, 4], [start + bytes, 8], [1, 4]] as const,
    ...narrow,
  ]);
}

/** Writes numbers with their lowest byte first. */
function encode(fields: readonly Field[]): Uint8Array {
  const bytes = Buffer.alloc(fields.reduce((sum, [, length]) => sum + length, 0));
  let at = 0;
  for (const [value, length] of fields) {
    at = length === 8 ? bytes.writeBigUInt64LE(BigInt(value), at) : bytes.writeUIntLE(value, at, length);
  }
  return bytes;
}

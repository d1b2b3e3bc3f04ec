/**
 * Packs: many small files that one message carries. A client that deploys a site uploads them to the staging area
 * (`stagingFolder`) before the change.
 *
 * A pack goes round the ring as one file of the staging area with the type {@linkcode packType}, so it costs one WRITE,
 * one queue entry and one REPORT. Each server stores its files one by one, as if they had come alone. Nothing else
 * knows packs: not the store, and not the change that needs the files.
 *
 * ```
 * 4 bytes          how many files
 * 36 bytes each    the SHA-256 of the file, and its size
 * the files        one after the other
 * ```
 *
 * Numbers are big endian.
 */
import { inlineBytesMax, isPack, packedBytesMax, packedFilesMax, stagingFolder } from "./file_record.ts";
import type { BodyName, RecordWrite } from "./step.ts";

const countBytes = 4;
const hashBytes = 32;
const entryBytes = hashBytes + 4;

/** The most bytes in a pack. */
export const packBytesMax = countBytes + packedFilesMax * entryBytes + packedBytesMax;

/** A small file in a pack. */
export interface PackedFile extends BodyName {
  readonly body: Uint8Array;
}

/** Joins files into a pack. */
export function encodePack(files: readonly PackedFile[]): Uint8Array<ArrayBuffer> {
  let at = countBytes + files.length * entryBytes;
  const pack = new Uint8Array(files.reduce((sum, { size }) => sum + size, at));
  const view = new DataView(pack.buffer);
  view.setUint32(0, files.length);
  for (const [index, { sha256, size, body }] of files.entries()) {
    const entry = countBytes + index * entryBytes;
    pack.set(Uint8Array.fromHex(sha256), entry);
    view.setUint32(entry + hashBytes, size);
    pack.set(body, at);
    at += size;
  }
  return pack;
}

/** The files in a pack, without copies of their bytes; `undefined` if this is no pack. */
export function decodePack(pack: Uint8Array): readonly PackedFile[] | undefined {
  if (pack.length < countBytes) return undefined;
  const view = new DataView(pack.buffer, pack.byteOffset, pack.length);
  const count = view.getUint32(0);
  let at = countBytes + count * entryBytes;
  if (count === 0 || count > packedFilesMax || at > pack.length) return undefined;
  const files: PackedFile[] = [];
  for (let index = 0; index < count; index++) {
    const entry = countBytes + index * entryBytes;
    const size = view.getUint32(entry + hashBytes);
    const sha256 = pack.subarray(entry, entry + hashBytes).toHex();
    if (size > inlineBytesMax || at + size > pack.length) return undefined;
    files.push({ sha256, size, body: pack.subarray(at, at + size) });
    at += size;
  }
  return at === pack.length ? files : undefined;
}

/**
 * The writes that store the files of a pack in the staging area. Any other write is returned as it is, and a damaged
 * pack without its body: no store can write that.
 */
export function unpack(write: RecordWrite): readonly RecordWrite[] {
  const { record, body } = write;
  if (body === undefined || !isPack(record)) return [write];
  // The facts name the uploader.
  const { stamp, more } = record;
  const fields = { contentType: "", stamp, ...(more !== undefined && { more }) };
  return decodePack(body)?.map(({ sha256, size, body }) => ({
    record: { name: stagingFolder + sha256, sha256, size, ...fields },
    body,
  })) ?? [{ record }];
}

/** Reads local files: files to upload, and small text files such as secrets and certificates. */
import { getBOMEncoding } from "@exodus/bytes/encoding-lite";
import { Buffer } from "node:buffer";
import { createHash, hash } from "node:crypto";
import { partBytesOf } from "../../protocol/internal_files/mount.ts";
import type { ReadRange } from "../../protocol/chunks.ts";
import type { ByteRange } from "../../protocol/requests.ts";
import { inlineBytesMax } from "../../ring/file_record.ts";
import { ignoring } from "../../runtime/errors.ts";
import { decodeText } from "../../runtime/text.ts";
import { writeAll } from "../../runtime/write_all.ts";
import { attemptAsync, LocalError } from "../local_error.ts";
import { type OpenedFile, SteadyFile } from "./steady_file.ts";

/** How much of stdin is kept in memory, in bytes. More goes to a temporary file. */
const stdinMemoryMax = 1024 * 1024;

const chunkBytes = 256 * 1024;

/** How much of a file is read at a time to hash it, in bytes. */
const hashedBytes = 1024 * 1024;

/** The largest text file, in bytes: enough for a few hundred certificates. */
export const textBytesMax = 1024 * 1024;

/** How many bytes of small files a command keeps in memory, so that their upload need not read them again. */
export const keptBytesMax = 16 * 1024 * 1024;

/** The memory that a kept content takes besides its bytes. */
export const keptOverheadBytes = 512;

/** The bytes of an upload. Dispose of it after the upload. */
export interface UploadSource extends Disposable {
  /** In bytes. */
  readonly size: number;
  readonly body: Uint8Array | AsyncIterable<Uint8Array>;
  /** Reads a range of a large file, in place of `body`. */
  readonly read?: ReadRange;
  /** The modification date, in milliseconds since 1970; absent for a stream. */
  readonly modified?: number;
}

/** Opens a file to upload it. Reads a small file into memory at once. */
export async function openFile(path: string): Promise<UploadSource> {
  const file = await Deno.open(path);
  try {
    const info = await file.stat();
    const { size, mtime } = info;
    // The ring has no dates before 1970.
    const date = mtime === null ? {} : { modified: Math.max(0, mtime.getTime()) };
    if (size > inlineBytesMax) return { ...await fileSource(file, { path, info }), ...date };
    const body = await readUpTo(file, size);
    file.close();
    return { size: body.length, body, ...date, [Symbol.dispose]() {} };
  } catch (error) {
    file.close();
    throw error;
  }
}

/** A small file in memory. */
export interface SmallContent extends Pick<UploadSource, "modified"> {
  readonly body: Uint8Array;
}

/**
 * Reads a small file, in a fraction of the time of {@linkcode openFile}. Returns `undefined` if that fails, or if the
 * file is too large: then `openFile` knows why.
 */
export function readSmallFile(path: string): SmallContent | undefined {
  return ignoring([Error], () => {
    const info = Deno.statSync(path);
    return info.isFile && info.size <= inlineBytesMax ? smallContentOf(Deno.readFileSync(path), info) : undefined;
  });
}

/** Adds its date to the bytes of a file; `undefined` if the file is too large for a pack. */
export function smallContentOf(body: Uint8Array, { mtime }: Deno.FileInfo): SmallContent | undefined {
  if (body.length > inlineBytesMax) return undefined;
  return { body, ...(mtime !== null && { modified: Math.max(0, mtime.getTime()) }) };
}

/**
 * Reads stdin to its end, as an upload begins with its size. More than 1 MiB goes to a temporary file. That file is
 * deleted while it is still open, so nothing is left behind if the program is killed.
 */
export async function openStdin(): Promise<UploadSource> {
  const start = await readUpTo(Deno.stdin, stdinMemoryMax + 1);
  if (start.length <= stdinMemoryMax) {
    return { size: start.length, body: start, [Symbol.dispose]() {} };
  }
  const path = await Deno.makeTempFile({ prefix: "ring-stdin-" });
  const file = await Deno.open(path, { read: true, write: true });
  try {
    await Deno.remove(path);
    await writeAll(file, start);
    for await (const chunk of chunksOf(Deno.stdin, chunkBytes)) await writeAll(file, chunk);
    const { size, read } = await fileSource(file, { path, info: await file.stat() });
    // The file stays open until the process ends, as a second server may get it.
    const body = { [Symbol.asyncIterator]: () => read({ start: 0, end: size })[Symbol.asyncIterator]() };
    return { size, body, read, [Symbol.dispose]() {} };
  } catch (error) {
    file.close();
    throw error;
  }
}

/**
 * Hashes a file that may be larger than the memory: SHA-256, in hexadecimal digits. Uploads of other files go on
 * meanwhile. Give the `size` if there may be thousands of small files: they are read much faster.
 */
export async function hashFile(path: string, size = Infinity): Promise<string> {
  if (size <= hashedBytes) return hash("sha256", Deno.readFileSync(path), "hex");
  using file = await Deno.open(path);
  const sha256 = createHash("sha256");
  for await (const chunk of chunksOf(file, hashedBytes)) sha256.update(chunk);
  return sha256.digest("hex");
}

/**
 * Computes the entity tag that most buckets give a file of the ring (`lib/protocol/internal_files/mount.ts`): its MD5,
 * or if it has several parts, the MD5 of the MD5s of all parts, and their number.
 */
export class BucketHash {
  readonly #partBytes: number;
  readonly #parts: Buffer[] = [];
  #md5 = createHash("md5");
  #used = 0;

  /** `size` is that of the file, in bytes. */
  constructor(size: number) {
    this.#partBytes = partBytesOf(size);
  }

  update(bytes: Uint8Array): void {
    for (let rest = bytes; rest.length > 0;) {
      if (this.#used === this.#partBytes) this.#endPart();
      const piece = rest.subarray(0, this.#partBytes - this.#used);
      this.#md5.update(piece);
      this.#used += piece.length;
      rest = rest.subarray(piece.length);
    }
  }

  digest(): string {
    this.#endPart();
    const [whole, second] = this.#parts;
    if (whole !== undefined && second === undefined) return whole.toString("hex");
    return `${hash("md5", Buffer.concat(this.#parts), "hex")}-${this.#parts.length}`;
  }

  #endPart(): void {
    this.#parts.push(this.#md5.digest());
    this.#md5 = createHash("md5");
    this.#used = 0;
  }
}

/** Computes the {@linkcode BucketHash} of a file that may be larger than the memory. */
export async function hashForBucket(path: string, size: number): Promise<string> {
  using file = await Deno.open(path);
  const md5 = new BucketHash(size);
  for await (const chunk of chunksOf(file, hashedBytes)) md5.update(chunk);
  return md5.digest();
}

/**
 * Reads a text file.
 *
 * @param what What the file contains, for error messages: `secret`.
 * @throws {LocalError} if the file cannot be read, or is too large.
 */
export async function readTextFile(path: string, what: string): Promise<string> {
  const action = `read the ${what} in ${JSON.stringify(path)}`;
  const bytes = await attemptAsync(action, async () => {
    using file = await Deno.open(path);
    return await readUpTo(file, textBytesMax + 1);
  });
  if (bytes.length > textBytesMax) throw new LocalError(`Cannot ${action}: it is too large`);
  return decodeText(bytes);
}

/**
 * Reads the lines of a text file that may be too large for {@linkcode decodeText}, in the same encodings. Errors of the
 * operating system are passed on.
 *
 * @throws {TypeError} if it has another encoding.
 */
export async function* readLines(path: string): AsyncGenerator<string, void, void> {
  using file = await Deno.open(path);
  let decoder: TextDecoder | undefined;
  let rest = "";
  for await (const bytes of chunksOf(file, chunkBytes)) {
    decoder ??= new TextDecoder(getBOMEncoding(bytes) ?? "utf-8", { fatal: true });
    const lines = (rest + decoder.decode(bytes, { stream: true })).split(/\r\n?|\n/);
    rest = lines.pop() ?? "";
    yield* lines;
  }
  if (rest !== "") yield rest;
}

async function fileSource(file: Deno.FsFile, opened: OpenedFile): Promise<UploadSource & { readonly read: ReadRange }> {
  const { size } = opened.info;
  const steady = await SteadyFile.begin(file, opened);
  const read = (range: ByteRange) => steady.read(range);
  return { size, body: read({ start: 0, end: size }), read, [Symbol.dispose]: () => file.close() };
}

/** Reads a file to its end. All chunks use the same buffer. */
async function* chunksOf(file: Pick<Deno.FsFile, "read">, bytesMax: number): AsyncGenerator<Uint8Array, void, void> {
  const buffer = new Uint8Array(bytesMax);
  for (let count; (count = await file.read(buffer)) !== null;) yield buffer.subarray(0, count);
}

/** Reads a stream to its end, or until there are `bytesMax` bytes. */
async function readUpTo(stream: Pick<Deno.FsFile, "read">, bytesMax: number): Promise<Uint8Array> {
  const buffer = new Uint8Array(bytesMax);
  let filled = 0;
  while (filled < bytesMax) {
    const count = await stream.read(buffer.subarray(filled));
    if (count === null) break;
    filled += count;
  }
  return buffer.subarray(0, filled);
}

/**
 * Chunks: of a large file, only the bytes travel that the receiver lacks.
 *
 * The receiver often has a similar content already, the **base**: the earlier version of the file, or a copy of it.
 * Every transfer between a client and a server, or between two servers, then works in the same way:
 *
 * 1. Both contents are cut into chunks ({@linkcode Cutter}). The bytes decide where a chunk ends, so an inserted byte
 *    changes only one chunk.
 * 2. The side that has opened the connection asks the other for its list of chunks (PIECES), and compares the two lists
 *    ({@linkcode findCopies}). The result is a {@linkcode Patch}: the ranges that the receiver copies from its base.
 * 3. The gaps between these copies travel ({@linkcode gapsOf}): with a PUT to a server, or with a READ from one.
 * 4. The receiver joins copies and gaps ({@linkcode applyPatch}), and stores the content like any other. It always
 *    checks the hash of the whole. If that is wrong, the content is sent whole.
 *
 * After a break the receiver keeps what it has joined. The next patch begins at that `offset`, with or without a base.
 *
 * A file without a base is not cut: it is sent whole, and passed on while it arrives. No list of chunks is stored.
 *
 * A hash proves nothing: a client with a key names each content together with a file, and must be allowed to read that
 * file (`lib/server/ports/chunk_requests.ts`).
 *
 * Uploads are in `lib/sync/send/put_file.ts`, downloads in `lib/sync/receive_chunks.ts`, and transfers between
 * servers in `lib/server/peers/bodies/body_fetches.ts`. Both sides have to cut alike, so the sizes and the table below
 * are part of the protocol.
 *
 * Source: Xia et al., "FastCDC", USENIX ATC 2016.
 */
import { createHash, hash } from "node:crypto";
import type { ByteRange, ChunksAnswer, Copy, Patch, Piece } from "./requests.ts";

/** Smaller files are always sent whole, in bytes. */
export const chunkedBytesMin = 4 * 1024 * 1024;

/** The size of a chunk, in bytes. The last chunk of a content may be smaller. */
export const chunkBytesMin = 64 * 1024;
export const chunkBytesMax = 512 * 1024;

/** A chunk ends where so many bits of the rolling hash are zero: on average 64 KiB after its least size. */
const endBits = 16;

/** How many bytes of its SHA-256 name a chunk. */
const chunkHashBytes = 16;

/** How many bytes of a content are cut for one answer to PIECES, so that the answer comes soon. */
export const pageBytes = 32 * 1024 * 1024;

/** How many chunks of a content are compared: about 16 GiB. The rest is sent whole. */
const chunksMax = 131_072;

/** How many copies a patch has: they fit into one frame. The rest is sent whole. */
export const copiesMax = 8192;

/** A random number for each value of a byte. */
const gears = Int32Array.from(
  { length: 256 },
  (_, byte) => Number.parseInt(hash("sha256", `${byte}`, "hex").slice(0, 8), 16),
);

/** A patch does not lead to the expected content. Sending the content whole may succeed. */
export class PatchError extends Error {
  override readonly name = "PatchError";
}

/** Cuts a content into chunks. The result does not depend on how the content is divided into chunks. */
export class Cutter {
  /** The chunks that have ended, at most `chunksMax`. */
  readonly pieces: Piece[] = [];
  #hash = createHash("sha256");
  #length = 0;
  /** A hash of the last 32 bytes. */
  #rolling = 0;

  /** Adds the next bytes. */
  update(chunk: Uint8Array): void {
    for (let rest = chunk; rest.length > 0 && this.pieces.length < chunksMax;) {
      const end = this.#findEnd(rest);
      const part = rest.subarray(0, end);
      this.#hash.update(part);
      this.#length += part.length;
      rest = rest.subarray(part.length);
      if (end !== undefined) this.#endChunk();
    }
  }

  /** Ends the last chunk, and returns all. */
  finish(): readonly Piece[] {
    if (this.#length > 0) this.#endChunk();
    return this.pieces;
  }

  /** How many of these bytes complete the current chunk; `undefined` if it goes on after them. */
  #findEnd(bytes: Uint8Array): number | undefined {
    const room = chunkBytesMax - this.#length;
    const limit = Math.min(bytes.length, room);
    let rolling = this.#rolling;
    for (let index = Math.max(0, chunkBytesMin - this.#length); index < limit; index++) {
      rolling = (rolling << 1) + gears[bytes[index]!]! | 0;
      if (rolling >>> 32 - endBits === 0) return index + 1;
    }
    this.#rolling = rolling;
    return limit === room ? room : undefined;
  }

  #endChunk(): void {
    const name = this.#hash.digest().subarray(0, chunkHashBytes).toString("base64url");
    this.pieces.push({ hash: name, length: this.#length });
    this.#hash = createHash("sha256");
    this.#length = 0;
    this.#rolling = 0;
  }
}

/** Collects the chunks of a content of `size` bytes. `ask` returns the page that begins at a byte. */
export async function collectChunks(
  size: number,
  ask: (from: number) => Promise<ChunksAnswer["pieces"]>,
): Promise<readonly Piece[]> {
  const pieces: Piece[] = [];
  for (let from = 0; from < size && pieces.length < chunksMax;) {
    const page = await ask(from);
    if (page.length === 0) break;
    for (const piece of page) {
      from += piece.length;
      if (from > size) throw new PatchError("the pieces are longer than their content");
      pieces.push(piece);
    }
  }
  return pieces;
}

/** Finds the ranges of a wanted content that a base has, too. */
export function findCopies(wanted: readonly Piece[], base: readonly Piece[]): readonly Copy[] {
  const starts: number[] = [];
  const indexes = new Map<string, number>();
  let start = 0;
  for (const [index, { hash, length }] of base.entries()) {
    starts.push(start);
    start += length;
    if (!indexes.has(hash)) indexes.set(hash, index);
  }
  const copies: { at: number; from: number; length: number }[] = [];
  let [at, next] = [0, 0];
  for (const { hash, length } of wanted) {
    // Prefers the chunk after the last match, so that a run of equal chunks is one copy.
    const index = base[next]?.hash === hash ? next : indexes.get(hash) ?? -1;
    const [from, last] = [starts[index], copies.at(-1)];
    if (from !== undefined && base[index]?.length === length) {
      if (last && last.at + last.length === at && last.from + last.length === from) {
        last.length += length;
      } else if (copies.length < copiesMax) copies.push({ at, from, length });
      next = index + 1;
    }
    at += length;
  }
  return copies;
}

/** The patch for a receiver that has the first `offset` bytes of a content of `size` bytes. */
export function patchFrom(offset: number, { size, copies }: Pick<Patch, "size" | "copies">): Patch {
  const rest = copies.filter(({ at, length }) => at + length > offset).map((copy) => {
    const done = Math.max(0, offset - copy.at);
    return { at: copy.at + done, from: copy.from + done, length: copy.length - done };
  });
  return { size, offset, copies: rest };
}

/** The ranges of a content that have to travel. */
export function gapsOf({ size, offset, copies }: Patch): readonly ByteRange[] {
  const gaps: ByteRange[] = [];
  let start = offset;
  for (const { at, length } of [...copies, { at: size, length: 0 }]) {
    if (at > start) gaps.push({ start, end: at });
    start = at + length;
  }
  return gaps;
}

/** How many bytes some ranges have together. */
export function bytesIn(ranges: readonly ByteRange[]): number {
  return ranges.reduce((sum, { start, end }) => sum + end - start, 0);
}

/** Whether ranges are in order, do not overlap, and are all within another one. */
export function areWithin(ranges: readonly ByteRange[], whole: ByteRange): boolean {
  let position = whole.start;
  for (const { start, end } of ranges) {
    if (start < position || end <= start) return false;
    position = end;
  }
  return position <= whole.end;
}

/** Reads a range of a content. */
export type ReadRange = (range: ByteRange) => AsyncIterable<Uint8Array>;

/** Reads several ranges of a content, one after the other. */
export async function* readRanges(
  ranges: readonly ByteRange[],
  read: ReadRange,
): AsyncGenerator<Uint8Array, void, void> {
  for (const range of ranges) yield* read(range);
}

/**
 * Yields a content from the `offset` of its patch on. `gaps` has the bytes of all gaps, and is read to its end. The
 * caller checks the hash.
 *
 * @throws {PatchError} if the base or `gaps` has other sizes than the patch expects. Their errors are passed on.
 */
export async function* applyPatch(
  { size, offset, copies }: Patch,
  { base, gaps }: { readonly base: ReadRange; readonly gaps: AsyncIterable<Uint8Array> },
): AsyncGenerator<Uint8Array, void, void> {
  let [position, next] = [offset, 0];
  async function* copyHere(): AsyncGenerator<Uint8Array, void, void> {
    for (let copy = copies[next]; copy?.at === position; copy = copies[++next]) {
      for await (const chunk of base({ start: copy.from, end: copy.from + copy.length })) {
        position += chunk.length;
        yield chunk;
      }
      if (position !== copy.at + copy.length) throw new PatchError("the base is too short");
    }
  }
  // The loop begins before the first copy, so that a failure in a copy also ends `gaps`.
  for await (let chunk of gaps) {
    while (chunk.length > 0) {
      yield* copyHere();
      const part = chunk.subarray(0, (copies[next]?.at ?? size) - position);
      if (part.length === 0) throw new PatchError("too many bytes have arrived");
      position += part.length;
      chunk = chunk.subarray(part.length);
      yield part;
    }
  }
  yield* copyHere();
  if (position !== size) throw new PatchError("too few bytes have arrived");
}

/**
 * The file of a delta: a body without the ranges that another body, its base, has too (`body_files.ts`).
 *
 * ```
 * the gaps    the bytes of the body that the base lacks, one range after the other
 * the table   JSON: the hashes of the body, the base and the gaps, the size of the body, and the ranges of the base
 * 4 bytes     the length of the table, big endian
 * 32 bytes    the SHA-256 of the table
 * ```
 */
import { Buffer } from "node:buffer";
import { createHash, hash } from "node:crypto";
import { gapsOf, type ReadRange, readRanges } from "../../protocol/chunks.ts";
import type { Copy } from "../../protocol/requests.ts";
import { writeAll } from "../../runtime/write_all.ts";
import { isUnreadable } from "../system/disk_error.ts";
import { BodyDamagedError } from "../store.ts";

const lengthBytes = 4;
const endBytes = lengthBytes + 32;

/** The most bytes in a table: more than `copiesMax` copies need. */
const tableBytesMax = 1024 * 1024;

/** How a body is made from its base and its gaps. */
export interface Table {
  readonly sha256: string;
  readonly size: number;
  /** The hash of the base. */
  readonly base: string;
  readonly copies: readonly Copy[];
  /** The hash of the gaps. It is part of the format, but not read. */
  readonly gaps: string;
}

/** A range of a body that begins at `at`. Its bytes begin at `from`, in the base or in the file of the delta. */
export interface Segment extends Copy {
  readonly isInBase: boolean;
}

/** Writes a new file, and syncs it. `read` reads the body. */
export async function writeDelta(
  path: string,
  { read, ...table }: Omit<Table, "gaps"> & { readonly read: ReadRange },
): Promise<void> {
  using file = await Deno.open(path, { createNew: true, write: true });
  const write = (bytes: Uint8Array) => writeAll(file, bytes);
  const gaps = createHash("sha256");
  for await (const chunk of readRanges(gapsOf({ ...table, offset: 0 }), read)) {
    gaps.update(chunk);
    await write(chunk);
  }
  const text = Buffer.from(JSON.stringify({ ...table, gaps: gaps.digest("hex") } satisfies Table));
  const length = Buffer.alloc(lengthBytes);
  length.writeUInt32BE(text.length);
  await write(Buffer.concat([text, length, hash("sha256", text, "buffer")]));
  await file.sync();
}

/** @throws {BodyDamagedError} If the table is damaged, or the file is missing. */
export function readTable(path: string): Table {
  try {
    using file = Deno.openSync(path);
    const { size } = file.statSync();
    const readBefore = (end: number, length: number) => {
      if (length > Math.min(end, tableBytesMax)) throw damaged();
      const bytes = Buffer.alloc(length);
      file.seekSync(end - length, Deno.SeekMode.Start);
      for (let at = 0; at < length;) at += file.readSync(bytes.subarray(at)) ?? length;
      return bytes;
    };
    const end = readBefore(size, endBytes);
    const text = readBefore(size - endBytes, end.readUInt32BE());
    if (!hash("sha256", text, "buffer").equals(end.subarray(lengthBytes))) throw damaged();
    return JSON.parse(text.toString());
  } catch (error) {
    throw error instanceof Deno.errors.NotFound || isUnreadable(error) ? damaged(error) : error;
  }
}

/** All ranges of a body, in their order. */
export function segmentsOf({ size, copies }: Table): readonly Segment[] {
  let from = 0;
  const gaps = gapsOf({ size, copies, offset: 0 }).map(({ start, end }) => {
    const gap = { at: start, from, length: end - start, isInBase: false };
    from += gap.length;
    return gap;
  });
  return [...gaps, ...copies.map((copy) => ({ ...copy, isInBase: true }))].sort((a, b) => a.at - b.at);
}

function damaged(cause?: unknown): BodyDamagedError {
  return new BodyDamagedError("Cannot read an older version: its delta file is damaged. Run `ring verify`", { cause });
}

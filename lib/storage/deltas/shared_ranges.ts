/** Finds the ranges that two bodies have in common, by their chunks (`lib/protocol/chunks.ts`). */
import { Buffer } from "node:buffer";
import { Cutter, findCopies } from "../../protocol/chunks.ts";
import type { ByteRange, Copy, Piece } from "../../protocol/requests.ts";
import type { BodyReader } from "../store.ts";

/** How many samples of a body are searched in the base, and their size in bytes. */
const sampleCount = 16;
const sampleBytes = 64;

/** How far a sample is searched before and after its offset, as a share of the body. */
const marginShare = 1 / 512;

/** The most bytes in which one sample is searched. */
const windowBytesMax = 8 * 1024 * 1024;

/**
 * Returns the ranges of a body that a base has, too; none if a quick look finds nothing in common.
 *
 * @throws {BodyDamagedError} If one of the two is damaged.
 */
export async function findSharedRanges(body: BodyReader, base: BodyReader): Promise<readonly Copy[]> {
  return await seemsUnrelated(body, base) ? [] : findCopies(await cut(body), await cut(base));
}

/**
 * Whether no sample of a body is near its offset in the base. Most files that are replaced by one of about the same
 * size have nothing in common with it, and cutting both would cost more than their upload.
 */
async function seemsUnrelated(body: BodyReader, base: BodyReader): Promise<boolean> {
  const growth = base.size - body.size;
  const margin = Math.min(Math.ceil(body.size * marginShare), windowBytesMax / 4);
  const windowBytes = Math.abs(growth) + 2 * margin + sampleBytes;
  if (windowBytes > Math.min(windowBytesMax, base.size / sampleCount)) return false;
  for (let count = 0; count < sampleCount; count++) {
    const at = Math.floor((body.size - sampleBytes) * (count + 0.5) / sampleCount);
    const start = Math.max(0, at + Math.min(0, growth) - margin);
    const window = await bytesOf(base, { start, end: Math.min(base.size, start + windowBytes) });
    if (window.includes(await bytesOf(body, { start: at, end: at + sampleBytes }))) return false;
  }
  return true;
}

async function bytesOf(body: BodyReader, range: ByteRange): Promise<Buffer> {
  return Buffer.concat(await Array.fromAsync(body.chunks(range)));
}

async function cut(body: BodyReader): Promise<readonly Piece[]> {
  const cutter = new Cutter();
  for await (const chunk of body.chunks(undefined, { isLent: true })) cutter.update(chunk);
  return cutter.finish();
}

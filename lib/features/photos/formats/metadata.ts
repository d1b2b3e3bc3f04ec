/**
 * Metadata: finds all parts of a photo that are not needed to show it. `gps.ts` overwrites them, and `dates.ts` reads
 * them. The lists here name what is needed, so a part of an unknown kind counts as metadata. `boxes.ts` does the same
 * for HEIC, AVIF and videos.
 */
import { crc32 } from "node:zlib";
import { exifName, viewOf, withoutGps } from "./exif.ts";
import type { BodyRange } from "../../../storage/store.ts";
import { lettersOf, UnknownLayout, type Window, windowBytes } from "./format.ts";

/** A part of a file. The file stays valid if the part is replaced: by zeros, unless it says otherwise. */
export interface Part extends BodyRange {
  /** The bytes that replace it, of the same length. */
  readonly filler?: Uint8Array;
  /** Whether it is the TIFF file of Exif. */
  readonly isExif?: true;
  /** Whether it belongs to a track of a video that is left out. */
  readonly isSamples?: true;
}

/** The most segments, chunks or boxes of a file that are read. */
export const stepsMax = 100_000;

/** The longest Exif that is read, in bytes. */
const exifBytesMax = 1024 * 1024;

/** Types of segments in a JPEG file. */
const jpegTypes = { start: 0xd8, end: 0xd9, scan: 0xda, firstOfApp: 0xe0, exif: 0xe1 } as const;

/** The segments of JPEG-LS that describe its pixels. Their types lie among those of applications. */
const losslessTypes = [0xf7, 0xf8];

/** The segments of applications that say how to read the colours. */
const colourSegment = /^(?:JFIF\0|ICC_PROFILE\0|Adobe|mrfx)/;

/** How many bytes {@linkcode isEnd} needs. */
export const endBytes = 8;

/** Whether these last bytes are those of a whole JPEG or PNG file, or of the data that Samsung's phones append. */
export function isEnd(bytes: Uint8Array): boolean {
  return /(?:\xff\xd9|SEFT|IEND\xaeB`\x82)$/.test(lettersOf(bytes));
}

/** @throws {UnknownLayout} If the file was cut off. Data that were appended to it would count as pixels. */
async function assertEnd(file: Window): Promise<void> {
  if (!isEnd(await file.read(Math.max(0, file.size - endBytes), endBytes))) throw new UnknownLayout();
}

/**
 * The metadata of a JPEG file. That is a row of segments: `ff`, a type, and the length. The pixels follow the segment
 * of a scan. After the end, phones append further pictures and short videos, which have GPS positions of their own.
 *
 * @throws {UnknownLayout} Never if the last bytes are an end ({@linkcode isEnd}).
 */
export async function* partsOfJpeg(file: Window, { isHeadOnly = false } = {}): AsyncGenerator<Part> {
  let [at, isInScan] = [2, false];
  for (let step = 0; step < stepsMax; step++) {
    const marker = await findMarker(file, at);
    if (!isInScan && marker > at) yield { start: at, end: marker };
    const head = await file.read(marker, 16);
    const [, type = jpegTypes.end, high = 0, low = 0] = head;
    at = Math.min(marker + 2, file.size);
    if (marker === file.size) await assertEnd(file);
    if (type === jpegTypes.end || type === jpegTypes.start) break;
    const [start, name] = [at + 2, lettersOf(head.subarray(4))];
    at = Math.min(at + Math.max(2, 256 * high + low), file.size);
    isInScan = type === jpegTypes.scan;
    if (isInScan && isHeadOnly) return;
    const isNeeded = type < jpegTypes.firstOfApp || losslessTypes.includes(type) || colourSegment.test(name);
    if (isNeeded || start >= at) continue;
    const isExif = type === jpegTypes.exif && name.startsWith(exifName);
    yield isExif ? exifPart({ start: start + exifName.length, end: at }) : { start, end: at };
  }
  // In a file that lacks its end marker, the trailer would count as pixels.
  yield { start: Math.min(at, await findSamsungTrailer(file)), end: file.size };
}

/**
 * The position of the data that Samsung's phones append, or the size of the file. They end with a directory, its
 * length, and `SEFT`. Each entry of the directory says how far before it a block begins.
 */
async function findSamsungTrailer(file: Window): Promise<number> {
  const foot = await file.read(Math.max(0, file.size - 8), 8);
  if (lettersOf(foot.subarray(4)) !== "SEFT") return file.size;
  const length = Math.min(viewOf(foot).getUint32(0, true), file.size - 8, windowBytes);
  const start = file.size - 8 - length;
  const directory = viewOf(await file.read(start, length));
  let distance = 0;
  for (let at = 12; at + 12 <= length; at += 12) distance = Math.max(distance, directory.getUint32(at + 4, true));
  return Math.max(0, start - distance);
}

/** The position of the next segment, or the size of the file. In a scan, `ff` is followed by 0 or by `d0` to `d7`. */
async function findMarker(file: Window, from: number): Promise<number> {
  for (let start = from, length = 2; start + 1 < file.size; length = windowBytes) {
    const bytes = await file.read(start, length);
    for (let at = bytes.indexOf(0xff); at !== -1; at = bytes.indexOf(0xff, at + 1)) {
      const type = bytes[at + 1] ?? 0;
      if (type >= 0xc0 && type < 0xff && (type < 0xd0 || type > 0xd7)) return start + at;
    }
    start += bytes.length - 1;
  }
  return file.size;
}

/** The chunks of a PNG file that have pixels, colours, or the frames of an animation. */
const neededInPng: ReadonlySet<string> = new Set([...[
  "IHDR",
  "PLTE",
  "IDAT",
  "IEND",
  "tRNS",
  "acTL",
  "fcTL",
  "fdAT",
  "CgBI",
], ...["cHRM", "gAMA", "iCCP", "sBIT", "sRGB", "cICP", "mDCV", "cLLI", "bKGD", "pHYs"]]);

/** A type of chunk that no program knows, and that all may skip. */
const unknownChunk = new TextEncoder().encode("noNe");

/**
 * The metadata of a PNG file. That is a row of chunks: the length, a type, the content, and a CRC.
 *
 * @throws {UnknownLayout} Never if the last bytes are an end ({@linkcode isEnd}).
 */
export async function* partsOfPng(file: Window): AsyncGenerator<Part> {
  let [at, type, hasExif] = [Math.min(8, file.size), "", false];
  // A large picture has any number of needed chunks, so only the others are counted.
  for (let step = 0; step < stepsMax && type !== "IEND";) {
    const head = await file.read(at, 8);
    if (head.length < 8) break;
    type = lettersOf(head.subarray(4));
    const [start, end] = [at + 8, at + 8 + viewOf(head).getUint32(0)];
    if (!neededInPng.has(type)) {
      if (end + 4 > file.size) break;
      step++;
      // Exif has the orientation. A file has it only once.
      const isExif: boolean = type === "eXIf" && !hasExif && end - start <= exifBytesMax;
      hasExif ||= isExif;
      const content = isExif ? withoutGps(await file.read(start, end - start)) : undefined;
      const [newType, crc] = [isExif ? head.slice(4) : unknownChunk, new Uint8Array(4)];
      viewOf(crc).setUint32(0, content ? crc32(content, crc32(newType)) : crcOfZeros(end - start, crc32(newType)));
      yield { start: at + 4, end: start, filler: newType };
      yield { start, end, ...(content && { filler: content }) };
      yield { start: end, end: end + 4, filler: crc };
    }
    at = Math.min(end + 4, file.size);
  }
  if (type !== "IEND") await assertEnd(file);
  yield { start: at, end: file.size };
}

/** Continues a CRC with zeros. Photoshop may write many megabytes of XMP. */
function crcOfZeros(length: number, crc: number): number {
  const zeros = new Uint8Array(Math.min(length, windowBytes));
  for (let left = length; left > 0; left -= zeros.length) crc = crc32(zeros.subarray(0, left), crc);
  return crc;
}

/** The extensions of a GIF file that have its timing, its loop and its colours. */
const neededInGif = /^!(?:\xf9|\xff\v(?:NETSCAPE2\.0|ANIMEXTS1\.0|ICCRGBG1012))/;

/** The most bytes in the other extensions of a GIF file. */
const commentBytesMax = 4 * 1024 * 1024;

/**
 * The metadata of a GIF file. That is a row of pictures and extensions. The content of each is a row of blocks that
 * begin with their length, and the last block is empty.
 *
 * @throws {UnknownLayout}
 */
export async function* partsOfGif(file: Window): AsyncGenerator<Part> {
  const byteAt = async (at: number) => {
    if (at >= file.size) throw new UnknownLayout();
    return (await file.read(at, 1))[0] ?? 0;
  };
  const paletteBytes = (flags: number) => flags & 0x80 ? 3 << (flags & 7) + 1 : 0;
  let [at, step, commentBytes] = [13 + paletteBytes(await byteAt(10)), 0, 0];
  for (; at < file.size; at++) {
    const [start, head] = [at, lettersOf(await file.read(at, 14))];
    if (head.startsWith(";")) return yield { start: at + 1, end: file.size };
    if (head.startsWith(",")) at += 11 + paletteBytes(await byteAt(at + 9));
    else if (head.startsWith("!")) at += 2;
    // Some encoders write a second empty block, which decoders skip.
    else if (head.startsWith("\0")) continue;
    else throw new UnknownLayout();
    for (let length; (length = await byteAt(at)) > 0;) at += 1 + length;
    if (head.startsWith(",") || neededInGif.test(head)) continue;
    if (++step > stepsMax || (commentBytes += at + 1 - start) > commentBytesMax) throw new UnknownLayout();
    yield { start, end: at + 1, filler: emptyComment(at + 1 - start) };
  }
}

/** A comment of zeros for a GIF file. The old blocks cannot stay: in XMP, letters of the text serve as their lengths. */
function emptyComment(length: number): Uint8Array {
  const comment = new Uint8Array(length);
  comment.set([0x21, 0xfe]);
  for (let at = 2, left; (left = length - 1 - at) > 0; at += 1 + (comment[at] ?? 0)) {
    // A block has at least two bytes, so a single one must not be left over.
    comment[at] = left === 257 ? 254 : Math.min(255, left - 1);
  }
  return comment;
}

const picturesInWebp = ["VP8 ", "VP8L", "ANMF"];
const neededInWebp: ReadonlySet<string> = new Set([...picturesInWebp, "VP8X", "ALPH", "ANIM", "ICCP"]);

/**
 * The metadata of a WebP file. That is a row of chunks: a type, the length, and the content, filled up to an even
 * length.
 *
 * @throws {UnknownLayout}
 */
export async function* partsOfWebp(file: Window): AsyncGenerator<Part> {
  let [at, hasPicture] = [12, false];
  const last = Math.min(file.size, 8 + viewOf(await file.read(4, 4)).getUint32(0, true));
  for (let step = 0; at + 8 <= last; step++) {
    const head = await file.read(at, 8 + exifName.length);
    const [type, length] = [lettersOf(head.subarray(0, 4)), viewOf(head).getUint32(4, true)];
    const [start, end] = [at + 8, at + 8 + length];
    if (step === stepsMax || end > file.size) throw new UnknownLayout();
    hasPicture ||= picturesInWebp.includes(type);
    const nameBytes = lettersOf(head.subarray(8)) === exifName ? exifName.length : 0;
    if (type === "EXIF") yield exifPart({ start: start + nameBytes, end });
    else if (!neededInWebp.has(type)) yield { start, end };
    at = Math.min(end + length % 2, file.size);
  }
  if (!hasPicture) throw new UnknownLayout();
  yield { start: at, end: file.size };
}

/** The part for a TIFF file. One that is too long to read is replaced by zeros. */
export function exifPart({ start, end }: BodyRange): Part {
  return end - start > exifBytesMax || end < start
    ? { start: Math.min(start, end), end }
    : { start, end, isExif: true };
}

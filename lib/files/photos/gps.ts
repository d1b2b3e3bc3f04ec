/**
 * GPS: sends a photo or a video without the GPS position where it was taken, for links that leave it out.
 *
 * The metadata are overwritten while the file is read. So the file keeps its size and its pixels, and lists and ranges
 * stay right. Other files may have a position, too: a document, an archive or the subtitles of a drone. The link says
 * whether they are sent or refused.
 */
import { readRange } from "../../storage/body.ts";
import type { GpsRemoval } from "../access/key.ts";
import type { Problem } from "../problem.ts";
import { withoutGps } from "../../protocol/exif.ts";
import type { BodyRange, BodyReader, ChunkOptions } from "../../storage/store.ts";
import { partsOfBoxes, partsOfVideoHeader, UnknownLayout } from "./boxes.ts";
import { type Format, formatOf, lettersOf, signatureBytes, Window } from "./format.ts";
import { type Part, partsOfJpeg, partsOfPng, partsOfWebp } from "./metadata.ts";

/** The refusal of a file whose GPS position cannot be left out. */
export const keepsGps: Problem = {
  status: 403,
  detail: "This share link removes GPS locations, and cannot do that for this file. " +
    "Ask the sender of the link for the file",
};

/** Finds the metadata of each format. */
export const partFinders: Partial<Record<Format, (file: Window) => AsyncIterable<Part>>> = {
  jpeg: partsOfJpeg,
  png: partsOfPng,
  webp: partsOfWebp,
  heic: partsOfBoxes,
  avif: partsOfBoxes,
  film: partsOfBoxes,
};

/** The start of music and audiobooks in MP4 files. Their metadata are titles, covers and chapters. */
const audioStart = /^.{4}ftypM4[ABP] /s;

/** The most bytes of Exif in a file that are kept. Further Exif is replaced by zeros. */
const keptBytesMax = 2 * 1024 * 1024;

/**
 * Returns a reader that leaves out the place, and closes `body` when it is closed. Returns `body` itself if the file
 * is sent unchanged, and `undefined` if it has to be refused.
 */
export async function removeGps(body: BodyReader, removal: GpsRemoval): Promise<BodyReader | undefined> {
  if (body.size === 0) return body;
  const start = await readRange(body, { start: 0, end: signatureBytes });
  const format = formatOf(start);
  const findParts = format && partFinders[format];
  if (removal === "wherePossible" && (findParts === undefined || audioStart.test(lettersOf(start)))) return body;
  if (format === "gif") return await isPlainGif(new Window(body)) ? body : undefined;
  if (findParts === undefined) return undefined;
  const find = () => findReplaced(new Window(body), findParts);
  // The other formats are never refused, and have to be read to their end: that waits until the content is needed.
  if (findParts !== partsOfBoxes) return new PatchedBody(body, find);
  try {
    const parts = await find();
    return new PatchedBody(body, () => Promise.resolve(parts));
  } catch (error) {
    if (!(error instanceof UnknownLayout)) throw error;
    if (removal === "orRefuse") return undefined;
    return new PatchedBody(body, () => findReplaced(new Window(body), partsOfVideoHeader));
  }
}

/** Whether a GIF file has only pictures and their timing: no comment, no XMP, and nothing after its end. */
async function isPlainGif(file: Window): Promise<boolean> {
  const byteAt = async (at: number) => (await file.read(at, 1))[0] ?? 0;
  const paletteBytes = (flags: number) => flags & 0x80 ? 3 << (flags & 7) + 1 : 0;
  for (let at = 13 + paletteBytes(await byteAt(10)); at < file.size; at++) {
    const head = lettersOf(await file.read(at, 14));
    if (head === ";") return true;
    if (head.startsWith(",")) at += 11 + paletteBytes(head.charCodeAt(9));
    else if (head.startsWith("!\xf9") || head === "!\xff\vNETSCAPE2.0") at += 2;
    else return false;
    // The content is a row of blocks that each begin with their length. The last is empty.
    for (let length; (length = await byteAt(at)) > 0;) at += 1 + length;
  }
  return true;
}

async function findReplaced(file: Window, findParts: (file: Window) => AsyncIterable<Part>): Promise<readonly Part[]> {
  const parts: Part[] = [];
  let keptBytes = 0;
  for await (const part of findParts(file)) {
    const length = part.end - part.start;
    const isKept = part.isExif && (keptBytes += length) <= keptBytesMax;
    if (isKept) parts.push({ ...part, filler: withoutGps(await file.read(part.start, length)) });
    else if (length > 0) parts.push(part);
  }
  return parts.sort((a, b) => a.start - b.start);
}

/** A body in which some parts are replaced. */
class PatchedBody implements BodyReader {
  readonly size: number;
  readonly #body: BodyReader;
  readonly #findParts: () => Promise<readonly Part[]>;
  #parts: readonly Part[] | undefined;

  constructor(body: BodyReader, findParts: () => Promise<readonly Part[]>) {
    this.size = body.size;
    this.#body = body;
    this.#findParts = findParts;
  }

  async *chunks(range?: BodyRange, options?: ChunkOptions): AsyncGenerator<Uint8Array> {
    const parts = this.#parts ??= await this.#findParts();
    let at = range?.start ?? 0;
    // A video may have many parts. They are sorted by their starts, so each chunk looks only at the next ones.
    let inside: Part[] = [];
    let next = 0;
    for await (const chunk of this.#body.chunks(range, options)) {
      for (let part; (part = parts[next]) && part.start < at + chunk.length; next++) inside.push(part);
      inside = inside.filter(({ end }) => end > at);
      const patched = inside.length === 0 ? chunk : new Uint8Array(chunk);
      for (const { start, end, filler } of inside) {
        const [from, to] = [Math.max(start, at), Math.min(end, at + chunk.length)];
        if (filler === undefined) patched.fill(0, from - at, to - at);
        else patched.set(filler.subarray(from - start, to - start), from - at);
      }
      at += chunk.length;
      yield patched;
    }
  }

  close(): void {
    this.#body.close();
  }
}

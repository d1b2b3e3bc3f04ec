/**
 * GPS: sends a photo or a video without the GPS position where it was taken, for links that leave it out.
 *
 * The metadata are overwritten while the file is read. So the file keeps its size and its pixels, and lists and ranges
 * stay right. If that cannot be done for certain, the file is held back: a raw photo, another kind of video, a sidecar,
 * or a file whose layout is unknown. The link says whether documents are sent or held back (`documents.ts`).
 */
import { readRange } from "../../../storage/body.ts";
import type { GpsRemoval } from "../../../protocol/photo_replies.ts";
import type { Problem } from "../../../files/problem.ts";
import { withoutGps } from "./exif.ts";
import type { BodyRange, BodyReader, ChunkOptions } from "../../../storage/store.ts";
import { partsOfBoxes } from "./boxes.ts";
import { isDocument } from "./documents.ts";
import { type Format, formatOf, signatureBytes, UnknownLayout, Window } from "./format.ts";
import { endBytes, isEnd, type Part, partsOfGif, partsOfJpeg, partsOfPng, partsOfWebp } from "./metadata.ts";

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
  gif: partsOfGif,
  heic: partsOfBoxes,
  avif: partsOfBoxes,
  film: partsOfBoxes,
};

/** The most bytes of Exif in a file that are kept. Further Exif is replaced by zeros. */
const keptBytesMax = 2 * 1024 * 1024;

/**
 * Returns a reader that leaves out the GPS position, and closes `body` when it is closed. Returns `body` itself if the
 * file is sent unchanged, and `undefined` if it is held back.
 */
export async function removeGps(body: BodyReader, removal: GpsRemoval): Promise<BodyReader | undefined> {
  if (body.size === 0) return body;
  const start = await readRange(body, { start: 0, end: signatureBytes });
  const format = formatOf(start);
  try {
    if (removal === "sendsDocuments" && await isDocument(new Window(body), { start, format })) return body;
    const findParts = format && partFinders[format];
    if (findParts === undefined) return undefined;
    const find = () => findReplaced(new Window(body), findParts);
    // These have to be read to their end. That can wait until the content is needed, as a whole one is never held back.
    if ((format === "jpeg" || format === "png") && await hasEnd(body)) return new PatchedBody(body, find);
    const parts = await find();
    return new PatchedBody(body, () => Promise.resolve(parts));
  } catch (error) {
    if (error instanceof UnknownLayout) return undefined;
    throw error;
  }
}

async function hasEnd(body: BodyReader): Promise<boolean> {
  return isEnd(await readRange(body, { start: Math.max(0, body.size - endBytes), end: body.size }));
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

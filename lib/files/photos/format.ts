/** Formats of photos and videos. The first bytes of a file decide, as its name and its type may be wrong. */
import { readRange } from "../../storage/body.ts";
import type { BodyReader } from "../../storage/store.ts";

/** A format. `film` is MP4 or QuickTime, and `other` is a photo or a video that this program cannot read. */
export type Format = "jpeg" | "png" | "webp" | "gif" | "heic" | "avif" | "film" | "other";

/** How many bytes show the format. */
export const signatureBytes = 16;

// deno-lint-ignore no-control-regex
const tiffOrMatroska = /^(?:II[*+U]\0|IIR[OS]|MM\0[*+]|MMOR|\x1aE\xdf\xa3)/;

/** The first bytes of each format. The first match counts. */
const signatures: readonly (readonly [Format, RegExp])[] = [
  ["jpeg", /^\xff\xd8\xff/],
  ["png", /^\x89PNG\r\n/],
  ["webp", /^RIFF.{4}WEBP/s],
  ["gif", /^GIF8[79]a/],
  ["heic", /^.{4}ftyp(?:hei[cxms]|hev[cx]|m[is]f1)/s],
  ["avif", /^.{4}ftypavi[fs]/s],
  // Raw files of cameras, and other kinds of videos.
  ["other", /^(?:FUJIFILM|RIFF.{4}AVI |.{4}ftypcrx |.{4}JXL )/s],
  ["other", tiffOrMatroska],
  ["film", /^(?:.{4}ftyp|\0.{3}(?:moov|wide|free|skip)|.{4}mdat\0)/s],
];

/** The format of a file that begins with these bytes; `undefined` if it is no photo and no video. */
export function formatOf(start: Uint8Array): Format | undefined {
  const text = lettersOf(start.subarray(0, signatureBytes));
  return signatures.find(([, signature]) => signature.test(text))?.[0];
}

/** How many bytes show whether a picture moves. */
export const animationBytes = 8192;

/** Whether a WebP, PNG or AVIF file that begins with these bytes moves: a flag, a chunk, or the brand says so. */
export function isAnimated(start: Uint8Array): boolean {
  const text = lettersOf(start.subarray(0, animationBytes));
  if (text.startsWith("WEBPVP8X", 8)) return (text.charCodeAt(20) & 2) !== 0;
  return text.startsWith("PNG", 1) ? text.includes("\0\0\0\bacTL") : text.startsWith("ftypavis", 4);
}

/** A few bytes as a text, with one letter for each byte. */
export function lettersOf(bytes: Uint8Array): string {
  return String.fromCharCode(...bytes);
}

/** How much a {@linkcode Window} reads at once, in bytes. */
export const windowBytes = 128 * 1024;

/** Reads small parts of a body. It reads ahead, as the next part often follows. */
export class Window {
  readonly size: number;
  readonly #body: BodyReader;
  #start = 0;
  #bytes: Uint8Array = new Uint8Array();

  /** Shows only the first `bytesMax` bytes of the body. */
  constructor(body: BodyReader, bytesMax = body.size) {
    this.#body = body;
    this.size = Math.min(body.size, bytesMax);
  }

  /** Returns `length` bytes, or fewer at the end of the body. They must not be changed. */
  async read(start: number, length: number): Promise<Uint8Array> {
    const end = Math.min(start + length, this.size);
    if (start < this.#start || end > this.#start + this.#bytes.length) {
      this.#bytes = await readRange(this.#body, { start, end: Math.max(end, start + windowBytes) });
      this.#start = start;
    }
    return this.#bytes.subarray(start - this.#start, end - this.#start);
  }
}

/** Formats of photos and videos. The first bytes of a file decide, as its name and its type may be wrong. */
// deno-lint-ignore-file no-control-regex
import { readRange } from "../../../storage/body.ts";
import type { BodyReader } from "../../../storage/store.ts";

/** A format. `film` is MP4 or QuickTime, and `other` is a photo or a video that this program cannot read. */
export type Format = "jpeg" | "png" | "webp" | "gif" | "heic" | "avif" | "film" | "other";

/** How many bytes show the format. An MPEG transport stream needs three packets. */
export const signatureBytes = 512;

/** The first bytes of the photos and videos that this program cannot read. None of them begins an ordinary text. */
const otherSignatures = [
  // TIFF, which most raw files are, with the variants of Panasonic and Olympus; JPEG XR.
  /^(?:II[*+U]\0|MM\0[*+]|IIR[OS].\0|MMOR\0|II\xbc)/s,
  // The raw files of Fujifilm, Canon, Minolta, Sigma, Phase One, Kyocera, Lytro, RED and ARRI.
  /^(?:FUJIFILMCCD|.{4}ftypcrx |.{6}HEAP(?:CCDR|JPGM)|\0MR[MI]|FOVb.\0|IIII.waR|MMMMRaw|.{25}ARECOYK|\x89LFP)/s,
  /^(?:\0.{3}RED[12]|ARRI\x12)/s,
  // JPEG XL, JPEG 2000, BPG, FLIF, PGF, OpenEXR, DPX, DICOM, FITS, a damaged PNG, and its relatives.
  /^(?:\0\0\0\x0c(?:JXL |jP {2})|\xff\n|\xffO\xffQ|BPG\xfb|FLIF[1-6A-Fa-f][0-2]|PGF.{3}\0\0|v\/1\x01|SDPX\0|XPDS.{3}\0)/s,
  /^(?:.{127}\0DICM|SIMPLE {2}= {20}T|\x89PNG|\x8aMNG|\x8bJNG)/s,
  // Photoshop, GIMP, Paint Shop Pro, Affinity, EPS, BMP and Netpbm.
  /^(?:8BPS\0|gimp xcf .{4}\0|Paint Shop Pro Image File\n\x1a|\0\xffKA|\xc5\xd0\xd3\xc6|%!PS-Adobe-... EPSF)/s,
  /^(?:BM.{12}[\x0c-\x7c]\0\0\0|P[56]\s(?:#.*\s)?\d+\s\d+\s(?:255|65535)\s)/s,
  // Matroska and WebM, AVI, ASF, Ogg, Flash, RealMedia, MXF and DV.
  /^(?:\x1aE\xdf\xa3|RIFF.{4}AVI |0&\xb2u\x8ef\xcf\x11|OggS\0|FLV\x01|\.RMF\0|\x06\x0e\+4\x02|\x1f\x07\0[?\xbf])/s,
  // MPEG: program streams, transport streams such as AVCHD, bare H.264 and H.265, and segments of MP4.
  /^(?:\0\0\x01[\xb3\xba]|(?=.*\0)(?:(?:G.{187}){2}G|.{4}(?:G.{191}){2}G)|\0\0\0\x01[\t'@FGg]|\0.{3}(?:styp|moof))/s,
];

/** The first bytes of each format. The first match counts. */
const signatures: readonly (readonly [Format, RegExp])[] = [
  ["jpeg", /^\xff\xd8\xff/],
  ["png", /^\x89PNG\r\n/],
  ["webp", /^RIFF.{4}WEBP/s],
  ["gif", /^GIF8[79]a/],
  ["heic", /^.{4}ftyp(?:hei[cxms]|hev[cx]|m[is]f1)/s],
  ["avif", /^.{4}ftypavi[fs]/s],
  ...otherSignatures.map((signature) => ["other", signature] as const),
  // The zero tells a video from a text such as "The mdat box".
  ["film", /^(?=.*\0)(?:.{4}(?:ftyp|mdat)|\0.{3}(?:moov|wide|free|skip|pnot))/s],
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

/** The file is damaged, or may have metadata that cannot be found. */
export class UnknownLayout extends Error {
  override readonly name = "UnknownLayout";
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

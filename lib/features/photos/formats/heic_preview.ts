/**
 * The small preview that phones put into a HEIC file. A tile of it takes a fiftieth of the time of one of the photo.
 *
 * A preview must not show what the photo no longer shows. That of a JPEG file may: it is a part of Exif, which editors
 * copy unseen. So it is never used. That of a HEIC file is a picture of its own, which a program has to encode when it
 * saves other pixels. But a program can crop, turn or cover a photo by changing only its description. So a preview
 * counts only if:
 *
 * 1. the photo is one picture or a grid, and has exactly one preview;
 * 2. neither is cropped, and both are turned and mirrored alike;
 * 3. both have the same shape, and the preview is large enough;
 * 4. the photo has no transparent parts.
 *
 * Source: ISO/IEC 23008-12.
 */
import { viewOf } from "./exif.ts";
import { ignoring } from "../../../runtime/errors.ts";
import { lettersOf } from "./format.ts";

/** The least shorter edge of a preview, in pixels. Those of iPhones have this. */
const edgeMin = 240;

/** By how many pixels the shape of a preview may differ from that of its photo. */
const slackPixels = 2;

/** The names of the pictures that say where a photo is transparent. */
const alphaNames = /urn:mpeg:hevc:2015:auxid:1\0|urn:mpeg:mpegB:cicp:systems:auxiliary:alpha/;

interface Box {
  readonly type: string;
  /** The four letters of its type, and its content: both are parts of the file. */
  readonly letters: Uint8Array;
  readonly content: Uint8Array;
}

/** Returns a copy of a HEIC file in which the preview is the main picture; `undefined` if it has none that counts. */
export function withPreviewAsPhoto(file: Uint8Array): Uint8Array<ArrayBuffer> | undefined {
  const copy = file.slice();
  // `DataView` throws this if a box is shorter than its content says.
  return ignoring([RangeError], () => promotePreview(copy)) ? copy : undefined;
}

function promotePreview(file: Uint8Array): boolean {
  const meta = boxesIn(contentOf(boxesIn(file), "meta").subarray(4));
  const [main, references, list] = ["pitm", "iref", "iinf"].map((type) => contentOf(meta, type));
  // Later versions of these boxes have longer numbers, which no phone needs.
  if (main?.[0] !== 0 || references?.[0] !== 0 || list?.[0] !== 0) return false;
  const photo = viewOf(main).getUint16(4);
  const [reference, second] = boxesIn(references.subarray(4))
    .filter(({ type, content }) => type === "thmb" && viewOf(content).getUint16(4) === photo);
  if (reference === undefined || second !== undefined) return false;
  const preview = viewOf(reference.content).getUint16(0);
  const kindOf = (item: number) =>
    boxesIn(list.subarray(6))
      .filter(({ content }) => content[0] === 2 && viewOf(content).getUint16(4) === item)
      .map(({ content }) => lettersOf(content.subarray(8, 12))).join();
  if (!["grid", "hvc1"].includes(kindOf(photo)) || kindOf(preview) !== "hvc1") return false;
  const properties = boxesIn(contentOf(meta, "iprp"));
  if (alphaNames.test(new TextDecoder("latin1").decode(contentOf(properties, "ipco")))) {
    return false;
  }
  if (!isAlike(propertiesOf(properties, photo), propertiesOf(properties, preview))) return false;
  viewOf(main).setUint16(4, preview);
  reference.letters.set(new TextEncoder().encode("free"));
  return true;
}

function isAlike(photo: readonly Box[], preview: readonly Box[]): boolean {
  const changesOf = (boxes: readonly Box[]) =>
    boxes
      .filter(({ type, content }) => type === "imir" || (type === "irot" && content[0] !== 0))
      .map(({ type, content }) => type + content[0]).join();
  const sizeOf = (boxes: readonly Box[]) => {
    const view = viewOf(contentOf(boxes, "ispe"));
    return { width: view.getUint32(4), height: view.getUint32(8) };
  };
  const [large, small] = [sizeOf(photo), sizeOf(preview)];
  return ![...photo, ...preview].some(({ type }) => type === "clap") &&
    changesOf(photo) === changesOf(preview) && Math.min(small.width, small.height) >= edgeMin &&
    Math.abs(small.width * large.height / large.width - small.height) <= slackPixels;
}

/** The properties of an item: `ipma` has their numbers in `ipco`. */
function propertiesOf(boxes: readonly Box[], item: number): readonly Box[] {
  const [all, view] = [boxesIn(contentOf(boxes, "ipco")), viewOf(contentOf(boxes, "ipma"))];
  if (view.getUint32(0) !== 0) return [];
  for (let at = 8; at < view.byteLength; at += 3 + view.getUint8(at + 2)) {
    if (view.getUint16(at) !== item) continue;
    const numbers = Array.from({ length: view.getUint8(at + 2) }, (_, index) => at + 3 + index);
    return numbers.flatMap((position) => all[(view.getUint8(position) & 127) - 1] ?? []);
  }
  return [];
}

function contentOf(boxes: readonly Box[], wanted: string): Uint8Array {
  return boxes.find(({ type }) => type === wanted)?.content ?? new Uint8Array();
}

/** The boxes in some bytes, up to the first with a special length. */
function boxesIn(bytes: Uint8Array): readonly Box[] {
  const boxes: Box[] = [];
  for (let at = 0; at + 8 <= bytes.length && boxes.length < 10_000;) {
    const [length, letters] = [viewOf(bytes).getUint32(at), bytes.subarray(at + 4, at + 8)];
    if (length < 8) break;
    boxes.push({ type: lettersOf(letters), letters, content: bytes.subarray(at + 8, at + length) });
    at += length;
  }
  return boxes;
}

/**
 * Boxes: finds the metadata of MP4, QuickTime, HEIC and AVIF files (`metadata.ts`).
 *
 * Such a file is a tree of boxes. Each begins with its length and its type. Videos have their tracks in the box `moov`,
 * and photos have a list of items in `meta`: both point into `mdat`. So no box may move, and one that is not needed
 * gets the type `free`.
 *
 * Sources: ISO/IEC 14496-12 and 23008-12.
 */
import { isRealDate, viewOf } from "./exif.ts";
import type { PhotoFacts } from "../page/arrangement.ts";
import { BytesReader } from "../../../storage/body.ts";
import type { BodyRange } from "../../../storage/store.ts";
import { lettersOf, UnknownLayout, Window, windowBytes } from "./format.ts";
import { exifPart, type Part, partsOfJpeg, stepsMax } from "./metadata.ts";

/** A box. The range is that of its content. */
interface Box extends BodyRange {
  readonly type: string;
  /** The position of its length. */
  readonly at: number;
}

/** The boxes at the top that are needed as they are. */
const neededAtTop = ["ftyp", "mdat", "wide", "styp", "sidx", "mfra"];

/** The boxes of a video that contain others, and those among these that have only metadata. */
const containers = ["moov", "trak", "mdia", "minf", "stbl", "moof", "traf"];
const metadataBoxes = ["udta", "meta", "uuid", "free", "skip", "XMP_", "smta"];

/** The other boxes that `moov` may have. Cameras in cars add one that points to their positions. */
const knownInMovie = ["mvhd", "mvex", "iods", "ctab", "clip", "prfl", "wide"];

/**
 * The tracks with pictures, sound and time. Others are left out: phones, action cameras and drones may record their way
 * there.
 */
const pictureTracks = ["vide", "pict", "auxv"];
const plainTracks = [...pictureTracks, "soun", "tmcd"];

/** The codecs whose frames have no Exif. Those of Motion JPEG do, and so do those of raw videos. */
const plainCodecs = new RegExp(
  "^(?:avc[13]|hvc1|hev1|dv[ah][1ve]|vv[ci]1|av01|apv1|vp0[89]|[hs]263|ap(?:c[hnso]|4[hx])|AVd[hn]|CFHD|" +
    "m2v1|[hx]dv.|xd5.|dv(?:c[ p]|pp)|cvid|SVQ[13]|rle |2vuy|v210)$",
);

/** The codec `mp4v` may be Motion JPEG, too. Its box `esds` has this number for MPEG-4, MPEG-2 or MPEG-1. */
// deno-lint-ignore no-control-regex
const plainMpeg = /esds\0{4}\x03[\x80-\xff]{0,3}[\0-\x7f].{3}\x04[\x80-\xff]{0,3}[\0-\x7f][\x20\x60-\x65\x6a]/s;

/** How many bytes at the start of a codec's description are searched for that. */
const codecBytesMax = 1024;

/** How many bytes of a frame are searched for a camcorder's fields, and the numbers of those for GPS. */
const frameHeadBytes = 2048;
const gpsFields = { first: 0xb0, last: 0xca } as const;

/** The items of a photo that are pictures, and those that have metadata or mark regions. */
const pictureItems = ["hvc1", "av01", "avc1", "vvc1", "grid", "iden", "iovl", "tmap", "sato"];
const metadataItems = ["Exif", "mime", "uri ", "rgan"];

/** The longest box that is read into memory, in bytes, and how deep boxes may be nested. */
const boxBytesMax = 1024 * 1024;
const depthMax = 8;

/** The most bytes before the TIFF file of Exif: its name, and with some phones the head of a JPEG segment. */
const exifHeadBytesMax = 10;

/** The seconds from 1904, when the time of videos begins, to 1970. */
const epochSeconds = 2_082_844_800;

/** A longer time in the header of a video is no length, in seconds. */
const videoSecondsMax = 43_200;

const free = new TextEncoder().encode("free");

/**
 * The metadata of a video or a photo, in no order.
 *
 * @throws {UnknownLayout}
 */
export async function* partsOfBoxes(file: Window): AsyncGenerator<Part> {
  const tree = new Tree(file);
  let [end, dataEnd, hasFragments, hasIndex] = [0, 0, false, false];
  try {
    for await (const box of tree.boxesIn({ start: 0, end: file.size })) {
      end = box.end;
      hasFragments ||= box.type === "moof";
      if (box.type === "mdat") dataEnd = box.end;
      const isPhoto = box.type === "meta" && await hasItems(tree, box);
      hasIndex ||= isPhoto || box.type === "moov";
      if (containers.includes(box.type)) yield* partsOfMovie(tree, { box, depth: 0 });
      else if (isPhoto) yield* partsOfItems(tree, box);
      else if (!neededAtTop.includes(box.type)) yield* freed(box);
    }
  } catch (error) {
    // `DataView` throws this if a box is shorter than its content says.
    throw error instanceof RangeError ? new UnknownLayout() : error;
  }
  // Otherwise the pictures are in a part that would be overwritten, such as the box `mini` of a small AVIF file.
  if (!hasIndex || tree.lastPictureAt > dataEnd) throw new UnknownLayout();
  // Fragments have further samples of any track.
  if (hasFragments && tree.hasLeftOutTrack) throw new UnknownLayout();
  yield { start: end, end: file.size };
}

/**
 * Whether a file has a track with moving pictures. The chapters of an audiobook may have still ones.
 *
 * @throws {UnknownLayout}
 */
export async function hasVideo(file: Window): Promise<boolean> {
  const tree = new Tree(file);
  async function search(range: BodyRange, [wanted, ...deeper]: readonly string[]): Promise<boolean> {
    for await (const box of tree.boxesIn(range)) {
      if (wanted === undefined && await isPlainCodec(tree, box)) return true;
      if (box.type === wanted && await search(wanted === "stsd" ? codecsIn(box) : box, deeper)) return true;
    }
    return false;
  }
  return await search({ start: 0, end: file.size }, ["moov", "trak", "mdia", "minf", "stbl", "stsd"]);
}

/** The part of a box `stsd` that has a box for each codec of its track. */
function codecsIn({ start, end }: Box): BodyRange {
  return { start: start + 8, end };
}

async function isPlainCodec({ file }: Tree, { type, start, end }: Box): Promise<boolean> {
  if (type !== "mp4v") return plainCodecs.test(type);
  return plainMpeg.test(lettersOf(await file.read(start, Math.min(end - start, codecBytesMax))));
}

/** Reads the boxes of one file, up to a limit. */
class Tree {
  #stepsLeft = stepsMax;
  /** The kind of the track that is being read. */
  track = "";
  /** Whether a track is left out. */
  hasLeftOutTrack = false;
  /** The last position at which a picture is known to begin. */
  lastPictureAt = 0;

  constructor(readonly file: Window) {}

  /** Notes the position of a picture. A file that was cut off lacks its last ones. */
  notePicture(at: number): void {
    if (at < this.file.size) this.lastPictureAt = Math.max(this.lastPictureAt, at);
  }

  /** The boxes in a range, up to the first bytes that are no box. */
  async *boxesIn({ start, end }: BodyRange): AsyncGenerator<Box> {
    for (let at = start; at + 8 <= end;) {
      this.count(1);
      const head = await this.file.read(at, 16);
      const [short, type] = [viewOf(head).getUint32(0), lettersOf(head.subarray(4, 8))];
      if (short === 1 && head.length < 16) return;
      const length = short === 1 ? Number(viewOf(head).getBigUint64(8)) : short || end - at;
      const content = at + (short === 1 ? 16 : 8);
      if (at + length < content || content > end) return;
      yield { type, at, start: content, end: Math.min(at + length, end) };
      at += length;
    }
  }

  count(steps: number): void {
    if ((this.#stepsLeft -= steps) < 0) throw new UnknownLayout();
  }

  contentOf({ start, end }: BodyRange): Promise<Uint8Array> {
    if (end - start > boxBytesMax) throw new UnknownLayout();
    return this.file.read(start, end - start);
  }
}

function freed({ at, start, end }: Box): Part[] {
  return [{ start: at + 4, end: at + 8, filler: free }, { start, end }];
}

async function* partsOfMovie(
  tree: Tree,
  { box: parent, depth }: { readonly box: Box; readonly depth: number },
): AsyncGenerator<Part> {
  if (depth > depthMax) throw new UnknownLayout();
  if (parent.type === "trak") tree.track = "";
  let end = parent.start;
  for await (const box of tree.boxesIn(parent)) {
    const { type } = box;
    end = box.end;
    if (type === "trak") yield* partsOfTrack(tree, { box, depth: depth + 1 });
    else if (containers.includes(type)) yield* partsOfMovie(tree, { box, depth: depth + 1 });
    else if (metadataBoxes.includes(type)) yield* freed(box);
    else if (type === "hdlr" && parent.type === "mdia") {
      tree.track = lettersOf((await tree.contentOf(box)).subarray(8, 12));
    } else if (type === "stsd" && pictureTracks.includes(tree.track)) {
      for await (const codec of tree.boxesIn(codecsIn(box))) {
        if (!await isPlainCodec(tree, codec)) throw new UnknownLayout();
      }
    } else if ((type === "stco" || type === "co64") && pictureTracks.includes(tree.track)) {
      await noteChunks(tree, box);
    } else if (type === "stsd" && !plainTracks.includes(tree.track)) {
      // An iPhone has further tracks, for faces and for how it was held, and names their contents here.
      const names = new TextDecoder("latin1").decode(await tree.contentOf(box));
      if (!names.startsWith("mebx", 12) || /location|gps/i.test(names)) yield* samplesOf(tree, parent);
    } else if (parent.type === "moov" && !knownInMovie.includes(type)) throw new UnknownLayout();
  }
  if (end < parent.end) yield { start: end, end: parent.end };
}

/**
 * Notes where the pictures of a track end, and checks the first one.
 *
 * @throws {UnknownLayout} If that has a position.
 */
async function noteChunks(tree: Tree, { type, start, end }: Box): Promise<void> {
  const width = type === "stco" ? 4 : 8;
  const count = viewOf(await tree.file.read(start + 4, 4)).getUint32(0);
  if (count === 0 || start + 8 + count * width > end) return;
  const positionOf = async (chunk: number) => {
    const view = viewOf(await tree.file.read(start + 8 + chunk * width, width));
    return width === 4 ? view.getUint32(0) : Number(view.getBigUint64(0));
  };
  const [first, last] = [await positionOf(0), await positionOf(count - 1)];
  tree.notePicture(last);
  if (first < tree.file.size && hasGpsField(await tree.file.read(first, frameHeadBytes))) throw new UnknownLayout();
}

/**
 * Whether the start of a frame has a field for GPS. Camcorders write their data into the frames of AVCHD, which stay as
 * they are when a program copies them into an MP4 file. After `MDPM` and their count, each field has a number and four
 * bytes. H.264 inserts a 3 after two zeros.
 */
function hasGpsField(frame: Uint8Array): boolean {
  const [, data = ""] = lettersOf(frame).split("\x9afMDPM", 2);
  const fields = data.replaceAll("\0\0\x03", "\0\0");
  return Array.from({ length: fields.charCodeAt(0) || 0 }, (_, index) => fields.charCodeAt(1 + 5 * index))
    .some((number) => number >= gpsFields.first && number <= gpsFields.last);
}

/** The metadata of a track; the whole track and its samples if these may have a GPS position. */
async function* partsOfTrack(tree: Tree, track: { readonly box: Box; readonly depth: number }): AsyncGenerator<Part> {
  const parts = await Array.fromAsync(partsOfMovie(tree, track));
  const samples = parts.filter(({ isSamples }) => isSamples);
  const isKept = samples.length === 0 || (tree.track === "sbtl" && await areWords(tree, samples));
  yield* isKept ? parts.filter(({ isSamples }) => !isSamples) : [...freed(track.box), ...samples];
}

/** Whether subtitles are free of GPS coordinates. Drones and dashcams write them as decimals, or in degrees. */
async function areWords({ file }: Tree, samples: readonly Part[]): Promise<boolean> {
  if (samples.reduce((sum, { start, end }) => sum + end - start, 0) > boxBytesMax) return false;
  for (const { start, end } of samples) {
    if (/\d\.\d{3}|\d,\d{4}|°|GPS/.test(new TextDecoder().decode(await file.read(start, end - start)))) return false;
  }
  return true;
}

/**
 * Where the samples of a track are. They are stored in chunks: `stco` or `co64` has the position of each chunk, `stsc`
 * how many samples it has, and `stsz` the size of each sample.
 */
async function* samplesOf(tree: Tree, table: Box): AsyncGenerator<Part> {
  const boxes = await Array.fromAsync(tree.boxesIn(table));
  const read = async (...types: readonly string[]) => {
    const box = boxes.find(({ type }) => types.includes(type));
    if (box === undefined) throw new UnknownLayout();
    return viewOf(await tree.contentOf(box));
  };
  const [chunks, counts, sizes] = [await read("stco", "co64"), await read("stsc"), await read("stsz")];
  const isWide = !boxes.some(({ type }) => type === "stco");
  const commonSize = sizes.getUint32(4);
  tree.hasLeftOutTrack = true;
  tree.count(chunks.getUint32(4));
  yield { start: 0, end: 0, isSamples: true };
  for (let chunk = 0, rule = 0, sample = 0; chunk < chunks.getUint32(4); chunk++) {
    // A rule counts from its first chunk to that of the next rule. Chunks are numbered from 1.
    if (rule + 1 < counts.getUint32(4) && counts.getUint32(8 + 12 * (rule + 1)) === chunk + 1) rule++;
    const count = counts.getUint32(12 + 12 * rule);
    const start = isWide ? Number(chunks.getBigUint64(8 + 8 * chunk)) : chunks.getUint32(8 + 4 * chunk);
    let end = start + count * commonSize;
    for (let left = commonSize === 0 ? count : 0; left > 0; left--) end += sizes.getUint32(12 + 4 * sample++);
    if (end > tree.file.size) throw new UnknownLayout();
    yield { start, end, isSamples: true };
  }
}

/**
 * When a video was taken, and its length. The date in its header has no zone, and an iPhone replaces it when it exports
 * the video. So Apple's own date counts first.
 *
 * @throws {UnknownLayout}
 */
export async function readVideo(file: Window): Promise<PhotoFacts> {
  const tree = new Tree(file);
  try {
    for await (const movie of tree.boxesIn({ start: 0, end: file.size })) {
      if (movie.type !== "moov") continue;
      let [header, taken]: [PhotoFacts, string?] = [{}];
      for await (const box of tree.boxesIn(movie)) {
        if (box.type === "mvhd") header = factsInHeader(await tree.contentOf(box));
        if (box.type === "meta" || box.type === "udta") {
          taken ??= applesDateIn(await file.read(box.start, Math.min(box.end - box.start, windowBytes)));
        }
      }
      return { ...header, ...(taken && { taken }) };
    }
  } catch (error) {
    throw error instanceof RangeError ? new UnknownLayout() : error;
  }
  return {};
}

function factsInHeader(header: Uint8Array): PhotoFacts {
  const view = viewOf(header);
  const isWide = header[0] === 1;
  const read = (at: number) => isWide ? Number(view.getBigUint64(at)) : view.getUint32(at);
  // Some cameras count from 1970, against the standard. No video file is older than that.
  const taken = new Date((read(4) < epochSeconds ? read(4) : read(4) - epochSeconds) * 1000).toJSON();
  const scaleAt = isWide ? 20 : 12;
  const seconds = read(scaleAt + 4) / view.getUint32(scaleAt);
  return {
    ...(read(4) > 0 && isRealDate(`${taken}`) && { taken }),
    // A video in fragments has no length here: 0, or the greatest number.
    ...(seconds > 0 && seconds < videoSecondsMax && { seconds }),
  };
}

/** The value of the key `com.apple.quicktime.creationdate`, such as `2024-07-14T15:30:00+0200`. */
function applesDateIn(metadata: Uint8Array): string | undefined {
  const text = new TextDecoder("latin1").decode(metadata);
  const [, time, hours, minutes] = /(\d{4}-\d\d-\d\dT[\d:]{8})([+-]\d\d):?(\d\d)/.exec(text) ?? [];
  const taken = `${time}${hours}:${minutes}`;
  return text.includes("com.apple.quicktime.creationdate") && isRealDate(taken) ? taken : undefined;
}

/** Whether a box `meta` is that of a photo. Its first box, `hdlr`, says so. */
async function hasItems({ file }: Tree, { start }: Box): Promise<boolean> {
  return lettersOf(await file.read(start + 20, 4)) === "pict";
}

/** The items of a photo that are no pictures. */
async function* partsOfItems(tree: Tree, meta: Box): AsyncGenerator<Part> {
  const boxes = await Array.fromAsync(tree.boxesIn({ ...meta, start: meta.start + 4 }));
  const [list, locations, data] = ["iinf", "iloc", "idat"].map((wanted) => boxes.find(({ type }) => type === wanted));
  if (list === undefined || locations === undefined) throw new UnknownLayout();
  yield* boxes.filter(({ type }) => [...metadataBoxes, "xml "].includes(type)).flatMap(freed);
  const types = await readItemTypes(tree, list);
  for (const { id, method, extents } of readLocations(tree, await tree.contentOf(locations))) {
    const type = types.get(id) ?? "";
    if (pictureItems.includes(type)) {
      if (method === 0) extents.forEach(({ offset }) => tree.notePicture(offset));
      continue;
    }
    // Positions count from the start of the file, or from that of the box `idat`.
    const base = [0, data?.start][method];
    const isJpeg = type === "jpeg" && extents.length === 1;
    if (base === undefined || !(isJpeg || metadataItems.includes(type))) throw new UnknownLayout();
    for (const { offset, length } of extents) {
      const [start, end] = [base + offset, base + offset + length];
      if (length === 0 || end > tree.file.size) throw new UnknownLayout();
      if (isJpeg) {
        yield* partsOfJpegItem(tree, { start, end });
        continue;
      }
      // Exif begins with the distance to its TIFF file.
      const isExif = type === "Exif" && extents.length === 1;
      const distance = isExif ? viewOf(await tree.file.read(start, 4)).getUint32(0) : Infinity;
      yield distance <= exifHeadBytesMax ? exifPart({ start: start + 4 + distance, end }) : { start, end };
    }
  }
}

/** The metadata of an item that is a JPEG file. Sony's cameras store a thumbnail in this way. */
async function* partsOfJpegItem(tree: Tree, item: BodyRange): AsyncGenerator<Part> {
  const picture = new Window(new BytesReader(await tree.contentOf(item), { isOwn: true }));
  // The first segments may be stored elsewhere, in a property of the item.
  if (lettersOf(await picture.read(0, 2)) !== "\xff\xd8") throw new UnknownLayout();
  tree.count(Math.ceil(picture.size / 1024));
  for await (const { start, end } of partsOfJpeg(picture)) {
    tree.count(1);
    yield { start: item.start + start, end: item.start + end };
  }
}

/** The types of the items, by their numbers. */
async function readItemTypes(tree: Tree, list: Box): Promise<ReadonlyMap<number, string>> {
  const [version] = await tree.file.read(list.start, 1);
  const types = new Map<number, string>();
  for await (const box of tree.boxesIn({ ...list, start: list.start + (version === 0 ? 6 : 8) })) {
    const entry = await tree.contentOf(box);
    const [view, [version = 0]] = [viewOf(entry), entry];
    if (version < 2) throw new UnknownLayout();
    const [id, at] = version === 2 ? [view.getUint16(4), 8] : [view.getUint32(4), 10];
    // An item of the type `mime` is usually XMP, but may be a picture in any format.
    if (new TextDecoder().decode(entry.subarray(at)).includes("\0image/")) throw new UnknownLayout();
    types.set(id, lettersOf(entry.subarray(at, at + 4)));
  }
  return types;
}

/** Reads the box `iloc`. It says how many bytes its numbers have. */
function* readLocations(tree: Tree, content: Uint8Array) {
  const view = viewOf(content);
  let at = 0;
  const next = (bytes: number) => {
    let value = 0;
    for (const end = at + bytes; at < end; at++) value = 256 * value + view.getUint8(at);
    return value;
  };
  const [version, , first, second] = [next(1), next(3), next(1), next(1)];
  const idBytes = version < 2 ? 2 : 4;
  for (let left = next(idBytes); left > 0; left--) {
    const [id, method] = [next(idBytes), version > 0 ? next(2) & 15 : 0];
    const [, base, count] = [next(2), next(second >> 4), next(2)];
    tree.count(1 + count);
    const extents = Array.from({ length: count }, () => {
      next(version > 0 ? second & 15 : 0);
      return { offset: base + next(first >> 4), length: next(first & 15) };
    });
    yield { id, method, extents };
  }
}

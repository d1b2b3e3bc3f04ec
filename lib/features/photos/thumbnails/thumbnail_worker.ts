/**
 * The worker that draws thumbnails, with ImageMagick in WebAssembly. It answers each {@linkcode Drawing} with the
 * picture, or with no bytes if it cannot read the photo.
 *
 * WebAssembly reaches neither files nor the network, so a fault in a decoder stays in this worker.
 */
import {
  ColorProfile,
  ColorSpace,
  FilterType,
  ImageMagick,
  type IMagickImage,
  initializeImageMagick,
  MagickFormat,
  MagickGeometry,
  MagickReadSettings,
  ResourceLimits,
} from "@imagemagick/magick-wasm";
import type { ThumbnailSize } from "../../../storage/store.ts";
import { shrinkCoarsely } from "./coarse_shrink.ts";
import type { Format } from "../formats/format.ts";
import { withPreviewAsPhoto } from "../formats/heic_preview.ts";
import { findPackagedWasm } from "./thumbnail_program.ts";
import { builtFiles } from "../../../runtime/bundle_url.ts";
import { srgbProfile } from "./srgb_profile.ts";

/** A request to the worker. */
export interface Drawing {
  readonly bytes: Uint8Array<ArrayBuffer>;
  readonly format: Exclude<Format, "film" | "other">;
  readonly size: ThumbnailSize;
  /** The most memory that ImageMagick may use, in bytes. */
  readonly bytesMax: number;
}

/** The answer of the worker. */
export interface Drawn {
  /** Empty if none can be made. */
  readonly thumbnail: Uint8Array;
  /** Whether the decoder has asked for more memory than it may use. */
  readonly lacksMemory: boolean;
}

/**
 * The edge of a square tile, and the longer edge of a picture for a screen, in pixels; and the most bytes of each. A
 * JPEG file is shrunk while it is read, which saves most of the time and the memory, but not below `readEdge`.
 */
const shapes = {
  tile: { edge: 320, readEdge: 320, bytesMax: 29_000 },
  screen: { edge: 2048, readEdge: 1200, bytesMax: 490_000 },
} as const;

/**
 * The qualities that are tried in turn, until a picture has few enough bytes. After the last, the picture is shrunk.
 */
const qualities = [78, 62, 45];

/** The longest colour profile that is kept, in bytes. Those of phones have less than a fifth of it. */
const profileBytesMax = 4096;

/** Naming the format keeps ImageMagick from trying its other decoders, some of which run scripts. */
const decoders = {
  jpeg: MagickFormat.Jpeg,
  png: MagickFormat.Png,
  webp: MagickFormat.WebP,
  gif: MagickFormat.Gif,
  heic: MagickFormat.Heic,
  avif: MagickFormat.Avif,
} as const;

const wasmPageBytes = 65_536;

let memoryBytesMax = 0;
/** Whether memory was refused for the current photo. */
let lacksMemory = false;
let started: Promise<void> | undefined;

addEventListener("message", async (event) => {
  const drawing: Drawing = (event as MessageEvent).data;
  memoryBytesMax = drawing.bytesMax;
  lacksMemory = false;
  await (started ??= start());
  let thumbnail = new Uint8Array();
  try {
    thumbnail = drawFromPreview(drawing) ?? draw(drawing);
  } catch {
    // A damaged photo and a lack of memory both throw, with errors of many types.
  }
  // Frees the photo now: the garbage collector would wait for many more.
  drawing.bytes.buffer.transfer(0);
  (self as unknown as MessagePort).postMessage({ thumbnail, lacksMemory } satisfies Drawn, [thumbnail.buffer]);
});

async function start(): Promise<void> {
  // ImageMagick's own limits do not cover its decoders. All of them get their memory here.
  const { grow } = WebAssembly.Memory.prototype;
  WebAssembly.Memory.prototype.grow = function (pages) {
    const isAllowed = this.buffer.byteLength + pages * wasmPageBytes <= memoryBytesMax;
    if (isAllowed) return grow.call(this, pages);
    lacksMemory = true;
    throw new RangeError("The photo needs too much memory");
  };
  // The decoders print their warnings, which are no news for the log of a server.
  console.log = console.error = console.warn = () => {};
  const wasm = await Deno.readFile(builtFiles?.wasm ?? findPackagedWasm());
  const library = await WebAssembly.compile(wasm);
  wasm.buffer.transfer(0);
  await initializeImageMagick(library);
  // Its disk would be memory, too.
  ResourceLimits.disk = 0n;
}

/** Draws the tile of a HEIC file from its preview, if it has one that counts and can be read. */
function drawFromPreview(drawing: Drawing): Uint8Array<ArrayBuffer> | undefined {
  const isWanted = drawing.format === "heic" && drawing.size === "tile";
  const bytes = isWanted ? withPreviewAsPhoto(drawing.bytes) : undefined;
  try {
    return bytes && draw({ ...drawing, bytes });
  } catch {
    return undefined;
  } finally {
    bytes?.buffer.transfer(0);
  }
}

function draw({ bytes, format, size }: Drawing): Uint8Array<ArrayBuffer> {
  const { edge, readEdge, bytesMax } = shapes[size];
  const settings = new MagickReadSettings({ format: decoders[format], frameCount: 1 });
  settings.setDefine("jpeg:size", `${readEdge}x${readEdge}`);
  return ImageMagick.read(bytes, settings, (image) => {
    // A JPEG file has been shrunk already.
    if (format !== "jpeg") shrinkCoarsely(image, coarseFactorFor(image, size));
    if (size === "tile") cropToSquare(image);
    shrink(image, edge);
    image.autoOrient();
    removeMetadata(image);
    const encoding = image.hasAlpha && !image.isOpaque ? MagickFormat.WebP : MagickFormat.Jpeg;
    image.settings.setDefine("jpeg:sampling-factor", "2x2");
    for (let attempt = 0;; attempt++) {
      const quality = qualities[attempt];
      if (quality === undefined) shrink(image, 0.7 * Math.max(image.width, image.height));
      else image.quality = quality;
      const thumbnail = image.write(encoding, (data) => data.slice());
      if (thumbnail.length <= bytesMax) return thumbnail;
    }
  });
}

/**
 * A tile gets its last pixels from a better filter. A picture for a screen may be up to a quarter smaller, and then
 * needs none.
 */
function coarseFactorFor({ width, height }: IMagickImage, size: ThumbnailSize): number {
  const { edge } = shapes[size];
  if (size === "tile") return Math.floor(Math.min(width, height) / (1.5 * edge));
  const ratio = Math.max(width, height) / edge;
  return ratio / Math.ceil(ratio) >= 0.74 ? Math.ceil(ratio) : Math.floor(ratio);
}

function cropToSquare(image: IMagickImage): void {
  const side = Math.min(image.width, image.height);
  const [left, top] = [(image.width - side) >> 1, (image.height - side) >> 1];
  image.resetPage();
  image.crop(new MagickGeometry(left, top, side, side));
  image.resetPage();
}

/** Shrinks a picture until its longer edge has at most this many pixels. */
function shrink(image: IMagickImage, edge: number): void {
  const factor = edge / Math.max(image.width, image.height);
  const scaled = (length: number) => Math.max(1, Math.round(factor * length));
  if (factor < 1) image.resize(scaled(image.width), scaled(image.height), FilterType.Triangle);
}

/**
 * Removes all but a short colour profile, which keeps the wide colours of phones. So a thumbnail never has the GPS
 * position of its photo. The colours of other profiles are converted.
 */
function removeMetadata(image: IMagickImage): void {
  const profile = image.getProfile("icc")?.data.slice();
  const isKept = image.colorSpace === ColorSpace.sRGB && profile !== undefined && profile.length <= profileBytesMax;
  if (profile !== undefined && !isKept) convertColours(image);
  image.strip();
  image.colorSpace = ColorSpace.sRGB;
  if (isKept) image.setProfile("icc", profile);
}

function convertColours(image: IMagickImage): void {
  try {
    image.transformColorSpace(new ColorProfile(srgbProfile()));
  } catch {
    // The profile is damaged. Browsers ignore it, too.
  }
}

/**
 * Shrinks a picture by a whole factor: each pixel becomes the mean of a square.
 *
 * ImageMagick's filters take as long as the decoder for a photo of 12 megapixels, and at first twice as long: V8 does
 * not replace the slow code of a WebAssembly function while it runs.
 */
import { ClassType, type IMagickImage, MagickGeometry } from "@imagemagick/magick-wasm";

const channels = 3;

/** Leaves pictures as they are that have a palette, transparent parts, or other colours than three. */
export function shrinkCoarsely(image: IMagickImage, factor: number): void {
  const [width, height] = [Math.floor(image.width / factor), Math.floor(image.height / factor)];
  const isPlain = image.channelCount === channels && !image.hasAlpha &&
    image.classType === ClassType.Direct;
  if (factor < 2 || width < 1 || height < 1 || !isPlain) return;
  const [row, sums] = [new Uint8Array(width * channels), new Uint32Array(width * channels)];
  // Each new row replaces one that is not needed any more, so this takes no memory.
  image.getPixels((pixels) => {
    for (let y = 0; y < height; y++) {
      average(pixels.getArea(0, y * factor, width * factor, factor), { factor, sums, row });
      pixels.setArea(0, y, width, 1, row);
    }
  });
  image.resetPage();
  image.crop(new MagickGeometry(0, 0, width, height));
  image.resetPage();
}

function average(
  strip: Uint8Array,
  { factor, sums, row }: { factor: number; sums: Uint32Array; row: Uint8Array },
): void {
  sums.fill(0);
  for (let from = 0; from < strip.length;) {
    for (let to = 0; to < sums.length; to += channels) {
      let red = 0, green = 0, blue = 0;
      for (const end = from + factor * channels; from < end; from += channels) {
        red += strip[from]!;
        green += strip[from + 1]!;
        blue += strip[from + 2]!;
      }
      sums[to]! += red;
      sums[to + 1]! += green;
      sums[to + 2]! += blue;
    }
  }
  const share = 1 / (factor * factor);
  for (let at = 0; at < row.length; at++) row[at] = sums[at]! * share + 0.5;
}

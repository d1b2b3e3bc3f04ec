/** The worker that draws thumbnails. A large photo takes longer than a frame, and would make scrolling pause. */

/**
 * A request to the worker. The answer on `port` is a `data:` URL, or `""` if the browser cannot read the picture.
 *
 * @typedef {object} Drawing
 * @property {Blob | ImageBitmap} source
 * @property {number} [orientation] as in `JpegPreview`, like `ratio`
 * @property {number} [ratio]
 */

/** The width and height of a thumbnail, in pixels. */
const edge = 320;

/** How to turn a picture, for each orientation of Exif: the parameters of `CanvasRenderingContext2D.transform()`. */
const turns = /** @type {const} */ ([
  ...[[1, 0, 0, 1], [1, 0, 0, 1], [-1, 0, 0, 1], [-1, 0, 0, -1], [1, 0, 0, -1]],
  ...[[0, 1, 1, 0], [0, 1, -1, 0], [0, -1, -1, 0], [0, -1, 1, 0]],
]);

addEventListener("message", async ({ data, ports: [port] }) => {
  const { source, ...preview } = /** @type {Drawing} */ (data);
  let made = "";
  try {
    made = await draw(source instanceof Blob ? await createImageBitmap(source) : source, preview);
  } catch (error) {
    // The browser does not know the format.
    if (!(error instanceof DOMException)) throw error;
  } finally {
    port?.postMessage(made);
  }
});

/**
 * Draws the middle of a picture as a square. Returns a `data:` URL.
 *
 * @param {ImageBitmap} picture
 * @param {{ orientation?: number, ratio?: number }} [preview]
 */
async function draw(picture, { orientation = 1, ratio = picture.width / picture.height } = {}) {
  // Without the black bars of a preview.
  const width = Math.min(picture.width, picture.height * ratio);
  const height = Math.min(picture.height, picture.width / ratio);
  const side = Math.min(width, height);
  const size = Math.min(edge, Math.ceil(side));
  const canvas = new OffscreenCanvas(size, size);
  const context = canvas.getContext("2d");
  if (context === null) return "";
  const [a, b, c, d] = turns[orientation] ?? turns[1];
  context.imageSmoothingQuality = "high";
  context.transform(a, b, c, d, size / 2, size / 2);
  const [left, top] = [(picture.width - side) / 2, (picture.height - side) / 2];
  context.drawImage(picture, left, top, side, side, -size / 2, -size / 2, size, size);
  picture.close();
  const jpeg = await canvas.convertToBlob({ type: "image/jpeg", quality: 0.8 });
  const letters = Array.from(
    new Uint8Array(await jpeg.arrayBuffer()),
    (byte) => String.fromCharCode(byte),
  );
  return `data:image/jpeg;base64,${btoa(letters.join(""))}`;
}

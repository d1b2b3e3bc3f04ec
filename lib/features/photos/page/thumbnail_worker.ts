/** The worker that draws thumbnails. A large photo takes longer than a frame, and would make scrolling pause. */

/**
 * A request to the worker. The answer on its port is a `Blob`, or `undefined` if the browser cannot read the picture.
 */
export type Drawing = Blob | ImageBitmap;

/** The width and height of a thumbnail, in pixels. */
const edge = 320;

addEventListener("message", async ({ data, ports: [port] }) => {
  const source = data as Drawing;
  let made;
  try {
    made = await draw(source instanceof Blob ? await createImageBitmap(source) : source);
  } catch (error) {
    // The browser does not know the format.
    if (!(error instanceof DOMException)) throw error;
  } finally {
    port?.postMessage(made);
  }
});

/**
 * Draws the middle of a picture as a square. WebP keeps it transparent, and so does PNG, which Safari makes instead.
 */
function draw(picture: ImageBitmap): Promise<Blob> | undefined {
  const side = Math.min(picture.width, picture.height);
  const size = Math.min(edge, side);
  const canvas = new OffscreenCanvas(size, size);
  const context = canvas.getContext("2d");
  if (context === null) return undefined;
  context.imageSmoothingQuality = "high";
  const [left, top] = [(picture.width - side) / 2, (picture.height - side) / 2];
  context.drawImage(picture, left, top, side, side, 0, 0, size, size);
  picture.close();
  return canvas.convertToBlob({ type: "image/webp", quality: 0.8 });
}

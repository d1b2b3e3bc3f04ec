/** The files of the worker that makes small pictures. A build has them beside its bundles (`lib/build/program_files.ts`). */

/** The URLs of the worker's module, and of ImageMagick in WebAssembly. */
export function findPictureProgram(): { readonly worker: string; readonly wasm: string } {
  const isBundled = import.meta.url.endsWith(".js");
  return {
    worker: new URL(isBundled ? "pictures.js" : "picture_worker.ts", import.meta.url).href,
    wasm: isBundled
      ? new URL("pictures.wasm", import.meta.url).href
      : import.meta.resolve("@imagemagick/magick-wasm/magick.wasm"),
  };
}

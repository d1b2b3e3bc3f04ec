/**
 * The files of the worker that makes small pictures. A build has them beside its bundles
 * (`lib/build/program_files.ts`).
 */

/** The worker's module, and ImageMagick in WebAssembly; `undefined` if the program runs from source. */
export const builtFiles = import.meta.url.endsWith(".js")
  ? { worker: new URL("pictures.js", import.meta.url), wasm: new URL("pictures.bin", import.meta.url) }
  : undefined;

/** Finds ImageMagick in its package. */
export function findPackagedWasm(): URL {
  return new URL(import.meta.resolve("@imagemagick/magick-wasm/magick.wasm"));
}

/**
 * The files of the worker that makes thumbnails. A build has them beside its bundles
 * (`lib/build/program_files.ts`).
 */
import { bundleUrl } from "../../../runtime/bundle_url.ts";

/** The worker's module, and ImageMagick in WebAssembly; `undefined` if the program runs from source. */
export const builtFiles = bundleUrl !== undefined
  ? { worker: new URL("pictures.js", bundleUrl), wasm: new URL("pictures.bin", bundleUrl) }
  : undefined;

/** Finds ImageMagick in its package. */
export function findPackagedWasm(): URL {
  return new URL(import.meta.resolve("@imagemagick/magick-wasm/magick.wasm"));
}

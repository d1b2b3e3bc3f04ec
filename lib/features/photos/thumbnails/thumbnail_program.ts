/** Finds ImageMagick in its package. A build has it beside its bundles instead (`lib/build/program_files.ts`). */
export function findPackagedWasm(): URL {
  return new URL(import.meta.resolve("@imagemagick/magick-wasm/magick.wasm"));
}

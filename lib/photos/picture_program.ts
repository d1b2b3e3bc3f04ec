/**
 * The files of the worker that makes small pictures, when the program runs from source. In a build, `#picture_program` is
 * another module, and names the files beside the program.
 */

/** The module of the worker. */
export const workerUrl: URL = new URL("./picture_worker.ts", import.meta.url);

/** ImageMagick, compiled to WebAssembly. */
export const wasmUrl: URL = new URL(import.meta.resolve("@imagemagick/magick-wasm/magick.wasm"));

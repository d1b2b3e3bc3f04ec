/** Finds the built program. Other modules must not use `import.meta` for that: it is empty in a script. */

/** A parameter of the script (`lib/cli/start/script.ts`). */
declare const scriptUrl: string | undefined;

/** Missing if another program has bundled the library into a script. */
const url: string | undefined = typeof scriptUrl === "string" ? scriptUrl : import.meta.url;

/** The URL of the bundle that runs, which has the program's other files beside it; `undefined` for the sources. */
export const bundleUrl: string | undefined = url?.endsWith(".ts") ? undefined : url;

/** The worker for thumbnails, and ImageMagick in WebAssembly; `undefined` if the program runs from source. */
export const builtFiles = bundleUrl !== undefined
  ? { worker: new URL("pictures.js", bundleUrl), wasm: new URL("pictures.bin", bundleUrl) }
  : undefined;

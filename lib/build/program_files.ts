/** The files of the program. Every form contains the same ones: the npm package, the images, and both executables. */
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { findPackagedWasm } from "../features/photos/thumbnails/thumbnail_program.ts";
import type { BuiltReach } from "../cli/start/reach.ts";
import type { BundleForm } from "../cli/start/start.ts";
import { withBrowserFiles } from "./browser_files.ts";
import { makeNotices } from "./notices.ts";
import { bundleProgram, makeTempFolder } from "./run_deno.ts";

/** Files by their names, which need no quotes in a shell. They are in one folder, and Deno runs `start.js`. */
export type ProgramFiles = ReadonlyMap<string, Uint8Array<ArrayBuffer>>;

const main = fileURLToPath(new URL("../../main.ts", import.meta.url));

/**
 * Makes the files of `ring`.
 *
 * @throws {BuildError} if the program has errors.
 */
export function makeProgramFiles(built: BuiltReach, form: BundleForm = "script"): Promise<ProgramFiles> {
  return withBrowserFiles(async (importMap) => {
    const bundle = (isClient: boolean) =>
      readOutput((output) => bundleProgram({ main, output, form, isClient, importMap }));
    return new Map([
      ["start.js", await bundleStart(built, form)],
      ["ring.js", await bundle(false)],
      ["client.js", await bundle(true)],
      ...await makeThumbnailFiles(),
      // Last, as it covers all bundles.
      ["notices.txt", new TextEncoder().encode(await makeNotices())],
    ]);
  });
}

/**
 * Makes the worker that draws thumbnails (`lib/features/photos/thumbnails/thumbnail_program.ts`), and its WebAssembly.
 * `deno compile` would take a file that ends with `.wasm` for a module.
 */
async function makeThumbnailFiles(): Promise<ProgramFiles> {
  const worker = fileURLToPath(new URL("../features/photos/thumbnails/thumbnail_worker.ts", import.meta.url));
  const bundle = await readOutput((output) => bundleProgram({ main: worker, output }));
  const wasm = findPackagedWasm();
  return new Map([
    ["pictures.js", bundle],
    ["pictures.bin", await Deno.readFile(wasm)],
  ]);
}

/** Makes `start.js`, which gives a command its permissions, and then runs one of the bundles beside it. */
export async function bundleStart(built: BuiltReach, form: BundleForm): Promise<Uint8Array<ArrayBuffer>> {
  const start = fileURLToPath(new URL("../cli/start/start.ts", import.meta.url));
  return await readOutput(async (output) => {
    await bundleProgram({ main: start, output });
    const call = `await start(import.meta.url, ${JSON.stringify({ ...built, form })});\n`;
    await Deno.writeTextFile(output, call, { append: true });
  });
}

/** Writes the files into a folder, which need not exist. */
export async function writeProgramFiles(files: ProgramFiles, folder: string): Promise<void> {
  await Deno.mkdir(folder, { recursive: true });
  for (const [name, bytes] of files) await Deno.writeFile(join(folder, name), bytes);
}

/** Calls `write` with a temporary path, and returns the file that it has written there. */
export async function readOutput(write: (path: string) => Promise<void>): Promise<Uint8Array<ArrayBuffer>> {
  await using folder = await makeTempFolder({ prefix: "ring-build-" });
  const path = join(folder.path, "output.js");
  await write(path);
  return await Deno.readFile(path);
}

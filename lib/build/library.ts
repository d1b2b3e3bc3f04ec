/**
 * The library in the npm package: one module for Deno and Node, with its types (`lib/library/`). Node 20 cannot parse
 * `using`, so the code that the library imports closes things in `finally`.
 */
import { Buffer } from "node:buffer";
import { fileURLToPath } from "node:url";
import { type ProgramFiles, readOutput } from "./program_files.ts";
import { bundleProgram } from "./run_deno.ts";

const folder = new URL("../library/", import.meta.url);

/** Makes the files of the library, which belong into `dist/`. */
export async function makeLibraryFiles(): Promise<ProgramFiles> {
  const bundle = (name: string) =>
    readOutput((output) => bundleProgram({ main: fileURLToPath(new URL(name, folder)), output }));
  const head = '// @ts-self-types="./library.d.ts"\nimport { Deno, withResolvers } from "./node_runtime.js";\n';
  const code = Buffer.from(await bundle("library.ts")).toString().replaceAll(
    "Promise.withResolvers(",
    "withResolvers(",
  );
  return new Map([
    ["library.js", Buffer.from(head + code)],
    ["node_runtime.js", await bundle("node_runtime.ts")],
    ["library.d.ts", await Deno.readFile(new URL("library.d.ts", folder))],
  ]);
}

/** Runs `deno` for the builds, and reports their errors. */
import { fileURLToPath } from "node:url";
import { wrapScript } from "../cli/start/script.ts";
import type { BundleForm } from "../cli/start/start.ts";
import { ignoring } from "../runtime/errors.ts";
import { noteBundle } from "./notices.ts";

/** The build has failed for a reason that the user can fix. The message tells the user. */
export class BuildError extends Error {
  override readonly name = "BuildError";
}

/** Runs a build from the command line. A {@linkcode BuildError} is printed, and ends the process with exit code 1. */
export async function runBuild(build: () => Promise<void>): Promise<void> {
  try {
    await build();
  } catch (error) {
    if (!(error instanceof BuildError)) throw error;
    console.error(error.message);
    Deno.exit(1);
  }
}

/** Makes a temporary folder, which is removed with its files when the result is disposed of. */
export async function makeTempFolder(options: Deno.MakeTempOptions): Promise<{ path: string } & AsyncDisposable> {
  const path = await Deno.makeTempDir(options);
  return { path, [Symbol.asyncDispose]: () => Deno.remove(path, { recursive: true }) };
}

/** How to run Deno. */
export interface RunOptions {
  /** The working directory. */
  readonly directory: string;
  /** Stops Deno early. */
  readonly signal?: AbortSignal;
}

/** Runs this version of Deno, and returns what it wrote to stderr. */
export async function runDeno(
  args: readonly string[],
  { directory, signal }: RunOptions,
): Promise<{ success: boolean; error: string }> {
  const { success, stderr } = await new Deno.Command(Deno.execPath(), {
    args: [...args],
    cwd: directory,
    env: { NO_COLOR: "1", DENO_NO_UPDATE_CHECK: "1" },
    stdin: "null",
    stdout: "null",
    stderr: "piped",
    ...(signal && { signal }),
  }).output();
  signal?.throwIfAborted();
  return { success, error: new TextDecoder().decode(stderr) };
}

/** A program to bundle. */
export interface BundleOptions {
  /** The main module. */
  readonly main: string;
  readonly output: string;
  /** A module, if not given. */
  readonly form?: BundleForm;
  /** Leaves out the modules that only a server needs. */
  readonly isClient?: boolean;
  /** Replaces the imports of `deno.json`. */
  readonly importMap?: string;
}

/** The commands that a client leaves out, as `lib/cli/commands.ts` and `main.ts` import them. */
const serverModules = [
  "./server/server.ts",
  "./lib/cli/ring_server.ts",
  "./service/upgrade.ts",
  "./teaching/lab.ts",
  "./teaching/grade.ts",
];

/**
 * The folder of a module outside the project, such as `../../home/ada/.cache/deno/npm/registry.npmjs.org/`. A bundle
 * names its modules by their paths. Without these folders the same sources give the same bundle on every machine.
 */
const outerFolder = /(?:\.\.\/)+(?:[^\s"]*?\/)?(?:npm\/[^\s"/]+|ring-build-[0-9a-f]+)\//g;

/**
 * Bundles a program into one JavaScript file, which imports only `node:` modules.
 *
 * There are two bundles of `ring`. That of clients has a third of the size, and so starts faster.
 *
 * @throws {BuildError} if the program has errors.
 */
export async function bundleProgram({ main, output, form, isClient, importMap }: BundleOptions): Promise<void> {
  const map = importMap === undefined ? [] : [`--import-map=${importMap}`];
  const external = isClient ? serverModules.map((module) => `--external=${module}`) : [];
  const { success, error } = await runDeno([
    "bundle",
    "--platform=deno",
    `--format=${form === "script" ? "cjs" : "esm"}`,
    "--sourcemap=external",
    ...map,
    ...external,
    `--output=${output}`,
    main,
  ], { directory: fileURLToPath(new URL("../../", import.meta.url)) });
  if (!success) {
    throw new BuildError(`Cannot bundle ${main}: deno bundle failed.\n${error.trimEnd()}`);
  }
  await noteBundle(output);
  const text = (await Deno.readTextFile(output)).replaceAll(outerFolder, "").replace("@COMMIT@", findCommit);
  await Deno.writeTextFile(output, escapeUnicode(form === "script" ? wrapScript(text) : text));
}

/** The beginning of the hash of the commit that is built; empty outside a clone. */
function findCommit(): string {
  const args = ["--git-dir", fileURLToPath(new URL("../../.git", import.meta.url)), "rev-parse", "HEAD"];
  const git = ignoring([Deno.errors.NotFound], () => new Deno.Command("git", { args, stderr: "null" }).outputSync());
  return git?.success ? new TextDecoder().decode(git.stdout).slice(0, 8) : "";
}

/**
 * Escapes the characters beyond ASCII that a bundle still has, in patterns and comments. With only one of them, V8
 * keeps the whole program with two bytes for each character: 4 MB more in a server.
 */
function escapeUnicode(program: string): string {
  return program.replace(
    /[\u0080-\uffff]/g,
    (character) => `\\u${character.charCodeAt(0).toString(16).padStart(4, "0")}`,
  );
}

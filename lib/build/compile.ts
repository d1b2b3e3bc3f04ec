/**
 * `deno task compile`: builds `./ring` with `deno compile`, or as a self-extracting file if that is not possible.
 *
 * - `--self-extracting` builds that form at once.
 * - `--fixed` lets all commands reach only private networks and the hosts in `RING_NET`, and run no programs.
 * - The variable `RING_NET` names additional hosts that `./ring` may connect to.
 * - The variable `DENORT_BIN` is the path of Deno's runtime, for machines where `deno compile` cannot download it.
 */
import { fileURLToPath } from "node:url";
import { buildCompiled, buildSelfExtracting } from "./executable.ts";
import { builtReach, compiledFlags } from "./permissions.ts";
import { makeProgramFiles } from "./program_files.ts";
import { BuildError, runBuild } from "./run_deno.ts";
import { tryRing } from "./trial.ts";

const flags = ["--self-extracting", "--fixed"];

/**
 * Builds `./ring` in the folder of the project. Calls `print` with each line of output.
 *
 * @throws {BuildError} if the arguments or `RING_NET` are not valid, or the program has errors.
 */
export async function compileRing(print: (line: string) => void, args: readonly string[] = []): Promise<void> {
  const unknown = args.find((arg) => !flags.includes(arg));
  if (unknown !== undefined) {
    throw new BuildError(`There is no flag ${unknown}: use ${flags.join(" or ")}.`);
  }
  const built = builtReach({ isFixed: args.includes("--fixed") });
  const output = fileURLToPath(new URL(`../../ring${Deno.build.os === "windows" ? ".exe" : ""}`, import.meta.url));
  const printBuilt = async (form: string) =>
    print(`Built ./ring ${form}, ${Math.round((await Deno.stat(output)).size / 1e6)} MB.`);
  if (!args.includes("--self-extracting")) {
    print("Running deno compile, which downloads Deno's runtime once (--self-extracting does not).");
    const files = await makeProgramFiles(built, "module");
    const reason = await buildCompiled({ files, output, flags: compiledFlags(built), tryRing });
    if (reason === undefined) return await printBuilt("with deno compile");
    print(`${reason}.`);
  }
  await buildSelfExtracting({ files: await makeProgramFiles(built), output });
  await printBuilt("as a self-extracting file");
}

if (import.meta.main) await runBuild(() => compileRing((line) => console.log(line), Deno.args));

/**
 * Builds the file that `deno compile` makes. If Deno's runtime cannot be downloaded, `deno run` starts the same files
 * with the flags that `deno compile` would store.
 */
import { buildCompiled } from "../../../lib/build/executable.ts";
import { compiledFlags, isolationFlags } from "../../../lib/build/permissions.ts";
import { makeProgramFiles, writeProgramFiles } from "../../../lib/build/program_files.ts";
import type { Machine } from "../ring_process.ts";

/** The commands that start one build. */
export interface CompiledForm {
  /** The compiled file; the same as `withDenoRun` if it cannot be built. */
  readonly command: readonly string[];
  /** Runs the same files with `deno run`, and with more flags for Deno. */
  withDenoRun(...flags: readonly string[]): readonly string[];
}

/** Builds the compiled form in the folder of a machine. */
export async function buildCompiledForm(machine: Machine, { isFixed = false } = {}): Promise<CompiledForm> {
  const built = { hosts: [], isFixed };
  const flags = compiledFlags(built);
  const files = await makeProgramFiles(built, "module");
  const output = machine.path(isFixed ? "ring-fixed" : "ring");
  await writeProgramFiles(files, `${output}-program`);
  // The runtime of a compiled file ignores this flag.
  const effective = flags.filter((flag) => flag !== "--unstable-no-legacy-abort");
  const withDenoRun: CompiledForm["withDenoRun"] = (...more) => {
    return [Deno.execPath(), "run", ...effective, ...isolationFlags, ...more, `${output}-program/start.js`];
  };
  const untried = () => Promise.resolve(undefined);
  const reason = await buildCompiled({ files, output, flags, tryRing: untried });
  if (reason !== undefined) console.info(`The compiled form is played with deno run. ${reason}.`);
  return { command: reason === undefined ? [output] : withDenoRun(), withDenoRun };
}

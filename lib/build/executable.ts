/**
 * Builds one executable file from the files of the program, in one of two forms:
 *
 * 1. The output of `deno compile`, which has to download Deno's runtime.
 * 2. A self-extracting file: a shell script (`self_extracting.sh`), followed by the files and this version of Deno,
 *    both compressed. To run it, a machine needs `sh`, `gzip`, `head`, `tail`, `ls`, `id`, `find`, `sed` and `env`.
 *
 * Both are built in a temporary directory and then renamed, so that the file is never incomplete.
 */
import { Buffer } from "node:buffer";
import { createHash } from "node:crypto";
import { basename, dirname, join, resolve } from "node:path";
import { gzipSync } from "node:zlib";
import { onSignals } from "../runtime/signals.ts";
import { isolationFlags } from "./permissions.ts";
import { type ProgramFiles, writeProgramFiles } from "./program_files.ts";
import { BuildError, makeTempFolder, runDeno } from "./run_deno.ts";
import { fillScript } from "./start_script.ts";

/**
 * The size of the shell script in a self-extracting file. It is fixed, as the script contains the sizes of all parts.
 */
const headBytes = 12 * 1024;

/** An executable to build. An existing one is replaced. */
export interface ExecutableOptions {
  readonly files: ProgramFiles;
  readonly output: string;
}

/** An executable for `deno compile`. */
export interface CompiledOptions extends ExecutableOptions {
  /** The flags of `deno run` that it stores. */
  readonly flags: readonly string[];
  /** Tries the new file with this command, and returns the reason if it does not work. */
  readonly tryRing: (command: string[], signal: AbortSignal) => Promise<string | undefined>;
}

/** `deno compile` cannot make a working file on this machine. The message is the reason, in one line. */
class NotCompiledError extends Error {
  override readonly name = "NotCompiledError";
}

/**
 * Builds an executable with `deno compile`, and tries it. If Deno's runtime cannot be downloaded, or the file does not
 * work, writes nothing and returns the reason.
 *
 * @throws {BuildError} if `deno compile` fails for another reason.
 */
export async function buildCompiled(options: CompiledOptions): Promise<string | undefined> {
  try {
    await writeInPlace(options.output, async (output, signal) => {
      await compile({ ...options, output }, signal);
      const reason = await options.tryRing([output], signal);
      if (reason === undefined) return;
      throw new NotCompiledError(`The file of deno compile does not work, as ${reason}`);
    });
    return undefined;
  } catch (error) {
    if (error instanceof NotCompiledError) return error.message;
    throw error;
  }
}

async function compile({ files, output, flags }: CompiledOptions, signal: AbortSignal): Promise<void> {
  const directory = `${output}-files`;
  await writeProgramFiles(files, directory);
  const included = [...files.keys()].map((name) => `--include=${name}`);
  const { success, error } = await runDeno([
    "compile",
    ...flags,
    ...isolationFlags,
    ...included,
    `--output=${output}`,
    "start.js",
  ], { directory, signal });
  if (success) return;
  // The causes of the error come before its stack.
  const [causes = ""] = error.split(/^Stack backtrace:/m);
  const [, reason] = /Setting up base binary[\s\S]*^\s*(?:\d+: )?(\S.*)$/m.exec(causes.trimEnd()) ?? [];
  if (reason !== undefined) throw new NotCompiledError(`Cannot download Deno's runtime: ${reason}`);
  throw new BuildError(`deno compile has failed.\n${error.trimEnd()}`);
}

/**
 * Builds a self-extracting executable with the Deno that runs this build.
 *
 * @throws {BuildError} on Windows.
 */
export async function buildSelfExtracting({ files, output }: ExecutableOptions): Promise<void> {
  if (Deno.build.os === "windows") {
    throw new BuildError(
      "Cannot build a self-extracting executable on Windows, as it begins with a shell script. " +
        "Download Deno's runtime (denort) elsewhere, and set DENORT_BIN to its path.",
    );
  }
  await writeInPlace(
    output,
    (output, signal) => writeSelfExtracting({ files, runtime: Deno.execPath(), output, signal }),
  );
}

/** The parts of a self-extracting executable. */
export interface SelfExtractingOptions {
  readonly files: ProgramFiles;
  /** The path of the Deno to include. */
  readonly runtime: string;
  /** The file to write, which must not exist. */
  readonly output: string;
  /** Stops the build early. */
  readonly signal?: AbortSignal;
}

/** Writes a self-extracting executable. */
export async function writeSelfExtracting(options: SelfExtractingOptions): Promise<void> {
  const { files, runtime, output, signal } = options;
  // The script compares them with the lines of `ls`, which are sorted.
  const names = [...files.keys(), "deno"].sort();
  const programs = new Uint8Array(Buffer.concat(names.flatMap((name) => files.get(name) ?? [])));
  const packed = gzipSync(programs);
  const deno = await Deno.readFile(runtime);
  const script = await fillScript("self_extracting.sh", {
    // Names the directory that the parts are unpacked into.
    CONTENT: createHash("sha256").update(programs).update(deno).digest("hex"),
    FILES: names.map((name) => `${name}:${files.get(name)?.length ?? deno.length}`).join(" "),
    HEAD_BYTES: String(headBytes),
    NAMES: names.join(" "),
    PACKED_BYTES: String(packed.length),
    RUNTIME_BYTES: String(deno.length),
    RUNTIME_CRC: String(cksum(deno)),
  });
  await Deno.writeFile(output, padHead(script), { createNew: true, mode: 0o755 });
  await Deno.writeFile(output, packed, { append: true });
  const packedRuntime = (await Deno.open(runtime)).readable.pipeThrough(new CompressionStream("gzip"), {
    ...(signal && { signal }),
  });
  await Deno.writeFile(output, packedRuntime, { append: true });
}

/** Fills the script up to its fixed size with line breaks. */
function padHead(script: string): Uint8Array {
  const bytes = new TextEncoder().encode(script);
  if (bytes.length > headBytes) {
    throw new Error(`The script has ${bytes.length} bytes, but only ${headBytes} fit.`);
  }
  const head = new Uint8Array(headBytes).fill("\n".charCodeAt(0));
  head.set(bytes);
  return head;
}

/** The CRC that the command `cksum` of POSIX prints. Unlike that of gzip, it includes the length. */
function cksum(bytes: Uint8Array): number {
  const table = Int32Array.from({ length: 256 }, (_, byte) => {
    let crc = byte << 24;
    for (let bit = 0; bit < 8; bit++) crc = (crc << 1) ^ (crc < 0 ? 0x04c11db7 : 0);
    return crc;
  });
  const add = (crc: number, byte = 0) => (crc << 8) ^ (table[(crc >>> 24) ^ byte] ?? 0);
  let crc = 0;
  for (let at = 0; at < bytes.length; at++) crc = add(crc, bytes[at]);
  for (let length = bytes.length; length > 0; length >>>= 8) crc = add(crc, length & 0xff);
  return ~crc >>> 0;
}

/**
 * Calls `write` with a temporary path beside `output`, and then renames the file to `output`. Ctrl-C aborts the signal
 * that `write` gets, so that the temporary files are removed.
 */
async function writeInPlace(
  output: string,
  write: (path: string, signal: AbortSignal) => Promise<void>,
): Promise<void> {
  const interruption = new AbortController();
  using _ = onSignals(["SIGINT"], () => interruption.abort(new BuildError("The build was interrupted.")));
  await using folder = await makeTempFolder({ dir: resolve(dirname(output)), prefix: ".ring-build-" });
  const path = join(folder.path, basename(output));
  await write(path, interruption.signal);
  await Deno.rename(path, output);
}

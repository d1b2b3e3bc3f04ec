/**
 * The program for Windows: the same files as on other systems, and `ring.cmd`, which starts them.
 *
 * It has an npm package of its own. npm has one command for all systems, and only Node could run that everywhere. But
 * Node would slow down each start, and in a student's folder cmd takes the template `node.js` for the command `node`.
 */
import { Buffer } from "node:buffer";
import { gzipSync } from "node:zlib";
import { packTar } from "modern-tar";
import metadata from "../../package.json" with { type: "json" };
import { windows } from "../runtime/system/windows.ts";
import { builtReach, compiledFlags, isolationFlags } from "./permissions.ts";
import type { ProgramFiles } from "./program_files.ts";
import { fillScript } from "./start_script.ts";

const runtimeName = "@deno/win32-x64";
const runtimeVersion = metadata.optionalDependencies["@deno/linux-x64-glibc"];

/** The npm package with Deno for Windows. */
export const windowsRuntime = `${runtimeName}@${runtimeVersion}`;

/** The fields in which the `package.json` for Windows differs. */
export const windowsFields: Readonly<Record<string, unknown>> = {
  name: `${metadata.name}-windows`,
  bin: { ring: "dist/ring.cmd" },
  man: undefined,
  files: ["dist"],
  os: ["win32"],
  optionalDependencies: undefined,
  dependencies: { [runtimeName]: runtimeVersion },
};

/** Adds `ring.cmd` to the files of the program. */
export async function withWindowsCommand(files: ProgramFiles): Promise<ProgramFiles> {
  const flags = [...compiledFlags(builtReach(), windows), ...isolationFlags, "--quiet"];
  const script = await fillScript("ring.cmd", {
    SERVER_FLAGS: flags.join(" "),
    // Other commands may also use paths without a drive, such as `\\nas\photos`.
    CLIENT_FLAGS: flags.map((flag) => flag.replace(/^(--allow-(read|write))=.*/, "$1")).join(" "),
  });
  return new Map([...files, ["ring.cmd", Buffer.from(script.replaceAll(/\r?\n/g, "\r\n"))]]);
}

/** Writes an archive with a folder `ring`, which needs no npm. Windows 10 and later have `tar`. */
export async function writeWindowsArchive(
  output: string,
  { files, runtime }: { readonly files: ProgramFiles; readonly runtime: Uint8Array },
): Promise<void> {
  // With a fixed date, the same sources give the same archive. Windows shows none before 1980.
  const entries = [...await withWindowsCommand(files), ["deno.exe", runtime] as const].map(([name, body]) => ({
    header: { name: `ring/${name}`, size: body.length, mode: 0o755, mtime: new Date(1e12) },
    body,
  }));
  await Deno.writeFile(output, gzipSync(await packTar(entries)));
}

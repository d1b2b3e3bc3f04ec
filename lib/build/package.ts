/**
 * Builds the npm package. It contains the files of the program, and a script that starts it with Deno, which
 * npm installs as a dependency.
 *
 * - `deno task package` makes the files of the packages, `ring-server-….tgz` and `ring-server-windows-….tgz`.
 * - With the argument `prepare`, this module only writes `dist/`. npm does that when it installs from git.
 */
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import metadata from "../../package.json" with { type: "json" };
import { makeLibraryFiles } from "./library.ts";
import { makeManPage } from "./man_page.ts";
import { builtReach } from "./permissions.ts";
import { makeProgramFiles, type ProgramFiles, writeProgramFiles } from "./program_files.ts";
import { BuildError, makeTempFolder, runBuild } from "./run_deno.ts";
import { fillScript } from "./start_script.ts";
import { windowsFields, withWindowsCommand } from "./windows_package.ts";

const root = fileURLToPath(new URL("../../", import.meta.url));

/**
 * Makes the package for Linux and macOS in a directory, and returns the name of its file.
 *
 * @throws {BuildError} if the program has errors, or npm fails or is not installed.
 */
export async function makePackage(output: string, program?: ProgramFiles): Promise<string> {
  const files = program ?? await makeProgramFiles(builtReach());
  return await pack(output, { fields: {}, write: (dist) => writeCommand(files, dist) });
}

/** The same for Windows. */
export async function makeWindowsPackage(output: string, program: ProgramFiles): Promise<string> {
  const files = new Map([...await withWindowsCommand(program), ...await makeLibraryFiles()]);
  return await pack(output, { fields: windowsFields, write: (dist) => writeProgramFiles(files, dist) });
}

/** Makes a package with these `fields` in its `package.json`. `write` fills its folder `dist`. */
async function pack(
  output: string,
  { fields, write }: { readonly fields: object; readonly write: (dist: string) => Promise<void> },
): Promise<string> {
  await using folder = await makeTempFolder({ prefix: "ring-package-" });
  await write(join(folder.path, "dist"));
  for (const name of ["LICENSE", "README.md"]) {
    await Deno.copyFile(join(root, name), join(folder.path, name));
  }
  // The `prepare` script is only for git. npm would print a warning about it at each installation.
  const packed = { ...metadata, scripts: undefined, ...fields };
  await Deno.writeTextFile(join(folder.path, "package.json"), JSON.stringify(packed, null, 2));
  return await packWithNpm([], { directory: folder.path, output });
}

/** Writes the command `ring`, its man page, the files of the program and the library into the folder `dist`. */
async function writeCommand(files: ProgramFiles, dist: string): Promise<void> {
  await writeProgramFiles(new Map([...files, ...await makeLibraryFiles()]), dist);
  const launcher = await fillScript("launcher.sh", {
    DENO_VERSION: metadata.optionalDependencies["@deno/linux-x64-glibc"],
  });
  await Deno.writeTextFile(join(dist, "ring"), launcher, { mode: 0o755 });
  await Deno.writeTextFile(join(dist, "ring.1"), await makeManPage());
}

/**
 * Runs `npm pack` for the package in `directory`, or for packages that npm downloads and checks. Writes the package
 * into `output`, and returns the name of its file.
 *
 * @throws {BuildError} if npm fails or is not installed.
 */
export async function packWithNpm(
  packages: readonly string[],
  { directory, output }: { readonly directory: string; readonly output: string },
): Promise<string> {
  const flags = ["--silent", "--no-update-notifier", `--pack-destination=${output}`];
  const args = ["pack", ...flags, ...packages];
  const npm = new Deno.Command("npm", { args, cwd: directory, stderr: "inherit" });
  const { success, stdout } = await npm.output().catch((error) => {
    if (!(error instanceof Deno.errors.NotFound)) throw error;
    throw new BuildError("Cannot make the package: npm is not installed.");
  });
  if (!success) throw new BuildError(`Cannot make the package: npm ${args.join(" ")} failed.`);
  return new TextDecoder().decode(stdout).trim();
}

if (import.meta.main) {
  await runBuild(async () => {
    const files = await makeProgramFiles(builtReach());
    if (Deno.args[0] === "prepare") return await writeCommand(files, join(root, "dist"));
    const names = [await makePackage(root, files), await makeWindowsPackage(root, files)];
    console.log(`Made ${names.join(", and for Windows ")}.`);
  });
}

/**
 * Builds the npm package. It contains the files of the program, and a script that starts it with Deno, which
 * npm installs as a dependency.
 *
 * - `deno task package` makes the file of the package, `ring-server-….tgz`.
 * - With the argument `prepare`, this module only writes `dist/`. npm does that when it installs from git.
 */
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import metadata from "../../package.json" with { type: "json" };
import { builtReach } from "./permissions.ts";
import { makeProgramFiles, writeProgramFiles } from "./program_files.ts";
import { BuildError, runBuild } from "./run_deno.ts";
import { fillScript } from "./start_script.ts";

const root = fileURLToPath(new URL("../../", import.meta.url));

/**
 * Makes the package in a directory, and returns the name of its file.
 *
 * @throws {BuildError} if the program has errors, or npm fails or is not installed.
 */
export async function makePackage(output: string): Promise<string> {
  const directory = await Deno.makeTempDir({ prefix: "ring-package-" });
  try {
    await writeCommand(directory);
    for (const name of ["LICENSE", "README.md"]) {
      await Deno.copyFile(join(root, name), join(directory, name));
    }
    // The `prepare` script is only for git. npm would print a warning about it at each installation.
    const { scripts: _, ...packed } = metadata;
    await Deno.writeTextFile(join(directory, "package.json"), JSON.stringify(packed, null, 2));
    return await packWithNpm([], { directory, output });
  } finally {
    await Deno.remove(directory, { recursive: true });
  }
}

/** Writes the command `dist/ring` and the files of the program into a directory. */
async function writeCommand(directory: string): Promise<void> {
  const dist = join(directory, "dist");
  await writeProgramFiles(await makeProgramFiles(builtReach()), dist);
  const launcher = await fillScript("launcher.sh", {
    DENO_VERSION: metadata.optionalDependencies["@deno/linux-x64-glibc"],
  });
  await Deno.writeTextFile(join(dist, "ring"), launcher, { mode: 0o755 });
}

/**
 * Runs `npm pack` for the package in `directory`, or for packages that npm downloads and checks. Writes the package into
 * `output`, and returns the name of its file.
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
    if (Deno.args[0] === "prepare") await writeCommand(root);
    else console.log(`Made ${await makePackage(root)}.`);
  });
}

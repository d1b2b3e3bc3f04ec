/**
 * `deno task release`: makes the files of a release in `dist/`:
 *
 * ```
 * ring-linux-x64            an executable for each platform
 * ring-linux-x64.image.tar  a container image for each Linux platform
 * ring-server_…_amd64.deb   a package for Debian for each Linux platform
 * ring-server-VERSION.tgz   the npm package
 * ring-windows-x64.tar.gz   a folder with the program for Windows
 * ring-server-windows-….tgz the npm package for Windows
 * install.sh                installs the executable for the machine that it runs on
 * SHA256SUMS                the checksums of all these files
 * ```
 *
 * One machine makes the files for all platforms: Deno for each of them is an npm package, which is packed without being
 * run. The same sources give the same files, except that an image contains the current packages of Debian.
 *
 * Arguments such as `linux-arm64` choose the platforms.
 */
import { hash } from "node:crypto";
import { basename, join } from "node:path";
import { fileURLToPath } from "node:url";
import { unpackTar } from "modern-tar";
import metadata from "../../package.json" with { type: "json" };
import { writeDebianPackage } from "./debian.ts";
import { writeSelfExtracting } from "./executable.ts";
import { imageArchitectures, writeImage } from "./image.ts";
import { makePackage, makeWindowsPackage, packWithNpm } from "./package.ts";
import { BuildError, makeTempFolder, runBuild } from "./run_deno.ts";
import { windowsRuntime, writeWindowsArchive } from "./windows_package.ts";

const windowsPlatform = "windows-x64";

/** The npm packages with Deno, by the names of their platforms, such as `macos-arm64`. */
const runtimes: ReadonlyMap<string, string> = new Map([
  ...Object.entries(metadata.optionalDependencies).map(([name, version]) =>
    [name.replace("@deno/", "").replace("-glibc", "").replace("darwin", "macos"), `${name}@${version}`] as const
  ),
  [windowsPlatform, windowsRuntime],
]);

/**
 * Makes a release in the folder `output`, and removes the files of an older one. Calls `print` with each line of
 * output.
 *
 * @param chosen The platforms; all if empty.
 * @throws {BuildError} if a platform is unknown, the program has errors, or a package cannot be downloaded.
 */
export async function makeRelease(
  output: string,
  { chosen, print }: { readonly chosen: readonly string[]; readonly print: (line: string) => void },
): Promise<void> {
  const unknown = chosen.find((name) => !runtimes.has(name));
  if (unknown !== undefined) {
    throw new BuildError(`There is no platform "${unknown}": use ${[...runtimes.keys()].join(", ")}.`);
  }
  await Deno.mkdir(output, { recursive: true });
  await using folder = await makeTempFolder({ dir: output, prefix: ".release-" });
  const files = join(folder.path, "files");
  await Deno.mkdir(files);
  const platforms = [...runtimes].filter(([name]) => chosen.length === 0 || chosen.includes(name));
  await writeFiles(files, { directory: folder.path, platforms, print });
  const names = [...Deno.readDirSync(files)].map(({ name }) => name).sort();
  const sums: string[] = [];
  for (const name of names) sums.push(`${hash("sha256", await Deno.readFile(join(files, name)), "hex")}  ${name}\n`);
  await Deno.writeTextFile(join(files, "SHA256SUMS"), sums.join(""));
  for (const { name } of Deno.readDirSync(output)) {
    if (name.startsWith("ring-")) await Deno.remove(join(output, name));
  }
  for (const name of [...names, "SHA256SUMS"]) {
    await Deno.rename(join(files, name), join(output, name));
  }
}

/** Writes all files but the checksums into the folder `files`. `directory` is for temporary files. */
async function writeFiles(
  files: string,
  { directory, platforms, print }: {
    readonly directory: string;
    readonly platforms: Iterable<readonly [name: string, runtime: string]>;
    readonly print: (line: string) => void;
  },
): Promise<void> {
  const install = join(files, "install.sh");
  await Deno.copyFile(new URL("install.sh", import.meta.url), install);
  await Deno.chmod(install, 0o755);
  // The executables and the images contain the same programs as the npm package.
  const program = await readPackage(join(files, await makePackage(files)));
  const isOnlyForNpm = (path: string) => /^dist\/(?:ring|ring\.1|library\..*|node_runtime\.js)$/.test(path);
  const programFiles = new Map(
    [...program].filter(([path]) => path.startsWith("dist/") && !isOnlyForNpm(path))
      .map(([path, bytes]) => [basename(path), bytes]),
  );
  await Deno.writeFile(join(files, "ring.1"), fileIn(program, "dist/ring.1"));
  const runtime = join(directory, "deno");
  for (const [platform, runtimePackage] of platforms) {
    print(`Packing ring for ${platform}.`);
    const name = await packWithNpm([runtimePackage], { directory, output: directory });
    const unpacked = await readPackage(join(directory, name));
    if (platform === windowsPlatform) {
      const archive = join(files, `ring-${platform}.tar.gz`);
      await writeWindowsArchive(archive, { files: programFiles, runtime: fileIn(unpacked, "deno.exe") });
      await makeWindowsPackage(files, programFiles);
      continue;
    }
    const deno = fileIn(unpacked, "deno");
    await Deno.writeFile(runtime, deno);
    const output = join(files, `ring-${platform}`);
    await writeSelfExtracting({ files: programFiles, runtime, output });
    const architecture = imageArchitectures.get(platform);
    if (architecture !== undefined) {
      await writeDebianPackage(files, { architecture, files: programFiles, runtime: deno });
      await writeImage(`${output}.image.tar`, { architecture, program, runtime: deno, directory });
    }
  }
}

/** The files of an npm package, by their paths. */
async function readPackage(path: string): Promise<ReadonlyMap<string, Uint8Array<ArrayBuffer>>> {
  const archive = (await Deno.open(path)).readable.pipeThrough(new DecompressionStream("gzip"));
  const files = new Map<string, Uint8Array<ArrayBuffer>>();
  for (const { header, data } of await unpackTar(archive, { strip: 1 })) {
    if (data !== undefined) files.set(header.name, data);
  }
  return files;
}

/** @throws {BuildError} If the package has no such file. */
function fileIn(files: ReadonlyMap<string, Uint8Array<ArrayBuffer>>, name: string): Uint8Array<ArrayBuffer> {
  const file = files.get(name);
  if (file === undefined) throw new BuildError(`Cannot make the release: a package lacks ${name}.`);
  return file;
}

if (import.meta.main) {
  const output = fileURLToPath(new URL("../../dist/", import.meta.url));
  await runBuild(async () => {
    await makeRelease(output, { chosen: Deno.args, print: (line) => console.log(line) });
    console.log("Made dist/. To install ring, run dist/install.sh.");
  });
}

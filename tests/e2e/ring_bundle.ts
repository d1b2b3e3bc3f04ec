/**
 * Bundles the program for the tests that start it, like a build: one bundle with the files for browsers, and a
 * smaller one for clients.
 */
import { createHash } from "node:crypto";
import { fileURLToPath } from "node:url";
import { withBrowserFiles } from "../../lib/build/browser_files.ts";
import { makePictureFiles } from "../../lib/build/program_files.ts";
import { bundleProgram } from "../../lib/build/run_deno.ts";

const root = fileURLToPath(new URL("../../", import.meta.url));
const cache = `${root}.cache`;

/** The bundles, as `bundleProgram` makes them. */
type BundleName = "ring" | "client";

const known = new Map<BundleName, string>();

/** Returns the path of a bundle. All tests share it until a source changes. */
export function ringBundle(name: BundleName): string {
  const path = known.get(name) ?? findOrMakeBundle(name);
  known.set(name, path);
  return path;
}

function findOrMakeBundle(name: BundleName): string {
  const path = `${cache}/${name}-${fingerprint()}.js`;
  if (exists(path)) return path;
  const { success, stderr } = new Deno.Command(Deno.execPath(), {
    args: ["run", "--allow-all", "--quiet", fileURLToPath(import.meta.url), name, path],
    stdout: "null",
    stderr: "piped",
  }).outputSync();
  if (!success) throw new Error(`Cannot bundle ring: ${new TextDecoder().decode(stderr)}`);
  return path;
}

/** A hash of the names, sizes and times of all sources. */
function fingerprint(): string {
  const hash = createHash("sha256");
  const add = (path: string) => {
    const { isDirectory, size, mtime } = Deno.statSync(root + path);
    if (!isDirectory) return hash.update(`${path} ${size} ${mtime?.getTime()}\n`);
    const names = [...Deno.readDirSync(root + path)].map(({ name }) => name).sort();
    for (const name of names) add(`${path}/${name}`);
  };
  for (const path of ["main.ts", "deno.json", "lib"]) add(path);
  return hash.digest("hex").slice(0, 16);
}

function exists(path: string): boolean {
  try {
    return Deno.statSync(path).isFile;
  } catch (error) {
    if (error instanceof Deno.errors.NotFound) return false;
    throw error;
  }
}

/** Writes the bundle to a temporary name and renames it, because several tests may do this at the same time. */
async function writeBundle(name: string, path: string): Promise<void> {
  await Deno.mkdir(cache, { recursive: true });
  const output = `${path}.${Deno.pid}`;
  for (const [file, bytes] of name === "ring" ? await makePictureFiles() : []) {
    await Deno.writeFile(output, bytes);
    await Deno.rename(output, `${cache}/${file}`);
  }
  await withBrowserFiles((importMap) =>
    bundleProgram({ main: `${root}main.ts`, output, isClient: name === "client", importMap })
  );
  await Deno.rename(output, path);
}

if (import.meta.main) {
  const [name = "", path = ""] = Deno.args;
  await writeBundle(name, path);
}

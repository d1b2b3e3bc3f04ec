/** Builds the files of the program for the tests that start it. */
import { createHash } from "node:crypto";
import { fileURLToPath } from "node:url";
import { makeProgramFiles, writeProgramFiles } from "../../lib/build/program_files.ts";

const root = fileURLToPath(new URL("../../", import.meta.url));
const cache = `${root}.cache`;

let known: string | undefined;

/** Returns the folder with `start.js` and the scripts. All tests share it until a source changes. */
export function ringProgram(): string {
  return known ??= findOrMakeProgram();
}

function findOrMakeProgram(): string {
  const path = `${cache}/program-${fingerprint()}`;
  if (exists(path)) return path;
  const { success, stderr } = new Deno.Command(Deno.execPath(), {
    args: ["run", "--allow-all", "--quiet", fileURLToPath(import.meta.url), path],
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
    return Deno.statSync(path).isDirectory;
  } catch (error) {
    if (error instanceof Deno.errors.NotFound) return false;
    throw error;
  }
}

/** Several tests may call this at the same time. One builds the program, and the others wait for it. */
async function writeProgram(path: string): Promise<void> {
  await Deno.mkdir(cache, { recursive: true });
  using lock = await Deno.open(`${cache}/program.lock`, { create: true, write: true });
  await lock.lock(true);
  if (exists(path)) return;
  await writeProgramFiles(await makeProgramFiles({ hosts: [], isFixed: false }), `${path}.new`);
  await Deno.rename(`${path}.new`, path);
}

if (import.meta.main) await writeProgram(Deno.args[0] ?? "");

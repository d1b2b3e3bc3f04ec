/** Writes local files. A file is written under a temporary name and then renamed, so it is never incomplete. */
import { randomBytes } from "node:crypto";
import { dirname, join } from "node:path";
import { quotePath } from "../../protocol/records/name.ts";
import { ignoring } from "../../runtime/errors.ts";
import { writeAllSync } from "../../runtime/write_all.ts";
import { attempt, attemptAsync, ifThere, LocalError, localFailure } from "../local_error.ts";
import { DiskSpellings, pathOn, systemRules } from "./disk_paths.ts";

/** The modes of a private file, and of the folder that is created for it: only the owner has access. */
const privateFileMode = 0o600;
const privateFolderMode = 0o700;

/**
 * The path at which to save the file `name` if the user gave `path`: in that folder, if it is one, or ends in a slash.
 */
export async function outputOf(path: string, name: string): Promise<string> {
  // Writing the file reports an error.
  const isFolder = path.endsWith("/") || await Deno.stat(path).then(({ isDirectory }) => isDirectory, () => false);
  if (!isFolder) return path;
  return join(path, new DiskSpellings(path).of(pathOn(systemRules(), name.slice(name.lastIndexOf("/") + 1))));
}

/**
 * Like {@linkcode outputOf}, and creates a folder that ends in a slash.
 *
 * @throws {LocalError} if the folder cannot be created.
 */
export async function findOutput(path: string, name: string): Promise<string> {
  const output = await outputOf(path, name);
  if (path.endsWith("/")) await attemptAsync(`write ${quotePath(output)}`, () => Deno.mkdir(path, { recursive: true }));
  return output;
}

/**
 * The file that a write to `path` changes, and whether it is replaced: devices and pipes are not.
 *
 * @throws {LocalError} if it is a folder.
 */
export async function findTarget(path: string): Promise<{ path: string; replace: boolean }> {
  try {
    const info = await Deno.stat(path);
    if (info.isDirectory) throw new LocalError(`Cannot write ${quotePath(path)}: it is a folder`);
    if (!info.isFile) return { path, replace: false };
    // Replaces the file that a link leads to, not the link.
    return { path: await Deno.realPath(path), replace: true };
  } catch (error) {
    if (error instanceof Deno.errors.NotFound) return { path, replace: true };
    throw localFailure(error, `write ${quotePath(path)}`);
  }
}

/** Whether there is anything at a path. */
export function exists(path: string): boolean {
  return ifThere(() => Deno.lstatSync(path)) !== undefined;
}

/** Deletes a file, if it is there. */
export function removeIfExists(path: string): void {
  ignoring([Deno.errors.NotFound], () => Deno.removeSync(path));
}

/**
 * Writes a small file that only its owner can read, and creates its folder if needed. Returns when the file is on disk.
 *
 * @throws {LocalError} if it cannot be written.
 */
export function writePrivateFile(path: string, text: string): void {
  const temporary = `${path}.${randomBytes(8).toString("hex")}`;
  attempt(`write ${quotePath(path)}`, () => {
    Deno.mkdirSync(dirname(path), { recursive: true, mode: privateFolderMode });
    const file = Deno.openSync(temporary, { write: true, createNew: true, mode: privateFileMode });
    // Not `using`: the library contains this function, and Node 20 could not parse it.
    try {
      writeAllSync(file, new TextEncoder().encode(text));
      file.syncSync();
    } finally {
      file.close();
    }
    Deno.renameSync(temporary, path);
  });
}

/** Errors that mean that the file does not exist. If the folder is unusable, a later access reports that. */
const missingErrors = [Deno.errors.NotFound, Deno.errors.NotADirectory, Deno.errors.NotCapable];

/**
 * Reads a file that {@linkcode writePrivateFile} has written; `undefined` if there is none.
 *
 * @throws {LocalError} if it cannot be read.
 */
export function readPrivateFile(path: string): string | undefined {
  return attempt(`read ${quotePath(path)}`, () => ignoring(missingErrors, () => Deno.readTextFileSync(path)));
}

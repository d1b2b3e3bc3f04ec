/** Writes local files. A file is written under a temporary name and then renamed, so it is never incomplete. */
import { hash, randomBytes } from "node:crypto";
import { dirname, join } from "node:path";
import { RingError } from "../../client/ring_error.ts";
import { piecedBytesMin } from "../../protocol/pieces.ts";
import { quoteText } from "../../protocol/records/name.ts";
import { interruptedExitCode, isMissing, LocalError, localFailure } from "../local_error.ts";
import { pathOn, systemRules } from "./disk_paths.ts";
import { writeAll } from "./read_file.ts";

/** The modes of a private file, and of the folder that is created for it: only the owner has access. */
const privateFileMode = 0o600;
const privateFolderMode = 0o700;

/** The path at which to save the file `name` if the user gave `path`: in that folder, if it is one, or ends in a slash. */
export async function outputOf(path: string, name: string): Promise<string> {
  if (!path.endsWith("/") && !await isFolder(path)) return path;
  return join(path, pathOn(systemRules(), name.slice(name.lastIndexOf("/") + 1)));
}

/**
 * Like {@linkcode outputOf}, and creates a folder that ends in a slash.
 *
 * @throws {LocalError} if the folder cannot be created.
 */
export async function findOutput(path: string, name: string): Promise<string> {
  const output = await outputOf(path, name);
  if (path.endsWith("/")) {
    try {
      await Deno.mkdir(path, { recursive: true });
    } catch (error) {
      throw localFailure(error, `write ${quoteText(output)}`);
    }
  }
  return output;
}

async function isFolder(path: string): Promise<boolean> {
  try {
    return (await Deno.stat(path)).isDirectory;
  } catch {
    // Writing the file reports the error.
    return false;
  }
}

/**
 * Saves `body` at `path`. If that fails, an existing file stays as it was. Devices and pipes are written to directly.
 * An interrupted download leaves its part at `kept`, and a complete one removes that.
 *
 * @throws {LocalError} if the file cannot be written. Errors of `body` are passed on.
 */
export async function saveFile(
  path: string,
  body: AsyncIterable<Uint8Array>,
  { kept }: { readonly kept?: string | undefined } = {},
): Promise<void> {
  const target = await findTarget(path);
  if (target.replace) await replaceFile(target.path, body, { kept });
  else await writeFile({ path: target.path, options: { write: true } }, body);
}

/**
 * The file that a write to `path` changes, and whether it is replaced: devices and pipes are not.
 *
 * @throws {LocalError} if it is a folder.
 */
export async function findTarget(path: string): Promise<{ path: string; replace: boolean }> {
  try {
    const info = await Deno.stat(path);
    if (info.isDirectory) throw new LocalError(`Cannot write ${quoteText(path)}: it is a folder`);
    if (!info.isFile) return { path, replace: false };
    // Replaces the file that a link leads to, not the link.
    return { path: await Deno.realPath(path), replace: true };
  } catch (error) {
    if (error instanceof Deno.errors.NotFound) return { path, replace: true };
    throw localFailure(error, `write ${quoteText(path)}`);
  }
}

async function replaceFile(
  path: string,
  body: AsyncIterable<Uint8Array>,
  { kept }: { readonly kept: string | undefined },
): Promise<void> {
  const temporary = partPathBeside(path);
  using _ = removeAtInterrupt(() => temporary, () => kept);
  try {
    await writeFile({ path: temporary, options: { write: true, createNew: true } }, body);
    await Deno.rename(temporary, path);
    if (kept !== undefined) removeIfExists(kept);
  } catch (error) {
    removePart(temporary, error instanceof RingError ? kept : undefined);
    throw localFailure(error, `write ${quoteText(path)}`);
  }
}

/** A free temporary path in the same folder as `path`. */
export function partPathBeside(path: string): string {
  return join(dirname(path), `.ring-${randomBytes(8).toString("hex")}.part`);
}

/** The path in a folder at which an interrupted download of a file leaves its part. */
export function keptPathIn(folder: string, name: string): string {
  return join(folder, `.ring-${hash("sha256", name, "hex").slice(0, 16)}.part`);
}

/** Removes an incomplete file. Moves a large one to `kept` instead, for the next download, unless a larger one is there. */
export function removePart(path: string, kept: string | undefined): void {
  const sizeOf = (path: string) => exists(path) ? Deno.statSync(path).size : 0;
  try {
    if (kept !== undefined && sizeOf(path) >= Math.max(piecedBytesMin, sizeOf(kept))) {
      Deno.renameSync(path, kept);
    }
  } catch {
    // `kept` may be on another disk. Then the next download begins at the first byte.
  }
  removeIfExists(path);
}

/** Lets Ctrl-C call {@linkcode removePart} before it ends the program, until the result is disposed of. */
export function removeAtInterrupt(
  partPath: () => string | undefined,
  keptPath: () => string | undefined = () => undefined,
): Disposable {
  const interrupt = () => {
    const path = partPath();
    if (path !== undefined) removePart(path, keptPath());
    Deno.exit(interruptedExitCode);
  };
  const signals = ["SIGINT", "SIGTERM"] as const;
  for (const signal of signals) Deno.addSignalListener(signal, interrupt);
  return {
    [Symbol.dispose]() {
      for (const signal of signals) Deno.removeSignalListener(signal, interrupt);
    },
  };
}

async function writeFile(
  { path, options }: { path: string; options: Deno.OpenOptions },
  body: AsyncIterable<Uint8Array>,
): Promise<void> {
  using file = await Deno.open(path, options);
  for await (const chunk of body) await writeAll(file, chunk);
}

/** Whether there is anything at a path. */
export function exists(path: string): boolean {
  try {
    Deno.lstatSync(path);
    return true;
  } catch (error) {
    if (isMissing(error)) return false;
    throw error;
  }
}

/** Deletes a file, if it is there. */
export function removeIfExists(path: string): void {
  try {
    Deno.removeSync(path);
  } catch (error) {
    if (!(error instanceof Deno.errors.NotFound)) throw error;
  }
}

/**
 * Writes a small file that only its owner can read, and creates its folder if needed. Returns when the file is on disk.
 *
 * @throws {LocalError} if it cannot be written.
 */
export function writePrivateFile(path: string, text: string): void {
  const temporary = `${path}.${randomBytes(8).toString("hex")}`;
  try {
    Deno.mkdirSync(dirname(path), { recursive: true, mode: privateFolderMode });
    using file = Deno.openSync(temporary, { write: true, createNew: true, mode: privateFileMode });
    const bytes = new TextEncoder().encode(text);
    for (let written = 0; written < bytes.length;) {
      written += file.writeSync(bytes.subarray(written));
    }
    file.syncSync();
    Deno.renameSync(temporary, path);
  } catch (error) {
    throw localFailure(error, `write ${quoteText(path)}`);
  }
}

/** Errors that mean that the file does not exist. If the folder is unusable, a later access reports that. */
const missingErrors = [Deno.errors.NotFound, Deno.errors.NotADirectory, Deno.errors.NotCapable];

/**
 * Reads a file that {@linkcode writePrivateFile} has written; `undefined` if there is none.
 *
 * @throws {LocalError} if it cannot be read.
 */
export function readPrivateFile(path: string): string | undefined {
  try {
    return Deno.readTextFileSync(path);
  } catch (error) {
    if (missingErrors.some((missing) => error instanceof missing)) return undefined;
    throw localFailure(error, `read ${quoteText(path)}`);
  }
}

/**
 * Parts: the incomplete files of downloads. A download that is interrupted leaves its part at a path that follows from
 * the name of the file, the **kept** path. The next download takes the chunks of that part (`../receive_chunks.ts`).
 *
 * A process that is killed cannot move its part there. So the part has a second known path while it **grows**, and the
 * next download moves it. A lock on the part tells whether its download still runs.
 */
import { hash, randomBytes } from "node:crypto";
import { dirname, join } from "node:path";
import { RingError } from "../../client/ring_error.ts";
import { chunkedBytesMin } from "../../protocol/chunks.ts";
import { quotePath } from "../../protocol/records/name.ts";
import { onSignals } from "../../runtime/signals.ts";
import { ignoring } from "../../runtime/errors.ts";
import { writeAll } from "../../runtime/write_all.ts";
import { ifFound } from "../../storage/system/data_directory.ts";
import { assertSyncUnsupported } from "../../runtime/system/files.ts";
import { interruptedExitCode, localFailure, unlessRefused } from "../local_error.ts";
import { createPart, type ModeChange, modeIn } from "./owner_only.ts";
import { exists, findTarget, removeIfExists } from "./write_file.ts";

/** Whether a file in a folder is a part, by its name. */
export function isPartName(name: string): boolean {
  return /^\.ring-[0-9a-f]+\.part$/.test(name);
}

/** A free temporary path in a folder. */
export function partPathIn(folder: string): string {
  return join(folder, `.ring-${randomBytes(8).toString("hex")}.part`);
}

/** The path in a folder at which an interrupted download of a file leaves its part. */
export function keptPathIn(folder: string, name: string): string {
  return join(folder, `.ring-${hash("sha256", name, "hex").slice(0, 16)}.part`);
}

function growingPathOf(kept: string): string {
  return kept.replace(/\.part$/, "0.part");
}

/** Creates an empty file at a path, and opens it for writing. */
export type CreateFile = (path: string) => Deno.FsFile;

/** Writes a new file, which is at `path` afterwards, even if it is incomplete. With `syncs`, it is durable. */
export async function writePart(
  path: string,
  { body, kept, syncs = false, create }: {
    readonly body: AsyncIterable<Uint8Array>;
    readonly kept: string | undefined;
    readonly syncs?: boolean;
    readonly create: CreateFile;
  },
): Promise<void> {
  const growing = kept !== undefined && areInOneFolder(path, kept) ? growingPathOf(kept) : path;
  // Another download of the same file may be running.
  const written = exists(growing) ? path : growing;
  using file = create(written);
  if (written !== path) tryLock(file);
  try {
    for await (const chunk of body) await writeAll(file, chunk);
    if (syncs) await file.syncData().catch(assertSyncUnsupported);
  } finally {
    // On a disk without locks, another download may have taken the path.
    const isOwn = exists(written) && Deno.statSync(written).ino === file.statSync().ino;
    if (written !== path && isOwn) Deno.renameSync(written, path);
  }
}

function areInOneFolder(one: string, other: string): boolean {
  return Deno.realPathSync(dirname(one)) === Deno.realPathSync(dirname(other));
}

/** Returns `false` if another process has locked the file. */
function tryLock(file: Deno.FsFile): boolean {
  // Some network disks have no locks.
  return ignoring([Error], () => file.tryLockSync(true)) ?? true;
}

/** Moves the part of a download that was killed to `kept`, unless a larger one is there. */
export function recoverPart(kept: string): void {
  const growing = growingPathOf(kept);
  // Writing the file reports an error of the disk, if it matters.
  unlessRefused(() => {
    if (!exists(growing)) return;
    using file = Deno.openSync(growing, { write: true });
    if (tryLock(file)) removePart(growing, kept);
  });
}

/**
 * Removes an incomplete file. Moves a large one to `kept` instead, for the next download, unless a larger one is there.
 */
export function removePart(path: string, kept: string | undefined): void {
  const sizeOf = (path: string) => exists(path) ? Deno.statSync(path).size : 0;
  try {
    if (kept !== undefined && sizeOf(path) >= Math.max(chunkedBytesMin, sizeOf(kept))) {
      Deno.renameSync(path, kept);
    }
  } catch {
    // `kept` may be on another disk. Then the next download begins at the first byte.
  }
  removeIfExists(path);
}

/** The mode of the file at a path; `undefined` if there is none. */
function findMode(path: string): number | undefined {
  return ifFound(() => Deno.statSync(path).mode) ?? undefined;
}

/** The function that creates the part of a download to `path`. */
export function partCreatorFor(path: string, { isOwnerOnly }: Pick<ModeChange, "isOwnerOnly">): CreateFile {
  return (part) => createPart(part, { isOwnerOnly, replacedMode: findMode(path) });
}

/** Renames a complete part to `path`. It gets the permissions of the file that it replaces, unless the ring closes it. */
export function placePart(
  part: string,
  { path, isOwnerOnly }: Pick<ModeChange, "isOwnerOnly"> & { readonly path: string },
): void {
  const replacedMode = findMode(path);
  if (replacedMode !== undefined) {
    const mode = modeIn(dirname(path), { mode: replacedMode, isOwnerOnly });
    // Some disks refuse every change of a mode.
    if (mode !== ((findMode(part) ?? 0) & 0o777)) unlessRefused(() => Deno.chmodSync(part, mode));
  }
  Deno.renameSync(part, path);
}

/** Removes all parts in a folder. */
export function removePartsIn(folder: string): void {
  for (const { name } of Deno.readDirSync(folder)) {
    if (isPartName(name)) removeIfExists(join(folder, name));
  }
}

/** Lets Ctrl-C call {@linkcode removePart} before it ends the program, until the result is disposed of. */
export function removeAtInterrupt(
  partPath: () => string | undefined,
  keptPath: () => string | undefined = () => undefined,
): Disposable {
  return onSignals(["SIGINT", "SIGTERM"], () => {
    const [path, kept] = [partPath(), keptPath()];
    if (path !== undefined) removePart(kept && !exists(path) ? growingPathOf(kept) : path, kept);
    Deno.exit(interruptedExitCode);
  });
}

interface SaveOptions {
  readonly kept?: string | undefined;
  /** The date of the file, in milliseconds since 1970. */
  readonly modified?: number | undefined;
  /** Whether the file is closed to other users. */
  readonly isOwnerOnly?: boolean;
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
  options: SaveOptions = {},
): Promise<void> {
  const target = await findTarget(path);
  if (target.replace) return await replaceFile(target.path, body, options);
  using file = await Deno.open(target.path, { write: true });
  for await (const chunk of body) await writeAll(file, chunk);
}

async function replaceFile(
  path: string,
  body: AsyncIterable<Uint8Array>,
  { kept, modified, isOwnerOnly = false }: SaveOptions,
): Promise<void> {
  const temporary = partPathIn(dirname(path));
  using _ = removeAtInterrupt(() => temporary, () => kept);
  try {
    await writePart(temporary, { body, kept, create: partCreatorFor(path, { isOwnerOnly }) });
    // Some network disks refuse dates. The file is still worth saving.
    if (modified !== undefined) unlessRefused(() => Deno.utimeSync(temporary, new Date(), new Date(modified)));
    placePart(temporary, { path, isOwnerOnly });
    if (kept !== undefined) removeIfExists(kept);
  } catch (error) {
    removePart(temporary, error instanceof RingError ? kept : undefined);
    throw localFailure(error, `write ${quotePath(path)}`);
  }
}

/**
 * Notices that the disk of a folder is not mounted. The folder then looks new: a server would start an empty ring in
 * it, and a backup would fill the system's disk.
 *
 * The notes are in the user's configuration folder, as they have to be readable without that disk. Each mount point
 * has one file, with the folders that were used on its disk.
 */
import { hash } from "node:crypto";
import { basename, dirname, join, resolve } from "node:path";
import { quotePath } from "../../protocol/records/name.ts";
import { readableNames, userFolder } from "../../runtime/system/files.ts";
import { isMissing, LocalError } from "../local_error.ts";
import { readPrivateFile, writePrivateFile } from "./write_file.ts";

/** How many folders of one disk are remembered: the last ones. */
const foldersMax = 20;

/**
 * Checks that a folder is on the same mount point as before, and notes it for the next time. It is no error if the
 * notes cannot be read or written.
 *
 * @throws {LocalError} if the folder is empty or missing, and its disk is not mounted.
 */
export function assertDiskMounted(path: string, configuration = userFolder("config")): void {
  if (configuration === undefined) return;
  const noteOf = (mountPoint: string) =>
    `${configuration}/ring/disks/${hash("sha256", mountPoint, "hex").slice(0, 16)}`;
  const usedOn = (mountPoint: string) => unlessFailing(() => readPrivateFile(noteOf(mountPoint)))?.split("\n") ?? [];
  const { folder, mountPoint } = unlessFailing(() => locate(resolve(path))) ?? {};
  if (folder === undefined || mountPoint === undefined) return;
  const isEmpty = readableNames(folder).length === 0;
  for (let above = folder; isEmpty && above !== mountPoint; above = dirname(above)) {
    if (!usedOn(above).includes(folder)) continue;
    throw new LocalError(
      `Cannot use ${quotePath(path)}: it was on a disk at ${quotePath(above)}, which is not mounted ` +
        `now. Mount that disk; or if it is gone for good, delete ${noteOf(above)}`,
      { code: "notMounted" },
    );
  }
  const used = usedOn(mountPoint);
  if (mountPoint === dirname(mountPoint) || used.includes(folder)) return;
  const text = [folder, ...used].slice(0, foldersMax).join("\n");
  unlessFailing(() => writePrivateFile(noteOf(mountPoint), text));
}

/** The path of a folder without links, and the mount point above it. The folder need not exist. */
function locate(path: string): { readonly folder: string; readonly mountPoint: string } {
  let folder: string;
  try {
    folder = Deno.realPathSync(path);
  } catch (error) {
    if (!isMissing(error) || path === dirname(path)) throw error;
    const above = locate(dirname(path));
    return { ...above, folder: join(above.folder, basename(path)) };
  }
  const { dev } = Deno.statSync(folder);
  let mountPoint = folder;
  while (mountPoint !== dirname(mountPoint) && Deno.statSync(dirname(mountPoint)).dev === dev) {
    mountPoint = dirname(mountPoint);
  }
  return { folder, mountPoint };
}

/** Ignores errors of the file system: the caller gets its own when it uses the folder. */
function unlessFailing<Result>(act: () => Result): Result | undefined {
  try {
    return act();
  } catch (error) {
    const isExpected = error instanceof LocalError || error instanceof Deno.errors.NotCapable ||
      (error instanceof Error && "code" in error);
    if (isExpected) return undefined;
    throw error;
  }
}

/** Calls of the file system that differ between the systems. */
import { readVariable } from "../permissions.ts";
import { parseSystemError } from "../system_faults.ts";
import { type System, system } from "./system.ts";

/** The absolute path without links, with slashes. */
export function realPath(path: string): string {
  return system.portablePath(Deno.realPathSync(path));
}

/** The user's folder for settings or for caches, by the environment of this process. */
export function userFolder(kind: "config" | "cache"): string | undefined {
  return system.userFolder(kind, readVariable);
}

/** Whether an error of the system is of this kind. */
export function isSystemError(error: unknown, kind: keyof System["errors"]): boolean {
  return system.errors[kind].includes(parseSystemError(error)?.number ?? 0);
}

/** Throws the error of a sync, unless the disk cannot sync at all. Many network shares cannot. */
export function assertSyncUnsupported(error: unknown): void {
  if (!isSystemError(error, "noSync")) throw error;
}

/** Makes a file, or the entries of a folder, durable, if the disk can do that. With `mayBlock`, opens it at once. */
export async function syncPath(
  path: string,
  { mayBlock = false }: { readonly mayBlock?: boolean } = {},
): Promise<void> {
  try {
    const options = { read: true, write: system.syncNeedsWrite };
    // For thousands of files, opening them in another thread doubles the CPU time.
    using file = mayBlock ? Deno.openSync(path, options) : await Deno.open(path, options);
    await file.sync();
  } catch (error) {
    assertSyncUnsupported(error);
  }
}

/** The names in a folder; none if it is missing, closed, or no folder. */
export function readableNames(folder: string): readonly string[] {
  try {
    return Array.from(Deno.readDirSync(folder), ({ name }) => name);
  } catch (error) {
    if (error instanceof Error && "code" in error) return [];
    throw error;
  }
}

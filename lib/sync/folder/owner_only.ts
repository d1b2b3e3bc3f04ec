/**
 * Files that only their owner may read, such as a key with the mode 600, and the modes of all files from the ring.
 *
 * 1. A file is **closed** if its mode keeps other users out, or that of a folder above it. The mirrored or uploaded
 *    folder itself does not count: many home folders have the mode 700.
 * 2. The write of a closed file has the fact `ownerOnly`, the **mark**. The server passes the mark on to later contents
 *    and to copies (`lib/files/access/owner_marks.ts`).
 * 3. A marked file is closed when it arrives on a disk, unless it is published, or its folder has the setgid bit: those
 *    are meant to be shared.
 * 4. Only a `chmod` that a mirror sees ends the mark, with the fact `opened` (`../../features/mirror/plan.ts`). It has to let all
 *    users read: a group, or a user in an ACL, would not be the same on another computer.
 *
 * In all other respects, a replaced file keeps its mode, and a new one gets that of any new file in its folder.
 */
import { dirname } from "node:path";
import type { Remote } from "../../client/remote.ts";
import { factOf } from "../../protocol/records/facts.ts";
import type { FileRecord } from "../../ring/file_record.ts";
import { system } from "../../runtime/system/system.ts";
import { findPublic } from "../public_paths.ts";

/** The bit of a folder that passes its group on to new files. */
export const setgidBit = 0o2000;

/** The bits of {@linkcode readersOf}. */
export const readerBits = { nobody: 0, others: 0o004, all: 0o044 } as const;

/** The readers of a file, or of the files in a folder, besides the owner: the bits that let the group and others read. */
export function readersOf({ mode, isDirectory }: Pick<Deno.FileInfo, "mode" | "isDirectory">): number {
  if (!system.hasModes || mode === null) return readerBits.all;
  return (isDirectory ? mode << 2 : mode) & readerBits.all;
}

/** Whether a file is closed. `above` are the readers whom the folders above it let in. */
export function isOwnerOnly(info: Deno.FileInfo, above: number = readerBits.all): boolean {
  return (readersOf(info) & above) === readerBits.nobody;
}

/** The names of the records that have the mark, and are not published. Asks the ring only if one has the mark. */
export async function findOwnerOnly(
  remote: Pick<Remote, "ask">,
  records: readonly Pick<FileRecord, "name" | "more">[],
): Promise<ReadonlySet<string>> {
  const marked = records.filter((record) => factOf(record, "ownerOnly") && factOf(record, "acl") !== "public-read");
  const names = marked.flatMap((record) => factOf(record, "acl") === "private" ? [] : record.name);
  const published = names.length === 0 ? [] : await remote.ask((client) => findPublic(client, names));
  return new Set(marked.map(({ name }) => name)).difference(new Set(published));
}

/** The ways in which the ring changes the mode of a file. */
export interface ModeChange {
  /** Whether the file is in the result of {@linkcode findOwnerOnly}. */
  readonly isOwnerOnly?: boolean | undefined;
  /** Present if the file was opened on another computer: the mode of a new file in its folder. */
  readonly opensTo?: number | undefined;
  /** By default, the executable bits stay. */
  readonly isExecutable?: boolean | undefined;
}

/** Decides the permissions of a file from the ring. `mode` is that of the file which it replaces, or of a new one. */
export function modeIn(
  folder: string,
  { mode, isOwnerOnly, opensTo, isExecutable }: ModeChange & { readonly mode: number },
): number {
  const wasExecutable = (mode & 0o100) !== 0;
  const closes = isOwnerOnly && ((Deno.statSync(folder).mode ?? 0) & setgidBit) === 0;
  const readable = closes ? mode & 0o700 : (mode & 0o777) | ((opensTo ?? 0) & 0o066);
  if ((isExecutable ?? wasExecutable) === wasExecutable && opensTo === undefined) return readable;
  // Everybody who may read an executable file may run it, as with git.
  return isExecutable ?? wasExecutable ? readable | (readable & 0o444) >> 2 : readable & 0o666;
}

/**
 * Creates an empty file for a download. Nobody may read it who may not read the complete file, which replaces one with
 * the mode `replacedMode`. The system applies the umask, or the default ACL of the folder.
 */
export function createPart(
  path: string,
  { isOwnerOnly, replacedMode }: Pick<ModeChange, "isOwnerOnly"> & { readonly replacedMode?: number | undefined },
): Deno.FsFile {
  const mode = modeIn(dirname(path), { mode: ((replacedMode ?? 0o666) & 0o666) | 0o600, isOwnerOnly });
  return Deno.openSync(path, { write: true, createNew: true, mode });
}

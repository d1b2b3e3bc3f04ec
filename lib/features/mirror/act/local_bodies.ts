/**
 * The large files of servers on this machine. A mirror copies them from the disk, which is much faster than over a
 * connection. btrfs and XFS copy a file by sharing its blocks (a reflink), so there it needs its space only once.
 * Unlike with a hard link, a program that writes into one file does not change the other.
 *
 * - A file from the ring is a copy of the server's body (`lib/storage/bodies/large_bodies.ts`).
 * - After a file was put on such a disk, the server's body is replaced by a copy of the file. The other way round would
 *   be simpler, but a program that has the file open would go on writing into a deleted one.
 *
 * Each copy is checked by its hash before it is used.
 */
import pLimit from "p-limit";
import process from "node:process";
import { dirname } from "node:path";
import type { FileRecord } from "../../../ring/file_record.ts";
import { ignoring } from "../../../runtime/errors.ts";
import { syncPath } from "../../../runtime/system/files.ts";
import { system } from "../../../runtime/system/system.ts";
import { syncDirectory } from "../../../storage/system/data_directory.ts";
import { randomId } from "../../../storage/store.ts";
import type { CreateFile } from "../../../sync/folder/part_files.ts";
import { hashFile } from "../../../sync/folder/read_file.ts";
import { exists } from "../../../sync/folder/write_file.ts";
import { ifThere, isMissing, LocalError, localFailure } from "../../../sync/local_error.ts";

/** Smaller files are transferred as usual, in bytes. */
const copiedBytesMin = 1024 * 1024;

/** The numbers by which Linux names btrfs and XFS: see statfs(2). */
const sharingTypes: readonly number[] = [0x9123683e, 0x58465342];

type Body = Pick<FileRecord, "sha256" | "size">;

/** The bodies that the servers on this machine have, for one mirrored folder. */
export class LocalBodies {
  /** The folders `bodies` of these servers; first those that can share blocks with the folder. */
  readonly #folders: readonly string[];
  readonly #sharing: readonly string[];
  readonly #queue = pLimit(1);

  /** `servers` are the data folders of the servers on this machine. */
  constructor(root: string, { servers }: { readonly servers: readonly string[] }) {
    const folders = servers.map((folder) => `${folder}/bodies`).filter(isReadable);
    const disk = sharingDiskOf(root);
    this.#sharing = folders.filter((folder) => disk !== undefined && sharingDiskOf(folder) === disk);
    this.#folders = [...new Set([...this.#sharing, ...folders])];
  }

  /** Whether a server can share blocks with the folder. */
  get sharesBlocks(): boolean {
    return this.#sharing.length > 0;
  }

  /** Whether a copy of this body needs no space. */
  canShare(body: Body): boolean {
    return findBodies(this.#sharing, body).length > 0;
  }

  /** Copies a body to a new file at `path`. Returns whether that was possible. */
  async copyBody(
    body: Body,
    { path, create }: { readonly path: string; readonly create: CreateFile },
  ): Promise<boolean> {
    const [source] = findBodies(this.#folders, body);
    if (source === undefined) return false;
    create(path).close();
    const { mode } = Deno.statSync(path);
    try {
      return await copyChecked(source, { path, sha256: body.sha256, mode });
    } catch (error) {
      // Some disks refuse the permissions of a copy. A download works there, and reports any other failure.
      if (localFailure(error, "copy a body") instanceof LocalError) return false;
      throw error;
    }
  }

  /** Lets the servers' bodies share the blocks of the file at `source`, unless that has changed. */
  async shareFile(source: string, body: Body): Promise<void> {
    for (const target of findBodies(this.#sharing, body)) {
      await this.#queue(async () => {
        if (!exists(target)) return;
        const { mode, uid, gid } = Deno.statSync(target);
        // The same steps as the server takes for a new body. It removes what a crash leaves in `tmp`.
        const path = `${dirname(dirname(target))}/tmp/${randomId()}`;
        try {
          if (!await copyChecked(source, { path, sha256: body.sha256, mode })) return;
          if (Deno.statSync(path).uid !== uid) Deno.chownSync(path, uid, gid);
          // The file may have been purged meanwhile.
          if (exists(target)) Deno.renameSync(path, target);
          syncDirectory(dirname(target));
        } finally {
          if (exists(path)) Deno.removeSync(path);
        }
      });
    }
  }
}

/** The paths at which these folders have a body. */
function findBodies(folders: readonly string[], { sha256, size }: Body): readonly string[] {
  if (size < copiedBytesMin) return [];
  return folders.map((folder) => `${folder}/${sha256.slice(0, 2)}/${sha256}`).filter(isReadable);
}

/** Copies a file durably. Returns whether the copy has this hash; otherwise there is no copy. */
export async function copyChecked(
  source: string,
  { path, sha256, mode }: { path: string; sha256: string; mode: number | null },
): Promise<boolean> {
  let isWhole = false;
  try {
    await Deno.copyFile(source, path);
    // A copy has the permissions of its source.
    if (mode !== null && Deno.statSync(path).mode !== mode) Deno.chmodSync(path, mode & 0o777);
    const [found] = await Promise.all([hashFile(path), syncPath(path)]);
    isWhole = found === sha256;
  } catch (error) {
    if (!isMissing(error)) throw error;
  } finally {
    if (!isWhole && exists(path)) Deno.removeSync(path);
  }
  return isWhole;
}

/** A text that is the same for all folders of a disk that shares blocks; `undefined` for other disks. */
function sharingDiskOf(folder: string): string | undefined {
  if (system.name !== "Linux") return undefined;
  // The subvolumes of btrfs have different device numbers, and share blocks all the same.
  // An import of `node:fs` would make every client start 20 ms later.
  const { type, blocks } = process.getBuiltinModule("node:fs").statfsSync(folder);
  return sharingTypes.includes(type >>> 0) ? `${type} ${blocks}` : undefined;
}

/** Whether there is something at a path that this user may read. */
function isReadable(path: string): boolean {
  using file = ignoring([Deno.errors.PermissionDenied], () => ifThere(() => Deno.openSync(path)));
  return file !== undefined;
}

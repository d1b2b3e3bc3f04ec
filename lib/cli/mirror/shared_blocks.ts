/**
 * Shared blocks: if a server keeps its data on the disk of the folder, a large file needs its room only once. btrfs and XFS
 * copy a file by sharing its blocks (a reflink). Unlike with a hard link, a program that writes into one file does not
 * change the other.
 *
 * - A file from the ring is a copy of the server's body (`lib/storage/large_bodies.ts`).
 * - After a file was put, the server's body is replaced by a copy of the file. The other way round would be simpler, but a
 *   program that has the file open would go on writing into a deleted one.
 *
 * Each copy is checked by its hash before it is used.
 */
import { statfsSync } from "node:fs";
import { dirname } from "node:path";
import type { FileRecord } from "../../ring/file_record.ts";
import { syncDirectory } from "../../storage/data_directory.ts";
import { randomId } from "../../storage/store.ts";
import { hashFile } from "../files/read_file.ts";
import { folderOf, portsWithData, serviceFolderOf } from "../server/server_folder.ts";
import { LocalError } from "../errors.ts";
import { exists, isMissing } from "./local_tree.ts";
import { TaskQueue } from "./task_queue.ts";

/** Smaller files share no blocks, in bytes. */
const sharedBytesMin = 1024 * 1024;

/** The numbers by which Linux names btrfs and XFS: see statfs(2). */
const sharingTypes: readonly number[] = [0x9123683e, 0x58465342];

type Body = Pick<FileRecord, "sha256" | "size">;

/** The bodies of the servers that can share blocks with one folder. */
export class SharedBlocks {
  /** The folders `bodies` of these servers. */
  readonly #folders: readonly string[];
  readonly #queue = new TaskQueue(1);

  /** `data` is the folder of a server; without it, the default folders of servers are used. */
  constructor(root: string, { data }: { data: string | undefined }) {
    const disk = sharingDiskOf(root);
    this.#folders = (disk === undefined ? [] : data === undefined ? findServers() : [data])
      .map((folder) => `${folder}/bodies`)
      .filter((folder) => sharingDiskOf(folder) === disk);
  }

  /** Whether there is such a server. */
  get isUsed(): boolean {
    return this.#folders.length > 0;
  }

  /** Writes a body to `path`, with shared blocks. Returns whether a server has it. */
  async copyBody(body: Body, path: string): Promise<boolean> {
    const [source] = this.#pathsOf(body);
    if (source === undefined) return false;
    Deno.createSync(path).close();
    const { mode } = Deno.statSync(path);
    return await copyChecked(source, { path, sha256: body.sha256, mode });
  }

  /** Lets the servers' bodies share the blocks of the file at `source`, unless that has changed. */
  async shareFile(source: string, body: Body): Promise<void> {
    for (const target of this.#pathsOf(body)) {
      await this.#queue.run(async () => {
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

  #pathsOf({ sha256, size }: Body): readonly string[] {
    if (size < sharedBytesMin) return [];
    return this.#folders.map((folder) => `${folder}/${sha256.slice(0, 2)}/${sha256}`).filter(
      exists,
    );
  }
}

/** Copies a file durably. Returns whether the copy has this hash; otherwise there is no copy. */
async function copyChecked(
  source: string,
  { path, sha256, mode }: { path: string; sha256: string; mode: number | null },
): Promise<boolean> {
  let isWhole = false;
  try {
    await Deno.copyFile(source, path);
    // A copy has the permissions of its source.
    Deno.chmodSync(path, (mode ?? 0o600) & 0o777);
    using file = await Deno.open(path);
    await file.sync();
    isWhole = await hashFile(path) === sha256;
  } catch (error) {
    if (!isMissing(error)) throw error;
  } finally {
    if (!isWhole && exists(path)) Deno.removeSync(path);
  }
  return isWhole;
}

/** The default folders of servers: in the current folder, and those of the service. */
function findServers(): readonly string[] {
  return [".", serviceFolderOf()].flatMap((root) => {
    try {
      return portsWithData(root).map((port) => `${root}/${folderOf(port)}`);
    } catch (error) {
      // The server belongs to another user.
      if (error instanceof LocalError) return [];
      throw error;
    }
  });
}

/** A text that is the same for all folders of a disk that shares blocks; `undefined` for other disks and closed folders. */
function sharingDiskOf(folder: string): string | undefined {
  try {
    // The subvolumes of btrfs have different device numbers, and share blocks all the same.
    const { type, blocks } = statfsSync(folder);
    Deno.readDirSync(folder)[Symbol.iterator]().next();
    return sharingTypes.includes(type >>> 0) ? `${type} ${blocks}` : undefined;
  } catch (error) {
    if (error instanceof Error) return undefined;
    throw error;
  }
}

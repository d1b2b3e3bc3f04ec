/** The disk of a server: a directory or, if the machine allows mounts, a small file system, which can be filled. */
import { join } from "node:path";
import { runCommand } from "./command.ts";

/** The size of a separate file system in bytes: several times the maximum data of the workload. */
const sizeBytes = 192 * 1024 * 1024;

/**
 * The chunk sizes with which the disk is filled, in bytes. When a chunk no longer fits, the next smaller size
 * follows.
 */
const chunkSizes: readonly number[] = [1024 * 1024, 64 * 1024, 4096];

/** Where the files of a disk are: in a directory of the machine, or in a file system in memory or in an image file. */
export type Medium = "directory" | "memory" | "image";

/** Where one server keeps its data. */
export class DataDisk implements AsyncDisposable {
  /** The directory for `--data`. */
  readonly data: string;
  readonly #ballast: string;

  private constructor(
    private readonly directory: string,
    /** Whether the disk is a separate file system, so that {@linkcode fill} does not fill the disk of the machine. */
    readonly canFill: boolean,
  ) {
    this.data = join(directory, "data");
    this.#ballast = join(directory, "ballast");
  }

  /** Creates `directory`, and mounts a separate file system there, unless the medium is a directory. */
  static async open(directory: string, medium: Medium): Promise<DataDisk> {
    await Deno.mkdir(directory, { recursive: true });
    if (medium === "directory") return new DataDisk(directory, false);
    try {
      if (medium === "memory") {
        await runCommand(["mount", "-t", "tmpfs", "-o", `size=${sizeBytes}`, "tmpfs", directory]);
      } else {
        await mountImage(directory);
      }
      return new DataDisk(directory, true);
    } catch {
      // Even root may lack the right to mount, for example in a container. Then there are no faults with full disks.
      return new DataDisk(directory, false);
    }
  }

  /** Deletes all data. The server must not run. */
  async wipe(): Promise<void> {
    await Deno.remove(this.data, { recursive: true }).catch(ignoreNotFound);
  }

  /** Fills the disk completely. */
  async fill(): Promise<void> {
    const file = await Deno.open(this.#ballast, { write: true, create: true, append: true });
    try {
      for (const size of chunkSizes) await writeUntilFull(file, new Uint8Array(size));
    } finally {
      file.close();
    }
  }

  /** Frees the space that {@linkcode fill} has used. */
  async free(): Promise<void> {
    await Deno.remove(this.#ballast).catch(ignoreNotFound);
  }

  /** Copies the data to `directory`, to find the cause of a failure. */
  async copyTo(directory: string): Promise<void> {
    await runCommand(["cp", "-a", this.data, directory]);
  }

  /** Unmounts the file system. Without a separate one, the data is removed with the parent directory. */
  async [Symbol.asyncDispose](): Promise<void> {
    if (this.canFill) await runCommand(["umount", "--lazy", this.directory]);
  }
}

async function mountImage(directory: string): Promise<void> {
  const image = `${directory}.image`;
  await Deno.writeFile(image, new Uint8Array());
  await Deno.truncate(image, sizeBytes);
  await runCommand(["mkfs.ext4", "-q", "-m", "0", image]);
  await runCommand(["mount", "-o", "loop", image, directory]);
}

async function writeUntilFull(file: Deno.FsFile, chunk: Uint8Array): Promise<void> {
  try {
    while (true) await file.write(chunk);
  } catch (error) {
    if (!isFull(error)) throw error;
  }
}

function isFull(error: unknown): boolean {
  return error instanceof Error && /no space left|os error 28/i.test(error.message);
}

function ignoreNotFound(error: unknown): void {
  if (!(error instanceof Deno.errors.NotFound)) throw error;
}

/** Lets the disk of a store seem to be almost full, in this process. Only large bodies take its room. */
import { namesIn } from "../../lib/storage/system/data_directory.ts";
import { DiskSpace } from "../../lib/storage/space/disk_space.ts";
import { replaceMethod } from "../server/double.ts";

/** Options of {@linkcode SmallDisk}. */
export interface SmallDiskOptions {
  readonly freeBytes: number;
  /** Whether the file system reports that. A quota of the user shows only when a write fails. */
  readonly isReported: boolean;
  /** The size of the disk, if other programs have filled a part of it. */
  readonly bytesInAll?: number;
}

/** Limits the store in a directory, until it is disposed of. */
export class SmallDisk implements Disposable {
  readonly #directory: string;
  readonly #replaced = new DisposableStack();
  #bytesMax = 0;

  constructor(directory: string, { freeBytes, isReported, bytesInAll }: SmallDiskOptions) {
    this.#directory = directory;
    this.freeBytes = freeBytes;
    const free = () => this.freeBytes;
    this.#replaced.use(replaceMethod(Deno, "openSync", (open) => (path, options) => {
      const file = open(path, options);
      if (!String(path).startsWith(`${directory}/bodies/tmp/`)) return file;
      // Writes at once, so that no other write can take the same room.
      file.write = (bytes) =>
        free() > 0 ? Promise.resolve(file.writeSync(bytes.subarray(0, free()))) : Promise.reject(full());
      return file;
    }));
    if (!isReported) return;
    for (const [name, read] of [["bytesLeft", free], ["bytesInAll", () => bytesInAll ?? this.#bytesMax]] as const) {
      const original = Object.getOwnPropertyDescriptor(DiskSpace.prototype, name) ?? {};
      Object.defineProperty(DiskSpace.prototype, name, {
        get(this: DiskSpace) {
          return this.directory === directory ? read() : original.get?.call(this);
        },
      });
      this.#replaced.defer(() => Object.defineProperty(DiskSpace.prototype, name, original));
    }
  }

  get freeBytes(): number {
    return Math.max(0, this.#bytesMax - this.#usedBytes);
  }

  /** As if another program had filled the disk, or freed a part of it. */
  set freeBytes(bytes: number) {
    this.#bytesMax = this.#usedBytes + bytes;
  }

  [Symbol.dispose](): void {
    this.#replaced.dispose();
  }

  get #usedBytes(): number {
    const bodies = `${this.#directory}/bodies`;
    const folders = [...namesIn(bodies).map((name) => `${bodies}/${name}`), `${this.#directory}/pictures`];
    return folders.flatMap((folder) => namesIn(folder).map((name) => `${folder}/${name}`)).reduce(
      (sum, path) => sum + Deno.statSync(path).size,
      0,
    );
  }
}

function full(): Error {
  return Object.assign(new Error("No space left on device"), { code: "ENOSPC" });
}

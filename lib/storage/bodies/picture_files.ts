/**
 * The small pictures of photos (`lib/files/photos/pictures.ts`): files in `pictures/`, named by the SHA-256 of their
 * photo.
 *
 * They are a cache of this server. No record refers to them, and they are removed with the body of their photo. They
 * are not synced: each ends with a CRC, and one that a crash has damaged is made again.
 */
import { Buffer } from "node:buffer";
import { crc32 } from "node:zlib";
import { ifFound, makeDirectory, namesIn } from "../system/data_directory.ts";
import { ifRoom } from "../system/disk_error.ts";
import { type PictureSize, pictureSizes, type PictureStore } from "../store.ts";

/** Pictures are stored only while the disk has this much room for files, in bytes. */
const roomBytesMin = 64 * 1024 * 1024;

/** The store that the pictures belong to. */
export interface PictureFilesOptions {
  /** Whether it has a large body. */
  readonly hasBody: (sha256: string) => boolean;
  readonly bytesLeft: () => number | undefined;
}

/** The files under `pictures/`. The directory exists only if there were any. */
export class PictureFiles implements PictureStore {
  readonly #directory: string;
  readonly #store: PictureFilesOptions;
  #mayHaveAny = false;
  /** The bytes of all pictures, as a cache. */
  #bytes: number | undefined;

  /** Removes the pictures whose photos are gone: after a crash, or because an older release has removed them. */
  constructor(directory: string, store: PictureFilesOptions) {
    this.#directory = directory;
    this.#store = store;
    this.#sweep(store.hasBody);
  }

  /** How many bytes all pictures take. */
  get bytes(): number {
    return this.#bytes ??= namesIn(this.#directory).reduce(
      (sum, name) => sum + sizeAt(`${this.#directory}/${name}`),
      0,
    );
  }

  get(sha256: string, size: PictureSize): Uint8Array | undefined {
    const bytes = ifFound(() => Deno.readFileSync(this.#pathOf(sha256, size)));
    if (bytes === undefined) return undefined;
    const picture = bytes.subarray(0, -4);
    return checkOf(picture).equals(bytes.subarray(-4)) ? picture : undefined;
  }

  put(sha256: string, { size, picture }: { size: PictureSize; picture: Uint8Array }): boolean {
    const { hasBody, bytesLeft } = this.#store;
    if (!hasBody(sha256) || (bytesLeft() ?? Infinity) < roomBytesMin) return false;
    this.#mayHaveAny = true;
    return ifRoom("store a small picture", () => {
      makeDirectory(this.#directory);
      const bytes = Buffer.concat([picture, checkOf(picture)]);
      this.#changing(this.#pathOf(sha256, size), (path) => Deno.writeFileSync(path, bytes));
      return true;
    }) ?? false;
  }

  /** Removes the pictures of a photo. */
  remove(sha256: string): void {
    for (const size of this.#mayHaveAny ? pictureSizes : []) {
      this.#changing(this.#pathOf(sha256, size), (path) => ifFound(() => Deno.removeSync(path)));
    }
  }

  /** Removes all pictures, to make room for files. */
  clear(): void {
    if (this.#mayHaveAny) this.#sweep(() => false);
  }

  /** Changes the file of a picture, and keeps the count of bytes right. */
  #changing(path: string, change: (path: string) => void): void {
    const bytes = this.#bytes === undefined ? undefined : this.#bytes - sizeAt(path);
    this.#bytes = undefined;
    change(path);
    if (bytes !== undefined) this.#bytes = bytes + sizeAt(path);
  }

  #sweep(isNeeded: (sha256: string) => boolean): void {
    this.#mayHaveAny = false;
    this.#bytes = undefined;
    for (const name of namesIn(this.#directory)) {
      const [sha256 = ""] = name.split(".");
      if (isNeeded(sha256)) this.#mayHaveAny = true;
      else Deno.removeSync(`${this.#directory}/${name}`, { recursive: true });
    }
  }

  #pathOf(sha256: string, size: PictureSize): string {
    return `${this.#directory}/${sha256}.${size}`;
  }
}

function sizeAt(path: string): number {
  return ifFound(() => Deno.statSync(path))?.size ?? 0;
}

function checkOf(picture: Uint8Array): Buffer {
  const check = Buffer.alloc(4);
  check.writeUInt32BE(crc32(picture));
  return check;
}

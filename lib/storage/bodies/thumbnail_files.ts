/**
 * The thumbnails of photos (`lib/features/photos/thumbnails/thumbnails.ts`): files in `pictures/`, named by the SHA-256 of their
 * photo.
 *
 * They are a cache of this server. No record refers to them, and they are removed with the body of their photo. They
 * are not synced: each ends with a CRC, and one that a crash has damaged is made again.
 */
import { Buffer } from "node:buffer";
import { crc32 } from "node:zlib";
import { ifFound, makeDirectory, namesIn } from "../system/data_directory.ts";
import { ifSpace } from "../system/disk_error.ts";
import { type ThumbnailSize, thumbnailSizes, type ThumbnailStore } from "../store.ts";

/** Thumbnails are stored only while the disk has this much space for files, in bytes. */
const spaceBytesMin = 64 * 1024 * 1024;

/** The store that the thumbnails belong to. */
export interface ThumbnailFilesOptions {
  /** Whether it has a large body. */
  readonly hasBody: (sha256: string) => boolean;
  readonly bytesLeft: () => number | undefined;
}

/** The files under `pictures/`. The directory exists only if there were any. */
export class ThumbnailFiles implements ThumbnailStore {
  readonly #directory: string;
  readonly #store: ThumbnailFilesOptions;
  #mayHaveAny = false;
  /** The bytes of all thumbnails, as a cache. */
  #bytes: number | undefined;

  /** Removes the thumbnails whose photos are gone, as after a crash. */
  constructor(directory: string, store: ThumbnailFilesOptions) {
    this.#directory = directory;
    this.#store = store;
    this.#sweep(store.hasBody);
  }

  /** How many bytes all thumbnails take. */
  get bytes(): number {
    return this.#bytes ??= namesIn(this.#directory).reduce(
      (sum, name) => sum + sizeAt(`${this.#directory}/${name}`),
      0,
    );
  }

  get(sha256: string, size: ThumbnailSize): Uint8Array | undefined {
    const bytes = ifFound(() => Deno.readFileSync(this.#pathOf(sha256, size)));
    if (bytes === undefined) return undefined;
    const thumbnail = bytes.subarray(0, -4);
    return checkOf(thumbnail).equals(bytes.subarray(-4)) ? thumbnail : undefined;
  }

  put(sha256: string, { size, thumbnail }: { size: ThumbnailSize; thumbnail: Uint8Array }): boolean {
    const { hasBody, bytesLeft } = this.#store;
    if (!hasBody(sha256) || (bytesLeft() ?? Infinity) < spaceBytesMin) return false;
    this.#mayHaveAny = true;
    return ifSpace("store a thumbnail", () => {
      makeDirectory(this.#directory);
      const bytes = Buffer.concat([thumbnail, checkOf(thumbnail)]);
      this.#changing(this.#pathOf(sha256, size), (path) => Deno.writeFileSync(path, bytes));
      return true;
    }) ?? false;
  }

  /** Removes the thumbnails of a photo. */
  remove(sha256: string): void {
    for (const size of this.#mayHaveAny ? thumbnailSizes : []) {
      this.#changing(this.#pathOf(sha256, size), (path) => ifFound(() => Deno.removeSync(path)));
    }
  }

  /** Removes all thumbnails, to make space for files. */
  clear(): void {
    if (this.#mayHaveAny) this.#sweep(() => false);
  }

  /** Changes the file of a thumbnail, and keeps the count of bytes right. */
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

  #pathOf(sha256: string, size: ThumbnailSize): string {
    return `${this.#directory}/${sha256}.${size}`;
  }
}

function sizeAt(path: string): number {
  return ifFound(() => Deno.statSync(path))?.size ?? 0;
}

function checkOf(thumbnail: Uint8Array): Buffer {
  const check = Buffer.alloc(4);
  check.writeUInt32BE(crc32(thumbnail));
  return check;
}

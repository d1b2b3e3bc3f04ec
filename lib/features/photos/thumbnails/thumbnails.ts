/**
 * Thumbnails of photos, in two sizes: for a tile, and for a screen.
 *
 * A server makes a thumbnail when somebody first asks for it, or while it is idle (`lib/features/photos/thumbnails/new_photos.ts`).
 * It keeps it beside its photo (`lib/storage/bodies/thumbnail_files.ts`). Browsers do not make them: photos also come
 * from mirrors, the first who looks may be a guest, and a guest could send any thumbnail. Three promises follow from
 * this:
 *
 * 1. A thumbnail is found only through the record of its photo, after the same check as a GET (`lib/features/photos/photos.ts`).
 * 2. It is found by the content of the photo, so a new content has a new thumbnail.
 * 3. It is no file of the ring, so no other server, backup, mirror, site or list has it.
 *
 * `thumbnail_maker.ts` keeps the work away from the server's thread, and bounds its time and memory.
 */
import { BoundedMap } from "../../../runtime/bounded_map.ts";
import type { ClientFile } from "../../../files/client_file.ts";
import { ByteCache } from "../../../files/byte_cache.ts";
import type { Files } from "../../../files/backend.ts";
import type { ThumbnailSize, ThumbnailStore } from "../../../storage/store.ts";
import { contentKeyOf, withContent } from "../open_file.ts";
import { ThumbnailMaker } from "./thumbnail_maker.ts";

/** The memory for thumbnails that are not stored on the disk, such as those of photos in a bucket, in bytes. */
const memoryBytesMax = 8 * 1024 * 1024;

/** How many failures are remembered, and for how many milliseconds. Later, the server may have more memory left. */
const failedMax = 1000;
const failedMs = 600_000;

/** The thumbnails of one server. */
export class Thumbnails {
  readonly #backend: Files;
  readonly #disk: ThumbnailStore | undefined;
  readonly #maker = new ThumbnailMaker();
  readonly #memory = new ByteCache<Uint8Array>(memoryBytesMax);
  /** When each thumbnail has failed. */
  readonly #failed = new BoundedMap<string, number>(failedMax);
  readonly #making = new Map<string, Promise<Uint8Array | undefined>>();

  constructor(backend: Files, disk: ThumbnailStore | undefined) {
    this.#backend = backend;
    this.#disk = disk;
  }

  /**
   * The thumbnail of a file, as JPEG or WebP; `undefined` if none can be made.
   *
   * @throws {StatusError} If the server is too busy, or cannot read the file now.
   */
  async of(file: ClientFile, size: ThumbnailSize): Promise<Uint8Array | undefined> {
    const key = `${size} ${contentKeyOf(file)}`;
    if (performance.now() < (this.#failed.get(key) ?? -Infinity) + failedMs) return undefined;
    const stored = file.sha256 === undefined ? undefined : this.#disk?.get(file.sha256, size);
    const make = () => this.#make(file, { size, key }).finally(() => this.#making.delete(key));
    return stored ?? this.#memory.get(key) ?? await this.#making.getOrInsertComputed(key, make);
  }

  /** Ends the work. Resolves when the files are not used any more. */
  close(): Promise<void> {
    return this.#maker.close();
  }

  async #make(file: ClientFile, { size, key }: { size: ThumbnailSize; key: string }) {
    const thumbnail = await this.#maker.make(size, (read) => withContent(this.#backend, file, read));
    if (thumbnail.length === 0) {
      this.#failed.set(key, performance.now());
      return undefined;
    }
    const isStored = file.sha256 !== undefined && this.#disk?.put(file.sha256, { size, thumbnail });
    if (!isStored) this.#memory.keep(key, thumbnail, thumbnail.length);
    return thumbnail;
  }
}

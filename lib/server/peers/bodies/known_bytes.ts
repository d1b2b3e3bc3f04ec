/**
 * Known bytes: the beginning of a body that this server can put together from its own disk, so that it crosses no line.
 *
 * - An object that was joined from the parts of an S3 upload (the fact `joins`) begins with the parts that are here.
 *   Parts that are still arriving are awaited: they have its bytes. The others are never fetched, as the rest of the
 *   object comes instead.
 * - A part that was copied from another object (the fact `copies`) is a range of that body.
 *
 * The facts are only hints. The caller fetches the rest, and checks the hash of the whole.
 */
import { partName } from "../../../protocol/internal_files/names.ts";
import { factOf } from "../../../protocol/records/facts.ts";
import { type FileRecord, isLargePart, partsFolder } from "../../../ring/file_record.ts";
import { closing } from "../../../runtime/closing.ts";
import type { BodyRange, Store } from "../../../storage/store.ts";

/** The fetch of a part. */
interface ArrivingPart {
  readonly sha256: string;
  readonly ended: Promise<unknown>;
  /** Called about once a second while its bytes arrive. */
  readonly listeners: Set<() => void>;
}

/** The bytes that one server has, or is receiving, under other names. */
export class KnownBytes {
  readonly #store: Store;
  /** By their names. */
  readonly #arriving = new Map<string, ArrivingPart>();

  constructor(store: Store) {
    this.#store = store;
  }

  /** Runs the fetch of a body, and lets the joined object wait for it if it is a part. */
  watch<Result>(record: FileRecord, fetch: (onMoving: () => void) => Promise<Result>): Promise<Result> {
    if (!isLargePart(record)) return fetch(() => {});
    const { name, sha256 } = record;
    const listeners = new Set<() => void>();
    const ended = fetch(() => listeners.forEach((listener) => listener())).finally(() => {
      if (this.#arriving.get(name)?.listeners === listeners) this.#arriving.delete(name);
    });
    this.#arriving.set(name, { sha256, ended, listeners });
    return ended;
  }

  /** Yields the known bytes of a body, from its first one on. Calls `onMoving` while it waits for parts that arrive. */
  async *chunks(record: FileRecord, onMoving: () => void): AsyncGenerator<Uint8Array> {
    const copies = factOf(record, "copies");
    if (copies !== undefined) {
      return void (yield* this.#read(copies.sha256, { start: copies.start, end: copies.start + record.size }));
    }
    const id = factOf(record, "joins");
    if (id === undefined) return;
    const arriving = new Map(this.#arriving.entries().filter(([name]) => name.startsWith(`${partsFolder}${id}/`)));
    for (const { listeners } of arriving.values()) listeners.add(onMoving);
    // The core begins no further fetch of a part once it knows that this one is slow.
    if (arriving.size > 0) onMoving();
    await Promise.allSettled(arriving.values().map(({ ended }) => ended));
    for (let number = 1, left = record.size; left > 0; number++) {
      const name = partName(id, number);
      const { sha256 = "" } = arriving.get(name) ?? this.#store.look(name) ?? {};
      const bytes = yield* this.#read(sha256, { start: 0, end: left });
      if (bytes === 0) return;
      left -= bytes;
    }
  }

  /** Yields as much of a range as this server has, and returns the number of bytes. */
  async *#read(sha256: string, range: BodyRange): AsyncGenerator<Uint8Array, number> {
    const body = this.#store.hasBody(sha256) ? this.#store.openBody(sha256) : undefined;
    if (body === undefined) return 0;
    using _ = closing(body);
    const end = Math.min(range.end, body.size);
    if (end <= range.start) return 0;
    yield* body.chunks({ start: range.start, end });
    return end - range.start;
  }
}

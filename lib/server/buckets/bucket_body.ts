/** The content of an object in a bucket, as the body of a file. */
import { MountError } from "../../files/problem.ts";
import { rangeWithin } from "../../storage/body.ts";
import { BucketError } from "../../storage/bucket/bucket_error.ts";
import type { Download } from "../../storage/bucket/bucket_types.ts";
import type { BodyRange, BodyReader } from "../../storage/store.ts";

/** The largest object that is kept in memory after it was read, in bytes. */
const keptBytesMax = 1024 * 1024;

/** An object, with its content if a client needs that. */
export type FoundObject = Download | Pick<Download, "object">;

/** Reads an object, or a part of it. */
export class BucketBody implements BodyReader {
  readonly size: number;
  readonly #open: (range: BodyRange) => Promise<Download | undefined>;
  readonly #onWhole: (chunks: readonly Uint8Array[]) => void;
  /** The content that was requested together with the record. */
  #download: Download | undefined;

  /** Calls `onWhole` when the whole of an object was read, if it is small enough to keep in memory. */
  constructor(
    found: FoundObject,
    { open, onWhole }: {
      readonly open: (range: BodyRange) => Promise<Download | undefined>;
      readonly onWhole: (chunks: readonly Uint8Array[]) => void;
    },
  ) {
    this.size = found.object.size;
    this.#download = "body" in found ? found : undefined;
    this.#open = open;
    this.#onWhole = onWhole;
  }

  async *chunks(range?: BodyRange): AsyncGenerator<Uint8Array> {
    const { start, end } = rangeWithin(this.size, range);
    if (start === end) return;
    const isKept = end - start === this.size && this.size <= keptBytesMax;
    const kept: Uint8Array[] = [];
    try {
      const download = await this.#openRange({ start, end });
      for await (const chunk of download.body) {
        if (isKept) kept.push(chunk);
        yield chunk;
      }
    } catch (error) {
      if (!(error instanceof MountError || error instanceof BucketError)) throw error;
      throw new MountError(`Cannot read a file to its end: ${error.message}`, { cause: error });
    }
    if (isKept) this.#onWhole(kept);
  }

  close(): void {
    this.#download?.close();
  }

  async #openRange(range: BodyRange): Promise<Download> {
    const ready = this.#download;
    this.#download = undefined;
    if (ready?.range.start === range.start && ready.range.end === range.end) return ready;
    ready?.close();
    const download = await this.#open(range);
    if (download === undefined) throw new MountError("it was deleted in the meantime");
    return download;
  }
}

/** Converts between the objects of a bucket and files: their records, and their bodies. */
import { hash } from "node:crypto";
import { type BucketFile, type ClientFile, isInRing } from "../../files/client_file.ts";
import type { NewFile } from "../../files/file_request.ts";
import { MountError } from "../../files/problem.ts";
import { contentTypeOf } from "../../file_kinds/content_type.ts";
import { factsOf, withFacts } from "../../protocol/records/facts.ts";
import type { FileAnswer } from "../../protocol/requests.ts";
import { emptySha256, type FileRecord } from "../../ring/file_record.ts";
import type { Stamp } from "../../ring/stamp.ts";
import { BucketError } from "../../storage/bucket/bucket_error.ts";
import { rangeWithin } from "../../storage/body.ts";
import type { BucketObject, Download, ObjectFields } from "../../storage/bucket/bucket_types.ts";
import type { BodyRange, BodyReader } from "../../storage/store.ts";

/** Generic content types: stores use them if a client has not sent one. */
const unknownType = /^(?:application|binary)\/octet-stream$/i;

/** The largest object that is kept in memory after it was read, in bytes. */
const keptBytesMax = 1024 * 1024;

/** An object, with its content if a client needs that. */
export type FoundObject = Download | Pick<Download, "object">;

/** The record of the file that has an object. */
export function recordOf(object: BucketObject, name: string): BucketFile {
  const { size, etag, modifiedMs, type, headers, meta } = object;
  return {
    name,
    size,
    etag,
    stamp: stampOf(object),
    modified: wholeSeconds(modifiedMs),
    contentType: type === undefined || unknownType.test(type) ? contentTypeOf(name) : type,
    // The ring does not store it, so it may be longer than `moreBytesMax`.
    more: withFacts(undefined, { etag, headers, meta }),
  };
}

/** The fields of an answer that describe a file. */
export function describe({ size, etag, contentType, modified, stamp }: BucketFile): Partial<FileAnswer> {
  return { size, etag, contentType, ...(modified !== undefined && { modified }), stamp };
}

/**
 * The record of a file for a LIST. In place of the hash of its content, which nobody knows, it has the hash of its
 * entity tag: clients of every version expect a `sha256`.
 */
export function listedRecord(file: ClientFile): FileRecord {
  if (isInRing(file)) return file;
  const { etag, ...record } = file;
  return {
    ...record,
    sha256: file.size === 0 ? emptySha256 : hash("sha256", etag, "hex"),
    more: withFacts(undefined, { etag, mounted: true }),
  };
}

/** A stamp for an object: the same for the same content and date. */
export function stampOf({ etag, modifiedMs }: Pick<BucketObject, "etag" | "modifiedMs">): Stamp {
  const time = wholeSeconds(modifiedMs).toString(16).padStart(12, "0");
  return `${time}-0000-${hash("sha256", etag, "hex").slice(0, 32)}`;
}

/** Lists have dates with milliseconds, header fields have not. */
function wholeSeconds(milliseconds: number): number {
  return milliseconds - milliseconds % 1000;
}

/** The fields that the bucket stores with a file. For S3 clients, they are in `more`. */
export function fieldsOf(name: string, { contentType, more }: Pick<NewFile, "contentType" | "more">): ObjectFields {
  const { type = contentType ?? contentTypeOf(name), headers = {}, meta = {} } = factsOf({ more });
  return { type, headers, meta };
}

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

/**
 * Multipart uploads to a mounted folder: each part is passed on to the store that has the bucket. The ring stores
 * nothing, so an object can be larger than its disks.
 *
 * The client gets the upload ID of the store, so it can continue with any server.
 */
import { Buffer } from "node:buffer";
import { MountError } from "../../files/problem.ts";
import { optional } from "../../protocol/field.ts";
import { closing } from "../../runtime/closing.ts";
import { BucketError } from "../../storage/bucket/bucket_error.ts";
import type { PartUploads } from "../../storage/bucket/part_uploads.ts";
import { refuseUnmarked } from "../../files/access/guest_marks.ts";
import type { Files } from "../../files/backend.ts";
import { mountedFileBytesMax } from "../../protocol/internal_files/mount.ts";
import { createChecksum } from "./checksum.ts";
import type { Reply } from "../../web/http/reply.ts";
import type { Buckets } from "./buckets.ts";
import { factsIn } from "./object_facts.ts";
import { nameOf } from "./object_name.ts";
import { appendOnly, describeCopy, type Objects } from "./objects.ts";
import { claimedSumIn, Payload } from "./payload.ts";
import { errorOfStatus, type S3Code, S3Error } from "./s3_error.ts";
import { numberIn, partsMax, type S3Request } from "./s3_request.ts";
import {
  checkClaimedSize,
  copiedRange,
  describeJoined,
  type ListedPart,
  partNumberIn,
  partReply,
  partsIn,
  partsReply,
  uploadReply,
} from "./upload_messages.ts";

/** The largest part, in bytes: it is in memory until the store has it. */
const passedPartBytesMax = 64 * 1024 ** 2;

/** How many bytes of parts can be in memory at a time. Clients send a part again later if there is no space. */
const passedBytesMax = 256 * 1024 ** 2;

/** The most parts in one list of a store. */
const listedMax = 1000;

/** Errors of the store that are passed on to the client, because it can correct them. */
const passedCodes: ReadonlySet<string> = new Set<S3Code>([
  "EntityTooSmall",
  "InvalidPart",
  "InvalidPartOrder",
  "NoSuchUpload",
  "PreconditionFailed",
]);

/** The uploads to all mounted folders. */
export class MountedUploads {
  readonly #backend: Files;
  readonly #buckets: Buckets;
  readonly #objects: Objects;
  /** How many bytes of parts are in memory, for all clients. */
  static #bytes = 0;

  constructor(backend: Files, buckets: Buckets, objects: Objects) {
    this.#backend = backend;
    this.#buckets = buckets;
    this.#objects = objects;
  }

  /** Whether an object is in a mounted folder. */
  has({ bucket, key }: S3Request): boolean {
    return this.#backend.folderOf(nameOf(this.#backend, bucket, key)).withUploads !== undefined;
  }

  /** Begins an upload. */
  async create(ask: S3Request): Promise<Reply> {
    const { request: { headers }, bucket } = ask;
    await this.#buckets.open(bucket);
    const { headers: fields, meta } = factsIn(headers);
    // The store joins the parts itself, so this upload does not pass the checks of a write.
    const name = nameOf(this.#backend, bucket, ask.key);
    const file = { name, sha256: "", contentType: headers["content-type"] ?? "" };
    const refusal = refuseUnmarked(this.#backend, file);
    if (refusal !== undefined) throw errorOfStatus(refusal.status, refusal.error);
    const object = { type: headers["content-type"], ...optional("headers", fields), ...optional("meta", meta) };
    const id = await this.#pass(ask, (uploads) => uploads.begin(object));
    return uploadReply(ask, id);
  }

  /** Receives a part, checks it, and sends it to the store. */
  async putPart(ask: S3Request): Promise<Reply> {
    const { request, chunkKey } = ask;
    const payload = new Payload(request, { bytesMax: mountedFileBytesMax, chunkKey });
    const etag = await this.#send(ask, payload.size, () => payload.source.chunks());
    return partReply(payload, etag);
  }

  /** Makes a part from another object, or from a range of it. Returns the answer in XML. */
  async copyPart(ask: S3Request): Promise<string> {
    const source = await this.#objects.sourceOf(ask.request);
    const name = nameOf(this.#backend, ask.bucket, ask.key);
    const refusal = await this.#backend.refusalInBucket({ name, source });
    if (refusal !== undefined) throw errorOfStatus(refusal.status, refusal.error);
    const range = copiedRange(ask.request, source);
    const body = await this.#objects.open(source, range);
    using _ = closing(body);
    const etag = await this.#send(ask, range.end - range.start, () => body.chunks(range));
    return describeCopy("CopyPartResult", { etag, stamp: source.stamp });
  }

  async #send(
    ask: S3Request,
    size: number = passedPartBytesMax,
    read: () => AsyncIterable<Uint8Array>,
  ): Promise<string> {
    const number = partNumberIn(ask);
    if (size > passedPartBytesMax) throw partTooLarge();
    if (MountedUploads.#bytes + size > passedBytesMax) {
      throw new S3Error("SlowDown", "Too many parts are on their way to the store; try again");
    }
    MountedUploads.#bytes += size;
    try {
      const bytes = new Uint8Array(size);
      let filled = 0;
      for await (const chunk of read()) {
        if (filled + chunk.length > size) throw partTooLarge();
        bytes.set(chunk, filled);
        filled += chunk.length;
      }
      const part = { number, bytes: bytes.subarray(0, filled) };
      return await this.#pass(ask, (uploads, id) => uploads.send(id, part));
    } finally {
      MountedUploads.#bytes -= size;
    }
  }

  /** Lists the parts that the store has. */
  async listParts(ask: S3Request): Promise<Reply> {
    const after = numberIn(ask, "part-number-marker", { absent: 0, max: partsMax });
    const found = await this.#listAfter(ask, after);
    return partsReply(ask, { ...found, after, max: listedMax });
  }

  /** Deletes an upload with its parts. */
  async abort(ask: S3Request): Promise<Reply> {
    await this.#pass(ask, (uploads, id) => uploads.abort(id));
    return { status: 204 };
  }

  /** Tells the store to join the parts to an object. Returns the answer in XML. */
  async complete(ask: S3Request): Promise<string> {
    const { request, bucket, key } = ask;
    const parts = partsIn(ask.text);
    await checkClaimedSum(request, parts);
    if (request.headers["x-amz-mp-object-size"] !== undefined) {
      checkClaimedSize(request, await this.#sizeOf(ask, parts));
    }
    const name = nameOf(this.#backend, bucket, key);
    await this.#objects.checkWrite(request, name);
    const { isAppendOnly } = this.#objects.options;
    if (isAppendOnly && await this.#objects.findFile(name) !== undefined) throw appendOnly();
    // The store checks the conditions again when it makes the object.
    const { "if-match": match, "if-none-match": noneMatch } = request.headers;
    const condition = {
      ...match !== undefined && { ifMatch: match.replaceAll('"', "") },
      ...(isAppendOnly || noneMatch !== undefined) && { ifNoneMatch: "*" as const },
    };
    const told = await this.#pass(ask, (uploads, id) => uploads.complete(id, parts, condition), { makesObject: true });
    // Ceph leaves out the ETag.
    const etag = told === "" ? (await this.#objects.findFile(name))?.etag : told;
    return describeJoined(ask, { etag });
  }

  /** How many bytes some parts have together. */
  async #sizeOf(ask: S3Request, parts: readonly ListedPart[]): Promise<number> {
    const numbers = new Set(parts.map(({ number }) => number));
    let size = 0;
    for (let after: number | undefined = 0; after !== undefined;) {
      const found = await this.#listAfter(ask, after);
      for (const part of found.parts) if (numbers.has(part.number)) size += part.size;
      after = found.isTruncated ? found.parts.at(-1)?.number : undefined;
    }
    return size;
  }

  #listAfter(ask: S3Request, after: number) {
    return this.#pass(ask, (uploads, id) => uploads.list(id, after));
  }

  /**
   * Calls `act` with the uploads of the store, and with the ID of this upload.
   *
   * @throws {S3Error} If the client can correct the error.
   * @throws {MountError} If the store fails.
   */
  async #pass<Result>(
    { bucket, key, query }: S3Request,
    act: (uploads: PartUploads, uploadId: string) => Promise<Result>,
    options?: { readonly makesObject: true },
  ): Promise<Result> {
    const id = query.get("uploadId") ?? "";
    const name = nameOf(this.#backend, bucket, key);
    const result = this.#backend.folderOf(name).withUploads?.(name, (uploads) => act(uploads, id), options);
    if (result === undefined) throw new S3Error("NoSuchUpload", "The folder is not mounted now");
    try {
      return await result;
    } catch (error) {
      const cause = error instanceof MountError ? error.cause : undefined;
      if (!(cause instanceof BucketError) || !isPassed(cause.code)) throw error;
      throw new S3Error(cause.code, cause.message, { cause });
    }
  }
}

/**
 * Checks a composite checksum: that of the checksums of all parts. Each of these was checked when its part arrived.
 *
 * @throws {S3Error} If the client claims any other checksum. That of the whole content would need all bytes again.
 */
async function checkClaimedSum({ headers }: S3Request["request"], parts: readonly ListedPart[]): Promise<void> {
  const { algorithm, value } = claimedSumIn(headers) ?? {};
  if (algorithm === undefined) return;
  const checksum = await createChecksum(algorithm);
  const sums = parts.flatMap(({ sums }) => sums.get(`Checksum${algorithm}`) ?? []);
  for (const sum of sums) checksum.update(Buffer.from(sum, "base64"));
  const composite = checksum.digest();
  // MinIO's library for Go leaves out the number of parts.
  if (sums.length === parts.length && (value === composite || value === `${composite}-${parts.length}`)) return;
  const message = `The ${algorithm} is not the composite checksum of the parts. A ring cannot check that of a whole ` +
    "object that is sent to a bucket in parts: send the checksum of each part";
  throw new S3Error("NotImplemented", message);
}

function partTooLarge(): S3Error {
  const message = `In a mounted folder, a part can have at most ${passedPartBytesMax} bytes: ` +
    "let the program send smaller parts";
  return new S3Error("EntityTooLarge", message);
}

function isPassed(code: string | undefined): code is S3Code {
  return code !== undefined && passedCodes.has(code);
}

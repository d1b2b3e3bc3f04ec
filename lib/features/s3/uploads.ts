/**
 * Multipart uploads: large objects that clients send in parts, to any servers of the ring.
 *
 * 1. Each upload has a small internal file, `_ring/uploads/BUCKET/ID`, with everything but the content.
 * 2. Each part is an internal file, `_ring/parts/ID/00001` (`lib/files/uploads/parts.ts`).
 * 3. To complete an upload, a server joins the parts to one file, leaves the result in `_ring/parts/ID/result`, and
 *    deletes the rest. Clients that did not receive the answer ask again, and get the result.
 *
 * Unfinished uploads are deleted after a week. Parts are ordinary files, and not in the staging
 * area (`stagingRequest`): a server that was away receives them, too, and can then complete the upload.
 *
 * On a slow line, a part is acknowledged before all servers have it (`lib/ring/replication/writes.ts`). The completion
 * waits for all copies of the joined file, and sends spaces meanwhile, so that the client does not time out.
 *
 * No byte crosses a line twice. Each server joins its own parts when the record of the object arrives, and fetches only
 * the rest. It also cuts a copied part from its own copy of the source (`lib/server/peers/bodies/known_bytes.ts`).
 */
import { Buffer } from "node:buffer";
import { createHash } from "node:crypto";
import { findNewest } from "../../files/access/newest_records.ts";
import { aclOf } from "../../files/access/private_folders.ts";
import type { ClientFile } from "../../files/client_file.ts";
import type { PutRequest } from "../../files/file_request.ts";
import type { Files, NameOptions } from "../../files/backend.ts";
import { askRing } from "../../files/find_file.ts";
import { filesUnder, makeUploadId, remove, sizeOf, uploadIdPattern } from "../../files/uploads/parts.ts";
import { markerNameOf } from "../../protocol/internal_files/marker.ts";
import { internalNames, partName } from "../../protocol/internal_files/names.ts";
import { factOf, type Facts, factsOf } from "../../protocol/records/facts.ts";
import { isFromGuest } from "../../protocol/records/guest_files.ts";
import { foldersAbove, withName } from "../../protocol/records/name.ts";
import { type Algorithm, algorithmOf, type Checksum, createChecksum } from "./checksum.ts";
import { emptySha256 } from "../../ring/file_record.ts";
import { closing } from "../../runtime/closing.ts";
import type { BodyRange } from "../../storage/store.ts";
import { FileTree } from "../../web/files/file_tree.ts";
import { type Reply, withFields } from "../../web/http/reply.ts";
import { type Buckets, owner } from "./buckets.ts";
import { encoderOf } from "./key_list.ts";
import { encodeFacts, factsIn, modifiedIn, writtenSecond } from "./object_facts.ts";
import { nameOf } from "./object_name.ts";
import { describeCopy, type Objects } from "./objects.ts";
import { claimedSumIn, fieldOf, Payload, sourceOfChunks, tooLarge } from "./payload.ts";
import { errorOfStatus, S3Error } from "./s3_error.ts";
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
import { writeLeaf, writeParent, xmlReply } from "./xml.ts";

/** The fewest bytes in each part but the last, as for Amazon. */
const partBytesMin = 5 * 1024 ** 2;

/** Up to this number, each part is checked against the size of all others. */
const countedPartsMax = 16;

/** Everything about an upload but its content. */
interface Upload {
  readonly bucket: string;
  readonly key: string;
  readonly contentType?: string;
  readonly facts: Facts;
  /** The algorithm for the checksums of the parts, and whether the checksum of the object is computed from those. */
  readonly algorithm?: Algorithm;
  readonly isComposite?: boolean;
}

/** The multipart uploads of all buckets. */
export class Uploads {
  readonly #backend: Files;
  readonly #buckets: Buckets;
  readonly #objects: Objects;
  readonly #files: FileTree;

  constructor(backend: Files, buckets: Buckets, objects: Objects) {
    this.#backend = backend;
    this.#buckets = buckets;
    this.#objects = objects;
    this.#files = new FileTree(backend);
  }

  /** Begins an upload. */
  async create(ask: S3Request): Promise<Reply> {
    const { request: { headers }, bucket, key } = ask;
    await this.#buckets.open(bucket);
    nameOf(this.#backend, bucket, key);
    const algorithm = algorithmOf(headers["x-amz-checksum-algorithm"]?.toString());
    const kind = headers["x-amz-checksum-type"]?.toString().toUpperCase();
    const isComposite = kind === undefined ? algorithm !== "CRC64NVME" : kind === "COMPOSITE";
    const contentType = headers["content-type"];
    const upload: Upload = {
      bucket,
      key,
      facts: factsIn(headers),
      ...(contentType !== undefined && { contentType }),
      ...(algorithm && { algorithm, isComposite }),
    };
    // Refuses metadata that is too long now, before the client sends the parts.
    encodeFacts(upload.facts);
    const id = makeUploadId();
    await this.#files.internal.change(uploadName(bucket, id), () => JSON.stringify(upload));
    return withFields(uploadReply(ask, id), {
      "x-amz-checksum-algorithm": algorithm,
      "x-amz-checksum-type": algorithm && (isComposite ? "COMPOSITE" : "FULL_OBJECT"),
    });
  }

  /** Receives a part. */
  async putPart(ask: S3Request): Promise<Reply> {
    const { request, chunkKey } = ask;
    const { upload, id, number } = await this.#findPart(ask);
    const payload = new Payload(request, {
      bytesMax: this.#objects.options.bytesMax,
      chunkKey,
      algorithm: upload.algorithm,
    });
    await this.#checkSize({ id, number, size: payload.size });
    const { freedBytes, replacing } = this.#replacedBy(ask);
    const put = await this.#objects.receive(partName(id, number), payload, { freedBytes });
    const { md5: etag, sum } = payload;
    await this.#storePart(ask, { put, facts: { etag, replacing, ...(sum && { sum }) } });
    return partReply(payload, etag);
  }

  /** Makes a part from another object, or from a range of it. Returns the answer in XML. */
  async copyPart(ask: S3Request): Promise<string> {
    const { upload, id, number } = await this.#findPart(ask);
    const source = await this.#objects.sourceOf(ask.request);
    await this.#checkCopy(ask, source);
    const range = copiedRange(ask.request, source);
    const md5 = createHash("md5");
    const checksum = upload.algorithm && await createChecksum(upload.algorithm);
    const chunks = () =>
      this.#read([{ record: source, range }], (chunk) => {
        md5.update(chunk);
        checksum?.update(chunk);
      });
    const size = range.end - range.start;
    await this.#checkSize({ id, number, size });
    const copies = source.sha256 === undefined ? undefined : { sha256: source.sha256, start: range.start };
    const { freedBytes, replacing } = this.#replacedBy(ask);
    const put = await this.#objects.receive(partName(id, number), { size, source: sourceOfChunks(chunks) }, {
      freedBytes,
      isKnown: copies !== undefined,
    });
    const etag = md5.digest("hex");
    const { algorithm } = upload;
    const facts = {
      etag,
      copies,
      replacing,
      ...(algorithm && checksum && { sum: { algorithm, value: checksum.digest() } }),
    };
    const stamp = await this.#storePart(ask, { put, facts, sources: [source] });
    return describeCopy("CopyPartResult", { etag, stamp });
  }

  /** The object that an upload replaces. Its parts may exceed the quota by its size. */
  #replacedBy({ bucket, key }: S3Request): Pick<Facts, "replacing"> & { readonly freedBytes: number } {
    const name = nameOf(this.#backend, bucket, key);
    const freedBytes = this.#backend.look(name)?.size ?? 0;
    return { freedBytes, ...(freedBytes > 0 && { replacing: [name] }) };
  }

  /** A part does not carry the password of its source. So it is refused if the whole copy would be. */
  async #checkCopy({ bucket, key }: S3Request, source: ClientFile): Promise<void> {
    const copy = {
      name: nameOf(this.#backend, bucket, key),
      sha256: source.sha256 ?? emptySha256,
      size: source.size,
      source,
    };
    const { refusal } = await this.#backend.judge([copy]);
    if (refusal !== undefined) throw errorOfStatus(409, refusal);
  }

  async #storePart({ bucket, query }: S3Request, { put, facts, sources }: {
    readonly put: PutRequest;
    readonly facts: Facts;
    /** The object that it is a part of. */
    readonly sources?: NameOptions["sources"];
  }): Promise<ClientFile["stamp"]> {
    const ask = { ...put, more: encodeFacts(facts) };
    const { answer } = await this.#backend.request(ask, sources && { sources });
    if (answer.status >= 300 || answer.stamp === undefined) {
      throw errorOfStatus(answer.status, answer.error);
    }
    // The client may have aborted the upload while the part arrived.
    if (await this.#files.file(uploadName(bucket, query.get("uploadId") ?? "")) === undefined) {
      await this.#backend.request({ type: "DELETE", item: put.item });
      throw noSuchUpload();
    }
    return answer.stamp;
  }

  /**
   * Refuses the first part with which an upload gets too large, before the client sends all others. A part that is sent
   * again replaces the older one. Parts that arrive at the same time are counted with the next one, or at the end.
   *
   * Counting for each part would take quadratic time. Clients send parts of one size, so later parts are counted only if
   * they exceed the limit on that assumption. `complete` has the exact check.
   *
   * @throws {S3Error}
   */
  async #checkSize(
    { id, number, size = 0 }: { readonly id: string; readonly number: number; readonly size: number | undefined },
  ): Promise<void> {
    const { bytesMax } = this.#objects.options;
    if (number > countedPartsMax && number * size <= bytesMax) return;
    let bytes = size;
    for (const [other, part] of await this.#partsOf(id)) if (other !== number) bytes += part.size;
    if (bytes > bytesMax) throw tooLarge(bytesMax);
  }

  /** Lists the parts that were received. */
  async listParts(ask: S3Request): Promise<Reply> {
    const { id } = await this.#find(ask);
    const max = numberIn(ask, "max-parts", { absent: 1000, max: 1000 });
    const after = numberIn(ask, "part-number-marker", { absent: 0, max: partsMax });
    const later = [...await this.#partsOf(id)].filter(([number]) => number > after);
    const shown = later.slice(0, max);
    return partsReply(ask, {
      after,
      max,
      isTruncated: later.length > shown.length,
      parts: shown.map(([number, record]) => {
        const { etag, sum } = factsOf(record);
        const date = new Date(writtenSecond(record)).toISOString();
        return { number, etag, size: record.size, date, sum };
      }),
    });
  }

  /** Lists the uploads of a bucket that are not completed. */
  async list(ask: S3Request): Promise<Reply> {
    const { bucket, query } = ask;
    await this.#buckets.check(bucket);
    const max = numberIn(ask, "max-uploads", { absent: 1000, max: 1000 });
    const prefix = query.get("prefix") ?? "";
    const keyMarker = query.get("key-marker") ?? "";
    const idMarker = query.get("upload-id-marker") ?? "";
    const delimiter = query.get("delimiter") ?? "";
    const { encoding, encode } = encoderOf(query);
    const groups = new Set<string>();
    const found: { readonly key: string; readonly id: string; readonly date: number }[] = [];
    for await (const record of this.#files.filesIn(uploadName(bucket, ""))) {
      const id = record.name.slice(uploadName(bucket, "").length);
      const { key } = await this.#uploadOf(bucket, id) ?? {};
      const isShown = key !== undefined && key.startsWith(prefix) &&
        (key > keyMarker || (key === keyMarker && idMarker !== "" && id > idMarker));
      if (!isShown) continue;
      const end = delimiter === "" ? -1 : key.indexOf(delimiter, prefix.length);
      if (end === -1) found.push({ key, id, date: writtenSecond(record) });
      else groups.add(key.slice(0, end + delimiter.length));
    }
    for (const key of groups) if (key > keyMarker) found.push({ key, id: "", date: 0 });
    found.sort((a, b) => a.key < b.key || (a.key === b.key && a.id < b.id) ? -1 : 1);
    const shown = found.slice(0, max);
    const isTruncated = found.length > shown.length;
    return xmlReply(
      "ListMultipartUploadsResult",
      writeLeaf("Bucket", bucket),
      writeLeaf("KeyMarker", encode(keyMarker)),
      writeLeaf("UploadIdMarker", idMarker),
      writeLeaf("NextKeyMarker", isTruncated ? encode(shown.at(-1)?.key ?? "") : undefined),
      writeLeaf("NextUploadIdMarker", isTruncated ? shown.at(-1)?.id : undefined),
      writeLeaf("Prefix", encode(prefix)),
      writeLeaf("Delimiter", encode(delimiter) || undefined),
      writeLeaf("MaxUploads", max),
      writeLeaf("EncodingType", encoding),
      writeLeaf("IsTruncated", isTruncated),
      ...shown.filter(({ key }) => groups.has(key)).map(({ key }) =>
        writeParent("CommonPrefixes", writeLeaf("Prefix", encode(key)))
      ),
      ...shown.filter(({ key }) => !groups.has(key)).map(({ key, id, date }) =>
        writeParent(
          "Upload",
          writeLeaf("Key", encode(key)),
          writeLeaf("UploadId", id),
          writeParent("Initiator", owner),
          writeParent("Owner", owner),
          writeLeaf("StorageClass", "STANDARD"),
          writeLeaf("Initiated", new Date(date).toISOString()),
        )
      ),
    );
  }

  /** Deletes an upload with its parts. */
  async abort(ask: S3Request): Promise<Reply> {
    const { id } = await this.#find(ask);
    await this.#delete(ask.bucket, id);
    return { status: 204 };
  }

  /** Joins the parts to an object. Returns the answer in XML. */
  async complete(ask: S3Request): Promise<string> {
    const { request, bucket, key, query } = ask;
    const id = query.get("uploadId") ?? "";
    const listed = partsIn(ask.text);
    const begun = await this.#uploadOf(bucket, id);
    if (begun === undefined || begun.key !== key) {
      const result = uploadIdPattern.test(id) ? await this.#files.internal.text(resultName(id)) : undefined;
      if (result !== undefined) return result;
      throw noSuchUpload();
    }
    const parts = chooseParts(listed, await this.#findListed(id, listed));
    const named = claimedSumIn(request.headers)?.algorithm;
    const { algorithm = named } = begun;
    if (named !== undefined && named !== algorithm) {
      throw new S3Error("InvalidRequest", `The upload has begun with checksums of ${algorithm}`);
    }
    const upload: Upload = { ...begun, ...(algorithm && { algorithm }) };
    const partsSum = await sumOf(parts, upload);
    const claimed = partsSum && request.headers[fieldOf(partsSum.algorithm)]?.toString();
    // MinIO's library for Go leaves out the number of parts.
    const forms = [claimed, `${claimed}-${parts.length}`];
    if (claimed !== undefined && !forms.includes(partsSum?.value)) throw badDigest();
    const whole = upload.algorithm && !upload.isComposite ? await createChecksum(upload.algorithm) : undefined;
    const size = sizeOf(parts);
    checkClaimedSize(request, size);
    const { bytesMax } = this.#objects.options;
    if (size > bytesMax) throw tooLarge(bytesMax);
    const name = nameOf(this.#backend, bucket, key);
    await this.#objects.checkWrite(request, name);
    // The numbers rise, so the last one shows whether there is a gap.
    const joins = listed.at(-1)?.number === listed.length ? id : undefined;
    const put = await this.#objects.receive(
      name,
      {
        size,
        source: sourceOfChunks(() => this.#read(parts.map((record) => ({ record })), (chunk) => whole?.update(chunk))),
      },
      {
        contentType: upload.contentType,
        modified: modifiedIn(upload.facts),
        isInParts: true,
        isKnown: joins !== undefined,
        freedBytes: joins === undefined ? 0 : size,
      },
    );
    const sum = whole === undefined ? partsSum : wholeSumOf(whole, { upload, request });
    const etag = etagOfParts(parts);
    await this.#buckets.open(bucket);
    // Parts of private objects are private, too. One part from a guest makes the object a guest's.
    const sources = parts.filter((part) => factOf(part, "acl") === "private" || isFromGuest(part));
    const { acl: asked, ...facts } = upload.facts;
    const acl = asked === "public-read" && await this.#isClosedSinceBegin(name, { bucket, id }) ? undefined : asked;
    await this.#objects.store(request, put, {
      contentType: upload.contentType,
      facts: {
        ...facts,
        ...(acl && { acl }),
        etag,
        joins,
        parts: runsOf(parts.map(({ size }) => size)),
        ...(sum && { sum }),
      },
      ...(sources.length > 0 && { sources }),
    });
    const result = describeJoined(ask, { etag, sum });
    await this.#files.internal.change(resultName(id), () => result);
    await this.#delete(bucket, id);
    return result;
  }

  /** Whether the object, or a folder above it, was made private during an upload. That overrides the upload's ACL. */
  async #isClosedSinceBegin(
    name: string,
    { bucket, id }: { readonly bucket: string; readonly id: string },
  ): Promise<boolean> {
    const { stamp: begun = "" } = await this.#files.file(uploadName(bucket, id)) ?? {};
    const places = [name, ...foldersAbove(name).map(markerNameOf)].map((name) => withName({ name }));
    const newest = await findNewest(this.#backend, places);
    if ("status" in newest) throw errorOfStatus(newest.status, newest.error);
    return places.map(({ name }) => newest(name)).some((record) =>
      record !== undefined && record.stamp > begun && aclOf(record) === "private"
    );
  }

  /** The content of several files, one after the other. */
  async *#read(
    files: readonly { readonly record: ClientFile; readonly range?: BodyRange }[],
    onChunk: (chunk: Uint8Array) => void,
  ): AsyncGenerator<Uint8Array> {
    for (const { record, range } of files) {
      const body = await this.#objects.open(record, range);
      using _ = closing(body);
      for await (const chunk of body.chunks(range)) {
        onChunk(chunk);
        yield chunk;
      }
    }
  }

  /** The parts that were received, by their numbers, in their order. */
  async #partsOf(id: string): Promise<ReadonlyMap<number, ClientFile>> {
    const parts = new Map<number, ClientFile>();
    const prefix = `${internalNames.parts}${id}/`;
    for (const record of await filesUnder(this.#backend, prefix)) {
      const number = Number(record.name.slice(prefix.length));
      if (number > 0) parts.set(number, record);
    }
    return parts;
  }

  /** As `#partsOf`, with the listed parts that another server has acknowledged, and this one has not received yet. */
  async #findListed(id: string, listed: readonly ListedPart[]): Promise<ReadonlyMap<number, ClientFile>> {
    const parts = new Map(await this.#partsOf(id));
    for (const { number, etag } of listed) {
      const here = parts.get(number);
      if (here !== undefined && factsOf(here).etag === etag) continue;
      const found = await askRing(this.#backend, { type: "GET", item: partName(id, number), asksAll: true });
      if (found.outcome === "unknown") throw errorOfStatus(found.status, found.error);
      if (found.outcome === "missing") break;
      found.body?.close();
      parts.set(number, found.record);
      if (factsOf(found.record).etag !== etag) break;
    }
    return parts;
  }

  async #findPart(ask: S3Request) {
    const number = partNumberIn(ask);
    return { ...await this.#find(ask), number };
  }

  async #find({ bucket, key, query }: S3Request): Promise<{ upload: Upload; id: string }> {
    const id = query.get("uploadId") ?? "";
    const upload = await this.#uploadOf(bucket, id);
    if (upload === undefined || upload.key !== key) throw noSuchUpload();
    return { upload, id };
  }

  async #uploadOf(bucket: string, id: string): Promise<Upload | undefined> {
    if (!uploadIdPattern.test(id)) return undefined;
    const text = await this.#files.internal.text(uploadName(bucket, id));
    return text === undefined ? undefined : JSON.parse(text);
  }

  /** Deletes an upload with its parts. */
  async #delete(bucket: string, id: string): Promise<void> {
    await remove(this.#backend, [{ name: uploadName(bucket, id) }]);
    await remove(this.#backend, [...(await this.#partsOf(id)).values()]);
  }
}

function uploadName(bucket: string, id: string): string {
  return `${internalNames.uploads}${bucket}/${id}`;
}

function resultName(id: string): string {
  return `${internalNames.parts}${id}/result`;
}

function noSuchUpload(): S3Error {
  return new S3Error("NoSuchUpload", "There is no such upload: it was completed or aborted, or has expired");
}

function badDigest(): S3Error {
  return new S3Error("BadDigest", "The object does not match its checksum");
}

/**
 * The files of the parts that a client lists.
 *
 * @throws {S3Error} If one is missing, has another content, or is too small.
 */
function chooseParts(listed: readonly ListedPart[], stored: ReadonlyMap<number, ClientFile>): readonly ClientFile[] {
  return listed.map(({ number, etag, sums }, index) => {
    if (number <= (listed[index - 1]?.number ?? 0)) {
      throw new S3Error("InvalidPartOrder", "The parts are not listed in the order of their numbers");
    }
    const record = stored.get(number);
    const facts = record && factsOf(record);
    const { sum } = facts ?? {};
    const isSame = facts?.etag === etag &&
      sums.entries().every(([name, value]) =>
        sum !== undefined && name === `Checksum${sum.algorithm}` && value === sum.value
      );
    if (record === undefined || !isSame) {
      const message = `Part ${number} is missing, or has another ETag or checksum`;
      throw new S3Error("InvalidPart", message);
    }
    if (record.size < partBytesMin && index < listed.length - 1) {
      const message = `Part ${number} has ${record.size} bytes; only the last may have fewer than ` + `${partBytesMin}`;
      throw new S3Error("EntityTooSmall", message);
    }
    return record;
  });
}

/** The MD5 of the MD5s of all parts, and how many there are. */
function etagOfParts(parts: readonly ClientFile[]): string {
  const md5 = createHash("md5");
  for (const part of parts) md5.update(Buffer.from(factsOf(part).etag ?? "", "hex"));
  return `${md5.digest("hex")}-${parts.length}`;
}

/** The checksum of the checksums of all parts. */
async function sumOf(parts: readonly ClientFile[], { algorithm, isComposite }: Upload): Promise<Facts["sum"]> {
  if (algorithm === undefined || !isComposite) return undefined;
  const checksum = await createChecksum(algorithm);
  for (const part of parts) checksum.update(Buffer.from(factsOf(part).sum?.value ?? "", "base64"));
  return { algorithm, value: `${checksum.digest()}-${parts.length}`, isComposite };
}

/** The checksum of a whole object. */
function wholeSumOf(
  checksum: Checksum | undefined,
  { upload, request }: { readonly upload: Upload; readonly request: S3Request["request"] },
): Facts["sum"] {
  const { algorithm } = upload;
  if (checksum === undefined || algorithm === undefined) return undefined;
  const value = checksum.digest();
  const claimed = request.headers[fieldOf(algorithm)]?.toString();
  if (claimed !== undefined && claimed !== value) throw badDigest();
  return { algorithm, value };
}

/** Run-length encodes the sizes of parts. */
function runsOf(sizes: readonly number[]): NonNullable<Facts["parts"]> {
  const runs: [count: number, size: number][] = [];
  for (const size of sizes) {
    const last = runs.at(-1);
    if (last?.[1] === size) last[0]++;
    else runs.push([1, size]);
  }
  return runs;
}

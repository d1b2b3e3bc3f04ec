/**
 * Objects: puts, gets and copies them. Each is a file of the ring, which HTTP, WebDAV and `ring sync` show too.
 */
import { hash } from "node:crypto";
import { setTimeout as delay } from "node:timers/promises";
import { isMissing, isUnstored, missingError } from "../../files/missing.ts";
import { listOrEmpty } from "../../files/walk.ts";
import type { FileAnswer } from "../../protocol/requests.ts";
import { BoundedMap } from "../../runtime/bounded_map.ts";
import { type ClientFile, isInRing, tagOf } from "../../files/client_file.ts";
import { triesMax, writeIfUnchanged, type WritePlan } from "../../files/conditional_write.ts";
import { type PutRequest, receiveCopy } from "../../files/file_request.ts";
import { receiveIfAccepted } from "../../files/stored_content.ts";
import type { ReplyFields } from "../../files/problem.ts";
import type { Files, NameOptions } from "../../files/backend.ts";
import { askRing, findRecord, lookHere, type LookOptions } from "../../files/find_file.ts";
import { contentTypeLengthMax } from "../../protocol/field.ts";
import { factOf, type Facts, factsOf, storedFieldNames } from "../../protocol/records/facts.ts";
import { isCodeType, plainTextType } from "../../protocol/records/guest_files.ts";
import { isLongerThan, isName, nameError, toName } from "../../protocol/records/name.ts";
import { fileOf, legacyNameOf, objectOf, objectToIndex } from "../../protocol/records/object_key.ts";
import { inlineBytesMax, nameBytesMax, newerOf } from "../../ring/file_record.ts";
import { closing } from "../../runtime/closing.ts";
import type { BodyRange, BodyReader } from "../../storage/store.ts";
import type { Locks } from "../webdav/locks.ts";
import { formatHttpDate, judge, type Verdict, withoutSuffix } from "../../web/files/conditional.ts";
import { dataPolicyFor } from "../../web/http/guest_fields.ts";
import { formatContentRange, parseRange } from "../../web/files/ranges.ts";
import { storedFieldsOf } from "../../web/files/representation.ts";
import { type Reply, withFields } from "../../web/http/reply.ts";
import { isEncrypted, type WebRequest } from "../../web/http/request.ts";
import type { Buckets } from "./buckets.ts";
import { isIndexed } from "./merged_keys.ts";
import {
  encodeFacts,
  etagOf,
  factsIn,
  metaFields,
  modifiedIn,
  rangeOfPart,
  sumFields,
  writtenSecond,
} from "./object_facts.ts";
import { checkBucketName, nameOf, namesIn, plainName } from "./object_name.ts";
import { Payload } from "./payload.ts";
import { errorOfStatus, preconditionFailed, S3Error } from "./s3_error.ts";
import { copySourceIn, numberIn, partsMax, type S3Request } from "./s3_request.ts";
import { fieldFrom } from "./signature.ts";
import { findVersion } from "./versions.ts";
import { writeLeaf, writeXml } from "./xml.ts";

/** How long to wait before the next try, in milliseconds: this server has not received the newer version yet. */
const retryMs = 10;

/** The largest file that is read to find out its MD5, in bytes: programs ask for the header of each file in a list. */
const describedBytesMax = 8 * 1024 ** 2;

/** MD5s that were computed recently, in base64, by the SHA-256 of the content. */
const recentMd5s = new BoundedMap<string, string>(10_000);

/** Types that clients send if they do not know the type. */
const unknownType = /^(?:application|binary)\/octet-stream$/i;

/** Settings of {@linkcode Objects}. */
export interface ObjectOptions {
  /** The largest object, in bytes. */
  readonly bytesMax: number;
  /** Whether objects cannot be replaced or deleted. */
  readonly isAppendOnly: boolean;
  /** The locks of WebDAV; absent without it. */
  readonly locks: Locks | undefined;
}

/** The conditions of a request, by the names of HTTP's header fields. */
type Conditions = Partial<Record<typeof conditionNames[number], string | undefined>>;

/** The metadata with which a file is put: everything but its name and content. */
interface Description {
  readonly contentType: string | undefined;
  readonly facts: Facts;
  /** The objects whose content it copies. */
  readonly sources?: NameOptions["sources"];
}

/** The objects of all buckets. */
export class Objects {
  readonly #backend: Files;
  readonly #buckets: Buckets;
  readonly options: ObjectOptions;

  constructor(backend: Files, buckets: Buckets, options: ObjectOptions) {
    this.#backend = backend;
    this.#buckets = buckets;
    this.options = options;
  }

  /**
   * The newest record of an object; `undefined` if there is none.
   *
   * @throws {S3Error} If no bucket can have this name.
   */
  async find(bucket: string, key: string, options?: Pick<LookOptions, "skipsBody">): Promise<ClientFile | undefined> {
    checkBucketName(bucket);
    const object = { bucket, key };
    const [name = "", marker] = namesIn(this.#backend, object);
    const plain = plainName(bucket, key);
    const findFile = async () => isLongerThan(name, nameBytesMax) ? undefined : await this.findFile(name, options);
    if (name === plain && isName(name)) return await findFile();
    const guess = { isGuess: true };
    // Comes first: the object may become an ordinary file at this moment.
    const legacy = await this.findFile(legacyNameOf(object), guess);
    const found = await findFile();
    const newest = newerOf(found ?? await this.#findFolder(marker), legacy);
    if (newest !== undefined || plain === name || nameError(plain) !== undefined) return newest;
    // An old file, whose name would be replaced today. If it is in the index, it has another key.
    const old = await this.findFile(plain, guess);
    return old === undefined || await isIndexed(this.#backend, old) ? undefined : old;
  }

  /** The newest record of a file. */
  async findFile(name: string, options?: LookOptions): Promise<ClientFile | undefined> {
    const here = lookHere(this.#backend, name, options);
    if (here === "missing") return undefined;
    if (here !== "unknown") return here;
    const found = await findRecord(this.#backend, name, options);
    if (found.outcome === "missing") return undefined;
    if (found.outcome === "unknown") throw errorOfStatus(found.status, found.error);
    if (!isInRing(found.record)) return found.record;
    // The answer of another server has only a part of the record.
    const [whole] = await listOrEmpty(this.#backend, { prefix: name, limit: 1 });
    return whole?.stamp === found.record.stamp ? whole : found.record;
  }

  /**
   * Finds an object, or one of its older versions.
   *
   * @throws {S3Error} If there is none.
   * @throws {ResourceError} 503 if only a server which is off has it: also a HEAD would confirm a stored copy.
   */
  async get(bucket: string, key: string, version?: string): Promise<ClientFile> {
    const record = await this.find(bucket, key);
    if (version !== undefined && version !== "null" && version !== record?.stamp) {
      return await findVersion(this.#backend, fileOf({ bucket, key }), version);
    }
    if (record !== undefined && isMissing(this.#backend, record.name)) throw missingError(record.name);
    if (record !== undefined) return record;
    await this.#buckets.check(bucket);
    throw noSuchKey();
  }

  /** Answers a GET or a HEAD. */
  async read({ request, bucket, key, query }: S3Request): Promise<Reply> {
    const version = query.get("versionId");
    const record = await this.get(bucket, key, version);
    const { headers, method } = request;
    const facts = factsOf(record);
    const asked = { ...fieldsOf(record, facts), ...overridesIn(query) };
    const fields = facts.guest ? asGuestFile(asked) : asked;
    const verdict = judgeObject(record, headers, { isRead: true });
    if (verdict === "failed") throw preconditionFailed();
    if (verdict === "notModified") {
      const { ETag, "Last-Modified": date, "Content-Security-Policy": policy } = fields;
      const headers = { "ETag": ETag, "Last-Modified": date, "Content-Security-Policy": policy };
      return { status: 304, headers };
    }
    const part = partIn(query, record, facts);
    const range = part ?? rangeIn(headers.range, record.size);
    const { start, end } = range ?? { start: 0, end: record.size };
    const reply = {
      status: range === undefined ? 200 : 206,
      headers: {
        ...fields,
        ...headers["x-amz-checksum-mode"] !== undefined && range === undefined && sumFields(facts.sum),
        "x-amz-version-id": version,
        "Accept-Ranges": "bytes",
        "Content-Length": String(end - start),
        ...range !== undefined && { "Content-Range": formatContentRange(range, record.size) },
        ...part !== undefined && facts.parts && { "x-amz-mp-parts-count": String(part.count) },
      },
    };
    if (method === "HEAD") return withFields(reply, await this.#md5FieldOf(record, facts));
    const body = await this.open(record, range);
    if (body.bytes === undefined) {
      const chunks = body.chunks({ start, end }, { isLent: true, isEncrypted: isEncrypted(request) });
      return { ...reply, body: chunks, release: () => body.close() };
    }
    body.close();
    return { ...reply, body: body.bytes.subarray(start, end) };
  }

  /**
   * The MD5 of a file that has not come over S3, in the field in which rclone looks for it. rclone compares dates to
   * the nanosecond, and a ring stores milliseconds: without an MD5, rclone would upload all files again.
   */
  async #md5FieldOf(record: ClientFile, { etag }: Facts): Promise<ReplyFields> {
    const { sha256, size } = record;
    if (etag !== undefined || sha256 === undefined || size > describedBytesMax) return {};
    const md5 = recentMd5s.get(sha256) ?? hash("md5", await this.#readSmall(record), "buffer").toString("base64");
    recentMd5s.set(sha256, md5);
    return { "x-amz-meta-md5chksum": md5 };
  }

  /** Opens the content of a file, here or at another server. A mounted folder asks its store only for the `range`. */
  async open(record: ClientFile, range?: BodyRange): Promise<BodyReader> {
    const { name } = record;
    const here = this.#backend.openBody(record.sha256);
    if (here !== undefined) return here;
    const isHere = this.#backend.look(name)?.stamp === record.stamp;
    const found = await askRing(
      this.#backend,
      { type: "GET", item: name, ...(isHere && { bodyLost: true }) },
      range && { part: `bytes=${range.start}-${range.end - 1}` },
    );
    if (found.outcome === "unknown") throw errorOfStatus(found.status, found.error);
    if (found.outcome === "missing") throw noSuchKey();
    if (found.body !== undefined && tagOf(found.record) === tagOf(record)) return found.body;
    found.body?.close();
    throw new S3Error("ServiceUnavailable", "The object has changed in the meantime; try again");
  }

  /** Answers a PUT with a body. */
  async put(ask: S3Request): Promise<Reply> {
    const { request, bucket, key } = ask;
    const { headers } = request;
    const facts = factsIn(headers);
    await this.#buckets.open(bucket);
    const name = nameOf(this.#backend, bucket, key);
    const { fileBytesMax: bytesMax = this.options.bytesMax } = this.#backend.folderOf(name);
    // Refuses the request before the client sends the body.
    await this.checkWrite(request, name);
    const payload = new Payload(request, { bytesMax, chunkKey: ask.chunkKey, chunks: ask.form?.file });
    const modified = modifiedIn(facts);
    const put = await this.receive(name, payload, { contentType: headers["content-type"], modified, facts });
    const { md5: etag, sum } = payload;
    // The bucket may have been deleted while the body arrived.
    await this.#buckets.open(bucket);
    const answer = await this.store(request, put, {
      contentType: headers["content-type"],
      facts: { ...facts, etag, ...(sum && { sum }) },
    });
    // The store of a mounted folder has another ETag if the object was sent to it in parts.
    const given = answer.etag ?? etag;
    return { status: 200, headers: { "ETag": `"${given}"`, ...sumFields(sum) } };
  }

  /**
   * Checks whether a lock or the conditions of a request forbid a write now. They are checked again before the write.
   *
   * @throws {S3Error} If they do.
   */
  async checkWrite(request: WebRequest, name: string): Promise<void> {
    await this.checkLock(request, name);
    const { headers } = request;
    if (hasConditions(headers)) checkConditions(await this.findFile(name), headers);
  }

  /**
   * Receives the content of a file.
   *
   * @throws {StatusError} If there is no space for it.
   * @throws {S3Error} If it does not match its checksums.
   */
  async receive(
    name: string,
    payload: Pick<Payload, "size" | "source">,
    { contentType, modified, facts, isInParts, isKnown, freedBytes }: {
      /** See `LackOptions.freedBytes`. */
      readonly freedBytes?: number | undefined;
      readonly isKnown?: boolean;
      readonly isInParts?: boolean;
      readonly contentType?: string | undefined;
      readonly modified?: number | undefined;
      readonly facts?: Facts;
    } = {},
  ): Promise<PutRequest> {
    const { size, source } = payload;
    const more = facts && encodeFacts(facts);
    const file = { name, size, contentType, modified, more, isInParts, isKnown, areKeys: true };
    const options = { areKeys: true, freedBytes };
    // A mounted folder sends the body on to its store, which must not get a wrong one.
    if (!(payload instanceof Payload) || !this.#backend.folderOf(name).hasRecords) {
      return await receiveIfAccepted(this.#backend, file, { ...options, source });
    }
    const put = await receiveIfAccepted(this.#backend, { ...file, sha256: payload.sha256 }, {
      ...options,
      source: payload.unhashedSource,
    });
    payload.checkSha256(put.sha256);
    return put;
  }

  /** Stores a file whose content is received, if the conditions of the request hold. */
  async store(request: WebRequest, put: PutRequest, { contentType, facts, sources }: Description): Promise<FileAnswer> {
    const object = objectOf({ name: put.item });
    const [file = put.item, marker] = namesIn(this.#backend, object);
    const before = marker === undefined
      ? undefined
      : await this.findFile(marker, { isGuess: true }) ?? this.#backend.look(marker);
    // The permissions of an object do not apply to the files in a folder, and the other way round.
    const isFolder = marker !== undefined && put.size === 0 && facts.acl === undefined &&
      (before === undefined || factOf(before, "acl") === undefined);
    const [item, other] = isFolder ? [marker, file] : [file, marker];
    await this.checkLock(request, item);
    // A copy keeps the type.
    const types = contentType === undefined
      ? { contentType: put.contentType, type: facts.type }
      : typesOf(put, contentType);
    const spelling = isFolder ? object.key.slice(0, -1) : object.key;
    const key = isName(spelling) ? undefined : spelling;
    const more = encodeFacts({ ...facts, type: types.type, key });
    const ask = { ...put, item, contentType: types.contentType, more };
    const options = { areKeys: true, setsKey: true, setsAcl: facts.acl !== undefined, ...(sources && { sources }) };
    const answer = await this.#write(ask, request.headers, options);
    // A key with a slash at its end has either a file or a folder.
    const replaced = other === undefined
      ? undefined
      : isFolder
      ? await this.findFile(other, { isGuess: true })
      : await this.#findFolder(other);
    if (replaced !== undefined) {
      const { name, stamp } = replaced;
      await this.#backend.request({ type: "DELETE", item: name, replaces: stamp });
    }
    return answer;
  }

  /** The marker of a folder, if it is an object, too: a folder with its own permissions is not. */
  async #findFolder(marker: string | undefined): Promise<ClientFile | undefined> {
    const record = marker === undefined ? undefined : await this.findFile(marker, { isGuess: true });
    return record && objectToIndex(record) && record;
  }

  /**
   * Writes an object, if its current version meets the conditions.
   *
   * @throws {S3Error} If they do not, or the write fails.
   */
  async #write(ask: PutRequest, headers: Conditions, options: NameOptions): Promise<FileAnswer> {
    const { isAppendOnly } = this.options;
    const isFree = !hasConditions(headers) && !isAppendOnly;
    const plan = async (refusal: FileAnswer | undefined): Promise<WritePlan<FileAnswer>> => {
      if (refusal !== undefined) {
        if (ask.replaces !== undefined) throw preconditionFailed();
        await delay(retryMs);
      }
      if (isFree) return { ask };
      const record = await this.findFile(ask.item);
      checkConditions(record, headers);
      if (!isAppendOnly || record === undefined) return { ask: { ...ask, replaces: record?.stamp ?? "" } };
      if (ask.sha256 !== record.sha256) throw appendOnly();
      if (isUnstored(this.#backend, record.name)) return { ask: { ...ask, replaces: record.stamp } };
      // Clients repeat an upload if they did not receive the answer.
      return { result: { type: "PUT", item: ask.item, status: 200, stamp: record.stamp } };
    };
    const written = await writeIfUnchanged(this.#backend, { plan, options });
    if (written === undefined) {
      throw new S3Error("OperationAborted", "Other clients keep changing this object; try again");
    }
    const answer = "result" in written ? written.result : written.answer;
    if (answer.status >= 300) throw errorOfStatus(answer.status, answer.error);
    return answer;
  }

  /** Answers a PUT that copies another object. The content is not sent again. Returns the answer in XML. */
  async copy(ask: S3Request): Promise<string> {
    const { request, bucket, key } = ask;
    const { headers } = request;
    const isReplaced = headers["x-amz-metadata-directive"]?.toString().toUpperCase() === "REPLACE";
    const given = factsIn(headers);
    await this.#buckets.open(bucket);
    const name = nameOf(this.#backend, bucket, key);
    for (let tries = 0;; tries++) {
      const source = await this.sourceOf(request);
      const here = await this.find(bucket, key);
      const isSame = here?.name === source.name && here.stamp === source.stamp;
      if (isSame && !isReplaced) {
        const message = "An object can only be copied to itself to change its metadata: send " +
          "x-amz-metadata-directive: REPLACE";
        throw new S3Error("InvalidRequest", message);
      }
      try {
        // A move to another form of the key deletes the source next. The tag makes it an upload (`deletions.ts`).
        const isRespelled = isSame && copySourceIn(headers).key !== key;
        const facts = isReplaced ? { ...given, ...(isRespelled && { etag: etagOf(source) }) } : { acl: given.acl };
        return await this.#copyVersion(request, { source, name, given: facts, isReplaced });
      } catch (error) {
        // The content of an object that was replaced meanwhile may be gone.
        const isOurs = error instanceof S3Error && error.status < 500;
        const newer = isOurs || tries >= triesMax ? source : await this.findFile(source.name);
        if (newer?.stamp === source.stamp) throw error;
      }
    }
  }

  /** Opens an object for everybody, or closes it. Returns `false` if another client has replaced it meanwhile. */
  async setPublic(request: WebRequest, source: ClientFile, isPublic: boolean): Promise<boolean> {
    const given: Facts = { acl: isPublic ? "public-read" : "private" };
    const name = fileOf(objectOf(source));
    const replaces = toName(source.name) === toName(name) ? source.stamp : undefined;
    try {
      await this.#copyVersion(request, { source, name, given, isReplaced: false, replaces });
      return true;
    } catch (error) {
      if (error instanceof S3Error && error.status === 412) return false;
      throw error;
    }
  }

  async #copyVersion(request: WebRequest, { source, name, given, isReplaced, replaces }: {
    readonly source: ClientFile;
    readonly name: string;
    /** Facts that replace those of the source. */
    readonly given: Facts;
    /** Whether it gets new metadata, with a new type and date. */
    readonly isReplaced: boolean;
    /** The stamp that the file has to have. */
    readonly replaces?: ClientFile["stamp"] | undefined;
  }): Promise<string> {
    const { size, contentType } = source;
    const givenType = isReplaced ? request.headers["content-type"] : undefined;
    const isSame = toName(source.name) === toName(name);
    if (this.options.isAppendOnly && isSame) throw appendOnly();
    const refusal = this.#backend.putRefusal(name, size, { areKeys: true, isStored: true });
    if (refusal !== undefined) throw errorOfStatus(refusal.status, refusal.error);
    const modified = isReplaced ? modifiedIn(given) : source.modified;
    const facts = { ...factsOf(source), joins: undefined, ...given };
    const content = isInRing(source)
      ? {
        type: "PUT" as const,
        item: name,
        sha256: source.sha256,
        size,
        ...(size <= inlineBytesMax && { body: await this.#readSmall(source) }),
      }
      : await receiveCopy(this.#backend, source, {
        name,
        contentType: givenType ?? contentType,
        more: encodeFacts(facts),
      });
    const answer = await this.store(
      request,
      { ...content, contentType, modified: modified ?? Date.now(), ...(replaces !== undefined && { replaces }) },
      { contentType: givenType, facts, sources: [source] },
    );
    const stamp = answer.stamp ?? source.stamp;
    return describeCopy("CopyObjectResult", { etag: etagOf(source), stamp });
  }

  async #readSmall(record: ClientFile): Promise<Uint8Array> {
    const body = await this.open(record);
    using _ = closing(body);
    return body.bytes ?? new Uint8Array(await new Response(ReadableStream.from(body.chunks())).arrayBuffer());
  }

  /**
   * Finds the object that `x-amz-copy-source` names.
   *
   * @throws {S3Error} If there is none, or it does not meet the conditions.
   */
  async sourceOf({ headers }: WebRequest): Promise<ClientFile> {
    const { bucket, key, version } = copySourceIn(headers);
    const record = await this.get(bucket, key, version);
    const conditions: Record<string, string | undefined> = {};
    for (const name of conditionNames) {
      conditions[name] = headers[`x-amz-copy-source-${name}`]?.toString();
    }
    const verdict = judgeObject(record, conditions, { isRead: true });
    if (verdict !== "proceed") throw preconditionFailed();
    return record;
  }

  /** @throws {S3Error} If a lock of WebDAV forbids a write to a file. */
  async checkLock(request: WebRequest, name: string): Promise<void> {
    const problem = await this.options.locks?.refusalOf(request, { type: "file", name, root: "" });
    if (problem !== undefined) throw errorOfStatus(problem.status, problem.detail);
  }
}

/** The answer to a copy: XML, unlike that to a PUT. */
export function describeCopy(
  root: "CopyObjectResult" | "CopyPartResult",
  { etag, stamp }: { readonly etag: string; readonly stamp: ClientFile["stamp"] },
): string {
  const date = new Date(writtenSecond({ stamp })).toISOString();
  return writeXml(root, writeLeaf("LastModified", date) + writeLeaf("ETag", `"${etag}"`));
}

function fieldsOf(record: ClientFile, facts: Facts): ReplyFields {
  return {
    "Content-Type": facts.type ?? record.contentType,
    "ETag": `"${etagOf(record, facts)}"`,
    "Last-Modified": formatHttpDate(writtenSecond(record)),
    ...storedFieldsOf(record),
    ...metaFields(record, facts),
  };
}

/** The fields of a guest's object: no browser runs it, whatever type a signed link asks for. */
function asGuestFile(fields: ReplyFields): ReplyFields {
  const { "Content-Type": asked = "" } = fields;
  const type = isCodeType(asked) ? plainTextType : asked;
  return { ...fields, "Content-Type": type, "Content-Security-Policy": dataPolicyFor(type) };
}

/** Fields that a link sets for the reply, as in `?response-content-disposition=attachment`. */
function overridesIn(query: S3Request["query"]): ReplyFields {
  const fields: Record<string, string> = {};
  for (const [name, canonical] of [...storedFieldNames, ["content-type", "Content-Type"] as const]) {
    const value = query.get(`response-${name}`);
    if (value !== undefined) fields[canonical] = fieldFrom(`response-${name}`, value);
  }
  return fields;
}

/**
 * The content type of a file for HTTP, and the one for S3 if it differs. Uses the type that the client has sent, except
 * the type for unknown content. For HTTP, text files also have a charset.
 */
function typesOf(
  { contentType }: PutRequest,
  given: string,
): { readonly contentType: string; readonly type: string | undefined } {
  const isUsable = given.length <= contentTypeLengthMax && /^[ -~]+$/.test(given);
  if (!isUsable || unknownType.test(given) || given === contentType) {
    return { contentType, type: undefined };
  }
  const essence = (type: string) => type.split(";", 1)[0]?.trim().toLowerCase();
  return essence(given) === essence(contentType)
    ? { contentType, type: given }
    : { contentType: given, type: undefined };
}

const conditionNames = ["if-match", "if-none-match", "if-modified-since", "if-unmodified-since"] as const;

function hasConditions(headers: Conditions): boolean {
  return headers["if-match"] !== undefined || headers["if-none-match"] !== undefined;
}

/** Evaluates the conditions in a request, as for HTTP. */
export function judgeObject(
  record: ClientFile | undefined,
  conditions: Conditions,
  { isRead }: { readonly isRead: boolean },
): Verdict {
  const quoted: Conditions = {};
  for (const name of conditionNames) {
    const value = conditions[name];
    // Some clients leave out the quotes of a tag.
    if (value !== undefined) quoted[name] = /^[\w-]+$/.test(value) ? `"${value}"` : value;
  }
  const current = record && { etag: withoutSuffix(`"${etagOf(record)}"`), modified: writtenSecond(record) };
  return judge(quoted, { current, isRead });
}

/** @throws {S3Error} If the conditions of a write do not hold. */
function checkConditions(record: ClientFile | undefined, headers: Conditions): void {
  if (record === undefined && headers["if-match"] !== undefined) throw noSuchKey();
  const conditions = { "if-match": headers["if-match"], "if-none-match": headers["if-none-match"] };
  if (judgeObject(record, conditions, { isRead: false }) !== "proceed") throw preconditionFailed();
}

/** The part that `?partNumber=` asks for. */
function partIn(
  query: S3Request["query"],
  { size }: ClientFile,
  { parts }: Facts,
): BodyRange & { readonly count: number } | undefined {
  if (!query.has("partNumber")) return undefined;
  const number = numberIn({ query }, "partNumber", { absent: 0, max: partsMax });
  const place = rangeOfPart(number, { size, parts });
  if (place === undefined) throw new S3Error("InvalidPart", "The object has no such part");
  return place;
}

/** The range in a request. S3 ignores several ranges. */
function rangeIn(header: string | undefined, size: number): BodyRange | undefined {
  if (header === undefined) return undefined;
  const verdict = parseRange(header, size);
  if (verdict.type === "unsatisfiable") {
    throw new S3Error("InvalidRange", `The object has ${size} bytes`);
  }
  return verdict.type === "parts" && verdict.parts.length === 1 ? verdict.parts[0] : undefined;
}

function noSuchKey(): S3Error {
  return new S3Error("NoSuchKey", "There is no such object");
}

/** The error for requests that `--append-only` forbids. */
export function appendOnly(): S3Error {
  const message = "This server accepts new objects, but never changes or deletes them (--append-only)";
  return new S3Error("AccessDenied", message);
}

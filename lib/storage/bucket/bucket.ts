/**
 * Buckets: a client for object stores that speak S3, such as Amazon's, MinIO, Ceph, or another ring.
 *
 * Memory is bounded: a download is read as it arrives, and an upload is cut into parts, of which a few are in memory at
 * a time. So each part can be sent again. Requests are repeated while a store is busy (`store_client.ts`). Errors are
 * of the class `BucketError`.
 *
 * Source: Amazon S3 API Reference.
 */
import { hash } from "node:crypto";
import { mountPartBytes, partBytesOf } from "../../protocol/internal_files/mount.ts";
import { storedFieldNames } from "../../protocol/records/facts.ts";
import type { ByteRange } from "../../protocol/requests.ts";
import { encodeText } from "../../runtime/aws_signature.ts";
import { childElements } from "../../runtime/xml.ts";
import { ignoring } from "../../runtime/errors.ts";
import { BucketError, changedMeanwhile } from "./bucket_error.ts";
import type {
  BucketAddress,
  BucketLimits,
  BucketObject,
  Credentials,
  Download,
  GetOptions,
  ListOptions,
  ListPage,
  ObjectFields,
  PutOptions,
  WriteCondition,
} from "./bucket_types.ts";
import { PartUploads } from "./part_uploads.ts";
import { type Body, etagIn, fieldsOf, skip, StoreClient } from "./store_client.ts";
import type { StoreAnswer } from "./store_connection.ts";
import { joinMs, partsOf, storeMs, transferMsMax, Upload } from "./upload.ts";

const metaPrefix = "x-amz-meta-";

/** The largest object that a store copies in one request, and the parts of a larger one, in bytes. */
const copyBytesDefault = 5 * 1024 ** 3;

/** The most objects and folders in a page of a list. */
const pageMax = 1000;

/** The last character: no key in a folder comes after the folder with it. */
const lastCharacter = "\u{10ffff}";

/** A client for one bucket, or a part of it. Keys are those below the prefix. */
export class Bucket {
  readonly address: BucketAddress;
  readonly #client: StoreClient;
  readonly #partBytes: number;
  readonly #copyBytesMax: number;
  #conditionForm: ConditionForm = "bare";

  constructor(address: BucketAddress, credentials: Credentials, limits: BucketLimits = {}) {
    const { partBytes = mountPartBytes, copyBytesMax = copyBytesDefault, patience } = limits;
    this.address = address;
    this.#client = new StoreClient(address, credentials, patience);
    this.#partBytes = partBytes;
    this.#copyBytesMax = copyBytesMax;
  }

  /** False after the store has refused a write because it has a condition. */
  get sendsConditions(): boolean {
    return this.#conditionForm !== "none";
  }

  /** Ends all connections to the store. */
  close(): void {
    this.#client.close();
  }

  /** Uploads to a key whose parts come from elsewhere. */
  uploadsTo(key: string): PartUploads {
    return new PartUploads(this.#client, {
      key: this.#keyOf(key),
      headersOf,
      writeIf: async (condition, write) => {
        await this.#check(key, condition);
        return await this.#writeIf(key, condition, write);
      },
    });
  }

  /** Describes an object; `undefined` if there is none. */
  async head(
    key: string,
    { signal }: { readonly signal?: AbortSignal | undefined } = {},
  ): Promise<BucketObject | undefined> {
    try {
      const call = { method: "HEAD", key: this.#keyOf(key), signal } as const;
      return await this.#client.ask(call, async (answer) => {
        await skip(answer);
        return isFolder(answer) ? undefined : objectOf(key, answer.headers);
      });
    } catch (error) {
      if (!(error instanceof BucketError)) throw error;
      if (error.status === 404) return undefined;
      if (error.status === undefined || error.kind === "unavailable") throw error;
      // The answer to a HEAD has no reason, that to a GET has one.
      const found = await this.get(key, { range: { start: 0, end: 1 }, signal });
      if (found === undefined && error.status === 400) return undefined;
      found?.close();
      throw error;
    }
  }

  /** Reads an object; `undefined` if there is none. */
  async get(key: string, options: GetOptions = {}): Promise<Download | undefined> {
    try {
      const first = await this.#open(key, options);
      if (isFolder(first)) return void first.close();
      const object = objectOf(key, first.headers);
      const range = rangeOf(first.headers, object.size);
      return {
        object,
        range,
        body: this.#read(first, { object, range, signal: options.signal }),
        close: () => first.close(),
      };
    } catch (error) {
      if (error instanceof BucketError && error.isMissing) return undefined;
      throw error;
    }
  }

  #open(key: string, { range, ifMatch, signal }: GetOptions, repeatMs?: number): Promise<StoreAnswer> {
    return this.#client.ask({
      method: "GET",
      key: this.#keyOf(key),
      signal,
      repeatMs,
      headers: {
        ...range && { "range": `bytes=${range.start}-${range.end - 1}` },
        ...ifMatch !== undefined && { "if-match": `"${ifMatch}"` },
      },
    }, (answer) => {
      if (range === undefined || answer.status === 206 || isFolder(answer)) return answer;
      answer.close();
      throw new BucketError("failed", "The store cannot send a part of an object");
    });
  }

  /** Reads a body. If the connection breaks, it asks for the rest. */
  async *#read(
    first: StoreAnswer,
    { object, range, signal }: Pick<Download, "object" | "range"> & Pick<GetOptions, "signal">,
  ): AsyncGenerator<Uint8Array, void, void> {
    let { start } = range;
    for (let answer = first, read = 0;; read = 0) {
      try {
        for await (const chunk of answer.body) {
          read += chunk.length;
          start += chunk.length;
          yield chunk;
        }
        return;
      } catch (error) {
        const isBroken = error instanceof BucketError && error.kind === "unavailable";
        if (!isBroken || read === 0) throw error;
      }
      const rest = { range: { start, end: range.end }, ifMatch: object.etag, signal };
      answer = await this.#open(object.key, rest, transferMsMax);
    }
  }

  /**
   * Writes an object. A large one is sent in parts; it appears when all have arrived. If the source of the chunks
   * fails, nothing is written.
   *
   * @throws {BucketError} `conflict` if a condition does not hold.
   * @throws {RangeError} If the body has not `size` bytes.
   */
  async put(key: string, chunks: AsyncIterable<Uint8Array>, options: PutOptions = {}): Promise<BucketObject> {
    const { size } = options;
    const partBytes = partBytesOf(size ?? 0, this.#partBytes);
    const parts = partsOf(chunks, { size, partBytes });
    try {
      const first = await parts.next();
      if (first.done) throw new TypeError("A body has at least one part");
      const { value: body } = first;
      if (size === undefined ? body.bytes.length === partBytes : size > partBytes) {
        return await this.#join(key, options, async (upload) => {
          await upload.send(body);
          let sent = body.bytes.length;
          for await (const part of parts) {
            await upload.send(part);
            sent += part.bytes.length;
          }
          return sent;
        });
      }
      // Fails if the body is longer than it should be.
      await parts.next();
      return await this.#putWhole(key, body, options);
    } finally {
      await parts.return();
    }
  }

  async #putWhole(key: string, body: Body, options: PutOptions): Promise<BucketObject> {
    const call = { method: "PUT", key: this.#keyOf(key), body, answerMs: storeMs } as const;
    return await this.#writeIf(
      key,
      options,
      (conditions) =>
        this.#client.ask({
          ...call,
          signal: options.signal,
          headers: { ...headersOf(options), ...conditions },
          findWritten: async () => {
            const found = await this.head(key);
            return found?.etag === hash("md5", body.bytes, "hex") ? found : undefined;
          },
        }, async (answer) => {
          await skip(answer);
          const { etag, date } = answer.headers;
          return writtenObject(key, { size: body.bytes.length, etag: etagIn(etag), date }, options);
        }),
    );
  }

  /**
   * Sends a write that has a condition: `write` gets the header fields for it. Most stores expect an ETag without
   * quotes, and some with quotes, as in HTTP. Backblaze refuses conditions: then the client only checks the object
   * beforehand.
   *
   * @throws {BucketError} `conflict` if the condition does not hold.
   */
  async #writeIf<Result>(
    key: string,
    condition: WriteCondition & { readonly signal?: AbortSignal | undefined },
    write: (headers: Readonly<Record<string, string>>) => Promise<Result>,
  ): Promise<Result> {
    const { ifMatch, ifNoneMatch, signal } = condition;
    const form = this.#conditionForm;
    const writeAs = async (other: ConditionForm) => {
      if (other === "none") await this.#check(key, condition);
      const result = await write(conditionsOf(condition, other));
      this.#conditionForm = other;
      return result;
    };
    if (ifMatch === undefined && ifNoneMatch === undefined) return await write({});
    try {
      return await writeAs(form);
    } catch (error) {
      if (!(error instanceof BucketError) || form === "none") throw error;
      if (error.status === 501) return await writeAs("none");
      const isMisread = error.status === 412 && ifMatch !== undefined &&
        (await this.head(key, { signal }))?.etag === ifMatch;
      if (isMisread) return await writeAs(form === "bare" ? "quoted" : "bare");
      throw error;
    }
  }

  /** Makes an object from the parts that `send` sends. It returns their size. */
  async #join(key: string, options: PutOptions, send: (upload: Upload) => Promise<number>): Promise<BucketObject> {
    const upload = await Upload.begin(this.#client, {
      key: this.#keyOf(key),
      headers: headersOf(options),
      signal: options.signal,
    });
    try {
      const size = await send(upload);
      await this.#check(key, options);
      const isWritten = async (etag: string) => (await this.head(key))?.etag === etag;
      const etag = await this.#writeIf(key, options, (conditions) => upload.complete(conditions, isWritten));
      return writtenObject(key, { size, etag }, options);
    } catch (error) {
      await upload.abort();
      throw error;
    }
  }

  /**
   * Checks the conditions of a write, for stores that ignore them.
   *
   * @throws {BucketError}
   */
  async #check(
    key: string,
    { ifMatch, ifNoneMatch, signal }: WriteCondition & Pick<PutOptions, "signal">,
  ): Promise<void> {
    if (ifMatch === undefined && ifNoneMatch === undefined) return;
    const found = await this.head(key, { signal });
    if (ifNoneMatch === undefined ? found?.etag === ifMatch : found === undefined) return;
    throw new BucketError("conflict", changedMeanwhile, { code: "PreconditionFailed" });
  }

  /**
   * Deletes an object, if there is one.
   *
   * @throws {BucketError} `conflict` if `ifMatch` is given, and there is no object with this ETag.
   */
  async delete(key: string, options: Pick<PutOptions, "ifMatch" | "signal"> = {}): Promise<void> {
    await this.#check(key, options);
    await this.#writeIf(
      key,
      options,
      (headers) =>
        this.#client.ask({
          method: "DELETE",
          key: this.#keyOf(key),
          signal: options.signal,
          headers,
          findWritten: async () => await this.head(key) === undefined ? true : undefined,
        }, async (answer) => {
          await skip(answer);
          return true;
        }),
    );
  }

  /**
   * Lets the store copy an object, with its fields. Returns the copy; `undefined` if there is no object.
   *
   * @param fields Replaces all fields of the object.
   */
  async copy(
    from: string,
    to: string,
    { signal, fields }: { readonly fields?: ObjectFields | undefined; readonly signal?: AbortSignal | undefined } = {},
  ): Promise<BucketObject | undefined> {
    const source = await this.head(from, { signal });
    if (source === undefined) return undefined;
    const { size, etag } = source;
    const stored = fields ?? source;
    const path = [this.address.bucket, ...this.#keyOf(from).split("/")].map(encodeText).join("/");
    const headers = { "x-amz-copy-source": `/${path}`, "x-amz-copy-source-if-match": `"${etag}"` };
    if (size > this.#copyBytesMax) {
      return await this.#join(to, { ...stored, signal }, async (upload) => {
        for (let start = 0; start < size; start += this.#copyBytesMax) {
          const end = Math.min(start + this.#copyBytesMax, size);
          await upload.copy({ ...headers, "x-amz-copy-source-range": `bytes=${start}-${end - 1}` });
        }
        return size;
      });
    }
    const root = await this.#client.askXml({
      method: "PUT",
      key: this.#keyOf(to),
      signal,
      answerMs: joinMs,
      headers: { ...headers, ...fields && { "x-amz-metadata-directive": "REPLACE", ...headersOf(fields) } },
    });
    const result = fieldsOf(root);
    return writtenObject(to, { size, etag: etagIn(result.get("ETag")), date: result.get("LastModified") }, stored);
  }

  /** Lists objects. Most stores have them in the order of the bytes of their keys. */
  async list(options: ListOptions = {}): Promise<ListPage> {
    const { prefix = "", delimiter, after, next, max = pageMax, signal } = options;
    // An object can have the name of the folder that is listed.
    const skipsFolder = after !== undefined && after !== prefix && delimiter !== undefined && after.endsWith(delimiter);
    const root = await this.#client.askXml({
      method: "GET",
      signal,
      query: {
        "list-type": "2",
        // XML cannot have all characters.
        "encoding-type": "url",
        // Cloudflare refuses larger pages.
        "max-keys": String(Math.min(max, pageMax)),
        "prefix": this.#keyOf(prefix),
        ...delimiter !== undefined && { delimiter },
        ...after !== undefined && { "start-after": this.#keyOf(skipsFolder ? after + lastCharacter : after) },
        ...next !== undefined && { "continuation-token": next },
      },
    });
    const fields = fieldsOf(root);
    const isEncoded = fields.get("EncodingType") === "url";
    const keyIn = (text = "") => {
      return (isEncoded ? decodeKey(text) : text).slice(this.address.prefix.length);
    };
    const children = childElements(root).map((child) => [child.name, fieldsOf(child)] as const);
    const token = fields.get("NextContinuationToken");
    return {
      objects: children.filter(([name]) => name === "Contents").map(([, object]) => ({
        key: keyIn(object.get("Key")),
        size: Number(object.get("Size")),
        etag: etagIn(object.get("ETag")),
        modifiedMs: Date.parse(object.get("LastModified") ?? ""),
      })),
      folders: children.filter(([name]) => name === "CommonPrefixes").map(([, folder]) => keyIn(folder.get("Prefix"))),
      ...fields.get("IsTruncated") === "true" && token !== undefined && { next: token },
    };
  }

  #keyOf(key: string): string {
    return this.address.prefix + key;
  }
}

/**
 * Decodes a key in a list. One that is no UTF-8 stays as it is: no request can name it, but the others can be listed.
 */
function decodeKey(text: string): string {
  return ignoring([URIError], () => decodeURIComponent(text.replaceAll("+", " "))) ?? text;
}

/** The header fields that store the fields of an object. */
function headersOf({ type, headers, meta = {} }: ObjectFields): Record<string, string> {
  const named = Object.entries(meta).map(([name, value]) => [metaPrefix + name, value]);
  return { ...type !== undefined && { "content-type": type }, ...headers, ...Object.fromEntries(named) };
}

/** How a store expects the ETag in a condition: without quotes, with them, or not at all. */
type ConditionForm = "bare" | "quoted" | "none";

function conditionsOf({ ifMatch, ifNoneMatch }: WriteCondition, form: ConditionForm): Record<string, string> {
  if (form === "none") return {};
  return {
    ...ifMatch !== undefined && { "if-match": form === "quoted" ? `"${ifMatch}"` : ifMatch },
    ...ifNoneMatch !== undefined && { "if-none-match": ifNoneMatch },
  };
}

/** Whether an answer is about a folder: SeaweedFS sends one as an empty object, with an ETag that no object has. */
function isFolder({ headers }: StoreAnswer): boolean {
  return headers["content-length"] === "0" && /^$|-0$/.test(etagIn(headers.etag));
}

/** The object in the answer to a HEAD or a GET. */
function objectOf(key: string, headers: StoreAnswer["headers"]): BucketObject {
  const fields = Object.entries(headers);
  const stored = fields.filter(([name]) => storedFieldNames.has(name));
  const meta = fields.filter(([name]) => name.startsWith(metaPrefix)).map((
    [name, value],
  ) => [name.slice(metaPrefix.length), value]);
  const [, whole] = /\/(\d+)$/.exec(headers["content-range"] ?? "") ?? [];
  return {
    key,
    size: Number(whole ?? headers["content-length"]),
    etag: etagIn(headers.etag),
    modifiedMs: Date.parse(headers["last-modified"] ?? ""),
    type: headers["content-type"],
    headers: Object.fromEntries(stored),
    meta: Object.fromEntries(meta),
  };
}

/** The part of an object in the answer to a GET. */
function rangeOf({ "content-range": range }: StoreAnswer["headers"], size: number): ByteRange {
  const [, first, last] = /^bytes (\d+)-(\d+)\//.exec(range ?? "") ?? [];
  return first === undefined ? { start: 0, end: size } : { start: +first, end: Number(last) + 1 };
}

/** An object that was just written. */
function writtenObject(
  key: string,
  { size, etag, date }: { size: number; etag: string; date?: string | undefined },
  { type, headers = {}, meta = {} }: ObjectFields,
): BucketObject {
  const modifiedMs = Date.parse(date ?? "");
  return { key, size, etag, type, headers, meta, modifiedMs: Number.isNaN(modifiedMs) ? Date.now() : modifiedMs };
}

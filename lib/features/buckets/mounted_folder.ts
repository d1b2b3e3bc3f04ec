/**
 * A mounted folder: its files are in a bucket of another store, and not in the ring
 * (`lib/protocol/internal_files/mount.ts`).
 *
 * - Names, lists and conditions are those of the bucket. This server keeps no index, and asks the bucket each time. The
 *   stamp of a file is computed from its entity tag.
 * - `ring mount` notes how the store differs from Amazon S3 (`find_habits.ts`), and this server makes up for that.
 * - Small objects that were read are kept in memory, by their entity tags.
 * - A large upload is sent to the bucket in parts while it arrives. The last step, which makes the object visible,
 *   waits for the PUT request, because only that has the condition.
 */
import { Buffer } from "node:buffer";
import type { Files, ListQuery, NameOptions, ReceivedBody } from "../../files/backend.ts";
import type { ByteCache } from "../../files/byte_cache.ts";
import { currentRequester } from "../../files/client_changes.ts";
import type { BucketFile } from "../../files/client_file.ts";
import { readWhole } from "../../files/file_cache.ts";
import { isAscii, type NewFile, type PutRequest, sourceOf } from "../../files/file_request.ts";
import { asRefusal, MountError } from "../../files/problem.ts";
import { unlisted } from "../../files/walk.ts";
import { type Mount, mountedFileBytesMax } from "../../protocol/internal_files/mount.ts";
import { decomposed, pathBelow, toName } from "../../protocol/records/name.ts";
import type { ClientAnswer, FileAnswer, Replaceable, StoreHabits } from "../../protocol/requests.ts";
import { keyOfName, nameOfKey } from "../../protocol/records/object_key.ts";
import { emptySha256, type FileRecord, inlineBytesMax, pageOf } from "../../ring/file_record.ts";
import { stampOwner } from "../../ring/stamp.ts";
import type { FileRequest } from "../../ring/step.ts";
import { closing } from "../../runtime/closing.ts";
import { limitedLogger } from "../../runtime/log.ts";
import { hostAdvice } from "../../runtime/permissions.ts";
import { Queues } from "../../runtime/queues.ts";
import { isFault } from "../../runtime/system_faults.ts";
import { BytesReader } from "../../storage/body.ts";
import { Bucket } from "../../storage/bucket/bucket.ts";
import { BucketError } from "../../storage/bucket/bucket_error.ts";
import type { BucketObject, ObjectFields } from "../../storage/bucket/bucket_types.ts";
import type { PartUploads } from "../../storage/bucket/part_uploads.ts";
import { patienceDefault } from "../../storage/bucket/store_connection.ts";
import type { Answered, BodyRange, BodyReader } from "../../storage/store.ts";
import { BucketBody, describe, fieldsOf, type FoundObject, listedRecord, recordOf, stampOf } from "./bucket_file.ts";
import { findHabits } from "./find_habits.ts";
import { type KeyQuery, listKeys } from "./key_order.ts";
import { findFolderConflict, isAmbiguous } from "./key_rules.ts";
import type { ServedFolder } from "../../files/served_folder.ts";
import { Spool, type SpoolSpace, type UploadSlots } from "./upload_slots.ts";

/** The errors that may concern all files of a store. */
const storeFaults: readonly string[] = ["unavailable", "noBucket", "refused", "clock"];

/** How many uploads wait for their PUT request at most, and for how long, in milliseconds. */
const heldMax = 64;
const heldMsMax = 60_000;

/**
 * How long a request is repeated if the store does not answer, and if it is busy, in milliseconds. Clients wait during
 * this time: `ring` gives up after 10 s.
 */
const silentMs = 1500;
const busyMs = 7000;

/**
 * After the store has not answered a read, all requests fail at once for this long, in milliseconds (a circuit
 * breaker). Otherwise each of them would wait, and block programs that also read other files. A failed write proves
 * less: the store, or a proxy, may have cut off a slow upload.
 */
const pauseMs = 3000;

const log = limitedLogger("web");

/** Which object a write may replace: the one with this entity tag, none, or any. */
type Condition = { readonly ifMatch?: string; readonly ifNoneMatch?: "*" };

/** An upload that waits for its PUT request. */
interface HeldUpload {
  /** Makes the object visible if the condition holds. */
  readonly complete: (condition: Condition, put: PutRequest) => Promise<BucketObject>;
  readonly abort: () => void;
  /** Aborts the upload unless the request comes in time. */
  readonly timer: ReturnType<typeof setTimeout>;
}

/** An object in memory. */
export interface KeptObject {
  readonly etag: string;
  /** Its content, in the chunks in which it arrived. */
  chunks: readonly Uint8Array[];
}

interface MountedFolderOptions {
  readonly mount: Mount;
  /** When it was mounted, in milliseconds since 1970: a bucket has no dates of folders. */
  readonly since: number;
  /** Small objects that were read, by the names of their files. */
  readonly kept: ByteCache<KeptObject>;
  readonly slots: UploadSlots;
  readonly spoolSpace: SpoolSpace;
  /** Opens a body that is in the ring. */
  readonly openBody: (sha256: string) => BodyReader | undefined;
  /** Called after a write through this server, with the record that was replaced: the page of the ring shows it. */
  readonly onStored: (file: Omit<FileRecord, "sha256">, previous: Omit<FileRecord, "sha256"> | undefined) => void;
}

/** The files of one mounted folder. */
export class MountedFolder implements ServedFolder {
  readonly hasRecords = false;
  readonly groupsNames = true;
  readonly fileBytesMax = mountedFileBytesMax;
  readonly mount: Mount;
  readonly #options: MountedFolderOptions;
  readonly #bucket: Bucket | undefined;
  readonly #held = new Map<string, HeldUpload>();
  /** By file. Some stores ignore conditions, so this server checks them, and no write may come in between. */
  readonly #writes = new Queues();
  #lastUpload = 0;
  /** Present while the last request has failed because of the store; `since` is in milliseconds since 1970. */
  failing: { readonly since: number; readonly reason: string } | undefined;
  /** The last read that the store did not answer. */
  #failure: { readonly error: MountError; readonly at: number } | undefined;

  constructor(options: MountedFolderOptions) {
    const { mount } = options;
    const { endpoint, bucket, prefix, credentials } = mount;
    this.mount = mount;
    this.#options = options;
    const { region } = credentials ?? {};
    this.#bucket = credentials &&
      new Bucket({ endpoint: new URL(endpoint), bucket, prefix, region }, credentials, {
        patience: { ...patienceDefault, silentMs, busyMs },
      });
  }

  /** This server has no records of these files. The ring may still have files of that name, from before the mount. */
  look(): undefined {}

  /** The bucket itself refuses a file that it cannot store. */
  putRefusal(): undefined {}

  /** Answers a request for one file. Never rejects. */
  async request(ask: FileRequest, options?: NameOptions): Promise<Answered> {
    const { type, item } = ask;
    try {
      switch (ask.type) {
        case "GET":
          return await this.#get(item, options?.part);
        case "PUT":
          // An earlier write of this file may take long.
          clearTimeout(this.#held.get(ask.upload ?? "")?.timer);
          return { answer: await this.#writes.run(toName(item), () => this.#put(ask, options)) };
        case "DELETE":
          return { answer: await this.#writes.run(toName(item), () => this.#delete(item, ask.replaces)) };
        case "CHANGE":
          throw new TypeError("A CHANGE cannot be sent to a mounted folder");
      }
    } catch (error) {
      return { answer: { type, item, ...asRefusal(this.#errorFor(error)) } };
    }
  }

  /** The answer to a request about older versions. */
  get withoutVersions(): ClientAnswer {
    const error = `${this.mount.folder} is in a bucket, and the ring keeps no versions of its files`;
    return { type: "ERROR", status: 409, error };
  }

  /**
   * The files whose names begin with a prefix, in the order of their keys. With a delimiter, a group of names is one
   * record, whose name ends with the delimiter.
   *
   * @throws {MountError}
   */
  async list({ prefix = "", after = "", areKeys, ...query }: ListQuery): Promise<BucketFile[]> {
    // The names begin with the mounted folder as the client spells it.
    const folder = prefix.slice(0, prefix.length - pathBelow(prefix, this.mount.folder).length);
    const last = after.startsWith(folder) ? after.slice(folder.length) : "";
    if (areKeys) {
      const found = await this.#listKeys({ prefix: prefix.slice(folder.length), after: last, ...query });
      return found.map((object) => recordOf(object, folder + object.key));
    }
    const end = prefix.lastIndexOf("/") + 1;
    const [parent, start] = [prefix.slice(folder.length, end), prefix.slice(end)];
    const listIn = async (parentKey: string) => {
      const isInside = last.startsWith(parent);
      const found = await this.#listKeys({
        ...query,
        prefix: parentKey + (/^[^\u201b\u2400-\u2421\uff0e\uff0f\uff3c]*/.exec(start)?.[0] ?? ""),
        after: isInside ? parentKey + keyOfName(last.slice(parent.length)) : keyOfName(last),
      });
      return found.map((object) => {
        const isGroup = object.etag === "" && object.key.endsWith("/");
        const rest = object.key.slice(parentKey.length, isGroup ? -1 : undefined);
        const name = folder + parent + nameOfKey(rest) + (isGroup ? "/" : "");
        return recordOf(object, name);
      }).filter(({ name }) => name.startsWith(prefix));
    };
    const found = await listIn(keyOfName(parent));
    const other = found.length === 0 ? await this.#findForm(keyOfName(parent)) : undefined;
    return other === undefined ? found : await listIn(other);
  }

  /** The next objects, and the groups of objects. */
  async #listKeys(query: KeyQuery): Promise<readonly BucketObject[]> {
    if (this.#isRefused(query.prefix.replace(/[^/]*$/, ""))) return [];
    const { habits } = this.mount;
    const found = await listKeys((options) => this.#ask((bucket) => bucket.list(options)), { ...query, habits });
    const group = { size: 0, etag: "", modifiedMs: this.#options.since, type: "" };
    return found.map((entry) => "etag" in entry ? entry : { ...entry, ...group });
  }

  /** Whether the store would take this key for that of another object. */
  #isRefused(key: string): boolean {
    return this.mount.habits?.hasFlatKeys === false && isAmbiguous(key);
  }

  /** @throws {MountError} If a new object with this key would hide others, or be hidden. */
  async #assertFree(key: string, { areKeys = false }: NameOptions): Promise<void> {
    // S3 allows such keys, so its clients are refused only if the store is known to fail.
    if (this.mount.habits?.hasFlatKeys ?? areKeys) return;
    const error = await this.#ask((bucket) => findFolderConflict(bucket, key));
    if (error !== undefined) throw new MountError(error, { status: 409 });
  }

  /**
   * The key of an object, or of a folder with a slash at its end, that is the same text in another form of Unicode:
   * programs that use the store directly choose the form. `undefined` if there is none.
   */
  async #findForm(key: string): Promise<string | undefined> {
    if (isAscii(key)) return undefined;
    const segments = key.split("/");
    let found = [""];
    for (const [index, segment] of segments.entries()) {
      const isLast = index === segments.length - 1;
      const forms = [...new Set([segment, toName(segment), decomposed(segment)])];
      const candidates = found.flatMap((start) => forms.map((form) => start + form + (isLast ? "" : "/")));
      found = [];
      for (const candidate of candidates) {
        const [first] = await this.#listKeys({ prefix: candidate, after: "", limit: 1 });
        const isFound = isLast && segment !== "" ? first?.key === candidate : first !== undefined;
        if (isFound) found.push(candidate);
      }
    }
    return found[0];
  }

  /** Tests the store; `undefined` if that fails, as with a key that may only read. */
  async findHabits(): Promise<StoreHabits | undefined> {
    try {
      return await this.#ask(findHabits);
    } catch (error) {
      log.info(`Cannot test the store of ${this.mount.folder}: ${this.#errorFor(error).message}`);
      return undefined;
    }
  }

  /** Answers a client's LIST with the files that `files.list` returns. */
  async listPage(files: Pick<Files, "list">, query: ListQuery): Promise<ClientAnswer> {
    try {
      const found = await files.list(query);
      if (found === undefined) return { type: "ERROR", ...unlisted };
      const page = pageOf(found.map(listedRecord));
      const next = found.length > page.length ? page.at(-1)?.name : undefined;
      return { type: "LIST", status: 200, files: page, ...(next !== undefined && { next }) };
    } catch (error) {
      return { type: "ERROR", ...asRefusal(this.#errorFor(error)) };
    }
  }

  /**
   * Sends a large body to the bucket while it arrives. The object becomes visible with the PUT request.
   *
   * @throws {MountError} And what the source throws.
   */
  async receive(
    chunks: AsyncIterable<Uint8Array>,
    { name, contentType, size, more, areKeys }: NewFile,
  ): Promise<ReceivedBody> {
    const { key } = areKeys || isAscii(name) ? { key: this.#keyOf(name) } : await this.#find(name);
    await using spool = new Spool(chunks, this.#options.spoolSpace);
    const received = Promise.withResolvers<number>();
    const decided = Promise.withResolvers<Condition>();
    // The bucket reads the condition after the last chunk.
    const options: ObjectFields & Condition & { size?: number | undefined } = {
      ...fieldsOf(name, { contentType, more }),
      size,
    };
    async function* held(): AsyncGenerator<Uint8Array> {
      let bytes = 0;
      for await (const chunk of spool.chunks()) {
        bytes += chunk.length;
        yield chunk;
      }
      received.resolve(bytes);
      Object.assign(options, await decided.promise);
    }
    const give = await this.#options.slots.take(size, {
      ...currentRequester()?.sharesConnection && { meanwhile: (isWaiting) => spool.fill(isWaiting) },
    });
    const done = this.#change((bucket) => bucket.put(key, held(), options)).finally(give);
    const bytes = await Promise.race([received.promise, done.then(({ size }) => size)]);
    const upload = `${name} ${++this.#lastUpload}`;
    const abort = () => decided.reject(new MountError("The upload to the bucket was not completed in time; try again"));
    const timer = setTimeout(abort, heldMsMax);
    const end = () => {
      clearTimeout(timer);
      this.#held.delete(upload);
    };
    done.then(end, end);
    this.#held.set(upload, {
      abort,
      timer,
      complete: (condition) => {
        decided.resolve(condition);
        return done;
      },
    });
    if (this.#held.size > heldMax) this.#held.values().next().value?.abort();
    return { sha256: emptySha256, size: bytes, upload };
  }

  addressOf(name: string): string {
    const { endpoint, bucket, prefix, folder } = this.mount;
    return toName(`${endpoint}${bucket}/${prefix}${pathBelow(name, folder)}`);
  }

  prepareCopy({ name, size }: Pick<FileRecord, "name" | "size">): ReceivedBody {
    const upload = `copy ${name} ${++this.#lastUpload}`;
    const drop = () => {
      clearTimeout(timer);
      this.#held.delete(upload);
    };
    const timer = setTimeout(drop, heldMsMax);
    this.#held.set(upload, {
      abort: drop,
      timer,
      // A copy cannot have a condition in the bucket. `#put` has checked it a moment ago.
      complete: async (_, copy) => {
        drop();
        const fields = fieldsOf(copy.item, copy);
        const [from, to] = [this.#keyOf(name), this.#keyOf(copy.item)];
        const object = await this.#change((bucket) => bucket.copy(from, to, { fields }));
        if (object === undefined) throw new MountError(`${name} was deleted in the meantime`);
        return object;
      },
    });
    return { sha256: emptySha256, size, upload };
  }

  async withUploads<Result>(
    name: string,
    act: (uploads: PartUploads) => Promise<Result>,
    { makesObject = false } = {},
  ): Promise<Result> {
    const key = this.#keyOf(name);
    const pass = () => this.#change((bucket) => act(bucket.uploadsTo(key)));
    if (!makesObject) return await pass();
    return await this.#writes.run(toName(name), async () => {
      await this.#assertFree(key, { areKeys: true });
      return await pass();
    });
  }

  /** Ends the uploads that wait for their PUT request, and the connections. */
  close(): void {
    for (const { abort } of this.#held.values()) abort();
    this.#bucket?.close();
  }

  /** Turns an error of the bucket into one that is sent to the client. Throws all other errors. */
  asMountError(error: unknown): MountError {
    if (error instanceof MountError) return error;
    if (error instanceof Deno.errors.NotCapable) {
      const { hostname } = new URL(this.mount.endpoint);
      const message = `This server may not connect to ${hostname}, where ${this.mount.folder} is: ${
        hostAdvice(hostname)
      }`;
      return new MountError(message, { cause: error });
    }
    if (!(error instanceof BucketError)) throw error;
    const code = isFault(error.cause, "unknownAuthority") ? "unknownAuthority" : undefined;
    return new MountError(`Cannot use the bucket of ${this.mount.folder}: ${error.message}`, { cause: error, code });
  }

  /** The error to send to the client. Does not throw: an invalid answer of a store must not stop the server. */
  #errorFor(error: unknown): MountError {
    try {
      return this.asMountError(error);
    } catch (unexpected) {
      const { folder } = this.mount;
      log.error(() => `The store of ${folder} has sent an invalid answer: ${String(unexpected)}`);
      return new MountError(
        `Cannot use the bucket of ${folder}: the store has sent an invalid answer; see the log of this server`,
      );
    }
  }

  /** @throws {MountError} */
  async #ask<Result>(ask: (bucket: Bucket) => Promise<Result>, { isWrite = false } = {}): Promise<Result> {
    const [bucket, { folder }] = [this.#bucket, this.mount];
    if (bucket === undefined) {
      throw new MountError(
        `The key of the bucket of ${folder} cannot be decrypted with the secret of this ring: mount ${folder} again`,
      );
    }
    const { error: last, at = -Infinity } = this.#failure ?? {};
    if (last !== undefined && performance.now() < at + pauseMs) throw last;
    try {
      const result = await ask(bucket);
      this.failing = undefined;
      return result;
    } catch (cause) {
      const error = this.asMountError(cause);
      if (cause instanceof BucketError && storeFaults.includes(cause.kind)) {
        this.failing = { since: this.failing?.since ?? Date.now(), reason: error.message };
      }
      const isSilent = cause instanceof BucketError && cause.kind === "unavailable" && cause.status === undefined;
      if (isSilent && !isWrite) this.#failure = { error, at: performance.now() };
      throw error;
    }
  }

  /** As `#ask`, for a write. A lasting refusal gets a status that clients do not retry. */
  async #change<Result>(ask: (bucket: Bucket) => Promise<Result>): Promise<Result> {
    try {
      return await this.#ask(ask, { isWrite: true });
    } catch (error) {
      if (!(error instanceof MountError && error.cause instanceof BucketError)) throw error;
      const { message, cause } = error;
      throw new MountError(message, { cause, status: cause.lastingStatus });
    }
  }

  async #get(item: string, part: string | undefined): Promise<Answered> {
    const kept = this.#options.kept.get(item);
    const range = rangeIn(part);
    const needsContent = part !== "none" && kept === undefined && range !== "invalid";
    const read = (key: string) =>
      this.#ask(async (bucket): Promise<FoundObject | undefined> => {
        try {
          if (needsContent) return await bucket.get(key, { range });
        } catch (error) {
          // The range is beyond the end of the object. Requests the size of the object below, to send it to the client.
          if (!(error instanceof BucketError && error.status === 416)) throw error;
        }
        const object = await bucket.head(key);
        return object && { object };
      });
    const asked = this.#keyOf(item);
    const first = await read(asked);
    const other = first === undefined ? await this.#findForm(asked) : undefined;
    const [key, found] = other === undefined ? [asked, first] : [other, await read(other)];
    if (found === undefined) return { answer: { type: "GET", item, status: 404, error: missing } };
    const { etag, size } = found.object;
    const record = recordOf(found.object, item);
    let bytes = kept?.etag === etag ? contentOf(kept) : undefined;
    const body = new BucketBody(found, {
      open: (range) => this.#ask((bucket) => bucket.get(key, { range, ifMatch: etag })),
      onWhole: (chunks) => this.#options.kept.keep(item, { etag, chunks }, size),
    });
    // Reads a small file as a whole: its content type depends on its content.
    if (part !== "none" && size <= inlineBytesMax) bytes ??= await readWhole(size, () => body);
    return {
      answer: { type: "GET", item, status: 200, ...describe(record) },
      ...(record.more !== undefined && { more: record.more }),
      body: bytes === undefined ? body : new BytesReader(bytes, { isOwn: true }),
    };
  }

  /** The object in a file, and its key. A new object has the key that the client has sent. */
  async #find(
    name: string,
    { areKeys = false }: NameOptions = {},
  ): Promise<{ readonly key: string; readonly object: BucketObject | undefined }> {
    const key = this.#keyOf(name);
    const object = await this.#ask((bucket) => bucket.head(key));
    const other = object === undefined && !areKeys ? await this.#findForm(key) : undefined;
    if (other === undefined) return { key, object };
    return { key: other, object: await this.#ask((bucket) => bucket.head(other)) };
  }

  async #put(ask: PutRequest, options: NameOptions = {}): Promise<FileAnswer> {
    const { item, replaces, size, sha256, body } = ask;
    const held = this.#held.get(ask.upload ?? "");
    // Frees the slot of the upload, if the write has failed.
    using _slot = held && { [Symbol.dispose]: held.abort };
    const { key, object: before } = await this.#find(item, options);
    const condition = this.#conditionOf(before, replaces);
    if (condition === undefined) return this.#conflict("PUT", item, before);
    if (before === undefined) await this.#assertFree(key, options);
    const fields = { ...fieldsOf(item, ask), ...condition, size };
    const inRing = held === undefined && body === undefined && size > 0 ? this.#options.openBody(sha256) : undefined;
    if (held === undefined && body === undefined && size > 0 && inRing === undefined) {
      const error = "The content of this file is not on this server now; try again";
      return { type: "PUT", item, status: 503, error };
    }
    using _ = closing(inRing);
    try {
      const object = await (held?.complete(condition, ask) ??
        this.#change((bucket) =>
          bucket.put(key, inRing?.chunks() ?? sourceOf(body ?? new Uint8Array(0)).chunks(), fields)
        ));
      const record = this.#recordOf(object);
      this.#options.onStored(record, before && this.#recordOf(before));
      const status = before === undefined ? 201 : 200;
      return { type: "PUT", item, status, ...describe(record) };
    } catch (error) {
      if (!isConflict(error)) throw error;
      return this.#conflict("PUT", item, await this.#ask((bucket) => bucket.head(key)));
    }
  }

  async #delete(item: string, replaces: Replaceable | undefined): Promise<FileAnswer> {
    const { key, object: before } = await this.#find(item);
    if (before === undefined && !replaces) {
      return { type: "DELETE", item, status: 404, error: missing };
    }
    const condition = this.#conditionOf(before, replaces);
    if (condition === undefined) return this.#conflict("DELETE", item, before);
    try {
      await this.#change((bucket) => bucket.delete(key, condition));
      if (before !== undefined) {
        const { name, stamp } = this.#recordOf({ ...before, modifiedMs: Date.now() });
        const deletion = { name, stamp, size: 0, contentType: "", deleted: true } as const;
        this.#options.onStored(deletion, this.#recordOf(before));
      }
      return { type: "DELETE", item, status: 200 };
    } catch (error) {
      if (!isConflict(error)) throw error;
      return this.#conflict("DELETE", item, await this.#ask((bucket) => bucket.head(key)));
    }
  }

  /**
   * The condition that the bucket checks for a write that may replace only the object with the stamp `replaces`.
   * Returns `undefined` if another object is there.
   */
  #conditionOf(before: BucketObject | undefined, replaces: Replaceable | undefined): Condition | undefined {
    if (replaces === undefined) return {};
    if (before === undefined) return replaces === "" ? { ifNoneMatch: "*" } : undefined;
    // Compares the entity tags, not the dates: this server answers a write before it knows the date in the bucket.
    const isSame = replaces !== "" && stampOwner(replaces) === stampOwner(stampOf(before));
    return isSame ? { ifMatch: before.etag } : undefined;
  }

  #conflict(type: "PUT" | "DELETE", item: string, current: BucketObject | undefined): FileAnswer {
    const answer = { type, item, status: 412 };
    return current === undefined ? answer : { ...answer, ...describe(this.#recordOf(current)) };
  }

  /** @throws {MountError} If the store cannot have this key. */
  #keyOf(name: string): string {
    const key = keyOfName(pathBelow(name, this.mount.folder));
    if (!this.#isRefused(key)) return key;
    const message = `The store of ${this.mount.folder} cannot have keys with //, /./ or /../`;
    throw new MountError(message, { status: 400 });
  }

  #recordOf(object: BucketObject): BucketFile {
    return recordOf(object, this.mount.folder + nameOfKey(object.key));
  }
}

const missing = "There is no such file";

/** The content of an object in memory. Joins its chunks the first time. */
function contentOf(kept: KeptObject): Uint8Array | undefined {
  if (kept.chunks.length !== 1) kept.chunks = [Buffer.concat(kept.chunks)];
  return kept.chunks[0];
}

/** The part of a file that the field `Range` asks for; `undefined` for all of it. */
function rangeIn(part: string | undefined): BodyRange | "invalid" | undefined {
  const [, first, last] = /^bytes=(\d{1,15})-(\d{0,15})$/.exec(part ?? "") ?? [];
  if (first === undefined) return undefined;
  const range = { start: Number(first), end: last ? Number(last) + 1 : Number.MAX_SAFE_INTEGER };
  return range.start < range.end ? range : "invalid";
}

function isConflict(error: unknown): boolean {
  const { cause } = error instanceof Error ? error : {};
  return cause instanceof BucketError && cause.kind === "conflict";
}

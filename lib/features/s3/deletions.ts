/**
 * Deletions: one object, or up to 1,000 in one request.
 *
 * Objects of one request are one change (`lib/files/change.ts`). Objects that may not be deleted, or that do not meet
 * the client's conditions, stay, and the reply has an error for each.
 *
 * An object that was uploaded in another form of Unicode is another object to the client, although both keys name one
 * file. So `aws s3 sync --delete` uploads one key and deletes the other, and that deletion does nothing.
 *
 * Deleting the newest version by its ID makes the one before it the current one (`version_stack.ts`).
 */
import { type ClientFile, isInRing } from "../../files/client_file.ts";
import type { Files } from "../../files/backend.ts";
import { isUnknown, unknownNames } from "../../files/missing.ts";
import { factOf } from "../../protocol/records/facts.ts";
import { decomposed, toName } from "../../protocol/records/name.ts";
import type { ListedFile } from "../../protocol/requests.ts";
import { forEachAtOnce } from "../../runtime/pool.ts";
import { Turns } from "../../runtime/turn.ts";
import { fileOf, objectAbout, objectOf } from "../../protocol/records/object_key.ts";
import { childElements, readXml, textIn, type XmlElement } from "../../runtime/xml.ts";
import { incompleteListError } from "../../web/files/listing.ts";
import { movedToItself, type MovesToItself } from "../../web/files/moves_to_itself.ts";
import type { Reply } from "../../web/http/reply.ts";
import type { WebRequest } from "../../web/http/request.ts";
import { resticLock } from "../../web/files/restic.ts";
import type { Buckets } from "./buckets.ts";
import { writtenSecond } from "./object_facts.ts";
import { plainName } from "./object_name.ts";
import { appendOnly, judgeObject, type Objects } from "./objects.ts";
import { errorOfStatus, knownError, preconditionFailed, S3Error } from "./s3_error.ts";
import type { S3Request } from "./s3_request.ts";
import { planUncovering } from "./version_stack.ts";
import { longXmlReply, writeLeaf, writeParent } from "./xml.ts";

/** The most objects that one request deletes, as for Amazon. */
const deletedMax = 1000;

/** The most elements and attributes in such a request. An object has up to six elements. */
const nodesMax = 12_000;

/** The most characters of a key with its version in such a request, far more than any object has. */
const keyLengthMax = 4096;

/** How many objects are looked up, or deleted one by one, at the same time: a server limits its open requests. */
const objectsAtOnce = 50;

/** An object to be deleted, and the conditions for that, as the client has sent them. */
interface Deletion {
  readonly key: string;
  readonly version?: string | undefined;
  readonly etag?: string | undefined;
  readonly size?: string | undefined;
  /** When it was written. */
  readonly date?: string | undefined;
}

/** Why objects were not deleted. */
type Refusals = Map<Deletion, S3Error>;

/** Deletes objects of all buckets. */
export class Deletions {
  readonly #backend: Files;
  readonly #buckets: Buckets;
  readonly #objects: Objects;
  readonly #moves: MovesToItself;

  constructor(
    backend: Files,
    { buckets, objects, moves }: { buckets: Buckets; objects: Objects; moves: MovesToItself },
  ) {
    this.#backend = backend;
    this.#buckets = buckets;
    this.#objects = objects;
    this.#moves = moves;
  }

  /** Answers a DELETE of an object. Also succeeds if there is no such object. */
  async delete({ request, bucket, key, query }: S3Request): Promise<Reply> {
    const { headers } = request;
    const deletion = {
      key,
      version: query.get("versionId"),
      etag: headers["if-match"],
      size: headers["x-amz-if-match-size"]?.toString(),
      date: headers["x-amz-if-match-last-modified-time"]?.toString(),
    };
    const refusal = (await this.#deleteAll({ request, bucket }, [deletion])).get(deletion);
    if (refusal !== undefined) throw refusal;
    return { status: 204 };
  }

  /** Answers a POST with a list of objects. */
  async deleteListed(ask: S3Request): Promise<Reply> {
    const { isQuiet, deletions } = readDeletions(ask.text);
    const refusals = await this.#deleteAll(ask, deletions);
    const results = deletions.values().map((deletion) => {
      const key = writeLeaf("Key", deletion.key) + writeLeaf("VersionId", deletion.version);
      const refusal = refusals.get(deletion);
      if (refusal === undefined) return isQuiet ? "" : writeParent("Deleted", key);
      const { code, message } = refusal;
      return writeParent("Error", key, writeLeaf("Code", code), writeLeaf("Message", message));
    });
    return longXmlReply("DeleteResult", results);
  }

  /** Deletes objects. Returns why others stay. */
  async #deleteAll(ask: Pick<S3Request, "request" | "bucket">, deletions: readonly Deletion[]): Promise<Refusals> {
    const files = new Map<Deletion, ListedFile>();
    const byKey = Map.groupBy(deletions, ({ key }) => key);
    const refusals = await forEach(deletions, async (deletion) => {
      const record = await this.#find(ask, deletion);
      const file = hasVersion(deletion)
        ? await this.#uncover(ask, { deletion, record, all: byKey.get(deletion.key) ?? [] })
        : record && lineOf(record, deletion);
      if (file !== undefined) files.set(deletion, file);
    });
    if (files.size === 0) {
      await this.#buckets.check(ask.bucket);
      return refusals;
    }
    await this.#buckets.open(ask.bucket);
    // A client may list an object twice.
    const listed = new Map(files.values().map((file) => [file.name, file]));
    const { refused, gone } = await this.#backend.changeFiles([...listed.values()], { areKeys: true });
    const failure = refused.values().find(({ status }) => status >= 500);
    // Programs repeat the request then.
    if (failure !== undefined && refused.size === listed.size) {
      throw errorOfStatus(failure.status, failure.error);
    }
    const moved: Deletion[] = [];
    for (const [deletion, { name }] of files) {
      const { status, error } = refused.get(name) ?? {};
      const isChanged = gone.has(name) || (status === 412 && !hasConditions(deletion));
      if (isChanged && needsStamp(name)) moved.push(deletion);
      else if (status === 412) refusals.set(deletion, preconditionFailed());
      else if (status !== undefined) refusals.set(deletion, errorOfStatus(status, error));
    }
    // These have been uploaded again meanwhile, or were legacy objects and have become ordinary files.
    if (moved.length > 0) {
      const others = await this.#deleteAll(ask, moved);
      for (const [deletion, refusal] of others) refusals.set(deletion, refusal);
    }
    return refusals;
  }

  /**
   * Finds an object that is to be deleted; `undefined` if there is none.
   *
   * @throws {S3Error} If it may not be deleted, does not meet the client's conditions, or may be on a server that is off.
   */
  async #find(
    { request, bucket }: { readonly request: WebRequest; readonly bucket: string },
    { key, ...expected }: Deletion,
  ): Promise<ClientFile | undefined> {
    const record = await this.#objects.find(bucket, key, { skipsBody: true });
    if (record === undefined) {
      if (isUnknown(this.#backend, fileOf({ bucket, key }))) throw errorOfStatus(503, unknownNames.error);
      return undefined;
    }
    if (!hasVersion({ key, ...expected }) && hasOtherKey(record, key)) return undefined;
    // In a mounted folder, the two keys are two objects.
    if (isInRing(record) && this.#moves.includes(request, plainName(bucket, key))) {
      throw new S3Error("InvalidRequest", movedToItself);
    }
    if (this.#objects.options.isAppendOnly && !resticLock.test(record.name)) throw appendOnly();
    if (!isAsExpected(record, expected)) throw preconditionFailed();
    await this.#objects.checkLock(request, record.name);
    return record;
  }

  /**
   * The write that deletes the versions of one object that `all` name; `undefined` if it needs none.
   *
   * @throws {S3Error} If the version of `deletion` stays.
   */
  async #uncover(
    { request, bucket }: Pick<S3Request, "request" | "bucket">,
    { deletion, record, all }: {
      readonly deletion: Deletion;
      readonly record: ClientFile | undefined;
      readonly all: readonly Deletion[];
    },
  ): Promise<ListedFile | undefined> {
    const { server: { isCurrent }, past } = this.#backend;
    if (this.#objects.options.isAppendOnly) throw appendOnly();
    // With a version missing here, the wrong one would become the current one.
    if (!isCurrent || await past.findLack() !== undefined) throw incompleteListError();
    const { key, version = "" } = deletion;
    const name = record?.name ?? fileOf({ bucket, key });
    const records = past.versions(name);
    // The ring has no versions of an object in a mounted folder.
    if (records.length === 0) {
      return record?.stamp === version ? lineOf(record, deletion) : undefined;
    }
    const { line, covered } = planUncovering(records, new Set(all.map(({ version = "" }) => version)));
    if (covered.has(version)) {
      const message = "A version can be deleted only together with all newer ones, or after them. " +
        "The ring removes older versions after some time";
      throw new S3Error("NotImplemented", message);
    }
    if (record === undefined) await this.#objects.checkLock(request, name);
    return line;
  }
}

/** @throws {S3Error} If the list is empty or too long, or a text in it is. */
function readDeletions(text: string): { readonly isQuiet: boolean; readonly deletions: readonly Deletion[] } {
  const root = readXml(text, { nodesMax });
  const isQuiet = textOfChild(root, "Quiet") === "true";
  const deletions = childElements(root).filter(({ name }) => name === "Object").map((object): Deletion => ({
    key: textOfChild(object, "Key") ?? "",
    version: textOfChild(object, "VersionId"),
    etag: textOfChild(object, "ETag"),
    size: textOfChild(object, "Size"),
    date: textOfChild(object, "LastModifiedTime"),
  }));
  const isValid = deletions.length > 0 && deletions.length <= deletedMax && deletions.every(({ key }) => key !== "");
  if (!isValid) {
    throw new S3Error("MalformedXML", `The body must list 1 to ${deletedMax} objects`);
  }
  if (deletions.some(({ key, version = "" }) => key.length + version.length > keyLengthMax)) {
    throw new S3Error("KeyTooLongError", `A key in the list has more than ${keyLengthMax} characters`);
  }
  return { isQuiet, deletions };
}

/** The write that deletes the current version of an object. */
function lineOf({ name, stamp }: ClientFile, deletion: Deletion): ListedFile {
  return { name, ...((hasConditions(deletion) || needsStamp(name)) && { replaces: stamp }) };
}

/**
 * Whether a deletion applies only to the record that it has found. The client may be uploading another form of the key,
 * or a server may be moving a legacy object to an ordinary file.
 */
function needsStamp(name: string): boolean {
  return objectAbout(name) !== undefined || toName(name) !== decomposed(name);
}

/** Whether a client of S3 has uploaded a file with another form of this key. */
function hasOtherKey(record: ClientFile, key: string): boolean {
  if (!isInRing(record) || factOf(record, "etag") === undefined) return false;
  const { key: listed } = objectOf(record);
  return listed !== key && toName(listed) === toName(key);
}

function hasVersion({ version = "null" }: Deletion): boolean {
  return version !== "null";
}

/** Calls `act` for each object, and returns the errors that it has thrown. */
async function forEach(deletions: readonly Deletion[], act: (deletion: Deletion) => Promise<void>): Promise<Refusals> {
  const [refusals, turns]: [Refusals, Turns] = [new Map(), new Turns()];
  const tryOne = async (deletion: Deletion) => {
    if (turns.isOver) await turns.share();
    try {
      await act(deletion);
    } catch (error) {
      const known = knownError(error);
      if (known === undefined) throw error;
      refusals.set(deletion, known);
    }
  };
  await forEachAtOnce(deletions, { atOnce: objectsAtOnce, act: tryOne });
  return refusals;
}

/** Whether only a certain version of an object may be deleted. */
function hasConditions({ key: _, version = "null", ...expected }: Deletion): boolean {
  return version !== "null" || Object.values(expected).some((text) => text !== undefined);
}

/** Whether an object meets the conditions of a deletion. */
function isAsExpected(record: ClientFile, { etag, size, date }: Pick<Deletion, "etag" | "size" | "date">): boolean {
  const conditions = { "if-match": etag };
  return judgeObject(record, conditions, { isRead: false }) === "proceed" &&
    (size === undefined || Number(size) === record.size) &&
    (date === undefined || Date.parse(date) === writtenSecond(record));
}

function textOfChild(element: XmlElement, name: string): string | undefined {
  const child = childElements(element).find((child) => child.name === name);
  return child && textIn(child);
}

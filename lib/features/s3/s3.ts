/**
 * S3: lets programs use a ring as an object store. Objects have the same addresses as files: `s3://photos/a.jpg` is
 * `http://10.0.0.1:8043/photos/a.jpg`. Requests that are signed are for S3, all others are for HTTP and WebDAV.
 *
 * The access key is `ring`, and the secret key is the ring's secret. Or they are the name and the password of a key. A
 * ring without a secret accepts any signature, as it accepts any PUT.
 *
 * 1. The signature shows who asks.
 * 2. `operations.ts` finds out what the request asks for, and which right that needs.
 * 3. `../../web/files/passwords.ts` decides whether the client has this right.
 * 4. The body is read, and compared with its signature. A file is read while it is stored.
 * 5. The operation answers, with the files that the client may use.
 *
 * Unsupported requests are refused with `NotImplemented`, and never ignored. Source: Amazon S3 API Reference.
 */
import { randomBytes } from "node:crypto";
import type { Key } from "../../files/access/key.ts";
import type { Files } from "../../files/backend.ts";
import { handleFor } from "../../files/client_changes.ts";
import { explainWait, isUnknown, unknownNames } from "../../files/missing.ts";
import { algorithms } from "../../protocol/records/facts.ts";
import { fileOf } from "../../protocol/records/object_key.ts";
import type { Secret } from "../../protocol/wire/secret.ts";
import type { Authorization, Intent } from "../../web/auth/authorization.ts";
import type { Keys } from "../../web/auth/keys.ts";
import { MovesToItself } from "../../web/files/moves_to_itself.ts";
import type { Passwords, UseOptions } from "../../web/files/passwords.ts";
import { failureReply, type Reply, withFields } from "../../web/http/reply.ts";
import {
  clientOf,
  isForm,
  isOpenList,
  isOpenS3,
  isSigned,
  programOf,
  sharingOf,
  type WebRequest,
} from "../../web/http/request.ts";
import { fileBytesFor, type Side, type WebOptions } from "../../web/web_options.ts";
import { aclIn } from "./acl.ts";
import { Buckets, ownerId } from "./buckets.ts";
import { Deletions } from "./deletions.ts";
import { readForm } from "./form.ts";
import { keepWaiting } from "./interim_replies.ts";
import { MessageBudget, MessageShare } from "./message_budget.ts";
import { MountedUploads } from "./mounted_uploads.ts";
import { type ObjectOptions, Objects } from "./objects.ts";
import { notImplemented, operationOf, type Parts, type Right } from "./operations.ts";
import { readMessage } from "./payload.ts";
import { errorOfStatus, errorReply, knownError, S3Error } from "./s3_error.ts";
import { copySourceIn, isRead, parseRequest, type S3Call, type S3Request } from "./s3_request.ts";
import {
  checkFields,
  checkTime,
  type ChunkKey,
  chunkKeyOf,
  fieldsInLink,
  isSignedWith,
  readSignature,
} from "./signature.ts";
import { Uploads } from "./uploads.ts";
import type { Origins } from "../../web/origins.ts";

/** The access key for clients that use the ring's secret as their secret key. */
export const accessKey = "ring";

/** Header fields of writes that ask for features that a ring does not support. */
const unsupportedFields = [
  "x-amz-object-lock-legal-hold",
  "x-amz-object-lock-mode",
  "x-amz-rename-source",
  "x-amz-server-side-encryption",
  "x-amz-server-side-encryption-customer-algorithm",
  "x-amz-tagging",
  "x-amz-website-redirect-location",
  "x-amz-write-offset-bytes",
];

/** Header fields whose values a ring has to know, and the values that it knows. */
const knownValues: ReadonlyMap<string, readonly string[]> = new Map<string, readonly string[]>([
  ["x-amz-expected-bucket-owner", [ownerId]],
  ["x-amz-source-expected-bucket-owner", [ownerId]],
  ["x-amz-bucket-object-lock-enabled", ["false"]],
  ["x-amz-checksum-algorithm", algorithms],
  ["x-amz-sdk-checksum-algorithm", algorithms],
]);

/** Settings of {@linkcode S3}. */
export interface S3Options extends Pick<WebOptions, "secret" | "isAppendOnly" | "listing" | "fileBytesMax"> {
  readonly authorization: Authorization;
  readonly passwords: Passwords;
  readonly origins: Origins;
  /** The keys of the ring; absent without a secret. */
  readonly keys: Keys | undefined;
  readonly locks: ObjectOptions["locks"];
}

/** Answers requests of programs that speak S3. */
export class S3 {
  readonly #backend: Files;
  readonly #options: S3Options;
  /** For clients with the ring's secret. */
  readonly #parts: Parts;
  readonly #partsOfKeys = new WeakMap<Key, Parts>();
  /** For all others. Without a secret, these are all clients. */
  readonly #openParts: Parts;
  readonly #messages = new MessageBudget();
  readonly #moves: MovesToItself;

  constructor(backend: Files, options: S3Options) {
    this.#backend = backend;
    this.#options = options;
    this.#moves = new MovesToItself(options.authorization);
    this.#parts = this.#makeParts(backend);
    this.#openParts = this.#makeParts(options.passwords.openFiles, { isOwner: options.secret === undefined });
  }

  /** Whether a request is for S3: it is signed, or comes from a program that only knows S3. */
  takes(request: WebRequest, side: Side): boolean {
    if (side === "ring") return isSigned(request);
    const isForS3 = isSigned(request) || isOpenList(request) || isOpenS3(request) || isForm(request);
    // S3 sends files as they are, also to a client that has only the cookie of a link.
    return isForS3 && !this.#options.keys?.of(request)?.hidesGps;
  }

  /** The reply to a request. */
  async handle(request: WebRequest, side: Side): Promise<Reply> {
    if (side === "ring") {
      const message = `This port serves the web UI: use ${
        this.#options.origins.siteFor(request)
      } as the endpoint of S3`;
      return errorReply(new S3Error("InvalidRequest", message), { requestId: "", headers: {} });
    }
    const requestId = randomBytes(8).toString("hex").toUpperCase();
    const headers = { "x-amz-request-id": requestId };
    try {
      return withFields(await this.#answer(request, side, requestId), headers);
    } catch (error) {
      const known = knownError(error);
      // AWS's libraries would wait for `Retry-After` before each of their many retries. They have a backoff of their own.
      const retry = known?.status === 503 && this.#lacksFiles && { "Retry-After": undefined };
      if (known !== undefined) return errorReply(known, { requestId, headers: { ...headers, ...retry } });
      const { status, detail } = failureReply(request, error);
      return errorReply(errorOfStatus(status, detail), { requestId, headers });
    }
  }

  /** Whether some files are only on a server that is off. */
  get #lacksFiles(): boolean {
    const { server } = this.#backend;
    return server.stateOf("") === "unknown" || !server.missingIn("").next().done || server.awaitedFor("").length > 0;
  }

  async #answer(request: WebRequest, side: Side, requestId: string): Promise<Reply> {
    const form = isForm(request) ? await readForm(request) : undefined;
    const share = new MessageShare(this.#messages);
    try {
      const call = { ...parseRequest(form?.request ?? request), form };
      return share.holdFor(await this.#answerCall(call, { side, requestId, share }));
    } catch (error) {
      share.release();
      throw error;
    } finally {
      await form?.close();
    }
  }

  async #answerCall(
    call: S3Call,
    { side, requestId, share }: { readonly side: Side; readonly requestId: string; readonly share: MessageShare },
  ): Promise<Reply> {
    const { request } = call;
    const chunkKey = this.#authenticate(call, side);
    const { keys, authorization, passwords } = this.#options;
    const missed = await keys?.missedRevocations.find(authorization.keyOf(request));
    if (missed !== undefined) throw new S3Error("ServiceUnavailable", missed.detail);
    Object.assign(request.headers, fieldsInLink(request));
    const { right, body, handle } = operationOf(call);
    await this.#checkRight(call, right, side);
    this.#checkPromises(call);
    if (isList(call)) this.#moves.noteLookup(request, `${call.bucket}/${call.query.get("prefix") ?? ""}`);
    else if (request.method === "HEAD" && call.key !== "") {
      this.#moves.noteLookup(request, `${call.bucket}/${call.key}`);
    }
    const text = body === "file"
      ? ""
      : await readMessage(request, { chunkKey, share, hasForeignSums: body === "parts", needsSum: body === "proven" });
    const mayRead = (name: string) => passwords.mayUse(request, name);
    const ask: S3Request = { ...call, requestId, chunkKey, text, mayRead };
    const answer = () => this.#unlessPartial(call, async () => await handle(this.#partsFor(request), ask));
    if (isRead(request)) return request.headers.authorization === undefined ? await answer() : unshared(await answer());
    const client = authorization.keyOf(request)?.requester ?? { by: clientOf(request) };
    using _ = keepWaiting(request);
    const program = { kind: { type: "program" }, what: programOf(request) } as const;
    return await handleFor({ ...client, ...sharingOf(request), ...program }, answer);
  }

  /** Calls `handle`, unless its answer depends on files that this server lacks (`../../web/files/partial_lists.ts`). */
  async #unlessPartial(call: S3Call, handle: () => Promise<Reply>): Promise<Reply> {
    const { bucket, key, query } = call;
    const folder = bucket === "" ? "" : `${bucket}/${(query.get("prefix") ?? "").replace(/[^/]*$/, "")}`;
    const refuseIfUnknown = () => {
      if (isUnknown(this.#backend, key === "" ? folder : fileOf(call))) throw errorOfStatus(503, unknownNames.error);
    };
    if (needsAllKeys(call)) refuseIfUnknown();
    const hasLogin = () => call.request.headers.authorization !== undefined;
    const wait = isList(call) ? explainWait(this.#backend, { folder, hasLogin }) : undefined;
    if (wait !== undefined) throw errorOfStatus(503, wait.error);
    try {
      return await handle();
    } catch (error) {
      if (["NoSuchKey", "NoSuchBucket"].includes(knownError(error)?.code ?? "")) refuseIfUnknown();
      throw error;
    }
  }

  /**
   * Checks the signature, if there is one. Returns the key that signs the chunks of the body.
   *
   * @throws {S3Error} If it is wrong.
   */
  #authenticate({ request, form }: S3Call, side: Side): ChunkKey | undefined {
    const { authorization, keys } = this.#options;
    if (this.#backend.server.accepts !== "all" && !isRead(request)) {
      throw new S3Error("ServiceUnavailable", "This server is leaving the ring; ask another");
    }
    const { secret: ringSecret } = this.#options;
    const policy = form?.fields.get("policy");
    // Pages of any site may use a form with a signed policy: the browser adds no secret to it.
    const isSafe = isRead(request) || (policy !== undefined && ringSecret !== undefined);
    const problem = isSafe ? undefined : authorization.crossSiteProblem(request, side);
    if (problem !== undefined) throw new S3Error("AccessDenied", problem.detail);
    if (ringSecret === undefined || !isSigned(request)) return undefined;
    const signature = readSignature(request);
    const key = keys?.get(signature.accessKey);
    const secret = key?.secret ?? ringSecret;
    if (key === undefined && signature.accessKey !== accessKey) {
      const message = `The access key is ${accessKey}, the secret key is the ring's secret. Or use ` +
        "the name and the password of a key (`ring key add`)";
      throw new S3Error("InvalidAccessKeyId", message);
    }
    if (policy === undefined) {
      checkTime(signature, Date.now());
      checkFields(signature, request.headers);
    }
    let right: Secret | undefined;
    const refusal = authorization.checkProof(request, { side, secret }, () => {
      // While a ring changes its secret, there are two valid ones.
      right = secret.all.find((one) => isSignedWith(one.reveal(), { request, signature, policy }));
      return right !== undefined;
    });
    if (refusal?.status === 429) throw new S3Error("AccessDenied", refusal.detail);
    if (right === undefined) {
      const password = key === undefined ? "ring's secret" : "password of the key";
      const message = `The signature is wrong: the secret key must be the ${password}, and a ` +
        "proxy must pass on the path and the header as they are";
      throw new S3Error("SignatureDoesNotMatch", message);
    }
    authorization.noteSigner(request, key);
    if (key === undefined) authorization.noteSecretUse(request);
    return chunkKeyOf(right.reveal(), signature);
  }

  /** @throws {S3Error} If the client does not have the right to do what it asks for. */
  async #checkRight(call: S3Call, right: Right, side: Side): Promise<void> {
    const { secret, authorization, passwords, listing = false } = this.#options;
    const { request, bucket, query } = call;
    // Without a secret, everybody may do everything.
    if (secret !== undefined && !isSigned(request)) {
      const isAllowed = (intent: Intent) => authorization.refusalOf(request, intent, side) === undefined;
      const toRead = authorization.intentToRead(useOf(call, "read").name);
      if (bucket !== "" && isAllowed(toRead)) await this.#parts.buckets.check(bucket);
      const isOpen = !query.has("versionId") && (right === "read" || right === "list");
      if (!isOpen || !isAllowed(right === "list" && !listing ? "list" : toRead)) {
        throw new S3Error("AccessDenied", "Only clients with a key can do this");
      }
    }
    if (bucket === "" || passwords.hasSecret(request)) return;
    const uses = [useOf(call, right)];
    if (request.headers["x-amz-copy-source"] !== undefined) {
      const { bucket, key, version } = copySourceIn(request.headers);
      uses.push({ name: fileOf({ bucket, key }), use: { isPast: version !== undefined } });
    }
    for (const { name, use } of uses) {
      const refusal = await passwords.refusalOf(request, name, use);
      if (refusal !== undefined) throw errorOfStatus(refusal.status, refusal.detail);
    }
  }

  /** @throws {S3Error} If the header expects something that a ring does not do. */
  #checkPromises({ request, bucket, key }: S3Call): void {
    const { headers } = request;
    for (const [name, known] of knownValues) {
      const value = headers[name]?.toString();
      if (value === undefined || known.some((one) => one.toLowerCase() === value.toLowerCase())) {
        continue;
      }
      const code = name.endsWith("-owner") ? "AccessDenied" : "InvalidRequest";
      throw new S3Error(code, `${name} must be ${known.join(", ")}`);
    }
    if (isRead(request)) return;
    const unsupported = unsupportedFields.find((name) => headers[name]?.toString());
    if (unsupported !== undefined) throw notImplemented(unsupported);
    if (aclIn(headers) === "public-read") this.#parts.buckets.checkAccess(`${bucket}/${key}`, true);
    if (key && headers["x-amz-acl"] === "private") this.#parts.buckets.checkPrivateUpload(`${bucket}/${key}`);
  }

  /** The parts that answer a client: they have only the files that the client may use. */
  #partsFor(request: WebRequest): Parts {
    const { authorization, passwords } = this.#options;
    if (passwords.hasSecret(request)) return this.#parts;
    const key = authorization.keyOf(request);
    if (key === undefined) return this.#openParts;
    // A browser that has logged in with a key also sees the files that everybody can see.
    if (!isSigned(request)) return this.#makeParts(passwords.filesFor(request));
    return this.#partsOfKeys.getOrInsertComputed(key, () => this.#makeParts(passwords.filesFor(request), { key }));
  }

  #makeParts(files: Files, { isOwner = true, key }: { isOwner?: boolean; key?: Key } = {}): Parts {
    const { secret, isAppendOnly = false, locks, passwords } = this.#options;
    const bytesMax = fileBytesFor(key, this.#options);
    const buckets = new Buckets(files, { hasSecret: secret !== undefined, isAppendOnly, isOwner });
    const objects = new Objects(files, buckets, { bytesMax, isAppendOnly, locks });
    const uploads = new Uploads(files, buckets, objects);
    const mountedUploads = new MountedUploads(files, buckets, objects);
    return {
      files,
      buckets,
      objects,
      uploads,
      deletions: new Deletions(files, { buckets, objects, moves: this.#moves }),
      uploadsTo: (ask) => mountedUploads.has(ask) ? mountedUploads : uploads,
      isOpen: (name) => passwords.isOpen(name),
    };
  }
}

/**
 * Prevents a proxy from sending the reply to other clients. `Cache-Control` has to stay as it is stored, as programs
 * copy it with the object.
 */
function unshared(reply: Reply): Reply {
  return withFields(reply, { "Vary": "Authorization" });
}

/** Whether a request lists objects, or has another effect if an object exists. */
function needsAllKeys(call: S3Call): boolean {
  const { request, request: { method, headers }, key } = call;
  if (method === "DELETE") return key === "";
  if (key !== "") return !isRead(request) && (headers["if-none-match"] ?? headers["if-match"]) !== undefined;
  return isList(call);
}

function isList(call: S3Call): boolean {
  return call.request.method === "GET" && call.key === "" && ["list", "past"].includes(operationOf(call).right);
}

/** A file or a folder, and how an operation uses it. */
interface Use {
  readonly name: string;
  readonly use: UseOptions;
}

/** The use of the object or the bucket that a request names. */
function useOf({ request, bucket, key, query }: S3Call, right: Right): Use {
  const name = key === "" ? `${bucket}/` : fileOf({ bucket, key });
  if (right === "past" || right === "owner") {
    // A list of a part of a bucket is only about the folder with this part.
    const folder = isRead(request) ? (query.get("prefix") ?? "").replace(/[^/]*$/, "") : "";
    const use = right === "past" ? { isList: true, isPast: true } : { isWrite: true };
    return { name: name + folder, use };
  }
  if (key === "") return { name, use: { isList: true } };
  return { name, use: { isWrite: right === "write", isPast: query.has("versionId") } };
}

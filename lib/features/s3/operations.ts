/**
 * Operations: what a request of S3 asks for, which right that needs, and what answers it. To support another operation,
 * add a row to the table.
 */
import { isInRing } from "../../files/client_file.ts";
import type { Files } from "../../files/backend.ts";
import { factOf, factsOf } from "../../protocol/records/facts.ts";
import type { Reply } from "../../web/http/reply.ts";
import { aclIn, newAclIn, replyAcl } from "./acl.ts";
import { type Buckets, noAclInMount } from "./buckets.ts";
import type { Deletions } from "./deletions.ts";
import { replyToForm } from "./form.ts";
import { listObjects } from "./key_list.ts";
import type { MountedUploads } from "./mounted_uploads.ts";
import { replyAttributes } from "./object_attributes.ts";
import type { Objects } from "./objects.ts";
import { type S3Code, S3Error } from "./s3_error.ts";
import { isRead, type S3Call, type S3Request } from "./s3_request.ts";
import { replyWhenCopied, replyWhenDone } from "./upload_messages.ts";
import type { Uploads } from "./uploads.ts";
import { isInMount, listVersions } from "./versions.ts";
import { writeLeaf, xmlReply } from "./xml.ts";

/**
 * The right that an operation needs. Clients with the ring's secret have all rights.
 *
 * | right      | with a key                                                | without a signature       |
 * | ---------- | --------------------------------------------------------- | ------------------------- |
 * | `read`     | for files that it may read                                | for files that are open   |
 * | `list`     | for its folders, and for those that lead to them          | if visitors may see names |
 * | `settings` | as `read` and `list`                                      | no                        |
 * | `past`     | if it may write all files that it sees in the bucket      | no                        |
 * | `write`    | for files that it may write; in a list, each is checked   | no                        |
 * | `owner`    | if it may write the whole bucket                          | no                        |
 *
 * `past` is for older versions: a list that leaves out some of them would look complete. If a list has a `prefix`, only
 * the folder with this prefix counts, and not the whole bucket.
 */
export type Right = "read" | "list" | "settings" | "past" | "write" | "owner";

/** The parts of S3 for clients that may use the same files. */
export interface Parts {
  readonly files: Files;
  readonly buckets: Buckets;
  readonly objects: Objects;
  readonly deletions: Deletions;
  readonly uploads: Uploads;
  /** The uploads to an object: the ring keeps the parts, or the store of a mounted folder. */
  readonly uploadsTo: (ask: S3Request) => Uploads | MountedUploads;
  /** Whether everybody may read a file. */
  readonly isOpen: (name: string) => boolean | Promise<boolean>;
}

/** One kind of request. */
export interface Operation {
  readonly right: Right;
  /**
   * A `file`, which the handler reads; a list of `parts`, whose checksums in the header are those of the object; or XML
   * that has to be `proven` by a signature or a checksum. All other bodies are XML, or empty.
   */
  readonly body?: "file" | "parts" | "proven";
  readonly handle: (parts: Parts, ask: S3Request) => Reply | Promise<Reply>;
}

/** The region that clients assume by default. */
const region = "us-east-1";

/** An operation that needs its bucket to exist. */
function inBucket(right: Right, handle: Operation["handle"]): Operation {
  return { right, handle: (parts, ask) => parts.buckets.check(ask.bucket).then(() => handle(parts, ask)) };
}

/** A setting that all buckets have in common. */
function setting(root: string, content = ""): Operation {
  return inBucket("settings", () => xmlReply(root, content));
}

/** A setting that no bucket has. Each has its own error. */
function absent(code: S3Code): Operation {
  return inBucket("settings", () => {
    throw new S3Error(code, "A ring has no such setting");
  });
}

/** All operations, by the method, the place, and the parameter or the header field that makes the difference. */
export const operations: ReadonlyMap<string, Operation> = new Map<string, Operation>([
  ["GET /", { right: "list", handle: ({ buckets }, ask) => buckets.list(ask) }],

  ["HEAD /BUCKET", inBucket("list", () => ({ headers: { "x-amz-bucket-region": region } }))],
  ["GET /BUCKET", inBucket("list", ({ files }, ask) => listObjects(files, ask))],
  ["GET /BUCKET?versions", inBucket("past", ({ files }, ask) => listVersions(files, ask))],
  ["GET /BUCKET?uploads", {
    right: "owner",
    handle: ({ uploads, files }, ask) => {
      if (!isInMount(files, ask)) return uploads.list(ask);
      throw new S3Error(
        "NotImplemented",
        "This folder is mounted from another S3 store: list its unfinished uploads there",
      );
    },
  }],
  ["PUT /BUCKET", { right: "write", handle: makeBucket }],
  ["DELETE /BUCKET", { right: "owner", handle: ({ buckets }, { bucket }) => buckets.delete(bucket) }],
  ["POST /BUCKET?delete", {
    right: "write",
    body: "proven",
    handle: ({ deletions }, ask) => deletions.deleteListed(ask),
  }],
  [
    "GET /BUCKET?acl",
    inBucket("settings", ({ buckets }, { bucket }) => replyAcl(buckets.isPublic(bucket) ? "public-read" : "private")),
  ],
  ["PUT /BUCKET?acl", {
    right: "owner",
    body: "proven",
    handle: async ({ buckets }, { request, bucket, text }) => {
      await buckets.setPublic(bucket, newAclIn(request.headers, text) === "public-read");
      return { status: 200 };
    },
  }],
  // An empty answer means the default region.
  ["GET /BUCKET?location", setting("LocationConstraint")],
  ["GET /BUCKET?versioning", setting("VersioningConfiguration")],
  ["GET /BUCKET?requestPayment", setting("RequestPaymentConfiguration", writeLeaf("Payer", "BucketOwner"))],
  ["GET /BUCKET?cors", absent("NoSuchCORSConfiguration")],
  ["GET /BUCKET?encryption", absent("ServerSideEncryptionConfigurationNotFoundError")],
  ["GET /BUCKET?lifecycle", absent("NoSuchLifecycleConfiguration")],
  ["GET /BUCKET?object-lock", absent("ObjectLockConfigurationNotFoundError")],
  ["GET /BUCKET?ownershipControls", absent("OwnershipControlsNotFoundError")],
  ["GET /BUCKET?policy", absent("NoSuchBucketPolicy")],
  ["GET /BUCKET?publicAccessBlock", absent("NoSuchPublicAccessBlockConfiguration")],
  ["GET /BUCKET?replication", absent("ReplicationConfigurationNotFoundError")],
  ["GET /BUCKET?tagging", absent("NoSuchTagSet")],
  ["GET /BUCKET?website", absent("NoSuchWebsiteConfiguration")],

  ["HEAD /BUCKET/KEY", { right: "read", handle: ({ objects }, ask) => objects.read(ask) }],
  ["GET /BUCKET/KEY", { right: "read", handle: ({ objects }, ask) => objects.read(ask) }],
  ["PUT /BUCKET/KEY", { right: "write", body: "file", handle: ({ objects }, ask) => objects.put(ask) }],
  ["POST /BUCKET/KEY from a form", {
    right: "write",
    body: "file",
    handle: async ({ objects }, ask) => replyToForm(ask, await objects.put(ask)),
  }],
  ["PUT /BUCKET/KEY from x-amz-copy-source", {
    right: "write",
    handle: ({ objects }, ask) => replyWhenCopied(objects.copy(ask)),
  }],
  ["DELETE /BUCKET/KEY", { right: "write", handle: ({ deletions }, ask) => deletions.delete(ask) }],
  ["GET /BUCKET/KEY?attributes", {
    right: "settings",
    handle: async ({ objects }, ask) =>
      replyAttributes(await objects.get(ask.bucket, ask.key, ask.query.get("versionId")), ask),
  }],
  ["GET /BUCKET/KEY?tagging", {
    right: "settings",
    handle: async ({ objects }, { bucket, key }) => {
      await objects.get(bucket, key);
      return xmlReply("Tagging", "<TagSet/>");
    },
  }],
  ["GET /BUCKET/KEY?acl", {
    right: "settings",
    handle: async ({ objects, isOpen }, { bucket, key }) => {
      const { name } = await objects.get(bucket, key);
      return replyAcl(await isOpen(name) ? "public-read" : "private");
    },
  }],
  ["PUT /BUCKET/KEY?acl", { right: "write", body: "proven", handle: setObjectAcl }],

  ["POST /BUCKET/KEY?uploads", { right: "write", handle: ({ uploadsTo }, ask) => uploadsTo(ask).create(ask) }],
  ["PUT /BUCKET/KEY?uploadId", {
    right: "write",
    body: "file",
    handle: ({ uploadsTo }, ask) => uploadsTo(ask).putPart(ask),
  }],
  ["PUT /BUCKET/KEY?uploadId from x-amz-copy-source", {
    right: "write",
    handle: ({ uploadsTo }, ask) => replyWhenCopied(uploadsTo(ask).copyPart(ask)),
  }],
  ["GET /BUCKET/KEY?uploadId", { right: "write", handle: ({ uploadsTo }, ask) => uploadsTo(ask).listParts(ask) }],
  ["POST /BUCKET/KEY?uploadId", {
    right: "write",
    body: "parts",
    handle: ({ uploadsTo }, ask) => replyWhenDone(uploadsTo(ask).complete(ask), ask.requestId),
  }],
  ["DELETE /BUCKET/KEY?uploadId", { right: "write", handle: ({ uploadsTo }, ask) => uploadsTo(ask).abort(ask) }],
]);

/** The parameters that choose an operation. */
const choosing: ReadonlySet<string> = new Set(
  [...operations.keys()].flatMap((name) => /\?([\w-]+)/.exec(name)?.[1] ?? []),
);

/** Parameters that do not change what a request asks for: those of a signature. */
const common = /^(?:x-.*|awsaccesskeyid|signature|expires)$/i;

/** Parameters of reads that may have no value. */
const reading = /^(?:prefix|delimiter|start-after|fetch-owner|max-.*|response-.*|.*marker|.*-token|.*-type)$/;

/**
 * Finds out what a request asks for. An unknown parameter may name a newer feature of S3: a PUT with such a parameter
 * would replace the object. So it is only ignored if it has a value, and the request changes nothing.
 *
 * @throws {S3Error} If a ring does not support it.
 */
export function operationOf({ request, bucket, key, query, form }: S3Call): Operation {
  const place = bucket === "" ? "/" : key === "" ? "/BUCKET" : "/BUCKET/KEY";
  const isIgnored = (name: string, value: string) =>
    common.test(name) || (name === "partNumber" && query.has("uploadId")) ||
    (isRead(request) ? value !== "" || reading.test(name) : name === "versionId" && request.method === "DELETE");
  const parameters = [...query].filter(([name, value]) => choosing.has(name) || !isIgnored(name, value)).map(([name]) =>
    name
  );
  const name = `${request.method} ${place}` +
    (parameters.length === 0 ? "" : `?${parameters.join("&")}`) +
    (form === undefined ? "" : " from a form") +
    (request.headers["x-amz-copy-source"] === undefined ? "" : " from x-amz-copy-source");
  const operation = operations.get(name);
  if (operation !== undefined) return operation;
  const isMethod = operations.keys().some((row) => row.startsWith(`${request.method} `));
  throw isMethod ? notImplemented(name) : new S3Error("MethodNotAllowed", `S3 has no ${request.method}`);
}

/** The error for a feature that a ring does not have. */
export function notImplemented(feature: string): S3Error {
  return new S3Error("NotImplemented", `A ring does not support ${feature}; nothing was changed`);
}

/**
 * Makes a bucket. Programs that send the bucket in the host name, not in the path, upload objects in this way: such a
 * request is refused.
 */
async function makeBucket({ buckets }: Parts, { request, bucket, text }: S3Request) {
  if (text !== "" && !text.trimStart().startsWith("<")) {
    const message = "The path has a bucket, but no key. Let the program write the bucket into the " +
      "path (path style), not into the host name";
    throw new S3Error("MalformedXML", message);
  }
  return await buckets.make(bucket, { isPublic: aclIn(request.headers) === "public-read" });
}

/** How often the ACL of an object is set while other clients replace the object. */
const aclTriesMax = 10;

/** Whether the last write has replaced a `public-read` version. An undo would restore that permission. */
function hasReplacedException(files: Files, name: string): boolean {
  const [current, before] = files.past.versions(name);
  return before !== undefined && before.sha256 !== current?.sha256 && factOf(before, "acl") === "public-read";
}

/** Changes who may read an object. */
async function setObjectAcl(
  { files, buckets, objects, isOpen }: Parts,
  { request, bucket, key, text }: S3Request,
): Promise<Reply> {
  const isPublic = newAclIn(request.headers, text) === "public-read";
  for (let tries = 0; tries < aclTriesMax; tries++) {
    const object = await objects.get(bucket, key);
    const isOpenNow = await isOpen(object.name);
    // An object in a mounted bucket has no permission of its own.
    const isClosed = isInRing(object)
      ? factsOf(object).acl === "private" && !hasReplacedException(files, object.name)
      : !isOpenNow;
    if (isPublic ? isOpenNow : isClosed) return { status: 200 };
    buckets.checkAccess(object.name, isPublic);
    if (!isInRing(object)) throw noAclInMount();
    // A concurrent upload may overwrite the permission `private`, so the next round checks it.
    if (await objects.setPublic(request, object, isPublic) && isPublic) return { status: 200 };
  }
  throw new S3Error("OperationAborted", "Other clients keep changing this object; try again");
}

/** Key lists: answers clients that list the objects in a bucket. */
import type { ClientFile } from "../../files/client_file.ts";
import { Buffer } from "node:buffer";
import type { Files } from "../../files/backend.ts";
import { findMissing, isMissing, missingError } from "../../files/missing.ts";
import { factOf } from "../../protocol/records/facts.ts";
import { encodeText } from "../../runtime/aws_signature.ts";
import { replacePlaceholders } from "../../runtime/xml.ts";
import { compareName } from "../../storage/store_rules.ts";
import type { Reply } from "../../web/http/reply.ts";
import { programOf } from "../../web/http/request.ts";
import { owner } from "./buckets.ts";
import { listKeys } from "./merged_keys.ts";
import { etagOf, writtenSecond } from "./object_facts.ts";
import { plainName } from "./object_name.ts";
import { S3Error } from "./s3_error.ts";
import { numberIn, type S3Request } from "./s3_request.ts";
import { escapeText, writeLeaf, writeParent, xmlReply } from "./xml.ts";

/** The most keys and prefixes in one list. */
const keysMax = 1000;

/** Answers a list of objects, in version 1 or 2. */
export async function listObjects(backend: Files, ask: S3Request): Promise<Reply> {
  const { query, bucket } = ask;
  const isSecond = query.get("list-type") === "2";
  const prefix = query.get("prefix") ?? "";
  const delimiter = query.get("delimiter") ?? "";
  const { encoding, encode } = encoderOf(query);
  const max = numberIn(ask, "max-keys", { absent: keysMax, max: keysMax });
  const token = query.get("continuation-token");
  const start = query.get(isSecond ? "start-after" : "marker") ?? "";
  const after = isSecond && token ? Buffer.from(token, "base64url").toString() : start;
  const { entries, isTruncated } = await listKeys(backend, { bucket, prefix, delimiter, after, max });
  const last = isTruncated ? entries.at(-1)?.key : undefined;
  await assertStored(backend, ask, { entries, after, last });
  const hasOwner = !isSecond || query.get("fetch-owner") === "true";
  const contents = entries.map(({ key, record }) =>
    record ? `<Contents>${describeObject(encode(key), record, { hasOwner })}</Contents>` : ""
  );
  const prefixes = entries.filter(({ record }) => record === undefined).map(({ key }) =>
    writeParent("CommonPrefixes", writeLeaf("Prefix", encode(key)))
  );
  const paging = isSecond
    ? [
      writeLeaf("KeyCount", entries.length),
      writeLeaf("ContinuationToken", token),
      writeLeaf("NextContinuationToken", last && Buffer.from(last).toString("base64url")),
      writeLeaf("StartAfter", start === "" ? undefined : encode(start)),
    ]
    : [
      writeLeaf("Marker", encode(start)),
      writeLeaf("NextMarker", delimiter === "" || last === undefined ? undefined : encode(last)),
    ];
  return listReply(ask, "ListBucketResult", [
    writeLeaf("Name", bucket),
    // Clients do not decode this in version 1.
    writeLeaf("Prefix", isSecond ? encode(prefix) : prefix),
    delimiter === "" ? "" : writeLeaf("Delimiter", encode(delimiter)),
    writeLeaf("MaxKeys", max),
    writeLeaf("EncodingType", encoding),
    writeLeaf("IsTruncated", isTruncated),
    ...paging,
    ...contents,
    ...prefixes,
  ]);
}

/**
 * The reply with a list of objects or versions. rclone asks for `encoding-type=url` only after a syntax error, and
 * would take a placeholder for the key. So it gets references to the characters that XML cannot have, as from Amazon.
 */
export function listReply({ request }: S3Request, root: string, children: readonly string[]): Reply {
  const content = children.join("");
  const isRclone = programOf(request) === "rclone";
  return xmlReply(root, isRclone ? replacePlaceholders(content, (code) => `&#${code};`) : content);
}

/**
 * Checks the page of a list after the key `after`. `last` is absent if it is the last page.
 *
 * @throws {ResourceError} 503 if it has a file that only a server which is off has (`../../web/files/partial_lists.ts`).
 */
export async function assertStored(
  backend: Files,
  { bucket, query, mayRead }: S3Request,
  { entries, after, last }: {
    readonly entries: readonly { readonly record?: ClientFile | undefined }[];
    readonly after: string;
    readonly last: string | undefined;
  },
): Promise<void> {
  const listed = entries.find(({ record }) => record !== undefined && isMissing(backend, record.name))?.record;
  if (listed !== undefined) throw missingError(listed.name);
  const prefix = plainName(bucket, query.get("prefix") ?? "");
  // After the 503 for the HEAD of a file, rclone lists it as a folder. An empty list would make it delete its own files.
  const asFile = prefix.replace(/\/$/, "");
  if (asFile !== prefix && isMissing(backend, asFile) && await mayRead(asFile)) throw missingError(asFile);
  // A name with an open outcome has no entry.
  const open = await findMissing(backend, {
    prefix,
    after: plainName(bucket, after),
    delimiter: query.get("delimiter") ?? "",
    mayRead,
  });
  if (open !== undefined && (last === undefined || compareName(open, plainName(bucket, last)) <= 0)) {
    throw missingError(open);
  }
}

/**
 * Returns a function that encodes keys as the client has requested: XML cannot have all characters.
 *
 * @throws {S3Error} If the encoding is unknown.
 */
export function encoderOf(query: S3Request["query"]) {
  const encoding = query.get("encoding-type");
  if (encoding !== undefined && encoding !== "url") {
    throw new S3Error("InvalidArgument", "The only encoding-type is url");
  }
  const encode = (text: string) => encoding === undefined ? text : text.split("/").map(encodeText).join("/");
  return { encoding, encode };
}

/**
 * Finds the facts `etag` and `sum` as S3 stores them. To parse all facts would take a quarter of the time of a list.
 * The metadata may have such names, too. But it has only texts, and the search for `etag` ends where it begins.
 */
const listedFacts = /"(?:meta":|etag":"([\w-]+)"(?:.*,"sum":\{"algorithm":"(\w+)")?)/;

/** The elements that describe an object in a list. */
export function describeObject(key: string, record: ClientFile, { hasOwner }: { readonly hasOwner: boolean }): string {
  const found = listedFacts.exec(record.more ?? "");
  const [etag, algorithm] = [found?.[1] ?? factOf(record, "etag"), found?.[2] ?? factOf(record, "sum")?.algorithm];
  const [tag, sum] = [escapeText(etagOf(record, { etag })), writeLeaf("ChecksumAlgorithm", algorithm)];
  const by = hasOwner ? writeParent("Owner", owner) : "";
  return `<Key>${escapeText(key)}</Key><LastModified>${dateOf(record)}</LastModified><ETag>"${tag}"</ETag>${sum}` +
    `<Size>${record.size}</Size>${by}<StorageClass>STANDARD</StorageClass>`;
}

/** The last result of {@linkcode dateOf}. Formatting a date is slow, and neighbours in a list often have the same. */
let lastDate = { millis: NaN, text: "" };

function dateOf(record: ClientFile): string {
  const millis = writtenSecond(record);
  if (millis !== lastDate.millis) lastDate = { millis, text: new Date(millis).toISOString() };
  return lastDate.text;
}

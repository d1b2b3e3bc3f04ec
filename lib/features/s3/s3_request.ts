/** A request as S3 understands it. */
import { Buffer } from "node:buffer";
import { replacePlaceholders } from "../../runtime/xml.ts";
import type { WebRequest } from "../../web/http/request.ts";
import type { Form } from "./form.ts";
import { checkBucketName } from "./object_name.ts";
import { S3Error } from "./s3_error.ts";
import { type ChunkKey, decodeText, parseQuery, splitTarget } from "./signature.ts";

/** The highest number of a part of an object, as for Amazon. */
export const partsMax = 10_000;

/**
 * The parameters that clients copy from a list to get the next one. A list without `encoding-type` has placeholders for
 * the characters that XML cannot have. They sort differently, so the next page would skip or repeat keys.
 */
const listedParameters = ["prefix", "marker", "start-after", "key-marker"];

/** A request without its body. */
export interface S3Call {
  readonly request: WebRequest;
  /** Empty for the list of buckets. */
  readonly bucket: string;
  /** Empty for a bucket. */
  readonly key: string;
  /** The parameters in the query. */
  readonly query: ReadonlyMap<string, string>;
  /** The form in which a web page uploads the object. */
  readonly form?: Form | undefined;
}

/** A request for a bucket, an object, or the list of all buckets, whose client may do what it asks for. */
export interface S3Request extends S3Call {
  /** Also in the reply, so that users can name the request. */
  readonly requestId: string;
  /** The key that signs the chunks of the body; absent if their signatures cannot be checked. */
  readonly chunkKey: ChunkKey | undefined;
  /** The body, which is as the client has signed it. Empty if it is a file: `Payload` reads that. */
  readonly text: string;
  /** Whether the client may read a file. */
  readonly mayRead: (name: string) => boolean | Promise<boolean>;
}

/**
 * Reads the bucket, the key and the parameters of a request.
 *
 * @throws {S3Error} If the address is invalid, or no bucket can have this name.
 */
export function parseRequest(request: WebRequest): S3Call {
  const { path, query } = splitTarget(request.url);
  if (!path.startsWith("/")) throw new S3Error("InvalidURI", "The address has no path");
  const slash = path.indexOf("/", 1);
  const [bucket, key] = slash === -1 ? [path.slice(1), ""] : [path.slice(1, slash), path.slice(slash + 1)];
  const name = decodeText(bucket);
  if (name !== "") checkBucketName(name);
  // Clients write a space as a plus, or encode it.
  const parameters = new Map(parseQuery(query.replaceAll("+", "%20")));
  for (const parameter of parameters.has("encoding-type") ? [] : listedParameters) {
    const value = parameters.get(parameter);
    if (value !== undefined) parameters.set(parameter, replacePlaceholders(value, String.fromCharCode));
  }
  return { request, bucket: name, key: decodeText(key), query: parameters };
}

/**
 * Reads `x-amz-copy-source`, which names the object that is copied.
 *
 * @throws {S3Error} If it is malformed.
 */
export function copySourceIn(
  headers: WebRequest["headers"],
): { readonly bucket: string; readonly key: string; readonly version: string | undefined } {
  const source = headers["x-amz-copy-source"]?.toString() ?? "";
  // Some clients do not encode it.
  const { path, query } = splitTarget(Buffer.from(source, "latin1").toString());
  const [, version] = /^versionId=(.+)$/.exec(query) ?? [];
  const [, bucket = "", key = ""] = /^\/?([^/]+)\/(.+)$/s.exec(decodeText(path)) ?? [];
  if (key !== "") return { bucket, key, version };
  throw new S3Error("InvalidArgument", "x-amz-copy-source must be BUCKET/KEY");
}

/** Whether a request changes nothing. */
export function isRead({ method }: Pick<WebRequest, "method">): boolean {
  return method === "GET" || method === "HEAD";
}

/**
 * Reads a parameter that is a number. `query` can also read header fields.
 *
 * @throws {S3Error} If it is not a number.
 */
export function numberIn(
  { query }: { readonly query: Pick<S3Request["query"], "get"> },
  name: string,
  { absent, max }: { readonly absent: number; readonly max: number },
): number {
  const text = query.get(name);
  if (text === undefined || text === "") return absent;
  if (!/^\d{1,10}$/.test(text)) {
    throw new S3Error("InvalidArgument", `${name} is not a number from 0 to ${max}`);
  }
  return Math.min(Number(text), max);
}

/**
 * Signatures: checks who has sent a request, and that nobody has changed it.
 *
 * A client signs with its secret key, which it does not send. Version 4 signs the method, the path, the query, some
 * header fields and the SHA-256 of the body (Amazon S3 API Reference, "Authenticating Requests: AWS Signature Version
 * 4"). The signature is in the field `Authorization`, or in the query of a link that anybody may use for some time.
 * Some clients still make links with version 2, which signs less.
 */
import { createHmac, timingSafeEqual } from "node:crypto";
import { Buffer } from "node:buffer";
import {
  emptyBodySha256,
  encodeText,
  fieldValueOf,
  hmac,
  signatureDate,
  signContent,
  type SignedContent,
  signingKeyOf,
  trimField,
} from "../../runtime/aws_signature.ts";
import type { WebRequest } from "../../web/http/request.ts";
import { S3Error } from "./s3_error.ts";

/** The largest difference between the clocks of a client and this server, in milliseconds. */
export const clockSkewMs = 15 * 60_000;

/** How long a link of version 4 may be valid, in seconds: a week. */
const linkSecondsMax = 7 * 24 * 3600;

/** The part of a request that can be signed. */
export type SignedRequest = Pick<WebRequest, "method" | "url" | "headers">;

/** A signature as a request has it. */
export type Signature = SignatureV4 | SignatureV2;

interface SignatureV4 {
  readonly version: 4;
  readonly accessKey: string;
  /** Day, region, service and `aws4_request`. */
  readonly scope: readonly string[];
  /** When the request was signed: `20261220T073639Z`. */
  readonly date: string;
  /** For how many seconds a link is valid; absent if the signature is in the header. */
  readonly seconds?: number;
  /** The names of the signed header fields, in lower case. */
  readonly fields: readonly string[];
  readonly value: string;
}

interface SignatureV2 {
  readonly version: 2;
  readonly accessKey: string;
  /** When the request was signed: `Mon, 21 Dec 2026 07:36:39 GMT`; empty for a link. */
  readonly date: string;
  /** When a link expires, in seconds since 1970; absent if the signature is in the header. */
  readonly expires?: string;
  readonly value: string;
}

/**
 * Signs the next chunk of a body: the key of the request, and the previous signature, which is that of the request for
 * the first chunk.
 */
export interface ChunkKey {
  readonly key: Uint8Array;
  readonly date: string;
  readonly scope: string;
  readonly signature: string;
}

/**
 * Decodes the parameters of a query. A plus stays a plus, because clients sign it in this form.
 *
 * @throws {S3Error} If it is not percent-encoded UTF-8.
 */
export function parseQuery(query: string): [name: string, value: string][] {
  if (query === "") return [];
  return query.split("&").filter((pair) => pair !== "").map((pair) => {
    const at = pair.indexOf("=");
    return at === -1 ? [decodeText(pair), ""] : [decodeText(pair.slice(0, at)), decodeText(pair.slice(at + 1))];
  });
}

/** @throws {S3Error} If a text is not percent-encoded UTF-8. */
export function decodeText(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch (error) {
    if (!(error instanceof URIError)) throw error;
    throw new S3Error("InvalidURI", "The address is not percent-encoded UTF-8", { cause: error });
  }
}

/**
 * Reads the signature of a request.
 *
 * @throws {S3Error} If it is malformed.
 */
export function readSignature(request: SignedRequest): Signature {
  const query = new Map(parseQuery(splitTarget(request.url).query));
  const { authorization = "" } = request.headers;
  if (query.has("AWSAccessKeyId")) {
    return {
      version: 2,
      accessKey: query.get("AWSAccessKeyId") ?? "",
      date: "",
      expires: query.get("Expires") ?? "",
      value: query.get("Signature") ?? "",
    };
  }
  if (query.has("X-Amz-Algorithm")) return readLink(query);
  const [, accessKey, value] = /^AWS ([^:]+):(.+)$/.exec(authorization) ?? [];
  if (accessKey !== undefined && value !== undefined) {
    const date = request.headers["x-amz-date"]?.toString() ?? request.headers.date ?? "";
    return { version: 2, accessKey, date, value };
  }
  const [, list] = /^AWS4-HMAC-SHA256\s+(.*)$/.exec(authorization) ?? [];
  const parts = new Map(
    list?.split(/,\s*/).map((part) => {
      const at = part.indexOf("=");
      return [part.slice(0, at), part.slice(at + 1)];
    }),
  );
  const credential = parts.get("Credential")?.split("/") ?? [];
  const [names, signature] = [parts.get("SignedHeaders"), parts.get("Signature")];
  if (credential.length < 5 || names === undefined || signature === undefined) {
    const message = "The field Authorization needs AWS4-HMAC-SHA256 with Credential, " + "SignedHeaders and Signature";
    throw new S3Error("AuthorizationHeaderMalformed", message);
  }
  return {
    version: 4,
    ...splitCredential(credential),
    date: dateOf(request.headers),
    fields: names.split(";"),
    value: signature,
  };
}

function readLink(query: ReadonlyMap<string, string>): SignatureV4 {
  const credential = query.get("X-Amz-Credential")?.split("/") ?? [];
  const seconds = query.get("X-Amz-Expires") ?? "";
  const isComplete = query.get("X-Amz-Algorithm") === "AWS4-HMAC-SHA256" && credential.length >= 5;
  if (!isComplete || !/^-?\d{1,9}$/.test(seconds)) {
    const message = "A signed link needs X-Amz-Algorithm=AWS4-HMAC-SHA256, X-Amz-Credential, " +
      "X-Amz-Date, X-Amz-Expires, X-Amz-SignedHeaders and X-Amz-Signature";
    throw new S3Error("AuthorizationQueryParametersError", message);
  }
  return {
    version: 4,
    ...splitCredential(credential),
    date: query.get("X-Amz-Date") ?? "",
    seconds: Number(seconds),
    fields: (query.get("X-Amz-SignedHeaders") ?? "").split(";"),
    value: query.get("X-Amz-Signature") ?? "",
  };
}

/** The scope has four parts; an access key may have slashes. */
function splitCredential(credential: readonly string[]): Pick<SignatureV4, "accessKey" | "scope"> {
  const scope = credential.slice(-4);
  if (scope[2] !== "s3") {
    const message = `This server supports only S3, not the service "${scope[2]}"`;
    throw new S3Error("NotImplemented", message);
  }
  return { accessKey: credential.slice(0, -4).join("/"), scope };
}

/** The date of a signature in the header. Clients that have no `X-Amz-Date` sign the field `Date`. */
function dateOf(headers: SignedRequest["headers"]): string {
  const date = headers["x-amz-date"]?.toString();
  if (date !== undefined) return date;
  const millis = Date.parse(headers.date ?? "");
  if (Number.isNaN(millis)) return "";
  return signatureDate(millis);
}

/** When a request was signed, in milliseconds since 1970; `NaN` if the date is malformed. */
function millisOf({ date }: Signature): number {
  return Date.parse(date.replace(/^(\d{4})(\d\d)(\d\d)T(\d\d)(\d\d)(\d\d)Z$/, "$1-$2-$3T$4:$5:$6Z"));
}

/**
 * Checks that a request was signed recently, and that a link has not expired.
 *
 * @throws {S3Error} If that is too long ago, or in the future.
 */
export function checkTime(signature: Signature, now: number): void {
  if (signature.version === 2 && signature.expires !== undefined) {
    if (!(now < Number(signature.expires) * 1000)) throw expired();
    return;
  }
  const { date, seconds } = { seconds: undefined, ...signature };
  const signedAt = millisOf(signature);
  if (seconds !== undefined && seconds > linkSecondsMax) {
    throw new S3Error("AccessDenied", `A link may be valid for ${linkSecondsMax} seconds at most`);
  }
  if (seconds !== undefined && !(now < signedAt + seconds * 1000)) throw expired();
  const isOff = seconds === undefined ? !(Math.abs(now - signedAt) <= clockSkewMs) : signedAt > now + clockSkewMs;
  if (isOff) {
    const message = `The clocks of the client and of this server differ by more than ${
      clockSkewMs / 60_000
    } minutes: the request is from ${date || "an unknown time"}`;
    throw new S3Error("RequestTimeTooSkewed", message);
  }
}

function expired(): S3Error {
  return new S3Error("AccessDenied", "The link has expired");
}

/** Whether a request, or the policy of a form, is signed with this secret key; compares in constant time. */
export function isSignedWith(secretKey: string, { request, signature, policy }: {
  readonly request: SignedRequest;
  readonly signature: Signature;
  /** The policy of a form: it is signed instead of the request. */
  readonly policy?: string | undefined;
}): boolean {
  const given = Buffer.from(signature.value);
  const isGiven = (right: string) => {
    const bytes = Buffer.from(right);
    return bytes.length === given.length && timingSafeEqual(bytes, given);
  };
  if (policy !== undefined) {
    return isGiven(
      signature.version === 4
        ? hmac(signingKeyOf(secretKey, signature.scope), policy).toString("hex")
        : createHmac("sha1", secretKey).update(policy).digest("base64"),
    );
  }
  if (signature.version === 4) {
    return isGiven(signContent(secretKey, contentOf(request, signature)));
  }
  const { path } = splitTarget(request.url);
  // boto3 signs the path of a bucket with a slash at its end, and sends it without one.
  const paths = path.indexOf("/", 1) === -1 ? [path, `${path}/`] : [path];
  return paths.some((path) => {
    const text = textOfV2(request, { ...signature, path });
    return isGiven(createHmac("sha1", secretKey).update(text, "latin1").digest("base64"));
  });
}

/** The key for the chunks of a body whose request is signed with this secret key. */
export function chunkKeyOf(secretKey: string, signature: Signature): ChunkKey | undefined {
  if (signature.version !== 4) return undefined;
  const { scope, date, value } = signature;
  return { key: signingKeyOf(secretKey, scope), date, scope: scope.join("/"), signature: value };
}

/** The signature of a chunk, or of the fields after the last chunk. `signature` is the previous signature. */
export function signChunk(
  { key, date, scope, signature }: ChunkKey,
  { sha256, isTrailer = false }: { readonly sha256: string; readonly isTrailer?: boolean },
): string {
  const lines = isTrailer
    ? ["AWS4-HMAC-SHA256-TRAILER", date, scope, signature, sha256]
    : ["AWS4-HMAC-SHA256-PAYLOAD", date, scope, signature, emptyBodySha256, sha256];
  return hmac(key, lines.join("\n")).toString("hex");
}

/**
 * The header fields that a link of version 4 has in its query. The AWS SDK for JavaScript puts them there, where they
 * are signed: clients with the link do not send them. It also adds the checksum of an empty body, which is left out
 * here.
 */
export function fieldsInLink({ url }: Pick<SignedRequest, "url">): Readonly<Record<string, string>> {
  const query = parseQuery(splitTarget(url).query);
  const names = new Set(query.map(([name]) => name));
  // Version 2 does not sign these parameters: anybody could add them.
  if (!names.has("X-Amz-Algorithm") || names.has("AWSAccessKeyId")) return {};
  return Object.fromEntries(
    query.filter(([name]) => /^x-amz-(?!checksum-|sdk-|content-)[a-z]/.test(name)).map((
      [name, value],
    ) => [name, fieldFrom(name, value)]),
  );
}

/**
 * The value of a header field that a client has sent outside the header, such as in a link.
 *
 * @throws {S3Error} If no header can have it.
 */
export function fieldFrom(name: string, text: string): string {
  // deno-lint-ignore no-control-regex
  if (!/[\0-\x08\x0a-\x1f\x7f]/.test(text)) return fieldValueOf(text);
  throw new S3Error("InvalidArgument", `${name} has characters that no header can have`);
}

/** The path and the query of a target. */
export function splitTarget(url = ""): { path: string; query: string } {
  const at = url.indexOf("?");
  return at === -1 ? { path: url, query: "" } : { path: url.slice(0, at), query: url.slice(at + 1) };
}

/** The parts of a request that version 4 signs. */
function contentOf(request: SignedRequest, signature: SignatureV4): SignedContent {
  const { method = "", headers } = request;
  const { path, query } = splitTarget(request.url);
  const { date, scope, fields, seconds } = signature;
  return {
    method,
    path: path.split("/").map((segment) => encodeText(decodeText(segment))).join("/"),
    parameters: parseQuery(query).filter(([name]) => name !== "X-Amz-Signature"),
    fields: fields.map((name) => [name, headers[name]?.toString() ?? ""]),
    payload: headers["x-amz-content-sha256"]?.toString() ??
      (seconds === undefined ? emptyBodySha256 : "UNSIGNED-PAYLOAD"),
    date,
    scope,
  };
}

function fieldOf(headers: SignedRequest["headers"], name: string): string {
  return trimField(headers[name]?.toString() ?? "");
}

/** The parameters that version 2 signs: those that determine what a request does. */
const signedParameter =
  /^(?:acl|attributes|cors|delete|encryption|legal-hold|lifecycle|location|logging|notification|object-lock|partNumber|policy|publicAccessBlock|requestPayment|restore|retention|tagging|torrent|uploadId|uploads|versionId|versioning|versions|website|response-.*)$/;

/** The text that version 2 signs. */
function textOfV2(
  { method = "", url, headers }: SignedRequest,
  { expires, path }: SignatureV2 & { readonly path: string },
): string {
  const { query } = splitTarget(url);
  const fields = Object.keys(headers).filter((name) => name.startsWith("x-amz-")).sort().map((name) =>
    `${name}:${fieldOf(headers, name)}\n`
  );
  const parameters = parseQuery(query).filter(([name]) => signedParameter.test(name)).sort(([a], [b]) => a < b ? -1 : 1)
    .map(([name, value]) => value === "" ? name : `${name}=${fieldValueOf(value)}`);
  const date = headers["x-amz-date"] === undefined ? headers.date ?? "" : "";
  return [
    method,
    headers["content-md5"]?.toString() ?? "",
    headers["content-type"] ?? "",
    expires ?? date,
    fields.join("") + path + (parameters.length === 0 ? "" : `?${parameters.join("&")}`),
  ].join("\n");
}

/**
 * Refuses requests with header fields that a signature of version 4 should include, and does not. Otherwise anybody
 * with a link for an upload could add a field that copies a file which they may not read. Clients with a link may send
 * any body, and its MD5.
 *
 * @throws {S3Error}
 */
export function checkFields(signature: Signature, headers: SignedRequest["headers"]): void {
  if (signature.version !== 4) return;
  const { fields, seconds } = signature;
  const unsigned = Object.keys(headers).find((name) =>
    !fields.includes(name) && name !== "x-amz-content-sha256" &&
    (name.startsWith("x-amz-") || (name === "content-md5" && seconds === undefined))
  );
  if (unsigned !== undefined) {
    throw new S3Error("AccessDenied", `The signature does not include the header field ${unsigned}`);
  }
  const hasBody = headers["transfer-encoding"] !== undefined || Number(headers["content-length"] ?? 0) > 0;
  if (hasBody && seconds === undefined && headers["x-amz-content-sha256"] === undefined) {
    const message = "The signature does not include the body: send x-amz-content-sha256";
    throw new S3Error("InvalidRequest", message);
  }
}

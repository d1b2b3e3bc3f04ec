/**
 * Forms: uploads from web pages (Amazon S3 API Reference, "POST Object"). A web application signs a policy: the
 * expiry date of the form, and conditions for its file. The browser sends the policy and its signature with the file:
 *
 *     { "expiration": "2026-12-31T12:00:00Z",
 *       "conditions": [{ "bucket": "photos" }, ["starts-with", "$key", "anna/"], ["content-length-range", 1, 100000]] }
 *
 * {@linkcode readForm} turns a form into the request that uploads the same file without a form. So the same
 * permissions, locks and limits hold for both.
 */
import { Buffer } from "node:buffer";
import { unescape } from "node:querystring";
import { storedFieldNames } from "../../protocol/records/facts.ts";
import { encodeReference } from "../../protocol/records/name.ts";
import { isJsonObject } from "../../protocol/wire/frame.ts";
import { ignoring } from "../../runtime/errors.ts";
import { redirect, type Reply, withFields } from "../../web/http/reply.ts";
import { isEncrypted, readBody, type WebRequest } from "../../web/http/request.ts";
import { S3Error } from "./s3_error.ts";
import type { S3Call } from "./s3_request.ts";
import { decodeText, fieldFrom, splitTarget } from "./signature.ts";
import { writeLeaf, xmlReply } from "./xml.ts";

/** The most bytes in the fields before the file. Amazon allows 20 KB. */
const fieldBytesMax = 64 * 1024;

/** The fields in the header of a form that the upload keeps: they say who sends it. */
const senderFields = ["host", "origin", "sec-fetch-site", "user-agent"] as const;

/** The fields of a form that its policy need not mention. */
const freeField = /^(?:policy|signature|awsaccesskeyid|x-amz-signature|x-amz-checksum-.*|x-ignore-.*)$/;

/** An upload from a web page. */
export interface Form {
  /** The same upload without a form, and without its body. */
  readonly request: WebRequest;
  /** The fields before the file, by their names in lower case. */
  readonly fields: Fields;
  /** Reads the file as it arrives. */
  readonly file: () => AsyncGenerator<Uint8Array>;
  /** Stops reading, so that the connection can be used again. */
  readonly close: () => Promise<unknown>;
}

type Fields = ReadonlyMap<string, string>;

/** How many bytes the file of a form may have. */
interface SizeRange {
  readonly min: number;
  readonly max: number;
}

/**
 * Reads a form up to its file, and checks that its policy allows the upload. The caller checks the signature.
 *
 * @throws {S3Error} If the form is malformed, or the policy does not allow it.
 */
export async function readForm(request: WebRequest): Promise<Form> {
  const [, quoted, plain] =
    /;\s*boundary=(?:"([^"]{1,70})"|([^\s;"]{1,70}))/i.exec(request.headers["content-type"] ?? "") ?? [];
  const boundary = quoted ?? plain;
  if (boundary === undefined) {
    throw new S3Error("MalformedPOSTRequest", "The header of the form has no boundary");
  }
  const body = readBody(request, { size: undefined, bytesMax: Infinity });
  const reader = new FormReader(body, boundary);
  const close = () => body.return(undefined);
  try {
    const fields = await readFields(reader);
    const [, bucket = ""] = splitTarget(request.url).path.split("/");
    const { policy, key = "" } = Object.fromEntries(fields);
    if (key === "") throw new S3Error("InvalidArgument", "The form has no field key");
    const authorization = authorizationIn(fields);
    if ((policy === undefined) !== (authorization === undefined)) {
      throw new S3Error("InvalidArgument", "A form needs a policy and its signature");
    }
    const range = policy === undefined
      ? { min: 0, max: Infinity }
      : checkPolicy(policy, new Map([...fields, ["bucket", decodeText(bucket)]]));
    const headers = {
      ...Object.fromEntries(senderFields.map((name) => [name, request.headers[name]?.toString()])),
      ...headersFrom(fields),
      ...(authorization && { authorization }),
    };
    const url = `/${bucket}/${encodeReference(key)}`;
    return {
      request: { method: "POST", url, headers, socket: request.socket },
      fields,
      close,
      file: () => readFile(reader, range),
    };
  } catch (error) {
    await close();
    throw error;
  }
}

/** Reads the fields before the file, and puts the name of the file in the place of `${filename}`. */
async function readFields(reader: FormReader): Promise<Fields> {
  const fields = new Map<string, string>();
  let left = fieldBytesMax;
  await reader.readText(reader.delimiter, left);
  for (;;) {
    const head = await reader.readText(endOfHead, left);
    const name = parameterIn(head, "name") ?? "";
    if (name.toLowerCase() === "file") {
      const path = encodedFileNameIn(head) ?? parameterIn(head, "filename") ?? "";
      const fileName = path.replace(/^.*[/\\]/s, "");
      return new Map(fields.entries().map(([name, text]) => [name, text.replaceAll("${filename}", () => fileName)]));
    }
    const text = await reader.readText(reader.delimiter, left);
    left -= head.length + text.length;
    fields.set(name.toLowerCase(), text);
  }
}

/** A parameter in the header of a part. Browsers put it in quotes, and .NET only if it needs them. */
function parameterIn(head: string, name: string): string | undefined {
  const parameters = head.matchAll(/;\s*([\w*-]+)=(?:"([^"]*)"|([^;\s]*))/g);
  const [, , quoted, plain] = parameters.find(([, key]) => key?.toLowerCase() === name) ?? [];
  return quoted ?? plain;
}

/** The name in `filename*` (RFC 8187). .NET writes a name with accents only there in a readable form. */
function encodedFileNameIn(head: string): string | undefined {
  const [, encoded] = /^utf-8'[^']*'(.+)/i.exec(parameterIn(head, "filename*") ?? "") ?? [];
  return encoded && unescape(encoded);
}

/** The content of the file. Fields after it are ignored. */
async function* readFile(reader: FormReader, { min, max }: SizeRange): AsyncGenerator<Uint8Array> {
  let bytes = 0;
  for await (const piece of reader.readTo(reader.delimiter)) {
    bytes += piece.length;
    if (bytes > max) {
      throw new S3Error("EntityTooLarge", `The policy allows files of up to ${max} bytes`);
    }
    yield piece;
  }
  if (bytes < min) {
    throw new S3Error("EntityTooSmall", `The policy allows files of at least ${min} bytes`);
  }
  await reader.skipRest();
}

/** The header fields of the same upload without a form. */
function headersFrom(fields: Fields): Record<string, string> {
  const headers: Record<string, string> = {};
  for (const [field, text] of fields) {
    const name = field === "acl" || field === "tagging" ? `x-amz-${field}` : field;
    const isSent = name.startsWith("x-amz-") || name === "content-type" || storedFieldNames.has(name);
    if (isSent) headers[name] = fieldFrom(name, text);
  }
  return headers;
}

/** The signature of a form, as other requests have it in the header. */
function authorizationIn(fields: Fields): string | undefined {
  const signature = fields.get("x-amz-signature");
  if (signature !== undefined) {
    const credential = fields.get("x-amz-credential") ?? "";
    return `AWS4-HMAC-SHA256 Credential=${credential}, SignedHeaders=, Signature=${signature}`;
  }
  const value = fields.get("signature");
  return value && `AWS ${fields.get("awsaccesskeyid") ?? ""}:${value}`;
}

/**
 * Checks whether a policy allows a form with these fields. Returns how large the file may be.
 *
 * @throws {S3Error} If it does not, or is malformed.
 */
export function checkPolicy(policy: string, fields: Fields, now: number = Date.now()): SizeRange {
  const { expiration, conditions } = parsePolicy(policy);
  if (now >= expiration) throw new S3Error("AccessDenied", "The policy of the form has expired");
  let range: SizeRange = { min: 0, max: Infinity };
  const left = new Set(fields.keys().filter((name) => !freeField.test(name)));
  left.delete("bucket");
  for (const condition of conditions) {
    if ("min" in condition) {
      range = { min: Math.max(range.min, condition.min), max: Math.min(range.max, condition.max) };
      continue;
    }
    const { name, isStart, text } = condition;
    const value = fields.get(name) ?? "";
    // A browser uses the last of several types.
    const values = isStart && name === "content-type" ? value.split(/ *, */) : [value];
    const isMet = values.every((one) => isStart ? one.startsWith(text) : one === text);
    if (!isMet) {
      const verb = isStart ? "begin with" : "be";
      const message = `The policy of the form says that the field ${name} must ${verb} "${text}"`;
      throw new S3Error("AccessDenied", message);
    }
    left.delete(name);
  }
  const [extra] = left;
  if (extra === undefined) return range;
  throw new S3Error("AccessDenied", `The policy of the form does not mention the field ${extra}`);
}

/** A condition for the size of the file, or for a field. */
type Condition = SizeRange | {
  readonly name: string;
  /** Whether the text is only the beginning. */
  readonly isStart: boolean;
  readonly text: string;
};

function parsePolicy(policy: string): { expiration: number; conditions: readonly Condition[] } {
  const value: unknown = ignoring([SyntaxError], () => JSON.parse(Buffer.from(policy, "base64").toString()));
  const { expiration, conditions } = isJsonObject(value) ? value : {};
  const isDate = typeof expiration === "string" && /^\d{4}-\d\d-\d\dT[\d:.]+Z$/.test(expiration);
  const date = isDate ? Date.parse(expiration) : NaN;
  if (Number.isNaN(date) || !Array.isArray(conditions)) {
    throw invalidPolicy("it needs an expiration such as 2026-12-31T12:00:00Z, and conditions");
  }
  return { expiration: date, conditions: conditions.flatMap(readCondition) };
}

function readCondition(condition: unknown): readonly Condition[] {
  if (isJsonObject(condition)) {
    const entries = Object.entries(condition);
    const isComplete = entries.length > 0 && entries.every(([, text]) => typeof text === "string");
    if (!isComplete) throw invalidPolicy("a condition has no text");
    return entries.map(([name, text]) => ({ name: name.toLowerCase(), isStart: false, text: String(text) }));
  }
  const [verb, first, second, ...rest] = Array.isArray(condition) ? condition : [];
  const kind = String(verb).toLowerCase();
  if (kind === "content-length-range" && rest.length === 0) {
    const [min, max] = [Number(first ?? NaN), Number(second ?? NaN)];
    if (min >= 0 && max >= min) return [{ min, max }];
  }
  const isStart = kind === "starts-with";
  const isField = typeof first === "string" && first.startsWith("$") && typeof second === "string";
  if ((isStart || kind === "eq") && isField && rest.length === 0) {
    return [{ name: first.slice(1).toLowerCase(), isStart, text: second }];
  }
  throw invalidPolicy(`a ring does not know the condition ${JSON.stringify(condition)}`);
}

function invalidPolicy(reason: string): S3Error {
  return new S3Error("InvalidPolicyDocument", `The policy of the form is invalid: ${reason}`);
}

/**
 * The reply to a form whose file is stored: a redirect to the page that the form names, or a status. `headers` are
 * those of the reply to an upload without a form.
 */
export function replyToForm({ request, bucket, key, form }: S3Call, { headers }: Reply): Reply {
  const fields: Fields = form?.fields ?? new Map();
  const etag = headers?.["ETag"];
  const target = fields.get("success_action_redirect") ?? fields.get("redirect") ?? "";
  if (/^https?:/i.test(target) && URL.canParse(target)) {
    const url = new URL(target);
    const added = Object.entries({ bucket, key, etag: etag ?? "" }).map(([name, value]) =>
      `${name}=${encodeURIComponent(value)}`
    );
    url.search = [...(url.search === "" ? [] : [url.search.slice(1)]), ...added].join("&");
    return redirect(303, url.href, headers);
  }
  const scheme = isEncrypted(request) ? "https" : "http";
  const location = `${scheme}://${request.headers.host}${request.url}`;
  const status = fields.get("success_action_status");
  const reply = status === "201"
    ? xmlReply(
      "PostResponse",
      writeLeaf("Location", location),
      writeLeaf("Bucket", bucket),
      writeLeaf("Key", key),
      writeLeaf("ETag", etag),
    )
    : {};
  return {
    ...withFields(reply, { ...headers, "Location": location }),
    status: status === "200" || status === "201" ? Number(status) : 204,
  };
}

/** The end of the head of a field. */
const endOfHead = "\r\n\r\n";

/** Reads the parts of a form from a connection (RFC 7578). A MiB takes 0.3 ms of CPU, and 4 with `@fastify/busboy`. */
class FormReader {
  /** The end of the content of a field. */
  readonly delimiter: string;
  readonly #source: AsyncIterator<Uint8Array>;
  /** The first delimiter has no line before it. */
  #rest: Buffer = Buffer.from("\r\n");

  constructor(source: AsyncIterator<Uint8Array>, boundary: string) {
    this.#source = source;
    this.delimiter = `\r\n--${boundary}`;
  }

  /** Yields everything before a mark, as it arrives. Skips the mark. */
  async *readTo(mark: string): AsyncGenerator<Uint8Array> {
    for (;;) {
      // Searching the bytes instead of the text takes ten times as long.
      const text = this.#rest.toString("latin1");
      const at = text.indexOf(mark);
      let end = at === -1 ? Math.max(0, text.length - mark.length + 1) : at;
      // The mark may have arrived in part.
      if (at === -1) { while (end < text.length && !mark.startsWith(text.slice(end))) end++; }
      const piece = this.#rest.subarray(0, end);
      this.#rest = this.#rest.subarray(at === -1 ? end : end + mark.length);
      if (piece.length > 0) yield piece;
      if (at !== -1) return;
      const next = await this.#source.next();
      if (next.done) {
        throw new S3Error("MalformedPOSTRequest", "The form has no field file, or ends early");
      }
      const { buffer, byteOffset, length } = next.value;
      this.#rest = this.#rest.length === 0
        ? Buffer.from(buffer, byteOffset, length)
        : Buffer.concat([this.#rest, next.value]);
    }
  }

  /** Reads the text before a mark, of up to `bytesMax` bytes. */
  async readText(mark: string, bytesMax: number): Promise<string> {
    const pieces: Uint8Array[] = [];
    let bytes = 0;
    for await (const piece of this.readTo(mark)) {
      bytes += piece.length;
      if (bytes > bytesMax) {
        const message = `The fields before the file have more than ${fieldBytesMax} bytes`;
        throw new S3Error("MalformedPOSTRequest", message);
      }
      pieces.push(piece);
    }
    return Buffer.concat(pieces).toString();
  }

  /** Reads the fields after the file, so that the connection can be used again. */
  async skipRest(): Promise<void> {
    for (let left = fieldBytesMax; left > 0;) {
      const next = await this.#source.next();
      if (next.done) return;
      left -= next.value.length;
    }
    throw new S3Error("MalformedPOSTRequest", "The file must be the last field of the form");
  }
}

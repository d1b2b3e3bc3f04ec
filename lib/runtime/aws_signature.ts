/**
 * Version 4 of the signatures of AWS (Amazon S3 API Reference, "Authenticating Requests: AWS Signature Version 4"): a
 * server checks them (`lib/features/s3/`), and a client makes them (`lib/storage/bucket/`).
 */
import { Buffer } from "node:buffer";
import { createHmac, hash } from "node:crypto";
import { BoundedMap } from "./bounded_map.ts";

/** The parts of a request that are signed. */
export interface SignedContent {
  readonly method: string;
  /** The path with each character encoded once, however the request encodes it. */
  readonly path: string;
  /** The parameters of the query, decoded. */
  readonly parameters: readonly (readonly [name: string, value: string])[];
  /** Header fields, with names in lower case, in their order. Their values have a character for each byte. */
  readonly fields: readonly (readonly [name: string, value: string])[];
  /** The SHA-256 of the body in hexadecimal digits, or another value of the header field `x-amz-content-sha256`. */
  readonly payload: string;
  /** When the request is signed: `20261220T073639Z`. */
  readonly date: string;
  /** Day, region, service and `aws4_request`. */
  readonly scope: readonly string[];
}

/** The SHA-256 of no bytes. */
export const emptyBodySha256: string = hash("sha256", "", "hex");

/** Percent-encodes everything but letters, digits, `-`, `.`, `_` and `~`. */
export function encodeText(text: string): string {
  return encodeURIComponent(text).replace(
    /[!'()*]/g,
    (character) => `%${character.charCodeAt(0).toString(16).toUpperCase()}`,
  );
}

/**
 * A text as the value of a header field: its UTF-8, with a character for each byte, as `node:http` reads and sends it.
 */
export function fieldValueOf(text: string): string {
  return Buffer.from(text).toString("latin1");
}

/**
 * Removes what a signature ignores in the value of a field. Other white space may be a part of a letter: `à` ends with
 * `\xa0`.
 */
export function trimField(value: string): string {
  return value.replace(/^[ \t]+|[ \t]+$/g, "").replace(/ +/g, " ");
}

/** The date of a signature, from milliseconds since 1970. */
export function signatureDate(millis: number): string {
  return new Date(millis).toISOString().replace(/[-:]|\.\d+/g, "");
}

/** Signs a request, in hexadecimal digits. */
export function signContent(secretKey: string, content: SignedContent): string {
  const { method, path, fields, payload, date, scope } = content;
  const parameters = content.parameters.map(([name, value]) => [encodeText(name), encodeText(value)] as const).sort((
    [a, x],
    [b, y],
  ) => a < b || (a === b && x < y) ? -1 : 1).map(([name, value]) => `${name}=${value}`);
  const canonical = [
    method,
    path,
    parameters.join("&"),
    ...fields.map(([name, value]) => `${name}:${trimField(value)}`),
    "",
    fields.map(([name]) => name).join(";"),
    payload,
  ].join("\n");
  const sha256 = hash("sha256", Buffer.from(canonical, "latin1"), "hex");
  const lines = ["AWS4-HMAC-SHA256", date, scope.join("/"), sha256];
  return hmac(signingKeyOf(secretKey, scope), lines.join("\n")).toString("hex");
}

/** Recently used signing keys, by secret key and scope. A client uses the same one for a day. */
const recentKeys = new BoundedMap<string, Uint8Array>(100);

/** The key for all signatures of a scope. */
export function signingKeyOf(secretKey: string, scope: readonly string[]): Uint8Array {
  const id = [secretKey, ...scope].join("\n");
  const recent = recentKeys.get(id);
  if (recent !== undefined) return recent;
  const key = scope.reduce<Uint8Array>(hmac, Buffer.from(`AWS4${secretKey}`));
  recentKeys.set(id, key);
  return key;
}

export function hmac(key: Uint8Array, text: string): Buffer {
  return createHmac("sha256", key).update(text).digest();
}

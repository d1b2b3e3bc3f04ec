/** A client of S3 for tests: signs requests with version 4, in the header or in a link, and with version 2. */
import { createHash, createHmac } from "node:crypto";
import { ask, type HttpAnswer } from "../../web/exchange.ts";

/** A request to be signed. */
export interface S3Call {
  readonly method?: string;
  /** The path and the query, encoded. */
  readonly target: string;
  /** With names in lower case. */
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: Uint8Array | string;
}

/** The credentials and the date of a signature. */
export interface Signer {
  readonly secretKey: string;
  readonly accessKey?: string;
  /** Milliseconds since 1970; now if absent. */
  readonly at?: number;
}

const host = "ring.test";

/** Sends signed requests to a port. */
export function s3Client(port: number, signer: Signer) {
  return (call: S3Call | string): Promise<HttpAnswer> =>
    ask(port, signedRequest(typeof call === "string" ? { target: call } : call, signer));
}

/** A request with its signature in the header. */
export function signedRequest(call: S3Call, by: Signer) {
  const { method = "GET", target, body } = call;
  // To hash a large body takes a while.
  const signer = { at: Date.now(), ...by };
  const date = dateOf(signer);
  const sha256 = createHash("sha256").update(body ?? "").digest("hex");
  const headers: Record<string, string> = {
    "host": host,
    "x-amz-content-sha256": sha256,
    "x-amz-date": date,
    ...call.headers,
  };
  const names = Object.keys(headers).sort();
  const [path = "", query = ""] = target.split("?");
  const canonical = [...[method, path, canonicalQuery(query)], ...names.map((name) => `${name}:${headers[name]}`), ...[
    "",
    names.join(";"),
    headers["x-amz-content-sha256"],
  ]].join("\n");
  const { accessKey = "ring" } = signer;
  const signature = sign(canonical, signer);
  const { host: _, ...others } = headers;
  return {
    method,
    target,
    ...(body === undefined ? {} : { body }),
    headers: {
      "Host": host,
      ...others,
      "Authorization": `AWS4-HMAC-SHA256 Credential=${accessKey}/${scopeOf(date)}, ` +
        `SignedHeaders=${names.join(";")}, Signature=${signature}`,
    },
  };
}

/** Parameters that version 2 does not sign. */
const unsignedInV2 = /^(?:ownershipControls|replication|prefix|list-type)(?:=|$)/;

/** The header fields of a request with a signature of version 2. */
export function signedFieldsV2(call: S3Call, signer: Signer): Record<string, string> {
  const date = new Date().toUTCString();
  const { headers, signature } = signV2(call, { ...signer, date });
  return { ...headers, date, "authorization": `AWS ${signer.accessKey ?? "ring"}:${signature}` };
}

/** A link of version 2, which is valid for a minute, and the header fields for it. */
export function signedLinkV2(call: S3Call, signer: Signer) {
  const date = String(Math.floor(Date.now() / 1000) + 60);
  const { headers, signature } = signV2(call, { ...signer, date });
  const query = `AWSAccessKeyId=${signer.accessKey ?? "ring"}&Expires=${date}` +
    `&Signature=${encodeURIComponent(signature)}`;
  return { headers, target: `${call.target}${call.target.includes("?") ? "&" : "?"}${query}` };
}

function signV2(call: S3Call, { secretKey, date }: Signer & { readonly date: string }) {
  const { method = "GET", target, body = "" } = call;
  const headers: Record<string, string> = {
    ...call.headers,
    ...body !== "" && { "content-md5": createHash("md5").update(body).digest("base64") },
  };
  const amz = Object.keys(headers).filter((name) => name.startsWith("x-amz-")).sort();
  const [path = "", query = ""] = target.split("?");
  const parameters = query.split("&").filter((one) => one !== "" && !unsignedInV2.test(one));
  const text = [
    ...[method, headers["content-md5"] ?? "", headers["content-type"] ?? "", date],
    ...amz.map((name) => `${name}:${headers[name]}`),
    path + (parameters.length === 0 ? "" : `?${parameters.sort().join("&")}`),
  ].join("\n");
  return { headers, signature: createHmac("sha1", secretKey).update(text).digest("base64") };
}

/** A link that is valid for some seconds. */
export function signedLink(
  { method = "GET", path, query: parameters = "", seconds }: {
    readonly method?: string;
    readonly path: string;
    readonly query?: string;
    readonly seconds: number;
  },
  by: Signer,
): string {
  const signer = { at: Date.now(), ...by };
  const date = dateOf(signer);
  const query = canonicalQuery(
    [
      ...(parameters === "" ? [] : [parameters]),
      "X-Amz-Algorithm=AWS4-HMAC-SHA256",
      `X-Amz-Credential=${encodeURIComponent(`${signer.accessKey ?? "ring"}/${scopeOf(date)}`)}`,
      `X-Amz-Date=${date}`,
      `X-Amz-Expires=${seconds}`,
      "X-Amz-SignedHeaders=host",
    ].join("&"),
  );
  const canonical = [method, path, query, `host:${host}`, "", "host", "UNSIGNED-PAYLOAD"].join("\n");
  return `${path}?${query}&X-Amz-Signature=${sign(canonical, signer)}`;
}

function dateOf({ at = Date.now() }: Signer): string {
  return new Date(at).toISOString().replace(/[-:]|\.\d+/g, "");
}

function scopeOf(date: string): string {
  return `${date.slice(0, 8)}/us-east-1/s3/aws4_request`;
}

function canonicalQuery(query: string): string {
  if (query === "") return "";
  return query.split("&").map((pair) => pair.includes("=") ? pair : `${pair}=`).sort().join("&");
}

function sign(canonical: string, signer: Signer): string {
  const date = dateOf(signer);
  const text = [...["AWS4-HMAC-SHA256", date, scopeOf(date)], createHash("sha256").update(canonical).digest("hex")]
    .join("\n");
  let key: Uint8Array | string = `AWS4${signer.secretKey}`;
  for (const part of scopeOf(date).split("/")) {
    key = createHmac("sha256", key).update(part).digest();
  }
  return createHmac("sha256", key).update(text).digest("hex");
}

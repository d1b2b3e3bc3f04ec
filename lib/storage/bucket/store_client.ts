/**
 * Requests to an object store: signs them, repeats them if the store cannot answer now, and turns its errors into
 * sentences.
 *
 * A request is repeated after a growing pause. That is harmless, as each request has the same result if it is made
 * twice. Only a write with a condition can fail because an earlier try was successful: `findWritten` finds that out.
 */
import { hash } from "node:crypto";
import { setTimeout as delay } from "node:timers/promises";
import { quoteText } from "../../protocol/records/name.ts";
import { emptyBodySha256, encodeText, signatureDate, signContent } from "../../runtime/aws_signature.ts";
import { childElements, readXml, textIn, type XmlElement, XmlError } from "../../runtime/xml.ts";
import { ignoring } from "../../runtime/errors.ts";
import { joinText } from "../../runtime/joined_text.ts";
import { BucketError, errorOfAnswer } from "./bucket_error.ts";
import type { BucketAddress, Credentials, Patience } from "./bucket_types.ts";
import { patienceDefault, type StoreAnswer, StoreConnection, StoreTimeoutError } from "./store_connection.ts";

/** The region of stores that have none, and the first that is tried. */
const regionDefault = "us-east-1";

/** The longest pause before a request is repeated, in milliseconds. */
const pauseMsMax = 3000;

/** The most bytes of XML in an answer. A list of 1,000 long keys has some 4 MB. */
const xmlBytesMax = 16 * 1024 ** 2;

/** The most elements and attributes in an answer. A list of 1,000 keys has up to 20,000. */
const xmlNodesMax = 120_000;

/** The body of a request. */
export interface Body {
  readonly bytes: Uint8Array;
  /** In hexadecimal digits. */
  readonly sha256: string;
}

/** A request to the store. */
export interface Call<Result = unknown> {
  readonly method: "GET" | "HEAD" | "PUT" | "POST" | "DELETE";
  /** The key of the object with the prefix; the request is for the bucket if it is absent. */
  readonly key?: string;
  readonly query?: Readonly<Record<string, string>>;
  /** With names in lower case. */
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: Body;
  readonly signal?: AbortSignal | undefined;
  /** How long the answer may take after the body was sent, in milliseconds. */
  readonly answerMs?: number;
  /** How long to repeat the request, in milliseconds. */
  readonly repeatMs?: number | undefined;
  /** Finds the result of an earlier try, if a repeated request fails because the object is not as before. */
  readonly findWritten?: () => Promise<Result | undefined>;
}

/** Sends requests for one bucket. */
export class StoreClient {
  readonly #address: BucketAddress;
  readonly #credentials: Credentials;
  readonly #patience: Patience;
  #region: string;
  /** Whether the store wants a checksum with each body: Amazon does for buckets with Object Lock. */
  #wantsMd5 = false;
  #endpoint: URL;
  #connection: StoreConnection;

  constructor(address: BucketAddress, credentials: Credentials, patience = patienceDefault) {
    this.#address = address;
    this.#credentials = credentials;
    this.#patience = patience;
    this.#region = address.region ?? regionDefault;
    this.#endpoint = address.endpoint;
    this.#connection = this.#connect();
  }

  #connect(): StoreConnection {
    const { authority } = this.#credentials;
    const check = () => this.#send({ method: "HEAD" });
    return new StoreConnection(this.#endpoint, { patience: this.#patience, authority, check });
  }

  close(): void {
    this.#connection.close();
  }

  /**
   * Sends a request until it succeeds. `read` reads the answer; if that fails, the request is repeated, too.
   *
   * @throws {BucketError}
   */
  async ask<Result>(call: Call<Result>, read: (answer: StoreAnswer) => Promise<Result> | Result): Promise<Result> {
    let begun = performance.now();
    /** When the first of the tries began that the store has not answered. */
    let silentSince = begun;
    for (let tries = 1, pauseMs = this.#patience.pauseMs;; tries++) {
      try {
        return await this.#try(call, read);
      } catch (error) {
        if (!(error instanceof BucketError)) throw error;
        if (tries > 1 && (error.status === 404 || error.kind === "conflict")) {
          const written = await call.findWritten?.();
          if (written !== undefined) return written;
        }
        // A transfer that breaks has its retries, however long it has taken on a slow line.
        if (tries === 1 && call.body && !(error.cause instanceof StoreTimeoutError)) {
          begun = silentSince = performance.now();
        }
        const isSilent = error.status === undefined;
        const { silentMs, busyMs } = this.#patience;
        const { repeatMs = isSilent ? silentMs : busyMs } = call;
        const since = isSilent && call.repeatMs === undefined ? silentSince : begun;
        // Clients that have failed together must not return together.
        const jitteredMs = Math.min(pauseMs, repeatMs / 4) * (0.5 + Math.random() / 2);
        const isLate = performance.now() - since + jitteredMs > repeatMs;
        if (error.kind !== "unavailable" || isLate) throw error;
        await pause(jitteredMs, call.signal);
        if (!isSilent) silentSince = performance.now();
        pauseMs = Math.min(2 * pauseMs, pauseMsMax);
      }
    }
  }

  /** Sends a request once, and again if the answer names another region, or wants a checksum. */
  async #try<Result>(call: Call<Result>, read: (answer: StoreAnswer) => Promise<Result> | Result): Promise<Result> {
    for (let isNews = false;;) {
      const [region, wantsMd5] = [this.#region, this.#wantsMd5];
      const answer = await this.#send(call);
      if (answer.status < 300) return await read(answer);
      const error = await this.#readError(answer);
      const isSame = this.#region === region && this.#wantsMd5 === wantsMd5;
      // Two wrong answers could send the request round for ever.
      if (isSame || (isNews && this.#region !== region)) throw error;
      isNews = true;
    }
  }

  /** Sends a request whose answer is XML. */
  askXml(call: Call<XmlElement>): Promise<XmlElement> {
    return this.ask(call, (answer) => this.readXml(answer));
  }

  /**
   * Reads an answer. It can contain an error though its status is 200: the store began it before it knew.
   *
   * @throws {BucketError}
   */
  async readXml(answer: StoreAnswer): Promise<XmlElement> {
    const root = parse(await readText(answer));
    if (root === undefined) {
      const message = `The server at ${this.#endpoint.host} does not answer like an S3 store`;
      throw new BucketError("failed", message, { status: answer.status });
    }
    if (root.name === "Error") throw this.#errorOf(answer, root);
    return root;
  }

  async #send(call: Call): Promise<StoreAnswer> {
    const { method, key, query = {}, body, answerMs, signal } = call;
    const path = ["", this.#address.bucket, ...key?.split("/") ?? []].map(encodeText).join("/");
    const parameters = Object.entries(query);
    const date = signatureDate(Date.now());
    const payload = body?.sha256 ?? emptyBodySha256;
    const { accessKey, secretKey, sessionToken } = this.#credentials;
    const headers: Record<string, string> = {
      ...call.headers,
      ...this.#wantsMd5 && body && { "content-md5": hash("md5", body.bytes, "base64") },
      ...sessionToken !== undefined && { "x-amz-security-token": sessionToken },
      "host": this.#endpoint.host,
      "x-amz-content-sha256": payload,
      "x-amz-date": date,
    };
    const fields = Object.entries(headers).sort(([a], [b]) => a < b ? -1 : 1);
    const unsendable = fields.find(([, value]) => !/^[\t\x20-\x7e\x80-\xff]*$/.test(value));
    if (unsendable !== undefined) {
      const message = `The field ${quoteText(unsendable[0])} has characters that a store refuses`;
      throw new BucketError("failed", message);
    }
    const scope = [date.slice(0, 8), this.#region, "s3", "aws4_request"];
    const signature = signContent(secretKey, { method, path, parameters, fields, payload, date, scope });
    const encoded = parameters.map(([name, value]) => `${encodeText(name)}=${encodeText(value)}`);
    return await this.#connection.send({
      method,
      body: body?.bytes,
      answerMs,
      signal,
      target: encoded.length === 0 ? path : `${path}?${encoded.join("&")}`,
      headers: {
        ...headers,
        ...(method === "PUT" || method === "POST") && { "content-length": String(body?.bytes.length ?? 0) },
        "authorization": `AWS4-HMAC-SHA256 Credential=${accessKey}/${scope.join("/")}, ` +
          `SignedHeaders=${fields.map(([name]) => name).join(";")}, Signature=${signature}`,
      },
    });
  }

  /** Reads the error in an answer. Remembers the region of the bucket, if the answer names another one. */
  async #readError(answer: StoreAnswer): Promise<BucketError> {
    const { status, headers } = answer;
    const root = parse(await readText(answer));
    const region = headers["x-amz-bucket-region"] ?? fieldsOf(root).get("Region");
    const isElsewhere = status === 301 || status === 307 || status === 400;
    if (isElsewhere && region !== undefined && /^[a-z\d-]{1,40}$/.test(region)) {
      this.#moveTo(region);
    }
    this.#wantsMd5 ||= status === 400 && /content-md5/i.test(fieldsOf(root).get("Message") ?? "");
    return this.#errorOf(answer, root);
  }

  #moveTo(region: string): void {
    this.#region = region;
    const endpoint = endpointIn(region, this.#endpoint);
    if (endpoint.host === this.#endpoint.host) return;
    this.#endpoint = endpoint;
    this.#connection.close();
    this.#connection = this.#connect();
  }

  #errorOf({ status, headers }: StoreAnswer, root: XmlElement | undefined): BucketError {
    const fields = root?.name === "Error" ? fieldsOf(root) : new Map<string, string>();
    return errorOfAnswer(
      { status, code: fields.get("Code"), message: fields.get("Message"), date: headers.date },
      {
        address: { ...this.#address, endpoint: this.#endpoint },
        accessKey: this.#credentials.accessKey,
        now: Date.now(),
      },
    );
  }
}

/** Waits. Throws the reason of the signal if the caller stops the request. */
async function pause(milliseconds: number, signal: AbortSignal | undefined): Promise<void> {
  try {
    await delay(milliseconds, undefined, { signal });
  } catch (error) {
    signal?.throwIfAborted();
    throw error;
  }
}

/** The address of a store in another region. Only that of Amazon has a name for each region. */
export function endpointIn(region: string, endpoint: URL): URL {
  const moved = new URL(endpoint);
  moved.hostname = endpoint.hostname.replace(/^s3(?:[.-][a-z\d-]+)?\.(amazonaws\.com(?:\.cn)?)$/, `s3.${region}.$1`);
  return moved;
}

/** The texts in the children of an element, by their names. */
export function fieldsOf(element: XmlElement | undefined): ReadonlyMap<string, string> {
  const children = element === undefined ? [] : childElements(element);
  return new Map(children.map((child) => [child.name, textIn(child)]));
}

/** The body of a small request. */
export function bodyOf(bytes: Uint8Array): Body {
  return { bytes, sha256: hash("sha256", bytes, "hex") };
}

/** An ETag without its quotes. */
export function etagIn(text = ""): string {
  return text.replaceAll('"', "");
}

/** Reads an answer to its end, so that the connection can be used again. */
export async function skip({ body }: StoreAnswer): Promise<void> {
  for await (const _ of body);
}

/** Reads the whole body of an answer. */
function readText({ body }: StoreAnswer): Promise<string> {
  return joinText((async function* () {
    let bytes = 0;
    for await (const chunk of body) {
      bytes += chunk.length;
      if (bytes > xmlBytesMax) throw new BucketError("failed", `The answer of the store has over ${xmlBytesMax} bytes`);
      yield chunk;
    }
  })());
}

/** `undefined` if a text is no XML: answers to HEAD are empty, and proxies send pages. */
function parse(text: string): XmlElement | undefined {
  if (text === "") return undefined;
  return ignoring([XmlError], () => readXml(text.trimStart(), { nodesMax: xmlNodesMax }));
}

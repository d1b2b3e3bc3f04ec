/**
 * S3 clients: they put, get, list and delete objects at any server.
 *
 * They upload some objects in parts, each part to another server. So an upload has to continue if the server that
 * received the earlier parts is killed. Answers have no stamps, so each object is put only once.
 */
import { createHash } from "node:crypto";
import { signatureDate, signContent } from "../../../lib/runtime/aws_signature.ts";
import type { Secret } from "../../../lib/protocol/wire/secret.ts";
import { Random } from "../../../lib/simulator/random.ts";
import type { Operation, Outcome } from "./history.ts";
import { pause } from "./pause.ts";
import type { ServerProcess } from "./server_process.ts";
import { distinctBytes, type WorkloadOptions } from "./workload.ts";

const clientsCount = 2;

/** The pause of a client before its next request, in milliseconds. */
const thinkMs = { least: 100, most: 500 };

/** The timeout for an answer, in milliseconds: a paused server does not answer. */
const answerMsMax = 15_000;

const bucket = "objects";

/** How many objects a client puts at most, and how many bytes they have. */
const objectsMax = 1000;
const objectBytes = { least: 0, most: 20_000 };

/**
 * Bytes in the first part of a multipart upload (S3 requires 5 MiB), and how many uploaded objects a
 * client keeps.
 */
const partBytes = 5 * 1024 ** 2;
const uploadedMax = 1;

const uploadChance = 0.05;
const getChance = 0.4;
const listChance = 0.1;
const deleteChance = 0.2;

/** How many objects one request deletes at most. */
const deletedMax = 3;

/** How often a request of an upload is repeated, each time at another server. */
const triesMax = 100;

/** Runs all S3 clients until the signal is aborted. Resolves when all of them have their last answer. */
export async function runS3Workload(options: WorkloadOptions): Promise<void> {
  const random = new Random(options.seed).fork("s3");
  await Promise.all(Array.from({ length: clientsCount }, async (_, index) => {
    await new S3Client(options, { random: random.fork(`client ${index}`), index }).run();
  }));
}

/** A request with its path and query, relative to the bucket. */
interface Ask {
  readonly method: "GET" | "PUT" | "POST" | "DELETE";
  readonly target: string;
  readonly body?: Uint8Array<ArrayBuffer> | string;
}

interface Answer {
  /** 0 if there was no answer. */
  readonly status: number;
  readonly bytes: Uint8Array;
  readonly text: string;
  readonly etag: string | null;
}

class S3Client {
  readonly #options: WorkloadOptions;
  readonly #random: Random;
  readonly #index: number;
  /** The keys of objects with an acknowledged PUT, and of those that were uploaded in parts. */
  readonly #put: string[] = [];
  readonly #uploaded: string[] = [];
  #count = 0;

  constructor(options: WorkloadOptions, { random, index }: { random: Random; index: number }) {
    this.#options = options;
    this.#random = random;
    this.#index = index;
  }

  async run(): Promise<void> {
    const { signal } = this.#options;
    await this.#insist({ method: "PUT", target: "" });
    while (!signal.aborted) {
      await pause(this.#random.between(thinkMs.least, thinkMs.most), signal);
      if (!signal.aborted) await this.#act();
    }
  }

  async #act(): Promise<void> {
    const random = this.#random;
    if (random.chance(uploadChance)) return await this.#upload();
    if (random.chance(getChance)) return await this.#get();
    if (random.chance(listChance)) return await this.#list();
    if (random.chance(deleteChance)) {
      await this.#delete(this.#put.splice(0, random.between(1, deletedMax)));
      return;
    }
    if (this.#count >= objectsMax) return;
    const body = distinctBytes(random, random.between(objectBytes.least, objectBytes.most));
    const key = this.#newKey();
    const put = { key, body, server: this.#server };
    const isDone = await this.#write(put, async () => {
      return (await this.#send({ method: "PUT", target: `/${key}`, body }, put.server)).status === 200;
    });
    if (isDone) this.#put.push(key);
  }

  async #get(): Promise<void> {
    const key = this.#random.pick([...this.#put, ...this.#uploaded]);
    if (key === undefined) return;
    const server = this.#server;
    const start = performance.now();
    const { status, bytes, text } = await this.#send({ method: "GET", target: `/${key}` }, server);
    // A server whose clock was set rejects the date of a signature.
    const outcome = text.includes("RequestTimeTooSkewed") ? "refused" : outcomeOfGet(status);
    this.#note({
      type: "GET",
      name: nameOf(key),
      server: server.index,
      start,
      outcome,
      ...(outcome === "done" && { sha256: hashOf(bytes) }),
      ...(outcome === "broken" && { error: `${status} ${text}` }),
    });
  }

  /** Lists the bucket, and checks that clients have put all objects in the list. */
  async #list(): Promise<void> {
    const server = this.#server;
    const start = performance.now();
    const { status, text } = await this.#send({ method: "GET", target: "?list-type=2" }, server);
    if (status !== 200) return;
    for (const [, key = ""] of text.matchAll(/<Key>([^<]*)<\/Key>/g)) {
      if (this.#options.history.has(nameOf(key))) continue;
      const error = "the object is in the list, but nobody has put it";
      const name = nameOf(key);
      this.#note({ type: "GET", name, server: server.index, start, outcome: "broken", error });
    }
  }

  /** Deletes objects with one request. Returns whether the server has confirmed it. */
  async #delete(keys: readonly string[]): Promise<boolean> {
    const { history } = this.#options;
    if (keys.length === 0) return true;
    const server = this.#server;
    const start = performance.now();
    for (const key of keys) history.beginDelete(nameOf(key));
    const objects = keys.map((key) => `<Object><Key>${key}</Key></Object>`);
    const body = `<Delete>${objects.join("")}</Delete>`;
    const { status, text } = await this.#send({ method: "POST", target: "?delete", body }, server);
    const isDone = status === 200 && !text.includes("<Error>");
    const outcome = isDone ? "done" : "unknown";
    for (const key of keys) {
      this.#note({ type: "DELETE", name: nameOf(key), server: server.index, start, outcome });
    }
    return isDone;
  }

  /** Uploads an object in two parts. Each request is repeated at other servers until one succeeds. */
  async #upload(): Promise<void> {
    const [old] = this.#uploaded;
    // Large objects would fill the disks.
    if (this.#uploaded.length >= uploadedMax && old !== undefined) {
      if (await this.#delete([old])) this.#uploaded.shift();
      return;
    }
    const random = this.#random;
    const key = this.#newKey();
    const begun = await this.#insist({ method: "POST", target: `/${key}?uploads` });
    const [, id] = /<UploadId>(.*)<\/UploadId>/.exec(begun?.text ?? "") ?? [];
    if (id === undefined) return;
    const target = `/${key}?uploadId=${id}`;
    const body = distinctBytes(random, partBytes + random.between(1, objectBytes.most));
    const parts: string[] = [];
    for (const [index, part] of [body.slice(0, partBytes), body.slice(partBytes)].entries()) {
      const number = index + 1;
      const query = `&partNumber=${number}`;
      const stored = await this.#insist({ method: "PUT", target: target + query, body: part });
      parts.push(`<Part><PartNumber>${number}</PartNumber><ETag>${stored?.etag}</ETag></Part>`);
    }
    const list = `<CompleteMultipartUpload>${parts.join("")}</CompleteMultipartUpload>`;
    const isDone = await this.#write({ key, body, server: this.#server }, async () => {
      return await this.#insist({ method: "POST", target, body: list }) !== undefined;
    });
    if (isDone) this.#uploaded.push(key);
    else await this.#insist({ method: "DELETE", target });
  }

  /** Puts an object, and records the result. */
  async #write(
    { key, body, server }: { key: string; body: Uint8Array; server: ServerProcess },
    put: () => Promise<boolean>,
  ): Promise<boolean> {
    const [name, sha256] = [nameOf(key), hashOf(body)];
    this.#options.history.beginPut(name, sha256);
    const start = performance.now();
    const isDone = await put();
    const outcome = isDone ? "done" : "unknown";
    this.#note({ type: "PUT", name, server: server.index, start, sha256, outcome });
    return isDone;
  }

  /** Sends a request to one server after the other until it succeeds. Returns `undefined` if the run ends first. */
  async #insist(ask: Ask): Promise<Answer | undefined> {
    const { signal } = this.#options;
    for (let tries = 0; tries < triesMax && !signal.aborted; tries++) {
      const answer = await this.#send(ask, this.#server);
      // S3 may send the status 200, and then an error in the body.
      const isDone = answer.status >= 200 && answer.status < 300 && !answer.text.includes("<Error>");
      if (isDone) return answer;
      await pause(thinkMs.most, signal);
    }
    return undefined;
  }

  /** Sends a request. */
  async #send({ method, target, body }: Ask, server: ServerProcess): Promise<Answer> {
    const none = { status: 0, bytes: new Uint8Array(0), text: "", etag: null };
    if (server.web === undefined) return none;
    try {
      const url = new URL(`${server.web}${bucket}${target}`);
      const response = await fetch(url, {
        method,
        body: body ?? null,
        headers: signatureOf({ method, url, body }, server.access.secret),
        signal: AbortSignal.timeout(answerMsMax),
      });
      const bytes = await response.bytes();
      const text = method === "GET" && response.ok && target.startsWith("/") ? "" : new TextDecoder().decode(bytes);
      return { status: response.status, bytes, text, etag: response.headers.get("etag") };
    } catch (error) {
      const isNetwork = error instanceof TypeError || error instanceof DOMException ||
        error instanceof Deno.errors.Http;
      if (isNetwork) return none;
      throw error;
    }
  }

  #note(operation: Omit<Operation, "end" | "isS3">): void {
    this.#options.history.add({ ...operation, end: performance.now(), isS3: true });
  }

  #newKey(): string {
    return `${this.#index}/${++this.#count}`;
  }

  get #server(): ServerProcess {
    const server = this.#random.pick(this.#options.servers);
    if (server === undefined) throw new Error("There is no server");
    return server;
  }
}

function nameOf(key: string): string {
  return `${bucket}/${key}`;
}

function outcomeOfGet(status: number): Outcome {
  switch (status) {
    case 200:
      return "done";
    case 404:
      return "notFound";
    // There was no answer, or the server cannot know the result now.
    case 0:
    case 503:
    case 507:
      return "refused";
    default:
      return "broken";
  }
}

function hashOf(bytes: Uint8Array): string {
  return createHash("sha256").update(bytes).digest("hex");
}

/** The header fields that sign a request. A ring without a secret accepts any signature. */
function signatureOf(
  { method, url, body = "" }: { method: string; url: URL; body: Ask["body"] },
  secret: Secret | undefined,
): Record<string, string> {
  if (secret === undefined) return { "authorization": "AWS4-HMAC-SHA256 any" };
  const [date, payload] = [signatureDate(Date.now()), createHash("sha256").update(body).digest("hex")];
  const headers = { "host": url.host, "x-amz-content-sha256": payload, "x-amz-date": date };
  const scope = [date.slice(0, 8), "us-east-1", "s3", "aws4_request"];
  const signature = signContent(secret.reveal(), {
    method,
    path: url.pathname,
    parameters: [...url.searchParams],
    fields: Object.entries(headers),
    payload,
    date,
    scope,
  });
  const authorization = `AWS4-HMAC-SHA256 Credential=ring/${scope.join("/")}, ` +
    `SignedHeaders=${Object.keys(headers).join(";")}, Signature=${signature}`;
  return { ...headers, authorization };
}

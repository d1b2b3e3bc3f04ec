/**
 * A client for HTTP/1.1 that keeps its connection, and sends all requests of one turn of the event loop in one write
 * (pipelining). The rules send a hundred requests after a step: `fetch` would take five times as long for them.
 */
import { Buffer } from "node:buffer";
import type { ByteStream } from "../../lib/protocol/wire/byte_stream.ts";
import { secure } from "../../lib/protocol/wire/tls_stream.ts";

/** Header fields, with names in lower case. */
export type Fields = Readonly<Record<string, string>>;

/** The two origins of a server. They are the same unless its page is separate. */
export type Origin = "site" | "page";

/** A request. */
export interface HttpRequest {
  readonly method: string;
  /** The encoded path and query, without the first slash. */
  readonly path: string;
  readonly fields?: Fields;
  readonly body?: string;
  /** The site if absent. */
  readonly origin?: Origin;
}

/** An answer. */
export interface HttpAnswer {
  readonly status: number;
  /** The status line and the header fields. */
  readonly head: string;
  readonly text: string;
}

interface Exchange extends PromiseWithResolvers<HttpAnswer> {
  readonly request: HttpRequest;
}

/** How many requests are sent before their answers are read. A server accepts 256. */
const pipelinedMax = 200;

/** The values of a header field in an answer. */
export function fieldsIn({ head }: Pick<HttpAnswer, "head">, name: string): string[] {
  return Array.from(head.matchAll(new RegExp(`^${name}: (.*)`, "gim")), ([, value = ""]) => value);
}

/** The cookies that an answer sets, as the value of a `Cookie` field. */
export function cookiesIn(answer: HttpAnswer): string {
  return fieldsIn(answer, "set-cookie").map((cookie) => cookie.split(";")[0]).join("; ");
}

/** A connection to one server. It is opened when it is needed, and again after the server has closed it. */
export class HttpConnection {
  readonly url: URL;
  readonly #waiting: Exchange[] = [];
  readonly #buffer = Buffer.allocUnsafe(128 * 1024);
  #stream: ByteStream | undefined;
  /** The bytes that were received and not parsed yet, with one character for each. */
  #received = "";

  constructor(url: URL) {
    this.url = url;
  }

  /** Sends a request. Rejects if the server closes a new connection without an answer. */
  send(request: HttpRequest): Promise<HttpAnswer> {
    const exchange = { request, ...Promise.withResolvers<HttpAnswer>() };
    if (this.#waiting.push(exchange) === 1) queueMicrotask(() => void this.#work());
    return exchange.promise;
  }

  close(): void {
    this.#stream?.close();
    this.#stream = undefined;
    this.#received = "";
  }

  async #work(): Promise<void> {
    while (this.#waiting.length > 0) {
      const [isNew, first] = [this.#stream === undefined, this.#waiting[0]];
      try {
        if (await this.#exchange()) return;
      } catch (error) {
        this.close();
        // Servers close idle connections: only a new one has to answer.
        if (!isNew || this.#waiting[0] !== first) continue;
        for (const { reject } of this.#waiting.splice(0)) reject(error);
      }
    }
  }

  /** Sends the waiting requests, and reads their answers. Returns whether none is left. */
  async #exchange(): Promise<boolean> {
    const stream = this.#stream ??= await this.#connect();
    const batch = this.#waiting.slice(0, pipelinedMax);
    const bytes = Buffer.from(batch.map(({ request }) => this.#format(request)).join(""));
    for (let sent = 0; sent < bytes.length;) sent += await stream.write(bytes.subarray(sent));
    for (const { request, resolve } of batch) {
      let answer: HttpAnswer | undefined;
      while ((answer = this.#parse(request)) === undefined) {
        const count = await stream.read(this.#buffer);
        if (count === null) throw new Error(`No answer to ${request.method} /${request.path}`);
        this.#received += this.#buffer.toString("latin1", 0, count);
      }
      this.#waiting.shift();
      resolve(answer);
      if (!/^connection: close/im.test(answer.head)) continue;
      this.close();
      break;
    }
    return this.#waiting.length === 0;
  }

  async #connect(): Promise<ByteStream> {
    const { hostname, port, protocol } = this.url;
    const conn = await Deno.connect({ hostname, port: Number(port) });
    conn.setNoDelay(true);
    if (protocol === "http:") return conn;
    // Accepts the certificate that the server has made itself.
    const { signal } = new AbortController();
    return (await secure(conn, { host: hostname, credentials: undefined, signal })).stream;
  }

  #format({ method, path, fields, body }: HttpRequest): string {
    let head = `${method} /${path} HTTP/1.1\r\n`;
    for (const [name, value] of Object.entries({ host: this.url.host, ...fields })) {
      head += `${name}: ${value}\r\n`;
    }
    if (body !== undefined) head += `content-length: ${Buffer.byteLength(body)}\r\n`;
    return `${head}\r\n${body ?? ""}`;
  }

  /** Takes an answer from the received bytes; `undefined` if it is not complete yet. */
  #parse({ method }: HttpRequest): HttpAnswer | undefined {
    const received = this.#received;
    const headEnd = received.indexOf("\r\n\r\n");
    if (headEnd === -1) return undefined;
    const head = received.slice(0, headEnd);
    const status = Number(head.slice(9, 12));
    let [body, end] = ["", headEnd + 4];
    if (method === "HEAD" || status === 204 || status === 304) {
      // These have no body, whatever their fields say.
    } else if (/^transfer-encoding: chunked/im.test(head)) {
      for (let size = -1; size !== 0;) {
        const start = received.indexOf("\r\n", end) + 2;
        if (start === 1) return undefined;
        size = parseInt(received.slice(end, start), 16);
        body += received.slice(start, start + size);
        end = start + size + 2;
      }
    } else {
      const size = Number(/^content-length: (\d+)/im.exec(head)?.[1] ?? 0);
      body = received.slice(end, end += size);
    }
    if (end > received.length) return undefined;
    this.#received = received.slice(end);
    const text = /[\x80-\xff]/.test(body) ? Buffer.from(body, "latin1").toString() : body;
    return { status, head, text };
  }
}

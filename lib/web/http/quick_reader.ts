/**
 * The quick reader: reads simple requests from a socket, without `node:http`. That saves two thirds of the time of a
 * small GET, and a quarter of that of a small PUT.
 *
 * Each connection begins here. The quick reader keeps it while each request arrives in one piece and is simple
 * (`readSimpleRequest`), and the body of its reply is in memory. At the first other request, `node:http` gets all bytes
 * from the start of that request, and keeps the connection. So each byte has one parser, and two parsers never disagree
 * about where a request ends (request smuggling).
 *
 * The reply to a repeated request is kept for up to a second if it has an `ETag`, and sent again unless a file has
 * changed.
 */
import { Buffer } from "node:buffer";
import type { Socket } from "node:net";
import type { ReplyFields } from "../../files/problem.ts";
import { SeenKeys } from "../../runtime/seen_keys.ts";
import type { Connection, EarlyReply } from "./connection.ts";
import {
  callHandler,
  encodeHead,
  joinedBytesMax,
  prepareReply,
  releaseReply,
  type Reply,
  writeChunks,
} from "./reply.ts";
import { type IdleLimits, idleMsAfter, type WebRequest } from "./request.ts";

/** The longest head that is read here, in bytes. */
const headBytesMax = 4096;

/** The largest body of a request that is read here, in bytes. */
const bodyBytesMax = 32 * 1024;

/** How many bytes of replies are kept to be sent again. */
const keptBytesMax = 8 * 1024 * 1024;

/** How many requests are remembered, to find those that are repeated. */
const seenMax = 4096;

const headEnd = "\r\n\r\n";

/** Characters that `node:http` may refuse in a header field. */
const unprintable = /[^\t\x20-\x7e]/;

const encoder = new TextEncoder();

/** A reply as it is sent. */
interface EncodedReply {
  readonly method: string;
  readonly url: string;
  readonly headers: WebRequest["headers"];
  readonly status: number;
  /** The head, and the body if it is small. */
  readonly start: Buffer;
  /** A large body, which follows the head. */
  readonly rest?: Uint8Array | undefined;
  readonly release?: (() => void) | undefined;
  /** Bytes in the body of the reply. */
  readonly replyBytes: number;
  /** Whether the connection is closed after it. */
  readonly isLast: boolean;
  /** How long the connection may be without a request after it, in milliseconds. */
  readonly idleMs: number;
  /** Bytes in the body of the request. */
  readonly bodyBytes: number;
}

/** A reply that is not known yet, or that only `node:http` can send. */
interface OtherReply {
  readonly request: WebRequest;
  readonly reply: Reply | Promise<Reply>;
}

/** Reads the connections of one web server. */
export class QuickReader {
  readonly #fields: ReplyFields;
  readonly #idle: IdleLimits;
  /** The replies of the current second, by the heads of their requests. */
  readonly #kept = new Map<string, EncodedReply>();
  #keptBytes = 0;
  /** Only the reply to a repeated request is kept: the others would only be work for the garbage collector. */
  readonly #seen = new SeenKeys(seenMax);
  /** The sockets whose replies are sent at the end of this turn of the event loop. */
  readonly #held: Socket[] = [];
  #second = 0;
  #version: number | undefined;
  #date = "";

  /** Adds `fields` to every reply. The field `Keep-Alive` tells clients how long a connection may be idle. */
  constructor({ fields = {}, ...idle }: IdleLimits & { readonly fields?: ReplyFields }) {
    this.#fields = fields;
    this.#idle = idle;
  }

  /** Forgets the kept replies. */
  forget(): void {
    this.#kept.clear();
    this.#keptBytes = 0;
  }

  /** Reads a connection until `node:http` has to continue. */
  read(socket: Socket, connection: Pick<Connection, "service" | "beginReply" | "endReply" | "handOver">): void {
    // Some clients end their side after the last request. The socket reports that once, even while it is paused.
    let isWaiting = false;
    const pace = { fastBytes: 0 };
    let hasEnded = false;
    const end = () => {
      hasEnded = true;
      if (!isWaiting) socket.end();
    };
    // The size of the last reply. The client may send the next request before it has received all of that reply.
    let lastBytes = 0;
    const stop = () => socket.off("data", read).off("end", end);
    const pause = (method: string | undefined, begunAt: number) => {
      isWaiting = true;
      socket.pause();
      connection.beginReply(method, begunAt);
    };
    const resume = (bytes: Buffer) => {
      isWaiting = false;
      socket.resume();
      read(bytes);
      if (hasEnded && !isWaiting) socket.end();
    };
    const handOver = (bytes: Buffer, early?: EarlyReply) => {
      stop();
      connection.handOver(bytes, early);
      if (isWaiting) socket.resume();
      if (!hasEnded) return;
      hasEnded = false;
      socket.emit("end");
    };

    /**
     * Sends a reply. Returns whether the next request can be read at once. After a large body, the requests in `next`
     * are read when the body is written.
     */
    const send = (answer: EncodedReply, begunAt: number, next: Buffer): boolean => {
      const { method, url, headers, status, isLast, start, rest, release, replyBytes, idleMs } = answer;
      lastBytes = start.length;
      if (rest === undefined && next.length === 0) this.#holdBack(socket);
      socket.write(start);
      const finish = (isComplete: boolean) => {
        release?.();
        connection.endReply({ method, url, headers, status, begunAt, isComplete, replyBytes, idleMs });
        if (isLast) stop().destroySoon();
      };
      if (rest === undefined) {
        finish(true);
        return !isLast;
      }
      pause(method, begunAt);
      const onEnd = (isComplete: boolean) => {
        finish(isComplete);
        if (!isLast && isComplete) resume(next);
      };
      writeChunks(socket, rest, { onEnd, pace });
      return false;
    };

    /** Waits for the reply to the first request in `bytes`, and then reads the `next` ones. */
    const wait = async (other: OtherReply, begunAt: number, bytes: Buffer, next: Buffer) => {
      const { request } = other;
      pause(request.method, begunAt);
      const reply = await other.reply;
      if (!socket.writable) {
        releaseReply(reply);
        const { method = "", url = "", headers } = request;
        return connection.endReply({ method, url, headers, status: undefined, begunAt, isComplete: false });
      }
      const version = connection.service?.version();
      if (version !== undefined) this.#forgetOutdated(version);
      const encoded = version === undefined ? undefined : this.#encode(request, reply);
      if (encoded !== undefined) {
        if (send(encoded, begunAt, next)) resume(next);
        return;
      }
      handOver(bytes, { reply, begunAt });
    };

    const read = (chunk: Buffer) => {
      let start = 0;
      // A server that stops may have ended the connection after the last reply.
      while (start < chunk.length && socket.writable) {
        const begunAt = performance.now();
        // Some clients send an empty line after a request (RFC 9112, section 2.2).
        if (chunk[start] === 13 && chunk[start + 1] === 10) {
          start += 2;
          continue;
        }
        // Searching the bytes instead of the text takes ten times as long.
        const text = chunk.toString("latin1", start, start + headBytesMax);
        const length = text.indexOf(headEnd);
        const bytes = chunk.subarray(start);
        // More unsent bytes than the last reply has: the client is pipelining, and does not read.
        const isReadable = length !== -1 && socket.writableLength <= lastBytes;
        const bodyStart = start + length + headEnd.length;
        const answer = isReadable
          ? this.#answer(text.slice(0, length), {
            socket,
            service: connection.service,
            after: chunk.subarray(bodyStart),
          })
          : undefined;
        if (answer === undefined) {
          return handOver(bytes);
        }
        if ("reply" in answer) {
          const { reply, request } = answer;
          if (reply instanceof Promise) {
            const next = chunk.subarray(bodyStart + (request.body?.length ?? 0));
            return void wait(answer, begunAt, bytes, next);
          }
          return handOver(bytes, { reply, begunAt });
        }
        start = bodyStart + answer.bodyBytes;
        if (!send(answer, begunAt, chunk.subarray(start))) return;
      }
    };
    socket.on("data", read);
    socket.once("end", end);
  }

  /**
   * Delays the writes to a socket until all sockets that are ready have been read. A write runs much code of the
   * kernel, which pushes the code for the next request out of the processor's caches: this saves a quarter of a GET
   * from the database.
   */
  #holdBack(socket: Socket): void {
    socket.cork();
    if (this.#held.push(socket) > 1) return;
    setImmediate(() => {
      for (const socket of this.#held.splice(0)) socket.uncork();
    });
  }

  /** The reply to the request with this head; `undefined` if `node:http` has to read the request. */
  #answer(head: string, { socket, service, after }: {
    socket: Socket;
    service: Connection["service"];
    /** The bytes after the head. */
    after: Uint8Array;
  }): EncodedReply | OtherReply | undefined {
    const version = service?.version();
    if (service === undefined || version === undefined) return undefined;
    this.#forgetOutdated(version);
    const kept = this.#kept.get(head);
    if (kept !== undefined) return kept;
    const request = readSimpleRequest(head, { socket, after });
    if (request === undefined) return undefined;
    const reply = callHandler(service.handle, request);
    if (reply instanceof Promise) return { request, reply };
    const encoded = this.#encode(request, reply);
    if (encoded === undefined) return { request, reply };
    if (encoded.isRepeatable) this.#keep(head, encoded);
    return encoded;
  }

  /** Drops all kept replies when a new second begins, or when a file has changed. */
  #forgetOutdated(version: number): void {
    const now = Date.now();
    const second = now - now % 1000;
    if (second === this.#second && version === this.#version) return;
    if (second !== this.#second) this.#date = new Date(second).toUTCString();
    this.#second = second;
    this.#version = version;
    this.forget();
  }

  #keep(head: string, encoded: EncodedReply): void {
    const bytes = head.length + encoded.start.length;
    if (this.#keptBytes + bytes > keptBytesMax || !this.#seen.see(head)) return;
    this.#keptBytes += bytes;
    this.#kept.set(head, encoded);
  }

  /** `undefined` if only `node:http` can send the reply. */
  #encode(request: WebRequest, reply: Reply): EncodedReply & { readonly isRepeatable: boolean } | undefined {
    const { status, fields, body } = prepareReply(request, reply, this.#fields);
    const isSimple = (body === undefined || body instanceof Uint8Array) &&
      !fields.includes("Connection") && !unprintable.test(fields.join(""));
    if (!isSimple) return undefined;
    const { method = "", url = "", headers } = request;
    const isLast = headers.connection?.toLowerCase() === "close";
    const idleMs = idleMsAfter(request, this.#idle);
    const lasting = isLast
      ? ["Connection", "close"]
      : ["Connection", "keep-alive", "Keep-Alive", `timeout=${Math.floor(idleMs / 1000)}`];
    fields.push("Date", this.#date, ...lasting);
    const head = encodeHead(status, fields);
    const isJoined = body !== undefined && body.length <= joinedBytesMax;
    const start = Buffer.allocUnsafe(head.length + (isJoined ? body.length : 0));
    encoder.encodeInto(head, start);
    if (isJoined) start.set(body, head.length);
    const release = "release" in reply ? reply.release : undefined;
    const isRepeatable = request.body === undefined && release === undefined && fields.includes("ETag");
    return {
      method,
      url,
      headers,
      status,
      start,
      rest: isJoined ? undefined : body,
      release,
      isLast,
      idleMs,
      bodyBytes: request.body?.length ?? 0,
      replyBytes: body?.length ?? 0,
      isRepeatable,
    };
  }
}

const linePattern = /^(GET|HEAD|PUT) (\/[!-~]*) HTTP\/1\.1$/;

/** A name, and a value of printable characters without a space at its end. */
const fieldPattern = /^([A-Za-z-]+): ?([!-~](?:[ -~]*[!-~])?)$/;

const hostPattern = /^[\w.-]+(?::\d+)?$|^\[[\da-f:.]+\](?::\d+)?$/i;

/** Fields that browsers, caches and load balancers send. None of them announces a body, or changes the protocol. */
const fieldNames: ReadonlySet<string> = new Set([
  ...["accept", "accept-encoding", "accept-language", "cache-control", "connection", "cookie"],
  ...["dnt", "host", "if-modified-since", "if-none-match", "origin", "pragma", "priority"],
  ...["referer", "save-data", "upgrade-insecure-requests", "user-agent"],
  ...["sec-ch-ua", "sec-ch-ua-mobile", "sec-ch-ua-platform", "sec-fetch-dest", "sec-fetch-mode"],
  ...["sec-fetch-site", "sec-fetch-user", "sec-gpc", "sec-purpose"],
  ...["via", "forwarded", "x-forwarded-for", "x-forwarded-host", "x-forwarded-proto", "x-real-ip"],
]);

/** Further fields that clients send with a file. */
const putFieldNames: ReadonlySet<string> = new Set([
  ...["authorization", "content-length", "content-type", "if-match", "if-unmodified-since"],
  ...["last-modified", "x-oc-mtime"],
]);

/**
 * Reads a request whose head, up to the empty line, is given in Latin-1. Returns `undefined` if the body is incomplete,
 * or if parsers could understand the head in different ways. So each line must end correctly, and each field must be a
 * known one and appear once (RFC 9112).
 */
function readSimpleRequest(
  head: string,
  { socket, after }: { socket: Socket; after: Uint8Array },
): WebRequest | undefined {
  const [line = "", ...fields] = head.split("\r\n");
  const [, method, url] = linePattern.exec(line) ?? [];
  if (url === undefined) return undefined;
  const isPut = method === "PUT";
  const headers: Record<string, string> = {};
  for (const field of fields) {
    const [, name = "", value = ""] = fieldPattern.exec(field) ?? [];
    const key = name.toLowerCase();
    const isKnown = fieldNames.has(key) || (isPut && putFieldNames.has(key));
    if (!isKnown || key in headers) return undefined;
    headers[key] = value;
  }
  const { host = "", connection = "keep-alive" } = headers;
  const isSimple = hostPattern.test(host) && /^(keep-alive|close)$/i.test(connection);
  if (!isSimple) return undefined;
  if (!isPut) return { method, url, headers, socket };
  const length = headers["content-length"] ?? "";
  if (!/^(?:0|[1-9]\d{0,4})$/.test(length)) return undefined;
  const size = Number(length);
  if (size > bodyBytesMax || size > after.length) return undefined;
  // A copy: the socket's buffer would stay in memory with the file.
  return { method, url, headers, socket, body: new Uint8Array(after.subarray(0, size)) };
}

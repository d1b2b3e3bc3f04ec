/**
 * A client of HTTP/2 (RFC 9113) for tests. Unlike `fetch`, it sends a target as it is, stops reading where a test says
 * so, and shows resets and GOAWAY.
 */
import { Buffer } from "node:buffer";
import { once } from "node:events";
import type { Socket } from "node:net";
import { connect } from "node:tls";
import hpack from "hpack.js";
import { defaultHostFor, type HttpAnswer, type HttpRequest, makeAnswer } from "../../exchange.ts";

const types = { data: 0, headers: 1, reset: 3, settings: 4, ping: 6, goAway: 7, window: 8, continuation: 9 };
const flags = { endStream: 1, ack: 1, endHeaders: 4 };
const [headBytes, frameBytesMax, windowAtFirst, largeWindow] = [9, 16_384, 65_535, 2 ** 30];
const initialWindowSetting = 4;

/** Error codes of RST_STREAM. */
export const codes = { none: 0, internal: 2, cancel: 8 };

/** A request that was sent. */
export class ClientStream {
  fields: HttpAnswer["fields"] = [];
  /** 0 until the head of the answer has come. */
  status = 0;
  /** How many bytes of the body may be sent: at first the setting of `Deno.serve`. */
  window = 1024 * 1024;
  readonly chunks: Buffer[] = [];
  readonly end = Promise.withResolvers<"complete" | "reset" | "closed">();

  constructor(readonly id: number) {}

  /** @throws {Error} if the answer is broken off. */
  async answer(): Promise<HttpAnswer> {
    const end = await this.end.promise;
    if (end !== "complete") throw new Error(`The connection ended within an answer: ${end}`);
    const body = new Uint8Array(Buffer.concat(this.chunks));
    return makeAnswer({ status: this.status, fields: this.fields, body, interim: [] });
  }
}

/** One connection. */
export class Http2Client implements AsyncDisposable {
  readonly closed: Promise<unknown>;
  hasGoAway = false;
  readonly #streams = new Map<number, ClientStream>();
  readonly #encoder = hpack.compressor.create({ table: { maxSize: 4096 } });
  readonly #decoder = hpack.decompressor.create({ table: { maxSize: 4096 } });
  #nextId = 1;
  #received = Buffer.alloc(0);
  /** The window of the connection. */
  #window = windowAtFirst;
  #changed = Promise.withResolvers<void>();

  /** A download pauses after `windowBytes`. */
  constructor(readonly socket: Socket, windowBytes = largeWindow) {
    socket.setNoDelay(true).on("error", () => {}).on("data", (chunk: Buffer) => this.#read(chunk));
    this.closed = new Promise((resolve) => socket.once("close", resolve)).then(() => {
      for (const { end } of this.#streams.values()) end.resolve("closed");
      this.#changed.resolve();
    });
    socket.write("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n");
    this.#write({ type: types.settings }, Buffer.from([0, initialWindowSetting, ...word(windowBytes)]));
    this.#write({ type: types.window }, word(largeWindow));
  }

  /** @throws {Error} if the server does not offer HTTP/2. */
  static async open(
    port: number,
    { host = "127.0.0.1", windowBytes = largeWindow, ...below }: {
      host?: string;
      windowBytes?: number;
      socket?: Socket;
    } = {},
  ): Promise<Http2Client> {
    const socket = connect({ host, port, ...below, rejectUnauthorized: false, ALPNProtocols: ["h2", "http/1.1"] });
    await once(socket, "secureConnect");
    if (socket.alpnProtocol === "h2") return new Http2Client(socket, windowBytes);
    await once(socket.destroy(), "close");
    throw new Error("The server does not offer HTTP/2");
  }

  /** Sends a request, and reads its answer. */
  async ask({ body, ...request }: HttpRequest): Promise<HttpAnswer> {
    const hasBody = Number(request.headers?.["Content-Length"]) > 0;
    if (body === undefined) return await this.begin(request, { hasBody }).answer();
    const bytes = Buffer.from(body);
    const headers = { "Content-Length": `${bytes.length}`, ...request.headers };
    const stream = this.begin({ ...request, headers }, { hasBody: true });
    await this.send(stream, bytes);
    this.finish(stream);
    return await stream.answer();
  }

  /** Sends the head of a request. */
  begin({ method = "GET", target, headers = {} }: HttpRequest, { hasBody = false } = {}): ClientStream {
    const stream = new ClientStream(this.#nextId);
    this.#nextId += 2;
    this.#streams.set(stream.id, stream);
    const lower = Object.entries(headers).map(([name, value]) => [name.toLowerCase(), value.trim()] as const);
    const { host = defaultHostFor(target), connection: _, ...others } = Object.fromEntries(lower);
    const fields = { ":method": method, ":scheme": "https", ":authority": host, ":path": target, ...others };
    this.#encoder.write(
      Object.entries(fields).map(([name, text]) => ({ name, value: Buffer.from(text).toString("latin1") })),
    );
    const block = this.#encoder.read();
    for (let start = 0; start < block.length; start += frameBytesMax) {
      const flag = (start + frameBytesMax >= block.length ? flags.endHeaders : 0) |
        (start === 0 && !hasBody ? flags.endStream : 0);
      const type = start === 0 ? types.headers : types.continuation;
      this.#write({ type, flag, id: stream.id }, block.subarray(start, start + frameBytesMax));
    }
    return stream;
  }

  /** Sends a part of a body, unless the stream ends before. */
  async send(stream: ClientStream, bytes: Uint8Array): Promise<void> {
    const { id } = stream;
    for (let start = 0; start < bytes.length && this.#streams.has(id) && !this.socket.destroyed;) {
      const piece = bytes.subarray(start, start + Math.min(frameBytesMax, this.#window, stream.window));
      this.#window -= piece.length;
      stream.window -= piece.length;
      start += piece.length;
      if (piece.length > 0) this.#write({ type: types.data, id }, piece);
      else await this.#changed.promise;
    }
  }

  /** Ends a body. */
  finish({ id }: ClientStream): void {
    if (this.#streams.has(id)) this.#write({ type: types.data, flag: flags.endStream, id }, new Uint8Array());
  }

  /** Lets a paused download go on. */
  resume({ id }: ClientStream): void {
    this.#write({ type: types.window, id }, word(largeWindow));
  }

  reset({ id }: ClientStream, code = codes.cancel): void {
    this.#streams.delete(id);
    this.#write({ type: types.reset, id }, word(code));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.socket.destroy();
    await this.closed;
  }

  #write({ type, flag = 0, id = 0 }: { type: number; flag?: number; id?: number }, payload: Uint8Array): void {
    if (!this.socket.writable) return;
    this.socket.write(Buffer.concat([word(payload.length).subarray(1), Buffer.from([type, flag]), word(id), payload]));
  }

  #read(chunk: Buffer): void {
    let bytes = Buffer.concat([this.#received, chunk]);
    while (bytes.length >= headBytes && bytes.length >= headBytes + bytes.readUIntBE(0, 3)) {
      const end = headBytes + bytes.readUIntBE(0, 3);
      this.#handleFrame(bytes.subarray(0, end));
      bytes = bytes.subarray(end);
    }
    this.#received = bytes;
    this.#changed.resolve();
    this.#changed = Promise.withResolvers();
  }

  #handleFrame(frame: Buffer): void {
    const [type, flag, id] = [frame.readUInt8(3), frame.readUInt8(4), frame.readUInt32BE(5)];
    const [payload, stream] = [frame.subarray(headBytes), this.#streams.get(id) ?? new ClientStream(id)];
    switch (type) {
      case types.settings:
      case types.ping:
        if (flag !== flags.ack) {
          this.#write({ type, flag: flags.ack }, type === types.ping ? payload : new Uint8Array());
        }
        return;
      case types.window:
        if (id === 0) this.#window += payload.readUInt32BE();
        else stream.window += payload.readUInt32BE();
        return;
      case types.goAway:
        this.hasGoAway = true;
        return;
      case types.headers:
        this.#readHead(stream, payload);
        break;
      case types.data:
        stream.chunks.push(payload);
    }
    if (type !== types.reset && (flag & flags.endStream) === 0) return;
    this.#streams.delete(id);
    stream.end.resolve(type === types.reset ? "reset" : "complete");
  }

  #readHead(stream: ClientStream, block: Buffer): void {
    this.#decoder.write(block);
    this.#decoder.execute();
    for (let field; (field = this.#decoder.read());) {
      if (field.name === ":status") stream.status = Number(field.value);
      else stream.fields = [...stream.fields, [field.name, Buffer.from(field.value, "latin1").toString()]];
    }
  }
}

function word(value: number): Buffer {
  const bytes = Buffer.alloc(4);
  bytes.writeUInt32BE(value);
  return bytes;
}

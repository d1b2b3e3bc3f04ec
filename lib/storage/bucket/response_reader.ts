/**
 * Reads the answers of an HTTP/1.1 server from one connection.
 *
 * `node:http` reads a body in small chunks, each of which passes through several streams: an object of 1 MiB takes it
 * twice the time. Here each chunk is read into its place.
 *
 * Source: RFC 9112, sections 4 to 7.
 */
import { Buffer } from "node:buffer";

/** A connection, as far as it is read. */
export interface ByteSource {
  /** Reads some bytes into `buffer`, and returns how many, or `null` at the end. */
  read(buffer: Uint8Array): Promise<number | null>;
}

/** The status and the fields of an answer. */
export interface ResponseHead {
  readonly status: number;
  /** By their names in lower case. The values of a repeated field are joined with commas. */
  readonly headers: Readonly<Record<string, string>>;
  /** Whether the server keeps the connection open for another request. */
  readonly isLasting: boolean;
}

/** How many bytes a body has, or how its end is found. */
export type BodyLength = number | "chunked" | "untilClose";

/** The server does not follow HTTP/1.1, or has ended the connection within an answer. */
export class ResponseError extends Error {
  override readonly name = "ResponseError";
}

/** The longest head of an answer, and the longest line in a chunked body, in bytes. */
const headBytesMax = 64 * 1024;

/** The largest buffer for a body, in bytes. */
const chunkBytesMax = 256 * 1024;

const lineEnd = "\r\n";
const headEnd = "\r\n\r\n";

/** Reads one answer after the other. */
export class ResponseReader {
  readonly #source: ByteSource;
  /** Bytes from `#start` to `#end` were received, and are not read yet. */
  readonly #buffer = Buffer.allocUnsafeSlow(headBytesMax);
  #start = 0;
  #end = 0;

  constructor(source: ByteSource) {
    this.#source = source;
  }

  /** Whether bytes were received that are not read yet. */
  get hasReceived(): boolean {
    return this.#start < this.#end;
  }

  /**
   * Reads the head of the next answer. Returns `undefined` if the connection ends before.
   *
   * @throws {ResponseError}
   */
  async readHead(): Promise<ResponseHead | undefined> {
    for (;;) {
      const text = await this.#readTo(headEnd);
      if (text === undefined) return undefined;
      const head = parseHead(text);
      // Such an answer comes before the final one (RFC 9110, section 15.2).
      if (head.status >= 200) return head;
    }
  }

  /**
   * Reads a body of this length. Each chunk can be kept.
   *
   * @throws {ResponseError} If the body ends early.
   */
  async *readBody(length: BodyLength): AsyncGenerator<Uint8Array, void, void> {
    if (typeof length === "number") return yield* this.#readBytes(length);
    if (length === "chunked") return yield* this.#readChunks();
    for (;;) {
      const piece = this.#takeReceived(headBytesMax);
      if (piece.length > 0) yield piece;
      if (!await this.#receive()) return;
    }
  }

  async *#readChunks(): AsyncGenerator<Uint8Array, void, void> {
    for (;;) {
      const [, digits] = /^([\da-f]{1,13})[\t ]*(?:;.*)?$/i.exec(await this.#readLine()) ?? [];
      if (digits === undefined) throw new ResponseError("it sends an invalid chunk");
      const size = parseInt(digits, 16);
      yield* this.#readBytes(size);
      // There may be fields after the last chunk, which has no bytes.
      while (await this.#readLine() !== "") {
        if (size > 0) throw new ResponseError("it sends an invalid chunk");
      }
      if (size === 0) return;
    }
  }

  async #readLine(): Promise<string> {
    const line = await this.#readTo(lineEnd);
    if (line === undefined) throw endsEarly();
    return line;
  }

  async *#readBytes(size: number): AsyncGenerator<Uint8Array, void, void> {
    const received = this.#takeReceived(size);
    if (received.length > 0) yield received;
    let left = size - received.length;
    while (left > 0) {
      const buffer = new Uint8Array(Math.min(left, chunkBytesMax));
      for (let filled = 0; filled < buffer.length;) {
        const count = await this.#source.read(buffer.subarray(filled));
        if (count === null) throw endsEarly();
        yield buffer.subarray(filled, filled + count);
        filled += count;
      }
      left -= buffer.length;
    }
  }

  /** A copy of bytes that were received already. */
  #takeReceived(bytesMax: number): Uint8Array {
    const end = Math.min(this.#end, this.#start + bytesMax);
    const taken = new Uint8Array(this.#buffer.subarray(this.#start, end));
    this.#start = end;
    return taken;
  }

  /**
   * Reads a text and the `mark` at its end, which is left out. Returns `undefined` if the connection ends before both.
   */
  async #readTo(mark: string): Promise<string | undefined> {
    for (let searched = 0;;) {
      const received = this.#buffer.subarray(this.#start, this.#end);
      const length = received.indexOf(mark, searched);
      if (length !== -1) {
        this.#start += length + mark.length;
        return received.toString("latin1", 0, length);
      }
      if (received.length === headBytesMax) {
        throw new ResponseError(`it sends more than ${headBytesMax} bytes before the content`);
      }
      searched = Math.max(0, received.length - mark.length + 1);
      if (await this.#receive()) continue;
      if (received.length > 0) throw endsEarly();
      return undefined;
    }
  }

  /** Waits for further bytes. Returns `false` at the end of the connection. */
  async #receive(): Promise<boolean> {
    this.#buffer.copyWithin(0, this.#start, this.#end);
    this.#end -= this.#start;
    this.#start = 0;
    const count = await this.#source.read(this.#buffer.subarray(this.#end));
    this.#end += count ?? 0;
    return count !== null;
  }
}

function endsEarly(): ResponseError {
  return new ResponseError("the answer ends early");
}

/** Reads a head without the empty line at its end. */
function parseHead(text: string): ResponseHead {
  const [first = "", ...lines] = text.split(lineEnd);
  const [, version, digits] = /^HTTP\/1\.([01]) (\d{3})(?: |$)/.exec(first) ?? [];
  if (digits === undefined) throw new ResponseError("it does not speak HTTP/1.1");
  const headers: Record<string, string> = Object.create(null);
  for (const line of lines) {
    const [, name, value = ""] = /^([^\s:]+):[\t ]*(.*?)[\t ]*$/.exec(line) ?? [];
    if (name === undefined) throw new ResponseError("it sends an invalid header field");
    const key = name.toLowerCase();
    headers[key] = key in headers ? `${headers[key]}, ${value}` : value;
  }
  const connection = headers["connection"]?.toLowerCase() ?? "";
  const isLasting = version === "1" ? !/\bclose\b/.test(connection) : /\bkeep-alive\b/.test(connection);
  return { status: Number(digits), headers, isLasting };
}

/**
 * The length of the body of an answer to a request with this method (RFC 9112, section 6.3).
 *
 * @throws {ResponseError}
 */
export function bodyLengthOf({ status, headers }: ResponseHead, method: string): BodyLength {
  if (method === "HEAD" || status === 204 || status === 304) return 0;
  const coding = headers["transfer-encoding"];
  if (coding !== undefined) {
    if (coding.toLowerCase() === "chunked") return "chunked";
    throw new ResponseError(`it sends its answer in the coding ${coding}`);
  }
  const length = headers["content-length"];
  if (length === undefined) return "untilClose";
  // Some servers repeat the field.
  const [only = "", ...others] = new Set(length.split(/[\t ]*,[\t ]*/));
  if (others.length > 0 || !/^\d{1,15}$/.test(only)) {
    throw new ResponseError("it sends an invalid Content-Length");
  }
  return Number(only);
}

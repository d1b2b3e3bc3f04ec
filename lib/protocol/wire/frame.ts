/**
 * Frames: bytes in, events out, no I/O.
 *
 *     4 bytes   N, big endian: 1 to 1 MiB
 *     N bytes   one JSON object, UTF-8
 *     S bytes   raw, if the object has "size": S at its top level
 *
 * A decoder has three states, `length`, `object` and `body`. The right column has the event that a transition returns:
 *
 *     length --4 bytes, valid---> object --N bytes, no size--> length        frame
 *                                 object --N bytes, a size---> body          frame
 *                                 body   --up to S bytes-----> body          data
 *                                 body   --all S bytes-------> length        end
 *
 * An object within one chunk is read in place. An object across several chunks is copied, to memory that grows with the
 * received bytes, never with the announced length. Bodies are not collected. So time and memory are linear in the bytes
 * received. After an error every further call throws it again, as the beginning of the next frame is unknown.
 *
 * The shape of the interface is that of h11 (https://h11.readthedocs.io).
 */
import { assert } from "../../ring/assert.ts";
import { ignoring } from "../../runtime/errors.ts";
import { HttpAnswerError, IncompleteError, ProtocolError } from "./protocol_error.ts";

/** The most bytes of JSON in one frame. */
export const frameBytesMax = 1024 * 1024;

/** The most bytes of frames that may wait on one connection, bodies not counted. */
export const sendQueueBytesMax = 8 * 1024 * 1024;

/** How deep objects and arrays may nest, including the frame's own object. */
export const jsonDepthMax = 16;

/** Bytes of the length before each frame. */
const lengthBytes = 4;

/** The first memory for an object that arrives in chunks, in bytes; it doubles as needed. */
const partialBytesMin = 1024;

/** A parsed JSON object. Read only known fields, and only own ones (`Object.hasOwn`). */
export type JsonObject = { readonly [key: string]: unknown };

/** An event of a {@linkcode FrameDecoder}. */
export type FrameEvent =
  /** A frame; `size` raw bytes follow as `data` and then `end`, unless it is `undefined`. */
  | { readonly type: "frame"; readonly value: JsonObject; readonly size: number | undefined }
  /** A part of the body, never empty. The bytes are not copied: they are in the memory of the received chunk. */
  | { readonly type: "data"; readonly bytes: Uint8Array }
  /** The body is complete. This event also follows a frame with a `size` of 0. */
  | { readonly type: "end" };

const utf8 = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });
const encoder = new TextEncoder();
const nothing = new Uint8Array(0);

/**
 * Finds the frames in a stream of bytes.
 *
 * ```ts
 * decoder.push(chunk);
 * for (let event = decoder.next(); event !== undefined; event = decoder.next()) handle(event);
 * ```
 *
 * Do not change a chunk before `next()` has returned `undefined`.
 */
export class FrameDecoder {
  #state: "length" | "object" | "body" = "length";
  #error: ProtocolError | undefined;

  /** The received chunks. Those before `#first`, and the first `#offset` bytes of that one, are already decoded. */
  #chunks: Uint8Array[] = [];
  #first = 0;
  #offset = 0;

  /** The value of the length bytes that were read so far, and their number. */
  #length = 0;
  #lengthRead = 0;

  /** The beginning of an object that arrives in several chunks: the first `#partialRead` bytes of this memory. */
  #partial = nothing;
  #partialRead = 0;

  /** How many bytes of the body have not arrived yet. */
  #bodyLeft = 0;

  /** Adds received bytes. After an error, ignores them. */
  push(chunk: Uint8Array): void {
    if (chunk.length > 0 && this.#error === undefined) this.#chunks.push(chunk);
  }

  /**
   * Returns the next event, or `undefined` if more bytes are needed for it.
   *
   * @throws {ProtocolError} 413 if the frame has more than `bytesMax` bytes, 400 if it is invalid for another reason.
   * All later calls throw the same error.
   */
  next(bytesMax = frameBytesMax): FrameEvent | undefined {
    if (this.#error !== undefined) throw this.#error;
    try {
      return this.#step(bytesMax);
    } catch (error) {
      if (error instanceof ProtocolError) this.#error = error;
      throw error;
    }
  }

  /** Whether all received bytes are decoded, and no frame or body is incomplete. */
  get idle(): boolean {
    return this.#state === "length" && this.#lengthRead === 0 && this.#chunks.length === 0 && this.#error === undefined;
  }

  /**
   * Notes that no more bytes will come. Call it when `next()` has returned `undefined`.
   *
   * @throws {IncompleteError} 400 if a frame or a body is incomplete.
   */
  end(): void {
    if (this.#error !== undefined) throw this.#error;
    if (this.idle) return;
    this.#error = new IncompleteError(400, `Cannot read a ${this.#describeIncomplete()}`);
    throw this.#error;
  }

  #describeIncomplete(): string {
    if (this.#state === "body") return `body: the connection ended ${this.#bodyLeft} bytes before its end`;
    const read = this.#state === "length"
      ? `${this.#lengthRead} of the ${lengthBytes} bytes of its length`
      : `${this.#partialRead} of its ${this.#length} bytes`;
    return `frame: the connection ended after ${read}`;
  }

  #step(bytesMax: number): FrameEvent | undefined {
    if (this.#state === "body") return this.#nextOfBody();
    if (this.#state === "length" && !this.#readLength(bytesMax)) return undefined;
    const bytes = this.#readObject();
    if (bytes === undefined) return undefined;
    const value = parseObject(bytes);
    const size = bodySize(value);
    this.#state = size === undefined ? "length" : "body";
    this.#bodyLeft = size ?? 0;
    return { type: "frame", value, size };
  }

  #nextOfBody(): FrameEvent | undefined {
    if (this.#bodyLeft === 0) {
      this.#state = "length";
      return { type: "end" };
    }
    const bytes = this.#take(this.#bodyLeft);
    if (bytes === undefined) return undefined;
    this.#bodyLeft -= bytes.length;
    return { type: "data", bytes };
  }

  /** Reads the length of a frame. Returns whether it is complete, and throws if it is invalid. */
  #readLength(bytesMax: number): boolean {
    while (this.#lengthRead < lengthBytes) {
      const bytes = this.#take(lengthBytes - this.#lengthRead);
      if (bytes === undefined) return false;
      for (const byte of bytes) this.#length = this.#length * 256 + byte;
      this.#lengthRead += bytes.length;
    }
    checkLength(this.#length, bytesMax);
    this.#state = "object";
    return true;
  }

  /**
   * Returns the bytes of the object, or `undefined` if some have not arrived yet. The bytes are in the received chunk,
   * or copied to `#partial` if they arrived in several chunks.
   */
  #readObject(): Uint8Array | undefined {
    let bytes = this.#take(this.#length - this.#partialRead);
    while (bytes !== undefined && bytes.length < this.#length) {
      this.#keep(bytes);
      if (this.#partialRead === this.#length) bytes = this.#partial.subarray(0, this.#length);
      else bytes = this.#take(this.#length - this.#partialRead);
    }
    if (bytes === undefined) return undefined;
    this.#length = 0;
    this.#lengthRead = 0;
    this.#partial = nothing;
    this.#partialRead = 0;
    return bytes;
  }

  #keep(bytes: Uint8Array): void {
    const needed = this.#partialRead + bytes.length;
    if (needed > this.#partial.length) {
      const room = Math.max(needed, 2 * this.#partial.length, partialBytesMin);
      const larger = new Uint8Array(Math.min(room, this.#length));
      larger.set(this.#partial.subarray(0, this.#partialRead));
      this.#partial = larger;
    }
    this.#partial.set(bytes, this.#partialRead);
    this.#partialRead = needed;
  }

  /** Takes 1 to `bytesMax` bytes from the first chunk; `undefined` if there is none. */
  #take(bytesMax: number): Uint8Array | undefined {
    const chunk = this.#chunks[this.#first];
    if (chunk === undefined) return undefined;
    const bytes = chunk.subarray(this.#offset, this.#offset + bytesMax);
    this.#offset += bytes.length;
    if (this.#offset === chunk.length) this.#dropChunk();
    return bytes;
  }

  /** Goes on to the next chunk. */
  #dropChunk(): void {
    this.#offset = 0;
    this.#first++;
    if (this.#first < this.#chunks.length) return;
    this.#chunks = [];
    this.#first = 0;
  }
}

/**
 * Encodes an object as one frame. If the object has a `size`, the caller sends the body of that many bytes after the
 * frame. Fails an assertion above {@linkcode frameBytesMax}, so callers have to limit their messages.
 */
export function encodeFrame(object: object): Uint8Array {
  const json = encoder.encode(JSON.stringify(object));
  assert(json.length <= frameBytesMax, `Cannot send a frame of ${json.length} bytes`);
  const frame = new Uint8Array(lengthBytes + json.length);
  new DataView(frame.buffer).setUint32(0, json.length);
  frame.set(json, lengthBytes);
  return frame;
}

/** Whether a result of `JSON.parse` is an object, and not an array or `null`. */
export function isJsonObject(value: unknown): value is JsonObject {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}

function checkLength(length: number, bytesMax: number): void {
  if (length >= 1 && length <= bytesMax) return;
  if (textOfLength(length) === "HTTP") throw new HttpAnswerError();
  const reason = otherProtocol(length) ?? `of ${length} bytes: it may have 1 to ${bytesMax}`;
  throw new ProtocolError(length === 0 ? 400 : 413, `Cannot read a frame ${reason}`);
}

/** Recognises other protocols by their first bytes: the client may use the wrong port. */
function otherProtocol(length: number): string | undefined {
  if (/^(GET |HEAD|PUT |POST|DELE|OPTI|PRI )$/.test(textOfLength(length))) {
    return "from an HTTP client: HTTP has another port than the ring";
  }
  // The beginning of a TLS handshake.
  if (length >>> 16 === 0x1603) return "from a TLS client: this port does not use TLS";
  return undefined;
}

/** The four bytes of a length, as characters. */
function textOfLength(length: number): string {
  return String.fromCharCode(...[24, 16, 8, 0].map((shift) => length >>> shift & 0xff));
}

function parseObject(bytes: Uint8Array): JsonObject {
  if (nestsTooDeep(bytes)) {
    throw new ProtocolError(400, `Cannot read a frame: its JSON nests deeper than ${jsonDepthMax}`);
  }
  const value = parseJson(decodeText(bytes));
  if (!isJsonObject(value)) {
    throw new ProtocolError(400, "Cannot read a frame: its JSON is not an object");
  }
  return value;
}

function decodeText(bytes: Uint8Array): string {
  try {
    return utf8.decode(bytes);
  } catch (cause) {
    throw new ProtocolError(400, "Cannot read a frame: it is not valid UTF-8", { cause });
  }
}

function parseJson(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch (cause) {
    throw new ProtocolError(400, "Cannot read a frame: it is not valid JSON", { cause });
  }
}

/**
 * Whether brackets outside strings nest deeper than {@linkcode jsonDepthMax}. This runs before `JSON.parse`, which
 * would build all objects first. For invalid JSON the result may be wrong, but `JSON.parse` rejects the text anyway.
 */
function nestsTooDeep(bytes: Uint8Array): boolean {
  let depth = 0;
  let inString = false;
  for (let index = 0; index < bytes.length; index++) {
    const byte = bytes[index];
    if (byte === 0x22 /* " */) inString = !inString;
    else if (inString) {
      if (byte === 0x5c /* \ */) index++;
    } else if (byte === 0x7b /* { */ || byte === 0x5b /* [ */) {
      if (++depth > jsonDepthMax) return true;
    } else if (byte === 0x7d /* } */ || byte === 0x5d /* ] */) depth--;
  }
  return false;
}

/** The number of raw bytes that follow the object; `undefined` if none do. */
function bodySize(value: JsonObject): number | undefined {
  if (!Object.hasOwn(value, "size")) return undefined;
  const size = value.size;
  if (typeof size === "number" && Number.isSafeInteger(size) && size >= 0) return size;
  throw new ProtocolError(
    400,
    `Cannot read a frame: its "size" is not an integer from 0 to ${Number.MAX_SAFE_INTEGER}`,
  );
}

/** Parses a JSON object. A missing text, or any other one, gives an object without fields. */
export function parseFields(text: string | undefined): Readonly<Record<string, unknown>> {
  const value: unknown = text && ignoring([SyntaxError], () => JSON.parse(text));
  return isJsonObject(value) ? value : {};
}

/**
 * Payloads: decodes the bodies of uploads, and checks them.
 *
 * `x-amz-content-sha256` shows how the client sends a body. It is either sent unchanged, with its SHA-256 or unsigned,
 * or in chunks (`aws-chunked`). Each chunk may have a signature, and checksums may follow the last one:
 *
 *     10000;chunk-signature=… ⏎ 65,536 bytes ⏎ … 0;chunk-signature=… ⏎ x-amz-checksum-crc32:vAMOqQ== ⏎ ⏎
 *
 * The chunks of a payload are passed on as they arrive. If a checksum or the length is wrong at the end, reading throws
 * an error, so nothing is stored. The bodies of all other requests are read by {@linkcode readMessage}, and checked in
 * the same way.
 */
import { Buffer } from "node:buffer";
import { createHash } from "node:crypto";
import type { BodySource } from "../../files/file_request.ts";
import { type Algorithm, algorithms } from "../../protocol/records/facts.ts";
import { createChecksum } from "./checksum.ts";
import { joinText } from "../../runtime/joined_text.ts";
import { readBody, type WebRequest } from "../../web/http/request.ts";
import { type MessageShare, smallBytesMax } from "./message_budget.ts";
import { S3Error } from "./s3_error.ts";
import { type ChunkKey, signChunk } from "./signature.ts";

/** The longest line between chunks, in bytes. */
const lineBytesMax = 4096;

/** How many bytes the framing may have beyond the size of the body. */
const framingBytesMax = 64 * 1024;

/** The most bytes in a list that a client sends: the parts of an upload, or the objects to delete. */
const messageBytesMax = 4 * 1024 ** 2;

/** A body in chunks: whether each has a signature, and whether fields follow the last one. */
interface Framing {
  readonly isSigned: boolean;
  readonly hasTrailer: boolean;
}

/** The framings by their names in `x-amz-content-sha256`. */
const framings: ReadonlyMap<string, Framing> = new Map([
  ["STREAMING-UNSIGNED-PAYLOAD-TRAILER", { isSigned: false, hasTrailer: true }],
  ["STREAMING-AWS4-HMAC-SHA256-PAYLOAD", { isSigned: true, hasTrailer: false }],
  ["STREAMING-AWS4-HMAC-SHA256-PAYLOAD-TRAILER", { isSigned: true, hasTrailer: true }],
]);

/** Header fields about checksums that have no checksum. */
const checksumSettings = /^x-amz-checksum-(?:algorithm|mode|type)$/;

/** A checksum of a body, in base64. */
export interface Sum {
  readonly algorithm: Algorithm;
  readonly value: string;
}

/** How to read a payload. */
export interface PayloadOptions {
  /** The largest body, in bytes. */
  readonly bytesMax: number;
  /** The key that signs the chunks; absent if their signatures cannot be checked. */
  readonly chunkKey?: ChunkKey | undefined;
  /** Another checksum to compute, if the client sends none. */
  readonly algorithm?: Algorithm | undefined;
  /** Reads the body, if it is only a part of what the client sends. */
  readonly chunks?: (() => AsyncGenerator<Uint8Array>) | undefined;
  /** Whether a request without a length has an empty body, as in HTTP. */
  readonly mayLackLength?: boolean;
  /** Whether the checksums in the header are those of something else. */
  readonly hasForeignSums?: boolean;
}

/** The body of one upload. */
export class Payload {
  /** In bytes; `undefined` if the client has not sent it. */
  readonly size: number | undefined;
  readonly #request: WebRequest;
  readonly #options: PayloadOptions;
  readonly #framing: Framing | undefined;
  /** The SHA-256 that the client has signed; absent if it has not signed the whole body at once. */
  readonly sha256: string | undefined;
  /** The MD5 of the body as hexadecimal digits, after it was read. */
  md5 = "";
  /** The checksum of the body, after it was read, if the client has sent one or `algorithm` was set. */
  sum: Sum | undefined;

  /** @throws {S3Error} If the header shows that the body cannot be accepted. */
  constructor(request: WebRequest, options: PayloadOptions) {
    this.#request = request;
    this.#options = options;
    const { headers } = request;
    const { "content-length": length, "transfer-encoding": coding } = headers;
    const hasLength = length !== undefined || coding !== undefined || options.chunks !== undefined;
    if (!hasLength && !options.mayLackLength) {
      throw new S3Error("MissingContentLength", "Send Content-Length, or the body in chunks");
    }
    const content = headers["x-amz-content-sha256"]?.toString() ?? "UNSIGNED-PAYLOAD";
    this.#framing = framings.get(content);
    this.sha256 = /^[0-9a-f]{64}$/i.test(content) ? content.toLowerCase() : undefined;
    if (this.#framing === undefined && this.sha256 === undefined && content !== "UNSIGNED-PAYLOAD") {
      const message = "x-amz-content-sha256 must be the SHA-256 of the body, UNSIGNED-PAYLOAD, or " +
        [...framings.keys()].join(", ");
      throw new S3Error("InvalidArgument", message);
    }
    const size = this.#framing ? headers["x-amz-decoded-content-length"] : length;
    if (size !== undefined && !/^\d{1,15}$/.test(size.toString())) {
      throw new S3Error("InvalidArgument", "The length of the body is not a number");
    }
    this.size = size === undefined ? undefined : Number(size);
    if ((this.size ?? 0) > options.bytesMax) throw tooLarge(options.bytesMax);
    const md5 = headers["content-md5"]?.toString();
    if (md5 !== undefined && !/^[\w+/]{22}==$/.test(md5)) {
      throw new S3Error("InvalidDigest", "Content-MD5 is not the MD5 of a body in base64");
    }
  }

  /** The body for `receiveFile`. */
  get source(): BodySource {
    return sourceOfChunks(() => this.#read());
  }

  /**
   * The body for a store that computes its SHA-256 anyway. Pass that to {@linkcode checkSha256} before the body gets a
   * record.
   */
  get unhashedSource(): BodySource {
    return sourceOfChunks(() => this.#read({ isHashed: false }));
  }

  /** @throws {S3Error} If the client has signed another SHA-256. */
  checkSha256(sha256: string | undefined): void {
    if (this.sha256 === undefined || sha256 === this.sha256) return;
    throw new S3Error("XAmzContentSHA256Mismatch", "The body does not match its SHA-256");
  }

  /** Reads the whole body as text, and checks it. */
  text(share: MessageShare): Promise<string> {
    return joinText(share.count(this.#read()));
  }

  /**
   * Reads the body as it arrives.
   *
   * @throws {S3Error} If a signature, a checksum or the length is wrong.
   * @throws {BodyError} If the connection breaks.
   */
  async *#read({ isHashed = true } = {}): AsyncGenerator<Uint8Array> {
    const { headers } = this.#request;
    const { bytesMax } = this.#options;
    const claimed = this.#options.hasForeignSums ? undefined : claimedSumIn(headers);
    const algorithm = claimed?.algorithm ?? this.#options.algorithm;
    const checksum = algorithm && await createChecksum(algorithm);
    const md5 = createHash("md5");
    const sha256 = isHashed && this.sha256 && createHash("sha256");
    const trailer = new Map<string, string>();
    let bytes = 0;
    for await (const chunk of this.#plain(trailer)) {
      bytes += chunk.length;
      if (bytes > bytesMax) throw tooLarge(bytesMax);
      // A longer body than announced is refused below.
      if (bytes > (this.size ?? bytes)) break;
      md5.update(chunk);
      if (sha256) sha256.update(chunk);
      checksum?.update(chunk);
      yield chunk;
    }
    if (this.size !== undefined && bytes !== this.size) {
      throw new S3Error("IncompleteBody", `The body has ${bytes} of ${this.size} bytes`);
    }
    if (sha256) this.checkSha256(sha256.digest("hex"));
    this.md5 = md5.digest("hex");
    const claimedMd5 = headers["content-md5"]?.toString();
    if (claimedMd5 !== undefined && Buffer.from(claimedMd5, "base64").toString("hex") !== this.md5) {
      throw new S3Error("BadDigest", "The body does not match Content-MD5");
    }
    const unchecked = [...trailer.keys()].find((name) =>
      name.startsWith("x-amz-checksum-") && (algorithm === undefined || name !== fieldOf(algorithm))
    );
    if (unchecked !== undefined) {
      throw new S3Error("MalformedTrailerError", `Announce ${unchecked} in x-amz-trailer`);
    }
    if (algorithm === undefined || checksum === undefined) return;
    this.sum = { algorithm, value: checksum.digest() };
    const value = claimed?.value ?? trailer.get(fieldOf(algorithm));
    if (value === undefined && claimed !== undefined) {
      const message = `The checksum (${algorithm}) that x-amz-trailer announces is missing`;
      throw new S3Error("MalformedTrailerError", message);
    }
    if (value !== undefined && value !== this.sum.value) {
      throw new S3Error("BadDigest", `The body does not match its checksum (${algorithm})`);
    }
  }

  /** The bytes of the body; puts the fields after it into `trailer`. */
  #plain(trailer: Map<string, string>): AsyncGenerator<Uint8Array> {
    const { "content-length": length, "transfer-encoding": coding } = this.#request.headers;
    const { bytesMax, chunkKey, chunks } = this.#options;
    const framing = this.#framing;
    const hasBody = length !== undefined || coding !== undefined;
    const body = chunks !== undefined ? chunks() : hasBody
      ? readBody(this.#request, {
        size: length === undefined ? undefined : Number(length),
        bytesMax: framing ? 2 * bytesMax + framingBytesMax : bytesMax,
      })
      : readNothing();
    return framing === undefined ? body : unframe(body, { trailer, chunkKey, ...framing });
  }
}

/**
 * Reads the body of a request that uploads no file: XML, or nothing. Even a body that nobody needs has to be the one
 * that the client has signed.
 *
 * @throws {S3Error} If it is not, does not match a checksum in the header, or lacks one although it `needsSum`.
 */
export async function readMessage(
  request: WebRequest,
  { needsSum = false, share, ...options }: Pick<PayloadOptions, "chunkKey" | "hasForeignSums"> & {
    /** Whether a body that is not signed needs a checksum in the header, which is signed. */
    readonly needsSum?: boolean;
    readonly share: MessageShare;
  },
): Promise<string> {
  const { headers } = request;
  // Only a POST has a list. It needs the permission to write, so visitors cannot use up the budget.
  const bytesMax = request.method === "POST" ? messageBytesMax : smallBytesMax;
  const payload = new Payload(request, { ...options, bytesMax, mayLackLength: true });
  const text = await payload.text(share);
  const isUnproven = headers["x-amz-content-sha256"]?.includes("UNSIGNED-PAYLOAD") === true &&
    headers["content-md5"] === undefined && payload.sum === undefined;
  if (text !== "" && needsSum && isUnproven) {
    throw new S3Error("InvalidRequest", "Sign the body, or send its Content-MD5 or a checksum");
  }
  return text;
}

/**
 * The checksum of a body that a header announces; without its value if that comes after the body.
 *
 * @throws {S3Error} If there are several, or this server cannot check it.
 */
export function claimedSumIn(
  headers: WebRequest["headers"],
): { algorithm: Algorithm; value: string | undefined } | undefined {
  const announced = headers["x-amz-trailer"]?.toString().toLowerCase().split(/ *, */) ?? [];
  const fields = [...Object.keys(headers), ...announced].filter((name) =>
    name.startsWith("x-amz-checksum-") && !checksumSettings.test(name)
  );
  const [field] = fields;
  if (field === undefined) return undefined;
  const algorithm = algorithms.find((algorithm) => fieldOf(algorithm) === field);
  if (algorithm === undefined || fields.length > 1) {
    const message = `Send one checksum of ${algorithms.join(", ")}, and not ${fields.join(", ")}`;
    throw new S3Error("InvalidRequest", message);
  }
  return { algorithm, value: headers[field]?.toString() };
}

async function* readNothing(): AsyncGenerator<Uint8Array> {}

/** The source of a body that is read in chunks, whatever its size. */
export function sourceOfChunks(chunks: BodySource["chunks"]): BodySource {
  const whole = async () => new Uint8Array(Buffer.concat(await Array.fromAsync(chunks())));
  return { whole, chunks };
}

/** The name of the header field with a checksum, in lower case. */
export function fieldOf(algorithm: Algorithm): string {
  return `x-amz-checksum-${algorithm.toLowerCase()}`;
}

export function tooLarge(bytesMax: number): S3Error {
  const message = `There are more than ${bytesMax} bytes; --max-file sets the limit for objects`;
  return new S3Error("EntityTooLarge", message);
}

/** Extracts the body from S3's chunks, and checks the signature of each chunk. */
async function* unframe(
  body: AsyncGenerator<Uint8Array>,
  { trailer, chunkKey, isSigned, hasTrailer }: Framing & {
    readonly trailer: Map<string, string>;
    readonly chunkKey: ChunkKey | undefined;
  },
): AsyncGenerator<Uint8Array> {
  const reader = new FrameReader(body);
  try {
    let key = isSigned ? chunkKey : undefined;
    for (let isLast = false; !isLast;) {
      const line = await reader.readLine() ?? "";
      const [, digits, signature] = /^([\da-f]{1,12})(?:;chunk-signature=([\da-f]{64}))?$/i.exec(line) ?? [];
      if (digits === undefined) throw malformed();
      const sha256 = key && createHash("sha256");
      let left = parseInt(digits, 16);
      isLast = left === 0;
      while (left > 0) {
        const piece = await reader.read(left);
        left -= piece.length;
        sha256?.update(piece);
        yield piece;
      }
      if (key !== undefined && sha256 !== undefined) {
        const right = signChunk(key, { sha256: sha256.digest("hex") });
        if (signature !== right) {
          throw new S3Error("SignatureDoesNotMatch", "A chunk of the body has a wrong signature");
        }
        key = { ...key, signature: right };
      }
      if (!isLast && await reader.readLine() !== "") throw malformed();
    }
    let fields = "";
    let signature: string | undefined;
    for (let line = await reader.readLine(); line; line = await reader.readLine()) {
      const at = line.indexOf(":");
      const [name, value] = [line.slice(0, at).trim().toLowerCase(), line.slice(at + 1).trim()];
      if (name === "x-amz-trailer-signature") {
        signature = value;
      } else {
        trailer.set(name, value);
        fields += `${name}:${value}\n`;
      }
    }
    const sha256 = createHash("sha256").update(fields).digest("hex");
    const isForged = key !== undefined && (hasTrailer || fields !== "") &&
      signature !== signChunk(key, { sha256, isTrailer: true });
    if (isForged) {
      throw new S3Error("SignatureDoesNotMatch", "The checksums have a wrong signature");
    }
    await reader.skipRest();
  } finally {
    await body.return(undefined);
  }
}

function malformed(): S3Error {
  return new S3Error("IncompleteBody", "The body is not in chunks, as its header says");
}

/** Reads lines and bytes from the chunks of a connection. */
class FrameReader {
  readonly #source: AsyncIterator<Uint8Array>;
  #rest: Uint8Array = new Uint8Array(0);

  constructor(source: AsyncIterator<Uint8Array>) {
    this.#source = source;
  }

  /** Reads up to `max` bytes, at least one. */
  async read(max: number): Promise<Uint8Array> {
    while (this.#rest.length === 0) {
      if (!await this.#fill()) throw malformed();
    }
    const piece = this.#rest.subarray(0, max);
    this.#rest = this.#rest.subarray(piece.length);
    return piece;
  }

  /** Reads a line; `undefined` at the end of the body. */
  async readLine(): Promise<string | undefined> {
    for (;;) {
      const end = this.#rest.indexOf(10);
      if (end !== -1) {
        const line = Buffer.from(this.#rest.subarray(0, end)).toString("latin1");
        this.#rest = this.#rest.subarray(end + 1);
        return line.replace(/\r$/, "");
      }
      if (this.#rest.length > lineBytesMax) throw malformed();
      if (await this.#fill()) continue;
      if (this.#rest.length === 0) return undefined;
      throw malformed();
    }
  }

  /** Reads to the end, so that the connection can be used again. */
  async skipRest(): Promise<void> {
    do this.#rest = new Uint8Array(0); while (await this.#fill());
  }

  async #fill(): Promise<boolean> {
    const next = await this.#source.next();
    if (next.done) return false;
    this.#rest = this.#rest.length === 0 ? next.value : new Uint8Array(Buffer.concat([this.#rest, next.value]));
    return true;
  }
}

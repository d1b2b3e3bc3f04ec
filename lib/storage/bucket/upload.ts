/**
 * Uploads in parts (multipart uploads): a store joins the parts to one object when all have arrived.
 *
 * Each part is in memory until the store has it, so that it can be sent again.
 */
import { Buffer } from "node:buffer";
import { createHash, hash } from "node:crypto";
import { partsMax } from "../../protocol/internal_files/mount.ts";
import { escapeXml } from "../../runtime/xml.ts";
import { BucketError } from "./bucket_error.ts";
import { type Body, bodyOf, type Call, etagIn, fieldsOf, skip, type StoreClient } from "./store_client.ts";

/** How many parts are sent at a time. One more is being read. */
const partsAtOnce = 2;

/** How long to retry the parts of a large transfer, in milliseconds. Starting over would cost more. */
export const transferMsMax = 30_000;

/** How long a store may take to store what it was sent, and to copy or join large objects, in milliseconds. */
export const storeMs = 20_000;
export const joinMs = 10 * 60_000;

/** The object that an upload writes. */
export interface UploadTarget {
  /** With the prefix. */
  readonly key: string;
  /** The fields that are stored with it. */
  readonly headers: Readonly<Record<string, string>>;
  readonly signal?: AbortSignal | undefined;
}

/** The settings that all requests of an upload share. */
type UploadCall = Pick<Call, "signal" | "repeatMs"> & { readonly key: string };

/** One upload. */
export class Upload {
  readonly #client: StoreClient;
  readonly #common: UploadCall;
  readonly #stop: AbortController;
  readonly #id: string;
  /** The ETags of the parts, in their order. */
  readonly #sent: Promise<string>[] = [];

  private constructor(
    client: StoreClient,
    { id, common, stop }: { id: string; common: UploadCall; stop: AbortController },
  ) {
    this.#client = client;
    this.#common = common;
    this.#stop = stop;
    this.#id = id;
  }

  /** Begins an upload. It has to be completed or aborted: otherwise the store keeps its parts. */
  static async begin(client: StoreClient, { key, headers, signal }: UploadTarget): Promise<Upload> {
    const stop = new AbortController();
    const common = { key, repeatMs: transferMsMax, signal: AbortSignal.any([stop.signal, ...signal ? [signal] : []]) };
    const call = { ...common, method: "POST", query: { uploads: "" }, headers } as const;
    const id = fieldsOf(await client.askXml(call)).get("UploadId");
    if (id === undefined) throw new BucketError("failed", "The store gives no ID for an upload");
    return new Upload(client, { id, common, stop });
  }

  /** Sends the next part. Returns when there is space for another. */
  async send(body: Body): Promise<void> {
    await this.#add((call) => sendPart(this.#client, { ...call, body }));
  }

  /** Lets the store copy the next part from another object. */
  async copy(headers: Readonly<Record<string, string>>): Promise<void> {
    await this.#add(async (call) => {
      const root = await this.#client.askXml({ ...call, headers, answerMs: joinMs });
      return etagIn(fieldsOf(root).get("ETag"));
    });
  }

  async #add(send: (call: UploadCall & Pick<Call, "method" | "query">) => Promise<string>): Promise<void> {
    const partNumber = String(this.#sent.length + 1);
    if (this.#sent.length === partsMax) {
      throw new BucketError("failed", `The object is too large for ${partsMax} parts`);
    }
    const part = send({ ...this.#common, method: "PUT", query: { partNumber, uploadId: this.#id } });
    // Avoids an unhandled rejection: `complete` waits for all parts.
    part.catch(() => {});
    this.#sent.push(part);
    await this.#sent.at(-partsAtOnce);
  }

  /**
   * Joins the parts to the object. Returns its ETag.
   *
   * @param headers Conditions.
   * @param isWritten Whether the object has an ETag: the store may have joined the parts, though its answer was lost.
   */
  async complete(
    headers: Readonly<Record<string, string>>,
    isWritten: (etag: string) => Promise<boolean>,
  ): Promise<string> {
    const etags = await Promise.all(this.#sent);
    const joined = hash("md5", Buffer.from(etags.join(""), "hex"), "hex");
    const expected = `${joined}-${etags.length}`;
    return await this.#client.ask({
      ...this.#common,
      method: "POST",
      query: { uploadId: this.#id },
      headers,
      body: listOfParts(etags.map((etag, index) => ({ number: index + 1, etag }))),
      answerMs: joinMs,
      findWritten: async () => await isWritten(expected) ? expected : undefined,
    }, async (answer) => {
      const etag = etagIn(fieldsOf(await this.#client.readXml(answer)).get("ETag"));
      // Older versions of Ceph leave it out.
      return etag === "" ? expected : etag;
    });
  }

  /** Deletes the parts. */
  async abort(): Promise<void> {
    this.#stop.abort();
    await Promise.allSettled(this.#sent);
    const { key } = this.#common;
    try {
      const call = { method: "DELETE", key, query: { uploadId: this.#id } } as const;
      await this.#client.ask(call, skip);
    } catch (error) {
      // The error that ended the upload is reported. Stores delete old parts if they are told to (a lifecycle rule).
      if (!(error instanceof BucketError)) throw error;
    }
  }
}

/** Sends the body of a call as a part, and returns its ETag. */
export function sendPart(client: StoreClient, call: Call<string>): Promise<string> {
  return client.ask({ ...call, answerMs: storeMs }, async (answer) => {
    await skip(answer);
    return etagIn(answer.headers.etag);
  });
}

/** The body of the request that joins parts. */
export function listOfParts(parts: readonly { readonly number: number; readonly etag: string }[]): Body {
  const listed = parts.map(({ number, etag }) =>
    `<Part><PartNumber>${number}</PartNumber><ETag>"${escapeXml(etag)}"</ETag></Part>`
  );
  const start = '<CompleteMultipartUpload xmlns="http://s3.amazonaws.com/doc/2006-03-01/">';
  return bodyOf(Buffer.from(`${start}${listed.join("")}</CompleteMultipartUpload>`));
}

/**
 * Cuts a body into parts of one size; only the last is smaller. An empty body is one empty part. The chunks are copied,
 * as their source may use their memory again.
 *
 * @throws {RangeError} If the body has not `size` bytes.
 */
export async function* partsOf(
  chunks: AsyncIterable<Uint8Array>,
  { size = Infinity, partBytes }: { readonly size?: number | undefined; readonly partBytes: number },
): AsyncGenerator<Body, void, void> {
  let [left, used, count] = [size, 0, 0];
  let part = new Uint8Array(Math.min(left, partBytes));
  // To hash a whole part at once would stop the process for some time.
  let sha256 = createHash("sha256");
  for await (const chunk of chunks) {
    if (chunk.length > left) throw new RangeError(`The body has more than ${size} bytes`);
    for (let rest = chunk; rest.length > 0;) {
      const piece = rest.subarray(0, part.length - used);
      part.set(piece, used);
      sha256.update(piece);
      used += piece.length;
      left -= piece.length;
      rest = rest.subarray(piece.length);
      if (used < part.length) continue;
      yield { bytes: part, sha256: sha256.digest("hex") };
      count++;
      used = 0;
      sha256 = createHash("sha256");
      part = new Uint8Array(Math.min(left, partBytes));
    }
  }
  if (left > 0 && left !== Infinity) {
    throw new RangeError(`The body has only ${size - left} of ${size} bytes`);
  }
  if (used > 0 || count === 0) {
    yield { bytes: part.subarray(0, used), sha256: sha256.digest("hex") };
  }
}

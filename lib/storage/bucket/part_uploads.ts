/**
 * Uploads whose parts come from elsewhere, for example from a client through several servers. The store keeps
 * everything about them, so a server that knows the ID of an upload can go on with it.
 */
import { childElements } from "../../runtime/xml.ts";
import type { ObjectFields, WriteCondition } from "./bucket_types.ts";
import { bodyOf, etagIn, fieldsOf, skip, type StoreClient } from "./store_client.ts";
import { joinMs, listOfParts, sendPart } from "./upload.ts";

/** A part that the store has. */
export interface StoredPart {
  readonly number: number;
  /** Without quotes. */
  readonly etag: string;
  /** In bytes. */
  readonly size: number;
  /** When it arrived, as the store writes it. */
  readonly date: string;
}

/** Parts of {@linkcode Bucket} that uploads use. */
export interface UploadsOptions {
  /** With the prefix of the bucket. */
  readonly key: string;
  readonly headersOf: (fields: ObjectFields) => Readonly<Record<string, string>>;
  /** Lets `write` send a write with the header fields for a condition. */
  readonly writeIf: <Result>(
    condition: WriteCondition,
    write: (headers: Readonly<Record<string, string>>) => Promise<Result>,
  ) => Promise<Result>;
}

/** The uploads to one key. */
export class PartUploads {
  readonly #client: StoreClient;
  readonly #options: UploadsOptions;

  constructor(client: StoreClient, options: UploadsOptions) {
    this.#client = client;
    this.#options = options;
  }

  /** Begins an upload, and returns its ID. */
  async begin(fields: ObjectFields): Promise<string> {
    const root = await this.#client.askXml({
      method: "POST",
      key: this.#options.key,
      query: { uploads: "" },
      headers: this.#options.headersOf(fields),
    });
    return fieldsOf(root).get("UploadId") ?? "";
  }

  /** Sends a part, and returns its ETag. */
  async send(
    uploadId: string,
    { number, bytes }: { readonly number: number; readonly bytes: Uint8Array },
  ): Promise<string> {
    const query = { partNumber: String(number), uploadId };
    return await sendPart(this.#client, { method: "PUT", key: this.#options.key, query, body: bodyOf(bytes) });
  }

  /** Lists up to 1,000 parts after a number. */
  async list(
    uploadId: string,
    after: number,
  ): Promise<{ readonly parts: readonly StoredPart[]; readonly isTruncated: boolean }> {
    const query = { uploadId, "part-number-marker": String(after) };
    const root = await this.#client.askXml({ method: "GET", key: this.#options.key, query });
    const parts = childElements(root).filter(({ name }) => name === "Part").map((part) => {
      const fields = fieldsOf(part);
      return {
        number: Number(fields.get("PartNumber")),
        etag: etagIn(fields.get("ETag")),
        size: Number(fields.get("Size")),
        date: fields.get("LastModified") ?? "",
      };
    });
    return { parts, isTruncated: fieldsOf(root).get("IsTruncated") === "true" };
  }

  /** Joins parts to the object, and returns its ETag, if the store tells it. */
  async complete(
    uploadId: string,
    parts: readonly Pick<StoredPart, "number" | "etag">[],
    condition: WriteCondition = {},
  ): Promise<string> {
    const body = listOfParts(parts);
    const call = { method: "POST", key: this.#options.key, query: { uploadId }, body, answerMs: joinMs } as const;
    const root = await this.#options.writeIf(condition, (headers) => this.#client.askXml({ ...call, headers }));
    return etagIn(fieldsOf(root).get("ETag"));
  }

  /** Ends an upload, and deletes its parts. */
  async abort(uploadId: string): Promise<void> {
    const call = { method: "DELETE", key: this.#options.key, query: { uploadId } } as const;
    await this.#client.ask(call, skip);
  }
}

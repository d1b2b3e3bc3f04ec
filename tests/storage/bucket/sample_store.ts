/**
 * A small store in memory, which answers as the documentation of different stores says, or as the real ones
 * do (`.ci/stores`). It checks no signatures.
 *
 * Sources: Amazon S3 API Reference; Backblaze, "S3-Compatible API"; Cloudflare, "S3 API compatibility".
 */
import { Buffer } from "node:buffer";
import { createHash, hash } from "node:crypto";
import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { foldersOf } from "../../../lib/protocol/records/name.ts";
import { escapeXml } from "../../../lib/runtime/xml.ts";
import { compareByFolder } from "../../../lib/features/buckets/key_order.ts";
import { compareName } from "../../../lib/storage/store_rules.ts";
import { errorXml } from "./mock_store.ts";

/** How a store differs from the others. */
export interface StoreHabits {
  /** How it understands `If-Match` and `If-None-Match` of writes; both forms if absent. */
  readonly conditions?: "bare" | "quoted" | "refused" | "ignored";
  /** The store whose real folders it has: they show in its lists, and in the keys that it refuses. */
  readonly folders?: "MinIO" | "SeaweedFS";
  /** Whether the key may only read. */
  readonly isReadOnly?: boolean;
  /** Refuses lists with more names. */
  readonly pageMax?: number;
  /** Whether each body needs a checksum, as with Object Lock. */
  readonly needsChecksum?: boolean;
  /** Whether it encrypts objects with a key of its own: then the tag is not the hash of the content. */
  readonly isEncrypted?: boolean;
  /** The token of a temporary key. */
  readonly sessionToken?: string;
  /** The region in signatures. It does not tell that to others. */
  readonly region?: string;
  /** Whether the key may not list objects. Then a missing object is forbidden, too. */
  readonly hidesNames?: boolean;
  /** Whether it is too busy for anything. */
  readonly isBusy?: boolean;
}

interface StoredObject {
  readonly bytes: Uint8Array;
  readonly etag: string;
  readonly headers: Record<string, string>;
}

/** A store that runs. */
export interface SampleStore extends AsyncDisposable {
  readonly port: number;
  /** The names of the objects. */
  readonly keys: readonly string[];
  /** How many objects clients have written. */
  readonly writes: number;
}

/** An error of the store: its code and status. */
class Refusal extends Error {
  constructor(readonly code: string, readonly status: number, message = "No") {
    super(message);
  }
}

/** Starts a store with the bucket `films`. */
export async function startSampleStore(habits: StoreHabits = {}): Promise<SampleStore> {
  const store = new Store(habits);
  // A client that ends its connection gets no answer.
  const server = createServer((request, response) =>
    void store.answer(request, response).catch(() => response.destroy())
  );
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  const { port } = server.address() as AddressInfo;
  return {
    port,
    get keys() {
      return [...store.objects.keys()].sort();
    },
    get writes() {
      return store.writes;
    },
    async [Symbol.asyncDispose]() {
      server.closeAllConnections();
      await new Promise((resolve) => server.close(resolve));
    },
  };
}

class Store {
  readonly objects = new Map<string, StoredObject>();
  readonly #uploads = new Map<string, { headers: Record<string, string>; parts: Uint8Array[] }>();
  readonly #habits: StoreHabits;
  writes = 0;

  constructor(habits: StoreHabits) {
    this.#habits = habits;
  }

  async answer(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const body = Buffer.concat(await Array.fromAsync(request));
    try {
      this.#check(request, body);
      this.#handle(request, { body, response });
    } catch (error) {
      if (!(error instanceof Refusal)) throw error;
      const text = errorXml(error.code).replace("No", escapeXml(error.message));
      response.writeHead(error.status).end(request.method === "HEAD" ? undefined : text);
    }
  }

  #check({ method = "", headers }: IncomingMessage, body: Uint8Array): void {
    const { isBusy, sessionToken, region, needsChecksum } = this.#habits;
    if (isBusy) throw new Refusal("SlowDown", 503);
    if (this.#habits.isReadOnly && method !== "GET" && method !== "HEAD") {
      throw new Refusal("AccessDenied", 403);
    }
    const [, , signedRegion] = headers.authorization?.split("/") ?? [];
    if (region !== undefined && signedRegion !== region) {
      throw new Refusal("SignatureDoesNotMatch", 403);
    }
    if (sessionToken !== undefined && headers["x-amz-security-token"] !== sessionToken) {
      throw new Refusal("InvalidAccessKeyId", 403);
    }
    if (method !== "PUT" || !needsChecksum || headers["x-amz-copy-source"] !== undefined) return;
    if (headers["content-md5"] === hash("md5", body, "base64")) return;
    const message = "Content-MD5 OR x-amz-checksum- HTTP header is required for Put Object requests " +
      "with Object Lock parameters";
    throw new Refusal("InvalidRequest", 400, message);
  }

  #handle(
    request: IncomingMessage,
    { body, response }: { readonly body: Buffer; readonly response: ServerResponse },
  ): void {
    const { method = "", headers } = request;
    const url = new URL(request.url ?? "", "http://store");
    const key = decodeURIComponent(url.pathname.split("/").slice(2).join("/"));
    const query = url.searchParams;
    if (key === "") return void response.end(this.#list(query));
    const { folders } = this.#habits;
    if (folders === "MinIO" && /[^/]{256}/.test(key)) {
      throw new Refusal("XMinioInvalidObjectName", 400);
    }
    if (folders === "SeaweedFS" && /[^/]{256}/.test(key) && method === "PUT") {
      throw new Refusal("KeyTooLongError", 400);
    }
    if (folders === "SeaweedFS" && this.objects.keys().some((other) => other.startsWith(`${key}/`))) {
      if (method === "PUT") throw new Refusal("InternalError", 500);
      if (method === "GET") {
        return void response.writeHead(200, { "ETag": '""', "Content-Length": 0 }).end();
      }
    }
    const upload = this.#uploads.get(query.get("uploadId") ?? "");
    const source = headers["x-amz-copy-source"];
    if (query.has("uploads")) {
      const id = String(this.#uploads.size + 1);
      this.#uploads.set(id, { headers: storedIn(headers), parts: [] });
      return void response.end(`<Result><UploadId>${id}</UploadId></Result>`);
    }
    if (upload !== undefined && method === "PUT") {
      upload.parts[Number(query.get("partNumber")) - 1] = body;
      return void response.setHeader("ETag", `"${hash("md5", body, "hex")}"`).end();
    }
    if (method === "POST") {
      if (upload === undefined) throw new Refusal("NoSuchUpload", 404);
      const tags = upload.parts.map((part) => createHash("md5").update(part).digest());
      const tag = `${hash("md5", Buffer.concat(tags), "hex")}-${tags.length}`;
      const bytes = Buffer.concat(upload.parts);
      const { etag } = this.#write(key, { bytes, tag, stored: upload.headers, headers });
      return void response.end(`<Result><ETag>"${etag}"</ETag></Result>`);
    }
    if (method === "PUT" && source !== undefined) {
      const found = this.#find(decodeURIComponent(String(source)).split("/").slice(2).join("/"));
      const stored = headers["x-amz-metadata-directive"] ? storedIn(headers) : found.headers;
      const { etag } = this.#write(key, { ...found, tag: found.etag, stored, headers });
      return void response.end(`<Result><ETag>"${etag}"</ETag></Result>`);
    }
    if (method === "PUT") {
      const tag = hash("md5", body, "hex");
      const { etag } = this.#write(key, { bytes: body, tag, stored: storedIn(headers), headers });
      return void response.setHeader("ETag", `"${etag}"`).end();
    }
    if (method === "DELETE") {
      if (upload !== undefined) this.#uploads.delete(query.get("uploadId") ?? "");
      else this.#checkCondition(key, headers);
      if (upload === undefined) this.objects.delete(key);
      return void response.writeHead(204).end();
    }
    const { bytes, etag, headers: stored } = this.#find(key);
    const [, first = 0, last = bytes.length - 1] = /bytes=(\d+)-(\d+)/.exec(headers.range ?? "") ?? [];
    const part = bytes.subarray(Number(first), Number(last) + 1);
    response.writeHead(headers.range === undefined ? 200 : 206, {
      ...stored,
      "ETag": `"${etag}"`,
      "Last-Modified": new Date().toUTCString(),
      "Content-Length": part.length,
      ...headers.range !== undefined &&
        { "Content-Range": `bytes ${first}-${Number(first) + part.length - 1}/${bytes.length}` },
    }).end(method === "HEAD" ? undefined : part);
  }

  #find(key: string): StoredObject {
    const found = this.objects.get(key);
    if (found !== undefined) return found;
    throw this.#habits.hidesNames ? new Refusal("AccessDenied", 403) : new Refusal("NoSuchKey", 404);
  }

  #write(
    key: string,
    { bytes, tag, stored, headers }: {
      readonly bytes: Uint8Array;
      readonly tag: string;
      readonly stored: Record<string, string>;
      readonly headers: IncomingMessage["headers"];
    },
  ): StoredObject {
    this.#checkCondition(key, headers);
    this.writes++;
    const etag = this.#habits.isEncrypted ? hash("md5", `${tag} ${this.writes}`, "hex") : tag;
    const object = { bytes, etag, headers: stored };
    this.objects.set(key, object);
    return object;
  }

  #checkCondition(key: string, headers: IncomingMessage["headers"]): void {
    const { "if-match": match, "if-none-match": noneMatch } = headers;
    const { conditions } = this.#habits;
    if ((match === undefined && noneMatch === undefined) || conditions === "ignored") return;
    if (conditions === "refused") {
      const message = "A header you provided implies functionality that is not implemented";
      throw new Refusal("NotImplemented", 501, message);
    }
    const etag = this.objects.get(key)?.etag;
    const isWrong = (conditions === "bare" && match?.includes('"')) ||
      (conditions === "quoted" && match?.includes('"') === false);
    const holds = match === undefined ? etag === undefined : match.replaceAll('"', "") === etag;
    if (isWrong || !holds) throw new Refusal("PreconditionFailed", 412);
  }

  #list(query: URLSearchParams): string {
    if (this.#habits.hidesNames) throw new Refusal("AccessDenied", 403);
    const max = Number(query.get("max-keys"));
    if (max > (this.#habits.pageMax ?? Infinity)) throw new Refusal("InvalidArgument", 400);
    const [prefix, delimiter] = [query.get("prefix") ?? "", query.get("delimiter") ?? ""];
    const after = query.get("continuation-token") ?? query.get("start-after") ?? "";
    const entries = new Map<string, string>();
    const { folders } = this.#habits;
    const compare = folders === "SeaweedFS" ? compareByFolder : compareName;
    for (const key of [...this.objects.keys()].sort(compare)) {
      if (folders === "MinIO" && foldersOf(key).some((folder) => this.objects.has(folder))) {
        continue;
      }
      if (folders === "SeaweedFS" && key.startsWith(`${after}/`)) continue;
      const end = delimiter === "" ? -1 : key.indexOf(delimiter, prefix.length);
      const name = end === -1 ? key : key.slice(0, end + delimiter.length);
      if (!key.startsWith(prefix) || compare(name, after) <= 0) continue;
      const { bytes, etag } = this.objects.get(key) ?? { bytes: [], etag: "" };
      entries.set(
        name,
        end === -1
          ? `<Contents><Key>${encodeURIComponent(name)}</Key><Size>${bytes.length}</Size>` +
            `<ETag>"${etag}"</ETag><LastModified>${new Date().toISOString()}</LastModified></Contents>`
          : `<CommonPrefixes><Prefix>${encodeURIComponent(name)}</Prefix></CommonPrefixes>`,
      );
    }
    const [, folder = ""] = /^([^/]+)\//.exec(after.slice(prefix.length)) ?? [];
    // MinIO counts the neighbours of the folder in which a list continues, and then ends the list too early.
    const passed = folders === "MinIO" && folder !== "" && delimiter === ""
      ? [...this.objects.keys()].filter((key) => key.startsWith(prefix + folder) && key <= after)
      : [];
    if (passed.length > max) entries.clear();
    const page = [...entries].slice(0, max);
    const isTruncated = page.length < entries.size;
    const next = isTruncated
      ? `<NextContinuationToken>${escapeXml(page.at(-1)?.[0] ?? "")}</NextContinuationToken>`
      : "";
    return `<ListBucketResult><EncodingType>url</EncodingType><IsTruncated>${isTruncated}</IsTruncated>${next}${
      page.map(([, xml]) => xml).join("")
    }</ListBucketResult>`;
  }
}

/** The header fields that are stored with an object. */
function storedIn(headers: IncomingMessage["headers"]): Record<string, string> {
  return Object.fromEntries(
    Object.entries(headers).filter(([name]) => name === "content-type" || name.startsWith("x-amz-meta-")).map((
      [name, value],
    ) => [name, String(value)]),
  );
}

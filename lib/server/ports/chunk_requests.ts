/**
 * Answers the requests with which only the missing chunks of a large file travel (`lib/protocol/chunks.ts`).
 *
 * A client with a key can use a content only together with the name of a file that has it, and that the key may read. A
 * content that it may not read gets the same answer as one that does not exist. The part that a broken upload has left
 * belongs to the key that has sent it.
 */
import { versionsFor } from "../../files/access/key_past.ts";
import type { Files } from "../../files/backend.ts";
import type { BodySource, PutRequest } from "../../files/file_request.ts";
import { StatusError } from "../../files/problem.ts";
import { type AcceptOptions, findCandidates, receiveIfAccepted } from "../../files/stored_content.ts";
import { listOrEmpty } from "../../files/walk.ts";
import { optional } from "../../protocol/field.ts";
import { applyPatch, areWithin, bytesIn, PatchError, readRanges } from "../../protocol/chunks.ts";
import type { ClientAnswer, ClientRequest, Content, OfferAnswer } from "../../protocol/requests.ts";
import { ConnectionError, type FrameConnection } from "../../protocol/wire/connection.ts";
import { inlineBytesMax } from "../../ring/file_record.ts";
import { closing } from "../../runtime/closing.ts";
import { BytesReader } from "../../storage/body.ts";
import { BodyDamagedError, type BodyReader } from "../../storage/store.ts";
import { isTooManyOpenFiles } from "../../storage/system/disk_error.ts";
import type { ClientAccess } from "../access/client_access.ts";
import type { ProxyServers } from "../backend/proxy.ts";
import type { BodyTransfers } from "../peers/bodies/body_transfers.ts";
import { labelOf } from "../peers/bodies/partial_bodies.ts";
import type { QueuedAnswer } from "./answer_queue.ts";

/** The search for a copy of a file reads one record for so many bytes of the file, so that it delays no upload. */
const bytesPerSearchedRecord = 32 * 1024;

/** How many records that search reads at most: in the folder of the file, and again in the whole ring. */
const searchedRecordsMax = 4096;

type Request<Type> = Extract<ClientRequest, { type: Type }>;

const missing = { type: "ERROR", status: 404, error: "This server no longer has this content of the file" } as const;

interface ChunkRequestsOptions {
  readonly connection: FrameConnection;
  readonly access: ClientAccess;
  readonly backend: Files & ProxyServers;
  readonly transfers: BodyTransfers;
}

/** The requests of one client, or of another server. */
export class ChunkRequests {
  readonly #options: ChunkRequestsOptions;

  constructor(options: ChunkRequestsOptions) {
    this.#options = options;
  }

  /** Tells a client what this server has of a file that the client is about to put. */
  async offer(offer: Request<"OFFER">): Promise<OfferAnswer> {
    const { backend, transfers, access: { files } } = this.#options;
    const { item, length, sha256 } = offer;
    const answer = { type: "OFFER", status: 200 } as const;
    if (!backend.folderOf(item).hasRecords) return { ...answer, received: 0 };
    const received = await transfers.interrupt(this.#labelOf(offer, length));
    const sameSize = await this.#findSameSize(offer);
    const { sha256: current = "", size = 0 } = files.look(item) ?? {};
    const base = [
      ...sameSize.filter((file) => file.sha256 === sha256),
      // The ring's secret needs no name.
      ...sha256 === undefined ? [] : [{ item, sha256, size: length }],
      ...size > inlineBytesMax ? [{ item, sha256: current, size }] : [],
    ].find((content) => this.has(content));
    const hasSameSize = sha256 === undefined &&
      (sameSize.some((file) => file.sha256 !== current) || this.#mayBeVersion(offer, { current }));
    return { ...answer, received, ...optional("base", base), ...(hasSameSize && { hasSameSize }) };
  }

  /**
   * Whether a file should be hashed, as an older version may have its content. Versions cannot be searched by size, so
   * those of other names count only if the file cannot fit.
   */
  #mayBeVersion({ item: name, length: size }: Request<"OFFER">, { current }: { readonly current: string }): boolean {
    const { backend, access: { key, files } } = this.#options;
    if (findCandidates(files, { name, size }).some((sha256) => sha256 !== current)) return true;
    if (key !== undefined || size <= (backend.server.bytesLeft ?? Infinity)) return false;
    const { bytes, pastBytes } = backend.status();
    return size <= bytes + (pastBytes?.versions ?? 0);
  }

  /** Lists a page of the chunks of a content. */
  async pieces(request: Request<"PIECES">): Promise<ClientAnswer> {
    const { transfers: { lists }, access: { key } } = this.#options;
    const body = this.#open(request);
    if (body === undefined) return missing;
    using _ = closing(body);
    try {
      const pieces = await lists.page(body, request);
      const base = key === undefined ? lists.bases.get(request.sha256) : undefined;
      return { type: "PIECES", status: 200, pieces, ...optional("base", base) };
    } catch (error) {
      if (error instanceof BodyDamagedError) return missing;
      throw error;
    }
  }

  /** Sends ranges of a content. */
  read({ ranges, ...content }: Request<"READ">): QueuedAnswer {
    const body = this.#open(content);
    if (body === undefined || !areWithin(ranges, { start: 0, end: body.size })) {
      body?.close();
      return { answer: missing };
    }
    const size = bytesIn(ranges);
    const chunks = () => readRanges(ranges, (range) => body.chunks(range));
    return { answer: { type: "READ", status: 200, size }, body: { size, chunks, close: () => body.close() } };
  }

  /**
   * Reads a few bytes of a content that this server lacks at its proxy. A mirror asks for them before it replaces a
   * file, as a proof that the ring has the older content.
   */
  async readElsewhere(request: Request<"READ">): Promise<QueuedAnswer> {
    const { backend, access: { key } } = this.#options;
    const { item, sha256, ranges } = request;
    const proxy = backend.server.isCurrent || bytesIn(ranges) > inlineBytesMax ? undefined : backend.findProxy();
    if (proxy === undefined || (key !== undefined && (key.isLink || !key.mayWrite(item)))) return { answer: missing };
    try {
      const versions = key && versionsFor(key, { records: await proxy.versions(item) });
      if (versions?.every((version) => version.sha256 !== sha256)) return { answer: missing };
      const bytes = await proxy.read(request);
      return { answer: { type: "READ", status: 200, size: bytes.length }, body: new BytesReader(bytes) };
    } catch (error) {
      if (error instanceof StatusError) return { answer: missing };
      throw error;
    }
  }

  /**
   * Receives the body of a PUT that can go on after a break, and returns the request that stores it.
   * @throws {PatchError} If its patch cannot be applied, in addition to the errors of `receiveIfAccepted`.
   */
  async receive(put: Request<"PUT">, options: AcceptOptions): Promise<PutRequest> {
    const { connection, backend, transfers, access: { files } } = this.#options;
    const { item: name, contentType, modified, patch, following } = put;
    const { size = put.size, offset = 0, sha256, copies = [], base: content } = patch ?? {};
    if (patch && !backend.folderOf(name).hasRecords) throw new PatchError("a bucket has no base");
    const base = content && this.#open(content);
    using _ = closing(base);
    try {
      if (base?.size !== content?.size) throw new PatchError("the base is gone");
      const label = this.#labelOf(put, size);
      const transfer = { label, offset, sha256, isPassedOn: copies.length === 0, connection };
      const isCopy = content !== undefined && content.sha256 === sha256;
      // Only the rest of an interrupted upload arrives. A key may read the base under another name.
      const candidates = offset > 0 ? [] : isCopy ? [content.sha256] : undefined;
      const file = { name, size, contentType, modified, transfer, following, sha256, candidates };
      const stored = await receiveIfAccepted(files, file, { ...options, source: this.#sourceOf(put, base) });
      if (content !== undefined) transfers.lists.bases.set(stored.sha256, content.sha256);
      return stored;
    } catch (error) {
      if (!(error instanceof BodyDamagedError)) throw error;
      throw new PatchError("the base is damaged", { cause: error });
    }
  }

  #sourceOf({ patch }: Request<"PUT">, base: BodyReader | undefined): BodySource {
    const { connection, backend } = this.#options;
    return {
      whole: () => Promise.reject(new PatchError("the file is small")),
      chunks: () =>
        patch === undefined ? connection.body() : applyPatch(patch, {
          gaps: connection.body(),
          async *base(range) {
            for await (const chunk of base?.chunks(range) ?? []) {
              // The client's next connection may be waiting for the end of this upload.
              if (connection.closed) throw new ConnectionError("the connection is closed");
              yield chunk;
            }
          },
        }),
      ...(patch?.offset && { openStored: (sha256) => backend.openBody(sha256) }),
    };
  }

  /** No other key can get the same label. */
  #labelOf({ item, transfer = "" }: { item: string; transfer?: string }, size: number): string {
    const { name = "", stamp = "" } = this.#options.access.key?.record ?? {};
    return labelOf({ file: JSON.stringify([name, stamp, item]), content: `${size} ${transfer}` });
  }

  /** Finds files of the offered size that the client may read. One of them may be a copy. */
  async #findSameSize({ item, length }: Request<"OFFER">): Promise<readonly Content[]> {
    const { files } = this.#options.access;
    const limit = Math.min(Math.ceil(length / bytesPerSearchedRecord), searchedRecordsMax);
    if (!files.server.isCurrent || limit === 0) return [];
    const found: Content[] = [];
    for (const prefix of new Set([item.slice(0, item.lastIndexOf("/") + 1), ""])) {
      for (const { name, sha256, size } of await listOrEmpty(files, { prefix, limit })) {
        if (size === length && sha256 !== undefined) found.push({ item: name, sha256, size });
      }
    }
    return found;
  }

  /** Whether this server has a content, and the client may read it. */
  has(content: Content): boolean {
    const body = this.#open(content);
    body?.close();
    return body?.size === content.size;
  }

  /** Opens a content, if this server has it and the client may read it. */
  #open({ item, sha256 }: Pick<Content, "item" | "sha256">): BodyReader | undefined {
    const { key, files } = this.#options.access;
    const mayRead = key === undefined || files.look(item)?.sha256 === sha256 ||
      files.past.versions(item).some((version) => version.sha256 === sha256);
    try {
      return mayRead ? files.openBody(sha256) : undefined;
    } catch (error) {
      if (isTooManyOpenFiles(error)) return undefined;
      throw error;
    }
  }
}

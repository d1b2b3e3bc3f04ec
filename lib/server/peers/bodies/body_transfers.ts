/**
 * Transfers of large bodies: from clients to this server, from here to the next server on the circle, and between any
 * two servers.
 *
 * An upload goes round the ring ahead of its record: each server stores the body and sends it on while it arrives
 * (BODY), so a large file takes the time of one transfer and not of one for each server. The record follows when the
 * hash is known. A server that lacks the body of a record asks others for it (`body_fetches.ts`).
 *
 * If a transfer is interrupted, this server keeps the received part for a while (`partial_bodies.ts`), and asks another
 * source for the rest. If the client has interrupted its upload, there will be no record: this server sends an empty
 * body with the same upload name to the next server, which then discards its part. But if the upload has a label, all
 * servers keep their parts, and the client can go on at any of them.
 *
 * A body that a client has sent as a patch does not go round the ring. Each server fetches the chunks that it lacks
 * when the record arrives (`body_fetches.ts`). Neither does a body whose bytes they have (`known_bytes.ts`).
 */
import { addAbortListener } from "node:events";
import type { ReceivedBody } from "../../../files/backend.ts";
import type { NewFile, Transfer } from "../../../files/file_request.ts";
import { optional } from "../../../protocol/field.ts";
import { PatchError } from "../../../protocol/chunks.ts";
import { ConnectionError, type FrameConnection } from "../../../protocol/wire/connection.ts";
import { encodeRequest } from "../../../protocol/wire/messages.ts";
import { stallMs } from "../../../protocol/wire/stall.ts";
import type { Address } from "../../../ring/address.ts";
import { emptySha256, type FileRecord } from "../../../ring/file_record.ts";
import type { Member, MemberId } from "../../../ring/membership/member.ts";
import { BoundedMap } from "../../../runtime/bounded_map.ts";
import { within } from "../../../runtime/clock.ts";
import { internalErrors } from "../../../runtime/internal_errors.ts";
import { logger, verbosity } from "../../../runtime/log.ts";
import type { Refusals } from "../../../status/traffic/activity.ts";
import type { StagedNeed } from "../../../storage/space/staged_need.ts";
import type { BodyReader, Store } from "../../../storage/store.ts";
import { isPart } from "../../../storage/store_rules.ts";
import { fullError } from "../../../storage/system/disk_error.ts";
import { isStaged } from "../../../storage/versions/version_rules.ts";
import type { Dialler } from "../dialler.ts";
import type { MemberList } from "../member_list.ts";
import { ReplacedFiles } from "./announced_need.ts";
import { BodyConnections } from "./body_connections.ts";
import { BodyFetches, type FetchTask, type Outcome } from "./body_fetches.ts";
import { GrowingBody, type StoredBody } from "./growing_body.ts";
import { KnownBytes } from "./known_bytes.ts";
import { PartialBodies } from "./partial_bodies.ts";
import { ChunkLists } from "./chunk_lists.ts";
import { openRemoteBody } from "./remote_body.ts";

/**
 * How long a record waits for the upload of its body to begin, in milliseconds. Record and body arrive on two
 * connections. That of the body may have to be opened first, at each server in turn, and a lost packet may delay
 * either. On a slow line, the body may also wait behind the end of the last one on its connection.
 */
const beginMs = 4000;

/**
 * How long an upload may stall while its record waits for it, in milliseconds, for each server that has passed it on.
 * So the first servers on the circle are the first to ask for the rest, and the next ones get it from them.
 */
const uploadStallMs = 4000;

/** The same if the server that was sending the upload is no longer live. */
const orphanStallMs = 1000;

/** How many finished uploads are remembered: a record does not wait for an upload that has ended. */
const endedMax = 256;

const log = logger("fetch");

/** A large body on its way round the ring. */
export interface Upload {
  /** Identifies the upload in the whole ring. */
  readonly name: string;
  readonly size: number;
  /** See `NewBody`. */
  readonly following?: number | undefined;
  readonly forPreview?: true | undefined;
  readonly replaces?: readonly string[] | undefined;
  /** The need for the next server. */
  readonly passed?: StagedNeed;
  readonly isInParts?: boolean | undefined;
  /** The servers that have the body or are receiving it; none, if it comes from a client. */
  readonly visited: readonly MemberId[];
  /** The connection on which another server sends it, or a client that can go on after a break. */
  readonly source?: FrameConnection;
  /** Present if its client can go on after a break. */
  readonly label?: string | undefined;
  /** False if it stays on this server. */
  readonly isPassedOn?: boolean;
}

/** An upload that arrives. */
interface Arrival {
  readonly upload: Upload;
  readonly body: GrowingBody;
  readonly received: Promise<StoredBody>;
  /** Whether its record has arrived, and waits for the body. */
  isAwaited: boolean;
}

interface BodyTransfersOptions {
  readonly self: MemberId;
  /** Identifies this run of the server's process. */
  readonly boot: string;
  readonly store: Store;
  readonly dialler: Dialler;
  readonly refusals: Refusals;
  /** How long the received part of a body is kept after an interruption, in milliseconds; a minute if absent. */
  readonly partialBodyMs?: number | undefined;
  readonly members: MemberList;
}

/** Receives, sends and fetches the large bodies of one server. */
export class BodyTransfers {
  readonly lists = new ChunkLists();
  readonly replaced: ReplacedFiles;
  readonly #options: BodyTransfersOptions;
  readonly #connections: BodyConnections;
  readonly #partialBodies: PartialBodies;
  readonly #known: KnownBytes;
  readonly #fetches: BodyFetches;
  readonly #arrivals = new Map<string, Arrival>();
  readonly #ended = new BoundedMap<string, true>(endedMax);
  /** The uploads that had not begun in time, and whose bodies this server fetches or has fetched. */
  readonly #overtaken = new BoundedMap<string, true>(endedMax);
  /** The last records that were refused before their bodies had arrived, by the hashes of these. */
  readonly #refused = new BoundedMap<string, FileRecord>(endedMax);
  /** For records that have arrived before their uploads: each resolves when the upload begins. */
  readonly #awaitedUploads = new Map<string, PromiseWithResolvers<void>>();
  #count = 0;

  constructor(options: BodyTransfersOptions) {
    this.#options = options;
    options.members.subscribe(this);
    this.#connections = new BodyConnections(options.dialler, options.refusals);
    this.#partialBodies = new PartialBodies(options.partialBodyMs);
    this.replaced = new ReplacedFiles(options.store);
    this.#known = new KnownBytes(options.store);
    this.#fetches = new BodyFetches({
      known: this.#known,
      store: options.store,
      lists: this.lists,
      connections: this.#connections,
      partialBodies: this.#partialBodies,
    });
  }

  /**
   * Stores the body of a file that a client puts, and sends it to the next server: while it arrives if its size is
   * known, otherwise afterwards. If the source or the store fails, throws the error. It removes the body then, unless
   * the client can go on with its `transfer`.
   */
  async receiveFile(
    chunks: AsyncIterable<Uint8Array>,
    { name, size, transfer, ...file }: NewFile,
  ): Promise<ReceivedBody> {
    const { self, boot, store, members } = this.#options;
    const upload = `${self}-${boot}-${++this.#count}`;
    // A part of an upload of S3 or tus does not say how many will follow.
    const [{ following }, isInParts] = [file, file.isInParts || isPart({ name })];
    // The other servers fetch a list when its record arrives: only then do they know that no version may go for it.
    const isList = isStaged(name);
    if (size !== undefined && !isList) {
      // Refuses before a byte is read, or sent to the next server.
      const rest = size - (transfer?.offset ?? 0);
      const replaces = this.replaced.note(name, file);
      // The other servers learn the names with the record.
      const { replacing: _, ...passed } = this.replaced.needAtOthers(name, { size: rest, following });
      const fresh = { name: upload, size, following, forPreview: passed.forPreview, isInParts, replaces, passed };
      if (!store.canHold({ ...fresh, size: rest })) throw fullError("write a body");
      if (transfer) return await this.#receiveTransfer(chunks, { ...fresh, transfer });
      const isPassedOn = !file.isKnown && !(isPart({ name }) && members.arePartsLagging);
      return { ...await this.receive(chunks, { ...fresh, visited: [], isPassedOn }), ...(isPassedOn && { upload }) };
    }
    const body = new GrowingBody(store, { size, isList });
    try {
      await body.add(chunks);
    } catch (error) {
      await body.abort();
      throw error;
    }
    const stored = await body.commit();
    if (isList) return stored;
    await this.#send(GrowingBody.stored(store, stored), { name: upload, size: stored.size, isInParts, visited: [] });
    return { ...stored, upload };
  }

  /**
   * Ends the upload with this label if it still arrives: its client has given up that connection. Returns how many
   * bytes of the upload are kept.
   */
  async interrupt(label: string): Promise<number> {
    for (const { upload, received } of [...this.#arrivals.values()]) {
      if (upload.label !== label) continue;
      upload.source?.close();
      await received.catch(() => {});
    }
    return this.#partialBodies.find(label)?.body.size ?? 0;
  }

  /** Deletes the parts that are kept for clients. */
  dropInterrupted(): void {
    this.#partialBodies.dropResumable();
  }

  /** @throws {PatchError} If the kept part has another size than the client expects, or the body another hash. */
  async #receiveTransfer(
    chunks: AsyncIterable<Uint8Array>,
    { transfer, ...fresh }: Omit<Upload, "visited"> & { transfer: Transfer },
  ): Promise<ReceivedBody> {
    const { label, offset, sha256, connection: source } = transfer;
    const part = offset === 0 ? undefined : this.#partialBodies.find(label);
    if ((part?.body.size ?? 0) !== offset) throw new PatchError("the first part is gone");
    // With the same name, the other servers find their parts when the record arrives.
    const { name, isPassedOn } = part ?? { ...fresh, ...transfer };
    const upload = { ...fresh, name, visited: [], source, label, isPassedOn };
    const stored = await this.receive(chunks, upload, this.#partialBodies.take(name));
    if ((sha256 ?? stored.sha256) !== stored.sha256) throw new PatchError("its hash is wrong");
    return { ...stored, ...(isPassedOn && { upload: name }) };
  }

  /**
   * Stores the body of an upload, or its rest after a `part`, and sends it on while it arrives. Throws if the source or
   * the store fails.
   */
  receive(chunks: AsyncIterable<Uint8Array>, upload: Upload, part?: GrowingBody): Promise<StoredBody> {
    const { name, size, following, forPreview, isInParts, replaces } = upload;
    if (size === 0) {
      this.#partialBodies.abandon(name);
      this.#sendNothing(upload);
      return Promise.resolve({ sha256: emptySha256, size });
    }
    if (this.#overtaken.has(name)) {
      return Promise.reject(
        new ConnectionError("Cannot accept a body: it was fetched, and would cross the line twice"),
      );
    }
    if (upload.label !== undefined) this.#partialBodies.dropFile(upload.label);
    const isRead = this.#receivers(upload).length > 0;
    const body = part ??
      new GrowingBody(this.#options.store, { isRead, size, following, forPreview, isInParts, replaces });
    const received = this.#receive(chunks, body, upload);
    const arrival = { upload, body, received, isAwaited: false };
    this.#arrivals.set(name, arrival);
    this.#awaitedUploads.get(name)?.resolve();
    const end = () => {
      if (this.#arrivals.get(name) === arrival) this.#arrivals.delete(name);
      this.#ended.set(name, true);
    };
    received.then(end, end);
    if (upload.visited.length > 0) received.then(({ sha256 }) => this.#discardIfRefused(sha256), () => {});
    return received;
  }

  #discardIfRefused(sha256: string): void {
    const record = this.#refused.get(sha256);
    if (record === undefined) return;
    this.#refused.delete(sha256);
    internalErrors.contain("discard a body", () => this.#options.store.discardBody(record));
  }

  /**
   * Gets the body of a record into the store: waits for its upload, then asks the sources for the part that is still
   * missing. Asks them again while bytes arrive from time to time. Calls `onMoving` about once a second while bytes
   * arrive.
   * @throws {StoreFailedError}
   */
  fetch(task: FetchTask, onMoving: () => void): Promise<Outcome> {
    return this.#known.watch(task.record, (onPartMoving) =>
      this.#fetch(task, () => {
        onMoving();
        onPartMoving();
      }));
  }

  async #fetch(task: FetchTask, onMoving: () => void): Promise<Outcome> {
    const { store } = this.#options;
    const { record, upload, signal } = task;
    if (upload !== undefined) await this.#untilArrived(upload, { onMoving, signal });
    if (store.hasBody(record.sha256)) return "stored";
    if (upload === undefined || this.#ended.has(upload)) return await this.#fetches.fetch(task, onMoving);
    this.#overtaken.set(upload, true);
    const outcome = await this.#fetches.fetch(task, onMoving);
    if (outcome !== "stored") this.#overtaken.delete(upload);
    return outcome;
  }

  /** Deletes the body that was sent ahead of a refused record. One that arrives later is passed on first. */
  discard(record: FileRecord): void {
    const { store } = this.#options;
    if (store.hasBody(record.sha256)) store.discardBody(record);
    else this.#refused.set(record.sha256, record);
  }

  /** Opens a body at another server, to read it from there; `undefined` if that is not possible. */
  open(address: Address, record: FileRecord): Promise<BodyReader | undefined> {
    return openRemoteBody(record, { address, connections: this.#connections });
  }

  /** Handles a new circle: waits less for uploads from servers that are no longer live, and drops their parts. */
  handleCircle(live: readonly Member[]): void {
    this.#partialBodies.handleCircle(live);
    this.#fetches.handleCircle(live);
    for (const arrival of this.#arrivals.values()) this.#limitStall(arrival);
    this.#prepareNext();
  }

  /** Closes idle connections, and deletes old partial bodies. */
  sweep(): void {
    this.#connections.sweep();
    this.#partialBodies.sweep();
    this.#prepareNext();
  }

  /** Ends all transfers, and starts no more. */
  close(): void {
    this.#fetches.close();
    for (const { resolve } of this.#awaitedUploads.values()) resolve();
    this.#connections.close();
    this.#partialBodies.close();
  }

  /** Opens a connection to the next server on the circle before there is a body for it. */
  #prepareNext(): void {
    const [next] = this.#options.members.others;
    if (next !== undefined) void this.#connections.prepare(next.address);
  }

  async #receive(chunks: AsyncIterable<Uint8Array>, body: GrowingBody, upload: Upload): Promise<StoredBody> {
    const { store, members } = this.#options;
    const { name, visited, source, label, isPassedOn = true } = upload;
    const isFromClient = visited.length === 0;
    const earlier = members.others.map(({ id }) => id);
    // A part is being sent already. If that has failed, the next server fetches the rest.
    const begun = body.size === 0 ? this.#send(body, upload) : undefined;
    try {
      await body.add(chunks);
      const stored = await body.commit();
      if (!isFromClient) return stored;
      // The record must not overtake the body.
      await begun;
      // A server that has joined meanwhile has not received the upload, and would wait for it.
      if (members.others.some(({ id }) => !earlier.includes(id))) {
        await this.#send(GrowingBody.stored(store, stored), { ...upload, visited: earlier });
      }
      return stored;
    } catch (error) {
      if (label !== undefined && !body.isOver && body.size > 0) {
        this.#partialBodies.keepResumable({ name, label, isPassedOn }, body);
      } else if (isFromClient) {
        await body.abort();
        this.#sendNothing(upload);
      } else if (members.others.some(({ id }) => id === visited[0])) {
        this.#partialBodies.keep(name, body, visited[0]);
      } else {
        // The server that would have sent the record is gone.
        this.#partialBodies.discard(body);
      }
      throw error;
    } finally {
      if (source !== undefined) source.stallMs = stallMs;
    }
  }

  /** The servers to which an upload may go next, in order. */
  #receivers({ visited, isPassedOn = true }: Upload): readonly Member[] {
    if (!isPassedOn) return [];
    return this.#options.members.others.filter(({ id }) => !visited.includes(id));
  }

  /**
   * Sends a body to the first server that can be reached, even while the body arrives. Resolves when the head of the
   * BODY message is queued, so that the record can follow. Also resolves if no server can be reached: then each server
   * fetches the body when the record arrives.
   */
  async #send(body: GrowingBody, upload: Upload): Promise<void> {
    const { self } = this.#options;
    const connections = this.#connections;
    const { name, size } = upload;
    const visited = [...upload.visited, self];
    for (const { id, address } of this.#receivers(upload)) {
      if (body.isLost) return;
      try {
        const next = connections.take(address) ?? await connections.dial(address);
        if (verbosity() === 2) log.debug(`sent BODY of ${size} bytes to ${address}`);
        const head = { type: "BODY", from: self, to: id, upload: name, visited, size } as const;
        const more = { ...optional("label", upload.label), ...(upload.isInParts && { isInParts: true as const }) };
        next.connection.send(encodeRequest({ ...head, ...more, ...upload.passed })).catch(() => {});
        next.connection.sendBody(size, body.chunks()).then(() => connections.keep(next), (error) => {
          log.debug(() => `cannot send the rest of a BODY to ${address}: ${String(error)}`);
          next[Symbol.dispose]();
        });
        return;
      } catch (error) {
        log.debug(() => `cannot send BODY to ${address}: ${String(error)}`);
      }
    }
  }

  /** Tells the next server to discard its part of an upload. */
  #sendNothing(upload: Upload): void {
    const nothing = GrowingBody.stored(this.#options.store, { sha256: emptySha256, size: 0 });
    void this.#send(nothing, { ...upload, size: 0 });
  }

  /**
   * Resolves when an upload has ended, or has not begun in time. From now on it may stall only briefly: its record has
   * arrived, so other servers have the whole body. `signal` ends the upload.
   */
  async #untilArrived(
    name: string,
    { onMoving, signal }: { onMoving: () => void; signal: AbortSignal | undefined },
  ): Promise<void> {
    if (!this.#arrivals.has(name) && !this.#ended.has(name)) await this.#untilBegun(name);
    const arrival = this.#arrivals.get(name);
    if (arrival === undefined) return;
    arrival.isAwaited = true;
    arrival.body.onMoving = onMoving;
    this.#limitStall(arrival);
    using _ = signal && addAbortListener(signal, () => arrival.upload.source?.close());
    await arrival.received.catch(() => {});
  }

  async #untilBegun(name: string): Promise<void> {
    await within(beginMs, this.#awaitedUploads.getOrInsertComputed(name, () => Promise.withResolvers()).promise);
    this.#awaitedUploads.delete(name);
  }

  #limitStall({ upload: { source, visited }, isAwaited }: Arrival): void {
    if (source === undefined || !isAwaited) return;
    const isLive = this.#options.members.others.some(({ id }) => id === visited.at(-1));
    source.stallMs = isLive ? uploadStallMs * visited.length : orphanStallMs;
  }
}

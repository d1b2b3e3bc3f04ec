/**
 * The file cache: finds files for GET requests, on this server's disk or elsewhere in the ring, and keeps small ones in
 * memory.
 *
 * An entry is valid until the backend reports that its file may have changed. Then the record is read from the disk
 * again.
 */
import {
  askRing,
  type ClientFile,
  lookHere,
  type LookOptions,
  type NameOptions,
} from "../../files/backend.ts";
import { ByteCache } from "../../files/byte_cache.ts";
import { type Folder, folderOf } from "../../files/folder.ts";
import type { Problem } from "../../files/problem.ts";
import type { Backend } from "../../files/server_backend.ts";
import { isFromGuest } from "../../protocol/records/guest_files.ts";
import { nameError } from "../../protocol/records/name.ts";
import { type FileRecord, inlineBytesMax } from "../../ring/file_record.ts";
import type { FileRequest } from "../../ring/step.ts";
import { BodyDamagedError, type BodyReader } from "../../storage/store.ts";
import { lastVersionOfAsset } from "./deleted_assets.ts";
import { readStart, type Representation, representStored } from "./representation.ts";

/** The size of the cache, in bytes. Compressed files are kept elsewhere (`content_coding.ts`). */
export const cacheBytesMax = 24 * 1024 * 1024;

/** The size of the cache of a preview, in bytes. */
export const previewBytesMax = 4 * 1024 * 1024;

/** The most names in each of two sets: names that were requested once, and names that are not on the disk. */
const namesMax = 8192;

/** The largest body that is kept in memory, in bytes. */
export const keptBodyBytesMax = 2 * 1024 * 1024;

/** How many bytes of bodies are kept. */
const keptBytesMax = 24 * 1024 * 1024;

/** How many bytes of bodies may be on their way to clients. A body counts once for all its clients. */
export const lentBytesMax = 32 * 1024 * 1024;

/** A file that can be sent. */
export interface ServedFile {
  readonly record: ClientFile;
  readonly stored: Representation;
  /** The body, if it is small. */
  readonly bytes?: Uint8Array;
  /** The open body of a file from another server. Close it when the file is sent, or is not needed. */
  readonly reader?: BodyReader;
}

/** The result of a search: a file, `missing`, or the reason why the server cannot find out now. */
export type FoundFile = ServedFile | "missing" | Problem;

/** A file on this server's disk. */
export interface StoredFile extends ServedFile {
  readonly record: FileRecord;
}

interface Entry extends StoredFile {
  stored: Representation;
  /** Settles when the first bytes of a large file are inspected. */
  inspection?: Promise<void>;
  isInspected?: boolean;
  /** The `filesVersion` at which this was the newest file; `undefined` if that was not known. */
  version: number | undefined;
}

/** Finds files for one web front. */
export class FileCache {
  readonly #backend: Backend;
  readonly #cacheControlOf: (name: string) => string;
  readonly #entries: ByteCache<Entry>;
  /**
   * Names that were requested once. A file is cached from its second request on, so that a client that reads all files
   * once evicts nothing.
   */
  readonly #askedOnce = new Set<string>();
  /** Names that are not on this disk, each with the `filesVersion` at which this was checked. */
  readonly #absent = new Map<string, number>();
  /** The last result of {@linkcode recordOf}: the search for the same file follows. */
  #looked:
    | { readonly name: string; readonly version: number; readonly record?: FileRecord }
    | undefined;

  /** `cacheControlOf` returns the `Cache-Control` of a file. */
  constructor(
    backend: Backend,
    cacheControlOf: (name: string) => string,
    { bytesMax = cacheBytesMax }: { readonly bytesMax?: number } = {},
  ) {
    this.#backend = backend;
    this.#cacheControlOf = cacheControlOf;
    this.#entries = new ByteCache(bytesMax);
  }

  /** Finds the newest file of a name. Returns a promise only if the disk or another server has to be read first. */
  find(name: string, options?: NameOptions): FoundFile | Promise<FoundFile> {
    return this.#find(name, options);
  }

  /**
   * Finds a file that the client has not requested by its name, such as `index.html`; `undefined` if it does not exist,
   * or if the server cannot find out now.
   */
  async findStandIn(name: string): Promise<ServedFile | undefined> {
    if (nameError(name) !== undefined) return undefined;
    const found = await this.#find(name, { isGuess: true });
    return found === "missing" || "detail" in found ? undefined : found;
  }

  #find(name: string, options?: LookOptions & NameOptions): FoundFile | Promise<FoundFile> {
    const entry = this.#getNewest(name, options);
    if (entry === "missing") return "missing";
    if (entry === "unknown") return this.#ask({ type: "GET", item: name }, options);
    if (entry.bytes !== undefined || !entry.stored.isCompressible || entry.isInspected) {
      return entry;
    }
    return (entry.inspection ??= this.#inspect(entry)).then(() => entry);
  }

  /** Finds a file on the other servers: its record is here, but its body is lost. */
  findElsewhere(name: string): Promise<FoundFile> {
    return this.#ask({ type: "GET", item: name, bodyLost: true });
  }

  /** Finds a script, style, font or picture that a deploy has deleted, if this server's disk still has it. */
  async findDeletedAsset(name: string): Promise<ServedFile | undefined> {
    const record = lastVersionOfAsset(this.#backend, name);
    if (record === undefined) return undefined;
    const body = this.#backend.openBody(record.sha256);
    if (body === undefined) return undefined;
    try {
      return { record, stored: this.#represent(record, await readStart(body)) };
    } catch (error) {
      if (error instanceof BodyDamagedError) return undefined;
      throw error;
    } finally {
      body.close();
    }
  }

  /**
   * A file that changes the replies for other files, such as `_headers` or a sidecar, even if there may be a newer one
   * elsewhere. A guest's file counts as missing.
   */
  getRuleFromDisk(name: string): StoredFile | undefined {
    const file = this.#getFromDisk(name);
    return file === undefined || isFromGuest(file.record) ? undefined : file;
  }

  #getFromDisk(name: string): StoredFile | undefined {
    const valid = this.#getValid(name);
    if (valid !== undefined) return valid;
    const { filesVersion } = this.#backend;
    const absentAt = filesVersion === undefined ? undefined : this.#absent.get(name);
    if (absentAt !== undefined && !this.#backend.hasChanged(name, absentAt)) return undefined;
    const record = this.#backend.look(name);
    if (record !== undefined && record.deleted !== true) return this.#entryOf(name, record);
    if (this.#absent.size >= namesMax) this.#absent.clear();
    if (filesVersion !== undefined) this.#absent.set(name, filesVersion);
    return undefined;
  }

  /**
   * The record or the tombstone of this name on this server's disk. If a search for the file follows, the disk is read
   * once for both.
   */
  recordOf(name: string): FileRecord | undefined {
    const valid = this.#getValid(name);
    if (valid !== undefined) return valid.record;
    const { filesVersion: version } = this.#backend;
    const record = this.#backend.look(name);
    this.#looked = version === undefined
      ? undefined
      : { name, version, ...(record !== undefined && { record }) };
    return record;
  }

  /** Looks up a name for {@linkcode lookHere}. */
  look(name: string): FileRecord | undefined {
    const looked = this.#looked;
    this.#looked = undefined;
    return looked?.name === name && looked.version === this.#backend.filesVersion
      ? looked.record
      : this.#backend.look(name);
  }

  get isCurrent(): boolean {
    return this.#backend.isCurrent;
  }

  folderOf(name: string): Folder {
    return folderOf(this.#backend, name);
  }

  #getNewest(name: string, options?: LookOptions): Entry | "missing" | "unknown" {
    const valid = this.#getValid(name);
    if (valid !== undefined) return valid;
    const record = lookHere(this, name, options);
    if (record === "missing") this.#entries.delete(name);
    return typeof record === "string" ? record : this.#entryOf(name, record);
  }

  /** An entry that is certainly the newest file. */
  #getValid(name: string): Entry | undefined {
    const { filesVersion } = this.#backend;
    const entry = filesVersion === undefined ? undefined : this.#entries.get(name);
    if (entry?.version === undefined) return undefined;
    if (entry.version !== filesVersion) {
      if (this.#backend.hasChanged(name, entry.version)) return undefined;
      entry.version = filesVersion;
    }
    return entry;
  }

  #entryOf(name: string, record: FileRecord): Entry {
    const known = this.#entries.get(name);
    const version = this.#backend.filesVersion;
    if (known?.record.stamp === record.stamp) {
      known.version = version;
      return known;
    }
    const bytes = record.size > inlineBytesMax ? undefined : this.#readSmall(record);
    const stored = this.#represent(record, bytes);
    const entry = { record, stored, version, ...(bytes === undefined ? {} : { bytes }) };
    const isLost = bytes === undefined && record.size <= inlineBytesMax;
    if (!isLost && (known !== undefined || this.#isAskedAgain(name))) {
      this.#entries.set(name, entry, name.length + (bytes?.length ?? 0));
    }
    return entry;
  }

  #represent(record: ClientFile, start: Uint8Array | undefined): Representation {
    // A hash in the name of a guest's file says nothing about its content.
    const cacheControl = this.#cacheControlOf(isFromGuest(record) ? "" : record.name);
    return representStored(record, { start, cacheControl });
  }

  #isAskedAgain(name: string): boolean {
    if (this.#askedOnce.delete(name)) return true;
    if (this.#askedOnce.size >= namesMax) this.#askedOnce.clear();
    this.#askedOnce.add(name);
    return false;
  }

  #readSmall({ sha256 }: ClientFile): Uint8Array | undefined {
    const reader = this.#backend.openBody(sha256);
    try {
      return reader?.bytes;
    } finally {
      reader?.close();
    }
  }

  /** Inspects the first bytes of a large file. */
  async #inspect(entry: Entry): Promise<void> {
    let body: BodyReader | undefined;
    try {
      body = this.#backend.openBody(entry.record.sha256);
      const start = body && await readStart(body);
      entry.stored = this.#represent(entry.record, start);
      entry.isInspected = true;
    } catch (error) {
      // The damage is found again when the body is read to be sent.
      if (error instanceof BodyDamagedError) return;
      delete entry.inspection;
      throw error;
    } finally {
      body?.close();
    }
  }

  async #ask(
    ask: Extract<FileRequest, { type: "GET" }>,
    options?: NameOptions,
  ): Promise<FoundFile> {
    const found = await askRing(this.#backend, ask, options);
    if (found.outcome === "missing") return "missing";
    if (found.outcome === "unknown") return { status: found.status, detail: found.error };
    const { record, body: reader } = found;
    const stored = this.#represent(record, reader?.bytes);
    return { record, stored, ...(reader && { reader }) };
  }
}

/** A body that is on its way to clients. */
interface Loan {
  readonly size: number;
  /** How many clients receive it. */
  clients: number;
  /** Absent while the body is being read. */
  bytes?: Uint8Array | undefined;
}

/**
 * Keeps bodies that are too large for {@linkcode FileCache}. Reading a body and checking its hash takes several times
 * as long as sending it.
 *
 * A body stays in memory until the client has received it. `lentBytesMax` limits this memory, in case slow clients
 * request many files. Above the limit, bodies are read while they are sent.
 */
export class BodyCache {
  readonly #kept = new ByteCache<Uint8Array>(keptBytesMax);
  /** Bodies that are being read: each is read once for all clients. */
  readonly #reading = new Map<string, Promise<Uint8Array | undefined>>();
  /** By hash. */
  readonly #loans = new Map<string, Loan>();
  #lent = 0;

  /** How many bytes are on their way to clients. */
  get lent(): number {
    return this.#lent;
  }

  /**
   * Returns a whole body whose hash was checked. Call {@linkcode giveBack} when it has been sent. Returns `undefined`
   * if the body is too large, if too many bytes are lent, or if `open` does not find it. Returns a promise only if the
   * body has to be read.
   */
  lend(
    { sha256, size }: Pick<ClientFile, "sha256" | "size">,
    open: () => BodyReader | undefined,
  ): Uint8Array | undefined | Promise<Uint8Array | undefined> {
    if (sha256 === undefined || size > keptBodyBytesMax) return undefined;
    let loan = this.#loans.get(sha256);
    if (loan === undefined) {
      if (this.#lent + size > lentBytesMax) return undefined;
      loan = { size, clients: 0 };
      this.#loans.set(sha256, loan);
      this.#lent += size;
    }
    loan.clients++;
    loan.bytes = this.#kept.get(sha256) ?? loan.bytes;
    return loan.bytes ?? this.#readToLend({ sha256, size }, { loan, open });
  }

  /** Ends the loan of a body to one client: it was sent, or will not be sent. */
  giveBack({ sha256 = "" }: Pick<ClientFile, "sha256">): void {
    const loan = this.#loans.get(sha256);
    if (loan === undefined || --loan.clients > 0) return;
    this.#loans.delete(sha256);
    this.#lent -= loan.size;
  }

  async #readToLend(
    { sha256, size }: Pick<FileRecord, "sha256" | "size">,
    { loan, open }: { loan: Loan; open: () => BodyReader | undefined },
  ): Promise<Uint8Array | undefined> {
    let bytes: Uint8Array | undefined;
    try {
      let reading = this.#reading.get(sha256);
      if (reading === undefined) {
        reading = readWhole(size, open).finally(() => this.#reading.delete(sha256));
        this.#reading.set(sha256, reading);
      }
      bytes = await reading;
      loan.bytes = bytes;
      if (bytes !== undefined) this.#kept.set(sha256, bytes, bytes.length);
    } finally {
      if (bytes === undefined) this.giveBack({ sha256 });
    }
    return bytes;
  }
}

/** Reads a body; `undefined` if it is missing or damaged. */
export async function readWhole(
  size: number,
  open: () => BodyReader | undefined,
): Promise<Uint8Array | undefined> {
  const reader = open();
  if (reader === undefined) return undefined;
  try {
    let bytes: Uint8Array | undefined;
    let filled = 0;
    // Reads to the end, even if the first chunk has all bytes: the reader may cache the body only when it reaches the
    // end.
    for await (const chunk of reader.chunks()) {
      if (chunk.length === size) bytes = chunk;
      else (bytes ??= new Uint8Array(size)).set(chunk, filled);
      filled += chunk.length;
    }
    return filled === size ? bytes ?? new Uint8Array(0) : undefined;
  } catch (error) {
    if (error instanceof BodyDamagedError) return undefined;
    throw error;
  } finally {
    reader.close();
  }
}

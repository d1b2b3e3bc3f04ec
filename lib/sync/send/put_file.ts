/**
 * Uploads one file with a single PUT. Many small files travel in packs instead (`packs.ts`).
 *
 * Of a large file, only the bytes travel that the server lacks (`lib/protocol/chunks.ts`). If the connection breaks,
 * its upload goes on over a new one, as long as it makes progress.
 */
import { createHash, hash } from "node:crypto";
import { resolve } from "node:path";
import type { PutOptions, RingClient } from "../../client/client.ts";
import type { Remote } from "../../client/remote.ts";
import { NoSpaceError, RingError } from "../../client/ring_error.ts";
import { optional } from "../../protocol/field.ts";
import {
  bytesIn,
  chunkedBytesMin,
  Cutter,
  findCopies,
  gapsOf,
  PatchError,
  patchFrom,
  type ReadRange,
  readRanges,
} from "../../protocol/chunks.ts";
import { quotePath } from "../../protocol/records/name.ts";
import type { ByteRange, Content, Copy, FileAnswer, OfferAnswer, Piece } from "../../protocol/requests.ts";
import { Breaks } from "../breaks.ts";
import type { BucketTags } from "../folder/bucket_tags.ts";
import { BucketHash, hashFile, openFile, type UploadSource } from "../folder/read_file.ts";
import { hostName } from "../host_name.ts";
import { localFailure } from "../local_error.ts";
import { counted, noProgress, type Progress } from "../report.ts";
import type { Staged, Upload } from "./step.ts";

/**
 * The least size of a file that is hashed before its upload, in bytes: the ring may have it from a command that was
 * interrupted.
 */
const keptBytesMin = 1024 * 1024;

/**
 * The least share of a file that a base has to save. Servers get a patched file from each other only when it is
 * complete, and a whole one while it arrives.
 */
const savedShareMin = 0.1;

/** How often a server may refuse a patch: once for its base, and once for the part that it has kept. */
const refusalsMax = 2;

/** A file has changed since its step was planned. */
export class FileChangedError extends Error {
  override readonly name = "FileChangedError";
}

/**
 * Uploads a file; with `stages`, to the staging area. `tags` gets the tag that a bucket gives the file.
 *
 * @throws {FileChangedError} if it does not have the expected content.
 * @throws {LocalError} if it cannot be read.
 * @throws {RingError} if the ring refuses it, or does not answer.
 */
export async function putFile(
  client: RingClient,
  step: Upload,
  options: PutFileOptions,
): Promise<FileAnswer & { readonly size: number }> {
  const { name, path, expected } = step;
  const isUnchanged = () => expected?.isUnchanged() ?? true;
  try {
    using source = step.source ?? await openFile(path);
    if (isUnchanged()) {
      const answer = await putSource(client, { ...step, source }, options);
      if (expected === undefined || answer.sha256 === expected.sha256) {
        options.progress.addFile();
        return { ...answer, size: source.size };
      }
    }
  } catch (cause) {
    if (isUnchanged()) throw localFailure(cause, `read ${quotePath(path)}`);
  }
  throw new FileChangedError(name);
}

/**
 * Looks for a small file in the staging area. {@linkcode putFile} looks only for large ones.
 *
 * @throws {LocalError} if it cannot be read.
 */
export async function findStaged(client: RingClient, step: Upload): Promise<Staged | undefined> {
  const { name, path, expected } = step;
  if (step.size >= keptBytesMin || expected?.isUnchanged() === false) return undefined;
  try {
    using source = await openFile(path);
    const answer = await client.keep(name, expected?.sha256 ?? await hashFile(path));
    return answer && { ...answer, size: source.size, ...optional("modified", source.modified) };
  } catch (cause) {
    throw localFailure(cause, `read ${quotePath(path)}`);
  }
}

export interface PutFileOptions {
  /** Gives the next connection if that of a large file breaks. */
  readonly remote: Remote;
  readonly progress: Progress;
  readonly stages?: boolean;
  /** See `PutOptions.following`. */
  readonly following?: number;
  /** See `PutOptions.spare`. */
  readonly spare?: true;
  readonly tags?: BucketTags | undefined;
}

async function putSource(
  client: RingClient,
  step: Upload & { readonly source: UploadSource },
  { remote, progress, stages = false, following, spare, tags }: PutFileOptions,
): Promise<FileAnswer> {
  const { name, path, expected, mirrored, source: { size, modified, body: bytes, read } } = step;
  let sha256 = expected?.sha256;
  if (stages && size >= keptBytesMin) {
    const answer = await client.keep(name, sha256 ??= await hashFile(path));
    if (answer !== undefined) {
      progress.add(size);
      return { ...answer, ...optional("modified", modified) };
    }
  }
  const put = {
    size,
    ...optional("modified", modified),
    ...(mirrored && { mirrored: true }),
    ...(stages ? { beside: true, ...optional("following", following || undefined), ...optional("spare", spare) } : {
      ...optional("replaces", step.replaces),
      ...optional("readers", step.readers),
      ...optional("source", step.renamedFrom),
      ...optional("before", step.before),
      ...optional("series", mirrored?.series),
      ...(step.isOwnerOnly && { ownerOnly: true }),
    }),
  };
  if (size >= chunkedBytesMin && read !== undefined && tags === undefined) {
    return await putInChunks(client, { name, path, read, sha256, put }, { remote, progress });
  }
  const md5 = tags && new BucketHash(size);
  if (bytes instanceof Uint8Array) md5?.update(bytes);
  const body = bytes instanceof Uint8Array ? bytes : hashed(counted(bytes, progress), md5);
  const answer = await client.put(name, { ...put, body }).catch(async (error) => {
    const mayBeStored = error instanceof NoSpaceError && read !== undefined && tags === undefined;
    const stored = mayBeStored ? await putIfStored(remote, { name, path, read, sha256, put }) : undefined;
    if (stored === undefined) throw error;
    return stored;
  });
  if (bytes instanceof Uint8Array) progress.add(size);
  if (md5 && answer.etag !== undefined) tags.noteTag(md5.digest(), answer.etag);
  return answer;
}

/** Puts a file that had no space, if the server has its content under another name. Hashing first would delay all files. */
async function putIfStored(remote: Remote, file: LargeFile): Promise<FileAnswer | undefined> {
  const [{ name, read, put: { size } }, digest] = [file, createHash("sha256")];
  for await (const chunk of read({ start: 0, end: size })) digest.update(chunk);
  const sha256 = digest.digest("hex");
  // The refusal may have ended the connection.
  return await remote.ask(async (client) => {
    const { base } = await client.offer(name, { length: size, transfer: sha256, sha256 });
    if (base?.sha256 !== sha256) return undefined;
    return await putInChunks(client, { ...file, sha256 }, { remote, progress: noProgress });
  });
}

/** Passes on chunks, and hashes them if a bucket gets them. */
async function* hashed(chunks: AsyncIterable<Uint8Array>, md5: BucketHash | undefined): AsyncGenerator<Uint8Array> {
  for await (const chunk of chunks) {
    md5?.update(chunk);
    yield chunk;
  }
}

/** A large file, and how to put it. */
export interface LargeFile {
  readonly name: string;
  readonly path: string;
  readonly read: ReadRange;
  /** The hash of the content, if it is known. */
  readonly sha256: string | undefined;
  readonly put: Omit<PutOptions, "body">;
}

/**
 * Puts a large file. Begins with `client`, and opens other connections if that one ends.
 *
 * @throws The errors of `RingClient.put`.
 */
async function putInChunks(
  client: RingClient,
  file: LargeFile,
  { remote, progress }: { readonly remote: Remote; readonly progress: Progress },
): Promise<FileAnswer> {
  using breaks = new Breaks(remote, client);
  const upload = new LargeUpload(file, { breaks, progress });
  for (let refusals = 0;;) {
    try {
      return await upload.attempt(breaks.client);
    } catch (error) {
      if (!(error instanceof PatchError)) await breaks.reconnect(error);
      else if (++refusals > refusalsMax) throw new RingError("failed", error.message);
      else {
        upload.dropBase();
        await breaks.startAgain();
      }
    }
  }
}

/** The state of one upload, from one attempt to the next. */
class LargeUpload {
  readonly #file: LargeFile;
  readonly #breaks: Breaks;
  readonly #progress: Progress;
  /** The same for each upload of this file from this machine, until the file changes. */
  readonly #transfer: string;
  #sha256: string | undefined;
  #pieces: Promise<readonly Piece[]> | undefined;
  /** The copies from the last base; `unusable` after the server has refused a patch. */
  #found: { readonly sha256: string; readonly copies: readonly Copy[] } | "unusable" | undefined;
  /** How many bytes the progress shows. */
  #shown = 0;

  constructor(file: LargeFile, { breaks, progress }: { breaks: Breaks; progress: Progress }) {
    this.#file = file;
    this.#breaks = breaks;
    this.#progress = progress;
    this.#sha256 = file.sha256;
    const identity = [hostName(), resolve(file.path), file.put.modified];
    this.#transfer = hash("sha256", JSON.stringify(identity), "hex");
  }

  /** Puts the file over one connection. */
  async attempt(client: RingClient): Promise<FileAnswer> {
    const { name, put, put: { size } } = this.#file;
    const { received, base } = await this.#offer(client);
    this.#breaks.noteReached(received);
    // A PUT without an answer may have been carried out, unless the server still has a part of it.
    if (received === 0 && this.#breaks.last?.kind === "unknown") throw this.#breaks.last;
    const copies = base === undefined ? [] : await this.#findCopies(client, base);
    const patch = patchFrom(received, { size, copies });
    const gaps = gapsOf(patch);
    const isWhole = bytesIn(gaps) === size;
    const usedBase = optional("base", patch.copies.length > 0 ? base : undefined);
    const answer = await client.put(name, {
      ...put,
      transfer: this.#transfer,
      ...(!isWhole && { patch: { ...patch, ...usedBase, sha256: await this.#hash() } }),
      size: bytesIn(gaps),
      body: readRanges(gaps, (range) => this.#readCounted(range)),
    });
    this.#show(size);
    return answer;
  }

  /** Sends the file without a base from now on. */
  dropBase(): void {
    this.#found = "unusable";
    // The file may have changed since it was hashed.
    this.#sha256 = undefined;
  }

  /** Asks what the server has of the file. */
  async #offer(client: RingClient): Promise<OfferAnswer> {
    const offer = { length: this.#file.put.size, transfer: this.#transfer };
    const ask = () => client.offer(this.#file.name, { ...offer, ...optional("sha256", this.#sha256) });
    const answer = await ask();
    // Hashing in advance would delay a new file. So the file is hashed only if it may be a copy.
    if (!answer.hasSameSize) return answer;
    await this.#hash();
    return await ask();
  }

  async #findCopies(client: RingClient, base: Content): Promise<readonly Copy[]> {
    const { size } = this.#file.put;
    if (this.#found === "unusable") return [];
    if (base.sha256 === this.#sha256) return [{ at: 0, from: 0, length: size }];
    if (base.sha256 === this.#found?.sha256) return this.#found.copies;
    const cutting = this.#pieces ??= this.#cut();
    // Both sides cut at the same time. After a failure, the file must not be read twice at once.
    const lists = await Promise.all([cutting, client.pieces(base)]).finally(() => cutting);
    const found = findCopies(...lists);
    const saved = found.reduce((sum, { length }) => sum + length, 0);
    this.#found = { sha256: base.sha256, copies: saved < size * savedShareMin ? [] : found };
    return this.#found.copies;
  }

  async #cut(): Promise<readonly Piece[]> {
    const cutter = new Cutter();
    await this.#readWhole(cutter);
    return cutter.finish();
  }

  async #hash(): Promise<string> {
    return this.#sha256 ?? await this.#readWhole();
  }

  /** Reads the file, and returns its hash. */
  async #readWhole(cutter?: Cutter): Promise<string> {
    const sha256 = createHash("sha256");
    for await (const chunk of this.#file.read({ start: 0, end: this.#file.put.size })) {
      if (this.#sha256 === undefined) sha256.update(chunk);
      cutter?.update(chunk);
    }
    return this.#sha256 ??= sha256.digest("hex");
  }

  async *#readCounted(range: ByteRange): AsyncGenerator<Uint8Array, void, void> {
    let position = range.start;
    for await (const chunk of this.#file.read(range)) {
      yield chunk;
      this.#show(position += chunk.length);
    }
  }

  #show(position: number): void {
    if (position <= this.#shown) return;
    this.#progress.add(position - this.#shown);
    this.#shown = position;
  }
}

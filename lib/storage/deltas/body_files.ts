/**
 * The large bodies of a store: each is a whole file (`lib/storage/bodies/large_bodies.ts`), or a delta.
 *
 * An older version of a large file keeps only the bytes that a newer version, its **base**, lacks. This **delta**
 * is a file in `bodies/differences/`, named by the hash of the body. The base may be a delta, too. Every **chain**
 * of bases ends with a whole body, usually that of the current file. `compaction.ts` decides which bodies are
 * deltas.
 *
 * The database knows nothing of this. After a crash at any moment each body can still be read, because of three rules:
 *
 * 1. A new file of a body is read back, synced and renamed before its old file is removed.
 * 2. A base is not removed while a delta needs it, even if no record refers to it.
 * 3. If a body has both files, the whole one counts, and the delta is removed.
 *
 * A read that fails its check (`lib/storage/bodies/checked_reader.ts`) only makes the body **suspect**: it counts as
 * missing, so that requests go to other servers. A file is removed only by `check`, which has the SHA-256 as its proof.
 */
import { Turns } from "../../runtime/turn.ts";
import { BlockSummer, ChecksumFiles } from "../bodies/block_checksums.ts";
import { isSha256 } from "../body.ts";
import { CheckedReader, isDamaged, type UncheckedBody } from "../bodies/checked_reader.ts";
import { changeMark, ifFound, makeDirectory, namesIn, syncDirectory } from "../system/data_directory.ts";
import type { FileWriter } from "../bodies/file_writer.ts";
import { type CreateOptions, LargeBodies } from "../bodies/large_bodies.ts";
import { BodyDamagedError, type BodyReader, type BodyWriter, randomId } from "../store.ts";
import { readTable } from "./delta_file.ts";
import { chainMax, type Delta, JoinedBody } from "./joined_body.ts";

/** The memory for the chunks of all readers, in bytes. So many slow clients get smaller chunks. */
export const readBytesMax = 32 * 1024 * 1024;

/** The store that the bodies belong to. */
export interface BodyFilesOptions {
  /** The size of a body by its records; `undefined` if no record refers to it. */
  readonly sizeOf?: (sha256: string) => number | undefined;
  /** Called when no delta needs a base any more. */
  readonly onBaseFree?: (sha256: string) => void;
  /** Called when a read finds that a body is damaged, or that the body of a record is missing. */
  readonly onDamage?: (sha256: string) => void;
}

/** The result of reading a whole body. `unknown`: it is missing, or was removed meanwhile. */
type Verdict = "sound" | "damaged" | "unknown";

/** A delta in `bodies/differences/`, unlike a draft. */
interface StoredDelta extends Delta {
  /** How many bytes its file has less than the body. */
  readonly savedBytes: number;
  /** How many versions have the body. The totals of the store count its size once for each. */
  versions: number;
  /** The `changeMark` of its file. */
  mark: number;
}

/** The files under `bodies/` and `checksums/`. */
export class BodyFiles {
  /** How many bytes all versions take less than their sizes. */
  savedBytes = 0;
  /** The sizes of new versions that compaction has not looked at yet, by their hashes. They may become deltas. */
  readonly uncompacted = new Map<string, number>();
  readonly #options: BodyFilesOptions;
  readonly #whole: LargeBodies;
  readonly #checksums: ChecksumFiles;
  readonly #directory: string;
  readonly #folder: string;
  readonly #deltas = new Map<string, StoredDelta>();
  /** The bodies that are deltas from a base, by the hash of that base. */
  readonly #dependents = new Map<string, Set<string>>();
  readonly #suspects = new Set<string>();
  readonly #readers = new Set<BodyReader>();
  /** The bodies that `check` is reading. One leaves the set if it gets another file, which the verdict is not about. */
  readonly #checked = new Set<{ readonly sha256: string }>();
  #isClosed = false;

  /** `directory` is the data directory of the store. */
  constructor(directory: string, options: BodyFilesOptions = {}) {
    this.#options = options;
    this.#directory = `${directory}/bodies`;
    this.#folder = `${this.#directory}/differences`;
    this.#whole = new LargeBodies(this.#directory);
    this.#checksums = new ChecksumFiles(`${directory}/checksums`);
    for (const name of namesIn(this.#folder)) if (isSha256(name)) this.#load(name);
  }

  /** The bodies that are being written. */
  get writers(): ReadonlySet<FileWriter> {
    return this.#whole.writers;
  }

  /** The hashes of the bodies that are deltas. */
  get deltas(): readonly string[] {
    return [...this.#deltas.keys()];
  }

  /** The base of a body; `undefined` if it is whole or missing. */
  baseOf(sha256: string): string | undefined {
    return this.#deltas.get(sha256)?.base;
  }

  /** The deltas that have this body as their base. */
  dependentsOf(sha256: string): readonly string[] {
    return [...this.#dependents.get(sha256) ?? []];
  }

  /** A body, its base, the base of that, and so on. The last one is whole or missing. */
  chainOf(sha256: string): readonly string[] {
    const chain = [sha256];
    for (let base = this.baseOf(sha256); base !== undefined; base = this.baseOf(base)) {
      // Only files that were copied by hand could form a circle.
      if (chain.push(base) > chainMax) break;
    }
    return chain;
  }

  /** Whether a body may get this base: the base can be read, and no chain becomes a circle or too long. */
  mayHaveBase(sha256: string, base: string): boolean {
    const chain = this.chainOf(base);
    let depth = chain.length;
    for (let level = this.dependentsOf(sha256); level.length > 0 && depth <= chainMax; depth++) {
      level = level.flatMap((dependent) => this.dependentsOf(dependent));
    }
    return depth <= chainMax && !chain.includes(sha256) && this.has(base);
  }

  /** How many bytes a version with this body takes less than its size. */
  savedBy(sha256: string): number {
    return this.#deltas.get(sha256)?.savedBytes ?? 0;
  }

  /** Notes how many versions have a body. */
  countVersions(sha256: string, versions: number): void {
    const delta = this.#deltas.get(sha256);
    if (delta === undefined) return;
    this.savedBytes += (versions - delta.versions) * delta.savedBytes;
    delta.versions = versions;
  }

  /** Whether a body can be read, as far as that is known. */
  has(sha256: string): boolean {
    const chain = this.chainOf(sha256);
    return !chain.some((link) => this.#suspects.has(link)) && this.#whole.has(chain.at(-1) ?? "");
  }

  isSuspect(sha256: string): boolean {
    return this.#suspects.has(sha256);
  }

  /** Returns the size of a body in bytes. */
  sizeOf(sha256: string): number | undefined {
    if (this.#suspects.has(sha256)) return undefined;
    const delta = this.#deltas.get(sha256);
    if (delta === undefined) return this.#whole.sizeOf(sha256);
    return this.has(sha256) ? delta.size : undefined;
  }

  /** Opens a body; `undefined` if it is missing or suspect. */
  open(sha256: string): BodyReader | undefined {
    if (!isSha256(sha256)) return undefined;
    const size = this.#options.sizeOf?.(sha256);
    const isSuspect = this.chainOf(sha256).some((link) => this.#suspects.has(link));
    const body = isSuspect ? undefined : this.#openUnchecked(sha256);
    const onDamage = () => {
      this.#suspects.add(sha256);
      this.#options.onDamage?.(sha256);
    };
    if (body === undefined) {
      if (size !== undefined) this.#options.onDamage?.(sha256);
      return undefined;
    }
    if (hasSize(body, size)) return this.#read(body, { sha256, usesChecksums: true, onDamage });
    body.close();
    onDamage();
    return undefined;
  }

  /** Starts a whole body. It replaces a delta of the same hash, and a suspect file. */
  create(options: CreateOptions): BodyWriter {
    const onArrival: CreateOptions["onArrival"] = (sha256, summer) => {
      options.onArrival(sha256, summer);
      this.#noteNewFile(sha256);
      this.#removeDelta(sha256);
      this.#checksums.write(sha256, summer);
    };
    return this.#whole.create({ ...options, onArrival });
  }

  /** A free path for the draft of a delta. After a crash, the next start removes it. */
  draftPath(): string {
    makeDirectory(`${this.#directory}/tmp`);
    return `${this.#directory}/tmp/${randomId()}`;
  }

  /** Whether a draft and its base give the body with this hash. */
  async isSoundDraft(sha256: string, draft: Delta): Promise<boolean> {
    const body = this.#join(sha256, draft);
    return await this.#inspect(body, { sha256, usesChecksums: false }) === "sound";
  }

  /** Lets a draft, which was synced and read back, replace the file of a body. */
  keepDraft(sha256: string, draft: Delta): void {
    const path = `${this.#folder}/${sha256}`;
    const { size: fileBytes } = Deno.statSync(draft.path);
    makeDirectory(this.#folder);
    // Opened before the rename, because opening fails if too many files are open.
    using folder = Deno.openSync(this.#folder);
    Deno.renameSync(draft.path, path);
    this.#noteNewFile(sha256);
    const previous = this.#forget(sha256);
    this.#remember(sha256, { ...draft, path, fileBytes });
    folder.syncSync();
    this.#whole.remove(sha256);
    if (previous !== undefined) this.#noteUnused(previous.base);
  }

  /** Removes a body, unless it is a base. Returns whether it has removed a file. */
  remove(sha256: string): boolean {
    if (this.#dependents.has(sha256)) return false;
    this.uncompacted.delete(sha256);
    this.#checksums.remove(sha256);
    return this.#removeFile(sha256);
  }

  /** Removes the bodies that are neither needed nor the base of a needed one. */
  sweep(isNeeded: (sha256: string) => boolean): void {
    const kept = new Set(this.deltas.filter(isNeeded).flatMap((one) => this.chainOf(one)));
    for (const sha256 of this.deltas) {
      if (!kept.has(sha256)) Deno.removeSync(this.#forget(sha256)?.path ?? "");
    }
    for (const sha256 of this.#whole.all()) {
      if (kept.has(sha256) || isNeeded(sha256)) kept.add(sha256);
      else this.#whole.remove(sha256);
    }
    this.#checksums.sweep(kept);
  }

  /** Moves the whole bodies that are not needed to another directory, and returns how many. A base is only copied. */
  moveOut(isNeeded: (sha256: string) => boolean, directory: string): number {
    return this.#whole.moveOut(isNeeded, { directory, stays: (one) => this.#dependents.has(one) });
  }

  /** Whether another program has changed, added or removed a body since the last call. */
  async isTouched(): Promise<boolean> {
    const turns = new Turns();
    let isTouched = await this.#whole.isTouched();
    for (const delta of this.#deltas.values()) {
      const mark = changeMark(delta.path);
      isTouched ||= mark !== delta.mark;
      delta.mark = mark;
      await turns.share();
    }
    return isTouched;
  }

  /**
   * Reads a body as a client would get it. If it is damaged, finds the file in its chain that is the cause, and removes
   * that. Writes the checksums of a body that has none.
   */
  async check(sha256: string): Promise<void> {
    // The checksums are quicker, but may be damaged themselves: they can only prove that the body is sound.
    const isSound = !this.#suspects.has(sha256) &&
      await this.#inspectStored(sha256, { usesChecksums: true }) !== "damaged";
    if (isSound) return;
    // A delta is only to blame if its base is sound.
    for (const link of this.chainOf(sha256).toReversed()) {
      const checked = { sha256: link };
      this.#checked.add(checked);
      try {
        const verdict = await this.#inspectStored(link, { usesChecksums: false });
        if (verdict === "damaged" && this.#checked.has(checked)) this.#removeFile(link);
        if (verdict !== "sound") break;
      } finally {
        this.#checked.delete(checked);
      }
    }
    this.#suspects.delete(sha256);
  }

  /** Closes all readers and writers. Unfinished bodies are lost. */
  close(): void {
    this.#isClosed = true;
    for (const reader of [...this.#readers]) reader.close();
    this.#whole.close();
  }

  async #inspectStored(sha256: string, { usesChecksums }: { usesChecksums: boolean }): Promise<Verdict> {
    const body = this.#isClosed ? undefined : this.#openUnchecked(sha256);
    if (body === undefined) return "unknown";
    if (hasSize(body, this.#options.sizeOf?.(sha256))) {
      return await this.#inspect(body, { sha256, usesChecksums });
    }
    body.close();
    return "damaged";
  }

  /** Reads a body to its end, and closes it. If it has checked the hash, it writes the checksums. */
  async #inspect(
    body: UncheckedBody,
    { sha256, usesChecksums }: { sha256: string; usesChecksums: boolean },
  ): Promise<Verdict> {
    const reader = this.#read(body, { sha256, usesChecksums, onDamage() {} });
    const summer = reader.hasChecksums ? undefined : new BlockSummer();
    try {
      for await (const chunk of reader.chunks(undefined, { isLent: true })) summer?.update(chunk);
    } catch (error) {
      // Closing the store closes the files.
      if (this.#isClosed) return "unknown";
      if (!(error instanceof BodyDamagedError)) throw error;
      return isDamaged(error) ? "damaged" : "unknown";
    } finally {
      reader.close();
    }
    const isStored = this.#deltas.has(sha256) || this.#whole.has(sha256);
    if (summer !== undefined && isStored && !this.#isClosed) this.#checksums.write(sha256, summer);
    return "sound";
  }

  #read(
    body: UncheckedBody,
    { sha256, usesChecksums, onDamage }: { sha256: string; usesChecksums: boolean; onDamage: () => void },
  ): CheckedReader {
    using held = new DisposableStack();
    held.defer(() => body.close());
    const reader: CheckedReader = new CheckedReader(body, {
      sha256,
      checksums: usesChecksums ? this.#checksums.open(sha256) : undefined,
      chunkBytes: () => Math.ceil(readBytesMax / this.#readers.size),
      spareChunks: this.#whole.spareChunks,
      onDamage,
      onClose: () => this.#readers.delete(reader),
    });
    this.#readers.add(reader);
    held.move();
    return reader;
  }

  #openUnchecked(sha256: string): UncheckedBody | undefined {
    const delta = this.#deltas.get(sha256);
    if (delta === undefined) return this.#whole.open(sha256);
    return this.#whole.has(this.chainOf(sha256).at(-1) ?? "") ? this.#join(sha256) : undefined;
  }

  /** Opens a delta: the stored one, or a `draft` that is about to replace it. */
  #join(sha256: string, draft?: Delta): UncheckedBody {
    const deltaOf = (link: string) => (link === sha256 ? draft : undefined) ?? this.#deltas.get(link);
    return new JoinedBody(
      { sha256, size: deltaOf(sha256)?.size ?? 0 },
      { deltaOf, openWhole: (link) => this.#whole.open(link) },
    );
  }

  /** Notes that a body has got a file that was just checked. */
  #noteNewFile(sha256: string): void {
    this.#suspects.delete(sha256);
    for (const checked of this.#checked) {
      if (checked.sha256 === sha256) this.#checked.delete(checked);
    }
  }

  /** Removes the file of a body, even if it is a base. Returns whether there was one. */
  #removeFile(sha256: string): boolean {
    this.#suspects.delete(sha256);
    const wasDelta = this.#removeDelta(sha256);
    return this.#whole.remove(sha256) || wasDelta;
  }

  /** Reads the table of a delta. Removes the file if it is damaged, or the body is also stored whole. */
  #load(sha256: string): void {
    const path = `${this.#folder}/${sha256}`;
    try {
      const { size, base, sha256: own } = readTable(path);
      if (own === sha256 && !this.#whole.has(sha256)) {
        return this.#remember(sha256, { path, size, base, fileBytes: Deno.statSync(path).size });
      }
    } catch (error) {
      if (!(error instanceof BodyDamagedError)) throw error;
    }
    // A process that was killed may have renamed the whole body without a sync.
    ifFound(() => syncDirectory(`${this.#directory}/${sha256.slice(0, 2)}`));
    Deno.removeSync(path);
  }

  #remember(sha256: string, { fileBytes, ...delta }: Delta & { fileBytes: number }): void {
    const { path, size, base } = delta;
    const stored = { ...delta, savedBytes: size - fileBytes, versions: 0 };
    this.#deltas.set(sha256, { ...stored, mark: changeMark(path) });
    this.#dependents.set(base, (this.#dependents.get(base) ?? new Set<string>()).add(sha256));
  }

  #forget(sha256: string): Delta | undefined {
    const delta = this.#deltas.get(sha256);
    if (delta === undefined) return undefined;
    this.countVersions(sha256, 0);
    this.#deltas.delete(sha256);
    const siblings = this.#dependents.get(delta.base);
    siblings?.delete(sha256);
    if (siblings?.size === 0) this.#dependents.delete(delta.base);
    return delta;
  }

  #removeDelta(sha256: string): boolean {
    const delta = this.#forget(sha256);
    if (delta === undefined) return false;
    ifFound(() => Deno.removeSync(delta.path));
    this.#noteUnused(delta.base);
    return true;
  }

  #noteUnused(base: string): void {
    if (!this.#dependents.has(base)) this.#options.onBaseFree?.(base);
  }
}

/** Whether a body has the size that its records state, if there are any. No empty body is stored in a file. */
function hasSize(body: UncheckedBody, size: number | undefined): boolean {
  return body.size > 0 && body.size === (size ?? body.size);
}

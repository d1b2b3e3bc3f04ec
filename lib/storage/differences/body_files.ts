/**
 * The large bodies of a store: each is a whole file (`../large_bodies.ts`), or a difference.
 *
 * An older version of a large file keeps only the bytes that a newer version, its **base**, lacks. This **difference** is a
 * file in `bodies/differences/`, named by the hash of the body. The base may be a difference, too. Every **chain** of bases
 * ends with a whole body, usually that of the current file. `compaction.ts` decides which bodies are differences.
 *
 * The database knows nothing of this. After a crash at any moment each body can still be read, because of three rules:
 *
 * 1. A new file of a body is read back, synced and renamed before its old file is removed.
 * 2. A base is not removed while a difference needs it, even if no record refers to it.
 * 3. If a body has both files, the whole one counts, and the difference is removed.
 */
import { Turns } from "../../turn.ts";
import { isSha256 } from "../body.ts";
import { changeMark, ifFound, makeDirectory, syncDirectory } from "../data_directory.ts";
import { type CreateOptions, LargeBodies } from "../large_bodies.ts";
import { BodyDamagedError, type BodyReader, type BodyWriter, randomId } from "../store.ts";
import { isSound, readTable } from "./difference_file.ts";
import { chainMax, type Difference, JoinedReader } from "./joined_reader.ts";

/** A difference that has its final name. */
interface StoredDifference extends Difference {
  /** How many bytes its file has less than the body. */
  readonly savedBytes: number;
  /** How many versions have the body. The totals of the store count its size once for each. */
  versions: number;
  /** The `changeMark` of its file. */
  mark: number;
}

/** The files under `bodies/`. */
export class BodyFiles {
  /** How many bytes all versions take less than their sizes. */
  savedBytes = 0;
  readonly #whole: LargeBodies;
  readonly #directory: string;
  readonly #folder: string;
  readonly #differences = new Map<string, StoredDifference>();
  /** The bodies that are differences from a base, by the hash of that base. */
  readonly #dependents = new Map<string, Set<string>>();
  readonly #onBaseFree: (sha256: string) => void;
  #isClosed = false;

  /** `onBaseFree` is called when no difference needs a base any more. */
  constructor(directory: string, onBaseFree: (sha256: string) => void = () => {}) {
    this.#whole = new LargeBodies(directory);
    this.#directory = directory;
    this.#folder = `${directory}/differences`;
    this.#onBaseFree = onBaseFree;
    for (const { name } of ifFound(() => [...Deno.readDirSync(this.#folder)]) ?? []) {
      if (isSha256(name)) this.#load(name);
    }
  }

  /** The hashes of the bodies that are differences. */
  get differences(): readonly string[] {
    return [...this.#differences.keys()];
  }

  /** The base of a body; `undefined` if it is whole or missing. */
  baseOf(sha256: string): string | undefined {
    return this.#differences.get(sha256)?.base;
  }

  /** The differences that have this body as their base. */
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
    return this.#differences.get(sha256)?.savedBytes ?? 0;
  }

  /** Notes how many versions have a body. */
  countVersions(sha256: string, versions: number): void {
    const difference = this.#differences.get(sha256);
    if (difference === undefined) return;
    this.savedBytes += (versions - difference.versions) * difference.savedBytes;
    difference.versions = versions;
  }

  has(sha256: string): boolean {
    return this.#whole.has(this.chainOf(sha256).at(-1) ?? "");
  }

  /** Returns the size of a body in bytes. */
  sizeOf(sha256: string): number | undefined {
    const difference = this.#differences.get(sha256);
    if (difference === undefined) return this.#whole.sizeOf(sha256);
    return this.has(sha256) ? difference.size : undefined;
  }

  open(sha256: string): BodyReader | undefined {
    const difference = this.#differences.get(sha256);
    if (difference === undefined) return this.#whole.open(sha256);
    return this.has(sha256) ? this.openJoined({ sha256, size: difference.size }) : undefined;
  }

  /** Opens a difference: the stored one, or a `draft` that is about to replace it. */
  openJoined(body: { sha256: string; size: number }, draft?: Difference): BodyReader {
    return new JoinedReader(body, {
      differenceOf: (sha256) =>
        (sha256 === body.sha256 ? draft : undefined) ?? this.#differences.get(sha256),
      openWhole: (sha256) => this.#isClosed ? undefined : this.#whole.open(sha256),
    });
  }

  /** Starts a whole body. It replaces a difference of the same hash. */
  create(options: CreateOptions): BodyWriter {
    const onArrival = (sha256: string) => {
      options.onArrival(sha256);
      this.#removeDifference(sha256);
    };
    return this.#whole.create({ ...options, onArrival });
  }

  /** A free path for the draft of a difference. After a crash, the next start removes it. */
  draftPath(): string {
    makeDirectory(`${this.#directory}/tmp`);
    return `${this.#directory}/tmp/${randomId()}`;
  }

  /** Lets a draft, which was synced and read back, replace the file of a body. */
  keepDraft(sha256: string, draft: Difference): void {
    const path = `${this.#folder}/${sha256}`;
    const { size: fileBytes } = Deno.statSync(draft.path);
    makeDirectory(this.#folder);
    // Opened before the rename, because opening fails if too many files are open.
    using folder = Deno.openSync(this.#folder);
    Deno.renameSync(draft.path, path);
    const previous = this.#forget(sha256);
    this.#remember(sha256, { ...draft, path, fileBytes });
    folder.syncSync();
    this.#whole.remove(sha256);
    if (previous !== undefined) this.#noteUnused(previous.base);
  }

  /** Removes a body, unless it is a base. Returns whether it has removed a file. */
  remove(sha256: string): boolean {
    if (this.#dependents.has(sha256)) return false;
    const wasDifference = this.#removeDifference(sha256);
    return this.#whole.remove(sha256) || wasDifference;
  }

  /** Removes the bodies that are neither needed nor the base of a needed one. */
  sweep(isNeeded: (sha256: string) => boolean): void {
    const kept = new Set(this.differences.filter(isNeeded).flatMap((one) => this.chainOf(one)));
    for (const sha256 of this.differences) {
      if (!kept.has(sha256)) Deno.removeSync(this.#forget(sha256)?.path ?? "");
    }
    this.#whole.sweep((sha256) => kept.has(sha256) || isNeeded(sha256));
  }

  /** Moves the whole bodies that are not needed to another directory, and returns how many. A base is only copied. */
  moveOut(isNeeded: (sha256: string) => boolean, directory: string): number {
    return this.#whole.moveOut(isNeeded, { directory, stays: (one) => this.#dependents.has(one) });
  }

  /** Whether another program has changed, added or removed a body since the last call. */
  async isTouched(): Promise<boolean> {
    const turns = new Turns();
    let isTouched = await this.#whole.isTouched();
    for (const difference of this.#differences.values()) {
      const mark = changeMark(difference.path);
      isTouched ||= mark !== difference.mark;
      difference.mark = mark;
      await turns.share();
    }
    return isTouched;
  }

  /** Reads the file of a body, and removes it if it is damaged. Damage in a base does not count: it may be repaired. */
  async scrub(sha256: string): Promise<void> {
    const difference = this.#differences.get(sha256);
    if (difference === undefined) return await this.#whole.scrub(sha256);
    if (await isSound(difference.path, sha256) || this.#isClosed) return;
    // The file may have been replaced meanwhile.
    if (this.#differences.get(sha256) === difference) this.#removeDifference(sha256);
  }

  /** Closes all readers and writers. Unfinished bodies are lost. */
  close(): void {
    this.#isClosed = true;
    this.#whole.close();
  }

  /** Reads the table of a difference. Removes the file if it is damaged, or the body is also stored whole. */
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

  #remember(
    sha256: string,
    { fileBytes, ...difference }: Difference & { fileBytes: number },
  ): void {
    const { path, size, base } = difference;
    const stored = { ...difference, savedBytes: size - fileBytes, versions: 0 };
    this.#differences.set(sha256, { ...stored, mark: changeMark(path) });
    this.#dependents.set(base, (this.#dependents.get(base) ?? new Set<string>()).add(sha256));
  }

  #forget(sha256: string): Difference | undefined {
    const difference = this.#differences.get(sha256);
    if (difference === undefined) return undefined;
    this.countVersions(sha256, 0);
    this.#differences.delete(sha256);
    const siblings = this.#dependents.get(difference.base);
    siblings?.delete(sha256);
    if (siblings?.size === 0) this.#dependents.delete(difference.base);
    return difference;
  }

  #removeDifference(sha256: string): boolean {
    const difference = this.#forget(sha256);
    if (difference === undefined) return false;
    ifFound(() => Deno.removeSync(difference.path));
    this.#noteUnused(difference.base);
    return true;
  }

  #noteUnused(base: string): void {
    if (!this.#dependents.has(base)) this.#onBaseFree(base);
  }
}

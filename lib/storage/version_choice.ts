/**
 * Chooses the versions that make room for a write. All stores use it, on a full disk (`room.ts`) and at their limits
 * (`version_trimmer.ts`).
 *
 * The size of a version does not say what it frees: the versions that a renamed folder leaves share their bodies with the
 * files. So a **census** reads all versions, counts each body once, and sorts them into three kinds:
 *
 * - **Deleted files**: the versions of a name that has no file, and those that a deletion has ended. The oldest go first.
 * - **Older versions** of existing files. Files that have many lose theirs first.
 * - **Rows**: tombstones, empty files, and versions whose body a file has. They free next to nothing, and an undo needs
 *   them. So they count for no limit, and go last on a full disk.
 */
import type { FileRecord } from "../ring/file_record.ts";
import type { EndedVersion } from "./store.ts";
import { keptBody } from "./store_rules.ts";
import { bytesOfVersion, excessOf, type StoreRoom } from "./version_rules.ts";

/** How many versions a census reads in one step, which takes some milliseconds. */
const censusStep = 512;

/** A census remembers candidates for so many more bytes than were wanted: some cannot go when their turn comes. */
const spareBytes = 16 * 1024 * 1024;

/**
 * The users of a body.
 *
 * - `file`: a current file has it, so its versions take only their rows.
 * - `upload`: it was staged again after its versions ended, for a change or a preview.
 * - `versions`: it goes with its versions.
 */
export interface BodyUse {
  readonly user: "file" | "upload" | "versions";
  readonly versions: number;
  /** The bytes that it takes: fewer than its size if it is a difference. */
  readonly bytes: number;
}

/** The versions of one store. */
export interface KeptVersions {
  /** At least `limit` versions after a name, if there are so many: by name, and all of each name, the newest first. */
  page(options: { readonly after: string; readonly limit: number }): readonly EndedVersion[];
  has(version: FileRecord): boolean;
  hasFile(name: string): boolean;
  useOf(version: FileRecord): BodyUse;
  /** Whether a body is about to be restored. */
  isHeld(sha256: string): boolean;
  /** The bodies that are differences from this one. */
  dependentsOf(sha256: string): readonly string[];
}

/** Something that a store can drop: a body with all its versions, or one version that takes only its row. */
export interface Droppable {
  /** The version, or one of them. */
  readonly record: FileRecord;
  readonly hasBody: boolean;
  readonly bytes: number;
  readonly isDeleted: boolean;
  /** How many newer versions its file has. */
  readonly depth: number;
  /** In milliseconds since 1970. */
  readonly ended: number;
}

/** The versions of a store at one moment. */
export interface Census {
  readonly older: Ranking;
  readonly deleted: Ranking;
  readonly rows: Ranking;
}

/** Options of {@linkcode takeCensus}. */
export interface CensusOptions {
  /** The most bytes that the caller will drop. */
  readonly wantedBytes: number;
  /** Bodies to leave out, as their final size is not known yet. */
  readonly unsized?: { has(sha256: string): boolean } | undefined;
}

/** Reads all versions. Yields between its steps; the store may change meanwhile. */
export function* takeCensus(kept: KeptVersions, { wantedBytes, unsized }: CensusOptions): Generator<void, Census> {
  const older = new Ranking((a, b) => b.depth - a.depth || a.ended - b.ended, wantedBytes + spareBytes);
  const deleted = new Ranking((a, b) => a.ended - b.ended, wantedBytes + spareBytes);
  const rows = new Ranking((a, b) => a.ended - b.ended, Math.min(wantedBytes, spareBytes) + spareBytes / 16);
  const rank = (one: Droppable) => (one.isDeleted ? deleted : older).add(one);
  /** The bodies of several versions. The version that has the best reason to stay decides. */
  const shared = new Map<string, { readonly use: BodyUse; best?: Droppable }>();
  for (const version of versionsOf(kept)) {
    if (version === undefined) {
      yield;
      continue;
    }
    const { record, record: { sha256 } } = version;
    const body = keptBody(record) === undefined ? undefined : shared.get(sha256) ?? { use: kept.useOf(record) };
    if (body !== undefined && body.use.versions > 1) shared.set(sha256, body);
    if (body === undefined || body.use.user === "file") rows.add(version);
    else if (body.use.user === "versions" && !unsized?.has(sha256)) {
      body.best = merge(version, body.best ?? { ...version, hasBody: true, bytes: body.use.bytes });
      if (body.use.versions <= 1) rank(body.best);
    }
  }
  for (const { best } of shared.values()) if (best !== undefined) rank(best);
  return { older, deleted, rows };
}

/** Takes a census without a pause. */
export function takeCensusNow(kept: KeptVersions, options: CensusOptions): Census {
  const steps = takeCensus(kept, options);
  for (let step = steps.next();; step = steps.next()) if (step.done) return step.value;
}

/** All versions, each with only the bytes of its row. `undefined` marks the end of a step. */
function* versionsOf(kept: KeptVersions): Generator<Droppable | undefined> {
  for (let after = "";; yield undefined) {
    const page = kept.page({ after, limit: censusStep });
    for (const [name, versions] of Map.groupBy(page, ({ record }) => record.name)) {
      const hasFile = kept.hasFile(name);
      for (const [depth, { record, ended }] of versions.entries()) {
        const isDeleted = !hasFile || versions[depth - 1]?.record.deleted === true;
        yield { record, hasBody: false, bytes: bytesOfVersion(record) - record.size, isDeleted, depth, ended };
      }
      after = name;
    }
    if (page.length < censusStep) return;
  }
}

/** Adds a version to the others of its body. */
function merge(version: Droppable, others: Droppable): Droppable {
  return {
    ...others,
    bytes: others.bytes + version.bytes,
    isDeleted: others.isDeleted || version.isDeleted,
    depth: Math.min(others.depth, version.depth),
    ended: Math.max(others.ended, version.ended),
  };
}

/** The versions of one kind. It counts all, and remembers only those that go first. */
export class Ranking {
  bytes = 0;
  count = 0;
  readonly #compare: (a: Droppable, b: Droppable) => number;
  readonly #rememberedBytes: number;
  #first: Droppable[] = [];
  /** How many of `#first` are in order. */
  #sorted = 0;

  constructor(compare: (a: Droppable, b: Droppable) => number, rememberedBytes: number) {
    this.#compare = compare;
    this.#rememberedBytes = rememberedBytes;
  }

  /** The first to go, in their order. */
  get first(): readonly Droppable[] {
    if (this.#sorted < this.#first.length) this.#sort();
    return this.#first;
  }

  add(one: Droppable): void {
    this.bytes += one.bytes;
    this.count++;
    if (this.#first.push(one) > 2 * this.#sorted + censusStep) this.#sort();
  }

  /** Forgets those that were dropped. */
  remove(dropped: ReadonlySet<Droppable>): void {
    const { gone = [], left = [] } = Object.groupBy(this.first, (one) => dropped.has(one) ? "gone" : "left");
    this.bytes -= bytesOf(gone);
    this.count -= gone.length;
    [this.#first, this.#sorted] = [left, left.length];
  }

  #sort(): void {
    let bytes = 0;
    const last = this.#first.sort(this.#compare).findIndex((one) => (bytes += one.bytes) >= this.#rememberedBytes);
    if (last !== -1) this.#first.length = last + 1;
    this.#sorted = this.#first.length;
  }
}

/**
 * Returns the fewest candidates that free `bytes`, in their order; all that can go, if they free less.
 *
 * 1. It takes the first candidates until they free enough.
 * 2. The last one may free more than was missing. So it spares as many of the others as it can, the smallest first.
 */
export function chooseVersions(
  bytes: number,
  { candidates, kept }: { readonly candidates: Iterable<Droppable>; readonly kept: KeptVersions },
): readonly Droppable[] {
  const chosen = new Set<Droppable>();
  const bodies = new Set<string>();
  /** Differences whose bases are chosen. A base stays on the disk as long as one of its differences does. */
  const needed = new Set<string>();
  let surplus = -bytes;
  for (const one of candidates) {
    if (surplus >= 0) break;
    const { record, record: { sha256 }, hasBody } = one;
    if (chosen.has(one) || !kept.has(record) || kept.isHeld(sha256)) continue;
    if (hasBody) {
      const dependents = kept.dependentsOf(sha256);
      if (kept.useOf(record).user !== "versions" || !dependents.every((other) => bodies.has(other))) continue;
      bodies.add(sha256);
      for (const other of dependents) needed.add(other);
    }
    chosen.add(one);
    surplus += one.bytes;
  }
  for (const one of [...chosen].reverse().sort((a, b) => a.bytes - b.bytes)) {
    if (one.bytes > surplus) break;
    if (needed.has(one.record.sha256)) continue;
    chosen.delete(one);
    surplus -= one.bytes;
  }
  return [...chosen];
}

/**
 * Returns the versions that free `bytes` on a full disk; none if all together free less. Older versions beyond their share
 * go first, then deleted files, then the rest, and rows last.
 */
export function chooseForFullDisk(
  bytes: number,
  { census: { older, deleted, rows }, kept, room }: { census: Census; kept: KeptVersions; room: StoreRoom },
): readonly Droppable[] {
  const excess = excessOf({ ...room, freeBytes: 0 }, { olderBytes: older.bytes, deletedBytes: deleted.bytes });
  const beyond = chooseVersions(Math.min(bytes, excess.older), { candidates: older.first, kept });
  const candidates = beyond.concat(deleted.first, older.first, rows.first);
  const chosen = chooseVersions(bytes, { candidates, kept });
  return bytesOf(chosen) >= bytes ? chosen : [];
}

/** The bytes that dropping all versions frees. */
export function bytesIn({ older, deleted, rows }: Census): number {
  return older.bytes + deleted.bytes + rows.bytes;
}

/** The bytes that dropping these frees. */
export function bytesOf(chosen: readonly Droppable[]): number {
  return chosen.reduce((sum, { bytes }) => sum + bytes, 0);
}

/**
 * Chooses the versions that make room for a write. All stores use it, on a full disk (`room.ts`) and at their limits
 * (`version_trimmer.ts`).
 *
 * The size of a version does not say what it frees: the versions that a renamed folder leaves share their bodies with
 * the files. So a **census** reads all versions, counts each body once, and sorts them into three groups. **They go in
 * this order, whatever is short:**
 *
 * 1. **Older versions**, except the newest of each file. Files that have many lose theirs first.
 * 2. **Last copies**, which the undo of a recent mistake needs: deleted files, and the newest version of each file. The
 *    oldest go first. A name has one deleted file, as in the bin: the content that its last deletion has ended. So a
 *    log that is deleted and made again every day has older versions like any file. A move is no deletion.
 * 3. **Rows**: tombstones, empty files, and versions whose body a file has. They free next to nothing, and an undo
 *    needs them. So they count for no limit, and go only on a full disk.
 */
import { movedTo } from "../../protocol/records/move.ts";
import type { FileRecord } from "../../ring/file_record.ts";
import type { EndedVersion, NewBody } from "../store.ts";
import { keptBody } from "../store_rules.ts";
import { bytesOfVersion, versionsMax } from "./version_rules.ts";

/** The groups of versions, in the order in which they go. */
export const groups = ["older", "lastCopies", "rows"] as const;
export type Group = typeof groups[number];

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
  /** The current record of a name. */
  look(name: string): FileRecord | undefined;
  useOf(version: FileRecord): BodyUse;
  /** Whether a body is about to be restored. */
  isHeld(sha256: string): boolean;
  /** The bodies that are differences from this one. */
  dependentsOf(sha256: string): readonly string[];
}

/** Something that a store can drop: a body with all its versions, or one version that takes only its row. */
export interface Droppable {
  /** The version; of several, the one that ended last. */
  readonly record: FileRecord;
  readonly hasBody: boolean;
  readonly bytes: number;
  /** Whether the last deletion of a name has ended any of its versions. */
  readonly isDeleted: boolean;
  /** Whether `record` is such a version, and its name has no file. */
  readonly isDeletedFile: boolean;
  /** How many newer versions its file has. Those with the content of the file do not count. */
  readonly depth: number;
  /** In milliseconds since 1970. */
  readonly ended: number;
}

/** The versions of a store at one moment. */
export type Census = Readonly<Record<Group, Ranking>>;

/** Options of {@linkcode takeCensus}. */
export interface CensusOptions {
  /** The most bytes that the caller will drop. */
  readonly wantedBytes: number;
  /** Bodies to leave out, as their final size is not known yet. */
  readonly unsized?: { has(sha256: string): boolean } | undefined;
}

/** Reads all versions. Yields between its steps; the store may change meanwhile. */
export function* takeCensus(kept: KeptVersions, { wantedBytes, unsized }: CensusOptions): Generator<void, Census> {
  const census: Census = {
    older: new Ranking((a, b) => b.depth - a.depth || a.ended - b.ended, wantedBytes + spareBytes),
    lastCopies: new Ranking((a, b) => a.ended - b.ended, wantedBytes + spareBytes),
    rows: new Ranking((a, b) => a.ended - b.ended, Math.min(wantedBytes, spareBytes) + spareBytes / 16),
  };
  const rank = (one: Droppable) => census[groupOf(one)].add(one);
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
    if (body === undefined || body.use.user === "file") rank(version);
    else if (body.use.user === "versions" && !unsized?.has(sha256)) {
      body.best = merge(version, body.best ?? { ...version, hasBody: true, bytes: body.use.bytes });
      if (body.use.versions <= 1) rank(body.best);
    }
  }
  for (const { best } of shared.values()) if (best !== undefined) rank(best);
  return census;
}

function groupOf({ hasBody, isDeleted, depth }: Droppable): Group {
  if (!hasBody) return "rows";
  return isDeleted || depth === 0 ? "lastCopies" : "older";
}

/** The position of a version's group in the order. */
function turnOf(one: Droppable): number {
  return groups.indexOf(groupOf(one));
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
      const current = kept.look(name);
      const file = current?.deleted ? undefined : current;
      let [newer, content, hasDeleted] = [0, file?.sha256, false];
      for (const [index, { record, ended }] of versions.entries()) {
        const next = versions[index - 1]?.record ?? current;
        const isMoved = movedTo(next) !== undefined;
        // `ring gc` may have dropped the tombstone.
        const isDeleted: boolean = !hasDeleted && !record.deleted && !isMoved && (next === undefined || !!next.deleted);
        hasDeleted ||= isDeleted;
        // The record at the new name has the same body, and decides how long it stays.
        const isLeftBehind = isMoved && file === undefined;
        const depth = isLeftBehind ? versionsMax : newer;
        const [bytes, isDeletedFile] = [bytesOfVersion(record) - record.size, isDeleted && file === undefined];
        yield { record, hasBody: false, bytes, isDeleted, isDeletedFile, depth, ended };
        if (isLeftBehind || isDeletedFile) content = record.sha256;
        if (!record.deleted && record.sha256 !== content) newer++;
      }
      after = name;
    }
    if (page.length < censusStep) return;
  }
}

/** Adds a version to the others of its body. */
function merge(version: Droppable, others: Droppable): Droppable {
  return {
    ...(version.ended > others.ended ? version : others),
    hasBody: true,
    bytes: others.bytes + version.bytes,
    isDeleted: others.isDeleted || version.isDeleted,
    depth: Math.min(others.depth, version.depth),
  };
}

/** The versions of one group. It counts all, and remembers only those that go first. */
class Ranking {
  bytes = 0;
  /** The part of `bytes` that deleted files take. */
  deletedBytes = 0;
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
    if (one.isDeleted) this.deletedBytes += one.bytes;
    this.count++;
    if (this.#first.push(one) > 2 * this.#sorted + censusStep) this.#sort();
  }

  /** Forgets those that were dropped. */
  remove(dropped: ReadonlySet<Droppable>): void {
    const { gone = [], left = [] } = Object.groupBy(this.first, (one) => dropped.has(one) ? "gone" : "left");
    this.bytes -= bytesOf(gone);
    this.deletedBytes -= bytesOf(gone.filter(({ isDeleted }) => isDeleted));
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

/** The versions that {@linkcode chooseVersions} chooses from. */
export interface Choice {
  readonly census: Census;
  readonly kept: KeptVersions;
  /** The last group that may go. */
  readonly upTo: Group;
}

/**
 * The last group that may go for a write on a full disk. An upload of unknown size may still be refused after it has
 * taken versions, so it takes no last copy.
 */
export function lastGroupFor({ size, isInParts }: NewBody): Group {
  return size === undefined || isInParts ? "older" : "rows";
}

/**
 * Returns the fewest versions that free `bytes`, in their order; all that can go, if they free less.
 *
 * 1. It takes the first versions until they free enough.
 * 2. The last one may free more than was missing. So it spares as many of the others as it can: those of the later
 *    group first, and of these the smallest.
 */
export function chooseVersions(bytes: number, { census, kept, upTo }: Choice): readonly Droppable[] {
  const candidates = groupsUpTo(upTo).flatMap((group) => census[group].first);
  const chosen = new Set<Droppable>();
  const bodies = new Set<string>();
  /** Differences whose bases are chosen. A base stays on the disk as long as one of its differences does. */
  const needed = new Set<string>();
  let surplus = -bytes;
  for (const one of candidates) {
    if (surplus >= 0) break;
    const { record, record: { sha256 }, hasBody } = one;
    if (!kept.has(record) || kept.isHeld(sha256)) continue;
    if (hasBody) {
      const dependents = kept.dependentsOf(sha256);
      if (kept.useOf(record).user !== "versions" || !dependents.every((other) => bodies.has(other))) continue;
      bodies.add(sha256);
      for (const other of dependents) needed.add(other);
    }
    chosen.add(one);
    surplus += one.bytes;
  }
  for (const one of [...chosen].reverse().sort((a, b) => turnOf(b) - turnOf(a) || a.bytes - b.bytes)) {
    if (one.bytes > surplus || needed.has(one.record.sha256)) continue;
    chosen.delete(one);
    surplus -= one.bytes;
  }
  return [...chosen];
}

/** Returns the versions that free `bytes` on a full disk; none if all that may go free less. */
export function chooseForFullDisk(bytes: number, choice: Choice): readonly Droppable[] {
  const chosen = chooseVersions(bytes, choice);
  return bytesOf(chosen) >= bytes ? chosen : [];
}

/** The groups that a choice has used up: all that go before the group of its last version. */
export function groupsBefore(chosen: readonly Droppable[]): readonly Group[] {
  const last = chosen.at(-1);
  return last === undefined ? [] : groups.slice(0, turnOf(last));
}

function groupsUpTo(last: Group): readonly Group[] {
  return groups.slice(0, groups.indexOf(last) + 1);
}

/** The bytes that dropping all versions up to a group frees. */
export function bytesIn(census: Census, upTo: Group = "rows"): number {
  return groupsUpTo(upTo).reduce((sum, group) => sum + census[group].bytes, 0);
}

/** The bytes that dropping these frees. */
export function bytesOf(chosen: readonly Droppable[]): number {
  return chosen.reduce((sum, { bytes }) => sum + bytes, 0);
}

/**
 * Chooses the versions that make space for a write. All stores use it, on a full disk (`eviction.ts`) and at their
 * limits (`version_trimmer.ts`).
 *
 * The size of a version does not say what it frees: the versions that a renamed folder leaves share their bodies with
 * the files. So a **census** reads all versions, counts each body once, and sorts them into groups. **They go in this
 * order, whatever is short:**
 *
 * 1. **Older versions**, except the newest of each file. Files that have many lose theirs first.
 * 2. **Originals**: older versions that had stood for a month, and were replaced recently. A program that overwrites a
 *    photo twice leaves one. With `--keep-at-least`, the first content of a file need not have stood for a month.
 * 3. **Last copies**, which the undo of a recent mistake needs: deleted files, and the newest version of each file. The
 *    oldest go first. Only the last deleted file of a name counts (`named_files.ts`). So a log that is deleted and made
 *    again every day has older versions like any file.
 * 4. **Rows**: tombstones, empty files, and versions whose body a file has. They free next to nothing, and an undo
 *    needs them. So they count for no limit, and go only on a full disk.
 *
 * Recent originals and last copies are **protected**, and never go (`last_copies.ts`). With `--keep-at-least`, so are
 * recent rows, and every deleted file is a last copy during that time, also if its name was deleted again.
 */
import { bringsBack } from "../../protocol/records/command_kind.ts";
import { movedTo } from "../../protocol/records/move.ts";
import { originOf } from "../../protocol/records/origin.ts";
import { type FileRecord, purgedFolder } from "../../ring/file_record.ts";
import { stampMillis } from "../../ring/stamp.ts";
import type { EndedVersion, NewBody } from "../store.ts";
import { keptBody } from "../store_rules.ts";
import { hasVisitors } from "../../runtime/turn.ts";
import { type DroppedCopy, folderOf } from "./dropped_files.ts";
import type { ExpiryClock } from "./expiry_clock.ts";
import type { GapEdges } from "./gap_edges.ts";
import { isExempt, type LastCopies, lastCopyMs, originalMsMin, supersededBytes } from "./last_copies.ts";
import { firstContentOf, type NamedFile, type ReadRecords, splitIntoFiles, withCurrent } from "./named_files.ts";
import { bytesOfVersion, type StoreSpace, versionsMax } from "./version_rules.ts";

/** The groups of versions, in the order in which they go. */
export const groups = ["older", "originals", "lastCopies", "rows"] as const;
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
  /** The bytes that it takes: fewer than its size if it is a delta. */
  readonly bytes: number;
}

/** The versions of one store. */
export interface KeptVersions {
  readonly expiry: Pick<ExpiryClock, "dateAgo" | "dateWithAge">;
  /** See `VersionOptions.keepAtLeastMs`. */
  readonly keepAtLeastMs: number;
  /** See `VersionOptions.lastCopies`. */
  readonly lastCopies: LastCopies | undefined;
  readonly edges: Pick<GapEdges, "hasFirstContent">;
  /** The current record of a name and its versions, the newest first. */
  recordsOf(name: string): readonly FileRecord[];
  /** At least `limit` versions after a name, if there are so many: by name, and all of each name, the newest first. */
  page(options: { readonly after: string; readonly limit: number }): readonly EndedVersion[];
  has(version: FileRecord): boolean;
  /** The current record of a name. */
  look(name: string): FileRecord | undefined;
  useOf(version: FileRecord): BodyUse;
  /** Whether a body is about to be restored. */
  isHeld(sha256: string): boolean;
  /** The bodies that are deltas from this one. */
  dependentsOf(sha256: string): readonly string[];
}

/** The versions of a store, and their space. */
export interface MeasuredVersions {
  readonly kept: KeptVersions;
  /** The bytes of all versions, with a shared body once for each. */
  readonly versionBytes: () => number;
  /** Measures the space quickly. */
  readonly measure: () => StoreSpace;
}

/** A body with all its versions, or one version that takes only its row. Times are in milliseconds since 1970. */
interface Counted {
  /** The version; of several, the one that ended last. */
  readonly record: FileRecord;
  /** The record that follows it. */
  readonly next: FileRecord | undefined;
  /** The name by which its owner knows it. */
  readonly name: string;
  readonly hasBody: boolean;
  /** How many versions have the body. */
  readonly versions: number;
  readonly bytes: number;
  /** Whether any of its versions is a deleted file that counts as a last copy. */
  readonly isDeleted: boolean;
  /** Whether any of its versions is the first content of a file, and counts as an original. */
  readonly isFirst: boolean;
  /** How many newer versions its file has. Empty ones, and those with the content of the file, do not count. */
  readonly depth: number;
  readonly began: number;
  readonly ended: number;
  /** The same as `ended`, without moves; 0 if it has had no other end. */
  readonly removedAt: number;
  /** The same, also without restores and undos. */
  readonly harmedAt: number;
}

/** Something that a store can drop. */
export interface Droppable extends Counted {
  readonly group: Group;
  /** Present if dropping it is a problem. */
  readonly loss: DroppedCopy["loss"] | undefined;
}

/** The versions of a store at one moment. */
export interface Census extends Readonly<Record<Group, Ranking>> {
  /** The protected versions, and the earliest of their ends. The bytes are only those of bodies. */
  readonly protected: { count: number; bytes: number; deletedBytes: number; firstEnded: number };
  /** The same by their paths, with the deleted and the overwritten files of a path apart. */
  readonly protectedPaths: Map<string, ProtectedPath>;
}

/** The protected copies in a folder, or those of a file at the top. */
export interface ProtectedPath {
  readonly place: string;
  /** Whether they are deleted files. Otherwise they are older versions. */
  readonly areDeleted: boolean;
  bytes: number;
  /** When the last of them has ended, in milliseconds since 1970. */
  lastEnded: number;
}

/** Options of {@linkcode takeCensus}. */
export interface CensusOptions {
  /** The most bytes that the caller will drop. */
  readonly wantedBytes: number;
  /** Bodies to leave out, as their final size is not known yet. */
  readonly unsized?: { has(sha256: string): boolean } | undefined;
  /** The files that count as if they were replaced once more. */
  readonly replaced?: ReadonlySet<string> | undefined;
}

/** Reads all versions. Yields between its steps; the store may change meanwhile. */
export function* takeCensus(kept: KeptVersions, options: CensusOptions): Generator<void, Census> {
  const { wantedBytes, unsized, replaced } = options;
  const census: Census = {
    older: new Ranking((a, b) => b.depth - a.depth || a.ended - b.ended, wantedBytes + spareBytes),
    originals: new Ranking((a, b) => a.ended - b.ended, wantedBytes + spareBytes),
    lastCopies: new Ranking((a, b) => a.ended - b.ended, wantedBytes + spareBytes),
    rows: new Ranking((a, b) => a.ended - b.ended, Math.min(wantedBytes, spareBytes) + spareBytes / 16),
    protected: { count: 0, bytes: 0, deletedBytes: 0, firstEnded: Infinity },
    protectedPaths: new Map(),
  };
  const recentFrom = kept.expiry.dateAgo(Math.max(lastCopyMs, kept.keepAtLeastMs));
  const times = { kept, recentFrom, protectedFrom: protectedFromIn(kept) };
  const rank = (one: Counted) => addTo(census, one.hasBody ? withMissedWrite(one, kept) : one, times);
  /** The bodies of several versions. The version that has the best reason to stay decides. */
  const shared = new Map<string, { readonly use: BodyUse; best?: Counted }>();
  for (const version of versionsOf(kept, replaced)) {
    if (version === undefined) {
      yield;
      continue;
    }
    const { record, record: { sha256 } } = version;
    const body = keptBody(record) === undefined ? undefined : shared.get(sha256) ?? { use: kept.useOf(record) };
    if (body !== undefined && body.use.versions > 1) shared.set(sha256, body);
    if (body === undefined || body.use.user === "file") rank(version);
    else if (body.use.user === "versions" && !unsized?.has(sha256)) {
      body.best = merge(
        version,
        body.best ?? { ...version, hasBody: true, versions: body.use.versions, bytes: body.use.bytes },
      );
      if (body.use.versions <= 1) rank(body.best);
    }
  }
  let ranked = 0;
  for (const { best } of shared.values()) {
    if (best === undefined) continue;
    rank(best);
    if (++ranked % censusStep === 0) yield;
  }
  return census;
}

/**
 * Counts a moved body as a last copy if its new name never had it. This happens when a full server misses the write that
 * overwrites a file, and then receives the tombstone of the move.
 */
function withMissedWrite(body: Counted, kept: KeptVersions): Counted {
  const { next, ended } = body;
  const to = body.removedAt === 0 ? movedTo(next) : undefined;
  if (next === undefined || to === undefined || kept.look(purgedFolder + to) !== undefined) return body;
  const first = kept.recordsOf(to).findLast(({ stamp, deleted }) => !deleted && stamp >= next.stamp);
  // A later content shows that the arrival was thinned out.
  if (first !== undefined && (first.stamp > next.stamp || first.sha256 === body.record.sha256)) return body;
  return { ...body, depth: 0, removedAt: ended, harmedAt: ended };
}

/** The time after which a copy must have ended to be protected, in milliseconds since 1970. */
function protectedFromIn({ expiry, keepAtLeastMs, lastCopies }: KeptVersions): number {
  if (keepAtLeastMs > 0) return expiry.dateAgo(keepAtLeastMs);
  return lastCopies === undefined ? Infinity : Math.max(expiry.dateAgo(lastCopyMs), lastCopies.keptElsewhereUntil);
}

/** Adds a body or a row to its group. */
function addTo(
  census: Census,
  one: Counted,
  { kept, recentFrom, protectedFrom }: { kept: KeptVersions; recentFrom: number; protectedFrom: number },
): void {
  const { name, next = {}, hasBody, bytes, isDeleted } = one;
  const { keepAtLeastMs } = kept;
  const group = groupOf(one, { isRecent: one.removedAt > recentFrom });
  const isLast = group === "originals" || group === "lastCopies";
  // The owner has rejected what a restore or an undo has replaced.
  const loss = !isLast ? undefined : isDeleted ? "deleted" : one.harmedAt > recentFrom ? "overwritten" : undefined;
  const end = !hasBody ? one.ended : isDeleted && keepAtLeastMs === 0 ? one.removedAt : one.harmedAt;
  const isProtected = end > protectedFrom &&
    (keepAtLeastMs > 0 ? group !== "older" : isLast && !isExempt(name, { next, kept }));
  if (!isProtected) return census[group].add({ ...one, group, loss });
  census.protected.count++;
  census.protected.firstEnded = Math.min(census.protected.firstEnded, end);
  if (!hasBody) return;
  census.protected.bytes += bytes;
  if (isDeleted) census.protected.deletedBytes += bytes;
  const place = folderOf(name) === "/" ? name : folderOf(name);
  const fresh = { place, areDeleted: isDeleted, bytes: 0, lastEnded: 0 };
  const known = census.protectedPaths.getOrInsert(`${isDeleted} ${place}`, fresh);
  known.bytes += bytes;
  known.lastEnded = Math.max(known.lastEnded, end);
}

function groupOf(
  { hasBody, isDeleted, isFirst, depth, began, ended }: Counted,
  { isRecent }: { isRecent: boolean },
): Group {
  if (!hasBody) return "rows";
  if (isDeleted || depth === 0) return "lastCopies";
  return isRecent && (isFirst || ended - began >= originalMsMin) ? "originals" : "older";
}

/** Whether the protection of some version in a census has ended since. */
export function hasProtectionEnded({ firstEnded }: Census["protected"], kept: KeptVersions): boolean {
  return firstEnded < Infinity && firstEnded <= protectedFromIn(kept);
}

/** The position of a version's group in the order. */
function turnOf(one: Droppable): number {
  return groups.indexOf(one.group);
}

/** Takes a census without a pause. */
export function takeCensusNow(kept: KeptVersions, options: CensusOptions): Census {
  const steps = takeCensus(kept, options);
  for (let step = steps.next();; step = steps.next()) if (step.done) return step.value;
}

/** All versions, each with only the bytes of its row. `undefined` marks the end of a step. */
function* versionsOf(kept: KeptVersions, replaced: CensusOptions["replaced"]): Generator<Counted | undefined> {
  const protectedFrom = kept.keepAtLeastMs === 0 ? Infinity : kept.expiry.dateAgo(kept.keepAtLeastMs);
  for (let after = "";; yield undefined) {
    // The first step is always whole, so that a small store has its result at once.
    const limit = after !== "" && hasVisitors() ? Math.ceil(censusStep / 4) : censusStep;
    const page = kept.page({ after, limit });
    // The temporary files of all saves ask for the same document.
    const known = new Map<string, readonly FileRecord[]>();
    const read = (name: string) => known.getOrInsertComputed(name, () => kept.recordsOf(name));
    for (const [name, versions] of Map.groupBy(page, ({ record }) => record.name)) {
      yield* countName(versions, {
        kept,
        current: kept.look(name),
        read,
        protectedFrom,
        isReplaced: replaced?.has(name),
      });
      after = name;
    }
    if (page.length < limit) return;
  }
}

/** The versions of one name. */
function countName(
  versions: readonly EndedVersion[],
  { kept, current, read, protectedFrom, isReplaced }: {
    kept: KeptVersions;
    current: FileRecord | undefined;
    read: ReadRecords;
    protectedFrom: number;
    isReplaced: boolean | undefined;
  },
): readonly Counted[] {
  const files = splitIntoFiles(withCurrent(versions.map(({ record }) => record), current), read);
  const deleted = files.find(({ end }) => end.type === "deleted")?.contents[0];
  const live = current?.deleted ? undefined : current;
  const firsts = kept.keepAtLeastMs === 0 ? [] : files.map((file) => findOverwrittenFirst(file, kept));
  let [newer, content] = [isReplaced && live?.size ? 1 : 0, live?.sha256];
  return versions.map(({ record, ended }, index) => {
    const next = versions[index - 1]?.record ?? current;
    const end = files.find(({ contents }) => contents[0] === record)?.end;
    // A record under another name has the same body, and decides how long it stays.
    const isLeftBehind = end?.type === "saved" || (end?.type === "moved" && live === undefined);
    const depth = isLeftBehind ? versionsMax : newer;
    if (live === undefined && (isLeftBehind || record === deleted)) content = record.sha256;
    // File managers store an empty file before each upload.
    if (!record.deleted && record.size > 0 && record.sha256 !== content) newer++;
    const removedAt = movedTo(next) === undefined && next?.sha256 !== record.sha256 ? ended : 0;
    return {
      record,
      next,
      name: end?.type === "saved" ? end.document : record.name,
      hasBody: false,
      versions: 1,
      bytes: bytesOfVersion(record) - record.size,
      isDeleted: record === deleted || (end?.type === "deleted" && ended > protectedFrom),
      isFirst: firsts.includes(record),
      depth,
      began: stampMillis(record.stamp),
      ended,
      removedAt,
      harmedAt: bringsBack(originOf(next ?? {})) ? 0 : removedAt,
    };
  });
}

/** The first content of a file, unless it is also the last one: a temporary file only passes its content on. */
function findOverwrittenFirst(file: NamedFile, kept: KeptVersions): FileRecord | undefined {
  const first = firstContentOf(file);
  return first?.sha256 !== file.contents[0].sha256 && kept.edges.hasFirstContent(file) ? first : undefined;
}

/** Adds a version to the others of its body. */
function merge(version: Counted, others: Counted): Counted {
  return {
    ...(version.ended > others.ended ? version : others),
    hasBody: true,
    versions: others.versions,
    bytes: others.bytes + version.bytes,
    isDeleted: others.isDeleted || version.isDeleted,
    isFirst: others.isFirst || version.isFirst,
    depth: Math.min(others.depth, version.depth),
    began: Math.min(others.began, version.began),
    removedAt: Math.max(others.removedAt, version.removedAt),
    harmedAt: Math.max(others.harmedAt, version.harmedAt),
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
  return size === undefined || isInParts ? "originals" : "rows";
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
  /** Deltas whose bases are chosen. A base stays on the disk as long as one of its deltas does. */
  const needed = new Set<string>();
  let surplus = -bytes;
  for (const one of candidates) {
    if (surplus >= 0) break;
    const { record, record: { sha256 }, hasBody } = one;
    if (!kept.has(record) || kept.isHeld(sha256)) continue;
    if (hasBody) {
      const dependents = kept.dependentsOf(sha256);
      if (!isAsCounted(one, kept) || !dependents.every((other) => bodies.has(other))) continue;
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

/** Whether only the counted versions have a body. It may have been restored since, and deleted again. */
export function isAsCounted({ record, versions }: Droppable, kept: KeptVersions): boolean {
  const use = kept.useOf(record);
  return use.user === "versions" && use.versions <= versions;
}

/** Returns the versions that free `bytes` on a full disk; none if all that may go free less. */
export function chooseForFullDisk(bytes: number, choice: Choice): readonly Droppable[] {
  const chosen = chooseVersions(bytes, choice);
  return bytesOf(chosen) >= bytes ? chosen : [];
}

/**
 * Returns the versions that free `bytes` for a write of the files `replaces`, if their older versions may go, too; none
 * if all together free less than `wantedBytes`. `census` is one without these versions, and has found too few.
 */
export function chooseForReplacing(
  bytes: number,
  { census, kept, upTo, wantedBytes, replaces = [] }: Choice & Pick<NewBody, "replaces"> & { wantedBytes: number },
): readonly Droppable[] {
  if (upTo !== "rows" || kept.keepAtLeastMs > 0 || census.protected.count === 0) return [];
  // Most refusals need no further census.
  const moreBytes = replaces.reduce((sum, name) => sum + supersededBytes(kept, name), 0);
  if (moreBytes === 0 || bytesIn(census) + moreBytes < wantedBytes) return [];
  const after = takeCensusNow(kept, { wantedBytes, replaced: new Set(replaces) });
  return bytesIn(after) < wantedBytes ? [] : chooseForFullDisk(bytes, { census: after, kept, upTo });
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

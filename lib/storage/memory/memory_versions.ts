/** The versions of a store in memory (`version_rules.ts`). */
import { factOf } from "../../protocol/records/facts.ts";
import { type FileRecord, stagingFolder } from "../../ring/file_record.ts";
import { BodyReferences } from "../body.ts";
import { findHalfSave, GapEdges } from "../versions/gap_edges.ts";
import { type RemovalReason, Removals } from "../versions/removals.ts";
import { Retention } from "../versions/retention.ts";
import type { MemoryRecords } from "./memory_records.ts";
import { StagedBytes } from "../space/staged_bytes.ts";
import { SortedList, SortedNames } from "../sorted_list.ts";
import { type StagedPage, type StagingArea, StagingNeeds, withCommandOf } from "../space/staging_needs.ts";
import type { EndedVersion, VersionsOptions } from "../store.ts";
import { compareName, keptBody } from "../store_rules.ts";
import { surplusOf } from "../versions/thinning.ts";
import type { BodyUse, Droppable, KeptVersions } from "../versions/version_choice.ts";
import { Gaps } from "../versions/version_gaps.ts";
import {
  bytesOfVersion,
  type EndCursor,
  formatEndCursor,
  formatLogCursor,
  hasVersions,
  isLogged,
  isStaged,
  purgedBefore,
  readEndCursor,
  stagedMs,
  type VersionOptions,
  versionsMax,
} from "../versions/version_rules.ts";

/** A version, and its number among all that this store has kept. */
interface NumberedVersion extends EndedVersion {
  readonly id: number;
}

/** All versions and staged files of a store. */
export class MemoryVersions extends Retention implements KeptVersions, StagingArea {
  readonly removals: Removals = new Removals(() => this.date);
  readonly edges: GapEdges = new GapEdges(this, { notes: new Map(), missing: this.missing });
  readonly needs: StagingNeeds;
  readonly bytes: StagedBytes = new StagedBytes(this);
  /** The space that all versions take ({@linkcode bytesOfVersion}). */
  versionBytes = 0;
  readonly #files: MemoryRecords;
  /** In the order of their ends. */
  readonly #versions = new SortedList<EndCursor, NumberedVersion>(compareEnds);
  /** The versions of each name, the newest first. */
  readonly #byName = new Map<string, NumberedVersion[]>();
  readonly #names = new SortedNames();
  /** The cursors of all versions in the log of the store (`formatLogCursor`). */
  readonly log = new SortedNames();
  /**
   * The staged files ({@linkcode stagingFolder}), and until when each is kept. The one that expires first is at the
   * beginning.
   */
  readonly #staged = new Map<string, { readonly record: FileRecord; readonly until: number }>();
  /** The versions that have each body. */
  readonly #byBody = new Map<string, Set<NumberedVersion>>();
  readonly #stagedBodies = new BodyReferences();
  readonly #dropped = new Set<string>();
  #count = 0;

  constructor(files: MemoryRecords, options: VersionOptions) {
    super(options, new Gaps({ until: (options.date ?? Date.now)() }));
    this.#files = files;
    this.needs = new StagingNeeds(options.now);
  }

  /** See {@linkcode Store.versionsFrom}. */
  get from(): number {
    return Math.max(this.missing.completeFrom, this.unknownUntil);
  }

  /** Sets the gaps that are left after a fetch from other servers. */
  setUnreceived(gaps: Gaps): void {
    this.missing.unreceived = gaps;
  }

  /** Whether a version or a staged file refers to a body. */
  needsBody(sha256: string): boolean {
    return this.#byBody.has(sha256) || this.#stagedBodies.has(sha256);
  }

  /** The versions of a name, the newest first. */
  of(name: string): readonly NumberedVersion[] {
    return this.#byName.get(name) ?? [];
  }

  look(name: string): FileRecord | undefined {
    return this.#files.get(name);
  }

  has({ name, stamp }: FileRecord): boolean {
    return this.of(name).some(({ record }) => record.stamp === stamp);
  }

  /** No version is held: memory has no other users that could fill it. */
  isHeld(): boolean {
    return false;
  }

  dependentsOf(): readonly string[] {
    return [];
  }

  recordsOf(name: string): readonly FileRecord[] {
    return [this.look(name) ?? [], this.of(name).map(({ record }) => record)].flat();
  }

  versionBefore({ name, stamp }: FileRecord): NumberedVersion | undefined {
    return this.of(name).find(({ record }) => record.stamp < stamp);
  }

  /** Keeps a version, unless it is too old or here already, and up to `max` of its name. */
  add({ record, ended }: EndedVersion, max = versionsMax): void {
    const { name, stamp } = record;
    const others = this.#byName.get(name) ?? [];
    if (this.keepMs === 0 || !hasVersions(name) || ended <= this.oldest) return;
    const older = others.findIndex((other) => other.record.stamp <= stamp);
    if (others[older]?.record.stamp === stamp) return;
    const version = { record, ended, id: ++this.#count };
    this.#versions.add(version);
    if (isLogged(record)) this.log.add(formatLogCursor(record));
    if (others.length === 0) {
      this.#byName.set(name, others);
      this.#names.add(name);
    }
    others.splice(older === -1 ? others.length : older, 0, version);
    this.#refer(version, +1);
    this.edges.noteAdded(record);
    if (others.length <= max) return;
    const options = { keepsFirst: this.keepAtLeastMs > 0, moments: this.needs.users?.previews.moments };
    for (const one of surplusOf(others, this.look(name), options)) this.#drop(one, "number");
  }

  /** Keeps a staged file for `stagedMs` from now on. */
  putStaged(write: FileRecord): void {
    const known = this.#staged.get(write.name)?.record;
    const record = known === undefined ? write : withCommandOf(write, known);
    this.#staged.delete(record.name);
    this.#staged.set(record.name, { record, until: this.expiry.begin() + stagedMs });
    this.#stagedBodies.add(record);
  }

  /** Returns all staged files as one page. */
  pages(): readonly StagedPage[] {
    const files = [...this.#staged.values()].map(({ record }) => ({
      ...record,
      isShared: this.isShared(record.sha256),
    }));
    return [{ files, from: [], isLast: true }];
  }

  findUnshared(sha256: string): FileRecord | undefined {
    return this.isShared(sha256) ? undefined : this.#staged.get(stagingFolder + sha256)?.record;
  }

  /** Updates the running total of the staged files after a record was written, or refused. */
  noteWritten({ name, sha256 }: FileRecord): void {
    if (isStaged(name)) this.bytes.noteStaged(sha256);
    else if (this.isShared(sha256)) this.bytes.noteUsed(sha256);
  }

  #dropStaged(name: string): void {
    const record = this.#staged.get(name)?.record;
    const body = keptBody(record);
    this.#stagedBodies.remove(record);
    this.#staged.delete(name);
    if (body !== undefined) this.#dropped.add(body);
  }

  /** Drops the versions and staged files that are too old. */
  expire(): void {
    for (const [name, { record, until }] of this.#staged) {
      if (until - stagedMs > this.expiry.dateAgo(stagedMs)) break;
      if (!this.needs.isDue(record.sha256)) this.#dropStaged(name);
    }
    for (;;) {
      const [version] = this.#versions.from(first);
      if (version === undefined || version.ended > this.oldest) break;
      this.#lose(version, "time");
    }
  }

  useOf({ sha256, size }: FileRecord): BodyUse {
    if (this.#files.hasFileWith(sha256)) return { user: "file", versions: 0, bytes: size };
    const versions = this.withBody(sha256);
    const stagedAt = (this.#staged.get(stagingFolder + sha256)?.until ?? -Infinity) - stagedMs;
    const isStagedAgain = versions.every(({ ended }) => ended < stagedAt) ||
      (stagedAt > -Infinity && this.needs.isDue(sha256));
    return { user: isStagedAgain ? "upload" : "versions", versions: versions.length, bytes: size };
  }

  /** Drops versions that `chooseVersions` has chosen. A body leaves the staging area, too. */
  dropChosen(chosen: Droppable): void {
    const { record, hasBody } = chosen;
    const isChosen = (version: EndedVersion) => version.record.stamp === record.stamp;
    for (const version of hasBody ? this.withBody(record.sha256) : this.of(record.name).filter(isChosen)) {
      this.#lose(version, "room");
    }
    if (hasBody) this.dropContent(record);
    this.removals.noteDropped(chosen);
  }

  /** Drops a version, and notes that it is missing. */
  #lose(version: NumberedVersion, reason: RemovalReason): void {
    this.missing.noteDropped(version.ended, reason === "time" ? undefined : version.record.name);
    this.#drop(version, reason);
    const half = reason === "time" ? undefined : findHalfSave(version.record, this);
    if (half !== undefined) this.#drop(half, reason);
  }

  /** Whether a file or a version has a body. A staged file does not count. */
  isShared(sha256: string): boolean {
    return this.#files.hasFileWith(sha256) || this.#byBody.has(sha256);
  }

  /** The versions that have a body. */
  withBody(sha256: string): readonly NumberedVersion[] {
    return [...this.#byBody.get(sha256) ?? []];
  }

  /** See {@linkcode Store.dropLost}. */
  dropLost(sha256: string): readonly EndedVersion[] {
    const lost = this.withBody(sha256);
    for (const version of lost) this.#lose(version, "lost");
    return lost;
  }

  /** Drops the versions of a name that are older than `before`. */
  purge(name: string, mark: FileRecord): void {
    for (const version of [...this.of(name)]) {
      if (version.record.stamp >= purgedBefore(mark)) continue;
      if (factOf(mark, "keepsContent")) this.missing.noteDropped(version.ended, name);
      this.#drop(version, "purge");
      this.dropContent(version.record);
    }
  }

  /** Drops the content of a file from the staging area. */
  dropContent({ sha256 }: Pick<FileRecord, "sha256">): void {
    this.#dropStaged(stagingFolder + sha256);
  }

  /** Returns the bodies of the versions that were dropped since the last call. */
  takeDropped(): string[] {
    const dropped = [...this.#dropped];
    this.#dropped.clear();
    return dropped;
  }

  /** See {@linkcode Store.versions}. */
  list({ name, prefix = "", after = "", limit }: VersionsOptions): FileRecord[] {
    if (name !== undefined) {
      const staged = this.#staged.get(name);
      return [...this.of(name), ...(staged === undefined ? [] : [staged])].map(({ record }) => record);
    }
    if (isStaged(prefix)) {
      const names = [...this.#staged.keys()].filter((name) => name.startsWith(prefix));
      return names.sort(compareName).filter((name) => compareName(name, after) > 0).slice(0, limit).flatMap((name) =>
        this.#staged.get(name)?.record ?? []
      );
    }
    return this.page({ prefix, after, limit }).map(({ record }) => record);
  }

  /** See `KeptVersions.page`. */
  page({ limit, ...range }: Omit<VersionsOptions, "name">): readonly EndedVersion[] {
    const found: EndedVersion[] = [];
    for (const name of this.#names.within(range)) if (found.push(...this.of(name)) >= limit) break;
    return found;
  }

  /** See {@linkcode Store.endedAfter}. */
  endedAfter({ after, limit }: { after: string; limit: number }) {
    const { ended, id } = readEndCursor(after);
    const found = [...this.#versions.from({ ended, id: id + 1 }).take(limit + 1)];
    const versions = found.slice(0, limit);
    const last = found.length > limit ? versions.at(-1) : undefined;
    return {
      versions: versions.map(({ record, ended }) => ({ record, ended })),
      ...(last === undefined ? {} : { next: formatEndCursor(last) }),
    };
  }

  #drop(version: NumberedVersion, reason: RemovalReason): void {
    const { record } = version;
    this.edges.noteDropping(record, reason);
    this.removals.note({ record, reason });
    const others = this.#byName.get(record.name) ?? [];
    this.#versions.remove(version);
    this.log.remove(formatLogCursor(record));
    others.splice(others.indexOf(version), 1);
    if (others.length === 0) {
      this.#byName.delete(record.name);
      this.#names.remove(record.name);
    }
    this.#refer(version, -1);
  }

  /** Counts a version that is kept or dropped. */
  #refer(version: NumberedVersion, change: 1 | -1): void {
    this.versionBytes += change * bytesOfVersion(version.record);
    const sha256 = keptBody(version.record);
    if (sha256 === undefined) return;
    const users = this.#byBody.get(sha256) ?? new Set();
    if (change > 0) return void this.#byBody.set(sha256, users.add(version));
    users.delete(version);
    if (users.size === 0) this.#byBody.delete(sha256);
    this.#dropped.add(sha256);
  }
}

/** Before all versions. */
const first: EndCursor = { ended: 0, id: 0 };

function compareEnds(a: EndCursor, b: EndCursor): number {
  return a.ended - b.ended || a.id - b.id;
}

/** A {@linkcode Store} in memory, for tests and for `ring server --memory`. */
import { createHash } from "node:crypto";
import type { ListedGaps } from "../../protocol/requests.ts";
import { nextTurn } from "../../runtime/turn.ts";
import { emptySha256, type FileRecord, inlineBytesMax } from "../../ring/file_record.ts";
import type { MemberId } from "../../ring/membership/member.ts";
import { type Stamp, stampZero } from "../../ring/stamp.ts";
import type { RecordWrite, SavedRing, StoredRing, WriteOutcome } from "../../ring/step.ts";
import { BodyCleaner, BytesReader, chunkBytesMax, sha256Of } from "../body.ts";
import { MemoryRecords } from "./memory_records.ts";
import type { MemoryVersions } from "./memory_versions.ts";
import { AbandonedFiles } from "../space/abandoned_files.ts";
import { SharedQuota } from "../space/shared_quota.ts";
import { HeldBodies } from "../versions/held_bodies.ts";
import { Protection } from "../versions/protection.ts";
import type { Removals } from "../versions/removals.ts";
import {
  type BodyQuery,
  type BodyReader,
  type BodyWriter,
  type CompareOptions,
  type EndedVersion,
  type HistoryOptions,
  type Lack,
  type LackOptions,
  type LogPage,
  type LostBody,
  type LostPage,
  type NewBody,
  randomId,
  type ScanOptions,
  type ScrubResult,
  type SkippedVersion,
  type Store,
  StoreFullError,
  type StoreSummary,
  type VersionsOptions,
  type WrittenBody,
} from "../store.ts";
import {
  type Amount,
  higherStamp,
  isContent,
  isOutsideQuota,
  isPart,
  keptBody,
  Quota,
  type QuotaOptions,
} from "../store_rules.ts";
import {
  bytesOf,
  chooseForFullDisk,
  chooseForReplacing,
  type Droppable,
  lastGroupFor,
  takeCensusNow,
} from "../versions/version_choice.ts";
import { Gaps } from "../versions/version_gaps.ts";
import { VersionGauge } from "../versions/version_gauge.ts";
import {
  bytesOfVersion,
  isStaged,
  type StoreSpace,
  type VersionOptions,
  versionSpace,
} from "../versions/version_rules.ts";
import { VersionTrimmer } from "../versions/version_trimmer.ts";

/** Without any limit, versions have the space that a quota of so many bytes more than the files would give them. */
const versionBytesDefault = 64 * 1024 * 1024;

/** Settings of a {@linkcode MemoryStore}. */
export interface MemoryStoreOptions {
  /** The most bytes of memory for all bodies; unlimited by default. */
  readonly bytesMax?: number;
  /** How many files the store may hold, and how many bytes. */
  readonly quota?: QuotaOptions;
  readonly versions?: VersionOptions;
  /** A monotonic clock, in milliseconds. */
  readonly now?: () => number;
  /** An empty map, in which the store keeps the bodies by their SHA-256. Tests use it to damage bodies. */
  readonly bodies?: Map<string, Uint8Array>;
}

/** Keeps everything in memory. `close` does nothing. */
export class MemoryStore implements Store {
  readonly failed = new Promise<never>(() => {});
  onDamage: Store["onDamage"] = () => {};
  readonly protection: Protection;
  readonly abandoned: AbandonedFiles;
  readonly quota: SharedQuota;
  readonly removals: Removals;
  readonly retention: Store["retention"];
  readonly keepsAllReplaced: boolean = true;
  readonly unfinishedChange = undefined;
  readonly logBytes = 0;
  readonly #held = new HeldBodies();
  /** Counts the writes, and the drops of versions and staged files. */
  #commits = 0;
  readonly #versions: MemoryVersions;
  readonly #records: MemoryRecords;
  readonly #bodies: Map<string, Uint8Array>;
  readonly #cleaner: BodyCleaner;
  readonly #bytesMax: number;
  readonly #quota: Quota;
  readonly #trimmer: VersionTrimmer;
  readonly #gauge: VersionGauge;
  readonly #closed = new AbortController();
  /** Whether the memory for bodies was used up when this was checked last. */
  #isFull = false;
  #saved: SavedRing = { incarnation: 0, members: [], stampCeiling: stampZero };

  constructor(readonly id: MemberId = randomId(), options: MemoryStoreOptions = {}) {
    const now = options.now ?? (() => performance.now());
    this.#records = new MemoryRecords({ now, ...options.versions });
    const versions = this.retention = this.#versions = this.#records.versions;
    this.removals = versions.removals;
    this.#bytesMax = options.bytesMax ?? Infinity;
    this.#quota = new Quota(options.quota);
    this.#bodies = options.bodies ?? new Map();
    this.#cleaner = new BodyCleaner({
      isNeeded: (sha256) => this.#records.needsBody(sha256),
      remove: (sha256) => this.#bodies.delete(sha256),
      now,
    });
    const measured = { kept: versions, versionBytes: () => versions.versionBytes, measure: () => this.#space };
    const { signal } = this.#closed;
    this.#gauge = new VersionGauge({ ...measured, digest: () => this.#records.totals.digest, now, signal });
    this.protection = new Protection({
      ...measured,
      keepMs: versions.keepMs,
      census: () => takeCensusNow(versions, { wantedBytes: 0 }),
      gauge: this.#gauge,
      measure: () => ({ ...this.#space, quota: this.#quota.bytesMax }),
    });
    this.#trimmer = new VersionTrimmer({ ...measured, drop: (chosen) => this.#drop(chosen) });
    const isHeld = (sha256: string) => this.#held.has(sha256);
    this.abandoned = new AbandonedFiles({
      staged: versions,
      isHeld,
      drop: (files) => {
        for (const file of files) versions.dropContent(file);
        this.#releaseDropped();
        return true;
      },
      commits: () => this.#commits,
      now,
    });
    this.quota = new SharedQuota({
      quota: this.#quota,
      abandoned: this.abandoned,
      protection: this.protection,
      gauge: this.#gauge,
      trimFor: (bytes) => {
        this.#trimmer.noteStored(bytes);
        this.#trimVersions();
      },
      totals: () => this.#records.totals,
      versionBytes: () => versions.versionBytes,
      diskBytesLeft: () => this.#memoryLeft() + versions.versionBytes,
      look: (name) => this.look(name),
      scan: (options) => this.scan(options),
      hasRow: (sha256) => this.#records.needsBody(sha256),
      isNew: (record) => this.#records.isNewContent(record),
      isHeld,
    });
  }

  get isFull(): boolean {
    return this.#isMemoryFull() || this.#quota.isReached(this.#records.totals) || this.protection.isFull;
  }

  lacksSpaceFor(name: string, size: number, { isStored, freedBytes = 0 }: LackOptions = {}): Lack | undefined {
    if (isOutsideQuota({ name })) return undefined;
    const isNew = !isStored && isContent({ name });
    if (isNew && this.#isMemoryFull()) return "disk";
    if (isPart({ name }) && !this.canHold({ size, isInParts: true })) return "disk";
    if (!this.quota.acceptsFile(name, { size, freedBytes })) return "quota";
    return isNew && !this.protection.admitsFile(name, { size, freedBytes, onDisk: size }) ? "protection" : undefined;
  }

  hasSpaceFor(growth: Amount): boolean {
    return this.#quota.accepts(this.#records.totals, growth);
  }

  get bytesInAll(): number {
    return Math.min(this.#bytesMax, this.#quota.bytesMax);
  }

  get bytesLeft(): number | undefined {
    const left = this.#memoryLeft() + this.#versions.versionBytes;
    const bytes = Math.min(left, this.protection.bytesLeft, this.quota.bytesLeft);
    return bytes === Infinity ? undefined : Math.max(0, bytes);
  }

  load(): StoredRing {
    const { incarnation, members, stampCeiling, completeness } = this.#saved;
    const highestStamp = higherStamp(this.#records.totals.highestStamp, stampCeiling);
    return { incarnation, members, highestStamp, ...(completeness && { completeness }) };
  }

  save(ring: SavedRing): void {
    this.#saved = { ...ring, members: [...ring.members] };
  }

  look(name: string): FileRecord | undefined {
    return this.#records.get(name);
  }

  scan(options: ScanOptions): FileRecord[] {
    return this.#records.scan(options);
  }

  search(): undefined {
    return undefined;
  }

  filesWithBody({ sha256, prefix, limit }: BodyQuery): readonly FileRecord[] {
    const names = this.#records.namesWith(sha256).filter((name) => name.startsWith(prefix)).take(limit);
    return names.toArray().flatMap((name) => this.#records.get(name) ?? []);
  }

  count(): undefined {
    return undefined;
  }

  digests(): string {
    return this.#records.totals.bucketDigests;
  }

  compare(options: CompareOptions): FileRecord[] {
    return this.#records.compare(options);
  }

  collect(options: { upTo: Stamp; limit: number }): number {
    return this.#records.collect(options).length;
  }

  sync(): Promise<void> {
    return Promise.resolve();
  }

  write(batch: readonly RecordWrite[]): WriteOutcome[] {
    const contents = batch.filter(({ record }) => this.bringsContent(record));
    const bytes = contents.reduce((bytes, { body }) => bytes + (body?.length ?? 0), 0);
    const [isInParts, replaces] = [
      contents.every(({ record }) => isPart(record)),
      contents.map(({ record }) => record.name),
    ];
    if (contents.length > 0) {
      this.#isFull = this.#isMemoryFull() || !this.#makeSpace(bytes, { size: bytes, isInParts, replaces });
    }
    const replaced = new Set<string>();
    const staged = batch.map(({ record }) => record).filter(({ name }) => isStaged(name));
    for (const record of staged) this.abandoned.needs.noteArrival(record);
    const release = this.#held.hold(
      batch.flatMap(({ record, listed = [record] }) => listed.map(({ sha256 }) => sha256)),
    );
    const outcomes = batch.map((write) => this.#writeOne(write, replaced));
    release();
    this.#cleaner.noteWritten(batch, { outcomes, replaced });
    for (const record of staged) this.abandoned.needs.noteWritten(record);
    if (batch.some(({ record, listed }) => listed || (!record.deleted && isContent(record)))) {
      this.quota.evictAbandoned();
    }
    this.#trimVersions();
    return outcomes;
  }

  /** Does nothing: `write` has already stored all records of a change. */
  applyChange(): boolean {
    return false;
  }

  versions(options: VersionsOptions): FileRecord[] {
    return this.#versions.list(options);
  }

  recordsOf(names: readonly string[]): ReadonlyMap<string, readonly FileRecord[]> {
    return new Map(names.map((name) => [name, this.#versions.recordsOf(name)]));
  }

  history({ moreWith = "", ...options }: HistoryOptions): LogPage {
    const { records, ...page } = this.#records.history(options);
    return { records: records.filter(({ more = "" }) => more.includes(moreWith)), ...page };
  }

  endedAfter(options: { after: string; limit: number }) {
    return this.#versions.endedAfter(options);
  }

  /** Holds only staged files: memory has no other users that could fill it. */
  holdVersions(bodies: Iterable<string>): () => void {
    const release = this.#held.hold(bodies);
    return () => {
      release();
      this.quota.evictRefused();
    };
  }

  droppedStamp(name: string): Stamp | undefined {
    return this.#records.droppedStamp(name);
  }

  endOf({ name, stamp }: Pick<FileRecord, "name" | "stamp">): number | undefined {
    return this.#versions.of(name).find(({ record }) => record.stamp === stamp)?.ended;
  }

  replacedAt(record: FileRecord): number | undefined {
    const ended = this.endOf(record);
    return ended && this.#versions.edges.replacedAt({ record, ended });
  }

  noteSkipped(versions: readonly SkippedVersion[]): void {
    for (const version of this.#versions.areKept ? versions : []) this.#versions.edges.noteSkipped(version);
  }

  keepVersions(versions: readonly (EndedVersion & { body?: Uint8Array })[], gaps?: ListedGaps): void {
    for (const { body, ...ended } of versions) {
      const { sha256, size } = ended.record;
      const hasBody = () => body !== undefined || this.#bodies.get(sha256)?.length === size;
      const isNew = this.#records.isNewContent(ended.record);
      this.#records.keep(ended, { hasBody });
      if (body !== undefined) this.#keepBodyOfVersion(sha256, body);
      this.#versions.noteWritten(ended.record);
      if (isNew && this.#versions.isShared(sha256)) this.#trimmer.noteStored(bytesOfVersion(ended.record));
    }
    if (gaps !== undefined) this.#versions.setUnreceived(new Gaps(gaps));
    this.#cleaner.noteVersions(versions.map(({ record }) => record));
    this.#trimVersions();
  }

  get versionsFrom(): number {
    return this.#versions.from;
  }

  hasBody(sha256: string): boolean {
    return sha256 === emptySha256 || this.#bodies.has(sha256);
  }

  openBody(sha256: string): BodyReader | undefined {
    const body = sha256 === emptySha256 ? new Uint8Array(0) : this.#bodies.get(sha256);
    return body === undefined ? undefined : new BytesReader(body);
  }

  checkBody(sha256: string): Promise<readonly LostBody[]> {
    if (this.#checkBody(sha256)) return Promise.resolve([]);
    const names = this.#records.namesWith(sha256).toArray();
    const versions = this.#versions.withBody(sha256);
    return Promise.resolve(names.length + versions.length === 0 ? [] : [{ sha256, names, versions }]);
  }

  /** No body is a delta here. */
  mayRecover(): boolean {
    return false;
  }

  dropLost(sha256: string): readonly EndedVersion[] {
    return this.hasBody(sha256) ? [] : this.#versions.dropLost(sha256);
  }

  keepBody(sha256: string): boolean {
    if (!this.hasBody(sha256)) return false;
    this.#cleaner.noteArrival(sha256);
    return true;
  }

  discardBody(record: FileRecord): void {
    this.#cleaner.noteVersions([record]);
  }

  compact(): Promise<void> {
    return Promise.resolve();
  }

  canHold(body: NewBody): boolean {
    return body.isList === true || this.#chooseFor(body.size ?? 0, body) !== undefined;
  }

  createBody(body: NewBody = {}): BodyWriter {
    this.#cleaner.expire();
    if ((!body.isList && this.#isMemoryFull()) || !this.canHold(body)) throw fullError();
    return new MemoryBodyWriter({
      keep: (sha256, body) => {
        if (sha256 === emptySha256) return;
        this.#bodies.set(sha256, body);
        this.#cleaner.noteArrival(sha256);
      },
      hasSpaceFor: (bytes) => body.isList === true || this.#makeSpace(bytes, body),
    });
  }

  summary(): StoreSummary {
    return this.#records.totals.summary;
  }

  whenWritable(): Promise<void> {
    return Promise.resolve();
  }

  convert(): Promise<void> {
    return Promise.resolve();
  }

  /** Finds nothing: the store is empty at every start. */
  findLost(): LostPage {
    return { bodies: [] };
  }

  async scrub(after: string, limit: number): Promise<ScrubResult> {
    this.#cleaner.expire();
    this.#trimVersions();
    const records = this.scan({ after, limit, tombstones: true });
    const damaged: string[] = [];
    for (const record of records) {
      if (this.#isBodyDamaged(record)) damaged.push(record.name);
      await nextTurn();
    }
    const last = records.length < limit ? undefined : records.at(-1);
    return { damaged, totalsRepaired: false, ...(last === undefined ? {} : { next: last.name }) };
  }

  close(): void {
    this.#closed.abort();
  }

  /** Writes one record. Adds the body of the record that it replaces to `replaced`. */
  #writeOne(write: RecordWrite, replaced: Set<string>, isDecided = false): WriteOutcome {
    const { record, body, listed } = write;
    const isAdmitted = isDecided || (listed ? this.quota.admitsChange(listed) : this.quota.admitsBatch([write]));
    if (listed !== undefined) {
      if (!isAdmitted) return { outcome: "full" };
      for (const record of listed) this.#writeOne({ record }, replaced, true);
      return { outcome: "stored" };
    }
    const isRefused = !isAdmitted || (this.#isFull && this.bringsContent(record));
    const isNew = this.#records.isNewContent(record);
    const outcome = this.#records.write(write, {
      hasBody: ({ sha256, size }) => isDecided || this.#bodies.get(sha256)?.length === size,
      hasSpaceFor: (growth) =>
        isDecided || (!isRefused && this.quota.acceptsRecord(record, { held: this.#records.totals, growth })),
    });
    if (outcome.outcome === "stored") {
      // Stores a copy, because `body` may be a view that keeps the whole receive buffer in memory.
      if (body !== undefined && body.length > 0) this.#bodies.set(record.sha256, body.slice());
      const previous = keptBody(outcome.previous);
      if (previous !== undefined) {
        replaced.add(previous);
        this.#versions.bytes.noteReleased(previous);
      }
    } else if (body !== undefined) this.#keepBodyOfVersion(record.sha256, body);
    this.#commits++;
    this.#versions.noteWritten(record);
    if (isNew && !this.#records.isNewContent(record)) this.#trimmer.noteStored(bytesOfVersion(record));
    return outcome;
  }

  bringsContent(record: FileRecord): boolean {
    const isKnown = record.size === 0 ? this.look(record.name) !== undefined : this.#records.needsBody(record.sha256);
    return !record.deleted && isContent(record) && !isKnown;
  }

  /** Once full, the memory stays full until a small file could fit. */
  #isMemoryFull(): boolean {
    if (this.#isFull) this.#isFull = this.#chooseFor(inlineBytesMax, { size: inlineBytesMax }) === undefined;
    return this.#isFull;
  }

  /** Drops versions until there is memory for `bytes` more bytes of bodies. Returns whether there is enough. */
  #makeSpace(bytes: number, body: NewBody): boolean {
    for (let chosen = this.#chooseFor(bytes, body); chosen !== undefined; chosen = this.#chooseFor(bytes, body)) {
      if (chosen.length === 0) return true;
      this.#trimmer.noteDropped(bytesOf(chosen));
      this.#drop(chosen);
    }
    return false;
  }

  /** The versions that have to go for `bytes` more bytes of bodies; `undefined` if these cannot fit. */
  #chooseFor(bytes: number, body: NewBody): readonly Droppable[] | undefined {
    const missing = bytes - this.#memoryLeft();
    if (missing <= 0) return [];
    const census = takeCensusNow(this.#versions, { wantedBytes: missing });
    const choice = { census, kept: this.#versions, upTo: lastGroupFor(body) };
    const first = chooseForFullDisk(missing, choice);
    const chosen = first.length > 0 ? first : chooseForReplacing(missing, { ...body, ...choice, wantedBytes: missing });
    return chosen.length > 0 ? chosen : undefined;
  }

  get versionBytes(): number {
    return this.#versions.versionBytes;
  }

  get storedVersionBytes(): number {
    return this.#gauge.bytes;
  }

  get deletedBytes(): number {
    return takeCensusNow(this.#versions, { wantedBytes: 0 }).lastCopies.deletedBytes;
  }

  get versionBytesMax(): number {
    return this.#versions.areKept ? versionSpace(this.#space, this.#versions.versionBytes) : 0;
  }

  /** The space for files and versions together. */
  get #space(): StoreSpace {
    const { bytes: fileBytes } = this.#records.totals;
    const isLimited = Math.min(this.#quota.bytesMax, this.#bytesMax) < Infinity;
    const quota = isLimited ? this.#quota.bytesMax : fileBytes + versionBytesDefault;
    return {
      quota,
      diskBytes: this.#bytesMax,
      freeBytes: this.#memoryLeft(),
      fileBytes,
      keptBytes: this.quota.keptBytes,
    };
  }

  /** Drops the versions that are too old, and those for which the last writes have left no space. */
  #trimVersions(): void {
    this.#versions.expire();
    while (this.#trimmer.step());
    this.#releaseDropped();
  }

  #drop(chosen: readonly Droppable[]): void {
    for (const one of chosen) this.#versions.dropChosen(one);
    this.#releaseDropped();
  }

  #releaseDropped(): void {
    const dropped = this.#versions.takeDropped();
    this.#commits++;
    for (const sha256 of dropped) this.#versions.bytes.noteReleased(sha256);
    this.#cleaner.release(dropped);
  }

  /** Stores the body that came with a version, if the version was kept. */
  #keepBodyOfVersion(sha256: string, body: Uint8Array): void {
    if (this.#versions.needsBody(sha256)) this.#bodies.set(sha256, body.slice());
  }

  /** How many more bytes the bodies may take. */
  #memoryLeft(): number {
    if (this.#bytesMax === Infinity) return Infinity;
    return [...this.#bodies.values()].reduce((left, { length }) => left - length, this.#bytesMax);
  }

  /** Checks the body of a record, and removes it if it is damaged. */
  #isBodyDamaged(record: FileRecord): boolean {
    const sha256 = keptBody(record);
    if (sha256 === undefined || this.look(record.name) !== record) return false;
    return !this.#checkBody(sha256);
  }

  /** Returns whether a body is here and sound. Removes a damaged one. */
  #checkBody(sha256: string): boolean {
    const body = this.#bodies.get(sha256);
    if (body !== undefined && sha256Of(body) === sha256) return true;
    this.#bodies.delete(sha256);
    return false;
  }
}

function fullError(): StoreFullError {
  return new StoreFullError("Cannot store a file: the memory for files is full");
}

interface MemoryBodyWriterOptions {
  readonly keep: (sha256: string, body: Uint8Array) => void;
  readonly hasSpaceFor: (bytes: number) => boolean;
}

class MemoryBodyWriter implements BodyWriter {
  isInterrupted = false;
  isClosed = false;
  readonly #options: MemoryBodyWriterOptions;
  readonly #hash = createHash("sha256");
  #chunks: Uint8Array[] = [];
  #size = 0;

  constructor(options: MemoryBodyWriterOptions) {
    this.#options = options;
  }

  write(chunk: Uint8Array): Promise<void> {
    if (!this.#options.hasSpaceFor(this.#size + chunk.length)) return Promise.reject(fullError());
    this.#hash.update(chunk);
    this.#chunks.push(chunk.slice());
    this.#size += chunk.length;
    return Promise.resolve();
  }

  openWritten(): WrittenBody {
    const chunks = this.#chunks;
    return { read: (offset) => Promise.resolve(readFrom(chunks, offset)), close: () => {} };
  }

  commit(): Promise<{ sha256: string; size: number }> {
    this.isClosed = true;
    const body = new Uint8Array(this.#size);
    let offset = 0;
    for (const chunk of this.#chunks) {
      body.set(chunk, offset);
      offset += chunk.length;
    }
    const sha256 = this.#hash.digest("hex");
    this.#options.keep(sha256, body);
    return Promise.resolve({ sha256, size: this.#size });
  }

  abort(): Promise<void> {
    this.isClosed = true;
    this.#chunks = [];
    return Promise.resolve();
  }
}

/** Returns the bytes from `offset` to the end of the chunk that has them, but at most `chunkBytesMax`. */
function readFrom(chunks: readonly Uint8Array[], offset: number): Uint8Array {
  let start = 0;
  for (const chunk of chunks) {
    if (start + chunk.length > offset) {
      return chunk.slice(offset - start, offset - start + chunkBytesMax);
    }
    start += chunk.length;
  }
  return new Uint8Array(0);
}

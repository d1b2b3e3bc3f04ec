/**
 * An open store on disk: its records, versions and small bodies in SQLite, its large bodies in files. Each method
 * of `Store` calls the parts that do its work (`store_parts.ts`).
 *
 * A record is committed only when its body is durable, and a body is removed only when no durable record refers to
 * it. So a crash can only leave bodies without a record. They are removed when the store is opened.
 */
import { optional } from "../../protocol/field.ts";
import type { ListedGaps } from "../../protocol/requests.ts";
import { assert } from "../../ring/assert.ts";
import { emptySha256, type FileRecord, inlineBytesMax } from "../../ring/file_record.ts";
import type { MemberId } from "../../ring/membership/member.ts";
import { type Stamp, stampZero } from "../../ring/stamp.ts";
import type { SavedRing, StoredRing, WriteOutcome } from "../../ring/step.ts";
import { nextTurn } from "../../runtime/turn.ts";
import type { ThumbnailFiles } from "../bodies/thumbnail_files.ts";
import { BytesReader } from "../body.ts";
import { transactionsOf } from "../database/record_writer.ts";
import type { Compaction } from "../deltas/compaction.ts";
import { PendingRecords } from "../pending_records.ts";
import type { AbandonedFiles } from "../space/abandoned_files.ts";
import { loggedBytesMax } from "../space/batch_writer.ts";
import type {
  BodyQuery,
  BodyReader,
  BodyWriter,
  CompareOptions,
  EndedVersion,
  HistoryOptions,
  Lack,
  LackOptions,
  LogPage,
  LostBody,
  LostPage,
  NewBody,
  ScanOptions,
  ScrubResult,
  SearchOptions,
  SearchPage,
  SkippedVersion,
  Store,
  StoreFailedError,
  StoreSummary,
  StoreWrite,
  VersionsOptions,
} from "../store.ts";
import { type Amount, higherStamp, isContent, isOutsideQuota, isPart, readDifferingBuckets } from "../store_rules.ts";
import type { Removals } from "../versions/removals.ts";
import { Gaps } from "../versions/version_gaps.ts";
import { dropStep, isStaged, versionSpace } from "../versions/version_rules.ts";
import { attempt, diskError, fullError, ifSpace } from "../system/disk_error.ts";
import { DueSpace } from "./due_space.ts";
import { PrivateDueLog } from "./private_due_log.ts";
import { type OpenDatabase, StoreParts } from "./store_parts.ts";

/** Keeps everything on disk. {@linkcode openDiskStore} creates it. */
export class DiskStore implements Store {
  readonly id: MemberId;
  readonly failed: Promise<StoreFailedError>;
  readonly thumbnails: ThumbnailFiles;
  readonly abandoned: AbandonedFiles;
  readonly compaction: Compaction;
  readonly removals: Removals;
  readonly retention: Store["retention"];
  readonly protection: Store["protection"];
  readonly quota: Store["quota"];
  readonly dueSpace: DueSpace;
  readonly dueLog: PrivateDueLog;
  onDamage: Store["onDamage"] = () => {};
  readonly #opened: DisposableStack;
  readonly #parts: StoreParts;
  readonly #closed = new AbortController();

  constructor(directory: string, options: OpenDatabase) {
    const onDamage = (sha256: string) => this.onDamage(sha256);
    const parts = new StoreParts(directory, { ...options, closed: this.#closed.signal, onDamage });
    this.#parts = parts;
    this.#opened = options.opened;
    this.id = parts.id;
    this.failed = parts.failed;
    this.thumbnails = parts.thumbnails;
    this.abandoned = parts.abandoned;
    this.compaction = parts.compaction;
    this.removals = parts.writer.removals;
    this.retention = parts.versions;
    this.protection = parts.protection;
    this.quota = parts.shared;
    this.dueSpace = new DueSpace(directory);
    this.dueLog = new PrivateDueLog(directory);
  }

  get isFull(): boolean {
    return this.#parts.isDiskFull || this.#parts.quota.isReached(this.#parts.writer.totals) ||
      this.#parts.protection.isFull;
  }

  lacksSpaceFor(name: string, size: number, { isStored, freedBytes = 0 }: LackOptions = {}): Lack | undefined {
    const { protection, shared } = this.#parts;
    if (isOutsideQuota({ name })) return undefined;
    const isFull = () => this.#parts.isDiskFull && (!this.#checkDiskAgain() || this.#parts.isDiskFull);
    const isNew = !isStored && isContent({ name });
    if (isNew && isFull()) return "disk";
    if (isPart({ name }) && !this.canHold({ size, isInParts: true })) return "disk";
    if (!shared.acceptsFile(name, { size, freedBytes })) return "quota";
    // `canHold` checks the disk for a large body: a part of it may have arrived.
    return isNew && !protection.admitsFile(name, { size, freedBytes, onDisk: Math.min(size, inlineBytesMax) })
      ? "protection"
      : undefined;
  }

  hasSpaceFor(growth: Amount): boolean {
    return this.#parts.quota.accepts(this.#parts.writer.totals, growth);
  }

  get bytesInAll(): number {
    return Math.min(this.#parts.space.bytesInAll ?? Infinity, this.#parts.quota.bytesMax);
  }

  get bytesLeft(): number | undefined {
    const bytes = Math.min(this.#parts.diskBytesLeft, this.#parts.protection.bytesLeft, this.#parts.shared.bytesLeft);
    return bytes === Infinity ? undefined : bytes;
  }

  load(): StoredRing {
    const { changes, ring, writer } = this.#parts;
    const { stampCeiling, ...saved } = ring.load();
    return {
      ...saved,
      ...optional("due", this.dueSpace.load()),
      highestStamp: [writer.totals.highestStamp, changes.unfinished?.stamp ?? stampZero].reduce(
        higherStamp,
        stampCeiling,
      ),
    };
  }

  /** @throws {StoreFailedError} If the disk fails. This applies to all methods that write. */
  save(ring: SavedRing): void {
    this.#parts.ring.save(ring);
    // Now the records that have ended due ones are durable.
    this.dueSpace.save(ring, this.id);
  }

  look(name: string): FileRecord | undefined {
    return this.#parts.changes.look(name);
  }

  isDamaged(name: string): boolean {
    return attempt("read a record", () => this.#parts.records.isDamaged(name));
  }

  scan(options: ScanOptions): FileRecord[] {
    const read = (options: ScanOptions) => this.#parts.records.scan(options);
    return attempt("read the records", () => this.#parts.changes.pending?.scan(options, read) ?? read(options));
  }

  search(options: SearchOptions): SearchPage | undefined {
    const { changes, converted, records } = this.#parts;
    const isWhole = changes.pending === undefined && (converted?.isDone ?? true);
    return isWhole ? attempt("read the records", () => records.search(options)) : undefined;
  }

  filesWithBody(query: BodyQuery): readonly FileRecord[] | undefined {
    const { changes: { pending }, converted, records } = this.#parts;
    if (pending?.bodies.has(query.sha256) || converted?.isDone === false) return undefined;
    const files = attempt("read the records", () => records.filesWithBody(query));
    return files.some(({ name }) => pending?.get(name) !== undefined) ? undefined : files;
  }

  count(prefix: string): Amount | undefined {
    return this.#parts.changes.pending === undefined
      ? attempt("count the records", () => this.#parts.records.count(prefix))
      : undefined;
  }

  digests(): string {
    this.#parts.changes.applyAllThatFit();
    return this.#parts.changes.totals.bucketDigests;
  }

  compare(options: CompareOptions): FileRecord[] {
    const { changes } = this.#parts;
    const read = changes.readBucket.bind(changes);
    return attempt("read the records", () => readDifferingBuckets({ ...options, own: this.digests() }, read));
  }

  /** @throws {StoreFullError} If even the reserve is used up. */
  collect(options: { upTo: Stamp; limit: number }): number {
    const { changes, space, writer } = this.#parts;
    changes.applyAll();
    const { limit } = options;
    assert(Number.isInteger(limit) && limit > 0, `a collection is limited to ${limit} records`);
    const dropped = space.withReserve("drop tombstones", () => writer.collect(options, { isFull: space.isFull }));
    this.#parts.syncNow();
    space.noteTransaction();
    return dropped;
  }

  write(batch: readonly StoreWrite[]): WriteOutcome[] {
    const { batches, changes, eviction, shared, trimming } = this.#parts;
    const at = batch.findIndex(({ listed }) => listed !== undefined);
    const change = batch[at];
    if (change?.listed !== undefined) {
      return [
        ...this.write(batch.slice(0, at)),
        changes.decide(change.record, change.pending ?? new PendingRecords(change.listed)),
        ...this.write(batch.slice(at + 1)),
      ];
    }
    const refused = changes.applyBefore(batch);
    if (refused !== undefined) return refused;
    if (batch.some(({ record }) => isStaged(record.name) || isPart(record))) eviction.noteUnfinished();
    const outcomes = this.#staging(batch, () => transactionsOf(batch).flatMap((part) => batches.write(part)));
    if (batch.some(({ record }) => !record.deleted && isContent(record))) shared.evictAbandoned();
    trimming.dropSome();
    return outcomes;
  }

  /** Tells the server of the staged files among some writes. No body that the writes name makes space for them. */
  #staging<Result>(writes: readonly { readonly record: FileRecord }[], write: () => Result): Result {
    const records = writes.map(({ record }) => record);
    const staged = records.filter(({ name }) => isStaged(name));
    const { needs } = this.abandoned;
    for (const record of staged) needs.noteArrival(record);
    const release = this.#parts.versions.held.hold(records.map(({ sha256 }) => sha256));
    try {
      return write();
    } finally {
      release();
      for (const record of staged) needs.noteWritten(record);
    }
  }

  get unfinishedChange(): FileRecord | undefined {
    return this.#parts.changes.unfinished;
  }

  applyChange(): boolean {
    const { changes, ring, trimming } = this.#parts;
    ring.resume();
    if (changes.pending !== undefined) changes.step();
    else trimming.step();
    return !changes.isStalled && (changes.pending !== undefined || trimming.isBusy);
  }

  get mayResumeWrites(): boolean {
    return this.#parts.mayResumeWrites;
  }

  get keepsAllReplaced(): boolean {
    return this.#parts.trimming.keepsAllReplaced;
  }

  /** @throws {StoreFailedError} If the disk fails. Then it is unknown which writes are durable. */
  async sync(): Promise<void> {
    const { batches, cleaner, dropper, log, longLog, transactions, versions } = this.#parts;
    const noteSynced = cleaner.beginSync();
    const { count } = transactions;
    const writes = batches.unsyncedWrites;
    batches.unsyncedWrites = 0;
    await log.sync(writes);
    if (this.#closed.signal.aborted) return;
    noteSynced();
    if (versions.purges.needsErasing) dropper.erasePurged();
    // The log can be copied only if all of it is durable: no transaction may have begun since the sync.
    if (transactions.count === count && log.copyIfLong()) longLog.noteCopy();
  }

  syncNow(): void {
    this.#parts.syncNow();
  }

  whenWritable(): Promise<void> {
    return this.#parts.log.whenWritable();
  }

  bringsContent(record: FileRecord): boolean {
    return this.#parts.writer.bringsContent(record);
  }

  hasBody(sha256: string): boolean {
    return sha256 === emptySha256 ||
      attempt("look for a body", () => this.#parts.records.hasBody(sha256) || this.#parts.large.has(sha256));
  }

  openBody(sha256: string): BodyReader | undefined {
    if (sha256 === emptySha256) return new BytesReader(new Uint8Array(0));
    return attempt("open a body", () => {
      const small = this.#parts.scrubber.readSmallBody(sha256);
      if (small === undefined) return this.#parts.large.open(sha256);
      if (small !== "damaged") return new BytesReader(small, { isOwn: true });
      this.onDamage(sha256);
      return undefined;
    });
  }

  async checkBody(sha256: string): Promise<readonly LostBody[]> {
    try {
      return await this.#parts.scrubber.checkBody(sha256);
    } catch (error) {
      throw diskError("check a body", error);
    }
  }

  mayRecover(sha256: string): boolean {
    return attempt("look for a body", () => this.#parts.scrubber.mayRecover(sha256));
  }

  dropLost(sha256: string): readonly EndedVersion[] {
    const { dropper, versions } = this.#parts;
    this.#parts.changes.applyAll();
    if (this.hasBody(sha256)) return [];
    return dropper.changeVersions(
      "drop lost versions",
      (changes) => versions.loseAll(sha256, { reason: "lost", changes }),
    );
  }

  canHold(body: NewBody): boolean {
    const fits = () => attempt("check the free disk space", () => this.#parts.eviction.canHold(body));
    const { isList, size = inlineBytesMax, following = 0 } = body;
    // A write checks small bodies itself, as it knows which of them are new.
    const onDisk = isList || body.isInline ? 0 : size + (following < Infinity ? following : 0);
    return this.#parts.protection.admits({ inQuota: 0, onDisk }) && (fits() || (this.#checkDiskAgain() && fits()));
  }

  /**
   * Before a refusal: the log may have taken the space, or a purge may have made some. Returns whether that is
   * possible.
   */
  #checkDiskAgain(): boolean {
    return attempt("check the free disk space", () => this.#parts.space.shrinkLog());
  }

  createBody(body: NewBody = {}): BodyWriter {
    const { cleaner, large, eviction, space } = this.#parts;
    cleaner.expire();
    const create = () =>
      large.create({
        ...body,
        onArrival: (sha256) => cleaner.noteArrival(sha256),
        onDiscard: () => space.noteRemoval(),
        attempts: (writer) => eviction.attemptsOf(body, writer),
      });
    for (const _ of this.canHold(body) ? eviction.attemptsOf(body) : []) {
      const writer = ifSpace("write a body", create);
      if (writer !== undefined) return writer;
    }
    throw fullError("write a body");
  }

  keepBody(sha256: string): boolean {
    if (!this.hasBody(sha256)) return false;
    this.#parts.cleaner.noteArrival(sha256);
    return true;
  }

  discardBody(record: FileRecord): void {
    this.#parts.cleaner.noteVersions([record]);
  }

  compact(): Promise<void> {
    return this.compaction.hurry();
  }

  summary(): StoreSummary {
    return this.#parts.changes.totals.summary;
  }

  versions(options: VersionsOptions): FileRecord[] {
    return this.#parts.changes.versions(options);
  }

  recordsOf(names: readonly string[]): ReadonlyMap<string, readonly FileRecord[]> {
    return this.#parts.changes.recordsOf(names);
  }

  history(options: HistoryOptions): LogPage {
    this.#parts.changes.applyAll();
    return attempt("read the log of changes", () => this.#parts.versions.log.page(options));
  }

  endedAfter(options: { after: string; limit: number }) {
    this.#parts.changes.applyAll();
    return attempt("read the versions", () => this.#parts.versions.rows.endedAfter(options));
  }

  holdVersions(bodies: Iterable<string>): () => void {
    const release = this.#parts.versions.held.hold(bodies);
    return () => {
      release();
      if (!this.#closed.signal.aborted) attempt("drop staged files", () => this.#parts.shared.evictRefused());
    };
  }

  droppedStamp(name: string): Stamp | undefined {
    return attempt("read a dropped tombstone", () => this.#parts.dormant.find({ name, stamp: "" }));
  }

  endOf(version: Pick<FileRecord, "name" | "stamp">): number | undefined {
    return attempt("read a version", () => this.#parts.versions.rows.find(version)?.ended);
  }

  replacedAt(record: FileRecord): number | undefined {
    const ended = this.endOf(record);
    return ended && attempt("read a version", () => this.#parts.versions.edges.replacedAt({ record, ended }));
  }

  noteSkipped(skipped: readonly SkippedVersion[]): void {
    const { space, versions, writer } = this.#parts;
    space.withReserve("note gaps", () => writer.update((changes) => versions.noteSkipped(skipped, changes)));
  }

  keepVersions(versions: readonly (EndedVersion & { body?: Uint8Array })[], gaps?: ListedGaps): void {
    const { cleaner, large, eviction, space, trimmer, trimming, writer } = this.#parts;
    const write = ({ hasSpace }: { readonly hasSpace: boolean }) =>
      writer.update((changes) => {
        let bytes = 0;
        for (const version of versions) {
          if (hasSpace) bytes += writer.addVersion(version, changes);
          else if (!this.#parts.versions.has(version.record)) this.#parts.versions.noteUnkept(version, changes);
        }
        if (gaps !== undefined) this.#parts.versions.setUnreceived(new Gaps(gaps), changes);
        this.#parts.versions.expire(dropStep + versions.length, changes);
        return [bytes, changes.released] as const;
      });
    const action = "write versions";
    const written = this.#staging(versions, () => {
      if (versions.length > 0) eviction.regainReserve();
      return space.isFull ? undefined : ifSpace(action, () => write({ hasSpace: true }));
    });
    const [storedBytes, released] = written ?? space.withReserve(action, () => write({ hasSpace: false }));
    cleaner.release(released);
    cleaner.noteVersions(versions.map(({ record }) => record));
    // A version that was repaired has changed no row.
    for (const sha256 of large.uncompacted.keys()) this.compaction.note(sha256);
    space.noteTransaction(versions.length * loggedBytesMax);
    if (storedBytes > 0) trimmer.noteStored(storedBytes);
    trimming.dropSome();
  }

  get versionsFrom(): number {
    return Math.max(this.#parts.writer.totals.versionsFrom, this.#parts.versions.unknownUntil);
  }

  get versionBytes(): number {
    return this.#parts.versionBytes;
  }

  get storedVersionBytes(): number {
    return this.#parts.gauge.bytes;
  }

  get deletedBytes(): number {
    return attempt("read the versions", () => this.#parts.eviction.census.lastCopies.deletedBytes);
  }

  get logBytes(): number {
    return this.#parts.versions.log.size.bytes;
  }

  get versionBytesMax(): number {
    return this.#parts.versions.areKept ? versionSpace(this.#parts.eviction.measure(), this.versionBytes) : 0;
  }

  async convert(): Promise<void> {
    const { closed, converted, space, transactions } = this.#parts;
    await converted?.convert({
      transactions,
      closed,
      isFull: () => space.isFull,
      onTransaction: () => space.noteTransaction(),
    });
  }

  findLost(after: string): LostPage {
    return attempt("look for missing bodies", () => this.#parts.scrubber.findLost(after));
  }

  async scrub(
    after: string,
    limit: number,
    { ifTouched = false }: { readonly ifTouched?: boolean } = {},
  ): Promise<ScrubResult> {
    const { cleaner, converted, dropper, large, log, eviction, scrubber, versions, writer } = this.#parts;
    cleaner.expire();
    while (this.applyChange()) await nextTurn();
    await this.convert();
    // Records that could not be converted on a full disk would be missing in the totals.
    const isConverted = converted?.isDone ?? true;
    if (this.#closed.signal.aborted || !isConverted) return { damaged: [], totalsRepaired: false };
    if (versions.purges.needsErasing) dropper.erasePurged();
    dropper.expire();
    if (after === "") {
      eviction.noteUnfinished();
      versions.staged.bytes.reset();
      const isFileTouched = log.isFileTouched();
      const isTouched = await large.isTouched() || isFileTouched;
      if (this.#closed.signal.aborted || (ifTouched && !isTouched)) {
        return { damaged: [], totalsRepaired: false };
      }
    }
    const step = attempt("check the records", () => scrubber.scrubRecords({ after, limit, totals: writer.totals }));
    if (step.repairedTotals !== undefined) writer.totals = step.repairedTotals;
    const result = await scrubber.scrubBodies(step);
    for (const row of step.records) this.compaction.noteScrubbed(row);
    if (after === "") await dropper.checkLog(this.#closed.signal);
    return result;
  }

  /** Closes the store, and all bodies that are open. */
  close(): void {
    this.#closed.abort();
    this.#opened.dispose();
  }
}

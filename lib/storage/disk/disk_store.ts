/**
 * An open store on disk: its records, versions and small bodies in SQLite, its large bodies in files.
 *
 * A record is committed only when its body is durable, and a body is removed only when no durable record refers to
 * it. So a crash can only leave bodies without a record. They are removed when the store is opened.
 */
import type { DatabaseSync } from "node:sqlite";
import { nextTurn } from "../../runtime/turn.ts";
import { assert } from "../../ring/assert.ts";
import { emptySha256, type FileRecord, hasLargeBody, newerOf } from "../../ring/file_record.ts";
import type { ListedGaps } from "../../ring/history_request.ts";
import type { MemberId } from "../../ring/membership/member.ts";
import { type Stamp, stampMillis, stampZero } from "../../ring/stamp.ts";
import type { SavedRing, StoredRing, WriteOutcome } from "../../ring/step.ts";
import { BatchWriter, loggedBytesMax, rowsBytes } from "../space/batch_writer.ts";
import { BodyCleaner, BytesReader } from "../body.ts";
import { ifFound } from "./data_directory.ts";
import { BodyFiles } from "../differences/body_files.ts";
import { Compaction } from "../differences/compaction.ts";
import { attempt, diskError, fullError, ifRoom } from "./disk_error.ts";
import { DiskSpace } from "../space/disk_space.ts";
import { ConvertedRecords, hasOldTables } from "../older_releases/format_4.ts";
import { LongLog } from "../database/long_log.ts";
import { PendingRecords } from "../pending_records.ts";
import { PictureFiles } from "../bodies/picture_files.ts";
import { DormantTable, RecordTable } from "../database/record_table.ts";
import { RecordWriter, transactionsOf } from "../database/record_writer.ts";
import type { Removals } from "../versions/removals.ts";
import { Room } from "../space/room.ts";
import type { Salvage } from "../damage/salvage.ts";
import { type DatabaseOptions, FormatMark, ServerTable } from "../database/schema.ts";
import { Scrubber } from "../damage/scrubber.ts";
import {
  type BodyReader,
  type BodyWriter,
  type CompareOptions,
  type EndedVersion,
  type HistoryOptions,
  type LogPage,
  type LostBody,
  type LostPage,
  type NewBody,
  type ScanOptions,
  type ScrubResult,
  type SearchOptions,
  type SearchPage,
  type Store,
  StoreDamagedError,
  StoreFailedError,
  type StoreSummary,
  type StoreWrite,
  type VersionsOptions,
} from "../store.ts";
import {
  type Amount,
  growthOf,
  higherStamp,
  isContent,
  isOutsideQuota,
  isPart,
  Quota,
  type QuotaOptions,
  readDifferingBuckets,
  type RecordTotals,
} from "../store_rules.ts";
import { bytesOf } from "../versions/version_choice.ts";
import { VersionDropper } from "../database/version_dropper.ts";
import { Gaps } from "../versions/version_gaps.ts";
import { VersionGauge } from "../versions/version_gauge.ts";
import { dropStep, isStaged, logRoom, purgedBy, type VersionOptions, versionRoom } from "../versions/version_rules.ts";
import { versionOf, VersionTable } from "../database/version_table.ts";
import { VersionTrimmer } from "../versions/version_trimmer.ts";
import { Transactions, WriteAheadLog } from "../database/write_ahead_log.ts";

/**
 * How many records of a change are written to the table in one step: at first, at least, and at most. A long step writes
 * each page of the indexes less often, but blocks the event loop.
 */
const appliedRecords = { first: 128, min: 32, max: 1024 };

/**
 * How long such a step should take, in milliseconds. While so many files arrive that the log is long (`long_log.ts`),
 * short steps would write a third more into it.
 */
const applyMs = { usual: 40, longLog: 200 };

/** Settings of a store on disk. */
export interface DiskStoreOptions extends DatabaseOptions {
  /** A monotonic clock, in milliseconds. Tests replace it. */
  readonly now?: () => number;
  /** The log is copied into the database (a checkpoint) when it has this many bytes. Tests set a low value. */
  readonly copyBytes?: number;
  /** How many files the store may hold, and how many bytes. */
  readonly quota?: QuotaOptions;
  readonly versions?: VersionOptions;
  /**
   * Recovers the database even if it can be opened: set after damage was found while the store was in use. Damage that
   * prevents opening is always detected and repaired.
   */
  readonly isDamaged?: boolean;
  /** Called when a damaged database was recovered. */
  readonly onSalvage?: (salvage: Salvage) => void;
  /**
   * Called if the log of the database is missing, for example because the data were copied without it. The last changes
   * are lost then.
   */
  readonly onLogMissing?: () => void;
}

/** An open database, and the resources to close together with it. */
interface DiskStoreParts extends DiskStoreOptions {
  readonly database: DatabaseSync;
  readonly opened: DisposableStack;
}

/** Keeps everything on disk. {@linkcode openDiskStore} creates it. */
export class DiskStore implements Store {
  readonly id: MemberId;
  readonly failed: Promise<StoreFailedError>;
  readonly pictures: PictureFiles;
  readonly compaction: Compaction;
  onDamage: Store["onDamage"] = () => {};
  readonly #opened: DisposableStack;
  readonly #log: WriteAheadLog;
  readonly #longLog: LongLog;
  readonly #transactions: Transactions;
  readonly #server: ServerTable;
  readonly #records: RecordTable;
  /** The same records, if they are being converted from an old format. */
  readonly #converted: ConvertedRecords | undefined;
  readonly #versions: VersionTable;
  readonly #writer: RecordWriter;
  readonly #dormant: DormantTable;
  readonly #large: BodyFiles;
  readonly #cleaner: BodyCleaner;
  readonly #space: DiskSpace;
  readonly #room: Room;
  readonly #dropper: VersionDropper;
  readonly #trimmer: VersionTrimmer;
  readonly #gauge: VersionGauge;
  readonly #batches: BatchWriter;
  readonly #quota: Quota;
  readonly #scrubber: Scrubber;
  /** The last change, until all its records are in the table. */
  #change: FileRecord | undefined;
  #pending: PendingRecords | undefined;
  /** How many of its records are written in the next step. */
  #appliedAtOnce = appliedRecords.first;
  /** Whether the last change has left the log with too many entries. */
  #isLogLong = false;
  readonly #closed = new AbortController();

  constructor(directory: string, { database, opened, copyBytes, ...options }: DiskStoreParts) {
    const now = options.now ?? (() => performance.now());
    this.#opened = opened;
    const release = (sha256: string) => this.#cleaner.release([sha256]);
    const bodies = new BodyFiles(directory, {
      sizeOf: (sha256) => this.#records.statedSizeOf(sha256),
      onBaseFree: release,
      onDamage: (sha256) => this.onDamage(sha256),
    });
    this.#large = opened.adopt(bodies, () => bodies.close());
    const log = opened.use(new WriteAheadLog(`${directory}/ring.db`, { database, copyBytes }));
    this.#log = log;
    this.#space = opened.adopt(new DiskSpace(directory, { database, log, now }), (space) => space.close());
    this.#quota = new Quota(options.quota);
    this.#longLog = opened.use(
      new LongLog({ log, space: this.#space, quotaLeft: () => this.#quota.bytesLeft(this.#totals), now }),
    );
    this.#transactions = new Transactions(database, log);
    this.#server = new ServerTable(database);
    this.id = this.#server.id();
    this.#change = parseChange(this.#server.change());
    this.#converted = hasOldTables(database) ? new ConvertedRecords(database) : undefined;
    this.#records = this.#converted ?? new RecordTable(database);
    this.#versions = new VersionTable(database, {
      now,
      ...options.versions,
      records: this.#records,
      roomOfLog: (logBytes) => logRoom(this.#room.measure(), logBytes + this.versionBytes),
      jumpFile: {
        read: () => ifFound(() => Deno.readTextFileSync(`${directory}/clock`)) ?? "",
        write: (text) => ifRoom("note a jump of the clock", () => Deno.writeTextFileSync(`${directory}/clock`, text)),
      },
      bodies,
    });
    this.#dormant = new DormantTable(database);
    this.#writer = new RecordWriter({
      transactions: this.#transactions,
      records: this.#records,
      versions: this.#versions,
      dormant: this.#dormant,
      quota: this.#quota,
      hasFile: (record) => this.#hasFile(record),
      onCommit: (changes) => {
        this.#cleaner.noteCommit();
        this.#scrubber.pass?.noteChanges(changes);
        this.compaction.noteChanges(changes);
      },
    });
    this.#scrubber = new Scrubber({ transactions: this.#transactions, records: this.#records, large: this.#large });
    const isNeeded = (sha256: string) => this.#records.findByBody(sha256) !== undefined;
    this.#cleaner = new BodyCleaner({
      isNeeded: (sha256) => this.#pending?.bodies.has(sha256) || attempt("look for a body", () => isNeeded(sha256)),
      remove: (sha256) => this.#removeLargeBody(sha256),
      now,
    });
    this.#large.sweep(isNeeded);
    this.#dropper = new VersionDropper({
      log,
      transactions: this.#transactions,
      versions: this.#versions,
      writer: this.#writer,
      cleaner: this.#cleaner,
      space: this.#space,
      sync: () => this.#syncNow(),
    });
    this.compaction = new Compaction({
      bodies,
      release,
      records: this.#records,
      versions: this.#versions,
      space: this.#space,
      format: new FormatMark(database, this.#transactions),
      sync: () => this.#syncNow(),
      onSized: () => this.#trimAfterCompaction(),
    });
    opened.defer(() => this.compaction.close());
    const { signal } = this.#closed;
    this.#gauge = new VersionGauge({ kept: this.#versions, versionBytes: () => this.versionBytes, now, signal });
    const unmeasured = this.#gauge.failed.then((cause) =>
      new StoreFailedError(`Cannot read the older versions: ${String(cause)}`, { cause })
    );
    this.failed = Promise.race([log.failed, this.#longLog.failed, this.compaction.failed, unmeasured]);
    this.pictures = new PictureFiles(`${directory}/pictures`, {
      hasBody: (sha256) => this.#large.has(sha256),
      bytesLeft: () => this.#space.bytesLeft,
    });
    this.#room = new Room({
      space: this.#space,
      bodies,
      cleaner: this.#cleaner,
      pictures: this.pictures,
      records: this.#records,
      versions: this.#versions,
      totals: () => this.#totals,
      quotaBytes: this.#quota.bytesMax,
      drop: (chosen) => {
        this.#trimmer.noteDropped(bytesOf(chosen));
        return this.#dropper.dropForRoom(chosen);
      },
      now,
    });
    this.#trimmer = new VersionTrimmer({
      kept: this.#versions,
      measure: () => this.#room.measure(),
      measureExactly: () => this.#room.measureExactly(),
      versionBytes: () => this.versionBytes,
      drop: (chosen) => ifRoom("drop versions", () => this.#dropper.drop(chosen)),
      shrink: () => this.#space.shrinkSome(),
      unsized: bodies.uncompacted,
    });
    this.#batches = new BatchWriter({
      writer: this.#writer,
      space: this.#space,
      room: this.#room,
      cleaner: this.#cleaner,
      trimmer: this.#trimmer,
    });
  }

  get isFull(): boolean {
    return this.#isDiskFull || this.#quota.isReached(this.#totals);
  }

  get removals(): Removals {
    return this.#writer.removals;
  }

  lacksRoomFor(name: string, size: number): "disk" | "quota" | undefined {
    if (isOutsideQuota({ name })) return undefined;
    const isFull = () => this.#isDiskFull && (!this.#checkDiskAgain() || this.#isDiskFull);
    if (isContent({ name }) && isFull()) return "disk";
    if (isPart({ name }) && !this.canHold({ size, isInParts: true })) return "disk";
    // The size of the replaced file matters only near the quota. In all other cases this saves a lookup.
    if (this.#quota.allows(this.#totals, growthOf({ size }, undefined))) return undefined;
    const growth = growthOf({ size }, this.look(name));
    return this.#quota.accepts(this.#totals, growth) ? undefined : "quota";
  }

  hasRoomFor(growth: Amount): boolean {
    return this.#quota.accepts(this.#totals, growth);
  }

  get bytesInAll(): number {
    return Math.min(this.#space.bytesInAll ?? Infinity, this.#quota.bytesMax);
  }

  get bytesLeft(): number | undefined {
    if (this.#isDiskFull) return 0;
    const disk = (this.#space.bytesLeft ?? Infinity) + this.storedVersionBytes;
    const bytes = Math.min(disk, this.#quota.bytesLeft(this.#totals));
    return bytes === Infinity ? undefined : bytes;
  }

  load(): StoredRing {
    return {
      incarnation: this.#server.incarnation(),
      members: this.#server.members(),
      ...this.#server.completeness(),
      highestStamp: [this.#totals.highestStamp, this.#change?.stamp ?? stampZero].reduce(
        higherStamp,
        this.#server.stampCeiling(),
      ),
    };
  }

  /**
   * @throws {StoreFullError} If even the reserve is used up.
   * @throws {StoreFailedError} If the disk fails. This applies to all methods that write.
   */
  save(ring: SavedRing): void {
    this.#space.withReserve("save the list of members", () => this.#transactions.run(() => this.#server.save(ring)));
    this.#space.noteTransaction();
  }

  look(name: string): FileRecord | undefined {
    const record = attempt("read a record", () => this.#records.look(name));
    return this.#pending === undefined ? record : newerOf(record, this.#pending.get(name));
  }

  isDamaged(name: string): boolean {
    return attempt("read a record", () => this.#records.isDamaged(name));
  }

  scan(options: ScanOptions): FileRecord[] {
    const read = (options: ScanOptions) => this.#records.scan(options);
    return attempt("read the records", () => this.#pending?.scan(options, read) ?? read(options));
  }

  search(options: SearchOptions): SearchPage | undefined {
    const isWhole = this.#pending === undefined && (this.#converted?.isDone ?? true);
    return isWhole ? attempt("read the records", () => this.#records.search(options)) : undefined;
  }

  count(prefix: string): Amount | undefined {
    return this.#pending === undefined ? attempt("count the records", () => this.#records.count(prefix)) : undefined;
  }

  filesWith(sha256: string): FileRecord[] {
    const rows = attempt("read the records", () => this.#records.withBody(sha256));
    return rows.filter((row) => versionOf(row) === undefined).map(({ record }) => record);
  }

  digests(): string {
    this.#applyAll();
    return this.#totals.bucketDigests;
  }

  compare(options: CompareOptions): FileRecord[] {
    this.#applyAll();
    const read = this.#records.readBucket.bind(this.#records);
    return attempt("read the records", () => readDifferingBuckets({ ...options, own: this.digests() }, read));
  }

  /** @throws {StoreFullError} If even the reserve is used up. */
  collect(options: { upTo: Stamp; limit: number }): number {
    this.#applyAll();
    const { limit } = options;
    assert(Number.isInteger(limit) && limit > 0, `a collection is limited to ${limit} records`);
    const dropped = this.#space.withReserve("drop tombstones", () => {
      // On a full disk tombstones are dropped completely: versions and dormant tombstones would take space.
      const { isFull } = this.#space;
      return this.#writer.update((changes) => {
        const tombstones = this.#records.tombstones(options);
        for (const stored of tombstones) {
          const { record: previous } = stored;
          const ended = stampMillis(previous.stamp);
          const isKept = !isFull && this.#versions.keepRow(stored, { ended, changes });
          if (!isKept) {
            this.#records.remove(previous);
            this.#versions.removeFromLog(previous);
          }
          if (!isFull) this.#dormant.add(previous);
          changes.add({ name: previous.name, previous, record: undefined });
        }
        return tombstones.length;
      });
    });
    this.#syncNow();
    this.#space.noteTransaction();
    return dropped;
  }

  write(batch: readonly StoreWrite[]): WriteOutcome[] {
    const at = batch.findIndex(({ listed }) => listed !== undefined);
    const change = batch[at];
    if (change?.listed !== undefined) {
      return [
        ...this.write(batch.slice(0, at)),
        this.#decide(change.record, change.pending ?? new PendingRecords(change.listed)),
        ...this.write(batch.slice(at + 1)),
      ];
    }
    // A purge drops versions whose bodies the remaining records of a change may need.
    if (batch.some(({ record }) => purgedBy(record) !== undefined)) this.#applyAll();
    const pending = batch.flatMap(({ record }) => this.#pending?.get(record.name) ?? []);
    if (pending.length > 0) this.#apply(pending);
    if (batch.some(({ record }) => isStaged(record.name) || isPart(record))) this.#room.noteUnfinished();
    const outcomes = transactionsOf(batch).flatMap((part) => this.#batches.write(part));
    this.#trim();
    return outcomes;
  }

  get unfinishedChange(): FileRecord | undefined {
    return this.#change;
  }

  applyChange(): boolean {
    if (this.#pending !== undefined) this.#applySome(this.#pending);
    else if (this.#isLogLong) this.#isLogLong = this.#dropper.expire();
    else this.#trim();
    return this.#pending !== undefined || this.#isLogLong || this.#trimmer.isBusy;
  }

  get keepsAllReplaced(): boolean {
    if (this.#pending === undefined) return !this.#trimmer.isBusy;
    // At worst, the change replaces all files.
    const { bytes, size } = this.#pending;
    return !this.#trimmer.mayBeOver(this.#totals.bytes + bytes + size * rowsBytes);
  }

  /** @throws {StoreFailedError} If the disk fails. Then it is unknown which writes are durable. */
  async sync(): Promise<void> {
    const noteSynced = this.#cleaner.beginSync();
    const { count } = this.#transactions;
    const writes = this.#batches.unsyncedWrites;
    this.#batches.unsyncedWrites = 0;
    await this.#log.sync(writes);
    if (this.#closed.signal.aborted) return;
    noteSynced();
    if (this.#versions.hasPurged) this.#dropper.erasePurged();
    // The log can be copied only if all of it is durable: no transaction may have begun since the sync.
    if (this.#transactions.count === count && this.#log.copyIfLong()) this.#longLog.noteCopy();
  }

  whenWritable(): Promise<void> {
    return this.#log.whenWritable();
  }

  hasBody(sha256: string): boolean {
    return sha256 === emptySha256 ||
      attempt("look for a body", () => this.#records.hasBody(sha256) || this.#large.has(sha256));
  }

  openBody(sha256: string): BodyReader | undefined {
    if (sha256 === emptySha256) return new BytesReader(new Uint8Array(0));
    return attempt("open a body", () => {
      const small = this.#scrubber.readSmallBody(sha256);
      if (small === undefined) return this.#large.open(sha256);
      if (small !== "damaged") return new BytesReader(small, { isOwn: true });
      this.onDamage(sha256);
      return undefined;
    });
  }

  async checkBody(sha256: string): Promise<readonly LostBody[]> {
    try {
      return await this.#scrubber.checkBody(sha256);
    } catch (error) {
      throw diskError("check a body", error);
    }
  }

  mayRecover(sha256: string): boolean {
    return attempt("look for a body", () => this.#scrubber.mayRecover(sha256));
  }

  dropLost(sha256: string): readonly EndedVersion[] {
    this.#applyAll();
    if (this.hasBody(sha256)) return [];
    return this.#dropper.changeVersions(
      "drop lost versions",
      (changes) => this.#versions.loseAll(sha256, { reason: "lost", changes }),
    );
  }

  canHold(body: NewBody): boolean {
    const fits = () => attempt("look for room", () => this.#room.canHold(body));
    return fits() || (this.#checkDiskAgain() && fits());
  }

  createBody(body: NewBody = {}): BodyWriter {
    this.#cleaner.expire();
    const create = () =>
      this.#large.create({
        ...body,
        onArrival: (sha256) => this.#cleaner.noteArrival(sha256),
        attempts: (writer) => this.#room.attemptsOf(body, writer),
      });
    for (const _ of this.canHold(body) ? this.#room.attemptsOf(body) : []) {
      const writer = ifRoom("write a body", create);
      if (writer !== undefined) return writer;
    }
    throw fullError("write a body");
  }

  compact(): Promise<void> {
    return this.compaction.hurry();
  }

  summary(): StoreSummary {
    return this.#totals.summary;
  }

  versions(options: VersionsOptions): FileRecord[] {
    const pending = options.name === undefined ? undefined : this.#pending?.get(options.name);
    if (pending !== undefined) this.#apply([pending]);
    // A change has no staged files.
    else if (options.name === undefined && !isStaged(options.prefix ?? "")) this.#applyAll();
    return attempt("read the versions", () => this.#versions.list(options));
  }

  recordsOf(names: readonly string[]): ReadonlyMap<string, readonly FileRecord[]> {
    const pending = names.flatMap((name) => this.#pending?.get(name) ?? []);
    if (pending.length > 0) this.#apply(pending);
    return attempt("read the versions", () => this.#versions.recordsOf(names));
  }

  history(options: HistoryOptions): LogPage {
    this.#applyAll();
    return attempt("read the log of changes", () => this.#versions.history(options));
  }

  endedAfter(options: { after: string; limit: number }) {
    this.#applyAll();
    return attempt("read the versions", () => this.#versions.endedAfter(options));
  }

  holdVersions(bodies: Iterable<string>): () => void {
    return this.#versions.hold(bodies);
  }

  mayLack(ended: number, name: string): boolean {
    return this.#versions.mayLack(ended, name);
  }

  droppedStamp(name: string): Stamp | undefined {
    return attempt("read a dropped tombstone", () => this.#dormant.find({ name, stamp: "" }));
  }

  endOf(version: Pick<FileRecord, "name" | "stamp">): number | undefined {
    return attempt("read a version", () => this.#versions.endOf(version));
  }

  keepVersions(versions: readonly (EndedVersion & { body?: Uint8Array })[], gaps?: ListedGaps): void {
    const write = ({ hasRoom }: { readonly hasRoom: boolean }) =>
      this.#writer.update((changes) => {
        let bytes = 0;
        for (const version of versions) {
          if (hasRoom) bytes += this.#writer.addVersion(version, changes);
          else if (!this.#versions.has(version.record)) this.#versions.noteUnkept(version, changes);
        }
        if (gaps !== undefined) this.#versions.setUnreceived(new Gaps(gaps), changes);
        this.#versions.expire(dropStep + versions.length, changes);
        return [bytes, changes.released] as const;
      });
    const action = "write versions";
    const written = this.#space.isFull ? undefined : ifRoom(action, () => write({ hasRoom: true }));
    const [storedBytes, released] = written ?? this.#space.withReserve(action, () => write({ hasRoom: false }));
    this.#cleaner.release(released);
    this.#cleaner.noteVersions(versions.map(({ record }) => record));
    // A version that was repaired has changed no row.
    for (const sha256 of this.#large.uncompacted.keys()) this.compaction.note(sha256);
    this.#space.noteTransaction(versions.length * loggedBytesMax);
    if (storedBytes > 0) this.#trimmer.noteStored(storedBytes);
    this.#trim();
  }

  get versionGaps(): Gaps {
    return this.#versions.gaps;
  }

  get versionsFrom(): number {
    return Math.max(this.#totals.versionsFrom, this.#versions.oldest);
  }

  get versionsExpired(): number {
    return Math.max(0, this.#versions.oldest);
  }

  get versionBytes(): number {
    return this.#versions.bytesOf(this.#totals);
  }

  get storedVersionBytes(): number {
    return this.#gauge.bytes;
  }

  get deletedBytes(): number {
    return attempt("read the versions", () => this.#room.deletedBytes);
  }

  get logBytes(): number {
    return this.#versions.log.size.bytes;
  }

  get versionBytesMax(): number {
    return this.#versions.areKept ? versionRoom(this.#room.measure(), this.versionBytes) : 0;
  }

  get keepMs(): number {
    return this.#versions.keepMs;
  }

  get keepsVersions(): boolean {
    return this.#versions.areKept;
  }

  async convert(): Promise<void> {
    await this.#converted?.convert({
      transactions: this.#transactions,
      isFull: () => this.#space.isFull,
      onTransaction: () => this.#space.noteTransaction(),
    });
  }

  findLost(after: string): LostPage {
    return attempt("look for missing bodies", () => this.#scrubber.findLost(after));
  }

  async scrub(
    after: string,
    limit: number,
    { ifTouched = false }: { readonly ifTouched?: boolean } = {},
  ): Promise<ScrubResult> {
    this.#cleaner.expire();
    while (this.applyChange()) await nextTurn();
    await this.convert();
    // Records that could not be converted on a full disk would be missing in the totals.
    const isConverted = this.#converted?.isDone ?? true;
    if (this.#closed.signal.aborted || !isConverted) return { damaged: [], totalsRepaired: false };
    if (this.#versions.hasPurged) this.#dropper.erasePurged();
    this.#dropper.expire();
    if (after === "") {
      this.#room.noteUnfinished();
      const isFileTouched = this.#log.isFileTouched();
      const isTouched = await this.#large.isTouched() || isFileTouched;
      if (this.#closed.signal.aborted || (ifTouched && !isTouched)) {
        return { damaged: [], totalsRepaired: false };
      }
    }
    const step = attempt("check the records", () => {
      return this.#scrubber.scrubRecords({ after, limit, totals: this.#totals });
    });
    if (step.repairedTotals !== undefined) this.#writer.totals = step.repairedTotals;
    const result = await this.#scrubber.scrubBodies(step);
    for (const row of step.records) this.compaction.noteScrubbed(row);
    if (after === "") await this.#dropper.checkLog(this.#closed.signal);
    return result;
  }

  /** Closes the store, and all bodies that are open. */
  close(): void {
    this.#closed.abort();
    this.#converted?.close();
    this.#scrubber.close();
    this.#opened.dispose();
  }

  /** Drops some versions for the last writes. Waits while a change is written: its later records may need them. */
  #trim(): void {
    if (this.#pending === undefined) attempt("drop versions", () => this.#trimmer.step());
  }

  /** Goes on with the writes that have made large versions: now it is known how much room these take. */
  async #trimAfterCompaction(): Promise<void> {
    this.#trimmer.noteStored(0);
    if (!this.#trimmer.isBusy) return;
    // Otherwise the next write would do the rest, also a deletion, and on a disk that may be fuller by then.
    for (this.#trim(); this.#trimmer.isBusy && this.#pending === undefined; this.#trim()) {
      await nextTurn();
      if (this.#closed.signal.aborted) return;
    }
    this.#syncNow();
  }

  /**
   * Commits a change: from now on its records can be read. They are written to the table later. After a crash the
   * caller writes the change again.
   */
  #decide(record: FileRecord, pending: PendingRecords): WriteOutcome {
    this.#applyAll();
    if (!this.#batches.findRoomFor(pending.first(Infinity))) return { outcome: "full" };
    const text = JSON.stringify(record);
    const decided = ifRoom("write a change", () => {
      this.#transactions.commit(() => this.#server.saveChange(text));
      return true;
    });
    if (decided === undefined) return { outcome: "full" };
    this.#cleaner.noteCommit();
    this.#space.noteTransaction();
    this.#batches.unsyncedWrites++;
    this.#change = record;
    this.#pending = pending;
    this.#versions.bodiesOfChange = pending.bodies;
    return { outcome: "stored" };
  }

  /** Writes all remaining records of the last change to the table. This may take seconds. */
  #applyAll(): void {
    while (this.#pending !== undefined) this.applyChange();
  }

  /** Writes as many of the remaining records as fit into one step. */
  #applySome(pending: PendingRecords): void {
    const beganAt = performance.now();
    const records = pending.first(this.#appliedAtOnce);
    this.#apply(records);
    // A change has no records if newer writes have replaced all its files. 0 / 0 would be NaN.
    if (records.length === 0) return;
    const ms = this.#log.extraBytes > 0 ? applyMs.longLog : applyMs.usual;
    const fitting = records.length * ms / (performance.now() - beganAt);
    const { min, max } = appliedRecords;
    this.#appliedAtOnce = Math.round(Math.min(max, Math.max(min, fitting)));
  }

  /**
   * Writes some records of the last change to the table.
   * @throws {StoreFullError} If even the reserve is used up.
   */
  #apply(records: readonly FileRecord[]): void {
    const action = "write the records of a change";
    this.#batches.writeDecided(records);
    this.#pending?.remove(records);
    if ((this.#pending?.size ?? 0) > 0) return;
    this.#space.withReserve(action, () => this.#transactions.commit(() => this.#server.saveChange("")));
    this.#cleaner.noteCommit();
    this.#versions.bodiesOfChange = undefined;
    this.#room.noteUnfinished();
    this.#isLogLong = this.#versions.isLogOver;
    this.#pending = undefined;
    this.#change = undefined;
  }

  /** Makes all commits durable before it returns. */
  #syncNow(): void {
    const noteSynced = this.#cleaner.beginSync();
    this.#log.syncNow();
    noteSynced();
  }

  /** Before a refusal: the log may have taken the room, or a purge may have made some. Returns whether that is possible. */
  #checkDiskAgain(): boolean {
    return attempt("look for room", () => this.#space.shrinkLog());
  }

  get #isDiskFull(): boolean {
    return attempt("look for room", () => this.#room.isFull);
  }

  get #totals(): RecordTotals {
    return this.#writer.totals;
  }

  /** Whether the body of a record is in a file, with the size that the record states. */
  #hasFile(record: FileRecord): boolean {
    const { sha256, size } = record;
    // Asking the file system for a missing file is slow.
    const mayExist = hasLargeBody(record) || this.#cleaner.isAwaited(sha256) ||
      this.#records.findByBody(sha256) !== undefined;
    return mayExist && this.#large.sizeOf(sha256) === size;
  }

  #removeLargeBody(sha256: string): void {
    attempt("remove a body", () => {
      this.pictures.remove(sha256);
      if (this.#large.remove(sha256)) this.#space.noteRemoval();
      else if (this.#large.dependentsOf(sha256).length > 0) this.compaction.note(sha256);
    });
  }
}

/** Reads what {@linkcode ServerTable.saveChange} has saved. */
function parseChange(text: string): FileRecord | undefined {
  if (text === "") return undefined;
  try {
    return JSON.parse(text);
  } catch (error) {
    if (!(error instanceof SyntaxError)) throw error;
    throw new StoreDamagedError("The database is damaged: its last change cannot be read", { cause: error });
  }
}

/** Puts a store on disk together: creates its parts, and connects them. `../DESIGN.md` explains how they work. */
import type { DatabaseSync } from "node:sqlite";
import { ConvertedRecords, hasOldTables } from "../database/old_formats.ts";
import { type FileRecord, hasLargeBody } from "../../ring/file_record.ts";
import type { MemberId } from "../../ring/membership/member.ts";
import { ThumbnailFiles } from "../bodies/thumbnail_files.ts";
import { BodyCleaner } from "../body.ts";
import type { Salvage } from "../damage/salvage.ts";
import { Scrubber } from "../damage/scrubber.ts";
import { LongLog } from "../database/long_log.ts";
import { DormantTable, RecordTable } from "../database/record_table.ts";
import { RecordWriter } from "../database/record_writer.ts";
import { type DatabaseOptions, FormatMark, ServerTable } from "../database/schema.ts";
import { VersionDropper } from "../database/version_dropper.ts";
import { VersionTable } from "../database/version_table.ts";
import { Transactions, WriteAheadLog } from "../database/write_ahead_log.ts";
import { BodyFiles } from "../deltas/body_files.ts";
import { Compaction } from "../deltas/compaction.ts";
import { AbandonedFiles } from "../space/abandoned_files.ts";
import { BatchWriter } from "../space/batch_writer.ts";
import { DiskSpace } from "../space/disk_space.ts";
import { Eviction } from "../space/eviction.ts";
import { SharedQuota } from "../space/shared_quota.ts";
import { type Store, StoreFailedError } from "../store.ts";
import { Quota, type QuotaOptions } from "../store_rules.ts";
import { clockFileBytes } from "../versions/expiry_clock.ts";
import { lastDateOf } from "../versions/last_date.ts";
import { Protection } from "../versions/protection.ts";
import { bytesOf } from "../versions/version_choice.ts";
import { VersionGauge } from "../versions/version_gauge.ts";
import { logSpace, type VersionOptions } from "../versions/version_rules.ts";
import { VersionTrimmer } from "../versions/version_trimmer.ts";
import { ChangeWriter, parseChange } from "./change_writer.ts";
import { attempt, ifSpace } from "../system/disk_error.ts";
import { SavedRingState } from "./saved_ring.ts";
import { SetAsideFiles, SetAsideText } from "./set_aside.ts";
import { Trimming } from "./trimming.ts";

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
export interface OpenDatabase extends DiskStoreOptions {
  readonly database: DatabaseSync;
  readonly opened: DisposableStack;
}

interface PartsOptions extends OpenDatabase {
  readonly closed: AbortSignal;
  readonly onDamage: Store["onDamage"];
}

/** The parts of one store. */
export class StoreParts {
  readonly id: MemberId;
  readonly failed: Promise<StoreFailedError>;
  readonly thumbnails: ThumbnailFiles;
  readonly compaction: Compaction;
  readonly log: WriteAheadLog;
  readonly longLog: LongLog;
  readonly transactions: Transactions;
  readonly server: ServerTable;
  readonly ring: SavedRingState;
  readonly records: RecordTable;
  /** The same records, if they are being converted from an old format. */
  readonly converted: ConvertedRecords | undefined;
  readonly versions: VersionTable;
  readonly writer: RecordWriter;
  readonly dormant: DormantTable;
  readonly large: BodyFiles;
  readonly cleaner: BodyCleaner;
  readonly space: DiskSpace;
  readonly eviction: Eviction;
  readonly dropper: VersionDropper;
  readonly abandoned: AbandonedFiles;
  readonly trimmer: VersionTrimmer;
  readonly gauge: VersionGauge;
  readonly protection: Protection;
  readonly batches: BatchWriter;
  readonly quota: Quota;
  readonly shared: SharedQuota;
  readonly scrubber: Scrubber;
  readonly changes: ChangeWriter;
  readonly trimming: Trimming = new Trimming(this);
  /** Aborted when the store is closed. */
  readonly closed: AbortSignal;

  constructor(directory: string, { database, opened, copyBytes, closed, onDamage, ...options }: PartsOptions) {
    const now = options.now ?? (() => performance.now());
    this.closed = closed;
    const release = (sha256: string) => this.cleaner.release([sha256]);
    const bodies = new BodyFiles(directory, {
      sizeOf: (sha256) => this.records.statedSizeOf(sha256),
      onBaseFree: release,
      onDamage,
    });
    this.large = opened.adopt(bodies, () => bodies.close());
    const log = opened.use(new WriteAheadLog(`${directory}/ring.db`, { database, copyBytes }));
    this.log = log;
    this.space = opened.adopt(new DiskSpace(directory, { database, log, now }), (space) => space.close());
    this.quota = new Quota(options.quota);
    this.longLog = opened.use(
      new LongLog({ log, space: this.space, quotaLeft: () => this.quota.bytesLeft(this.writer.totals), now }),
    );
    this.transactions = new Transactions(database, log);
    this.server = new ServerTable(database);
    this.id = this.server.id();
    this.ring = new SavedRingState(directory, this);
    this.changes = new ChangeWriter(this, parseChange(this.server.change()));
    this.converted = hasOldTables(database) ? new ConvertedRecords(database) : undefined;
    this.records = this.converted ?? new RecordTable(database);
    this.versions = new VersionTable(database, {
      now,
      ...options.versions,
      records: this.records,
      spaceOfLog: (logBytes) => logSpace(this.eviction.measure(), logBytes + this.versionBytes),
      clockPast: {
        file: new SetAsideText(new SetAsideFiles(directory, "the date"), {
          name: "ring.clock",
          halfBytes: clockFileBytes,
        }),
        seen: lastDateOf(this.records.totals(), options.versions),
      },
      bodies,
    });
    opened.defer(() => this.versions.expiry.save());
    this.dormant = new DormantTable(database);
    this.writer = new RecordWriter({
      transactions: this.transactions,
      records: this.records,
      versions: this.versions,
      dormant: this.dormant,
      quota: () => this.shared,
      hasFile: (record) => this.#hasFile(record),
      onCommit: (changes) => {
        this.cleaner.noteCommit();
        this.scrubber.pass?.noteChanges(changes);
        this.compaction.noteChanges(changes);
      },
    });
    this.scrubber = new Scrubber(this);
    const isNeeded = (sha256: string) => this.records.findByBody(sha256) !== undefined;
    this.cleaner = new BodyCleaner({
      isNeeded: (sha256) =>
        this.changes.pending?.bodies.has(sha256) || attempt("look for a body", () => isNeeded(sha256)),
      remove: (sha256) => this.#removeLargeBody(sha256),
      now,
    });
    this.large.sweep(isNeeded);
    this.dropper = new VersionDropper(this);
    this.abandoned = new AbandonedFiles({
      staged: this.versions.staged,
      isHeld: (sha256) => this.versions.isHeld(sha256),
      drop: (files) => ifSpace("drop staged files", () => (this.dropper.dropStaged(files), true)) ?? false,
      commits: () => this.transactions.count,
      now,
    });
    this.compaction = new Compaction({
      bodies,
      release,
      records: this.records,
      versions: this.versions,
      space: this.space,
      abandoned: this.abandoned,
      format: new FormatMark(database, this.transactions),
      sync: () => this.syncNow(),
      onSized: () => this.trimming.trimFor(0),
    });
    opened.defer(() => this.compaction.close());
    const measured = {
      kept: this.versions,
      versionBytes: () => this.versionBytes,
      measure: () => this.eviction.measure(),
    };
    this.gauge = new VersionGauge({ ...measured, digest: () => this.writer.totals.digest, now, signal: closed });
    this.protection = new Protection({
      ...measured,
      keepMs: this.versions.keepMs,
      census: () => attempt("read the versions", () => this.eviction.census),
      gauge: this.gauge,
      abandonedBytes: () => this.abandoned.knownBytes,
    });
    const unmeasured = this.gauge.failed.then((cause) =>
      new StoreFailedError(`Cannot read the older versions: ${String(cause)}`, { cause })
    );
    this.failed = Promise.race([log.failed, this.longLog.failed, this.compaction.failed, unmeasured]);
    this.thumbnails = new ThumbnailFiles(`${directory}/pictures`, {
      hasBody: (sha256) => this.large.has(sha256),
      bytesLeft: () => this.space.bytesLeft,
    });
    this.eviction = new Eviction({
      space: this.space,
      bodies,
      cleaner: this.cleaner,
      thumbnails: this.thumbnails,
      abandoned: this.abandoned,
      records: this.records,
      versions: this.versions,
      totals: () => this.writer.totals,
      quotaBytes: this.quota.bytesMax,
      keptBytes: () => this.shared.keptBytes,
      drop: (chosen) => {
        const hasDropped = this.dropper.dropForSpace(chosen);
        if (hasDropped) this.trimmer.noteDropped(bytesOf(chosen));
        return hasDropped;
      },
      now,
    });
    this.trimmer = new VersionTrimmer({
      ...measured,
      measureExactly: () => this.eviction.measureExactly(),
      drop: (chosen) => ifSpace("drop versions", () => this.dropper.drop(chosen)),
      dropAbandoned: () => this.abandoned.drop(Infinity),
      shrink: () => this.space.shrinkSome(),
      unsized: bodies.uncompacted,
    });
    this.shared = new SharedQuota({
      quota: this.quota,
      abandoned: this.abandoned,
      protection: this.protection,
      gauge: this.gauge,
      trimFor: (bytes) => this.trimming.trimFor(bytes),
      totals: () => this.writer.totals,
      versionBytes: () => this.versionBytes,
      diskBytesLeft: () => this.diskBytesLeft,
      look: (name) => this.changes.look(name),
      scan: (options) => this.records.scan(options),
      hasRow: (sha256) => attempt("look for a body", () => isNeeded(sha256)),
      isNew: (record) => this.writer.bringsContent(record),
      isHeld: (sha256) => this.versions.isHeld(sha256),
    });
    this.batches = new BatchWriter(this);
  }

  /** The bytes that all versions take, by the totals. */
  get versionBytes(): number {
    return this.versions.bytesOf(this.writer.totals);
  }

  get isDiskFull(): boolean {
    return attempt("check the free disk space", () => this.eviction.isFull);
  }

  /** The bytes of new content that fit on the disk, if all versions and abandoned files go. */
  get diskBytesLeft(): number {
    const { abandoned, gauge, space } = this;
    if (this.isDiskFull) return 0;
    // The reserve takes its space back first.
    const free = space.isFull ? -space.missingBytes : space.bytesLeft ?? Infinity;
    return Math.max(0, free + gauge.bytes + attempt("check the free disk space", () => abandoned.knownBytes));
  }

  /** See {@linkcode Store.mayResumeWrites}. */
  get mayResumeWrites(): boolean {
    const { changes, ring, space } = this;
    if (changes.pending !== undefined && !changes.isStalled) return true;
    return (ring.isPostponed || changes.isStalled) && !attempt("check the free disk space", () => space.isFull);
  }

  /** Makes all commits durable before it returns. */
  syncNow(): void {
    const noteSynced = this.cleaner.beginSync();
    this.log.syncNow();
    noteSynced();
  }

  /** Whether the body of a record is in a file, with the size that the record states. */
  #hasFile(record: FileRecord): boolean {
    const { sha256, size } = record;
    // Asking the file system for a missing file is slow.
    const mayExist = hasLargeBody(record) || this.cleaner.isAwaited(sha256) ||
      this.records.findByBody(sha256) !== undefined;
    return mayExist && this.large.sizeOf(sha256) === size;
  }

  #removeLargeBody(sha256: string): void {
    // With copy-on-write, even this may need space. The next start removes the body then.
    ifSpace("remove a body", () => {
      this.thumbnails.remove(sha256);
      if (this.large.remove(sha256)) this.space.noteRemoval();
      else if (this.large.dependentsOf(sha256).length > 0) this.compaction.note(sha256);
    });
  }
}

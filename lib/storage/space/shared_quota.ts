/**
 * Files, parts of uploads, versions and staged files share one limit: the quota and a tenth. All stores use these rules.
 *
 * 1. The quota judges a body when it gets its first row. A further record for that body needs no bytes. A change is
 *    judged as a whole, as its bodies may have been staged beyond the limit.
 * 2. Abandoned files go first, and versions after them (`version_trimmer.ts`).
 * 3. The staged files of previews and of due records are kept, so they take space from files and versions.
 * 4. Running commands may exceed the limit: only the list of a change says which files it deletes. They may stage as
 *    much as the whole quota, since a larger command cannot fit.
 * 5. A refused change leaves only as many staged bytes as could be stored as files.
 * 6. The parts of an upload may exceed the quota by the size of the file that the upload replaces.
 */
import { internalNames } from "../../protocol/internal_files/names.ts";
import { factOf, factsOf } from "../../protocol/records/facts.ts";
import type { FileRecord } from "../../ring/file_record.ts";
import type { RecordWrite } from "../../ring/step.ts";
import { BoundedMap } from "../../runtime/bounded_map.ts";
import type { RefusedChange, ScanOptions } from "../store.ts";
import {
  type Amount,
  growthOf,
  isContent,
  isOutsideQuota,
  isPart,
  isUploadResult,
  keptBody,
  type Quota,
} from "../store_rules.ts";
import type { Protection } from "../versions/protection.ts";
import type { VersionGauge } from "../versions/version_gauge.ts";
import { isStaged, sharedLimitOf } from "../versions/version_rules.ts";
import type { AbandonedFiles } from "./abandoned_files.ts";
import { refusedFollowing } from "./staged_need.ts";

/** How many commands are remembered that are larger than the quota. */
const oversizedMax = 256;

/** The most parts of one upload, as in S3. */
const partsMax = 10_000;

/** The parts of a store that {@linkcode SharedQuota} uses. */
export interface SharedQuotaOptions {
  readonly quota: Quota;
  readonly abandoned: AbandonedFiles;
  readonly protection: Protection;
  readonly gauge: VersionGauge;
  /** Trims the versions as after a write of so many bytes. */
  readonly trimFor: (bytes: number) => void | Promise<void>;
  readonly totals: () => Amount;
  /** The bytes of all versions, with a shared body once for each. */
  readonly versionBytes: () => number;
  /** The bytes of new content that fit on the disk. */
  readonly diskBytesLeft: () => number;
  readonly look: (name: string) => FileRecord | undefined;
  readonly scan: (options: ScanOptions) => readonly FileRecord[];
  /** Whether a file, a version or a staged file has a body. */
  readonly hasRow: (sha256: string) => boolean;
  /** Whether a record brings content that no file or version has. */
  readonly isNew: (record: FileRecord) => boolean;
  /** Whether a change at this server still needs a body. */
  readonly isHeld: (sha256: string) => boolean;
}

/** The quota of one store. */
export class SharedQuota {
  /** Whether a staged file was refused since the server has last reset this. */
  hasRefusedCommand = false;
  readonly #options: SharedQuotaOptions;
  /** The limit for all kinds of content together, in bytes. */
  readonly #limit: number;
  readonly #oversized = new BoundedMap<string, true>(oversizedMax);
  /** The refused changes whose bodies were held when they were refused. */
  readonly #refused = new Set<RefusedChange>();
  /** The bytes of previews for which versions have been trimmed. */
  #previewBytes = 0;

  constructor(options: SharedQuotaOptions) {
    this.#options = options;
    this.#limit = sharedLimitOf(options.quota.bytesMax);
  }

  /**
   * The bytes of staged files that take space from files and versions. A server of 1.4.0 may have left far more for due
   * records than the quota allows. These leave the reserve of the site, so that deploys still fit.
   */
  get keptBytes(): number {
    const { abandoned, totals } = this.#options;
    if (this.#limit === Infinity || abandoned.stagedBytes === 0) return 0;
    const { previewBytes, dueBytes } = abandoned.known;
    if (dueBytes === 0) return previewBytes;
    const left = this.#limit - totals().bytes - previewBytes - (abandoned.needs.users?.due.reserveBytes ?? 0);
    return previewBytes + Math.max(0, Math.min(dueBytes, left));
  }

  /** The bytes of the staged files that due records need; 0 without a quota. */
  get dueBytes(): number {
    const { abandoned } = this.#options;
    return this.#limit === Infinity || abandoned.stagedBytes === 0 ? 0 : abandoned.known.dueBytes;
  }

  /** How many more bytes files may take. */
  get bytesLeft(): number {
    const { quota, totals } = this.#options;
    return Math.min(quota.bytesLeft(totals()), this.#bytesBesideKept);
  }

  /** Whether a file may be received. See `LackOptions.freedBytes`. */
  acceptsFile(name: string, { size, freedBytes }: Readonly<Record<"size" | "freedBytes", number>>): boolean {
    const { look, quota, totals } = this.#options;
    const left = isContent({ name }) ? this.#bytesBesideKept + freedBytes : Infinity;
    const held = without(totals(), freedBytes);
    // The size of the replaced file matters only near the quota. In all other cases this saves a lookup.
    if (quota.allows(held, growthOf({ size }, undefined)) && size <= left) return true;
    const growth = growthOf({ size }, look(name));
    return quota.accepts(held, growth) && growth.bytes <= left;
  }

  /** Whether a store that has `held` may store a record, with which it grows by `growth`. */
  acceptsRecord(record: FileRecord, { held, growth }: Readonly<Record<"held" | "growth", Amount>>): boolean {
    const { quota, hasRow } = this.#options;
    if (isOutsideQuota(record) || quota.allows(held, growth)) return true;
    if (hasRow(record.sha256)) return quota.accepts(held, { ...growth, bytes: 0 });
    return quota.accepts(without(held, this.#freedBy(record)), growth);
  }

  /** Whether the new bodies of a batch fit beside staged files and protected copies. Evicts abandoned files for them. */
  admitsBatch(batch: readonly RecordWrite[]): boolean {
    const { hasRow, isNew, protection } = this.#options;
    const writes = batch.filter(({ record }) => !isUploadResult(record));
    const contents = writes.map(({ record }) => record).filter((record) => isContent(record) && keptBody(record));
    const freedBytes = this.#limit === Infinity
      ? 0
      : contents.reduce((most, one) => Math.max(most, this.#freedBy(one)), 0);
    const isFirst = (record: FileRecord) => isNew(record) && !hasRow(record.sha256);
    if (!protection.admitsAll(writes, { isNew: isFirst, freedBytes })) return false;
    for (const record of this.#limit === Infinity ? [] : contents.filter(({ name }) => isStaged(name))) {
      const { command, following = 0 } = factsOf(record);
      if (following !== refusedFollowing) this.noteAnnounced(command, record.size + following);
    }
    if (!this.#mayExceed(bytesOf(contents))) return true;
    const { staged = [], files = [] } = Object.groupBy(
      contents.filter(({ sha256 }) => !hasRow(sha256)),
      ({ name }) => isStaged(name) ? "staged" : "files",
    );
    if (this.#growthOf(files) - freedBytes > this.#bytesBesideKept) return false;
    if (this.#admitsStaged(staged)) return true;
    this.hasRefusedCommand = true;
    return false;
  }

  /** Notes that a command has at least so many bytes. */
  noteAnnounced(command: string | undefined, bytes: number): void {
    if (command !== undefined && bytes > this.#limit) this.#oversized.set(command, true);
  }

  /** The same for the records of a change. Its bodies are staged, and may be kept already, as those of a preview. */
  admitsChange(records: readonly FileRecord[]): boolean {
    const { abandoned: { needs }, isNew, protection } = this.#options;
    const isCounted = (record: FileRecord) => this.#limit < Infinity && needs.isKept(record.sha256);
    const writes = records.map((record) => ({ record }));
    if (!protection.admitsAll(writes, { isNew: (record) => !isCounted(record) && isNew(record) })) return false;
    if (this.keptBytes === 0 || !this.#mayExceed(bytesOf(records))) return true;
    const counted = records.filter((record) => isCounted(record) && isNew(record));
    return this.#growthOf(records) - bytesOf(counted) <= this.#bytesBesideKept;
  }

  /** Evicts abandoned files while the store exceeds the limit, or would with `bytes` more. */
  evictAbandoned(bytes = 0): void {
    const { abandoned } = this.#options;
    while (this.#mayExceed(bytes) && abandoned.known.bytes > 0) {
      const excess = this.#excess + bytes;
      if (excess <= 0 || !abandoned.drop(excess)) return;
    }
  }

  /** Evicts abandoned files and versions for the previews that were made since the last call. */
  async evictForPreviews(): Promise<void> {
    if (this.#limit === Infinity) return;
    const { previewBytes } = this.#options.abandoned.known;
    const growth = previewBytes - this.#previewBytes;
    this.#previewBytes = previewBytes;
    if (growth <= 0) return;
    this.evictAbandoned();
    await this.#options.trimFor(growth);
  }

  /** Evicts staged files of a change that this store has refused. Otherwise its due records would keep them all. */
  noteRefused(change: RefusedChange): void {
    const { needs } = this.#options.abandoned;
    if (this.#limit === Infinity && change.reserveBytes === 0) return;
    this.#refused.add({ ...change, bodies: change.bodies.filter((sha256) => !needs.isKept(sha256)) });
    this.evictRefused();
  }

  /** Goes on with the refused changes whose bodies are not held any more: other servers may have had to fetch them. */
  evictRefused(): void {
    const { abandoned, diskBytesLeft, isHeld, quota, totals } = this.#options;
    for (const change of this.#refused) {
      const { bodies, reserveBytes } = change;
      if (bodies.some(isHeld)) continue;
      this.#refused.delete(change);
      const excess = () =>
        Math.max(
          this.#limit === Infinity
            ? 0
            : Math.max(this.#excess, totals().bytes + abandoned.stagedBytes + reserveBytes - quota.bytesMax),
          reserveBytes - diskBytesLeft(),
        );
      this.evictAbandoned();
      const files = abandoned.filesOfOneCommand(bodies);
      while (excess() > 0 && abandoned.dropFirst(files, excess()));
    }
  }

  #admitsStaged(records: readonly FileRecord[]): boolean {
    if (records.length === 0) return true;
    const { abandoned, protection, quota, totals } = this.#options;
    const bytes = bytesOf(records);
    this.evictAbandoned(bytes);
    // Abandoned files stay for a moment while a preview is read. Versions go only when the change is stored.
    const stagedBytes = () => bytes + abandoned.stagedBytes - (abandoned.needs.isInDoubt ? abandoned.known.bytes : 0);
    if (records.some((record) => factOf(record, "forPreview"))) {
      // A preview replaces no file.
      while (totals().bytes + protection.bytes + stagedBytes() > this.#limit) {
        if (bytes > this.#limit - totals().bytes - protection.bytes || !abandoned.needs.evictPreview()) return false;
        this.evictAbandoned(bytes);
      }
      return true;
    }
    if (totals().bytes + stagedBytes() <= this.#limit) return true;
    const { previewBytes, dueBytes } = abandoned.known;
    const isOversized = records.some((record) => this.#oversized.has(factOf(record, "command") ?? ""));
    return !isOversized && stagedBytes() - previewBytes - dueBytes <= Math.max(quota.bytesMax, totals().bytes);
  }

  /** The bytes that go when the upload of a record is complete: its parts, or the file that its parts replace. */
  #freedBy(record: FileRecord): number {
    const { look, scan } = this.#options;
    const { joins, replacing: [name] = [] } = factsOf(record);
    if (isPart(record)) return name === undefined ? 0 : look(name)?.size ?? 0;
    if (joins === undefined) return 0;
    return bytesOf(scan({ prefix: `${internalNames.parts}${joins}/`, limit: partsMax, tombstones: false }));
  }

  #growthOf(records: readonly FileRecord[]): number {
    return records.reduce((sum, record) => sum + growthOf(record, this.#options.look(record.name)).bytes, 0);
  }

  /** The quota itself judges files while no staged files are kept. */
  get #bytesBesideKept(): number {
    const { keptBytes } = this;
    return keptBytes === 0 ? Infinity : Math.max(0, this.#limit - this.#options.totals().bytes - keptBytes);
  }

  /** Whether the store may exceed the limit with `bytes` more. This needs no census of the versions. */
  #mayExceed(bytes: number): boolean {
    const { abandoned, totals, versionBytes } = this.#options;
    return this.#limit < Infinity && totals().bytes + versionBytes() + abandoned.stagedBytes + bytes > this.#limit;
  }

  /** By how many bytes the store exceeds the limit. */
  get #excess(): number {
    const { abandoned, gauge, totals } = this.#options;
    return totals().bytes + gauge.bytes + abandoned.stagedBytes - this.#limit;
  }
}

function without({ files, bytes }: Amount, freedBytes: number): Amount {
  return { files, bytes: Math.max(0, bytes - freedBytes) };
}

function bytesOf(records: readonly FileRecord[]): number {
  return records.reduce((sum, { size }) => sum + size, 0);
}

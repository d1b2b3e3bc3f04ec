/**
 * A store refuses new content rather than drop a recent last copy.
 *
 * A census leaves such copies out of the groups that may go (`version_choice.ts`). That alone keeps the promise, and
 * refuses a write on a full disk. This file refuses a write where else they would have gone:
 *
 * - At the quota.
 * - With `--keep-at-least`, also in the part of the disk that versions leave free. The restore of many files needs that
 *   part for its rows. The default protection (`last_copies.ts`) refuses only what cannot fit.
 *
 * The figures come from the gauge. In a large store they lag, and the limits are exceeded by what arrives meanwhile.
 */
import type { FileRecord } from "../../ring/file_record.ts";
import type { RecordWrite } from "../../ring/step.ts";
import { isExempt, isPublishedIn, type LastCopies, lastCopyMs, supersededBytes } from "./last_copies.ts";
import type { Census, MeasuredVersions, ProtectedPath } from "./version_choice.ts";
import type { VersionGauge } from "./version_gauge.ts";
import { hasVersions, isStaged, marginOf, quotaOfVersions, type StoreSpace } from "./version_rules.ts";

/** With `--keep-at-least`, a store is full after a refusal until that write fits, or this share of its space is free. */
const freeShare = 1 / 20;

/** How long a refusal is reported, in milliseconds: until after the next run of a nightly script. */
const refusalMs = 25 * 3_600_000;

/** The store of a {@linkcode Protection}. */
export interface ProtectionOptions extends MeasuredVersions {
  /** How long versions are kept, in milliseconds. */
  readonly keepMs: number;
  readonly gauge: VersionGauge;
  /** Returns a census of this moment. This may read all versions. */
  readonly census: () => Census;
  /** The bytes of abandoned files, which `measure` does not count as free. */
  readonly abandonedBytes?: () => number;
}

/** See `LackOptions.freedBytes`. */
interface Freed {
  readonly freedBytes?: number;
}

interface NewWrites extends Freed {
  readonly isNew: (record: FileRecord) => boolean;
}

/** The protected copies of one store. */
export class Protection {
  readonly #options: ProtectionOptions;
  /** The space that ends the state "full", in bytes; 0 if no write was refused. */
  #wantedBytes = 0;
  /** The date at which a client's upload was last refused while copies were protected. */
  refusedAt = -Infinity;

  constructor(options: ProtectionOptions) {
    this.#options = options;
  }

  /** The value of `--keep-at-least`, in milliseconds; 0 without the flag. */
  get ms(): number {
    return this.#options.kept.keepAtLeastMs;
  }

  /** Present if the store has the default protection. */
  get lastCopies(): LastCopies | undefined {
    return this.#options.kept.lastCopies;
  }

  /** How long a last copy is protected after its end, by the flag or by default, in milliseconds. */
  get lastsMs(): number {
    return Math.min(this.#options.keepMs, this.lastCopies === undefined ? this.ms : lastCopyMs);
  }

  /** When the protection of a copy ends, if the server keeps running. Both dates are in milliseconds since 1970. */
  endFor(ended: number): number {
    return this.#options.kept.expiry.dateWithAge(ended, this.lastsMs);
  }

  /** About how many bytes the protected copies take. */
  get bytes(): number {
    return this.lastsMs === 0 ? 0 : this.#options.gauge.protectedBytes;
  }

  /** The paths of the protected copies, the largest first. This may read all versions. */
  get places(): readonly ProtectedPath[] {
    if (this.lastsMs === 0) return [];
    return [...this.#options.census().protectedPaths.values()].sort((a, b) => b.bytes - a.bytes);
  }

  /** The bytes of new content that fit beside them. */
  get bytesLeft(): number {
    if (this.lastsMs === 0) return Infinity;
    const space = this.#options.measure();
    return Math.max(0, Math.min(this.#leftOfQuota(space), this.#leftOfDisk(space)));
  }

  /** Whether the store has `--max-bytes`. */
  get hasQuota(): boolean {
    return this.#options.measure().quota < Infinity;
  }

  /** Whether they have caused a refusal, and still leave too little space. */
  get isFull(): boolean {
    if (this.#wantedBytes === 0) return false;
    if (this.bytesLeft >= this.#wantedBytes) this.#wantedBytes = 0;
    return this.#wantedBytes > 0;
  }

  /** Whether an upload was refused lately, and they take more space than is left. */
  get blocksUploads(): boolean {
    return Date.now() - this.refusedAt < refusalMs && this.bytes > this.bytesLeft;
  }

  /** About how many protected bytes a write of these files may evict all the same. */
  supersededBytesOf(names: readonly string[]): number {
    if (this.lastCopies === undefined) return 0;
    return Math.min(this.bytes, names.reduce((sum, name) => sum + supersededBytes(this.#options.kept, name), 0));
  }

  /** Whether new content may be stored, by `--keep-at-least`. The content that it replaces keeps its space. */
  admits({ inQuota, onDisk, freedBytes = 0 }: Readonly<Record<"inQuota" | "onDisk", number>> & Freed): boolean {
    if (this.ms === 0) return true;
    const space = this.#options.measure();
    // The first condition saves the census while all versions fit.
    const fitsDisk = onDisk === 0 || onDisk <= space.freeBytes - marginOf(space) || onDisk <= this.#leftOfDisk(space);
    if (this.#fitsQuota(inQuota, freedBytes) && fitsDisk) return true;
    this.#wantedBytes = Math.min(Math.max(inQuota, onDisk), freeShare * Math.min(space.quota, space.diskBytes));
    return false;
  }

  /** Whether a file may be received, of which `onDisk` bytes need space now. Its command may turn out to be a deploy. */
  admitsFile(
    name: string,
    { size, onDisk, freedBytes = 0 }: Readonly<Record<"size" | "onDisk", number>> & Freed,
  ): boolean {
    if (this.lastCopies === undefined) return this.admits({ inQuota: size, onDisk, freedBytes });
    const { kept } = this.#options;
    return this.#fitsQuota(size, freedBytes) ||
      this.#fitsQuota(size - this.#freedBy({ name }, { isExempt: isPublishedIn(kept, name) }), freedBytes);
  }

  /** The same for the writes of a batch or a change. A body that is not part of its write is on the disk already. */
  admitsAll(writes: readonly RecordWrite[], { isNew, freedBytes = 0 }: NewWrites): boolean {
    if (this.lastCopies !== undefined) {
      return this.#admitsByDefault(writes.map(({ record }) => record), { isNew, freedBytes });
    }
    const contents = this.ms === 0 ? [] : writes.filter(({ record }) => isNew(record));
    return this.admits({
      inQuota: contents.reduce((sum, { record }) => sum + record.size, 0),
      onDisk: contents.reduce((sum, { body }) => sum + (body?.length ?? 0), 0),
      freedBytes,
    });
  }

  #admitsByDefault(records: readonly FileRecord[], { isNew, freedBytes }: Required<NewWrites>): boolean {
    const bytesOf = (records: readonly FileRecord[]) => records.reduce((sum, { size }) => sum + size, 0);
    if (!this.hasQuota || this.#fitsQuota(bytesOf(records), freedBytes)) return true;
    // The change that uses a staged file is judged.
    const files = records.filter(({ name }) => !isStaged(name));
    const evictedBytes = files.reduce((sum, record) => sum + this.#freedBy(record), 0);
    return this.#fitsQuota(bytesOf(files.filter(isNew)) - evictedBytes, freedBytes);
  }

  /** The bytes that a write lets the store evict: an older version, and the content that it ends if that is exempt. */
  #freedBy(next: Pick<FileRecord, "name" | "more" | "deleted">, known: { readonly isExempt?: boolean } = {}): number {
    const [{ kept }, { name }] = [this.#options, next];
    const current = kept.look(name);
    if (current === undefined || current.deleted) return 0;
    const isFree = this.lastsMs === 0 || !hasVersions(name) || this.lastCopies?.hasLargerServer || known.isExempt ||
      isExempt(name, { next, kept });
    return (isFree ? current.size : 0) + (next.deleted ? 0 : this.supersededBytesOf([name]));
  }

  #fitsQuota(bytes: number, freedBytes: number): boolean {
    if (bytes <= 0) return true;
    const now = this.#options.measure();
    const space = { ...now, fileBytes: Math.max(0, now.fileBytes - freedBytes) };
    // The first condition saves the census while all versions fit.
    return bytes <= quotaOfVersions(space) - this.#options.versionBytes() || bytes <= this.#leftOfQuota(space);
  }

  #leftOfQuota(space: StoreSpace): number {
    return quotaOfVersions(space) - this.bytes;
  }

  /** Files alone may fill the disk. So a few protected bytes keep only as many free. */
  #leftOfDisk(space: StoreSpace): number {
    const { bytes } = this;
    if (bytes === 0) return Infinity;
    const { gauge, abandonedBytes } = this.#options;
    const margin = this.ms === 0 ? 0 : Math.min(marginOf(space), bytes);
    return space.freeBytes + (abandonedBytes?.() ?? 0) + gauge.bytes - bytes - margin;
  }
}

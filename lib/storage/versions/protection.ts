/**
 * `--keep-at-least`: a store refuses new content rather than drop a recent last copy.
 *
 * A census leaves such copies out of the groups that may go (`version_choice.ts`). That alone keeps the promise. This
 * file refuses a write where they would have gone: at the quota, and in the part of the disk that versions leave free.
 * The restore of many files needs that part for its rows.
 *
 * The figures come from the gauge. In a large store they lag, and the limits are exceeded by what arrives meanwhile.
 */
import type { FileRecord } from "../../ring/file_record.ts";
import type { RecordWrite } from "../../ring/step.ts";
import type { VersionGauge } from "./version_gauge.ts";
import { marginOf, quotaOfVersions, type StoreSpace } from "./version_rules.ts";

/** After a refusal, a store is full until that write would fit, or this share of its space is free. */
const freeShare = 1 / 20;

/** The store of a {@linkcode Protection}. */
export interface ProtectionOptions {
  readonly versions: { keepAtLeastMs: number };
  readonly gauge: VersionGauge;
  readonly measure: () => StoreSpace;
  /** The bytes of all versions, with a shared body once for each. */
  readonly versionBytes: () => number;
  /** The bytes of abandoned files, which `measure` does not count as free. */
  readonly abandonedBytes?: () => number;
}

/** The protected copies of one store. */
export class Protection {
  readonly #options: ProtectionOptions;
  /** The space that ends the state "full", in bytes; 0 if no write was refused. */
  #wantedBytes = 0;

  constructor(options: ProtectionOptions) {
    this.#options = options;
  }

  /** How long a copy is protected after its end, in milliseconds; 0 without the flag. */
  get ms(): number {
    return this.#options.versions.keepAtLeastMs;
  }

  set ms(ms: number) {
    this.#options.versions.keepAtLeastMs = ms;
  }

  /** About how many bytes the protected copies take. */
  get bytes(): number {
    return this.ms === 0 ? 0 : this.#options.gauge.protectedBytes;
  }

  /** The bytes of new content that fit beside them. */
  get bytesLeft(): number {
    if (this.ms === 0) return Infinity;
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

  /** Whether new content may be stored. The content that it replaces keeps its space. */
  admits({ inQuota, onDisk }: Readonly<Record<"inQuota" | "onDisk", number>>): boolean {
    if (this.ms === 0) return true;
    const space = this.#options.measure();
    // The second condition of each saves the census while all versions fit.
    const fitsQuota = inQuota === 0 || inQuota <= quotaOfVersions(space) - this.#options.versionBytes() ||
      inQuota <= this.#leftOfQuota(space);
    const fitsDisk = onDisk === 0 || onDisk <= space.freeBytes - marginOf(space) || onDisk <= this.#leftOfDisk(space);
    if (fitsQuota && fitsDisk) return true;
    this.#wantedBytes = Math.min(Math.max(inQuota, onDisk), freeShare * Math.min(space.quota, space.diskBytes));
    return false;
  }

  /** The same for those writes that bring new content. A body that is not part of its write is on the disk already. */
  admitsAll(writes: readonly RecordWrite[], isNew: (record: FileRecord) => boolean): boolean {
    const contents = this.ms === 0 ? [] : writes.filter(({ record }) => isNew(record));
    return this.admits({
      inQuota: contents.reduce((sum, { record }) => sum + record.size, 0),
      onDisk: contents.reduce((sum, { body }) => sum + (body?.length ?? 0), 0),
    });
  }

  #leftOfQuota(space: StoreSpace): number {
    return quotaOfVersions(space) - this.bytes;
  }

  /** Files alone may fill the disk. So a few protected bytes keep only as many free. */
  #leftOfDisk(space: StoreSpace): number {
    const { bytes } = this;
    if (bytes === 0) return Infinity;
    const { gauge, abandonedBytes } = this.#options;
    return space.freeBytes + (abandonedBytes?.() ?? 0) + gauge.bytes - bytes - Math.min(marginOf(space), bytes);
  }
}

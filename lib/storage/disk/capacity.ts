/**
 * Says before a write whether it would fit on the disk, and into the quota. No version is dropped here:
 * `lib/storage/space/eviction.ts` does that during the write.
 */
import { inlineBytesMax } from "../../ring/file_record.ts";
import type { Lack, LackOptions, NewBody } from "../store.ts";
import { type Amount, isContent, isOutsideQuota, isPart } from "../store_rules.ts";
import { attempt } from "../system/disk_error.ts";
import type { StoreParts } from "./store_parts.ts";

/** The public members are those of {@linkcode Store} with the same names. */
export class Capacity {
  readonly #parts: StoreParts;

  constructor(parts: StoreParts) {
    this.#parts = parts;
  }

  get isFull(): boolean {
    return this.#isDiskFull || this.#parts.quota.isReached(this.#parts.writer.totals) || this.#parts.protection.isFull;
  }

  get bytesInAll(): number {
    return Math.min(this.#parts.space.bytesInAll ?? Infinity, this.#parts.quota.bytesMax);
  }

  get bytesLeft(): number | undefined {
    const bytes = Math.min(this.diskBytesLeft, this.#parts.protection.bytesLeft, this.#parts.shared.bytesLeft);
    return bytes === Infinity ? undefined : bytes;
  }

  /** The bytes of new content that fit on the disk, if all versions and abandoned files go. */
  get diskBytesLeft(): number {
    const { abandoned, gauge, space } = this.#parts;
    if (this.#isDiskFull) return 0;
    // The reserve takes its space back first.
    const free = space.isFull ? -space.missingBytes : space.bytesLeft ?? Infinity;
    return Math.max(0, free + gauge.bytes + attempt("check the free disk space", () => abandoned.knownBytes));
  }

  lacksSpaceFor(name: string, size: number, { isStored, freedBytes = 0 }: LackOptions = {}): Lack | undefined {
    const { protection, shared } = this.#parts;
    if (isOutsideQuota({ name })) return undefined;
    const isFull = () => this.#isDiskFull && (!this.#checkDiskAgain() || this.#isDiskFull);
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

  get #isDiskFull(): boolean {
    return attempt("check the free disk space", () => this.#parts.eviction.isFull);
  }
}

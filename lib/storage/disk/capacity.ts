/**
 * Says before a write whether it would fit on the disk, and into the quota. No version is dropped here:
 * `../space/room.ts` does that during the write.
 */
import type { NewBody } from "../store.ts";
import { type Amount, growthOf, isContent, isOutsideQuota, isPart } from "../store_rules.ts";
import { attempt } from "./disk_error.ts";
import type { StoreParts } from "./store_parts.ts";

/** The public members are those of {@linkcode Store} with the same names. */
export class Capacity {
  readonly #parts: StoreParts;

  constructor(parts: StoreParts) {
    this.#parts = parts;
  }

  get isFull(): boolean {
    return this.#isDiskFull || this.#parts.quota.isReached(this.#parts.writer.totals);
  }

  get bytesInAll(): number {
    return Math.min(this.#parts.space.bytesInAll ?? Infinity, this.#parts.quota.bytesMax);
  }

  get bytesLeft(): number | undefined {
    const { gauge, quota, space, writer } = this.#parts;
    if (this.#isDiskFull) return 0;
    const disk = (space.bytesLeft ?? Infinity) + gauge.bytes;
    const bytes = Math.min(disk, quota.bytesLeft(writer.totals));
    return bytes === Infinity ? undefined : bytes;
  }

  lacksRoomFor(name: string, size: number): "disk" | "quota" | undefined {
    const { changes, quota, writer } = this.#parts;
    if (isOutsideQuota({ name })) return undefined;
    const isFull = () => this.#isDiskFull && (!this.#checkDiskAgain() || this.#isDiskFull);
    if (isContent({ name }) && isFull()) return "disk";
    if (isPart({ name }) && !this.canHold({ size, isInParts: true })) return "disk";
    // The size of the replaced file matters only near the quota. In all other cases this saves a lookup.
    if (quota.allows(writer.totals, growthOf({ size }, undefined))) return undefined;
    const growth = growthOf({ size }, changes.look(name));
    return quota.accepts(writer.totals, growth) ? undefined : "quota";
  }

  hasRoomFor(growth: Amount): boolean {
    return this.#parts.quota.accepts(this.#parts.writer.totals, growth);
  }

  canHold(body: NewBody): boolean {
    const fits = () => attempt("look for room", () => this.#parts.room.canHold(body));
    return fits() || (this.#checkDiskAgain() && fits());
  }

  /**
   * Before a refusal: the log may have taken the room, or a purge may have made some. Returns whether that is possible.
   */
  #checkDiskAgain(): boolean {
    return attempt("look for room", () => this.#parts.space.shrinkLog());
  }

  get #isDiskFull(): boolean {
    return attempt("look for room", () => this.#parts.room.isFull);
  }
}

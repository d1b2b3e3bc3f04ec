/**
 * The reserve of the site: space that a server for visitors keeps free for the next deploy. It refuses the copies of
 * private files that would take this space, if enough other servers have them (`RecordWrite.isSpare`). Such a file is
 * lacking here, as on a full disk. Older versions count as free space, so the reserve itself evicts nothing.
 */
import { type FileRecord, hasLargeBody, stagingFolder } from "../../ring/file_record.ts";
import type { Store } from "../../storage/store.ts";
import { growthOf } from "../../storage/store_rules.ts";

/** The default reserve: a share of the disk or of `--max-bytes`, and at most so many bytes. */
const reserveShare = 0.1;
const reserveBytesMax = 1_000_000_000;

/** How long the reserve stays open after a leaving server has asked for it, in milliseconds. It asks every second. */
const openMs = 15_000;

/** By how many bytes the files grow, and how many of these the free disk space does not show yet. */
export interface Growth {
  readonly bytes: number;
  readonly newBytes: number;
}

/** Dependencies and settings of {@linkcode SiteReserve}. */
export interface SiteReserveOptions {
  readonly store: Store;
  /** The value of `--site-reserve`. */
  readonly bytes: number | undefined;
  /** Whether the ring has a site folder, and visitors reach this server. */
  readonly isNeeded: () => boolean;
}

/** The reserve of one server. */
export class SiteReserve {
  /** Whether a copy was refused since this server last had all files. */
  isHoldingBack = false;
  readonly #options: SiteReserveOptions;
  /** The bytes of the admitted copies that are being fetched or written. */
  readonly #pendingBytes = { new: 0, staged: 0 };
  /** The end of the time in which it holds nothing back, by `performance.now()`. */
  #openUntil = -Infinity;

  constructor(options: SiteReserveOptions) {
    this.#options = options;
  }

  get bytes(): number {
    const { store, bytes, isNeeded } = this.#options;
    return isNeeded() ? bytes ?? Math.floor(Math.min(reserveShare * store.bytesInAll, reserveBytesMax)) : 0;
  }

  /**
   * Holds nothing back for a while, if so many more bytes fit then. Returns whether they do. Otherwise the server that
   * wants to leave has to stay anyway, and the reserve would be gone.
   */
  openFor(bytes: number): boolean {
    const now = performance.now();
    // The bodies that are arriving take space before their files count.
    const fits = now < this.#openUntil || bytes <= (this.#options.store.bytesLeft ?? Infinity);
    if (fits) this.#openUntil = now + openMs;
    return fits;
  }

  /**
   * Admits a spare copy unless it would take the reserve. Returns a function to call when its fetch or its write has
   * ended; `undefined` if it is refused.
   *
   * A staged body has its disk space already, but its record must not take the reserve of the quota: 1.4.0 may have
   * staged far more than that. The body stays, and its record is stored when no other server can send the file.
   */
  admit(record: FileRecord): (() => void) | undefined {
    const { store } = this.#options;
    // A file or a version has the body, so that the record takes only a row.
    if (!store.bringsContent(record)) return () => {};
    const stored = store.look(record.name);
    const bytes = record.stamp > (stored?.stamp ?? "") ? Math.max(0, growthOf(record, stored).bytes) : 0;
    const kind = store.versions({ name: stagingFolder + record.sha256, limit: 1 }).length > 0 ? "staged" : "new";
    const newBytes = hasLargeBody(record) && store.hasBody(record.sha256) ? 0 : bytes;
    if (!(kind === "staged" ? this.#fitsStaged(bytes) : this.#fits([record], { bytes, newBytes }))) return undefined;
    this.#pendingBytes[kind] += bytes;
    return () => void (this.#pendingBytes[kind] -= bytes);
  }

  /**
   * The same for a change of many files. One that deletes files is admitted, unless bodies have to be fetched for it:
   * then the next pull brings its deletions.
   */
  admitsChange(records: readonly FileRecord[], growth: Growth): boolean {
    return (growth.newBytes === 0 && records.some(({ deleted }) => deleted)) || this.#fits(records, growth);
  }

  #fits(records: readonly FileRecord[], { bytes, newBytes }: Growth): boolean {
    const { store } = this.#options;
    const reserve = this.#reserveFor(bytes);
    if (reserve === 0) return true;
    // A body counts for the disk when it arrives, and for the quota when its record is written.
    const needed = reserve + this.#pendingBytes.new;
    const fitsDisk = (store.bytesLeft ?? Infinity) >= needed + Math.min(newBytes, bytes) ||
      !records.some((record) => store.bringsContent(record));
    // The due records with staged bodies come first: these bodies stay anyway.
    return this.#noteFit(fitsDisk && store.hasSpaceFor({ files: 0, bytes: needed + store.quota.dueBytes + bytes }));
  }

  #fitsStaged(bytes: number): boolean {
    const reserve = this.#reserveFor(bytes);
    const needed = reserve + this.#pendingBytes.new + this.#pendingBytes.staged + bytes;
    return reserve === 0 || this.#noteFit(this.#options.store.hasSpaceFor({ files: 0, bytes: needed }));
  }

  #reserveFor(growthBytes: number): number {
    return growthBytes > 0 && performance.now() >= this.#openUntil ? this.bytes : 0;
  }

  #noteFit(fits: boolean): boolean {
    this.isHoldingBack ||= !fits;
    return fits;
  }
}

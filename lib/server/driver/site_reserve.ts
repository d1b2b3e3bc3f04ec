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
  #pendingBytes = 0;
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
   */
  admit(record: FileRecord): (() => void) | undefined {
    const { store } = this.#options;
    const stored = store.look(record.name);
    const bytes = record.stamp > (stored?.stamp ?? "") ? Math.max(0, growthOf(record, stored).bytes) : 0;
    if (!this.#fits([record], { bytes, newBytes: this.#takesSpace(record) ? 0 : bytes })) return undefined;
    this.#pendingBytes += bytes;
    return () => void (this.#pendingBytes -= bytes);
  }

  /**
   * The same for a change of many files. One that deletes files is admitted, unless bodies have to be fetched for it:
   * then the next pull brings its deletions.
   */
  admitsChange(records: readonly FileRecord[], growth: Growth): boolean {
    return (growth.newBytes === 0 && records.some(({ deleted }) => deleted)) || this.#fits(records, growth);
  }

  /** Whether the body of a record takes disk space already. A staged one counts as free space after its command. */
  #takesSpace(record: FileRecord): boolean {
    const { store } = this.#options;
    if (!hasLargeBody(record) || !store.hasBody(record.sha256)) return false;
    const [staged] = store.versions({ name: stagingFolder + record.sha256, limit: 1 });
    return staged === undefined || store.abandoned?.needs.isWanted(staged) !== false;
  }

  #fits(records: readonly FileRecord[], { bytes, newBytes }: Growth): boolean {
    const { store } = this.#options;
    const reserve = bytes > 0 && performance.now() >= this.#openUntil ? this.bytes : 0;
    if (reserve === 0) return true;
    // A body counts for the disk when it arrives, and for the quota when its record is written.
    const needed = reserve + this.#pendingBytes;
    const fitsDisk = (store.bytesLeft ?? Infinity) >= needed + Math.min(newBytes, bytes) ||
      !records.some((record) => store.bringsContent(record));
    const fits = fitsDisk && store.hasSpaceFor({ files: 0, bytes: needed + bytes });
    this.isHoldingBack ||= !fits;
    return fits;
  }
}

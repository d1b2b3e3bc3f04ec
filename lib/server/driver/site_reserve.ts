/**
 * The reserve of the site: space that a server for visitors keeps free for the next deploy. It refuses the copies of
 * private files that would take this space, if enough other servers have them (`RecordWrite.isSpare`). Such a file is
 * lacking here, as on a full disk. Older versions count as free space, so the reserve itself evicts nothing.
 */
import { type FileRecord, hasLargeBody } from "../../ring/file_record.ts";
import type { Store } from "../../storage/store.ts";
import { growthOf } from "../../storage/store_rules.ts";

/** The default reserve: a share of the disk or of `--max-bytes`, and at most so many bytes. */
const reserveShare = 0.1;
const reserveBytesMax = 1_000_000_000;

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

  constructor(options: SiteReserveOptions) {
    this.#options = options;
  }

  get bytes(): number {
    const { store, bytes, isNeeded } = this.#options;
    return isNeeded() ? bytes ?? Math.floor(Math.min(reserveShare * store.bytesInAll, reserveBytesMax)) : 0;
  }

  /**
   * Admits a spare copy unless it would take the reserve. Returns a function to call when its fetch or its write has
   * ended; `undefined` if it is refused.
   */
  admit(record: FileRecord): (() => void) | undefined {
    const { store } = this.#options;
    const stored = store.look(record.name);
    const bytes = record.stamp > (stored?.stamp ?? "") ? Math.max(0, growthOf(record, stored).bytes) : 0;
    const isOnDisk = hasLargeBody(record) && store.hasBody(record.sha256);
    if (!this.#fits([record], { bytes, isOnDisk })) return undefined;
    this.#pendingBytes += bytes;
    return () => void (this.#pendingBytes -= bytes);
  }

  /** The same for a change of many files, whose bodies are staged here. It adds so many `bytes`. */
  admitsChange(records: readonly FileRecord[], bytes: number): boolean {
    return records.some(({ deleted }) => deleted) || this.#fits(records, { bytes, isOnDisk: true });
  }

  #fits(records: readonly FileRecord[], { bytes, isOnDisk }: { bytes: number; isOnDisk: boolean }): boolean {
    const { store } = this.#options;
    const reserve = bytes > 0 ? this.bytes : 0;
    if (reserve === 0) return true;
    // A body counts for the disk when it arrives, and for the quota when its record is written.
    const needed = reserve + this.#pendingBytes;
    const fitsDisk = (store.bytesLeft ?? Infinity) >= needed + (isOnDisk ? 0 : bytes) ||
      !records.some((record) => store.bringsContent(record));
    const fits = fitsDisk && store.hasSpaceFor({ files: 0, bytes: needed + bytes });
    this.isHoldingBack ||= !fits;
    return fits;
  }
}

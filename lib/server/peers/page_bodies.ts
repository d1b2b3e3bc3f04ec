/**
 * Page bodies: small files that are sent along with a page of records, to a server that has none of them.
 *
 * Otherwise a server that joins would have to request each file separately. The digests in its COMPARE show which
 * buckets are empty: it has none of their files. On a slow link, a page with bodies may take so long that the other
 * server requests it again before it arrives. So the next pages are then sent without bodies.
 */
import {
  batchBodyBytes,
  bucketDigits,
  type FileRecord,
  isCarried,
  packBodies,
  unpackBodies,
} from "../../ring/file_record.ts";
import type { Compare, Page } from "../../ring/message.ts";
import { sha256Of, takeSmall } from "../../storage/body.ts";
import type { Store } from "../../storage/store.ts";
import { bucketOf } from "../../storage/store_rules.ts";

/** How many bytes of files are sent with one page. */
export const pageBodyBytesMax = 512 * 1024;

/** If the next page is requested later than this, the link is slow, in milliseconds. */
const pageMsMax = 500;

const emptyBucket = "0".repeat(bucketDigits);

/** Adds bodies to the pages that go out on one connection. */
export class PageBodies {
  readonly #store: Pick<Store, "openBody">;
  readonly #now: () => number;
  #compare: Compare | undefined;
  /** When the last page with bodies went out. */
  #sentAt: number | undefined;
  #isSlow = false;

  /** `now` is a clock in milliseconds that never goes back. */
  constructor(store: Pick<Store, "openBody">, now: () => number = () => performance.now()) {
    this.#store = store;
    this.#now = now;
  }

  /** Notes the request that the next page answers. */
  noteCompare(message: Compare): void {
    const waitedMs = this.#sentAt === undefined ? 0 : this.#now() - this.#sentAt;
    if (waitedMs > pageMsMax) this.#isSlow = true;
    this.#compare = message;
    this.#sentAt = undefined;
  }

  /**
   * The same page, with the bodies of its small files, if the other side needs all of them and this server has them.
   */
  add(page: Page): Page {
    if (this.#isSlow || !this.#isNew(page)) return page;
    const bytes = batchBodyBytes(page.records);
    if (bytes === undefined || bytes > pageBodyBytesMax) return page;
    const writes = page.records.map((record) => ({ record, body: this.#bodyOf(record) }));
    const isWhole = writes.every(({ record, body }) => !isSmallFile(record) || body !== undefined);
    const body = isWhole ? packBodies(writes) : undefined;
    if (body === undefined) return page;
    this.#sentAt = this.#now();
    return { ...page, body };
  }

  /** Whether the other side accepts bodies, and has nothing in the buckets of these records. */
  #isNew({ sequence, records }: Page): boolean {
    const compare = this.#compare;
    if (compare?.bodies !== true || compare.sequence !== sequence) return false;
    return records.every(({ name }) => compare.digests.startsWith(emptyBucket, bucketOf(name) * bucketDigits));
  }

  #bodyOf(record: FileRecord): Uint8Array | undefined {
    return isSmallFile(record) ? takeSmall(this.#store.openBody(record.sha256)) : undefined;
  }
}

/** Bodies that have arrived with pages, until their records are written. */
export class ArrivedBodies {
  /** The bodies of the last two pages. */
  #pages: readonly ReadonlyMap<string, Uint8Array>[] = [];

  /** Keeps the bodies of a page that have the hashes of their records. */
  take({ records, body }: Page): void {
    if (body === undefined) return;
    const bodies = new Map<string, Uint8Array>();
    for (const { record, body: own } of unpackBodies(records, body)) {
      if (own !== undefined && sha256Of(own) === record.sha256) bodies.set(record.sha256, own);
    }
    this.#pages = [bodies, ...this.#pages.slice(0, 1)];
  }

  /** The body of a record that is about to be written, if it has arrived with a page. */
  bodyOf(record: FileRecord): Uint8Array | undefined {
    if (this.#pages.length === 0 || !isSmallFile(record)) return undefined;
    const page = this.#pages.find((bodies) => bodies.has(record.sha256));
    const body = page?.get(record.sha256);
    return body?.length === record.size ? body : undefined;
  }

  /** Drops all. */
  clear(): void {
    this.#pages = [];
  }
}

function isSmallFile(record: FileRecord): boolean {
  return record.size > 0 && isCarried(record);
}

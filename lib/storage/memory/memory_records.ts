/** Records in memory, for `MemoryStore` and for the disk of the simulator. */
import { assert } from "../../ring/assert.ts";
import { bucketCount, type FileRecord, purgedFolder } from "../../ring/file_record.ts";
import { type Stamp, stampLast, stampMillis } from "../../ring/stamp.ts";
import type { RecordWrite, WriteOutcome } from "../../ring/step.ts";
import { BodyReferences } from "../body.ts";
import { MemoryVersions } from "./memory_versions.ts";
import { SortedNames } from "../sorted_list.ts";
import type { CompareOptions, EndedVersion, LogPage, ScanOptions } from "../store.ts";
import {
  bucketOf,
  compareName,
  decideWrite,
  dormantMax,
  keptBody,
  privateFact,
  readDifferingBuckets,
  RecordTotals,
  sortKeyDigits,
  sortKeyOf,
  type WriteContext,
} from "../store_rules.ts";
import {
  endedIn,
  formatLogCursor,
  hasVersions,
  isLogged,
  isStaged,
  purgedBefore,
  purgedBy,
  readLogCursor,
  type VersionOptions,
  versionsMaxAfter,
} from "../versions/version_rules.ts";

/** All records of a store, with their totals and the tombstones that were dropped. */
export class MemoryRecords {
  readonly totals = new RecordTotals();
  readonly versions: MemoryVersions;
  readonly #records = new Map<string, FileRecord>();
  readonly #names = new SortedNames();
  /**
   * The cursors of all records in the log of the store (`formatLogCursor`), and those of tombstones that may be
   * dropped.
   */
  readonly #log = new SortedNames();
  readonly #tombstones = new SortedNames();
  readonly #references = new BodyReferences();
  /** The names in each bucket, in the order of their sort keys. */
  readonly #buckets = Array.from({ length: bucketCount }, () => new SortedNames());
  /** The stamps of dropped tombstones by name, in the order in which they were dropped. */
  readonly #dormant = new Map<string, Stamp>();
  readonly #dormantMax: number;

  /** `max` is how many dropped tombstones are remembered; only tests set it. */
  constructor(options: VersionOptions, max = dormantMax) {
    this.#dormantMax = max;
    this.versions = new MemoryVersions(this, options);
  }

  get(name: string): FileRecord | undefined {
    return this.#records.get(name);
  }

  /** Whether a record or a version refers to a body. */
  needsBody(sha256: string): boolean {
    return this.#references.has(sha256) || this.versions.needsBody(sha256);
  }

  /** Whether a file has a body. */
  hasFileWith(sha256: string): boolean {
    return this.#references.has(sha256);
  }

  /** The names of the files that have a body. */
  namesWith(sha256: string): IteratorObject<string, undefined> {
    return this.#references.namesWith(sha256);
  }

  /** Whether a record brings the content of a file that no file or version has. */
  isNewContent(record: FileRecord): boolean {
    const sha256 = keptBody(record);
    return hasVersions(record.name) && sha256 !== undefined && !this.versions.isShared(sha256);
  }

  /** See {@linkcode Store.droppedStamp}. */
  droppedStamp(name: string): Stamp | undefined {
    return this.#dormant.get(name);
  }

  /** Every record, tombstones too, in the order of their names. */
  all(): FileRecord[] {
    return [...this.#names.from("")].flatMap((name) => this.#records.get(name) ?? []);
  }

  /** See {@linkcode Store.scan}. */
  scan({ limit, tombstones, ...range }: ScanOptions): FileRecord[] {
    assert(Number.isInteger(limit) && limit > 0, `a scan is limited to ${limit} records`);
    const records = this.#names.within(range).map((name) => this.#records.get(name)).filter((one) => one !== undefined);
    return records.filter(({ deleted }) => tombstones || !deleted).take(limit).toArray();
  }

  /** See {@linkcode Store.compare}. */
  compare(options: CompareOptions): FileRecord[] {
    const own = this.totals.bucketDigests;
    return readDifferingBuckets({ ...options, own }, (bucket, { after, limit }) => {
      const found: FileRecord[] = [];
      for (const key of this.#buckets[bucket]?.from(after === "" ? "" : keyOf(after)) ?? []) {
        if (found.length === limit) break;
        const record = this.#records.get(key.slice(sortKeyDigits));
        if (record !== undefined && record.name !== after) found.push(record);
      }
      return found;
    });
  }

  /** Stores the record of a write if it is accepted. The caller stores its body. */
  write(write: RecordWrite, body: Pick<WriteContext, "hasBody" | "hasSpaceFor">): WriteOutcome {
    const { name } = write.record;
    const isNewContent = this.isNewContent(write.record);
    const { outcome, record } = decideWrite(write, {
      previous: this.#records.get(name),
      findDropped: ({ name }) => this.#dormant.get(name),
      ...body,
    });
    if (isStaged(name)) {
      if (record !== undefined) this.versions.putStaged(record);
      return outcome;
    }
    if (record !== undefined) {
      this.set(record.name, record);
      const purged = purgedBy(record);
      if (purged !== undefined) {
        this.versions.purge(purged, record);
        const current = this.#records.get(purged);
        if (current !== undefined && current.stamp < purgedBefore(record)) this.versions.dropContent(current);
      }
    }
    const ended = endedIn(write, outcome);
    if (ended !== undefined) {
      const isGiven = (record: FileRecord) => record === write.record && write.body !== undefined;
      this.keep(this.versions.received(ended), {
        hasBody: (record) => isGiven(record) || body.hasBody(record),
        max: versionsMaxAfter(write.record, { isNewContent }),
      });
    }
    return outcome;
  }

  /** Keeps a version, and up to `max` of its name, unless its name was purged since or its body is missing. */
  keep(ended: EndedVersion, { hasBody, max }: Pick<WriteContext, "hasBody"> & { readonly max?: number }): void {
    const { record } = ended;
    const mark = this.#records.get(purgedFolder + record.name);
    const isPurged = mark !== undefined && !mark.deleted && purgedBefore(mark) > record.stamp;
    const isWhole = keptBody(record) === undefined || hasBody(record);
    if (isPurged) this.versions.dropContent(record);
    else if (isWhole) this.versions.add(ended, max);
  }

  /** See {@linkcode Store.history}. */
  history({ before = stampLast, limit }: { before?: string; limit: number }): LogPage {
    const { oldest, log } = this.versions;
    const cursors = new Set([this.#log, log].flatMap((log) => [...log.before(before).take(limit)]));
    const records = [...cursors].sort(compareName).reverse().slice(0, limit).flatMap((cursor) => {
      const { stamp, name } = readLogCursor(cursor);
      const current = this.#records.get(name);
      const versions = this.versions.of(name).map(({ record }) => record);
      const record = [current, ...versions].find((record) => record?.stamp === stamp);
      return record === undefined || stampMillis(stamp) <= oldest ? [] : [record];
    });
    const last = records.length < limit ? undefined : records.at(-1);
    return { records, ...(last && { next: formatLogCursor(last) }) };
  }

  /** Stores a record, or removes it if it is `undefined`. */
  set(name: string, record: FileRecord | undefined): void {
    const previous = this.#records.get(name);
    this.totals.add({ name, previous, record });
    this.#references.remove(previous);
    this.#references.add(record);
    if (previous !== undefined) {
      for (const list of this.#listsOf(previous)) list.remove(formatLogCursor(previous));
    }
    if (record !== undefined) {
      for (const list of this.#listsOf(record)) list.add(formatLogCursor(record));
      this.#records.set(name, record);
      if (previous !== undefined) return;
      this.#names.add(name);
      this.#buckets[bucketOf(name)]?.add(keyOf(name));
    } else if (previous !== undefined) {
      this.#records.delete(name);
      this.#names.remove(name);
      this.#buckets[bucketOf(name)]?.remove(keyOf(name));
    }
  }

  /** The lists of cursors that have a record. */
  #listsOf(record: FileRecord): readonly SortedNames[] {
    const { deleted, more } = record;
    const isDroppable = deleted === true && more?.includes(privateFact) !== true;
    return [isLogged(record) && this.#log, isDroppable && this.#tombstones].filter((list) => list !== false);
  }

  /** Drops up to `limit` tombstones whose stamps are not above `upTo`, the oldest first, and returns them. */
  collect({ upTo, limit }: { upTo: Stamp; limit: number }): FileRecord[] {
    assert(Number.isInteger(limit) && limit > 0, `a collection is limited to ${limit} records`);
    const dropped = [...this.#tombstones.from("").take(limit)].map(readLogCursor).flatMap(({ name, stamp }) =>
      stamp <= upTo ? this.#records.get(name) ?? [] : []
    );
    for (const record of dropped) {
      const { name, stamp } = record;
      this.set(name, undefined);
      this.keep({ record, ended: stampMillis(stamp) }, { hasBody: () => true, max: Infinity });
      this.#dormant.delete(name);
      this.#dormant.set(name, stamp);
      const [oldest] = this.#dormant.size > this.#dormantMax ? this.#dormant.keys() : [];
      if (oldest !== undefined) this.#dormant.delete(oldest);
    }
    return dropped;
  }

  /** Forgets the dropped tombstones. This simulates a disk that was restored from an old backup. */
  forgetDropped(): void {
    this.#dormant.clear();
  }
}

/** A text that sorts names by their sort keys, and then by their bytes. */
function keyOf(name: string): string {
  return sortKeyOf(name).toString(16).padStart(sortKeyDigits, "0") + name;
}

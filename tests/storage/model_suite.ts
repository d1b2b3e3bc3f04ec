/** Compares a store with a naive model, using random batches of writes. */
import { assert, assertEquals } from "@std/assert";
import { bucketCount, bucketDigits, type FileRecord } from "../../lib/ring/file_record.ts";
import type { Stamp } from "../../lib/ring/stamp.ts";
import type { RecordWrite, WriteOutcome } from "../../lib/ring/step.ts";
import type { ScanOptions, Store, StoreSummary } from "../../lib/storage/store.ts";
import fc from "../support/property.ts";
import { alterDigests, bucketOfName, compareHashes } from "./bucket_suite.ts";
import { bytesOf, inline, recordOf, sha256Of, stampAt, tombstone } from "./sample.ts";

/** In UTF-16, U+10000 (a surrogate pair) sorts before U+FFFD; in UTF-8, after it. */
const names = ["a", "a/b", "a/b/c", "a\u{10FFFF}", "b", "é", "\u{FFFD}", "\u{10000}", "\u{10000}a"];
const prefixes = ["", "a", "a/", "\u{10000}", "\u{10FFFF}", "b", "c"];
const bodies = [0, 1, 2, 300].map((size) => bytesOf(size));
const runs = 60;
/** A fixed seed, so that every run tests the same cases. */
const seed = 1;
/** The second one refers to a body whose record was replaced in the same batch. */
const modelSeeds = [seed, -1292412870];

/** All runs of a property use the same store, so each run writes to its own folder. */
let runCount = 0;

/** Defines the tests with `testWithStore`. */
export function testModel(testWithStore: (what: string, body: (store: Store) => void) => void): void {
  for (const seed of modelSeeds) {
    testWithStore(`behaves like a simple model, seed ${seed}`, (store) => {
      fc.assert(
        fc.property(
          fc.array(fc.tuple(fc.array(arbitraryWrite(), { maxLength: 6 }), arbitraryCollection()), { maxLength: 8 }),
          (raw) => {
            const folder = `${runCount++}/`;
            const model = new Model(store);
            for (const [writes, collection] of raw) {
              const batch = writes.map((write) => inFolder(write, folder));
              assertEquals(store.write(batch), model.write(batch));
              if (collection) assertEquals(store.collect(collection), model.collect(collection));
              assertEquals(store.summary(), model.summary());
              assertEquals(store.digests(), model.digests());
              assertEquals(store.load().highestStamp, model.highestStamp());
              for (const body of bodies) {
                assertEquals(store.hasBody(sha256Of(body)), model.hasBody(sha256Of(body)));
              }
            }
          },
        ),
        { numRuns: runs, seed },
      );
    });
  }

  testWithStore("lists names in the order of their bytes", (store) => {
    const model = new Model(store);
    const batch = names.map((name, i) => i % 4 === 3 ? tombstone(name, 1) : inline(name, { body: bytesOf(i) }));
    assertEquals(store.write(batch.toReversed()), model.write(batch.toReversed()));
    fc.assert(
      fc.property(arbitraryScan(), (options) => {
        assertEquals(store.scan(options), model.scan(options));
      }),
      { numRuns: 4 * runs, seed },
    );
  });

  testWithStore("compares in the order of the buckets and of the bytes of the names", (store) => {
    const folders = Array.from({ length: 99 }, (_, n) => `${n}/`);
    const batch = folders.flatMap((folder) =>
      names.map((name, i) => i % 4 === 3 ? tombstone(folder + name, 1) : inline(folder + name, { body: bytesOf(i) }))
    );
    const model = new Model(store);
    assertEquals(store.write(batch), model.write(batch));
    fc.assert(
      fc.property(arbitraryComparison(folders), ({ buckets, ...range }) => {
        const digests = alterDigests(store.digests(), buckets);
        assertEquals(store.compare({ digests, ...range }), model.compare({ buckets, ...range }));
      }),
      { numRuns: 4 * runs, seed },
    );
  });

  testWithStore("has a digest that does not depend on the order of the writes", (store) => {
    const empty = store.summary().digest;
    const writes = names.map((name, i) => inline(name, { stamp: i + 1, body: bytesOf(i) }));
    fc.assert(
      fc.property(fc.shuffledSubarray(writes, { minLength: writes.length }), fc.nat(), (shuffled, cut) => {
        const folder = `${runCount++}/`;
        const start = store.summary().digest;
        const ordered = writes.map((write) => inFolder(write, folder));
        const batch = shuffled.map((write) => inFolder(write, folder));
        const half = cut % batch.length;
        store.write(batch.slice(half));
        store.write(batch.slice(0, half));
        const added = naiveDigest(ordered.map(({ record }) => record));
        assertEquals(store.summary().digest, hex(BigInt(`0x${start}`) ^ added));
      }),
      { numRuns: runs, seed },
    );
    assert(store.summary().digest !== empty);
  });
}

function arbitraryWrite(): fc.Arbitrary<RecordWrite> {
  return fc.record({
    name: fc.constantFrom(...names),
    stamp: fc.integer({ min: 1, max: 12 }),
    body: fc.constantFrom(...bodies),
    kind: fc.constantFrom("inline", "inline", "reference", "delete"),
  }).map(({ name, stamp, body, kind }) => {
    if (kind === "delete") return tombstone(name, stamp);
    if (kind === "inline") return inline(name, { stamp, body });
    return { record: recordOf(name, { stamp, body }) };
  });
}

function arbitraryScan(): fc.Arbitrary<ScanOptions> {
  return fc.record({
    prefix: fc.constantFrom(...prefixes),
    after: fc.constantFrom("", "a/a", "zz", ...names),
    limit: fc.integer({ min: 1, max: names.length + 1 }),
    tombstones: fc.boolean(),
  });
}

function arbitraryCollection(): fc.Arbitrary<Collection | undefined> {
  return fc.option(
    fc.record({ upTo: fc.integer({ min: 0, max: 12 }).map(stampAt), limit: fc.integer({ min: 1, max: 4 }) }),
    { nil: undefined },
  );
}

function arbitraryComparison(folders: readonly string[]): fc.Arbitrary<Comparison> {
  const name = fc.tuple(fc.constantFrom(...folders), fc.constantFrom(...names));
  return fc.record({
    buckets: fc.uniqueArray(fc.nat({ max: bucketCount - 1 })),
    after: fc.oneof(fc.constantFrom("", "zz"), name.map(([folder, name]) => folder + name)),
    limit: fc.integer({ min: 1, max: 2 * names.length }),
  });
}

function inFolder({ record, ...rest }: RecordWrite, folder: string): RecordWrite {
  return { ...rest, record: { ...record, name: folder + record.name } };
}

/** The options of `Store.collect`. */
interface Collection {
  readonly upTo: Stamp;
  readonly limit: number;
}

/** Selects the records to compare: those of these buckets. */
interface Comparison {
  readonly buckets: readonly number[];
  readonly after: string;
  readonly limit: number;
}

/** A simple and slow model of a store. */
class Model {
  readonly #records = new Map<string, FileRecord>();
  readonly #dropped = new Map<string, FileRecord>();
  #bodies: Set<string>;
  #highestStamp: Stamp;

  /** Starts with the records that are already in the store. */
  constructor(store: Store) {
    const records = store.scan({ limit: Number.MAX_SAFE_INTEGER, tombstones: true });
    for (const record of records) this.#records.set(record.name, record);
    this.#bodies = this.#referredTo();
    this.#highestStamp = store.load().highestStamp;
  }

  write(batch: readonly RecordWrite[]): WriteOutcome[] {
    const outcomes = batch.map((write) => this.#writeOne(write));
    this.#bodies = this.#referredTo();
    return outcomes;
  }

  scan({ prefix = "", after = "", limit, tombstones }: ScanOptions): FileRecord[] {
    return [...this.#records.values()].filter(({ name }) => name.startsWith(prefix) && compareBytes(name, after) > 0)
      .filter(({ deleted }) => tombstones || !deleted).sort((a, b) => compareBytes(a.name, b.name)).slice(0, limit);
  }

  compare({ buckets, after, limit }: Comparison): FileRecord[] {
    const isAfter = (name: string) => after === "" || compareHashes(name, after) > 0;
    return [...this.#records.values()].filter(({ name }) => buckets.includes(bucketOfName(name)) && isAfter(name)).sort(
      (a, b) => compareHashes(a.name, b.name),
    ).slice(0, limit);
  }

  collect({ upTo, limit }: Collection): number {
    const dropped = [...this.#records.values()].filter(({ deleted, stamp }) => deleted && stamp <= upTo).sort((a, b) =>
      compareBytes(a.stamp, b.stamp) || compareBytes(a.name, b.name)
    ).slice(0, limit);
    for (const tombstone of dropped) {
      this.#records.delete(tombstone.name);
      this.#dropped.set(tombstone.name, tombstone);
    }
    return dropped.length;
  }

  digests(): string {
    const digests = new Array<bigint>(bucketCount).fill(0n);
    for (const record of this.#records.values()) {
      const { bucket } = hashesOf(record);
      digests[bucket] = (digests[bucket] ?? 0n) ^ naiveDigest([record]);
    }
    return digests.map((digest) => hex(digest).slice(0, bucketDigits)).join("");
  }

  summary(): StoreSummary {
    const records = [...this.#records.values()];
    const files = records.filter(({ deleted }) => !deleted);
    return {
      files: files.length,
      bytes: files.reduce((sum, { size }) => sum + size, 0),
      digest: hex(naiveDigest(records)),
    };
  }

  highestStamp(): Stamp {
    return this.#highestStamp;
  }

  hasBody(sha256: string): boolean {
    return sha256 === sha256Of(new Uint8Array(0)) || this.#bodies.has(sha256);
  }

  #writeOne({ record, body }: RecordWrite): WriteOutcome {
    const dropped = this.#dropped.get(record.name);
    const isBack = !record.deleted && !this.#records.has(record.name);
    if (isBack && dropped !== undefined && dropped.stamp > record.stamp) {
      this.#records.set(record.name, dropped);
    }
    const previous = this.#records.get(record.name);
    if (previous !== undefined && previous.stamp >= record.stamp) {
      return { outcome: "superseded", previous };
    }
    const isThere = record.deleted || body !== undefined || this.hasBody(record.sha256);
    if (!isThere) return { outcome: "bodyMissing" };
    this.#records.set(record.name, record);
    if (record.stamp > this.#highestStamp) this.#highestStamp = record.stamp;
    if (body !== undefined) this.#bodies.add(record.sha256);
    return previous === undefined ? { outcome: "stored" } : { outcome: "stored", previous };
  }

  #referredTo(): Set<string> {
    return new Set([...this.#records.values()].map(({ sha256 }) => sha256));
  }
}

function naiveDigest(records: readonly FileRecord[]): bigint {
  return records.reduce((digest, record) => digest ^ hashesOf(record).whole, 0n);
}

/** The model needs the hashes of all its records after each batch. */
const hashes = new WeakMap<FileRecord, { readonly whole: bigint; readonly bucket: number }>();

function hashesOf(record: FileRecord) {
  return hashes.getOrInsertComputed(record, ({ name, stamp, sha256 }) => ({
    whole: BigInt(`0x${sha256Of([name, stamp, sha256].join("\0"))}`),
    bucket: bucketOfName(name),
  }));
}

function hex(digest: bigint): string {
  return digest.toString(16).padStart(64, "0");
}

function compareBytes(a: string, b: string): number {
  const [left, right] = [new TextEncoder().encode(a), new TextEncoder().encode(b)];
  for (let i = 0; i < Math.min(left.length, right.length); i++) {
    const difference = (left[i] ?? 0) - (right[i] ?? 0);
    if (difference !== 0) return difference;
  }
  return left.length - right.length;
}

/**
 * The rules that all stores share: the one on disk, the one in memory, and the disk of the simulator.
 *
 * - `decideWrite` decides whether a write is stored, and why not.
 * - `RecordTotals` counts files and bytes, and keeps the digests by which two servers compare their records.
 * - `readDifferingBuckets` finds the records in which two servers differ.
 * - `Quota` limits how many files a store may hold, and how many bytes.
 *
 * Records are divided into `bucketCount` buckets, each with a digest of its own. The bucket of a name is the
 * first byte of its SHA-256. Its sort key, the first six bytes, is the order in which records are compared. Names
 * with the same sort key are in the order of their bytes (`compareName`).
 */
import { hash } from "node:crypto";
import { internalNames } from "../protocol/internal_files/names.ts";
import { factOf } from "../protocol/records/facts.ts";
import { isInternalFile } from "../protocol/records/name.ts";
import { assert } from "../ring/assert.ts";
import {
  bucketCount,
  bucketDigits,
  type FileRecord,
  inlineBytesMax,
  purgedFolder,
  tombstoneOf,
} from "../ring/file_record.ts";
import { type Stamp, stampZero } from "../ring/stamp.ts";
import type { RecordWrite, WriteOutcome } from "../ring/step.ts";
import type { CompareOptions, StoreSummary } from "./store.ts";
import { bytesOfVersion, fileNameOf, isStaged } from "./versions/version_rules.ts";

/** The state of a store that {@linkcode decideWrite} needs. */
export interface WriteContext {
  /** The stored record of the same name. */
  readonly previous: FileRecord | undefined;
  /**
   * Finds the stamp of a dropped tombstone with the name of this record ({@linkcode dormantMax}). It may leave
   * out a stamp that is lower than that of the record.
   */
  readonly findDropped: (record: FileRecord) => Stamp | undefined;
  /** Whether the store has the body of a record, with the size that the record states. */
  readonly hasBody: (record: FileRecord) => boolean;
  /** Whether the store may grow by this much. Not called for tombstones, which are always stored. */
  readonly hasSpaceFor: (growth: Amount) => boolean;
}

/** The answer to a write, and the record to store instead of `previous`, if any. */
export interface WriteDecision {
  readonly outcome: WriteOutcome;
  readonly record?: FileRecord;
}

/**
 * The most dropped tombstones whose stamps a store remembers: they are "dormant".
 *
 * A server may return with an old disk, for example from a backup, that has files deleted since. The store recognises
 * such a file by its dormant tombstone. This tombstone becomes a record again, and spreads until the file is deleted on
 * all servers. A dormant tombstone takes a tenth of the space, and does not count in any digest.
 *
 * Source: Demers et al., "Epidemic Algorithms for Replicated Database Maintenance", 1987, section 2.1.
 */
export const dormantMax = 1_000_000;

/**
 * Decides whether to store the record of a write. The newest record of a name wins, on all servers.
 *
 * A record that is stored already is accepted again if its body was lost.
 */
export function decideWrite(write: RecordWrite, context: WriteContext): WriteDecision {
  assertInlineBody(write);
  const { record } = write;
  const { previous, findDropped, hasBody, hasSpaceFor } = context;
  if (previous === undefined && !record.deleted) {
    const stamp = findDropped(record);
    if (stamp !== undefined && stamp > record.stamp) {
      const tombstone = tombstoneOf(record.name, stamp);
      return { outcome: { outcome: "superseded", previous: tombstone }, record: tombstone };
    }
  }
  if (previous !== undefined && previous.stamp >= record.stamp) {
    const body = keptBody(record);
    const isBodyLost = previous.stamp === record.stamp && body !== undefined &&
      body === keptBody(previous) && !hasBody(record);
    if (!isBodyLost) return { outcome: { outcome: "superseded", previous } };
  }
  if (!record.deleted && !hasSpaceFor(growthOf(record, previous))) {
    return { outcome: { outcome: "full" } };
  }
  if (needsStoredBody(write) && !hasBody(record)) return { outcome: { outcome: "bodyMissing" } };
  const replaced = previous === undefined ? {} : { previous };
  return { outcome: { outcome: "stored", ...replaced }, record };
}

/** Whether a write relies on a body that should be in the store already. */
export function needsStoredBody({ record, body }: RecordWrite): boolean {
  return !record.deleted && record.size > 0 && body === undefined;
}

/** The hash of the body that a store keeps for a record: none for a tombstone or an empty file. */
export function keptBody(record: FileRecord | undefined): string | undefined {
  return record === undefined || record.deleted || record.size === 0 ? undefined : record.sha256;
}

/** Whether a record has the content of a user's file: the file itself, a part of its upload, or its staged body. */
export function isContent(record: Pick<FileRecord, "name" | "more">): boolean {
  const { name } = record;
  if (isStaged(name)) return factOf(record, "isContent") === true;
  return !isInternalFile(name) || name.startsWith(internalNames.parts);
}

/** Whether a file has bytes of an unfinished upload. The claim and the result of an upload of known size have none. */
export function isPart({ name }: Pick<FileRecord, "name">): boolean {
  const { parts, claims, finishedUploads } = internalNames;
  return name.startsWith(parts) && !name.startsWith(claims) && !name.startsWith(finishedUploads);
}

/** Whether a file is the result of a multipart upload. It is written while the parts still take their space. */
export function isUploadResult({ name }: Pick<FileRecord, "name">): boolean {
  return name.startsWith(internalNames.parts) && name.endsWith("/result");
}

/**
 * The small files that a full ring needs: to purge, to admit a computer or a server, to undo safely, to keep HTTPS working, to
 * note a deploy, and to report its mirrors.
 */
const foldersOutsideQuota = [
  purgedFolder,
  internalNames.computers,
  internalNames.computerUses,
  internalNames.invitations,
  internalNames.lastCommands,
  internalNames.certificates,
  internalNames.deploys,
  internalNames.mirrors,
];

/** Whether a store accepts a record although its quota is reached. Staged files have their own limit (`shared_quota.ts`). */
export function isOutsideQuota({ name }: Pick<FileRecord, "name">): boolean {
  return isStaged(name) || isUploadResult({ name }) || foldersOutsideQuota.some((folder) => name.startsWith(folder));
}

/** Checks the size of a body that comes with its record. Its hash was checked when it was received. */
function assertInlineBody({ record, body }: RecordWrite): void {
  if (body === undefined) return;
  assert(body.length <= inlineBytesMax, `an inline body has ${body.length} bytes`);
  assert(
    body.length === record.size,
    `the inline body of "${record.name}" has ${body.length} bytes, its record says ${record.size}`,
  );
}

/** A record that replaces another, is the first of its name, or is dropped. */
export interface RecordChange {
  readonly name: string;
  readonly previous: FileRecord | undefined;
  readonly record: FileRecord | undefined;
  /** The sort key of the name, if it is known. */
  readonly sortKey?: number;
}

const bucketBytes = bucketDigits / 2;

/** The bytes of the digests of all buckets. */
export const bucketsBytes = bucketCount * bucketBytes;

/** Hexadecimal digits in a sort key. */
export const sortKeyDigits = 12;

/** How many sort keys there are in a bucket. */
const bucketSortKeys = 2 ** 40;

/** The bits of a record's hash that do not count in the digest of its bucket. */
const bitsBelowBucket = 192n;

/**
 * The totals of all records of a store, updated with each change, which saves reading all records.
 *
 * The digests are XORs of the hashes of records. So the order of changes does not matter: two stores with the same
 * records have the same digests.
 */
export class RecordTotals {
  /** Files, tombstones not counted. */
  files: number;
  /** Bytes in all files; a body that several files share counts once for each. */
  bytes: number;
  /** The XOR of SHA-256(`name \0 stamp \0 sha256`) over all records, tombstones too. */
  digest: bigint;
  /** The XOR of the first 64 bits of these hashes for each bucket, 8 bytes each, big endian. */
  buckets: Uint8Array;
  /** The highest stamp that any record has had. It stays when that record is dropped. */
  highestStamp: Stamp;
  /** The space that versions take ({@linkcode bytesOfVersion}). All other totals leave out versions. */
  versionBytes: number;
  /** See `Store.versionsFrom`. */
  versionsFrom: number;

  constructor(totals: Partial<RecordTotals> = {}) {
    this.files = totals.files ?? 0;
    this.bytes = totals.bytes ?? 0;
    this.digest = totals.digest ?? 0n;
    this.buckets = totals.buckets?.slice() ?? new Uint8Array(bucketsBytes);
    this.highestStamp = totals.highestStamp ?? stampZero;
    this.versionBytes = totals.versionBytes ?? 0;
    this.versionsFrom = totals.versionsFrom ?? 0;
  }

  /** Counts a change of a record, or of a version under its own name ({@linkcode versionNameOf}). */
  add({ name, previous, record, sortKey }: RecordChange): void {
    const fileName = fileNameOf(name);
    // Staged files are not counted. A stored one may have its plain name.
    if (isStaged(fileName ?? name)) return;
    if (fileName !== undefined) {
      // A stored total may count less for versions with long names.
      const growth = bytesOfVersion(record) - bytesOfVersion(previous);
      this.versionBytes = Math.max(0, this.versionBytes + growth);
      return;
    }
    const hashes = this.#count(previous, -1) ^ this.#count(record, +1);
    this.digest ^= hashes;
    const { buffer, byteOffset } = this.buckets;
    const bucket = new DataView(buffer, byteOffset + bucketAt(sortKey ?? sortKeyOf(name)) * bucketBytes);
    bucket.setBigUint64(0, bucket.getBigUint64(0) ^ (hashes >> bitsBelowBucket));
  }

  /** The digests of all buckets, each of `bucketDigits` hexadecimal digits. */
  get bucketDigests(): string {
    return this.buckets.toHex();
  }

  get summary(): StoreSummary {
    const { files, bytes, digest } = this;
    return { files, bytes, digest: digest.toString(16).padStart(64, "0") };
  }

  /** Whether another store with these totals has the same records. */
  equals(other: RecordTotals): boolean {
    return this.files === other.files && this.bytes === other.bytes &&
      this.versionBytes === other.versionBytes &&
      this.digest === other.digest && this.bucketDigests === other.bucketDigests;
  }

  /** Adds or subtracts a record, and returns its hash. */
  #count(record: FileRecord | undefined, sign: 1 | -1): bigint {
    if (record === undefined) return 0n;
    const { stamp, size, deleted } = record;
    if (!deleted) {
      this.files += sign;
      this.bytes += sign * size;
    }
    this.highestStamp = higherStamp(this.highestStamp, stamp);
    return hashRecord(record);
  }
}

/** Leaves out `modified` and `more`: stored digests lack them, and all servers have to compute the same ones. */
function hashRecord({ name, stamp, sha256 }: FileRecord): bigint {
  return BigInt(`0x${hash("sha256", `${name}\0${stamp}\0${sha256}`, "hex")}`);
}

/** The digest that a store would have without one of its records. */
export function digestWithout(digest: string, record: FileRecord): string {
  return (BigInt(`0x${digest}`) ^ hashRecord(record)).toString(16).padStart(digest.length, "0");
}

/**
 * A tombstone with this text in its field `more` is never dropped: it keeps the name of a deleted file or folder
 * private (`lib/files/access/private_folders.ts`).
 */
export const privateFact = '"acl":"private"';

/** The higher one of two stamps. */
export function higherStamp(a: Stamp, b: Stamp): Stamp {
  return a > b ? a : b;
}

/** The sort key of a name among all names when two stores are compared. */
export function sortKeyOf(name: string): number {
  return parseInt(hash("sha256", name, "hex").slice(0, sortKeyDigits), 16);
}

/** The first sort key of a bucket. */
export function firstSortKeyOf(bucket: number): number {
  return bucket * bucketSortKeys;
}

/** The bucket of a name, from 0. */
export function bucketOf(name: string): number {
  return bucketAt(sortKeyOf(name));
}

function bucketAt(sortKey: number): number {
  return Math.floor(sortKey / bucketSortKeys);
}

const surrogateFirst = 0xd800;
const surrogateLast = 0xdfff;

/**
 * Compares names by their bytes as UTF-8, like SQLite's BINARY collation: negative if `a` comes first.
 *
 * JavaScript's `<` compares UTF-16 units instead. It puts a character above U+FFFF, which is a pair of
 * surrogates (U+D800–U+DFFF), before U+E000–U+FFFF.
 */
export function compareName(a: string, b: string): number {
  const length = Math.min(a.length, b.length);
  for (let i = 0; i < length; i++) {
    const unitA = a.charCodeAt(i);
    const unitB = b.charCodeAt(i);
    if (unitA === unitB) continue;
    return Number(isSurrogate(unitA)) - Number(isSurrogate(unitB)) || unitA - unitB;
  }
  return a.length - b.length;
}

function isSurrogate(unit: number): boolean {
  return unit >= surrogateFirst && unit <= surrogateLast;
}

/** Selects records of one bucket. */
export interface BucketRange {
  /** Only names after this one. */
  readonly after: string;
  readonly limit: number;
}

/**
 * Reads the records of the buckets whose digests differ from `own`, bucket by bucket. `read` returns the records
 * of one bucket in the order of their sort keys.
 */
export function readDifferingBuckets(
  { own, digests, after, limit }: CompareOptions & { own: string },
  read: (bucket: number, range: BucketRange) => readonly FileRecord[],
): FileRecord[] {
  assert(Number.isInteger(limit) && limit > 0, `a comparison is limited to ${limit} records`);
  assert(digests.length === own.length, `the digests have ${digests.length} digits`);
  const found: FileRecord[] = [];
  const first = after === "" ? 0 : bucketOf(after);
  for (let bucket = first; bucket < bucketCount && found.length < limit; bucket++) {
    const [start, end] = [bucket * bucketDigits, (bucket + 1) * bucketDigits];
    if (digests.slice(start, end) === own.slice(start, end)) continue;
    const range = { after: bucket === first ? after : "", limit: limit - found.length };
    for (const record of read(bucket, range)) found.push(record);
  }
  return found;
}

/** The most files that a store may hold by default. */
export const filesMaxDefault = 10_000_000;

/** Limits what a store may hold. */
export interface QuotaOptions {
  /** Bytes in all files; a body that several files share counts once for each. Unlimited if absent. */
  readonly bytesMax?: number | undefined;
  /** Files, tombstones not counted; {@linkcode filesMaxDefault} if absent. */
  readonly filesMax?: number | undefined;
}

/** Files, and the bytes in them: how much a store holds, or by how much it grows. */
export interface Amount {
  readonly files: number;
  readonly bytes: number;
}

/**
 * The quota of one store.
 *
 * A write that would exceed it is refused like on a full disk. A write that does not make the store larger is
 * always accepted: a file can be deleted, or replaced by one that is not larger, even over the quota.
 */
export class Quota {
  readonly bytesMax: number;
  readonly #filesMax: number;
  /** The last growth that was refused, but at most the size of a small file. */
  #refused: Amount | undefined;

  constructor({ bytesMax = Infinity, filesMax = filesMaxDefault }: QuotaOptions = {}) {
    this.bytesMax = bytesMax;
    this.#filesMax = filesMax;
  }

  /** Whether the store may grow by this much. Remembers a refusal: see `isReached`. */
  accepts(held: Amount, growth: Amount): boolean {
    if (this.allows(held, growth)) return true;
    // A file that is too large for an empty store does not mean that other files are refused.
    if (growth.bytes <= this.bytesMax) {
      this.#refused = { files: growth.files, bytes: Math.min(growth.bytes, inlineBytesMax) };
    }
    return false;
  }

  /** Whether the quota is reached: from the first refusal until such a file would be accepted again. */
  isReached(held: Amount): boolean {
    if (this.#refused !== undefined && this.allows(held, this.#refused)) this.#refused = undefined;
    return this.#refused !== undefined;
  }

  /** How many more bytes the store may hold. */
  bytesLeft({ bytes }: Amount): number {
    return Math.max(0, this.bytesMax - bytes);
  }

  /** Whether the store may grow by this much. A refusal is not remembered. */
  allows(held: Amount, growth: Amount): boolean {
    return (growth.files <= 0 || held.files + growth.files <= this.#filesMax) &&
      (growth.bytes <= 0 || held.bytes + growth.bytes <= this.bytesMax);
  }
}

/** How much a store grows when `record` replaces `previous`. */
export function growthOf(record: Pick<FileRecord, "size" | "deleted">, previous: FileRecord | undefined): Amount {
  const [after, before] = [amountOf(record), amountOf(previous)];
  return { files: after.files - before.files, bytes: after.bytes - before.bytes };
}

function amountOf(record: Pick<FileRecord, "size" | "deleted"> | undefined): Amount {
  if (record === undefined || record.deleted === true) return { files: 0, bytes: 0 };
  return { files: 1, bytes: record.size };
}

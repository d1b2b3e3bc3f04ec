/**
 * The disk of a simulated server, and what survives a crash.
 *
 * Records and their older versions are kept by the code of `MemoryStore`, which also decides when a body is removed.
 * Only durability is simulated:
 *
 * - A record can be read as soon as it is written, and is durable after the next `sync` or `save`.
 * - `lose` returns every record to its state at the last sync. Versions stay: none is missing afterwards, but some may
 *   belong to writes that were lost.
 * - A full disk refuses files. It still takes tombstones and the list of members, like a real store.
 *
 * A large body is represented by a small one under the hash of the large one: the core sees only its size.
 */
import { createHash } from "node:crypto";
import type { EffectOf, ResultOf } from "../ring/effects.ts";
import { changeName, emptySha256, type FileRecord } from "../ring/file_record.ts";
import type { MemberId } from "../ring/membership/member.ts";
import type { PackedFile } from "../ring/pack.ts";
import { type DueEntry, mergeDue } from "../ring/repair/due_set.ts";
import type { SavedPrivateDue } from "../ring/repair/private_due.ts";
import { type Stamp, stampZero } from "../ring/stamp.ts";
import type { PathRange, RecordWrite, SavedRing, StoredRing, WriteOutcome } from "../ring/step.ts";
import { BodyCleaner } from "../storage/body.ts";
import { type ComparedStore, comparePage, pageDigests } from "../storage/compared_pages.ts";
import { MemoryRecords } from "../storage/memory/memory_records.ts";
import type { EndedVersion } from "../storage/store.ts";
import { compareName, higherStamp, keptBody } from "../storage/store_rules.ts";

/** The most records in a page: fewer than the core asks for, so that there are several pages. */
const pageMax = 2;

/** SHA-256 of bytes, or of a text as UTF-8, in lower-case hexadecimal digits. */
export function sha256(text: string | Uint8Array): string {
  return createHash("sha256").update(text).digest("hex");
}

/** A body with its hash and size. */
export function fileOf(content: string | Uint8Array): PackedFile {
  const body = typeof content === "string" ? new TextEncoder().encode(content) : content;
  return { sha256: sha256(body), size: body.length, body };
}

/** The disk of one server. */
export class Disk {
  #ring: SavedRing = { incarnation: 0, members: [], stampCeiling: stampZero };
  /** A simulation is too short for a version to expire. */
  readonly #records = new MemoryRecords({ date: () => 0 });
  /** The part of a store that a comparison reads. */
  readonly compared: ComparedStore = {
    look: (name) => this.look(name),
    scan: (options) => this.#records.scan(options),
    digests: () => this.digests,
    compare: (options) => this.#records.compare(options),
  };
  readonly #due = new Map<string, DueEntry>();
  readonly #privateDue = new Map<string, DueEntry>();
  #log: Omit<SavedPrivateDue, "entries"> | undefined;
  readonly #bodies = new Map<string, Uint8Array>();
  readonly #cleaner = new BodyCleaner({
    isNeeded: (sha256) => this.#records.needsBody(sha256),
    remove: (sha256) => this.#bodies.delete(sha256),
    now: () => 0,
  });
  /** The durable records of the names that were written since the last sync. */
  readonly #unsynced = new Map<string, FileRecord | undefined>();
  #durableStamp: Stamp = stampZero;
  /** Whether there is no space for another file. */
  isFull = false;
  /** Present if a full disk has space for some files. */
  stillFits: ((name: string) => boolean) | undefined;
  /** Whether a full disk refuses a change if one of its files does not fit. Otherwise one that fits is enough. */
  needsAllToFit = false;
  /** Whether it keeps the rest of its space for the site, and so refuses spare copies. */
  keepsReserve = false;
  /** The names that a scrub would report as damaged. */
  readonly damaged = new Set<string>();
  wasDamaged = false;
  /** Whether the next sync fails. Afterwards the records may be durable or not. */
  failsNextSync = false;

  /** Made when a server starts for the first time. */
  constructor(readonly id: MemberId) {}

  /** The highest stamp of all records that this disk has ever held. */
  get highestStamp(): Stamp {
    return this.#records.totals.highestStamp;
  }

  /** The digest of all records, as in `StoreSummary`. */
  get digest(): string {
    return this.#records.totals.summary.digest;
  }

  /** How many files it has. */
  get fileCount(): number {
    return this.#records.totals.summary.files;
  }

  /** The digests of all buckets, as in `Store`. */
  get digests(): string {
    return this.#records.totals.bucketDigests;
  }

  /** Every record, tombstones too, in the order of their names. */
  get records(): readonly FileRecord[] {
    return this.#records.all();
  }

  /** The older versions of a file, the newest first. */
  versions(name: string): readonly EndedVersion[] {
    return this.#records.versions.of(name);
  }

  load(): StoredRing {
    const { stampCeiling, ...saved } = this.#ring;
    const due = this.#due.size > 0 && { due: { entries: [...this.#due.values()], omittedAt: [] } };
    const log = this.#log && { privateDue: { ...this.#log, entries: [...this.#privateDue.values()] } };
    return { ...saved, ...due, ...log, highestStamp: higherStamp(stampCeiling, this.highestStamp) };
  }

  /** Saves the private due records. Unlike a `save`, this makes no other record durable. */
  log({ entries, areAll, holders, named, incarnation }: SavedPrivateDue): void {
    if (areAll) this.#privateDue.clear();
    mergeDue(this.#privateDue, entries);
    this.#log = areAll && entries.length === 0 ? undefined : { holders, named, incarnation };
  }

  save({ due, ...ring }: SavedRing): void {
    mergeDue(this.#due, due?.entries ?? []);
    this.#ring = ring;
    this.sync();
  }

  /** Loses the log of private due records. */
  loseLog(): void {
    this.#privateDue.clear();
    this.#log = undefined;
  }

  /** Makes all records durable. */
  sync(): void {
    this.#unsynced.clear();
    this.#durableStamp = this.highestStamp;
    this.#cleaner.beginSync()();
  }

  /** Loses everything that was written since the last sync. */
  lose(): void {
    const lost = [...this.#unsynced.keys()].flatMap((name) => keptBody(this.look(name)) ?? []);
    for (const [name, record] of this.#unsynced) this.#records.set(name, record);
    this.#cleaner.release(lost);
    this.#unsynced.clear();
    this.#records.totals.highestStamp = this.#durableStamp;
  }

  /** Returns the record that a crash would leave. */
  lookDurable(name: string): FileRecord | undefined {
    return this.#unsynced.has(name) ? this.#unsynced.get(name) : this.look(name);
  }

  look(name: string): FileRecord | undefined {
    return this.#records.get(name);
  }

  /** Returns one page of the records that differ. */
  compare(
    range: Omit<EffectOf<"compare">, "type" | "token">,
    listed = this.compared,
  ): ResultOf<"compared"> {
    const limit = Math.min(range.limit, pageMax);
    return comparePage(listed, { ...range, limit });
  }

  pageDigests(range: PathRange, listed = this.compared): readonly string[] {
    return pageDigests(listed, { ...range, limit: pageMax });
  }

  /** Drops tombstones durably, as in `Store`, and returns them in the order of their names. */
  collect(options: { upTo: Stamp; limit: number }): readonly FileRecord[] {
    this.sync();
    return this.#records.collect(options).sort((a, b) => compareName(a.name, b.name));
  }

  /** Damages the record of a name, or its body: the disk does not have it any more. */
  damage(name: string, part: "record" | "body"): void {
    this.#unsynced.delete(name);
    this.damaged.add(name);
    this.wasDamaged = true;
    if (part === "body") this.#bodies.delete(this.look(name)?.sha256 ?? "");
    else this.#records.set(name, undefined);
  }

  /** Copies all files with their bodies. */
  backup(): readonly RecordWrite[] {
    return this.records.filter(({ deleted }) => !deleted).map((record) => {
      const body = this.#bodies.get(record.sha256);
      return body === undefined ? { record } : { record, body };
    });
  }

  /** Writes the files of a backup, and forgets which tombstones were dropped since. */
  restore(files: readonly RecordWrite[]): void {
    this.#records.forgetDropped();
    this.wasDamaged = true;
    this.write(files);
    this.sync();
  }

  hasBody(hash: string): boolean {
    return hash === emptySha256 || this.#bodies.has(hash);
  }

  body(hash: string): Uint8Array | undefined {
    return this.#bodies.get(hash);
  }

  /** Stores a body, and returns whether there was space for it. */
  putBody(hash: string, body: Uint8Array): boolean {
    if (this.isFull && this.stillFits === undefined) return false;
    this.#bodies.set(hash, body);
    this.#cleaner.noteArrival(hash);
    return true;
  }

  /** Writes records, as in `Store`: they are durable after the next sync. */
  write(batch: readonly RecordWrite[]): readonly WriteOutcome[] {
    const replaced = new Set<string>();
    const writeOne = (write: RecordWrite, { isDecided = false } = {}): WriteOutcome => {
      const { record: { name, sha256 }, body, listed } = write;
      const isHeldBack = this.keepsReserve && write.isSpare && (this.look(name)?.stamp ?? "") < write.record.stamp;
      if (isHeldBack) return { outcome: "full" };
      if (listed !== undefined) {
        const fits = ({ name }: FileRecord) => this.stillFits?.(name);
        if (this.isFull && !(this.needsAllToFit ? listed.every(fits) : listed.some(fits))) return { outcome: "full" };
        for (const record of listed) writeOne({ record }, { isDecided: true });
        return { outcome: "stored" };
      }
      // Not all bodies of a change are here.
      if (name === changeName) return { outcome: "bodyMissing" };
      const previous = this.look(name);
      const outcome = this.#records.write(write, {
        hasBody: ({ sha256 }) => this.hasBody(sha256),
        hasSpaceFor: () => !this.isFull || isDecided || this.stillFits?.(name) === true,
      });
      const isChanged = this.look(name) !== previous;
      if (isChanged && !this.#unsynced.has(name)) this.#unsynced.set(name, previous);
      const isStored = outcome.outcome === "stored";
      if (body !== undefined && (isStored || this.#records.versions.needsBody(sha256))) {
        this.#bodies.set(sha256, body);
      }
      const previousBody = isStored ? keptBody(outcome.previous) : undefined;
      if (previousBody !== undefined) replaced.add(previousBody);
      return outcome;
    };
    const outcomes = batch.map((write) => writeOne(write));
    this.#cleaner.noteCommit();
    this.#cleaner.noteWritten(batch, { outcomes, replaced });
    this.#cleaner.release(this.#records.versions.takeDropped());
    return outcomes;
  }
}

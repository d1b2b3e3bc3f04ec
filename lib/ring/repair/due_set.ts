/**
 * A set of due records: records that a server knows of, but has not stored. Their bodies are on their way, or do not
 * fit. A server has two sets: for its site (`due_records.ts`), and for all other files of users (`private_due.ts`).
 *
 * A due record counts at once, as a file whose body is elsewhere. So the content that it replaces is never served again.
 *
 * - A record is *confirmed* if it is in a list of another server, or in a write that another server has stored. It stays
 *   due until the disk has it, or a newer record.
 * - A record is *unconfirmed* if its write may be stored nowhere, or if it has arrived without the records that it builds
 *   on. It is dropped when all its holders have listed without it.
 */
import { type FileRecord, newerOf } from "../file_record.ts";
import type { MemberId } from "../membership/member.ts";
import type { Parts } from "../parts.ts";
import type { Stamp } from "../stamp.ts";

/** How many records are compared with the disk at a time. */
const reviewedMax = 256;

/** A record that may be stored nowhere. */
export interface Unconfirmed {
  readonly record: FileRecord;
  /** The members that may have stored it, and have not listed since. */
  readonly holders: readonly MemberId[];
}

/** The due records of one name. An entry without records says that none is due any more. */
export interface DueEntry {
  readonly name: string;
  readonly confirmed?: FileRecord;
  /** Newer than the confirmed record; the oldest is the first. */
  readonly unconfirmed?: readonly Unconfirmed[];
}

/** Due records by their names. A subclass decides which unconfirmed ones count, and when changes are saved. */
export abstract class DueSet {
  protected readonly parts: Parts;
  readonly #confirmed = new Map<string, FileRecord>();
  readonly #unconfirmed = new Map<string, readonly Unconfirmed[]>();
  /** The monotonic time from which no further server can store an unconfirmed record. */
  readonly #settledAt = new WeakMap<FileRecord, number>();

  constructor(parts: Parts) {
    this.parts = parts;
  }

  /** Whether readers get an unconfirmed record in place of the record `before`. */
  protected abstract counts(record: FileRecord, before: FileRecord | undefined): boolean;
  /** Called when readers may get another record of this name. */
  protected abstract noteChange(name: string): void;
  /** Called when the disk has a record of a due name. */
  protected abstract noteOnDisk(name: string): void;

  get isEmpty(): boolean {
    return this.#confirmed.size + this.#unconfirmed.size === 0;
  }

  get names(): readonly string[] {
    return [...this.#confirmed.keys(), ...this.#unconfirmed.keys().filter((name) => !this.#confirmed.has(name))];
  }

  get hasUnconfirmed(): boolean {
    return this.#unconfirmed.size > 0;
  }

  /** All records, also the unconfirmed ones that do not count. */
  get records(): readonly FileRecord[] {
    return [
      ...this.#confirmed.values(),
      ...this.#unconfirmed.values().flatMap((writes) => writes.map(({ record }) => record)),
    ];
  }

  get confirmed(): readonly FileRecord[] {
    return [...this.#confirmed.values()];
  }

  get confirmedCount(): number {
    return this.#confirmed.size;
  }

  /** The number of due names. One with both kinds of records counts twice. */
  get size(): number {
    return this.#confirmed.size + this.#unconfirmed.size;
  }

  /** Whether a live member can say whether it has an unconfirmed record. */
  get awaitsList(): boolean {
    const isHeldBy = (id: MemberId) =>
      this.#unconfirmed.values().some((writes) => writes.some(({ holders }) => holders.includes(id)));
    return this.#unconfirmed.size > 0 && this.parts.membership.others.some(({ id }) => isHeldBy(id));
  }

  has(name: string): boolean {
    return this.#confirmed.has(name) || this.#unconfirmed.has(name);
  }

  /** Whether a name has an unconfirmed record; with a `stamp`, the record with that stamp. */
  isUnconfirmed(name: string, stamp?: Stamp): boolean {
    return this.#unconfirmed.get(name)?.some(({ record }) => record.stamp === (stamp ?? record.stamp)) ?? false;
  }

  /** The record of a name that counts for readers; `own` is that of the disk. */
  newest(name: string, own: FileRecord | undefined): FileRecord | undefined {
    let newest = this.newestConfirmed(name, own);
    for (const { record } of this.#unconfirmed.get(name) ?? []) {
      if (this.counts(record, newest)) newest = newerOf(newest, record);
    }
    return newest;
  }

  /** As {@linkcode newest}, but without unconfirmed records. Only these records are passed on to other servers. */
  newestConfirmed(name: string, own: FileRecord | undefined): FileRecord | undefined {
    return newerOf(own, this.#confirmed.get(name));
  }

  noteConfirmed(records: readonly FileRecord[]): void {
    for (const record of records) {
      const { name, stamp } = record;
      if (stamp <= (this.#confirmed.get(name)?.stamp ?? "")) continue;
      this.#confirmed.set(name, record);
      this.#keepUnconfirmed(name, ({ record }) => record.stamp > stamp);
      this.#noteNew(record);
    }
  }

  /** The `holders` may have stored these records, or may do so until `settledAt` (monotonic). */
  noteUnconfirmed(
    records: readonly FileRecord[],
    { holders, settledAt }: { readonly holders: readonly MemberId[]; readonly settledAt: number },
  ): void {
    for (const record of holders.length === 0 ? [] : records) {
      const { name, stamp } = record;
      if (stamp <= (this.#confirmed.get(name)?.stamp ?? "")) continue;
      const others = this.#unconfirmed.get(name)?.filter((other) => other.record.stamp !== stamp) ?? [];
      this.#unconfirmed.set(name, [...others, { record, holders }].sort(compareStamp));
      this.#settledAt.set(record, settledAt);
      this.#noteNew(record);
    }
  }

  /** The write with this stamp is stored on another server, or on none. Returns the records that this confirms. */
  noteOutcome(stamp: Stamp, { isStored }: { readonly isStored: boolean }): readonly FileRecord[] {
    const records = [...this.#unconfirmed.values()].flat().map(({ record }) => record).filter((record) =>
      record.stamp === stamp
    );
    for (const { name } of records) {
      this.#keepUnconfirmed(name, ({ record }) => record.stamp !== stamp);
      this.noteChange(name);
    }
    if (isStored) this.noteConfirmed(records);
    return isStored ? records : [];
  }

  /** A complete list of a member, begun at `begunAt` (monotonic), has these records that this server lacks. */
  noteList(
    holder: MemberId,
    { records, begunAt }: { readonly records: readonly FileRecord[]; readonly begunAt: number },
  ): void {
    this.noteConfirmed(records);
    const isRuledOut = ({ record, holders }: Unconfirmed) =>
      holders.includes(holder) && (this.#settledAt.get(record) ?? -Infinity) <= begunAt;
    for (const [name, writes] of this.#unconfirmed) {
      if (!writes.some(isRuledOut)) continue;
      const without = (write: Unconfirmed) => ({ ...write, holders: write.holders.filter((id) => id !== holder) });
      this.#unconfirmed.set(name, writes.map((write) => isRuledOut(write) ? without(write) : write));
      this.#keepUnconfirmed(name, ({ holders }) => holders.length > 0);
      this.noteChange(name);
    }
  }

  /** The disk has this record. */
  noteStored({ name, stamp }: FileRecord): void {
    if (!this.has(name)) return;
    if ((this.#confirmed.get(name)?.stamp ?? "") <= stamp) this.#confirmed.delete(name);
    this.#keepUnconfirmed(name, ({ record }) => record.stamp > stamp);
    this.noteOnDisk(name);
  }

  /** Drops the records that the disk has, as after a start or a change of many files. */
  review(names: readonly string[] = this.names, from = 0): void {
    const some = names.slice(from, from + reviewedMax);
    let open = some.length;
    for (const name of some) {
      this.parts.effects.look(name, (own) => {
        if (own !== undefined) this.noteStored(own);
        if (--open === 0) this.review(names, from + reviewedMax);
      });
    }
  }

  /** Drops records that no server can send any more. The stored records count again. */
  abandon(names: readonly string[]): void {
    for (const name of names) {
      this.#confirmed.delete(name);
      this.#unconfirmed.delete(name);
      this.noteChange(name);
    }
  }

  /** Takes over the entries of the last run. */
  protected loadEntries(entries: readonly DueEntry[]): void {
    for (const { name, confirmed, unconfirmed } of entries) {
      if (confirmed !== undefined) this.#confirmed.set(name, confirmed);
      if (unconfirmed !== undefined) this.#unconfirmed.set(name, unconfirmed);
    }
  }

  protected entryOf(name: string): DueEntry {
    const [confirmed, unconfirmed] = [this.#confirmed.get(name), this.#unconfirmed.get(name)];
    return { name, ...(confirmed && { confirmed }), ...(unconfirmed && { unconfirmed }) };
  }

  #keepUnconfirmed(name: string, isKept: (write: Unconfirmed) => boolean): void {
    const kept = this.#unconfirmed.get(name)?.filter(isKept) ?? [];
    if (kept.length > 0) this.#unconfirmed.set(name, kept);
    else this.#unconfirmed.delete(name);
  }

  /** A write of this server has to win against a due record, also after a restart. */
  #noteNew({ name, stamp }: FileRecord): void {
    const { clock, effects } = this.parts;
    clock.forgo(stamp, effects.now.wall);
    this.noteChange(name);
  }
}

function compareStamp(a: Unconfirmed, b: Unconfirmed): number {
  return a.record.stamp < b.record.stamp ? -1 : 1;
}

/** Applies saved changes to the entries that a host keeps. */
export function mergeDue(entries: Map<string, DueEntry>, changes: readonly DueEntry[]): void {
  for (const entry of changes) {
    if (entry.confirmed === undefined && entry.unconfirmed === undefined) entries.delete(entry.name);
    else entries.set(entry.name, entry);
  }
}

/** All records of an entry. */
export function recordsIn({ confirmed, unconfirmed = [] }: DueEntry): readonly FileRecord[] {
  return [...confirmed === undefined ? [] : [confirmed], ...unconfirmed.map(({ record }) => record)];
}

/**
 * The due records (`due_set.ts`) of private files: all files of users that are no first files.
 *
 * They are apart from those of the site. They do not count for its state, are in no digest, and only the usual pull
 * fetches them. There may be many, so they have a bound, and a log of their own (the effect `log`).
 * `missing_names.ts` adds them, and knows whether they are all that this server lacks.
 */
import { type FileRecord, pageRecordsMax } from "../file_record.ts";
import type { MemberId } from "../membership/member.ts";
import type { Stamp } from "../stamp.ts";
import { type DueEntry, DueSet, recordsIn } from "./due_set.ts";

/** How many private files may be due. With more, a server would need more than 256 MB of memory. */
export const privateDueMax = 50_000;

/** How many characters the name and the facts of a record may have on average. With more, fewer records fit. */
const recordCharsMax = 400;

/** The log is rewritten when it has twice as many entries as there are due records, and so many more. */
const outdatedEntriesMax = 1000;

/** A page of due records for another server ends after so many characters of names and facts. */
const pageCharsMax = 64 * 1024;

/** Records by their relation to the disk. */
export interface ComparedRecords {
  readonly newer: readonly FileRecord[];
  /** Those of the newer records whose names have an older content on the disk. */
  readonly replacing: readonly FileRecord[];
  readonly others: readonly FileRecord[];
}

/** The private due records on disk. The effect `log` has only the entries that have changed, unless `areAll`. */
export interface SavedPrivateDue {
  readonly entries: readonly DueEntry[];
  /** Whether the entries replace the log. */
  readonly areAll?: true;
  /** The members that may have these files. */
  readonly holders: readonly MemberId[];
  /** The members of which this server lacks no other files. A host drops them if it has lost an entry. */
  readonly named: readonly MemberId[];
  /** This server's incarnation. If the next run finds a higher one, a run in between has not kept this log. */
  readonly incarnation: number;
}

/** The private due records as the shell reads them. */
export type PrivateDueView = Pick<
  PrivateDue,
  "isEmpty" | "size" | "names" | "records" | "has" | "touched" | "changeCount"
>;

/** The private due records of one server. */
export class PrivateDue extends DueSet {
  /** The names whose due records have changed or ended in this step. */
  touched: string[] = [];
  /** Counts the due records that have come or were dropped. Those that the disk has got do not count. */
  changeCount = 0;
  /** Whether a change has to be logged before the next message is sent. */
  isUnsaved = false;
  /** The names whose entries are not in the log yet. */
  readonly #changed = new Set<string>();
  /** The same for names that the disk has. They wait for a `save`, which makes the stored records durable. */
  readonly #stored = new Set<string>();
  /** The number of entries in the log, and its incarnation. */
  #log = { entries: 0, incarnation: 0 };
  #mustRewrite = false;
  /** The number and the characters of the records that were added. */
  readonly #added = { records: 0, chars: 0 };
  /** The due names of which the disk has an older record. */
  readonly #replacing = new Set<string>();
  /** The sorted names, while another server reads them. */
  #sorted: { readonly changeCount: number; readonly names: readonly string[] } | undefined;

  /** Whether the log is to be replaced. It then omits the records that the disk has, so a `save` comes first. */
  get mustRewrite(): boolean {
    const { entries } = this.#log;
    return this.#mustRewrite || (this.isEmpty ? entries > 0 : entries > 2 * this.size + outdatedEntriesMax);
  }

  /** Whether so many more records fit. */
  hasSpaceFor(count: number): boolean {
    const { records, chars } = this.#added;
    return (this.size + count) * Math.max(1, chars / Math.max(1, records) / recordCharsMax) <= privateDueMax;
  }

  /** Returns those of these records that fit, or whose names are due already. */
  admit(records: readonly FileRecord[]): readonly FileRecord[] {
    let count = 0;
    return records.filter(({ name, more = "" }) => {
      if (this.has(name)) return true;
      if (!this.hasSpaceFor(count + 1)) return false;
      count++;
      this.#added.records++;
      this.#added.chars += name.length + more.length;
      return true;
    });
  }

  /** Compares records with the disk. */
  findNewer(records: readonly FileRecord[], then: (compared: ComparedRecords) => void): void {
    const [newer, replacing, others]: [FileRecord[], FileRecord[], FileRecord[]] = [[], [], []];
    if (records.length === 0) return then({ newer, replacing, others });
    for (const record of records) {
      this.parts.effects.look(record.name, (own) => {
        const due = this.newestConfirmed(record.name, undefined);
        const isNewer = record.stamp > (own?.stamp ?? "");
        // A full server lists the same records again and again, and keeps each only once.
        (isNewer ? newer : others).push(isNewer && due?.stamp === record.stamp ? due : record);
        if (isNewer && own !== undefined && !own.deleted) replacing.push(record);
        if (newer.length + others.length < records.length) return;
        then({ newer, replacing, others });
        for (const { name } of replacing) if (this.has(name)) this.#replacing.add(name);
      });
    }
  }

  /** Finds up to so many due names of which the disk has no record. */
  findNewNames(count: number): readonly string[] {
    return count === 0 ? [] : this.names.values().filter((name) => !this.#replacing.has(name)).take(count).toArray();
  }

  /** The entries after a name, for another server. `next` is present if there are more. */
  pageAfter(after: string): { readonly due: readonly DueEntry[]; readonly next?: string } {
    const { changeCount } = this;
    if (this.#sorted?.changeCount !== changeCount) this.#sorted = { changeCount, names: this.names.toSorted() };
    const due: DueEntry[] = [];
    let chars = 0;
    for (const name of this.#sorted.names) {
      if (name <= after || !this.has(name)) continue;
      const entry = this.entryOf(name);
      chars += recordsIn(entry).reduce((sum, { more = "" }) => sum + name.length + more.length, 0);
      if (due.push(entry) === pageRecordsMax || chars > pageCharsMax) return { due, next: name };
    }
    this.#sorted = undefined;
    return { due };
  }

  /** Stores the newest record of a name without a fetch. If that fails, it stays due. */
  store(name: string): void {
    const record = this.newest(name, undefined);
    if (record !== undefined) this.parts.localStore.store({ record, sources: [] }, () => {});
  }

  /** Its holder may have acknowledged it. */
  protected counts(): boolean {
    return true;
  }

  /** Takes over the entries of the last run. */
  load({ entries, incarnation }: SavedPrivateDue): void {
    this.loadEntries(entries);
    this.#log = { entries: entries.length, incarnation };
  }

  /** Replaces the log: the host could not write it, or it has the name of a purged file. */
  requireRewrite(): void {
    this.#mustRewrite = true;
  }

  /** Returns the changes for the log; `undefined` if they can wait. `hasSaved` says that this step has a `save`. */
  save({ hasSaved }: { readonly hasSaved: boolean }): SavedPrivateDue | undefined {
    const { missingNames, membership: { incarnation } } = this.parts;
    const areAll = this.mustRewrite;
    const isBehind = this.#changed.size + this.#stored.size > 0 || incarnation !== this.#log.incarnation;
    if (!areAll && !this.isUnsaved && !(hasSaved && isBehind)) return undefined;
    const names = areAll ? this.names : [...new Set([...this.#changed, ...hasSaved ? this.#stored : []])];
    this.#changed.clear();
    if (hasSaved) this.#stored.clear();
    this.isUnsaved = this.#mustRewrite = false;
    const hasLog = areAll || !this.isEmpty;
    this.#log = { entries: hasLog ? (areAll ? 0 : this.#log.entries) + names.length : 0, incarnation };
    if (!hasLog) return undefined;
    const entries = names.map((name) => this.entryOf(name));
    return { entries, ...(areAll && { areAll }), ...missingNames.saved, incarnation };
  }

  /** A confirmation can wait for the next entry: the log has the records already. */
  override noteOutcome(stamp: Stamp, outcome: { readonly isStored: boolean }): readonly FileRecord[] {
    const { isUnsaved } = this;
    const confirmed = super.noteOutcome(stamp, outcome);
    if (outcome.isStored) this.isUnsaved = isUnsaved;
    else if (this.isEmpty) this.parts.missingNames.noteNoneDue();
    return confirmed;
  }

  protected noteOnDisk(name: string): void {
    this.#stored.add(name);
    if (this.has(name)) this.#replacing.add(name);
    else this.#replacing.delete(name);
    this.touched.push(name);
    if (this.isEmpty) this.parts.missingNames.noteNoneDue();
  }

  protected noteChange(name: string): void {
    if (!this.has(name)) this.#replacing.delete(name);
    this.changeCount++;
    this.#changed.add(name);
    this.touched.push(name);
    this.isUnsaved = true;
  }
}

/**
 * The due records (`due_set.ts`) of private files: all files of users that are no first files.
 *
 * They are apart from those of the site. They do not count for its state, are in no digest and no page, and only the
 * usual pull fetches them. There may be many, so they have a bound, and a log of their own (the effect `log`).
 * `lack_names.ts` adds them, and knows whether they are all that this server lacks.
 */
import type { FileRecord } from "../file_record.ts";
import type { MemberId } from "../membership/member.ts";
import type { Stamp } from "../stamp.ts";
import { type DueEntry, DueSet } from "./due_set.ts";

/** How many private files may be due. With more, a server would need more than 256 MB of memory. */
export const privateDueMax = 50_000;

/** How many characters the name and the facts of a record may have on average. With more, fewer records fit. */
const recordCharsMax = 400;

/** The log is rewritten when it has twice as many entries as there are due records, and so many more. */
const outdatedEntriesMax = 1000;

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
    const { lackNames, membership: { incarnation } } = this.parts;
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
    return { entries, ...(areAll && { areAll }), ...lackNames.saved, incarnation };
  }

  /** A confirmation can wait for the next entry: the log has the records already. */
  override noteOutcome(stamp: Stamp, outcome: { readonly isStored: boolean }): readonly FileRecord[] {
    const { isUnsaved } = this;
    const confirmed = super.noteOutcome(stamp, outcome);
    if (outcome.isStored) this.isUnsaved = isUnsaved;
    else if (this.isEmpty) this.parts.lackNames.noteNoneDue();
    return confirmed;
  }

  protected noteOnDisk(name: string): void {
    this.#stored.add(name);
    this.touched.push(name);
    if (this.isEmpty) this.parts.lackNames.noteNoneDue();
  }

  protected noteChange(name: string): void {
    this.changeCount++;
    this.#changed.add(name);
    this.touched.push(name);
    this.isUnsaved = true;
  }
}

/**
 * The due records (`due_set.ts`) of the first files (`first_files.ts`). As they count at once, the order in which
 * passwords and pages reach the disk does not matter.
 *
 * Only a complete list confirms them. An unconfirmed one counts only if it closes something.
 */
import { type FileRecord, internalFolder } from "../file_record.ts";
import type { MemberId } from "../membership/member.ts";
import type { Stamp } from "../stamp.ts";
import { type DueEntry, DueSet } from "./due_set.ts";
import { isRuleFile } from "./urgency.ts";

/** The due records on disk. A `save` has only the entries that have changed. */
export interface SavedDue {
  readonly entries: readonly DueEntry[];
  /** Not empty if the host had no space for all entries: the members whose lists have the omitted ones. */
  readonly omittedAt: readonly MemberId[];
}

/** The due records as the shell reads them. */
export type DueView = Pick<
  DueRecords,
  "version" | "hasUnconfirmed" | "names" | "records" | keyof KnownRecords
>;

/** The due records of one server's site. */
export class DueRecords extends DueSet {
  /** Changes when a reader may get another record, other than by a write to the disk. */
  version = 0;
  /** Whether a change has to be saved before the next message is sent. */
  isUnsaved = false;
  /** The names whose entries have changed since the last `save`. */
  readonly #changed = new Set<string>();
  #omittedAt: readonly MemberId[] = [];

  /** Whether the last run knew of records that it could not save, and no live member can list them again. */
  get hasLostRecords(): boolean {
    return this.#omittedAt.length > 0 && !this.parts.membership.others.some(({ id }) => this.#omittedAt.includes(id));
  }

  /**
   * Whether an unconfirmed record closes something: it deletes or replaces content, or revokes access. A new `_headers`
   * may close and open, so the shell applies the confirmed one, too.
   */
  protected counts({ name, deleted, size }: FileRecord, before: FileRecord | undefined): boolean {
    if (isRuleFile(name) || this.parts.firstFiles.isClosing(name)) return deleted !== true;
    // An empty internal file, such as a publication, opens by its stamp.
    const hasContent = size > 0 || !name.startsWith(internalFolder);
    return deleted === true || (hasContent && before !== undefined && before.deleted !== true);
  }

  /** Takes over the entries of the last run. */
  load({ entries, omittedAt }: SavedDue): void {
    this.#omittedAt = omittedAt;
    this.loadEntries(entries);
  }

  /** Returns the changes for a `save`; `undefined` if there are none. */
  save(): SavedDue | undefined {
    if (this.#changed.size === 0 && !this.isUnsaved) return undefined;
    const entries = [...this.#changed].map((name) => this.entryOf(name));
    this.#changed.clear();
    this.isUnsaved = false;
    return { entries, omittedAt: this.#omittedAt };
  }

  override noteList(holder: MemberId, list: Parameters<DueSet["noteList"]>[1]): void {
    super.noteList(holder, list);
    if (this.#omittedAt.includes(holder)) this.endOmission();
  }

  /** The omitted records are known again, or a deploy has replaced them. */
  endOmission(): void {
    this.isUnsaved ||= this.#omittedAt.length > 0;
    this.#omittedAt = [];
  }

  protected noteOnDisk(name: string): void {
    // A saved entry does no harm while the disk has its record. So it can wait for the next `save`.
    this.#changed.add(name);
    if (this.isEmpty) this.noteChange(name);
  }

  protected noteChange(name: string): void {
    this.#changed.add(name);
    this.isUnsaved = true;
    this.version++;
  }
}

/** The due records of the site and of private files, as the one set that readers get. `DueSet` describes the methods. */
export class KnownRecords {
  readonly #site: DueSet;
  readonly #private: DueSet;

  constructor(site: DueSet, others: DueSet) {
    this.#site = site;
    this.#private = others;
  }

  get isEmpty(): boolean {
    return this.#site.isEmpty && this.#private.isEmpty;
  }

  has(name: string): boolean {
    return this.#site.has(name) || this.#private.has(name);
  }

  isUnconfirmed(name: string, stamp?: Stamp): boolean {
    return this.#site.isUnconfirmed(name, stamp) || this.#private.isUnconfirmed(name, stamp);
  }

  newest(name: string, own: FileRecord | undefined): FileRecord | undefined {
    return this.#site.newest(name, this.#private.newest(name, own));
  }

  newestConfirmed(name: string, own: FileRecord | undefined): FileRecord | undefined {
    return this.#site.newestConfirmed(name, this.#private.newestConfirmed(name, own));
  }
}

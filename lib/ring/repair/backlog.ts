/**
 * The backlog of a pull (`pull.ts`): the private files that are newer at the source. They become due as soon as they are
 * listed, and their bodies wait here. So a short contact is enough to know the names.
 */
import type { FileRecord } from "../file_record.ts";
import type { MemberId } from "../membership/member.ts";
import type { Parts } from "../parts.ts";
import { type DueEntry, recordsIn } from "./due_set.ts";

/** The private files that one pull has found. */
export class Backlog {
  /** The names that this pull has made due; `undefined` if a record has not fitted. */
  newer: Set<string> | undefined = new Set();
  /** How many listed records are neither stored nor due yet. */
  undecided = 0;
  /** Whether all due records of the source have fitted. */
  hasAllDue = true;
  readonly #source: MemberId;
  readonly #parts: Parts;
  #waiting: FileRecord[] = [];
  #failed: FileRecord[] = [];

  constructor(source: MemberId, parts: Parts) {
    this.#source = source;
    this.#parts = parts;
  }

  /** How many bodies wait to be fetched. */
  get length(): number {
    return this.#waiting.length;
  }

  /** Compares records with the disk, and adds the newer ones. Calls `then` with the others. */
  add(records: readonly FileRecord[], then: (others: readonly FileRecord[]) => void): void {
    if (records.length === 0) return;
    this.undecided += records.length;
    this.#parts.privateDue.findNewer(records, ({ newer, others }) => {
      this.undecided -= records.length;
      this.#makeDue(newer);
      this.#waiting.push(...newer);
      then(others);
    });
  }

  /**
   * Makes the source's own due records due here, unless the disk has them. `holders` are the members that are gone, and
   * may have their bodies. Calls `then` afterwards.
   */
  addDue(entries: readonly DueEntry[], { holders, then }: { holders: readonly MemberId[]; then: () => void }): void {
    const { missingNames, privateDue, effects } = this.#parts;
    const records = entries.filter(({ name }) => missingNames.isPrivate(name)).flatMap(recordsIn);
    const open = new Map(
      entries.flatMap(({ unconfirmed = [] }) => unconfirmed).map((one) => [one.record, one.holders]),
    );
    this.undecided += records.length;
    privateDue.findNewer(records, ({ newer }) => {
      this.undecided -= records.length;
      const fit = [missingNames.addReported(newer.filter((record) => !open.has(record)), { holders })];
      for (const record of newer.filter(({ name, stamp }) => !privateDue.isUnconfirmed(name, stamp))) {
        const gone = open.get(record)?.filter((id) => holders.includes(id)) ?? [];
        const holding = { holders: gone, settledAt: effects.now.monotonic };
        if (gone.length > 0) fit.push(missingNames.addReported([record], holding));
      }
      this.hasAllDue &&= !fit.includes(false);
      then();
    });
  }

  /** Takes the next records whose bodies are to be fetched. */
  take(count: number): readonly FileRecord[] {
    return this.#waiting.splice(0, count);
  }

  /** A record that needs no fetch could not be stored. */
  noteFailure(record: FileRecord): void {
    this.#failed.push(record);
  }

  /** Makes the failed records due. They are gathered, as each entry in the log takes a sync of the disk. */
  flush(): void {
    const failed = this.#failed.splice(0);
    this.#makeDue(failed);
    // A newer record may have been stored meanwhile.
    this.#parts.privateDue.review(failed.map(({ name }) => name));
  }

  #makeDue(records: readonly FileRecord[]): void {
    if (!this.#parts.missingNames.add(records, { holders: [this.#source] })) this.newer = undefined;
    for (const { name } of records) this.newer?.add(name);
  }
}

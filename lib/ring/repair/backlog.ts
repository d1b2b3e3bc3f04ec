/**
 * The backlog of a pull (`pull.ts`): the private files that are newer at the source. They become due as soon as they are
 * listed, and their bodies wait here. So a short contact is enough to know the names.
 */
import type { FileRecord } from "../file_record.ts";
import type { MemberId } from "../membership/member.ts";
import type { Parts } from "../parts.ts";

/** The private files that one pull has found. */
export class Backlog {
  /** The names that this pull has made due; `undefined` if a record has not fitted. */
  newer: Set<string> | undefined = new Set();
  /** How many listed records are neither stored nor due yet. */
  undecided = 0;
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
    const { effects, privateDue } = this.#parts;
    const [newer, others]: [FileRecord[], FileRecord[]] = [[], []];
    this.undecided += records.length;
    for (const record of records) {
      effects.look(record.name, (own) => {
        const due = privateDue.newestConfirmed(record.name, undefined);
        // A full server lists the same records again and again, and keeps each only once.
        if (record.stamp > (own?.stamp ?? "")) newer.push(due?.stamp === record.stamp ? due : record);
        else others.push(record);
        if (newer.length + others.length < records.length) return;
        this.undecided -= records.length;
        this.#makeDue(newer);
        this.#waiting.push(...newer);
        then(others);
      });
    }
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
    if (!this.#parts.lackNames.add(records, { holders: [this.#source] })) this.newer = undefined;
    for (const { name } of records) this.newer?.add(name);
  }
}

/** The records that readers get: those on the disk, replaced by the due ones of both sets (`due_set.ts`). */
import type { FileRecord } from "../file_record.ts";
import type { Stamp } from "../stamp.ts";
import type { DueSet } from "./due_set.ts";

/** The due records of the site and of private files, as one set. `DueSet` describes the methods. */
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

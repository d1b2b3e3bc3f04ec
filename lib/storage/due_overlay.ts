/** Reads a store as if it had the due records of its server (`lib/ring/repair/due_set.ts`). */
import type { FileRecord } from "../ring/file_record.ts";
import type { DueView, KnownRecords } from "../ring/repair/due_records.ts";
import type { PrivateDueView } from "../ring/repair/private_due.ts";
import type { ComparedStore } from "./compared_pages.ts";
import { type Choice, mergeNames, scanOverlaid } from "./pending_records.ts";
import { type NameRange, SortedNames } from "./sorted_list.ts";
import type { ScanOptions } from "./store.ts";

/** The due records of a node. */
export interface DueViews {
  readonly due: DueView;
  readonly privateDue: PrivateDueView;
  readonly known: KnownRecords;
}

/** The records of one store, and the due ones. */
export class DueOverlay {
  readonly #store: ComparedStore;
  readonly #node: DueViews;
  /** A cache, valid while `due.version` is `version`. It may have names that were stored since. */
  #sorted = { version: -1, names: new SortedNames() };
  /** The private due names. They are too many to sort them at each change. */
  readonly #private: SortedNames;

  constructor(store: ComparedStore, node: DueViews) {
    this.#store = store;
    this.#node = node;
    this.#private = new SortedNames(node.privateDue.names);
  }

  /** Call this after each step of the node. */
  noteStep(): void {
    const { privateDue } = this.#node;
    for (const name of privateDue.touched) {
      const isSorted = this.#private.from(name).next().value === name;
      if (privateDue.has(name) && !isSorted) this.#private.add(name);
      else if (!privateDue.has(name) && isSorted) this.#private.remove(name);
    }
  }

  /** The store as it is listed to other servers: with the confirmed records of the site. */
  get listed(): ComparedStore {
    const [store, due] = [this.#store, this.#node.due];
    return due.isEmpty ? store : {
      look: (name) => due.newestConfirmed(name, store.look(name)),
      scan: (options) => this.scan(options, (name, own) => due.newestConfirmed(name, own)),
      // The digests of the buckets lack the due records, so they do not show that two lists are equal.
      digests: () => "",
      compare: (options) => store.compare(options),
    };
  }

  /** As `Store.scan`. */
  scan(options: ScanOptions, choose: Choice = (name, own) => this.#node.known.newest(name, own)): FileRecord[] {
    return scanOverlaid(options, { read: (page) => this.#store.scan(page), names: this.namesIn(options), choose });
  }

  /** The due names with a prefix and after a name, in their order. */
  *namesIn(range: NameRange): Generator<string, void> {
    const { version } = this.#node.due;
    if (this.#sorted.version !== version) this.#sorted = { version, names: new SortedNames(this.#node.due.names) };
    const names = this.#sorted.names.within(range);
    for (const [name] of mergeNames(this.privateNamesIn(range), { names, nameOf: String })) yield name;
  }

  /** The same for the private due names alone. */
  privateNamesIn(range: NameRange): Generator<string, void> {
    return this.#private.within(range);
  }
}

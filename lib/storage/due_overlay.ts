/** Reads a store as if it had the due records of its server (`lib/ring/repair/due_records.ts`). */
import type { FileRecord } from "../ring/file_record.ts";
import type { DueView } from "../ring/repair/due_records.ts";
import type { ComparedStore } from "./compared_pages.ts";
import { SortedNames } from "./sorted_list.ts";
import type { ScanOptions } from "./store.ts";
import { compareName } from "./store_rules.ts";

/** The most records that are read at a time. */
const pageRecordsMax = 1000;

/** The method that says which due records count. */
type Choice = "newest" | "newestConfirmed";

/** The records of one store, and the due ones. */
export class DueOverlay {
  readonly #store: ComparedStore;
  readonly #due: DueView;
  /** A cache, valid while `due.version` is `version`. It may have names that were stored since. */
  #sorted = { version: -1, names: new SortedNames() };

  constructor(store: ComparedStore, due: DueView) {
    this.#store = store;
    this.#due = due;
  }

  /** The store as it is listed to other servers: with the confirmed records. */
  get listed(): ComparedStore {
    const [store, due] = [this.#store, this.#due];
    return due.isEmpty ? store : {
      look: (name) => due.newestConfirmed(name, store.look(name)),
      scan: (options) => this.scan(options, "newestConfirmed"),
      // The digests of the buckets lack the due records, so they do not show that two lists are equal.
      digests: () => "",
      compare: (options) => store.compare(options),
    };
  }

  /** As `Store.scan`. */
  scan(options: ScanOptions, choice: Choice = "newest"): FileRecord[] {
    const found: FileRecord[] = [];
    for (const [name, own] of this.#merge(options)) {
      const record = this.#due[choice](name, own);
      if (record === undefined || (record.deleted && !options.tombstones)) continue;
      if (found.push(record) === options.limit) break;
    }
    return found;
  }

  /** The stored and the due names in their order, each with its stored record. */
  *#merge(options: ScanOptions): Generator<[string, FileRecord | undefined]> {
    const names = this.namesIn(options);
    let due = names.next();
    for (const own of this.#stored(options)) {
      for (; !due.done && compareName(due.value, own.name) <= 0; due = names.next()) {
        if (due.value !== own.name) yield [due.value, undefined];
      }
      yield [own.name, own];
    }
    for (; !due.done; due = names.next()) yield [due.value, undefined];
  }

  *#stored(options: ScanOptions): Generator<FileRecord> {
    for (let { after = "", limit } = options;; limit = Math.max(limit, Math.min(4 * limit, pageRecordsMax))) {
      const page = this.#store.scan({ ...options, after, limit, tombstones: true });
      yield* page;
      if (page.length < limit) return;
      after = page.at(-1)?.name ?? after;
    }
  }

  /** The due names with a prefix and after a name, in their order. */
  *namesIn({ prefix = "", after = "" }: Pick<ScanOptions, "prefix" | "after">): Generator<string, void> {
    const { version } = this.#due;
    if (this.#sorted.version !== version) this.#sorted = { version, names: new SortedNames(this.#due.names) };
    for (const name of this.#sorted.names.from(compareName(after, prefix) > 0 ? after : prefix)) {
      if (!name.startsWith(prefix)) return;
      if (name !== after) yield name;
    }
  }
}

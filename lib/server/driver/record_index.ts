/** Keeps the records of one small internal folder in memory, for readers that need all of them at each request. */
import { type FileRecord, pageRecordsMax } from "../../ring/file_record.ts";
import { readPages } from "../../storage/pending_records.ts";
import type { Driver } from "./driver.ts";

/** The files with one prefix that a server knows, with the due ones. */
export class RecordIndex {
  readonly #driver: Driver;
  readonly #prefix: string;
  #version: number | undefined;
  #records: readonly FileRecord[] = [];

  constructor(driver: Driver, prefix: string) {
    [this.#driver, this.#prefix] = [driver, prefix];
  }

  /** The same array for as long as none of the files changes. */
  get records(): readonly FileRecord[] {
    const driver = this.#driver;
    if (this.#version === driver.filesVersion) return this.#records;
    const changed = this.#version === undefined ? undefined : driver.versions.changedSince(this.#version);
    this.#version = driver.filesVersion;
    const names = new Set((changed ?? this.#listAll()).filter((name) => name.startsWith(this.#prefix)));
    if (changed !== undefined && names.size === 0) return this.#records;
    const kept = changed === undefined ? [] : this.#records.filter(({ name }) => !names.has(name));
    const found = [...names].flatMap((name) => driver.look(name) ?? []).filter(({ deleted }) => !deleted);
    return this.#records = [...kept, ...found];
  }

  #listAll(): readonly string[] {
    const query = { prefix: this.#prefix, limit: pageRecordsMax, tombstones: false };
    const stored = this.#driver.read((store) => [...readPages(query, (page) => store.scan(page))]);
    const { due, privateDue } = this.#driver.known;
    return [...stored, ...due.records, ...privateDue.records].map(({ name }) => name);
  }
}

/**
 * Due fetches: stores the confirmed due records (`due_records.ts`), the most urgent first.
 *
 * The line may be thin, and a visitor may wait for one of the files. So only a few bytes are requested at a time, and
 * media give way to the fetch of a visitor.
 */
import { type FileRecord, hasLargeBody } from "../file_record.ts";
import type { Parts } from "../parts.ts";
import type { FetchedFile } from "./file_recovery.ts";
import { compareUrgency, isMedia } from "./urgency.ts";

/** No further body is requested while so many bytes are. A visitor's small file waits behind them. */
export const windowBytes = 256 * 1024;

/** Each record counts as so many more bytes, which limits the number of open writes. */
const recordBytes = 1024;

/** A fetch that no visitor has asked for. */
interface BackgroundFetch {
  readonly record: FileRecord;
  isCancelled: boolean;
}

/** Fetches the due files of one server. */
export class DueFetches {
  readonly #parts: Parts;
  /** The records that were not tried yet, the most urgent last. */
  #queue: FileRecord[] = [];
  readonly #running = new Map<string, BackgroundFetch>();
  #runningBytes = 0;
  /** The hashes of the bodies for which visitors wait, once for each visitor. */
  readonly #awaited: string[] = [];
  /** The due names whose bodies no live server has sent at the last attempt. */
  readonly #missing = new Set<string>();

  constructor(parts: Parts) {
    this.#parts = parts;
  }

  /** Whether no other server can send the body of a due name. A server that is alive has all that the live ones have. */
  isOutOfReach(name: string): boolean {
    const { due, membership } = this.#parts;
    const isAlone = membership.others.length === 0;
    return due.has(name) && (isAlone || membership.self?.status === "alive" || this.#missing.has(name));
  }

  /** Whether the last fetch of a due file has failed, other than for lack of space. */
  get hasMissing(): boolean {
    return this.#missing.values().some((name) => this.#parts.due.has(name));
  }

  /** Tries each of these records once. The round for all files repeats those that fail. */
  add(records: readonly FileRecord[]): void {
    if (records.length === 0) return;
    const byName = new Map([...this.#queue, ...records].map((record) => [record.name, record]));
    this.#queue = [...byName.values()].sort((a, b) => compareUrgency(b, a));
    // The bodies of a pull that was broken off would fill a thin line.
    this.#parts.localStore.cancelUnwanted();
  }

  /** Begins the next fetches. Returns whether all records were tried. */
  advance(): boolean {
    const { due } = this.#parts;
    for (let record = this.#queue.at(-1); record !== undefined; record = this.#queue.at(-1)) {
      if (this.#runningBytes >= windowBytes || this.#running.has(record.name)) break;
      if (this.#awaited.length > 0 && isMedia(record)) break;
      this.#queue.pop();
      if (due.newestConfirmed(record.name, undefined)?.stamp === record.stamp) this.#begin(record);
    }
    if (due.isEmpty) this.#missing.clear();
    return this.#queue.length + this.#running.size === 0;
  }

  /** Fetches a file for a visitor. Other large media are cancelled, and go on later where they were. */
  fetchNow(record: FileRecord, then: (fetched: FetchedFile) => void): void {
    this.#awaited.push(record.sha256);
    for (const fetch of hasLargeBody(record) ? this.#running.values() : []) {
      if (!hasLargeBody(fetch.record) || !isMedia(fetch.record) || this.#awaited.includes(fetch.record.sha256)) {
        continue;
      }
      fetch.isCancelled = true;
      this.#parts.localStore.cancel(fetch.record.sha256);
    }
    this.#fetch(record, (fetched) => {
      this.#awaited.splice(this.#awaited.indexOf(record.sha256), 1);
      then(fetched);
    });
  }

  #begin(record: FileRecord): void {
    const fetch = { record, isCancelled: false };
    const bytes = record.size + recordBytes;
    this.#running.set(record.name, fetch);
    this.#runningBytes += bytes;
    this.#fetch(record, ({ outcome }) => {
      this.#running.delete(record.name);
      this.#runningBytes -= bytes;
      if (outcome !== "failed" || !fetch.isCancelled) return;
      this.#missing.delete(record.name);
      this.#queue.push(record);
    });
  }

  #fetch(record: FileRecord, then: (fetched: FetchedFile) => void): void {
    const { self, membership, fileRecovery } = this.#parts;
    const holder = membership.others.find(({ status }) => status === "alive")?.id ?? self;
    fileRecovery.fetch({ record, holder }, (fetched) => {
      if (fetched.outcome === "failed") this.#missing.add(record.name);
      else this.#missing.delete(record.name);
      then(fetched);
      this.advance();
    });
  }
}

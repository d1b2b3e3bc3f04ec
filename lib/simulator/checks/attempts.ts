/** The writes that any server has tried to store, whether or not they were acknowledged. */
import { changeName, type FileRecord } from "../../ring/file_record.ts";
import type { Stamp } from "../../ring/stamp.ts";
import type { BodyName } from "../../ring/step.ts";

/** A stamp is empty if there is no such write. */
export class Attempts {
  readonly #records = new Map<Stamp, readonly FileRecord[]>();
  readonly #changes = new Map<string, Stamp>();
  readonly #newest = new Map<string, Stamp>();
  readonly #deletions = new Map<string, Stamp>();

  /** Adds a write, and the records that it changes. */
  add(write: FileRecord, records: readonly FileRecord[]): void {
    if (write.name === changeName) this.#changes.set(write.sha256, write.stamp);
    if (write.name === changeName || !this.#records.has(write.stamp)) this.#records.set(write.stamp, records);
    for (const { name, stamp, deleted } of records) {
      if (stamp > this.newestOf(name)) this.#newest.set(name, stamp);
      if (deleted && stamp > this.lastDeletionOf(name)) this.#deletions.set(name, stamp);
    }
  }

  recordsOf(write: Stamp): readonly FileRecord[] {
    return this.#records.get(write) ?? [];
  }

  lastChangeWith(list: BodyName): Stamp {
    return this.#changes.get(list.sha256) ?? "";
  }

  newestOf(name: string): Stamp {
    return this.#newest.get(name) ?? "";
  }

  lastDeletionOf(name: string): Stamp {
    return this.#deletions.get(name) ?? "";
  }
}

/** Gives each write of a file the fact that says what it replaces (`lib/protocol/records/lineage.ts`). */
import { lookForms } from "../../files/file_request.ts";
import { isInternalFile } from "../../protocol/records/name.ts";
import type { After } from "../../protocol/records/facts.ts";
import { afterOf, withAfter } from "../../protocol/records/lineage.ts";
import type { FileRecord } from "../../ring/file_record.ts";
import { BoundedMap } from "../../runtime/bounded_map.ts";
import type { Driver } from "../driver/driver.ts";

/** A PUT, a DELETE, or a line of a change. */
interface Write {
  readonly name: string;
  readonly replaces?: string | undefined;
  readonly more?: string | undefined;
}

/** The lineage of the writes of one server. */
export class WriteLineage {
  readonly #driver: Driver;
  readonly #look: (name: string) => FileRecord | undefined;
  readonly #self: string;
  /** The last results. Most writes of a command have the same facts, and share one text. */
  readonly #known = new BoundedMap<string, string>(8);

  /** `look` finds the newest record of a name that this server knows. */
  constructor(driver: Driver, look: (name: string) => FileRecord | undefined) {
    [this.#driver, this.#look] = [driver, look];
    this.#self = driver.read(({ id }) => id);
  }

  /** The facts of a write, with its lineage. */
  factsOf(write: Write): string | undefined {
    if (isInternalFile(write.name)) return write.more;
    const after = this.#findAfter(write);
    const key = `${after && (after.stamp ?? "")} ${write.more}`;
    const more = this.#known.get(key) ?? withAfter(write.more, after);
    if (more !== undefined) this.#known.set(key, more);
    return more;
  }

  /** `undefined` if this server may lack the newest record: the writer may have read that from another one. */
  #findAfter({ name, replaces }: Write): After | undefined {
    const here = lookForms(name, this.#look);
    // The ring checks this condition.
    if (replaces && replaces !== here?.stamp) return afterOf({ stamp: replaces }, this.#self);
    return replaces || this.#driver.knowsNewest(name) ? afterOf(here, this.#self) : undefined;
  }
}

/** A small JSON file that all servers share, and that one server can change even while the ring accepts no writes. */
import { ResourceError } from "../../files/backend.ts";
import { OwnFiles, textOf } from "../../files/own_files.ts";
import type { Backend } from "../../files/server_backend.ts";
import { logger } from "../../log.ts";
import { isJsonObject } from "../../protocol/wire/frame.ts";
import type { Stamp } from "../../ring/stamp.ts";

/** How long to wait before the file is written again if the ring could not store it, in milliseconds. */
const saveAgainMs = 60_000;

const log = logger("server");

/** The fields of the file. Other releases may have written any. */
export type Fields = Readonly<Record<string, unknown>>;

/** Computes the new value of one field from the stored one. */
type Change = (value: unknown) => unknown;

/** One file, as one server sees it. */
export class SharedNotes {
  readonly #backend: Backend;
  readonly #name: string;
  readonly #now: () => number;
  #read: { readonly stamp: Stamp | undefined; readonly fields: Fields } = { stamp: undefined, fields: {} };
  /** The last change of each field, until the ring has stored it. */
  readonly #unsaved = new Map<string, Change>();
  #saveAt = -Infinity;

  constructor(backend: Backend, { name, now }: { readonly name: string; readonly now: () => number }) {
    this.#backend = backend;
    this.#name = name;
    this.#now = now;
  }

  /** Whether the ring has all changes of this server. */
  get isSaved(): boolean {
    return this.#unsaved.size === 0;
  }

  /** The fields, with the changes of this server. Tries again to store these, if it is time. */
  async read(): Promise<Fields> {
    await this.#save();
    const record = this.#backend.look(this.#name);
    if (record?.stamp !== this.#read.stamp) {
      // Reads its own disk, also while this server lacks files: a full server has to send messages, too.
      const body = record === undefined || record.deleted ? undefined : this.#backend.openBody(record.sha256);
      const text = body && await textOf(body);
      this.#read = { stamp: record?.stamp, fields: decode(text) };
    }
    return this.#withChanges(this.#read.fields);
  }

  /** Changes one field. `change` may be called several times. */
  async change(field: string, change: Change): Promise<void> {
    this.#unsaved.set(field, change);
    await this.#save();
  }

  async #save(): Promise<void> {
    if (this.isSaved || this.#now() < this.#saveAt || !this.#backend.isCurrent) return;
    try {
      await new OwnFiles(this.#backend).change(this.#name, (text) => JSON.stringify(this.#withChanges(decode(text))));
      this.#unsaved.clear();
    } catch (error) {
      if (!(error instanceof ResourceError)) throw error;
      log.debug(() => `Cannot store ${this.#name}: ${error.message}`);
      this.#saveAt = this.#now() + saveAgainMs;
    }
  }

  #withChanges(fields: Fields): Fields {
    if (this.isSaved) return fields;
    const changed = [...this.#unsaved].map(([field, change]) => [field, change(fields[field])]);
    return { ...fields, ...Object.fromEntries(changed) };
  }
}

/** A missing or damaged file has no fields. */
function decode(text = "{}"): Fields {
  try {
    const value: unknown = JSON.parse(text);
    return isJsonObject(value) ? value : {};
  } catch (error) {
    if (error instanceof SyntaxError) return {};
    throw error;
  }
}

/** Tells the caches of a server which files have changed, and remembers the records that were read last. */
import type { FileRecord } from "../ring/file_record.ts";

/** How many names of changed files are remembered. */
const changedNamesMax = 4096;

/** About how many bytes the records have that are remembered, and one of them without its texts. */
const recalledBytesMax = 8 * 1024 * 1024;
const recordBytes = 400;

/** A name that was written. */
interface FileChange {
  readonly name: string;
  /** Whether there is a file of this name now; `false` if that is not known. */
  readonly isFile: boolean;
}

/**
 * Versions of the files in a store: a number that grows with each change, and the names that have changed last. Caches
 * compare them, so that a write makes them read again only the file that was written.
 */
export class FileVersions {
  #current = 0;
  /** The last changes by name, each with the version since then. */
  readonly #changed = new Map<string, FileChange & { readonly version: number }>();
  /** Any file may have changed before this version. */
  #first = 0;
  /** The records that were read last: a change of many files needs each of them several times. */
  readonly #records = new Map<string, { record: FileRecord | undefined; version: number; bytes: number }>();
  #recordBytes = 0;

  /** Changes whenever a file may have. */
  get current(): number {
    return this.#current;
  }

  /** Notes that these files may have changed; without `changes`, that any file may have. */
  noteChange(changes?: readonly FileChange[]): void {
    const version = ++this.#current;
    if (changes === undefined || this.#changed.size + changes.length > changedNamesMax) {
      this.#changed.clear();
      this.#first = version;
    } else {
      for (const change of changes) this.#changed.set(change.name, { ...change, version });
    }
  }

  /** Whether a file may have changed since this version. */
  hasChanged(name: string, version: number): boolean {
    return version < this.#first || version < (this.#changed.get(name)?.version ?? 0);
  }

  /** Whether there is a file of this name; `false` if that is not known. */
  isKnownFile(name: string): boolean {
    return this.#changed.get(name)?.isFile === true;
  }

  /** Returns the record of a name. Calls `look` only if it was not read before, or may have changed since. */
  recall(name: string, look: () => FileRecord | undefined): FileRecord | undefined {
    const known = this.#records.get(name);
    if (known !== undefined && !this.hasChanged(name, known.version)) return known.record;
    const record = look();
    this.#remember(name, record);
    return record;
  }

  /**
   * Replaces a record that was read by the one that was just stored. A PUT needs the permission of the file that it
   * replaces: so a file that is written again and again is read only once.
   */
  refresh(record: FileRecord): void {
    if (this.#records.has(record.name)) this.#remember(record.name, record);
  }

  #remember(name: string, record: FileRecord | undefined): void {
    if (this.#recordBytes > recalledBytesMax) {
      this.#records.clear();
      this.#recordBytes = 0;
    }
    const bytes = recordBytes + name.length + (record?.more?.length ?? 0);
    this.#recordBytes += bytes - (this.#records.get(name)?.bytes ?? 0);
    this.#records.set(name, { record, version: this.#current, bytes });
  }
}

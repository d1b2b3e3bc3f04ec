/**
 * Chooses the versions whose removal frees some bytes on the disk (`room.ts`).
 *
 * The size of a version does not say what it frees. Its body stays while a file, another version or a difference needs it:
 * the versions that a renamed folder leaves free only their rows.
 */
import { hasLargeBody } from "../ring/file_record.ts";
import type { BodyFiles } from "./differences/body_files.ts";
import type { RecordTable } from "./record_table.ts";
import { pageBytes } from "./schema.ts";
import { keptBody } from "./store_rules.ts";
import { bytesOfVersion } from "./version_rules.ts";
import type { StoredVersion } from "./version_table.ts";

/** The share of the end of a small body that counts as freed. It shares its page, and only empty pages go back to the disk. */
const sharedPageShare = 1 / 2;

/** Versions that free some bytes only if all of them are dropped. */
export interface VersionGroup {
  readonly versions: StoredVersion[];
  freedBytes: number;
}

/** The versions of one body, as far as they were taken. */
interface BodyGroup extends VersionGroup {
  /** How many rows that refer to the body are not among them. */
  rowsLeft: number;
  /** Whether the body goes with them. */
  isFreed: boolean;
}

/** The versions to choose from, and their store. */
export interface ChoiceOptions {
  readonly oldestFirst: Iterable<StoredVersion>;
  readonly records: RecordTable;
  readonly bodies: BodyFiles;
}

/**
 * Returns versions that free at least `bytes`, the oldest first; none if all together free less.
 *
 * 1. It takes the oldest versions until they free enough.
 * 2. The last one may free more than was missing. So it spares as many of the others as it can, the smallest first.
 */
export function chooseVersions(bytes: number, options: ChoiceOptions): readonly VersionGroup[] {
  const taken = new TakenVersions(options);
  for (const version of options.oldestFirst) {
    taken.add(version);
    if (taken.freedBytes < bytes) continue;
    const chosen = new Set(taken.groups);
    let surplus = taken.freedBytes - bytes;
    for (const group of [...chosen].reverse().sort((a, b) => a.freedBytes - b.freedBytes)) {
      if ((surplus -= group.freedBytes) < 0) break;
      chosen.delete(group);
    }
    return [...chosen];
  }
  return [];
}

/** Counts the bytes that some versions free together. */
class TakenVersions {
  freedBytes = 0;
  readonly #options: ChoiceOptions;
  /** By the hash of the body; for a version without a body, by its row. */
  readonly #groups = new Map<string, BodyGroup>();

  constructor(options: ChoiceOptions) {
    this.#options = options;
  }

  get groups(): Iterable<VersionGroup> {
    return this.#groups.values().filter(({ versions }) => versions.length > 0);
  }

  add(version: StoredVersion): void {
    const { record, row } = version;
    const body = keptBody(record);
    const group = this.#groupOf(body ?? `row ${row.id}`, { isBody: body !== undefined });
    group.versions.push(version);
    this.#count(group, bytesOfVersion(record) - record.size);
    if (--group.rowsLeft > 0) return;
    if (hasLargeBody(record)) this.#freeChain(record.sha256);
    else this.#count(group, record.size - (1 - sharedPageShare) * (record.size % pageBytes));
  }

  /** Counts the file of a large body, and those of its bases, as far as nothing else needs them. */
  #freeChain(sha256: string): void {
    const { bodies } = this.#options;
    for (const link of bodies.chainOf(sha256)) {
      const group = this.#groupOf(link);
      const dependents = bodies.dependentsOf(link).map((dependent) => this.#groupOf(dependent));
      if (group.rowsLeft > 0 || !dependents.every(({ isFreed }) => isFreed)) return;
      // A base cannot go without its differences, so they form one group.
      for (const dependent of dependents) {
        group.versions.push(...dependent.versions.splice(0));
        group.freedBytes += dependent.freedBytes;
      }
      group.isFreed = true;
      this.#count(group, bodies.fileBytesOf(link));
    }
  }

  #groupOf(key: string, { isBody = true } = {}): BodyGroup {
    return this.#groups.getOrInsertComputed(key, () => {
      const rowsLeft = isBody ? this.#options.records.countWithBody(key) : Infinity;
      return { versions: [], freedBytes: 0, rowsLeft, isFreed: false };
    });
  }

  #count(group: VersionGroup, bytes: number): void {
    group.freedBytes += bytes;
    this.freedBytes += bytes;
  }
}

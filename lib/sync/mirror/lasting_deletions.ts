/**
 * Holds back the deletions that a server of an older release could not undo, as it lacks the room for their versions.
 * Nobody watches a mirror, so it cannot ask. Later servers keep whatever is deleted, so nothing is held back there.
 */
import type { FileRecord } from "../../ring/file_record.ts";
import { LocalError } from "../local_error.ts";
import { canUndo, commonName } from "../places.ts";
import { countText, shellWord, sizeText } from "../words.ts";
import type { Bookkeeping, MirrorParts } from "./bookkeeping.ts";
import type { Entry, RingStep } from "./plan.ts";

/** The deletions of one mirror. */
export class LastingDeletions {
  readonly #parts: MirrorParts;
  readonly #books: Bookkeeping;
  /** The files that were held back, and why. They stay held: deleted a few at a time, each batch would drop the versions of the last. */
  readonly #held = new Map<string, LocalError>();

  constructor(parts: MirrorParts, books: Bookkeeping) {
    this.#parts = parts;
    this.#books = books;
  }

  /** Returns the steps that may be carried out, and postpones the others. */
  async holdBack(steps: readonly RingStep[], entries: readonly Entry[]): Promise<readonly RingStep[]> {
    const { remote, folder, yes } = this.#parts;
    if (yes) return steps;
    for (const name of this.#held.keys()) if (!folder.changed.has(name)) this.#held.delete(name);
    const moved = new Set(steps.map((step) => step.type === "put" ? step.from : undefined));
    const deleted = new Set(steps.flatMap(({ type, name }) => type === "remove" ? name : [])).difference(moved);
    if (deleted.size === 0) return steps;
    const status = await remote.status();
    // The server may have been updated meanwhile.
    if (status.undoBytes === Number.MAX_SAFE_INTEGER) this.#held.clear();
    const fresh = deleted.difference(this.#held);
    const records = entries.flatMap(({ name, remote }) => fresh.has(name) ? remote ?? [] : []);
    if (records.length > 0 && !canUndo(status, records)) {
      const error = new LocalError(heldText(records));
      for (const name of fresh) this.#held.set(name, error);
    }
    const held = deleted.intersection(this.#held);
    for (const name of held) this.#books.postpone(name, this.#held.get(name));
    return steps.filter(({ name }) => !held.has(name));
  }
}

function heldText(records: readonly FileRecord[]): string {
  const bytes = records.reduce((sum, { size }) => sum + size, 0);
  const place = shellWord(commonName(records.map(({ name }) => name)) || "/");
  return `Left ${countText(records.length, ["deleted file", "deleted files"])} of ${sizeText(bytes)} ` +
    `in the ring, at ${place}: the server runs an older release, and has no room to take that back. ` +
    "Update it; to delete anyway, use ring delete, or start the mirror with --yes; to get a file back, use ring get";
}

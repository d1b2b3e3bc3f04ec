/**
 * Refused writes: makes the private files due (`private_due.ts`) in the writes that this server could not store, and
 * counts them (`completeness.ts`). A pull would find them, too, but under a steady upload none may end for hours.
 */
import { changeName, internalFolder } from "../file_record.ts";
import type { Parts } from "../parts.ts";
import type { Stamp } from "../stamp.ts";
import type { Unstored } from "./repair.ts";

/** How many changes and refused writes are remembered. The outcome of a write comes within seconds. */
const rememberedMax = 1024;

/** The last refused writes of one server. */
export class RefusedWrites {
  readonly #parts: Parts;
  /** How many unknown files the last claimed changes have, by the hashes of their lists. */
  readonly #claimed = new Map<string, number>();
  /** The same for the writes that were counted since the last pull, by their stamps. */
  readonly #counted = new Map<Stamp, number>();

  constructor(parts: Parts) {
    this.#parts = parts;
  }

  /** Notes the names of a change. Its write has only the hash of their list, which a full server cannot store. */
  noteClaim(list: string, names: ReadonlySet<string>): void {
    remember(this.#claimed, [list, names.values().reduce((count, name) => count + this.#countIn(name), 0)]);
  }

  noteRefused({ write, records, holders, settledAt = -Infinity }: Unstored): void {
    const { lackNames, membership, privateDue, repair } = this.#parts;
    const { name, stamp, sha256, deleted } = write;
    const live = membership.others.map(({ id }) => id);
    const files = name === changeName ? this.#claimed.get(sha256) ?? 1 : deleted ? 0 : this.#countIn(name);
    for (const id of live) {
      if (records === undefined && files > 0) lackNames.loseNames(id);
      else lackNames.noteContact(id);
    }
    // A write may be sent again.
    if (files > 0 && !this.#counted.has(stamp)) {
      remember(this.#counted, [stamp, files]);
      repair.completeness.addRefused(files);
    }
    const due = records?.filter(({ name }) => this.#countIn(name) > 0) ?? [];
    lackNames.add(due, holders === "confirmed" ? { holders: live } : { holders, settledAt });
    // A newer record may have been stored meanwhile.
    privateDue.review(due.map(({ name }) => name));
  }

  /** No server has stored this write, so no file of it is lacking. */
  noteWithdrawn(stamp: Stamp): void {
    const files = this.#counted.get(stamp);
    if (files !== undefined && this.#counted.delete(stamp)) this.#parts.repair.completeness.addRefused(-files);
  }

  /** A pull has replaced the count. */
  clear(): void {
    this.#counted.clear();
  }

  #countIn(name: string): number {
    return name.startsWith(internalFolder) || this.#parts.firstFiles.has(name) ? 0 : 1;
  }
}

function remember(counts: Map<string, number>, [key, count]: readonly [string, number]): void {
  counts.set(key, count);
  const [oldest = ""] = counts.keys();
  if (counts.size > rememberedMax) counts.delete(oldest);
}

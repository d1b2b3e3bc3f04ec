/**
 * Refused writes: makes the private files due (`private_due.ts`) in the writes that this server could not store. A pull
 * would find them, too, but under a steady upload none may end for hours.
 */
import type { Parts } from "../parts.ts";
import type { Unstored } from "./repair.ts";

/** How many changes are remembered. The write of a change follows its claim within seconds. */
const rememberedMax = 1024;

/** The last refused writes of one server. */
export class RefusedWrites {
  readonly #parts: Parts;
  /** The last claimed changes without a private file, by the hashes of their lists. */
  readonly #withoutPrivate = new Set<string>();

  constructor(parts: Parts) {
    this.#parts = parts;
  }

  /** Notes the names of a change. Its write has only the hash of their list, which a full server cannot store. */
  noteClaim(list: string, names: ReadonlySet<string>): void {
    if (names.values().some((name) => this.#parts.missingNames.isPrivate(name))) return;
    const [oldest = ""] = this.#withoutPrivate.add(list);
    if (this.#withoutPrivate.size > rememberedMax) this.#withoutPrivate.delete(oldest);
  }

  noteRefused({ write, records, holders, settledAt = -Infinity }: Unstored): void {
    const { missingNames, membership, peers, privateDue } = this.#parts;
    const live = membership.others.map(({ id }) => id);
    for (const id of live) {
      if (records === undefined && !this.#withoutPrivate.has(write.sha256)) missingNames.loseNames(id);
      else if (peers.of(id).holdsDue) missingNames.noteNewer(id);
    }
    const due = records?.filter(({ name }) => missingNames.isPrivate(name)) ?? [];
    missingNames.add(due, holders === "confirmed" ? { holders: live } : { holders, settledAt });
    // A newer record may have been stored meanwhile.
    privateDue.review(due.map(({ name }) => name));
  }
}

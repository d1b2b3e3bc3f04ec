/**
 * The awaited members: those that may have outlived this server, as they were live when it stopped (Skeen, "Determining
 * the Last Process to Fail", 1985). Until it has the list of one of them, its own list may be old.
 *
 * - The list of another member counts, too, if that has their files, or waits for nobody.
 * - If that member waits for others, this server takes over the wait. So does a new server.
 * - If that member waits for this server, both have stopped together. Only a wait that both had before goes on.
 */
import { isLive, type MemberId } from "../membership/member.ts";
import type { Page } from "../message.ts";
import type { Parts } from "../parts.ts";

type ListFacts = Pick<Page, "awaited" | "compared">;

/** The members for whose list one server waits. */
export class Awaited {
  readonly #parts: Parts;
  #ids: readonly MemberId[] = [];
  /** The members for which the last run has waited until its end. */
  #earlier: readonly MemberId[] = [];
  #isNew = false;
  /** The facts of the members whose lists have not changed the wait. They may be awaited later. */
  readonly #lists = new Map<MemberId, ListFacts>();

  constructor(parts: Parts) {
    this.#parts = parts;
  }

  /** Takes over the wait of the last run. */
  load(earlier: readonly MemberId[] = []): void {
    const { self, remembered } = this.#parts;
    const live = remembered.filter((member) => member.id !== self && isLive(member)).map(({ id }) => id);
    this.#earlier = earlier;
    this.#ids = [...new Set([...earlier, ...live])];
    this.#isNew = remembered.length === 0;
  }

  get ids(): readonly MemberId[] {
    return this.#ids.filter((id) => (this.#parts.membership.get(id)?.status ?? "forgotten") !== "forgotten");
  }

  /** The same, unless this server is catching up beside one of them: it then asks that member for lists. */
  get blocking(): readonly MemberId[] {
    const { ids } = this;
    const { self, others } = this.#parts.membership;
    return self?.status === "alive" || !others.some(({ id }) => ids.includes(id)) ? ids : [];
  }

  /** For the first page of a pull. A new server does not know yet whether it waits. */
  get facts(): Pick<Page, "awaited"> {
    return this.#isNew ? {} : { awaited: this.ids };
  }

  /** A member has listed all its files. */
  noteList(id: MemberId, facts: ListFacts): void {
    if (this.#ids.length === 0 && !this.#isNew) return;
    this.#lists.set(id, facts);
    for (let next = this.#findAwaited(); next !== undefined; next = this.#findAwaited()) {
      const [source, { awaited = [] }] = next;
      const earlier = this.#earlier.includes(source) ? [] : this.#earlier;
      this.#ids = awaited.includes(this.#parts.self) ? awaited.filter((id) => earlier.includes(id)) : awaited;
      this.#isNew = false;
      this.#lists.delete(source);
      this.#parts.repair.completeness.isUnsaved = true;
    }
  }

  /** Finds a list that counts. */
  #findAwaited(): readonly [MemberId, ListFacts] | undefined {
    return this.#lists.entries().find(([id, { awaited, compared = [] }]) =>
      this.#isNew || awaited?.length === 0 || [id, ...compared].some((one) => this.#ids.includes(one))
    );
  }
}

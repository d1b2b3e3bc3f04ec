/**
 * The log of members: when this server noticed that another one joined, stopped or returned. It is in memory, and ends
 * with the process.
 */
import type { MemberChange } from "../../protocol/http_replies.ts";
import type { ListedMember } from "../../protocol/requests.ts";

/** How many changes are kept. */
const changesMax = 200;

/** Compares each list of members with the previous one, and keeps the changes. */
export class MemberLog {
  readonly #known = new Map<string, string>();
  readonly #changes: MemberChange[] = [];

  /** The last changes, the oldest first. */
  get changes(): readonly MemberChange[] {
    return this.#changes;
  }

  /** Handles a new list of all members; `at` is the current time in milliseconds since 1970. */
  handleList(members: readonly ListedMember[], at: number): void {
    const isAnyOff = members.some(({ status }) => status === "dead" || status === "left");
    for (const { id, address, status, full } of members) {
      // Most suspects answer the next CHECK.
      if (status === "suspect") continue;
      const state = `${status} ${full === true}`;
      const known = this.#known.get(id);
      this.#known.set(id, state);
      // A member that is listed for the first time, and is not joining, was in the ring before this server.
      if (known === state || (known === undefined && status !== "joining")) continue;
      this.#changes.push({
        at,
        id,
        address,
        status,
        ...(full ? { full } : {}),
        ...(isAnyOff && status === "alive" && { isWithoutOthers: true }),
      });
    }
    this.#changes.splice(0, this.#changes.length - changesMax);
  }
}

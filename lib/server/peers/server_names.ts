/**
 * Server names: finds out the names of the other servers (`--name`).
 *
 * The ring itself does not need names, so its messages and files have none. A server that has a name asks each member
 * for its STATUS, once in each incarnation of that member. The answer has the member's name, and the names that it has
 * learned: so a server that starts learns the names of servers that are down. Older servers answer without names.
 */
import { logger } from "../../log.ts";
import { isLive, type Member, type MemberId } from "../../ring/membership/member.ts";
import type { ListedMember } from "../../ring/request.ts";
import { nextTurn } from "../../turn.ts";
import type { Dialler } from "./dialler.ts";

/** How long to wait for an answer, in milliseconds. */
const answerMsMax = 3000;

/** How long to wait before a server that did not answer is asked again, in milliseconds. */
const retryMs = 10_000;

const log = logger("server");

/** Dependencies and settings of {@linkcode ServerNames}. */
export interface ServerNamesOptions {
  readonly self: MemberId;
  /** The name of this server. Without one, it asks for no names. */
  readonly name: string | undefined;
  readonly dialler: Pick<Dialler, "ask">;
  /** All members, including those that are down. */
  readonly members: () => readonly Member[];
}

/** The name of another server. */
interface Known {
  readonly name: string | undefined;
  /** The incarnation in which that server has answered; absent if a third server has sent the name. */
  readonly incarnation?: number;
}

/** The names of the servers of one ring, as one server knows them. */
export class ServerNames {
  readonly #options: ServerNamesOptions;
  readonly #known = new Map<MemberId, Known>();
  /** Whether the circle has changed since the members were read. */
  #isDue = false;
  #working: Promise<void> | undefined;
  #retry: ReturnType<typeof setTimeout> | undefined;
  #isClosed = false;

  constructor(options: ServerNamesOptions) {
    this.#options = options;
  }

  /** Adds its name to a member, if the name is known. */
  withName(member: ListedMember): ListedMember {
    const { self, name: own } = this.#options;
    const name = member.id === self ? own : this.#known.get(member.id)?.name;
    return name === undefined ? member : { ...member, name };
  }

  /** Asks the live members whose names may have changed. Call this whenever the circle changes. */
  refresh(): void {
    if (this.#options.name === undefined || this.#isClosed) return;
    this.#isDue = true;
    this.#working ??= this.#work();
  }

  /** Stops asking; resolves when no request is under way. */
  async close(): Promise<void> {
    this.#isClosed = true;
    clearTimeout(this.#retry);
    await this.#working;
  }

  async #work(): Promise<void> {
    // Lets the core finish the step in which the circle has changed.
    await nextTurn();
    while (this.#isDue && !this.#isClosed) {
      this.#isDue = false;
      const members = this.#options.members();
      const ids = new Set(members.map(({ id }) => id));
      for (const id of this.#known.keys()) if (!ids.has(id)) this.#known.delete(id);
      for (const member of members) {
        if (this.#isClosed) break;
        const isKnown = this.#known.get(member.id)?.incarnation === member.incarnation;
        if (member.id !== this.#options.self && isLive(member) && !isKnown) await this.#ask(member);
      }
    }
    this.#working = undefined;
  }

  async #ask({ id, address, incarnation }: Member): Promise<void> {
    try {
      const { dialler } = this.#options;
      const answer = await dialler.ask(address, { type: "STATUS" }, { stallMs: answerMsMax });
      if (answer?.type !== "STATUS") throw new Error("It has sent no status");
      for (const { id: other, name } of answer.members) {
        if (other === id && answer.id === id) this.#known.set(id, { name, incarnation });
        else if (name !== undefined && !this.#known.has(other)) this.#known.set(other, { name });
      }
    } catch (error) {
      log.debug(() => `Cannot ask ${address} for its name: ${String(error)}`);
      clearTimeout(this.#retry);
      if (!this.#isClosed) this.#retry = setTimeout(() => this.refresh(), retryMs);
    }
  }
}

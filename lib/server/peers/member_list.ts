/** The member list: the servers of the ring, for all parts of a server. The core has the facts. */
import type { ListedMember } from "../../protocol/requests.ts";
import type { Member, MemberId } from "../../ring/membership/member.ts";
import type { Node } from "../../ring/node.ts";

/** A part that follows the list. It is called between two effects of the core, in the order of subscription. */
export interface MemberListener {
  /** Handles a change of the live members. */
  handleCircle?(circle: readonly Member[]): void;
  /** Handles a change of the list, also if only the status of a member has changed. */
  handleList?(): void;
}

type Core = Pick<Node, "members" | "circle" | "listVersion" | "full" | "arePartsLagging">;

/** The members as one server knows them. The list is empty until the driver connects it to the core. */
export class MemberList {
  #core: Core = { members: [], circle: [], listVersion: 0, full: new Set(), arePartsLagging: false };
  readonly #listeners: MemberListener[] = [];

  /** Reads from this core from now on. Returns the listeners, which the caller has to notify. */
  connect(core: Core): readonly MemberListener[] {
    this.#core = core;
    return this.#listeners;
  }

  subscribe(listener: MemberListener): void {
    this.#listeners.push(listener);
  }

  /** All members, including those that are down, in the order of the circle from this server on. */
  get all(): readonly Member[] {
    return this.#core.members;
  }

  /** As {@linkcode all}, and which of them are full. */
  get listed(): readonly ListedMember[] {
    const { full, all } = this;
    return full.size === 0 ? all : all.map((member) => full.has(member.id) ? { ...member, full: true } : member);
  }

  /** The live members, from this server on. */
  get circle(): readonly Member[] {
    return this.#core.circle;
  }

  /** The live members other than this server, from its successor on. */
  get others(): readonly Member[] {
    return this.circle.slice(1);
  }

  /** The servers that have no space for files, this one too. */
  get full(): ReadonlySet<MemberId> {
    return this.#core.full;
  }

  /** See `Node.listVersion`. */
  get version(): number {
    return this.#core.listVersion;
  }

  /** Whether the other servers should fetch the parts of uploads, instead of receiving them at once. */
  get arePartsLagging(): boolean {
    return this.#core.arePartsLagging;
  }
}

/**
 * Checks of how servers catch up (`pulls`), and of the MISSED messages that make them do so (`returns`).
 *
 * A server that sends a PAGE must have the record with which the receiver has introduced itself, so that new writes
 * reach it from then on. A server may mark itself as `alive` only after it has sent a COMPARE to all live members, and
 * has received everything: all pages of one member that is `alive` itself, or of all members. In the second case the
 * members that were gone may have records that no other member has: when they return, the server has to send them a
 * COMPARE, too.
 *
 * A member that returns receives MISSED from every member in whose list it was gone. If it was never in the list, it
 * receives MISSED from every member that was ever `alive`. It has to send a COMPARE to each of them before it is
 * `alive` itself. The same applies if a member sends it a list in which it is gone.
 */
import { compareMember, isLive, type Member, type MemberId } from "../../ring/membership/member.ts";
import type { Compare, MemberMessage, Page } from "../../ring/message.ts";
import type { Input } from "../../ring/step.ts";
import { fail } from "../failure.ts";
import type { Process } from "../process.ts";
import type { Server } from "../server.ts";
import type { World } from "../world.ts";

/** The last page that a member has sent. */
type LastPage = Pick<Page, "from" | "partial">;

/** The last pages that a process has received, and the receiver of each COMPARE, by its number. */
interface Pulled {
  readonly pages: LastPage[];
  readonly asked: Map<number, MemberId>;
}

function pulledBy(process: Process, all: Map<Process, Pulled>): Pulled {
  const pulled = all.get(process) ?? { pages: [], asked: new Map() };
  all.set(process, pulled);
  return pulled;
}

/** Checks how servers catch up. */
export class Pulls {
  readonly #world: World;
  /** The record of itself that the sender of each COMPARE has sent. */
  readonly #askers = new Map<string, Member>();
  /** The pulls of all files since each process was last `alive`, and those of its first files since it had them. */
  readonly #ofAll = new Map<Process, Pulled>();
  readonly #ofFirst = new Map<Process, Pulled>();

  /**
   * The members that were gone when a process became `alive` without having received everything from one member: it
   * still has to pull from them.
   */
  readonly #owed = new Map<Process, readonly MemberId[]>();

  constructor(world: World) {
    this.#world = world;
  }

  /** Handles a COMPARE that a server receives. */
  handleAsked({ disk }: Server, { from, sequence, member }: Compare): void {
    this.#askers.set(`${disk.id} ${from} ${sequence}`, member);
  }

  /** Handles a PAGE that a server sends. */
  handleGiving({ disk, name, process }: Server, { to, sequence }: Page): void {
    const asker = this.#askers.get(`${disk.id} ${to} ${sequence}`);
    const known = process?.members.find(({ id }) => id === to);
    // A server that is cut off calls itself dead. The other one may still count it as live, and so sends it all writes.
    const isKnown = (asker: Member, known: Member) =>
      isLive(asker) ? compareMember(known, asker) >= 0 : known.incarnation >= asker.incarnation;
    if (asker !== undefined && (known === undefined || !isKnown(asker, known))) {
      fail(
        "pulls",
        `${name} sends a page to ${this.#nameOf(to)}, but does not know its record: ` +
          `${asker.status} at incarnation ${asker.incarnation}`,
      );
    }
  }

  /** Handles a COMPARE that a server sends. */
  handleAsking({ process }: Server, { to, sequence, within }: Compare): void {
    if (process !== undefined) pulledBy(process, within ? this.#ofFirst : this.#ofAll).asked.set(sequence, to);
  }

  /** Handles a PAGE that a server receives. */
  handleGiven({ process }: Server, { from, sequence, next, partial }: Page): void {
    if (process === undefined || next !== undefined) return;
    const isFirst = this.#ofFirst.get(process)?.asked.has(sequence);
    pulledBy(process, isFirst ? this.#ofFirst : this.#ofAll).pages.push({ from, ...(partial && { partial }) });
  }

  /** Notes that a server is not `alive` any more: earlier pages do not contain what it lacks now. */
  handleLapsed({ process }: Server): void {
    if (process !== undefined) this.#ofAll.delete(process);
  }

  /** The same for the first files. */
  handleFirstLapsed(process: Process): void {
    this.#ofFirst.delete(process);
  }

  /** Checks a server that has just marked itself as `alive`. */
  handleAlive(server: Server, members: readonly Member[]): void {
    const { process } = server;
    if (process === undefined) return;
    const pulled = pulledBy(process, this.#ofAll);
    this.#assertPulled(server, { ...pulled, members, claim: "is alive" });
    this.#noteOwed(process, { members, pages: pulled.pages });
  }

  /** Checks a joining server that has just begun to answer for its first files. */
  handleFirstFiles(server: Server, members: readonly Member[]): void {
    if (server.process === undefined) return;
    this.#assertPulled(server, { ...pulledBy(server.process, this.#ofFirst), members, claim: "has the site" });
  }

  #assertPulled(
    { disk, name }: Server,
    { pages, asked, members, claim }: Pulled & { members: readonly Member[]; claim: string },
  ): void {
    const others = members.filter((member) => member.id !== disk.id && isLive(member));
    if (!pages.some(({ partial }) => !partial) && !others.every(({ id }) => pages.some(({ from }) => from === id))) {
      fail("pulls", `${name} ${claim}, but has not received everything`);
    }
    const unasked = others.find(({ id }) => ![...asked.values()].includes(id));
    if (unasked !== undefined) {
      fail("pulls", `${name} ${claim}, but has sent no COMPARE to ${this.#nameOf(unasked.id)}`);
    }
  }

  /** Checks a list that a server saves. */
  handleSave({ process, disk, name }: Server, members: readonly Member[]): void {
    const isAlive = members.some(({ id, status }) => id === disk.id && status === "alive");
    if (process === undefined || !isAlive) return;
    const back = this.#owed.get(process)?.find((id) => members.some((member) => member.id === id && isLive(member)));
    if (back !== undefined) {
      fail("pulls", `${name} is alive, but has sent no COMPARE to ${this.#nameOf(back)}, which has returned`);
    }
  }

  #noteOwed(process: Process, { members, pages }: { members: readonly Member[]; pages: readonly LastPage[] }): void {
    // The last server to leave has everything that the others had.
    const isLast = members.every(({ id, status }) => id === process.id || status === "left");
    const hasAll = isLast || pages.some(({ partial }) => !partial);
    const gone = members.filter((member) => !isLive(member)).map(({ id }) => id);
    const before = this.#owed.get(process) ?? [];
    const owed = gone.filter((id) => before.includes(id) || (!hasAll && !pages.some(({ from }) => from === id)));
    this.#owed.set(process, owed);
  }

  #nameOf(id: MemberId): string {
    return this.#world.trace.nameOf(id);
  }
}

/** How long, at least, a server waits for a member that has sent MISSED and is gone itself, in milliseconds. */
const awaitedMsMin = 2_000;

/** The state of one process with regard to members that return. */
interface Account {
  /** Whether it was ever `alive`. */
  hasServed: boolean;
  /** Its first incarnation, and the members whose lists have contained this incarnation or a later one. */
  begunWith: number | undefined;
  readonly knownBy: Set<MemberId>;
  /** The member that catches up, and has sent its first COMPARE in this step. */
  comparing: MemberId | undefined;
  /** Members that have returned in this step, and that it has not sent MISSED yet. */
  readonly untold: Set<MemberId>;
  /** Members that have returned while it was cut off. They get MISSED when it returns itself. */
  readonly postponed: Set<MemberId>;
  /**
   * Members in whose lists this server was gone, and that it has not sent a COMPARE since. The value is the time until
   * which it waits for the member, if the member is gone itself.
   */
  readonly unasked: Map<MemberId, number>;
  /** Those of them that it has asked for the first files. */
  readonly askedForFirst: Set<MemberId>;
}

/** Checks how members are treated that return. */
export class Returns {
  readonly #world: World;
  readonly #accounts = new Map<Process, Account>();
  /** By sender and receiver of MISSED: whether the receiver has begun to catch up since it was last sent. */
  readonly #comparedSince = new Map<string, boolean>();

  constructor(world: World) {
    this.#world = world;
  }

  /** Begins a step: by now the last one must have sent all its MISSED messages. */
  handleInput({ process, name }: Server, input: Input): void {
    if (process === undefined) return;
    const account = this.#accountOf(process);
    const [untold] = account.untold;
    if (untold !== undefined) {
      fail("returns", `${name} does not send MISSED to ${this.#nameOf(untold)}, which has returned`);
    }
    account.comparing = undefined;
    if (input.type !== "message") return;
    const { message } = input;
    const isCatchingUp = message.type === "COMPARE" && message.after === "" && !message.due &&
      message.member.status === "joining";
    if (isCatchingUp) {
      account.comparing = message.from;
      this.#comparedSince.set(`${process.id} ${message.from}`, true);
    }
    if (this.#saysGone(message, process)) this.#noteMissed(process, message.from);
  }

  /** Handles a list that a server saves. */
  handleSave(
    { process, disk }: Server,
    { before, members, incarnation }: { before: readonly Member[]; members: readonly Member[]; incarnation: number },
  ): void {
    if (process === undefined) return;
    const account = this.#accountOf(process);
    const known = new Map(before.map((member) => [member.id, member]));
    for (const member of members.filter(isLive)) {
      if (member.id === disk.id || member.id === account.comparing) continue;
      const old = known.get(member.id);
      const isBack = old === undefined ? account.hasServed : !isLive(old);
      if (!isBack && !account.postponed.delete(member.id)) continue;
      (process.isCutOff ? account.postponed : account.untold).add(member.id);
    }
    const own = members.find(({ id }) => id === disk.id);
    account.begunWith ??= incarnation;
    account.hasServed ||= own?.status === "alive";
  }

  handleSend({ process }: Server, message: MemberMessage): void {
    if (process === undefined) return;
    const { untold, unasked, askedForFirst } = this.#accountOf(process);
    if (message.type === "MISSED") {
      untold.delete(message.to);
      this.#comparedSince.set(`${process.id} ${message.to}`, false);
    }
    if (message.type !== "COMPARE") return;
    if (message.within === undefined) unasked.delete(message.to);
    else askedForFirst.add(message.to);
  }

  /** Checks a server that has just marked itself as `alive`, or that answers for its first files. */
  handleAlive({ process, name }: Server, members: readonly Member[], { isFirst = false } = {}): void {
    if (process === undefined) return;
    const { unasked, askedForFirst } = this.#accountOf(process);
    const { now } = this.#world;
    const passed = members.find((member) => {
      const awaitedUntil = isFirst && askedForFirst.has(member.id) ? undefined : unasked.get(member.id);
      return awaitedUntil !== undefined && (isLive(member) || now < awaitedUntil);
    });
    if (passed !== undefined) {
      fail(
        "returns",
        `${name} is alive, but has sent no COMPARE to ${this.#nameOf(passed.id)}, ` + "in whose list it was gone",
      );
    }
  }

  /** Whether a message shows a process that it is gone in the sender's list, or was gone before its last start. */
  #saysGone(message: MemberMessage, process: Process): boolean {
    if (!("to" in message) || message.to !== process.id) return false;
    // Over a slow link, MISSED may arrive when the receiver has already received everything.
    if (message.type === "MISSED") {
      return this.#comparedSince.get(`${message.from} ${process.id}`) !== true;
    }
    const told = "members" in message ? message.members : undefined;
    const [theirs, ours] = [told, process.members].map((list) => list?.find(({ id }) => id === process.id));
    if (theirs === undefined) return false;
    const account = this.#accountOf(process);
    if (theirs.incarnation >= (account.begunWith ?? Infinity)) account.knownBy.add(message.from);
    if (ours === undefined || !isLive(ours)) return false;
    return !isLive(theirs) && (compareMember(theirs, ours) > 0 || !account.knownBy.has(message.from));
  }

  /** Notes that a process was gone in a member's list; ignores servers that are not in the process's own list. */
  #noteMissed(process: Process, from: MemberId): void {
    const sender = process.members.find(({ id }) => id === from);
    if (sender === undefined) return;
    // If the member dies later, the process need not wait for it.
    const until = isLive(sender) ? -Infinity : this.#world.now + awaitedMsMin;
    this.#accountOf(process).unasked.set(from, until);
    this.#accountOf(process).askedForFirst.delete(from);
  }

  #accountOf(process: Process): Account {
    const account = this.#accounts.get(process) ??
      {
        hasServed: false,
        begunWith: undefined,
        knownBy: new Set(),
        comparing: undefined,
        untold: new Set(),
        postponed: new Set(),
        unasked: new Map(),
        askedForFirst: new Set(),
      };
    this.#accounts.set(process, account);
    return account;
  }

  #nameOf(id: MemberId): string {
    return this.#world.trace.nameOf(id);
  }
}

/**
 * Broadcasts: the commands that this server sends to all others, and waits for.
 *
 * 1. `begin` makes a broadcast, and `send` sends it round the ring (`circles.ts`).
 * 2. The others answer: each server that has stored a WRITE sends a REPORT, and the message itself comes back
 *    with what all of them have added.
 * 3. The broadcast is complete when every live member has done its part. The broadcast does not wait any more for a
 *    member that dies, and also waits for one that joins meanwhile.
 * 4. Without any news for a second or more, the message is sent again, with the next `attempt`. A server could
 *    have died after it acknowledged the message and before it passed it on.
 * 5. When its time is over, the broadcast ends without a result.
 */
import { isPack } from "../file_record.ts";
import type { MemberId } from "../membership/member.ts";
import { Estimate } from "../membership/peer.ts";
import type { Circle, CircleName, Command, DeliveryStatus, Report, Visit } from "../message.ts";
import type { Parts } from "../parts.ts";
import type { Stamp } from "../stamp.ts";
import { type ForwardPayload, withoutBody } from "./circles.ts";

/** The shortest time without news after which a message is sent again, in milliseconds. */
export const resendMs = 1000;
/** The longest such time, if answers are slow, in milliseconds. */
export const resendMsMax = 4000;
/** One of so many attempts goes to all servers, the others only to the servers that have not reported. */
const attemptsPerFullOne = 3;

/** The command of a broadcast, its timeout, and its callbacks. */
export interface BroadcastPlan {
  /** The bodies of small files. */
  readonly body?: Uint8Array | undefined;
  /** The timeout in milliseconds; each report restarts it, if `timeoutMsMax` is longer. */
  readonly timeoutMs: number;
  /** The limit for the whole broadcast in milliseconds, even if reports keep arriving. */
  readonly timeoutMsMax?: number;
  /** With so many copies, a WRITE counts as complete when its time is over. With fewer, `timeoutMsMax` does not apply. */
  readonly copiesEnough?: number;
  /** Called once, at the end. */
  readonly then: (end: BroadcastEnd) => void;
}

/** How a broadcast has ended. */
export type BroadcastEnd =
  /** All live members have done their part; `command` is what the last message brought back, if any. */
  { readonly type: "complete"; readonly command: Command | undefined } | { readonly type: "timeout" };

/** A message of this server that has come back, or for which there is no next member. */
interface Returned {
  readonly circle: Circle;
  readonly command: Command;
}

/** One command on its way to all servers, and what they have answered. */
export class Broadcast {
  readonly #parts: Parts;
  readonly circle: CircleName;
  readonly payload: ForwardPayload;
  readonly plan: BroadcastPlan;
  readonly begunAt: number;
  /** All members that were live since it began: each of them may have received it. */
  readonly recipients = new Set<MemberId>();
  /** The last known status of each server. */
  readonly statuses = new Map<MemberId, DeliveryStatus>();
  /** For a conditional write: the greater claims that other servers have reported. */
  readonly claims = new Set<Stamp>();
  /** How often it was sent again. */
  attempt = 0;
  /** The members to which it was sent after a return, with the last such attempt. */
  readonly extended = new Map<MemberId, number>();
  /** When it times out, in monotonic milliseconds. */
  deadline: number;
  /** When it was last sent, or a server last reported progress. */
  movedAt: number;

  constructor(parts: Parts, command: Command, plan: BroadcastPlan) {
    const { body } = plan;
    this.#parts = parts;
    this.circle = parts.circles.name();
    this.payload = { type: "FORWARD", errand: command, ...(body && { body }) };
    this.plan = plan;
    this.begunAt = this.movedAt = parts.effects.now.monotonic;
    this.deadline = this.begunAt + plan.timeoutMs;
  }

  /** How many live members have stored it. */
  get copies(): number {
    const { self, membership } = this.#parts;
    const ids = [self, ...membership.others.map((member) => member.id)];
    return ids.filter((id) => this.statuses.get(id) === "stored").length;
  }

  /** Whether all live members have stored it. */
  get isEverywhere(): boolean {
    return this.copies === this.#parts.membership.others.length + 1;
  }

  /** Whether it has the copies with which it may end early. */
  get hasEnough(): boolean {
    return this.copies >= (this.plan.copiesEnough ?? Infinity);
  }

  /** `confirmed` if a server has stored it; otherwise the servers that may have received it, and have not failed. */
  get holders(): readonly MemberId[] | "confirmed" {
    if (this.statuses.values().some((status) => status === "stored")) return "confirmed";
    const ids = new Set([this.#parts.self, ...this.recipients, ...this.statuses.keys()]);
    return [...ids].filter((id) => this.statuses.get(id) !== "failed");
  }

  /**
   * Whether it is certain that no server has stored it, or will store it. This is uncertain while a member is dead, and
   * after a second attempt: then a copy may still reach a server that returns and has space by then.
   */
  get isNowhere(): boolean {
    const { self, membership } = this.#parts;
    const ids = [self, ...this.recipients, ...this.statuses.keys()];
    return this.attempt === 0 && !membership.all.some(({ status }) => status === "dead") &&
      ids.every((id) => this.statuses.get(id) === "failed");
  }

  /**
   * Whether all live members have done their part: a WRITE and a COLLECT have to be reported as `stored` or
   * `failed`; a FIND and a SURVEY have to come back from a circle that has visited all members. A search that
   * has begun before this server was cut off never does: it ends with the first list (`repair/follower.ts`).
   */
  isComplete(returned: Returned | undefined): boolean {
    const { self, follower, membership } = this.#parts;
    const { errand, errand: { type } } = this.payload;
    if (follower.isCurrent && errand.type === "FIND" && errand.claim === undefined) return true;
    if (type === "WRITE" || type === "COLLECT") {
      return [self, ...membership.expected].every((id) => isFinal(this.statuses.get(id)));
    }
    if (returned?.command.type !== type) return false;
    const visited = returned.circle.visited.filter(({ deed }) => deed !== "skipped");
    const ids = new Set(visited.map(({ id }) => id));
    return membership.expected.every((id) => ids.has(id));
  }
}

/** The broadcasts of this server that are not complete. */
export class Broadcasts {
  readonly #parts: Parts;
  /** By the number of the circle, in the order in which they were sent. */
  readonly #open = new Map<number, Broadcast>();
  /** How long it takes until there is news of the oldest one. */
  readonly #newsMs = new Estimate();
  /**
   * The earliest deadline of all broadcasts. It may belong to one that is complete: then it only causes an early
   * {@linkcode wake}.
   */
  #deadline = Infinity;

  constructor(parts: Parts) {
    this.#parts = parts;
  }

  /** Makes a broadcast, which {@linkcode send} sends. */
  begin(command: Command, plan: BroadcastPlan): Broadcast {
    const broadcast = new Broadcast(this.#parts, command, plan);
    this.#deadline = Math.min(this.#deadline, broadcast.deadline);
    this.#open.set(broadcast.circle.sequence, broadcast);
    return broadcast;
  }

  /**
   * Sends a broadcast to the servers that have not reported yet. Some attempts go to all others as well: one of
   * them may reach a member that this server cannot reach.
   */
  send(broadcast: Broadcast): void {
    const { self, circles } = this.#parts;
    const { attempt, statuses } = broadcast;
    this.#noteRecipients(broadcast);
    const visited: Visit[] = [{ id: self, deed: statuses.get(self) ?? "passed" }];
    const isForAll = attempt % attemptsPerFullOne === attemptsPerFullOne - 1;
    for (const [id, deed] of statuses) {
      if (!isForAll && id !== self && isFinal(deed)) visited.push({ id, deed });
    }
    // Most servers have the bodies by then; the others fetch them from this one. Nobody can fetch a pack: this server
    // has only its files.
    const { errand } = broadcast.payload;
    const isPacked = errand.type === "WRITE" && errand.records.some(isPack);
    const isBodyKnown = attempt > 0 && !isPacked && statuses.get(self) === "stored";
    const payload = isBodyKnown ? withoutBody(broadcast.payload) : broadcast.payload;
    circles.pass({ ...broadcast.circle, attempt, visited }, this.#withList(payload));
  }

  /** Notes what this server itself has done with its own broadcast. */
  noteOwn(broadcast: Broadcast, status: DeliveryStatus): void {
    broadcast.statuses.set(this.#parts.self, status);
    this.#endIfComplete(broadcast);
  }

  /** Notes what another server has done. */
  handleReport({ from, circle, deed: status, claims = [] }: Report): void {
    const broadcast = this.#find(circle);
    if (broadcast === undefined) return;
    const { statuses } = broadcast;
    // While a large body arrives, `passed` is reported again and again: each time is news.
    if (status === "passed" || statuses.get(from) !== status) this.#noteNews(broadcast);
    statuses.set(from, mergeStatus(statuses.get(from), status));
    for (const claim of claims) broadcast.claims.add(claim);
    this.#endIfComplete(broadcast);
  }

  /** Handles a message of this server that has come back, or for which there is no next member. */
  handleReturn(circle: Circle, command: Command): void {
    const broadcast = this.#find(circle);
    if (broadcast === undefined) return;
    const { self, circles } = this.#parts;
    const { statuses } = broadcast;
    for (const { id, deed } of circle.visited) {
      if (id !== self) statuses.set(id, mergeStatus(statuses.get(id), deed));
    }
    const claims = command.type === "WRITE" ? command.claims ?? [] : [];
    for (const claim of claims) broadcast.claims.add(claim);
    if (this.#endIfComplete(broadcast, { circle, command })) return;
    // Ignores that another server has skipped this one: the message has come back.
    const visited = circle.visited.filter(({ id, deed }) => id !== self || deed !== "skipped");
    const rest = { ...broadcast.circle, attempt: broadcast.attempt, visited };
    // A member has joined meanwhile, or was skipped by one other server. Each copy that returns may say so.
    const next = circles.next(rest);
    if (next === undefined || broadcast.extended.get(next.id) === rest.attempt) return;
    broadcast.extended.set(next.id, rest.attempt);
    // A WRITE is sent on with its bodies, which it has lost on the way back. Other commands keep the results that they
    // have collected.
    const payload = command.type === "WRITE"
      ? this.#withList(broadcast.payload)
      : { type: "FORWARD" as const, errand: command };
    circles.pass(rest, payload);
  }

  /** Looks at all broadcasts again, as the list of members has changed. */
  reconsider(): void {
    for (const broadcast of [...this.#open.values()]) {
      // A new member may receive the message from another server, and die before it reports.
      this.#noteRecipients(broadcast);
      this.#endIfComplete(broadcast);
    }
  }

  /** The monotonic time at which {@linkcode wake} has something to do. */
  get dueAt(): number {
    for (const { movedAt } of this.#open.values()) {
      return Math.min(this.#deadline, movedAt + this.#patienceMs);
    }
    return Infinity;
  }

  /** Ends broadcasts that have timed out, and sends those again for which no server has reported progress. */
  wake(): void {
    const now = this.#parts.effects.now.monotonic;
    if (now >= this.#deadline) this.#endOverdue(now);
    let movedAt = -Infinity;
    for (const broadcast of [...this.#open.values()]) {
      // Messages travel in order: progress of one shows that the later ones are on their way.
      movedAt = Math.max(movedAt, broadcast.movedAt);
      if (movedAt + this.#patienceMs > now) return;
      if (this.#parts.circles.isLeaving(broadcast.circle)) broadcast.movedAt = now;
      else this.#resend(broadcast);
    }
  }

  /** Whether a client of this server waits for a WRITE or a FIND. */
  get isServing(): boolean {
    return [...this.#open.values()].some(({ payload: { errand } }) =>
      errand.type === "WRITE" || errand.type === "FIND"
    );
  }

  /** How long a message may make no progress before it is sent again, in milliseconds. */
  get #patienceMs(): number {
    const { membership, peers } = this.#parts;
    const newsMs = Math.min(resendMsMax, this.#newsMs.mostMs);
    // An upper bound for one circle: a direct way between two members is no longer than the way over this server.
    let circleMs = 0;
    for (const { id } of membership.others) circleMs += peers.of(id).answerTimeoutMs;
    return Math.max(resendMs, Math.min(resendMsMax, circleMs), newsMs);
  }

  #endOverdue(now: number): void {
    for (const [sequence, broadcast] of [...this.#open]) {
      if (now < broadcast.deadline) continue;
      this.#open.delete(sequence);
      const { hasEnough } = broadcast;
      if (!hasEnough) this.#parts.effects.add({ type: "refused", bound: "circle_time" });
      broadcast.plan.then(hasEnough ? { type: "complete", command: undefined } : { type: "timeout" });
    }
    this.#deadline = Infinity;
    for (const { deadline } of this.#open.values()) {
      this.#deadline = Math.min(this.#deadline, deadline);
    }
  }

  /** A server has received the message, or a part of a body: extends the deadline. */
  #noteNews(broadcast: Broadcast): void {
    const { begunAt, attempt, statuses, plan: { timeoutMs, timeoutMsMax = timeoutMs, copiesEnough = 0 } } = broadcast;
    const { self, effects } = this.#parts;
    const now = effects.now.monotonic;
    const [oldest] = this.#open.values();
    // After a second attempt it is unknown which of the two this answers (Karn's algorithm).
    if (broadcast === oldest && attempt === 0) this.#newsMs.observe(now - broadcast.movedAt);
    broadcast.movedAt = now;
    // A server that catches up from this one would miss a write that this one has not stored.
    if (statuses.get(self) !== "stored") return;
    const latest = broadcast.copies < copiesEnough ? Infinity : begunAt + timeoutMsMax;
    broadcast.deadline = Math.max(broadcast.deadline, Math.min(now + timeoutMs, latest));
  }

  /** Adds the digest of this server's list to a WRITE: servers that know other members answer with theirs. */
  #withList(payload: ForwardPayload): ForwardPayload {
    const { errand } = payload;
    if (errand.type !== "WRITE") return payload;
    return { ...payload, errand: { ...errand, list: this.#parts.membership.digest } };
  }

  #noteRecipients({ recipients }: Broadcast): void {
    for (const { id } of this.#parts.membership.others) recipients.add(id);
  }

  #resend(broadcast: Broadcast): void {
    const { sequence } = broadcast.circle;
    broadcast.attempt++;
    broadcast.movedAt = this.#parts.effects.now.monotonic;
    this.#open.delete(sequence);
    this.#open.set(sequence, broadcast);
    this.send(broadcast);
  }

  #find(circle: CircleName): Broadcast | undefined {
    const broadcast = this.#open.get(circle.sequence);
    return broadcast?.circle.boot === circle.boot ? broadcast : undefined;
  }

  /** Returns whether the broadcast has ended, now or before. */
  #endIfComplete(broadcast: Broadcast, returned?: Returned): boolean {
    const { sequence } = broadcast.circle;
    if (this.#open.get(sequence) !== broadcast) return true;
    if (!broadcast.isComplete(returned)) return false;
    const [oldest] = this.#open.values();
    this.#open.delete(sequence);
    // Messages that were behind this one are on their way.
    const [next] = this.#open.values();
    if (broadcast === oldest && next !== undefined) {
      next.movedAt = this.#parts.effects.now.monotonic;
    }
    broadcast.plan.then({ type: "complete", command: returned?.command });
    return true;
  }
}

/** Of two statuses of one server the one that comes later: `skipped`, `passed`, `failed`, `stored`. */
export function mergeStatus(a: DeliveryStatus | undefined, b: DeliveryStatus): DeliveryStatus {
  return a === undefined || statusOrder[a] < statusOrder[b] ? b : a;
}

const statusOrder: Readonly<Record<DeliveryStatus, number>> = { skipped: 0, passed: 1, failed: 2, stored: 3 };

/** Whether a server has finished a command, with or without success. */
function isFinal(status: DeliveryStatus | undefined): boolean {
  return status === "stored" || status === "failed";
}

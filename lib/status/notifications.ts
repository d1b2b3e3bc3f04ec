/**
 * Decides when a problem (`health.ts`) is sent to a webhook, or shown as a notification of the page.
 *
 * A problem is sent once, when it has lasted for some time. So a restart sends nothing, and servers that stop one after
 * the other share a message. It ends once, too (`all_clear.ts`).
 */
import type { ProblemKind } from "../protocol/health.ts";
import type { Health, Problem, Sent } from "../protocol/requests.ts";
import { endOf } from "./all_clear.ts";
import { stateOfProblem } from "./problems.ts";
import type { State } from "./state.ts";

/** The problems that were sent and have not ended, by their keys. */
export type Told = Readonly<Record<string, Sent>>;

/** The parts of a message, and the problems that are open after it. */
export interface Notifications {
  readonly states: State[];
  readonly told: Told;
}

/** The circumstances of a look at the health. */
interface Look {
  /** In milliseconds: a monotonic clock, and since 1970. */
  readonly now: number;
  readonly date: number;
  /** The keys of the problems that other senders find. They would answer an all-clear with another alarm. */
  readonly seenByOthers?: readonly string[];
}

/** The unit of all waits, in milliseconds. A restart of the program takes less time. */
export const settleMsDefault = 30_000;

/** How many units a problem must last before it is sent, if that is not one. A reboot takes less than ten. */
const lastingTimes: Readonly<Record<string, number>> = {
  left: 10,
  copies: 10,
  apart: 10,
  certificate: 10,
  listen: 10,
  unwatched: 10,
  room: 10,
  webhook: 20,
  mirror: 60,
  behind: 120,
} satisfies { [Kind in ProblemKind]?: number };

/** How many units a problem must be over before it counts as a new one, if that is not one. */
const overTimes: Readonly<Record<string, number>> = { full: 120, room: 120, certificate: 120, unwatched: 120 };

/** How many units a message waits at most for further notifications. */
const delayTimesMax = 2;

/** A problem that has become worse is sent again after so many milliseconds. */
const repeatMs = 86_400_000;

/** Follows the problems of one ring. */
export class ProblemNotifications {
  /** When to look again, by the clock `now`, even if nothing seems to have changed. */
  dueAt = Infinity;
  readonly #settleMs: number;
  /** When each problem was first seen, and when each of those that were sent was first missed. */
  #seen = new Map<string, number>();
  #over = new Map<string, number>();
  /** The incarnations of the servers that were gone at the first look. */
  #goneAtStart: ReadonlyMap<string, number | undefined> | undefined;
  /** When the site went down, unless a message has said so. That makes a problem worse which was already sent. */
  #siteDownAt: number | undefined;

  constructor({ settleMs = settleMsDefault }: { readonly settleMs?: number } = {}) {
    this.#settleMs = settleMs;
  }

  /** Returns the notifications that are due. Their `told` is the object `before` if nothing has changed. */
  look(health: Health, before: Told, { now, date, seenByOthers = [] }: Look): Notifications {
    const { problems } = health;
    this.#goneAtStart ??= new Map(problems.map(({ key, incarnation }) => [key, incarnation]));
    const told = withPresentKeys(before, problems);
    const over = Object.entries(told).flatMap(([key, sent]) => {
      const end = endOf({ ...sent, key }, { health, date });
      return end === undefined ? [] : { key, kind: sent.kind, ...end };
    });
    this.#seen = new Map(problems.map(({ key }) => [key, this.#seen.get(key) ?? now]));
    for (const key of seenByOthers) this.#over.delete(key);
    this.#over = new Map(over.map(({ key }) => [key, this.#over.get(key) ?? now]));
    const siteDown = Object.values(told).some(isSiteDown) ? undefined : problems.find(isSiteDown);
    this.#siteDownAt = siteDown && (this.#siteDownAt ?? now);

    const begun = problems.flatMap((problem) => {
      const { key, kind } = problem;
      const isWorthSending = this.#isWorthSending(problem, { sent: told[key], date });
      const since = isWorthSending ? this.#seen.get(key) : problem === siteDown ? this.#siteDownAt : undefined;
      return since === undefined ? [] : { problem, at: this.#after(since, lastingTimes[kind]) };
    });
    const ended = over.map((end) => ({ ...end, at: this.#after(this.#over.get(end.key), overTimes[end.kind]) }));
    const times = [...begun, ...ended].map(({ at }) => at);
    const first = Math.min(...times);
    const isMoreNear = times.some((at) => at > now && at <= now + this.#settleMs);
    if (first > now || (isMoreNear && now - first < delayTimesMax * this.#settleMs)) {
      this.dueAt = Math.min(...times.filter((at) => at > now));
      return { states: [], told };
    }
    this.dueAt = now;

    const next = { ...told };
    const states: State[] = [];
    for (const { problem } of begun.filter(({ at }) => at <= now)) {
      const { key, kind } = problem;
      next[key] = sentOf(problem, date);
      states.push({ ...stateOfProblem(problem, date), kind, key });
    }
    for (const { key, allClear } of ended.filter(({ at }) => at <= now)) {
      delete next[key];
      if (allClear === undefined || states.some(({ title }) => title === allClear.title)) continue;
      states.push({ tone: "calm", ...allClear, key });
    }
    return { states, told: next };
  }

  #isWorthSending(
    { key, id, size = Infinity }: Problem,
    { sent, date }: { sent: Sent | undefined; date: number },
  ): boolean {
    if (sent === undefined) return true;
    // The server was back before this one started, and the note of its all-clear may be lost.
    if ((this.#goneAtStart?.get(key) ?? 0) > (sent.incarnation ?? Infinity)) return true;
    return sent.id !== id && size > (sent.size ?? 0) && date - sent.at >= repeatMs;
  }

  #after(time = Infinity, times = 1): number {
    return time + times * this.#settleMs;
  }
}

function isSiteDown(problem: Problem | Sent): boolean {
  return problem.isSiteDown === true;
}

function sentOf({ kind, server, id, size, incarnation, isSiteDown }: Problem, at: number): Sent {
  return {
    kind,
    at,
    ...(server && { server }),
    ...(id && { id }),
    ...(size && { size }),
    ...(incarnation && { incarnation }),
    ...(isSiteDown && { isSiteDown }),
  };
}

/** Gives the problems that were sent under former keys their present ones. */
function withPresentKeys(before: Told, problems: readonly Problem[]): Told {
  return problems.reduce((told, { key, id, formerKeys = [] }) => {
    const former = formerKeys.find((one) => one in told && problems.every(({ key }) => key !== one));
    if (former === undefined || key in told) return told;
    const { [former]: sent, ...others } = told;
    return { ...others, ...(sent && { [key]: { ...sent, ...(id && { id }) } }) };
  }, before);
}

/** The first message to a webhook, or the first one after it has refused others. */
export function describeTest({ hasRefused }: { readonly hasRefused: boolean }): State {
  return {
    tone: "calm",
    title: "This is a test: messages of the ring arrive here",
    why: hasRefused
      ? ["Earlier messages were refused, or got no answer. For the current problems: ", { code: "ring status" }]
      : [
        "You get one for each problem that lasts, such as a server that is gone, a lost file, a full disk or a late backup, ",
        "and when a mirror finds a conflict or deletes many files.",
      ],
  };
}

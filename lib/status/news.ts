/**
 * News: decides when a problem (`health.ts`) is sent to a webhook, or shown as a notification of the page.
 *
 * A problem is sent once, when it has lasted for some time. So a restart sends nothing, and servers that stop one after
 * the other share a message.
 */
import type { Health, Problem, ProblemKind } from "../ring/health_answer.ts";
import { stateOfProblem } from "./problems.ts";
import type { State } from "./state.ts";

/** The problems that were sent and have not ended, by their keys. `at` is the date of the message. */
export type Told = Readonly<Record<string, Pick<Problem, "kind" | "server" | "id"> & { readonly at: number }>>;

/** The unit of all waits, in milliseconds. A restart of the program takes less time. */
export const settleMsDefault = 30_000;

/** How many units a problem must last before it is sent, if that is not one. A reboot takes less than ten. */
const lastingTimes: Readonly<Record<string, number>> = {
  left: 10,
  copies: 10,
  apart: 10,
  certificate: 10,
  unwatched: 10,
  room: 10,
  webhook: 20,
  mirror: 60,
  behind: 120,
  unknown: 2880,
} satisfies { [Kind in ProblemKind]?: number };

/** How many units a problem must be over before it counts as a new one, if that is not one. */
const overTimes: Readonly<Record<string, number>> = { full: 120, room: 120, certificate: 120, unwatched: 120 };

/** The kinds of problems whose end is news, each with the words that follow the name of the server. */
const endings: Readonly<Record<string, string>> = { gone: "is back", left: "is back", full: "has room again" };

/** How many units a message waits at most for further news. */
const delayTimesMax = 2;

/** A problem that has become worse is sent again after so many milliseconds. */
const repeatMs = 86_400_000;

/** Follows the problems of one ring. */
export class ProblemNews {
  /** When to look again, by the clock `now`, even if nothing seems to have changed. */
  dueAt = Infinity;
  readonly #settleMs: number;
  /** When each problem was first seen, and when each of those that were sent was first missed. */
  #seen = new Map<string, number>();
  #over = new Map<string, number>();

  constructor({ settleMs = settleMsDefault }: { readonly settleMs?: number } = {}) {
    this.#settleMs = settleMs;
  }

  /** Forgets what was seen. Call this for any time without looks. */
  reset(): void {
    this.#seen.clear();
    this.#over.clear();
    this.dueAt = -Infinity;
  }

  /**
   * Returns the news, and what has been sent after them. Returns the same object `told` if nothing has changed.
   *
   * @param clocks in milliseconds: a monotonic clock, and since 1970
   */
  look(health: Health, told: Told, { now, date }: { now: number; date: number }): { states: State[]; told: Told } {
    const { problems } = health;
    // A server that is gone cannot say that its problems go on.
    const gone = new Set(problems.filter(isGone).map(({ server }) => server));
    const over = Object.entries(told).filter(([key, { server }]) =>
      !problems.some((problem) => problem.key === key) && !gone.has(server)
    );
    this.#seen = new Map(problems.map(({ key }) => [key, this.#seen.get(key) ?? now]));
    this.#over = new Map(over.map(([key]) => [key, this.#over.get(key) ?? now]));

    const begun = problems.filter(({ key, id }) => {
      const sent = told[key];
      return sent === undefined || (sent.id !== id && date - sent.at >= repeatMs);
    }).map((problem) => ({ problem, at: this.#after(this.#seen.get(problem.key), lastingTimes[problem.kind]) }));
    const ended = over.map(([key, sent]) => ({
      key,
      sent,
      at: this.#after(this.#over.get(key), overTimes[sent.kind]),
    }));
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
      const { key, kind, server, id } = problem;
      next[key] = { kind, at: date, ...(server !== undefined && { server }), ...(id !== undefined && { id }) };
      states.push({ ...stateOfProblem(problem, date), kind, key });
    }
    for (const { key, sent } of ended.filter(({ at }) => at <= now)) {
      delete next[key];
      const [server, ending] = [health.servers.find(({ id }) => id === sent.server), endings[sent.kind]];
      if (server === undefined || ending === undefined) continue;
      states.push({ tone: "calm", title: `${server.name} ${ending}`, why: [`Its state: ${server.text}.`], key });
    }
    return { states, told: next };
  }

  #after(time = Infinity, times = 1): number {
    return time + times * this.#settleMs;
  }
}

function isGone({ kind }: Pick<Problem, "kind">): boolean {
  return kind === "gone" || kind === "left";
}

/** The first message to a webhook. */
export function describeTest(): State {
  return {
    tone: "calm",
    title: "This is a test: messages of the ring arrive here",
    why: [
      "You get one for each problem that lasts, such as a server that is gone, a lost file, a full disk or a late backup, ",
      "and when a mirror finds a conflict or deletes many files.",
    ],
  };
}

/**
 * News: events that users should know about without looking at the page. A server has stopped or returned, a disk is
 * full, or a certificate expires soon. The servers send news to a webhook (`lib/server/news/notifier.ts`), and the page
 * shows them as notifications.
 *
 * The current state of the servers is compared with the last reported one. A change is reported only after it has
 * lasted for some time. So a quick restart is not reported, and servers that stop one after the other are reported in
 * one message.
 */
import { type Member, stateOf } from "./members.ts";
import { commonSince, describeFull, describeSilent, nameAll, type Named, type State } from "./state.ts";

/** The states that were reported and have not ended, by the ids of the servers. */
export type Told = Readonly<Record<string, "gone" | "full">>;

interface News {
  /** All servers that are gone, if at least one of them was not reported yet. */
  gone: readonly Named[];
  back: readonly Named[];
  /** All servers that are full, if at least one of them was not reported yet. */
  full: readonly Named[];
  live: readonly Named[];
}

/** How long a change must last before it is reported, in milliseconds. A restart takes less time. */
const settleMsDefault = 30_000;

/** The longest wait for further changes before news are reported, as a multiple of `settleMs`. */
const settleTimesMax = 3;

/** How long a disk must have room before the next report that it is full, as a multiple of `settleMs`. */
const roomTimes = 120;

/**
 * A certificate should be renewed this long before its end, in milliseconds. If it is valid for a short time only, it
 * should be renewed before the last quarter of this time.
 */
const endingMs = 10 * 86_400_000;
const endingLife = 1 / 4;

/** The most servers that a message names: messages have a length limit. */
const namesMax = 20;

/** Watches the members of a ring. */
export class NewsWatch {
  #servers: Map<string, { name: string; condition: "live" | "gone" | "full"; from: number; isDated: boolean }> =
    new Map();
  #settleMs;

  constructor({ settleMs = settleMsDefault }: { settleMs?: number } = {}) {
    this.#settleMs = settleMs;
  }

  /**
   * Handles the current list of members.
   *
   * @param now in milliseconds of a monotonic clock
   */
  observe(members: readonly (Pick<Member, "id" | "status" | "full"> & { name: string })[], now: number): void {
    const known = this.#servers;
    this.#servers = new Map();
    for (const member of members) {
      const { id, name } = member;
      const condition = conditionOf(member) ?? known.get(id)?.condition;
      if (condition === undefined || condition === "left") continue;
      const before = known.get(id);
      // The first list does not tell since when a server has been gone.
      this.#servers.set(
        id,
        before?.condition === condition
          ? { ...before, name }
          : { name, condition, from: now, isDated: before !== undefined },
      );
    }
  }

  /** The current states, as if they had been reported already. */
  get current(): { [k: string]: "full" | "gone" } {
    return Object.fromEntries(
      [...this.#servers].flatMap(([id, { condition }]) => condition === "live" ? [] : [[id, condition]]),
    );
  }

  /**
   * Returns the news, if there are any, and the states that have been reported after them. Returns the same object
   * `told` if nothing has changed.
   *
   * @param clocks as for `observe`, and in milliseconds since 1970
   */
  look(told: Told, { now, date }: { now: number; date: number }): { news?: News; told: Told } {
    const next: Record<string, "gone" | "full"> = {};
    const changed = new Set();
    let [youngest, oldest] = [Infinity, 0];
    for (const [id, { condition, from }] of this.#servers) {
      const before = told[id] ?? "live";
      const ageMs = now - from;
      const isQuiet = condition === "live" && before === "full";
      if (condition === before || isQuiet) {
        const isOver = isQuiet && ageMs >= roomTimes * this.#settleMs;
        if (before !== "live" && !isOver) next[id] = before;
        continue;
      }
      [youngest, oldest] = [Math.min(youngest, ageMs), Math.max(oldest, ageMs)];
      if (ageMs >= this.#settleMs) changed.add(id);
      const after = ageMs >= this.#settleMs ? condition : before;
      if (after !== "live") next[id] = after;
    }
    if (changed.size === 0) return { told: isSame(told, next) ? told : next };
    const isComplete = youngest >= this.#settleMs || oldest >= settleTimesMax * this.#settleMs;
    if (!isComplete) return { told };
    const all = [...this.#servers].map(([id, { name, condition, from, isDated }]) => ({
      id,
      name,
      condition,
      ...(isDated ? { since: date - (now - from) } : {}),
    }));
    const allIf = (condition: "gone" | "full") =>
      all.some((server) => server.condition === condition && changed.has(server.id))
        ? all.filter(({ id }) => next[id] === condition)
        : [];
    return {
      told: next,
      news: {
        gone: allIf("gone"),
        full: allIf("full"),
        back: all.filter(({ id, condition }) => condition === "live" && changed.has(id)),
        live: all.filter(({ id }) => next[id] !== "gone"),
      },
    };
  }
}

function isSame(a: Told, b: Told): boolean {
  const ids = Object.keys(a);
  return ids.length === Object.keys(b).length && ids.every((id) => a[id] === b[id]);
}

/** Returns `undefined` for a suspect, which usually answers the next CHECK. */
function conditionOf(member: Pick<Member, "status" | "full">): "full" | "left" | "live" | "gone" | undefined {
  switch (stateOf(member)) {
    case "alive":
    case "joining":
      return "live";
    case "full":
      return "full";
    case "dead":
      return "gone";
    case "left":
    case "forgotten":
      return "left";
    case "suspect":
      return undefined;
  }
}

/**
 * Describes the news in sentences, the worst first.
 *
 * @param now milliseconds since 1970
 */
export function describeNews({ gone, back, full, live }: News, now?: number): State[] {
  return [
    ...(gone.length === 0 ? [] : [describeSilent({ now, namesMax }, { live, silent: gone })]),
    ...(full.length === 0 ? [] : [describeFull({ full, live, namesMax })]),
    ...(back.length === 0 ? [] : [describeBack(back, now)]),
  ];
}

function describeBack(back: readonly Named[], now?: number): State {
  const [are, fetch] = back.length === 1 ? ["is", "It fetches"] : ["are", "They fetch"];
  return {
    tone: "calm",
    title: `${nameAll(back, namesMax)} ${are} back${commonSince(back, now)}`,
    why: [`${fetch} what was missed. There is nothing to do.`],
  };
}

/**
 * Whether a certificate expires soon, and should already have been renewed. All times are in milliseconds since 1970.
 */
export function isEnding({ from = -Infinity, until }: { from?: number; until: number }, now: number): boolean {
  return until - now < Math.min(endingMs, (until - from) * endingLife);
}

/** @param now milliseconds since 1970 */
export function describeEnding({ hosts, until }: { hosts: string; until: number }, now: number): State {
  const date = new Intl.DateTimeFormat("en-GB", { dateStyle: "medium" }).format(until);
  return {
    tone: "warn",
    title: `The certificate of ${hosts} ${until > now ? "ends" : "ended"} on ${date}`,
    why: ["It was not renewed. Without a new one, browsers warn visitors and do not show the site."],
    steps: [
      ["If the server gets it from an authority (--domain), its log has the reason: ", { code: "journalctl -u ring" }],
      ["If it is your own (--tls-cert), replace the file, and then: ", { code: "sudo systemctl reload ring" }],
    ],
  };
}

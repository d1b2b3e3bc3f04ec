/**
 * The trace of a simulation: one readable line for each event. The hash of all lines shows whether two runs of
 * a seed are the same. The last lines are kept, and printed if a check fails.
 */
import { withAdvice } from "../protocol/advice.ts";
import type { Member, MemberId } from "../ring/membership/member.ts";
import type { CircleName, Command, MemberMessage } from "../ring/message.ts";
import { type Stamp, stampMillis } from "../ring/stamp.ts";
import type { Input } from "../ring/step.ts";

/** How many lines are kept. */
const traceLinesMax = 80;

/** The lines of one simulation. */
export class Trace {
  readonly #last: string[] = [];
  readonly #names = new Map<MemberId, string>();
  readonly #listener: ((line: string) => void) | undefined;
  #low = 0x811c9dc5;
  #high = 0xc9dc5118;
  #lines = 0;

  readonly #isKept: boolean;

  /** `listener` is called with every line. A trace that is not kept stays empty, which saves time. */
  constructor(listener?: (line: string) => void, { isKept = true }: { isKept?: boolean } = {}) {
    this.#listener = listener;
    this.#isKept = isKept;
  }

  /** The hash of all lines so far, as 16 hexadecimal digits. */
  get hash(): string {
    return hexWord(this.#high) + hexWord(this.#low);
  }

  /** The last lines, at most {@linkcode traceLinesMax}. */
  get last(): readonly string[] {
    const start = this.#lines % traceLinesMax;
    return this.#lines <= traceLinesMax ? [...this.#last] : [...this.#last.slice(start), ...this.#last.slice(0, start)];
  }

  /** Gives a member a short name in the trace. */
  name(id: MemberId, name: string): void {
    this.#names.set(id, name);
  }

  /** Adds a line about `who` at the virtual time `now`, in milliseconds. */
  line(now: number, who: string, text: string | (() => string)): void {
    if (!this.#isKept) return;
    const said = typeof text === "string" ? text : text();
    const line = `${(now / 1000).toFixed(3).padStart(8)} ${who.padEnd(3)} ${said}`;
    this.#digest(line);
    this.#last[this.#lines++ % traceLinesMax] = line;
    this.#listener?.(line);
  }

  /** A member's short name. */
  nameOf(id: MemberId): string {
    return this.#names.get(id) ?? (id === "" ? "?" : id.slice(0, 6));
  }

  /** A list as `A1 B2! C1+`: names, incarnations, and a sign for each status but `alive`. */
  list(members: readonly Member[]): string {
    const signs = { joining: "~", alive: "", suspect: "?", dead: "!", left: "-", forgotten: "x" };
    return members.map((member) => `${this.nameOf(member.id)}${member.incarnation}${signs[member.status]}`).join(" ");
  }

  /** A stamp as milliseconds, counter and the short name of its server. */
  stamp(stamp: Stamp): string {
    return `${stampMillis(stamp) % 1e7}.${parseInt(stamp.slice(13, 17), 16)}@${this.nameOf(stamp.slice(18))}`;
  }

  /** A short text for an input of the core. */
  input(input: Input): string {
    switch (input.type) {
      case "message": {
        const { link, message } = input;
        return `${this.nameOf(message.from)} (link ${link}) ${this.message(message)}`;
      }
      case "unreachable":
        return `unreachable ${input.address} ${input.reason}`;
      case "request":
        return `request ${input.request} ${input.ask.type} "${input.ask.item}"`;
      case "written":
        return `written ${input.token} ${input.outcome.outcome}`;
      case "looked":
        return `looked ${input.token} ${input.record ? this.stamp(input.record.stamp) : "nothing"}`;
      case "checked":
        return `checked ${input.token} ${input.names === undefined ? "no list" : input.changed.join(" ")}`;
      case "digested":
        return `digested ${input.token}`;
      case "compared":
        return `compared ${input.token} ${input.records.length}`;
      case "collected":
        return `collected ${input.token} ${input.dropped}`;
      case "collect":
        return `collect ${input.request}`;
      case "damaged":
        return `damaged ${input.names.map((name) => `"${name}"`).join(" ")}`;
      case "forget":
        return `forget ${this.nameOf(input.member)}`;
      case "first":
        return `first ${input.places.join(" ")}`;
      case "room":
        return input.isFull ? "full" : "room again";
      case "fetched":
        return `fetched ${input.token} ${input.ok}`;
      case "moving":
        return `moving ${input.token}`;
      case "abandon":
      case "reviewDue":
      case "storeDue":
      case "giveUpDue":
      case "rewriteDue":
      case "deployed":
      case "start":
      case "wake":
      case "leave":
        return input.type;
    }
  }

  /** A short text for a message. */
  message(message: MemberMessage): string {
    switch (message.type) {
      case "INSERT":
        return `INSERT ${this.nameOf(message.from)}${message.incarnation} ${message.address}`;
      case "INSERTED":
        return `INSERTED [${this.list(message.members)}]`;
      case "CHECK":
        return `CHECK ${message.sequence}`;
      case "CHECKED":
        return `CHECKED ${message.sequence}${message.members === undefined ? "" : ` [${this.list(message.members)}]`}`;
      case "ASK":
      case "VOUCH":
        return `${message.type} ${this.nameOf(message.suspect)}`;
      case "UPDATE":
        return `UPDATE ${this.#circle(message)} [${this.list(message.members)}]`;
      case "FORWARD":
        return `FORWARD ${this.#circle(message)} ${this.#command(message.errand)}`;
      case "ACK":
        return `ACK hop ${message.hop}`;
      case "REPORT":
        return `REPORT ${this.#circleName(message.circle)} ${message.outcomeOf ? "outcome " : ""}${message.deed}`;
      case "COMPARE":
        return `COMPARE ${message.sequence} after "${message.after}"${message.within ? ", first files" : ""}`;
      case "PAGE":
        return `PAGE ${message.sequence} of ${message.due ? `${message.due.length} due` : message.records.length}${
          message.partial ? ", partial" : ""
        }`;
      case "MISSED":
        return "MISSED";
      case "REFUSE":
        return `REFUSE ${message.status} ${withAdvice(message).error}`;
    }
  }

  #circle({ hop, circle }: Extract<MemberMessage, { type: "UPDATE" | "FORWARD" }>): string {
    const visited = circle.visited.map(({ id, deed }) => this.nameOf(id) + deed[0]).join(" ");
    return `${this.#circleName(circle)} try ${circle.attempt} hop ${hop} (${visited})`;
  }

  #circleName({ creator, sequence }: CircleName): string {
    return `${this.nameOf(creator)}/${sequence}`;
  }

  #command(errand: Command): string {
    if (errand.type === "FIND") return `FIND "${errand.item}"`;
    if (errand.type !== "WRITE") return `${errand.type} up to ${this.stamp(errand.upTo)}`;
    return errand.records.map(({ name, stamp, deleted }) =>
      `${deleted ? "DELETE" : "WRITE"} "${name}" ${this.stamp(stamp)}`
    ).join(", ");
  }

  /** Adds a line to the hash: FNV-1a in two lanes. */
  #digest(line: string): void {
    let low = this.#low;
    let high = this.#high;
    for (let i = 0; i < line.length; i++) {
      low = Math.imul(low ^ line.charCodeAt(i), 0x01000193);
      high = Math.imul(high ^ line.charCodeAt(i), 0x85ebca6b);
    }
    this.#low = low;
    this.#high = high;
  }
}

function hexWord(word: number): string {
  return (word >>> 0).toString(16).padStart(8, "0");
}

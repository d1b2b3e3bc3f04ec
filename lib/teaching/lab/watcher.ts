/** Observes the inputs and effects of each core, and describes them in sentences. */
import type { FileAnswer } from "../../protocol/requests.ts";
import { type Member as PageMember, mergeLists } from "../../status/members.ts";
import type { Member, MemberId } from "../../ring/membership/member.ts";
import type { MemberMessage } from "../../ring/message.ts";
import type { Effect, Input } from "../../ring/step.ts";
import type { Core } from "../../simulator/process.ts";
import type { World } from "../../simulator/world.ts";
import { describeChange } from "./sentences.ts";
import { describeMessage } from "./words.ts";

/** Something that happened. */
export interface Happening {
  /** In virtual milliseconds. */
  readonly at: number;
  readonly text: string;
  readonly tone: "good" | "bad" | "plain";
  /** How important it is: a `step` is not written into the journal. */
  readonly kind: "action" | "write" | "read" | "list" | "step";
  /** The server that wrote the file, if it is about a write. */
  readonly writer?: string;
}

/** A position in the story: how many steps and lines come before it. */
export interface Slot {
  readonly steps: number;
  readonly lines: number;
}

/** How many steps are kept, so that one can go back step by step quickly. */
const stepsMax = 2_000;

/** How long the same change is not described again when it appears in the lists of other servers, in milliseconds. */
const sameMs = 4_000;

/** Describes an answer by its status. */
const answers: Readonly<Record<number, string>> = {
  200: "done",
  201: "done",
  404: "there is no such file",
  412: "the file has changed",
  503: "refused",
  504: "the outcome is unknown",
  507: "there is no disk space",
};

/** An answer of a server to a client. */
export interface Answered {
  /** In virtual milliseconds. */
  readonly at: number;
  /** The name of the server. */
  readonly server: string;
  readonly answer: FileAnswer;
}

/** A server has begun to list another one as dead. */
export interface Death {
  /** In virtual milliseconds. */
  readonly at: number;
  /** The name of the dead server. */
  readonly server: string;
}

/** Watches one world. */
export class Watcher {
  /** The last steps, in the order in which they happened. */
  readonly steps: Happening[] = [];
  stepCount = 0;
  /** The events of the journal: all except single steps. */
  readonly happenings: Happening[] = [];
  lastMessage: MemberMessage | undefined;
  readonly answers: Answered[] = [];
  readonly deaths: Death[] = [];
  /** The next timer of each server, in virtual milliseconds. */
  readonly wakes = new Map<MemberId, number>();
  readonly #world: () => World;
  readonly #readKind: Happening["kind"];
  /** The list of each server when it was last described. */
  readonly #lists = new Map<MemberId, readonly PageMember[]>();
  /** When each change of a list was last described. */
  readonly #describedAt = new Map<string, number>();
  /** All members that any server has listed so far. */
  members: readonly Member[] = [];

  /** @param options.tellsReads Whether reads are written into the journal. The simulator's clients read too often. */
  constructor(world: () => World, { tellsReads }: { tellsReads: boolean }) {
    this.#world = world;
    this.#readKind = tellsReads ? "read" : "step";
  }

  /** Watches a core without changing what it does. */
  watch(core: Core, id: string): Core {
    let known: readonly Member[] = [];
    this.#lists.delete(id);
    return {
      step: (input, now) => {
        this.#noteInput(input, this.#nameOf(id));
        const effects = core.step(input, now);
        for (const effect of effects) {
          this.#noteEffect(effect, this.#nameOf(id));
          if (effect.type !== "wake") continue;
          this.wakes.set(id, this.#world().now + Math.max(0, effect.at - now.monotonic));
        }
        const { members } = core;
        if (members !== known) this.#noteMembers(id, members);
        known = members;
        return effects;
      },
      get members() {
        return core.members;
      },
    };
  }

  /** Returns the current position in the story. An event can be inserted there after its consequences were noted. */
  hold(): Slot {
    return { steps: this.steps.length, lines: this.happenings.length };
  }

  /** Notes something that happened now. */
  note(what: Omit<Happening, "at">, slot: Slot = this.hold()): void {
    const happening = { ...what, at: this.#world().now };
    this.steps.splice(slot.steps, 0, happening);
    this.stepCount++;
    if (what.kind !== "step") this.happenings.splice(slot.lines, 0, happening);
    if (this.steps.length >= 2 * stepsMax) this.steps.splice(0, stepsMax);
  }

  #nameOf(id: string): string {
    return this.#world().trace.nameOf(id);
  }

  #nameAt(address: string): string {
    return this.#world().servers.find((server) => server.address === address)?.name ?? address;
  }

  #noteInput(input: Input, name: string): void {
    switch (input.type) {
      case "message": {
        const { message } = input;
        const text = describeMessage(message, name, (id) => this.#nameOf(id));
        this.lastMessage = message;
        return this.note({ text, tone: "plain", kind: "step" });
      }
      case "unreachable": {
        const other = this.#nameAt(input.address);
        const text = input.reason === "refused"
          ? `${name} cannot connect to ${other}: connection refused.`
          : `The connection from ${name} to ${other} broke.`;
        return this.note({ text, tone: "bad", kind: "step" });
      }
      case "written":
        if (input.outcome.outcome !== "stored") return;
        return this.note({ text: `${name} has stored it on disk.`, tone: "plain", kind: "step" });
    }
  }

  #noteEffect(effect: Effect, name: string): void {
    if (effect.type === "send" && effect.message.type === "ASK") {
      const suspect = this.#nameOf(effect.message.suspect);
      const text = `${suspect} does not answer ${name}. ${name} asks ${this.#nameAt(effect.address)} to check it.`;
      return this.note({ text, tone: "bad", kind: "list" });
    }
    if (effect.type === "stop" && effect.reason !== "left") {
      return this.note({ text: `${name} stops: ${effect.text}.`, tone: "bad", kind: "list" });
    }
    if (effect.type !== "answer" || effect.answer.type === "GC") return;
    const { type, item, status, copies, error } = effect.answer;
    this.answers.push({ at: this.#world().now, server: name, answer: effect.answer });
    const outcome = answers[status] ?? `${status}`;
    const count = type !== "GET" && copies !== undefined ? `, ${copies} ${copies === 1 ? "copy" : "copies"}` : "";
    const verb = type === "GET" ? "the read" : type === "PUT" ? "the write" : "the deletion";
    const reason = status >= 500 && error !== undefined ? `: ${error}` : "";
    const text = `${name} answers ${verb} of ${item}: ${outcome}${count} (${status})${reason}.`;
    this.note({
      text,
      tone: status < 400 ? "good" : "bad",
      ...(type === "GET" ? { kind: this.#readKind } : { kind: "write", writer: name }),
    });
  }

  /** Describes changes in a server's list. If several servers list the same change, describes it only once. */
  #noteMembers(id: MemberId, members: readonly Member[]): void {
    this.members = mergeLists([this.members, members]);
    const before = this.#lists.get(id);
    const named = mergeLists([members]).map((member) => this.#named(member));
    this.#lists.set(id, named);
    if (before === undefined) return;
    for (const { id, address, status } of named) {
      const wasDead = before.some((member) => member.id === id && member.status === "dead");
      if (status === "dead" && !wasDead) {
        this.deaths.push({ at: this.#world().now, server: address });
      }
    }
    const since = this.#world().now - sameMs;
    for (const { text, tone } of describeChange(named, before)) {
      const lastDescribedAt = this.#describedAt.get(text) ?? -Infinity;
      this.#describedAt.set(text, this.#world().now);
      if (lastDescribedAt < since) this.note({ text, tone, kind: "list" });
    }
  }

  /** A member with its name as the address. Adds whether its disk is full, which the lists do not contain. */
  #named(member: Member): PageMember {
    const server = this.#world().servers.find(({ disk }) => disk.id === member.id);
    const full = server?.disk.isFull === true && server.isUp;
    return { ...member, address: this.#nameOf(member.id), ...(full ? { full } : {}) };
  }

  /** Forgets what has happened so far. */
  forget(): void {
    this.steps.length = 0;
    this.happenings.length = 0;
    this.answers.length = 0;
    this.deaths.length = 0;
  }
}

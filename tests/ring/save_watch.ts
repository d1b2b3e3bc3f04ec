/**
 * The save watch: checks that a server saves before it sends.
 *
 * A message may contain an incarnation, a member's record or a stamp only if the server would still know it after a
 * crash.
 */
import { assert } from "@std/assert";
import { compareMember, type Member, type MemberId } from "../../lib/ring/membership/member.ts";
import type { Command, MemberMessage } from "../../lib/ring/message.ts";
import type { Stamp } from "../../lib/ring/stamp.ts";
import type { Effect, StoredRing } from "../../lib/ring/step.ts";
import { idOf } from "./sample.ts";

/** Watches the effects of server A. */
export class SaveWatch {
  readonly #members = new Map<MemberId, Member>();
  #incarnation: number;
  #ceiling: Stamp;

  constructor({ incarnation, members, highestStamp }: StoredRing) {
    this.#incarnation = incarnation;
    this.#ceiling = highestStamp;
    for (const member of members) this.#members.set(member.id, member);
  }

  /** Checks the effects of one step; throws if a message is sent before the save that it needs. */
  watch(effects: readonly Effect[]): void {
    const lastSave = effects.findLastIndex((effect) => effect.type === "save");
    assert(lastSave <= 0, `a save comes after ${lastSave} other effects of its step`);
    for (const effect of effects) {
      switch (effect.type) {
        case "save":
          this.#note(effect);
          break;
        case "send":
        case "reply":
          this.#assertTold(effect.message);
          break;
        case "answer":
          if (effect.answer.type !== "GC") this.#assertStamp(effect.answer.stamp, "answer");
      }
    }
  }

  #note({ incarnation, members, stampCeiling }: Extract<Effect, { type: "save" }>): void {
    assert(stampCeiling >= this.#ceiling, `the ceiling went down to ${stampCeiling}`);
    this.#incarnation = incarnation;
    this.#ceiling = stampCeiling;
    for (const member of members) this.#members.set(member.id, member);
  }

  #assertTold(message: MemberMessage): void {
    if (message.type === "INSERT") {
      const { incarnation } = message;
      assert(incarnation <= this.#incarnation, `INSERT contains incarnation ${incarnation}, which is not saved yet`);
    }
    if (message.type === "FORWARD") this.#assertCommand(message.errand);
    if (message.type === "COMPARE") this.#assertMember(message.member, "COMPARE");
    const told = "members" in message ? message.members ?? [] : [];
    for (const member of told) this.#assertMember(member, message.type);
  }

  #assertMember(member: Member, type: string): void {
    const saved = this.#members.get(member.id);
    // A server passes on a list in which another one is dead before it has confirmed this.
    const isHearsay = member.id !== idOf("A") && member.status === "dead";
    const isSaved = saved !== undefined && (isHearsay || compareMember(member, saved) <= 0);
    assert(isSaved, `${type} contains a record of ${member.id} that is not saved yet`);
    if (member.id !== idOf("A")) return;
    assert(member.incarnation <= this.#incarnation, `${type} contains an incarnation that is not saved yet`);
  }

  #assertCommand(errand: Command): void {
    if (errand.type === "WRITE") {
      for (const { stamp } of errand.records) this.#assertStamp(stamp, "WRITE");
    }
    if (errand.type === "FIND") this.#assertStamp(errand.found?.record.stamp, "FIND");
    // The server must make its stamps above that of the SURVEY, even after a crash.
    if (errand.type === "SURVEY") {
      const isSaved = errand.upTo <= this.#ceiling;
      assert(isSaved, `a SURVEY up to ${errand.upTo} is sent before a higher ceiling is saved`);
    }
  }

  #assertStamp(stamp: Stamp | undefined, what: string): void {
    if (stamp === undefined || !stamp.endsWith(idOf("A"))) return;
    const isSaved = stamp <= this.#ceiling;
    assert(isSaved, `${what} with ${stamp} is sent before a higher ceiling is saved`);
  }
}

/**
 * Checks that a server asks all others before it gives an answer that depends on all of them.
 *
 * A server may answer 404 only if every live member has looked for the file, even if messages were lost. It may
 * acknowledge a write only if its list contains all members that were in the lists of the servers which have reported
 * the write.
 */
import { compareMember, isLive, listDigest, type Member, type MemberId } from "../../ring/membership/member.ts";
import type { CircleName, Forward, Report } from "../../ring/message.ts";
import { type Stamp, stampZero } from "../../ring/stamp.ts";
import type { Input } from "../../ring/step.ts";
import { type Disk, sha256 } from "../disk.ts";
import { fail } from "../failure.ts";
import type { Server } from "../server.ts";
import type { World } from "../world.ts";
import type { Answering } from "./checks.ts";

/** Checks which servers were asked before an answer. */
export class Coverage {
  readonly #world: World;
  /** When each server last looked for a name, in virtual milliseconds. */
  readonly #looks = new Map<string, number>();
  /** The list of each server at that time. */
  readonly #listsAtLook = new Map<string, readonly Member[]>();
  /** Whether the current step handles the result of a look. */
  #isAfterLook = false;
  /** The circles in which the creator of each write has sent it. */
  readonly #circles = new Map<Stamp, Set<string>>();
  /** The servers that have passed on each attempt of a circle. */
  readonly #words = new Set<string>();
  /** The members that each server considered live when it first reported on a circle. */
  readonly #reports = new Map<string, ReadonlyMap<MemberId, readonly Member[]>>();

  constructor(world: World) {
    this.#world = world;
  }

  handleInput({ type }: Input): void {
    this.#isAfterLook = type === "looked";
  }

  /** Notes that a server reads its record of a name. */
  handleLook({ disk, process }: Server, item: string): void {
    this.#looks.set(`${disk.id} ${item}`, this.#world.now);
    this.#listsAtLook.set(`${disk.id} ${item}`, process?.members ?? []);
  }

  /**
   * Handles a circle that carries a write. Its creator may send it again in another circle: apart from other writes, or
   * for a client that reads it.
   */
  handleForward(circle: CircleName, stamp: Stamp): void {
    if (!stamp.endsWith(circle.creator)) return;
    this.#circles.set(stamp, (this.#circles.get(stamp) ?? new Set()).add(nameOf(circle)));
  }

  /**
   * Checks a server that reports in the envelope what it has done with a write. The REPORT may get lost: so the
   * envelope has to bring the server's list as well, if it is not the creator's. The list may have changed at
   * this very moment.
   */
  assertListTold({ disk, name, process }: Server, { circle, errand, members }: Forward): void {
    const word = circle.visited.at(-1);
    if (errand.type !== "WRITE" || circle.creator === disk.id || word?.id !== disk.id) return;
    const key = `${nameOf(circle)} ${circle.attempt} ${disk.id}`;
    const isSaid = this.#words.has(key);
    this.#words.add(key);
    const isDone = word.deed === "stored" || word.deed === "failed";
    if (isSaid || members !== undefined || !isDone) return;
    const lists = [process?.members ?? [], this.#world.checks.listBefore({ disk })];
    if (!lists.some((list) => listDigest(list, sha256) === errand.list)) {
      fail("durable", `${name} reported in an envelope without its list, which is not the creator's`);
    }
  }

  handleReport({ disk, process }: Server, { circle }: Report): void {
    const name = nameOf(circle);
    const known = this.#reports.get(name) ?? new Map();
    if (known.has(disk.id)) return;
    // Ignores the server's own record, and suspects: both may have changed after it made the report.
    const members = process?.members.filter((member) =>
      member.id !== disk.id && isLive(member) && member.status !== "suspect"
    );
    this.#reports.set(name, new Map([...known, [disk.id, members ?? []]]));
  }

  /** Checks the answer 404 to a GET or a DELETE: all live members must have looked for the file. */
  assertAllLooked({ disk, name }: Server, { ask, askedAt, knew, process }: Answering): void {
    // For a GET, a tombstone on this server is sufficient, also a due one.
    const isKnown = knew.stamp !== undefined || disk.look(ask.item) !== undefined ||
      process.hasDue({ name: ask.item, stamp: stampZero });
    if (ask.type === "GET" && isKnown) return;
    // No search can return to a server that nobody can connect to.
    if (process.isCutOff && !this.#world.network.wasReliable) return;
    // After a search, a server reads a first file from its disk again. A member may enter during that read.
    const before = (this.#isAfterLook && this.#listsAtLook.get(`${disk.id} ${ask.item}`)) || process.members;
    const others = process.members.filter((member) =>
      member.id !== disk.id && isLive(member) && before.some((one) => one.id === member.id && isLive(one))
    );
    const unasked = others.find(({ id }) => (this.#looks.get(`${id} ${ask.item}`) ?? -Infinity) < askedAt);
    if (unasked !== undefined) {
      const other = this.#world.trace.nameOf(unasked.id);
      fail("reads", `${name} answered that there is no "${ask.item}", but has not asked ${other}`);
    }
  }

  /** Checks that the creator of an acknowledged write knows all members that the reporting servers knew. */
  assertAllHeard(
    { name, disk }: Server,
    { answering: { answer, process }, believed }: { answering: Answering; believed: readonly Disk[] },
  ): void {
    const own = new Map(process.members.map((member) => [member.id, member]));
    const unheard = [...this.#circles.get(answer.stamp ?? "") ?? []].map((circle) => {
      const reports = this.#reports.get(circle);
      for (const reporter of believed) {
        const unknown = reports?.get(reporter.id)?.find((member) => {
          const known = own.get(member.id);
          return member.id !== disk.id && (known === undefined || compareMember(known, member) < 0);
        });
        if (unknown !== undefined) return { unknown, reporter };
      }
      return undefined;
    });
    // It is sufficient if one circle is complete: the check does not know for which one the client has waited.
    const [first] = unheard;
    if (first !== undefined && !unheard.includes(undefined)) {
      fail(
        "durable",
        `${name} acknowledged "${answer.item}", but did not know ` +
          `${this.#world.trace.nameOf(first.unknown.id)}, which ` +
          `${this.#world.trace.nameOf(first.reporter.id)} knew when it reported`,
      );
    }
  }
}

/** A text that identifies a circle in the whole ring. */
export function nameOf({ creator, boot, sequence }: CircleName): string {
  return `${creator} ${boot} ${sequence}`;
}

/**
 * First files: the files that a joining server lists before it pulls all others, because visitors need them. The shell
 * names their paths: the permissions and the published folders.
 *
 * After that first round the server knows the newest record of each: it is stored, or due (`due_records.ts`). So it
 * answers for these files as if it were alive, whatever other files it lacks. This ends when it may have missed a write
 * to one of them. For the other servers it stays `joining`.
 */
import { changeName, type FileRecord } from "../file_record.ts";
import type { Parts } from "../parts.ts";
import { findTimeoutMs } from "../replication/reads.ts";
import { writeMovingMsMax } from "../replication/writes.ts";
import type { Stamp } from "../stamp.ts";
import type { Input, Now } from "../step.ts";

/** How many claimed changes are remembered. A forgotten one counts as a change of first files. */
const changesMax = 64;

/** How long a first round usually takes at most if nothing has changed, in milliseconds: a few round trips. */
const roundMsMax = 1500;

/**
 * The state of a server's first files.
 *
 * - `unlisted`: it may have missed a write to one, and asks the other servers.
 * - `comparing`: the same, but it knew them a moment ago, and will probably know them again in a few round trips.
 * - `lacking`: it is new, and the servers that have them are gone. So a file without a record may exist.
 * - `closed`: it has lost due records at a restart, and no server that has them is live. So any file may be outdated.
 * - `new`: it knows their newest records, and is fetching their bodies for the first time.
 * - `partial`: it knows their newest records, and some are due.
 * - `whole`: it has stored all of them.
 */
export type SiteState = "unlisted" | "comparing" | "lacking" | "closed" | "new" | "partial" | "whole";

/** Whether a server in this state knows the newest record of every first file. */
export function isListed(state: SiteState): boolean {
  return state === "whole" || state === "partial" || state === "new";
}

/** A change of many files whose claim has reached this server. */
interface ClaimedChange {
  readonly claim: Stamp;
  /** Whether its list has a first file. */
  isFirst: boolean;
  /** The monotonic time until which it may still arrive. */
  expectedUntil: number;
}

/** The first files of one server. */
export class FirstFiles {
  /** Whether this server has never had the first files of a ring. */
  isServerNew = false;
  readonly #parts: Parts;
  #places: ReadonlySet<string> = new Set();
  #closing: readonly string[] = [];
  /** Whether this server has missed no write to a first file, as far as it knows. */
  #hasCaughtUp = false;
  #lapses = 0;
  #lapsedAt = -Infinity;
  /** By the hashes of their lists, the newest last. */
  readonly #changes = new Map<string, ClaimedChange>();

  constructor(parts: Parts) {
    this.#parts = parts;
  }

  /** The names of files, and of folders with a slash at their end. */
  get places(): readonly string[] {
    return [...this.#places];
  }

  get areChosen(): boolean {
    return this.#places.size > 0;
  }

  /** Whether this server knows the newest record of every first file. */
  get areListed(): boolean {
    const isJoining = this.#parts.membership.self?.status === "joining";
    return this.#knowsAll || (isJoining && this.#hasCaughtUp && this.areChosen);
  }

  get #knowsAll(): boolean {
    return this.#parts.membership.self?.status === "alive" || this.#parts.follower.isCurrent;
  }

  /** How often {@linkcode areListed} has ended while this server was joining. The list does not show that. */
  get lapses(): number {
    return this.#lapses;
  }

  /** Sets the paths. A joining server may have missed writes to a new one. */
  choose({ places, closing = [], isNew = false }: Extract<Input, { type: "first" }>): void {
    this.isServerNew = isNew;
    this.#closing = closing;
    const isWider = !places.every((place) => this.has(place));
    this.#places = new Set(places);
    if (!isWider) return;
    for (const change of this.#changes.values()) change.isFirst = true;
    this.#parts.repair.requireFirstRound({ isWider });
  }

  /** Whether a file, or a folder with all its files, is in one of the paths. */
  has(name: string): boolean {
    for (let end = name.indexOf("/"); end !== -1; end = name.indexOf("/", end + 1)) {
      if (this.#places.has(name.slice(0, end + 1))) return true;
    }
    return this.#places.has(name);
  }

  /** Whether a file revokes access when it is written, and not when it is deleted. */
  isClosing(name: string): boolean {
    return this.#closing.some((prefix) => name.startsWith(prefix));
  }

  /** Whether this server knows the newest record of a file, or of all files in a folder. */
  knowsNewest(name: string): boolean {
    return this.#knowsAll || (this.areListed && this.has(name));
  }

  noteCaughtUp(): void {
    this.#hasCaughtUp = true;
  }

  /** This server may have missed a write to a first file. */
  lapse(): void {
    const { membership, effects } = this.#parts;
    if (this.#hasCaughtUp && this.areChosen) {
      if (membership.self?.status === "joining") this.#lapses++;
      this.#lapsedAt = effects.now.monotonic;
    }
    this.#hasCaughtUp = false;
  }

  stateAt(now: Now): SiteState {
    const { due, ownDelays, repair } = this.#parts;
    if (due.hasLostRecords) return "closed";
    if (repair.completeness.lacksFirstFiles) return "lacking";
    if (!this.areListed) {
      return now.monotonic < this.#lapsedAt + roundMsMax && !repair.isFirstRoundPaused ? "comparing" : "unlisted";
    }
    if (ownDelays.isDelayedAt(now)) return "unlisted";
    return due.isEmpty ? "whole" : repair.completeness.awaitsFirstFiles ? "new" : "partial";
  }

  /** Whether this server has stored all first files, if its status does not imply the answer. For a CHECK. */
  get hasSite(): boolean | undefined {
    const { membership, effects } = this.#parts;
    const hasSite = this.areChosen ? this.stateAt(effects.now) === "whole" : undefined;
    return hasSite === (membership.self?.status === "alive") ? undefined : hasSite;
  }

  /** Whether a write may change a first file. */
  areIn({ name, sha256 }: FileRecord): boolean {
    return name === changeName ? this.#changes.get(sha256)?.isFirst ?? this.areChosen : this.has(name);
  }

  /** Notes the names of a change. Its write has only the hash of their list, which a full server cannot store. */
  noteClaim(list: string, { claim, names }: { readonly claim: Stamp; readonly names: ReadonlySet<string> }): void {
    if (!this.areChosen) return;
    const isFirst = [...names].some((name) => this.has(name));
    const expectedUntil = this.#parts.effects.now.monotonic + findTimeoutMs + writeMovingMsMax;
    this.#changes.delete(list);
    this.#changes.set(list, { claim, isFirst, expectedUntil });
    const [oldest = ""] = this.#changes.keys();
    if (this.#changes.size > changesMax) this.#changes.delete(oldest);
  }

  /** Notes that a write has arrived, whether or not there was space for it. */
  noteArrival({ name, sha256 }: FileRecord): void {
    const change = name === changeName ? this.#changes.get(sha256) : undefined;
    if (change !== undefined) change.expectedUntil = -Infinity;
  }

  /** The stamps of the changes of first files that are on their way here. Another server may already show them. */
  expectedAt(monotonic: number): readonly Stamp[] {
    const changes = [...this.#changes.values()];
    return changes.filter(({ isFirst, expectedUntil }) => isFirst && monotonic < expectedUntil).map(({ claim }) =>
      claim
    );
  }
}

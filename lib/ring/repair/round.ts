/**
 * A round: a joining server pulls from all other members (`pull.ts`), one at a time. It begins with one that has
 * everything, if possible its predecessor. If it misses another write meanwhile it starts over, but not before that
 * write is settled on all other servers. `repair.ts` decides when a round is required.
 */
import { isLive, type Member, type MemberId } from "../membership/member.ts";
import type { Parts } from "../parts.ts";
import type { CompleteList } from "./missing_names.ts";
import { pageTimeoutMs, Pull } from "./pull.ts";

/** How long a server that could not catch up waits at most before it tries again, in milliseconds. */
export const restartMsMax = 8_000;

/** The pulls of one server from all other members. */
export class Round {
  /** The pull that began last; it may be over. */
  pull: Pull | undefined;
  /** Whether it only lists the first files (`first_files.ts`). */
  readonly isFirst: boolean;
  readonly #parts: Parts;
  /** How the last pull from each member ended, since this round last started over. */
  readonly #results = new Map<MemberId, "complete" | "failed" | "silent">();
  /** Whether a write may have been missed since the round began: all members are pulled from again. */
  #mustStartOver = false;
  /** The monotonic time by which the missed writes are settled on all other servers. */
  #settledAt = -Infinity;
  /** The same without the writes whose records are due. */
  #unknownSettledAt = -Infinity;
  /** Whether this server has pulled from a member that has every file. */
  #hasAll = false;
  #hasFailed = false;
  /** When to try again after no member could be pulled from; and how long to wait the next time. */
  #restartAt = Infinity;
  #restartMs = pageTimeoutMs;
  /** The live members when the list was last checked for losses. */
  #others: readonly Member[] = [];

  constructor(parts: Parts, { isFirst }: { readonly isFirst: boolean }) {
    this.isFirst = isFirst;
    this.#parts = parts;
  }

  /** The monotonic time at which to call {@linkcode wake}. */
  get dueAt(): number {
    return Math.min(this.#restartAt, this.pull?.dueAt ?? Infinity, ...this.#awaitedUntil());
  }

  /** Whether records of another server are being pulled. */
  get isPulling(): boolean {
    return this.pull?.isOver === false;
  }

  /** Whether it has had to try again since it last started over. */
  get hasFailed(): boolean {
    return this.#hasFailed;
  }

  get isPaused(): boolean {
    return this.#restartAt !== Infinity;
  }

  get settledAt(): number {
    return this.#settledAt;
  }

  /** The members that are gone, and may have writes that no source of this round had. */
  get unreached(): readonly Member[] {
    if (this.#hasAll) return [];
    return this.#parts.membership.all.filter((member) =>
      !isLive(member) && this.#results.get(member.id) !== "complete"
    );
  }

  /** Requires a pull from every member, from `settledAt` (monotonic) on. `isKnown` says that the missed write is due. */
  require(settledAt: number, { isKnown = false } = {}): void {
    this.#mustStartOver = true;
    this.#settledAt = Math.max(this.#settledAt, settledAt);
    if (!isKnown) this.#unknownSettledAt = Math.max(this.#unknownSettledAt, settledAt);
  }

  /** Requires a new pull from one member. */
  requireFrom(id: MemberId): void {
    const result = this.#results.get(id);
    if (result === "complete") this.#results.delete(id);
    else if (result === "silent") this.#results.set(id, "failed");
    if (this.pull?.source === id) this.pull.breakOff();
  }

  /** Drops the pulls that do not count any more, because of a missed write or the death of a member. */
  review(): void {
    if (this.#mustStartOver) this.#startOver();
    this.#noticeLosses();
  }

  /** Pulls from the next member, if it is time. Returns whether all members have been pulled from. */
  advance(): boolean {
    const now = this.#parts.effects.now.monotonic;
    if (this.isPulling || this.isPaused || this.#parts.ownDelays.hasBacklog) return false;
    // The server that has sent the missed write is running, even if it is gone in this server's list.
    const settledAt = this.#parts.membership.others.length === 0 ? this.#unknownSettledAt : this.#settledAt;
    if (settledAt > now) {
      this.#restartAt = settledAt;
      return false;
    }
    const missing = this.#missingSources();
    if (missing.length === 0) return this.#awaitedUntil().length === 0;
    const source = this.#nextSource(missing);
    if (source !== undefined) {
      this.pullFrom(source.id);
    } else {
      this.#hasFailed = true;
      this.#restartAt = now + this.#restartMs;
      this.#restartMs = Math.min(2 * this.#restartMs, restartMsMax);
    }
    return false;
  }

  pullFrom(source: MemberId): void {
    if (this.isFirst) {
      const { localStore, peers, repair, effects } = this.#parts;
      repair.completeness.noteFirstPull();
      // The bodies of a pull that was broken off would fill a slow link.
      localStore.cancelUnwanted();
      // The source stops sending MISSED, but gives only a part of its files.
      peers.of(source).syncRequiredUntil ??= effects.now.monotonic;
    }
    this.pull = new Pull(source, { round: this, parts: this.#parts });
  }

  /** Ends the round. The next one begins with no results. */
  end(): void {
    this.#startOver();
    this.#restartMs = pageTimeoutMs;
  }

  /** Ends the round. The next one begins at this monotonic time at the earliest, unless it is required. */
  pauseUntil(at: number): void {
    this.end();
    this.#restartAt = at;
  }

  /** Ends the pause after a failure: its cause is gone. */
  retry(): void {
    if (this.#hasFailed && this.isPaused) this.#restartAt = this.#parts.effects.now.monotonic;
  }

  wake(): void {
    if (this.#parts.effects.now.monotonic >= this.#restartAt) {
      this.#restartAt = Infinity;
      this.#results.clear();
    }
    this.pull?.wake();
  }

  /** A pull has listed all private files of its source. `list` is absent if their names have not fitted. */
  handleListEnd({ source, facts }: Pull, list: CompleteList | undefined): void {
    this.#parts.awaited.noteList(source, facts);
    if (!this.#mustStartOver && list !== undefined) this.#parts.missingNames.noteList(source, list);
  }

  /** A pull has brought everything that its source has, or its source does not answer. */
  handlePullEnd(pull: Pull, reason: "complete" | "silent"): void {
    const { source, begunIn, hasFailed, isPartial, facts } = pull;
    const { membership, peers, ownDelays, repair: { completeness } } = this.#parts;
    if (reason === "complete" && !this.isFirst && !hasFailed) this.#parts.awaited.noteList(source, facts);
    if (reason === "complete" && !hasFailed && !this.#mustStartOver) {
      if (this.isFirst) completeness.noteListed(facts);
      else completeness.noteFirstFiles(facts);
      if (!this.isFirst && !pull.hasLeftOut) completeness.noteCompared(source, facts);
    }
    if (reason === "silent") {
      this.#results.set(source, "silent");
    } else if (membership.self?.status === "joining") {
      this.#results.set(source, hasFailed ? "failed" : "complete");
      if (!isPartial && !this.#mustStartOver && !this.isFirst) ownDelays.noteCaughtUp();
      if (!hasFailed && !isPartial) this.#hasAll = true;
      if (!hasFailed) peers.of(source).pulledIn = begunIn;
    }
  }

  /** Starts over: the pulls so far do not bring what this server has missed since. */
  #startOver(): void {
    this.#mustStartOver = false;
    this.#breakOff();
    this.#results.clear();
    this.#hasAll = this.#hasFailed = false;
    this.#restartAt = Infinity;
  }

  /**
   * Checks whether a member has died before this server has pulled from it. That member may have had a write that no
   * other one had, and have sent it to a member that this server has already pulled from. So this server pulls from all
   * again.
   */
  #noticeLosses(): void {
    const { missingNames, membership: { others }, peers } = this.#parts;
    if (others === this.#others) return;
    const live = new Set(others.map(({ id }) => id));
    if (this.#others.some(({ id }) => !live.has(id) && !peers.of(id).isListed)) {
      for (const id of live) missingNames.noteLapse(id);
    }
    const isLost = this.#others.some(({ id }) => !live.has(id) && this.#results.get(id) !== "complete");
    this.#others = others;
    if (isLost) {
      for (const [id, result] of this.#results) if (result === "complete") this.#results.delete(id);
    }
    // A full server pauses between its tries. Left alone, it has nothing to wait for.
    if (isLost && others.length === 0) this.#restartAt = Infinity;
    const pull = this.pull;
    if (pull !== undefined && ((isLost && pull.isPartial) || !live.has(pull.source))) {
      this.#breakOff();
    }
  }

  /**
   * Ends the pull early. This server has to pull from the same source later: the source stopped sending MISSED when the
   * pull began.
   */
  #breakOff(): void {
    const { membership, peers, effects } = this.#parts;
    const pull = this.pull;
    if (pull === undefined || pull.isOver) return;
    pull.breakOff();
    if (membership.self?.status !== "joining") return;
    peers.of(pull.source).syncRequiredUntil ??= effects.now.monotonic;
  }

  /**
   * The live members that are still to be pulled from. If one of them has sent everything, those that do not answer are
   * left out: their writes come through others, and by anti-entropy.
   */
  #missingSources(): readonly Member[] {
    return this.#parts.membership.others.filter(({ id }) => {
      const pull = this.#results.get(id);
      return pull !== "complete" && !(this.#hasAll && pull === "silent");
    });
  }

  /**
   * The member to pull from next: the nearest before this server that has everything, or else the nearest. Those that
   * have listed come last: a full server takes long to refuse all their files again.
   */
  #nextSource(missing: readonly Member[]): Member | undefined {
    const untried = [...missing].reverse().filter(({ id }) => !this.#results.has(id));
    const unlisted = untried.filter(({ id }) => !this.#parts.peers.of(id).isListed);
    const first = unlisted.length > 0 && !this.isFirst && !this.#parts.privateDue.isEmpty ? unlisted : untried;
    return first.find((member) => member.status === "alive") ?? first[0];
  }

  /** The end of the wait for each member whose records are needed, and that the list still shows as gone. */
  #awaitedUntil(): readonly number[] {
    const { membership, peers, effects } = this.#parts;
    const times: number[] = [];
    for (const [id, { syncRequiredUntil = -Infinity }] of peers.all) {
      if (syncRequiredUntil <= effects.now.monotonic) continue;
      const member = membership.get(id);
      if (member !== undefined && !isLive(member)) times.push(syncRequiredUntil);
    }
    return times;
  }
}

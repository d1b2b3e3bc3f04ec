/**
 * Completeness: whether a server knows that it has everything.
 *
 * `alive` does not say that. A server that has 393 of 600 files is `alive` as soon as all others are gone: it is the
 * best that is left. So a server keeps three facts:
 *
 * 1. For each member: whether it has compared with that member since it was last away (`Peer.isCompared`). It has after a
 *    pull without a failure, or if their digests are equal. A pull also brings the facts of its source: so a member that
 *    has been dead for long is no doubt while one server has stayed up.
 * 2. Up to which stamp tombstones were dropped. A later file of which it has no record was not deleted.
 * 3. Until a new server has pulled the first files (`first_files.ts`) for the first time: the members that have them.
 *
 * A start counts as an absence, so the first fact is not saved. A member that is forgotten is no doubt any more,
 * unless it has files that are missing here (`missing_names.ts`).
 *
 * No server can know of writes on the other side of a partition, or that its own disk is an old copy if it is alone.
 * The second fact holds then, too.
 */
import { isLive, type MemberId } from "../membership/member.ts";
import type { Page } from "../message.ts";
import type { Parts } from "../parts.ts";
import { type Stamp, stampZero } from "../stamp.ts";
import type { Lack } from "./missing_names.ts";

/** A member that is gone, and how many private files are due that only it may have; at least 1. */
export interface GoneHolder {
  readonly id: MemberId;
  readonly incarnation: number;
  readonly files: number;
}

/** The facts that outlast a restart. Each is absent if there is nothing to say. */
export interface SavedCompleteness {
  readonly lacks?: readonly Lack[];
  readonly collectedUpTo?: Stamp;
  readonly firstFilesAt?: readonly MemberId[];
  readonly awaited?: readonly MemberId[];
}

/** The facts of a server, as its STATUS has them. */
export interface CompletenessReport {
  /** Whether it is alive, and has compared with every member. */
  readonly isComplete: boolean;
  /** The members that may have files which it lacks. */
  readonly uncompared: readonly MemberId[];
  /** How many files are due; at least 1 if it lacks files whose names it does not know. */
  readonly lacking: number;
  /** Present if it lacks private files, and no live member can list them in its place. */
  readonly onlyAt?: readonly GoneHolder[];
  /** Present if it has started without these members, which may have outlived it (`awaited.ts`). */
  readonly awaited?: readonly MemberId[];
  /** A file with a greater stamp was not deleted unless there is a tombstone. */
  readonly collectedUpTo: Stamp;
}

/** The facts that the first page of a pull has. */
export type SourceFacts = Pick<Page, "compared" | "lacks" | "named" | "collectedUpTo" | "firstFilesAt" | "awaited">;

/** The facts of one server about the files that it may lack. */
export class Completeness {
  /** Whether the facts have changed so much that they have to be saved. */
  isUnsaved = false;
  readonly #parts: Parts;
  #collectedUpTo: Stamp = stampZero;
  #firstFilesAt: readonly MemberId[] = [];
  #hasPulled = false;
  /** The facts of the last source that has listed the first files, while their bodies are being fetched. */
  #listedBy: SourceFacts | undefined;

  constructor(parts: Parts) {
    this.#parts = parts;
  }

  /** Takes over the facts of the last run. */
  load({ collectedUpTo = stampZero, firstFilesAt = [] }: SavedCompleteness = {}): void {
    this.#firstFilesAt = firstFilesAt;
    this.#collectedUpTo = collectedUpTo;
  }

  /** The facts for a STATUS. `isCurrent` says whether this server may answer from its store. */
  report({ isCurrent }: { readonly isCurrent: boolean }): CompletenessReport {
    const { self, awaited, membership, missingNames: { lacks }, peers, due, privateDue } = this.#parts;
    const mayHold = (id: MemberId) => due.confirmedCount > 0 || lacks.some((lack) => lack.id === id);
    const uncompared = membership.all.filter(({ id, status }) =>
      id !== self && !peers.of(id).isCompared && (status !== "forgotten" || mayHold(id))
    ).map(({ id }) => id);
    const canAsk = !isCurrent &&
      membership.others.some(({ id, status }) => status === "alive" && !peers.of(id).isPartial);
    const onlyAt = canAsk ? [] : this.goneHolders;
    return {
      isComplete: isCurrent && uncompared.length === 0 && due.confirmedCount === 0,
      uncompared,
      lacking: Math.max(due.confirmedCount + privateDue.confirmedCount, ...lacks.map(({ files }) => files)),
      ...(onlyAt.length > 0 && { onlyAt }),
      ...(awaited.blocking.length > 0 && { awaited: awaited.blocking }),
      collectedUpTo: this.#collectedUpTo,
    };
  }

  /** The members that are gone, and have private files that this server lacks. */
  get goneHolders(): readonly GoneHolder[] {
    return this.#parts.missingNames.lacks.flatMap(({ id, files }) => {
      const member = this.#parts.membership.get(id);
      return member === undefined || isLive(member) ? [] : [{ id, incarnation: member.incarnation, files }];
    });
  }

  /** The facts for a member that begins to pull from this server. */
  factsFor(asker: MemberId): SourceFacts {
    const { self, awaited, membership, missingNames, peers } = this.#parts;
    const compared = membership.all.map(({ id }) => id)
      .filter((id) => id !== self && id !== asker && peers.of(id).isCompared);
    const facts = this.#lasting;
    return {
      ...(compared.length > 0 && { compared }),
      ...facts,
      ...awaited.facts,
      ...(facts.lacks && { named: missingNames.saved.named }),
    };
  }

  /** Returns the facts for a `save`; `undefined` if there are none. */
  save(): SavedCompleteness | undefined {
    const facts = this.#lasting;
    this.isUnsaved = false;
    return Object.keys(facts).length === 0 ? undefined : facts;
  }

  /** This server may have missed writes of any member. */
  noteAway(): void {
    for (const [id] of this.#parts.peers.all) this.noteMissed(id);
  }

  /** This server may have missed writes of one member. */
  noteMissed(id: MemberId): void {
    this.#parts.peers.of(id).isCompared = false;
  }

  /** This server has everything that a member has. `facts` are those of the member before it sent its records. */
  noteCompared(id: MemberId, facts: SourceFacts = {}): void {
    const { compared = [], lacks = [], collectedUpTo = stampZero } = facts;
    const { membership, peers, due, missingNames, effects } = this.#parts;
    const begunAt = effects.now.monotonic;
    const { isCompared, isListed } = peers.of(id);
    if (!isCompared || !isListed) missingNames.noteList(id, { newer: new Set(), compared, begunAt });
    for (const other of [id, ...compared].filter((other) => membership.get(other) !== undefined)) {
      // The source has not compared with a member since that has listed the files which are still due here.
      const peer = peers.of(other);
      peer.isCompared ||= !peer.holdsDue && peer.unknown === undefined;
    }
    missingNames.noteLacks(lacks, facts);
    this.noteCollected(collectedUpTo);
    due.noteList(id, { records: [], begunAt });
  }

  /** Whether this server is new, and has not fetched the first files yet. */
  get awaitsFirstFiles(): boolean {
    return this.#firstFilesAt.length > 0;
  }

  /** Whether this server is new, and was left without a source before it had all first files. */
  get lacksFirstFiles(): boolean {
    const { firstFiles, membership } = this.#parts;
    if (!this.#firstFilesAt.some((id) => this.#mayReturn(id))) return false;
    // Until its first round has ended, this server asks the members that are left.
    return firstFiles.areListed || !membership.others.some(({ id }) => this.#firstFilesAt.includes(id));
  }

  /** This server begins to pull the first files. A new one may have joined a ring, or have started one that others join. */
  noteFirstPull(): void {
    const { firstFiles, membership } = this.#parts;
    const isFirst = firstFiles.isServerNew && !this.#hasPulled && this.#firstFilesAt.length === 0;
    if (isFirst) this.#expectFirstFilesAt(membership.others.map(({ id }) => id));
    this.#hasPulled = true;
  }

  /** A source has listed the first files. */
  noteListed(facts: SourceFacts): void {
    this.#listedBy = facts;
  }

  /** Each listed file is stored, or does not fit. */
  noteFetched(): void {
    if (this.#listedBy !== undefined) this.noteFirstFiles(this.#listedBy);
    this.#listedBy = undefined;
  }

  /** This server has all first files of a source. That may be a new server, too. */
  noteFirstFiles({ firstFilesAt = [] }: SourceFacts): void {
    if (this.#firstFilesAt.length > 0) this.#expectFirstFilesAt(firstFilesAt.filter((id) => id !== this.#parts.self));
  }

  /** This server has pulled from all live members. */
  noteAlive(): void {
    this.#expectFirstFilesAt(this.#firstFilesAt.filter((id) => this.#mayReturn(id)));
  }

  /** The whole site was deployed. That counts only after the first round: a deploy leaves out unchanged files. */
  noteDeployed(): void {
    if (!this.#parts.firstFiles.areListed) return;
    this.#expectFirstFilesAt([]);
    this.#parts.due.endOmission();
  }

  #expectFirstFilesAt(ids: readonly MemberId[]): void {
    this.isUnsaved ||= ids.join() !== this.#firstFilesAt.join();
    this.#firstFilesAt = ids;
  }

  #mayReturn(id: MemberId): boolean {
    const status = this.#parts.membership.get(id)?.status;
    return status === "dead" || status === "left";
  }

  /** Tombstones up to this stamp were dropped. */
  noteCollected(upTo: Stamp): void {
    if (upTo <= this.#collectedUpTo) return;
    this.#collectedUpTo = upTo;
    this.isUnsaved = true;
  }

  /** The store has lost records by damage. So a missing record is no sign of a dropped tombstone any more. */
  noteDamage(): void {
    this.isUnsaved ||= this.#collectedUpTo !== stampZero;
    this.#collectedUpTo = stampZero;
  }

  get #lasting(): SavedCompleteness {
    const { missingNames: { lacks }, awaited: { ids: awaited } } = this.#parts;
    const [collectedUpTo, firstFilesAt] = [this.#collectedUpTo, this.#firstFilesAt];
    return {
      ...(lacks.length > 0 && { lacks }),
      ...(collectedUpTo !== stampZero && { collectedUpTo }),
      ...(firstFilesAt.length > 0 && { firstFilesAt }),
      ...(awaited.length > 0 && { awaited }),
    };
  }
}

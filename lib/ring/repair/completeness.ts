/**
 * Completeness: whether a server knows that it has everything.
 *
 * `alive` does not say that. A server that has 393 of 600 files is `alive` as soon as all others are gone: it is the
 * best that is left. So a server keeps three facts:
 *
 * 1. For each member: whether it has compared with that member since it was last away, and if not, how many of the
 *    member's files it is known to lack (`Peer.lacking`). It has compared after a pull without a failure, or if their
 *    digests are equal. A pull also brings the facts of its source: so a member that has been dead for long is no doubt
 *    while one server has stayed up.
 *    A file that it lacks is *unknown*, unless it is internal, or due in the site: other servers get only the number of
 *    these files. If this server has their names (`lack_names.ts`), its private due records limit that number. Otherwise
 *    its lists leave them out, and it assumes that a greater count includes a smaller one.
 * 2. Up to which stamp tombstones were dropped. A later file of which it has no record was not deleted.
 * 3. Until a new server has pulled the first files (`first_files.ts`) for the first time: the members that have them.
 *
 * A start counts as an absence, so of the first fact only the known lack is saved. A member that is forgotten is no
 * doubt any more, unless files are known to be lost with it.
 *
 * No server can know of writes on the other side of a partition, or that its own disk is an old copy if it is alone.
 * The second fact holds then, too.
 */
import { isLive, type MemberId } from "../membership/member.ts";
import type { Page } from "../message.ts";
import type { Parts } from "../parts.ts";
import { type Stamp, stampZero } from "../stamp.ts";

/** A member, and how many of its files a server is known to lack. */
export interface Lack {
  readonly id: MemberId;
  readonly files: number;
  /** How many of them are internal, or due. */
  readonly known?: number;
}

/** A member that is gone, and how many users' files only it may have. */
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
}

/** The facts of a server, as its STATUS has them. */
export interface CompletenessReport {
  /** Whether it is alive, and has compared with every member. */
  readonly isComplete: boolean;
  /** The members that may have files which it lacks. */
  readonly uncompared: readonly MemberId[];
  /**
   * How many files it is known to lack, the internal ones included. During a pull, and after one that broke off, an
   * estimate.
   */
  readonly lacking: number;
  /** Present if it lacks unknown files, and no live member can list them in its place. */
  readonly onlyAt?: readonly GoneHolder[];
  /** A file with a greater stamp was not deleted unless there is a tombstone. */
  readonly collectedUpTo: Stamp;
}

/** The facts that the first page of a pull has. */
export type SourceFacts = Pick<Page, "compared" | "lacks" | "collectedUpTo" | "firstFilesAt">;

/** The facts of one server about the files that it may lack. */
export class Completeness {
  /** Whether the facts have changed so much that they have to be saved. */
  isUnsaved = false;
  readonly #parts: Parts;
  #collectedUpTo: Stamp = stampZero;
  #savedLacks: readonly Lack[] = [];
  #firstFilesAt: readonly MemberId[] = [];
  #hasPulled = false;
  /** The facts of the last source that has listed the first files, while their bodies are being fetched. */
  #listedBy: SourceFacts | undefined;

  constructor(parts: Parts) {
    this.#parts = parts;
  }

  /** Takes over the facts of the last run. */
  load({ lacks = [], collectedUpTo = stampZero, firstFilesAt = [] }: SavedCompleteness = {}): void {
    this.#firstFilesAt = firstFilesAt;
    this.#collectedUpTo = collectedUpTo;
    this.#savedLacks = lacks;
    for (const lack of lacks) this.noteLack(lack);
  }

  /** The facts for a STATUS. `isCurrent` says whether this server may answer from its store. */
  report({ isCurrent }: { readonly isCurrent: boolean }): CompletenessReport {
    const { self, membership, peers, due, privateDue } = this.#parts;
    const uncompared = membership.all.filter(({ id, status }) =>
      id !== self && peers.of(id).lacking !== undefined && (status !== "forgotten" || this.#lackOf(id).files > 0)
    ).map(({ id }) => id);
    const { lacks = [] } = this.#lasting;
    const canAsk = !isCurrent &&
      membership.others.some(({ id, status }) => status === "alive" && !peers.of(id).isPartial);
    const onlyAt = canAsk ? [] : this.#goneHoldersOf(lacks);
    return {
      isComplete: isCurrent && uncompared.length === 0 && due.confirmedCount === 0,
      uncompared,
      // The members mostly have the same files.
      lacking: Math.max(due.confirmedCount + privateDue.confirmedCount, ...lacks.map(({ files }) => files)),
      ...(onlyAt.length > 0 && { onlyAt }),
      collectedUpTo: this.#collectedUpTo,
    };
  }

  /** The members that are gone, and have unknown files. */
  get goneHolders(): readonly GoneHolder[] {
    return this.#goneHoldersOf(this.#lasting.lacks ?? []);
  }

  #goneHoldersOf(lacks: readonly Lack[]): readonly GoneHolder[] {
    return lacks.flatMap((lack) => {
      const [member, files] = [this.#parts.membership.get(lack.id), unknownOf(lack)];
      return member === undefined || isLive(member) || files === 0
        ? []
        : [{ id: lack.id, incarnation: member.incarnation, files }];
    });
  }

  /** The facts for a member that begins to pull from this server. */
  factsFor(asker: MemberId): SourceFacts {
    const { self, membership, peers } = this.#parts;
    const compared = membership.all.map(({ id }) => id)
      .filter((id) => id !== self && id !== asker && peers.of(id).lacking === undefined);
    return { ...(compared.length > 0 && { compared }), ...this.#lasting };
  }

  /** Returns the facts for a `save`; `undefined` if there are none. */
  save(): SavedCompleteness | undefined {
    const facts = this.#lasting;
    this.isUnsaved = false;
    this.#savedLacks = facts.lacks ?? [];
    return Object.keys(facts).length === 0 ? undefined : facts;
  }

  /** This server may have missed writes of any member. */
  noteAway(): void {
    for (const [id] of this.#parts.peers.all) this.noteMissed(id);
  }

  /** This server may have missed writes of one member. */
  noteMissed(id: MemberId): void {
    this.#parts.peers.of(id).lacking ??= 0;
  }

  /**
   * Records how many files of a member this server lacks. A lower count means that files were fetched or deleted. That
   * also lowers the counts without names for the other members, as the files of a dead member cannot be counted again.
   */
  noteLack(lack: Lack): void {
    const { peers } = this.#parts;
    const { lackingUnknown: before, isPartial } = peers.of(lack.id);
    const after = unknownOf(lack);
    this.#setLack(lack);
    // A partial member lacks the files of the dead members itself, so it cannot have sent them.
    if (after >= before || isPartial) return;
    const shrink = (count: number) => Math.min(count, after + Math.max(0, count - before));
    for (const [id, peer] of peers.all) {
      if (id === lack.id || peer.lacking === undefined || peer.isNamed) continue;
      peer.lacking -= peer.lackingUnknown - shrink(peer.lackingUnknown);
      [peer.lackingUnknown, peer.refusedUnknown] = [shrink(peer.lackingUnknown), shrink(peer.refusedUnknown)];
      this.noteChange(id);
    }
  }

  #setLack(lack: Lack): void {
    const peer = this.#parts.peers.of(lack.id);
    [peer.lacking, peer.lackingUnknown] = [lack.files, unknownOf(lack)];
    this.noteChange(lack.id);
  }

  /** Lowers the counts of a member to the number of due files, if these are all that this server lacks. */
  recount(id: MemberId): void {
    const peer = this.#parts.peers.of(id);
    if (peer.lacking !== undefined) peer.lacking -= peer.lackingUnknown - this.#limit(id, peer.lackingUnknown);
    peer.lackingUnknown = this.#limit(id, peer.lackingUnknown);
    peer.refusedUnknown = this.#limit(id, peer.refusedUnknown);
  }

  #limit(id: MemberId, unknown: number): number {
    const { peers, privateDue } = this.#parts;
    return peers.of(id).isNamed ? Math.min(unknown, privateDue.size) : unknown;
  }

  /** This server has refused so many more unknown files (`refused_writes.ts`). */
  addRefused(files: number): void {
    const { membership, peers } = this.#parts;
    for (const { id } of membership.others) {
      const peer = peers.of(id);
      peer.refusedUnknown = Math.max(0, peer.refusedUnknown + files);
      this.noteChange(id);
    }
  }

  /** A pull has listed all files of a member, and has counted those that this server lacks. */
  noteCounted(id: MemberId): void {
    this.#parts.peers.of(id).refusedUnknown = 0;
    this.#parts.repair.refusedWrites.clear();
    this.noteChange(id);
  }

  /** This server has stored a due file, or a newer one in its place. */
  noteDueStored(): void {
    for (const [id, peer] of this.#parts.peers.all) {
      if (peer.lacking === undefined || peer.lacking <= peer.lackingUnknown) continue;
      peer.lacking--;
      this.noteChange(id);
    }
  }

  /** Saves a lack only when it has halved or doubled. */
  noteChange(id: MemberId): void {
    const [saved = { id, files: 0 }, lack] = [this.#savedLacks.find((lack) => lack.id === id), this.#lackOf(id)];
    const differ = (a: number, b: number) => a > 2 * b || b > 2 * a;
    this.isUnsaved ||= differ(lack.files, saved.files) || differ(unknownOf(lack), unknownOf(saved));
  }

  /** A source has sent its first page. If it lacks files that only a gone member has, so does this server. */
  noteSource(id: MemberId, { lacks = [] }: SourceFacts): void {
    const holders = this.#goneHoldersOf(lacks).map((holder) => holder.id);
    this.#parts.peers.of(id).isPartial = holders.length > 0;
    for (const lack of this.#sharedOf(lacks)) if (holders.includes(lack.id)) this.#inherit(lack);
  }

  /** Takes over the count of a source. It has no names, unless this server has seen the same files itself. */
  #inherit(lack: Lack): void {
    const { lackNames, peers, privateDue } = this.#parts;
    const { isListed, holdsDue } = peers.of(lack.id);
    if (!isListed && unknownOf(lack) > (holdsDue ? privateDue.size : 0)) lackNames.loseNames(lack.id);
    this.#setLack(lack);
  }

  /** Returns a source's counts of missing files, minus the files that the source could fetch from this server. */
  #sharedOf(lacks: readonly Lack[]): readonly Lack[] {
    const { self } = this.#parts;
    const here = lacks.find(({ id }) => id === self) ?? { id: self, files: 0 };
    return lacks.map((lack) => subtract(lack, here)).filter(({ id, files }) => files > 0 && this.#isOpen(id));
  }

  /** This server has everything that a member has. `facts` are those of the member before it sent its records. */
  noteCompared(id: MemberId, { compared = [], lacks = [], collectedUpTo = stampZero }: SourceFacts = {}): void {
    const { peers, due, lackNames, effects } = this.#parts;
    const begunAt = effects.now.monotonic;
    if (this.#isOpen(id)) this.noteLack({ id, files: 0 });
    if (this.#isOpen(id) || !peers.of(id).isListed) lackNames.noteList(id, { newer: new Set(), compared, begunAt });
    // The source has not compared with a member since that has listed the files which are still due here.
    for (const other of [id, ...compared].filter((other) => this.#isOpen(other) && !peers.of(other).holdsDue)) {
      this.noteCounted(other);
      this.#setLack({ id: other, files: 0 });
      peers.of(other).lacking = undefined;
    }
    for (const lack of this.#sharedOf(lacks)) this.#inherit(lack);
    this.noteCollected(collectedUpTo);
    due.noteList(id, { records: [], begunAt });
  }

  /** Whether a member may have files that this server lacks. */
  #isOpen(id: MemberId): boolean {
    const { membership, peers } = this.#parts;
    return membership.get(id) !== undefined && peers.of(id).lacking !== undefined;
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

  #lackOf(id: MemberId): Lack {
    const { lacking = 0, lackingUnknown, refusedUnknown, holdsDue } = this.#parts.peers.of(id);
    const files = lacking - lackingUnknown + this.#limit(id, lackingUnknown);
    return lackOf(id, { files, unknown: this.#limit(id, Math.max(lackingUnknown, refusedUnknown, Number(holdsDue))) });
  }

  get #lasting(): SavedCompleteness {
    const lacks = [...this.#parts.peers.all].map(([id]) => this.#lackOf(id)).filter(({ files }) => files > 0);
    const [collectedUpTo, firstFilesAt] = [this.#collectedUpTo, this.#firstFilesAt];
    return {
      ...(lacks.length > 0 && { lacks }),
      ...(collectedUpTo !== stampZero && { collectedUpTo }),
      ...(firstFilesAt.length > 0 && { firstFilesAt }),
    };
  }
}

/** The lack of at least so many files, of which so many are unknown. */
export function lackOf(id: MemberId, { files, unknown }: { readonly files: number; readonly unknown: number }): Lack {
  return files > unknown ? { id, files, known: files - unknown } : { id, files: unknown };
}

/** Subtracts one count of missing files from another. */
function subtract(lack: Lack, other: Lack): Lack {
  return lackOf(lack.id, { files: lack.files - other.files, unknown: Math.max(0, unknownOf(lack) - unknownOf(other)) });
}

/** How many files of a lack are neither internal nor due in the site. */
export function unknownOf({ files, known = 0 }: Lack): number {
  return Math.max(0, files - known);
}

/**
 * Missing names: which members may have the private due files (`private_due.ts`), and whether these are all the files
 * that a server lacks. Each `Peer` has four facts:
 *
 * - `isListed`: a complete list of the member has arrived since this server may last have missed one of its writes. A
 *   refused write is not missed: its records become due.
 * - `unknown`: the member has files that are neither stored nor due here. While it is gone, the shell refuses the lists
 *   of programs. A complete list of it ends that. If another server has only `reported` it, so do that one's due records.
 * - `holdsDue`: the member may have due files. When no member may, their records are dropped.
 * - `lacksDue`: the due names that its last list did not have.
 *
 * A `save` has the members that hold due files or are unknown, as `lacks`. The log of the due records says which of them
 * are `named`. So after the loss of the log, all of them are unknown. The first page of a pull has both lists.
 */
import { type FileRecord, internalFolder } from "../file_record.ts";
import { isLive, type MemberId } from "../membership/member.ts";
import type { Peer } from "../membership/peer.ts";
import type { Page } from "../message.ts";
import type { Parts } from "../parts.ts";
import type { StoredRing } from "../step.ts";
import type { SavedPrivateDue } from "./private_due.ts";

/** A member of which a server lacks private files. */
export interface Lack {
  readonly id: MemberId;
  /** The number of due files; at least 1. */
  readonly files: number;
  /** Only in a stored lack: how many of the `files` belong to the site. */
  readonly known?: number;
  /** Present if the member is unknown only by the report of another server. */
  readonly isReported?: true;
}

/** A complete list of a member. */
export interface CompleteList {
  /** The names of its private files that are newer than those on this server's disk. */
  readonly newer: ReadonlySet<string>;
  /** The members of which it has everything. */
  readonly compared: readonly MemberId[];
  /** When it began, in monotonic milliseconds. */
  readonly begunAt: number;
}

/** The members that have stored some records. With `settledAt`, they may have, or may do so until that monotonic time. */
interface Holding {
  readonly holders: readonly MemberId[];
  readonly settledAt?: number;
}

type SourceLacks = Pick<Page, "lacks" | "named">;

/** The names of the files that one server lacks. */
export class MissingNames {
  /** Counts the complete lists. After each, further files may be out of reach. */
  lists = 0;
  readonly #parts: Parts;

  constructor(parts: Parts) {
    this.#parts = parts;
  }

  /** The members that hold due files, or are unknown. */
  get lacks(): readonly Lack[] {
    const { peers, privateDue } = this.#parts;
    return this.#idsOf(({ holdsDue, unknown }) => holdsDue || unknown !== undefined).map((id) => {
      const { holdsDue, unknown } = peers.of(id);
      return {
        id,
        files: Math.max(1, holdsDue ? privateDue.size : 0),
        ...(unknown === "reported" && { isReported: true }),
      };
    });
  }

  /** The facts for the log. */
  get saved(): Pick<SavedPrivateDue, "holders" | "named"> {
    return {
      holders: this.#idsOf(({ holdsDue }) => holdsDue),
      named: this.#idsOf(({ holdsDue, unknown }) => holdsDue && unknown === undefined),
    };
  }

  /** Takes over the facts of the last run. */
  load({ privateDue: saved, completeness, incarnation }: StoredRing): void {
    const { peers } = this.#parts;
    const lacks = completeness?.lacks?.filter(({ files, known = 0 }) => files > known) ?? [];
    const { holders = [], named = [] } = saved ?? {};
    for (const id of holders) peers.of(id).holdsDue = true;
    for (const { id, isReported } of [...holders.map((id): Lack => ({ id, files: 1 })), ...lacks]) {
      const isNamed = named.includes(id) && saved?.incarnation === incarnation;
      if (!isNamed) peers.of(id).unknown = isReported ? "reported" : "seen";
    }
  }

  /** Whether a name is that of a user's file which visitors do not need. */
  isPrivate(name: string): boolean {
    return !name.startsWith(internalFolder) && !this.#parts.firstFiles.has(name);
  }

  /** Whether any member is unknown. */
  get hasUnknown(): boolean {
    for (const [, { unknown }] of this.#parts.peers.all) if (unknown !== undefined) return true;
    return false;
  }

  /** Whether this server knows the newest record of each user's file that a live member has. */
  get coverLiveMembers(): boolean {
    const { membership: { others }, peers } = this.#parts;
    return others.length > 0 && others.every(({ id }) => peers.of(id).isListed);
  }

  /** Whether no live member has a due file; without a name, whether that may hold for any due file. */
  isOutOfReach(name?: string): boolean {
    const { membership, peers, privateDue } = this.#parts;
    if (name === undefined ? privateDue.isEmpty : !privateDue.has(name)) return false;
    const lacksIt = ({ lacksDue }: Peer) => name === undefined ? lacksDue.size > 0 : lacksDue.has(name);
    // A server that is alive has all that the live ones have.
    return membership.self?.status === "alive" || membership.others.every(({ id }) => lacksIt(peers.of(id)));
  }

  /** This server may have missed writes of a member. */
  noteLapse(id: MemberId): void {
    this.#parts.peers.of(id).isListed = false;
  }

  /** A member has files that this server lacks. Until it has listed, there may be more. */
  noteNewer(id: MemberId): void {
    if (!this.#parts.peers.of(id).isListed) this.#setUnknown(id, "seen");
  }

  /** A member has files that this server lacks, and does not know by name. */
  loseNames(id: MemberId): void {
    this.noteLapse(id);
    this.#setUnknown(id, "seen");
  }

  /** Makes records due that live members have. Returns whether all records fit. */
  add(records: readonly FileRecord[], holding: Holding): boolean {
    for (const id of records.length === 0 ? [] : holding.holders) this.noteNewer(id);
    return this.#add(records, holding);
  }

  /** Makes records due that are due at a source, too. Their holders are gone. Returns whether all records fit. */
  addReported(records: readonly FileRecord[], holding: Holding): boolean {
    const { membership, peers, privateDue } = this.#parts;
    const further = records.filter(({ name }) => !privateDue.has(name));
    for (const peer of membership.others.map(({ id }) => peers.of(id)).filter(({ isListed }) => isListed)) {
      for (const { name } of further) peer.lacksDue.add(name);
    }
    return this.#add(records, holding);
  }

  #add(records: readonly FileRecord[], holding: Holding): boolean {
    if (records.length === 0 || holding.holders.length === 0) return true;
    const admitted = new Set(this.#parts.privateDue.admit(records));
    this.#makeDue([...admitted], holding);
    if (admitted.size === records.length) return true;
    for (const id of holding.holders) this.loseNames(id);
    this.#addReplacing(records.filter((record) => !admitted.has(record)), holding);
    return false;
  }

  /** Past the bound, the records that replace a stored content take the place of new names. */
  #addReplacing(records: readonly FileRecord[], holding: Holding): void {
    const { privateDue } = this.#parts;
    privateDue.findNewer(records, ({ replacing }) => {
      const dropped = privateDue.findNewNames(replacing.filter(({ name }) => !privateDue.has(name)).length);
      if (dropped.length === 0) return;
      for (const id of this.#idsOf(({ holdsDue }) => holdsDue)) this.loseNames(id);
      privateDue.abandon(dropped);
      this.#makeDue(replacing.slice(0, dropped.length), holding);
    });
  }

  #makeDue(records: readonly FileRecord[], { holders, settledAt }: Holding): void {
    const { peers, privateDue, repair } = this.#parts;
    if (records.length === 0) return;
    if (settledAt === undefined) privateDue.noteConfirmed(records);
    else privateDue.noteUnconfirmed(records, { holders, settledAt });
    for (const id of holders) {
      const { lacksDue } = peers.of(id);
      for (const { name } of lacksDue.size === 0 ? [] : records) lacksDue.delete(name);
      this.#setHoldsDue(id, true);
      repair.completeness.noteMissed(id);
    }
  }

  /** A source has sent its first page. Returns the members that are gone, and whose files it knows by name. */
  noteSource(id: MemberId, facts: SourceLacks): readonly MemberId[] {
    const { membership, peers } = this.#parts;
    const gone = (facts.lacks ?? []).filter((lack) => {
      const member = membership.get(lack.id);
      return member !== undefined && !isLive(member);
    });
    if (peers.of(id).holdsDue) this.noteNewer(id);
    peers.of(id).isPartial = gone.length > 0;
    this.noteLacks(gone, facts);
    return gone.map((lack) => lack.id).filter((id) => facts.named?.includes(id) && this.#mayHaveMore(id));
  }

  /** A source lacks files of these members. So does this server, unless they may be the files that it has itself. */
  noteLacks(meant: readonly Lack[], { lacks = [], named = [] }: SourceLacks): void {
    const { self, peers, privateDue } = this.#parts;
    const here = lacks.find(({ id }) => id === self);
    for (const lack of meant.filter(({ id }) => this.#mayHaveMore(id))) {
      const peer = peers.of(lack.id);
      const hasMore = named.includes(lack.id)
        ? lack.files - (here?.files ?? 0) > (peer.holdsDue ? privateDue.size : 0)
        : here === undefined || named.includes(self);
      if (hasMore) this.#setUnknown(lack.id, peer.unknown ?? "reported");
    }
  }

  /** This server has all due records of a source that knows the files of these members by name. */
  noteReported(ids: readonly MemberId[]): void {
    for (const id of ids) if (this.#parts.peers.of(id).unknown === "reported") this.#setUnknown(id, undefined);
  }

  #mayHaveMore(id: MemberId): boolean {
    const { self, membership, peers } = this.#parts;
    return id !== self && membership.get(id) !== undefined && !peers.of(id).isCompared && !peers.of(id).isListed;
  }

  /** A member has listed all its files, and the newer ones are due. */
  noteList(id: MemberId, { newer, compared, begunAt }: CompleteList): void {
    const { peers, privateDue } = this.#parts;
    const peer = peers.of(id);
    peer.isListed = true;
    for (const named of [id, ...compared]) this.#setUnknown(named, undefined);
    if (privateDue.isEmpty) return;
    this.lists++;
    privateDue.noteList(id, { records: [], begunAt });
    if (newer.size === 0) this.#setHoldsDue(id, false);
    const unlisted = privateDue.names.filter((name) => !newer.has(name));
    const hasOtherHolders = this.#idsOf(({ holdsDue }) => holdsDue).some((holder) => holder !== id);
    peer.lacksDue = new Set(hasOtherHolders ? unlisted : []);
    // Their only holder has lost them, as after the restore of its disk.
    if (!hasOtherHolders) privateDue.abandon(unlisted);
    if (privateDue.isEmpty) this.noteNoneDue();
  }

  /** The owner has given up the files of the holders that are gone. The live members list theirs again. */
  giveUp(): void {
    const { privateDue } = this.#parts;
    for (const id of this.#idsOf(({ holdsDue }) => holdsDue)) this.loseNames(id);
    privateDue.abandon(privateDue.names);
    this.noteNoneDue();
  }

  /** The last due record has ended. */
  noteNoneDue(): void {
    for (const [id, peer] of this.#parts.peers.all) {
      this.#setHoldsDue(id, false);
      peer.lacksDue.clear();
    }
  }

  #setHoldsDue(id: MemberId, holdsDue: boolean): void {
    const peer = this.#parts.peers.of(id);
    if (peer.holdsDue !== holdsDue) this.#noteUnsaved();
    peer.holdsDue = holdsDue;
  }

  #setUnknown(id: MemberId, unknown: Peer["unknown"]): void {
    const peer = this.#parts.peers.of(id);
    if (peer.unknown !== unknown) this.#noteUnsaved();
    peer.unknown = unknown;
    if (unknown !== undefined) peer.isCompared = false;
  }

  #noteUnsaved(): void {
    this.#parts.privateDue.isUnsaved = this.#parts.repair.completeness.isUnsaved = true;
  }

  #idsOf(isMeant: (peer: Peer) => boolean): readonly MemberId[] {
    return [...this.#parts.peers.all].filter(([, peer]) => isMeant(peer)).map(([id]) => id);
  }
}

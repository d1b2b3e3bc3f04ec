/**
 * The names of a lack: whether the private due records (`private_due.ts`) are all that a server lacks, and which
 * members may have them. Each `Peer` has four facts:
 *
 * - `isListed`: a complete list of the member has arrived since this server may last have missed one of its writes. A
 *   refused write is not missed: its records become due.
 * - `isNamed`: each file of the member that this server counts as lacking (`completeness.ts`) is due. This holds from a
 *   complete list on, also after a restart. It ends when the member is back and has not listed yet, or when a name is
 *   lost. Without it, only the count is known, and the shell refuses the lists of programs while the member is gone.
 * - `holdsDue`: the member may have due files. When no member may, their records are dropped.
 * - `lacksDue`: the due names that its last list did not have.
 */
import type { FileRecord } from "../file_record.ts";
import type { MemberId } from "../membership/member.ts";
import type { Peer } from "../membership/peer.ts";
import type { Parts } from "../parts.ts";
import type { StoredRing } from "../step.ts";
import { unknownOf } from "./completeness.ts";
import type { SavedPrivateDue } from "./private_due.ts";

/** A complete list of a member. */
export interface CompleteList {
  /** The names of its private files that are newer than those on this server's disk. */
  readonly newer: ReadonlySet<string>;
  /** The members of which it has everything. */
  readonly compared: readonly MemberId[];
  /** When it began, in monotonic milliseconds. */
  readonly begunAt: number;
}

/** The names of the files that one server lacks. */
export class LackNames {
  readonly #parts: Parts;

  constructor(parts: Parts) {
    this.#parts = parts;
  }

  /** The facts for the log. */
  get saved(): Pick<SavedPrivateDue, "holders" | "named"> {
    return { holders: this.#idsOf(({ holdsDue }) => holdsDue), named: this.#idsOf(({ isNamed }) => isNamed) };
  }

  /** Takes over the facts of the last run. */
  load({ privateDue: saved, completeness, incarnation }: StoredRing): void {
    const { peers } = this.#parts;
    const lacking = completeness?.lacks?.filter((lack) => unknownOf(lack) > 0).map(({ id }) => id) ?? [];
    const { holders = [], named = [] } = saved ?? {};
    for (const id of holders) peers.of(id).holdsDue = true;
    for (const id of [...lacking, ...holders]) {
      peers.of(id).isNamed = named.includes(id) && saved?.incarnation === incarnation;
    }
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

  /** A member is running. Unless it has listed, it may have further files. */
  noteContact(id: MemberId): void {
    if (!this.#parts.peers.of(id).isListed) this.loseNames(id);
  }

  /** A member has files that this server lacks, and does not know by name. */
  loseNames(id: MemberId): void {
    this.noteLapse(id);
    this.#setNamed(id, false);
  }

  /**
   * Makes records due that the `holders` have stored. With `settledAt`, they may have, or may do so until that
   * monotonic time. Returns whether all records fit.
   */
  add(
    records: readonly FileRecord[],
    { holders, settledAt }: { readonly holders: readonly MemberId[]; readonly settledAt?: number },
  ): boolean {
    const { peers, privateDue, repair } = this.#parts;
    if (records.length === 0 || holders.length === 0) return true;
    const admitted = privateDue.admit(records);
    if (settledAt === undefined) privateDue.noteConfirmed(admitted);
    else privateDue.noteUnconfirmed(admitted, { holders, settledAt });
    for (const id of holders) {
      const peer = peers.of(id);
      privateDue.isUnsaved ||= !peer.holdsDue;
      peer.holdsDue = true;
      for (const { name } of peer.lacksDue.size === 0 ? [] : admitted) peer.lacksDue.delete(name);
      if (admitted.length < records.length) this.loseNames(id);
      repair.completeness.noteMissed(id);
      repair.completeness.noteChange(id);
    }
    return admitted.length === records.length;
  }

  /** A member has listed all its files, and the newer ones are due. */
  noteList(id: MemberId, { newer, compared, begunAt }: CompleteList): void {
    const { peers, privateDue } = this.#parts;
    const peer = peers.of(id);
    peer.isListed = true;
    for (const named of [id, ...compared]) this.#setNamed(named, true);
    if (privateDue.isEmpty) return;
    privateDue.noteList(id, { records: [], begunAt });
    privateDue.isUnsaved ||= peer.holdsDue && newer.size === 0;
    peer.holdsDue &&= newer.size > 0;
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
    const { peers, repair } = this.#parts;
    for (const [id, peer] of peers.all) {
      peer.holdsDue = false;
      peer.lacksDue.clear();
      repair.completeness.noteChange(id);
    }
  }

  #setNamed(id: MemberId, isNamed: boolean): void {
    const { peers, privateDue, repair } = this.#parts;
    if (peers.of(id).isNamed === isNamed) return;
    // Without the names, the count goes on from the number that they have shown.
    if (!isNamed) repair.completeness.recount(id);
    peers.of(id).isNamed = isNamed;
    privateDue.isUnsaved = true;
    repair.completeness.noteChange(id);
  }

  #idsOf(isMeant: (peer: Peer) => boolean): readonly MemberId[] {
    return [...this.#parts.peers.all].filter(([, peer]) => isMeant(peer)).map(([id]) => id);
  }
}

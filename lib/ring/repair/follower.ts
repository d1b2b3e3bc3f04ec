/**
 * The follower: keeps a server up to date while it is cut off, because no other server can connect to it.
 *
 * It is dead in all lists, so it gets no writes, and no FIND returns to it. But its own CHECKs are answered, with the
 * digest of the other server's files. Whenever that digest changes:
 *
 * 1. It lists the member's records. A member answers the COMPARE of live members only, so this one is sent in the
 *    member's own name. Under its own name, this server would have to return, and all writes would wait for it.
 * 2. A deploy may be stored between two pages. So a list of several pages is repeated until it brings no further record
 *    up to the newest stamp of its first pass. Later records are left to the next list.
 * 3. All newer records become due at once (`due_set.ts`), and their bodies follow.
 *
 * Between two lists it answers from its own disk, about one interval behind the others.
 */
import { type FileRecord, partsFolder } from "../file_record.ts";
import type { MemberId } from "../membership/member.ts";
import type { Page } from "../message.ts";
import type { Parts } from "../parts.ts";
import { findTimeoutMs } from "../replication/reads.ts";
import type { Stamp } from "../stamp.ts";
import type { SourceFacts } from "./completeness.ts";
import { listedMax, pageTimeoutMs, pageTriesMax } from "./pull.ts";
import { compareUrgency, isPermission } from "./urgency.ts";

/** After so many milliseconds, a member with other files is listed again: a fetch may have failed. */
export const relistMs = 10_000;
/** How often a list is read at most. A member that is catching up gets older records all the time. */
const passesMax = 4;
/** How many private files are stored at the same time. */
const storingMax = 64;

/** A list of one member that is under way. */
interface Listing {
  readonly source: MemberId;
  /** The digest of the member's files before the first page. */
  readonly files: string;
  /** In monotonic milliseconds. */
  readonly begunAt: number;
  /** The records that are newer than those on this server's disk, by their names. */
  readonly newer: Map<string, FileRecord>;
  /** Whether new files were left to a later list. */
  isCut: boolean;
  facts: SourceFacts;
  passes: number;
  /** The greatest stamp of the first pass that was unknown here. */
  upTo: Stamp;
  /** Whether the present pass has brought a record that was unknown here. */
  hasNews: boolean;
  /** The page that is asked for. */
  asked?: PageRequest | undefined;
}

/** A COMPARE, and when it times out. */
interface PageRequest {
  readonly digests: string;
  readonly after: string;
  readonly sequence: number;
  readonly tries: number;
  readonly dueAt: number;
}

/** Follows the other members for one server that is cut off. */
export class Follower {
  /** Whether this server is cut off, and knows the records that the live members had a moment ago. */
  isCurrent = false;
  readonly #parts: Parts;
  readonly #listings = new Map<MemberId, Listing>();
  /** The last complete list of each live member. */
  readonly #listed = new Map<MemberId, Pick<Listing, "files" | "begunAt">>();
  /** The reads that wait for a list, the oldest first. */
  readonly #waiting: { readonly until: number; readonly then: (isLate: boolean) => void }[] = [];
  /** The private files to store, the most urgent last; and the names of those that are being stored. */
  #unstored: FileRecord[] = [];
  readonly #storing = new Set<string>();

  constructor(parts: Parts) {
    this.#parts = parts;
  }

  /** The monotonic time at which to call {@linkcode wake}. */
  get dueAt(): number {
    let dueAt = this.#waiting[0]?.until ?? Infinity;
    for (const { asked } of this.#listings.values()) dueAt = Math.min(dueAt, asked?.dueAt ?? Infinity);
    return dueAt;
  }

  /** Asks again for the pages that have not come, and ends the reads that have waited too long. */
  wake(): void {
    const now = this.#parts.effects.now.monotonic;
    for (const listing of this.#listings.values()) {
      const { asked, source } = listing;
      if (asked === undefined || now < asked.dueAt) continue;
      if (asked.tries < pageTriesMax) this.#request(listing, asked);
      else this.#forget(source);
    }
    while ((this.#waiting[0]?.until ?? Infinity) <= now) this.#waiting.shift()?.then(true);
  }

  /** Calls `then` when this server is current or has returned; with `isLate` if that takes too long. */
  wait(then: (isLate: boolean) => void): void {
    this.#waiting.push({ until: this.#parts.effects.now.monotonic + findTimeoutMs, then });
  }

  /** The lists so far do not count any more, as after a pause. */
  lapse(): void {
    this.#listings.clear();
    this.#listed.clear();
    this.#unstored = [];
    this.#setCurrent(false);
  }

  /** Decides whether this server is current. Called after each input. */
  review(): void {
    const { isCutOff, others } = this.#parts.membership;
    if (isCutOff) {
      for (const id of [...this.#listed.keys(), ...this.#listings.keys()]) {
        if (!others.some((member) => member.id === id)) this.#forget(id);
      }
      const listed = others.filter(({ id }) => this.#listed.has(id));
      this.#setCurrent(listed.length === others.length || listed.some(({ status }) => status === "alive"));
    }
    if (this.#waiting.length === 0 || (isCutOff && !this.isCurrent)) return;
    for (const { then } of this.#waiting.splice(0)) then(false);
  }

  #setCurrent(isCurrent: boolean): void {
    if (isCurrent === this.isCurrent) return;
    this.isCurrent = isCurrent;
    this.#parts.membership.noteChange();
    if (isCurrent) this.#parts.firstFiles.noteCaughtUp();
  }

  #forget(id: MemberId): void {
    this.#listings.delete(id);
    this.#listed.delete(id);
  }

  /** A member has answered a CHECK with this digest of its files. */
  handleDigest(source: MemberId, files: string): void {
    const { membership, ownDelays, effects } = this.#parts;
    if (!membership.isCutOff || ownDelays.hasBacklog || this.#listings.has(source)) return;
    if (!membership.others.some(({ id }) => id === source)) return;
    const [last, begunAt] = [this.#listed.get(source), effects.now.monotonic];
    if (last?.files === files && (files === this.#parts.files || begunAt < last.begunAt + relistMs)) return;
    const progress = { newer: new Map(), isCut: false, facts: {}, passes: 0, upTo: "", hasNews: false };
    const listing = { source, files, begunAt, ...progress };
    this.#listings.set(source, listing);
    this.#beginPass(listing);
  }

  #isOpen(listing: Listing): boolean {
    return this.#listings.get(listing.source) === listing;
  }

  #beginPass(listing: Listing): void {
    listing.passes++;
    listing.hasNews = false;
    this.#parts.effects.digest(undefined, ({ digests }) => this.#request(listing, { digests, after: "", tries: 0 }));
  }

  #request(listing: Listing, { digests, after, tries }: Omit<PageRequest, "sequence" | "dueAt">): void {
    const { membership, repair, effects } = this.#parts;
    const [source, member] = [membership.get(listing.source), membership.self];
    if (!this.#isOpen(listing) || source === undefined || member === undefined) return;
    const sequence = repair.nextSequence();
    listing.asked = { digests, after, sequence, tries: tries + 1, dueAt: effects.now.monotonic + pageTimeoutMs };
    effects.send(source.address, { type: "COMPARE", from: source.id, to: source.id, sequence, member, digests, after });
  }

  /** Compares the records of a page with the disk, if it is the one that was asked for. */
  handlePage({ from, sequence, records, next, ...facts }: Page): void {
    const listing = this.#listings.get(from);
    const asked = listing?.asked;
    if (listing === undefined || asked?.sequence !== sequence) return;
    listing.asked = undefined;
    if (asked.after === "") listing.facts = facts;
    this.#parts.privateDue.findNewer(records, ({ newer, replacing }) => {
      if (!this.#isOpen(listing)) return;
      for (const record of newer) this.#add(listing, { record, isReplacing: replacing.includes(record) });
      if (next !== undefined) return this.#request(listing, { ...asked, after: next, tries: 0 });
      const mayBeTorn = asked.after !== "" && listing.hasNews && listing.passes < passesMax;
      if (mayBeTorn) this.#beginPass(listing);
      else this.#end(listing);
    });
  }

  #add(listing: Listing, { record, isReplacing }: { record: FileRecord; isReplacing: boolean }): void {
    const { name, stamp } = record;
    const { newer, passes, upTo } = listing;
    if ((passes > 1 && stamp > upTo) || stamp <= (newer.get(name)?.stamp ?? "")) return;
    if (newer.size >= listedMax && !isReplacing && !isPermission(record)) {
      listing.isCut = true;
      return;
    }
    newer.set(name, record);
    if (stamp <= (this.#parts.known.newestConfirmed(name, undefined)?.stamp ?? "")) return;
    listing.hasNews = true;
    if (stamp > upTo) listing.upTo = stamp;
  }

  /** Makes the records of a complete list due, and fetches their bodies. */
  #end({ source, files, begunAt, newer, isCut, facts }: Listing): void {
    const { awaited, due, dueFetches, missingNames, privateDue, repair: { completeness } } = this.#parts;
    this.#listings.delete(source);
    this.#listed.set(source, { files, begunAt });
    const records = [...newer.values()];
    const ofUsers = records.filter(({ name }) => missingNames.isPrivate(name));
    const parts = records.filter(({ name }) => name.startsWith(partsFolder));
    const forVisitors = records.filter(({ name }) => !missingNames.isPrivate(name) && !name.startsWith(partsFolder));
    due.noteList(source, { records: forVisitors, begunAt });
    missingNames.noteSource(source, facts);
    if (missingNames.add(ofUsers, { holders: [source] }) && !isCut) {
      missingNames.noteList(source, { newer: new Set(newer.keys()), compared: facts.compared ?? [], begunAt });
      awaited.noteList(source, facts);
    } else missingNames.loseNames(source);
    if (records.length === 0) completeness.noteFirstFiles(facts);
    // A fetch may have ended since a page was compared with the disk.
    privateDue.review(ofUsers.map(({ name }) => name));
    dueFetches.add(due.confirmed);
    dueFetches.advance();
    this.#unstored = [...parts, ...ofUsers.sort((a, b) => compareUrgency(b, a))];
    this.#storeNext(source);
  }

  #storeNext(source: MemberId): void {
    const { fileRecovery, localStore, membership, writes } = this.#parts;
    while (this.#storing.size < storingMax) {
      const record = this.#unstored.pop();
      if (record === undefined) return;
      if (this.#storing.has(record.name)) continue;
      this.#storing.add(record.name);
      const job = { record, sources: fileRecovery.sources(source), isSpare: writes.isSpare(record) };
      localStore.store({ ...job, kind: "background", isWanted: () => membership.isCutOff }, () => {
        this.#storing.delete(record.name);
        this.#storeNext(source);
      });
    }
  }
}

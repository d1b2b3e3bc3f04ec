/**
 * Reads: answers a GET, and finds the newest record of a name on all servers.
 *
 * 1. A server that has every acknowledged write (it is `alive`) answers from its own disk. So does a joining one
 *    for the first files, once it has listed them (`repair/first_files.ts`). If the record is due, it fetches the body.
 * 2. If it has no such file, or is still catching up, it sends a FIND round the ring. Each server adds its
 *    record of the name if that is newer, and who holds the body.
 * 3. If the newest record is on another server, the body is fetched from there, stored here, and answered.
 *
 * A FIND that has not visited every live member proves nothing: it is sent again, and after `findTimeoutMs` the
 * answer is 503 and not 404.
 *
 * No FIND returns to a server that is cut off. It answers by its last list of the others (`repair/follower.ts`).
 *
 * A server that answers with the files of others needs their permissions, too. So it can also look up a record alone.
 */
import { type Answer, answerNotFound } from "../effects.ts";
import { changeName, describeFile, type FileRecord } from "../file_record.ts";
import type { MemberId } from "../membership/member.ts";
import type { Circle, Command, Find } from "../message.ts";
import type { Parts } from "../parts.ts";
import type { FetchedFile } from "../repair/file_recovery.ts";
import { isPermission } from "../repair/urgency.ts";
import type { Stamp } from "../stamp.ts";
import type { BodyName, FileRequest } from "../step.ts";

/** How long a FIND may take, in milliseconds. */
export const findTimeoutMs = 5000;
/**
 * How many names a second a server looks up on the others, if it does not have them itself. Otherwise many requests for
 * missing files would become as many messages round the ring.
 */
export const lookUpsPerSecond = 1000;

/** A due file of more bytes is passed on while it arrives: a visitor must not wait for the whole of a video. */
export const awaitedBytesMax = 16 * 1024 * 1024;

/** The command that collects the newest record of a name. */
export type FindCommand = Extract<Command, { type: "FIND" }>;

/** How a search on all servers has ended. */
export type SearchResult = {
  readonly outcome: "known";
  /** The newest record, and which server has it; `undefined` if none has one. */
  readonly find: Find | undefined;
  /** For a conditional write: a greater claim that another server knows. */
  readonly greater?: Stamp | undefined;
  /** For a change: files that others have changed. */
  readonly changed?: readonly string[] | undefined;
} | { readonly outcome: "unknown"; readonly error: string };

type Then = (result: SearchResult) => void;

type GetRequest = Extract<FileRequest, { type: "GET" }>;

/** The records of a name after a search: this server's own, and the newest of all servers. */
interface Found {
  readonly item: string;
  readonly own: FileRecord | undefined;
  readonly find: Find | undefined;
}

/** Finds files, for clients of this server and for other servers. */
export class Reads {
  readonly #parts: Parts;
  readonly #lookUps = new TokenBucket(lookUpsPerSecond);

  constructor(parts: Parts) {
    this.#parts = parts;
  }

  /** Answers a GET. */
  get(ask: GetRequest, answer: Answer): void {
    const { item, bodyLost, asksAll, isLookUp } = ask;
    const { known, firstFiles, follower, membership, effects } = this.#parts;
    if (membership.isCutOff && !follower.isCurrent) {
      return follower.wait((isLate) => isLate ? answer(503, { error: notFollowing }) : this.get(ask, answer));
    }
    if (isLookUp) return this.#getRecord(item, answer);
    effects.look(item, (own) => {
      const newest = known.newestConfirmed(item, own);
      const isCurrent = newest !== undefined && firstFiles.knowsNewest(item) && !known.isUnconfirmed(item);
      if (isCurrent && newest !== own && asksAll !== true) return this.#answerWithDue(newest, answer);
      if (isCurrent && bodyLost !== true && asksAll !== true) return answerWith(own, answer);
      const isAlone = membership.expected.length === 0;
      this.lookUp(item, own, (search) => {
        if (search.outcome === "unknown") return answer(503, { error: search.error });
        if (isAlone) return this.#answerWithFound({ item, own, find: search.find }, { ask, answer });
        this.#lookAgain({ item, find: search.find }, (found) => this.#answerWithFound(found, { ask, answer }));
      });
    });
  }

  /**
   * Reads a record from the disk again after a search. A write may have arrived meanwhile, or a due record may have been
   * stored: then neither the search nor the due records have it.
   */
  #lookAgain({ item, find }: Omit<Found, "own">, then: (found: Found) => void): void {
    const { self, effects } = this.#parts;
    effects.look(item, (own) => {
      const isNewer = own !== undefined && own.stamp > (find?.record.stamp ?? "");
      then({ item, own, find: isNewer ? { record: own, holder: self } : find });
    });
  }

  #answerWithFound(found: Found, { ask, answer }: { readonly ask: GetRequest; readonly answer: Answer }): void {
    const { self, membership, known, fileRecovery, firstFiles, repair, writes } = this.#parts;
    const { item, own, find } = found;
    const isUnlisted = this.#noteFound(found);
    const newest = known.newest(item, find?.record);
    if (newest !== undefined && newest !== find?.record) return this.#answerWithDue(newest, answer);
    if (find === undefined) return answerNotFound(answer);
    const { record, holder } = find;
    const isHere = holder === self && record.stamp === own?.stamp && ask.bodyLost !== true;
    if (isHere && !membership.isCutOff && writes.mayBeInterrupted(record)) {
      // Otherwise a client that asks another server next might not find it there.
      const { digest } = membership;
      return writes.sendAgain(record, () => {
        if (membership.digest === digest && !known.has(item)) return answerWith(record, answer);
        // A server that was declared dead may have returned meanwhile, with a newer record.
        this.get(ask, answer);
      });
    }
    if (isHere || record.deleted === true) return answerWith(record, answer);
    // On the disk, the end of a password would open the old pages if the holder died before its list.
    if (isUnlisted && isPermission(record)) return this.#passOn(find, answer);
    // The holder has just returned, and its MISSED is still on the way. It may also have the file's permission.
    const isUnannounced = own === undefined && holder !== self && firstFiles.knowsNewest(item) &&
      membership.get(holder)?.status === "joining" && !this.#hasOnlyDue(holder);
    if (isUnannounced) repair.requireSyncFrom(holder);
    fileRecovery.fetch(find, (fetched) => answerWithFetched(fetched, answer));
  }

  /** Whether a joining member has listed all that it stores, and still lacks files. Its further records are due ones. */
  #hasOnlyDue(id: MemberId): boolean {
    const { isListed, isPartial } = this.#parts.peers.of(id);
    return isListed && isPartial;
  }

  /** Returns whether a search has found a first file that has to wait for a list. */
  #noteFound({ item, own, find }: Found): boolean {
    const { self, due, firstFiles, repair } = this.#parts;
    if (find === undefined || find.holder === self || !firstFiles.has(item)) return false;
    return find.record.stamp > (due.newestConfirmed(item, own)?.stamp ?? "") && repair.noteUnlisted(find);
  }

  #answerWithDue(record: FileRecord, answer: Answer): void {
    const { self, due, dueFetches, fileRecovery, known } = this.#parts;
    if (record.deleted === true) return answerNotFound(answer);
    // No server may store a write that was refused everywhere.
    const isPassedOn = known.isUnconfirmed(record.name, record.stamp) || record.size > awaitedBytesMax;
    if (isPassedOn) return this.#passOn({ record, holder: self }, answer);
    const then = (fetched: FetchedFile) => answerWithFetched(fetched, answer);
    if (due.has(record.name)) dueFetches.fetchNow(record, then);
    else fileRecovery.fetch({ record, holder: self }, then);
  }

  /** Answers with a file of another server, without storing it. */
  #passOn({ record, holder }: Find, answer: Answer): void {
    answer(200, describeFile(record), { record, sources: this.#parts.fileRecovery.sources(holder) });
  }

  /** Answers with the newest record of all servers; with status 404 if that is a tombstone, or if there is none. */
  #getRecord(item: string, answer: Answer): void {
    const { known, effects } = this.#parts;
    effects.look(item, (own) => {
      this.search(item, own, (search) => {
        if (search.outcome === "unknown") return answer(503, { error: search.error });
        this.#lookAgain({ item, find: search.find }, (found) => {
          this.#noteFound(found);
          const record = known.newest(item, found.find?.record);
          if (record === undefined) return answerNotFound(answer);
          answer(record.deleted ? 404 : 200, { stamp: record.stamp }, { record, sources: [] });
        });
      });
    });
  }

  /**
   * Searches all servers for a file that a client asks for; `own` is this server's record of it. Refuses if there are
   * too many searches.
   */
  lookUp(item: string, own: FileRecord | undefined, then: Then): void {
    const { follower, membership, effects } = this.#parts;
    const asksOthers = membership.expected.length > 0 && !follower.isCurrent;
    const isBounded = (own === undefined || own.deleted === true) && asksOthers;
    if (isBounded && !this.#lookUps.take(effects.now.monotonic)) {
      effects.add({ type: "refused", bound: "look_ups" });
      return then({ outcome: "unknown", error: tooManyLookUps });
    }
    this.search(item, own, then);
  }

  /** Searches all servers for the newest record of a name; this one has `own`. */
  search(item: string, own: FileRecord | undefined, then: Then): void {
    const { self, known } = this.#parts;
    const record = known.newestConfirmed(item, own);
    const found = record && { record, holder: self };
    this.#find({ type: "FIND", item, ...(found && { found }) }, then);
  }

  /** Searches all servers, and claims the name for a conditional write with this stamp. */
  claim(item: string, claim: Stamp, then: Then): void {
    this.#find({ type: "FIND", item, claim }, then);
  }

  /** Claims every name of a change list on all servers. The answer says whether one of these files has changed. */
  claimAll(list: BodyName, claim: Stamp, then: Then): void {
    this.#find({ type: "FIND", item: changeName, claim, list }, then);
  }

  #find(command: FindCommand, then: Then): void {
    const { membership, broadcasts, follower } = this.#parts;
    const { item, found, claim } = command;
    const isFollowed = () => follower.isCurrent && claim === undefined;
    if (membership.expected.length === 0 || isFollowed()) return then({ outcome: "known", find: found });
    const broadcast = broadcasts.begin(command, {
      timeoutMs: findTimeoutMs,
      then: (end) => {
        if (end.type === "complete" && end.command?.type === "FIND") {
          const { found: find, greater, changed } = end.command;
          return then({
            outcome: "known",
            find,
            ...(greater !== undefined && { greater }),
            ...(changed !== undefined && { changed }),
          });
        }
        if (isFollowed()) return then({ outcome: "known", find: found });
        const name = JSON.stringify(item);
        const error = `Cannot tell whether there is a file ${name}: not every server has answered; try again`;
        then({ outcome: "unknown", error });
      },
    });
    broadcasts.send(broadcast);
  }

  /** Adds this server's record to the FIND of another server, if it is newer, and passes the FIND on. */
  handleFind(circle: Circle, command: FindCommand): void {
    const { self, circles, known, effects } = this.#parts;
    effects.look(command.item, (stored) => {
      const own = known.newestConfirmed(command.item, stored);
      const isNewer = own !== undefined && (command.found === undefined || own.stamp > command.found.record.stamp);
      const errand = isNewer ? { ...command, found: { record: own, holder: self } } : command;
      circles.visitAndPass(circle, { type: "FORWARD", errand });
    });
  }
}

function answerWith(record: FileRecord | undefined, answer: Answer): void {
  if (record === undefined || record.deleted === true) return answerNotFound(answer);
  answer(200, describeFile(record));
}

function answerWithFetched(fetched: FetchedFile, answer: Answer): void {
  if (fetched.outcome === "stored") return answerWith(fetched.record, answer);
  if (fetched.outcome === "failed") return answer(503, { error: fetched.error, code: "unavailable" });
  const { elsewhere } = fetched;
  answer(200, describeFile(elsewhere.record), elsewhere);
}

const notFollowing = "This server is getting the latest changes from the others; try again";
const tooManyLookUps = `This server looks for at most ${lookUpsPerSecond} names a second on the ` + "others; try again";

/** Limits how often something is done: at most `perSecond` times at once, and then as often in each second. */
export class TokenBucket {
  readonly #perSecond: number;
  #tokens: number;
  #filledAt = -Infinity;

  constructor(perSecond: number) {
    this.#perSecond = perSecond;
    this.#tokens = perSecond;
  }

  /** Takes a token; returns whether there was one. `now` is in milliseconds of a monotonic clock. */
  take(now: number): boolean {
    const added = (now - this.#filledAt) * this.#perSecond / 1000;
    this.#tokens = Math.min(this.#perSecond, this.#tokens + added);
    this.#filledAt = now;
    if (this.#tokens < 1) return false;
    this.#tokens--;
    return true;
  }
}

/**
 * Records the operations of clients, and reports answers that a correct ring cannot give.
 *
 * Each body is unique, so its SHA-256 identifies the write. During faults no server may return a version
 * below its floor (`floors.ts`). Once the ring is whole again, every server must have all writes that
 * were acknowledged before. At the end each name must hold the acknowledged write with the greatest
 * stamp, or a write with a greater stamp whose outcome no client knows.
 */
import type { FileRecord } from "../../../lib/ring/file_record.ts";
import type { Stamp } from "../../../lib/ring/stamp.ts";
import { Floors, type Group } from "./floors.ts";

/** How an operation ended for the client. */
export type Outcome =
  /** Done: 200 or 201. */
  | "done"
  /** 404. */
  | "notFound"
  /** The operation was certainly not performed. */
  | "refused"
  /** The operation may have been performed or not. */
  | "unknown"
  /** The answer is invalid, for example because of wrong bytes. */
  | "broken";

/** A completed operation of a client. */
export interface Operation {
  readonly type: "GET" | "PUT" | "DELETE";
  readonly name: string;
  /** The server that was asked, by number from 0. */
  readonly server: number;
  /** Milliseconds on the clock of `performance.now()`. */
  readonly start: number;
  readonly end: number;
  readonly outcome: Outcome;
  /** The SHA-256 of the uploaded or downloaded bytes. */
  readonly sha256?: string;
  readonly stamp?: Stamp;
  readonly copies?: number;
  readonly error?: string;
  /** Present if the operation used S3. Its answer has no stamp, and nobody puts the name again. */
  readonly isS3?: true;
  /** Identifies the change that this PUT is part of. All its files have the same stamp. */
  readonly change?: number;
}

/** The version of a file at the end of a run; a deleted file has none. */
type Final = Pick<FileRecord, "stamp" | "sha256">;

interface NameHistory {
  /** The SHA-256 of every body that was ever sent, with any outcome. */
  readonly sent: Set<string>;
  /** The SHA-256 of bodies whose PUT has an unknown outcome, or is still running. */
  readonly uncertain: Set<string>;
  readonly acknowledged: Operation[];
  /** The number of DELETEs that have an unknown outcome, or are still running. */
  uncertainDeletes: number;
  /** The SHA-256 of the object that was acknowledged over S3. */
  object?: string;
}

/** All operations of a run. */
export class History {
  readonly operations: Operation[] = [];
  readonly #names = new Map<string, NameHistory>();
  /** The write that has each acknowledged stamp: an operation, or a change of many files. */
  readonly #stamps = new Map<Stamp, Operation | number>();
  readonly #floors: Floors;
  readonly #onViolation: (text: string) => void;

  constructor(servers: number, onViolation: (text: string) => void) {
    this.#floors = new Floors(servers);
    this.#onViolation = onViolation;
  }

  /** Every name that was ever put. */
  get names(): readonly string[] {
    return [...this.#names.keys()];
  }

  /** Whether a PUT of that name was ever sent. */
  has(name: string): boolean {
    return this.#names.has(name);
  }

  /** Returns at most `count` names with the latest acknowledged writes, the latest one first. */
  lastWritten(count: number): readonly string[] {
    const names = new Set<string>();
    for (const { type, name, outcome } of this.operations.toReversed()) {
      if (names.size === count) break;
      if (type !== "GET" && outcome === "done") names.add(name);
    }
    return [...names];
  }

  /** A PUT of these bytes is about to be sent. */
  beginPut(name: string, sha256: string): void {
    const history = this.#of(name);
    history.sent.add(sha256);
    history.uncertain.add(sha256);
  }

  /** A DELETE is about to be sent. */
  beginDelete(name: string): void {
    this.#of(name).uncertainDeletes++;
  }

  /** A fault is about to begin. It `divides` the ring if running servers may miss the writes of others. */
  noteFault({ divides }: { readonly divides: boolean }, now: number): void {
    this.#floors.noteFault({ divides, now });
  }

  /**
   * From now on only these servers run, and only servers of the same group can reach each other. By default all
   * servers form one group.
   */
  noteGroups(groups: readonly Group[] | undefined, now: number): void {
    this.#floors.noteGroups(groups, now);
  }

  /** A server has lost its disk. Its own floors, and running operations, no longer apply to it. */
  wipe(server: number, now: number): void {
    this.#floors.wipe(server, now);
  }

  /**
   * At `seenAt` all servers reported that all of them are alive. From now on each server must return every write that
   * was acknowledged before `seenAt`. Later writes do not count: a late message of the last fault may have made the
   * others consider a server dead again.
   */
  noteWhole({ seenAt, now }: { readonly seenAt: number; readonly now: number }): void {
    const stamps = [...this.#names].flatMap(([name, { acknowledged }]) => {
      const stamp = lastAcknowledged(acknowledged.filter(({ end }) => end <= seenAt))?.stamp;
      return stamp === undefined ? [] : [[name, stamp] as const];
    });
    this.#floors.noteWhole(new Map(stamps), now);
  }

  /** An operation has ended. */
  add(operation: Operation): void {
    this.operations.push(operation);
    if (operation.outcome === "broken") {
      this.#violate(operation, `was answered with what cannot be: ${operation.error}`);
    }
    if (operation.type !== "GET") this.#addWrite(operation);
    // A DELETE that finds no file counts as a read, like a GET.
    if (operation.type === "GET" || operation.outcome === "notFound") this.#addRead(operation);
  }

  /**
   * Checks the version of a name at the end of a run. Returns an error message, or `undefined` if the version is
   * possible.
   */
  judge(name: string, final: Final | undefined): string | undefined {
    const history = this.#of(name);
    if (history.object !== undefined) return judgeObject(name, { history, final });
    const last = lastAcknowledged(history.acknowledged);
    if (final === undefined) {
      if (last === undefined || last.type === "DELETE") return undefined;
      if (history.uncertainDeletes > 0) return undefined;
      return `"${name}" is gone, but ${last.stamp} was acknowledged and nobody deleted it after that`;
    }
    if (last !== undefined && final.stamp < (last.stamp ?? "")) {
      const what = last.type === "DELETE" ? "is back after its deletion" : "is an older write than";
      return `"${name}" is ${final.stamp}: it ${what} ${last.stamp}, which was acknowledged`;
    }
    if (final.stamp === last?.stamp) {
      if (final.sha256 === last.sha256) return undefined;
      return `"${name}" has the stamp ${final.stamp} but not the bytes that were put`;
    }
    if (history.uncertain.has(final.sha256)) return undefined;
    const where = history.sent.has(final.sha256)
      ? "of a PUT that was refused, or acknowledged with another stamp"
      : "that nobody put";
    return `"${name}" is ${final.stamp}, with bytes ${where}`;
  }

  #addWrite(operation: Operation): void {
    const { name, outcome, sha256, stamp, copies = 0, isS3 = false } = operation;
    const history = this.#of(name);
    if (isS3) {
      // A DELETE may find nothing because the file is on the other side of a network partition. So its outcome stays
      // uncertain.
      if (operation.type === "PUT" && outcome === "done" && sha256) history.object = sha256;
      return;
    }
    if (outcome !== "unknown") {
      if (sha256 !== undefined) history.uncertain.delete(sha256);
      if (operation.type === "DELETE") history.uncertainDeletes--;
    }
    if (outcome !== "done") return;
    if (stamp === undefined) return this.#violate(operation, "was acknowledged without a stamp");
    const [write, earlier] = [operation.change ?? operation, this.#stamps.get(stamp)];
    if (earlier !== undefined && earlier !== write) {
      this.#violate(operation, `has the stamp of another, ${stamp}`);
    }
    this.#stamps.set(stamp, write);
    const copiesMax = this.#floors.copiesMax(operation);
    if (copies < 1 || copies > copiesMax) {
      this.#violate(operation, `claims ${copies} copies where ${copiesMax} servers can have one`);
    }
    history.acknowledged.push(operation);
    this.#floors.addWrite({ ...operation, stamp }, copies);
  }

  #addRead(operation: Operation): void {
    const { name, outcome, sha256 = "", stamp = "", isS3 = false } = operation;
    if (outcome !== "done" && outcome !== "notFound") return;
    const history = this.#of(name);
    if (outcome === "done" && !history.sent.has(sha256)) {
      this.#violate(operation, `showed bytes that nobody put, ${sha256}`);
    }
    const floor = this.#floors.at(operation);
    if (floor !== undefined) {
      if (outcome === "done" && !isS3 && stamp < floor) {
        this.#violate(operation, `showed ${stamp} after ${floor}`);
      }
      if (outcome === "notFound" && !isDeletedAfter(history, floor)) {
        this.#violate(operation, `found nothing after ${floor}, which nobody deleted`);
      }
    }
    if (outcome === "done" && !isS3) this.#floors.addRead({ ...operation, stamp });
  }

  #violate({ type, name, server }: Operation, text: string): void {
    this.#onViolation(`${type} "${name}" at server ${server + 1} ${text}`);
  }

  #of(name: string): NameHistory {
    let history = this.#names.get(name);
    if (history === undefined) {
      history = { sent: new Set(), uncertain: new Set(), acknowledged: [], uncertainDeletes: 0 };
      this.#names.set(name, history);
    }
    return history;
  }
}

/** Checks that an S3 object exists with its bytes, unless a client has tried to delete it. */
function judgeObject(
  name: string,
  { history, final }: { readonly history: NameHistory; readonly final: Final | undefined },
): string | undefined {
  const { object, uncertainDeletes } = history;
  if (final === undefined ? uncertainDeletes > 0 : final.sha256 === object) return undefined;
  return `"${name}" is ${final === undefined ? "gone" : "changed"}, but S3 has acknowledged its PUT`;
}

function isDeletedAfter({ acknowledged, uncertainDeletes }: NameHistory, stamp: Stamp): boolean {
  return uncertainDeletes > 0 ||
    acknowledged.some((operation) => operation.type === "DELETE" && (operation.stamp ?? "") >= stamp);
}

function lastAcknowledged(operations: readonly Operation[]): Operation | undefined {
  let last: Operation | undefined;
  for (const operation of operations) {
    if (last === undefined || (operation.stamp ?? "") > (last.stamp ?? "")) last = operation;
  }
  return last;
}

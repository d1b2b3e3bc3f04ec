/**
 * The local store: puts records on this server's own disk, with their bodies.
 *
 * Of two records of one name the one with the greater stamp stays, whichever comes first. A record is never
 * stored without its body: if the disk does not have the body, it is fetched from another server first.
 */
import type { Address } from "../address.ts";
import { changeName, type FileRecord, hasLargeBody, isLargePart, newerOf, partsFolder } from "../file_record.ts";
import type { Parts } from "../parts.ts";
import type { Token, WriteOutcome } from "../step.ts";
import { type FetchKind, FetchQueues } from "./fetch_queues.ts";

/** A record to store, and where its body is. */
export interface StoreJob {
  readonly record: FileRecord;
  /** The body, if it is small and came with the record. */
  readonly body?: Uint8Array | undefined;
  /** The servers that may have the body; they are tried in turn. */
  readonly sources: readonly Address[];
  /** The transfer in which a large body is sent ahead of its record. */
  readonly upload?: string | undefined;
  /** The queue for the fetch of a large body; `read` if absent. */
  readonly kind?: Exclude<FetchKind, "small">;
  /** Called about once a second while the body arrives. */
  readonly onMoving?: () => void;
  /** Whether the record is still to be stored when it is its turn to fetch the body. */
  readonly isWanted?: () => boolean;
  /** See `RecordWrite`. */
  readonly isSpare?: true | undefined;
}

/** How a {@linkcode StoreJob} has ended. */
export type StoreResult = {
  readonly status: "stored";
  /** The record that was there; with `changed`, it was replaced, and otherwise it is newer and stays. */
  readonly previous: FileRecord | undefined;
  readonly changed: boolean;
} | {
  readonly status: "failed";
  readonly reason: "full" | "bodyMissing";
  /** The records of the write; absent if it is a change whose list cannot be read. */
  readonly records?: readonly FileRecord[];
};

type Then = (result: StoreResult) => void;

/** A job that waits for a fetch, and how it goes on. */
interface Waiting {
  readonly job: StoreJob;
  readonly then: Then;
}

/** Stores records on this server. */
export class LocalStore {
  readonly #parts: Parts;
  readonly #jobs = new Set<StoreJob>();
  /** Reads that wait until a change is stored. */
  readonly #looks: { name: string; then: (record: FileRecord | undefined) => void }[] = [];
  readonly #queues = new FetchQueues<Waiting>();
  /** By the hash of a body that is being fetched: other jobs that need the same one. */
  readonly #sharing = new Map<string, Waiting[]>();
  /** The fetches that are running, and not cancelled. */
  readonly #fetching = new Map<Token, StoreJob>();
  /** The jobs of parts that were deleted or replaced before their bodies arrived. */
  readonly #outdated = new WeakSet<StoreJob>();

  constructor(parts: Parts) {
    this.#parts = parts;
  }

  /** Whether nothing is being stored. */
  get isIdle(): boolean {
    return this.#jobs.size === 0;
  }

  /** The newest record of a name that is being stored. */
  newestPending(name: string): FileRecord | undefined {
    let newest: FileRecord | undefined;
    for (const { record } of this.#jobs) {
      if (record.name === name) newest = newerOf(newest, record);
    }
    return newest;
  }

  /**
   * Reads the newest confirmed record of a name. If a change is being stored, waits for it: it may have this name. A lone
   * server cannot learn the outcome of a private write, so that counts, too.
   */
  look(name: string, then: (record: FileRecord | undefined) => void): void {
    const { known, membership, privateDue, effects } = this.#parts;
    const withOpen = (own?: FileRecord) => membership.others.length === 0 ? privateDue.newest(name, own) : own;
    const isChanging = [...this.#jobs].some(({ record }) => record.name === changeName);
    if (isChanging) this.#looks.push({ name, then });
    else effects.look(name, (own) => then(known.newestConfirmed(name, withOpen(own))));
  }

  /** Makes a record and its body durable on this server, unless a newer record is there. */
  store(job: StoreJob, then: Then): void {
    const { clock, due, firstFiles, privateDue, effects } = this.#parts;
    const { record, record: { name, stamp } } = job;
    this.#jobs.add(job);
    clock.observe(stamp);
    const end = (result: StoreResult) => {
      this.#jobs.delete(job);
      for (const { name, then } of this.#looks.splice(0)) this.look(name, then);
      // After a restart the clock continues above all stored stamps. This one has to be saved separately.
      if (result.status === "failed") clock.forgo(stamp, effects.now.wall);
      firstFiles.noteArrival(record);
      then(result);
    };
    this.#write(job, (result) => {
      if (result.status === "failed") return this.#readRecords(job, (found) => end({ ...result, ...found }));
      if (name !== changeName) privateDue.noteStored(record);
      if (name !== changeName) due.noteStored(record);
      else if (firstFiles.areIn(record)) due.review();
      if (name.startsWith(partsFolder)) this.#endOlderParts(record);
      end(result);
    });
  }

  /** Ends the transfers of the parts that a record has replaced: nobody keeps older versions of a part. */
  #endOlderParts({ name, stamp }: FileRecord): void {
    for (const job of this.#jobs) {
      if (job.record.name === name && job.record.stamp < stamp && isLargePart(job.record)) this.#outdated.add(job);
    }
    this.#cancel((job) => this.#outdated.has(job));
  }

  /** Finds the records in a write that could not be stored. */
  #readRecords({ record }: StoreJob, then: (found: { records?: readonly FileRecord[] }) => void): void {
    const { membership, effects } = this.#parts;
    if (record.name !== changeName) return then({ records: [record] });
    const [list, sources] = [{ sha256: record.sha256, size: record.size }, membership.others.map((one) => one.address)];
    effects.check({ list, sources, refused: record }, ({ records }) => then(records ? { records } : {}));
  }

  /** Ends the fetches that are not wanted any more. Those of first files go on, as the next pull needs them. */
  cancelUnwanted(): void {
    this.#cancel(({ record, isWanted }) => isWanted?.() === false && !this.#parts.firstFiles.has(record.name));
  }

  /** Ends the fetch of a body. */
  cancel(sha256: string): void {
    this.#cancel(({ record }) => record.sha256 === sha256);
  }

  #cancel(isCancelled: (job: StoreJob) => boolean): void {
    for (const [token, job] of this.#fetching) {
      if (!isCancelled(job)) continue;
      this.#fetching.delete(token);
      this.#parts.effects.add({ type: "cancel", fetch: token });
    }
  }

  #write(job: StoreJob, then: Then): void {
    const { record, body, sources, isSpare } = job;
    this.#parts.effects.write({ record, ...(body && { body }), ...(isSpare && { isSpare }) }, (outcome) => {
      if (outcome.outcome !== "bodyMissing") return then(resultOf(outcome));
      if (sources.length === 0) return then({ status: "failed", reason: "bodyMissing" });
      this.#fetch(job, then);
    });
  }

  /** Fetches a body, now or when it is its turn. */
  #fetch(job: StoreJob, then: Then): void {
    const { record, sources, upload, isSpare, kind: largeKind = "read" } = job;
    const { firstFiles, effects } = this.#parts;
    const sharing = this.#sharing.get(record.sha256);
    if (sharing !== undefined) return void sharing.push({ job, then });
    const kind = hasLargeBody(record) ? largeKind : "small";
    const running = this.#queues.begin({ job, then }, { kind, isUrgent: firstFiles.has(record.name) });
    if (running === undefined) return;
    const others: Waiting[] = [];
    this.#sharing.set(record.sha256, others);
    const onMoving = () => {
      running.isSlow = true;
      for (const each of [job, ...others.map((other) => other.job)]) each.onMoving?.();
    };
    const token = effects.fetch({ record, sources, upload, isSpare, onMoving }, ({ ok, body, lacksRoom }) => {
      this.#fetching.delete(token);
      this.#queues.end(running);
      // A part is deleted when its upload ends. If it is no longer needed here either, the write is superseded.
      if (ok || (isLargePart(record) && !lacksRoom)) {
        const write = { record, ...(body && { body }), ...(isSpare && { isSpare }) };
        effects.write(write, (outcome) => then(resultOf(outcome)));
      } else then({ status: "failed", reason: lacksRoom ? "full" : "bodyMissing" });
      this.#sharing.delete(record.sha256);
      // The disk has the body now. If it does not, the next job fetches it from its own sources.
      for (const other of others) this.#write(other.job, other.then);
      this.#fetchNext();
    });
    this.#fetching.set(token, job);
  }

  /** Begins the fetches whose turn it is, and drops those that are not wanted any more. */
  #fetchNext(): void {
    for (let next = this.#queues.takeNext(); next !== undefined; next = this.#queues.takeNext()) {
      const { job, then } = next;
      if (this.#outdated.delete(job)) this.#write(job, then);
      else if (job.isWanted?.() ?? true) this.#fetch(job, then);
      else then({ status: "failed", reason: "bodyMissing" });
    }
  }
}

function resultOf(outcome: WriteOutcome): StoreResult {
  switch (outcome.outcome) {
    case "stored":
      return { status: "stored", previous: outcome.previous, changed: true };
    case "superseded":
      return { status: "stored", previous: outcome.previous, changed: false };
    case "full":
    case "bodyMissing":
      return { status: "failed", reason: outcome.outcome };
  }
}

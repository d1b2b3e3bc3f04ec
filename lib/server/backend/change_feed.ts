/**
 * The change feed: tells clients which files have changed on this server, as soon as they are on its disk (WATCH).
 *
 * A client sends the cursor of the last answer with each request. While nothing has changed, the answer waits. The feed
 * keeps the names of the latest changes in memory. It does not know a cursor from before a restart, from another
 * server, or from too many changes ago. Then it answers `missed`, and the client compares all files.
 */
import { setTimeout as delay } from "node:timers/promises";
import { searchedForms } from "../../files/file_request.ts";
import { placeOf } from "../../protocol/internal_files/names.ts";
import { isInternalFile } from "../../protocol/records/name.ts";
import type { ClientRequest, StatusAnswer, WatchAnswer } from "../../protocol/requests.ts";
import { watchMsMax } from "../../protocol/wire/list_messages.ts";
import type { FileRecord } from "../../ring/file_record.ts";
import { within } from "../../runtime/clock.ts";
import type { Activity, RingEvent } from "../../status/traffic/activity.ts";
import { randomId } from "../../storage/store.ts";

/** How many names of changed files are remembered for clients that wait for changes. */
const watchedNamesMax = 32_768;

/** How many names one answer covers: their records fit into a frame, however long they are. */
const answeredNamesMax = 64;

/** The feed forgets its names after so many milliseconds without a WATCH. */
const idleMsMax = 60_000;

/** How long changes are collected before they are sent, in milliseconds: many files often change together. */
const collectMs = 5;

/** The digests of all files on a server. */
export type Digests = Pick<StatusAnswer, "digest" | "mirrorDigest">;

/** The store of a server, as its feed uses it. */
export interface FedStore {
  readDigests(): Digests;
  /** Whether it has a file or a tombstone of this name. */
  hasRecord(name: string): boolean;
  /** A text that changes when a list may differ without a write: due records have come or gone, or their holders. */
  readDueState?(): string;
}

/** The latest changes of one server. */
export class ChangeFeed {
  readonly #activity: Activity;
  readonly #store: FedStore;
  /** Cursors begin with this, so that those of other servers and earlier runs are recognized. */
  readonly #id = randomId().slice(0, 16);
  #names: string[] = [];
  /** How many names came before the first in `#names`. */
  #dropped = 0;
  /** The digests of all files after the last batch of changes, and whether a batch is being reported. */
  #digests: Digests | undefined;
  #isInBatch = false;
  #listChanges = 0;
  #askedAt = 0;
  #dueState: string | undefined;
  #unsubscribe: (() => void) | undefined;
  #changed = Promise.withResolvers<void>();
  #isClosed = false;

  constructor(activity: Activity, store: FedStore) {
    this.#activity = activity;
    this.#store = store;
  }

  /**
   * Answers a WATCH with the newest records of the files that have changed. `files` has those that the client may see.
   */
  async watch(
    { prefix, after, markers }: Extract<ClientRequest, { type: "WATCH" }>,
    files: { look(name: string): FileRecord | undefined },
  ): Promise<WatchAnswer> {
    this.#unsubscribe ??= this.#activity.subscribe((event) => this.#handleEvent(event));
    this.#askedAt = performance.now();
    this.checkDue();
    const [id, text] = after.split("-");
    const place = Number(text);
    if (id !== this.#id || !(place >= this.#dropped && place <= this.#end)) return this.#missed();
    if (place === this.#end) {
      await this.#waitForChange();
      this.#askedAt = performance.now();
      this.checkDue();
      if (place < this.#dropped) return this.#missed();
    }
    const start = place - this.#dropped;
    const names = this.#names.slice(start, start + answeredNamesMax);
    const prefixes = searchedForms(prefix);
    const changed = [...new Set(names)].filter((name) => markers || !isInternalFile(name)).filter((name) =>
      prefixes.some((form) => placeOf(name)?.startsWith(form))
    );
    const found = changed.flatMap((name) => files.look(name) ?? []);
    // After `ring gc`, no tombstone can tell the client that a file was deleted.
    const isDropped = (name: string) => !this.#store.hasRecord(name);
    if (found.length < changed.length && changed.some(isDropped)) return this.#missed();
    return this.#answer(found, place + names.length);
  }

  /** Lets all clients compare their files again if the due records have changed: the store does not report these. */
  checkDue(): void {
    const [before, state] = [this.#dueState, this.#store.readDueState?.()];
    this.#dueState = state;
    if (before === undefined || before === state) return;
    this.#dropCursors();
    this.#wake();
  }

  /** Ends all waits, as the server stops. */
  close(): void {
    this.#isClosed = true;
    this.#changed.resolve();
  }

  /** The position after the last name. */
  get #end(): number {
    return this.#dropped + this.#names.length;
  }

  #missed(): WatchAnswer {
    return { ...this.#answer([], this.#end), missed: true };
  }

  #answer(files: readonly FileRecord[], place: number): WatchAnswer {
    const answer: WatchAnswer = {
      type: "WATCH",
      status: 200,
      files,
      next: `${this.#id}-${place}`,
      ...(this.#listChanges > 0 && { listChanges: this.#listChanges }),
    };
    return place === this.#end && !this.#isInBatch ? { ...answer, ...this.#digests } : answer;
  }

  async #waitForChange(): Promise<void> {
    if (this.#isClosed) return;
    const hasChanged = await within(watchMsMax, this.#changed.promise.then(() => true));
    if (hasChanged && !this.#isClosed) await delay(collectMs);
  }

  #handleEvent(event: RingEvent): void {
    if (event.type === "list") {
      // The client has to learn a new server before the old one stops.
      this.#listChanges++;
      if (!this.#isInBatch) this.#wake();
    }
    if (event.type !== "file") return;
    if (performance.now() - this.#askedAt > idleMsMax) return this.#forget();
    // A store reports all files of a batch at once, and writes the next batch later: so the digest is that of these
    // files.
    if (!this.#isInBatch) queueMicrotask(() => this.#endBatch());
    this.#isInBatch = true;
    if (placeOf(event.record.name) === undefined) return;
    this.#names.push(event.record.name);
    if (this.#names.length <= watchedNamesMax) return;
    this.#dropped += watchedNamesMax / 2;
    this.#names = this.#names.slice(watchedNamesMax / 2);
  }

  #endBatch(): void {
    this.#isInBatch = false;
    this.#digests = this.#store.readDigests();
    this.#wake();
  }

  #wake(): void {
    this.#changed.resolve();
    this.#changed = Promise.withResolvers();
  }

  /** Nobody waits for changes any more. */
  #forget(): void {
    this.#unsubscribe?.();
    this.#unsubscribe = undefined;
    this.#dropCursors();
  }

  #dropCursors(): void {
    this.#dropped = this.#end + 1;
    this.#names = [];
    this.#digests = undefined;
  }
}

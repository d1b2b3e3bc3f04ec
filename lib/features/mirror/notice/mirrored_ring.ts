/**
 * The ring of a mirror: notices which files have changed there, and finds another server if one fails.
 *
 * It waits for changes at one server (WATCH). At the start, and when it may have missed some, it compares the list of
 * all files with the state. It uses the names of the folder: without the prefix, and with composed accents.
 */
import { addAbortListener } from "node:events";
import type { RingClient } from "../../../client/client.ts";
import type { Remote } from "../../../client/remote.ts";
import { RingError } from "../../../client/ring_error.ts";
import { markerNameOf } from "../../../protocol/internal_files/marker.ts";
import { internalNames } from "../../../protocol/internal_files/names.ts";
import { factOf, withFacts } from "../../../protocol/records/facts.ts";
import { isInternalFile, nameError, namesText, toName } from "../../../protocol/records/name.ts";
import type { StatusAnswer } from "../../../protocol/requests.ts";
import { SharedTexts } from "../../../protocol/wire/shared_texts.ts";
import type { FileRecord } from "../../../ring/file_record.ts";
import { type Stamp, stampOwner } from "../../../ring/stamp.ts";
import type { Clock } from "../../../runtime/clock.ts";
import { countText } from "../../../runtime/counts.ts";
import { forEachInTurns } from "../../../runtime/turn.ts";
import { areInBucket } from "../../../sync/ring_paths.ts";
import type { MirrorParts } from "../note/bookkeeping.ts";
import type { MirrorState } from "../note/state.ts";
import { askEach, findForbidden, findNewest } from "../observe/ring_versions.ts";
import { type Entry, isExecutable, seriesOf } from "../plan.ts";
import type { Notes } from "../report/notes.ts";
import { checkRing, type RingCheck, serversOf } from "../start/known_servers.ts";
import type { MirroredPath } from "../start/mirrored_path.ts";
import type { Alarm } from "../wait/alarm.ts";
import { MirroredAudiences } from "./mirrored_audiences.ts";

/** The pause before another try to reach a server, in milliseconds: the first, and the longest. */
const retryMsMin = 500;
const retryMsMax = 5000;

/** How often the list of servers is read again, in milliseconds: a new one may be the only one later. */
const serversMs = 30_000;

/** How long an answer of the server proves that the connection for changes works, in milliseconds. */
const trustedMs = 1000;

export type MirroredRingOptions =
  & Omit<RingCheck, "status">
  & MirroredPath
  & Pick<MirrorParts, "alarm" | "clock" | "notes">;

type Marker = Pick<FileRecord, "stamp" | "deleted" | "more">;

/** The files of a ring that are equal with a folder. */
export class MirroredRing {
  readonly #changed = new Map<string, FileRecord>();
  readonly #markers = new Map<string, Marker>();
  /** The newest records that differ from the state. */
  readonly changed: ReadonlyMap<string, FileRecord> = this.#changed;
  /** The newest markers that differ from the state, by the names of their folders. */
  readonly markers: ReadonlyMap<string, Marker> = this.#markers;
  readonly audiences: MirroredAudiences;
  /** The ID of the last command with which this mirror has carried files (`whole_moves.ts`); empty if there is none. */
  lastCarrier = "";
  /** The names that the ring has lost, until {@linkcode takeLost}. */
  readonly #lost: string[] = [];
  #missing = new Map<string, Stamp>();
  /** Whether the server has said, at the last comparison, that it lacks files whose names it does not know. */
  #isPartial = false;
  readonly #remote: Remote;
  readonly #path: string;
  readonly #prefix: string;
  readonly #state: MirrorState;
  /** Rings when something has changed. */
  readonly #alarm: Alarm;
  readonly #clock: Clock;
  readonly #notes: Notes;
  /** The files whose newer records were found by asking, so that nobody has seen what these have replaced. */
  readonly #unseen = new Set<string>();
  readonly #texts = new SharedTexts();
  /** The folders whose files are in buckets: they take no part. */
  #mounts: StatusAnswer["mounts"] = [];
  #acceptsNewRing: boolean;
  #servers: string;
  /** When the servers were noted, by the clock. */
  #serversAt = 0;
  #digest = "";
  #isCompared = false;
  #comparisonCount = 0;
  #isReceiving = false;
  #connection: RingClient | undefined;
  /** The position in the server's change feed up to which all changes are known, and when that was confirmed. */
  #known = { cursor: "", at: -Infinity };
  /** Ends the connection that waits for changes. */
  #interruption = new AbortController();

  /** `prefix` is the folder of the ring: empty for all files, or ends in a slash. */
  constructor(remote: Remote, options: MirroredRingOptions) {
    const { path, prefix, state, alarm, clock, notes, acceptsNewRing } = options;
    this.audiences = new MirroredAudiences(options, options);
    this.#remote = remote;
    this.#path = path;
    this.#servers = state.fact("servers");
    this.#acceptsNewRing = acceptsNewRing;
    this.#alarm = alarm;
    this.#clock = clock;
    this.#notes = notes;
    this.#prefix = prefix;
    this.#state = state;
  }

  /** Whether `changed` is complete. It is not before the first comparison, nor while a change of many files arrives. */
  get isReady(): boolean {
    return this.#isCompared && !this.#isReceiving;
  }

  /** The fact `servers` of the state. It is known also if the state is lost. */
  get servers(): string {
    return this.#servers;
  }

  /** The connection over which a server reports its changes; `undefined` while there is none. */
  get connection(): RingClient | undefined {
    return this.#connection;
  }

  /** Whether the ring has a version of a file that the folder has not had. */
  hasNew(name: string): boolean {
    const record = this.#changed.get(name);
    return record !== undefined && record.deleted !== true;
  }

  /** Whether the server has had the state's record of a file, and has reported each change of it since. */
  hasShown(name: string): boolean {
    return !this.#unseen.has(name);
  }

  /**
   * The missing files: no live server has stored their newest version, which has this stamp. The server that has it may
   * return, so the mirror writes no new record for them (`missing_uploads.ts`). Only `ring forget` gives them up.
   */
  get missing(): ReadonlyMap<string, Stamp> {
    return this.#missing;
  }

  /** Whether a server that is off may have newer changes than {@linkcode missing} shows. */
  get isPartial(): boolean {
    return this.#isPartial;
  }

  /** Whether the ring has lost files that are not planned yet. */
  get hasLost(): boolean {
    return this.#lost.length > 0;
  }

  /** The names that the ring has lost since the last call: the folder has to send them again. */
  takeLost(): readonly string[] {
    return this.#lost.splice(0);
  }

  /** Notes that the change of a file was dealt with. A record that is newer than `stamp` stays. */
  settle(name: string, stamp?: Stamp): void {
    if (stamp === undefined || (this.#changed.get(name)?.stamp ?? "") <= stamp) this.#changed.delete(name);
  }

  /** Notes that a marker was dealt with. A later one stays. */
  settleMarker(name: string, marker: Marker): void {
    if (this.#markers.get(name) === marker) this.#markers.delete(name);
  }

  /** Lets the record of a file count as a change again. Call this before the state forgets the file. */
  repeat(name: string): void {
    const record = this.find(name);
    if (record !== undefined) this.#changed.set(name, record);
  }

  /** Lets the marker with this stamp count as a change again, unless there is a later one. */
  repeatMarker(name: string, stamp: Stamp): void {
    if (!this.#markers.has(name)) this.#markers.set(name, { stamp });
  }

  /** Notes that the state has the newest record of a file. */
  noteShown(name: string): void {
    this.#unseen.delete(name);
  }

  /** How many comparisons have begun. Each knows only the files that the state had then. */
  get comparisonCount(): number {
    return this.#comparisonCount;
  }

  /** Lets {@linkcode follow} compare all files again. */
  requireComparison(): void {
    this.#isCompared = false;
    this.#interruption.abort();
  }

  /**
   * Whether the server has reported all its changes. If not, or if no server answers, all files are compared again.
   *
   * A connection that waits for changes is silent while it works, too. After an outage or a suspension, it can take
   * 20 s to fail. So this asks over a new connection.
   */
  async confirmCurrent(): Promise<boolean> {
    const known = this.#known;
    if (this.#clock.now() - known.at <= trustedMs) return true;
    const answer = await this.#remote.ask((client) => client.watch(this.#prefix, "")).catch((error) => {
      // `follow` reports it if it lasts.
      if (error instanceof RingError) return undefined;
      throw error;
    });
    // The connection works. The next plan has its news.
    if (this.#known.cursor !== known.cursor) {
      this.#alarm.ring();
      return false;
    }
    const isCurrent = answer?.next === known.cursor;
    if (isCurrent) this.#known = { ...known, at: this.#clock.now() };
    else this.requireComparison();
    return isCurrent;
  }

  /** The digest of the ring after all changes that are known; empty if that is not known. */
  get digest(): string {
    return this.#digest;
  }

  /** Notes that the mirror has changed the ring: the digest is not known until the server reports it again. */
  noteOwnChange(): void {
    this.#digest = "";
  }

  /** The name of a file in the ring. */
  nameInRing(name: string): string {
    return this.#prefix + name;
  }

  /** Whether a file would be in a bucket, which has no versions. */
  isInBucket(name: string): boolean {
    return areInBucket([{ name: this.nameInRing(name) }], this.#mounts);
  }

  /** The newest record of a name that is known; without one in `changed`, it is the one in the state. */
  find(name: string): FileRecord | undefined {
    const changed = this.#changed.get(name);
    if (changed !== undefined) return changed;
    const synced = this.#state.find(name);
    if (synced === undefined) return undefined;
    const { stamp, sha256 } = synced;
    const record = { name: this.nameInRing(name), stamp, contentType: "" };
    if (sha256 === undefined) return { ...record, sha256: "", size: 0, deleted: true };
    const { size, modified } = synced.facts;
    const more = synced.isExecutable && { more: withFacts(undefined, { executable: true }) };
    return { ...record, sha256, size, modified, ...more };
  }

  /**
   * Follows the changes until `signal` is aborted. Tries again after a failure. `onAnswer` is called at least every ten
   * seconds.
   */
  async follow(
    signal: AbortSignal,
    { onFailure, onAnswer }: { onFailure: (error: unknown) => void; onAnswer: () => void },
  ): Promise<void> {
    for (let waitMs = retryMsMin; !signal.aborted;) {
      this.#interruption = new AbortController();
      const end = AbortSignal.any([signal, this.#interruption.signal]);
      try {
        await this.#remote.ask(async (client) => {
          end.throwIfAborted();
          // The connection may be waiting for an answer.
          using _ = addAbortListener(end, () => client.close());
          // The cursor is older than the list, so no change is missed in between.
          let { next, listChanges } = await client.watch(this.#prefix, "");
          await this.compare(client);
          this.#connection = client;
          waitMs = retryMsMin;
          while (!end.aborted) {
            this.#known = { cursor: next, at: this.#clock.now() };
            const answer = await client.watch(this.#prefix, next, { markers: true });
            // A marker may close a folder, as after the rename of a private one.
            if (answer.files.some(({ name }) => isInternalFile(name))) await this.audiences.ask(client);
            const hasAdvanced = answer.next !== next && !answer.missed;
            next = answer.next;
            for (const record of answer.files) this.#note(record);
            if (answer.missed) await this.compare(client);
            else if (answer.digest !== undefined) {
              this.#digest = answer.mirrorDigest ?? answer.digest;
            }
            // All files of a change have to be known before a plan, so that moved files are recognized.
            const hasNews = answer.files.length > 0 || this.#isReceiving;
            // An answer in the middle of a change is empty if its names are all outside the mirrored folder.
            this.#isReceiving = hasNews && hasAdvanced && answer.digest === undefined;
            if (hasNews && !this.#isReceiving) this.#alarm.ring();
            onAnswer();
            const isDue = answer.listChanges !== listChanges || this.#clock.now() - this.#serversAt >= serversMs;
            if (!this.#isReceiving && isDue) {
              const [status, hasOtherServers] = [await client.status(), answer.listChanges !== listChanges];
              ({ listChanges } = answer);
              this.#noteServers(client, status);
              if (this.audiences.isDue && await this.audiences.ask(client)) this.#alarm.ring();
              // The feed does not report the repair of a content, nor that files without known names were given up.
              const mayHaveEnded = hasOtherServers || (this.#isPartial && !status.isPartial);
              if (this.#missing.size > 0 && mayHaveEnded) await this.compare(client);
            }
          }
        });
      } catch (error) {
        this.#connection = undefined;
        // Another ring may answer next.
        this.#isCompared = false;
        if (end.aborted) continue;
        onFailure(error);
        await this.#clock.sleep(waitMs, signal);
        waitMs = Math.min(2 * waitMs, retryMsMax);
      } finally {
        this.#isReceiving = false;
      }
    }
  }

  /**
   * Compares all files of the ring with the state, unless nothing has changed since they were equal.
   *
   * @throws {LocalError} if the folder belongs to another ring.
   */
  async compare(client: RingClient, { dryRun = false } = {}): Promise<void> {
    // A plan with half of the list would take a renamed folder for a deleted one.
    this.#isCompared = false;
    const status = await client.status();
    this.#comparisonCount++;
    const { mirrorDigest: digest = status.digest, mounts } = status;
    const [path, prefix, state] = [this.#path, this.#prefix, this.#state];
    const check = { path, prefix, state, status, acceptsNewRing: this.#acceptsNewRing };
    if (await checkRing(client, check) === "new") {
      // The stamps of two rings do not tell which file has replaced which.
      this.#changed.clear();
      for (const name of [...state.names()]) this.#forget(name);
      if (!dryRun) state.save();
    }
    this.#noteServers(client, status, { dryRun });
    this.#acceptsNewRing = false;
    this.#mounts = mounts;
    await this.audiences.ask(client);
    // The digest alone does not prove it: it returns to an earlier value if a file was added, deleted, and its
    // tombstone dropped.
    const isKnown = digest === this.#state.fact("digest") && this.#changed.size + this.#missing.size === 0;
    if (!isKnown || status.compared !== undefined || status.isPartial) await this.#compareAll(client, status);
    // A stored state may have the digest, but not the markers.
    if (!dryRun) await this.#compareMarkers(client, status);
    this.#digest = digest;
    this.#isCompared = true;
    this.#alarm.ring();
  }

  #noteServers(client: RingClient, status: StatusAnswer, { dryRun = false } = {}): void {
    this.#servers = JSON.stringify(serversOf(client, status));
    this.#serversAt = this.#clock.now();
    if (!dryRun) this.#state.noteFact("servers", this.#servers);
    const live = status.members.filter(({ status }) => status === "alive");
    // A server that is away may be the only one later.
    const addresses = [...live, ...status.members].map(({ address }) => address);
    this.#remote.noteServers(status);
    this.#remote.useAnyOf([client.address, ...addresses]);
  }

  async #compareAll(client: RingClient, status: StatusAnswer): Promise<void> {
    const state = this.#state;
    const unlisted = new Set<string>();
    await forEachInTurns(state.names(), (name) => unlisted.add(name));
    const older = new Map<string, FileRecord>();
    const outdated = new Map(this.#changed);
    const [missing, unstored] = [new Map<string, Stamp>(), new Set<string>()];
    for await (const record of client.list(this.#prefix, { tombstones: true, lost: unstored })) {
      const name = this.localName(record);
      unlisted.delete(name);
      if (unstored.has(record.sha256)) missing.set(name, record.stamp);
      // The ring has given up a change that the folder has not got.
      const known = outdated.get(name);
      if (known !== undefined && known.stamp > record.stamp) this.settle(name, known.stamp);
      outdated.delete(name);
      if (record.stamp < (state.find(name)?.stamp ?? "")) older.set(name, record);
      else this.#noteFound(record);
    }
    for (const [name, record] of outdated) {
      if (this.#changed.get(name) === record) this.#changed.delete(name);
    }
    // The state keeps these files, so that their deletions arrive when the key may read them again.
    const forbidden = await findForbidden(client, [...unlisted].map((name) => this.nameInRing(name)));
    for (const name of forbidden) unlisted.delete(this.localName({ name }));
    if (forbidden.length > 0) {
      this.#notes.warn(
        `The key may no longer read ${countText(forbidden.length, ["file, which stays", "files, which stay"])} here${
          namesText(forbidden)
        }. To get later changes, ask the ring's owner for access`,
      );
    }
    const lost: string[] = [];
    // The mirror may have written these files since they were listed.
    const namesInRing = [...unlisted, ...older.keys()].map((name) => this.nameInRing(name));
    for await (const [nameInRing, newest] of askEach(namesInRing, (name) => findNewest(client, name))) {
      const name = this.localName({ name: nameInRing });
      const [record, { stamp = "" } = {}] = [older.get(name), state.find(name)];
      if (record !== undefined && newest !== undefined && newest.stamp >= stamp) {
        this.#noteFound(newest);
      } else if (record === undefined && wasDeleted(newest, { stamp, status })) {
        this.#changed.set(name, { ...newest, deleted: true });
        this.#unseen.add(name);
      } else lost.push(name);
    }
    // The server may have been left alone since the first status.
    const isPartial = lost.length > 0 && (status.isPartial ?? (await client.status()).isPartial) === true;
    const missingBefore = this.#missing;
    [this.#missing, this.#isPartial] = [missing, isPartial];
    // A server that is off has files whose names this one does not know. It may have newer changes of these.
    for (const name of isPartial ? lost.splice(0) : []) missing.set(name, state.find(name)?.stamp ?? "");
    if (lost.length === 0) return;
    state.noteFact("ringRestored", "true");
    this.#notes.warn(
      `The ring lacks the last changes of ${countText(lost.length, "file")}, as after the loss or the restore ` +
        `of a server, so the mirror uploads them again${namesText(lost)}`,
    );
    for (const name of lost) {
      const record = older.get(name);
      const synced: Entry["synced"] = state.find(name);
      // The server has listed the lost change in place of that record.
      const wasDue = synced?.series === undefined && missingBefore.has(name);
      const isBase = record !== undefined && (wasDue || isBaseOf(record, { synced, status }));
      this.#forget(name);
      if (isBase) this.#goBackTo(record);
      else if (record !== undefined) this.#note(record);
    }
  }

  /**
   * Notes an older record as the last one that both sides had. So the folder's changes and deletions since are sent
   * again.
   */
  #goBackTo(record: FileRecord): void {
    const { stamp, sha256, size, modified = 0 } = record;
    const name = this.localName(record);
    this.#changed.delete(name);
    if (record.deleted) return this.#state.noteDeleted(name, stamp);
    const facts = { size, modified, changed: 0 };
    // The lost change may have been a `chmod` that closed the file.
    const closedInode = factOf(record, "ownerOnly") ? undefined : "";
    this.#state.noteFile(name, { sha256, stamp, facts, isExecutable: isExecutable(record), closedInode, isOwn: false });
  }

  async #compareMarkers(client: RingClient, status: StatusAnswer): Promise<void> {
    const state = this.#state;
    const lost = new Map(state.folders().map((name) => [name, state.findFolder(name)?.stamp ?? ""]));
    const outdated = new Map(this.#markers);
    const records = await Array.fromAsync(client.list(internalNames.markers + this.#prefix, { tombstones: true }));
    for (const record of records) {
      const name = this.#folderOf(record);
      outdated.delete(name);
      if (record.stamp >= (lost.get(name) ?? "")) lost.delete(name);
    }
    // A marker may be deleted, and its tombstone dropped, before the mirror has made its folder.
    for (const [name, marker] of outdated) {
      if (!marker.deleted && this.#markers.get(name) === marker) this.#markers.delete(name);
    }
    const markers = lost.entries().filter(([, stamp]) => stamp !== "").map(([name]) =>
      markerNameOf(this.nameInRing(`${name}/`))
    );
    for await (const [name, newest] of askEach([...markers], (name) => findNewest(client, name))) {
      const folder = this.#folderOf({ name });
      if (wasDeleted(newest, { stamp: lost.get(folder) ?? "", status })) {
        this.#markers.set(folder, { stamp: newest.stamp, deleted: true });
      } else if (isWhole(status)) {
        // The next scan marks the empty folder again. That could replace a private marker on a server that is away.
        state.forgetFolder(folder);
      }
    }
    for (const record of records) this.#noteMarker(record);
  }

  /** The name of the folder of a marker; empty for the folder of the mirror itself. */
  #folderOf({ name }: Pick<FileRecord, "name">): string {
    return this.localName({ name: name.slice(internalNames.markers.length) });
  }

  #noteMarker(record: FileRecord): void {
    const name = this.#folderOf(record);
    const { stamp = "" } = this.#markers.get(name) ?? this.#state.findFolder(name) ?? {};
    const isNew = record.stamp > stamp && (stamp !== "" || !record.deleted);
    if (isNew && nameError(name) === undefined) this.#markers.set(name, record);
  }

  /** Forgets that both sides had a file: the ring has lost it. */
  #forget(name: string): void {
    this.#state.forget(name);
    this.#lost.push(name);
  }

  /** Reads the newest records of files that others have changed. */
  async refresh(names: Iterable<string>): Promise<void> {
    await this.#remote.ask(async (client) => {
      const namesInRing = [...names].map((name) => this.nameInRing(name));
      for await (const [, newest] of askEach(namesInRing, (name) => findNewest(client, name))) {
        if (newest !== undefined) this.#noteFound(newest);
      }
    });
  }

  /** The name of a file of the ring in the folder. */
  localName({ name }: Pick<FileRecord, "name">): string {
    return toName(name).slice(this.#prefix.length);
  }

  /** Notes a record that the server has not reported as a change. */
  #noteFound(record: FileRecord): void {
    const name = this.localName(record);
    const before = this.#changed.get(name);
    this.#note(record);
    if (this.#changed.get(name) !== before && this.#state.findFile(name)) this.#unseen.add(name);
  }

  #note(record: FileRecord): void {
    if (record.name.startsWith(internalNames.markers)) return this.#noteMarker(record);
    const name = this.localName(record);
    if (name === "" || nameError(name) !== undefined) return;
    if (record.stamp > (this.#missing.get(name) ?? record.stamp)) this.#missing.delete(name);
    const known = this.#changed.get(name) ?? this.#state.find(name);
    if (known !== undefined && known.stamp >= record.stamp) return;
    const [stamp, contentType] = [this.#texts.share(record.stamp), this.#texts.share(record.contentType)];
    this.#changed.set(name, { ...record, stamp, contentType });
  }
}

/**
 * Whether a name that the ring does not list was deleted after the mirror had its record with `stamp`: `ring gc` has
 * dropped the tombstone. Otherwise the ring was restored from a backup, or this server has not got the record yet.
 */
function wasDeleted(
  newest: FileRecord | undefined,
  { stamp, status }: { stamp: Stamp; status: StatusAnswer },
): newest is FileRecord {
  if (newest === undefined || newest.stamp < stamp) return false;
  // A key is not told which tombstones were dropped.
  const { completeness } = status;
  return newest.deleted === true || (completeness ? newest.stamp <= completeness.collectedUpTo : isWhole(status));
}

function isWhole({ members }: StatusAnswer): boolean {
  return members.every(({ status }) => status === "alive");
}

/**
 * Whether a lost change was made on top of the older record that the ring still has. Otherwise the two were written at
 * servers that were apart, and are a conflict. For the change of another machine, only its server is known.
 */
function isBaseOf(
  record: FileRecord,
  { synced, status }: { synced: Entry["synced"]; status: StatusAnswer },
): boolean {
  if (synced?.series === undefined) {
    // The second list also has a forgotten server whose files never came.
    const servers = [...status.members.map(({ id }) => id), ...status.completeness?.uncompared ?? []];
    return servers.includes(stampOwner(synced?.stamp ?? ""));
  }
  return record.stamp <= synced.series.after || seriesOf(record)?.first === synced.series.first;
}

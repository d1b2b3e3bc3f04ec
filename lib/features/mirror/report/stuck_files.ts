/**
 * Finds the files that stay behind although the user has not chosen that, and why. While there is one, the folder is
 * not equal with the ring. Files that the rules leave in the folder, such as `.git/`, are not among them.
 */
import { nameError, namesText, parentOf } from "../../../protocol/records/name.ts";
import { databaseOf } from "../../../file_kinds/sqlite_files.ts";
import { countText, sizeText } from "../../../runtime/counts.ts";
import { system } from "../../../runtime/system/system.ts";
import { exclusionSentence, ignoreFileName } from "../../../sync/folder/excluded_files.ts";
import type { MissingUploads } from "../act/missing_uploads.ts";
import { isSqlite } from "../databases/database_logs.ts";
import type { Bookkeeping, MirrorParts } from "../note/bookkeeping.ts";
import { obstacles } from "../notice/local_tree.ts";
import { mirrorFolder } from "../../../sync/folder/mirror_folder.ts";
import { choiceFor, type StuckReason } from "./notes.ts";

/** After this time, a file that keeps changing is stuck, and so is a download that has stopped, in milliseconds. */
const stuckMs = 10_000;

/** The same for a database: a person who works with one commits every few seconds. */
const busyDatabaseMs = 3_600_000;

/** The missing space is told again when it has changed by this share: the free space changes all the time. */
const newsShare = 1 / 4;

/** The verdict about a name that was passed over: a reason, or that it is not stuck, or not yet. */
type Verdict = StuckReason | "free" | "undecided";

/** The stuck files of one mirror. */
export class StuckFiles {
  /** The reasons by the names, as {@linkcode refresh} has found them. The name of a folder may end in a slash. */
  reasons: ReadonlyMap<string, StuckReason> = new Map();
  /** How many of them are stuck only because a program keeps writing them. */
  busyCount = 0;
  /** Whether a file may become stuck, or free, without any event. */
  hasUndecided = false;
  readonly #parts: MirrorParts;
  readonly #books: Bookkeeping;
  readonly #uploads: MissingUploads;
  /** The files of the folder that wait for their rest, and since when. */
  #waitingSince = new Map<string, number>();
  /** The missing space that the user was told last. */
  #missingBytes = 0;
  /** How many missing files the user knows of. */
  #missingCount = 0;

  constructor(parts: MirrorParts, { books, uploads }: { books: Bookkeeping; uploads: MissingUploads }) {
    this.#parts = parts;
    this.#books = books;
    this.#uploads = uploads;
  }

  /**
   * Finds the stuck files after a turn, and tells the user. `waiting` are the changed names that are not being
   * transferred.
   */
  refresh(waiting: readonly string[]): void {
    const { tree, folder, notes, clock } = this.#parts;
    const found = new Map<string, StuckReason>();
    const [before, now] = [this.#waitingSince, clock.now()];
    this.#waitingSince = new Map(waiting.map((name) => [name, before.get(name) ?? now]));
    for (const [name, since] of this.#waitingSince) {
      if (folder.changedAt(name) - since < stuckMs) continue;
      if (folder.changedAt(name) - since < busyDatabaseMs && isSqlite(databaseOf(name), this.#parts)) continue;
      const reason =
        `${name} is not uploaded yet, as a program keeps writing it: close that program, or wait until it pauses`;
      found.set(name, { reason, code: "inUse" });
    }
    this.busyCount = found.size;
    this.hasUndecided = false;
    for (const name of folder.passedOver.union(tree.twins)) {
      const verdict = this.#judge(name);
      if (verdict === "free") folder.noteFree(name);
      else if (verdict === "undecided") this.hasUndecided = true;
      else found.set(name, verdict);
    }
    for (const { reason } of found.values()) notes.warn(reason);
    const needs = new Map<string, number>();
    for (const [name, reason] of this.#books.reasons()) {
      // The user was told these sentences when their files failed.
      if ("reason" in reason) found.set(name, reason);
      else needs.set(reason.file, reason.neededBytes);
    }
    const shortage = this.#tellShortage(needs);
    for (const name of needs.keys()) found.set(name, { reason: `Cannot get ${name}: ${shortage}`, code: "diskFull" });
    // A report names only the first files, so other faults come first.
    for (const [name, reason] of this.#findMissing()) found.getOrInsert(name, reason);
    this.reasons = found;
  }

  /**
   * The missing files with their reasons, first those that the folder has. Tells the user when there are more of them.
   * Servers of 2.0.0 recognize both reasons by their words.
   */
  #findMissing(): readonly (readonly [name: string, reason: StuckReason])[] {
    const { ring, selection, notes } = this.#parts;
    const names = ring.missing.keys().filter((name) => selection.findLeftOut(name) === undefined).toArray();
    if (!this.#uploads.isBusy) {
      if (names.length > this.#missingCount) {
        notes.warn(
          `${countText(names.length, ["file is", "files are"])} missing in the ring${namesText(names)}. The other ` +
            "files are synced as usual. Start the server that is off; if it is gone for good, see: ring status",
        );
      }
      this.#missingCount = names.length;
    }
    const { held = [], others = [] } = Object.groupBy(
      names,
      (name) => this.#uploads.findHeld(name) ? "held" : "others",
    );
    const explain = (name: string, state: string) =>
      `${name} ${state}, as no live server has its content: start the server that is off`;
    return [
      ...held.map((name) =>
        [name, {
          reason: explain(name, "is up to date in this folder, but missing in the ring"),
          code: "onlyInMirror",
        }] as const
      ),
      ...others.map((name) => [name, { reason: explain(name, "is missing"), code: "missing" }] as const),
    ];
  }

  /** Says how much space is missing for files that need these bytes, if that is news. Returns the reason for each. */
  #tellShortage(needs: ReadonlyMap<string, number>): string {
    const { writer, notes } = this.#parts;
    const [first] = needs.keys();
    if (first === undefined) this.#missingBytes = 0;
    const needed = needs.values().reduce((sum, bytes) => sum + bytes, 0);
    const missing = needed && needed - writer.aside.freeBytes;
    const isNews = missing > 0 && Math.abs(missing - this.#missingBytes) > this.#missingBytes * newsShare;
    if (isNews) this.#missingBytes = missing;
    const reason =
      `no space left on device; about ${sizeText(Number((this.#missingBytes || needed).toPrecision(2)))} are ` +
      `missing. Free some disk space on this computer, or list in ${ignoreFileName} what it does not need`;
    const others = needs.size > 1 ? ` and ${countText(needs.size - 1, ["other file", "other files"])}` : "";
    if (isNews) notes.warn(`Cannot get ${first}${others}: ${reason}`);
    return reason;
  }

  #judge(name: string): Verdict {
    try {
      return this.#examine(name.replace(/\/$/, ""), { isFolder: name.endsWith("/") });
    } catch (error) {
      return this.#parts.notes.explain(name, error);
    }
  }

  #examine(name: string, { isFolder }: { isFolder: boolean }): Verdict {
    const { tree, selection, ring, clock } = this.#parts;
    const rule = isFolder ? selection.reasonForFolder(name) : selection.reasonForFile(name);
    if (rule === "mirror") {
      return {
        reason: `${name}/ is left out, as it is a mirror itself. ` +
          `To keep it so, add /${name}/ to ${ignoreFileName}; ` +
          `to mirror it here, stop its mirror, and delete ${name}/${mirrorFolder}`,
        code: "inTheWay",
      };
    }
    if ((rule !== undefined && rule !== "unfinished") || (isFolder && selection.ignoresAllIn(name))) return "free";
    const found = name === "" ? { type: "folder" } as const : tree.look(name);
    if (found.type === "twin") return { reason: `${name} is not mirrored: ${obstacles.twin}`, code: "badName" };
    // Some programs, such as those of WSL, can make such a file.
    if (found.type === "reserved" && tree.list(parentOf(name)).some((one) => one.name === name)) {
      return { reason: `${name} is not uploaded: ${system.name} does not allow this name; rename it`, code: "badName" };
    }
    if (rule === "unfinished" && found.type === "file") {
      const ageMs = Math.abs(clock.date() - found.facts.modified);
      const reason = `${name} is not uploaded, as its name is that of an unfinished download. ${choiceFor(name)}`;
      return ageMs < stuckMs ? "undecided" : { reason, code: "unfinishedDownload" };
    }
    // This throws while the folder cannot be read.
    if (found.type === "folder") tree.list(name);
    if (found.type !== "file") return "free";
    if (ring.isInBucket(name)) {
      return {
        reason: `${name} is not uploaded: the ring has this folder in a bucket, which keeps no versions. ` +
          "Upload it with `ring put`",
      };
    }
    const invalid = nameError(ring.nameInRing(name));
    if (invalid !== undefined) return { reason: invalid, code: "badName" };
    const record = ring.find(name);
    const secret = record && !record.deleted ? selection.reasonForContent(name) : undefined;
    return secret === undefined
      ? "free"
      : { reason: exclusionSentence({ name, reason: secret }), code: "wouldPublish" };
  }
}

/** The notes of a mirror. It runs for weeks and tries again and again, so it must not repeat itself. */
import { basename } from "node:path";
import { NoSpaceError, RingError } from "../../../client/ring_error.ts";
import { codeOfError } from "../../../protocol/codes.ts";
import { optional } from "../../../protocol/field.ts";
import type { MirrorReport } from "../../../protocol/internal_files/mirror_list.ts";
import { namesText, quoteText } from "../../../protocol/records/name.ts";
import type { MirrorEvent } from "../../../protocol/requests.ts";
import { BoundedMap } from "../../../runtime/bounded_map.ts";
import type { Clock } from "../../../runtime/clock.ts";
import { countText } from "../../../runtime/counts.ts";
import { isFault } from "../../../runtime/system_faults.ts";
import { ignoreFileName } from "../../../sync/folder/excluded_files.ts";
import type { Reason } from "../../../sync/folder/selection.ts";
import { localFailure } from "../../../sync/local_error.ts";
import type { Report } from "../../../sync/report.ts";

/** The same note is printed again after this time, in milliseconds. */
const againMs = 3_600_000;

/** How many notes are remembered. */
const notedMax = 100_000;

/** From this number of files on, a deletion is an event. */
const deletedMin = 10;

/** An event, with the name of its first file in the folder. */
export type NotedEvent = Omit<MirrorEvent, "id">;

/** Why a file is stuck. The code selects the reason in an alarm. */
export type StuckReason = Omit<MirrorReport["stuck"][number], "name">;

/** A file or a folder that is left out. The name of a folder ends in a slash. */
export interface LeftOut {
  readonly name: string;
  readonly reason: Reason;
}

/** The reason for the files that a private folder does not get, apart from temporary ones. */
const privateReason = " of version control";

const notFetchedTexts: Partial<Record<Reason, string>> = {
  ignored: ", ignored on this computer",
  system: " of a system or an editor",
};

/** Prints on stderr what a mirror cannot do, and collects the events for its report. */
export class Notes {
  readonly #report: Report;
  readonly #clock: Clock;
  /** When each note was printed last. */
  readonly #noted = new BoundedMap<string, number>(notedMax);
  readonly #leftOut = new Set<string>();
  /** The reason for all files that are left out. */
  readonly #reason: string;
  #events: NotedEvent[] = [];
  #isClosed = false;

  constructor(report: Report, { isPrivate, clock }: { readonly isPrivate: boolean; readonly clock: Clock }) {
    this.#clock = clock;
    this.#reason = isPrivate ? privateReason : ", not meant for the web";
    this.#report = report;
  }

  /** Stops printing failures. Running transfers fail when the database is closed, and the next start repeats them. */
  [Symbol.dispose](): void {
    this.#isClosed = true;
  }

  /** Prints a note, unless it was printed a short time ago. */
  warn(text: string): void {
    if (this.#isClosed || this.isRecent(text)) return;
    this.#noted.set(text, this.#clock.now());
    this.#report.warn(text);
  }

  /** Prints why a file waits. The long advice of a full server is printed only for the first file. */
  reportWaiting(name: string, { text, error }: { readonly text: string; readonly error: unknown }): void {
    if (!(error instanceof NoSpaceError) || this.isRecent(text)) return this.warn(text);
    if (this.isRecent(error.reason)) return this.warn(`The ring has no disk space for ${quoteText(name)} either`);
    this.warn(text);
    this.#noted.set(error.reason, this.#clock.now());
  }

  /** Whether a note was printed a short time ago. */
  isRecent(text: string): boolean {
    return this.#clock.now() - (this.#noted.get(text) ?? -Infinity) < againMs;
  }

  /** Lets a note be printed again at once: the next time, it is about another change. */
  forget(text: string): void {
    this.#noted.set(text, -Infinity);
  }

  /** Why a file or a folder could not be mirrored. */
  explain(name: string, error: unknown): StuckReason {
    // The error is from SQLite, which has the mirror's state.
    if (isFault(error, "sqliteFull")) {
      const reason = "Cannot save the state of the mirror: the disk with its folder is full, or has failed. " +
        "Free some disk space on this computer";
      return { reason, code: "diskFull" };
    }
    const failure = localFailure(error, `mirror ${name}`);
    const isForbidden = failure instanceof RingError && failure.kind === "forbidden";
    const { code = isForbidden ? "mayNotWrite" : undefined } = codeOfError(failure);
    return { reason: this.#report.explain(failure), ...optional("code", code) };
  }

  reportFailure(name: string, error: unknown): void {
    this.warn(this.explain(name, error).reason);
  }

  /** Prints the names of files and folders that take no part, each of them once. Those of folders end in a slash. */
  reportLeftOut(names: readonly string[], { areClosed = false } = {}): void {
    this.#reportOnce(names, (count) => `Left out ${count}${areClosed ? privateReason : this.#reason}`, adviceFor);
  }

  /** Prints the names of links, pipes and devices, each of them once. */
  reportLinks(names: readonly string[]): void {
    this.#reportOnce(names, (count) => `Left out ${count}, as symbolic links and special files are not mirrored`);
  }

  /** Prints the names of files of the ring that the folder does not get, each of them once. */
  reportNotFetched(files: readonly LeftOut[]): void {
    for (const [reason, group] of Map.groupBy(files, ({ reason }) => reason)) {
      const why = notFetchedTexts[reason] ?? this.#reason;
      const advise = reason === "ignored" ? undefined : adviceFor;
      this.#reportOnce(group.map(({ name }) => name), (count) => `Left ${count} in the ring${why}`, advise);
    }
  }

  #reportOnce(names: readonly string[], begin: (count: string) => string, advise = (_name: string) => ""): void {
    const fresh = [...new Set(names).difference(this.#leftOut)];
    const [first] = fresh;
    if (first === undefined) return;
    for (const name of fresh) this.#leftOut.add(name);
    const count = countText(fresh.length, ["file or folder", "files or folders"]);
    this.#report.warn(`${begin(count)}${namesText(fresh)}${advise(first)}`);
  }

  /** Notes an event. Those of one type become one until they are taken. */
  noteEvent(event: NotedEvent): void {
    if (event.type === "deletion" && event.count < deletedMin) return;
    const same = this.#events.find(({ type, command }) => type === event.type && command === event.command);
    const others = this.#events.filter((other) => other !== same);
    this.#events = [...others, same === undefined ? event : { ...same, count: same.count + event.count }];
  }

  /** The events since the last call. */
  takeEvents(): readonly NotedEvent[] {
    return this.#events.splice(0);
  }
}

function adviceFor(name: string): string {
  return `; to mirror one of them, name it in ${ignoreFileName}: !${lineFor(name)}`;
}

/** How the user decides about a file or a folder that a rule leaves out. */
export function choiceFor(name: string): string {
  return `To mirror it, add !${lineFor(name)} to ${ignoreFileName}; to leave it out, add ${lineFor(name)}`;
}

function lineFor(name: string): string {
  return basename(name) + (name.endsWith("/") ? "/" : "");
}

/** The command that takes back another one. No key may run it. */
export function undoText(command: string | undefined, { hasKey }: { readonly hasKey: boolean }): string {
  return `${hasKey ? "ask the ring's owner to run " : ""}ring undo ${command}`;
}

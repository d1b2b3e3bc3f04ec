/** The notes of a mirror. It runs for weeks and tries again and again, so it must not repeat itself. */
import { basename } from "node:path";
import type { Clock } from "../clock.ts";
import { localFailure } from "../local_error.ts";
import type { Report } from "../report.ts";
import { countText, namesText } from "../words.ts";

/** The same note is printed again after this time, in milliseconds. */
const againMs = 3_600_000;

/** How many notes are remembered. */
const notedMax = 100_000;

/** Prints on stderr what a mirror cannot do. */
export class Notes {
  readonly #report: Report;
  readonly #clock: Clock;
  /** When each note was printed last. */
  readonly #noted = new Map<string, number>();
  readonly #leftOut = new Set<string>();
  /** The reason for all files that are left out. */
  readonly #reason: string;

  constructor(
    report: Report,
    { isPrivate, clock }: { readonly isPrivate: boolean; readonly clock: Clock },
  ) {
    this.#clock = clock;
    this.#reason = isPrivate ? " of version control" : ", not meant for the web";
    this.#report = report;
  }

  /** Prints a note, unless it was printed a short time ago. */
  note(text: string): void {
    const now = this.#clock.now();
    if (now - (this.#noted.get(text) ?? -Infinity) < againMs) return;
    if (this.#noted.size === notedMax) this.#noted.clear();
    this.#noted.set(text, now);
    this.#report.note(text);
  }

  /** Prints why a file or a folder could not be mirrored. */
  noteFailure(name: string, error: unknown): void {
    this.note(this.#report.explain(localFailure(error, `mirror ${name}`)));
  }

  /** Prints the names of files and folders that take no part, each of them once. Those of folders end in a slash. */
  noteLeftOut(names: readonly string[]): void {
    this.#noteOnce(names, (count) => `Left out ${count}${this.#reason}`);
  }

  /** Prints the names of files of the ring that the folder does not get, each of them once. */
  noteNotFetched(names: readonly string[]): void {
    this.#noteOnce(names, (count) => `Left ${count} in the ring${this.#reason}`);
  }

  #noteOnce(names: readonly string[], begin: (count: string) => string): void {
    const fresh = [...new Set(names).difference(this.#leftOut)];
    const [first] = fresh;
    if (first === undefined) return;
    for (const name of fresh) this.#leftOut.add(name);
    const count = countText(fresh.length, ["file or folder", "files or folders"]);
    const example = `!${basename(first)}${first.endsWith("/") ? "/" : ""}`;
    this.#report.note(
      `${begin(count)}${
        namesText(fresh)
      }; to mirror one of them, name it in .ringignore: ${example}`,
    );
  }
}

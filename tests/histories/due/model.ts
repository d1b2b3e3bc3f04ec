/**
 * The model of a rented server that lacks private files. It follows from the events alone: no server is asked which
 * files it lacks.
 */
import { isWithin } from "../names.ts";

/** The rules about due files. `../rules.ts` describes them. */
export type DueRule = "current" | "wholeFolders" | "unaffected" | "dueCopies" | "dueMirrors" | "dueUndo";

/** A rule that does not hold. */
export type DueFinding = readonly [rule: DueRule, text: string];

/** Whether the rented server has a file. With `either`, it may have fetched the file for a command of a client. */
export type Copy = "stored" | "due" | "either";

/** The newest content of a name. */
export interface KnownFile {
  /** Begins with a label, and is different for each edit. */
  readonly text: string;
  readonly copy: Copy;
}

/** The answer that a request has to get. */
export type Outcome = "works" | "fails" | "either";

/** The labels of the contents in a text, such as `[[v12]]`. */
export function labelsIn(text: string): string[] {
  return text.match(/\[\[v\d+\]\]/g) ?? [];
}

/** The files of the ring, and the copies that the rented server has of them. */
export class DueModel {
  readonly files = new Map<string, KnownFile>();
  /** The last contents of the deleted files. */
  readonly trash = new Map<string, KnownFile>();
  /** The names that are no files any more, and whether the rented server has stored that. */
  readonly gone = new Map<string, Copy>();
  /** Whether the server at home is off. */
  isAlone = false;
  /** Whether the owner has forgotten that server since it has stopped. */
  isForgotten = false;
  #edits = 0;

  /** A new content. It is longer than all earlier ones of its kind, so that each edit needs disk space. */
  newText({ isLarge }: { readonly isLarge: boolean }): string {
    return `[[v${++this.#edits}]]`.padEnd((isLarge ? 70_000 : 100) + 10 * this.#edits, "-");
  }

  filesAt(place: string): [name: string, file: KnownFile][] {
    return [...this.files].filter(([name]) => isWithin(name, place));
  }

  write(name: string, file: KnownFile): void {
    if (file.copy !== "due") this.noteMayHave(file.text);
    this.files.set(name, file);
    this.trash.delete(name);
    this.gone.delete(name);
  }

  remove(name: string, copy: Copy): void {
    this.files.delete(name);
    this.gone.set(name, copy);
  }

  /** Notes that the rented server may have a content by now, under any name. */
  noteMayHave(text: string): void {
    for (const known of [this.files, this.trash]) {
      for (const [name, file] of known) {
        if (file.copy === "due" && file.text === text) known.set(name, { text, copy: "either" });
      }
    }
  }

  /** Notes that the rented server has caught up. It may still lack older versions. */
  noteCaughtUp(): void {
    for (const [name, { text }] of this.files) this.files.set(name, { text, copy: "stored" });
    for (const name of this.gone.keys()) this.gone.set(name, "stored");
  }

  /** The outcome of a request at the rented server that needs the contents of these files. */
  outcomeFor(files: readonly (readonly [string, KnownFile])[]): Outcome {
    if (!this.isAlone || files.every(([, { copy }]) => copy === "stored")) return "works";
    return files.some(([, { copy }]) => copy === "due") ? "fails" : "either";
  }

  /** Whether `ring forget` has brought back an older state of a file or folder. No rule applies there. */
  isGivenUp(place: string): boolean {
    const copies = [...this.gone, ...this.files.entries().map(([name, { copy }]) => [name, copy] as const)];
    return this.isForgotten && copies.some(([name, copy]) => copy !== "stored" && isWithin(name, place));
  }
}

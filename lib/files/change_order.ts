/** The order in which many files change if that is not possible at one moment. */
import { placeOf } from "../protocol/internal_files/names.ts";
import { foldersOf, isHeadersFile, toName } from "../protocol/records/name.ts";

/** Whether a file is a web page. */
export function isPage({ name }: { readonly name: string }): boolean {
  return /\.(?:x?html?)$/i.test(name);
}

/** Whether a file protects others: by its passwords, or as the marker of a private folder. */
function protectsOthers({ name }: { readonly name: string }): boolean {
  return isHeadersFile(name) || placeOf(name)?.endsWith("/") === true;
}

/**
 * Divides changes into turns, one after the other. So visitors never get a page without the files that it uses, or a
 * file without the passwords that protect it:
 *
 * 1. deletions that make space: there will be a folder in the place of a file, or a file in the place of its folder,
 * 2. files that protect others,
 * 3. styles, scripts, images and other files,
 * 4. pages,
 * 5. all other deletions, and
 * 6. deletions of files that protected others.
 */
export function orderChanges<Change extends { readonly name: string }>(
  changes: readonly Change[],
  isDeletion: (change: Change) => boolean,
): readonly (readonly Change[])[] {
  const order = new ChangeOrder(isDeletion);
  // Only the turn of a deletion depends on the other changes.
  if (changes.some(isDeletion)) { for (const change of changes) order.note(change); }
  for (const change of changes) order.add(change);
  return order.turns;
}

/** {@linkcode orderChanges} in small steps: first `note` all changes, then `add` them. */
export class ChangeOrder<Change extends { readonly name: string }> {
  readonly #isDeletion: (change: Change) => boolean;
  /** The files that are put, and their folders. */
  readonly #names = new Set<string>();
  readonly #folders = new Set<string>();
  readonly #turns: Change[][] = [];

  constructor(isDeletion: (change: Change) => boolean) {
    this.#isDeletion = isDeletion;
  }

  note(change: Change): void {
    if (this.#isDeletion(change)) return;
    const name = toName(change.name);
    this.#names.add(name);
    for (const folder of foldersOf(name)) this.#folders.add(folder);
  }

  add(change: Change): void {
    (this.#turns[this.#turnOf(change)] ??= []).push(change);
  }

  /** The turns that have changes. */
  get turns(): readonly (readonly Change[])[] {
    return this.#turns.filter((turn) => turn !== undefined);
  }

  #turnOf(change: Change): number {
    if (!this.#isDeletion(change)) return protectsOthers(change) ? 2 : isPage(change) ? 4 : 3;
    const name = toName(change.name);
    const isObstacle = this.#folders.has(name) || foldersOf(name).some((folder) => this.#names.has(folder));
    return isObstacle ? 1 : protectsOthers(change) ? 6 : 5;
  }
}

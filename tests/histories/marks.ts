/**
 * The marks of a ring whose site is `/`. The model takes them from the ring after each step, and checks each change:
 *
 * - A mark ends only with a request to publish, and a copy of a private file gets no more readers (`lost`).
 * - A mark begins only where somebody has asked for privacy. No guess makes one (`guessed`).
 */
import type { ReaderException } from "./exceptions.ts";
import type { Intent, Model, Outcome, Version, Write } from "./model.ts";
import { type Content, isFolder, isWithin, leafOf, mountedFolder } from "./names.ts";
import type { RingPrivacy } from "./ring_privacy.ts";
import { changedNames, isInPrivateFolder, listOf } from "./view.ts";

/** A step, with the model before it. */
export interface Change extends Outcome {
  readonly intent: Intent;
  readonly model: Model;
  /** The privacy of the ring after the step. */
  readonly privacy: RingPrivacy;
}

/** Follows the marks of one history. */
export class Marks {
  /** The findings of the last step. */
  lost: readonly string[] = [];
  guessed: readonly string[] = [];
  readonly #everClosed = new Set<string>();
  readonly #privateContents = new Set<Content>();
  /** The files whose exception an undo or a backup may bring back: nobody has closed them since. */
  readonly #onceOpened = new Set<string>();

  /** Whether a name has ever been marked, or in a private folder. Its older versions may come back private. */
  wasClosed(name: string): boolean {
    return this.#everClosed.values().some((place) => isWithin(name, place));
  }

  follow(change: Change): void {
    const { intent: { closes, keepsOpened }, after, model, privacy } = change;
    for (const name of this.#onceOpened) {
      if (closes !== undefined && isWithin(name, closes) && !keepsOpened) this.#onceOpened.delete(name);
    }
    for (const file of model.files.values()) {
      if (model.isPrivate(file) || model.privacy.hides(file.name)) this.#privateContents.add(file.content);
    }
    const hasMarks = privacy.site === undefined && model.privacy.site === undefined;
    this.lost = hasMarks ? [...findLostMarks(change), ...this.#findExceptions(change), ...findOpenCopies(change)] : [];
    this.guessed = hasMarks ? [...this.#findGuessed(change)] : [];
    for (const place of after.marks.closed) this.#everClosed.add(place);
    for (const name of after.marks.opened) this.#onceOpened.add(name);
  }

  /** The files that have `public-read` without a request. */
  *#findExceptions({ intent, before, after, kind }: Change): Generator<string> {
    for (const name of after.marks.opened) {
      const isKept = before.marks.opened.has(name) &&
        before.files.get(name)?.content === after.files.get(name)?.content;
      const isBack = kind === "recover" || writesOf(intent).some((write) => write.name === name && write.isRestored);
      if (name === intent.opens || (this.#onceOpened.has(name) && (isKept || isBack))) continue;
      // A backup also brings the exceptions of a ring whose folders are no longer private.
      if (after.marks.closed.values().some((place) => isWithin(name, place))) {
        yield `${name} is opened without a request`;
      }
    }
  }

  *#findGuessed(change: Change): Generator<string> {
    for (const place of change.after.marks.closed.difference(change.before.marks.closed)) {
      // An upload marks a `_headers` with passwords, which no visitor gets anyway.
      if ([change.intent.closes, change.intent.closesMeanwhile].includes(place) || leafOf(place) === "_headers") {
        continue;
      }
      if (this.#findReason(place, change) === undefined) {
        yield `${place} is private, although nobody has asked for that`;
      }
    }
  }

  #findReason(place: string, { intent, model, kind, after }: Change): ReaderException | undefined {
    const { mayClose, route } = intent;
    if (mayClose !== undefined) return mayClose;
    const isOfPrivate = ({ source, namesake = source, content = "", isRestored }: Write) =>
      namesake === undefined
        ? (kind === "mirror" || isRestored) && this.#privateContents.has(content)
        : this.wasClosed(namesake.name) || model.privacy.hides(namesake.name);
    const hasCopies = writesOf(intent).some((write) => isWithin(write.name, place) && isOfPrivate(write));
    if (!isFolder(place)) return hasCopies ? "copyStaysPrivate" : undefined;
    const isRouted = route !== undefined && isWithin(place, route.to) &&
      this.wasClosed(route.place + place.slice(route.to.length));
    // An undo and a mirror also bring empty folders.
    const isEmpty = !after.files.keys().some((name) => isWithin(name, place));
    const isBrought = this.#everClosed.has(place) || (isEmpty && kind === "mirror" && this.#everClosed.size > 0);
    return hasCopies || isRouted || isBrought ? "folderOfCopies" : undefined;
  }
}

/** The marks that have ended without a request, and those that a request has not made. */
function* findLostMarks({ intent: { opens, closes, route }, before, after, model, isOk }: Change): Generator<string> {
  for (const place of before.marks.closed.difference(after.marks.closed)) {
    // An upload with `public-read` opens only its own content.
    const isOpened = place === opens && before.files.get(place)?.content === after.files.get(place)?.content;
    if (!isOpened) yield `${place} has lost its mark, although nobody has opened it`;
  }
  if (closes !== undefined && !after.marks.closed.values().some((place) => isWithin(closes, place))) {
    yield `${closes} is not private`;
  }
  if (!isOk || route === undefined || !isFolder(route.to) || !isInPrivateFolder(before, route.place)) return;
  // Later files in a renamed private folder are private, too.
  const isNew = !model.files.keys().some((name) => isWithin(name, route.to)) && !model.folders.made.has(route.to) &&
    after.files.keys().some((name) => isWithin(name, route.to));
  const isClosed = after.marks.closed.values().some((place) => isWithin(route.to, place));
  const isInBucket = [route.place, route.to].some((folder) => folder.startsWith(mountedFolder));
  if (isNew && !isClosed && !isInBucket) yield `the copy ${route.to} of the private folder ${route.place} is public`;
}

/** The copies of private files that more people read than their sources. */
function* findOpenCopies({ intent, before, after, model, privacy }: Change): Generator<string> {
  const isClosed = (source: Version, name: string) =>
    model.isPrivate(source) || (source.name !== name && model.privacy.hides(source.name) && !privacy.hides(name));
  for (const name of changedNames(before, after)) {
    const file = after.files.get(name);
    const fitting = writesOf(intent).filter((write) => write.name === name && write.content === file?.content);
    const sources = fitting.map(({ source, namesake }) => source ?? namesake);
    if (file === undefined || sources.length === 0) continue;
    // The marks and passwords of its own path decide about a version that comes back.
    const isOpen = (source: Version | undefined) =>
      source !== undefined && (source.name !== name || source.isPrivate) && isClosed(source, name) &&
      !file.readers.isSubsetOf(source.isPrivate ? new Set() : model.readersOf(source));
    if (sources.every(isOpen)) yield `${listOf(file.readers)} reads ${name}, a copy of the private ${sources[0]?.name}`;
  }
}

function writesOf({ alternatives = [], otherWrites = [], writes = [] }: Intent): readonly Write[] {
  return [...alternatives, ...otherWrites, ...writes];
}

/** Whether the ring may have to keep visitors from the content of a write. */
export function hasClosedSource({ source }: Write, model: Model): boolean {
  return source !== undefined && (model.marks.wasClosed(source.name) || !model.readersOf(source).has("stranger"));
}

/**
 * The model of published folders that are moved, deleted and brought back, in the ring of a history. It says which
 * publications have to end or begin with a step, and which may. `steps/published_folders.ts` has the exact model of
 * undos, in a ring of its own.
 */
import type { Intent, Model, Outcome } from "./model.ts";
import { isFolder, isWithin, leafOf, mountedFolder, parentOf, site } from "./names.ts";
import type { RingPrivacy } from "./ring_privacy.ts";
import type { Setup } from "./script.ts";
import type { View } from "./view.ts";

/** A step, with the model before it. */
type Change = Outcome & { readonly intent: Intent; readonly model: Model };

/** The kinds of steps that may remove a folder without naming it in their intent. */
const removingKinds = ["rmdir", "purge", "purgeDeleted", "undo", "restore"];

/** Follows the publications of one history. */
export class Publications {
  /** The findings of the last step. */
  wrong: readonly string[] = [];
  /** The folders that stay published under their names, besides the site folder. */
  readonly #kept: readonly string[];
  /** The folders that were published until they were moved or deleted, with the contents that they have had. */
  readonly #ended = new Map<string, Set<string>>();

  constructor({ hasDomain, hasMount }: Pick<Setup, "hasDomain" | "hasMount">) {
    this.#kept = [...hasDomain ? [site.folder] : [], ...hasMount ? [mountedFolder] : []];
  }

  /** The privacy after a step. `asked` is the one that its requests for a permission have led to. */
  follow(change: Change, asked: RingPrivacy): RingPrivacy {
    const { before, after, model, intent: { closes } } = change;
    for (const folder of this.#ended.keys()) {
      if (asked.published.includes(folder) || (closes && isWithin(folder, closes))) this.#ended.delete(folder);
    }
    this.wrong = [];
    if (!asked.isPrivate || change.intent.privacy !== undefined) return asked;
    const ended = asked.published.filter((folder) =>
      isFolder(folder) && before.published.has(folder) && !after.published.has(folder)
    );
    const begun = [...after.published.difference(before.published)].filter((folder) =>
      isFolder(folder) && !asked.published.includes(folder)
    );
    this.wrong = [...this.#checkEnds(change, ended), ...this.#checkBeginnings(change, { ended, begun })];
    for (const folder of ended) {
      const shown = this.#ended.getOrInsert(folder, new Set());
      for (const { name, content } of [...model.files.values(), ...model.ended]) {
        if (isWithin(name, folder)) shown.add(`${content} ${name}`);
      }
    }
    return ended.length + begun.length === 0 ? asked : asked.withPublished({ ended, begun });
  }

  *#checkEnds(change: Change, ended: readonly string[]): Generator<string> {
    const { intent: { removes, route }, kind, isOk, model: { privacy }, before, after } = change;
    for (const folder of privacy.published.filter(isFolder)) {
      const isKept = folder === privacy.site || this.#kept.includes(folder) ||
        isWithin(folder, mountedFolder);
      const isRemoved = removes !== undefined && isFolder(removes) && isWithin(folder, removes);
      // WebDAV deletes the folder that a file replaces, and the parts of a replaced folder that the new one lacks.
      const isReplaced = route !== undefined && isWithin(folder, route.to.replace(/\/?$/, "/")) &&
        namesIn(after, folder).length === 0;
      const mayEnd = !isKept && (isRemoved || isReplaced || removingKinds.includes(kind));
      if (ended.includes(folder) && !mayEnd) yield `${folder} is no longer published`;
      const isGone = isOk && isRemoved && namesIn(before, folder).length > 0;
      if (isGone && !isKept && !ended.includes(folder)) yield `${folder} is gone, and its name stays published`;
    }
  }

  *#checkBeginnings(change: Change, { ended, begun }: Record<"ended" | "begun", readonly string[]>): Generator<string> {
    const { intent: { route, removes, otherWrites = [] }, kind, person, model, before, after } = change;
    const { place = "", to = "" } = route ?? {};
    const newNames = ended.filter((folder) => removes === place && isWithin(folder, place))
      .map((folder) => to + folder.slice(place.length))
      .filter((name) => person.name === "owner" && parentOf(name) === "" && namesIn(before, name).length === 0);
    for (const folder of begun) {
      const shown = ["undo", "restore"].includes(kind) ? this.#ended.get(folder) : undefined;
      const isBack = shown &&
        namesIn(after, folder).every((name) => shown.has(`${after.files.get(name)?.content} ${name}`));
      if (!isBack && !newNames.includes(folder)) yield `${folder} is published without a request`;
    }
    // A key, a marker or a mark uses a name, too. A password may not cover the new name.
    const isUnused = (name: string) =>
      ![
        ...before.markedFolders,
        ...before.marks.closed,
        ...model.guests.values().map(({ grant }) => grant?.place ?? ""),
      ]
        .some((other) => isWithin(other, name)) && !model.folders.wasMade(name) && !isWithin(name, mountedFolder);
    const isPlain = otherWrites.length === 0 && !before.files.keys().some((name) => leafOf(name) === "_headers");
    for (const name of isPlain && !isWithin(place, mountedFolder) ? newNames.filter(isUnused) : []) {
      if (!after.published.has(name)) yield `the rename to ${name} has not kept the folder published`;
    }
  }
}

function namesIn({ files }: View, folder: string): readonly string[] {
  return [...files.keys()].filter((name) => isWithin(name, folder));
}

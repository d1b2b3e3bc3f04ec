/** The model of the folders that exist without files. The step and the earlier state decide which ones may. */
import type { Change } from "./marks.ts";
import type { Intent } from "./model.ts";
import { foldersOf, isWithin, mountedFolder, parentOf } from "./names.ts";
import type { Setup } from "./script.ts";

/**
 * The kinds of steps that can make a public folder, or leave one behind. Deploys make only files, and so do uploads,
 * except over S3.
 */
const makingKinds: ReadonlySet<string> = new Set(
  ("mkdir program link relink placelessLink mirror privateMirror move copy promote delete race private public " +
    "undo restore revert uncover read recover remount setSite endSite").split(" "),
);

/** Follows the folders of one history. */
export class MadeFolders {
  /** The folders that exist even without files. */
  made: ReadonlySet<string>;
  /** The findings of the last step. */
  wrong: readonly string[] = [];
  readonly #everMade = new Set<string>();
  /** The folders that a mirror has ever made or used, and their copies. */
  readonly #mirrored = new Set<string>();

  constructor({ site, hasMount }: Pick<Setup, "site" | "hasMount">) {
    this.made = new Set([...site === undefined ? [] : [site], ...hasMount ? [mountedFolder] : []]);
  }

  /** Whether a folder exists without files, and a mirror may have made it. */
  mayBeOfMirror(folder: string): boolean {
    return this.made.has(folder) && this.#mirrored.has(folder);
  }

  /** Whether a folder, or one in it, has ever existed without files. */
  wasMade(folder: string): boolean {
    return this.#everMade.values().some((made) => isWithin(made, folder));
  }

  follow(change: Change): void {
    const { intent, after, kind, privacy } = change;
    const [made, wrong] = [new Set<string>(), [] as string[]];
    for (const folder of after.markedFolders) {
      const isPrivate = after.marks.closed.has(folder) || (privacy.site !== undefined && privacy.hides(folder));
      const isBucket = parentOf(folder) === "" &&
        intent.writes?.some(({ name, isOverS3 }) => isOverS3 && isWithin(name, folder));
      const isBack = kind === "undelete" && this.#everMade.has(folder);
      if (this.made.has(folder) || isBack || makingKinds.has(kind) || isPrivate || isBucket) made.add(folder);
      else wrong.push(`the folder ${folder} would exist without files, although nobody has made it`);
    }
    for (const folder of made) this.#everMade.add(folder);
    const used = foldersOf(intent.writes?.map(({ name }) => name) ?? []);
    for (const folder of ["mirror", "privateMirror"].includes(kind) ? [...used, ...made.difference(this.made)] : []) {
      this.#mirrored.add(folder);
    }
    for (const folder of [...this.#mirrored]) this.#mirrored.add(routed(folder, intent) ?? folder);
    [this.made, this.wrong] = [made, wrong];
  }
}

/** The name that a folder gets in a move or a copy; `undefined` if it takes no part. */
function routed(folder: string, { route }: Intent): string | undefined {
  return route && isWithin(folder, route.place) ? route.to + folder.slice(route.place.length) : undefined;
}

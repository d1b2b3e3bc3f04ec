/**
 * The model of the promise "no write opens what has a password, unless `_headers` says so", for rings with a site
 * folder. It demands the refusal of such a write, and allows no other.
 */
import type { Exception } from "./exceptions.ts";
import { type Files, type Intent, type Model, PlaceRules, type Write } from "./model.ts";
import { type Content, isWithin, leafOf, mountedFolder, openedBy, parentOf, passwordIn } from "./names.ts";
import type { RingPrivacy } from "./ring_privacy.ts";
import type { View } from "./view.ts";

type File = { readonly content: Content; readonly isData?: boolean };

/** The public folders of a ring with a site folder, at one moment. */
class PublicFiles {
  readonly files: ReadonlyMap<string, File>;
  /** With the private files: a `_headers` at the top of the ring counts, too. */
  readonly #all: ReadonlyMap<string, File>;
  readonly #rules: PlaceRules;
  readonly #site: string;

  constructor(files: ReadonlyMap<string, File>, { privacy, rules }: { privacy: RingPrivacy; rules: PlaceRules }) {
    this.files = new Map([...files].filter(([name]) => !privacy.hides(name)));
    this.#all = files;
    this.#rules = new PlaceRules(files, rules);
    this.#site = privacy.site ?? "";
  }

  hasPassword(name: string): boolean {
    return !this.#rules.byPassword(name, this.#site).has("stranger");
  }

  /** The files that everybody reads, although no `_headers` says `! Basic-Auth` for them. */
  get undeclared(): (readonly [string, Content])[] {
    const opened = [...this.#all].flatMap(([name, { content }]) => {
      const folder = this.#rules.hasPasswords(name) && !name.startsWith(mountedFolder) ? openedBy(content) : undefined;
      return folder === undefined ? [] : { top: parentOf(name), folder: parentOf(name) + folder };
    });
    const isDeclared = (name: string) =>
      opened.some(({ top, folder }) => {
        const address = top === this.#site && !isWithin(name, top) ? top + name : name;
        return isWithin(address, top) && isWithin(`${address}/`, folder);
      });
    return [...this.files].filter(([name]) => !this.hasPassword(name) && !isDeclared(name))
      .map(([name, { content }]) => [name, content]);
  }
}

/** The model before a step. */
type Earlier = Pick<Model, "files" | "rules" | "privacy">;

/** A step of this kind, with its writes, and the model and the view before it. */
interface Played {
  readonly kind: string;
  readonly writes: readonly Write[];
  readonly earlier: Earlier;
  readonly view: View;
}

/** Follows the versions that have had a password, and those that were public. */
export class KeptPasswords {
  /** Each as `NAME CONTENT`. */
  readonly #werePublic = new Set<string>();
  readonly #hadPassword = new Set<string>();
  /** The versions of the site's folder that have ended with a password, each as `NAME STAMP`. */
  readonly #endedWithPassword = new Set<string>();

  /**
   * The exception that lets the ring refuse a step. The undo of the last change returns to a state that it has allowed.
   */
  findObstacle({ writes = [], returnsTo }: Intent, model: Model): Exception | undefined {
    if (model.privacy.site === undefined || returnsTo !== undefined) return undefined;
    const mayOpen = [writes, writes.filter(({ optional }) => !optional)].some((made) => this.#mayOpen(made, model));
    return mayOpen ? "keptPassword" : undefined;
  }

  #mayOpen(writes: readonly Write[], model: Model): boolean {
    const files = new Map<string, File>(model.files);
    for (const { name, content } of writes) {
      if (content === undefined) files.delete(name);
      else files.set(name, { content });
    }
    const [before, after] = [new PublicFiles(model.files, model), new PublicFiles(files, model)];
    const open = [...after.files.keys()].filter((name) => !after.hasPassword(name));
    // The consent has to be for the folder of the password.
    const isConsent = ({ name, content = "" }: Write) =>
      openedBy(content) !== undefined && openedBy(content) === passwordIn(model.files.get(name)?.content ?? "")?.folder;
    const hasConsent = writes.every((write) => leafOf(write.name) !== "_headers" || isConsent(write));
    if (!hasConsent && open.some((name) => leafOf(name) !== "_headers" && before.hasPassword(name))) return true;
    const hadPassword = ({ source }: Write) =>
      source !== undefined &&
      (before.hasPassword(source.name) || this.#hadPassword.has(`${source.name} ${source.content}`));
    return after.undeclared.some(([name]) => writes.some((write) => write.name === name && hadPassword(write)));
  }

  /** Follows a step. Returns the files that it has opened without consent. */
  follow(model: Model, step: Played): string[] {
    const { earlier } = step;
    const found = earlier.privacy.site !== undefined && model.privacy === earlier.privacy
      ? [...this.#findOpened(model, step)]
      : [];
    this.#noteEnds(earlier, model.files);
    for (const file of model.files.values()) {
      const { name, content } = file;
      if (model.readersOf(file).has("stranger")) this.#werePublic.add(`${name} ${content}`);
      const hasPassword = !model.rules.byPassword(name, model.privacy.site ?? "").has("stranger");
      if (hasPassword || passwordIn(content)) this.#hadPassword.add(`${name} ${content}`);
    }
    return found;
  }

  #noteEnds({ files, rules, privacy: { site } }: Earlier, after: Files): void {
    for (const { name, stamp } of files.values()) {
      const hasEnded = site !== undefined && isWithin(name, site) && after.get(name)?.stamp !== stamp;
      if (hasEnded && !rules.byPassword(name, site).has("stranger")) this.#endedWithPassword.add(`${name} ${stamp}`);
    }
  }

  *#findOpened(model: Model, { earlier, view, kind, writes }: Played) {
    const [before, after] = [new PublicFiles(earlier.files, earlier), new PublicFiles(model.files, model)];
    // A `_headers` that is uploaded by itself is accepted if it gives a public file a password.
    const addsPassword = !["sync", "publish", "undo", "restore", "undelete"].includes(kind) &&
      after.files.keys().some((name) =>
        leafOf(name) !== "_headers" && !before.hasPassword(name) && after.hasPassword(name)
      );
    // A bucket keeps no versions.
    for (const [name, content] of after.undeclared.filter(([name]) => !name.startsWith(mountedFolder))) {
      const wasPublic = this.#werePublic.has(`${name} ${content}`);
      const mayOpen = leafOf(name) === "_headers" || addsPassword || (kind === "undo" && wasPublic);
      // A folder from a bucket replaces another one in steps: the first one deletes that with its `_headers`.
      const file = model.files.get(name);
      // The upload of a race may come after the other step, which has then opened nothing.
      const isRaced = kind === "race" && !earlier.files.has(name) &&
        writes.some((write) => write.name === name && write.source === undefined);
      const isLater = isRaced || (file?.isFromBucket && file !== earlier.files.get(name));
      if (before.hasPassword(name) && !isLater && !mayOpen) yield `${name} has lost its password`;
      if (before.files.get(name)?.content === content) continue;
      const { source, isUploaded } = writes.findLast((write) => write.name === name && write.content === content) ?? {};
      if (source === undefined || isUploaded) continue;
      const isSource = ({ name, stamp }: { name: string; stamp: string }) =>
        name === source.name && stamp === source.stamp;
      const hadPassword = earlier.files.values().some(isSource)
        ? before.files.has(source.name) && before.hasPassword(source.name)
        : view.stored.some(isSource) && this.#endedWithPassword.has(`${source.name} ${source.stamp}`);
      if (hadPassword) yield `everybody reads ${content} at ${name}, which had a password at ${source.name}`;
    }
  }
}

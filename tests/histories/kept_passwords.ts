/**
 * The model of the promise "no write opens what has a password, unless `_headers` says so". It demands the refusal
 * of such a write, and allows no other.
 *
 * An uploaded document is opened if its site has its content only under a password, or if a password is idle. The usual
 * names of a history have no page beside its folder, and no data of a page: `steps/slipped_deploy.ts` has those.
 */
import type { Exception } from "./exceptions.ts";
import { type Files, type Intent, type Model, PlaceRules, type Write } from "./model.ts";
import { asset, type Content, isWithin, leafOf, mountedFolder, openedBy, parentOf, passwordIn } from "./names.ts";
import type { RingPrivacy } from "./ring_privacy.ts";
import type { View } from "./view.ts";

type File = { readonly content: Content; readonly isData?: boolean };

/** Whether a file is no script, and has no rules. */
function isDocument(name: string): boolean {
  return ![asset, "_headers", "_redirects"].includes(leafOf(name));
}

/** The files that only a password keeps from visitors, or nothing, at one moment. */
class PublicFiles {
  readonly files: ReadonlyMap<string, File>;
  /** With the private files: a `_headers` at the top of the ring counts, too. */
  readonly #all: ReadonlyMap<string, File>;
  readonly #rules: PlaceRules;
  readonly #site: string;

  constructor(files: ReadonlyMap<string, File>, { privacy, rules }: { privacy: RingPrivacy; rules: PlaceRules }) {
    this.files = new Map([...files].filter(([name]) => !privacy.hides(name) && rules.markOf(name) === undefined));
    this.#all = files;
    this.#rules = new PlaceRules(files, rules);
    this.#site = privacy.site ?? "";
  }

  hasPassword(name: string): boolean {
    return !this.#rules.byPassword(name, this.#site).has("stranger");
  }

  /** Whether the password of a file is one that a folder outside the site has set itself. */
  hasOwnPassword(name: string): boolean {
    const top = this.#rules.hasPasswords(name) ? parentOf(name) : this.#rules.nearestPassword(name, this.#site)?.site;
    return Boolean(top) && !top?.startsWith(this.#site);
  }

  /** Whether a file has the password of another rule than in `before`, so that another member reads it. */
  hasFallenBack(name: string, before: PublicFiles): boolean {
    const [was, now] = [before, this].map((side) => side.#rules.nearestPassword(name, side.#site));
    if (was === undefined || now === undefined || was.member === now.member) return false;
    const folderIn = (side: PublicFiles) => passwordIn(side.#all.get(`${was.site}_headers`)?.content ?? "")?.folder;
    return was.site !== now.site || folderIn(before) !== folderIn(this);
  }

  /** The files in the site of a name that have a content under a password; none if everybody reads it there. */
  protectedCopies(name: string, content: Content | undefined): string[] {
    const site = this.#site && name.slice(0, name.indexOf("/") + 1);
    const copies = [...this.files].filter(([other, file]) =>
      file.content === content && isWithin(other, site) && !other.startsWith(mountedFolder)
    ).map(([other]) => other);
    return copies.every((other) => this.hasPassword(other)) ? copies : [];
  }

  /** The passwords, each with the folder of its `_headers`, the folder that it names, and the files that it matches. */
  get passwords(): { top: string; folder: string; matches: string[] }[] {
    return [...this.#all].flatMap(([headers, { content }]) => {
      const [top, folder] = [parentOf(headers), passwordIn(content)?.folder];
      if (folder === undefined || !this.#rules.hasPasswords(headers)) return [];
      const matches = [...this.#all.keys()].filter((name) =>
        !leafOf(name).startsWith("_") && this.#rules.nearestPassword(name, this.#site)?.site === top
      );
      return { top, folder, matches };
    });
  }

  /** The files that everybody reads. */
  get open(): (readonly [string, Content])[] {
    return [...this.files].filter(([name]) => !this.hasPassword(name)).map(([name, { content }]) => [name, content]);
  }

  /** Whether a `_headers` says `! Basic-Auth` for a file. A folder's own password ends by none outside the file's. */
  hasConsent(name: string, { wasOwn }: { wasOwn: boolean }): boolean {
    return this.#all.entries().some(([headers, { content }]) => {
      const [top, folder] = [parentOf(headers), openedBy(content)];
      if (folder === undefined || !this.#rules.hasPasswords(headers) || top.startsWith(mountedFolder)) return false;
      const isOutside = top === "" || !isWithin(name, top);
      if (wasOwn && isOutside && !name.startsWith(mountedFolder)) return false;
      const address = top === this.#site && isOutside ? top + name : name;
      return isWithin(address, top) && isWithin(`${address}/`, top + folder);
    });
  }
}

/** Whether a step uploads protected content to other readers, or a document while a password is idle. */
function mayOpenUpload(writes: readonly Write[], { before, after }: Record<"before" | "after", PublicFiles>): boolean {
  const uploads = writes.filter(({ name, content, source, isUploaded }) =>
    content !== undefined && (!source || isUploaded) && after.files.has(name)
  );
  const isWritten = (name: string) => writes.some((write) => write.name === name);
  const repeats = ({ name, content }: Write) =>
    before.protectedCopies(name, content).some((copy) => !after.hasPassword(name) || isWritten(copy));
  if (uploads.some(repeats)) return true;
  const documents = uploads.map(({ name }) => name).filter(isDocument);
  const open = documents.filter((name) => !after.hasPassword(name));
  const earlier = before.passwords;
  return after.passwords.some(({ top, folder, matches }) => {
    const was = earlier.find((other) => other.top === top && other.folder === folder);
    const repeatsFolder = folder !== "" && `/${top}`.endsWith(`/${folder}`);
    if (matches.length === 0 && was === undefined && open.length > 0) return true;
    if (matches.length === 0 && repeatsFolder && documents.some((name) => isWithin(name, top))) return true;
    const lost = was?.matches.filter((name) => isDocument(name) && !after.files.has(name)) ?? [];
    const isPage = (name: string) => name.endsWith(".html");
    const left = matches.filter((name) =>
      (lost.some(isPage) ? isPage(name) : isDocument(name)) &&
      !(name === `${top}${folder}index.html` && isWritten(name))
    );
    return lost.length > 0 && left.length === 0 && documents.some((name) => !before.files.has(name));
  });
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
  /** The public versions that have ended with a password, each as `NAME STAMP`, and whether that was their folder's own. */
  readonly #endedWithPassword = new Map<string, boolean>();

  /**
   * The exception that lets the ring refuse a step. The undo of the last change returns to a state that it has allowed.
   */
  findObstacle({ writes = [], returnsTo }: Intent, model: Model): Exception | undefined {
    if (returnsTo !== undefined) return undefined;
    const mayOpen = [writes, writes.filter(({ optional }) => !optional)].some((made) => this.#mayOpen(made, model));
    return mayOpen ? "keptPassword" : undefined;
  }

  #mayOpen(writes: readonly Write[], model: Model): boolean {
    const files = new Map<string, File>(model.files);
    for (const { name, content, source, isUploaded } of writes) {
      if (content === undefined) files.delete(name);
      else files.set(name, { content, isData: source?.isData === true && !isUploaded });
    }
    const [before, after] = [new PublicFiles(model.files, model), new PublicFiles(files, model)];
    const open = after.open.map(([name]) => name);
    // The consent has to be for the folder of the password.
    const isConsent = ({ name, content = "" }: Write) =>
      openedBy(content) !== undefined && openedBy(content) === passwordIn(model.files.get(name)?.content ?? "")?.folder;
    const hasConsent = writes.every((write) => leafOf(write.name) !== "_headers" || isConsent(write));
    if (!hasConsent && open.some((name) => leafOf(name) !== "_headers" && before.hasPassword(name))) return true;
    if (after.files.keys().some((name) => after.hasFallenBack(name, before))) return true;
    if (mayOpenUpload(writes, { before, after })) return true;
    const hadPassword = ({ source }: Write) =>
      source !== undefined &&
      (before.hasPassword(source.name) || this.#hadPassword.has(`${source.name} ${source.content}`));
    // The `_headers` of an older version may be gone, and the ring refuses in doubt.
    const mayBeOwn = ({ source }: Write) =>
      source !== undefined &&
      (model.files.get(source.name)?.stamp === source.stamp
        ? before.hasOwnPassword(source.name)
        : !isWithin(source.name, model.privacy.site ?? ""));
    return writes.some((write) =>
      open.includes(write.name) && hadPassword(write) && !after.hasConsent(write.name, { wasOwn: mayBeOwn(write) })
    );
  }

  /** Follows a step. Returns the files that it has opened without consent. */
  follow(model: Model, step: Played): string[] {
    const { earlier } = step;
    const found = model.privacy === earlier.privacy ? [...this.#findOpened(model, step)] : [];
    this.#noteEnds(earlier, model.files);
    for (const file of model.files.values()) {
      const { name, content } = file;
      if (model.readersOf(file).has("stranger")) this.#werePublic.add(`${name} ${content}`);
      const hasPassword = !model.rules.byPassword(name, model.privacy.site ?? "").has("stranger");
      if (hasPassword || passwordIn(content)) this.#hadPassword.add(`${name} ${content}`);
    }
    return found;
  }

  #noteEnds(earlier: Earlier, after: Files): void {
    const before = new PublicFiles(earlier.files, earlier);
    for (const { name, stamp } of earlier.files.values()) {
      if (!before.files.has(name) || after.get(name)?.stamp === stamp) continue;
      if (before.hasPassword(name)) this.#endedWithPassword.set(`${name} ${stamp}`, before.hasOwnPassword(name));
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
    for (const [name, content] of after.open.filter(([name]) => !name.startsWith(mountedFolder))) {
      const wasPublic = this.#werePublic.has(`${name} ${content}`);
      const mayOpen = leafOf(name) === "_headers" || addsPassword || (kind === "undo" && wasPublic);
      // A folder from a bucket replaces another one in steps: the first one deletes that with its `_headers`.
      const file = model.files.get(name);
      // The upload of a race may come after the other step, which has then opened nothing.
      const isRaced = kind === "race" && !earlier.files.has(name) &&
        writes.some((write) => write.name === name && write.source === undefined);
      const isLater = isRaced || (file?.isFromBucket && file !== earlier.files.get(name));
      const isLost = before.hasPassword(name) && !after.hasConsent(name, { wasOwn: before.hasOwnPassword(name) });
      if (isLost && !isLater && !mayOpen) yield `${name} has lost its password`;
      if (before.files.get(name)?.content === content) continue;
      const { source, isUploaded } = writes.findLast((write) => write.name === name && write.content === content) ?? {};
      // The folder of another deploy is another site. Programs that write file by file may delete the copy first.
      const isKept = (copy: string) =>
        isWithin(name, /^deploy (.*)/.exec(earlier.files.get(copy)?.putBy ?? "")?.[1] ?? "") &&
        (kind === "sync" || model.files.get(copy)?.content === content);
      const isRepeated = source === undefined && kind !== "race" && isDocument(name) &&
        before.protectedCopies(name, content).some(isKept) && !before.open.some(([, other]) => other === content);
      if (isRepeated && !after.hasConsent(name, { wasOwn: false })) {
        yield `everybody reads ${content} at ${name}, which the site had only under a password`;
      }
      if (source === undefined || isUploaded) continue;
      const isSource = ({ name, stamp }: { name: string; stamp: string }) =>
        name === source.name && stamp === source.stamp;
      const isCurrent = earlier.files.values().some(isSource);
      const hadPassword = isCurrent
        ? before.files.has(source.name) && before.hasPassword(source.name)
        : !earlier.privacy.hides(source.name) && view.stored.some(isSource) &&
          this.#endedWithPassword.has(`${source.name} ${source.stamp}`);
      const wasOwn = isCurrent
        ? before.hasOwnPassword(source.name)
        : this.#endedWithPassword.get(`${source.name} ${source.stamp}`) === true;
      if (hadPassword && !after.hasConsent(name, { wasOwn })) {
        yield `everybody reads ${content} at ${name}, which had a password at ${source.name}`;
      }
    }
  }
}

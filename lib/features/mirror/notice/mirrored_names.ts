/**
 * Applies the selection (`lib/sync/folder/selection.ts`) to the names of a mirror, in both directions. Events name
 * single files, so this remembers the reasons of their folders.
 */
import { existsSync } from "node:fs";
import { basename, dirname } from "node:path";
import { confidentialIn } from "../../../file_kinds/confidential.ts";
import { type ExclusionReason, isForNewFiles, type UploadedFolder } from "../../../file_kinds/excluded_names.ts";
import { foldersAbove, foldersOf, foldersOfAll, isWithin, parentOf } from "../../../protocol/records/name.ts";
import { databaseOf, isLog } from "../../../file_kinds/sqlite_files.ts";
import { Turns } from "../../../runtime/turn.ts";
import { ifFound } from "../../../storage/system/data_directory.ts";
import { ignoreFileName, readConfidential } from "../../../sync/folder/excluded_files.ts";
import { ListedPaths, privateListName } from "../../../sync/folder/private_list.ts";
import { readIgnoreFile, type Reason, Selection, type SelectionOptions } from "../../../sync/folder/selection.ts";
import { exists } from "../../../sync/folder/write_file.ts";
import type { MirrorParts } from "../note/bookkeeping.ts";
import type { MirrorState } from "../note/state.ts";
import type { LeftOut, Notes } from "../report/notes.ts";
import { isMirror } from "../start/nested_mirrors.ts";
import { factsOf, type LocalTree } from "./local_tree.ts";
import { mirrorFolder } from "../../../sync/folder/mirror_folder.ts";
import type { MirroredRing } from "./mirrored_ring.ts";

type Options = Omit<SelectionOptions, "prefix" | "isMirror"> & Pick<MirrorParts, "tree" | "state" | "ring" | "notes">;

/** The names of one mirror. */
export class MirroredNames {
  readonly #tree: LocalTree;
  readonly #state: MirrorState;
  readonly #ring: MirroredRing;
  readonly #notes: Notes;
  readonly #options: SelectionOptions & Pick<UploadedFolder, "hasFile">;
  #selection: Selection | undefined;
  #version = "";
  #ignored: string;
  /** The audiences that the selection has, and its test for closed names. */
  #audiences: { readonly text: string; readonly isClosed?: SelectionOptions["isClosed"] } = { text: "" };
  /** The folders that are left out because of an entry, such as those with the data of ring servers. */
  readonly #marked = new Map<string, ExclusionReason>();
  /** The folders that are mirrors themselves. */
  readonly #inner = new Set<string>();
  /** The ignored databases whose logs are left out. */
  readonly #databases = new Set<string>();
  /** How many of those mirrors and databases have gone, so that more files take part. */
  readonly #gone = { mirrors: 0, databases: 0 };
  /** The new names of renamed files that take part only because the ring has them. */
  readonly #admitted = new Set<string>();
  /** The same for the files of a closed folder, until the mirror has learnt that its new name is closed, too. */
  readonly #carried = new Set<string>();
  /** The reasons for the folders that were asked about since {@linkcode refresh}. */
  readonly #folders = new Map<string, Reason | undefined>();

  constructor({ tree, state, ring, notes, ...options }: Options) {
    this.#options = {
      ...options,
      prefix: "",
      isMirror: true,
      hasFile: (name) => existsSync(tree.pathOf(name)),
      isClosed: (name) => this.isClosed(name),
      refusesPasswords: (name) => ring.audiences.obeysPasswords(name),
    };
    this.#tree = tree;
    this.#state = state;
    this.#ring = ring;
    this.#notes = notes;
    this.#ignored = state.fact("ignored");
  }

  /** The lines of `.ringignore` that count, as one text. */
  get ignored(): string {
    return this.#ignored;
  }

  /** The audiences that count, as a text. Other files take part when it changes, but none is doubted. */
  get audiences(): string {
    return this.#audiences.text;
  }

  /** Whether a mirror that is not private judges a name as a private one does. */
  isClosed(name: string): boolean {
    return this.#audiences.isClosed?.(name) === true;
  }

  /** A text that changes when other files may take part. */
  get version(): string {
    const [{ scope }, { mirrors, databases }] = [this.#options, this.#gone];
    return (scope === "site" ? "" : `${scope} `) + this.#version + "+".repeat(mirrors) + "-".repeat(databases);
  }

  /**
   * Reads `.ringignore` if it has changed. In a git repository, the last rules outlast the file: `git stash -u` and
   * `git clean` remove it, and may leave the files that it lists.
   *
   * @throws {LocalError} if it cannot be read.
   */
  async refresh(): Promise<void> {
    this.#folders.clear();
    const { audiences } = this.#ring;
    if (audiences.text !== this.audiences) this.#audiences = { text: audiences.text, isClosed: audiences.closedRule() };
    for (const name of this.#admitted) {
      if (this.#state.findFile(name) || !this.#tree.findFacts(name)) this.#admitted.delete(name);
    }
    for (const name of this.#carried) {
      if (this.isClosed(name) || !this.#tree.findFacts(name)) this.#carried.delete(name);
    }
    for (const name of this.#inner) {
      if (isMirror(this.#tree.pathOf(name))) continue;
      this.#inner.delete(name);
      if (this.#reasonFor(name, "/") === undefined) this.#gone.mirrors++;
    }
    for (const name of this.#databases) {
      if (this.#tree.findFacts(name) !== undefined) continue;
      this.#databases.delete(name);
      this.#gone.databases++;
    }
    const { root } = this.#tree;
    const found = this.#readVersion();
    const isKept = found === "" && this.#ignored !== "" && isInRepository(root);
    if (isKept) {
      this.#notes.warn(
        `${ignoreFileName} is gone, perhaps through git, but its rules still apply. ` +
          `To remove them, create an empty ${ignoreFileName}`,
      );
    }
    const version = isKept ? this.#version || "kept" : found;
    if (this.#selection !== undefined && version === this.#version) return;
    if (!isKept) this.#ignored = (await readIgnoreFile(root)).join("\n");
    this.#selection = new Selection(this.#ignored === "" ? [] : this.#ignored.split("\n"), this.#options);
    this.#version = version;
  }

  /** The selection that other lines of `.ringignore` would make. */
  withLines(lines: readonly string[]): Selection {
    return new Selection(lines, this.#options);
  }

  /**
   * Returns a test for a known file, or a folder with its slash: whether one of these texts of `.ringignore` leaves it
   * out.
   */
  coverageOf(texts: readonly string[]): (name: string) => boolean {
    const selections = texts.map((text) => this.withLines(text.split("\n")));
    return (name) =>
      [...foldersAbove(name), name, databaseOf(name)].filter((place) => place !== "")
        .flatMap((place) => selections.map((selection) => selection.reasonForName(place)))
        .some((reason) => reason !== undefined && !isOnlyIfNew(reason));
  }

  /** The facts of `.ringignore`, or of the file that it links to, as a text; empty if there is none. */
  #readVersion(): string {
    const found = this.#tree.look(ignoreFileName);
    if (found.type !== "link") return found.type === "absent" ? "" : JSON.stringify(found);
    const target = ifFound(() => Deno.statSync(this.#tree.pathOf(ignoreFileName)));
    return JSON.stringify(target === undefined ? found : factsOf(target));
  }

  /** Notes that the folder has this name: it may be a reason to leave out its parent. */
  noteName(name: string): void {
    const parent = parentOf(name);
    if (parent !== "" && basename(name) === mirrorFolder && isMirror(this.#tree.pathOf(parent))) {
      this.#inner.add(parent);
      this.#folders.clear();
    }
    const reason = this.#selection?.reasonForFolder(parent, [basename(name)]);
    if (reason === undefined) return;
    this.#marked.set(parent, reason);
    this.#folders.clear();
  }

  /**
   * Lets a file take part that the ring has under its old name. Returns whether it may: a closed folder has files that
   * were never meant for a site, so these follow only a rename that the ring keeps private.
   */
  admit(name: string, { from }: { readonly from: string }): boolean {
    const isClosed = this.isClosed(from);
    const may = isClosed ? this.#staysClosed({ from, to: name }) : isOnlyIfNew(this.#reasonFor(name, ""));
    if (may) (isClosed ? this.#carried : this.#admitted).add(name);
    return may;
  }

  /** Whether a file moves with a folder that has got a new name in its parent, in a ring whose marks follow it. */
  #staysClosed({ from, to }: Readonly<Record<"from" | "to", string>>): boolean {
    const [before, after] = [foldersOf(from), foldersOf(to)];
    const index = before.findIndex((folder, index) => folder !== after[index]);
    const [old, fresh] = [before[index], after[index]];
    if (old === undefined || fresh === undefined || from.slice(old.length) !== to.slice(fresh.length)) return false;
    return this.#ring.audiences.hasMarks && this.#tree.look(old).type === "absent" && !this.#state.hasFolder(fresh);
  }

  /** Whether a name would take part in a closed folder, although this one is open. */
  isForClosed(name: string): boolean {
    return this.audiences !== "" && !this.isClosed(name) && this.#selection?.isForPrivate(name) === true;
  }

  /** Why a file is left out; `undefined` if it takes part. */
  reasonForFile(name: string): Reason | undefined {
    const reason = this.#isIgnoredLog(name) ? "ignored" : this.#reasonFor(name, "");
    const isKnown = isOnlyIfNew(reason) &&
      (this.#state.findFile(name) !== undefined || this.#ring.hasNew(name) || this.#admitted.has(name));
    return isKnown || (reason !== "ignored" && this.#carried.has(name)) ? undefined : reason;
  }

  /** Why all files in a folder are left out; `undefined` if some may take part. */
  reasonForFolder(name: string): Reason | undefined {
    const reason = this.#reasonFor(name, "/");
    return isOnlyIfNew(reason) && this.#state.hasFolder(name) ? undefined : reason;
  }

  /** Whether `.ringignore` lists all that a folder may have, as `priv/*` does. */
  ignoresAllIn(folder: string): boolean {
    return folder !== "" && this.#selection?.ignoresAllIn(`${folder}/`) === true;
  }

  /** Whether a system or an editor has left a file, such as `.DS_Store`. A folder with only such files is empty. */
  isLitter(name: string): boolean {
    return this.reasonForFile(name) === "system";
  }

  /** The outermost part of a file's name that is left out; `undefined` if the file takes part. */
  findLeftOut(name: string): LeftOut | undefined {
    const reason = this.reasonForFile(name);
    if (reason === undefined) return undefined;
    const folder = foldersOf(name).find((folder) => this.#reasonFor(folder, "/") === reason);
    return { name: folder === undefined ? name : `${folder}/`, reason };
  }

  /**
   * Why a file of the folder must not be sent, although its name takes part.
   *
   * @throws An error of the system if the file cannot be read.
   */
  reasonForContent(name: string, bytes?: Uint8Array): ExclusionReason | undefined {
    const path = this.#tree.pathOf(name);
    const info = Deno.statSync(path);
    this.#selection?.refreshSecrets();
    return this.#selection?.reasonForFile(info) ??
      this.#selection?.reasonForContent(
        name,
        bytes ? { confidential: confidentialIn(bytes, path), bytes } : readConfidential(path, info.size),
      );
  }

  /**
   * The private paths that these files are in, by the lists in their folders and above. The names are those in the
   * ring.
   *
   * @throws {LocalError} if a list cannot be read.
   */
  async findListed(names: readonly string[]): Promise<Record<"places" | "moved", string[]>> {
    const listed = new ListedPaths();
    if (names.length > 0) await listed.add(this.#tree.root, this.#ring.nameInRing(""));
    const turns = new Turns();
    for (const folder of foldersOfAll(names)) {
      if (turns.isOver) await turns.share();
      if (this.#tree.look(`${folder}/${privateListName}`).type === "absent") continue;
      await listed.add(this.#tree.pathOf(folder), this.#ring.nameInRing(`${folder}/`));
    }
    const isUsed = (place: string) => names.some((name) => isWithin(this.#ring.nameInRing(name), place));
    return { places: [...listed.places].filter(isUsed), moved: [...listed.moved].filter(isUsed) };
  }

  /**
   * Whether a file is the log of an ignored database on this disk. The log of another machine would destroy its rows.
   */
  #isIgnoredLog(name: string): boolean {
    if (!isLog(name)) return false;
    const database = databaseOf(name);
    if (this.#reasonFor(database, "") !== "ignored" || this.#tree.findFacts(database) === undefined) return false;
    this.#databases.add(database);
    return true;
  }

  /** The strongest reason to leave out a name or one of its folders. `ending` is a slash for a folder. */
  #reasonFor(name: string, ending: "" | "/"): Reason | undefined {
    const parent = parentOf(name);
    const marked = this.#marked.get(parent) ?? this.#marked.get(name);
    if (marked !== undefined) return marked;
    if (parent === "" && [mirrorFolder, ignoreFileName].includes(name.toLowerCase())) return "ignored";
    if (parent !== "" && !this.#folders.has(parent)) {
      this.#folders.set(parent, this.#reasonFor(parent, "/"));
    }
    const above = this.#folders.get(parent);
    if (above !== undefined && !isOnlyIfNew(above)) return above;
    const reason = this.#selection?.reasonForName(name + ending) ?? above;
    return reason ?? (this.#inner.has(name) ? "mirror" : undefined);
  }
}

/** Whether a folder, or one above it, has `.git`. A site is often a subfolder of its repository. */
function isInRepository(folder: string): boolean {
  const parent = dirname(folder);
  return exists(`${folder}/.git`) || (parent !== folder && isInRepository(parent));
}

/** Whether files are left out for this reason only while the ring does not have them. */
function isOnlyIfNew(reason: Reason | undefined): boolean {
  return reason !== undefined && reason !== "ignored" && isForNewFiles(reason);
}

/** The {@linkcode MirroredNames.version} that the same rules have at the next start, when nothing has gone yet. */
export function versionAtStart(version: string): string {
  return version.replace(/[+-]+$/, "");
}

/** Whether only ignored databases have gone between two versions. */
export function differByDatabases(one: string, other: string): boolean {
  return one.replace(/-+$/, "") === other.replace(/-+$/, "");
}

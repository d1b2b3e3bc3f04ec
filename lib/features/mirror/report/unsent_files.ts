/**
 * Finds the files that new lines of `.ringignore` leave out before the ring has them. People ignore a folder in order
 * to delete it, so the mirror and the status name them. They are no problem: people also ignore what is to stay here.
 * The same goes for a folder that is renamed to an ignored name, and so is deleted on all other machines.
 *
 * The state has the checked lines: those that left out no such file. The report ends when the files are gone, when
 * their line is gone, or when a comment in `.ringignore` says that they belong only here.
 */
import { fitText } from "../../../protocol/internal_files/mirror_list.ts";
import { isForNewFiles } from "../../../file_kinds/excluded_names.ts";
import { databaseOf } from "../../../file_kinds/sqlite_files.ts";
import type { MirrorReport } from "../../../protocol/requests.ts";
import { countText } from "../../../runtime/counts.ts";
import { Turns } from "../../../runtime/turn.ts";
import { ignoreFileName } from "../../../sync/folder/excluded_files.ts";
import { hashFile } from "../../../sync/folder/read_file.ts";
import type { Selection } from "../../../sync/folder/selection.ts";
import { LocalError, localFailure } from "../../../sync/local_error.ts";
import { FolderIdentities } from "../folders/folder_identity.ts";
import type { MirrorParts } from "../note/bookkeeping.ts";
import { isSameFile } from "../note/state.ts";
import { mirrorFolder } from "../../../sync/folder/mirror_folder.ts";
import type { RingStep } from "../plan.ts";
import { isMirror } from "../start/nested_mirrors.ts";
import { namesText } from "../../../protocol/records/name.ts";

/** The start of the comment. A pattern follows, as in any other line. */
const onlyHere = "# only here: ";

/** How many of the files are named. When one of them is gone or sent, all are searched again. */
const namedMax = 3;

/** How many ignored folders are read in search of a missing one. They may be those of a whole build. */
const searchedFoldersMax = 1000;

/** The ignored files of one mirror that the ring lacks. */
export class UnsentFiles {
  /** The report about them; `undefined` if there are none. */
  report: MirrorReport["unsent"];
  readonly #parts: MirrorParts;
  /**
   * The lines of `.ringignore` at the last search, and the first files that it has found, with their stamps in the
   * state.
   */
  #searched: { readonly lines: string; readonly named: string[]; readonly status: string } | undefined;

  constructor(parts: MirrorParts) {
    this.#parts = parts;
  }

  /**
   * Searches if the rules or the named files have changed, and tells the user. Call this before the state notes new
   * rules.
   */
  async refresh(): Promise<void> {
    const { selection, selection: { ignored: lines }, folder, state, notes } = this.#parts;
    if (folder.isWriting(ignoreFileName)) return;
    const last = this.#searched;
    if (last?.lines === lines && last.status === this.#statusOf(last.named)) return;
    const [checked, now] = [this.#readChecked(), lines.split("\n")];
    const accepted = now.filter((line) => line.startsWith(onlyHere)).map((line) => line.slice(onlyHere.length));
    const before = selection.withLines([...checked, ...accepted]);
    const turns = new Turns();
    const covered = checked.join("\n") === lines ? [] : await Array.fromAsync(this.#search("", { before, turns }));
    const hidden = new Map<string, readonly string[]>();
    for (const place of this.#readHidden()) {
      const files = await Array.fromAsync(this.#search(place, { before: selection.withLines(accepted), turns }));
      if (files.length > 0 && selection.reasonForFolder(place) === "ignored") hidden.set(place, files);
    }
    // The disk may have been taken away meanwhile.
    if (!folder.isThere) return;
    this.#noteHidden([...hidden.keys()]);
    const names = [...new Set([...hidden.values(), covered].flat())];
    // A line that is taken out, and comes back later, is a new one.
    const stillChecked = checked.filter((line) => line.startsWith("!") || now.includes(line));
    state.noteFact("checked", JSON.stringify(covered.length === 0 ? now : stillChecked));
    const named = names.slice(0, namedMax);
    this.#searched = { lines, named, status: this.#statusOf(named) };
    this.report = names.length === 0 ? undefined : { count: names.length, names: named.map(fitText) };
    for (const place of hidden.keys()) {
      notes.warn(
        `${place}/ is now only on this computer, as ${ignoreFileName} leaves out its new name. ` +
          "To mirror it again, change the name or that line",
      );
    }
    if (covered.length === 0) return;
    notes.warn(
      `${ignoreFileName} leaves out ${countText(covered.length, "file")} whose content is not in the ring ` +
        `yet${namesText(covered.slice(0, namedMax), covered.length)}. ` +
        "Before you delete them to free disk space, remove the line until they are uploaded",
    );
  }

  /** Looks among the ignored folders for those whose files these steps delete in the ring. */
  async findHidden(steps: readonly RingStep[]): Promise<void> {
    const { tree, folder } = this.#parts;
    const places = [...folder.ignoredFolders].filter((name) => name !== mirrorFolder);
    if (places.length === 0) return;
    const moved = new Set(steps.map((step) => step.type === "put" ? step.from : undefined));
    const deleted = steps.flatMap(({ type, name }) => type === "remove" && !moved.has(name) ? name : []);
    const missing = new FolderIdentities(this.#parts).findMissing(deleted);
    const turns = new Turns();
    // The loop also visits the folders that it adds.
    for (const [index, place] of missing.size === 0 ? [] : places.entries()) {
      if (turns.isOver) await turns.share();
      const found = await unlessClosed(() => tree.look(place));
      if (found?.type !== "folder") continue;
      if (missing.has(found.inode)) {
        this.#noteHidden([...new Set([...this.#readHidden(), place])]);
        this.#searched = undefined;
      } else if (index < searchedFoldersMax) {
        for (const entry of await unlessClosed(() => tree.list(place)) ?? []) {
          if (entry.isDirectory) places.push(entry.name);
        }
      }
    }
  }

  #readHidden(): readonly string[] {
    return JSON.parse(this.#parts.state.fact("hidden") || "[]");
  }

  #noteHidden(places: readonly string[]): void {
    this.#parts.state.noteFact("hidden", places.length === 0 ? "" : JSON.stringify(places));
  }

  /** The checked lines. Those of a first start are not new, nor are those of a state that has not noted any. */
  #readChecked(): readonly string[] {
    const { state, selection } = this.#parts;
    const noted = state.fact("checked");
    if (noted !== "") return JSON.parse(noted);
    const areNew = state.fileCount > 0 && selection.version !== state.fact("rules");
    return (areNew ? state.fact("ignored") : selection.ignored).split("\n");
  }

  /** A text that changes when one of these files is removed, or its last upload ends. */
  #statusOf(names: readonly string[]): string {
    const { tree, state } = this.#parts;
    return JSON.stringify(names.map((name) => [tree.findFacts(name) !== undefined, state.findFile(name)?.stamp]));
  }

  /** The files below a folder that are ignored, took part under the rules `before`, and are not in the ring. */
  async *#search(folder: string, options: { before: Selection; turns: Turns }): AsyncGenerator<string, void, void> {
    const { tree, selection, state } = this.#parts;
    const { before, turns } = options;
    for (const { name, isDirectory } of await unlessClosed(() => tree.list(folder)) ?? []) {
      if (turns.isOver) await turns.share();
      const reason = isDirectory ? selection.reasonForFolder(name) : selection.reasonForFile(name);
      if (name === mirrorFolder || (reason !== "ignored" && (reason !== undefined || !isDirectory))) continue;
      const former = before.reasonForName(isDirectory ? `${name}/` : name);
      const tookPart = former === undefined ||
        (former !== "ignored" && isForNewFiles(former) &&
          (state.hasFolder(name) || state.findFile(name) !== undefined));
      if (!tookPart) continue;
      if (isDirectory) {
        const isEntered = await unlessClosed(() => tree.look(name).type === "folder" && !isMirror(tree.pathOf(name)));
        if (isEntered) yield* this.#search(name, options);
      } else if (!before.isIgnored(databaseOf(name)) && await this.#isUnsent(name)) yield name;
    }
  }

  async #isUnsent(name: string): Promise<boolean> {
    const { tree, state, ring } = this.#parts;
    const [facts, synced] = [tree.findFacts(name), state.findFile(name)];
    if (facts === undefined || (synced !== undefined && isSameFile(facts, synced.facts))) return false;
    // A file may only have been touched, or the ring may have got it before the state.
    const known = [synced && { ...synced, size: synced.facts.size }, ring.find(name)];
    const hashes = known.flatMap((file) => file?.size === facts.size ? [file.sha256] : []);
    return hashes.length === 0 || !hashes.includes(await unlessClosed(() => hashFile(tree.pathOf(name))) ?? "");
  }
}

/**
 * `undefined` if the system refuses to read something. People ignore such files, so that the mirror stops reporting
 * them.
 */
async function unlessClosed<Result>(read: () => Result | Promise<Result>): Promise<Result | undefined> {
  try {
    return await read();
  } catch (error) {
    if (localFailure(error, "read") instanceof LocalError) return undefined;
    throw error;
  }
}

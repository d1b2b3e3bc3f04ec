/**
 * Keeps the evidence that changes in the folder may be nobody's work, and notes a doubt in the record of each such
 * name. `doubted_files.ts` passes the doubts to the planner.
 *
 * | doubt     | evidence                                              | names                                |
 * | --------- | ----------------------------------------------------- | ------------------------------------ |
 * | `noState` | the state is new, or a line has hidden a file from it | the files that the state lacks       |
 * | `copy`    | the file of the state may not be that of the last run | files that differ from the state     |
 * | `rules`   | `.ringignore` has changed                             | missing files that a line covers     |
 * | `cut`     | a copy or a power failure has left a part of a file   | that file                            |
 *
 * The state keeps the evidence until the doubted files were dealt with, so a restart finds the same doubts.
 */
import { namesText, quotePath } from "../../../protocol/records/name.ts";
import { countText } from "../../../runtime/counts.ts";
import { forEachInTurns } from "../../../runtime/turn.ts";
import { ifFound } from "../../../storage/system/data_directory.ts";
import { ignoreFileName } from "../../../sync/folder/excluded_files.ts";
import { LocalError } from "../../../sync/local_error.ts";
import { doubtFolders } from "../folders/empty_folders.ts";
import { MirroredFolder } from "../notice/mirrored_folder.ts";
import { differByDatabases, versionAtStart } from "../notice/mirrored_names.ts";
import type { Doubt, FolderStep } from "../plan.ts";
import type { Bookkeeping, MirrorParts } from "./bookkeeping.ts";
import { firstMerge, isSameFile } from "./state.ts";

/** The evidence of each doubt, as a sentence about the folder. */
const sentences: Readonly<Record<Doubt, string>> = {
  copy: "is a copy that may be incomplete",
  cut: "has empty or truncated files, as after a power failure or an incomplete copy",
  noState: "has no record of an earlier run of the mirror",
  rules: `has new rules in ${ignoreFileName}`,
};

/** From this number of files on, the loss of all may be no deletion by a person. */
export const emptiedMin = 10;

/** While these stay the same, a missing file counts as deleted by a person. */
interface Circumstances {
  /** Identifies the file of the state. A copy has another inode, or another time of creation. */
  readonly stateFile: string;
  /** The version of `.ringignore`. */
  readonly rules: string;
  readonly hasIgnoreFile: boolean;
  /** The text of that version, and those that were seen since. A stored state may lack them. */
  readonly texts?: readonly string[];
}

/** The evidence of one mirror. */
export class Evidence {
  readonly #parts: MirrorParts;
  readonly #books: Bookkeeping;
  readonly #stateFile: string;
  /** The circumstances at the last call of {@linkcode collect}. */
  #seen: Circumstances;
  #hasCollected = false;

  constructor(parts: MirrorParts, books: Bookkeeping) {
    this.#books = books;
    const { tree, state } = this.#parts = parts;
    // A dry run may have no state on the disk.
    const { ino, birthtime } = ifFound(() => Deno.statSync(MirroredFolder.statePath(tree.root))) ?? {};
    // FAT has other inodes after each mount.
    this.#stateFile = `${tree.traits.keepsModes ? ino : ""} ${birthtime?.getTime()}`;
    const isFirst = state.fact("trusted") === "" && state.fact("restored") === firstMerge.done && state.fileCount === 0;
    if (isFirst) state.noteFact("restored", firstMerge.undecided);
    if (state.fact("trusted") === "") state.noteFact("trusted", JSON.stringify(this.#guess()));
    const trusted: Circumstances = JSON.parse(state.fact("trusted"));
    // On ntfs-3g, all copies have the same identity. Only another path hints at one, or the lack of all files.
    const isAmbiguous = !tree.traits.keepsModes && !birthtime?.getTime();
    const hasMoved = ![tree.root, ""].includes(state.fact("root"));
    const lacksAll = () => state.fileCount >= emptiedMin && !state.names().some((name) => tree.findFacts(name));
    this.#seen = isAmbiguous && (hasMoved || lacksAll()) ? { ...trusted, stateFile: "" } : trusted;
  }

  /**
   * The circumstances of a state that has not noted them: a new one, or one without the fact `trusted`. A copy gives
   * all files a new change time, so one file with all its old facts shows that the folder is the original.
   */
  #guess(): Circumstances {
    const { tree, state } = this.#parts;
    const isUnchanged = (name: string) => {
      const [facts, synced] = [tree.findFacts(name), state.findFile(name)];
      return facts !== undefined && synced !== undefined && isSameFile(facts, synced.facts);
    };
    const isOriginal = state.fileCount === 0 || (!state.hasCopiedDate && state.names().some(isUnchanged));
    const rules = state.fact("rules");
    return { stateFile: isOriginal ? this.#stateFile : "", rules, hasIgnoreFile: rules !== "" };
  }

  /** Notes the present lines of `.ringignore`. They may be gone again before the ring answers. */
  noteRules(): void {
    const { state, selection: { ignored } } = this.#parts;
    if (this.#seen.texts?.includes(ignored) !== false) return;
    const withText = (known: Circumstances) =>
      known.texts ? { ...known, texts: [...new Set([...known.texts, ignored])] } : known;
    state.noteFact("trusted", JSON.stringify(withText(JSON.parse(state.fact("trusted")))));
    this.#seen = withText(this.#seen);
  }

  /**
   * Collects the doubted files after the folder has found its changes.
   *
   * @throws {LocalError} if a copy lacks its `.ringignore`: it would send the files that were listed there.
   */
  async collect(): Promise<void> {
    const { path, tree, state, clock, selection: { version: rules, ignored } } = this.#parts;
    const hasIgnoreFile = tree.look(ignoreFileName).type !== "absent";
    const isCopy = this.#seen.stateFile !== this.#stateFile;
    if (isCopy && this.#seen.hasIgnoreFile && !hasIgnoreFile) {
      throw new LocalError(
        `Nothing is mirrored, as ${quotePath(path)} is a copy that lacks its ${ignoreFileName}: ` +
          "copy that file, too, or create an empty one",
      );
    }
    if (isCopy) {
      state.noteFact("copied", state.lastWrite());
      // All folders of a copy have other identities.
      this.#parts.folder.replaced.forget();
    }
    if (isCopy || state.fact("doubted") === "") state.noteFact("doubted", String(clock.date()));
    if (isCopy || rules !== this.#seen.rules) await this.#doubtChanged(isCopy ? "copy" : "rules");
    if (!this.#hasCollected) await this.#doubtUnknown();
    this.#hasCollected = true;
    this.#seen = { stateFile: this.#stateFile, rules, hasIgnoreFile, texts: [ignored] };
  }

  async #doubtChanged(doubt: "copy" | "rules"): Promise<void> {
    const { tree, folder, state, selection } = this.#parts;
    const texts = [...new Set([...this.#seen.texts ?? [], selection.ignored])];
    // If the rules have changed, and their text has not, any line may have come and gone.
    const hasNewLines = doubt === "rules" && texts.length > 1;
    const areLinesKnown = hasNewLines || (doubt === "rules" && differByDatabases(selection.version, this.#seen.rules));
    const isCovered = areLinesKnown ? selection.coverageOf(texts) : () => true;
    const isMissing = (name: string) => isCovered(name) && tree.findFacts(name) === undefined;
    doubtFolders(this.#parts, isCovered);
    await forEachInTurns(folder.changed.keys(), (name) => {
      if (doubt === "copy" || (state.findFile(name) && isMissing(name))) this.#books.note(name, { doubt });
      else if (hasNewLines && state.find(name) === undefined && isCovered(name)) this.#doubtUncovered(name);
    });
    // A file that is being sent gets into the state only when its transfer ends.
    for (const name of this.#books.namesIn("held").filter(isMissing)) {
      this.#books.note(name, { doubt });
      this.#books.planAgain(name);
    }
  }

  /** Doubts a file that was ignored so far. It may be older than the state, whose first merge has not seen it. */
  #doubtUncovered(name: string): void {
    const { state } = this.#parts;
    if (state.fact("restored") === firstMerge.done) state.noteFact("restored", firstMerge.merging);
    this.#books.note(name, { doubt: "noState" });
  }

  /**
   * Doubts the files that a new state lacks. A first start fills a folder of the ring without files, whatever it has
   * had.
   */
  async #doubtUnknown(): Promise<void> {
    const { folder, ring, state } = this.#parts;
    if (state.fact("restored") === firstMerge.undecided) {
      const isEmpty = ring.changed.values().every(({ deleted }) => deleted);
      state.noteFact("restored", isEmpty ? firstMerge.filling : firstMerge.merging);
    }
    if (state.fact("restored") === firstMerge.done) return;
    await forEachInTurns(folder.changed.keys(), (name) => {
      if (state.find(name) === undefined) this.#books.note(name, { doubt: "noState" });
    });
  }

  /**
   * Lets the withheld files of a copy count as unknown ones. They may stay for years, and the copy is trusted
   * meanwhile.
   */
  noteWithheld(names: readonly string[]): void {
    const { state, ring } = this.#parts;
    for (const name of names.filter((name) => this.#books.of(name).doubt === "copy")) {
      state.noteFact("restored", firstMerge.merging);
      ring.repeat(name);
      state.forget(name);
      this.#books.note(name, { doubt: "noState" });
    }
  }

  /** Tells the user which of these steps a doubt has decided. Call this before they are carried out. */
  reportSteps(steps: readonly FolderStep[]): void {
    const { report, path } = this.#parts;
    for (const [doubt, group] of Map.groupBy(this.#findDoubted(steps), ({ doubt }) => doubt)) {
      if (doubt === undefined) continue;
      const files = countText(group.length, ["file stays", "files stay"]);
      const names = namesText(group.map(({ name }) => name));
      const advice = group.some(({ sha256 }) => sha256 === undefined)
        ? ". Missing files are downloaded again; to delete them, use ring delete"
        : "";
      report.warn(`${path} ${sentences[doubt]}, so ${files} as in the ring${names}${advice}`);
    }
  }

  /**
   * Lets the missing files that a doubt brings back count as new ones. The evidence may be gone after a restart: a
   * copy no longer lacks all files when the first one is back.
   */
  forgetMissing(steps: readonly FolderStep[]): void {
    const missing = this.#findDoubted(steps).filter(({ sha256 }) => sha256 === undefined);
    for (const { name } of missing) this.#books.forget(name);
    if (missing.some(({ doubt }) => doubt !== "rules")) doubtFolders(this.#parts);
  }

  /** The steps that a doubt has decided, and that are tried for the first time. */
  #findDoubted(steps: readonly FolderStep[]): readonly FolderStep[] {
    return steps.filter(({ name, doubt }) => doubt !== undefined && !this.#books.of(name).failure);
  }

  /** Drops the evidence whose files were dealt with. Call this after the state was saved. */
  settle(): void {
    const { tree, folder, state } = this.#parts;
    const left = new Set<Doubt>();
    for (const [name, { doubt }] of this.#books.pending) {
      if (doubt === undefined) continue;
      if (folder.changed.has(name)) left.add(doubt);
      else this.#books.note(name, { doubt: undefined });
    }
    if (!left.delete("noState")) state.noteFact("restored", firstMerge.done);
    if (left.size > 0) return;
    state.noteFact("trusted", JSON.stringify({ ...this.#seen, rules: versionAtStart(this.#seen.rules) }));
    state.noteFact("root", tree.root);
  }
}

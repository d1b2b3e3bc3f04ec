/**
 * Finds the files that new lines of `.ringignore` leave out before the ring has them. People ignore a folder in order
 * to delete it, so the mirror and the status name them. They are no problem: people also ignore what is to stay here.
 *
 * The state has the checked lines: those that left out no such file. The report ends when the files are gone, when
 * their line is gone, or when a comment in `.ringignore` says that they belong only here.
 */
import { fitText } from "../../../protocol/own_files/mirror_list.ts";
import { isForNewFiles } from "../../../protocol/records/excluded_names.ts";
import { databaseOf } from "../../../protocol/records/sqlite_files.ts";
import type { MirrorReport } from "../../../ring/request.ts";
import { countText } from "../../../runtime/counts.ts";
import { Turns } from "../../../runtime/turn.ts";
import { ignoreFileName } from "../../folder/excluded_files.ts";
import { hashFile } from "../../folder/read_file.ts";
import type { Selection } from "../../folder/selection.ts";
import { LocalError, localFailure } from "../../local_error.ts";
import { namesText } from "../../words.ts";
import type { MirrorParts } from "../note/bookkeeping.ts";
import { isSameFile } from "../note/state.ts";
import { ownFolder } from "../notice/local_tree.ts";
import { isMirror } from "../start/nested_mirrors.ts";

/** The start of the comment. A pattern follows, as in any other line. */
const onlyHere = "# only here: ";

/** How many of the files are named. When one of them is gone or sent, all are searched again. */
const namedMax = 3;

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
    const { selection: { ignored: lines }, folder, state, notes } = this.#parts;
    if (folder.isWriting(ignoreFileName)) return;
    const last = this.#searched;
    if (last?.lines === lines && last.status === this.#statusOf(last.named)) return;
    const [checked, now] = [this.#readChecked(), lines.split("\n")];
    const accepted = now.filter((line) => line.startsWith(onlyHere)).map((line) => line.slice(onlyHere.length));
    const before = this.#parts.selection.withLines([...checked, ...accepted]);
    const names = checked.join("\n") === lines
      ? []
      : await Array.fromAsync(this.#search("", { before, turns: new Turns() }));
    // The disk may have been taken away meanwhile.
    if (!folder.isThere) return;
    // A line that is taken out, and comes back later, is a new one.
    const stillChecked = checked.filter((line) => line.startsWith("!") || now.includes(line));
    state.noteFact("checked", JSON.stringify(names.length === 0 ? now : stillChecked));
    const named = names.slice(0, namedMax);
    this.#searched = { lines, named, status: this.#statusOf(named) };
    this.report = names.length === 0 ? undefined : { count: names.length, names: named.map(fitText) };
    if (names.length === 0) return;
    notes.warn(
      `${ignoreFileName} leaves out ${countText(names.length, "file")} whose content is not in the ring yet` +
        `${namesText(named, names.length)}. Before you delete them to make room, take the line out until they are sent`,
    );
  }

  /** The checked lines. Those of a first start are not new, nor are those that an older release has applied. */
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
      if (name === ownFolder || (reason !== "ignored" && (reason !== undefined || !isDirectory))) continue;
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

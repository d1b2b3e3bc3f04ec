/** Asks what to do if a move or a copy finds its name taken, as an upload does. */
import { withoutEnding } from "../../albums/file_kind.ts";
import { followerName } from "../../albums/shot_files.ts";
import { folderAbove } from "../../protocol/records/name.ts";
import { choose } from "../controls/question.ts";
import type { Move } from "./destination.ts";
import { readNames } from "./folder_names.ts";
import { lastPart } from "./names.ts";

/** The moves of a photo and its other files, or of one file or folder, after the answer. */
export interface Resolved {
  readonly moves: readonly Move[];
  /** Whether they replace the files that have their names. */
  readonly replaces: boolean;
  /** The same moves to free names, for the verdict on who gains these files. */
  readonly numbered: readonly Move[];
}

/**
 * Asks once for all bundles of moves into one folder. Returns `undefined` if the user has cancelled, or the server does
 * not list that folder. No folder is replaced, and none replaces a file: all that it has would be deleted.
 */
export async function askAboutTaken(bundles: readonly (readonly Move[])[]): Promise<readonly Resolved[] | undefined> {
  const listed = await readNames(folderAbove(bundles[0]?.[0]?.to ?? ""));
  if (listed === undefined) return undefined;
  const names = new Set(listed.map(({ name }) => name));
  const isTaken = ({ to }: Move) => names.has(to) || names.has(to.endsWith("/") ? to.slice(0, -1) : `${to}/`);
  const hasFolder = (moves: readonly Move[]) => moves.some(({ to }) => to.endsWith("/") || names.has(`${to}/`));
  const first = bundles.flat().find(isTaken);
  if (first === undefined) return undefined;
  const mayReplace = !bundles.every(hasFolder);
  const answer = await choose({
    title: `Another ${lastPart(first.to)} is there already`,
    text: [
      "If you keep both, yours gets a number.",
      ...bundles.length > 1 ? ["This applies to all that you chose."] : [],
      ...mayReplace && bundles.some(hasFolder) ? ["Folders are always kept."] : [],
    ].join(" "),
    confirm: "Keep both",
    ...(mayReplace && { other: "Replace" }),
  });
  if (answer === undefined) return undefined;
  // The name of one bundle must not become the numbered name of another.
  for (const { to } of bundles.flat().filter((move) => !isTaken(move))) names.add(to);
  return bundles.map((moves) => {
    let numbered = moves;
    for (let number = 2; numbered.some(isTaken); number++) numbered = withNumber(moves, number);
    for (const { to } of numbered) names.add(to);
    const replaces = answer.isOther && !hasFolder(moves);
    return { moves: replaces ? moves : numbered, replaces, numbered };
  });
}

/** Gives the first name a number, as in `photo (2).jpg`. The other files of a photo follow it. */
function withNumber(moves: readonly Move[], number: number): readonly Move[] {
  const from = lastPart(moves[0]?.to ?? "");
  const stem = from.endsWith("/") ? from.slice(0, -1) : withoutEnding(from) || from;
  const change = { from, to: `${stem} (${number})${from.slice(stem.length)}` };
  return moves.map((move) => ({ ...move, to: folderAbove(move.to) + followerName(lastPart(move.to), change) }));
}

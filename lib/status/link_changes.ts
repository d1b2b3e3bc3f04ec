/**
 * The sentences about links that a write has moved, ended or brought back, and about keys that it has left behind.
 * Commands, mirrors and the page show them.
 */
import { foldersAbove, quoteText } from "../protocol/records/name.ts";
import type { ReachingKey } from "../protocol/requests.ts";

/** The most sentences about one write, besides the one that counts the other links. */
const sentencesMax = 5;

/** The result of a write for one link, which was at the path `from`. */
export type LinkChange =
  | { readonly type: "opens"; readonly from: string; readonly to: string }
  | { readonly type: "ended"; readonly from: string; readonly isMoved: boolean };

/** The end of a sentence about further links or keys. The web UI does not show it. */
const listHint = ": `ring key list` shows all";

/** One sentence for the links of each path, without a full stop. Ends come first. */
export function describeLinkChanges(changes: readonly LinkChange[], { isForPage = false } = {}): readonly string[] {
  const sorted = changes.toSorted((a, b) => a.type.localeCompare(b.type));
  const groups = [...Map.groupBy(sorted, (change) => JSON.stringify(change)).values()];
  const others = groups.slice(sentencesMax).flat().length;
  return [
    ...groups.slice(0, sentencesMax).flatMap(([first, ...rest]) => first ? describe(first, rest.length + 1) : []),
    ...others === 0 ? [] : [`Other share links have moved or stopped working, too${isForPage ? "" : listHint}`],
  ];
}

function describe(change: LinkChange, count: number): string {
  const [links, s] = count === 1 ? ["The share link", "s"] : [`The ${count} share links`, ""];
  const subject = `${links} to ${quoteText(change.from)}`;
  if (change.type === "opens") {
    return change.to === change.from ? `${subject} work${s} again` : `${subject} now open${s} ${quoteText(change.to)}`;
  }
  const reason = change.isMoved
    ? ": a link follows a move only if its whole folder moves, to a name that is unused and not public"
    : "";
  return `${subject} no longer work${s}${reason}`;
}

/** One sentence for each key that has a path in these moved folders, without a full stop. */
export function describeLeftKeys(
  keys: readonly ReachingKey[],
  moved: ReadonlySet<string>,
  { isForPage = false } = {},
): readonly string[] {
  const all = keys.filter(({ isLink }) => !isLink).flatMap(({ name, places }) => {
    const left = places.find((place) => foldersAbove(place).some((folder) => moved.has(folder)));
    const advice = "keys do not follow a moved folder. For the new folder, create the key again with `ring key add`";
    return left === undefined ? [] : `The key ${quoteText(name)} stays at ${quoteText(left)}: ${advice}`;
  });
  const rest = all.length > sentencesMax
    ? [`Other keys still name the old folder, too${isForPage ? "" : listHint}`]
    : [];
  return [...new Set(all.slice(0, sentencesMax)), ...rest];
}

/** The sentences about published folders that a write has moved, deleted or brought back. */
import { quoteText } from "../protocol/records/name.ts";

/** The most sentences about one write, besides the one that counts the other folders. */
const sentencesMax = 5;

/** The reasons why the name of a folder stays published without its files. */
const keepers = {
  site: "it is the site folder",
  domain: "a domain shows it",
  mount: "a bucket is mounted there",
} as const;

export type Keeper = keyof typeof keepers;

/** The result of a write for one folder. */
export type FolderChange =
  | { readonly type: "renamed"; readonly folder: string; readonly to: string }
  | { readonly type: "ended" | "back"; readonly folder: string }
  | { readonly type: "kept"; readonly folder: string; readonly keeper: Keeper }
  /** The folder has arrived under this name, and has not been published there. */
  | { readonly type: "private"; readonly folder: string; readonly reason: string };

/** One sentence for each change, without a full stop. */
export function describeFolderChanges(changes: readonly FolderChange[]): readonly string[] {
  const others = changes.length > sentencesMax
    ? ["Other public folders have changed, too: `ring private` lists what is public"]
    : [];
  return [...changes.slice(0, sentencesMax).map(describe), ...others];
}

function describe(change: FolderChange): string {
  const folder = quoteText(change.folder);
  switch (change.type) {
    case "renamed":
      return `${quoteText(change.to)} is now public instead of ${folder}`;
    case "ended":
      return `${folder} is no longer public`;
    case "back":
      return `${folder} is public again`;
    case "kept":
      return `Visitors lose the files of ${folder}. That name stays public, as ${keepers[change.keeper]}`;
    case "private":
      return `${folder} is private, as ${change.reason}; to publish it, use \`ring public\``;
  }
}

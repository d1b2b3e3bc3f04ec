/** The sentences about deploys that commands and the web UI share. */
import { countText } from "../runtime/counts.ts";
import { namesText, quoteText } from "../protocol/records/name.ts";
import type { ListedDeploy, RollbackAnswer } from "../protocol/requests.ts";

/** How many deploys a sentence names. */
const namedMax = 10;

/** Says how the folder differs from a deploy after a rollback. */
export function describeOthers({ purged, kept }: Pick<RollbackAnswer, "purged" | "kept">): readonly string[] {
  const lines = [
    purged?.count &&
    `This leaves out ${countText(purged.count, "purged file")}${namesText(purged.names, purged.count)}`,
    kept?.count && `The folder keeps ${countText(kept.count, "other file")}${namesText(kept.names, kept.count)}`,
  ];
  return lines.filter((line) => typeof line === "string");
}

/** The deploys with these IDs that can still be made live. */
export function findEnding<Deploy extends Pick<ListedDeploy, "id" | "isGone">>(
  deploys: readonly Deploy[],
  ids: ReadonlySet<string>,
): readonly Deploy[] {
  return deploys.filter(({ id, isGone }) => ids.has(id) && !isGone);
}

/** Says which deploys a purge ends; `undefined` if there are none. */
export function describeEnding(deploys: readonly Pick<ListedDeploy, "id" | "label">[]): string | undefined {
  if (deploys.length === 0) return undefined;
  const named = deploys.slice(0, namedMax).map(({ id, label }) => label ? `${id} ${quoteText(label)}` : id);
  const more = deploys.length > namedMax ? ` and ${deploys.length - namedMax} more` : "";
  return `Without these files, ${countText(deploys.length, "deploy")} cannot be made live: ${named.join(", ")}${more}`;
}

/** Describes the rows of the list of access in words: for `ring access`, and the page. */
import type { AccessRow } from "../protocol/requests.ts";
import { formatDay } from "./units.ts";

export type { AccessRow };

/** The name of a row with its detail, and the facts about its origin, its use and its end that are known. */
export function describeAccess(row: AccessRow): { readonly title: string; readonly facts: readonly string[] } {
  const { kind, name, detail, madeBy, madeAt, usedAt, endsAt, isOwn } = row;
  const title = kind === "secret"
    ? `${detail} at ${name}`
    : kind === "login"
    ? detail
    : [name, detail].filter(Boolean).join(": ");
  const made = [madeAt !== undefined && `on ${formatDay(madeAt)}`, madeBy !== undefined && `by ${madeBy}`].filter(
    Boolean,
  );
  return {
    title: isOwn ? `${title} (this ${kind})` : title,
    facts: [
      ...made.length > 0 ? [`${kind === "computer" ? "added" : "made"} ${made.join(" ")}`] : [],
      ...usedAt === undefined ? [] : [`last used on ${formatDay(usedAt)}`],
      ...endsAt === undefined ? [] : [`expires on ${formatDay(endsAt)}`],
    ],
  };
}

/** Secret paths: the files and folders whose names keep a folder around them from being published or shared. */
import { exclusionReason } from "./excluded_names.ts";
import { foldersAbove, foldersOf, quoteText, toName } from "../protocol/records/name.ts";
import type { Audience, PathAudience } from "../protocol/audiences.ts";

/** Samples for `.env`, which have no real values. */
const samples = /^\.env\.(?:example|sample|template|dist)$/i;

/**
 * The outermost part of a name below `folder` that a deploy leaves out as a secret, such as `.ssh/` or `a.kdbx`. Each
 * hidden folder counts, as programs keep their tokens and their trash there; but `.pnpm/` has the files of a build.
 */
export function findSecretPath(name: string, folder: string): string | undefined {
  const parts = name.split("/");
  const start = foldersOf(folder).length;
  const index = parts.findIndex((part, index) => {
    const reason = index < start || samples.test(part) ? undefined : exclusionReason(part);
    const isHiddenFolder = reason === "dotFile" && index < parts.length - 1 && part !== ".pnpm";
    return reason === "confidential" || reason === "versionControl" || isHiddenFolder;
  });
  if (index === -1) return undefined;
  return index === parts.length - 1 ? name : `${parts.slice(0, index + 1).join("/")}/`;
}

/**
 * Whether a path has a part that file managers hide. Phones keep deleted photos under names with a dot, and Synology
 * keeps small copies of photos in `@eaDir`.
 */
export function isHiddenPath(path: string): boolean {
  return /(?:^|\/)(?:\.|@eaDir(?:\/|$))/.test(path);
}

/** Whether the guests of a link never get a file with this path below its folder. */
export function isHiddenFromGuests(path: string): boolean {
  return isHiddenPath(path) || findSecretPath(path, "") !== undefined;
}

/** How many secrets a refusal names. */
const namedMax = 5;

/** The refusal to publish a folder with these secrets. `site` is the ring's site folder. */
export function describeSecrets(secrets: readonly string[], { site }: { readonly site?: string | undefined }): string {
  const more = secrets.length > namedMax ? ` and ${secrets.length - namedMax} more` : "";
  const names = secrets.slice(0, namedMax).map(quoteText).join(", ") + more;
  const remedy = site === undefined ? ", or make them private by themselves" : "";
  return `Nothing was made public, as everybody would read what may be secrets: ${names}. ` +
    `First move them to another folder${remedy}`;
}

/** Returns a function that finds the audience of a name: that of its innermost path, or else `visitors`. */
export function audienceRule(places: readonly PathAudience[]): (name: string) => Audience {
  const audiences = new Map(places.map(({ place, audience }) => [place, audience]));
  return (name) => {
    const normal = toName(name);
    const place = ["", ...foldersAbove(normal), normal].findLast((place) => audiences.has(place)) ?? "";
    const audience = audiences.get(place) ?? "visitors";
    return audience === "guests" && isHiddenFromGuests(normal.slice(place.length)) ? "nobody" : audience;
  };
}

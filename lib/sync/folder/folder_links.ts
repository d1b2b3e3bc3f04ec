/**
 * Symbolic links to folders, such as mike's `latest -> 2.0`. A deploy of a site uploads the files of the target again,
 * under the name of the link. All names here are those in the ring, and end in a slash.
 */
import { otherHostNames } from "../../file_kinds/excluded_names.ts";
import { quotePath, toName } from "../../protocol/records/name.ts";
import { ignoring } from "../../runtime/errors.ts";
import { realPath } from "../../runtime/system/files.ts";
import { ignoreFileName } from "./excluded_files.ts";
import type { Selection } from "./selection.ts";

/** A link that is followed. */
export interface FollowedLink {
  readonly path: string;
  readonly name: string;
  /** The name of the folder that it leads to. */
  readonly target: string;
  /** The link through which this one was found. */
  readonly outer: FollowedLink | undefined;
}

/** The local folder of a deploy, after the search has found all that is not behind a link. */
export interface SearchedFolder {
  readonly path: string;
  /** Its name. */
  readonly prefix: string;
  readonly selection: Selection;
  /** The normalized names of the folders that take part. */
  readonly folders: ReadonlySet<string>;
}

/** Whether an entry is a folder, or a link to one. */
export function leadsToFolder(
  path: string,
  { isDirectory, isSymlink }: Pick<Deno.DirEntry, "isDirectory" | "isSymlink">,
): boolean {
  // The caller reports a link that cannot be resolved when it reads the link as a file.
  return isDirectory || (isSymlink && ignoring([Error], () => Deno.statSync(path))?.isDirectory === true);
}

/** The name that a file or a folder has without the link through which it was found. */
export function realNameOf(name: string, link: FollowedLink | undefined): string {
  return link === undefined ? name : link.target + name.slice(link.name.length);
}

/**
 * Finds the target of a link, or else the reason why a deploy cannot follow it, with a remedy.
 *
 * @throws An error of the system if the link cannot be resolved.
 */
export function resolveLink(
  link: Omit<FollowedLink, "target">,
  { path, prefix, selection, folders }: SearchedFolder,
): FollowedLink | { readonly problem: string } {
  const resolved = ignoring([Deno.errors.InvalidData], () => [path, link.path].map(realPath));
  if (resolved === undefined) return { problem: "the link leads to a path that is not UTF-8; rename that folder" };
  const [top = "", real = ""] = resolved.map((path) => path.replace(/\/?$/, "/"));
  const inside = real.startsWith(top) ? real.slice(top.length) : undefined;
  const followed = { ...link, target: prefix + (inside ?? "") };
  const copy = "replace the link with a copy of that folder";
  if (top.startsWith(real) || (inside !== undefined && isLoop(followed))) {
    return { problem: "the link leads to a folder that contains it, which is a loop; delete the link" };
  }
  if (inside === undefined) return { problem: `the link leads to ${quotePath(real)}, outside the site; ${copy}` };
  const { target } = followed;
  const isOfOtherHost = otherHostNames.some((name) =>
    inside.startsWith(`${name}/`) && !selection.isWantedAs(`${prefix}${name}/`, name)
  );
  if (folders.has(toName(target)) && !selection.ignoresAllIn(target) && !isOfOtherHost) return followed;
  return {
    problem: `the link leads to ${quotePath(inside)}, which is left out; ${copy}, ` +
      `or include that folder with ${ignoreFileName}`,
  };
}

/** Whether the target of a link contains that link, or one through which it was found. */
function isLoop(followed: FollowedLink): boolean {
  const target = toName(followed.target);
  for (let link: FollowedLink | undefined = followed; link !== undefined; link = link.outer) {
    if (toName(realNameOf(link.name, link.outer)).startsWith(target)) return true;
  }
  return false;
}

/** Names of files and folders. The name of a folder ends with a slash. */
import { folderAbove } from "../../protocol/records/name.ts";
import { countText, numberText } from "../../runtime/counts.ts";

/** The most names in one sentence. */
const listedMax = 5;

/** The last part of a name: a file or a folder without the folder that it is in. */
export function lastPart(name: string): string {
  return name.slice(folderAbove(name).length);
}

/**
 * The full name that a user means by a new name for `old`. A bare name stays in its folder, and a path begins at the
 * top. A file keeps its name if the text ends with a slash.
 */
export function resolveName(typed: string, old: string): string {
  const end = old.endsWith("/") ? "/" : "";
  const path = end === "" && typed.endsWith("/") ? typed + lastPart(old) : typed.replace(/\/+$/, "");
  if (path === "") return old;
  return (path.includes("/") ? path.replace(/^\/+/, "") : folderAbove(old) + path) + end;
}

/** The innermost folder that has all these files, and has or is each of these folders. */
export function commonFolder(names: readonly string[]): string {
  let folder = names[0]?.replace(/[^/]+$/, "") ?? "";
  while (folder !== "" && !names.every((name) => name.startsWith(folder))) folder = folderAbove(folder);
  return folder;
}

/** Whether one of these files and folders is in one of the other folders, or contains one. */
export function overlap(names: readonly string[], folders: readonly string[]): boolean {
  return names.some((name) =>
    folders.some((folder) => name.startsWith(folder) || (name.endsWith("/") && folder.startsWith(name)))
  );
}

/** For example `a.mov, a.xmp and 3 more`. */
export function listNames(names: readonly string[]): string {
  return listWithRest(names.slice(0, listedMax).map(lastPart), names.length);
}

/** The first of `count` names, and the number of the others. */
export function listWithRest(shown: readonly string[], count: number): string {
  const more = count > shown.length ? [`${numberText(count - shown.length)} more`] : [];
  return new Intl.ListFormat("en-GB").format([...shown, ...more]);
}

/** The name of one file without its folder, or the number of several. */
export function describeNames(names: readonly string[]): string {
  const [first = ""] = names;
  if (names.length === 1) return lastPart(first);
  return names.some((name) => name.endsWith("/"))
    ? `${names.length.toLocaleString("en")} files and folders`
    : countText(names.length, "file");
}

/** For example `3 files and 1 folder`. */
export function countNames(names: readonly string[]): string {
  const { length: folders } = names.filter((name) => name.endsWith("/"));
  const files = countText(names.length - folders, "file");
  return folders === 0 ? files : `${folders === names.length ? "" : `${files} and `}${countText(folders, "folder")}`;
}

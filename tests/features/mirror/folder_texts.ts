import { readableNames } from "../../../lib/runtime/system/files.ts";
import type { Owner } from "../../cli/owner.ts";

/**
 * The texts of all files below a folder of the owner, without its state. The name of a conflict copy has only
 * "(conflict)".
 */
export function folderTexts(owner: Owner, folder: string): Record<string, string> {
  const files = [...Deno.readDirSync(owner.path(folder))].flatMap(({ name, isDirectory }) => {
    if (name === ".ring") return [];
    const path = `${folder}/${name}`;
    if (isDirectory) {
      return Object.entries(folderTexts(owner, path)).map(([inner, text]) => [`${name}/${inner}`, text]);
    }
    return [[name.replace(/\(conflict .*\)/, "(conflict)"), Deno.readTextFileSync(owner.path(path))]];
  });
  return Object.fromEntries(files);
}

/** The files that the mirror at a path has set aside, as `NAME: TEXT`, in the order of their folders. */
export function asideTexts(root: string): string[] {
  const list = (folder: string, prefix: string): string[] =>
    readableNames(`${folder}/${prefix}`).toSorted().flatMap((last) => {
      const path = `${folder}/${prefix}${last}`;
      if (Deno.statSync(path).isDirectory) return list(folder, `${prefix}${last}/`);
      return `${prefix}${last}: ${Deno.readTextFileSync(path)}`;
    });
  const aside = `${root}/.ring/replaced`;
  return readableNames(aside).toSorted().flatMap((day) => list(`${aside}/${day}`, ""));
}

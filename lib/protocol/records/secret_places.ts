/**
 * Secret places: the files and folders that stay private when a folder around them is opened, because of their names.
 */
import { exclusionReason } from "./excluded_names.ts";
import { foldersOf } from "./name.ts";

/** The outermost part of a name below `folder` that a deploy leaves out as a secret, such as `.ssh/` or `a.kdbx`. */
export function findSecretPlace(name: string, folder: string): string | undefined {
  const parts = name.split("/");
  const start = foldersOf(folder).length;
  const index = parts.findIndex((part, index) => {
    const reason = index < start ? undefined : exclusionReason(part);
    return reason === "confidential" || reason === "versionControl";
  });
  if (index === -1) return undefined;
  return index === parts.length - 1 ? name : `${parts.slice(0, index + 1).join("/")}/`;
}

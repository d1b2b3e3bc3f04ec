/**
 * The keys that would harm other objects in a store with real folders, such as MinIO or SeaweedFS. There, a file hides
 * the folder of the same name, and `a//b` or `a/../b` is the key of another object.
 */
import { foldersOf, quoteText } from "../../protocol/records/name.ts";
import type { Bucket } from "../../storage/bucket/bucket.ts";

/** Whether a key has an empty segment, `.` or `..`. A slash at its end marks a folder. */
export function isAmbiguous(key: string): boolean {
  return /(?:^|\/)(?:\/|\.\.?(?:\/|$))/.test(key);
}

/** Why a new object cannot have this key, in the words of `folderConflict`; `undefined` if it can. */
export async function findFolderConflict(bucket: Bucket, key: string): Promise<string | undefined> {
  const folders = foldersOf(key);
  const [{ objects }, ...above] = await Promise.all([
    bucket.list({ prefix: `${key}/`, max: 1 }),
    ...folders.map((folder) => bucket.head(folder)),
  ]);
  if (objects.length > 0) return "There is a folder of this name";
  const file = above.find((object) => object !== undefined)?.key;
  return file && `${quoteText(file)} is a file, so it cannot be used as a folder`;
}

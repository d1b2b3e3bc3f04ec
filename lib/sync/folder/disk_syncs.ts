/** Makes the files and folders of a backup durable. */
import { join } from "node:path";
import { forEachAtOnce } from "../../runtime/pool.ts";
import { foldersOf, quotePath } from "../../protocol/records/name.ts";
import { syncPath } from "../../runtime/system/files.ts";
import { isMissing, localFailure } from "../local_error.ts";
import { noProgress, type Progress } from "../report.ts";

/** How many files are synced at a time. A disk flushes its cache once for all that wait. */
const syncsAtOnce = 32;

/**
 * Syncs a folder, these paths in it, and the folders in between. If a path is gone, its removal becomes durable.
 *
 * @throws {LocalError} If the disk reports an error, as a full network drive may do only now.
 */
export async function syncPaths(
  folder: string,
  { paths = [], progress = noProgress }: { readonly paths?: Iterable<string>; readonly progress?: Progress } = {},
): Promise<void> {
  const own = new Set(paths);
  const folders = new Set(own.values().flatMap(foldersOf)).difference(own);
  const act = async (path: string) => {
    try {
      await syncPath(join(folder, path), { mayBlock: true });
    } catch (error) {
      if (!isMissing(error)) throw localFailure(error, `write ${quotePath(join(folder, path))}`);
    }
    if (own.has(path)) progress.addFile();
  };
  await forEachAtOnce([...own, ...folders, "."], { atOnce: syncsAtOnce, act });
}

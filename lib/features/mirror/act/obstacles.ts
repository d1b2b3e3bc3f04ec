/** Handles the changes of the ring at names that something else than a file has in the folder. */
import type { FileRecord } from "../../../ring/file_record.ts";
import { forEachInTurns } from "../../../runtime/turn.ts";
import { removeBlocking, respellFolder } from "../folders/empty_folders.ts";
import type { Bookkeeping, MirrorParts } from "../note/bookkeeping.ts";

/** A change of the ring that the planner does not get. */
export type Blocked =
  /** A new file, and the folder in its way: one of its name, or one above it whose name has another case. */
  | { readonly name: string; readonly obstacle: "folder" | "spelling" }
  /** The deletion of a file that cannot be here any more. */
  | { readonly name: string; readonly deletion: FileRecord };

/** Notes the deletions, and removes or renames the folders if they are empty. The next turn plans their files. */
export async function clearObstacles(
  all: readonly Blocked[],
  { parts, books }: { parts: MirrorParts; books: Bookkeeping },
): Promise<void> {
  await forEachInTurns(all, (blocked) => {
    const { name } = blocked;
    if ("deletion" in blocked) return books.noteEqual(name, blocked.deletion);
    try {
      const clear = blocked.obstacle === "folder" ? removeBlocking : respellFolder;
      if (!clear(name, parts)) return books.noteObstacle(name, blocked.obstacle);
      books.planAgain(name);
      parts.alarm.ring();
    } catch (error) {
      books.postpone(name, error);
    }
  });
}

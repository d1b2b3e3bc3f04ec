/** Makes the empty folders of a drop. */
import { countText } from "../../runtime/counts.ts";
import { forEachAtOnce } from "../../runtime/pool.ts";
import { sendNewFolder } from "../files/renaming.ts";
import { listNames } from "../files/names.ts";
import { parallelMax } from "../parallel.ts";

/** Returns sentences about the result, and whether the ring has changed. */
export async function makeEmptyFolders(
  folders: readonly string[],
  headers: Record<string, string>,
): Promise<{ text: string; hasMade: boolean }> {
  const failed: string[] = [];
  let [made, reason] = [0, ""];
  await forEachAtOnce(folders, {
    atOnce: parallelMax,
    async act(folder) {
      const answer = await sendNewFolder(folder, headers);
      if ("error" in answer) {
        failed.push(folder);
        reason = answer.error;
      } else if (answer.isNew) made++;
    },
  });
  const there = folders.length - made - failed.length;
  const sentences = [
    made > 0 && `${countText(made, "empty folder")} added.`,
    there > 0 && `${countText(there, "empty folder")} already there.`,
    failed.length > 0 && `Not added: ${listNames(failed)} (${reason}).`,
  ];
  return { text: sentences.filter(Boolean).join(" "), hasMade: made > 0 };
}

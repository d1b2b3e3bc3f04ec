/**
 * Late uploads: files that guests add to a folder while it is being renamed. The client that renames it has listed the
 * folder before, so its change leaves them behind. They follow with the link (`link_targets.ts`), in the same command.
 */
import type { Files } from "../../files/backend.ts";
import { type ClientFile, isInRing } from "../../files/client_file.ts";
import { lineOfRecord } from "../../protocol/change_list.ts";
import { isFromGuest } from "../../protocol/records/guest_files.ts";
import { removalFacts } from "../../protocol/records/removal.ts";
import { stampMillis } from "../../ring/stamp.ts";
import { logger } from "../../runtime/log.ts";

/** The age up to which a rename may have missed a file, in milliseconds. */
const lateMsMax = 60_000;

const log = logger("web");

/** Whether a file that a rename has left out is a late upload. */
export function isLateUpload(file: ClientFile): boolean {
  return isInRing(file) && isFromGuest(file) && Date.now() - stampMillis(file.stamp) < lateMsMax;
}

/** Moves the late uploads among the `files` that are left in the folder `from`. Replaces no file. */
export async function moveLateUploads(
  backend: Files,
  { files, from, to }: { readonly files: readonly ClientFile[]; readonly from: string; readonly to: string },
): Promise<void> {
  for (const source of files.filter(isInRing).filter(isLateUpload)) {
    const { name, stamp } = source;
    const { refused } = await backend.changeFiles([
      { ...lineOfRecord(source), name: to + name.slice(from.length), replaces: "", source },
      { name, replaces: stamp, moved: true, more: removalFacts(from) },
    ], { isWhole: true });
    for (const { error } of refused.values()) {
      log.warn(
        `${name} was uploaded while its folder was moved to ${to}, and cannot be moved there: ${error}. ` +
          "If it is still at the old path, move it with `ring move`",
      );
    }
  }
}

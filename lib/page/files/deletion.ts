/**
 * Deletes files and folders. Asks for confirmation only if Undo is impossible, as the ring keeps no older versions.
 */
import { sizeText } from "../../runtime/counts.ts";
import { forEachAtOnce } from "../../runtime/pool.ts";
import { fileUrl } from "../addresses.ts";
import { beginCommand, parallelMax, send } from "../command.ts";
import { type Bundles, describeBundles } from "../../features/photos/page/bundles.ts";
import { describeNames } from "./names.ts";
import type { OnProgress } from "../controls/actions.ts";
import { ask } from "../controls/question.ts";
import { isGuest } from "../login/rights.ts";
import type { Ring } from "../servers/ring.ts";
import { isLive } from "../../status/members.ts";
import { capitalize, largeDeletionBytes } from "../../status/units.ts";

/** The most names in the question for confirmation. */
const namesMax = 5;

/**
 * Deletes files and folders from all servers.
 *
 * @param options `loss` is the reason why this cannot be undone; empty if it can. `bytes` is the known size of the
 * files
 * @returns what was done, the ID of the command for Undo, and the names that are gone; `undefined` if the user has cancelled
 */
export async function deleteFiles(
  found: Bundles,
  { loss, bytes, ring, onProgress }: { loss: string; bytes: number; ring: Ring; onProgress: OnProgress },
): Promise<{ text: string; command?: string; gone: string[] } | undefined> {
  const names = found.bundles.flat();
  if (loss !== "" && await confirm(names, loss) === undefined) return undefined;
  const { id, headers } = beginCommand(`delete ${names[0]}${names.length > 1 ? " …" : ""}`, { type: "other" });
  const [gone, failures]: [string[], string[]] = [[], []];
  let [deleted, reason] = [0, ""];
  await forEachAtOnce(found.bundles, {
    atOnce: parallelMax,
    async act(bundle) {
      for (const [index, name] of bundle.entries()) {
        const answer = await send(fileUrl(name), { method: "DELETE", headers });
        if (!("error" in answer)) deleted++;
        // 404: another client has already deleted it.
        if (!("error" in answer) || answer.status === 404) {
          gone.push(name);
          continue;
        }
        // A photo that stays keeps its video and its edits.
        failures.push(...bundle.slice(index));
        reason = answer.error;
        break;
      }
      onProgress(gone.length + failures.length, names.length);
    },
  });
  const result = deleted === 0 || loss !== "" ? { gone } : { gone, command: id };
  if (failures.length > 0) {
    return { text: `Not deleted: ${describeNames(failures)}. ${capitalize(reason)}`, ...result };
  }
  if (deleted === 0) return { text: `Already deleted: ${describeNames(names)}`, gone };
  const kept = loss === "" ? describeKept(bytes, ring) : "";
  const note = describeBundles(found);
  const where = ring.members.every(isLive) ? " from all servers" : "";
  return { text: `${describeNames(names)} deleted${where}${kept}${note && `. ${note}`}`, ...result };
}

/** A sentence about the deleted files that the ring keeps, with a period before it; empty if there is nothing to say. */
function describeKept(bytes: number, { status }: Ring): string {
  // Guests can neither undo nor purge. A key can restore files, and a link cannot.
  if (isGuest(status)) return status?.isLink ? "" : ". To restore, open Deleted files";
  if (bytes < largeDeletionBytes) return "";
  return `. ${sizeText(bytes)} are kept for Undo. To free the disk space, click Empty under Deleted files`;
}

function confirm(names: readonly string[], loss: string): Promise<string | undefined> {
  const more = names.length > namesMax ? `, and ${names.length - namesMax} more` : "";
  return ask({
    title: `Delete ${describeNames(names)} from every server?`,
    text: `${names.slice(0, namesMax).join(", ")}${more}. ${loss}: this cannot be undone.`,
    confirm: "Delete",
  });
}

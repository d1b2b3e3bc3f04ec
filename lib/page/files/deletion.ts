/**
 * Deletes files and folders. Asks for confirmation only if Undo is impossible, as the ring keeps no older versions.
 */
import { countText } from "../../runtime/counts.ts";
import { forEachAtOnce } from "../../runtime/pool.ts";
import { fileUrl } from "../addresses.ts";
import { beginCommand, send } from "../command.ts";
import { type Bundles, describeBundles } from "./bundles.ts";
import { lastPart } from "./names.ts";
import { parallelMax } from "../parallel.ts";
import { ask } from "../controls/question.ts";
import { capitalize, formatSize, largeDeletionBytes } from "../../status/units.ts";

/** The most names in the question for confirmation. */
const namesMax = 5;

/**
 * Deletes files and folders from all servers.
 *
 * @param options `loss` is the reason why this cannot be undone; empty if it can. `bytes` is the known size of the
 * files
 * @returns what was done, and the ID of the command for Undo; `undefined` if the user has cancelled
 */
export async function deleteFiles(
  found: Bundles,
  { loss, bytes, onProgress }: { loss: string; bytes: number; onProgress: (text: string) => void },
): Promise<{ text: string; command?: string } | undefined> {
  const names = found.bundles.flat();
  if (loss !== "" && await confirm(names, loss) === undefined) return undefined;
  const { id, headers } = beginCommand(`delete ${names[0]}${names.length > 1 ? " …" : ""}`);
  const failures: string[] = [];
  let [done, reason] = [0, ""];
  await forEachAtOnce(found.bundles, {
    atOnce: parallelMax,
    async act(bundle) {
      for (const [index, name] of bundle.entries()) {
        const answer = await send(fileUrl(name), { method: "DELETE", headers });
        // 404: another client has already deleted it.
        if (!("error" in answer) || answer.status === 404) continue;
        // A photo that stays keeps its film and its edits.
        failures.push(...bundle.slice(index));
        reason = answer.error;
        break;
      }
      done += bundle.length;
      if (names.length > 1) onProgress(`Deleted ${done} of ${names.length.toLocaleString("en")}`);
    },
  });
  const deleted = names.length - failures.length;
  const command = deleted === 0 || loss !== "" ? {} : { command: id };
  if (failures.length > 0) {
    const rest = failures.length === 1 ? failures[0] : countText(failures.length, "file");
    return { text: `Not deleted: ${rest}. ${capitalize(reason)}`, ...command };
  }
  const kept = loss === "" && bytes >= largeDeletionBytes
    ? `. ${formatSize(bytes)} stay for Undo; Empty under Deleted files frees the room`
    : "";
  const note = describeBundles(found);
  return { text: `${describe(names)} deleted from all servers${kept}${note && `. ${note}`}`, ...command };
}

function confirm(names: readonly string[], loss: string): Promise<string | undefined> {
  const more = names.length > namesMax ? `, and ${names.length - namesMax} more` : "";
  return ask({
    title: `Delete ${describe(names)} from every server?`,
    text: `${names.slice(0, namesMax).join(", ")}${more}. ${loss}: this cannot be taken back.`,
    confirm: "Delete",
  });
}

function describe(names: readonly string[]): string {
  const [first = ""] = names;
  if (names.length === 1) return lastPart(first);
  return names.some((name) => name.endsWith("/"))
    ? `${names.length.toLocaleString("en")} files and folders`
    : countText(names.length, "file");
}

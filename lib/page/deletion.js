/**
 * Deletes files and folders. Asks for confirmation only if Undo is impossible, as the ring keeps no older versions.
 */
import { forEachAtOnce } from "../pool.ts";
import { fileUrl } from "./addresses.js";
import { beginCommand, send } from "./command.js";
import { lastPart } from "./names.js";
import { parallelMax } from "./parallel.js";
import { ask } from "./question.js";
import { capitalize, formatCount } from "./units.js";

/** The most names in the question for confirmation. */
const namesMax = 5;

/**
 * Deletes files and folders from all servers.
 *
 * @param {readonly string[]} names names of files, and of folders with a slash at their end
 * @param {{ loss: string, onProgress: (text: string) => void }} options `loss` is the reason why this cannot be undone;
 *   empty if it can
 * @returns {Promise<{ text: string, command?: string } | undefined>} what was done, and the ID of the command for Undo;
 *   `undefined` if the user has cancelled
 */
export async function deleteFiles(names, { loss, onProgress }) {
  if (loss !== "" && await confirm(names, loss) === undefined) return undefined;
  const { id, headers } = beginCommand(`delete ${names[0]}${names.length > 1 ? " …" : ""}`);
  /** @type {string[]} */
  const failures = [];
  let [done, reason] = [0, ""];
  await forEachAtOnce(names, {
    atOnce: parallelMax,
    async act(name) {
      const answer = await send(fileUrl(name), { method: "DELETE", headers });
      // 404: another client has already deleted it.
      if ("error" in answer && answer.status !== 404) {
        failures.push(name);
        reason = answer.error;
      }
      done++;
      if (names.length > 1) onProgress(`Deleted ${done} of ${names.length.toLocaleString("en")}`);
    },
  });
  const deleted = names.length - failures.length;
  const command = deleted === 0 || loss !== "" ? {} : { command: id };
  if (failures.length > 0) {
    const rest = failures.length === 1 ? failures[0] : formatCount(failures.length, "file");
    return { text: `Not deleted: ${rest}. ${capitalize(reason)}`, ...command };
  }
  return { text: `${describe(names)} deleted from all servers`, ...command };
}

/**
 * @param {readonly string[]} names
 * @param {string} loss
 */
function confirm(names, loss) {
  const more = names.length > namesMax ? `, and ${names.length - namesMax} more` : "";
  return ask({
    title: `Delete ${describe(names)} from every server?`,
    text: `${names.slice(0, namesMax).join(", ")}${more}. ${loss}: this cannot be taken back.`,
    confirm: "Delete",
  });
}

/** @param {readonly string[]} names */
function describe(names) {
  const [first = ""] = names;
  if (names.length === 1) return lastPart(first);
  return names.some((name) => name.endsWith("/"))
    ? `${names.length.toLocaleString("en")} files and folders`
    : formatCount(names.length, "file");
}

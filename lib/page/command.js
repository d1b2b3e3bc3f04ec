/**
 * Commands: each action on the page has an ID, and its requests send this ID. So the history shows all changes of an
 * action as one entry, like a command in the terminal, and can undo them together.
 */
import { commandId } from "../protocol/records/command_id.ts";
import { home, ringUrl } from "./addresses.js";
import { logIn } from "./log_in.js";

/**
 * How far the server's clock is ahead of the browser's, in milliseconds. The ID of a command contains the server's
 * time.
 */
let aheadMs = 0;

/** @param {number} clock the time of the server, in milliseconds since 1970 */
export function noteClock(clock) {
  aheadMs = clock - Date.now();
}

/**
 * Begins a command.
 *
 * @param {string} what the command as users would type it, for example `delete photos/`
 */
export function beginCommand(what) {
  const id = commandId(Date.now() + aheadMs);
  const text = encodeURIComponent(what.toWellFormed().slice(0, 300));
  return { id, headers: { "Ring-Command": `${id} ${text}` } };
}

/** @typedef {{ restored: number, deleted: number, kept: number, names: string[] }} Undone */

/**
 * Undoes a command. Returns the ID of the undo, which can be undone itself, and the number of files; or an error.
 *
 * @param {string} id
 * @param {{ isDryRun?: boolean }} [options] a dry run changes nothing, and returns the same numbers
 */
export function undoCommand(id, { isDryRun = false } = {}) {
  return changeBack("undo", { id, ...(isDryRun ? { "dry-run": "" } : {}) }, `undo ${id}`);
}

/**
 * Restores all files, or those of a folder, as they were at a time.
 *
 * @param {number} at in milliseconds since 1970
 * @param {{ folder: string, isDryRun: boolean }} options the folder, empty for all files; a dry run
 *   changes nothing, and returns the same numbers
 */
export function restoreAll(at, { folder, isDryRun }) {
  const query = { at: new Date(at).toISOString(), ...(folder === "" ? {} : { folder }) };
  return changeBack("restore", { ...query, ...(isDryRun ? { "dry-run": "" } : {}) }, `restore ${folder || "/"}`);
}

/**
 * @param {string} action
 * @param {Record<string, string>} parameters
 * @param {string} what
 * @returns {Promise<{ id: string, done: Undone } | { error: string }>}
 */
async function changeBack(action, parameters, what) {
  const { id, headers } = beginCommand(what);
  /** @type {Undone} */
  const done = { restored: 0, deleted: 0, kept: 0, names: [] };
  /** @type {string | undefined} */
  let after = "";
  while (after !== undefined) {
    const query = new URLSearchParams({ ...parameters, ...(after === "" ? {} : { after }) });
    const answer = await send(ringUrl(home, `${action}?${query}`), { method: "POST", headers });
    if ("error" in answer) return answer;
    const part = await answer.reply.json();
    done.restored += part.restored;
    done.deleted += part.deleted;
    done.kept += part.kept;
    done.names.push(...part.names);
    after = part.next;
  }
  return { id, done };
}

/**
 * Sends a request that changes something, and asks the user to log in if the server requires it. Returns the reply, or
 * an error with the reason that the server gave.
 *
 * @param {string} url
 * @param {RequestInit} init
 * @returns {Promise<{ reply: Response } | { error: string, status?: number }>}
 */
export async function send(url, init) {
  try {
    const reply = await fetch(url, init);
    if (reply.status === 401) {
      return await logIn() ? await send(url, init) : { error: "you are not logged in", status: 401 };
    }
    if (reply.ok) return { reply };
    return { error: reasonIn(reply.status, await reply.text()), status: reply.status };
  } catch (error) {
    if (error instanceof TypeError) return { error: "the server did not answer" };
    throw error;
  }
}

/**
 * @param {number} status
 * @param {string} text of the answer
 */
export function reasonIn(status, text) {
  try {
    const { detail, title } = JSON.parse(text);
    return `${detail ?? title ?? status}`;
  } catch (error) {
    if (error instanceof SyntaxError) return `the server refused with status ${status}`;
    throw error;
  }
}

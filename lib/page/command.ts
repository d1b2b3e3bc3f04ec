/**
 * Commands: each action on the page has an ID, and its requests send this ID. So the history shows all changes of an
 * action as one entry, like a command in the terminal, and can undo them together.
 */
import type { Replies, Undone } from "../protocol/http_replies.ts";
import { commandId } from "../protocol/records/command_id.ts";
import { type CommandKind, shortenKind } from "../protocol/records/command_kind.ts";
import { ignoring } from "../runtime/errors.ts";
import { inPageWords } from "./advice.ts";
import { logIn } from "./login/log_in.ts";
import { urlWith } from "./read_json.ts";
/**
 * How many requests run at the same time. The browser allows six connections to a server, and the stream of events
 * needs one.
 */
export const parallelMax = 3;

/** The result of an action, for a message with Undo. */
export interface Done {
  text: string;
  /** The ID of its command. */
  command?: string | undefined;
  /** Of its files. */
  names?: readonly string[];
  /** Whether the action was an undo. Its button is Redo then, which Ctrl-Z does not press. */
  isUndo?: boolean;
  /** Called after an undo. */
  onUndo?: () => void;
}

/** The result of an undo or a restore, or the reason why it has failed. */
export type ChangedBack = { id: string; done: Undone } | { error: string };

/**
 * Notes how far the server's clock is ahead of the browser's: the ID of a command contains the server's time.
 *
 * @param clock the time of the server, in milliseconds since 1970
 */
export function noteClock(clock: number): void {
  // In the document, as the parts that are loaded later have copies of this module.
  document.head.dataset.aheadMs = `${clock - Date.now()}`;
}

/** The time of the server, in milliseconds since 1970. */
export function serverTime(): number {
  return Date.now() + Number(document.head.dataset.aheadMs ?? 0);
}

/**
 * Begins a command.
 *
 * @param what the command as users would type it, for example `delete photos/`
 */
export function beginCommand(what: string, kind: CommandKind): { id: string; headers: Record<string, string> } {
  const id = commandId(serverTime());
  const text = encodeURIComponent(what.toWellFormed().slice(0, 300));
  const json = encodeURIComponent(JSON.stringify(shortenKind(kind)));
  return { id, headers: { "Ring-Command": `${id} ${text}`, "Ring-Command-Kind": json } };
}

/**
 * Undoes a command. Returns the ID of the undo, which can be undone itself, and the number of files; or an error.
 *
 * @param options a dry run changes nothing, and returns the same numbers
 */
export function undoCommand(id: string, { isDryRun = false } = {}): Promise<ChangedBack> {
  const query = { id, ...(isDryRun && { "dry-run": "" }) };
  return changeBack("undo", query, { what: `undo ${id}`, kind: { type: "undo", id } });
}

/**
 * Restores all files, or those of a folder, as they were at a time.
 *
 * @param at in milliseconds since 1970
 * @param options the folder, empty for all files; a dry run changes nothing, and returns the same numbers
 */
export function restoreAll(
  at: number,
  { folder, isDryRun }: { folder: string; isDryRun: boolean },
): Promise<ChangedBack> {
  const query = { at: new Date(at).toISOString(), ...(folder === "" ? {} : { folder }) };
  return changeBack("restore", { ...query, ...(isDryRun && { "dry-run": "" }) }, { what: `restore ${folder || "/"}` });
}

/**
 * Sends an action that brings files back, part by part. `what` is its text in the log.
 *
 * @param requests the parameters of one request, or of several that are one command for Undo
 */
export async function changeBack(
  action: "undo" | "restore" | "undelete",
  requests: Record<string, string> | Record<string, string>[],
  { what, kind = { type: "restore" }, body = null }: { what: string; kind?: CommandKind; body?: string | null },
): Promise<ChangedBack> {
  const { id, headers } = beginCommand(what, kind);
  const done: Undone = { restored: 0, deleted: 0, kept: 0, names: [] };
  for (const parameters of [requests].flat()) {
    let after: string | undefined = "";
    while (after !== undefined) {
      const answer = await call(action as "undo", { ...parameters, ...(after && { after }) }, { headers, body });
      if ("error" in answer) return answer;
      const part: Replies["undo"] = answer.json;
      if (part.refusal !== undefined && ("dry-run" in parameters || part.restored + part.deleted === 0)) {
        return { error: inPageWords(part.refusal, part) };
      }
      for (
        const effect of ["opened", "moved", "edited", "otherPasswords", "restoredFolders", "deletedFolders"] as const
      ) {
        done[effect] = (done[effect] ?? 0) + (part[effect] ?? 0);
      }
      done.gains = [...done.gains ?? [], ...part.gains ?? []];
      // For each kind, the names of the first part that has any.
      for (const kind of ["deleted", "restored", "edited"] as const) {
        if (!done.planned?.[kind]?.length) done.planned = { ...done.planned, [kind]: part.planned?.[kind] };
      }
      done.restored += part.restored;
      done.deleted += part.deleted;
      done.kept += part.kept;
      done.names.push(...part.names);
      after = part.next;
    }
  }
  return { id, done };
}

/** The reply at a path, or the reason why there is none. */
export type Answer<Path extends keyof Replies> = { json: Replies[Path] } | { error: string; status?: number };

/** Sends an action, or reads a `.json`, as {@linkcode send} does. */
export async function call<Path extends keyof Replies>(
  path: Path,
  query: Record<string, string> | URLSearchParams = {},
  init: RequestInit = {},
): Promise<Answer<Path>> {
  const answer = await send(urlWith(path, query), { method: path.endsWith(".json") ? "GET" : "POST", ...init });
  return "error" in answer ? answer : { json: await answer.reply.json() };
}

/**
 * Sends a request that changes something, and asks the user to log in if the server requires it. Returns the reply, or
 * an error with the reason that the server gave.
 */
export async function send(
  url: string,
  init: RequestInit,
): Promise<{ reply: Response } | { error: string; status?: number }> {
  try {
    const reply = await fetch(url, init);
    if (reply.status === 401) {
      return await logIn() ? await send(url, init) : { error: "you are not logged in", status: 401 };
    }
    const news = reply.headers.get("Ring-Links");
    // In the document, as the parts that are loaded later have copies of this module.
    if (news !== null) document.body.dataset.news = `${takeLinkNews()}. ${decodeURIComponent(news)}`;
    if (reply.ok) return { reply };
    return { error: reasonIn(reply.status, await reply.text()), status: reply.status };
  } catch (error) {
    if (error instanceof TypeError) return { error: "the server did not answer" };
    throw error;
  }
}

/** The server's sentences about links and unreached servers since the last call, each after a full stop. */
export function takeLinkNews(): string {
  const { dataset } = document.body;
  const { news = "" } = dataset;
  delete dataset.news;
  return news;
}

/** @param text of the answer */
export function reasonIn(status: number, text: string): string {
  const problem = ignoring([SyntaxError], () => JSON.parse(text));
  if (problem === undefined) return `the server refused with status ${status}`;
  return inPageWords(`${problem.detail ?? problem.title ?? status}`, problem);
}

/**
 * Reads the text of a command in the log (`Origin.what`). Stored records have only this text, so its first word is a
 * format. Clients choose the text: it must never decide who may read a file.
 */
import { isCommandId } from "./command_id.ts";

/** The kind of a command. `names` is the text after the verb; that of a move begins with the old name. */
export type CommandKind = { readonly type: "undo"; readonly id: string } | {
  readonly type: "move" | "private" | "public";
  readonly names: string;
} | { readonly type: "put" | "deploy" | "mirror" | "restore" | "restoreBackup" | "purge" | "other" };

/** Finds the kind of a command. A text of one word names a program, even if that is called `sync`. */
export function commandKindOf({ what = "" }: { readonly what?: string | undefined }): CommandKind {
  const verb = what.slice(0, Math.max(0, what.indexOf(" ")));
  const rest = what.slice(verb.length + 1);
  switch (verb) {
    case "undo":
      return isCommandId(rest) ? { type: verb, id: rest } : { type: "other" };
    case "move":
    case "rename":
      return { type: "move", names: rest };
    case "private":
    case "public":
      return { type: verb, names: rest };
    case "sync":
    case "publish":
      return { type: "deploy" };
    case "restored":
      return { type: "restoreBackup" };
    case "put":
    case "mirror":
    case "restore":
    case "purge":
      return { type: verb };
    default:
      return { type: "other" };
  }
}

/** Whether a person has given a command. A text of one word names a program. */
export function isTyped({ what = "" }: { readonly what?: string | undefined }): boolean {
  return what.includes(" ");
}

/** The ID of the command that an undo has taken back; `undefined` for all other commands. */
export function undoneBy(origin: { readonly what?: string | undefined }): string | undefined {
  const kind = commandKindOf(origin);
  return kind.type === "undo" ? kind.id : undefined;
}

/** The folder that a command has restored to an earlier time: empty for all files. `undefined` for other commands. */
export function restoredFolderOf({ what = "" }: { readonly what?: string | undefined }): string | undefined {
  const [, folder] = /^restore (.*\/) as of /s.exec(what) ?? [];
  return folder === "/" ? "" : folder;
}

/** Whether a command brings files back: an undo, or a restore from versions, the trash or a backup. */
export function bringsBack(origin: { readonly what?: string | undefined }): boolean {
  return ["undo", "restore", "restoreBackup"].includes(commandKindOf(origin).type);
}

/** In the text of a mirror, this precedes the names of the files whose change has won over another one. */
export const conflictText = ": conflict in ";

/** Whether a command in the log has won a conflict in this file. A shortened list of names may have had it. */
export function hasWonConflict(what: string, name: string): boolean {
  if (!what.includes(conflictText)) return false;
  const names = what.slice(what.indexOf(conflictText) + conflictText.length);
  return `, ${names}, `.includes(`, ${name}, `) || names.endsWith("…");
}

/**
 * The kind of a command. Its client states it beside the text for the log, and each of its records stores both.
 *
 * Clients choose the kind: it must never decide who may read a file.
 */
import { kindInText, namesConflict } from "./command_text.ts";
import type { CommandKind } from "./facts.ts";
import { isLongerThan } from "./name.ts";

export type { CommandKind };

/** The kind and the text of a command, as far as they are known. */
export interface Described {
  readonly kind?: CommandKind | undefined;
  readonly what?: string | undefined;
}

/** The most bytes of a kind as JSON. */
const kindBytesMax = 640;

/** The kind of a command. Stored records and clients of 2.0.0 have only its text. */
export function commandKindOf(command: Described & { readonly names?: readonly string[] }): CommandKind {
  return command.kind ?? (command.what === undefined ? { type: "other" } : kindInText(command.what, command.names));
}

/** A kind without the names of files and folders. */
export function kindWithoutNames(kind: CommandKind): CommandKind {
  return kind.type === "undo" ? kind : { type: kind.type };
}

/** A kind that fits into a record and into a header of HTTP. */
export function shortenKind(kind: CommandKind): CommandKind {
  if (!isLongerThan(JSON.stringify(kind), kindBytesMax)) return kind;
  return kind.type === "mirror" ? { type: "mirror", hasMore: true } : kindWithoutNames(kind);
}

/** Whether a person has given a command. The writes of the library have no text. */
export function isTyped(command: Described): boolean {
  return command.what !== undefined && commandKindOf(command).type !== "program";
}

/** The ID of the command that an undo has taken back; `undefined` for all other commands. */
export function undoneBy(command: Described): string | undefined {
  const kind = commandKindOf(command);
  return kind.type === "undo" ? kind.id : undefined;
}

/** Whether a command brings files back: an undo, or a restore from versions, the trash or a backup. */
export function bringsBack(command: Described): boolean {
  return ["undo", "restore", "restoreBackup"].includes(commandKindOf(command).type);
}

/** Whether the command of a mirror has won a conflict in this file, or may have. */
export function hasWonConflict({ kind, what = "" }: Described, name: string): boolean {
  if (kind === undefined) return namesConflict(what, name);
  return kind.type === "mirror" && (kind.hasMore ?? kind.conflicts?.includes(name) ?? false);
}

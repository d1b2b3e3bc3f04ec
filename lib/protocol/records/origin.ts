/**
 * The origin of a write: which client made it, and in which command.
 *
 * The origin is part of the facts in the file's record (`facts.ts`). The log of commands is derived from the origins,
 * and `ring undo` uses them to find the writes of a command.
 */
import { BoundedMap } from "../../runtime/bounded_map.ts";
import { type FileRecord, stagingFolder } from "../../ring/file_record.ts";
import { optional } from "../field.ts";
import { commandKindOf, type Described } from "./command_kind.ts";
import { copyFacts, factOf, type Facts, factsOf, withFacts } from "./facts.ts";
import { isFromGuest } from "./guest_files.ts";
import { foldersOf, isLongerThan } from "./name.ts";

/** The origin of a write, as far as it is known. */
export type Origin = Pick<Facts, "by" | "computer" | "login" | "command"> & Described;

/** The most bytes in {@linkcode Origin.what}: with it `more` is short enough, even if each character is escaped. */
export const whatBytesMax = 512;

/** Shortens a command for {@linkcode Origin.what}. */
export function shortenWhat(text: string): string {
  const clean = text.toWellFormed();
  if (!isLongerThan(clean, whatBytesMax)) return clean;
  let short = clean.slice(0, whatBytesMax);
  while (isLongerThan(`${short}…`, whatBytesMax) || !short.isWellFormed()) {
    short = short.slice(0, -1);
  }
  return `${short}…`;
}

/** The origins that were read last, by the field `more`: it is the same in most records of a command. */
const knownOrigins = new BoundedMap<string, Origin>(64);

/** Reads the origin of a write from its record. */
export function originOf({ more }: Pick<FileRecord, "more">): Origin {
  const known = knownOrigins.get(more ?? "");
  if (known !== undefined) return known;
  const { by, computer, login, command, what, kind } = factsOf({ more });
  const origin = {
    ...(by !== undefined && { by }),
    ...(computer !== undefined && { computer }),
    ...(login !== undefined && { login }),
    ...(command !== undefined && { command }),
    ...(what !== undefined && { what }),
    ...(kind !== undefined && { kind }),
  };
  knownOrigins.set(more ?? "", origin);
  return origin;
}

/** The origin as JSON for users has it. */
export function originJson(record: Pick<FileRecord, "more">): Omit<Origin, "command" | "kind"> & { id?: string } {
  const { command: id, kind: _, ...origin } = originOf(record);
  return { ...optional("id", id), ...origin };
}

/**
 * The kind of writer that a file belongs to; `undefined` for a tombstone, and if it is none of them. A stored record
 * may have only the text of a mirror's command. That text can only spare a file.
 */
export function putByOf(record: Pick<FileRecord, "more" | "deleted"> | undefined): Facts["putBy"] {
  if (record === undefined || record.deleted) return undefined;
  const putBy = factOf(record, "putBy");
  if (putBy !== undefined) return putBy;
  if (isFromGuest(record)) return "link";
  return isMirrorCommand(originOf(record)) ? "mirror" : undefined;
}

/**
 * The depth of the folder whose deploy has put a file; `undefined` if none has, or if that is not known. A stored record
 * may have the folder only in the text of its command.
 */
export function deployDepthOf(record: Pick<FileRecord, "more" | "deleted">): number | undefined {
  if (putByOf(record) !== "sync") return undefined;
  const facts = factsOf(record);
  return facts.deployDepth ?? deployDepthIn(facts);
}

/** The depth of the folder that a `ring sync` names; `undefined` for other commands. */
export function deployDepthIn(command: Described): number | undefined {
  const kind = commandKindOf(command);
  return kind.type === "deploy" && kind.folder !== undefined ? foldersOf(kind.folder).length : undefined;
}

/**
 * Whether a mirror has made a command. `putBy` cannot tell: it stays when others edit the file, and deletions lack it.
 */
export function isMirrorCommand(origin: Described): boolean {
  return commandKindOf(origin).type === "mirror";
}

/** The facts in a record that stay with the file when it is written again; `undefined` if there are none. */
export function factsWithoutOrigin(record: Pick<FileRecord, "more">): string | undefined {
  const copied = copyFacts(record.more, ["file"]);
  // A stored record may have this fact only in its origin, which ends here.
  const facts = putByOf(record) === "mirror" ? withFacts(copied, { putBy: "mirror" }) : copied;
  return facts === "{}" ? undefined : facts;
}

/** The error for an undo without an ID, if the last command is this one of a mirror. That may be a first upload. */
export function mirrorSaveText(id: string): string {
  return "The last change from this machine was made by a mirror, so the undo needs an ID. An undo would delete the " +
    "files that the mirror has added, in every mirrored folder, including the originals. If you want that, or the " +
    `mirror has only changed or deleted files, run \`ring undo ${id}\``;
}

/** Whether a write stages a body for a mirror's next change. The core gets this as the field `isStagedSpare`. */
export function isStagedByMirror(name: string, write: Pick<FileRecord, "more">): boolean {
  return name.startsWith(stagingFolder) && factOf(write, "isContent") === true && isMirrorCommand(factsOf(write));
}

/** Whether one command has written both records. */
export function isOneCommand(a: FileRecord, b: FileRecord): boolean {
  const { command } = originOf(a);
  return command !== undefined && command === originOf(b).command;
}

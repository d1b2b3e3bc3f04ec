/**
 * The files that only a server which is off has: the tests and the refusals that all front ends share.
 *
 * - Usually this server has their due records, so they are in its lists. But **a due file is no stored copy**: nothing
 *   may confirm it to a client that would then delete its own, and nothing can be made of its content.
 * - A new name whose write has an open outcome is in no list, and may exist.
 * - If this server does not know the names (`mayLack`), any folder may have more files than it lists.
 */
import { factOf } from "../protocol/records/facts.ts";
import { foldersAbove, isInternalFile, quoteText } from "../protocol/records/name.ts";
import { forEachInTurns } from "../runtime/turn.ts";
import { compareName } from "../storage/store_rules.ts";
import type { FileChange, Files, Refusal } from "./backend.ts";
import { nameForms } from "./file_request.ts";
import { lastCharacter } from "./folder.ts";
import { ResourceError } from "./problem.ts";

const remedy = "Start that server; if it is gone for good, see `ring status`";

/** The reason to refuse a request that needs all names of a folder, or the absence of a name. */
export const unknownNames: string =
  `This server lacks files that only a server which is off has, so its lists are incomplete. ${remedy}`;

/** The refusal of a request that needs this file, or all files of this folder. */
export function refuseLacking(place: string): Refusal {
  const what = place.endsWith("/") ? `some files of ${quoteText(place)}` : quoteText(place);
  return { status: 503, error: `Only a server which is off has ${what}. ${remedy}` };
}

/** The same as an error. */
export function lackingError(place: string): ResourceError {
  const { status, error } = refuseLacking(place);
  return new ResourceError(status, error);
}

/** Whether no live server has stored a file, or the outcome of its last write is open. */
export function isLacking({ server }: Pick<Files, "server">, name: string): boolean {
  const [stored = name] = nameForms(name);
  const [first] = server.lackingIn(stored);
  return first === stored;
}

/** Whether a name is no file of this server, and the server may lack a file of that name, or in that folder. */
export function isUnknown(backend: Files, name: string): boolean {
  const folder = name === "" || name.endsWith("/") ? name : `${name}/`;
  if (!backend.server.mayLack(folder) && !isLacking(backend, name)) return false;
  const record = backend.look(name);
  return record === undefined || record.deleted === true;
}

/** @throws {ResourceError} 503 if the name {@linkcode isUnknown}. */
export function assertKnown(backend: Files, name: string): void {
  if (isUnknown(backend, name)) throw new ResourceError(503, unknownNames);
}

/** The names of a list. */
export interface ListedNames {
  readonly prefix: string;
  readonly after?: string;
  /** Leaves out the names that have this text after the prefix: the list has only their groups, or folders. */
  readonly delimiter?: string;
  /** Leaves out the files that its client may not read. */
  readonly mayRead: (name: string) => boolean | Promise<boolean>;
}

/** The first name of a list that {@linkcode isLacking}. */
export async function findLacking(
  { server }: Pick<Files, "server">,
  { prefix: asked, after = "", delimiter = "", mayRead }: ListedNames,
): Promise<string | undefined> {
  const [prefix = asked] = nameForms(asked);
  for (;;) {
    const [name] = server.lackingIn(prefix, after);
    if (name === undefined) return undefined;
    const at = delimiter === "" ? -1 : name.indexOf(delimiter, prefix.length);
    if (at === -1 && !isInternalFile(name) && await mayRead(name)) return name;
    const end = at === -1 ? name : name.slice(0, at + delimiter.length) + lastCharacter;
    after = compareName(end, name) > 0 ? end : name;
  }
}

/**
 * Refuses a change that needs a content which no live server has, or that would leave a part of a folder behind. The
 * message has only names from the change: its client may not know the others.
 */
export async function refuseLackingChange(backend: Files, lines: readonly FileChange[]): Promise<Refusal | undefined> {
  const { server } = backend;
  const [any] = server.lackingIn("");
  if (any === undefined) return undefined;
  /** For each content, the name that the client knows it by. */
  const needed = new Map<string, string>();
  /** For each folder that goes away, whether it is moved. */
  const removed = new Map<string, boolean>();
  await forEachInTurns(lines.entries(), ([index, line]) => {
    const { name, sha256, source, moved = false } = line;
    const next = lines[index + 1];
    if (sha256 !== undefined) return void needed.set(sha256, source?.name ?? (next?.moved ? next.name : name));
    const folder = foldersAbove(name)[(factOf(line, "removes") ?? 0) - 1];
    if (folder !== undefined && !isInternalFile(name)) removed.set(folder, removed.get(folder) || moved);
  });
  const lacking = server.dueRecords.find(({ name, sha256 }) => needed.has(sha256) && server.lacksContent(name));
  if (lacking !== undefined) return refuseLacking(needed.get(lacking.sha256) ?? "");
  for (const [folder, isMoved] of removed) {
    for (const name of server.lackingIn(folder)) {
      // A deletion takes the due files along, but it has no line for a name that may exist.
      if (isMoved || (!server.lacksContent(name) && isUnknown(backend, name))) return refuseLacking(folder);
    }
  }
  return undefined;
}

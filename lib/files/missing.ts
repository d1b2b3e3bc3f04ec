/**
 * Missing files: the tests and the refusals that all front ends share (`NameState`).
 *
 * - Usually this server has their due records, so they are in its lists. But **a due file is no stored copy**: nothing
 *   may confirm it to a client that would then delete its own, and nothing can be made of its content.
 * - A new name whose write has an open outcome is in no list, and may exist.
 * - If this server does not know the names, any folder may have more files than it lists.
 */
import { explain } from "../protocol/advice.ts";
import { factOf } from "../protocol/records/facts.ts";
import { foldersAbove, isInternalFile, quoteText, toName } from "../protocol/records/name.ts";
import { forEachInTurns } from "../runtime/turn.ts";
import { compareName } from "../storage/store_rules.ts";
import type { FileChange, Files, Refusal } from "./backend.ts";
import type { ClientFile } from "./client_file.ts";
import { ResourceError } from "./problem.ts";
import { lastCharacter } from "./walk.ts";

/** The refusal of a request that needs all names of a folder, or the absence of a name. */
export const unknownNames: Refusal = refuse(
  "Files are missing that only a server which is off has, so the lists of this server are incomplete",
);

/** A name that ends with a SHA-256, as in a repository of restic. Its lock files refer to no other file. */
const hashName = /(?<!(?:^|\/)locks\/)(?<=^|\/)[0-9a-f]{64}$/;

/** The refusal of a request that needs this file, or all files of this folder. */
export function refuseMissing(place: string): Refusal {
  const what = place.endsWith("/")
    ? `the missing files of ${quoteText(place)}`
    : `the missing file ${quoteText(place)}`;
  return refuse(`Only a server which is off has ${what}`, { path: place });
}

function refuse(reason: string, args: { path?: string } = {}): Refusal {
  return { status: 503, ...explain(reason, { code: "missing", args }) };
}

/** Why a program gets no list of a folder, if this server has started alone. Only a client with a login gets names. */
export function explainWait(
  { server }: Pick<Files, "server">,
  { folder, hasLogin }: { readonly folder: string; readonly hasLogin: () => boolean },
): Refusal | undefined {
  const awaited = server.awaitedFor(folder);
  if (awaited.length === 0) return undefined;
  const who = hasLogin() ? awaited.join(" or ") : "another server";
  return refuse(`This server waits for ${who}, which may have run while this one was off. So its lists may be old`);
}

/** The same as an error. */
export function missingError(place: string): ResourceError {
  const { status, error, ...code } = refuseMissing(place);
  return new ResourceError(status, error, code);
}

/** Whether no live server has stored a private file, or the outcome of its last write is open. */
export function isMissing({ server }: Pick<Files, "server">, name: string): boolean {
  return server.stateOf(name) === "missing";
}

/** Whether this server knows the newest record of a name, and has not stored it. */
export function isDue({ server }: Pick<Files, "server">, name: string): boolean {
  return ["elsewhere", "missing", "unstored"].includes(server.stateOf(name));
}

/** Whether a name is due, and no live server has stored its record. An upload of the same bytes is then no repetition. */
export function isUnstored({ server }: Pick<Files, "server">, name: string): boolean {
  return ["missing", "unstored"].includes(server.stateOf(name));
}

/** Whether a listed file cannot be read now, private or public: only a server that is off has its content. */
export function isUnavailable(backend: Files, { name, size, sha256 }: ClientFile): boolean {
  const state = backend.server.stateOf(name);
  return state === "missing" || (state === "unstored" && size > 0 && sha256 !== undefined && !hasBody(backend, sha256));
}

/** Whether a name is no file of this server, and the server may lack a file of that name, or in that folder. */
export function isUnknown(backend: Files, name: string): boolean {
  const state = backend.server.stateOf(name);
  if (state !== "missing") return state === "unknown";
  const record = backend.look(name);
  return record === undefined || record.deleted === true;
}

/**
 * Refuses a new file that is named by its own hash, while such a file is missing below its grandparent folder. These
 * files refer to each other, and their program does not check whether an earlier one is still there.
 */
export function refuseBesideMissing(
  backend: Files,
  { name, sha256 }: Pick<FileChange, "name" | "sha256">,
): Refusal | undefined {
  if (sha256 === undefined || !name.endsWith(sha256) || !hashName.test(name) || isInternalFile(name)) return undefined;
  const store = foldersAbove(name).at(-2) ?? "";
  const isBroken = backend.server.missingIn(store).some((other) => !other.deleted && hashName.test(other.name));
  return isBroken && backend.look(name)?.sha256 !== sha256 ? refuseMissing(store || "/") : undefined;
}

/** @throws {ResourceError} 503 if the name {@linkcode isUnknown}. */
export function assertKnown(backend: Files, name: string): void {
  if (isUnknown(backend, name)) throw new ResourceError(503, unknownNames.error, unknownNames);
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

/** The first name of a list that {@linkcode isMissing}. */
export async function findMissing(
  { server }: Pick<Files, "server">,
  { prefix: asked, after = "", delimiter = "", mayRead }: ListedNames,
): Promise<string | undefined> {
  const prefix = toName(asked);
  for (;;) {
    const name = server.missingIn(prefix, after).next().value?.name;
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
export async function refuseMissingChange(backend: Files, lines: readonly FileChange[]): Promise<Refusal | undefined> {
  const { server } = backend;
  const [any] = server.missingIn("");
  if (any === undefined) return undefined;
  /** For each content, the name that the client knows it by. */
  const needed = new Map<string, string>();
  /** For each folder that goes away, whether it is moved. */
  const removed = new Map<string, boolean>();
  let refusal: Refusal | undefined;
  await forEachInTurns(lines.entries(), ([index, line]) => {
    refusal ??= refuseBesideMissing(backend, line);
    const { name, sha256, source, moved = false } = line;
    const next = lines[index + 1];
    if (sha256 !== undefined) return void needed.set(sha256, source?.name ?? (next?.moved ? next.name : name));
    const folder = foldersAbove(name)[(factOf(line, "removes") ?? 0) - 1];
    if (folder !== undefined && !isInternalFile(name)) removed.set(folder, removed.get(folder) || moved);
  });
  if (refusal !== undefined) return refusal;
  const missing = server.missingIn("").find(({ sha256, size }) =>
    size > 0 && needed.has(sha256) && !hasBody(backend, sha256)
  );
  if (missing !== undefined) return refuseMissing(needed.get(missing.sha256) ?? "");
  for (const [folder, isMoved] of removed) {
    // A deletion takes the due files along, but it has no line for a name that may exist.
    if (server.missingIn(folder).some(({ name }) => isMoved || isUnknown(backend, name))) return refuseMissing(folder);
  }
  return undefined;
}

/** Whether the client has uploaded a content again, or another file has it. */
function hasBody(backend: Files, sha256: string): boolean {
  const body = backend.openBody(sha256);
  body?.close();
  return body !== undefined;
}

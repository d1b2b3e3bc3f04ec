/** Finds a file. {@linkcode lookHere} decides whether this server can answer from its disk, or has to ask others. */
import { pickCode } from "../protocol/codes.ts";
import type { FileRecord } from "../ring/file_record.ts";
import type { FileRequest } from "../ring/step.ts";
import type { BodyReader } from "../storage/store.ts";
import type { Files, NameOptions, Refusal } from "./backend.ts";
import { type ClientFile, recordIn } from "./client_file.ts";
import { ResourceError } from "./problem.ts";

/** How to look for a name. */
export interface LookOptions {
  /** Whether the server only tries this name, such as the `index.html` of a folder, and no client has asked for it. */
  readonly isGuess?: boolean;
  /** Whether the caller needs no content. Otherwise a server that is behind fetches the file that it finds. */
  readonly skipsBody?: boolean;
}

/**
 * The newest record of a name, if this server has it; `"unknown"` if it has to ask the other servers.
 *
 * A server that holds every file may still lack the newest record for a moment, or for longer if its disk is damaged.
 * So a name that a client has asked for is `"missing"` only if there is a tombstone. For a guess, it is enough that
 * there is no record.
 */
export function lookHere(
  backend: Pick<Files, "knowsNewest" | "look" | "folderOf">,
  name: string,
  { isGuess = false }: LookOptions = {},
): FileRecord | "missing" | "unknown" {
  if (!isOnDisk(backend, name)) return "unknown";
  const record = backend.look(name);
  if (record === undefined) return isGuess ? "missing" : "unknown";
  return record.deleted === true ? "missing" : record;
}

/** The result of a search for a file. */
export type Found =
  | {
    readonly outcome: "found";
    readonly record: ClientFile;
    /** Present if the other servers were asked. The caller must close it. */
    readonly body?: BodyReader;
  }
  | { readonly outcome: "missing" }
  /** No server could tell whether the file exists. */
  | ({ readonly outcome: "unknown" } & Refusal);

/** Finds the newest record of a name, wherever it is. */
export async function findRecord(
  backend: Pick<Files, "knowsNewest" | "look" | "folderOf" | "request">,
  name: string,
  options?: LookOptions,
): Promise<Found> {
  const record = lookHere(backend, name, options);
  if (record === "missing") return { outcome: "missing" };
  if (record !== "unknown") return { outcome: "found", record };
  if (options?.skipsBody && backend.folderOf(name).hasRecords && !backend.knowsNewest(name)) {
    const { answer: { status }, record } = await backend.request({ type: "GET", item: name, isLookUp: true });
    if (status === 200 && record !== undefined) return { outcome: "found", record };
  }
  const found = await askRing(backend, { type: "GET", item: name }, { part: "none" });
  if (found.outcome !== "found") return found;
  found.body?.close();
  return { outcome: "found", record: found.record };
}

/**
 * Like {@linkcode findRecord}, but returns `undefined` if there is no such file.
 * @throws {ResourceError} If no server can tell.
 */
export async function findFile(
  backend: Pick<Files, "knowsNewest" | "look" | "folderOf" | "request">,
  name: string,
  options?: LookOptions,
): Promise<ClientFile | undefined> {
  const found = await findRecord(backend, name, options);
  if (found.outcome === "unknown") throw new ResourceError(found.status, found.error, found);
  return found.outcome === "found" ? found.record : undefined;
}

/** Asks the other servers for a file. */
export async function askRing(
  backend: Pick<Files, "request">,
  ask: Extract<FileRequest, { type: "GET" }>,
  options?: NameOptions,
): Promise<Found> {
  const { answer, body, more } = await backend.request(ask, options);
  const { status, error = "The other servers did not answer whether this file exists; try again" } = answer;
  const record = recordIn(answer);
  if (status === 200 && record !== undefined && body !== undefined) {
    return { outcome: "found", record: more === undefined ? record : { ...record, more }, body };
  }
  body?.close();
  if (status === 404) return { outcome: "missing" };
  return { outcome: "unknown", status: status === 200 ? 503 : status, error, ...pickCode(answer) };
}

/** Whether this server's disk has the newest record of a file, as far as it knows. */
export function isOnDisk(backend: Pick<Files, "knowsNewest" | "folderOf">, name: string): boolean {
  return backend.knowsNewest(name) && backend.folderOf(name).hasRecords;
}

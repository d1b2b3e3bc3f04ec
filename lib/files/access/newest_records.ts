/**
 * Finds the newest records for a server that may lack some.
 *
 * Such a server answers with the files of all live servers, so it takes their permissions from all of them, too.
 * Neither its own disk nor one other server is enough: a new, empty server is `alive` until it learns of the others'
 * files.
 */
import { placeOf } from "../../protocol/own_files/own_files.ts";
import { isOwnFile } from "../../protocol/records/name.ts";
import { type FileRecord, newerOf, pageRecordsMax } from "../../ring/file_record.ts";
import { compareName } from "../../storage/store_rules.ts";
import { nextTurn } from "../../runtime/turn.ts";
import { type ClientFile, isInRing } from "../backend.ts";
import type { Refused } from "../change.ts";
import { folderOf } from "../folder.ts";
import type { Problem } from "../problem.ts";
import type { Backend, ListQuery } from "../server_backend.ts";

/** The parts of a record or a tombstone that decide about permissions. */
export type RecordHead = Pick<FileRecord, "name" | "stamp" | "deleted" | "more">;

/** Asks all live servers for the newest record or tombstone of a name. Returns a problem unless all have answered. */
export async function lookUp(
  backend: Pick<Backend, "request">,
  name: string,
): Promise<RecordHead | Problem | undefined> {
  const { answer, body, more } = await backend.request({ type: "GET", item: name, isLookUp: true });
  body?.close();
  const { status, stamp, error = "The other servers do not answer; try again" } = answer;
  if (status !== 200 && status !== 404) return { status, detail: error };
  if (stamp === undefined) return undefined;
  return { name, stamp, ...(status === 404 && { deleted: true }), ...(more !== undefined && { more }) };
}

/**
 * Returns a function that looks up the newest record or tombstone of each of these files and markers, for a change that
 * replaces them. If no server that has every file can be reached, it has the records of this server.
 */
export async function findNewest(
  backend: Backend,
  files: readonly { readonly name: string }[],
): Promise<Backend["look"]> {
  if (backend.isCurrent) return (name) => backend.look(name);
  const names = files.map(({ name }) => name.normalize()).filter((name) =>
    placeOf(name) !== undefined && folderOf(backend, name).hasRecords
  );
  const found = new Map<string, FileRecord>();
  // A list has either the ring's own files or the others.
  for (const group of Map.groupBy(names, isOwnFile).values()) {
    for await (const record of listAround(backend, group.sort(compareName))) {
      found.set(record.name.normalize(), record);
    }
  }
  return (name) => newerOf(backend.look(name), found.get(name.normalize()));
}

/** Lists the records of sorted names. Reads a page from each name that the last page has not reached. */
async function* listAround(backend: Backend, names: readonly string[]): AsyncGenerator<FileRecord> {
  const wanted = new Set(names);
  const prefix = commonStart(names[0] ?? "", names.at(-1) ?? "");
  const limit = names.length === 1 ? 1 : pageRecordsMax;
  let reached = "";
  for (const name of names) {
    while (compareName(reached, name) < 0) {
      const justBefore = [...name].slice(0, -1).join("");
      const after = compareName(reached, justBefore) < 0 ? justBefore : reached;
      const page = await backend.list({ prefix, after, limit, tombstones: true }) ?? [];
      yield* page.filter(isInRing).filter((record) => wanted.has(record.name));
      if (page.length < limit) return;
      reached = page.at(-1)?.name ?? name;
    }
  }
}

function commonStart(one: string, other: string): string {
  const letters = [...one];
  const end = [...other].findIndex((letter, index) => letter !== letters[index]);
  return end === -1 ? other : letters.slice(0, end).join("");
}

/** The refusal of a write for which {@linkcode listAll} has no answer. */
export const unlisted: Refused = { status: 503, error: "No server that holds every file can be reached; try again" };

/** The records that pass a test; `undefined` if this server cannot list them now. */
export async function listAll(
  backend: Backend,
  query: Omit<ListQuery, "limit">,
  test: (file: ClientFile) => boolean,
): Promise<readonly ClientFile[] | undefined> {
  const found: ClientFile[] = [];
  for (let after: string | undefined = ""; after !== undefined; await nextTurn()) {
    const page: readonly ClientFile[] | undefined = await backend.list({ ...query, after, limit: pageRecordsMax });
    if (page === undefined) return undefined;
    found.push(...page.filter(test));
    after = page[pageRecordsMax - 1]?.name;
  }
  return found;
}

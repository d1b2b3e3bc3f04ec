/** Reads the older versions of files from a store. The trash, the log and the plans are made from them. */
import { isInternalFile } from "../../protocol/records/name.ts";
import type { FileRecord } from "../../ring/file_record.ts";
import type { BodyReader, Store } from "../../storage/store.ts";
import { compareName } from "../../storage/store_rules.ts";
import { compareStamps } from "../../storage/versions/version_rules.ts";
import { nameForms } from "../file_request.ts";
import type { Past, PastFile, PastFiles } from "../past.ts";
import { fileAt } from "./past_steps.ts";

/** The methods of a store that are about the past. */
export type HistoryStore = Pick<
  Store,
  | ("look" | "scan" | "versions" | "recordsOf" | "history" | "endOf" | "replacedAt" | "retention")
  | ("versionsFrom" | "droppedStamp" | "openBody")
>;

/** How many records are read at a time, before other requests may run: each may have 100 versions. */
const readRecordsMax = 100;

/** Calls a function with the store, and handles its errors. */
export type ReadStore = <Value>(read: (store: HistoryStore) => Value) => Value;

/** The versions in one store. `../past.ts` explains the members. */
export class Versions {
  constructor(
    readonly read: ReadStore,
    readonly whenReady: Past["whenReady"],
    readonly findLack: Past["findLack"],
  ) {}

  keptFrom(): number {
    return this.read((store) => store.versionsFrom);
  }

  versions(name: string): readonly FileRecord[] {
    const found = this.read((store) => store.recordsOf(nameForms(name)));
    return [...found.values()].flat().sort(compareStamps);
  }

  endOf(version: FileRecord): number | undefined {
    return this.read((store) => store.endOf(version));
  }

  openBody(sha256: string): BodyReader | undefined {
    return this.read((store) => store.openBody(sha256));
  }

  filesAfter(query: { readonly prefix: string; readonly after: string }): PastFiles {
    return this.read((store) => readFiles(store, query));
  }

  fileAt(name: string, at: number, { records } = { records: this.versions(name) }): PastFile {
    return this.read((store) => fileAt(store, records, at));
  }
}

/** Reads the records and versions of the next names, without the internal files. */
export function readFiles(store: HistoryStore, query: { readonly prefix: string; readonly after: string }): PastFiles {
  const { files, ...page } = readRecords(store, query);
  return { ...page, files: new Map(files.entries().filter(([name]) => !isInternalFile(name))) };
}

/** Reads the records and versions of the next names. */
export function readRecords(
  store: HistoryStore,
  { prefix, after }: { readonly prefix: string; readonly after: string },
): PastFiles {
  const options = { prefix, after, limit: readRecordsMax };
  const lists = [store.scan({ ...options, tombstones: true }), store.versions(options)];
  // If a page is full, it may end before the other one. Only the names up to its end are complete.
  const ends = lists.filter(({ length }) => length >= readRecordsMax).map((list) => list.at(-1)?.name ?? "").sort(
    compareName,
  );
  const [next] = ends;
  const names = lists.flat().map(({ name }) => name).filter((name) =>
    next === undefined || compareName(name, next) <= 0
  );
  const files = new Map<string, FileRecord[]>([...new Set(names)].sort(compareName).map((name) => [name, []]));
  for (const record of lists.flat()) files.get(record.name)?.push(record);
  for (const records of files.values()) records.sort(compareStamps);
  return { files, ...(next === undefined ? {} : { next }) };
}

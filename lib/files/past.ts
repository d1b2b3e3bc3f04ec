/** The older versions of files, as front ends use them. `versions/`, `trash/` and `history/` implement this. */
import type { Explained } from "../protocol/codes.ts";
import type { DeletedAnswer, DeletedRequest, HistoryRequest, LogAnswer, PlanAnswer } from "../protocol/requests.ts";
import type { FileRecord } from "../ring/file_record.ts";
import { Turns } from "../runtime/turn.ts";
import type { BodyReader } from "../storage/store.ts";
import type { KeyRights } from "./key_rights.ts";
import type { Problem } from "./problem.ts";

/**
 * The state of a file at a time: its record, `"missing"` if there was none, `"forgotten"` if that is not known any
 * more.
 */
export type PastFile = FileRecord | "missing" | "forgotten";

/** Names in alphabetical order, each with its current record and its versions, the newest first. */
export interface PastFiles {
  readonly files: ReadonlyMap<string, readonly FileRecord[]>;
  /** Present if there are more names: pass it as `after` to read them. */
  readonly next?: string;
}

export type LogRequest = Omit<Extract<HistoryRequest, { type: "LOG" }>, "type">;

export type UndoRequest = Omit<Extract<HistoryRequest, { type: "PLAN"; undo: string }>, "type">;

export type RestoreRequest = Omit<Extract<HistoryRequest, { type: "PLAN"; prefix: string }>, "type" | "partial"> & {
  readonly partial?: boolean | undefined;
};

/** The client of an undo: its `computer`, or its `key`. A key may undo only its own deploys (`key_undo.ts`). */
export interface Undoer {
  readonly computer?: string | undefined;
  readonly key?: KeyRights | undefined;
}

/** The older versions as one client sees them. */
export interface Past {
  /** Resolves when the store can list versions without blocking the event loop. */
  whenReady(): Promise<void>;
  /**
   * Returns why this server cannot say now which older versions there are; `undefined` if it can. Waits for a while
   * until it can.
   */
  findLack(): Promise<Explained | undefined>;
  /** All versions since this time are kept, in milliseconds since 1970. */
  keptFrom(): number;
  /** All versions of a file with the current one, tombstones too, the newest first. */
  versions(name: string): readonly FileRecord[];
  /** When a version ended, in milliseconds since 1970; `undefined` if this server does not have it. */
  endOf(version: FileRecord): number | undefined;
  /**
   * Refuses a version that another server has purged, or if the others cannot tell. Call this before you send a version
   * from a server that may not be current.
   */
  refusePurged(version: Pick<FileRecord, "name" | "stamp">): Promise<Problem | undefined>;
  /** Opens the content of a version; `undefined` if this server does not have it. */
  openBody(sha256: string): BodyReader | undefined;
  /** The next names after `after`, each with all its {@linkcode versions}. `next` is present if there are more. */
  filesAfter(query: { readonly prefix: string; readonly after: string }): PastFiles;
  /** The state of a file at a time, in milliseconds since 1970. A caller that has its `records` saves a read. */
  fileAt(name: string, at: number, known?: { readonly records: readonly FileRecord[] }): PastFile;
  log(request: LogRequest): Promise<LogAnswer>;
  planUndo(request: UndoRequest & Undoer, client: string): Promise<PlanAnswer>;
  planRestore(request: RestoreRequest): Promise<PlanAnswer>;
  readonly trash: { list(request: Omit<DeletedRequest, "type">): Promise<DeletedAnswer> };
}

/** Each name in a folder with all its records, the newest first. Lets other requests run meanwhile. */
export async function* recordsIn(past: Past, prefix: string): AsyncGenerator<[string, readonly FileRecord[]]> {
  const turns = new Turns();
  for (let after: string | undefined = ""; after !== undefined; await turns.share()) {
    await past.whenReady();
    const { files, next }: PastFiles = past.filesAfter({ prefix, after });
    yield* files;
    after = next;
  }
}

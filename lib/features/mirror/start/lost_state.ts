/**
 * Lets a mirror go on whose state was replaced or deleted while it ran:
 *
 * 1. If the folder itself is gone, perhaps with its disk, the mirror tells the ring, and waits until it is back with
 *    its state.
 * 2. Otherwise a backup was restored, or `.ring` was deleted. The mirror begins a new state, for the same path and
 *    ring. Without the old one, all files are doubted (`evidence.ts`).
 */
import { openSqlite } from "../../../runtime/system/sqlite.ts";
import { realPath } from "../../../runtime/system/files.ts";
import { isFault } from "../../../runtime/system_faults.ts";
import { ifFound } from "../../../storage/system/data_directory.ts";
import { infoOf } from "../../../sync/folder/folder_survey.ts";
import { WatchedTree } from "../../../sync/folder/watched_tree.ts";
import { exists } from "../../../sync/folder/write_file.ts";
import { LocalError } from "../../../sync/local_error.ts";
import { makeOwnFolder } from "../act/folder_writer.ts";
import type { MirrorParts } from "../note/bookkeeping.ts";
import { dropForeignLog, Seal } from "../note/seal.ts";
import { firstMerge, MirrorState } from "../note/state.ts";
import { MirroredFolder } from "../notice/mirrored_folder.ts";
import { reportFolderGone } from "../report/reporter.ts";
import { type MirroredPath, mirroredPathIn, notePath } from "./mirrored_path.ts";

/** How often to look whether the folder is back, in milliseconds. */
const returnMs = 1000;

/** The pauses before a report that the folder is gone, in milliseconds: the first one, and one after a failure. */
const reportMs = { first: 2000, retry: 30_000 };

/** A restore is complete after `restMs` without a change, or after `restingMsMax`. In milliseconds. */
const restMs = 2000;
const restingMsMax = 120_000;

/** The facts that a mirror passes from a lost state to the new one. */
export interface Belonging {
  readonly place: MirroredPath;
  /** The facts of the state with these names: see `state.ts`. */
  readonly root: string;
  readonly servers: string;
  readonly ignored: string;
  /** The result of {@linkcode identifyFolder}. */
  readonly folderId: string | undefined;
}

/** The state was replaced or deleted while a start waited for the ring. */
export class LostStateError extends Error {
  constructor(readonly belonging: Belonging) {
    super("The state of the mirror is lost");
  }
}

/** Returns a function that throws a {@linkcode LostStateError} unless a folder still has this open state. */
export function guardState(
  folder: string,
  { state, place }: { readonly state: MirrorState; readonly place: MirroredPath },
): () => void {
  const [servers, ignored] = [state.fact("servers"), state.fact("ignored")];
  const belonging = { place, root: state.fact("root"), servers, ignored, folderId: identifyFolder(folder) };
  const seal = new Seal(folder, MirroredFolder.statePath(folder));
  return () => {
    if (!seal.isIntact) throw new LostStateError(belonging);
  };
}

/** Identifies the folder at a path. The empty mount point of a disk has another ID than the disk. */
export function identifyFolder(path: string): string | undefined {
  // The disk may be gone.
  const info = infoOf(path, Deno.statSync);
  return info && `${info.dev} ${info.ino} ${info.birthtime?.getTime()}`;
}

/**
 * Waits until the folder has a state that can be opened, or `signal` aborts.
 *
 * @throws {LocalError} if a folder comes back with a damaged state that does not name the same path.
 */
export async function regainState(
  parts: Pick<MirrorParts, "remote" | "report" | "path" | "clock" | "watchFs">,
  { signal, ...belonging }: Belonging & { readonly signal: AbortSignal },
): Promise<void> {
  const { report, path, clock } = parts;
  const isSameFolder = () => identifyFolder(path) === belonging.folderId;
  if (isSameFolder()) await waitForRest(parts, signal);
  if (isSameFolder()) {
    report.warn(
      `The state of ${path} was restored or deleted: comparing all files again. ` +
        "Older ones get their newer contents; to take the ring back instead, use ring restore",
    );
    return beginState(path, belonging);
  }
  report.warn(`${path} is gone, perhaps with its disk: nothing changes until it is back`);
  const gone = { root: belonging.root, prefix: belonging.place.prefix, since: clock.date(), signal };
  let reportAt = clock.now() + reportMs.first;
  while (!signal.aborted && !exists(MirroredFolder.statePath(path))) {
    if (clock.now() >= reportAt) {
      const isReported = await reportFolderGone(parts, gone);
      reportAt = isReported ? Infinity : clock.now() + reportMs.retry;
    }
    await clock.sleep(returnMs, signal);
  }
  // It may be a copy that is still being made.
  await waitForRest(parts, signal);
  const damaged = signal.aborted ? undefined : findDamage(path);
  if (damaged === undefined) return;
  // Another disk may be there now, with the private files of another mirror.
  const { prefix, isPrivate } = belonging.place;
  if (damaged.place?.prefix !== prefix || damaged.place.isPrivate !== isPrivate) {
    throw new LocalError(
      `The state of ${path} is damaged, and it may be another folder than before: ` +
        `delete ${MirroredFolder.statePath(path)}, and start the mirror with --to NAME/ or --private`,
    );
  }
  report.warn(`The state of ${path} is damaged: comparing all files again`);
  beginState(path, belonging);
}

/**
 * Checks the state of a folder, which a copy may have mixed with the log of another state. Returns `undefined` unless
 * it is damaged. The result has its path, if that can still be read.
 */
function findDamage(folder: string): { readonly place?: MirroredPath | undefined } | undefined {
  const path = MirroredFolder.statePath(folder);
  if (!exists(path)) return undefined;
  // Checks a copy: closing the state would remove its log, which tells the mirror that it was interrupted.
  const [copy, endings] = [`${path}.check`, ["", "-wal"]];
  let place: MirroredPath | undefined;
  try {
    dropForeignLog(folder, path);
    for (const ending of endings) ifFound(() => Deno.copyFileSync(path + ending, copy + ending));
    using database = openSqlite(copy);
    // Without this, SQLite would need a file for shared memory.
    database.exec("PRAGMA locking_mode = EXCLUSIVE");
    const fact = database.prepare("SELECT value FROM facts WHERE name = ?");
    place = mirroredPathIn({ fact: (name) => String(fact.get(name)?.value ?? "") });
    return database.prepare("PRAGMA quick_check(1)").get()?.quick_check === "ok" ? undefined : { place };
  } catch (error) {
    // The next opening reports all other errors.
    return isFault(error, "sqliteDamaged") ? { place } : undefined;
  } finally {
    for (const ending of endings) ifFound(() => Deno.removeSync(copy + ending));
  }
}

/** Waits until no program writes into a folder. */
async function waitForRest(
  { path, clock, watchFs }: Pick<MirrorParts, "path" | "clock" | "watchFs">,
  signal: AbortSignal,
): Promise<void> {
  const begunAt = clock.now();
  let changedAt = begunAt;
  const root = ifFound(() => realPath(path));
  if (root === undefined) return;
  const onEvent = () => changedAt = clock.now();
  using tree = new WatchedTree(root, { watchFs, takesPart: () => true, onEvent });
  // Without events, this is only a pause. The mirror tells the user when it cannot watch the folder.
  await tree.watchAll();
  while (!signal.aborted) {
    const leftMs = Math.min(changedAt + restMs, begunAt + restingMsMax) - clock.now();
    if (leftMs <= 0) return;
    await clock.sleep(leftMs, signal);
  }
}

/** Replaces the state by one without files. */
function beginState(folder: string, { place, servers, ignored }: Belonging): void {
  const path = MirroredFolder.statePath(folder);
  makeOwnFolder(folder);
  for (const file of [`${path}-wal`, path]) ifFound(() => Deno.removeSync(file));
  const state = new MirrorState(path);
  try {
    state.noteFact("restored", firstMerge.merging);
    state.noteFact("servers", servers);
    state.noteFact("ignored", ignored);
    notePath(state, place);
  } finally {
    state.close();
  }
}

/**
 * Chooses the files of a backup that a restore has to upload, and checks them.
 *
 * Each SQLite database is restored with the logs that it had, as any other log would corrupt it.
 */
import { dirname, join } from "node:path";
import type { RingClient } from "../../client/client.ts";
import { RingError } from "../../client/ring_error.ts";
import { internalNames, placeOf, subjectOf } from "../../protocol/internal_files/names.ts";
import { factOf, withFacts } from "../../protocol/records/facts.ts";
import { foldersOf, isHeadersFile, quotePath, quoteText } from "../../protocol/records/name.ts";
import {
  databaseOf,
  databaseStart,
  isLog,
  logsOf,
  pageBytesMin,
  startsLikeDatabase,
} from "../../file_kinds/sqlite_files.ts";
import type { Replaceable } from "../../protocol/requests.ts";
import type { FileRecord } from "../../ring/file_record.ts";
import type { LocalFailure } from "../../sync/folder/local_files.ts";
import { hashFile } from "../../sync/folder/read_file.ts";
import { LocalError, localFailure } from "../../sync/local_error.ts";
import { areInBucket } from "../../sync/ring_paths.ts";
import type { Report } from "../../sync/report.ts";
import { findEarlierFolder, findRecord } from "../../sync/ring_files.ts";
import { shellWord } from "../../sync/words.ts";
import { type BackedFile, readBackupList, stampOf } from "../../sync/folder/backup_list.ts";
import { backedFile, listRecords } from "./backup_records.ts";
import { findHeld, heldText, listBackups } from "./kept_backups.ts";

/** A part of a backup to bring back. */
interface Chosen {
  /** Its files that are not in the ring, or differ there. A database also differs if a later log may have rows. */
  readonly files: readonly BackedFile[];
  readonly own: readonly BackedFile[];
  /** The names of the files for which the ring has got another content since the backup, or other rows in a log. */
  readonly newer: ReadonlySet<string>;
  /** The reasons why some of these cannot be restored, by their names: a file or a folder is in the way. */
  readonly clashes: ReadonlyMap<string, string>;
  /** Its databases that have logs, and those of these logs that only the ring has. */
  readonly databases: ReadonlySet<string>;
  readonly laterLogs: readonly string[];
  /** All its files. */
  readonly all: readonly BackedFile[];
  /** The private folders of the backup that the part is in. */
  readonly places: readonly string[];
  /** The stamp of the file that one of these replaces; empty if there is none. */
  readonly replacedBy: (name: string) => Replaceable;
}

/** Reads the list of a backup; of several backups in a folder, that of the newest. Names the held ones. */
export async function openBackup(
  given: string,
  report: Pick<Report, "warn">,
): Promise<{ readonly folder: string; readonly backed: readonly BackedFile[] }> {
  // A backup may have folders of the ring that look like kept backups.
  const own = await readBackupList(given);
  const folder = own === undefined ? listBackups(given).at(-1) ?? given : given;
  const backed = own ?? await readBackupList(folder);
  for (const held of folder === given ? [] : await findHeld(listBackups(given), folder)) report.warn(heldText(held));
  if (backed !== undefined) return { folder, backed };
  throw new LocalError(
    `Cannot find a backup in ${quotePath(folder)}: \`ring backup\` makes one. To upload the ` +
      `files of another folder, use \`ring put\``,
  );
}

/** A hint at the newest backup that has a name, among those that are kept beside `folder`; empty if none has it. */
async function suggestOlder(folder: string, name: string): Promise<string> {
  try {
    for (const other of listBackups(dirname(folder)).toReversed()) {
      if (!(await readBackupList(other))?.some((file) => belongsTo(name, file))) continue;
      return `. Another backup has it: \`ring restore ${shellWord(name)} --from ${shellWord(other)}\``;
    }
  } catch (error) {
    // The user has not asked for these backups, and may not be allowed to read them.
    if (!(error instanceof LocalError)) throw error;
  }
  return "";
}

/** Chooses the part of a backup with this name, and compares it with the ring. */
export async function chooseRestored(
  client: RingClient,
  { backed, name, folder }: { readonly backed: readonly BackedFile[]; readonly name: string; readonly folder: string },
): Promise<Chosen> {
  const wanted = backed.filter((file) => belongsTo(name, file));
  if (wanted.length === 0) {
    const isFolder = backed.some((file) => belongsTo(`${name}/`, file));
    const earlier = await findEarlierFolder(client, name);
    const reason = isFolder
      ? `it is a folder; use ${name}/`
      : earlier !== undefined && backed.some((file) => belongsTo(earlier, file))
      ? `the backup has it under its earlier name: \`ring restore ${shellWord(earlier)} --from ${shellWord(folder)}\``
      : `${folder} has no such file${await suggestOlder(folder, name)}`;
    throw new RingError("notFound", `Cannot restore ${quoteText(name)}: ${reason}`);
  }
  for (const file of backed) {
    // Otherwise everybody could read a file that had a password.
    const protects = isHeadersFile(file.name) && isAbove(file.name.replace(/[^/]*$/, ""), name);
    if (!protects || await findRecord(client, file.name) !== undefined) continue;
    // In a backup from before `ring site`, the file at the top is that of the site. A private folder does not need it.
    const { site, published = [] } = await client.status();
    const isPrivate = site !== undefined && !published.some((place) => name.startsWith(place));
    if (file.name.includes("/") || !isPrivate) wanted.push(file);
  }
  const prefix = name === "/" ? "" : name.replace(/\/$/, "");
  const lost = new Set<string>();
  const records = new Map((await listRecords(client, prefix, { lost })).map((record) => [record.name, record]));
  const backedByName = new Map(backed.map((file) => [file.name, file]));
  const databases = findDatabases(wanted, { folder, names: [...backedByName.keys(), ...records.keys()] });
  if (databases.has(name)) wanted.push(...backed.filter((file) => isLog(file.name) && databaseOf(file.name) === name));
  const { own = [], site = [] } = Object.groupBy(wanted, ({ text }) => text === undefined ? "site" : "own");
  const laterLogs = [...databases].flatMap(logsOf).filter((log) => records.has(log) && !backedByName.has(log));
  // A database that was only read is unchanged. Deleting its logs would block the mirror on which it is open.
  const withLaterRows = new Set(laterLogs.filter((log) => mayHaveRows(records.get(log))).map(databaseOf));
  const differs = (file: BackedFile) =>
    lost.has(file.sha256) || withLaterRows.has(file.name) || !isSame(file, records.get(file.name));
  const hasNewerLog = (file: BackedFile) =>
    databases.has(file.name) &&
    logsOf(file.name).some((log) =>
      mayHaveRows(records.get(log)) && isNewer(records.get(log), backedByName.get(log) ?? file)
    );
  const newer = site.filter((file) => isNewer(records.get(file.name), file) || hasNewerLog(file));
  return {
    all: site,
    databases,
    laterLogs,
    clashes: findClashes(site, records),
    files: site.filter(differs),
    own: own.filter(differs),
    newer: new Set(newer.map(({ name }) => name)),
    replacedBy: (name) => records.get(name)?.stamp ?? "",
    places: backed.flatMap((file) => {
      const place = placeOf(file.name) ?? "";
      const isPrivate = place.endsWith("/") && factOf(file, "acl") === "private";
      return isPrivate && isAbove(place, name) ? [place] : [];
    }),
  };
}

/** A backup may have a file and a folder of one name, so only files that it lacks are in the way. */
function findClashes(files: readonly BackedFile[], records: ReadonlyMap<string, FileRecord>): Chosen["clashes"] {
  const backed = new Set(files.map(({ name }) => name));
  const others = new Set(records.keys().filter((name) => !backed.has(name)));
  const folders = new Set(others.values().flatMap(foldersOf));
  const clashes = new Map<string, string>();
  for (const name of backed.values().filter((name) => !records.has(name))) {
    const file = foldersOf(name).find((folder) => others.has(folder));
    if (file !== undefined) {
      clashes.set(name, `${quotePath(file)} is now a file in the ring; move or delete that file first`);
    } else if (folders.has(name)) clashes.set(name, "it is now a folder in the ring; move or delete that folder first");
  }
  return clashes;
}

/** Whether a folder contains a file or another folder; `name` is `/` for everything. */
function isAbove(folder: string, name: string): boolean {
  return name !== "/" && name !== folder && name.startsWith(folder);
}

/** Whether a file of a backup is the one with this name, is in that folder, or belongs to one of these. */
function belongsTo(name: string, file: BackedFile): boolean {
  if (file.name.startsWith(internalNames.privacy) || file.name.startsWith(internalNames.sites)) return false;
  if (name === "/") return true;
  const place = placeOf(file.name) ?? subjectOf(file.name).name;
  const isOfFolder = file.text !== undefined && `${place}/` === name;
  return place === name || isOfFolder || (name.endsWith("/") && place.startsWith(name));
}

function isNewer(record: FileRecord | undefined, file: BackedFile): boolean {
  return record !== undefined && record.sha256 !== file.sha256 && record.stamp > stampOf(file);
}

/** A mere query leaves an index and an empty log. */
function mayHaveRows(log: FileRecord | undefined): boolean {
  return log !== undefined && log.size > 0 && !log.name.endsWith("-shm");
}

function isSame(file: BackedFile, record: FileRecord | undefined): boolean {
  if (record === undefined) return false;
  const { sha256, contentType, modified, more } = backedFile(record);
  // A backup does not open what has been closed since.
  const isOpened = factOf(file, "acl") === "private" && factOf(record, "acl") !== "private";
  const none = { acl: undefined, aclFrom: undefined, ownerOnly: undefined, opened: undefined };
  return file.sha256 === sha256 && file.contentType === contentType && !isOpened &&
    file.modified === modified && withFacts(file.more, none) === withFacts(more, none);
}

/** Reads files of a backup. Returns those that cannot be restored. */
export async function checkRestored(
  context: Report,
  { folder, files, mounts, clashes }: Pick<Chosen, "clashes"> & {
    readonly folder: string;
    readonly files: readonly BackedFile[];
    readonly mounts: readonly string[] | undefined;
  },
): Promise<readonly LocalFailure[]> {
  const totalBytes = files.reduce((sum, { size }) => sum + size, 0);
  using progress = context.progress("check", { totalBytes, totalFiles: files.length });
  const failures: LocalFailure[] = [];
  for (const file of files) {
    const path = join(folder, file.path);
    const obstacle = areInBucket([file], mounts)
      ? "its folder is in a bucket now; use `ring put`"
      : clashes.get(file.name);
    const error = obstacle === undefined
      ? await damageOf(path, file)
      : new LocalError(`Cannot restore ${quoteText(file.name)}: ${obstacle}`);
    if (error !== undefined) failures.push({ path, error });
    progress.add(file.size, 1);
  }
  return failures;
}

/** Why a file of a backup cannot be restored; `undefined` if it can. */
async function damageOf(path: string, { name, sha256, isPending }: BackedFile): Promise<unknown> {
  try {
    if (await hashFile(path, Deno.statSync(path).size) === sha256) return undefined;
    const reason = isPending
      ? "the backup was interrupted before it had saved this file"
      : "its copy was damaged or changed since the backup";
    return new LocalError(
      `Cannot restore ${quoteText(name)}: ${reason}; to upload it as it is: ` + `ring put ${path} --as ${name}`,
    );
  } catch (error) {
    return localFailure(error, `read ${quotePath(path)}`);
  }
}

/**
 * The names of those files that are databases, and have a log among `names`. An encrypted or damaged database has other
 * first bytes: its size and its write-ahead log identify it.
 */
function findDatabases(
  files: readonly BackedFile[],
  { folder, names }: { readonly folder: string; readonly names: readonly string[] },
): ReadonlySet<string> {
  const logs = new Set(names.filter(isLog));
  const logged = new Set(logs.values().map(databaseOf));
  const found = files.filter(({ name }) => logged.has(name)).filter(({ name, path, size }) =>
    (logs.has(`${name}-wal`) && size > 0 && size % pageBytesMin === 0) || mayBeDatabase(join(folder, path))
  );
  return new Set(found.map(({ name }) => name));
}

function mayBeDatabase(path: string): boolean {
  try {
    using file = Deno.openSync(path);
    const start = new Uint8Array(databaseStart.length / 2);
    file.readSync(start);
    return startsLikeDatabase(start);
  } catch (error) {
    if (!(error instanceof Error)) throw error;
    // The check of the backup reports this file. Its logs have to stay out with it.
    return true;
  }
}

/** Leaves out some files, and with each part of a database the other parts. */
export function leaveOut(
  { files, databases }: { readonly files: readonly BackedFile[]; readonly databases: ReadonlySet<string> },
  isLeft: (file: BackedFile) => boolean,
): readonly BackedFile[] {
  const left = new Set(files.filter(isLeft).map(({ name }) => unitOf(name, databases)));
  return files.filter(({ name }) => !left.has(unitOf(name, databases)));
}

/** For a log of one of these databases, the name of the database; any other name as it is. */
export function unitOf(name: string, databases: ReadonlySet<string>): string {
  return databases.has(databaseOf(name)) ? databaseOf(name) : name;
}

/**
 * A backup: makes a local folder equal to the ring.
 *
 * - The folder has the files, so people can read them without a ring. The rest is in the list of the
 *   backup (`backup_list.ts`), with the SHA-256 of each file.
 * - The next backup gets only files whose SHA-256 has changed. If the list does not tell what a local file has, as after
 *   an interrupted backup, the file is read.
 * - A file that the server lacks stays, unless it was deleted (`next_files.ts`).
 * - The list calls a file complete only when the file is on the disk.
 * - With `--keep`, each backup has a folder of its own (`kept_backups.ts`).
 *
 * Not in a backup: files in buckets, keys, mounts, locks, previews, and older versions.
 */
import { hash } from "node:crypto";
import { existsSync } from "node:fs";
import { dirname, join, resolve } from "node:path";
import type { Remote } from "../../client/remote.ts";
import { RingError } from "../../client/ring_error.ts";
import { optional } from "../../protocol/field.ts";
import { placeOf } from "../../protocol/own_files/own_files.ts";
import { piecedBytesMin } from "../../protocol/pieces.ts";
import { foldersOf, quoteText } from "../../protocol/records/name.ts";
import { emptySha256 } from "../../ring/file_record.ts";
import { diskError } from "../../storage/disk_error.ts";
import { StoreFullError } from "../../storage/store.ts";
import { readableNames, realPath, userFolder } from "../../runtime/system/files.ts";
import { system } from "../../runtime/system/system.ts";
import { type DiskRules, findDiskRules, pathOn } from "../folder/disk_paths.ts";
import { assertDiskMounted } from "../folder/known_disks.ts";
import { privateListName, writePrivateList } from "../folder/private_list.ts";
import { hashFile } from "../folder/read_file.ts";
import { keptPathIn, removeAtInterrupt, removePartsIn } from "../folder/part_files.ts";
import { exists, removeIfExists } from "../folder/write_file.ts";
import { isMissing, LocalError, localFailure } from "../local_error.ts";
import { currentVersion, receive } from "../receive.ts";
import { receiveSmall } from "../receive_small.ts";
import type { Progress, Report } from "../report.ts";
import { findRecord } from "../ring_files.ts";
import { shellWord, sizeText } from "../words.ts";
import { type BackedFile, readBackupList, readHeading, readOrder, stampOf, writeBackupList } from "./backup_list.ts";
import { protectKept } from "./backup_passwords.ts";
import { backedFile, placeFiles } from "./backup_records.ts";
import { describeCleanup } from "./cleanup.ts";
import { syncPaths } from "./disk_syncs.ts";
import { beginBackup, closeFolder, finishBackup, listBackups, nextOrder, removeFolder } from "./kept_backups.ts";
import { findNextFiles, type NextFiles } from "./next_files.ts";
import { backupsToDelete, findHeld, readRotation, type RetentionFlags, type Rotation } from "./retention.ts";

/** A file is saved under this name in the folder of the backup until it is complete. */
const partName = ".ring-0.part";

/** Dates of files that differ by less are equal: some disks store only even seconds. */
const dateMsMax = 2000;

/** How often a file is fetched while others change it at the same time. */
const roundsMax = 5;

/** How often the ring is listed while others delete or move files. */
const listingsMax = 3;

/** Only the owner has access to a new backup: it also has the private files. */
const folderMode = 0o700;

/** The folders that Linux, macOS and Windows create at the top of an empty disk. */
const newDiskFolders: ReadonlySet<string> = new Set([
  "lost+found",
  ...[".fseventsd", ".Spotlight-V100", ".Trashes"],
  ...["System Volume Information", "$RECYCLE.BIN"],
]);

/** Collects the files that were fetched, and those that have failed. */
export interface BackupTally {
  readonly files: Record<string, unknown>[];
  fail(file: { readonly name: string }, error: unknown): void;
}

/** The options of {@linkcode makeBackup}. */
export interface BackupOptions extends RetentionFlags {
  readonly folder: string;
  readonly tally: BackupTally;
}

/** A finished backup. */
export interface MadeBackup {
  /** If several are kept, a folder within the one of the options. */
  readonly folder: string;
  /** How many files it has, or should have; without the ring's own. */
  readonly fileCount: number;
  /** The size of the files that were fetched. */
  readonly bytes: number;
  /** The names of the files that were removed. */
  readonly deleted: readonly string[];
  /** The last comparison with the ring. */
  readonly next: NextFiles;
  /** Present if several backups are kept. */
  readonly rotation?: Rotation;
  /** The folders of the kept backups that were deleted. */
  readonly deletedBackups?: readonly string[];
}

/** Makes a folder equal to the ring. Returns when the backup is on the disk. */
export async function makeBackup(context: Remote & Report, options: BackupOptions): Promise<MadeBackup> {
  const { folder, yes, tally } = options;
  assertDiskMounted(folder);
  await makeFolder(folder);
  using _lock = lockFolder(folder);
  const rotation = await readRotation(folder, options);
  if (rotation === undefined) return { ...await new Backup(context, { folder, tally }).update({ yes }), folder };
  const [earlier, incomplete] = [listBackups(folder), await beginBackup(folder, context)];
  // An interrupted backup may have found a cleanup.
  const held = yes ? [] : [...new Set([...rotation.held, ...await findHeld(earlier, incomplete)])];
  const series = { ...rotation, held, order: nextOrder(folder) };
  const backup = new Backup(context, { folder: incomplete, series, tally });
  const result = await backup.update({ yes });
  const finished = await finishBackup(folder);
  // An earlier backup may have the last good copy of a file that this one lacks.
  const deletedBackups = backup.isComplete ? backupsToDelete([...earlier, finished], series) : [];
  for (const path of deletedBackups) {
    removeFolder(path);
    context.print(`deleted the backup ${path}`);
  }
  return { ...result, folder: finished, rotation: series, deletedBackups };
}

async function makeFolder(path: string): Promise<void> {
  try {
    const parents: string[] = [];
    for (let at = resolve(path); !exists(at) && at !== dirname(at); at = dirname(at)) parents.push(dirname(at));
    await Deno.mkdir(path, { recursive: true, mode: folderMode });
    // A folder that its user may not read cannot be synced.
    for (const parent of parents) if (readableNames(parent).length > 0) await syncPaths(parent);
  } catch (cause) {
    throw localFailure(cause, `create the folder ${quoteText(path)}`);
  }
}

/** Keeps a second backup out until the returned folder is closed, or the process ends. */
function lockFolder(path: string): Disposable {
  const folder = system.locksFolders ? Deno.openSync(path) : openLockFile(path);
  if (folder.tryLockSync(true)) return folder;
  folder.close();
  throw new LocalError(`Another \`ring backup\` is writing to ${quoteText(path)}`);
}

/** Opens a file in the user's cache that stands for a folder. A file in the backup itself would be uploaded with it. */
function openLockFile(folder: string): Deno.FsFile {
  const locks = `${userFolder("cache") ?? "."}/ring/locks`;
  Deno.mkdirSync(locks, { recursive: true });
  const name = hash("sha256", realPath(folder).toLowerCase(), "hex");
  return Deno.openSync(`${locks}/${name}`, { write: true, create: true });
}

const fullSeriesText = "Older backups go only after a complete one, so a lower --keep frees nothing now: " +
  "delete the oldest dated folders yourself";

/** The place of a backup among kept ones. */
interface Series extends Rotation {
  readonly order: number;
  readonly held: string[];
}

/** A folder that becomes equal to the ring. */
class Backup {
  readonly #context: Remote & Report;
  readonly #folder: string;
  readonly #series: Series | undefined;
  /** The folders that may have the files of the last backup. Without hard links, a new folder is empty. */
  readonly #sources: readonly string[];
  /** The files as they will be in the list, by their names. */
  readonly #files = new Map<string, BackedFile>();
  readonly #tally: BackupTally;
  /** The paths that have changed since the list was written. */
  readonly #unsynced = new Set<string>();
  /** The files that the server has listed, and then did not have: they were deleted, or another server has answered. */
  #gone: BackedFile[] = [];
  #servers: readonly string[] | undefined;
  #bytes = 0;

  constructor(
    context: Remote & Report,
    { folder, series, tally }: Pick<BackupOptions, "folder" | "tally"> & { readonly series?: Series },
  ) {
    this.#context = context;
    this.#folder = folder;
    this.#series = series;
    this.#sources = series?.last === undefined ? [folder] : [folder, series.last];
    this.#tally = tally;
  }

  /** Whether all files have arrived. */
  get isComplete(): boolean {
    return !this.#files.values().some(({ isPending }) => isPending);
  }

  async update({ yes }: { readonly yes: boolean }): Promise<Omit<MadeBackup, "folder">> {
    removeIfExists(join(this.#folder, partName));
    const first = await readBackupList(this.#folder) ?? await this.#begin();
    const disk = await findDiskRules(this.#folder);
    this.#servers = (await readHeading(this.#folder)).servers;
    // A file that is gone when its turn comes may have been moved, so the ring is listed again.
    for (let [before, listings] = [first, 1];; listings++) {
      const last = { files: before, servers: this.#servers, folders: this.#sources };
      const next = await this.#context.ask((client) => findNextFiles(client, last));
      const kept = await protectKept(next, { folder: this.#series?.last ?? this.#folder, before });
      const files = placeFiles([...kept, ...next.current], disk);
      if (!yes && next.isOtherRing) this.#assertNothingLost(first, files);
      if (!yes) this.#handleCleanup(first, files);
      this.#servers = next.ring.status.members.map(({ id }) => id);
      await this.#makeEqual(files, { before, kept, places: next.places, disk });
      if (this.#gone.length > 0 && listings < listingsMax) {
        before = [...this.#files.values()];
        continue;
      }
      // The next backup finds out whether they were deleted.
      for (const file of this.#gone) await this.#keep({ ...file, isPending: true });
      this.#makeFolders(disk);
      // All its folders are new.
      if (this.#series !== undefined) { for (const { path } of files) this.#unsynced.add(dirname(path)); }
      await this.#writeList();
      for (const sentence of next.ring.missing) this.#context.remark(sentence);
      const saved = [...this.#files.values()].filter(({ text }) => text === undefined);
      const deleted = first.filter(({ name, text }) => text === undefined && !this.#files.has(name));
      return { fileCount: saved.length, bytes: this.#bytes, deleted: deleted.map(({ name }) => name), next };
    }
  }

  /** Changes the folder from the files `before` to `files`, which include the `kept` ones. `places` are private. */
  async #makeEqual(
    files: readonly BackedFile[],
    { before, kept, places, disk }: Record<"before" | "kept", readonly BackedFile[]> & {
      readonly places: readonly string[];
      readonly disk: DiskRules;
    },
  ): Promise<void> {
    const keptPaths = new Map(kept.map(({ name, path }) => [name, path]));
    const current = files.filter(({ name }) => !keptPaths.has(name));
    const old = outdated(before.filter(({ name }) => !keptPaths.has(name)), files);
    this.#files.clear();
    this.#gone = [];
    this.#assertNoLinks([...old, ...files]);
    for (const file of files) if (keptPaths.has(file.name)) await this.#keep(file, keptPaths.get(file.name));
    this.#followMoves(old, current.filter(({ text }) => text === undefined));
    for (const { path } of old) this.#remove(path);
    const wanted = await this.#compare(current, before);
    if (wanted.length > 0) await this.#writeList();
    // First: `ring put` also keeps the files of an interrupted backup private.
    await writePrivateList(this.#folder, {
      places: places.map((place) => this.#files.get(place)?.path ?? pathOn(disk, place)),
      from: "",
    });
    this.#unsynced.add(privateListName);
    await this.#get(wanted);
    removePartsIn(this.#folder);
  }

  /** Keeps the content that the backup has for a file, at the path `from`. Leaves the file out if there is none. */
  async #keep(file: BackedFile, from = file.path): Promise<void> {
    const { isPending, ...line } = file;
    const { name, path, text } = line;
    if (text !== undefined) return void (isPending ? this.#files.delete(name) : this.#files.set(name, file));
    const [place, part] = [join(this.#folder, path), join(this.#folder, partName)];
    const source = this.#sources.find((folder) => statOf(join(folder, from))?.isFile);
    if (source === undefined) return void this.#files.delete(name);
    try {
      if (source !== this.#folder) {
        await Deno.copyFile(join(source, from), part);
        this.#place(part, file);
      } else if (from !== path) {
        Deno.renameSync(join(source, from), place);
        this.#unsynced.add(path);
      }
      if (isPending) this.#unsynced.add(path);
      // The version in a pending line may not have arrived.
      this.#files.set(
        name,
        isPending ? { ...line, size: Deno.statSync(place).size, sha256: await hashFile(place) } : file,
      );
    } catch (error) {
      throw localFailure(error, `write ${quoteText(place)}`);
    }
  }

  /** Begins a backup in an empty folder. */
  async #begin(): Promise<readonly BackedFile[]> {
    removePartsIn(this.#folder);
    for (const { name } of Deno.readDirSync(this.#folder)) {
      if (newDiskFolders.has(name)) continue;
      const hint = listBackups(this.#folder).length === 0
        ? "use a new folder"
        : "to go on with the backups in it, add --keep and --keep-monthly as in their last run";
      throw new LocalError(
        `Cannot back up to ${quoteText(this.#folder)}: it has other files, such as ` + `${quoteText(name)}; ${hint}`,
      );
    }
    closeFolder(this.#folder);
    await this.#writeList();
    return [];
  }

  /** Holds the last backup if most files were deleted. Throws if this folder is the only backup. */
  #handleCleanup(before: readonly BackedFile[], after: readonly BackedFile[]): void {
    const [cleanup, series] = [describeCleanup(before, after), this.#series];
    if (cleanup === undefined) return;
    if (series?.last === undefined) {
      throw new LocalError(
        `The backup stays as it is: ${cleanup}. If that is right, add --yes; to bring the files back: ` +
          this.#restoreCommand,
      );
    }
    if (!series.held.includes(series.last)) series.held.push(series.last);
  }

  /** Throws if the backup of one ring would lose a file to another ring. */
  #assertNothingLost(before: readonly BackedFile[], after: readonly BackedFile[]): void {
    const contents = new Set(after.map(({ sha256 }) => sha256));
    const lost = before.find(({ text, sha256 }) => text === undefined && !contents.has(sha256));
    if (lost === undefined) return;
    throw new LocalError(
      `The backup stays as it is: it is of a ring with other servers, and would lose ${quoteText(lost.name)}. ` +
        `For another ring, use another folder. If this one has taken its place, add --yes, or bring the files back: ` +
        this.#restoreCommand,
    );
  }

  /** The command that restores the last backup. */
  get #restoreCommand(): string {
    return `ring restore / --from ${shellWord(this.#series?.last ?? this.#folder)}`;
  }

  /** Throws if a folder of these files has become a symbolic link: the backup would change files outside its folder. */
  #assertNoLinks(files: readonly BackedFile[]): void {
    const paths = files.flatMap(({ path, text }) => text === undefined ? foldersOf(path) : []);
    const link = new Set(paths).values().find((path) => statOf(join(this.#folder, path))?.isSymlink);
    if (link === undefined) return;
    throw new LocalError(`Cannot back up to ${quoteText(join(this.#folder, link))}: it is a symbolic link; remove it`);
  }

  /** Renames the files that were moved in the ring. The copy here may be the last good one. */
  #followMoves(old: readonly BackedFile[], files: readonly BackedFile[]): void {
    const gone = Map.groupBy(old.filter(({ isPending }) => !isPending), ({ sha256 }) => sha256);
    for (const { sha256, path } of gone.size === 0 ? [] : files) {
      const place = join(this.#folder, path);
      const source = gone.has(sha256) && statOf(place) === undefined ? gone.get(sha256)?.pop() : undefined;
      if (source === undefined) continue;
      try {
        Deno.mkdirSync(dirname(place), { recursive: true });
        Deno.renameSync(join(this.#folder, source.path), place);
        this.#unsynced.add(path);
      } catch (error) {
        // The file is missing, or another one is in the way. It is downloaded then.
        if (!isMissing(error) && !(error instanceof Deno.errors.AlreadyExists)) {
          throw localFailure(error, "move a file");
        }
      }
    }
  }

  /** Finds the files that the folder does not have yet. */
  async #compare(files: readonly BackedFile[], before: readonly BackedFile[]): Promise<readonly BackedFile[]> {
    const known = new Map(before.map((file) => [file.path, file]));
    const wanted: BackedFile[] = [];
    // After an interrupted backup, this reads all files.
    const progress = this.#context.progress("compare", { totalBytes: 0, totalFiles: files.length });
    try {
      for (const file of files) {
        const found = await this.#find(file, known.get(file.path));
        this.#files.set(file.name, found ?? { ...file, isPending: true });
        if (found === undefined) wanted.push(file);
        progress.addFile();
      }
    } finally {
      progress.clear();
    }
    return wanted;
  }

  /** The file, if the folder has it with this content. */
  async #find(file: BackedFile, known: BackedFile | undefined): Promise<BackedFile | undefined> {
    if (file.text !== undefined) {
      if (file.sha256 === emptySha256) return file;
      const isSame = known?.sha256 === file.sha256 && known.text !== undefined;
      return isSame ? { ...file, ...optional("text", known.text) } : undefined;
    }
    const path = join(this.#folder, file.path);
    // Most new files are missing, and an exception for each would take longer.
    const info = known !== undefined || existsSync(path) ? statOf(path) : undefined;
    if (info?.isFile !== true || info.size !== file.size) return undefined;
    const isKnown = known !== undefined && !known.isPending && hasDate(info, known.modified);
    const sha256 = isKnown ? known.sha256 : await hashFile(path, info.size);
    if (sha256 !== file.sha256) return undefined;
    // An interrupted backup has not synced it.
    if (!isKnown) this.#unsynced.add(file.path);
    if (!hasDate(info, file.modified)) {
      // Earlier backups may have the same file by a hard link, and keep its date.
      const part = join(this.#folder, partName);
      await Deno.copyFile(path, part);
      this.#place(part, file);
    }
    return file;
  }

  /** Gives a complete file its date, and renames it to its path. */
  #place(part: string, { path, modified }: BackedFile): void {
    const place = join(this.#folder, path);
    Deno.utimeSync(part, new Date(), new Date(modified));
    if (!existsSync(dirname(place))) Deno.mkdirSync(dirname(place), { recursive: true });
    Deno.renameSync(part, place);
    this.#unsynced.add(path);
  }

  /** Gets files. If others change some of them meanwhile, gets those again. */
  async #get(wanted: readonly BackedFile[]): Promise<void> {
    const totalBytes = wanted.reduce((sum, { size }) => sum + size, 0);
    const progress = this.#context.progress("get", { totalBytes, totalFiles: wanted.length });
    try {
      await this.#receiveSmall(wanted.filter(({ text }) => text === undefined), progress);
      const rest: readonly BackedFile[] = wanted.filter(({ name }) => this.#files.get(name)?.isPending);
      for (let [files, rounds] = [rest, 1]; files.length > 0; rounds++) {
        const changed = await this.#receive(files, progress);
        if (rounds === roundsMax) {
          for (const { name } of changed) {
            this.#tally.fail({ name }, new LocalError(`${quoteText(name)} changes all the time`));
          }
          return;
        }
        files = await this.#lookAgain(changed);
      }
    } finally {
      progress.clear();
    }
  }

  /** Gets small files, as they were listed. A file that cannot be saved stays pending, and is tried again by itself. */
  async #receiveSmall(files: readonly BackedFile[], progress: Progress): Promise<void> {
    const part = join(this.#folder, partName);
    using _ = removeAtInterrupt(() => part);
    for await (const { file, bytes } of receiveSmall(this.#context, files)) {
      try {
        Deno.writeFileSync(part, bytes, { createNew: true });
        this.#place(part, file);
      } catch (error) {
        removeIfExists(part);
        // The second try reports the error.
        if (diskError("write", error) instanceof StoreFullError) return;
        continue;
      }
      this.#note(file);
      progress.add(bytes.length, 1);
    }
  }

  /** Gets files. Returns those that have another content than expected. */
  async #receive(files: readonly BackedFile[], progress: Progress): Promise<readonly BackedFile[]> {
    const part = join(this.#folder, partName);
    /** Where the current file stays if it is interrupted. */
    let kept: string | undefined;
    using _ = removeAtInterrupt(() => part, () => kept);
    const basesOf = ({ path, size }: BackedFile) =>
      size < piecedBytesMin ? undefined : { older: join(this.#folder, path), kept: keptPathIn(this.#folder, path) };
    const temporaryPath = (file: BackedFile) => {
      kept = basesOf(file)?.kept;
      return part;
    };
    const changed: BackedFile[] = [];
    const options = { request: currentVersion, temporaryPath, basesOf, progress };
    for await (const result of receive(this.#context, files, options)) {
      const { file } = result;
      try {
        if (result.type === "failed") throw result.error;
        const { sha256, stamp = stampOf(file) } = result.answer;
        // Another server has answered. The folder may have a newer version than that.
        if (sha256 !== file.sha256 && stamp < stampOf(file)) {
          this.#gone.push(file);
          continue;
        }
        // One of the ring's own files is only text in the list.
        const saved = file.text === undefined
          ? file
          : { ...file, text: new TextDecoder().decode(Deno.readFileSync(part)) };
        if (file.text === undefined) this.#place(part, file);
        if (sha256 === file.sha256) this.#note(saved);
        else {
          changed.push({ ...saved, sha256, stamp });
          this.#files.set(file.name, { ...file, stamp, isPending: true });
        }
      } catch (error) {
        if (error instanceof RingError && error.kind === "notFound") this.#gone.push(file);
        else this.#failToSave(file, error);
      }
    }
    return changed;
  }

  /** Reports a file that was not saved. If the disk is full, throws: no other file is tried. */
  #failToSave({ name, path }: BackedFile, error: unknown): void {
    if (!(error instanceof RingError) && diskError("write", error) instanceof StoreFullError) {
      const hint = this.#series?.last === undefined ? "" : `. ${fullSeriesText}`;
      throw new LocalError(
        `The disk with ${quoteText(this.#folder)} is full. Make room, and run the command ` +
          `again: it goes on where it has stopped${hint}`,
      );
    }
    this.#tally.fail({ name }, localFailure(error, `write ${quoteText(join(this.#folder, path))}`));
  }

  /** Looks up files that others have changed. Returns those that have to be fetched again. */
  async #lookAgain(changed: readonly BackedFile[]): Promise<readonly BackedFile[]> {
    if (changed.length === 0) return [];
    return await this.#context.ask(async (client) => {
      const wanted: BackedFile[] = [];
      for (const got of changed) {
        const record = await findRecord(client, got.name);
        if (record === undefined || record.stamp < stampOf(got)) {
          this.#gone.push(got);
          continue;
        }
        const file = { ...backedFile(record), stamp: record.stamp, path: got.path, ...optional("text", got.text) };
        if (file.sha256 !== got.sha256) wanted.push(file);
        else {
          const path = join(this.#folder, file.path);
          if (file.text === undefined) Deno.utimeSync(path, new Date(), new Date(file.modified));
          this.#note(file);
        }
      }
      return wanted;
    });
  }

  /** Notes that a file is in the backup now. */
  #note(file: BackedFile): void {
    this.#files.set(file.name, file);
    const { name, path, size, sha256, text } = file;
    if (text !== undefined) return;
    this.#bytes += size;
    this.#tally.files.push({ name, path, size, sha256 });
    this.#context.printFile(`got ${name} ${sizeText(size)}`);
  }

  /** Removes a file, and the folders that are empty then. */
  #remove(path: string): void {
    this.#unsynced.add(dirname(path));
    try {
      Deno.removeSync(join(this.#folder, path));
    } catch (error) {
      if (!isMissing(error)) {
        throw localFailure(error, `delete ${quoteText(join(this.#folder, path))}`);
      }
    }
    for (let parent = dirname(path); parent !== "."; parent = dirname(parent)) {
      try {
        Deno.removeSync(join(this.#folder, parent));
      } catch {
        // It has other files.
        return;
      }
    }
  }

  /** Creates the folders that are empty in the ring. */
  #makeFolders(disk: DiskRules): void {
    for (const name of this.#files.keys()) {
      const place = placeOf(name);
      if (!place?.endsWith("/")) continue;
      const folder = pathOn(disk, place.slice(0, -1));
      const path = join(this.#folder, folder);
      try {
        if (exists(path)) continue;
        Deno.mkdirSync(path, { recursive: true });
        this.#unsynced.add(folder);
      } catch (error) {
        // A file of the same name is in the way: the list still has the folder.
        if (!(error instanceof Deno.errors.AlreadyExists)) {
          this.#tally.fail({ name }, localFailure(error, `create the folder ${quoteText(path)}`));
        }
      }
    }
  }

  /** Syncs the files, and then writes the list. One sync of each file when it arrives would take several times as long. */
  async #writeList(): Promise<void> {
    const progress = this.#context.progress("save", { totalBytes: 0, totalFiles: this.#unsynced.size });
    await syncPaths(this.#folder, { paths: this.#unsynced, progress }).finally(() => progress.clear());
    this.#unsynced.clear();
    const { order, retention, held } = this.#series ?? {};
    const heading = { order, servers: this.#servers, retention, held: held?.flatMap((path) => readOrder(path) ?? []) };
    await writeBackupList(this.#folder, this.#files.values(), heading);
  }
}

/** The files on the disk whose paths none of the new files has. */
function outdated(before: readonly BackedFile[], files: readonly BackedFile[]): readonly BackedFile[] {
  const paths = new Set(files.map(({ path }) => path));
  return before.filter(({ path, text }) => text === undefined && !paths.has(path));
}

function statOf(path: string): Deno.FileInfo | undefined {
  try {
    return Deno.lstatSync(path);
  } catch (error) {
    if (isMissing(error)) return undefined;
    throw localFailure(error, `read ${quoteText(path)}`);
  }
}

function hasDate({ mtime }: Deno.FileInfo, modified: number): boolean {
  return mtime !== null && Math.abs(mtime.getTime() - modified) < dateMsMax;
}

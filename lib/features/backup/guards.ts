/** The checks that keep a backup from harming other files, or the last backup. They throw a {@linkcode LocalError}. */
import { hash } from "node:crypto";
import { isHashedName } from "../../file_kinds/hashed_name.ts";
import { foldersOf, quotePath, quoteText } from "../../protocol/records/name.ts";
import { countText, numberText } from "../../runtime/counts.ts";
import { realPath, userFolder } from "../../runtime/system/files.ts";
import { system } from "../../runtime/system/system.ts";
import { LocalError } from "../../sync/local_error.ts";
import { isDrasticDeletion } from "../../sync/plan.ts";
import { shellWord } from "../../sync/words.ts";
import { type BackupFolder, statOf } from "./backup_folder.ts";
import type { BackedFile } from "../../sync/folder/backup_list.ts";
import { listBackups } from "./kept_backups.ts";

/** Fewer files may be replaced by others without a question, such as the daily dumps of a database. */
const replacedMin = 4;

/** The folders that Linux, macOS and Windows create at the top of an empty disk. */
const newDiskFolders: ReadonlySet<string> = new Set([
  "lost+found",
  ...[".fseventsd", ".Spotlight-V100", ".Trashes"],
  ...["System Volume Information", "$RECYCLE.BIN"],
]);

/** The files of the last backup, and of the next one. */
export type Succession = Readonly<Record<"before" | "after", readonly BackedFile[]>>;

/** Keeps a second backup out until the returned folder is closed, or the process ends. */
export function lockFolder(path: string): Disposable {
  const folder = system.locksFolders ? Deno.openSync(path) : openLockFile(path);
  if (folder.tryLockSync(true)) return folder;
  folder.close();
  throw new LocalError(`Another \`ring backup\` is writing to ${quotePath(path)}: wait until it has finished`, {
    code: "backupRunning",
  });
}

/** Opens a file in the user's cache that stands for a folder. A file in the backup itself would be uploaded with it. */
function openLockFile(folder: string): Deno.FsFile {
  const locks = `${userFolder("cache") ?? "."}/ring/locks`;
  Deno.mkdirSync(locks, { recursive: true });
  const name = hash("sha256", realPath(folder).toLowerCase(), "hex");
  return Deno.openSync(`${locks}/${name}`, { write: true, create: true });
}

/** Throws if the folder for a new backup has other files. */
export function assertEmpty(folder: string): void {
  for (const { name } of Deno.readDirSync(folder)) {
    if (newDiskFolders.has(name)) continue;
    const hint = listBackups(folder).length === 0
      ? "use a new folder"
      : "to continue the backups in it, add --keep and --keep-monthly as in their last run";
    throw new LocalError(
      `Cannot back up to ${quotePath(folder)}: it has other files, such as ` + `${quoteText(name)}; ${hint}`,
      { code: "otherFiles" },
    );
  }
}

/** Throws if the only backup, in the folder `last`, would lose most of its files. */
export function assertNoCleanup(last: string, { before, after }: Succession): void {
  const cleanup = describeCleanup(before, after);
  if (cleanup === undefined) return;
  throw new LocalError(
    `The backup stays as it is: ${cleanup}. If that is right, add --yes; to bring the files back: ` +
      restoreCommand(last),
    { code: "massDeletion" },
  );
}

/** Throws if the backup of one ring would lose a file to another ring. */
export function assertNothingLost(last: string, { before, after }: Succession): void {
  const contents = new Set(after.map(({ sha256 }) => sha256));
  const lost = before.find(({ text, sha256 }) => text === undefined && !contents.has(sha256));
  if (lost === undefined) return;
  throw new LocalError(
    "The backup stays as it is: it belongs to a ring with other servers, and would lose " +
      `${quoteText(lost.name)}. For another ring, use another folder. ` +
      `If this ring replaces the old one, add --yes, or restore the files first: ${restoreCommand(last)}`,
    { code: "otherRing" },
  );
}

function restoreCommand(folder: string): string {
  return `ring restore / --from ${shellWord(folder)}`;
}

/** Throws if a folder of these files has become a symbolic link: the backup would change files outside its folder. */
export function assertNoLinks(folder: BackupFolder, files: readonly BackedFile[]): void {
  const paths = files.flatMap(({ path, text }) => text === undefined ? foldersOf(path) : []);
  const link = new Set(paths).values().find((path) => statOf(folder.pathOf(path))?.isSymlink);
  if (link === undefined) return;
  throw new LocalError(`Cannot back up to ${quotePath(folder.pathOf(link))}: it is a symbolic link; remove it`);
}

/**
 * Describes the loss if most files were deleted, also if the ring has others instead: perhaps the wrong folder was
 * deployed. Renamed files are not lost, and neither are the assets of a site's earlier build.
 */
export function describeCleanup(before: readonly BackedFile[], after: readonly BackedFile[]): string | undefined {
  const [old = [], files = []] = [before, after].map((list) => list.filter(({ text }) => text === undefined));
  const known = new Set(files.flatMap(({ name, sha256 }) => [name, sha256]));
  const lost = old.filter(({ name, sha256 }) => !known.has(name) && !known.has(sha256) && !isHashedName(name));
  const isDrastic = (deleted: number) =>
    isDrasticDeletion({ deleted, ringFiles: old.length, localFiles: files.length });
  const hasShrunk = isDrastic(old.length - files.length);
  if (!hasShrunk && !(lost.length >= replacedMin && isDrastic(lost.length))) return undefined;
  const loss = hasShrunk ? `only ${numberText(files.length)}` : `lacks ${numberText(lost.length)} of them`;
  return `it has ${countText(old.length, "file")}, and the ring ${loss}`;
}

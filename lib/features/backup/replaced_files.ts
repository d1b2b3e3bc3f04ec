/**
 * Keeps the files that a mass overwrite replaces in a single backup, which has no earlier one to go back to. They become
 * a dated backup of their own inside its folder, so `ring restore --from` reads them.
 */
import { dirname, join, relative } from "node:path";
import { isPublished, privacyOf } from "../../protocol/internal_files/privacy.ts";
import { putByOf } from "../../protocol/records/origin.ts";
import { stampMillis } from "../../ring/stamp.ts";
import { exists } from "../../sync/folder/write_file.ts";
import { statOf } from "./backup_folder.ts";
import { type BackedFile, ownFolder, readOrder, stampOf, writeBackupList } from "../../sync/folder/backup_list.ts";
import { syncPaths } from "../../sync/folder/disk_syncs.ts";
import type { Succession } from "./guards.ts";
import { listBackups, nextBackupIn, removeFolder } from "./kept_backups.ts";

const replacedFolder = `${ownFolder}/replaced`;

/** How long a file has been unchanged to count, and how long it is kept, in milliseconds. */
const monthMs = 30 * 86_400_000;

/** The replaced files, if most were overwritten after a month without a change. A deploy replaces a site on purpose. */
export function findMassOverwrite({ before, after }: Succession): readonly BackedFile[] {
  const privacy = privacyOf(before);
  const isOfSite = (file: BackedFile) => privacy.isPrivate ? isPublished(privacy, file.name) : putByOf(file) === "sync";
  const old = before.filter((file) => file.text === undefined && !file.isPending && !isOfSite(file));
  const [byName, contents] = [
    new Map(after.map((file) => [file.name, file])),
    new Set(after.map(({ sha256 }) => sha256)),
  ];
  const replaced = old.flatMap((file) => {
    const next = byName.get(file.name);
    return next === undefined || contents.has(file.sha256) ? [] : { file, next };
  });
  return 2 * replaced.filter(hasStood).length > old.length ? replaced.map(({ file }) => file) : [];
}

/** Whether a file was unchanged for a month. Its date tells that, too, unless a build gives all files the same one. */
function hasStood({ file, next }: Readonly<Record<"file" | "next", BackedFile>>): boolean {
  const since = Math.min(stampMillis(stampOf(file)), next.modified === file.modified ? Infinity : file.modified);
  return stampMillis(stampOf(next)) - since >= monthMs;
}

/** Saves files of the backup in `folder`, with the permissions of its list `before`. Returns their new folder. */
export async function keepReplaced(
  folder: string,
  { files, before }: Readonly<Record<"files" | "before", readonly BackedFile[]>>,
): Promise<string> {
  const target = nextBackupIn(join(folder, replacedFolder), Date.now());
  const found = files.filter(({ path }) => statOf(join(folder, path))?.isFile);
  Deno.mkdirSync(target, { recursive: true });
  // First: only a folder with a list expires.
  await writeBackupList(target, [...found, ...before.filter(({ text }) => text !== undefined)], { order: Date.now() });
  for (const { path } of found) {
    Deno.mkdirSync(dirname(join(target, path)), { recursive: true });
    // FAT has no hard links. The copy reports any other error.
    await Deno.link(join(folder, path), join(target, path)).catch(() =>
      Deno.copyFile(join(folder, path), join(target, path))
    );
  }
  await syncPaths(folder, { paths: new Set(found.map(({ path }) => relative(folder, join(target, path)))) });
  return target;
}

/** Deletes the replaced files whose time has passed. Returns their folders. */
export function expireReplaced(folder: string): readonly string[] {
  const parent = join(folder, replacedFolder);
  const expired = exists(parent)
    ? listBackups(parent).filter((path) => Date.now() - (readOrder(path) ?? 0) > monthMs)
    : [];
  for (const path of expired) removeFolder(path);
  return expired;
}

/**
 * `ring restore NAME --from FOLDER --lost`: brings back the content of files that no server has any more.
 *
 * The records of these files are still there. So only their content is uploaded, to the staging area, where each server
 * finds it by its hash. Names, dates and permissions stay as they are, and so do all other files. The content may be in
 * the backup under another name.
 */
import { join } from "node:path";
import { pMapIterable } from "p-map";
import type { RingClient } from "../../../client/client.ts";
import { quotePath, quoteText } from "../../../protocol/records/name.ts";
import type { FileRecord } from "../../../ring/file_record.ts";
import { numberText, sizeText } from "../../../runtime/counts.ts";
import type { BackedFile } from "../../../sync/folder/backup_list.ts";
import { listRecords } from "../backup_records.ts";
import { openBackup } from "../restore_plan.ts";
import { hashFile, openFile } from "../../../sync/folder/read_file.ts";
import { localFailure } from "../../../sync/local_error.ts";
import type { CommandContext, Outcome } from "../../../cli/context.ts";
import { failedOutcome } from "../../../cli/failure.ts";
import type { BackupSource } from "../../../cli/history/restore_steps.ts";

/** How many files are uploaded at the same time. They share the syncs of the server's disk. */
const filesAtOnce = 32;

/** Brings back the lost content of a file, of the files in a folder, or of all files (`/`). */
export async function restoreLost(
  context: CommandContext,
  { name, folder: given, dryRun }: BackupSource,
): Promise<Outcome> {
  const { folder, backed } = await openBackup(given, context);
  const byHash = Map.groupBy(backed, ({ sha256 }) => sha256);
  const lost = await context.ask((client) => listLost(client, name));
  if (lost.length === 0) {
    context.warn(
      "Nothing to restore: the server knows of no missing or lost files at this path. Run `ring verify` to check all files",
    );
  }
  const restored: string[] = [];
  const missing: string[] = [];
  await context.ask(async (client) => {
    const restore = async ([sha256, records]: [string, readonly FileRecord[]]) => {
      const file = await findWhole(context, { folder, files: byHash.get(sha256) ?? [] });
      if (file !== undefined && !dryRun) await stage(client, { folder, file });
      return records.map(({ name, size }) => ({ name, size, isFound: file !== undefined }));
    };
    const contents = Map.groupBy(lost, ({ sha256 }) => sha256);
    for await (const files of pMapIterable(contents, restore, { concurrency: filesAtOnce })) {
      for (const { name, size, isFound } of files) {
        (isFound ? restored : missing).push(name);
        if (isFound) context.print(`${dryRun ? "would restore" : "restored"} ${name} ${sizeText(size)}`);
        else context.warn(`Cannot restore ${quoteText(name)}: ${folder} does not have its content`);
      }
    }
  });
  context.print(
    `${folder}: ${numberText(restored.length)} ${dryRun ? "to restore" : "restored"}, ` +
      `${numberText(missing.length)} not in this backup`,
  );
  const json = { name, from: folder, dryRun, restored, lost: missing };
  if (missing.length === 0) return { json };
  const message = "Some files are not restored: use another backup, upload them again, or delete them";
  context.warn(message);
  return failedOutcome(json, message);
}

/** Lists the lost files with this name, or in this folder. */
async function listLost(client: RingClient, name: string): Promise<readonly FileRecord[]> {
  const lost = new Set<string>();
  const records = await listRecords(client, name === "/" ? "" : name, { lost });
  return records.filter((record) => lost.has(record.sha256) && (name.endsWith("/") || record.name === name));
}

/** The first of these files of a backup that is not damaged. */
async function findWhole(
  context: CommandContext,
  { folder, files }: { readonly folder: string; readonly files: readonly BackedFile[] },
): Promise<BackedFile | undefined> {
  for (const file of files) {
    if (file.text !== undefined) return file;
    const path = join(folder, file.path);
    try {
      if (await hashFile(path) === file.sha256) return file;
      context.warn(`${quotePath(path)} was damaged or changed since the backup`);
    } catch (error) {
      const failure = localFailure(error, `read ${quotePath(path)}`);
      if (!(failure instanceof Error)) throw failure;
      context.warn(failure.message);
    }
  }
  return undefined;
}

/** Uploads the content of a file of a backup to the staging area. */
async function stage(
  client: RingClient,
  { folder, file: { name, path, text } }: { readonly folder: string; readonly file: BackedFile },
): Promise<void> {
  using source = text === undefined ? await openFile(join(folder, path)) : undefined;
  const bytes = new TextEncoder().encode(text);
  const { size, body } = source ?? { size: bytes.length, body: bytes };
  await client.put(name, { size, body, beside: true });
}

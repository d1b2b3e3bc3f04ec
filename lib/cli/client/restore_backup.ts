/**
 * `ring restore NAME --from FOLDER`: brings files back from a backup (`lib/sync/backup/`), with their types, dates, permissions and
 * metadata:
 *
 * 1. It reads the files of the backup, and leaves out those that are damaged.
 * 2. The ring (`lib/sync/backup/backup_privacy.ts`) and private folders become private, and so do newer files whose password the backup removes.
 * 3. The files are uploaded, and become live at one moment.
 * 4. Empty folders and the properties of WebDAV follow.
 *
 * No file gets more readers than it had in the backup, and nothing is opened that is private in the ring. Files that are
 * as in the backup already, and those that are not in it, stay as they are.
 */
import { join } from "node:path";
import type { RingClient } from "../../client/client.ts";
import { RingError } from "../../client/ring_error.ts";
import { optional } from "../../protocol/field.ts";
import { placeOf, subjectOf } from "../../protocol/own_files/own_files.ts";
import { privacyFolder } from "../../protocol/own_files/privacy.ts";
import { factOf, withFacts } from "../../protocol/records/facts.ts";
import { isHeadersFile, quoteText } from "../../protocol/records/name.ts";
import type { FileRecord } from "../../ring/file_record.ts";
import type { Replaceable } from "../../ring/request.ts";
import { type BackedFile, readBackupList } from "../../sync/backup/backup_list.ts";
import { keepProtected } from "../../sync/backup/backup_passwords.ts";
import { planRestoredPrivacy } from "../../sync/backup/backup_privacy.ts";
import { readBackupReaders } from "../../sync/backup/backup_readers.ts";
import { backedFile, listRecords } from "../../sync/backup/backup_records.ts";
import { listBackups } from "../../sync/backup/kept_backups.ts";
import type { LocalFailure } from "../../sync/folder/local_files.ts";
import { hashFile } from "../../sync/folder/read_file.ts";
import { LocalError, localFailure } from "../../sync/local_error.ts";
import { areInBucket } from "../../sync/places.ts";
import { findRecord } from "../../sync/ring_files.ts";
import { sendAll } from "../../sync/send/send.ts";
import { stepOfLine, type Upload } from "../../sync/send/step.ts";
import { numberText, sizeText } from "../../sync/words.ts";
import type { ClientAction } from "../flags/client_actions.ts";
import type { ClientContext, Outcome } from "./client_context.ts";
import { showPlace } from "./place.ts";
import { Uploads } from "./uploads.ts";

/** How many of the ring's own files are stored at the same time. */
const ownAtOnce = 64;

/** A part of a backup to bring back. */
interface Chosen {
  /** Its files that are not in the ring, or differ there. */
  readonly files: readonly BackedFile[];
  readonly own: readonly BackedFile[];
  /** All its files. */
  readonly all: readonly BackedFile[];
  /** The private folders of the backup that the part is in. */
  readonly places: readonly string[];
  /** The stamp of the file that one of these replaces; empty if there is none. */
  readonly replacedBy: (name: string) => Replaceable;
}

/** Brings back a file, a folder, or everything (`/`). */
export async function restoreBackup(
  context: ClientContext,
  { name, folder: given, dryRun }: ClientAction & { type: "restoreBackup" },
): Promise<Outcome> {
  // Fails early if the secret or the certificates cannot be read.
  const { secret } = await context.connectOptions();
  const { folder, backed } = await openBackup(given);
  const { chosen, status } = await context.ask(async (client) => ({
    chosen: await choose(client, { backed, name, folder }),
    status: await client.status(),
  }));
  if (!status.changes || !status.keepsPrivate) {
    throw new RingError(
      "failed",
      "Cannot restore permissions and types, as a server of an older version is in the ring: " +
        "update it first",
    );
  }
  // A dry run also tests the backup.
  const checked = dryRun ? chosen.all : chosen.files;
  const failures = await check(context, { folder, files: checked, mounts: status.mounts });
  const damaged = new Set(failures.map(({ path }) => path));
  const readersOf = await readBackupReaders(folder, backed);
  const mayClose = name === "/" && secret !== undefined && secret.user === undefined;
  const privacy = planRestoredPrivacy(backed, { status, mayClose });
  const files = chosen.files.filter(({ path }) => !damaged.has(join(folder, path)));
  const taskOf = (file: BackedFile) => {
    const { name, path, size, contentType, modified, more } = file;
    const facts = { contentType, modified, ...optional("more", more) };
    return { name, path: join(folder, path), size, replaces: chosen.replacedBy(name), facts };
  };
  const tasks = files.map(taskOf);
  const same = chosen.all.length - chosen.files.length;
  const uploads = new Uploads(context);
  uploads.noteFound({
    ...{ files: [], wrong: [], skipped: [], excluded: [] },
    ...{ failures, places: chosen.places },
  });
  const conclude = (summary: (putCount: number) => string) => {
    const { json, ...outcome } = uploads.conclude(checked.length, { summary });
    return { ...outcome, json: { ...json, command: "restore", name, from: folder, same } };
  };
  if (dryRun) {
    for (const { name, size } of tasks) {
      context.print(`would restore ${name} ${sizeText(size)}`);
    }
    const outcome = conclude(() =>
      `${folder}: ${numberText(tasks.length)} to restore, ${numberText(same)} unchanged, ` +
      `${numberText(damaged.size)} damaged`
    );
    return { ...outcome, json: { ...outcome.json, dryRun: true, files: tasks } };
  }
  // Older servers would take "restore " at the beginning for a restore of their own versions.
  context.beginCommand(`restored ${name} from ${folder}`);
  const { true: markers = [], false: others = [] } = Object.groupBy(
    chosen.own,
    (file) => `${factOf(file, "acl") !== undefined}` as const,
  );
  // First, so that no private file is public for a moment.
  const lines = markers.map(({ name, sha256, size, contentType, modified, more }) => ({
    ...{ name, sha256, size, contentType, modified, ...optional("more", more) },
    replaces: chosen.replacedBy(name),
  }));
  const closing = [...privacy.lines, ...lines];
  await sendAll(context, closing.map(stepOfLine), { mode: "whole", status, report: context });
  if (privacy.remark !== undefined) context.remark(privacy.remark);
  await keepProtected(context, { backed, restored: tasks, readersOf });
  const steps = files.map((file): Upload => {
    const { facts, ...task } = taskOf(file);
    const fields = { ...facts, more: withFacts(file.more, { restores: {} }) };
    return {
      type: "upload",
      ...task,
      fields,
      ...optional("readers", privacy.readersOf(file) ?? readersOf(file)),
    };
  });
  await uploads.change(steps, { path: folder, mode: "whole", status });
  if (!uploads.canRetry) await context.ask((client) => putOwn(client, others));
  const outcome = conclude((putCount) =>
    `${folder}: ${numberText(putCount)} restored, ${numberText(same)} unchanged`
  );
  const { putNames: names, hasReplaced } = uploads;
  return await showPlace(context, { outcome, names, hasReplaced });
}

/** Reads the list of a backup; of several backups in a folder, that of the newest. */
export async function openBackup(
  given: string,
): Promise<{ readonly folder: string; readonly backed: readonly BackedFile[] }> {
  const folder = listBackups(given).at(-1) ?? given;
  const backed = await readBackupList(folder);
  if (backed !== undefined) return { folder, backed };
  throw new LocalError(
    `Cannot find a backup in ${quoteText(folder)}: \`ring backup\` makes one. To upload the ` +
      `files of another folder, use \`ring put\``,
  );
}

/** Chooses the part of a backup with this name, and compares it with the ring. */
async function choose(
  client: RingClient,
  { backed, name, folder }: {
    readonly backed: readonly BackedFile[];
    readonly name: string;
    readonly folder: string;
  },
): Promise<Chosen> {
  const wanted = backed.filter((file) => belongsTo(name, file));
  if (wanted.length === 0) {
    const isFolder = backed.some((file) => belongsTo(`${name}/`, file));
    const reason = isFolder ? `it is a folder; use ${name}/` : `${folder} has no such file`;
    throw new RingError("notFound", `Cannot restore ${quoteText(name)}: ${reason}`);
  }
  for (const file of backed) {
    // Otherwise everybody could read a file that had a password.
    const protects = isHeadersFile(file.name) && isAbove(file.name.replace(/[^/]*$/, ""), name);
    if (protects && await findRecord(client, file.name) === undefined) wanted.push(file);
  }
  const prefix = name === "/" ? "" : name.replace(/\/$/, "");
  const lost = new Set<string>();
  const records = new Map(
    (await listRecords(client, prefix, { lost })).map((record) => [record.name, record]),
  );
  const { own = [], site = [] } = Object.groupBy(
    wanted,
    ({ text }) => text === undefined ? "site" : "own",
  );
  const differs = (file: BackedFile) =>
    lost.has(file.sha256) || !isSame(file, records.get(file.name));
  return {
    all: site,
    files: site.filter(differs),
    own: own.filter(differs),
    replacedBy: (name) => records.get(name)?.stamp ?? "",
    places: backed.flatMap((file) => {
      const place = placeOf(file.name) ?? "";
      const isPrivate = place.endsWith("/") && factOf(file, "acl") === "private";
      return isPrivate && isAbove(place, name) ? [place] : [];
    }),
  };
}

/** Whether a folder contains a file or another folder; `name` is `/` for everything. */
function isAbove(folder: string, name: string): boolean {
  return name !== "/" && name !== folder && name.startsWith(folder);
}

/** Whether a file of a backup is the one with this name, is in that folder, or belongs to one of these. */
function belongsTo(name: string, file: BackedFile): boolean {
  if (file.name.startsWith(privacyFolder)) return false;
  if (name === "/") return true;
  const place = placeOf(file.name) ?? subjectOf(file.name).name;
  const isOfFolder = file.text !== undefined && `${place}/` === name;
  return place === name || isOfFolder || (name.endsWith("/") && place.startsWith(name));
}

function isSame(file: BackedFile, record: FileRecord | undefined): boolean {
  if (record === undefined) return false;
  const { sha256, contentType, modified, more } = backedFile(record);
  // A backup does not open what has been closed since.
  const isOpened = factOf(file, "acl") === "private" && factOf(record, "acl") !== "private";
  const none = { acl: undefined, aclFrom: undefined };
  return file.sha256 === sha256 && file.contentType === contentType && !isOpened &&
    file.modified === modified && withFacts(file.more, none) === withFacts(more, none);
}

/** Reads files of a backup. Returns those that cannot be restored. */
async function check(
  context: ClientContext,
  { folder, files, mounts }: {
    readonly folder: string;
    readonly files: readonly BackedFile[];
    readonly mounts: readonly string[] | undefined;
  },
): Promise<readonly LocalFailure[]> {
  const totalBytes = files.reduce((sum, { size }) => sum + size, 0);
  const progress = context.progress("check", { totalBytes, totalFiles: files.length });
  const failures: LocalFailure[] = [];
  for (const file of files) {
    const path = join(folder, file.path);
    const error = areInBucket([file], mounts)
      ? new LocalError(
        `Cannot restore ${quoteText(file.name)}: its folder is in a bucket now; use \`ring put\``,
      )
      : await damageOf(path, file);
    if (error !== undefined) failures.push({ path, error });
    progress.addFile();
    progress.add(file.size);
  }
  progress.clear();
  return failures;
}

/** Why a file of a backup cannot be restored; `undefined` if it can. */
async function damageOf(path: string, { name, sha256, isPending }: BackedFile): Promise<unknown> {
  try {
    if (await hashFile(path, Deno.statSync(path).size) === sha256) return undefined;
    const reason = isPending
      ? "the backup was interrupted before it had arrived"
      : "it was damaged or changed since the backup";
    return new LocalError(
      `Cannot restore ${quoteText(name)}: ${reason}; to upload it as it is: ` +
        `ring put ${path} --as ${name}`,
    );
  } catch (error) {
    return localFailure(error, `read ${quoteText(path)}`);
  }
}

/** Stores files of the ring's own, such as the markers of empty folders. */
async function putOwn(client: RingClient, files: readonly BackedFile[]): Promise<void> {
  for (let start = 0; start < files.length; start += ownAtOnce) {
    await Promise.all(
      files.slice(start, start + ownAtOnce).map(({ name, text, contentType, modified }) => {
        const body = new TextEncoder().encode(text);
        return client.put(name, { size: body.length, body, contentType, modified });
      }),
    );
  }
}

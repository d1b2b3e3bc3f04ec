/** `ring delete`: deletes files, or all files in a folder of the ring. */
import type { RingClient } from "../../client/client.ts";
import { RingError } from "../../client/ring_error.ts";
import { removalFacts } from "../../files/place_end.ts";
import { quoteText } from "../../protocol/records/name.ts";
import type { FileRecord } from "../../ring/file_record.ts";
import type { StatusAnswer } from "../../ring/request.ts";
import { LocalError } from "../../sync/local_error.ts";
import {
  type Changed,
  changeFiles,
  changeInTurn,
  deletionOf,
  deployOf,
  type FileChange,
} from "../../sync/send/change.ts";
import { countText, namesText, numberText } from "../../sync/words.ts";
import { exitCode } from "../errors.ts";
import { describeFailure, exitCodeOf, type Failure, failureJson } from "../failure.ts";
import type { ClientAction } from "../flags/client_actions.ts";
import { isFolderName } from "../flags/ring_names.ts";
import type { ClientContext, Outcome } from "./client_context.ts";
import { isFolder } from "./get.ts";
import { expandNames, type RemoteFile } from "./list.ts";
import { areInBucket, canUndo, showPlace } from "./place.ts";

/** Deletes files. If one fails, reports it and goes on. Asks before it deletes a folder that cannot be brought back. */
export async function deleteFiles(
  context: ClientContext,
  { names, yes }: ClientAction & { type: "delete" },
): Promise<Outcome> {
  context.beginCommand(`delete ${names.join(" ")}`);
  const [only] = names;
  if (only !== undefined && names.length === 1 && !isFolderName(only)) {
    const json = await deleteFile(context, only);
    const outcome = { exitCode: exitCode.done, json: { command: "delete", ...json } };
    return await showPlace(context, { outcome, names, isGone: true });
  }
  const results: Record<string, unknown>[] = [];
  const failures: Failure[] = [];
  const reports = {
    report: context,
    done: ({ name }: FileChange, { copies, stamp }: Changed) => {
      context.print(`deleted ${name}${serversText(copies)}`);
      results.push({ name, copies, stamp });
    },
    fail: ({ name }: Pick<FileChange, "name">, error: unknown) => {
      const failure = describeFailure(error);
      failures.push(failure);
      results.push({ name, error: failureJson(failure) });
      context.note(failure.message);
    },
  };
  const { files, deploy } = await context.ask(async (client) => {
    const deploy = await deployOf(client, names);
    // A file that is named twice is deleted once.
    const files = new Map(
      (await expandNames(client, names, reports)).map((file) => [file.name, file]),
    );
    if (!yes && files.size > 0 && names.some(isFolderName)) {
      await assertIntended(client, [...files.values()]);
    }
    return { files: [...files.values()], deploy };
  });
  // A file in a folder is deleted only if it is still the one that the list has shown.
  const records = files.flatMap(({ record }) => record ?? []);
  await changeFiles(context, records.map((record) => removalOf(record, names)), {
    ...reports,
    deploy,
  });
  const others = files.filter(({ record }) => record === undefined).map(({ name }): FileChange => ({
    ...{ name, lines: [{ name }] },
    alone: (client) => client.delete(name),
  }));
  await changeInTurn(context, others, reports);
  const failed = new Set(results.flatMap(({ name, error }) => error === undefined ? [] : [name]));
  return await showPlace(context, {
    outcome: {
      exitCode: exitCodeOf(failures, results.length),
      json: { command: "delete", files: results },
    },
    ...{ names, isGone: true, hasChanged: failures.length < results.length },
    deleted: records.filter(({ name }) => !failed.has(name)),
  });
}

/** The deletion of a file, which says whether its folder is among the `names` to delete: links to that end. */
function removalOf(record: FileRecord, names: readonly string[]): FileChange {
  const { lines, ...deletion } = deletionOf(record);
  const [place] = names.filter((name) => name.endsWith("/") && record.name.startsWith(name)).sort();
  const more = place === undefined ? {} : { more: removalFacts(place) };
  return { ...deletion, lines: lines.map((line) => ({ ...line, ...more })) };
}

/** Deletes one file, whichever version it has. */
async function deleteFile(context: ClientContext, name: string): Promise<Record<string, unknown>> {
  return await context.ask(async (client) => {
    try {
      const { copies, stamp } = await client.delete(name);
      context.print(`deleted ${name}${serversText(copies)}`);
      return { name, copies, stamp };
    } catch (error) {
      if (!await isFolder(client, { name, error })) throw error;
      const text = `Cannot delete ${quoteText(name)}: it is a folder; use ring delete ${name}/`;
      throw new RingError("notFound", text, { cause: error });
    }
  });
}

function serversText(copies: number | undefined): string {
  return copies === undefined ? "" : `, ${countText(copies, ["server", "servers"])}`;
}

/** Asks the user to confirm what cannot be undone. */
async function assertIntended(client: RingClient, files: readonly RemoteFile[]): Promise<void> {
  const records = files.flatMap(({ record }) => record ?? []);
  if (canUndo(await client.status(), records)) return;
  const names = files.map(({ name }) => name);
  const what = `${countText(files.length, ["file", "files"])}${namesText(names)}`;
  confirmDeletion(`${what}, which \`ring undo\` could not bring back`, "deleted");
}

/** The files that a change deletes, and how many there are. */
export interface Deletions {
  readonly deleted: readonly FileRecord[];
  /** How many files the ring has in the same folder. */
  readonly ringFiles: number;
  /** How many files the local folder has. */
  readonly localFiles: number;
  readonly status: StatusAnswer;
}

/** Whether so many deletions may be a mistake: everything, or more than half of the files. */
export function isDrasticDeletion(
  { deleted, ringFiles, localFiles }: {
    readonly deleted: number;
    readonly ringFiles: number;
    readonly localFiles: number;
  },
): boolean {
  return deleted > 0 && (localFiles === 0 || deleted * 2 > ringFiles);
}

/**
 * Asks the user to confirm any deletion in a bucket, and a drastic one elsewhere if the folder is empty or it could not be undone.
 */
export function confirmDrastic(
  { deleted, ringFiles, localFiles, status }: Deletions,
  { source, notDone }: { readonly source: string; readonly notDone: NotDone },
): void {
  const isDrastic = isDrasticDeletion({ deleted: deleted.length, ringFiles, localFiles });
  if (!isDrastic && !areInBucket(deleted, status.mounts)) return;
  // An empty folder is probably a disk that is not mounted. The site would be down until the sync is undone.
  if (localFiles > 0 && canUndo(status, deleted)) return;
  const all = countText(ringFiles, ["file", "files"]);
  const what = `${numberText(deleted.length)} of ${all} in the ring, which ${source} does not have`;
  confirmDeletion(what, notDone);
}

/** The word for what did not happen, as the user has not confirmed it. */
type NotDone = "deleted" | "synced" | "undone" | "published";

/** Asks the user whether to delete these files. Without a terminal, refuses it. */
export function confirmDeletion(files: string, notDone: NotDone): void {
  if (Deno.stdin.isTerminal() && confirm(`Delete ${files}?`)) return;
  const other = notDone === "synced" ? ", or --keep to delete nothing" : "";
  throw new LocalError(
    `Nothing was ${notDone}, as this would delete ${files}; add --yes to do it${other}`,
  );
}

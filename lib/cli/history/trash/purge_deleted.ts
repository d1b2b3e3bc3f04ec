/** `ring purge --deleted` and `--older`, which never delete a file (`lib/files/trash/empty_trash.ts`). */
import type { EmptyOptions } from "../../../client/options.ts";
import { assertFewEnough } from "../../../client/files_limit.ts";
import { describeEnding, findEnding } from "../../../status/deploy_sentences.ts";
import { placeOf } from "../../../protocol/internal_files/names.ts";
import { isFolderName, namesText } from "../../../protocol/records/name.ts";
import { type PurgedName, sizesOfPurged } from "../../../protocol/wire/trash_messages.ts";
import { countText, sizeText } from "../../../runtime/counts.ts";
import { hasFiles } from "../../../sync/ring_files.ts";
import type { CommandContext, Outcome } from "../../context.ts";
import { confirmDeletion } from "../../steps/confirm_deletion.ts";
import { noteLastCommand } from "../../steps/last_command.ts";
import type { PurgeOptions } from "../purge.ts";
import { deletedJson } from "./list_deleted.ts";
import { findPlace, readTrash } from "./read_trash.ts";

/** Purges a deleted file. Asks before it purges those of a folder, or several of one name. */
export async function purgeDeleted(context: CommandContext, { name, yes, dryRun }: PurgeOptions): Promise<Outcome> {
  context.beginCommand(`purge ${name} --deleted`, { type: "purge" });
  const prefix = await context.askPast((client) => findPlace(client, name));
  const isFolder = prefix === "" || prefix.endsWith("/");
  const place = { prefix, ...(!isFolder && { byName: true } as const) };
  let result = await emptyAll(context, { ...place, totalFiles: Infinity });
  const { others } = await readTrash(context, { command: "purge", prefix });
  const endedDeploys = await warnOfEnding(context, result.deploys);
  // Files that are deleted during the question stay in the trash.
  const upTo = [...result.purged, ...result.folders].map(({ stamp }) => stamp).sort().at(-1);
  if (upTo !== undefined && !dryRun) {
    const names = result.purged.filter(({ isEarlier }) => !isEarlier).map(({ name }) => name);
    const count = result.purged.flatMap(sizesOfPurged).length;
    if (!yes && count > 0 && (isFolder || count > names.length)) {
      confirmDeletion(`${countDeleted(count)}${namesText(names)} with all older versions, permanently`, "purged");
    }
    result = await emptyAll(context, { ...place, upTo, totalFiles: result.purged.length });
    await noteLastCommand(context, `purge ${name} --deleted`, { type: "purge" });
  }
  const { purged, skipped } = result;
  for (const { name, size, isEarlier, otherSizes } of purged) {
    const more = otherSizes ? `, and ${countText(otherSizes.length, "older file")} of this name` : "";
    context.print(
      `${dryRun ? "would purge" : "purged"} ${name}${isEarlier ? ", an earlier name" : ` ${sizeText(size)}`}${more}`,
    );
  }
  for (const { name } of result.folders) context.print(`${dryRun ? "would purge" : "purged"} ${placeOf(name)}`);
  const sizes = purged.flatMap(sizesOfPurged);
  const bytes = sizes.reduce((sum, size) => sum + size, 0);
  context.print(`${countDeleted(sizes.length)} ${dryRun ? "to purge" : "purged"}, ${sizeText(bytes)}`);
  const named = new Set([...purged.map(({ name }) => name), ...skipped]);
  const left = others.filter(({ record }) => !named.has(record.name));
  if (left.length > 0) {
    const names = namesText([...new Set(left.map(({ record }) => record.name))]);
    context.warn(`Not purged: ${countDeleted(left.length)} whose name was used again${names}`);
  }
  if (skipped.length > 0) {
    context.warn(`Not purged${namesText(skipped)}`);
    context.warn("Each such name is too long, or also has versions of another file: see `ring versions NAME`");
  }
  const files = purged.map(({ stamp: _, ...file }) => file);
  return { json: { name, ...(dryRun && { dryRun }), files, skipped, endedDeploys, others: left.map(deletedJson) } };
}

/** Purges the older versions of a file, or of all files in a folder. */
export async function purgeOlder(context: CommandContext, { name, yes, dryRun }: PurgeOptions): Promise<Outcome> {
  context.beginCommand(`purge ${name} --older`, { type: "purge" });
  const isFolder = isFolderName(name) || await context.ask((client) => hasFiles(client, `${name}/`));
  const prefix = name === "/" ? "" : isFolder ? name.replace(/\/?$/, "/") : name;
  const describe = (purged: readonly PurgedName[]) => {
    const sizes = purged.flatMap(sizesOfPurged);
    return `${countText(sizes.length, "older version")} (${sizeText(sizes.reduce((sum, size) => sum + size, 0))})`;
  };
  let result = await emptyAll(context, { prefix, older: true, totalFiles: Infinity });
  const endedDeploys = await warnOfEnding(context, result.deploys);
  // Files that are replaced during the question keep their versions.
  const upTo = result.purged.map(({ stamp }) => stamp).sort().at(-1);
  if (upTo !== undefined && !dryRun) {
    const names = namesText(result.purged.map(({ name }) => name));
    if (!yes) {
      confirmDeletion(
        `${describe(result.purged)} of ${countText(result.purged.length, "file")}${names}, permanently`,
        "purged",
      );
    }
    result = await emptyAll(context, { prefix, older: true, upTo, totalFiles: result.purged.length });
    await noteLastCommand(context, `purge ${name} --older`, { type: "purge" });
  }
  const { purged, skipped } = result;
  for (const file of purged) context.print(`${dryRun ? "would purge" : "purged"} ${describe([file])} of ${file.name}`);
  context.print(`${describe(purged)} ${dryRun ? "to purge" : "purged"}`);
  if (skipped.length > 0) context.warn(`Not purged, as the names are too long${namesText(skipped)}`);
  const files = purged.map(({ stamp: _, ...file }) => file);
  return { json: { name, ...(dryRun && { dryRun }), files, skipped, endedDeploys } };
}

/** Names the deploys that a purge ends, and returns their IDs. `ids` may also have some that have ended before. */
async function warnOfEnding(context: CommandContext, ids: ReadonlySet<string>): Promise<readonly string[]> {
  if (ids.size === 0) return [];
  const ending = findEnding((await context.askPast((client) => client.deploys())).deploys, ids);
  const warning = describeEnding(ending);
  if (warning !== undefined) context.warn(warning);
  return ending.map(({ id }) => id);
}

function countDeleted(count: number): string {
  return countText(count, "deleted file");
}

/** All pages of an answer. */
interface Emptied extends Readonly<Record<"purged" | "folders", readonly PurgedName[]>> {
  readonly skipped: readonly string[];
  readonly deploys: ReadonlySet<string>;
}

/** Collects all pages, and shows the progress. */
async function emptyAll(
  context: CommandContext,
  { totalFiles, ...options }: EmptyOptions & { readonly totalFiles: number },
): Promise<Emptied> {
  const folders: PurgedName[] = [];
  const [purged, skipped, deploys] = [new Map<string, PurgedName>(), new Set<string>(), new Set<string>()];
  const progress = context.progress(options.upTo === undefined ? "find" : "purge", { totalBytes: 0, totalFiles });
  await context.askPast(async (client) => {
    for await (const page of client.emptyBin(options)) {
      for (const file of page.purged) assertFewEnough(purged.set(file.name, file).size);
      for (const folder of page.folders ?? []) assertFewEnough(folders.push(folder));
      for (const name of page.skipped) assertFewEnough(skipped.add(name).size);
      for (const id of page.deploys ?? []) deploys.add(id);
      progress.add(0, page.purged.length);
    }
  }).finally(() => progress.end());
  return { purged: [...purged.values()], folders, skipped: [...skipped.difference(purged)], deploys };
}

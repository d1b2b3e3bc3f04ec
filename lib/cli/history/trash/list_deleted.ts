/** `ring list --deleted`: lists the files that can come back (`lib/files/trash/trash.ts`). */
import { optional } from "../../../protocol/field.ts";
import { placeOf } from "../../../protocol/internal_files/names.ts";
import { originJson, originOf } from "../../../protocol/records/origin.ts";
import type { DeletedFile } from "../../../protocol/requests.ts";
import { stampMillis } from "../../../ring/stamp.ts";
import { countText, sizeText } from "../../../runtime/counts.ts";
import { formatTime } from "../../../sync/past_time.ts";
import { findEarlierFolder } from "../../../sync/ring_files.ts";
import { dateText, shellWord } from "../../../sync/words.ts";
import type { CommandContext, JsonFields, Outcome } from "../../context.ts";
import type { PastTime } from "../../flags/flag_value.ts";
import { resolveTime } from "../command_time.ts";
import { columns } from "../../output.ts";
import { downloadCommand, findPlace, readTrash } from "./read_trash.ts";
import { wayOfKeys } from "./whereabouts.ts";

/** Lists the deleted files at a path: a file, a folder, or empty for all. With `at`, those deleted since. */
export async function listDeleted(
  context: CommandContext,
  { prefix: given, at }: { readonly prefix: string; readonly at?: PastTime },
): Promise<Outcome> {
  await context.useProxy();
  const retry = (at: string) => `ring list ${shellWord(given || "/")} --deleted ${at}`;
  const { prefix, since } = await context.askPast(async (client) => ({
    prefix: await findPlace(client, given),
    since: at === undefined ? undefined : await resolveTime(client, at, { retry }),
  }));
  const { files, others, folders } = await readTrash(context, { command: "list", prefix, ...optional("since", since) });
  const rows = [
    ...files.map((file) => [...describe(file), file.record.name]),
    ...folders.map((folder) => ["empty", ...describe(folder).slice(1), placeOf(folder.record.name) ?? ""]),
    ...others.map((file) => [...describe(file), `${file.record.name} (name used again: ${downloadCommand(file)})`]),
  ];
  for (const line of columns(rows)) context.print(line);
  if (files.length + folders.length > 0) {
    const bytes = files.reduce((sum, { record }) => sum + record.size, 0);
    const { secret } = await context.connectOptions();
    const time = since === undefined ? "" : ` --at ${new Date(since).toISOString()}`;
    const way = secret?.user === undefined ? `ring restore ${shellWord(prefix || "/")} --deleted${time}` : wayOfKeys;
    const [free, all] = others.length === 0 ? ["", "all"] : [" whose name is not in use", "those"];
    const counts = [
      ...files.length > 0 ? [`${countText(files.length, "deleted file")}${free}, ${sizeText(bytes)}`] : [],
      ...folders.length > 0 ? [countText(folders.length, "empty folder")] : [],
    ];
    context.remark(`${counts.join(", and ")}; to get ${all} back: ${way}`);
  } else if (others.length === 0) {
    const earlier = await context.ask((client) => findEarlierFolder(client, prefix));
    const time = since === undefined ? "" : ` since ${formatTime(since)}`;
    const hint = earlier === undefined ? "" : `. Those from before its rename are under the old name, ${earlier}`;
    context.remark(`There are no deleted files ${prefix === "" ? "in the ring" : `at ${prefix}`}${time}${hint}`);
  }
  const json = { prefix, files: files.map(deletedJson), others: others.map(deletedJson) };
  return { json: { ...json, ...(folders.length > 0 && { folders: folders.map(deletedJson) }) } };
}

/** A deleted file for `--json`. `written` is its time for `ring get --at`. */
export function deletedJson(
  { record: { name, size, sha256, contentType, stamp }, deletion, until }: DeletedFile,
): JsonFields {
  const [written, deleted] = [stamp, deletion.stamp].map((stamp) => new Date(stampMillis(stamp)));
  const times = { written, deleted, until: new Date(until) };
  return { name: placeOf(name) ?? name, size, sha256, contentType, stamp, ...times, ...originJson(deletion) };
}

function describe({ record, deletion, until }: DeletedFile): readonly string[] {
  const { by, computer } = originOf(deletion);
  return [
    sizeText(record.size),
    `deleted ${dateText(new Date(stampMillis(deletion.stamp)))}`,
    by === undefined ? "" : `by ${computer ?? by}`,
    `until ${dateText(new Date(until))}`,
  ];
}

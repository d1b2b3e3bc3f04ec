/** `ring list --deleted`: lists the files that can come back (`lib/files/bin/bin.ts`). */
import type { RingClient } from "../../client/client.ts";
import { assertFewEnough } from "../../client/files_limit.ts";
import { isFolderName } from "../../protocol/records/name.ts";
import { originOf } from "../../protocol/records/origin.ts";
import type { DeletedFile } from "../../ring/bin_request.ts";
import { stampMillis } from "../../ring/stamp.ts";
import { countText } from "../../runtime/counts.ts";
import { dateText, shellWord, sizeText } from "../../sync/words.ts";
import type { CommandContext, Outcome } from "../context.ts";
import { columns } from "../history/log.ts";
import { wayOfKeys } from "./whereabouts.ts";

/** Lists the deleted files at a place: a file, a folder, or empty for all. */
export async function listDeleted(context: CommandContext, given: string): Promise<Outcome> {
  await context.useStandIn();
  const prefix = await context.askPast((client) => findPlace(client, given));
  const found = await readBin(context, { prefix });
  const files = found.map(({ record: { name, size, sha256, contentType, stamp }, deletion, until }) => {
    const { command: id, ...origin } = originOf(deletion);
    const deleted = new Date(stampMillis(deletion.stamp));
    return { name, size, sha256, contentType, stamp, deleted, until: new Date(until), id, ...origin };
  });
  const rows = files.map(({ name, size, deleted, until, by, computer }) => [
    sizeText(size),
    `deleted ${dateText(deleted)}`,
    by === undefined ? "" : `by ${computer ?? by}`,
    `until ${dateText(until)}`,
    name,
  ]);
  for (const line of columns(rows)) context.print(line);
  const bytes = files.reduce((sum, { size }) => sum + size, 0);
  const { secret } = await context.connectOptions();
  const way = secret?.user === undefined ? `ring restore ${shellWord(prefix || "/")} --deleted` : wayOfKeys;
  const renamed = "Those from before a rename are under the old name";
  context.remark(
    files.length === 0
      ? `There are no deleted files ${prefix === "" ? "in the ring" : `at ${prefix}. ${renamed}`}`
      : `${countText(files.length, "deleted file")}, ${sizeText(bytes)}; to get all back: ${way}`,
  );
  return { json: { prefix, files } };
}

/** The place that a name stands for: without a slash it is a folder, if only that has deleted files. */
export async function findPlace(client: RingClient, name: string): Promise<string> {
  if (name === "" || name === "/") return "";
  const hasDeleted = async (prefix: string) => !(await client.deleted({ prefix }).next()).done;
  return isFolderName(name) || await hasDeleted(name) || !await hasDeleted(`${name}/`) ? name : `${name}/`;
}

/** Reads all deleted files at a place, and shows how many have arrived. */
export function readBin(
  context: CommandContext,
  query: Parameters<RingClient["deleted"]>[0],
): Promise<readonly DeletedFile[]> {
  return context.askPast(async (client) => {
    const progress = context.progress("find", { totalBytes: 0, totalFiles: Infinity });
    const files: DeletedFile[] = [];
    try {
      for await (const file of client.deleted(query)) {
        assertFewEnough(files.push(file));
        progress.addFile();
      }
    } finally {
      progress.end();
    }
    return files;
  });
}

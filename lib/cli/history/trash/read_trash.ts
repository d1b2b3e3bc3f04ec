/** Reads the trash for a command, and tells the user about the deleted files that the command does not reach. */
import type { DeletedOptions } from "../../../client/options.ts";
import { RingClient } from "../../../client/client.ts";
import { assertFewEnough } from "../../../client/files_limit.ts";
import { RingError } from "../../../client/ring_error.ts";
import { folderAbove, isFolderName } from "../../../protocol/records/name.ts";
import type { DeletedFile } from "../../../protocol/requests.ts";
import { type Address, localAddressOf } from "../../../ring/address.ts";
import { stampMillis } from "../../../ring/stamp.ts";
import { countText } from "../../../runtime/counts.ts";
import { shellWord } from "../../../sync/words.ts";
import type { CommandContext } from "../../context.ts";
import { flagsOfServer } from "./whereabouts.ts";

/** How long another server may take for each answer, in milliseconds. This machine may not reach it at all. */
const timeoutMs = 2000;

/** The deleted files at a path, as in a `DeletedAnswer`. */
export type TrashContent = Readonly<Record<"files" | "others" | "folders", readonly DeletedFile[]>>;

/** The path that a name stands for: without a slash it is a folder, if only that has deleted files. */
export async function findPlace(client: RingClient, name: string): Promise<string> {
  if (name === "" || name === "/") return "";
  const hasDeleted = async (prefix: string) => {
    for await (const { files, others, folders } of client.binPages({ prefix })) {
      if (files.length > 0 || others || folders) return true;
    }
    return false;
  };
  return isFolderName(name) || await hasDeleted(name) || !await hasDeleted(`${name}/`) ? name : `${name}/`;
}

/** Reads all deleted files at a path. Names each live server that has more, with the `command` that asks it. */
export async function readTrash(
  context: CommandContext,
  { command, ...query }: DeletedOptions & { readonly command: string },
): Promise<TrashContent> {
  const before = Date.now();
  const trash = await readHere(context, query);
  const known = new Set([...trash.files, ...trash.others].map(keyOf));
  const isMore = (file: DeletedFile) => !known.has(keyOf(file)) && stampMillis(file.deletion.stamp) <= before;
  const { id, members } = await context.status();
  const others = members.filter((member) => member.id !== id && member.status === "alive");
  await Promise.all(others.map(async ({ address, name = localAddressOf(address) }) => {
    const count = await countAt(context, { address, query, isMore });
    if (count === 0) return;
    const since = query.since === undefined ? "" : ` --at ${new Date(query.since).toISOString()}`;
    const line = `ring ${command} ${shellWord(query.prefix || "/")} --deleted${since} ${flagsOfServer(address)}`;
    context.warn(`The server ${name} has ${countText(count, "more deleted file")}: ${line}`);
  }));
  return trash;
}

/** The command that downloads a deleted file under a name of its own. */
export function downloadCommand({ record: { name, stamp } }: DeletedFile): string {
  const time = new Date(stampMillis(stamp)).toISOString();
  const output = `${time.replace(/[-:.Z]/g, "")}-${name.slice(folderAbove(name).length)}`;
  return `ring get ${shellWord(name)} --at ${time} -o ${shellWord(output)}`;
}

function readHere(context: CommandContext, query: DeletedOptions): Promise<TrashContent> {
  return context.askPast(async (client) => {
    const progress = context.progress("find", { totalBytes: 0, totalFiles: Infinity });
    const [files, others, folders]: [DeletedFile[], DeletedFile[], DeletedFile[]] = [[], [], []];
    try {
      for await (const page of client.binPages(query)) {
        for (const file of page.files) assertFewEnough(files.push(file));
        for (const file of page.others ?? []) assertFewEnough(others.push(file));
        for (const folder of page.folders ?? []) assertFewEnough(folders.push(folder));
        progress.add(0, page.files.length);
      }
    } finally {
      progress.end();
    }
    return { files, others, folders };
  });
}

async function countAt(
  context: CommandContext,
  { address, query, isMore }: { address: Address; query: DeletedOptions; isMore: (file: DeletedFile) => boolean },
): Promise<number> {
  let count = 0;
  let client: RingClient | undefined;
  try {
    client = await RingClient.connect(address, { ...await context.connectOptions(), timeoutMs });
    for await (const { files, others = [] } of client.binPages(query)) {
      count += [...files, ...others].filter(isMore).length;
    }
  } catch (error) {
    // The command does not depend on that server.
    if (!(error instanceof RingError)) throw error;
  } finally {
    client?.close();
  }
  return count;
}

function keyOf({ record: { stamp, name } }: DeletedFile): string {
  return stamp + name;
}

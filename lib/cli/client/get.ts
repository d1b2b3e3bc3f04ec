/** `ring get`: downloads files. */
import { dirname, join } from "node:path";
import type { Download, RingClient } from "../../client/client.ts";
import { RingError } from "../../client/ring_error.ts";
import { keyFolder, quoteText } from "../../protocol/records/name.ts";
import { hiddenNameOf, objectAbout } from "../../protocol/s3/object_key.ts";
import { findDiskRules, pathOn, separatePaths } from "../../sync/folder/disk_paths.ts";
import { privateListName, writePrivateList } from "../../sync/folder/private_list.ts";
import { findOutput, saveFile } from "../../sync/folder/write_file.ts";
import { LocalError, localFailure } from "../../sync/local_error.ts";
import { counted } from "../../sync/report.ts";
import { countText, sizeText } from "../../sync/words.ts";
import { exitCode, UsageError } from "../errors.ts";
import { describeFailure, exitCodeOf, type Failure, failureJson } from "../failure.ts";
import type { ClientAction } from "../flags/client_actions.ts";
import { formatTime } from "../flags/past_time.ts";
import { isFolderName } from "../flags/ring_names.ts";
import { writeOutput } from "../output.ts";
import type { ClientContext, Outcome } from "./client_context.ts";
import { resolveTime } from "./history.ts";
import { expandNames, isPrivate, type RemoteFile } from "./list.ts";

/** How many files are requested before the first of them has been received. */
const pipelinedMax = 16;

/** Writes one file to stdout, or saves it. */
export function getFile(
  context: ClientContext,
  { name, output: path, at }: ClientAction & { type: "get" },
): Promise<Outcome> {
  return context.ask(async (client) => {
    const time = at === undefined ? undefined : await resolveTime(client, at);
    if (time !== undefined) context.remark(`${name} as of ${formatTime(time)}`);
    const download = time === undefined ? client.get(name) : getPast(client, { name }, time);
    const { answer, body } = await download.catch(async (error) => {
      if (await isFolder(client, { name, error })) {
        const text = `Cannot get ${
          quoteText(name)
        }: it is a folder; use ring get ${name}/ -o FOLDER`;
        throw new RingError("notFound", text, { cause: error });
      }
      throw error;
    });
    const output = path === undefined ? undefined : await findOutput(path, name);
    const { size, sha256, contentType, stamp } = answer;
    // Hides the progress bar if the terminal shows the file: they would overwrite each other.
    const hidden = output === undefined && Deno.stdout.isTerminal();
    const progress = context.progress("get", { totalBytes: size, hidden });
    try {
      const bytes = counted(body, progress);
      if (output === undefined) await printFile(name, bytes);
      else await saveFile(output, bytes);
    } finally {
      progress.clear();
    }
    if (output !== undefined) {
      context.print(`got ${name} ${sizeText(size)}, in ${output}`);
      // Only folders get a private list: a single file is not a backup.
      if (await isPrivate(client, name)) {
        context.print(
          `not everybody can read it in the ring: \`ring put ${output}\` does not keep it private`,
        );
      }
    }
    return {
      exitCode: exitCode.done,
      json: { command: "get", name, output, size, sha256, contentType, stamp },
    };
  });
}

/**
 * Gets a file as it was at a time, in milliseconds since 1970.
 *
 * @throws {RingError} `notFound` if there was no such file.
 */
async function getPast(
  client: RingClient,
  { name, record }: Pick<RemoteFile, "name" | "record">,
  time: number,
): Promise<Download> {
  if (record !== undefined) return await client.get(name, { stamp: record.stamp });
  const { steps: [step] } = await client.plan({ prefix: name, at: time }, `get ${quoteText(name)}`);
  // Without a step, the file has not changed since then.
  if (step === undefined) return await client.get(name);
  if (step.to !== undefined) return await client.get(name, { stamp: step.to.stamp });
  const text = `Cannot get ${quoteText(name)}: it did not exist on ${formatTime(time)}`;
  throw new RingError("notFound", text);
}

/** Saves several files, or all files in folders. If one fails, reports it and goes on. */
export function getFiles(
  context: ClientContext,
  { names, folder, at }: ClientAction & { type: "getFiles" },
): Promise<Outcome> {
  return context.ask(async (client) => {
    const time = at === undefined ? undefined : await resolveTime(client, at);
    if (time !== undefined) context.print(`as of ${formatTime(time)}`);
    const places = new Set<string>();
    const got: Record<string, unknown>[] = [];
    const failures: Failure[] = [];
    const fail = ({ name }: { readonly name: string }, error: unknown) => {
      const failure = describeFailure(error);
      failures.push(failure);
      got.push({ name, error: failureJson(failure) });
      context.note(failure.message);
    };
    const found = await expandNames(client, names, { at: time, places, fail });
    const count = found.length + failures.length;
    assertPathsDiffer(found);
    await makeFolder(folder);
    const disk = await findDiskRules(folder);
    const files = separatePaths(found, { disk });
    const moved = new Map(files.map(({ path }, index) => [found[index]?.path, path]));
    // First: if the command is interrupted, the files that have arrived are in the list.
    await writePrivateList(folder, {
      places: [...places].map((place) => moved.get(place) ?? pathOn(disk, place)),
      got: files.map(({ path }) => path),
      from: names.length === 1 ? names.find(isFolderName)?.replace(/^\/$/, "") : undefined,
    });
    const totalBytes = files.reduce((sum, { record }) => sum + (record?.size ?? 0), 0);
    const progress = context.progress("get", { totalBytes, totalFiles: files.length });
    let bytes = 0;
    for await (const { file: { name, path }, download } of pipelined(client, { files, time })) {
      const output = join(folder, path);
      try {
        const { answer: { size, sha256, modified }, body } = await download;
        try {
          await makeFolder(dirname(output));
          await saveFile(output, counted(body, progress));
          // With the same date, a later sync sees at once that the file has not changed.
          if (modified !== undefined) await Deno.utime(output, new Date(), new Date(modified));
        } finally {
          // The next responses arrive only after this one has been read to its end.
          for await (const _ of body) continue;
        }
        bytes += size;
        got.push({ name, output, size, sha256 });
        progress.addFile();
        context.printFile(`got ${name} ${sizeText(size)}, in ${output}`);
      } catch (error) {
        fail({ name }, error);
        if (client.closed) break;
      }
    }
    progress.clear();
    const left = count - got.length;
    if (left > 0) {
      const missing = countText(left, ["file is", "files are"]);
      context.note(`The connection has ended, and ${missing} missing: run the command again`);
    }
    const hidden = time === undefined ? await countHidden(client, names) : 0;
    if (hidden > 0) {
      context.note(
        `${
          countText(hidden, ["object of S3 is", "objects of S3 are"])
        } left out: no file can have ` +
          "their keys, and an older server has stored them. When all servers of the ring have a " +
          "newer version, run the command again",
      );
    }
    const gotCount = countText(got.length - failures.length, ["file", "files"]);
    context.print(`${gotCount}, ${sizeText(bytes)}, in ${folder}`);
    if (places.size > 0) {
      context.print(
        `some are private: ${join(folder, privateListName)} keeps them so for \`ring put\``,
      );
    }
    return {
      exitCode: exitCodeOf(failures, count),
      json: { command: "get", files: got },
    };
  });
}

/** How many objects in these folders are hidden by older servers (`lib/server/buckets/hidden_objects.ts`). */
export async function countHidden(client: RingClient, names: readonly string[]): Promise<number> {
  let count = 0;
  for (const name of names) {
    if (!name.endsWith("/") || client.closed) continue;
    const end = name.indexOf("/");
    const prefix = end === 0
      ? keyFolder
      : hiddenNameOf({ bucket: name.slice(0, end), key: name.slice(end + 1) });
    for await (const { name } of client.list(prefix)) if (objectAbout(name) !== undefined) count++;
  }
  return count;
}

/** Requests several files ahead, so that a distant server does not cost a round trip for each. */
export async function* pipelined(
  client: RingClient,
  { files, time }: { readonly files: readonly RemoteFile[]; readonly time?: number | undefined },
): AsyncGenerator<{ file: RemoteFile; download: Promise<Download> }> {
  const requested: { file: RemoteFile; download: Promise<Download> }[] = [];
  const queue = files.values();
  for (;;) {
    while (requested.length < pipelinedMax) {
      const next = queue.next();
      if (next.done) break;
      const download = time === undefined
        ? client.get(next.value.name)
        : getPast(client, next.value, time);
      // Avoids an unhandled rejection before the caller awaits it.
      download.catch(() => {});
      requested.push({ file: next.value, download });
    }
    const first = requested.shift();
    if (first === undefined) return;
    yield first;
  }
}

/** Whether a name that was not found is that of a folder. */
export async function isFolder(
  client: RingClient,
  { name, error }: { name: string; error: unknown },
): Promise<boolean> {
  if (!(error instanceof RingError && error.kind === "notFound")) return false;
  for await (const _ of client.list(`${name}/`)) return true;
  return false;
}

/** Writes a file to stdout. */
async function printFile(name: string, body: AsyncIterable<Uint8Array>): Promise<void> {
  const isTerminal = Deno.stdout.isTerminal();
  for await (const chunk of body) {
    if (isTerminal && chunk.includes(0)) {
      throw new LocalError(`Cannot print ${quoteText(name)}: it is not a text; use -o FILE`);
    }
    await writeOutput(chunk);
  }
}

async function makeFolder(path: string): Promise<void> {
  try {
    await Deno.mkdir(path, { recursive: true });
  } catch (cause) {
    throw localFailure(cause, `create the folder ${JSON.stringify(path)}`);
  }
}

function assertPathsDiffer(files: readonly RemoteFile[]): void {
  const others = new Map<string, string>();
  for (const { name, path } of files) {
    const other = others.get(path);
    if (other !== undefined && other !== name) {
      const both = `${JSON.stringify(other)} and ${JSON.stringify(name)}`;
      throw new UsageError(
        `${both} would both be saved as ${JSON.stringify(path)}: get them into different folders`,
        "ring client",
      );
    }
    others.set(path, name);
  }
}

/** Transfers files between the folder and the ring, several at the same time. */
import { Buffer } from "node:buffer";
import type { PutOptions, RingClient } from "../../client/client.ts";
import type { Remote } from "../../client/remote.ts";
import { RingError } from "../../client/ring_error.ts";
import { type FileRecord, inlineBytesMax } from "../../ring/file_record.ts";
import type { FileAnswer } from "../../ring/request.ts";
import { openFile, writeAll } from "../folder/read_file.ts";
import { FileChangedError } from "../send/put_file.ts";
import { localFailure } from "../local_error.ts";
import type { Contents, MirrorParts } from "./bookkeeping.ts";
import { exists } from "./local_tree.ts";

/** Larger files are on the disk before they replace others, in bytes. A power failure may damage a smaller one. */
const syncedBytesMin = 1024 * 1024;

/** How many bytes are written at a time. With encryption, 16 KiB arrive at a time, and each write needs another thread. */
const writtenBytes = 1024 * 1024;

export { FileChangedError };

/**
 * Uploads a file of the folder.
 *
 * @throws {FileChangedError} if it has changed since its content was read.
 */
export async function upload(
  client: RingClient,
  { tree, ring }: Pick<MirrorParts, "tree" | "ring">,
  { name, contents, options }: {
    readonly name: string;
    readonly contents: Contents;
    readonly options: Pick<PutOptions, "replaces" | "series" | "beside" | "before" | "source">;
  },
): Promise<FileAnswer> {
  const path = tree.pathOf(name);
  const { sha256, facts } = contents.get(name) ?? {};
  try {
    using source = await openFile(path);
    const { size, body, modified = 0 } = source;
    if (tree.isUnchanged(name, facts)) {
      const answer = await client.put(ring.nameInRing(name), {
        size,
        body,
        modified,
        mirrored: true,
        ...options,
      });
      // Somebody else has put the same content meanwhile. The record is no write of this folder.
      if (answer.status === 412) throw new RingError("conflict", `${name} was changed in the ring`);
      if (answer.sha256 === sha256) return answer;
    }
  } catch (error) {
    if (tree.isUnchanged(name, facts)) throw localFailure(error, `read ${path}`);
  }
  throw new FileChangedError(name);
}

/** Downloads a file. Returns whether it still has this version. */
export async function download(
  client: RingClient,
  { name, sha256 }: FileRecord,
  path: string,
): Promise<boolean> {
  let isWhole = false;
  const { answer, body } = await client.get(name);
  try {
    if (answer.size <= inlineBytesMax) {
      Deno.writeFileSync(path, Buffer.concat(await Array.fromAsync(body)));
    } else {
      using file = await Deno.open(path, { write: true, createNew: true });
      for await (const piece of joined(body)) await writeAll(file, piece);
      if (answer.size >= syncedBytesMin) await file.syncData();
    }
    isWhole = answer.sha256 === sha256;
    return isWhole;
  } catch (error) {
    // The next request would wait for the rest of the body.
    client.close();
    throw error;
  } finally {
    if (!isWhole && exists(path)) Deno.removeSync(path);
  }
}

/** Joins chunks to pieces of `writtenBytes`. All pieces use the same buffer. */
async function* joined(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array, void, void> {
  const buffer = new Uint8Array(writtenBytes);
  let filled = 0;
  for await (let chunk of chunks) {
    while (chunk.length > 0) {
      const part = chunk.subarray(0, writtenBytes - filled);
      buffer.set(part, filled);
      chunk = chunk.subarray(part.length);
      filled = (filled + part.length) % writtenBytes;
      if (filled === 0) yield buffer;
    }
  }
  yield buffer.subarray(0, filled);
}

/** Calls `act` for all items, several at the same time, each with a connection that nobody else uses. */
export async function inParallel<Item>(
  remote: Remote,
  items: readonly Item[],
  act: (client: RingClient, item: Item) => Promise<void>,
): Promise<void> {
  await Array.fromAsync(remote.each(items, { act }));
}

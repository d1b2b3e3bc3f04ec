/**
 * Downloads files, for `ring get`, `ring backup` and `ring mirror`.
 *
 * 1. It requests several files ahead over one connection, so that a distant server does not cost a round trip for each.
 * 2. It writes each file under a temporary name. The caller renames the complete file.
 * 3. If the connection ends, it connects again, perhaps to another server, and goes on with the same file.
 * 4. Of a large file, it gets only the chunks that this machine lacks (`receive_chunks.ts`).
 *
 * `receiveSmall` is a shortcut for many small files, with few requests. `receive` gets the rest, and reports errors.
 */
import { existsSync } from "node:fs";
import type { Download, GetOptions, RingClient } from "../client/client.ts";
import type { Remote } from "../client/remote.ts";
import { RingError } from "../client/ring_error.ts";
import { PatchError } from "../protocol/chunks.ts";
import { inlineBytesMax, packedBytesMax, packedFilesMax } from "../ring/file_record.ts";
import { writeAllSync } from "../runtime/write_all.ts";
import { createPart } from "./folder/owner_only.ts";
import { type CreateFile, removePart, writePart } from "./folder/part_files.ts";
import { removeIfExists } from "./folder/write_file.ts";
import { type Bases, contentOf, prepareBases } from "./receive_chunks.ts";
import { counted, noProgress, type Progress } from "./report.ts";
import { bytesOf } from "./ring_files.ts";

/**
 * How many files are requested before the first of them has been received, and how few before the next ones are.
 * Requests that are sent together wake up the server only once.
 */
const pipelinedMax = 96;
const pipelinedMin = 16;

/**
 * How many connections in a row may end without delivering a file. After the second, the current file fails, as it may
 * be the cause. After the third, the whole download fails.
 */
const endingsMax = { file: 2, all: 3 };

/** The size from which `syncsLarge` applies, in bytes. */
const syncedBytesMin = 1024 * 1024;

/**
 * How many bytes are written at a time. With encryption, 16 KiB arrive at a time, and each write needs another thread.
 */
const writtenBytes = 1024 * 1024;

/** Fewer small files are not worth another connection. */
const smallFilesMin = 64;

/** How many requests for small files are under way, so that a distant server does not cost a round trip for each. */
const requestsAtOnce = 8;

/** Sends the request for a file. */
type Request<File> = (client: RingClient, file: File, options?: GetOptions) => Promise<Download>;

export interface ReceiveOptions<File> {
  readonly request: Request<File>;
  /** A free temporary path for a file, on the same disk as its destination. */
  readonly temporaryPath: (file: File) => string | Promise<string>;
  /** The function that creates the temporary file with its permissions. It is called after `temporaryPath`. */
  readonly creatorOf?: (file: File) => CreateFile;
  /** The local files that may have chunks of a file; `undefined` if it is known to be small. */
  readonly basesOf?: (file: File) => Bases | undefined;
  readonly progress?: Progress;
  /** Whether large files are on the disk before they are passed on. A power failure may still damage a small one. */
  readonly syncsLarge?: boolean;
}

/** The result for a file. `answer` describes the content at `path`, which may be newer than the caller expects. */
export type Received<File> = {
  readonly type: "done";
  readonly file: File;
  readonly path: string;
  readonly answer: Download["answer"];
} | { readonly type: "failed"; readonly file: File; readonly error: unknown };

/**
 * Downloads files, and yields them in their order. A temporary file is deleted unless the caller has moved it by the
 * time that it asks for the next one.
 *
 * @throws {RingError} if no server can be reached, or connections end again and again.
 */
export async function* receive<File>(
  remote: Remote,
  files: readonly File[],
  options: ReceiveOptions<File>,
): AsyncGenerator<Received<File>, void, void> {
  let [next, endings] = [0, 0];
  /** The error of the file that is tried again. It tells more than a failure to connect. */
  let interruption: unknown;
  /** The files whose bases were of no use. */
  const wholes = new Set<File>();
  const request = (client: RingClient, file: File) => {
    const isBrief = prepareBases(options.basesOf?.(file)) && !wholes.has(file);
    return options.request(client, file, isBrief ? { brief: true } : {});
  };
  while (next < files.length) {
    const client = await remote.connect().catch((error) => Promise.reject(interruption ?? error));
    interruption = undefined;
    try {
      for (const { file, download } of pipelined(client, files.slice(next), request)) {
        const bases = options.basesOf?.(file);
        let path: string | undefined;
        try {
          const { answer } = await download;
          const body = contentOf(await download, { remote, client, bases });
          // A small file is read first: then a failure of the disk does not cost the connection.
          const bytes = counted(body, options.progress ?? noProgress);
          const content = answer.size <= inlineBytesMax ? await bytesOf(bytes) : bytes;
          try {
            path = await options.temporaryPath(file);
            const create = options.creatorOf?.(file) ?? ((path) => createPart(path, {}));
            const syncs = options.syncsLarge === true && answer.size >= syncedBytesMin;
            // For thousands of files the synchronous call takes a third of the time.
            if (content instanceof Uint8Array) {
              using part = create(path);
              writeAllSync(part, content);
            } else {
              await writePart(path, { body: joined(content), kept: bases?.kept, syncs, create });
            }
          } catch (error) {
            // The next answer would wait for the rest of the body.
            if (content === bytes && !(error instanceof RingError)) client.close();
            throw error;
          }
          if (bases !== undefined) removeIfExists(bases.kept);
          endings = 0;
          options.progress?.addFile();
          next++;
          yield { type: "done", file, path, answer };
          // A large file has gone on over another connection.
          if (client.closed) break;
        } catch (error) {
          if (error instanceof PatchError && !wholes.has(file)) {
            wholes.add(file);
            break;
          }
          if (path !== undefined && error instanceof RingError) removePart(path, bases?.kept);
          endings = error instanceof RingError && client.closed ? endings + 1 : 0;
          if (endings === endingsMax.all) throw error;
          if (endings > 0 && endings < endingsMax.file) {
            interruption = error;
            break;
          }
          next++;
          yield { type: "failed", file, error };
          if (client.closed) break;
        } finally {
          // Most files are gone by now, and an exception for each would take longer.
          if (path !== undefined && existsSync(path)) removeIfExists(path);
        }
      }
    } finally {
      client.close();
    }
  }
}

/** Requests the current version of a file. */
export function currentVersion(
  client: RingClient,
  { name }: { readonly name: string },
  options?: GetOptions,
): Promise<Download> {
  return client.get(name, options);
}

/** Requests several files ahead. The caller has to read each body before it awaits the next download. */
export function* pipelined<File>(
  client: RingClient,
  files: readonly File[],
  request: Request<File>,
): Generator<{ file: File; download: Promise<Download> }, void, void> {
  const requested: { file: File; download: Promise<Download> }[] = [];
  for (const file of files) {
    const download = request(client, file);
    // Avoids an unhandled rejection before the caller awaits it.
    download.catch(() => {});
    requested.push({ file, download });
    if (requested.length === pipelinedMax) yield* requested.splice(0, pipelinedMax - pipelinedMin);
  }
  yield* requested;
}

/** Joins chunks into blocks of `writtenBytes`. All blocks use the same buffer. */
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

interface ListedContent {
  readonly sha256: string;
  readonly size: number;
}

/** Yields those of the small files that the server can send, each with the content that has its hash. */
export async function* receiveSmall<File extends ListedContent>(
  remote: Remote,
  files: readonly File[],
): AsyncGenerator<{ readonly file: File; readonly bytes: Uint8Array }, void, void> {
  const small = files.filter(({ size }) => size <= inlineBytesMax);
  if (small.length < smallFilesMin) return;
  const client = await remote.connect();
  try {
    // A key may not send BODIES.
    if (client.secret?.user !== undefined) return;
    const requests = groupsOf(small).map((group) => {
      const asked = client.getBodies(group);
      // Avoids an unhandled rejection before its turn.
      asked.catch(() => {});
      return { group, asked };
    });
    const waiting = Array.from({ length: requestsAtOnce }, () => requests.next().value);
    for (let next = waiting.shift(); next !== undefined; next = waiting.shift()) {
      const bodies = await next.asked;
      waiting.push(requests.next().value);
      for (const file of next.group) {
        const bytes = bodies.get(file.sha256);
        if (bytes !== undefined) yield { file, bytes };
      }
    }
  } catch (error) {
    if (!(error instanceof RingError)) throw error;
  } finally {
    client.close();
  }
}

/** Divides files into groups that fit into one answer. */
function* groupsOf<File extends ListedContent>(files: readonly File[]): Generator<readonly File[], undefined, void> {
  let [group, bytes]: [File[], number] = [[], 0];
  for (const file of files) {
    if (group.length === packedFilesMax || bytes + file.size > packedBytesMax) {
      yield group;
      [group, bytes] = [[], 0];
    }
    group.push(file);
    bytes += file.size;
  }
  yield group;
}

/**
 * Downloads a large file so that only the bytes travel that this machine lacks (`lib/protocol/chunks.ts`). If the
 * connection breaks, the download goes on over a new one, as long as it makes progress.
 */
import type { Download, RingClient } from "../client/client.ts";
import type { Remote } from "../client/remote.ts";
import { applyPatch, Cutter, findCopies, gapsOf, PatchError, patchFrom } from "../protocol/chunks.ts";
import type { ByteRange, Copy, Piece } from "../protocol/requests.ts";
import { inlineBytesMax } from "../ring/file_record.ts";
import { Breaks } from "./breaks.ts";
import { infoOf } from "./folder/folder_survey.ts";
import { recoverPart } from "./folder/part_files.ts";
import { openFile, type UploadSource } from "./folder/read_file.ts";
import { LocalError, localFailure } from "./local_error.ts";

/** The local files that may have chunks of a file. They need not exist. */
export interface Bases {
  /** An older version of the file, or a copy. */
  readonly older: string | undefined;
  /** Where an interrupted download of the file has left its part, and where this one leaves it. */
  readonly kept: string;
}

/** Prepares the bases before a GET. Returns whether there is one: then a `brief` GET makes sense. */
export function prepareBases(bases: Bases | undefined): boolean {
  if (bases !== undefined) recoverPart(bases.kept);
  return pathsOf(bases).length > 0;
}

/**
 * Yields the content of a download that has begun over `client`, and checks its hash at the end. The next chunk may
 * overwrite the last one.
 *
 * @throws {PatchError} if the answer was brief, and the file has to be requested whole.
 * @throws The errors of `Download.body`.
 */
export async function* contentOf(
  { answer: { item, size, sha256 }, body, hash, isBrief }: Download,
  { remote, client, bases }: {
    readonly remote: Remote;
    readonly client: RingClient;
    readonly bases?: Bases | undefined;
  },
): AsyncGenerator<Uint8Array, void, void> {
  // A file in a bucket has no hash.
  if (size <= inlineBytesMax || sha256 === "") return yield* body;
  using breaks = new Breaks(remote, client);
  let offset = 0;
  try {
    for await (const chunk of body) {
      offset += chunk.length;
      yield chunk;
    }
    if (!isBrief) return;
    // The first connection may have the answers for further files.
    breaks.client = await remote.connect();
  } catch (error) {
    breaks.noteReached(offset);
    await breaks.reconnect(error);
  }
  using base = new Base();
  const content = { item, sha256, size };
  let copies: readonly Copy[] | undefined = isBrief ? undefined : [];
  try {
    while (offset < size) {
      try {
        const { client } = breaks;
        copies ??= await base.compare(client.pieces(content), pathsOf(bases));
        const patch = patchFrom(offset, { size, copies });
        const gaps = client.read(content, gapsOf(patch));
        for await (const chunk of applyPatch(patch, { gaps, base: (range) => base.read(range) })) {
          hash.update(chunk);
          offset += chunk.length;
          yield chunk;
        }
      } catch (error) {
        breaks.noteReached(offset);
        await breaks.reconnect(error);
      }
    }
    if (hash.digest("hex") !== sha256) throw new PatchError("the hash is wrong");
  } catch (error) {
    // Without a base, the break is the reason why the file has not arrived.
    throw error instanceof PatchError && !isBrief ? breaks.last : error;
  }
}

/** The paths of the bases that are worth cutting. */
function pathsOf(bases: Bases | undefined): readonly string[] {
  return [bases?.kept, bases?.older].filter((path) => path !== undefined).filter((path) => {
    // Writing the file reports an error, if it matters.
    const info = infoOf(path, Deno.statSync);
    return info?.isFile && info.size > inlineBytesMax;
  });
}

/** Local files, one after the other, as one base. */
class Base implements Disposable {
  readonly #files: UploadSource[] = [];
  #cutting: Promise<readonly Piece[]> | undefined;

  /** Cuts the files while the list of the wanted chunks arrives, and finds the copies. */
  async compare(wanted: Promise<readonly Piece[]>, paths: readonly string[]): Promise<readonly Copy[]> {
    const cutting = this.#cutting ??= this.#cut(paths);
    return findCopies(...await Promise.all([wanted, cutting]).finally(() => cutting));
  }

  /** @throws {PatchError} if a file cannot be read, or has changed. */
  async *read({ start, end }: ByteRange): AsyncGenerator<Uint8Array, void, void> {
    let before = 0;
    try {
      for (const { size, read } of this.#files) {
        const range = { start: Math.max(0, start - before), end: Math.min(size, end - before) };
        if (range.start < range.end) yield* read?.(range) ?? [];
        before += size;
      }
    } catch (error) {
      throw unreadable(error);
    }
  }

  async #cut(paths: readonly string[]): Promise<readonly Piece[]> {
    const cutter = new Cutter();
    let start = 0;
    for (const path of paths) {
      const file = await openFile(path).catch((error) => Promise.reject(unreadable(error)));
      this.#files.push(file);
      for await (const chunk of this.read({ start, end: start + file.size })) cutter.update(chunk);
      start += file.size;
      // No chunk is in two files.
      cutter.finish();
    }
    return cutter.pieces;
  }

  [Symbol.dispose](): void {
    for (const file of this.#files) file[Symbol.dispose]();
  }
}

function unreadable(cause: unknown): unknown {
  const isLocal = localFailure(cause, "read a base") instanceof LocalError;
  return isLocal ? new PatchError("a base cannot be read", { cause }) : cause;
}

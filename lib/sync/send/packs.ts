/**
 * Sends many small files in one message (a PACK), for a change at one moment.
 *
 * The first packs are small, and later ones grow while the ring answers quickly. On a slow link a large pack would take
 * longer than the time after which a server sends it again, and make the link slower.
 */
import type { KeptFile, RingClient, SmallFile } from "../../client/client.ts";
import { RingError } from "../../client/ring_error.ts";
import type { UploadLimit } from "../../client/upload_limit.ts";
import { inlineBytesMax, packedBytesMax, packedFilesMax } from "../../ring/file_record.ts";
import { compareText } from "../../ring/membership/member.ts";
import { readSmallFile } from "../folder/read_file.ts";
import type { Upload } from "./step.ts";

/** How many packs are sent at the same time at most, over one connection. */
const packsMax = 8;

/**
 * The most bytes of files in the first packs: a server passes on a single small file in a message of this size, too.
 */
export const bytesAtFirst = inlineBytesMax;

/**
 * After an answer within this time, packs may have twice as many bytes; in milliseconds. At 1 Mbit/s, one takes 520.
 */
const quickMs = 250;

interface ReadFile extends SmallFile {
  readonly task: Upload;
}

/** Whether a file may be sent with others. */
export function isSmall({ source, size }: Upload): boolean {
  return source === undefined && size <= inlineBytesMax;
}

/**
 * Uploads small files to the staging area, and calls `done` for each. The caller sends all others one by one. These
 * include files that were refused together: so the user learns which of them is the reason.
 */
export async function putPacks(
  client: RingClient,
  tasks: readonly Upload[],
  { limit, isWhole = false, done }: {
    /** Whether the files are of use only if all of them fit. */
    readonly isWhole?: boolean;
    readonly limit: UploadLimit;
    readonly done: (task: Upload, kept: KeptFile & { readonly size: number }) => void;
  },
): Promise<void> {
  const queue = new SmallFiles(tasks.filter(isSmall).sort(compareHashes).values());
  let [bytesMax, isRefused] = [bytesAtFirst, false];
  let unsentBytes = isWhole ? tasks.reduce((sum, { size }) => sum + size, 0) : 0;
  const work = async () => {
    for (;;) {
      await limit.begin();
      const pack = client.closed || isRefused ? [] : queue.take(bytesMax);
      if (pack.length === 0) return limit.end();
      const begunAt = performance.now();
      try {
        const kept = await client.putPack(pack, { following: Math.max(0, unsentBytes - bytesIn(pack)) });
        unsentBytes -= bytesIn(pack);
        const ms = performance.now() - begunAt;
        limit.end({ size: bytesIn(pack), ms });
        bytesMax = bytesAfter(bytesMax, ms);
        for (const [index, file] of kept.entries()) {
          const { task, body } = pack[index] ?? {};
          if (task === undefined || body === undefined) continue;
          done(task, { ...file, size: body.length });
        }
      } catch (error) {
        limit.end();
        if (!(error instanceof RingError)) throw error;
        // For a key without permission, or with a full disk, the next pack is refused, too.
        isRefused ||= error.kind === "forbidden" || error.kind === "failed";
      }
    }
  };
  await Promise.all(Array.from({ length: packsMax }, work));
}

/** The most bytes of files in a pack, after one with `bytesMax` was answered in `ms` milliseconds. */
export function bytesAfter(bytesMax: number, ms: number): number {
  return ms <= quickMs ? Math.min(packedBytesMax, 2 * bytesMax) : bytesMax;
}

/** Orders files by their hashes, if these are known. A server sorts staged files so, and then writes fewer pages. */
function compareHashes(a: Upload, b: Upload): number {
  return compareText(a.expected?.sha256 ?? "", b.expected?.sha256 ?? "");
}

function bytesIn(files: readonly SmallFile[]): number {
  return files.reduce((sum, { body }) => sum + body.length, 0);
}

/** Reads small files when they are sent. Leaves out those that cannot be read, or have grown too large. */
class SmallFiles {
  readonly #tasks: Iterator<Upload, unknown>;
  /** A file that was read, but did not fit into the last pack. */
  #read: ReadFile | undefined;

  constructor(tasks: Iterator<Upload, unknown>) {
    this.#tasks = tasks;
  }

  /** Takes the next files: at least one if there is one, and then as many as have `bytesMax` bytes. */
  take(bytesMax: number): readonly ReadFile[] {
    const files: ReadFile[] = [];
    let bytes = 0;
    while (files.length < packedFilesMax) {
      const file = this.#read ??= this.#readNext();
      if (file === undefined) break;
      bytes += file.body.length;
      if (bytes > bytesMax) break;
      files.push(file);
      this.#read = undefined;
    }
    return files;
  }

  #readNext(): ReadFile | undefined {
    for (let next = this.#tasks.next(); !next.done; next = this.#tasks.next()) {
      const { value: task } = next;
      const isKept = task.content !== undefined && task.expected?.isUnchanged() !== false;
      const file = isKept ? task.content : readSmallFile(task.path);
      if (file !== undefined) return { ...file, name: task.name, task };
    }
    return undefined;
  }
}

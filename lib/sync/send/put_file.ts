/** Uploads one file with a PUT of its own. Many small files travel in packs instead: see `packs.ts`. */
import type { UploadTask } from "../../cli/client/put.ts";
import type { RingClient } from "../../client/client.ts";
import { optional } from "../../protocol/field.ts";
import { quoteText } from "../../protocol/records/name.ts";
import type { FileAnswer, Readers } from "../../ring/request.ts";
import type { KnownFiles } from "../folder/known_files.ts";
import { BucketHash, hashFile, openFile } from "../folder/read_file.ts";
import { localFailure } from "../local_error.ts";
import { counted, type Progress } from "../report.ts";

/**
 * The least size of a file that is hashed before its upload, in bytes: the ring may have it from a command that was
 * interrupted.
 */
const keptBytesMin = 1024 * 1024;

/**
 * Uploads a file; with `beside`, to the staging area. `known` records the tag that a bucket gives the file.
 *
 * @throws {LocalError} if the file cannot be read.
 * @throws {RingError} if the ring refuses it, or does not answer.
 */
export async function putFile(
  client: RingClient,
  { task, progress, beside, known, readers }: {
    readonly task: UploadTask;
    readonly progress: Progress;
    readonly beside: boolean;
    readonly known: KnownFiles | undefined;
    readonly readers?: Readers | undefined;
  },
): Promise<{ answer: FileAnswer; size: number }> {
  const { name, path } = task;
  try {
    using source = task.source ?? await openFile(path);
    const { size, modified } = source;
    if (beside && size >= keptBytesMin) {
      const answer = await client.keep(name, await hashFile(path));
      if (answer !== undefined) {
        progress.add(size);
        return { answer: { ...answer, ...optional("modified", modified) }, size };
      }
    }
    const md5 = known && new BucketHash(size);
    if (source.body instanceof Uint8Array) md5?.update(source.body);
    const body = source.body instanceof Uint8Array
      ? source.body
      : hashed(counted(source.body, progress), md5);
    const answer = await client.put(name, {
      ...{ size, body },
      ...optional("modified", modified),
      ...(beside ? { beside } : optional("replaces", task.replaces)),
      ...(!beside && optional("readers", readers)),
    });
    if (source.body instanceof Uint8Array) progress.add(size);
    if (md5 && answer.etag !== undefined) known.noteTag(md5.digest(), answer.etag);
    return { answer, size };
  } catch (cause) {
    throw localFailure(cause, `read ${quoteText(path)}`);
  }
}

/** Passes on chunks, and hashes them if a bucket gets them. */
async function* hashed(
  chunks: AsyncIterable<Uint8Array>,
  md5: BucketHash | undefined,
): AsyncGenerator<Uint8Array> {
  for await (const chunk of chunks) {
    md5?.update(chunk);
    yield chunk;
  }
}

/**
 * Uploads one file with a single PUT. Many small files travel in packs instead (`packs.ts`), and a large one in pieces
 * (`put_pieces.ts`).
 */
import type { RingClient } from "../../client/client.ts";
import type { Remote } from "../../client/remote.ts";
import { optional } from "../../protocol/field.ts";
import { piecedBytesMin } from "../../protocol/pieces.ts";
import { quotePath } from "../../protocol/records/name.ts";
import type { FileAnswer } from "../../protocol/requests.ts";
import type { BucketTags } from "../folder/bucket_tags.ts";
import { BucketHash, hashFile, openFile, type UploadSource } from "../folder/read_file.ts";
import { localFailure } from "../local_error.ts";
import { counted, type Progress } from "../report.ts";
import { putInPieces } from "./put_pieces.ts";
import type { Staged, Upload } from "./step.ts";

/**
 * The least size of a file that is hashed before its upload, in bytes: the ring may have it from a command that was
 * interrupted.
 */
const keptBytesMin = 1024 * 1024;

/** A file has changed since its step was planned. */
export class FileChangedError extends Error {
  override readonly name = "FileChangedError";
}

/**
 * Uploads a file; with `stages`, to the staging area. `tags` gets the tag that a bucket gives the file.
 *
 * @throws {FileChangedError} if it does not have the expected content.
 * @throws {LocalError} if it cannot be read.
 * @throws {RingError} if the ring refuses it, or does not answer.
 */
export async function putFile(
  client: RingClient,
  step: Upload,
  options: PutFileOptions,
): Promise<FileAnswer & { readonly size: number }> {
  const { name, path, expected } = step;
  const isUnchanged = () => expected?.isUnchanged() ?? true;
  try {
    using source = step.source ?? await openFile(path);
    if (isUnchanged()) {
      const answer = await putSource(client, { ...step, source }, options);
      if (expected === undefined || answer.sha256 === expected.sha256) {
        options.progress.addFile();
        return { ...answer, size: source.size };
      }
    }
  } catch (cause) {
    if (isUnchanged()) throw localFailure(cause, `read ${quotePath(path)}`);
  }
  throw new FileChangedError(name);
}

/**
 * Looks for a small file in the staging area. {@linkcode putFile} looks only for large ones.
 *
 * @throws {LocalError} if it cannot be read.
 */
export async function findStaged(client: RingClient, step: Upload): Promise<Staged | undefined> {
  const { name, path, expected } = step;
  if (step.size >= keptBytesMin || expected?.isUnchanged() === false) return undefined;
  try {
    using source = await openFile(path);
    const answer = await client.keep(name, expected?.sha256 ?? await hashFile(path));
    return answer && { ...answer, size: source.size, ...optional("modified", source.modified) };
  } catch (cause) {
    throw localFailure(cause, `read ${quotePath(path)}`);
  }
}

export interface PutFileOptions {
  /** Gives the next connection if that of a large file breaks. */
  readonly remote: Remote;
  readonly progress: Progress;
  readonly stages?: boolean;
  /** See `PutOptions.following`. */
  readonly following?: number;
  readonly tags?: BucketTags | undefined;
}

async function putSource(
  client: RingClient,
  step: Upload & { readonly source: UploadSource },
  { remote, progress, stages = false, following, tags }: PutFileOptions,
): Promise<FileAnswer> {
  const { name, path, expected, mirrored, source: { size, modified, body: bytes, read } } = step;
  let sha256 = expected?.sha256;
  if (stages && size >= keptBytesMin) {
    const answer = await client.keep(name, sha256 ??= await hashFile(path));
    if (answer !== undefined) {
      progress.add(size);
      return { ...answer, ...optional("modified", modified) };
    }
  }
  const put = {
    size,
    ...optional("modified", modified),
    ...(mirrored && { mirrored: true }),
    ...(stages ? { beside: true, ...optional("following", following || undefined) } : {
      ...optional("replaces", step.replaces),
      ...optional("readers", step.readers),
      ...optional("source", step.renamedFrom),
      ...optional("before", step.before),
      ...optional("series", mirrored?.series),
      ...optional("ownerOnly", step.isOwnerOnly),
    }),
  };
  if (size >= piecedBytesMin && read !== undefined && tags === undefined) {
    return await putInPieces(client, { name, path, read, sha256, put }, { remote, progress });
  }
  const md5 = tags && new BucketHash(size);
  if (bytes instanceof Uint8Array) md5?.update(bytes);
  const body = bytes instanceof Uint8Array ? bytes : hashed(counted(bytes, progress), md5);
  const answer = await client.put(name, { ...put, body });
  if (bytes instanceof Uint8Array) progress.add(size);
  if (md5 && answer.etag !== undefined) tags.noteTag(md5.digest(), answer.etag);
  return answer;
}

/** Passes on chunks, and hashes them if a bucket gets them. */
async function* hashed(chunks: AsyncIterable<Uint8Array>, md5: BucketHash | undefined): AsyncGenerator<Uint8Array> {
  for await (const chunk of chunks) {
    md5?.update(chunk);
    yield chunk;
  }
}

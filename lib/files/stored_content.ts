/**
 * Stored content: an upload needs no space if this server has its bytes already, as for a deleted file that is put again.
 *
 * The hash of a small file is known before it is judged. A large one is compared with its **candidates** while it
 * arrives (`lib/server/peers/bodies/equal_body.ts`). A comparison tells a client about the content, so the candidates of
 * a key are only the versions of the file that it may read, and a guest has none.
 */
import { isInternalFile } from "../protocol/records/name.ts";
import { inlineBytesMax } from "../ring/file_record.ts";
import type { Files, NameOptions } from "./backend.ts";
import { currentRequester } from "./client_changes.ts";
import { type BodySource, FileRefusedError, type NewFile, type PutRequest, receiveFile } from "./file_request.ts";

/** With how many versions an upload is compared, if its hash is unknown. */
const candidatesMax = 4;

/** How to check whether a file may be put. */
export type AcceptOptions = Pick<NameOptions, "areKeys" | "freedBytes">;

/** The hashes of the stored contents that an upload may be equal to. `files` is the view of its client. */
export function findCandidates(
  files: Files,
  { name, size = 0, sha256 }: Pick<NewFile, "name" | "size" | "sha256">,
): readonly string[] {
  if (size === 0 || files.isForGuest || isInternalFile(name) || !files.folderOf(name).hasRecords) return [];
  const isStored = (sha256: string) => {
    const body = files.openBody(sha256);
    body?.close();
    return body?.size === size;
  };
  const ofVersions = () =>
    new Set(files.past.versions(name).filter((version) => version.size === size).map(({ sha256 }) => sha256));
  if (sha256 === undefined) return ofVersions().values().filter(isStored).take(candidatesMax).toArray();
  const client = currentRequester();
  const readsAll = client !== undefined && client.mayRead === undefined;
  return isStored(sha256) && (readsAll || ofVersions().has(sha256)) ? [sha256] : [];
}

/**
 * As {@linkcode receiveFile}, but first checks whether the file may be put. A large one is refused before its body is
 * read, unless it has candidates.
 */
export async function receiveIfAccepted(
  files: Files,
  file: NewFile,
  { source, ...options }: AcceptOptions & { readonly source: BodySource },
): Promise<PutRequest> {
  const { name, size } = file;
  const assertAccepted = (candidates: readonly string[]) => {
    const refusal = files.putRefusal(name, size, { ...options, isStored: candidates.length > 0 });
    if (refusal !== undefined) throw new FileRefusedError(refusal);
  };
  if (size !== undefined && size <= inlineBytesMax) {
    const put = await receiveFile(files, file, source);
    assertAccepted(findCandidates(files, { name, size, sha256: put.sha256 }));
    return put;
  }
  const candidates = file.candidates ?? findCandidates(files, file);
  assertAccepted(candidates);
  return await receiveFile(files, { ...file, ...options, candidates }, source);
}

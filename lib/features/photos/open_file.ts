/** Opens the content of a file, wherever it is: on this server's disk, on another server, or in a bucket. */
import { closing } from "../../runtime/closing.ts";
import { type ClientFile, tagOf } from "../../files/client_file.ts";
import type { Files } from "../../files/backend.ts";
import type { BodyReader } from "../../storage/store.ts";
import { askRing } from "../../files/find_file.ts";
import { StatusError } from "../../files/problem.ts";

/**
 * Opens exactly the content that a record names. The caller closes it.
 *
 * @throws {StatusError} If that content is gone, or cannot be reached.
 */
export async function openContent(backend: Files, file: ClientFile): Promise<BodyReader> {
  const here = backend.openBody(file.sha256);
  if (here !== undefined) return here;
  const found = await askRing(backend, { type: "GET", item: file.name }, { part: "none" });
  if (found.outcome === "found") {
    if (found.body !== undefined && tagOf(found.record) === tagOf(file)) return found.body;
    found.body?.close();
  }
  throw new StatusError(503, "This file has just changed, or cannot be read now; try again");
}

/** Calls `read` with the open content of a file, and closes it afterwards. */
export async function withContent<Result>(
  backend: Files,
  file: ClientFile,
  read: (body: BodyReader) => Promise<Result>,
): Promise<Result> {
  const body = await openContent(backend, file);
  using _ = closing(body);
  return await read(body);
}

/**
 * Identifies the content of a file in a cache. A bucket's entity tag counts only for its own file, as a client could
 * make another file with the same one.
 */
export function contentKeyOf(file: ClientFile): string {
  return file.sha256 ?? `${file.etag} ${file.name}`;
}

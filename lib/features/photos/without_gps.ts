/** Files as a link gets them that leaves out where photos were taken (`lib/features/photos/formats/gps.ts`). */
import type { GpsRemoval } from "../../protocol/photo_replies.ts";
import type { Problem } from "../../files/problem.ts";
import type { Files } from "../../files/backend.ts";
import { keepsGps, removeGps } from "./formats/gps.ts";
import type { RepresentedFile } from "../../web/files/representation.ts";

/** The file without its GPS position, with an open reader; `undefined` if its body is lost on this server. */
export async function withoutGps(
  backend: Files,
  { file, removal }: { readonly file: RepresentedFile; readonly removal: GpsRemoval },
): Promise<RepresentedFile | Problem | undefined> {
  const { record, stored } = file;
  const body = file.reader ?? backend.openBody(record.sha256);
  if (body === undefined) return undefined;
  using opened = new DisposableStack();
  if (body !== file.reader) opened.defer(() => body.close());
  const reader = await removeGps(body, removal);
  if (reader === body) return file;
  if (reader === undefined) return keepsGps;
  opened.move();
  const etag = stored.etag.replace(/"$/, '-placeless"');
  const fields = { "ETag": etag, "Repr-Digest": undefined, "Cache-Control": "private, no-cache" };
  const headers = { ...stored.headers, ...fields };
  return { record, reader, stored: { ...stored, etag, headers, isCompressible: false } };
}

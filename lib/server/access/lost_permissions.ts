/** A permission that is damaged on all servers may have been private. So its path is closed, and the owner is told. */
import type { Files } from "../../files/backend.ts";
import { receiveBytes } from "../../files/file_request.ts";
import { placeOf } from "../../protocol/internal_files/names.ts";
import { privateRingName } from "../../protocol/internal_files/privacy.ts";
import { withFacts } from "../../protocol/records/facts.ts";
import { logger } from "../../runtime/log.ts";

const log = logger("server");

/** Writes the permission of a folder or of the ring again, as private. Does nothing for the names of other records. */
export async function closeLostPath(backend: Files, name: string): Promise<void> {
  const place = name === privateRingName ? "/" : placeOf(name);
  if (!place?.endsWith("/")) return;
  const put = await receiveBytes(backend, name);
  const { answer } = await backend.request({ ...put, replaces: "", more: withFacts(undefined, { acl: "private" }) });
  log.warn(() =>
    answer.status < 300
      ? `The permission of ${place} was damaged, so it is private now. If it was public, run: ring public ${place}`
      : `The permission of ${place} is damaged, so its files may be public now. This server cannot make them ` +
        `private: ${answer.error}. Remove that cause, and run: ring private ${place}`
  );
}

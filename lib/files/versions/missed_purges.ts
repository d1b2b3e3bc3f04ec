/**
 * Missed purges: a server that is catching up, or is full, may still have a version that the others have purged. So it
 * asks them for the mark of a purge before it sends a version.
 */
import { isLongerThan } from "../../protocol/records/name.ts";
import { type FileRecord, nameBytesMax, purgedFolder } from "../../ring/file_record.ts";
import { purgedBefore } from "../../storage/versions/version_rules.ts";
import type { Files } from "../backend.ts";
import type { Problem } from "../problem.ts";

/** The refusal of a version that is no longer kept. */
export const versionGone: Problem = { status: 404, detail: "This server no longer has this version" };

/** See `Past.refusePurged`. */
export async function refusePurged(
  backend: Pick<Files, "knowsNewest" | "request">,
  { name, stamp }: Pick<FileRecord, "name" | "stamp">,
): Promise<Problem | undefined> {
  const markName = purgedFolder + name;
  // A server that knows the mark lists no purged version. A name without space for a mark cannot be purged.
  if (backend.knowsNewest(markName) || isLongerThan(markName, nameBytesMax)) return undefined;
  const { answer, body, record: mark } = await backend.request({ type: "GET", item: markName, isLookUp: true });
  body?.close();
  if (answer.status !== 200 && answer.status !== 404) {
    return { status: 503, detail: "This server cannot ask the others whether this version was purged; try again" };
  }
  return mark !== undefined && !mark.deleted && purgedBefore(mark) > stamp ? versionGone : undefined;
}

/**
 * Passes on the fact `putBy`, which tells a deploy the files that it must spare (`lib/sync/deploy/spared_files.ts`).
 *
 * The fact belongs to the name of a file, until that is deleted. So a mirrored document stays one when it is edited on a
 * phone, and a deployed page stays one when it is edited in a mirror. Only a deploy and an undo replace the fact.
 */
import { factOf, withFacts } from "../../protocol/records/facts.ts";
import { putByOf } from "../../protocol/records/origin.ts";
import type { FileRecord } from "../../ring/file_record.ts";
import type { ListedFile } from "../../ring/request.ts";
import type { Source } from "../backend.ts";
import type { Backend } from "../server_backend.ts";
import { isTooLong, type Write } from "./permission.ts";

/** The line of a write, with the fact of the file that it replaces, or else of the file that it copies. */
export function withPutBy(
  backend: Pick<Backend, "look" | "past">,
  { line, here, sources: [source] }: Write,
): ListedFile {
  const given = factOf(line, "putBy");
  if (line.sha256 === undefined || given === "sync") return line;
  const before = putByOf(here);
  const isRestored = factOf(line, "restores") !== undefined;
  if (isRestored && (given !== undefined || before === "sync")) return line;
  const putBy = before ?? given ?? (source && putByOf(recordOf(backend, source)));
  if (putBy === given) return line;
  const more = withFacts(line.more, { putBy });
  return isTooLong({ more }) ? line : { ...line, more };
}

/** The record of a file that is copied, which may be an older version. */
function recordOf(
  backend: Pick<Backend, "look" | "past">,
  { name, stamp }: Source,
): FileRecord | undefined {
  const here = backend.look(name);
  return stamp === undefined || here?.stamp === stamp
    ? here
    : backend.past.versions(name).find((version) => version.stamp === stamp);
}

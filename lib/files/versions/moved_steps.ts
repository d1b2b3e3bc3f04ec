/** The steps of a restore for files that were moved since. */
import { extname } from "node:path/posix";
import { movedFrom } from "../../protocol/records/move.ts";
import { toName } from "../../protocol/records/name.ts";
import type { PlannedStep } from "../../protocol/requests.ts";
import type { FileRecord } from "../../ring/file_record.ts";
import type { Past } from "../past.ts";
import { followedFileAt } from "./earlier_names.ts";
import { factsToRestore, haveSameContent, stepTo } from "./past_steps.ts";

/** The error for a time at which a file had another name, whose versions are gone. */
export const forgottenNameText =
  "The file was moved since, and the versions of its earlier name were purged or have expired: " +
  "choose a later time, or use a backup";

/** The step that puts a version under `name`, which may not be the name that it had. */
export function stepUnder(
  past: Pick<Past, "versions">,
  { name, version }: { readonly name: string; readonly version: FileRecord | undefined },
): PlannedStep | undefined {
  const records = past.versions(name);
  const [now] = records;
  if (version === undefined || toName(version.name) === toName(name)) return stepTo(version, now);
  // A move to another ending may have changed the type.
  const { contentType } = extname(name) === extname(version.name) ? version : records.find(movedFrom) ?? version;
  const to = { ...version, contentType, more: factsToRestore(version, { stamp: version.stamp, name: version.name }) };
  return haveSameContent(to, now) ? undefined : { item: name, replaces: !now || now.deleted ? "" : now.stamp, to };
}

/** Keeps a file that the restore of a folder would delete, if it cannot come back under its earlier name. */
export function keepIfOnlyCopy(
  past: Pick<Past, "versions" | "fileAt">,
  { step, records, at }: { readonly step: PlannedStep; readonly records: readonly FileRecord[]; readonly at: number },
): PlannedStep {
  const deletesMoved = step.to === undefined && !step.lost && records.some(movedFrom);
  const isOnlyCopy = deletesMoved && followedFileAt(past, { name: step.item, at }) === "forgotten";
  return isOnlyCopy ? { ...step, lost: true, moved: true } : step;
}

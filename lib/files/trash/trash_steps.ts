/** Plans a restore from the trash. */
import type { DeletedFile, PlannedStep } from "../../protocol/requests.ts";
import { stepTo } from "../versions/past_steps.ts";

/**
 * The steps that bring back the deleted files of a place, and the names of those that come back only by name. Each step
 * needs a free name, so it replaces nothing.
 */
export function planUndelete(
  files: readonly DeletedFile[],
  place: string,
): { readonly steps: readonly PlannedStep[]; readonly skipped: readonly string[] } {
  const { wanted = [], skipped = [] } = Object.groupBy(
    files,
    ({ record, onlyByName }) => onlyByName && record.name.normalize() !== place.normalize() ? "skipped" : "wanted",
  );
  return {
    steps: wanted.flatMap(({ record }) => stepTo(record, undefined) ?? []),
    skipped: skipped.map(({ record }) => record.name),
  };
}

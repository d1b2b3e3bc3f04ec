/**
 * Deployed spans: the times in which a name was a file of a site.
 *
 * A purge removes the versions that show this. So its mark keeps the spans, and a rollback can still tell which deploys
 * had the file, and whether the owner has purged it on purpose or only freed space.
 */
import { optional } from "../../protocol/field.ts";
import { type DeployedSpan, deployedSpansMax, factOf } from "../../protocol/records/facts.ts";
import { foldersOf } from "../../protocol/records/name.ts";
import { deployDepthOf } from "../../protocol/records/origin.ts";
import type { FileRecord } from "../../ring/file_record.ts";
import { type Stamp, stampLast } from "../../ring/stamp.ts";
import { purgedBefore } from "../../storage/versions/version_rules.ts";

/** The spans of the records before a stamp, the oldest first. `records` are all of a name, the newest first. */
export function spansOf(records: readonly FileRecord[], before: Stamp = stampLast): readonly DeployedSpan[] {
  const spans: DeployedSpan[] = [];
  for (const [index, record] of [...records.entries()].reverse()) {
    const [depth, last] = [deployDepthOf(record), spans.at(-1)];
    if (depth === undefined || record.stamp >= before) continue;
    const isContinued = last?.until === record.stamp && last.depth === depth;
    if (isContinued) spans.pop();
    const from = isContinued ? last.from : record.stamp;
    spans.push({ depth, from, ...optional("until", records[index - 1]?.stamp) });
  }
  return spans;
}

/** The spans for the mark of a purge, with those of the `mark` that it replaces. */
export function spansForMark(
  records: readonly FileRecord[],
  { mark, before, isByName }: { mark: FileRecord | undefined; before: Stamp | undefined; isByName: boolean },
): readonly DeployedSpan[] {
  const earlier = mark && factOf(mark, "deployed")?.map((span) => ({ until: purgedBefore(mark), ...span }));
  const spans = [...earlier ?? [], ...spansOf(records, before)].slice(-deployedSpansMax);
  return isByName ? spans.map((span) => ({ ...span, isByName })) : spans;
}

/** The span in which a deploy had the file, if it had it. */
export function findSpan(
  spans: readonly DeployedSpan[],
  { folder, stamp }: { readonly folder: string; readonly stamp: Stamp },
): DeployedSpan | undefined {
  const wanted = foldersOf(folder).length;
  return spans.find(({ depth, from, until = stampLast }) => depth === wanted && from <= stamp && stamp < until);
}

/**
 * Plans the change that makes a deploy live again. Its content is its folder at its stamp, without the writes of the
 * deploys that it did not know.
 *
 * Only the site's files change: those that a deploy of this folder has put, also if they were edited since. Uploads,
 * mirrors and inner deploys stay.
 */
import type { Files, Refused } from "../../../files/backend.ts";
import { recordsIn } from "../../../files/past.ts";
import { stepTo } from "../../../files/versions/past_steps.ts";
import { isPurgedSince } from "../../../files/versions/version_requests.ts";
import { commandKindOf } from "../../../protocol/records/command_kind.ts";
import { factOf, withFacts } from "../../../protocol/records/facts.ts";
import { foldersOf, quoteText } from "../../../protocol/records/name.ts";
import { deployDepthOf, originOf, putByOf } from "../../../protocol/records/origin.ts";
import type { PlannedStep } from "../../../protocol/requests.ts";
import { type FileRecord, purgedFolder } from "../../../ring/file_record.ts";
import { type Stamp, stampLast, stampMillis } from "../../../ring/stamp.ts";
import { higherStamp } from "../../../storage/store_rules.ts";
import type { DeployRecord } from "./deploy_records.ts";

interface Rollback {
  readonly target: DeployRecord;
  /** All deploys of its folder, the newest first. */
  readonly deploys: readonly DeployRecord[];
  /** Whether only the writes of the deploys that the target did not know are taken back. */
  readonly isMerge?: boolean;
  /** For a key: what was replaced or deleted before this stamp does not come back. */
  readonly keyFrom?: Stamp | undefined;
}

/** The steps of a rollback, or 410 if a version is gone. A purged file stays as it is. */
export async function planRollback(backend: Files, rollback: Rollback): Promise<readonly PlannedStep[] | Refused> {
  const { target, target: { folder }, deploys, isMerge = false, keyFrom = "" } = rollback;
  const until = isMerge ? stampLast : higherStamp(target.stamp, keyFrom);
  const [unknown, depth] = [findUnknown(rollback), foldersOf(folder).length];
  const recorded = new Map(deploys.map((deploy) => [deploy.stamp, deploy]));
  const isOfSite = (record?: FileRecord) => (record && deployDepthOf(record)) === depth;
  const steps: PlannedStep[] = [];
  for await (const [name, records] of recordsIn(backend.past, folder)) {
    const index = records.findIndex(({ stamp }) => stamp <= until && !unknown.has(stamp));
    const [now, known] = [records[0], records[index]];
    const missed = isMerge && known && recorded.get(known.stamp)?.shows && findMissed(records.slice(index), recorded);
    if (now === undefined || (index === 0 && !missed)) continue;
    const next = missed ? now : records.at(index === -1 ? -1 : index - 1) ?? now;
    const at = isMerge ? stampMillis(next.stamp) - 1 : stampMillis(until);
    if (isPurgedSince(at, backend.look(purgedFolder + name))) continue;
    const isOfOthers = !isMerge && putByOf(now) !== undefined && (deployDepthOf(now) ?? Infinity) > depth;
    if (isOfOthers) continue;
    const isLost = !missed && backend.past.fileAt(name, at) === "forgotten";
    if (isLost && (records.some(isOfSite) || unknown.has(next.stamp))) {
      const error = `This server no longer has ${quoteText(name)} as it was in the deploy ${target.id}`;
      return { status: 410, error };
    }
    const then = missed || known;
    const step = !isLost && (isMerge || isOfSite(then) || isOfSite(now)) && stepTo(then, now);
    if (step) steps.push(isMerge && then ? withAge(step, then) : step);
  }
  return steps;
}

/**
 * Finds a put or a deletion that an earlier merge has replaced without knowing it: its server was on a third side.
 * The first of the `records` is the write of that merge.
 */
function findMissed(
  [merged, ...older]: readonly FileRecord[],
  recorded: ReadonlyMap<Stamp, DeployRecord>,
): FileRecord | undefined {
  const age = (merged && factOf(merged, "writtenAt")) ?? "";
  return older.find((record) =>
    record.stamp > age && !recorded.has(record.stamp) && commandKindOf(originOf(record)).type !== "deploy"
  );
}

/** The step of a merge, with the stamp of the client's write that it brings back. */
function withAge(step: PlannedStep, then: FileRecord): PlannedStep {
  const age = { writtenAt: factOf(then, "writtenAt") ?? then.stamp };
  const { to } = step;
  return to ? { ...step, to: { ...to, more: withFacts(to.more, age) } } : { ...step, more: withFacts(step.more, age) };
}

/** The stamps of the deploys that are no ancestors of the target. */
function findUnknown({ target, deploys }: Rollback): ReadonlySet<Stamp> {
  const [known, unknown] = [new Set([target.stamp]), new Set<Stamp>()];
  for (const { stamp, parents } of deploys) {
    if (known.has(stamp)) parents.forEach((parent) => known.add(parent));
    else unknown.add(stamp);
  }
  return unknown;
}

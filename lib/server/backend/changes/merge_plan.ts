/**
 * Plans the change that merges the deploys of a partition (`deploy_merges.ts`). It takes back the writes of the deploys
 * that the winner did not know, and no others.
 */
import type { Files, Refused } from "../../../files/backend.ts";
import { recordsIn } from "../../../files/past.ts";
import { stepTo } from "../../../files/versions/past_steps.ts";
import { isPurgedSince } from "../../../files/versions/version_requests.ts";
import { commandKindOf } from "../../../protocol/records/command_kind.ts";
import { factOf, withFacts } from "../../../protocol/records/facts.ts";
import { foldersOf, quoteText } from "../../../protocol/records/name.ts";
import { deployDepthOf, originOf } from "../../../protocol/records/origin.ts";
import type { PlannedStep } from "../../../protocol/requests.ts";
import { type FileRecord, purgedFolder } from "../../../ring/file_record.ts";
import { type Stamp, stampMillis } from "../../../ring/stamp.ts";
import { type DeployRecord, findUnknown } from "./deploy_records.ts";

interface Merge {
  /** The deploy that wins. */
  readonly target: DeployRecord;
  /** All deploys of its folder, the newest first. */
  readonly deploys: readonly DeployRecord[];
}

/** The steps of a merge, or 410 if a version is gone. A purged file stays as it is. */
export async function planMerge(backend: Files, { target, deploys }: Merge): Promise<readonly PlannedStep[] | Refused> {
  const [unknown, depth] = [findUnknown(target, deploys), foldersOf(target.folder).length];
  const recorded = new Map(deploys.map((deploy) => [deploy.stamp, deploy]));
  const steps: PlannedStep[] = [];
  for await (const [name, records] of recordsIn(backend.past, target.folder)) {
    const index = records.findIndex(({ stamp }) => !unknown.has(stamp));
    const [now, known] = [records[0], records[index]];
    const missed = known && recorded.get(known.stamp)?.shows && findMissed(records.slice(index), recorded);
    if (now === undefined || (index === 0 && !missed)) continue;
    const next = missed ? now : records.at(index === -1 ? -1 : index - 1) ?? now;
    const at = stampMillis(next.stamp) - 1;
    if (isPurgedSince(at, backend.look(purgedFolder + name))) continue;
    const isLost = !missed && backend.past.fileAt(name, at) === "forgotten";
    if (isLost && (records.some((record) => deployDepthOf(record) === depth) || unknown.has(next.stamp))) {
      const error = `This server no longer has ${quoteText(name)} as it was in the deploy ${target.id}`;
      return { status: 410, error };
    }
    const then = missed || known;
    const step = !isLost && stepTo(then, now);
    if (step) steps.push(then ? withAge(step, then) : step);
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

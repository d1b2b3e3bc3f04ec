/** The answer to a PLAN request, for an undo and for a restore. */
import type { Explained } from "../../protocol/codes.ts";
import { commandKindOf } from "../../protocol/records/command_kind.ts";
import { factOf } from "../../protocol/records/facts.ts";
import { originOf } from "../../protocol/records/origin.ts";
import type { PlanAnswer, PlannedStep } from "../../protocol/requests.ts";
import { type FileRecord, pageBytesMax, pageRecordsMax } from "../../ring/file_record.ts";
import { stampMillis } from "../../ring/stamp.ts";
import { forEachAtOnce } from "../../runtime/pool.ts";
import { findRecord } from "../find_file.ts";
import { haveSameContent } from "../versions/past_steps.ts";
import type { HistorySource } from "./history_source.ts";

/** How many files a plan looks for in buckets at the same time. */
const checkedAtOnce = 16;

/** Steps for one answer. */
export class PlanPage {
  readonly #steps: PlannedStep[] = [];
  #bytes = 0;
  /** The records of the files that steps would replace or delete, and whose content may have come from a bucket. */
  readonly copied = new Map<string, readonly FileRecord[]>();

  get isFull(): boolean {
    return this.#steps.length >= pageRecordsMax || this.#bytes >= pageBytesMax;
  }

  /** Adds a step for a file with these records. */
  add(step: PlannedStep, records: readonly FileRecord[] = []): void {
    this.#steps.push(step);
    const removes = !step.changed && !step.lost && step.replaces !== "";
    if (removes && records.some(mayBeCopy)) this.copied.set(step.item, records);
    // UTF-8 has at most three bytes for a UTF-16 unit.
    this.#bytes += 3 * JSON.stringify(step).length;
  }

  answer(rest: Pick<PlanAnswer, "command" | "undone" | "next" | "site"> = {}): PlanAnswer {
    return { type: "PLAN", status: 200, steps: this.#steps, ...rest };
  }
}

/** Whether a write may have copied or moved its content from a bucket. */
function mayBeCopy(record: FileRecord): boolean {
  return factOf(record, "from") !== undefined || commandKindOf(originOf(record)).type === "move";
}

/** The answer with these steps. They keep the only copies of files that came from a bucket. */
export async function answerPlan(
  source: HistorySource,
  plan: PlanPage,
  rest?: Parameters<PlanPage["answer"]>[0],
): Promise<PlanAnswer> {
  const { steps, ...answer } = plan.answer(rest);
  const onlyCopies = new Set<string>();
  await forEachAtOnce(plan.copied, {
    atOnce: checkedAtOnce,
    act: async ([name, records]) => await isOnlyCopy(source, records) && onlyCopies.add(name),
  });
  const keep = ({ item, replaces }: PlannedStep): PlannedStep => ({ item, replaces, changed: true, moved: true });
  return { ...answer, steps: steps.map((step) => onlyCopies.has(step.item) ? keep(step) : step) };
}

/**
 * Whether the content of a file came from a bucket that does not have it now, as far as this is known. The ring keeps
 * no older versions of files in a bucket.
 */
async function isOnlyCopy({ files }: HistorySource, [current, ...older]: readonly FileRecord[]): Promise<boolean> {
  if (files === undefined || current === undefined) return false;
  const same = [current, ...older.filter((version) => haveSameContent(version, current))];
  const copy = same.find((version) => factOf(version, "from") !== undefined);
  if (copy !== undefined) {
    const source = await findRecord(files, factOf(copy, "from") ?? "");
    return source.outcome !== "found" || source.record.size !== copy.size ||
      (source.record.modified ?? 0) > stampMillis(copy.stamp);
  }
  // Older versions of this program write only the words of the command.
  return same.some((version) => {
    const kind = commandKindOf(originOf(version));
    return kind.type === "move" && !files.folderOf(kind.names ?? kind.from ?? "").hasRecords;
  });
}

/** The answer if there is no plan. */
export function refused(status: 404 | 409 | 410, reason: string | Explained): PlanAnswer {
  return { type: "PLAN", status, steps: [], ...typeof reason === "string" ? { error: reason } : reason };
}

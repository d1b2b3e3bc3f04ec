/** Collects the steps of an undo or a restore for one answer. */
import { commandKindOf } from "../../protocol/records/command_kind.ts";
import { factOf } from "../../protocol/records/facts.ts";
import { originOf } from "../../protocol/records/origin.ts";
import type { PlanAnswer, PlannedStep } from "../../protocol/requests.ts";
import { type FileRecord, pageBytesMax, pageRecordsMax } from "../../ring/file_record.ts";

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

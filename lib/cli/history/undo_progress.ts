/** The progress of a large undo. The server sends the plan page by page, and then changes all files in one request. */
import type { RingClient } from "../../client/client.ts";
import type { PlanAnswer } from "../../protocol/requests.ts";
import type { Progress, Report } from "../../sync/report.ts";
import { findCommand } from "./log.ts";

/** The time to carry out an undo, divided by the time to plan it; measured with 20,000 files. */
const restPerPlan = 2;

/** How often the estimate is shown again, in milliseconds. */
const estimateMs = 250;

/**
 * Shows how much of a plan has arrived. Asks the log for the size of the command, unless the plan has only one page.
 */
export class PlanProgress implements Disposable {
  readonly #report: Report;
  readonly #client: RingClient;
  #bar: Progress | undefined;
  /** How many writes of the command are not planned yet. The log counts only up to `logRecordsMax`. */
  #left = 0;

  constructor(report: Report, client: RingClient) {
    this.#report = report;
    this.#client = client;
  }

  async handlePage({ command, undone, steps, next }: PlanAnswer): Promise<void> {
    if (command === undefined || next === undefined) return;
    if (this.#bar === undefined) {
      const { put = 0, deleted = 0 } = await findCommand(this.#client, command) ?? {};
      this.#left = put + deleted;
      this.#bar = this.#report.progress("plan", { totalBytes: 0, totalFiles: this.#left });
    }
    const count = Math.min(this.#left, undone === undefined ? steps.length : undone.put + undone.deleted);
    this.#left -= count;
    this.#bar.add(0, count);
  }

  [Symbol.dispose](): void {
    this.#bar?.clear();
  }
}

/** Shows the time that is left of an undo whose plan has taken `planMs`, until the result is disposed of. */
export function showUndoEstimate(report: Report, planMs: number, label = "undo"): Disposable {
  const bar = report.progress(label, { totalBytes: 0, expectedMs: restPerPlan * planMs });
  const timer = setInterval(() => bar.add(0), estimateMs);
  return {
    [Symbol.dispose]() {
      clearInterval(timer);
      bar.clear();
    },
  };
}

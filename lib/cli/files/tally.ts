/** Collects the results of a command about many files: for `--json`, and for the exit code. */
import { countText } from "../../runtime/counts.ts";
import type { Report } from "../../sync/report.ts";
import type { Result } from "../../sync/send/send.ts";
import type { ExitCode } from "../errors.ts";
import { describeFailure, exitCodeOf, type Failure, failureJson } from "../failure.ts";

/** The files of one command. */
export class Tally {
  /** An object for each file that was done, or has failed. */
  readonly files: Record<string, unknown>[] = [];
  readonly failures: Failure[] = [];
  readonly #report: Report;

  constructor(report: Report) {
    this.#report = report;
  }

  /** How many files were done. */
  get doneCount(): number {
    return this.files.length - this.failures.length;
  }

  /** Notes that a file has failed, and prints why, after `start`. */
  fail(file: { readonly name?: string; readonly path?: string }, error: unknown, start = ""): void {
    const failure = describeFailure(error);
    this.failures.push(failure);
    this.files.push({ ...file, error: failureJson(failure) });
    this.#report.warn(start + failure.message);
  }

  /** Passes on the results of the steps that were tried. At the end, says how many were not. */
  async *attempted(results: AsyncIterable<Result>): AsyncGenerator<Exclude<Result, { type: "left" }>, void, void> {
    let left = 0;
    for await (const result of results) {
      if (result.type === "left") left++;
      else yield result;
    }
    if (left === 0) return;
    const files = countText(left, ["file stays as it is", "files stay as they are"]);
    this.#report.warn(`Because of these errors, ${files}. Run the command again`);
  }

  /** The exit code of a command about `count` files. If all have failed for the same reason, it names that reason. */
  exitCodeFor(count: number): ExitCode {
    return exitCodeOf(this.failures, count);
  }
}

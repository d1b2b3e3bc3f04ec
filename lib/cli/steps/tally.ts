/** Collects the results of a command about many files: for `--json`, and for the exit code. */
import { NoSpaceError } from "../../client/ring_error.ts";
import { namesText } from "../../protocol/records/name.ts";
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
  /** Each printed reason for a lack of space, with the further files that have failed for it. */
  readonly #withoutSpace = new Map<string, string[]>();

  constructor(report: Report) {
    this.#report = report;
  }

  /** How many files were done. */
  get doneCount(): number {
    return this.files.length - this.failures.length;
  }

  /** Notes that a file has failed, and prints why, after `start`. */
  fail(file: { readonly name?: string; readonly path?: string }, error: unknown, start = ""): void {
    this.#report.warn(start + this.#noteFailure(file, error).message);
  }

  /** The same, but prints a lack of space only for the first file. {@linkcode reportRepeated} names the others. */
  failUpload(file: { readonly name?: string; readonly path: string }, error: unknown): void {
    if (!(error instanceof NoSpaceError)) return this.fail(file, error);
    const { message } = this.#noteFailure(file, error);
    const further = this.#withoutSpace.get(error.reason);
    if (further !== undefined) return void further.push(file.name ?? file.path);
    this.#withoutSpace.set(error.reason, []);
    this.#report.warn(message);
  }

  /** Prints one line for the files that {@linkcode failUpload} has left out. */
  reportRepeated(): void {
    const names = [...this.#withoutSpace.values()].flat();
    this.#withoutSpace.clear();
    if (names.length > 0) {
      this.#report.warn(
        `No disk space for ${countText(names.length, "more file")}${namesText(names)}. ` +
          "Free some disk space on the servers, and try again",
      );
    }
  }

  #noteFailure(file: object, error: unknown): Failure {
    const failure = describeFailure(error);
    this.failures.push(failure);
    this.files.push({ ...file, error: failureJson(failure) });
    return failure;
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

/** Reads the output of `deno test`, and sums it up for all parts. */
import { system } from "../../lib/runtime/system/system.ts";
import type { Share } from "./test_files.ts";

/** A part that has ended. */
export interface PartResult extends Share {
  readonly status: Deno.CommandStatus;
  /** Its stdout and stderr. */
  readonly output: string;
}

/** The last lines of a run, and whether it has passed. */
export interface Summary {
  readonly lines: readonly string[];
  readonly isOk: boolean;
}

/** A failed test, or a process that has crashed. */
interface Failure {
  readonly title: string;
  readonly error: readonly string[];
  /** The arguments that repeat it. */
  readonly words: string;
}

/** How many lines of an error are shown. */
const errorLinesMax = 40;

/** How many tests have ended so far. */
export function countEnded(output: string): number {
  return output.match(/^\S.* \.\.\. (ok|FAILED|ignored) \(/gm)?.length ?? 0;
}

/** The line of progress for a part that has ended. */
export function describePart(result: PartResult, tookMs: number): string {
  const verdict = findFailures(result).length === 0 ? "ok" : "FAILED";
  const count = countOf(result, "passed") + countOf(result, "failed");
  const tests = `${count} ${count === 1 ? "test" : "tests"} in ${Math.round(tookMs / 1000)} s`;
  return `${verdict.padEnd(7)}${(result.folder ?? "other folders").padEnd(18)}${tests}`;
}

/** The reasons for skipped tests, each failure with its arguments for `command`, and the sums. */
export function summarize(results: readonly PartResult[], command: string): Summary {
  const count = (word: Count) => results.reduce((all, result) => all + countOf(result, word), 0);
  const [passed, skipped] = [count("passed"), count("ignored")];
  const reasons = new Set(results.flatMap(({ output }) => output.match(/^[A-Z].* (is|are) ignored[:.] .*\.$/gm) ?? []));
  const failures = results.flatMap(findFailures).map(({ title, error, words }) =>
    `\nFAILED: ${title}\n${error.map((line) => `  ${line}\n`).join("")}To repeat it: ${command} ${words}\n`
  );
  const failed = Math.max(count("failed"), failures.length);
  const isEmpty = passed + failed + skipped === 0;
  const totals = `${passed} passed, ${failed} failed, ${skipped} skipped`;
  return {
    lines: [...skipped > 0 ? [...reasons].sort() : [], ...failures, ...isEmpty ? ["No test matches."] : [], totals],
    isOk: failed === 0 && !isEmpty,
  };
}

type Count = "passed" | "failed" | "ignored";

function countOf({ output }: PartResult, word: Count): number {
  return Number(new RegExp(`(\\d+) ${word}`).exec(totalsIn(output) ?? "")?.[1] ?? 0);
}

/** Deno's last line, such as `ok | 12 passed (3 steps) | 0 failed | 1 ignored`. */
function totalsIn(output: string): string | undefined {
  return output.match(/^(ok|FAILED) \| \d+ passed.*/gm)?.at(-1);
}

function findFailures({ folder, files, status, output }: PartResult): readonly Failure[] {
  // A test that calls `Deno.exit(0)` must not pass for all later ones.
  if (status.success && totalsIn(output) !== undefined) return [];
  const whole = files.length === 1 ? files.join() : folder ?? "tests/";
  const [, errors = ""] = /^ ERRORS $(.*)^ FAILURES $/ms.exec(output) ?? [];
  const failures = errors.split(/^(?=.* => .+:\d+:\d+\nerror: )/m).flatMap((text) => {
    const [, title, place = "", error = ""] = /^(.*) => (.+):\d+:\d+\n([^]*)/.exec(text) ?? [];
    if (title === undefined) return [];
    const file = files.find((path) => place.endsWith(path.replace(/^(\.\.\/)+/, "")) || title.startsWith(`${path} `));
    // A step has the name of its test before its own, and Deno escapes some characters.
    const [test = ""] = title.split(/ \.\.\. |\\/);
    const filter = title.startsWith(`${file} `) ? "" : ` --filter=${system.shellWord(test)}`;
    return {
      title,
      error: error.trimEnd().split("\n").slice(0, errorLinesMax),
      words: system.shellWord(file ?? whole) + filter,
    };
  });
  if (failures.length > 0) return failures;
  const title = `a process of the tests has ended with ${status.signal ?? `exit code ${status.code}`}`;
  return [{ title, error: output.trimEnd().split("\n").slice(-errorLinesMax), words: system.shellWord(whole) }];
}

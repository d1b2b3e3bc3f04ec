/** Grades many programs at the same time, and prints a line for each: a row of a table, or JSON. */
import { printable } from "../../protocol/records/name.ts";
import { forEachAtOnce } from "../../runtime/pool.ts";
import { filmOf } from "../../teaching/grade/film.ts";
import type { Result } from "../../teaching/grade/grade.ts";
import { SetupError } from "../../teaching/grade/languages.ts";
import { tellStory } from "../../teaching/grade/story.ts";
import { gradeSubmission, type Settings, type Submission } from "../../teaching/grade/submission.ts";
import type { CommandContext } from "../context.ts";
import { widthOf } from "../output.ts";
import type { LabLinks } from "./lab_links.ts";

const marks: Readonly<Record<Result["verdict"], string>> = { holds: "+", broken: "X", skipped: "-" };

/** The report on one program: a line of `--json`. */
interface Report {
  readonly program: string;
  readonly seed: string;
  /** How many tasks hold. */
  readonly holds: number;
  readonly tasks: readonly TaskReport[];
  /** The reason why the program cannot be started. All tasks are skipped then. */
  readonly error?: string;
}

/** The result of one task. Only the first broken task has a story and a link. */
interface TaskReport {
  readonly task: number;
  readonly verdict: Result["verdict"];
  readonly runs: number;
  readonly rule?: string;
  readonly reason?: string;
  readonly story?: readonly string[];
  readonly link?: string | undefined;
}

interface ClassOptions {
  readonly settings: Settings;
  /** How many programs are graded at the same time. */
  readonly jobs: number;
  readonly context: CommandContext;
  readonly links: LabLinks;
}

/** Prints the lines in the order of the submissions. Returns whether all tasks hold for all programs. */
export async function gradeClass(submissions: readonly Submission[], options: ClassOptions): Promise<boolean> {
  const { settings, jobs, context } = options;
  const nameWidth = widthOf(["program", ...submissions.map(({ name }) => printable(name))]);
  const row = (name: string, cells: readonly (string | number)[]) =>
    name.padEnd(nameWidth) + cells.map((cell) => String(cell).padStart(3)).join("");
  context.printExactly(`${row("program", settings.tasks.map(({ number }) => number))}  holds  first problem`);
  const print = (report: Report) => {
    if (context.json) return context.printJson(report);
    const verdicts = row(printable(report.program), report.tasks.map(({ verdict }) => marks[verdict]));
    const score = `${report.holds}/${report.tasks.length}`.padStart(5);
    context.printExactly(`${verdicts}  ${score}  ${printable(firstProblem(report))}`.trimEnd());
  };

  const reports: (Report | undefined)[] = [];
  let printed = 0;
  await forEachAtOnce(submissions.entries(), {
    atOnce: jobs,
    async act([index, submission]) {
      reports[index] = await reportOn(submission, options);
      for (let next; (next = reports[printed]) !== undefined; printed++) print(next);
    },
  });
  return reports.every((report) => report?.holds === settings.tasks.length);
}

async function reportOn(submission: Submission, { settings, context: { json }, links }: ClassOptions): Promise<Report> {
  const about = { program: submission.name, seed: settings.seed };
  const tasks: TaskReport[] = [];
  try {
    // The table has no space for a story, so it saves the time for shrinking.
    for await (const result of gradeSubmission(submission, { ...settings, shrinks: json })) {
      const tellsStory = json && tasks.every(({ verdict }) => verdict === "holds");
      tasks.push(await reportOnTask(result, tellsStory ? links : undefined));
    }
  } catch (error) {
    settings.signal.throwIfAborted();
    if (!(error instanceof SetupError)) throw error;
    const skipped = settings.tasks.map((task) => reportOnTask({ verdict: "skipped", task }));
    return { ...about, holds: 0, tasks: await Promise.all(skipped), error: error.message };
  }
  return { ...about, holds: tasks.filter(({ verdict }) => verdict === "holds").length, tasks };
}

/** Adds the story and the link if it gets `links`. */
async function reportOnTask(result: Result, links?: LabLinks): Promise<TaskReport> {
  const runs = result.verdict === "skipped" ? 0 : result.runs;
  const report = { task: result.task.number, verdict: result.verdict, runs };
  if (result.verdict !== "broken") return report;
  const { rule, text: reason } = result.violation;
  const told = links && { story: tellStory(result), link: await links.linkTo(filmOf(result)) };
  return { ...report, rule, reason, ...told };
}

function firstProblem({ tasks, error }: Report): string {
  const broken = tasks.find(({ verdict }) => verdict === "broken");
  return error ?? (broken === undefined ? "" : `${broken.task}: ${broken.reason}`);
}

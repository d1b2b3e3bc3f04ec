/** `ring grade`: reads the command line, and grades one program for its student, or many for a teacher. */
import { isGranted, refuseWithoutPrompt } from "../../runtime/permissions.ts";
import { onSignals } from "../../runtime/signals.ts";
import { LocalError, localFailure } from "../../sync/local_error.ts";
import { measureMemory } from "../../teaching/grade/child.ts";
import { type Language, languages, SetupError } from "../../teaching/grade/languages.ts";
import { gradeSubmission, type Settings, type Submission } from "../../teaching/grade/submission.ts";
import { type Task, tasks } from "../../teaching/grade/tasks.ts";
import type { Command } from "../command.ts";
import type { CommandContext, Outcome } from "../context.ts";
import { type ExitCode, exitCode } from "../errors.ts";
import type { FlagValue } from "../flags/flag_value.ts";
import type { GivenFlags } from "../flags/parse_flags.ts";
import { printNote } from "../output.ts";
import { gradeClass } from "./class_report.ts";
import { gradeDefaults, gradeGroups } from "./grade_flags.ts";
import { LabLinks } from "./lab_links.ts";
import { printResult, printSetupError, printSummary, printTasks } from "./student_report.ts";

/** How long a server may take for one line, in real milliseconds. */
const answerMs = 5_000;

const jobsDefaultMax = 8;

export const gradeCommand: Command<GradeOptions> = {
  headline: "ring grade: write a ring of your own, and find the shortest run that breaks it",
  argument: { value: "PROGRAM", many: true, optional: true },
  usage: `\
  ring grade --template python     writes node.py, a server to begin with
  ring grade node.py               runs the ten tasks, up to the first that is broken
  ring grade -- ruby node.rb       the same for a command in any language
  ring grade class/*               grades many programs, and prints a table

A program is one server. It reads a line of JSON, and answers with a line. Time, network
and faults are simulated, so a run that fails can be repeated. A PROGRAM is a file that
ends in .py, .js, .java or .go, an executable, or a folder with one of these.
`,
  groups: () => gradeGroups,
  notes: `\
A program that is graded can do everything that you can. Grade the programs of others in a
container.

Exit codes
  0 all tasks hold   1 a task is broken, or a program does not start   2 wrong usage
`,
  ring: "none",
  ownArgs: (args) => splitAtDashes(args).own,
  read: (given, { args }) => ({ given, program: splitAtDashes(args).program }),
  async run(context, { given, program }) {
    const template = given.value("template");
    if (template !== undefined) return await writeTemplate(context, readLanguage(template));
    if (given.has("tasks")) {
      const chosen = readTasks(given.value("task"));
      printTasks(context, chosen);
      return { json: { tasks: chosen.map(({ number, title, goal }) => ({ task: number, title, goal })) } };
    }
    return { exitCode: await gradeAll(context, given, await readSubmissions(given, program)), json: {} };
  },
};

/** `program` has the words after `--`. */
type GradeOptions = { readonly given: GivenFlags; readonly program: readonly string[] };

function splitAtDashes(args: readonly string[]) {
  const end = args.includes("--") ? args.indexOf("--") : args.length;
  return { own: args.slice(0, end), program: args.slice(end + 1) };
}

async function gradeAll(
  context: CommandContext,
  given: GivenFlags,
  submissions: readonly [Submission, ...Submission[]],
): Promise<ExitCode> {
  // The programs have process groups of their own, so Ctrl-C does not reach them.
  const interruption = new AbortController();
  const settings = readSettings(given, interruption.signal);
  const links = new LabLinks(readLabAddress(given.value("lab")));
  const jobs = given.value("jobs")?.wholeNumber({ min: 1, max: 256 }) ??
    Math.min(2 * navigator.hardwareConcurrency + 1, jobsDefaultMax);
  const isClass = submissions.length > 1 || given.has("line") || given.has("json");
  assertMayRun();
  const memory = isClass || given.has("memory") ? await measureMemory() : undefined;
  if (typeof memory === "string") printNote(`Memory is not limited, because ${memory}`);
  using _ = onSignals(["SIGINT", "SIGTERM", "SIGHUP"], () => interruption.abort());
  try {
    const holds = isClass
      ? await gradeClass(submissions, { settings, jobs, links, context })
      : await gradeStudent(submissions[0], { settings, links, context, all: given.has("all") });
    return holds ? exitCode.done : exitCode.failed;
  } catch (error) {
    if (interruption.signal.aborted) return exitCode.interrupted;
    throw error;
  }
}

/** A build with `--fixed` has the permissions of a server for all commands. */
function assertMayRun(): void {
  refuseWithoutPrompt({ name: "run" });
  if (isGranted({ name: "run" })) return;
  throw new LocalError("This build of ring may not run programs: for ring grade, build one without --fixed");
}

/** Prints each result as soon as it is known. Returns whether all tasks hold. */
async function gradeStudent(
  submission: Submission,
  { settings, links, context, all }: { settings: Settings; links: LabLinks; context: CommandContext; all: boolean },
): Promise<boolean> {
  let holding = 0;
  let isTold = false;
  try {
    for await (const result of gradeSubmission(submission, { ...settings, shrinks: true })) {
      await printResult(context, result, { links, tellsStory: !isTold });
      if (result.verdict === "holds") holding++;
      else if (all) isTold = true;
      else return false;
    }
  } catch (error) {
    if (!(error instanceof SetupError)) throw error;
    printSetupError(submission, error);
    return false;
  }
  printSummary(context, { holding, played: settings.tasks.length });
  return holding === settings.tasks.length;
}

async function writeTemplate(context: CommandContext, { file, template }: Language): Promise<Outcome> {
  await Deno.writeTextFile(file, template, { createNew: true }).catch((cause) => {
    if (!(cause instanceof Deno.errors.AlreadyExists)) throw localFailure(cause, `write ${file}`);
    throw new LocalError(`${file} exists already: rename it, or use another folder`);
  });
  context.print(`Wrote ${file}. Read it, and then try the first task: ring grade ${file}`);
  return { json: { file } };
}

function readLanguage(value: FlagValue): Language {
  const word = value.text.toLowerCase();
  const language = languages.find(({ name, file }) => name === word || file.endsWith(`.${word}`));
  if (language !== undefined) return language;
  throw value.mustBe(`one of ${languages.map(({ name }) => name).join(", ")}`);
}

/** Reads the programs to grade: the paths among the flags, or the command after `--`. */
async function readSubmissions(
  given: GivenFlags,
  command: readonly string[],
): Promise<readonly [Submission, ...Submission[]]> {
  const paths = given.argument.paths();
  const [first, ...others] = paths.map((path) => ({ name: path }));
  if (first === undefined) {
    if (command.length > 0) return [{ name: command.join(" "), command }];
    throw given.error("Name a program, or begin one: ring grade --template python");
  }
  if (command.length > 0) throw given.error("Name either files, or one command after --");
  for (const path of paths) {
    await Deno.lstat(path).catch((cause) => {
      if (!(cause instanceof Deno.errors.NotFound)) throw localFailure(cause, `read ${path}`);
      const hint = path === first.name && !path.includes(".") && others.length > 0
        ? `; for a command, write: ring grade -- ${paths.join(" ")}`
        : "";
      throw given.error(`There is no file or folder ${JSON.stringify(path)}${hint}`);
    });
  }
  return [first, ...others];
}

function readSettings(given: GivenFlags, signal: AbortSignal): Settings {
  const runs = given.value("runs")?.wholeNumber({ min: 1, max: 100_000 }) ?? gradeDefaults.runs;
  const totalMs = given.value("time")?.milliseconds({ min: 1_000, max: 86_400_000 });
  return {
    tasks: readTasks(given.value("task")),
    seed: given.value("seed")?.text ?? gradeDefaults.seed,
    runs,
    limits: {
      totalMs: totalMs ?? runs * gradeDefaults.msPerRun,
      answerMs,
      memoryBytes: given.value("memory")?.bytes() ?? gradeDefaults.memoryBytes,
    },
    signal,
  };
}

/** Reads a list such as `1-6,9`. */
function readTasks(value: FlagValue | undefined): readonly Task[] {
  if (value === undefined) return tasks;
  const ranges = value.text.split(",").map((part) => {
    const [, from, to = from] = /^ *(\d+)(?:-(\d+))? *$/.exec(part) ?? [];
    const [min, max] = [Number(from), Number(to)];
    if (min >= 1 && min <= max && max <= tasks.length) return { min, max };
    throw value.mustBe(`numbers from 1 to ${tasks.length}, such as 3 or 1-6,9`);
  });
  return tasks.filter(({ number }) => ranges.some(({ min, max }) => min <= number && number <= max));
}

function readLabAddress(value: FlagValue | undefined): URL | undefined {
  if (value === undefined) return undefined;
  const url = URL.parse(value.text);
  if (url !== null && ["http:", "https:", "file:"].includes(url.protocol)) return url;
  throw value.mustBe("an address, such as https://example.edu/lab/");
}

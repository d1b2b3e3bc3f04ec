/**
 * Grades one program: plays the runs of each task, and explains the first task that is broken.
 *
 * The parts, in the order in which they act:
 *
 * 1. `languages.ts` compiles the student's file. `processes.ts` runs it, within limits.
 * 2. `tasks.ts` draws a plan from the seed (`plan.ts`).
 * 3. `run.ts` plays the plan in virtual time, and records it (`recording.ts`).
 * 4. `checks.ts` looks for a broken rule in the recording.
 * 5. `shrink.ts` shortens the plan, `story.ts` tells its run, and `film.ts` packs the run into a link for the lab.
 */
import { findViolation, type Violation } from "./checks.ts";
import type { Plan } from "./plan.ts";
import { LimitError } from "./protocol.ts";
import type { Event, Recording } from "./recording.ts";
import { play, type Program } from "./run.ts";
import { shrink } from "./shrink.ts";
import { drawPlan, type Task } from "./tasks.ts";

/**
 * How many lines the servers may get while a plan is shrunk. The limit is not a time, so that the story is the same on
 * every machine. A failed server costs more, as its process has to start again.
 */
const shrinkLinesMax = 10_000;
const restartLines = 500;

/** How many more plans are shrunk after the first that fails, as they may lead to a shorter run. */
const rivalsMax = 4;

/** A plan with so few steps needs no rival: two servers start, one request writes, and one reads. */
const shortStepsMax = 4;

/** A run that breaks a rule. */
export interface Failure {
  readonly plan: Plan;
  readonly recording: Recording;
  readonly violation: Violation;
  readonly isShrunk: boolean;
  /** The states of the servers over time; empty if they are not known. */
  readonly states: readonly Event[];
}

/** The result of one task. */
export type Result =
  | { readonly verdict: "holds"; readonly task: Task; readonly runs: number }
  /** `runs` counts up to the first run that failed. */
  | { readonly verdict: "broken"; readonly task: Task; readonly runs: number } & Failure
  /** The program has exceeded a limit in an earlier task. */
  | { readonly verdict: "skipped"; readonly task: Task };

export interface GradeOptions {
  readonly tasks: readonly Task[];
  /** Determines all plans. */
  readonly seed: string;
  /** How many runs each task gets. */
  readonly runs: number;
  /** Whether the first broken task gets a shrunk run, and the states for its film. */
  readonly shrinks: boolean;
}

/** Plays the tasks, and yields each result as soon as it is known. */
export async function* grade(program: Program, options: GradeOptions): AsyncGenerator<Result> {
  let isFirst = true;
  let isOverLimit = false;
  for (const task of options.tasks) {
    if (isOverLimit) {
      yield { verdict: "skipped", task };
      continue;
    }
    const grader = new TaskGrader(task, { ...options, program });
    const result = await grader.grade({ explains: isFirst });
    if (result.verdict === "broken") {
      isFirst = false;
      isOverLimit = isLimit(result);
    }
    yield result;
  }
}

function isLimit({ violation }: Failure): boolean {
  return violation.error instanceof LimitError;
}

class TaskGrader {
  readonly #task: Task;
  readonly #options: GradeOptions & { readonly program: Program };
  #shrinkLinesLeft = shrinkLinesMax;

  constructor(task: Task, options: GradeOptions & { readonly program: Program }) {
    this.#task = task;
    this.#options = options;
  }

  async grade({ explains }: { explains: boolean }): Promise<Result> {
    const { runs, seed } = this.#options;
    const task = this.#task;
    for (let run = 1; run <= runs; run++) {
      const found = await this.#judge(drawPlan(task, { seed, run }));
      if (found === undefined) continue;
      const failure = explains && !isLimit(found) ? await this.#explain(found, run) : found;
      return { verdict: "broken", task, runs: run, ...failure };
    }
    return { verdict: "holds", task, runs };
  }

  async #judge(plan: Plan, records?: "notes"): Promise<Failure | undefined> {
    const recording = await play(plan, { program: this.#options.program, records });
    const violation = findViolation(recording, this.#task.checks);
    return violation && { plan, recording, violation, isShrunk: false, states: [] };
  }

  /**
   * Shrinks a failure, and repeats it in new processes. So the story has no traces of earlier runs. If the failure does
   * not repeat, those traces are the likely cause.
   */
  async #explain(found: Failure, run: number): Promise<Failure> {
    const { program, shrinks } = this.#options;
    const plan = shrinks ? await this.#findShortest(found, run) : found.plan;
    const observed = shrinks ? await play(plan, { program, records: "states" }) : undefined;
    const { hasSurplus } = await program.stopAll();
    if (hasSurplus) {
      return withCause(
        found,
        "The program printed more lines than it got, so its answers are out of step. " +
          "Answer each line with exactly one line: one list with all messages.",
      );
    }
    const repeated = await this.#judge(plan, "notes");
    if (repeated === undefined) {
      return withCause(
        found,
        "The program broke a rule, but does not in a new process. START has to reset all " +
          "variables, and the program may not use random numbers, the clock or threads.",
      );
    }
    const isSame = observed !== undefined && trafficOf(observed) === trafficOf(repeated.recording);
    const states = isSame ? observed.events.filter(({ kind }) => kind === "state") : [];
    return { ...repeated, isShrunk: shrinks, states };
  }

  async #findShortest(found: Failure, run: number): Promise<Plan> {
    const { seed } = this.#options;
    const fails = (plan: Plan) => this.#breaksAgain(plan, found.violation);
    let shortest = await shrink(found.plan, fails);
    for (let rival = run + 1; rival <= run + rivalsMax; rival++) {
      if (shortest.steps.length <= shortStepsMax) break;
      const plan = drawPlan(this.#task, { seed, run: rival });
      const shrunk = await fails(plan) ? await shrink(plan, fails) : shortest;
      if (shrunk.steps.length < shortest.steps.length) shortest = shrunk;
    }
    return shortest;
  }

  /** Whether a plan breaks the same rule. False without a run once the budget for shrinking is used up. */
  async #breaksAgain(plan: Plan, { rule }: Violation): Promise<boolean> {
    if (this.#shrinkLinesLeft <= 0) return false;
    const recording = await play(plan, { program: this.#options.program });
    const violation = findViolation(recording, this.#task.checks);
    const error = violation?.error;
    this.#shrinkLinesLeft -= recording.lines + (error === undefined ? 0 : restartLines);
    if (error instanceof LimitError) this.#shrinkLinesLeft = 0;
    return violation?.rule === rule && !(error instanceof LimitError);
  }
}

/** Replaces the violation of a failure by its cause, a breach of the protocol. */
function withCause(failure: Failure, cause: string): Failure {
  const { moment, evidence, text } = failure.violation;
  const violation = { moment, evidence, text: `${cause} The effect in this run: ${text}` };
  return { ...failure, violation: { ...violation, rule: "protocol" } };
}

/** The messages and answers of a run, as a text to compare. */
function trafficOf({ events, exchanges }: Recording): string {
  const messages = events.filter(({ kind }) => kind === "send");
  return JSON.stringify([messages, exchanges.map(({ answer }) => [answer?.at, answer?.text])]);
}

/** The lesson card: the list of lessons, the text and the question of the open one, and the praise at its end. */
import { button, element, find, setAttributes, setText } from "../../../page/shared/element.ts";
import { Attempt } from "../attempt.ts";
import type { Course } from "../course.ts";
import { type Moment, writeLink } from "../experiment.ts";
import { bugHunts } from "../bug_hunts.ts";
import { countActions, isSetUpFor, type Lesson } from "../lesson.ts";
import { lessons } from "../lessons.ts";
import type { Run } from "../run.ts";
import { mergeLesson } from "../work.ts";
import type { Progress } from "./progress.ts";

/** The texts for no lesson. */
const freeWords = {
  title: "Your own experiment",
  text: "Click a server to see what it knows and to do something to it. Click a message to see its " +
    "contents. You can also go back in time.",
  task: "Break the ring. If a guarantee turns red without a planted bug, please send us the link.",
};

/** Shows one lesson at a time, and keeps the student's answers and solutions. */
export class LessonCard {
  #list = find("lessons", HTMLSelectElement);
  #task = find("lesson-task", HTMLElement);
  #done = find("done", HTMLElement);
  #next = find("lesson-next", HTMLButtonElement);
  #question = find("question", HTMLElement);
  #course;
  #progress;
  #onAnswer;
  #attempt: Attempt | undefined;
  /** The message of the check that had failed when the task was done. */
  #failure = "";

  /** @param options `onOpen` takes `undefined` for the user's own experiment */
  constructor(
    course: Course,
    { progress, onOpen, onAnswer }: {
      progress: Progress;
      onOpen: (lesson: Lesson | undefined) => void;
      onAnswer: () => void;
    },
  ) {
    this.#course = course;
    this.#progress = progress;
    this.#onAnswer = onAnswer;
    const groups = { Lessons: lessons, "Your course": course.own, "Hidden bugs": bugHunts };
    this.#list.append(
      ...Object.entries(groups).filter(([, group]) => group.length > 0).map(([label, group]) =>
        element(
          "optgroup",
          { label },
          ...group.map((lesson) => element("option", { value: course.all.indexOf(lesson) })),
        )
      ),
      element("option", { value: -1 }, freeWords.title),
    );
    this.#list.addEventListener("change", () => onOpen(course.all[Number(this.#list.value)]));
    find("lesson-again", HTMLButtonElement).addEventListener("click", () => onOpen(this.lesson));
    this.#next.addEventListener("click", () => {
      onOpen(this.lesson && course.after(this.lesson));
      // The click has hidden the button that had the focus.
      find("lesson", HTMLElement).focus({ preventScroll: true });
    });
  }

  /** The open lesson; `undefined` in the user's own experiment. */
  get lesson(): Lesson | undefined {
    return this.#attempt?.lesson;
  }

  /** How far the student is in the open lesson. */
  get phase() {
    return this.#attempt?.phase;
  }

  /** The answer that the student has given before the run. */
  get prediction(): string | undefined {
    return this.lesson?.asksAfter ? undefined : this.#attempt?.answers[0];
  }

  /**
   * @param lesson `undefined` for the user's own experiment
   * @param prediction if the student has made one already
   */
  show(lesson: Lesson | undefined, prediction?: string): void {
    this.#attempt = lesson && new Attempt(lesson);
    if (prediction !== undefined) this.#attempt?.answer(prediction);
    this.#list.value = `${lesson === undefined ? -1 : this.#course.all.indexOf(lesson)}`;
    const { title, text, task } = lesson ?? freeWords;
    setText(find("lesson-title", HTMLElement), title);
    setText(find("lesson-text", HTMLElement), text);
    setText(this.#task, task);
    this.#showPhase();
    find("side", HTMLElement).scrollTo(0, 0);
    scrollTo(0, 0);
  }

  /** Looks at the run. The first time that the task is done, shows the praise or the question, and returns `true`. */
  judge(run: Run): boolean {
    const attempt = this.#attempt;
    find("lesson-changed", HTMLElement).hidden = attempt?.phase !== "experiment" ||
      isSetUpFor(attempt.lesson, run.experiment);
    if (!attempt?.watch(run)) return false;
    this.#failure = run.broken?.message ?? "";
    this.#keep(attempt);
    this.#showPhase();
    this.#reveal({ takesFocus: document.activeElement instanceof HTMLButtonElement });
    return true;
  }

  /** Marks the lessons in the list that are solved. */
  showProgress(): void {
    this.#course.all.forEach((lesson, index) => {
      const option = this.#list.options[index];
      const mark = this.#progress.isSolved(lesson.title) ? "✓ " : "";
      if (option !== undefined) setText(option, mark + this.#course.labelOf(lesson));
    });
  }

  #answer(text: string): void {
    if (this.#attempt === undefined) return;
    this.#attempt.answer(text);
    this.#keep(this.#attempt);
    this.#showPhase();
    this.#onAnswer();
    this.#reveal({ takesFocus: true });
  }

  #keep({ lesson: { title }, answers, solution }: Attempt): void {
    const link = solution === undefined ? "" : writeLink(solution);
    this.#progress.work = mergeLesson(this.#progress.work, { title, answers, link });
  }

  /**
   * Scrolls to the text that the student has to read next. Focuses that text, so that Tab leads to its buttons. If a
   * button itself had the focus, a key press that was meant for the previous button would press it.
   */
  #reveal({ takesFocus }: { takesFocus: boolean }): void {
    const { phase } = this;
    const next = phase === "solved" ? this.#done : phase === "experiment" ? this.#task : this.#question;
    // If the box is higher than the window, its first line counts.
    for (const part of [next, next.firstElementChild]) part?.scrollIntoView({ block: "nearest" });
    if (takesFocus) next.focus({ preventScroll: true });
  }

  #showPhase(): void {
    const attempt = this.#attempt;
    const solution = attempt?.solution;
    setAttributes(find("lesson", HTMLElement), { "data-phase": attempt?.phase ?? false });
    this.#task.hidden = attempt?.phase === "predict";
    this.#showQuestion();
    this.showProgress();
    const [title = "", result = "", insight = ""] = attempt && solution
      ? [this.#praise(attempt.lesson), describeResult(attempt, solution), attempt.lesson.insight]
      : [];
    setAttributes(this.#done, { class: solution === undefined ? "done empty" : "done" });
    setText(find("done-title", HTMLElement), title);
    setText(find("done-result", HTMLElement), result);
    setText(find("lesson-insight", HTMLElement), insight);
    const next = attempt && this.#course.after(attempt.lesson);
    setText(this.#next, `Next: ${next?.title ?? freeWords.title}`);
  }

  #showQuestion(): void {
    const attempt = this.#attempt;
    const isAnswered = attempt?.phase === "experiment" && attempt.answers.length > 0;
    const isOpen = attempt?.phase === "predict" || attempt?.phase === "observe";
    this.#question.hidden = !isAnswered && !isOpen;
    if (attempt === undefined) return;
    const { lesson, answers, phase } = attempt;
    setAttributes(this.#question, { class: `question ${phase}` });
    setText(find("question-lead", HTMLElement), leadOf(attempt, this.#failure));
    setText(find("question-text", HTMLElement), lesson.question);
    const buttons = lesson.choices.map(({ text }) =>
      button({ disabled: answers.includes(text) }, () => this.#answer(text), text)
    );
    find("choices", HTMLElement).replaceChildren(
      ...isOpen ? buttons : [element("p", {}, `You expect: ${answers[0] ?? ""}`)],
    );
  }

  #praise(lesson: Lesson): string {
    const { numbered } = this.#course;
    const number = numbered.indexOf(lesson) + 1;
    return number === 0 ? "Well done!" : `Well done! That was lesson ${number} of ${numbered.length}.`;
  }
}

/** Repeats the right answer, or compares the length of the experiment with the shortest one. */
function describeResult({ lesson, answers }: Attempt, { experiment }: Moment): string {
  const { actionsMin } = lesson;
  if (actionsMin === undefined) {
    return `${answers.length === 1 ? "As you expected" : "The answer"}: ${answers.at(-1)}`;
  }
  const count = countActions(lesson, experiment);
  const yours = `Your experiment has ${count} ${count === 1 ? "action" : "actions"}.`;
  return count > actionsMin
    ? `${yours} It can be done with ${actionsMin}: start again to try.`
    : `${yours} We know no shorter one.`;
}

/** The sentence above the question. `failure` is the message of the check that has failed; empty if none has. */
function leadOf({ phase, answers }: Attempt, failure: string): string {
  if (phase === "predict") return "First, what do you expect?";
  if (phase !== "observe") return "";
  if (failure !== "") return `${answers.length === 0 ? "Found!" : "No, look again:"} ${failure}.`;
  return answers.length === 1
    ? "The task is done, but the run went another way than you expected. Look at what happened."
    : "No, the run shows something else. Look again.";
}

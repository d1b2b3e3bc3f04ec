/** The page that a teacher sees for a student's link: each lesson with its verdict, and the student's experiments. */
import { element, find, setText } from "../../../page/shared/element.ts";
import type { Course } from "../course.ts";
import { type Moment, readLink, writeLink } from "../experiment.ts";
import type { Lesson } from "../lesson.ts";
import { reviewLesson, type Verdict, withNamedBug } from "../review.ts";
import type { Work } from "../work.ts";
import { describeMoment } from "./hand_in.ts";

/** Hides the review, and shows the lab again. */
export function closeReview(): void {
  find("review", HTMLElement).hidden = true;
  find("lab", HTMLElement).hidden = false;
}

/** Shows work in spot of the lab. Runs one solution after the other, and stops if another link is opened. */
export async function showReview(work: Work, course: Course): Promise<void> {
  const { hash } = location;
  const rows = find("verdicts", HTMLElement);
  const summary = find("review-summary", HTMLElement);
  find("review", HTMLElement).hidden = false;
  find("lab", HTMLElement).hidden = true;
  setText(find("review-title", HTMLElement), `Handed in by ${work.name || "a student"}`);
  setText(summary, "Running the experiments again …");
  showExperiments(work.experiments);
  rows.replaceChildren();
  const verdicts = [];
  for (const lesson of course.all) {
    const given = work.lessons.find(({ title }) => title === lesson.title);
    const verdict = reviewLesson(lesson, given);
    verdicts.push(verdict);
    rows.append(row(course.labelOf(lesson), given?.answers[0], describeVerdict(lesson, verdict)));
    // Lets the browser draw, and take clicks.
    await new Promise((resolve) => setTimeout(resolve));
    if (location.hash !== hash) return;
  }
  for (const { title, answers } of work.lessons) {
    if (course.all.some((lesson) => lesson.title === title)) continue;
    rows.append(row(title, answers[0], ["Not checked: this lab has no such lesson"]));
  }
  const solved = verdicts.filter((verdict) => verdict.type === "solved");
  const atOnce = solved.filter(({ tries }) => tries === 1).length;
  setText(
    summary,
    `Solved: ${solved.length} of ${verdicts.length}, ${atOnce} of them with the first answer. ` +
      "This page has run each solution again.",
  );
}

function showExperiments(experiments: Work["experiments"]): void {
  const entries = experiments.map(({ note, link }) => {
    const moment = readLink(link);
    const watch = watchLink(moment, describeMoment(moment));
    return element("li", {}, watch, note === "" ? "" : `: ${note}`);
  });
  find("experiments", HTMLElement).replaceChildren(
    ...entries.length > 0 ? entries : [element("li", { class: "soft" }, "None.")],
  );
}

function row(label: string, firstAnswer: string | undefined, verdict: readonly (Node | string)[]): HTMLTableRowElement {
  const head = element("th", { scope: "row" }, label);
  return element("tr", {}, head, element("td", {}, firstAnswer), element("td", {}, ...verdict));
}

function describeVerdict({ actionsMin }: Lesson, verdict: Verdict): (Node | string)[] {
  switch (verdict.type) {
    case "untouched":
      return [element("span", { class: "soft" }, "Not begun")];
    case "unsolved":
      return ["Not solved"];
    case "unconfirmed":
      return [element("b", { class: "bad" }, "✕ The run does not solve it"), " · ", watchLink(verdict.moment, "watch")];
    case "solved": {
      const { tries, actions, moment } = verdict;
      const shortest = actionsMin === undefined ? "" : ` (the shortest has ${actionsMin})`;
      return [
        element("b", { class: "good" }, tries === 1 ? "✓ Solved" : `✓ Solved at try ${tries}`),
        " · ",
        watchLink(moment, `${actions} ${actions === 1 ? "action" : "actions"}`),
        shortest,
      ];
    }
  }
}

function watchLink(moment: Moment, text: string): HTMLAnchorElement {
  return element("a", { href: `#${writeLink(withNamedBug(moment))}` }, text);
}

/** Prints the results of one program for its student. Everything that a program has printed is untrusted text. */
import { printable } from "../../protocol/records/name.ts";
import { countText } from "../../runtime/counts.ts";
import { filmOf } from "../../teaching/grade/film.ts";
import type { Result } from "../../teaching/grade/grade.ts";
import type { SetupError } from "../../teaching/grade/languages.ts";
import { tellStory } from "../../teaching/grade/story.ts";
import type { Submission } from "../../teaching/grade/submission.ts";
import { type Task, tasks } from "../../teaching/grade/tasks.ts";
import type { CommandContext } from "../context.ts";
import { wrap } from "../flags/help.ts";
import { painterFor, widthOf } from "../output.ts";
import type { LabLinks } from "./lab_links.ts";

const indent = "    ";
const columns = 86;
const titleWidth = widthOf(tasks.map(({ title }) => title));

/** The hint of a task is about its idea, and a request without an answer often has a smaller cause. */
const unansweredHint = "Which message was the server waiting for before it would answer? Look whether it was sent, " +
  "to whom, and with which type.";

/** Prints the goal of each task. */
export function printTasks(context: CommandContext, chosen: readonly Task[]): void {
  for (const task of chosen) {
    context.printExactly(heading(task).trimEnd());
    printParagraph(context, task.goal);
    context.printExactly("");
  }
}

/** Prints the verdict of a task, and for a broken task its reason or its whole story. */
export async function printResult(
  context: CommandContext,
  result: Result,
  { links, tellsStory }: { links: LabLinks; tellsStory: boolean },
): Promise<void> {
  const { green, dim } = painterFor(Deno.stdout);
  const title = heading(result.task);
  if (result.verdict === "skipped") return context.printExactly(title + dim("skipped"));
  if (result.verdict === "holds") {
    return context.printExactly(title + green(`holds in ${countText(result.runs, "run")}`));
  }
  const { task, violation } = result;
  context.printExactly(`${title}BROKEN in run ${result.runs}`);
  if (!tellsStory) return printParagraph(context, violation.text);
  const isAboutTask = violation.rule !== "protocol";
  context.printExactly("");
  if (isAboutTask) printParagraph(context, `The task: ${task.goal}\n`);
  printParagraph(context, `The ${result.isShrunk ? "shortest " : ""}run that breaks it:\n`);
  printBlock(context, tellStory(result));
  printParagraph(context, `What went wrong: ${violation.text}\n`);
  printBlock(context, violation.error?.details ?? []);
  const hint = violation.rule === "answers" ? `${unansweredHint} ${task.hint}` : task.hint;
  if (isAboutTask) printParagraph(context, `A hint: ${hint}\n`);
  const link = await links.shortLinkTo(filmOf(result));
  if (link !== undefined) context.printExactly(`${indent}Watch it step by step: ${link}\n`);
}

/** Prints how many tasks hold. */
export function printSummary(context: CommandContext, { holding, played }: { holding: number; played: number }): void {
  if (holding === tasks.length) {
    context.printExactly("\nAll ten tasks hold. Well done! For rarer cases, add --runs 100 --seed other.");
  } else if (played > 1) context.printExactly(`\n${holding} of ${played} tasks hold.`);
}

/** Prints a text in indented lines. A line break at its end gives an empty line. */
function printParagraph(context: CommandContext, text: string): void {
  for (const line of wrap(plain(text.trimEnd()), columns)) context.printExactly(indent + line);
  if (text.endsWith("\n")) context.printExactly("");
}

/** Prints lines as they are, and an empty line after them. */
function printBlock(context: CommandContext, lines: readonly string[]): void {
  for (const line of lines) context.printExactly(`${indent}  ${plain(line)}`);
  if (lines.length > 0) context.printExactly("");
}

/** Prints why a program cannot be started. */
export function printSetupError({ name }: Submission, { message, details }: SetupError): void {
  console.error(`ring: Cannot start ${printable(name)}. ${plain(message)}`);
  for (const line of details) console.error(plain(line));
}

function heading({ number, title }: Task): string {
  return `${String(number).padStart(2)}  ${title.padEnd(titleWidth)}  `;
}

/** Makes a line safe for a terminal. Stack traces are indented with tabs. */
function plain(line: string): string {
  return printable(line.replaceAll("\t", "    "));
}

/**
 * A teacher's lessons, as a file of plain text (`docs/teaching.md`). Each line is `Field: text`, and `Lesson:` begins a
 * lesson. Lines that are indented further continue the text. There are no quotes and no escapes: text stays as it is.
 */
import { decodeText, isInvalidText } from "../../runtime/text.ts";
import { freshRing, LinkError, type Moment, readLink } from "./experiment.ts";
import { bugHunts } from "./bug_hunts.ts";
import { calmly, type Choice, type Control, type Lesson } from "./lesson.ts";
import { lessons } from "./lessons.ts";
import { answersTo, haveSameFiles, isHeldGone, isSuccess, up } from "./observations.ts";
import { Run } from "./run.ts";
import { ringsOf } from "./view.ts";

/** The largest file, in bytes. */
const fileBytesMax = 200_000;

/** The most lessons in a file, the most answers to a question, and the latest start of a lesson, in milliseconds. */
const lessonsMax = 50;
const choicesMax = 8;
const startMsMax = 300_000;

/** How much of a wrong text an error repeats, in characters. */
const quotedLengthMax = 60;

/** The goals by their sentences. N stands for a number. */
const goals: Readonly<Record<string, (count: number) => Goal>> = {
  "a write is confirmed": () => (run, since) => answersTo(run, "PUT", since).some(isSuccess),
  "a write is confirmed with N copies": (count) => (run, since) =>
    answersTo(run, "PUT", since).some((write) => isSuccess(write) && write.copies === count),
  "a write fails": () => (run, since) => !answersTo(run, "PUT", since).every(isSuccess),
  "a deletion is confirmed": () => (run, since) => answersTo(run, "DELETE", since).some(isSuccess),
  "a read finds the file": () => (run, since) => answersTo(run, "GET", since).some(isSuccess),
  "a read finds no file": () => (run, since) => answersTo(run, "GET", since).some(({ status }) => status === 404),
  "N servers run": (count) => (run) => up(run).length === count,
  "there are N rings": (count) => (run) => ringsOf(run).length === count,
  "a server is considered dead": () => (run) => run.world.servers.some((server) => isHeldGone(run, server)),
  "the servers have the same files": () => haveSameFiles,
  "the servers have different files": () => (run) => up(run).length > 1 && !haveSameFiles(run),
  "a guarantee is broken": () => (run) => run.broken !== undefined,
};

/** The sentences of all goals. */
export const goalSentences: readonly string[] = Object.keys(goals);

/** The words that go with the number 1, and those of the sentences. */
const plurals = [["N copy", "N copies"], ["N server runs", "N servers run"], ["is N ring", "are N rings"]] as const;

const fieldNames = [
  "Lesson",
  "Start",
  "Text",
  "Question",
  "Right",
  "Wrong",
  "Task",
  "Buttons",
  "Done when",
  "Explanation",
] as const;

const buttons: readonly Control[] = ["put", "get", "delete", "kill", "freeze", "links", "part", "mend", "all"];

/** A file of lessons cannot be read. The message names the line, if one line is the cause. */
export class LessonFileError extends Error {
  override readonly name = "LessonFileError";
}

/** One field, with the number of its first line. */
interface Field {
  readonly name: typeof fieldNames[number];
  readonly line: number;
  readonly indent: number;
  text: string;
}

/** The fields of one lesson: its `Lesson:`, and those after it. */
interface Section {
  readonly head: Field;
  readonly fields: Field[];
}

/**
 * Reads a file of lessons.
 *
 * @throws {LessonFileError} for the first mistake.
 */
export function decodeLessons(bytes: Uint8Array): readonly Lesson[] {
  assertFileSize(bytes.length);
  const sections = splitSections(splitFields(decodeText(bytes)));
  const titles = new Set([...lessons, ...bugHunts].map(({ title }) => title));
  return sections.map((section) => {
    const { head } = section;
    if (titles.has(head.text)) {
      throw mistake(head, `there already is a lesson ${quote(head.text)}; choose another title`);
    }
    titles.add(head.text);
    return decodeLesson(section);
  });
}

/**
 * Refuses a file by its size in bytes.
 *
 * @throws {LessonFileError} if it is too large.
 */
export function assertFileSize(size: number): void {
  if (size > fileBytesMax) throw new LessonFileError(`it is larger than ${fileBytesMax / 1000} kB`);
}

function splitFields(text: string): readonly Field[] {
  const fields: Field[] = [];
  for (const [index, whole] of text.split(/\r\n|\r|\n/).entries()) {
    const line = index + 1;
    if (isInvalidText(whole)) throw mistake({ line }, "this is not UTF-8; save the file as plain text in UTF-8");
    const content = whole.trim();
    const indent = whole.length - whole.trimStart().length;
    const last = fields.at(-1);
    if (content === "") continue;
    if (last !== undefined && indent > last.indent) {
      last.text += last.text === "" ? content : ` ${content}`;
    } else if (!content.startsWith("#")) fields.push(decodeField(content, { line, indent }));
  }
  const empty = fields.find(({ text }) => text === "");
  if (empty !== undefined) throw mistake(empty, `"${empty.name}:" needs a text`);
  return fields;
}

function decodeField(content: string, place: Pick<Field, "line" | "indent">): Field {
  const colon = content.indexOf(":");
  const typed = oneSpaced(content.slice(0, Math.max(colon, 0))).toLowerCase();
  const name = fieldNames.find((each) => each.toLowerCase() === typed);
  if (name !== undefined) return { ...place, name, text: content.slice(colon + 1).trim() };
  throw mistake(
    place,
    `${quote(content)} does not begin with a field (${fieldNames.join(":, ")}:). ` +
      "If it continues the line before it, indent it",
  );
}

function splitSections(fields: readonly Field[]): readonly Section[] {
  const sections: Section[] = [];
  for (const field of fields) {
    const section = sections.at(-1);
    if (field.name === "Lesson") sections.push({ head: field, fields: [] });
    else if (section !== undefined) section.fields.push(field);
    else throw mistake(field, 'a lesson begins with "Lesson:" and its title');
    if (sections.length > lessonsMax) {
      throw mistake(field, `a file has at most ${lessonsMax} lessons`);
    }
  }
  if (sections.length > 0) return sections;
  throw new LessonFileError('it has no lesson; begin one with "Lesson:" and its title');
}

function decodeLesson(section: Section): Lesson {
  const start = decodeStart(optional(section, "Start"));
  return {
    ...start,
    title: section.head.text,
    text: optional(section, "Text")?.text ?? "",
    question: required(section, "Question").text,
    choices: decodeChoices(section),
    task: required(section, "Task").text,
    controls: [...decodeButtons(optional(section, "Buttons")), "time"],
    speed: calmly,
    isDone: decodeGoals(section, start),
    insight: optional(section, "Explanation")?.text ?? "",
  };
}

/** Reads a link of the lab, whole or from its `#` on. Actions after its moment are left out. */
function decodeStart(field: Field | undefined): Moment {
  if (field === undefined) return { experiment: freshRing(), at: 0 };
  const link = field.text.slice(field.text.indexOf("#") + 1).replace(/\s/g, "");
  if (!link.split("&").every((part) => /^(ring|copies|seed|bug|do|at)=/.test(part))) {
    throw mistake(field, `${quote(link)} is not a link to a ring in the lab, such as #ring=5`);
  }
  try {
    const { experiment, at } = readLink(link);
    if (at > startMsMax) {
      throw mistake(field, `a lesson starts within the first ${startMsMax / 1000} s of its ring`);
    }
    const actions = experiment.actions.filter((action) => action.at < at);
    if (actions.length === 0 && experiment.actions.length > 0) {
      throw mistake(field, 'the link has actions, but its moment ("at") is before all of them');
    }
    return { experiment: { ...experiment, actions }, at };
  } catch (error) {
    if (!(error instanceof LinkError)) throw error;
    throw mistake(field, `the link cannot be read: ${error.message}`);
  }
}

function decodeChoices(section: Section): readonly Choice[] {
  const right = required(section, "Right");
  const answers = section.fields.filter((field) => field === right || field.name === "Wrong");
  if (answers.length === 1) throw missing(section, "Wrong");
  return answers.map((field, index) => {
    const { text } = field;
    if (index >= choicesMax) throw mistake(field, `a question has at most ${choicesMax} answers`);
    if (answers.findIndex((other) => other.text === text) < index) {
      throw mistake(field, `the answer ${quote(text)} is there twice`);
    }
    return field === right ? { text, holds: () => true } : { text };
  });
}

function decodeButtons(field: Field | undefined): readonly Control[] {
  if (field === undefined) return ["all"];
  return field.text.split(/[\s,;]+/).filter((word) => word !== "").map((word) => {
    const button = buttons.find((each) => each === word.toLowerCase());
    if (button !== undefined) return button;
    throw mistake(field, `there is no button ${quote(word)}; choose from ${buttons.join(", ")}`);
  });
}

/** Reads all `Done when:` of a lesson. Runs the ring until the start, to check that something is left to do. */
function decodeGoals(section: Section, start: Moment): Lesson["isDone"] {
  const fields = section.fields.filter(({ name }) => name === "Done when");
  const [first] = fields;
  if (first === undefined) throw missing(section, "Done when");
  const goals = fields.map((field) => {
    const goal = decodeGoal(oneSpaced(field.text));
    if (goal !== undefined) return goal;
    throw mistake(field, `${quote(field.text)} is not a goal; choose from: ${goalSentences.join("; ")} (N is 1 to 7)`);
  });
  const isDone = (run: Run) => goals.every((goal) => goal(run, start.at));
  const run = new Run(start.experiment);
  run.advance(start.at);
  if (run.isOver) throw mistake(section.head, "a guarantee breaks before this lesson starts");
  if (isDone(run)) throw mistake(first, "this is true at the start, so nothing is left to do");
  return isDone;
}

function optional({ fields }: Section, name: Field["name"]): Field | undefined {
  const [first, second] = fields.filter((field) => field.name === name);
  if (first === undefined || second === undefined) return first;
  throw mistake(second, `this lesson already has "${name}:", in line ${first.line}`);
}

function required(section: Section, name: Field["name"]): Field {
  const field = optional(section, name);
  if (field === undefined) throw missing(section, name);
  return field;
}

function missing({ head, fields }: Section, name: Field["name"]): LessonFileError {
  const isIndented = [head, ...fields].some(({ text }) => text.includes(` ${name}:`));
  const hint = isIndented ? "; a field must not be indented further than the one before it" : "";
  return mistake(head, `the lesson ${quote(head.text)} needs a line "${name}:"${hint}`);
}

function mistake({ line }: Pick<Field, "line">, text: string): LessonFileError {
  return new LessonFileError(`line ${line}: ${text}`);
}

function oneSpaced(text: string): string {
  return text.trim().replace(/\s+/g, " ");
}

function quote(text: string): string {
  return JSON.stringify(text.length > quotedLengthMax ? `${text.slice(0, quotedLengthMax)}…` : text);
}

/** Whether a run has reached a goal. Only answers after `since` count: the start of the lesson, in milliseconds. */
type Goal = (run: Run, since: number) => boolean;

/** Reads the sentence that says when a task is done, in any case and with or without a full stop. */
function decodeGoal(text: string): Goal | undefined {
  const count = /\b[1-7]\b/.exec(text)?.[0];
  const general = text.toLowerCase().replace(/\.$/, "").replace(/\b[1-7]\b/, "N");
  const sentence = plurals.reduce((words, [one, many]) => words.replace(one, many), general);
  return goalSentences.includes(sentence) ? goals[sentence]?.(Number(count)) : undefined;
}

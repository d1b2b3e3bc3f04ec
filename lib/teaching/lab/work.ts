/**
 * A student's work: answers, solutions and own experiments. The browser keeps it as JSON, and a link hands it in:
 * `#work=`, then that JSON, compressed with zlib, in base64url.
 */
import { ignoring } from "../../runtime/errors.ts";
import { packText, unpackText } from "../grade/link_text.ts";
import { LinkError, readLink } from "./experiment.ts";

/** The work on one lesson. */
export interface LessonWork {
  readonly title: string;
  /** All different answers, in the order in which they were first given. */
  readonly answers: readonly string[];
  /** The link of the solution with the fewest actions; empty while the lesson is not solved. */
  readonly link: string;
}

/** An experiment of the student's own. */
export interface NotedExperiment {
  readonly note: string;
  readonly link: string;
}

/** All that a student hands in. Links are the part after `#`. */
export interface Work {
  readonly name: string;
  readonly lessons: readonly LessonWork[];
  readonly experiments: readonly NotedExperiment[];
}

/** The work before the first answer. */
export const noWork: Work = { name: "", lessons: [], experiments: [] };

/** The beginning of a link with work, after `#`. */
export const workPrefix = "work=";

/** The most own experiments, and the longest name and note, in characters. */
export const experimentsMax = 20;
export const nameLengthMax = 100;
export const noteLengthMax = 500;

/** The most lessons in one link, and the largest size of its JSON, in bytes. */
const lessonsMax = 100;
const jsonBytesMax = 2_000_000;

const format = 1;

/** Adds an attempt at a lesson. Earlier answers stay first, and a solution replaces only a longer one. */
export function mergeLesson(work: Work, { title, answers, link }: LessonWork): Work {
  const known = work.lessons.find((lesson) => lesson.title === title);
  const lengthOf = (link: string) => link === "" ? Infinity : readLink(link).experiment.actions.length;
  const merged = {
    title,
    answers: [...new Set([...known?.answers ?? [], ...answers])],
    link: known === undefined || lengthOf(link) < lengthOf(known.link) ? link : known.link,
  };
  return { ...work, lessons: [...work.lessons.filter((lesson) => lesson !== known), merged] };
}

/** Writes work as JSON. */
export function encodeWork(work: Work): string {
  return JSON.stringify({ format, ...work });
}

/**
 * Reads work from JSON.
 *
 * @throws {LinkError} if it is damaged, or has a newer format.
 */
export function decodeWork(json: string): Work {
  const fields = decodeFields(parseJson(json));
  const found = fields.get("format");
  if (typeof found === "number" && found > format) {
    throw new LinkError("It was made by a newer version of the lab");
  }
  const lessons = decodeList(fields.get("lessons")).map(decodeFields).map((lesson) => ({
    title: decodeText(lesson.get("title")),
    answers: decodeList(lesson.get("answers")).map(decodeText),
    link: decodeLink(lesson.get("link")),
  }));
  const experiments = decodeList(fields.get("experiments")).map(decodeFields).map((each) => ({
    note: decodeText(each.get("note")),
    link: decodeLink(each.get("link")),
  }));
  return { name: decodeText(fields.get("name")), lessons, experiments };
}

/** Writes the part after `#` of the link that hands work in. */
export async function writeWorkLink(work: Work): Promise<string> {
  return workPrefix + await packText(encodeWork(work));
}

/**
 * Reads the part after `#` of a link that begins with {@linkcode workPrefix}.
 *
 * @throws {LinkError} if it is cut off or damaged, or exceeds a limit.
 */
export async function readWorkLink(text: string): Promise<Work> {
  // Mail programs break long links into lines, and take the full stop after a link for a part of it.
  const letters = text.slice(workPrefix.length).replace(/%0A|%0D|%20|\s|[.,;)]+$/gi, "");
  const json = await unpackText(letters, jsonBytesMax);
  if (json === "damaged") throw damaged();
  if (json === "tooLong") throw new LinkError(`It contains more than ${jsonBytesMax / 1e6} MB`);
  const work = decodeWork(json.text);
  if (work.lessons.length > lessonsMax || work.experiments.length > experimentsMax) {
    throw new LinkError(`It has more than ${lessonsMax} lessons or ${experimentsMax} experiments`);
  }
  return work;
}

function parseJson(json: string): unknown {
  const value: unknown = ignoring([SyntaxError], () => JSON.parse(json));
  if (value === undefined) throw damaged();
  return value;
}

function decodeFields(value: unknown): ReadonlyMap<string, unknown> {
  if (typeof value !== "object" || value === null) throw damaged();
  return new Map(Object.entries(value));
}

function decodeList(value: unknown): readonly unknown[] {
  if (!Array.isArray(value)) throw damaged();
  return value;
}

function decodeText(value: unknown): string {
  if (typeof value !== "string") throw damaged();
  return value;
}

function decodeLink(value: unknown): string {
  const link = decodeText(value);
  readLink(link);
  return link;
}

function damaged(): LinkError {
  return new LinkError("It is cut off or damaged. Ask for the whole link again");
}

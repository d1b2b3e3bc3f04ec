/**
 * A student's work: answers, solutions and own experiments. The browser keeps it as JSON, and a link hands it in:
 * `#work=`, then that JSON, compressed with zlib, in base64url.
 */
import { listOf, objectOf, type Reader, textThat } from "../../protocol/field.ts";
import { parseFields } from "../../protocol/wire/frame.ts";
import { ProtocolError } from "../../protocol/wire/protocol_error.ts";
import { ignoring } from "../../runtime/errors.ts";
import { packText, unpackText } from "../grade/link_text.ts";
import { LinkError, readLink } from "./experiment.ts";

const readText = textThat(() => true, "text");

/** Reads the part of a link after `#`. Throws a {@linkcode LinkError} if it is no link of the lab. */
const readValidLink: Reader<string> = textThat((text) => readLink(text) !== undefined, "a link");

/** The work on one lesson. */
export type LessonWork = ReturnType<typeof readLesson>;
const readLesson = objectOf({
  title: readText,
  /** All different answers, in the order in which they were first given. */
  answers: listOf(readText, Infinity),
  /** The link of the solution with the fewest actions; empty while the lesson is not solved. */
  link: readValidLink,
});

/** An experiment of the student's own. */
export type NotedExperiment = ReturnType<typeof readExperiment>;
const readExperiment = objectOf({ note: readText, link: readValidLink });

/** All that a student hands in. */
export type Work = ReturnType<typeof readWork>;
const readWork = objectOf({
  name: readText,
  lessons: listOf(readLesson, Infinity),
  experiments: listOf(readExperiment, Infinity),
});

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
  const fields = parseFields(json);
  if (typeof fields.format === "number" && fields.format > format) {
    throw new LinkError("It was made by a newer version of the lab");
  }
  const work = ignoring([ProtocolError], () => readWork(fields, "the work"));
  if (work === undefined) throw damaged();
  return work;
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

function damaged(): LinkError {
  return new LinkError("It is cut off or damaged. Ask for the whole link again");
}

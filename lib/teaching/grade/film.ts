/**
 * A film: a run that breaks a rule, as the lab shows it. A link contains the whole film after `#run=`, as compressed
 * JSON in base64url. So it opens without the student's program. This module also runs in browsers.
 */
import { ignoring } from "../../runtime/errors.ts";
import { quote } from "./checks.ts";
import type { Failure } from "./grade.ts";
import { packText, unpackText } from "./link_text.ts";
import { circleOf } from "./plan.ts";
import { shorten, typeText } from "./protocol.ts";
import { linesOf } from "./story.ts";
import type { Task } from "./tasks.ts";

/** The beginning of the fragment of a link to a film, with the version of the format. */
export const filmPrefix = "run=";
const version = "1.";

/** How many lines, messages and states a film has at most. Of more, it keeps the first and the last ones. */
const rowsMax = 2_000;

/** The largest film that is unpacked, in bytes. */
const bytesMax = 8_000_000;

/** A film. Its lists have tuples, which keep a link short. Times are virtual milliseconds. */
export interface Film {
  readonly title: string;
  readonly goal: string;
  /** The violation, which happens at `endsAt`. */
  readonly verdict: string;
  readonly endsAt: number;
  /** In the order of the circle. `diesAt` is after the end for a server that survives. */
  readonly servers: readonly (readonly [name: string, startsAt: number, diesAt: number])[];
  /** The times in which these servers are cut off from the others. */
  readonly cuts: readonly (readonly [startsAt: number, endsAt: number, servers: string])[];
  /** `topic` is empty unless the line is about a message or a note. */
  readonly lines: readonly (readonly [at: number, text: string, topic: string])[];
  readonly messages: readonly (readonly [from: string, to: string, type: string, sentAt: number, endsAt: number])[];
  /** `next` is empty if the server names none. */
  readonly states: readonly (readonly [at: number, server: string, next: string, files: string])[];
}

/** The types of the fields of a film, and of the columns of its lists. */
const shape: Readonly<Record<keyof Film, string | readonly string[]>> = {
  title: "string",
  goal: "string",
  verdict: "string",
  endsAt: "number",
  servers: ["string", "number", "number"],
  cuts: ["number", "number", "string"],
  lines: ["number", "string", "string"],
  messages: ["string", "string", "string", "number", "number"],
  states: ["number", "string", "string", "string"],
};

/** A link has no valid film. The message is for the user. */
export class FilmError extends Error {
  override readonly name = "FilmError";
}

/** Makes the film of a broken task. */
export function filmOf(failure: Failure & { readonly task: Task }): Film {
  const { task, recording, violation } = failure;
  const events = recording.events.slice(0, violation.moment.index + 1);
  const endsAt = violation.moment.at;
  const starts = events.filter((event) => event.kind === "start");
  const cuts = events.filter((event) => event.kind === "cut");
  const timeOf = (kind: "start" | "kill", name: string) =>
    events.find((event) => event.kind === kind && event.server === name)?.at ?? endsAt + 1;
  const messages = events.flatMap((event) => event.kind === "send" ? [event.message] : []);
  const states = failure.states.filter((event) => event.kind === "state").filter(({ at }) => at <= endsAt);
  return {
    title: `Task ${task.number}: ${task.title}`,
    goal: task.goal.replaceAll("`", ""),
    verdict: violation.text,
    endsAt,
    servers: circleOf(starts).map((name) => [name, timeOf("start", name), timeOf("kill", name)]),
    cuts: cuts.map(({ at, ms, servers }) => [at, at + ms, servers.join(", ")]),
    lines: clip(linesOf(failure)).map(({ at, text, topic = "" }) => [at, text, topic]),
    messages: clip(messages).map((
      sent,
    ) => [sent.from, sent.to, typeText(sent.body["type"]), sent.sentAt, sent.arrivesAt]),
    states: clip(states).map(({ at, server, state }) => {
      const files = state.files.map(([name, text]) => `${name} ${quote(text)}`);
      return [at, server, shorten(state.next ?? ""), files.join(", ")];
    }),
  };
}

function clip<Row>(rows: readonly Row[]): readonly Row[] {
  return rows.length <= rowsMax ? rows : rows.toSpliced(rowsMax / 2, rows.length - rowsMax);
}

/** Encodes a film as the fragment of a link, without the `#`. */
export async function encodeFilm(film: Film): Promise<string> {
  return filmPrefix + version + await packText(JSON.stringify(film));
}

/**
 * Decodes the fragment of a link.
 *
 * @throws {FilmError} if it is damaged, or from another release.
 */
export async function decodeFilm(fragment: string): Promise<Film> {
  if (!fragment.startsWith(filmPrefix + version)) {
    throw new FilmError("This link was made by another version of ring grade than this lab.");
  }
  const json = await unpackText(fragment.slice((filmPrefix + version).length), bytesMax);
  const film: unknown = typeof json === "string" ? undefined : ignoring([SyntaxError], () => JSON.parse(json.text));
  if (isFilm(film)) return film;
  throw new FilmError("This link is damaged. Perhaps only a part of it was copied.");
}

function isFilm(value: unknown): value is Film {
  if (typeof value !== "object" || value === null) return false;
  const fields = new Map<string, unknown>(Object.entries(value));
  return Object.entries(shape).every(([name, type]) => {
    const field = fields.get(name);
    if (typeof type === "string") return typesOf([field]) === type;
    return Array.isArray(field) && field.length <= rowsMax &&
      field.every((row) => Array.isArray(row) && typesOf(row) === type.join());
  });
}

function typesOf(values: readonly unknown[]): string {
  return values.map((value) => typeof value).join();
}

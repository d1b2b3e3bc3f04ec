/**
 * An experiment: a ring, the actions on it with their times, and the moment to look at. A link contains all of it, and
 * replaying it always gives the same result.
 */
import { ignoring } from "../../runtime/errors.ts";
import { type Action, actionTypes, itemLengthMax, serversMax } from "./action.ts";
import { type SeedKind, seedKinds } from "../../simulator/seed_kinds.ts";
import { findBug, huntedBugs } from "./bugs.ts";

/** The most actions in one experiment. */
export const actionsMax = 500;

/** The latest moment, in milliseconds after the start. */
export const timeMsMax = 3_600_000;

/** An action and its time, in whole milliseconds after the start. */
export interface TimedAction {
  readonly at: number;
  readonly action: Action;
}

/** A ring that the user controls, or a seed, which the simulator plays with its own random faults. */
export type Subject = {
  readonly type: "ring";
  readonly servers: number;
  /** How many servers have to store a write. */
  readonly minCopies: number;
} | {
  readonly type: "seed";
  readonly kind: SeedKind;
  /** Which of its faults are injected, by their numbers; all if absent. */
  readonly faults?: readonly number[];
};

export interface Experiment {
  readonly subject: Subject;
  /** The seed of all random numbers. */
  readonly seed: number;
  /** The planted bug, as {@linkcode findBug} takes it; empty for none. */
  readonly bug: string;
  /** Sorted by time. */
  readonly actions: readonly TimedAction[];
}

/** A new ring without any actions. */
export function freshRing(servers = 4, minCopies = 1): Experiment {
  return { subject: { type: "ring", servers, minCopies }, seed: 1, bug: "", actions: [] };
}

/** A link cannot be read. */
export class LinkError extends Error {
  override readonly name = "LinkError";
}

/** The contents of a link: an experiment, and a moment of it in milliseconds. */
export interface Moment {
  readonly experiment: Experiment;
  readonly at: number;
}

/** Writes the part of a link after `#`. */
export function writeLink({ experiment, at }: Moment): string {
  const { subject, seed, bug, actions } = experiment;
  const parts = subject.type === "ring"
    ? [`ring=${subject.servers}`, ...(subject.minCopies > 1 ? [`copies=${subject.minCopies}`] : [])]
    : [`sim=${subject.kind}`, ...(subject.faults === undefined ? [] : [`faults=${subject.faults.join() || "none"}`])];
  const words = actions.map(({ at, action: { type, server, object } }) => {
    // `~` separates actions, and a name typed by a person may contain it.
    const ending = object === "" ? [] : [encodeURIComponent(object).replaceAll("~", "%7E")];
    return [at, type, ...(server === "" && object === "" ? [] : [server]), ...ending].join(".");
  });
  return [
    ...parts,
    `seed=${seed}`,
    ...(bug === "" ? [] : [`bug=${bug}`]),
    ...(words.length === 0 ? [] : [`do=${words.join("~")}`]),
    `at=${at}`,
  ].join("&");
}

/**
 * Reads the part of a link after `#`.
 *
 * @throws {LinkError} if it is damaged, or exceeds a limit of the lab.
 */
export function readLink(text: string): Moment {
  const fields = new Map(
    text.split("&").map((part) => {
      const at = part.indexOf("=");
      return [part.slice(0, at), part.slice(at + 1)];
    }),
  );
  const number = (name: string, { least = 0, most, absent }: { least?: number; most: number; absent: string }) =>
    readNumber(name, fields.get(name) ?? absent, { least, most });
  const bug = fields.get("bug") ?? "";
  if (bug !== "" && findBug(bug) === undefined) {
    throw new LinkError(`There is no planted bug "${bug}"; the hidden ones are 1 to ${huntedBugs.length}`);
  }
  const servers = number("ring", { least: 1, most: serversMax, absent: "4" });
  const subject: Subject = fields.has("sim")
    ? readSeed(fields)
    : { type: "ring", servers, minCopies: number("copies", { least: 1, most: servers, absent: "1" }) };
  const seed = number("seed", { most: Number.MAX_SAFE_INTEGER, absent: "1" });
  const words = fields.get("do")?.split("~") ?? [];
  if (words.length > actionsMax) {
    throw new LinkError(`It has more than ${actionsMax} actions`);
  }
  if (words.length > 0 && subject.type === "seed") {
    throw new LinkError("A run of the simulator (sim) cannot contain actions (do)");
  }
  const actions = words.map(readAction).sort((a, b) => a.at - b.at);
  const at = number("at", { most: timeMsMax, absent: "0" });
  return { experiment: { subject, seed, bug, actions }, at };
}

function readSeed(fields: ReadonlyMap<string, string>): Subject {
  const kind = seedKinds.find((each) => each === fields.get("sim"));
  if (kind === undefined) throw new LinkError(`"sim" must be one of ${seedKinds.join(", ")}`);
  const faults = fields.get("faults");
  if (faults === undefined) return { type: "seed", kind };
  const numbers = faults === "none" ? [] : faults.split(",");
  return { type: "seed", kind, faults: numbers.map((text) => readNumber("faults", text, { least: 0, most: 1000 })) };
}

/**
 * Reads the field `name` of a link as a whole number.
 *
 * @throws {LinkError} if it is none, or out of bounds.
 */
export function readNumber(name: string, text: string, { least, most }: { least: number; most: number }): number {
  const number = /^\d{1,16}$/.test(text) ? Number(text) : NaN;
  if (number >= least && number <= most) return number;
  throw new LinkError(`"${name}" must be a number from ${least} to ${most}, not "${text}"`);
}

function readAction(word: string): TimedAction {
  const [at = "", name = "", server = "", ...rest] = word.split(".");
  const type = actionTypes.find((each) => each === name);
  const object = ignoring([URIError], () => decodeURIComponent(rest.join(".")));
  const isValid = type !== undefined && /^[A-G]{0,7}$/.test(server) &&
    object !== undefined && object.length <= itemLengthMax;
  if (!isValid) throw new LinkError(`"${word}" is not an action of the lab`);
  return { at: readNumber("do", at, { least: 0, most: timeMsMax }), action: { type, server, object } };
}

/**
 * The goal of the bad day, and its table.
 *
 * No visitor of a running server may get an error or a wrong page. None may wait over a second longer than the visitors
 * of Caddy at that moment, except that a wait of up to 3 s is allowed while two servers meet again.
 */
import type { Visit, Wave } from "./visitors.ts";

const extraWaitMsMax = 1000;
const meetingWaitMsMax = 3000;

/** How many of the first failed requests, and of the first slow ones, are listed for a scene. */
const examplesMax = 3;

/** A period of a scene in which two servers meet again. */
export interface Meeting {
  readonly fromMs: number;
  readonly untilMs: number;
}

/** Everything that was recorded in a scene. */
export interface Outcome {
  readonly name: string;
  readonly waves: readonly Wave[];
  readonly meetings: readonly Meeting[];
  /** The course of the scene, with the evidence of its trouble. */
  readonly events: readonly { readonly atMs: number; readonly text: string }[];
  /** The time from the start of a server to the end of its first round. */
  readonly firstRoundMs?: number;
  /** The reason why the scene could not be played to its end. */
  readonly error?: string;
}

type TimedVisit = Visit & Pick<Wave, "atMs">;

/** Whether a scene was played to its end, and no visitor of ring has failed or waited too long. */
export function meetsGoal(outcome: Outcome): boolean {
  return outcome.error === undefined && !visitsOf(outcome, "ring").some(hasFailed) && findSlow(outcome).length === 0;
}

/** Returns a Markdown table, and below it the course and the first failures of each scene. */
export function formatReport(outcomes: readonly Outcome[]): string {
  const head = [
    ...["scene", "ring: requests", "failed", "longest", "too slow"],
    ...["Caddy: requests", "failed", "longest", "first 200", "goal"],
  ];
  const rows = outcomes.map(formatRow);
  const widths = head.map((title, column) => Math.max(title.length, ...rows.map((row) => row[column]?.length ?? 0)));
  const table = [head, widths.map((width) => "-".repeat(width)), ...rows].map((cells) =>
    `| ${cells.map((cell, column) => cell.padEnd(widths[column] ?? 0)).join(" | ")} |`
  );
  return [...table, ...outcomes.flatMap(formatCourse)].join("\n");
}

/** Returns the right answers of ring that came too late. */
function findSlow({ waves, meetings }: Outcome): readonly TimedVisit[] {
  return waves.flatMap(({ atMs, ring, caddy }) => {
    const isMeeting = meetings.some(({ fromMs, untilMs }) => fromMs <= atMs && atMs <= untilMs);
    const waitMsMax = Math.max(longestWait(caddy) + extraWaitMsMax, isMeeting ? meetingWaitMsMax : 0);
    return ring.filter((visit) => !hasFailed(visit) && visit.waitMs > waitMsMax).map((visit) => ({ ...visit, atMs }));
  });
}

function formatRow(outcome: Outcome): readonly string[] {
  const { name, firstRoundMs, error } = outcome;
  return [
    name,
    ...formatFigures(visitsOf(outcome, "ring")),
    `${findSlow(outcome).length}`,
    ...formatFigures(visitsOf(outcome, "caddy")),
    firstRoundMs === undefined ? "" : formatSeconds(firstRoundMs),
    error !== undefined ? "NOT PLAYED" : meetsGoal(outcome) ? "met" : "MISSED",
  ];
}

function formatFigures(visits: readonly Visit[]): readonly string[] {
  return [`${visits.length}`, `${visits.filter(hasFailed).length}`, formatSeconds(longestWait(visits))];
}

function formatCourse(outcome: Outcome): readonly string[] {
  const failed = (["ring", "caddy"] as const).map((side) => visitsOf(outcome, side).filter(hasFailed));
  const examples = [...failed, findSlow(outcome)].flatMap(chooseExamples).map((visit) => {
    const { atMs, server, path, status, waitMs, fault = "too slow" } = visit;
    return { atMs, text: `! ${server} ${path}: ${status} after ${formatSeconds(waitMs)}, ${fault}` };
  });
  const lines = [...outcome.events, ...examples].sort((a, b) => a.atMs - b.atMs)
    .map(({ atMs, text }) => `${formatSeconds(atMs).padStart(10)}  ${text}`);
  if (outcome.error !== undefined) lines.push(`  ${outcome.error}`);
  return lines.length === 0 ? [] : ["", outcome.name, ...lines];
}

/** Chooses the first few visits, the first of each server with each fault, the longest, and the last one. */
function chooseExamples(visits: readonly TimedVisit[]): readonly TimedVisit[] {
  const kinds = Map.groupBy(visits, ({ server, fault }) => `${server} ${fault}`);
  const firsts = [...kinds.values()].flatMap((kind) => kind.slice(0, 1));
  const longest = visits.toSorted((a, b) => b.waitMs - a.waitMs).slice(0, 1);
  return [...new Set([...visits.slice(0, examplesMax), ...firsts, ...longest, ...visits.slice(-1)])];
}

function visitsOf({ waves }: Outcome, side: "ring" | "caddy"): readonly TimedVisit[] {
  return waves.flatMap((wave) => wave[side].map((visit) => ({ ...visit, atMs: wave.atMs })));
}

function hasFailed({ fault }: Visit): boolean {
  return fault !== undefined;
}

function longestWait(visits: readonly Visit[]): number {
  return visits.reduce((longest, { waitMs }) => Math.max(longest, waitMs), 0);
}

function formatSeconds(milliseconds: number): string {
  return `${(milliseconds / 1000).toFixed(2)} s`;
}

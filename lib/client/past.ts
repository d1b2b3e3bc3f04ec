/** Reads the past of a ring, page by page: its log, the versions of a file, and the plans that bring them back. */
import { commandTime } from "../protocol/records/command_id.ts";
import type { ClientAnswer, ClientRequest, LoggedCommand, PlanAnswer, PlannedStep } from "../protocol/requests.ts";
import { logNamesMax } from "../protocol/wire/history_messages.ts";
import type { FileRecord } from "../ring/file_record.ts";
import { refusal } from "./answer.ts";
import { assertFewEnough } from "./files_limit.ts";
import type { Pipeline } from "./pipeline.ts";

/** The undo of a command, or the state of a file or a folder at some time. */
export type Planned = { readonly undo: string; readonly lost?: true; readonly ageMs?: number } | {
  readonly prefix: string;
  readonly at: number;
  readonly partial?: true;
  readonly withLogs?: true;
  readonly follows?: true;
  readonly withFolders?: true;
};

/** How long to look for files that an undo could not bring back, in milliseconds. */
const lostMsMax = 2000;

/** The steps that undo a command, or restore files. */
export interface Plan {
  readonly steps: readonly PlannedStep[];
  /** The ID of the command that the steps undo. */
  readonly command?: string;
  /** The writes of that command. */
  readonly undone?: LoggedCommand;
  /** The ID of another command that the user may mean. */
  readonly rival?: string;
  /** Present if the command has deployed a site: its folder. All steps then have to be one deploy. */
  readonly site?: string;
}

export interface PlanOptions {
  /** The purpose of the plan, for error messages: for example `get "a.css"`. */
  readonly purpose?: string | undefined;
  /** Gets each page, before the next one is requested. */
  readonly onPage?: ((page: PlanAnswer) => Promise<void>) | undefined;
}

/** See `RingClient.log`. */
export async function* readLog(
  pipeline: Pipeline,
  { limit = Infinity }: { readonly limit?: number } = {},
): AsyncGenerator<LoggedCommand, void, void> {
  const seen = new Set<string>();
  const pages = pagesOf((before) =>
    pipeline.expect({ type: "LOG", ...(limit < Infinity && { limit: limit - seen.size }), ...(before && { before }) })
  );
  for await (const { commands } of pages) {
    for (const command of commands) {
      // A long command may be on several pages. Only its first entry is returned.
      const key = command.id || `${command.until}`;
      if (!seen.has(key) && seen.size < limit) yield command;
      seen.add(key);
    }
    if (seen.size >= limit) return;
  }
}

/** See `RingClient.versions`. */
export async function* readVersions(
  pipeline: Pipeline,
  query: { readonly item: string; readonly earlier?: true; readonly anywhere?: true },
): AsyncGenerator<FileRecord, void, void> {
  const pages = pagesOf((before) => pipeline.expect({ type: "VERSIONS", ...query, ...(before && { before }) }));
  for await (const { records } of pages) yield* records;
}

/** See `RingClient.plan`. */
export async function readPlan(
  pipeline: Pipeline,
  { what, purpose, onPage }: PlanOptions & { what: Planned },
): Promise<Plan> {
  let count = 0;
  const pages = await Array.fromAsync(pagesOfPlan(pipeline, { what, purpose }), async (page) => {
    assertFewEnough(count += page.steps.length);
    await onPage?.(page);
    return page;
  });
  const command = pages.at(-1)?.command;
  const undone = pages.flatMap(({ undone }) => undone ?? []);
  return {
    steps: pages.flatMap(({ steps }) => steps),
    ...(command === undefined ? {} : { command }),
    ...(pages[0]?.rival && { rival: pages[0].rival }),
    ...(pages[0]?.site !== undefined && { site: pages[0].site }),
    ...(undone.length === 0 ? {} : { undone: undone.reduce(joinWrites) }),
  };
}

async function* pagesOfPlan(
  pipeline: Pipeline,
  { what, purpose }: { what: Planned; purpose?: string | undefined },
): AsyncGenerator<PlanAnswer, void, void> {
  let command: string | undefined;
  for (let after: string | undefined = ""; after !== undefined;) {
    // `undo` may be only the beginning of an ID. The first answer has the whole ID.
    const wanted = "undo" in what ? { ...what, undo: command ?? what.undo } : what;
    const request: ClientRequest = { type: "PLAN", ...wanted, after };
    const answer: ClientAnswer = await pipeline.ask(request);
    if (answer.type !== "PLAN" || answer.status !== 200) {
      throw refusal(answer, request, purpose);
    }
    yield answer;
    command = answer.command;
    after = answer.next;
  }
}

/** See `RingClient.findLost`. */
export async function readLost(pipeline: Pipeline, command: string): Promise<readonly string[]> {
  const end = performance.now() + lostMsMax;
  const ageMs = Math.max(0, Date.now() - commandTime(command));
  const found: string[] = [];
  const what = { undo: command, lost: true, ageMs } as const;
  for await (const { steps } of pagesOfPlan(pipeline, { what })) {
    for (const { item, lost } of steps) if (lost) found.push(item);
    if (performance.now() > end) break;
  }
  return found;
}

/** Joins two parts of a command; `older` has its earlier writes. */
function joinWrites(newer: LoggedCommand, older: LoggedCommand): LoggedCommand {
  const [move, other] = [newer.move, older.move].filter((move) => move !== undefined);
  const files = (move?.files ?? 0) + (other && other.from === move?.from && other.to === move.to ? other.files : 0);
  return {
    ...older,
    ...(move && { moved: (newer.moved ?? 0) + (older.moved ?? 0), move: { ...move, files } }),
    until: newer.until,
    put: newer.put + older.put,
    deleted: newer.deleted + older.deleted,
    names: [...older.names, ...newer.names].slice(0, logNamesMax),
  };
}

/** Asks for one page after the other, until one names no next page. */
export async function* pagesOf<Page extends { readonly next?: string }>(
  ask: (after: string) => Promise<Page>,
): AsyncGenerator<Page, void, void> {
  for (let after: string | undefined = ""; after !== undefined;) {
    const page: Page = await ask(after);
    yield page;
    after = page.next;
  }
}

/** The checks of a recorded run. Each finds the first violation of one rule, and describes it for the student. */
import { circleOf } from "./plan.ts";
import { type ProgramError, type Request, shorten, typeText } from "./protocol.ts";
import { type Exchange, type Moment, type Recording, timeText } from "./recording.ts";
import { answerMsMax } from "./run.ts";

/** How many messages a server may send to other servers in the second before the final requests. */
export const idleMessagesMax = 10;

/** The names of the rules. Scripts read them in the output of `--json`. */
export type Rule = "protocol" | "answers" | "reads" | "kept" | "agree" | "circle" | "order" | "quiet";

/** A broken rule. */
export interface Violation {
  readonly rule: Rule;
  /** The event that shows the violation. */
  readonly moment: Moment;
  /** One or two sentences. */
  readonly text: string;
  /** The final requests that show the violation. The story leaves out the others. */
  readonly evidence: readonly Exchange[];
  /** Only for the rule `protocol`. */
  readonly error?: ProgramError;
}

/** Finds the first violation of a rule. */
export type Check = (recording: Recording) => Violation | undefined;

/** An exchange with a request of this type. */
type Asked<Type> = Exchange & { readonly request: Extract<Request, { type: Type }> };

/** The same, with its answer. */
type Answered<Type> = Asked<Type> & Required<Pick<Exchange, "answer">>;

/** Finds the first violation of these checks, or of the two rules that apply to every run. */
export function findViolation(recording: Recording, checks: readonly Check[]): Violation | undefined {
  for (const check of [findEarlyEnd, ...checks]) {
    const violation = check(recording);
    if (violation !== undefined) return violation;
  }
  return undefined;
}

/** Servers follow the protocol, and answer every request in time. */
function findEarlyEnd({ events }: Recording): Violation | undefined {
  const last = events.at(-1);
  const moment = { at: last?.at ?? 0, index: events.length - 1 };
  if (last?.kind === "error") {
    const { server, error } = last;
    return { rule: "protocol", moment, text: `${server} ${error.message}`, evidence: [], error };
  }
  if (last?.kind !== "timeout") return undefined;
  const { client, server, request } = last.exchange;
  const text = `${client} has waited ${answerMsMax / 1000} seconds for ${server} to answer ` +
    `${requestText(request)}.`;
  return { rule: "answers", moment, text, evidence: [last.exchange] };
}

/**
 * A GET returns the last confirmed PUT, or a PUT that overlaps with that PUT or with the GET. A file is a regular
 * register in Lamport's terms.
 */
export function checkReads(recording: Recording): Violation | undefined {
  for (const get of answered(recording, "GET")) {
    const puts = putsBefore(recording, get);
    const confirmed = puts.filter((put) => isBefore(put, get));
    const allowed = puts.filter((put) => !confirmed.some((later) => isBefore(put, later)));
    const { text } = get.answer;
    const isAllowed = text === null ? confirmed.length === 0 : allowed.some(({ request }) => request.text === text);
    if (!isAllowed) return wrongRead("reads", { get, puts });
  }
  return undefined;
}

/** In the end, a file with a confirmed PUT exists, with a text that a client has written. */
export function checkKept(recording: Recording): Violation | undefined {
  for (const get of answered(recording, "GET").filter(({ isFinal }) => isFinal)) {
    const puts = putsBefore(recording, get);
    const { text } = get.answer;
    const isKept = text === null
      ? !puts.some((put) => isBefore(put, get))
      : puts.some(({ request }) => request.text === text);
    if (!isKept) return wrongRead("kept", { get, puts });
  }
  return undefined;
}

function wrongRead(rule: Rule, { get, puts }: { get: Answered<"GET">; puts: readonly Asked<"PUT">[] }): Violation {
  const { server, request: { name }, answer } = get;
  const isWritten = answer.text === null || puts.some(({ request }) => request.text === answer.text);
  const last = puts.findLast((put) => isBefore(put, get));
  const got = answer.text === null ? `says that there is no ${name}` : `returns ${quote(answer.text)} for ${name}`;
  const expected = isWritten && last?.answer !== undefined
    ? `${last.server} had confirmed ${quote(last.request.text)} at ${timeText(last.answer.at)}`
    : "no client has written that in this run";
  const text = `At ${timeText(answer.at)} ${server} ${got}, but ${expected}.`;
  return { rule, moment: answer, text, evidence: [get] };
}

/** In the end, all servers have the same files. */
export function checkAgree(recording: Recording): Violation | undefined {
  const gets = answered(recording, "GET").filter(({ isFinal }) => isFinal);
  for (const get of gets) {
    const { name } = get.request;
    const first = gets.find(({ request }) => request.name === name) ?? get;
    if (first.answer.text === get.answer.text) continue;
    const version = ({ answer, server }: Answered<"GET">) =>
      `${answer.text === null ? "missing" : quote(answer.text)} at ${server}`;
    const text = `In the end, ${name} is ${version(first)}, but ${version(get)}.`;
    return { rule: "agree", moment: lastAnswer([first, get]), text, evidence: [first, get] };
  }
  return undefined;
}

/** In the end, the way from each server to its next server visits all live servers, and returns to the first. */
export function checkCircle(recording: Recording): Violation | undefined {
  const evidence = answered(recording, "NEXT");
  const next = new Map(evidence.map(({ server, answer }) => [server, answer.text]));
  const live = [...next.keys()];
  const way: string[] = [];
  let name = live[0] ?? null;
  for (; name !== null && next.has(name) && !way.includes(name); name = next.get(name) ?? null) {
    way.push(name);
  }
  const missing = live.filter((server) => !way.includes(server));
  if (name === (live[0] ?? null) && missing.length === 0) return undefined;
  const end = name === null
    ? `, and ${way.at(-1)} names no next server.`
    : !next.has(name)
    ? ` → ${shorten(name)}, which is not a live server.`
    : missing.length === 0
    ? ` → ${name}. It never returns to ${way[0]}.`
    : ` → ${name}. It never reaches ${missing.join(" or ")}.`;
  const text = `The way along NEXT is ${way.join(" → ")}${end}`;
  return { rule: "circle", moment: lastAnswer(evidence), text, evidence };
}

/** In the end, each server is where it was told to join. */
export function checkOrder(recording: Recording): Violation | undefined {
  const circle = circleOf(recording.events.filter((event) => event.kind === "start"));
  const evidence = answered(recording, "NEXT");
  for (const { server, answer } of evidence) {
    if (answer.text === circle[(circle.indexOf(server) + 1) % circle.length]) continue;
    const text = `The circle should be ${[...circle, circle[0]].join(" → ")}, ` +
      `but ${server} says that ${answer.text} is next.`;
    return { rule: "order", moment: lastAnswer(evidence), text, evidence };
  }
  return undefined;
}

/** The servers are almost silent at the end of the pause. */
export function checkQuiet({ events, exchanges }: Recording): Violation | undefined {
  const end = exchanges.find(({ isFinal }) => isFinal)?.asked;
  if (end === undefined) return undefined;
  const messages = events.flatMap((event) =>
    event.kind === "send" && event.at >= end.at - 1_000 && event.at < end.at ? [event.message] : []
  );
  for (const [server, sent] of Map.groupBy(messages, ({ from }) => from)) {
    if (sent.length <= idleMessagesMax) continue;
    const types = [...Map.groupBy(sent, ({ body }) => typeText(body["type"]))].map(([type, { length }]) =>
      `${length} × ${type}`
    );
    const text = `Long after the last request, ${server} still sends ${sent.length} messages ` +
      `in a second (${shorten(types.join(", "))}). At most ${idleMessagesMax} are allowed.`;
    return { rule: "quiet", moment: end, text, evidence: [] };
  }
  return undefined;
}

/** Formats a request: `PUT cat.txt "red"`. */
export function requestText(request: Request): string {
  if (request.type === "NEXT") return "NEXT";
  return request.type === "GET" ? `GET ${request.name}` : `PUT ${request.name} ${quote(request.text)}`;
}

/** Formats the text of a file. */
export function quote(text: string): string {
  return JSON.stringify(shorten(text, 40));
}

function answered<Type extends Request["type"]>({ exchanges }: Recording, type: Type): Answered<Type>[] {
  return exchanges.filter((exchange): exchange is Answered<Type> =>
    exchange.request.type === type && exchange.answer !== undefined
  );
}

/** The PUTs of the same file that began before a GET was answered. */
function putsBefore({ exchanges }: Recording, get: Answered<"GET">): readonly Asked<"PUT">[] {
  return exchanges.filter((put): put is Asked<"PUT"> =>
    put.request.type === "PUT" && put.request.name === get.request.name && put.asked.index < get.answer.index
  );
}

/** Whether the first exchange had ended when the second began. */
function isBefore(first: Exchange, second: Exchange): boolean {
  return first.answer !== undefined && first.answer.index < second.asked.index;
}

function lastAnswer(exchanges: readonly Required<Exchange>[]): Moment {
  return exchanges.map(({ answer }) => answer).reduce((a, b) => a.index > b.index ? a : b);
}

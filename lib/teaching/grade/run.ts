/**
 * Plays a plan with a student's program, and records what happens.
 *
 * Time, the network and faults are simulated. One server gets one line at a time, and virtual time stands still until
 * the server has answered. So a plan always gives the same run, however slow the program or the machine is.
 *
 * A run has three parts: the steps of the plan, a pause, and the final requests. It ends early if a server fails, or
 * does not answer a client in time.
 */
import { EventQueue } from "../../simulator/event_queue.ts";
import { Random } from "../../simulator/random.ts";
import { type Ask, fileNamesOf, type Plan, serverNames, type Step } from "./plan.ts";
import { type Output, ProgramError, type Request, shorten, typeText } from "./protocol.ts";
import type { Event, Exchange, Moment, Recording } from "./recording.ts";

/** The delays of messages between servers, in milliseconds: the range, and the delay in a plan without a seed. */
export const delayMs = { min: 10, max: 60, even: 20 } as const;

/** How long a client waits for an answer, in milliseconds. */
export const answerMsMax = 10_000;

/** How many messages a server may send in one virtual second, timers included. */
const messagesPerSecondMax = 500;

/** How many messages and characters all servers may send in one run. */
const messagesMax = 50_000;
const charactersMax = 20_000_000;

/** The client that asks for the states of the servers. */
const observer = "lab";

/** A running copy of the program. It plays one server at a time. */
export interface Instance {
  /**
   * Sends a line, and returns the messages of the answer.
   *
   * @throws {ProgramError} if there is no valid answer.
   */
  ask(line: string): Promise<readonly Output[]>;
  /** Returns the lines that it has printed to stderr since the last call. */
  takeNotes(): Promise<readonly string[]>;
}

/** A program: operating system processes, or objects in tests. */
export interface Program {
  /** Returns an instance that plays no server at the moment. It may have played one before. */
  take(): Instance;
  /** Lets all instances be taken again. */
  releaseAll(): void;
  /**
   * Ends all instances, so that later runs get new ones. Returns whether one has printed more answers than it should.
   */
  stopAll(): Promise<{ readonly hasSurplus: boolean }>;
}

interface PlayOptions {
  readonly program: Program;
  /** More events to record after each line. Asking for `states` can change what a server does. */
  readonly records?: "notes" | "states" | undefined;
}

export async function play(plan: Plan, options: PlayOptions): Promise<Recording> {
  try {
    return await new Run(plan, options).play();
  } finally {
    options.program.releaseAll();
  }
}

/** A live server. */
interface Server {
  readonly name: string;
  readonly instance: Instance;
  /** How many messages it has sent in which virtual second. */
  rate: { readonly second: number; count: number };
  /** The last recorded state, as JSON. */
  state?: string;
}

/** The connection from one server to another. */
interface Link {
  /** Each link draws its own delays, so that leaving out a step changes little else. */
  readonly random: Random | undefined;
  /** Messages arrive in the order in which they were sent, as with TCP. */
  lastArrivesAt: number;
}

class Run {
  readonly #plan: Plan;
  readonly #program: Program;
  readonly #records: PlayOptions["records"];
  readonly #queue = new EventQueue();
  readonly #servers = new Map<string, Server>();
  readonly #links = new Map<string, Link>();
  /** The lines that servers get at this moment. */
  readonly #inputs: { readonly server: Server; readonly line: string }[] = [];
  /** For each client that waits for an answer: its exchange, and the requests that are due after it. */
  readonly #waiting = new Map<string, { readonly exchange: Exchange; readonly due: Ask[] }>();
  readonly #events: Event[] = [];
  readonly #exchanges: Exchange[] = [];
  readonly #totals = { lines: 0, messages: 0, characters: 0 };
  #phase: "steps" | "pause" | "final" | "over" = "steps";
  /** The time of the last step, or of the end of a cut. */
  readonly #stepsEndAt: number;
  #stepsLeft: number;
  #cutOff: readonly string[] = [];
  #now = 0;

  constructor(plan: Plan, { program, records }: PlayOptions) {
    this.#plan = plan;
    this.#program = program;
    this.#records = records;
    this.#stepsLeft = plan.steps.length;
    const ends = plan.steps.map((step) => step.at + (step.kind === "cut" ? step.ms : 0));
    this.#stepsEndAt = Math.max(0, ...ends);
  }

  async play(): Promise<Recording> {
    for (const step of this.#plan.steps) this.#queue.push(step.at, () => this.#handleStep(step));
    while (this.#phase !== "over") {
      const next = this.#queue.pop();
      if (next === undefined) break;
      this.#now = next.at;
      next.run();
      await this.#deliverInputs();
      this.#advancePhase();
    }
    return { events: this.#events, exchanges: this.#exchanges, lines: this.#totals.lines };
  }

  #advancePhase(): void {
    if (this.#waiting.size > 0 || this.#stepsLeft > 0) return;
    if (this.#phase === "final") this.#phase = "over";
    if (this.#phase !== "steps") return;
    this.#phase = "pause";
    const at = Math.max(this.#now, this.#stepsEndAt) + this.#plan.calmMs;
    this.#queue.push(at, () => this.#sendFinalRequests());
  }

  #record(event: Event): Moment {
    return { at: event.at, index: this.#events.push(event) - 1 };
  }

  #handleStep(step: Step): void {
    this.#stepsLeft--;
    switch (step.kind) {
      case "start": {
        const { server: name, previous } = step;
        const server = { name, instance: this.#program.take(), rate: { second: 0, count: 0 } };
        this.#servers.set(name, server);
        this.#record(step);
        return this.#input(server, { type: "START", me: name, previous });
      }
      case "kill":
        this.#servers.delete(step.server);
        this.#record(step);
        for (const [client, { exchange }] of [...this.#waiting]) {
          if (exchange.server === step.server) this.#endWait(client);
        }
        return;
      case "cut":
        this.#cutOff = step.servers;
        this.#record(step);
        return this.#queue.push(this.#now + step.ms, () => {
          this.#cutOff = [];
          this.#record({ kind: "heal", at: this.#now });
        });
      case "ask":
        return this.#ask(step);
    }
  }

  // Clients

  /** Sends a request, or queues it if its client still waits. A client skips requests for dead servers. */
  #ask(ask: Ask): void {
    const { client, request } = ask;
    const waiting = this.#waiting.get(client);
    if (waiting !== undefined) return void waiting.due.push(ask);
    const server = this.#servers.get(ask.server);
    if (server === undefined) return;
    const asked = { at: this.#now, index: this.#events.length };
    const isFinal = this.#phase === "final";
    const exchange = { client, server: server.name, request, isFinal, asked };
    this.#record({ kind: "request", at: this.#now, exchange });
    this.#exchanges.push(exchange);
    this.#waiting.set(client, { exchange, due: [] });
    this.#input(server, { from: client, ...request });
    this.#queue.push(this.#now + answerMsMax, () => {
      if (this.#waiting.get(client)?.exchange !== exchange) return;
      this.#record({ kind: "timeout", at: this.#now, exchange });
      this.#phase = "over";
    });
  }

  /** Lets a client go on with its next request. */
  #endWait(client: string): void {
    const due = this.#waiting.get(client)?.due ?? [];
    this.#waiting.delete(client);
    this.#stepsLeft += due.length;
    for (const ask of due) this.#queue.push(this.#now, () => this.#handleStep(ask));
  }

  #sendFinalRequests(): void {
    this.#phase = "final";
    const requests = this.#plan.finalRequests.flatMap((type): Request[] =>
      type === "NEXT" ? [{ type }] : fileNamesOf(this.#plan).map((name) => ({ type, name }))
    );
    let count = 0;
    for (const request of requests) {
      for (const server of this.#servers.keys()) {
        const ask = { kind: "ask", at: this.#now, client: `reader${++count}`, server } as const;
        this.#stepsLeft++;
        this.#queue.push(this.#now, () => this.#handleStep({ ...ask, request }));
      }
    }
  }

  #answerClient(server: Server, { to, body }: Output): void {
    const exchange = this.#waiting.get(to)?.exchange;
    if (exchange?.server !== server.name) throw new ProgramError(this.#whyNotWaiting(to));
    const text = exchange.request.type === "PUT" ? null : body["text"] ?? null;
    if (text !== null && typeof text !== "string") {
      throw new ProgramError(
        `answered ${to} with the text \`${shorten(JSON.stringify(text))}\`. ` +
          '"text" has to be a string, or null if there is no such file.',
      );
    }
    exchange.answer = { ...this.#record({ kind: "answer", at: this.#now, exchange }), text };
    this.#endWait(to);
  }

  #whyNotWaiting(to: string): string {
    const last = this.#exchanges.findLast(({ client }) => client === to);
    if (last === undefined) {
      return `sent a message to ${shorten(JSON.stringify(to))}, which is no server and no client.`;
    }
    return last.answer === undefined
      ? `answered ${to}, which had asked ${last.server}. Only the server that was asked can answer.`
      : `answered ${to}, which already has its answer. Each request gets exactly one.`;
  }

  // Servers

  #input(server: Server, message: object): void {
    this.#inputs.push({ server, line: JSON.stringify(message) });
  }

  async #deliverInputs(): Promise<void> {
    for (const { server, line } of this.#inputs.splice(0)) {
      try {
        this.#totals.lines++;
        const outputs = await server.instance.ask(line);
        if (this.#records === "notes") await this.#recordNotes(server);
        for (const output of outputs) this.#send(server, output);
        if (this.#records === "states") await this.#recordState(server);
      } catch (error) {
        if (!(error instanceof ProgramError)) throw error;
        this.#record({ kind: "error", at: this.#now, server: server.name, input: line, error });
        this.#phase = "over";
        return;
      }
    }
  }

  async #recordNotes({ name, instance }: Server): Promise<void> {
    for (const text of await instance.takeNotes()) {
      this.#record({ kind: "note", at: this.#now, server: name, text });
    }
  }

  /**
   * Asks a server for its next server and its files. Only immediate answers count, and all other messages are dropped.
   */
  async #recordState(server: Server): Promise<void> {
    const ask = async (request: Request) => {
      const outputs = await server.instance.ask(JSON.stringify({ from: observer, ...request }));
      const text = outputs.find(({ to }) => to === observer)?.body["text"];
      return typeof text === "string" ? text : null;
    };
    const state = { next: await ask({ type: "NEXT" }), files: [] as [string, string][] };
    for (const name of fileNamesOf(this.#plan)) {
      const text = await ask({ type: "GET", name });
      if (text !== null) state.files.push([name, text]);
    }
    if (server.state === JSON.stringify(state)) return;
    server.state = JSON.stringify(state);
    this.#record({ kind: "state", at: this.#now, server: server.name, state });
  }

  // The network

  #send(server: Server, output: Output): void {
    const { to, afterMs, body } = output;
    if (to === observer && this.#records === "states") return;
    if (to !== server.name && afterMs > 0) {
      throw new ProgramError(`sent a message to ${shorten(to)} with "after". Only a message to itself can wait.`);
    }
    const line = JSON.stringify({ from: server.name, ...body });
    this.#count(server, { ...output, line });
    if (to === server.name) {
      this.#queue.push(this.#now + Math.max(1, Math.round(afterMs)), () => {
        if (this.#servers.has(to)) this.#inputs.push({ server, line });
      });
    } else if (serverNames.includes(to)) this.#transmit(server.name, { ...output, line });
    else this.#answerClient(server, output);
  }

  #transmit(from: string, { to, body, line }: Output & { readonly line: string }): void {
    const link = this.#link(from + to);
    const delay = link.random?.between(delayMs.min, delayMs.max) ?? delayMs.even;
    link.lastArrivesAt = Math.max(this.#now + delay, link.lastArrivesAt);
    const message = { from, to, body, sentAt: this.#now, arrivesAt: link.lastArrivesAt };
    this.#record({ kind: "send", at: this.#now, message });
    this.#queue.push(message.arrivesAt, () => {
      const isCut = this.#cutOff.includes(from) !== this.#cutOff.includes(to);
      const server = isCut ? undefined : this.#servers.get(to);
      this.#record({ kind: server === undefined ? "loss" : "arrival", at: this.#now, message });
      if (server !== undefined) this.#inputs.push({ server, line });
    });
  }

  #link(name: string): Link {
    const { seed } = this.#plan;
    const random = () => seed === undefined ? undefined : new Random(seed).fork(name);
    return this.#links.getOrInsertComputed(name, () => ({ random: random(), lastArrivesAt: 0 }));
  }

  /** Counts a message, and stops servers that flood the network. */
  #count(server: Server, { to, afterMs, body, line }: Output & { readonly line: string }): void {
    const second = Math.floor(this.#now / 1000);
    if (server.rate.second !== second) server.rate = { second, count: 0 };
    if (++server.rate.count > messagesPerSecondMax) {
      const advice = to === server.name
        ? `The last was the timer ${typeText(body["type"])}, after ${afterMs} ms. ` +
          'A timer that repeats needs a longer "after", in milliseconds, such as 500.'
        : `The last was ${typeText(body["type"])}. Does it multiply, or go round without end?`;
      throw new ProgramError(`sent more than ${messagesPerSecondMax} messages in one second. ${advice}`);
    }
    this.#totals.characters += line.length;
    if (++this.#totals.messages > messagesMax || this.#totals.characters > charactersMax) {
      throw new ProgramError(
        `and the other servers sent more than ${messagesMax} messages, or ` +
          `${charactersMax / 1e6} MB, in one run. Send fewer or shorter messages.`,
      );
    }
  }
}

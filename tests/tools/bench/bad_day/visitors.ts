/**
 * The visitors of the bad day. They come in waves by the clock, even while earlier ones still wait, so that a stall
 * hides nothing. Each wave sends the same requests to every running server and to Caddy, each on a new connection.
 */
import { type Answer, type Question, secretMark, type Site } from "./site.ts";

const waveIntervalMs = 250;

/** The time after which a visitor gives up. */
const timeoutMs = 15_000;

/** A server that visitors ask. */
export interface Target {
  readonly name: string;
  readonly url: string;
}

/** One request, and how it has ended. */
export interface Visit {
  readonly server: string;
  readonly path: string;
  readonly waitMs: number;
  /** The status code, or "no answer". */
  readonly status: string;
  /** The fault of the answer, or `undefined` if it is right. */
  readonly fault: string | undefined;
}

/** The requests of one moment. */
export interface Wave {
  /** The time since the start of the scene. */
  readonly atMs: number;
  readonly ring: Visit[];
  readonly caddy: Visit[];
}

const leak = "secret content without a password";

/** Returns the fault of an answer, or `undefined` if it is right. */
export function findFault(question: Question, answer: Answer): string | undefined {
  if (question.authorization === undefined && answer.body.includes(secretMark)) return leak;
  if (answer.status !== question.status) return `expected ${question.status}`;
  return question.hasRightContent?.(answer) === false ? "wrong content" : undefined;
}

/** The visitors of one scene. They come until they are disposed of. */
export class Visitors implements AsyncDisposable {
  readonly waves: Wave[] = [];
  readonly #site: Site;
  readonly #caddy: Target;
  /** A server that is starting may fail or be slow, but must keep secrets. */
  readonly #servers = new Map<Target, "starting" | "serving">();
  readonly #pending = new Set<Promise<unknown>>();
  readonly #client = Deno.createHttpClient({ poolMaxIdlePerHost: 0 });
  readonly #start = performance.now();
  readonly #timer = setInterval(() => this.#sendWave(), waveIntervalMs);

  constructor(site: Site, caddyUrl: string) {
    this.#site = site;
    this.#caddy = { name: "Caddy", url: caddyUrl };
  }

  /** The time since the start of the scene. */
  get nowMs(): number {
    return performance.now() - this.#start;
  }

  /** Sends visitors to a server from now on. */
  visit(server: Target, state: "starting" | "serving"): void {
    this.#servers.set(server, state);
  }

  /** Sends no more visitors to a server, and waits for the answers to earlier ones. */
  async leave(server: Target): Promise<void> {
    this.#servers.delete(server);
    await Promise.all(this.#pending);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    clearInterval(this.#timer);
    await Promise.all(this.#pending);
    this.#client.close();
  }

  #sendWave(): void {
    const wave: Wave = { atMs: this.nowMs, ring: [], caddy: [] };
    this.waves.push(wave);
    const targets = [this.#caddy, ...this.#servers.keys()];
    const asked = this.#site.questions().flatMap((question) =>
      targets.map((target) => this.#ask(question, { target, wave }))
    );
    const ended = Promise.all(asked).finally(() => this.#pending.delete(ended));
    this.#pending.add(ended);
  }

  async #ask(question: Question, { target, wave }: { readonly target: Target; readonly wave: Wave }): Promise<void> {
    const isCaddy = target === this.#caddy;
    const isStarting = this.#servers.get(target) === "starting";
    const start = performance.now();
    const { body, status, fault } = await this.#fetch(question, target);
    if (isStarting && fault !== leak) return;
    const path = question.authorization === undefined ? question.path : `${question.path} as a member`;
    const visit = { server: target.name, path, waitMs: performance.now() - start, status, fault };
    (isCaddy ? wave.caddy : wave.ring).push(visit);

    // A browser may fetch the script of a page from any server.
    const script = question.path === "/" ? this.#site.scriptOf(body) : undefined;
    if (script === undefined) return;
    const targets = isCaddy ? [target] : [...this.#servers.keys()];
    await Promise.all(targets.map((target) => this.#ask(script, { target, wave })));
  }

  async #fetch(question: Question, { url }: Target): Promise<Pick<Visit, "status" | "fault"> & Pick<Answer, "body">> {
    const { path, authorization } = question;
    const signal = AbortSignal.timeout(timeoutMs);
    const headers = { accept: "text/html,*/*", ...(authorization !== undefined && { authorization }) };
    try {
      const response = await fetch(new URL(path, url), { client: this.#client, redirect: "manual", headers, signal });
      const answer = {
        status: response.status,
        body: await response.text(),
        location: response.headers.get("location"),
      };
      return { body: answer.body, status: `${answer.status}`, fault: findFault(question, answer) };
    } catch (error) {
      const reason = error instanceof Error ? error.cause ?? error : error;
      return {
        body: "",
        status: "no answer",
        fault: signal.aborted ? "timed out" : String(reason).replace(/^.*: /, ""),
      };
    }
  }
}

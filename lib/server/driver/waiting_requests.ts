/**
 * The requests that wait for the core. The core answers a GET with a record; this file opens its body, on this server's
 * disk or at another server.
 */
import { isStagedByMirror } from "../../protocol/records/origin.ts";
import { nameError, quoteText } from "../../protocol/records/name.ts";
import type { CollectAnswer, FileAnswer } from "../../protocol/requests.ts";
import type { EffectOf } from "../../ring/effects.ts";
import type { FileRecord } from "../../ring/file_record.ts";
import type { Node } from "../../ring/node.ts";
import type { Elsewhere, FileRequest, RequestId } from "../../ring/step.ts";
import { internalRefusal } from "../../runtime/internal_errors.ts";
import { logger } from "../../runtime/log.ts";
import { type Answered, StoreFailedError } from "../../storage/store.ts";
import { isTooManyOpenFiles } from "../../storage/system/disk_error.ts";
import type { Driver, DriverOptions } from "./driver.ts";

const log = logger("ring");

/** A request of a client that waits for its answer. */
interface Waiting {
  readonly ask: FileRequest;
  readonly resolve: (answered: Answered) => void;
}

/** Passes requests to the core of one server, and returns their answers. */
export class WaitingRequests {
  readonly #driver: Driver;
  readonly #options: Pick<DriverOptions, "store" | "fetcher"> & { readonly node: Node };
  readonly #requests = new Map<RequestId, Waiting>();
  readonly #collections = new Map<RequestId, (answer: CollectAnswer) => void>();
  readonly #repairs = new Map<RequestId, (lost: readonly string[] | undefined) => void>();
  #lastRequest: RequestId = 0;

  constructor(driver: Driver, options: Pick<DriverOptions, "store" | "fetcher"> & { readonly node: Node }) {
    this.#driver = driver;
    this.#options = options;
  }

  /** How many requests of clients wait for their answer. */
  get size(): number {
    return this.#requests.size + this.#collections.size;
  }

  request(ask: FileRequest): Promise<Answered> {
    if (this.#driver.isStopped) return Promise.resolve(unanswered(ask));
    const { type, item } = ask;
    // Another server would reject a search for an invalid name, and close the link with all messages behind it.
    const error = type === "GET" ? nameError(item) : undefined;
    if (error !== undefined && this.#driver.look(item) === undefined) {
      return Promise.resolve({ answer: { type, item, status: 404, error } });
    }
    return new Promise((resolve) => this.#request({ ask, resolve }));
  }

  collect(): Promise<CollectAnswer> {
    if (this.#driver.isStopped) return Promise.resolve(uncollected);
    return new Promise((resolve) => {
      const request = ++this.#lastRequest;
      this.#collections.set(request, resolve);
      this.#driver.handle({ type: "collect", request });
    });
  }

  repair(names: readonly string[]): Promise<readonly string[] | undefined> {
    if (this.#driver.isStopped) return Promise.resolve(undefined);
    return new Promise((resolve) => {
      const request = ++this.#lastRequest;
      const files = this.#options.store.summary().digest;
      this.#repairs.set(request, resolve);
      this.#driver.handle({ type: "damaged", request, names, files });
    });
  }

  /** Answers all waiting requests with an error. */
  close(): void {
    for (const { ask, resolve } of this.#requests.values()) resolve(unanswered(ask));
    for (const resolve of this.#collections.values()) resolve(uncollected);
    for (const resolve of this.#repairs.values()) resolve(undefined);
    for (const waiting of [this.#requests, this.#collections, this.#repairs]) waiting.clear();
  }

  endRepair(request: RequestId, lost: readonly string[] | undefined): void {
    settle(this.#repairs, request)?.(lost);
  }

  #request(waiting: Waiting): void {
    const request = ++this.#lastRequest;
    this.#requests.set(request, waiting);
    const isMirrors = waiting.ask.type === "PUT" && isStagedByMirror(waiting.ask.item, waiting.ask);
    const ask = isMirrors ? { ...waiting.ask, isStagedSpare: true } as const : waiting.ask;
    const begin = () => this.#driver.handle({ type: "request", request, ask });
    // The time limit of a change depends on its own list, and the last one may have been much longer.
    if (ask.type === "CHANGE") this.#driver.writes.afterChange(begin);
    else begin();
  }

  /** Handles the effect `answer`. */
  answer({ request, answer, elsewhere }: EffectOf<"answer">): void {
    if (answer.type === "GC") return settle(this.#collections, request)?.(answer);
    const { ask } = this.#requests.get(request) ?? {};
    if (ask === undefined) return;
    if (ask.type === "GET" && ask.isLookUp) return this.#resolve(request, { answer, record: elsewhere?.record });
    if (answer.type !== "GET" || answer.status !== 200) return this.#resolve(request, { answer });
    if (elsewhere === undefined) return this.#answerFile(request, answer);
    this.#passOn(answer, elsewhere).then(
      (answered) => this.#resolve(request, answered),
      (error) => this.#resolve(request, this.#failGet(answer, error)),
    );
  }

  /** Handles an unexpected error in a GET, and returns its answer. */
  #failGet({ type, item }: FileAnswer, error: unknown): Answered {
    this.#driver.handleError(`read ${quoteText(item)}`, error);
    return { answer: { type, item, ...internalRefusal } };
  }

  /** Answers a request. Until then it is in `#requests`, where `close` answers it if the server stops. */
  #resolve(request: RequestId, answered: Answered): void {
    const waiting = settle(this.#requests, request);
    if (waiting === undefined) answered.body?.close();
    else waiting.resolve(answered);
  }

  /** Answers a GET with a body that is not stored with its record: it is kept as a due one, or comes from another server. */
  async #passOn(answer: FileAnswer, elsewhere: Elsewhere): Promise<Answered> {
    const { type, item } = answer;
    const { record } = elsewhere;
    const { due, known } = this.#options.node;
    const isDue = due.has(item);
    const body = (known.has(item) ? this.#driver.read((store) => store.openBody(record.sha256)) : undefined) ??
      await this.#options.fetcher.open(elsewhere);
    if (isDue) this.#driver.known.notePassOn(item, { isSent: body !== undefined });
    if (isDue && body?.bytes) this.#driver.dueBodies.keep(record, body.bytes);
    if (body !== undefined) return { answer, body, more: record.more };
    const error = `No server that has ${JSON.stringify(item)} can be reached; try again later`;
    return { answer: { type, item, status: 503, error } };
  }

  /** Answers a GET. If the body is missing on this server, asks the other servers once. */
  #answerFile(request: RequestId, answer: FileAnswer): void {
    const { item } = answer;
    const answered = this.#open(answer);
    if (answered !== undefined) return this.#resolve(request, answered);
    const waiting = this.#requests.get(request);
    if (waiting?.ask.type === "GET" && waiting.ask.bodyLost === undefined) {
      log.warn(
        `The content of ${JSON.stringify(item)} is missing on this server's disk; fetching it from another ` +
          "server",
      );
      this.#requests.delete(request);
      return this.#request({ ...waiting, ask: { type: "GET", item, bodyLost: true } });
    }
    const error = `The content of ${JSON.stringify(item)} is missing on this server, and no other server has sent ` +
      "it; try again later";
    this.#resolve(request, { answer: { type: "GET", item, status: 503, error } });
  }

  /** Opens the body of a GET at once, as the next write may replace the file; `undefined` if it is missing. */
  #open(answer: FileAnswer): Answered | undefined {
    const { type, item } = answer;
    try {
      const body = this.#options.store.openBody(answer.sha256 ?? "");
      return body && { answer, body, more: this.#recordOf(answer)?.more };
    } catch (error) {
      if (error instanceof StoreFailedError) throw error;
      if (!isTooManyOpenFiles(error)) return this.#failGet(answer, error);
      const reason = "This server has too many open files; try again";
      return { answer: { type, item, status: 503, error: reason } };
    }
  }

  /** The record that the answer to a GET describes. A write in the same step may have replaced it. */
  #recordOf({ item: name, stamp }: FileAnswer): FileRecord | undefined {
    const current = this.#driver.look(name);
    if (current?.stamp === stamp) return current;
    return this.#driver.read((store) => store.recordsOf([name])).get(name)?.find((record) => record.stamp === stamp);
  }
}

/** Removes and returns the entry that waits for this answer. */
function settle<Value>(waiting: Map<RequestId, Value>, request: RequestId): Value | undefined {
  const value = waiting.get(request);
  waiting.delete(request);
  return value;
}

const unknownOutcome = "This server is stopping, and does not know the outcome";

/** The answer to a request that the ring has not answered when this server stops. */
function unanswered({ type, item }: FileRequest): { readonly answer: FileAnswer } {
  return { answer: { type, item, status: type === "GET" ? 503 : 504, error: unknownOutcome } };
}

/** The answer to a GC that is not finished when this server stops. */
const uncollected: CollectAnswer = { type: "GC", status: 504, error: unknownOutcome };

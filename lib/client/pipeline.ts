/**
 * Pipelining: requests are sent over one connection without waiting for earlier answers. The server answers them in
 * order.
 *
 * So each request waits for its turn to receive. A turn ends with the answer, or with the end of the body that follows
 * the answer.
 *
 * A transfer may take any time while it makes progress. If the connection stalls, it is closed: it cannot be used any
 * more, as a late answer would be taken for the answer to the next request. All pending requests then fail, each with
 * its own message.
 */
import { createHash } from "node:crypto";
import type { ClientAnswer, ClientRequest } from "../protocol/requests.ts";
import { logClient } from "../runtime/client_log.ts";
import { ConnectionError, type FrameConnection } from "../protocol/wire/connection.ts";
import { decodeAnswer, decodeIncoming, encodeRequest } from "../protocol/wire/messages.ts";
import { ProtocolError } from "../protocol/wire/protocol_error.ts";
import { type Address, localAddressOf } from "../ring/address.ts";
import { describe, reasonOf, refusal } from "./answer.ts";
import { answerMsMax, isSlow } from "./limit.ts";
import { RingError } from "./ring_error.ts";
import { SentBody } from "./sent_body.ts";

/** Dependencies and settings of {@linkcode Pipeline}. */
export interface PipelineOptions {
  readonly connection: FrameConnection;
  /** The address of the server, for messages. */
  readonly address: Address;
  /** The timeout for a stalled connection, in milliseconds. Some answers may take longer (`limit.ts`). */
  readonly timeoutMs: number;
  /** Whether only slow requests get more time. */
  readonly isStrict?: boolean;
}

type AnswerTo<Type> = Extract<ClientAnswer, { type: Type }>;

/** The requests and answers of one connection. */
export class Pipeline {
  readonly #connection: FrameConnection;
  readonly #options: PipelineOptions;
  /** Resolved when all earlier requests have been answered. */
  #answered: Promise<void> = Promise.resolve();
  /** Ends the turn of the current request, so that the next one can receive its answer. */
  #endTurn: () => void = () => {};
  /** Why the connection was closed. */
  #reason: string | undefined;

  constructor(options: PipelineOptions) {
    this.#options = options;
    this.#connection = options.connection;
    this.#connection.stallMs = options.timeoutMs;
  }

  /** Whether the connection is closed. Then all further requests fail. */
  get closed(): boolean {
    return this.#connection.closed;
  }

  /**
   * Sends a request, and waits for its answer. If a body follows the answer, the caller has to read it with
   * {@linkcode body}. Later requests wait until then.
   *
   * @throws {RingError} if no answer was received: `unknown` if the server may have made the change, `unavailable` if
   * not. Errors of the upload's source are passed on.
   */
  async ask(request: ClientRequest, upload?: Uint8Array | SentBody): Promise<ClientAnswer> {
    if (this.closed) throw this.#failed(request, { unsent: true });
    const refused = refusalOf(request);
    if (refused !== undefined) return refused;
    const before = this.#answered;
    const turn = Promise.withResolvers<void>();
    this.#answered = turn.promise;
    const sent = this.#send(request, upload);
    await before;
    this.#endTurn = turn.resolve;
    try {
      const { isStrict, timeoutMs } = this.#options;
      const limitMs = isStrict && !isSlow(request) ? timeoutMs : answerMsMax(request, timeoutMs);
      const { answer, hasBody } = await this.#receive(sent, limitMs);
      const isEarly = upload instanceof SentBody && !upload.complete;
      if (isEarly) this.close("the server answered before it had received the whole file");
      if (!hasBody) this.#endTurn();
      return answer;
    } catch (error) {
      this.close(reasonOf(error));
      if (!(upload instanceof SentBody)) throw this.#failed(request, { cause: error });
      if (upload.failure !== undefined) throw upload.failure.error;
      throw this.#failed(request, { cause: error, unsent: !upload.complete });
    }
  }

  /** As {@linkcode ask}, but throws the server's refusal unless the answer has the type of the request. */
  async expect<Type extends ClientRequest["type"]>(request: ClientRequest & { type: Type }): Promise<AnswerTo<Type>> {
    const answer = await this.ask(request);
    if (answer.type !== request.type) throw refusal(answer, request);
    return answer as AnswerTo<Type>;
  }

  /**
   * Reads the body of the last answer, which was the answer to `request`. If the caller stops early, the connection is
   * closed.
   *
   * @param expected The SHA-256 of the body; empty if it is not known, as for a file in a mounted folder.
   * @param hash Gets each chunk, if a hash is expected.
   * @throws {RingError} `failed` if the body has another hash, and `unavailable` if the connection breaks.
   */
  async *body(
    request: ClientRequest,
    expected: string,
    hash = createHash("sha256"),
  ): AsyncGenerator<Uint8Array, void, void> {
    let complete = false;
    try {
      for await (const chunk of this.#connection.body()) {
        if (expected !== "") hash.update(chunk);
        yield chunk;
      }
      complete = true;
    } catch (cause) {
      const isIncomplete = cause instanceof ProtocolError;
      const reason = isIncomplete ? "the connection ended before the end of the file" : reasonOf(cause);
      throw this.abandon(request, reason, { cause });
    } finally {
      if (complete) this.#endTurn();
      else this.close();
    }
    if (expected === "" || hash.digest("hex") === expected) return;
    throw new RingError(
      "failed",
      `Cannot ${describe(request)}: the received bytes do not have the SHA-256 ${expected}; try again`,
    );
  }

  /** Returns the result of `work`. Meanwhile, the server does not take an unread body for a stalled client. */
  keepBodyDuring<Result>(work: Promise<Result>): Promise<Result> {
    return this.#connection.reportProgressDuring(work);
  }

  /** Closes the connection for this reason, such as an invalid answer. Returns the error for the request. */
  abandon(request: ClientRequest, reason: string, options: ErrorOptions = {}): RingError {
    this.close(reason);
    return this.#failed(request, options);
  }

  /** Closes the connection, so that all pending requests fail. Their errors have the reason of the first call. */
  close(reason = "the client was closed"): void {
    this.#reason ??= reason;
    this.#connection.close();
    this.#endTurn();
  }

  /**
   * Queues a request and its body. The promise resolves when the body has been sent or has failed. It never rejects.
   */
  #send(request: ClientRequest, upload: Uint8Array | SentBody | undefined): Promise<void> {
    logClient(() => `to ${this.#options.address}: ${JSON.stringify(request)}`);
    const mayTakeLong = upload !== undefined || request.type === "KEEP";
    const head = encodeRequest(mayTakeLong ? { ...request, ...this.#connection.askForProgress() } : request);
    // `receive()` reports failures.
    if (upload instanceof SentBody) {
      void this.#connection.send(head);
      return this.#connection.sendBody(upload.size, upload.chunks()).catch(() => {});
    }
    void this.#connection.send(head, ...(upload === undefined ? [] : [upload]));
    return Promise.resolve();
  }

  /** Receives an answer. The timeout, if there is one, begins when the whole request has been sent. */
  async #receive(
    sent: Promise<void>,
    limitMs: number | undefined,
  ): Promise<{ answer: ClientAnswer; hasBody: boolean }> {
    let waiting = true;
    void sent.then(() => {
      if (waiting && limitMs !== undefined) this.#connection.expectAnswer(limitMs);
    });
    try {
      const received = await this.#connection.receive();
      if (received === undefined) throw new ConnectionError("the server closed the connection");
      logClient(() => `from ${this.#options.address}: ${JSON.stringify(received.value)}`);
      const answer = decodeAnswer(received.value, received.size);
      return { answer, hasBody: received.size !== undefined };
    } finally {
      waiting = false;
      this.#connection.noteAnswer();
    }
  }

  /** The error for a request whose connection was closed before the answer. */
  #failed(request: ClientRequest, { unsent = false, ...options }: ErrorOptions & { unsent?: boolean } = {}): RingError {
    const reason = this.#reason ?? "the connection is closed";
    const outcome = changesFiles(request) && !unsent ? "unknown" : "unavailable";
    const text = `Cannot ${describe(request)} at ${localAddressOf(this.#options.address)}: ${reason}`;
    const hint = outcome === "unknown" ? "; the outcome is unknown, so check it or try again" : "";
    return new RingError(outcome, `${text}${hint}`, options);
  }
}

/** The server's answer to an invalid request. It is not sent, as the server would also close the connection. */
function refusalOf(request: ClientRequest): ClientAnswer | undefined {
  try {
    decodeIncoming(JSON.parse(JSON.stringify(request)), undefined);
    return undefined;
  } catch (error) {
    if (!(error instanceof ProtocolError)) throw error;
    return { type: "ERROR", status: error.status, error: error.message };
  }
}

/** Whether a request changes files when the server carries it out, which it may do after the client has given up. */
function changesFiles(request: ClientRequest): boolean {
  if (request.type === "CHANGE") return request.preview !== true;
  if (request.type === "EMPTY") return request.upTo !== undefined;
  if (request.type === "ROLLBACK") return request.dryRun !== true;
  return ["PUT", "DELETE", "PUBLISH", "RESTORE", "PURGE"].includes(request.type);
}

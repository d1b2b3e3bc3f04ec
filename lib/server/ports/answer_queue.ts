/**
 * The answer queue of one connection: requests are worked on at the same time, and answered in the order in which they
 * came.
 *
 * An answer is added as a promise when its request comes. While many answers are due, `add` waits, so the server reads
 * no further requests, and TCP slows down the client (backpressure).
 */
import type { ClientAnswer } from "../../protocol/requests.ts";
import type { FrameConnection } from "../../protocol/wire/connection.ts";
import { encodeAnswer } from "../../protocol/wire/messages.ts";
import type { FetchAnswer } from "../../ring/message.ts";
import type { BodyReader } from "../../storage/store.ts";

/** How many requests of one connection are worked on at the same time. */
export const pipelineMax = 128;

/** How many large bodies one connection may hold open; each is an open file. */
export const openBodiesMax = 8;

/** An answer, and the open body that is sent after it. */
export interface QueuedAnswer {
  readonly answer: ClientAnswer | FetchAnswer;
  readonly body?: BodyReader;
  /** From which byte on the body is sent; all of it if absent. */
  readonly start?: number;
}

/** How an {@linkcode AnswerQueue} handles errors. */
export interface AnswerQueueOptions {
  /** Returns the answer that replaces one which has failed. Throws if the connection has to end instead. */
  readonly recover?: (error: unknown) => ClientAnswer;
  /** Called at once with the error that `flush` will throw: `flush` may be called much later. */
  readonly onFailure?: (error: unknown) => void;
}

/** Sends the answers of one connection, and closes their bodies. */
export class AnswerQueue {
  readonly #connection: FrameConnection;
  readonly #options: AnswerQueueOptions;
  /** Settled when all answers so far have been handed to the connection. */
  #sent: Promise<void> = Promise.resolve();
  #due = 0;
  #openBodies = 0;
  /** Lets `add` check again whether there is space. */
  #wake: () => void = () => {};

  constructor(connection: FrameConnection, options: AnswerQueueOptions = {}) {
    this.#connection = connection;
    this.#options = options;
  }

  /** Whether no answer is due. */
  get isEmpty(): boolean {
    return this.#due === 0;
  }

  /** Sends an answer when its turn has come; waits only while many answers are due. */
  async add(reply: QueuedAnswer | Promise<QueuedAnswer>): Promise<void> {
    this.#due++;
    const before = this.#sent;
    const held = Promise.resolve(reply).then(
      (reply) => this.#hold(reply),
      (error) => ({ answer: this.#recover(error) }),
    );
    this.#sent = this.#deliver(held, before).finally(() => {
      this.#due--;
      this.#wake();
    });
    this.#sent.catch((error) => this.#options.onFailure?.(error));
    while (this.#due >= pipelineMax || this.#openBodies >= openBodiesMax) {
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
    }
  }

  /**
   * Waits until all added answers have been handed to the connection.
   * @throws What the promise of an answer rejects with, and what the connection throws.
   */
  flush(): Promise<void> {
    return this.#sent;
  }

  #recover(error: unknown): ClientAnswer {
    if (this.#options.recover === undefined) throw error;
    return this.#options.recover(error);
  }

  /** Encodes an answer, which fails if it is larger than a frame. */
  #encode(answer: QueuedAnswer["answer"]): Uint8Array {
    try {
      return encodeAnswer(answer);
    } catch (error) {
      return encodeAnswer(this.#recover(error));
    }
  }

  #hold(reply: QueuedAnswer): QueuedAnswer {
    if (isFile(reply.body)) this.#openBodies++;
    return reply;
  }

  /** Sends a reply after all earlier ones. Closes its body even if it cannot be sent. */
  async #deliver(held: Promise<QueuedAnswer>, before: Promise<void>): Promise<void> {
    const { body, ...reply } = await held;
    try {
      await before;
      await this.#send(reply, body);
    } finally {
      if (isFile(body)) this.#openBodies--;
      body?.close();
    }
  }

  async #send({ answer, start = 0 }: Omit<QueuedAnswer, "body">, body: BodyReader | undefined): Promise<void> {
    if (body === undefined) return await this.#connection.send(this.#encode(answer));
    // Only clients report: a server whose FETCH breaks asks for the rest.
    const head = encodeAnswer(answer.type === "FETCH" ? answer : { ...answer, ...this.#connection.askForProgress() });
    const { bytes, size } = body;
    if (bytes !== undefined) return await this.#connection.send(head, bytes.subarray(start));
    this.#connection.send(head).catch(() => {});
    await this.#connection.sendBody(size - start, body.chunks({ start, end: size }));
  }
}

/** Whether a body is a large one, read from an open file. */
function isFile(body: BodyReader | undefined): boolean {
  return body !== undefined && body.bytes === undefined;
}

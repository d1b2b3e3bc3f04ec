/** A fake server that answers FETCH and receives bodies. Tests decide whether its answers are correct. */
import { FrameConnection } from "../../lib/protocol/wire/connection.ts";
import { decodeIncoming, encodeAnswer } from "../../lib/protocol/wire/messages.ts";
import type { BodyMessage } from "../../lib/ring/message.ts";
import { ip } from "./ring.ts";

/** The largest body that a test receives, in bytes. */
const bodyBytesMax = 64 * 1024 * 1024;

/** One connection that was opened to the source. */
export class SourceConnection {
  readonly #connection: FrameConnection;
  readonly #bodies: ReadonlyMap<string, Uint8Array>;
  /** The offset in the last FETCH: the first byte of the body that was requested. */
  offset = 0;

  constructor(connection: FrameConnection, bodies: ReadonlyMap<string, Uint8Array>) {
    this.#connection = connection;
    this.#bodies = bodies;
  }

  /** Receives the next FETCH, and returns its hash; `undefined` when the other side has closed the connection. */
  async nextFetch(): Promise<string | undefined> {
    const received = await this.#connection.receive();
    if (received === undefined) return undefined;
    const message = decodeIncoming(received.value, received.size);
    if (message.type !== "FETCH") throw new Error(`The source was sent a ${message.type}`);
    this.offset = message.offset ?? 0;
    return message.sha256;
  }

  /** Receives the head of the next body; `undefined` when the other side has closed the connection. */
  async nextHead(): Promise<BodyMessage | undefined> {
    const received = await this.#connection.receive();
    if (received === undefined) return undefined;
    const message = decodeIncoming(received.value, received.size);
    if (message.type !== "BODY") throw new Error(`The server was sent a ${message.type}`);
    return message;
  }

  /** The body after the head. */
  rest(): Promise<Uint8Array> {
    return this.#connection.readBody(bodyBytesMax);
  }

  /** Answers correctly, with the rest of the body. */
  async answerRest(sha256: string): Promise<void> {
    const { offset } = this;
    const rest = this.#bodies.get(sha256)?.subarray(offset) ?? new Uint8Array(0);
    const answer = { type: "FETCH", status: 200, sha256, size: rest.length, offset } as const;
    await this.send(encodeAnswer(answer), rest);
  }

  /** Answers with the body from the requested offset on, or with 404. */
  async answer(sha256: string): Promise<void> {
    const body = this.#bodies.get(sha256);
    if (body === undefined) {
      return await this.send(encodeAnswer({ type: "FETCH", status: 404, sha256 }));
    }
    await (this.offset > 0 ? this.answerRest(sha256) : this.send(fetchAnswer(sha256, body), body));
  }

  /** Answers everything until the other side closes the connection. */
  async answerAll(): Promise<void> {
    for (let sha256 = await this.nextFetch(); sha256 !== undefined;) {
      await this.answer(sha256);
      sha256 = await this.nextFetch();
    }
  }

  async send(...pieces: Uint8Array[]): Promise<void> {
    await this.#connection.send(...pieces);
  }

  /** Closes the connection when all sent data are written. */
  async close(): Promise<void> {
    await this.#connection.flush();
    this.#connection.close();
  }

  /** Waits until the other side has closed the connection. */
  async untilClosed(): Promise<void> {
    while (await this.nextFetch() !== undefined);
  }
}

/** Handles one connection to a source; `number` counts from 1. */
export type Behaviour = (connection: SourceConnection, number: number) => Promise<void>;

/** A source; ends its connections when it is disposed of. */
export class FakeSource implements AsyncDisposable {
  readonly #listener = Deno.listen({ hostname: ip, port: 0 });
  readonly #connections: FrameConnection[] = [];
  readonly #running: Promise<void>[] = [];
  readonly #accepting: Promise<void>;

  /** `bodies` are the bodies that the source has, by their hashes. */
  constructor(bodies: ReadonlyMap<string, Uint8Array>, behave: Behaviour = answerAll) {
    this.#accepting = this.#accept(bodies, behave);
  }

  get address(): string {
    return `${ip}:${this.#listener.addr.port}`;
  }

  /** How many connections have been opened to it. */
  get connections(): number {
    return this.#connections.length;
  }

  async #accept(bodies: ReadonlyMap<string, Uint8Array>, behave: Behaviour): Promise<void> {
    for await (const conn of this.#listener) {
      const connection = new FrameConnection(conn);
      const number = this.#connections.push(connection);
      // Ignores errors: the other side may close the connection at any time.
      const run = behave(new SourceConnection(connection, bodies), number).catch(() => {});
      this.#running.push(run.finally(() => connection.close()));
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#listener.close();
    for (const connection of this.#connections) connection.close();
    await this.#accepting;
    await Promise.all(this.#running);
  }
}

/** The frame that announces a body. */
export function fetchAnswer(sha256: string, body: Uint8Array): Uint8Array {
  return encodeAnswer({ type: "FETCH", status: 200, sha256, size: body.length });
}

function answerAll(connection: SourceConnection): Promise<void> {
  return connection.answerAll();
}

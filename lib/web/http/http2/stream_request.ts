/** Gives a request of `Deno.serve` the form that handlers know from HTTP/1.1. */
import { type IncomingHttpHeaders, METHODS } from "node:http";
import type { Socket } from "node:net";
import { Readable } from "node:stream";
import { setTimeout as delay } from "node:timers/promises";
import type { Problem } from "../../../files/problem.ts";
import { methodProblem } from "../parse_error.ts";
import { encodeQuery } from "../reply.ts";
import { headerFieldsMax, hostPattern, tooManyFields, type WebRequest } from "../request.ts";
import type { Budget } from "./budget.ts";

/**
 * `Deno.serve` ends the body of a cancelled upload like a complete one, and reports the cancellation later: in each turn
 * of the event loop, it handles some dozen streams. A connection has up to 200. So a body without a length is complete
 * only after so many turns for each connection of the server. Two are enough in the tests.
 */
const cancelTurns = 10;

/** A request, and the stream of its body. */
export class StreamRequest extends Readable implements WebRequest {
  readonly httpVersion = "2.0";
  readonly method: string;
  readonly url: string;
  readonly headers: IncomingHttpHeaders;
  /** The socket of the client. */
  readonly socket: Socket;
  /** Why the request is refused because of its head alone. */
  readonly problem: Problem | undefined;
  complete = false;
  /** Whether the handler waits for the next bytes of the body. */
  isAwaited = false;
  receivedBytes = 0;
  readonly #budget: Budget;
  readonly #reader: ReadableStreamDefaultReader<Uint8Array> | undefined;

  constructor(request: Request, { socket, budget }: { readonly socket: Socket; readonly budget: Budget }) {
    super({ highWaterMark: 0 });
    this.socket = socket;
    this.#budget = budget;
    // `url` has the path as it was sent, which signatures need. `URL` would normalise it.
    const [, authority = "", target = request.url] = /^[^:/]+:\/\/([^/?*]*)(.*)$/s.exec(request.url) ?? [];
    this.method = request.method;
    this.url = encodeQuery(target);
    this.headers = { host: authority };
    request.headers.forEach((value, name) => this.headers[name] = value);
    this.problem = problemOf(this, authority);
    this.#reader = request.body?.getReader();
    // A handler that reads the body gets the error.
    this.on("error", () => {});
  }

  /** Sets `Transfer-Encoding` if there is a body without a length. In HTTP/2, only its first bytes show that. */
  async findBody(): Promise<void> {
    if (this.#reader === undefined || this.headers["content-length"] !== undefined) return;
    await this.#receive();
    if (this.receivedBytes > 0) this.headers["transfer-encoding"] = "chunked";
  }

  override _read(): void {
    void this.#receive();
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    // Rejects only if the body has failed, which `#receive` reports.
    this.#reader?.cancel().catch(() => {});
    done(error);
  }

  async #receive(): Promise<void> {
    try {
      this.isAwaited = true;
      const chunk = (await this.#reader?.read())?.value;
      this.isAwaited = false;
      this.receivedBytes += chunk?.length ?? 0;
      if (chunk === undefined) await this.#end();
      else this.push(chunk);
    } catch (cause) {
      this.destroy(new Error("The body cannot be read", { cause }));
    }
  }

  async #end(): Promise<void> {
    const length = this.headers["content-length"];
    if (length !== undefined && Number(length) !== this.receivedBytes) this.destroy();
    const mayBeCut = length === undefined && (this.receivedBytes > 0 || this.method === "PUT");
    const turns = mayBeCut ? cancelTurns * this.#budget.connections : 0;
    for (let turn = 0; turn < turns && !this.destroyed; turn++) await delay(1);
    if (this.destroyed) return;
    this.complete = true;
    this.push(null);
  }
}

function problemOf({ method, headers }: StreamRequest, authority: string): Problem | undefined {
  if (!METHODS.includes(method) || method === "CONNECT") return methodProblem("This method is not supported");
  const { host = "", "content-length": length = "0" } = headers;
  if (Object.keys(headers).length > headerFieldsMax) return { status: 431, detail: tooManyFields };
  if (!hostPattern.test(host) || host.toLowerCase() !== authority.toLowerCase()) {
    return { status: 400, detail: "The request has to name one host" };
  }
  return /^\d+$/.test(length) ? undefined : { status: 400, detail: "The field Content-Length is not a number" };
}

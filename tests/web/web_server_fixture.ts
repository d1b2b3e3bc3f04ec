/** A web server for tests, and handlers for it. */
import { Traffic } from "../../lib/status/traffic/activity.ts";
import type { Admission } from "../../lib/status/traffic/admission.ts";
import type { Handler } from "../../lib/web/http/reply.ts";
import { readBody } from "../../lib/web/http/request.ts";
import { type WebListenOptions, WebServer } from "../../lib/web/http/web_server.ts";
import { Authority } from "../support/certificate_authority.ts";
import { HttpConnection } from "./exchange.ts";

/** How a fixture listens. */
export interface FixtureOptions
  extends Pick<WebListenOptions, "headMs" | "stallMs" | "idleMs" | "browserIdleMs" | "http2"> {
  readonly admission?: Admission;
  /** Whether the server uses TLS. The test then needs OpenSSL. */
  readonly isEncrypted?: boolean;
  /** Whether simple requests are read without `node:http`. */
  readonly isQuick?: boolean;
}

/** A web server under test, closed at the end of its scope. */
export class Fixture implements AsyncDisposable {
  readonly traffic = new Traffic();
  readonly #authority: Authority | undefined;

  private constructor(readonly web: WebServer, authority: Authority | undefined) {
    this.#authority = authority;
  }

  static async open(
    handle: Handler,
    { isEncrypted = false, isQuick = false, ...options }: FixtureOptions = {},
  ): Promise<Fixture> {
    const authority = isEncrypted ? await Authority.create() : undefined;
    const credentials = await authority?.credentials("a");
    const web = await WebServer.listen({
      ip: "127.0.0.1",
      port: 0,
      firstPort: 0,
      ...options,
      ...(credentials === undefined ? {} : { credentials }),
    });
    const fixture = new Fixture(web, authority);
    fixture.web.serve({ handle, version: () => isQuick ? 1 : undefined }, fixture.traffic);
    return fixture;
  }

  /** How many requests are being answered. */
  get underWay(): number {
    return this.web.openRequests.filter(({ kind }) => kind !== "expected").length;
  }

  /** Connects to the server, or to a relay at another port. */
  connect(port = this.web.port): Promise<HttpConnection> {
    if (this.#authority === undefined) return HttpConnection.open(port);
    return HttpConnection.openTls(port, this.#authority.certificate);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.web.close();
    await this.#authority?.[Symbol.asyncDispose]();
  }
}

/** Answers with the target, and with how many bytes the body has. */
export const echo: Handler = async (request) => {
  let bytes = 0;
  const body = readBody(request, { size: undefined, bytesMax: Infinity });
  for await (const chunk of body) bytes += chunk.length;
  return { body: `${request.url} ${bytes}` };
};

/** Answers like `echo`, but waits for `gate` first. */
export function echoAfter(gate: Promise<void>): Handler {
  return async (request) => {
    await gate;
    return await echo(request);
  };
}

/** A certificate authority that sends the answers of a test, and checks nothing. */
import { Buffer } from "node:buffer";

/** An answer: a JSON object, or a whole response. */
export type FakeAnswer = Readonly<Record<string, unknown>> | Response;

/** A running authority. */
export class FakeAuthority implements AsyncDisposable {
  readonly #server: Deno.HttpServer<Deno.NetAddr>;
  /** The paths of all requests. */
  readonly asked: string[] = [];
  readonly userAgents = new Set<string | null>();
  /** The payloads of the orders. */
  readonly orders: unknown[] = [];
  /** The next responses, by path. The usual answers follow them. */
  readonly failures = new Map<string, Response[]>();

  /**
   * @param answers By path, or by the first segment of the path. They replace the default answers: an order for
   * `example.org` that waits for a challenge.
   */
  constructor(answers: Readonly<Record<string, (url: string) => FakeAnswer>> = {}) {
    this.#server = Deno.serve({ hostname: "127.0.0.1", port: 0, onListen: () => {} }, async (request) => {
      const { url } = request;
      const { pathname } = new URL(url);
      const { payload = "" } = request.method === "POST" ? await request.json() : {};
      if (pathname === "/order" && payload !== "") {
        this.orders.push(JSON.parse(Buffer.from(payload, "base64url").toString()));
      }
      this.asked.push(pathname);
      this.userAgents.add(request.headers.get("User-Agent"));
      const failure = this.failures.get(pathname)?.shift();
      if (failure !== undefined) return failure;
      const folder = pathname.replace(/(?<=.)\/.*/, "");
      const answer = (answers[pathname] ?? answers[folder] ?? usual[pathname])?.(this.url) ?? {};
      if (answer instanceof Response) return answer;
      const headers = { "Replay-Nonce": "nonce", "Location": url };
      return Response.json(answer, { headers });
    });
  }

  get url(): string {
    return `http://127.0.0.1:${this.#server.addr.port}`;
  }

  /** The URL of its directory. */
  get directory(): string {
    return `${this.url}/directory`;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#server.shutdown();
  }
}

const usual: Readonly<Record<string, (url: string) => FakeAnswer>> = {
  "/directory": (url) => ({
    newNonce: `${url}/nonce`,
    newAccount: `${url}/account`,
    newOrder: `${url}/order`,
    renewalInfo: `${url}/renewal`,
  }),
  "/order": (url) => ({ status: "pending", authorizations: [`${url}/authorization`], finalize: `${url}/finalize` }),
  "/authorization": (url) => ({
    status: "pending",
    identifier: { type: "dns", value: "example.org" },
    challenges: [{ type: "http-01", url: `${url}/challenge` }],
  }),
};

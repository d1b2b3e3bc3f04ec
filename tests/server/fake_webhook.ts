/** A webhook on loopback that records the messages it receives. */

/** Accepts messages until it is disposed of. */
export class FakeWebhook implements AsyncDisposable {
  /** The text of each test message. They are accepted, and counted nowhere else. */
  readonly tests: string[] = [];
  /** Whether test messages are answered with 400. */
  refusesTests = false;
  /** The text of each message. */
  readonly texts: string[] = [];
  /** The next answers; 200 if there are none. */
  readonly answers: number[] = [];
  /** How many requests have arrived. */
  requests = 0;
  readonly #server = Deno.serve({ hostname: "127.0.0.1", port: 0, onListen: () => {} }, async (request) => {
    const { text } = await request.json();
    if (text.startsWith("This is a test")) {
      if (this.refusesTests) return new Response("unknown field", { status: 400 });
      this.tests.push(text);
      return new Response("ok");
    }
    this.requests++;
    const status = this.answers.shift() ?? 200;
    if (status === 200) this.texts.push(text);
    return new Response("ok", { status });
  });

  get url(): string {
    return `http://127.0.0.1:${this.#server.addr.port}/hook`;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#server.shutdown();
  }
}

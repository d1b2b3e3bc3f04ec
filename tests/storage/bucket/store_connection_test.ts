/** The connections to a store, against servers that send exactly the bytes of a test. */
import { assertEquals, assertRejects } from "@std/assert";
import { BucketError } from "../../../lib/storage/bucket/bucket_error.ts";
import { idleConnectionsMax, type StoreAnswer, StoreConnection } from "../../../lib/storage/bucket/store_connection.ts";
import { eventually } from "../../support/eventually.ts";
import { testWithNet } from "../../support/permission.ts";
import { TestClock } from "../../support/test_clock.ts";
import { patience as longPatience } from "./mock_store.ts";

const request = { method: "GET", target: "/films/a", headers: { host: "store" } };
const emptyAnswer = "HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n";

/** A server that answers each request with the next of these texts, and not at all after the last one. */
class RawStore implements AsyncDisposable {
  readonly #listener = Deno.listen({ hostname: "127.0.0.1", port: 0 });
  readonly #texts: string[];
  readonly #served: Promise<void>[] = [];
  readonly #accepting: Promise<void>;
  readonly connection: StoreConnection;
  /** How many connections were accepted, and how many of them the client has closed. */
  accepted = 0;
  ended = 0;
  /** How many requests have arrived. */
  received = 0;

  constructor(texts: readonly string[], patience = longPatience) {
    this.#texts = [...texts];
    const { port } = this.#listener.addr;
    const check = () => this.connection.send(request);
    this.connection = new StoreConnection(new URL(`http://127.0.0.1:${port}`), { patience, check });
    this.#accepting = this.#accept();
  }

  async #accept(): Promise<void> {
    for await (const stream of this.#listener) {
      this.accepted++;
      this.#served.push(this.#serve(stream));
    }
  }

  async #serve(stream: Deno.Conn): Promise<void> {
    using _ = stream;
    const buffer = new Uint8Array(4096);
    while (await stream.read(buffer).catch(() => null) !== null) {
      this.received++;
      const text = this.#texts.shift();
      if (text !== undefined) await stream.write(new TextEncoder().encode(text));
    }
    this.ended++;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.connection.close();
    this.#listener.close();
    await this.#accepting;
    await Promise.all(this.#served);
  }
}

async function textOf({ body }: StoreAnswer): Promise<string> {
  return await new Response(ReadableStream.from(body)).text();
}

testWithNet("a connection that is idle for too long is closed", async () => {
  await using store = new RawStore([emptyAnswer], { ...longPatience, keepMs: 100 });
  assertEquals(await textOf(await store.connection.send(request)), "");
  await eventually(() => store.ended === 1, { what: "the end" });
});

testWithNet("some idle connections are kept for later requests, and others closed", async () => {
  const count = idleConnectionsMax + 4;
  const patience = { ...longPatience, idleMs: 30_000, keepMs: 30_000 };
  await using store = new RawStore(Array.from({ length: count + 1 }, () => emptyAnswer), patience);
  await Promise.all(Array.from({ length: count }, () => store.connection.send(request)));
  await eventually(() => store.ended === 4, { what: "four connections to be closed" });
  await store.connection.send(request);
  assertEquals([store.accepted, store.ended], [count, 4]);
});

testWithNet("an empty body that is read late does not disturb the next request", async () => {
  using clock = new TestClock();
  await using store = new RawStore([emptyAnswer], { ...longPatience, idleMs: 20_000 });
  const first = await store.connection.send(request);
  const second = store.connection.send(request);
  const failure = assertRejects(() => second, BucketError, "no answer within 20 s");
  await eventually(() => store.received === 2, { what: "the second request" });
  assertEquals(await textOf(first), "");
  await clock.advanceDuring(failure);
  assertEquals(store.accepted, 1);
});

testWithNet("a connection is not used again if the store sends more than the answer", async () => {
  const more = "HTTP/1.1 404 Not Found\r\nContent-Length: 0\r\n\r\n";
  await using store = new RawStore([emptyAnswer + more, emptyAnswer]);
  for (const _ of [1, 2]) assertEquals((await store.connection.send(request)).status, 200);
  assertEquals(store.accepted, 2);
});

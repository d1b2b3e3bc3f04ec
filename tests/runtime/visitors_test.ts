import { assert, assertEquals } from "@std/assert";
import { makeSelfSignedCertificate } from "../../lib/certificates/certificate.ts";
import { Credentials } from "../../lib/protocol/wire/credentials.ts";
import { Secret } from "../../lib/protocol/wire/secret.ts";
import {
  expectVisitor,
  forgetVisitors,
  giveWay,
  hasVisitors,
  nextTurn,
  noteVisitor,
  StepSize,
} from "../../lib/runtime/turn.ts";
import { WebServer } from "../../lib/web/http/web_server.ts";
import { bytesOf, frameOf } from "../protocol/bytes.ts";
import { receiving } from "../protocol/wire/connection_fixture.ts";
import { replaceMethod } from "../server/double.ts";
import { eventually } from "../support/eventually.ts";
import { longestTurn } from "../support/longest_turn.ts";
import { needs } from "../support/permission.ts";
import type { HttpRequest } from "../web/exchange.ts";
import { openSite } from "../web/open_site.ts";

/** A process without visitors, whose clock only the test moves. */
class Clock implements Disposable {
  ms = 0;
  readonly #replaced = replaceMethod(performance, "now", () => () => this.ms);

  constructor() {
    forgetVisitors();
  }

  [Symbol.dispose](): void {
    this.#replaced[Symbol.dispose]();
    forgetVisitors();
  }
}

Deno.test("long work gives way only for some seconds after a visitor", async () => {
  using clock = new Clock();
  assertEquals(giveWay(), undefined);
  noteVisitor();
  clock.ms += 9000;
  const pause = giveWay();
  assert(pause !== undefined);
  await pause;
  clock.ms += 1000;
  assertEquals(giveWay(), undefined);
});

Deno.test("all long work shares one slice and one pause", async () => {
  using clock = new Clock();
  noteVisitor();
  await giveWay();
  clock.ms += 11;
  assertEquals(giveWay(), undefined);
  clock.ms += 1;
  const pause = giveWay();
  assert(pause === giveWay() && pause === nextTurn());
  await pause;
  assertEquals(giveWay(), undefined);
});

Deno.test("a connection that stays silent does not hold up long work", async () => {
  using _clock = new Clock();
  using _connection = expectVisitor();
  assert(hasVisitors());
  await giveWay();
  assertEquals(giveWay(), undefined);
});

Deno.test("a crowd and long work each get at least a quarter of the time", async () => {
  for (const crowdTurnMs of [2, 10, 50]) {
    using clock = new Clock();
    // Visitors use each turn of the event loop that the work leaves to them.
    const visitBefore = (call: () => void) => () => {
      clock.ms += crowdTurnMs;
      noteVisitor();
      call();
    };
    const timers: { setTimeout(call: () => void): unknown } = globalThis;
    using _ = replaceMethod(timers, "setTimeout", () => (call) => queueMicrotask(visitBefore(call)));
    noteVisitor();
    const workMs = 1000;
    for (let done = 0; done < workMs; done++, clock.ms++) await giveWay();
    const share = workMs / clock.ms;
    assert(share > 0.25 && share < 0.75, `the work has got ${share} beside turns of ${crowdTurnMs} ms`);
  }
});

Deno.test("the next step is short as soon as a visitor connects, and long again afterwards", () => {
  using clock = new Clock();
  const size = new StepSize({ first: 100, min: 10, max: 1000 });
  assertEquals(size.next(200), 100);
  size.measure(100, () => clock.ms += 50);
  {
    using _ = expectVisitor();
    assertEquals(size.next(200), 24);
  }
  assertEquals([size.next(200), size.next()], [400, 1000]);
});

Deno.test("the size of a step stays within its limits, whatever was measured", () => {
  using clock = new Clock();
  const size = new StepSize({ first: 100, min: 10, max: 1000 });
  for (const [items, ms, next] of [[0, 0, 100], [100, 0, 1000], [1, 500, 1000], [100, 60_000, 10]] as const) {
    size.measure(items, () => clock.ms += ms);
    assertEquals(size.next(200), next);
  }
});

Deno.test("a large body that has arrived is received in turns while visitors come", async () => {
  using _ = new Clock();
  const [chunks, readBytesMax] = [100, 16 * 1024];
  const size = chunks * readBytesMax;
  const connection = await receiving(bytesOf(frameOf(`{"size":${size}}`), new Uint8Array(size)), { readBytesMax });
  await connection.receive();
  noteVisitor();
  const longest = await longestTurn(async (step) => {
    for await (const _ of connection.body()) step();
  });
  connection.close();
  assert(longest > 0 && longest < chunks / 2, `${longest} chunks were received in one turn`);
});

Deno.test({
  name: "readers of the site are visitors, but the owner's programs and health probes are not",
  ...needs("net"),
  fn: async () => {
    const secret = Secret.generate();
    const asOwner = { Authorization: `Bearer ${secret}` };
    const cases: readonly (readonly [HttpRequest, boolean])[] = [
      [{ target: "/a/b.txt", headers: asOwner }, false],
      [{ target: "/a/b.txt", headers: { Authorization: `Basic ${btoa(`owner:${secret}`)}` } }, false],
      [{ target: "/a/c.txt", method: "PUT", headers: asOwner, body: "text" }, false],
      [{ target: "/a/", method: "PROPFIND", headers: { Depth: "1" } }, false],
      [{ target: "/a/b.txt", headers: { "x-amz-date": "20261221T000000Z" } }, false],
      [{ target: "/_ring/health" }, false],
      [{ target: "/_ring/ready" }, false],
      [{ target: "/_ring/serving" }, false],
      [{ target: "/a/b.txt" }, true],
      [{ target: "/missing", method: "HEAD" }, true],
      [{ target: "/a/b.txt", headers: { Authorization: `Basic ${btoa("member:password")}` } }, true],
    ];
    {
      await using site = await openSite({ secret: new Secret(secret) }, { "a/b.txt": "text" });
      for (const [request, isVisitor] of cases) {
        forgetVisitors();
        await site.ask(request);
        assertEquals(hasVisitors(), isVisitor, JSON.stringify(request));
      }
    }
    assertEquals(hasVisitors(), false, "a closed site has left its visitors behind");
  },
});

Deno.test({
  name: "a connection counts as a visitor until its TLS handshake has ended",
  ...needs("net"),
  fn: async () => {
    forgetVisitors();
    const credentials = new Credentials(makeSelfSignedCertificate());
    const server = await WebServer.listen({ ip: "127.0.0.1", port: 0, firstPort: 0, credentials });
    await using _server = { [Symbol.asyncDispose]: () => server.close() };
    {
      using _ = await Deno.connect({ hostname: "127.0.0.1", port: server.port });
      await eventually(hasVisitors, { what: "the connection to count" });
    }
    await eventually(() => !hasVisitors(), { what: "the end of the handshake" });
  },
});

import { connect } from "node:net";
import { assert, assertEquals, assertStringIncludes } from "@std/assert";
import { setTimeout as delay } from "node:timers/promises";
import { discardSilenceMs } from "../../../lib/web/http/discard.ts";
import { needsOpenssl } from "../../support/certificate_authority.ts";
import { eventually } from "../../support/eventually.ts";
import { needs } from "../../support/permission.ts";
import { TestClock } from "../../support/test_clock.ts";
import { encodeRequest } from "../exchange.ts";
import { echo, echoAfter, Fixture } from "../web_server_fixture.ts";

Deno.test({
  name: "pipelined requests are handled one after the other, and answered in order",
  ...needs("net"),
  fn: async () => {
    let underWay = 0;
    await using fixture = await Fixture.open(async (request) => {
      assertEquals(++underWay, 1);
      await delay(5);
      underWay--;
      return await echo(request);
    });
    using connection = await fixture.connect();
    const targets = Array.from({ length: 10 }, (_, index) => `/${index}`);
    for (const target of targets) {
      await connection.send(encodeRequest({ method: "POST", target, body: "abc" }));
    }
    for (const target of targets) {
      assertEquals((await connection.receive("POST")).text, `${target} 3`);
    }
  },
});

Deno.test({
  name: "too many pipelined requests close their connection, and no other",
  ...needs("net"),
  fn: async () => {
    const { promise: gate, resolve: open } = Promise.withResolvers<void>();
    await using fixture = await Fixture.open(async (request) => {
      if (request.url === "/flood") await gate;
      return await echo(request);
    });
    using other = await fixture.connect();
    using flood = await fixture.connect();
    const request = new TextDecoder().decode(encodeRequest({ target: "/flood" }));
    await flood.send(request.repeat(400));
    assert(await flood.isEnded());
    assertEquals((await other.ask({ target: "/other" })).text, "/other 0");
    open();
  },
});

Deno.test({
  name: "an HTTP/1.0 connection is kept only if the client asks for it",
  ...needs("net"),
  fn: async () => {
    await using fixture = await Fixture.open(echo);
    using closing = await fixture.connect();
    await closing.send("GET /a HTTP/1.0\r\n\r\n");
    assertEquals((await closing.receive()).header("connection"), "close");
    assert(await closing.isEnded());
    using kept = await fixture.connect();
    for (const target of ["/b", "/c"]) {
      await kept.send(`GET ${target} HTTP/1.0\r\nConnection: keep-alive\r\n\r\n`);
      assertEquals((await kept.receive()).text, `${target} 0`);
    }
  },
});

const invalidRequests: [string, string, number][] = [
  ["garbage", "hello\r\n\r\n", 400],
  ["a header field without a colon", "GET / HTTP/1.1\r\nHost: a\r\nx y\r\n\r\n", 400],
  ["two lengths", "PUT / HTTP/1.1\r\nHost: a\r\nContent-Length: 3\r\nContent-Length: 4\r\n\r\n", 400],
  [
    "Content-Length and Transfer-Encoding",
    "PUT / HTTP/1.1\r\nHost: a\r\nContent-Length: 3\r\nTransfer-Encoding: chunked\r\n\r\n",
    400,
  ],
  ["a NUL in its target", "GET /a\0b HTTP/1.1\r\nHost: a\r\n\r\n", 400],
  ["no Host", "GET / HTTP/1.1\r\n\r\n", 400],
  ["two fields Host", "GET / HTTP/1.1\r\nHost: a\r\nHOST: a\r\n\r\n", 400],
  ["an invalid Host", "GET / HTTP/1.1\r\nHost: a b/c\r\n\r\n", 400],
  ["two fields Host in HTTP/1.0", "GET / HTTP/1.0\r\nHost: a\r\nHost: b\r\n\r\n", 400],
  ["101 fields", `GET / HTTP/1.1\r\nHost: a\r\n${"X: x\r\n".repeat(100)}\r\n`, 431],
  [
    "an unsupported Transfer-Encoding",
    "PUT / HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: gzip, chunked\r\n\r\n0\r\n\r\n",
    501,
  ],
  ["a Transfer-Encoding without an end", "PUT / HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: identity\r\n\r\nabc", 501],
  ["another version of HTTP", "GET / HTTP/2.0\r\nHost: a\r\n\r\n", 505],
  ["the method CONNECT", "CONNECT a:443 HTTP/1.1\r\nHost: a:443\r\n\r\n", 405],
  ["a long header", `GET / HTTP/1.1\r\nHost: a\r\nX: ${"x".repeat(17_000)}\r\n\r\n`, 431],
];
for (const [what, bytes, status] of invalidRequests) {
  Deno.test({
    name: `a request with ${what} is answered with ${status}, and its connection is closed`,
    ...needs("net"),
    fn: async () => {
      using clock = new TestClock();
      await using fixture = await Fixture.open(echo);
      using connection = await fixture.connect();
      await connection.send(bytes);
      const answer = await connection.receive();
      assertEquals([answer.status, answer.header("connection")], [status, "close"]);
      assertEquals(answer.header("content-type"), "application/problem+json");
      assertEquals(answer.header("x-content-type-options"), "nosniff");
      assertEquals(answer.header("cache-control"), "no-store");
      const age = Date.now() - Date.parse(answer.header("date") ?? "");
      assert(age > -1000 && age < 60_000, `it is dated ${answer.header("date")}`);
      // The server waits for the rest of a body that may still come.
      clock.advance(discardSilenceMs);
      assert(await connection.isEnded());
      using other = await fixture.connect();
      assertEquals((await other.ask({ target: "/" })).status, 200);
    },
  });
}

Deno.test({
  name: "invalid requests are counted by status, and those with an invalid body by method, too",
  ...needs("net"),
  fn: async () => {
    await using fixture = await Fixture.open(echo);
    const refused = [
      "hello\r\n\r\n",
      `GET / HTTP/1.1\r\nHost: a\r\nX: ${"x".repeat(17_000)}\r\n\r\n`,
      "CONNECT a:443 HTTP/1.1\r\nHost: a:443\r\n\r\n",
      "GET / HTTP/1.1\r\nHost: a\r\n\r\nhello\r\n\r\n",
      "PUT / HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\nBREW / HTTP/1.1\r\n\r\n",
    ];
    for (const bytes of refused) {
      using connection = await fixture.connect();
      await connection.send(bytes);
      while (await connection.read() !== undefined);
    }
    await eventually(() => fixture.traffic.connections === 0, { what: "the connections to end" });
    assertEquals(Object.fromEntries(fixture.traffic.answered), {
      "OTHER 400": 2,
      "OTHER 431": 1,
      "OTHER 405": 1,
      "GET 200": 1,
      "PUT 400": 1,
    });
  },
});

/** The bytes of a text in which each character stands for one byte. */
function bytesOf(text: string): Uint8Array {
  return Uint8Array.from(text, (character) => character.charCodeAt(0));
}

const rawTargets: [string, string, string][] = [
  ["UTF-8", "GET /M\xc3\xbcller.txt HTTP/1.1\r\nHost: a\r\n\r\n", "/M%C3%BCller.txt 0"],
  [
    "UTF-8 in a query, and a body",
    "PUT /%C3%A0\xc3\xa0?\xe2\x82\xac HTTP/1.1\r\nHost: a\r\nContent-Length: 3\r\n\r\na\xffb",
    "/%C3%A0%C3%A0?%E2%82%AC 3",
  ],
];
for (const isEncrypted of [false, true]) {
  for (const [what, bytes, text] of rawTargets) {
    Deno.test({
      name: `a target with ${what} is taken as if it were encoded${isEncrypted ? ", over TLS" : ""}`,
      ...(isEncrypted ? needsOpenssl : needs("net")),
      fn: async () => {
        await using fixture = await Fixture.open(echo, { isEncrypted });
        using connection = await fixture.connect();
        assertEquals((await connection.ask({ target: "/before" })).text, "/before 0");
        await connection.send(bytesOf(bytes));
        const answer = await connection.receive();
        assertEquals([answer.status, answer.text], [200, text]);
        assertEquals(answer.header("connection"), "close");
        assert(await connection.isEnded());
      },
    });
  }
}

for (const [what, target] of [["no UTF-8", "/M\xfcller.txt"], ["a space", "/a b"]] as const) {
  Deno.test({
    name: `a client that sends a target with ${what} is told to percent-encode it`,
    ...needs("net"),
    fn: async () => {
      await using fixture = await Fixture.open(echo);
      using connection = await fixture.connect();
      await connection.send(bytesOf(`GET ${target} HTTP/1.1\r\nHost: a\r\n\r\n`));
      const answer = await connection.receive();
      assertEquals(answer.status, 400);
      assertStringIncludes(answer.text, "percent-encoded");
    },
  });
}

const unknownMethods: [string, string][] = [
  ["BREW", ""],
  ["FOO", ""],
  ["get", ""],
  ["GETX", "GET / HTTP/1.1\r\nHost: a\r\n\r\n"],
];
for (const [method, before] of unknownMethods) {
  Deno.test({
    name: `the unknown method ${method} is answered with 405${before && ", after a request"}`,
    ...needs("net"),
    fn: async () => {
      await using fixture = await Fixture.open(echo);
      using connection = await fixture.connect();
      await connection.send(`${before}${method} /a HTTP/1.1\r\nHost: a\r\n\r\n`);
      if (before !== "") assertEquals((await connection.receive()).status, 200);
      const answer = await connection.receive();
      assertEquals([answer.status, answer.header("connection")], [405, "close"]);
      assertEquals(answer.header("allow"), "GET, HEAD, PUT, DELETE, OPTIONS");
      assertEquals(answer.header("content-type"), "application/problem+json");
      assert(await connection.isEnded());
    },
  });
}

Deno.test({
  name: "a client that resets its connection after a CONNECT disturbs no other",
  ...needs("net"),
  fn: async () => {
    await using fixture = await Fixture.open(echo);
    const socket = connect(fixture.web.port, "127.0.0.1");
    socket.on("error", () => {});
    socket.write("CONNECT a:443 HTTP/1.1\r\nHost: a:443\r\n\r\n");
    await eventually(() => socket.bytesRead > 0, { what: "the answer" });
    socket.resetAndDestroy();
    await eventually(() => fixture.traffic.connections === 0, { what: "the end" });
    using other = await fixture.connect();
    assertEquals((await other.ask({ target: "/" })).status, 200);
  },
});

Deno.test({
  name: "a header may have 100 fields",
  ...needs("net"),
  fn: async () => {
    await using fixture = await Fixture.open(async (request) => {
      await Promise.resolve();
      return { body: String(request.headers["last"]) };
    });
    using connection = await fixture.connect();
    const fields = "X: x\r\n".repeat(98);
    await connection.send(`GET / HTTP/1.1\r\nHost: a\r\n${fields}Last: seen\r\n\r\n`);
    assertEquals((await connection.receive()).text, "seen");
  },
});

Deno.test({
  name: "an unknown expectation is ignored",
  ...needs("net"),
  fn: async () => {
    await using fixture = await Fixture.open(echo);
    using connection = await fixture.connect();
    const headers = { "Expect": "much" };
    assertEquals((await connection.ask({ target: "/a", headers })).text, "/a 0");
  },
});

Deno.test({
  name: "a client that has closed its side of the connection still gets its replies",
  ...needs("net"),
  fn: async () => {
    const { promise: gate, resolve: open } = Promise.withResolvers<void>();
    await using fixture = await Fixture.open(echoAfter(gate));
    using connection = await fixture.connect();
    await connection.send("GET /a HTTP/1.1\r\nHost: a\r\n\r\n");
    await connection.send("PUT /b HTTP/1.1\r\nHost: a\r\nContent-Length: 3\r\n\r\nabc");
    await connection.endSending();
    // The server must have noticed the end of the requests before it replies.
    await fixture.connect().then((other) => other.close());
    setTimeout(open, 20);
    assertEquals((await connection.receive()).text, "/a 0");
    assertEquals((await connection.receive()).text, "/b 3");
    assert(await connection.isEnded());
  },
});

Deno.test({
  name: "an invalid body and a CONNECT are refused after the replies to earlier requests",
  ...needs("net"),
  fn: async () => {
    const { promise: gate, resolve: open } = Promise.withResolvers<void>();
    await using fixture = await Fixture.open(echoAfter(gate));
    using connection = await fixture.connect();
    await connection.send(
      "GET /a HTTP/1.1\r\nHost: a\r\n\r\n" + "PUT /b HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\nzz\r\n",
    );
    using tunnel = await fixture.connect();
    await tunnel.send("GET /a HTTP/1.1\r\nHost: a\r\n\r\nCONNECT a:443 HTTP/1.1\r\nHost: a:443\r\n\r\n");
    setTimeout(open, 20);
    for (const [refused, status] of [[connection, 400], [tunnel, 405]] as const) {
      assertEquals((await refused.receive()).text, "/a 0");
      assertEquals((await refused.receive()).status, status);
      assert(await refused.isEnded());
    }
  },
});

const lastRequests: [string, string][] = [
  ["that is refused", "GET /a HTTP/1.1\r\nHost: a\r\nHost: b\r\n\r\n"],
  ["whose answer is the last", "GET /last HTTP/1.1\r\nHost: a\r\n\r\n"],
];
for (const [what, bytes] of lastRequests) {
  Deno.test({
    name: `a pipelined request behind a request ${what} is not carried out`,
    ...needs("net"),
    fn: async () => {
      const done: string[] = [];
      await using fixture = await Fixture.open(async (request) => {
        done.push(`${request.method} ${request.url}`);
        const reply = await echo(request);
        const headers = request.url === "/last" ? { "Connection": "close" } : {};
        return { ...reply, headers };
      });
      using connection = await fixture.connect();
      await connection.send(`${bytes}DELETE /b HTTP/1.1\r\nHost: a\r\n\r\n`);
      assertEquals((await connection.receive()).header("connection"), "close");
      assert(await connection.isEnded());
      await eventually(() => fixture.traffic.connections === 0, { what: "the end" });
      assertEquals(done.filter((request) => request.startsWith("DELETE")), []);
    },
  });
}

Deno.test({
  name: "an invalid request is answered after the earlier requests",
  ...needs("net"),
  fn: async () => {
    await using fixture = await Fixture.open(async (request) => {
      await delay(20);
      return await echo(request);
    });
    using connection = await fixture.connect();
    await connection.send("GET /a HTTP/1.1\r\nHost: a\r\n\r\nhello\r\n\r\n");
    assertEquals((await connection.receive()).text, "/a 0");
    const refused = await connection.receive();
    assertEquals(refused.status, 400);
    assertStringIncludes(refused.text, "not a valid HTTP/1.1 request");
  },
});

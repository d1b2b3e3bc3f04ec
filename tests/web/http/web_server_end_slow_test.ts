import { ServerResponse } from "node:http";
import { connect, Server } from "node:net";
import { assert, assertEquals } from "@std/assert";
import { stepBytes } from "../../../lib/protocol/wire/stall.ts";
import { Admission, connectionsDefault } from "../../../lib/status/traffic/admission.ts";
import { replaceMethod } from "../../server/double.ts";
import { needsOpenssl } from "../../support/certificate_authority.ts";
import { eventually, untilRefused } from "../../support/eventually.ts";
import { needs } from "../../support/permission.ts";
import { TestClock } from "../../support/test_clock.ts";
import { encodeRequest, HttpConnection } from "../exchange.ts";
import { echo, echoAfter, Fixture } from "../web_server_fixture.ts";

Deno.test({
  name: "a head that takes too long is answered with 408 if it has begun, and delays no other client",
  ...needs("net"),
  fn: async () => {
    const { promise: gate, resolve: open } = Promise.withResolvers<void>();
    await using fixture = await Fixture.open(async (request) => {
      if (request.url === "/waiting") await gate;
      return await echo(request);
    }, { headMs: 500 });
    using refused = await fixture.connect();
    await refused.send("GET /waiting HTTP/1.1\r\nHost: a\r\n\r\nhello\r\n\r\n");
    using slow = await fixture.connect();
    await slow.send("GET / HTTP/1.1\r\nHo");
    using unused = await fixture.connect();
    using other = await fixture.connect();
    assertEquals((await other.ask({ target: "/" })).status, 200);
    // Waits for the server to close the connection first: the timeout of `receive` could be too short.
    await eventually(() => fixture.traffic.connections === 2, { what: "the slow client to be closed" });
    assertEquals((await slow.receive()).status, 408);
    assert(await unused.isEnded(), "an unused connection is closed without an answer");
    open();
    assertEquals((await refused.receive()).text, "/waiting 0");
    assertEquals((await refused.receive()).status, 400, "the first error decides");
  },
});

Deno.test({
  name: "a stalled or dripping transfer is closed; a slow or waiting one is not",
  ...needs("net"),
  fn: async () => {
    const { promise: gate, resolve: open } = Promise.withResolvers<void>();
    using clock = new TestClock();
    await using fixture = await Fixture.open(async (request) => {
      if (request.url === "/large") return { body: new Uint8Array(32 * 1024 * 1024) };
      if (request.url === "/waiting") await gate;
      return await echo(request);
    }, { headMs: 3_600_000 });
    const { traffic } = fixture;
    using idle = await fixture.connect();
    using waiting = await fixture.connect();
    await waiting.send(encodeRequest({ target: "/waiting" }));
    using slow = await fixture.connect();
    await slow.send("PUT /slow HTTP/1.1\r\nHost: a\r\nContent-Length: 1000000\r\n\r\n");
    using dripping = await fixture.connect();
    await dripping.send("PUT /dripping HTTP/1.1\r\nHost: a\r\nContent-Length: 1000\r\n\r\n");
    using silent = await fixture.connect();
    await silent.send("PUT /silent HTTP/1.1\r\nHost: a\r\nContent-Length: 1000\r\n\r\nx");
    using deaf = await fixture.connect();
    await deaf.send(encodeRequest({ target: "/large" }));
    await eventually(() => traffic.connections === 6, { what: "all connections" });
    await eventually(() => fixture.underWay >= 4, { what: "the requests" });
    let sent = 0;
    await clock.advanceUntil(async () => {
      await slow.send("x".repeat(stepBytes));
      sent += stepBytes;
      // The server closes this connection at some time.
      await dripping.send("x").catch(() => {});
      return traffic.connections === 3;
    }, { what: "three of them to be closed" });
    assertEquals(traffic.refusals.counts.get("silence"), 3);
    await slow.send("x".repeat(1_000_000 - sent));
    open();
    assertEquals((await slow.receive("PUT")).text, "/slow 1000000");
    assertEquals((await waiting.receive()).text, "/waiting 0");
    assertEquals((await idle.ask({ target: "/idle" })).text, "/idle 0");
    assert(await silent.isEnded());
  },
});

Deno.test({
  name: "a client stalls only while the handler waits for its body",
  ...needs("net"),
  fn: async () => {
    const { promise: gate, resolve: open } = Promise.withResolvers<void>();
    using clock = new TestClock();
    await using fixture = await Fixture.open(echoAfter(gate), { headMs: 3_600_000 });
    using connection = await fixture.connect();
    await connection.send("PUT / HTTP/1.1\r\nHost: a\r\nExpect: 100-continue\r\nContent-Length: 9\r\n\r\n");
    await eventually(() => fixture.underWay === 1, { what: "the request" });
    for (let second = 0; second < 100; second++) clock.advance(1000);
    open();
    assertEquals((await connection.receiveHead()).status, 100);
    await clock.advanceUntil(() => fixture.traffic.connections === 0, { what: "the end" });
  },
});

Deno.test({
  name: "a large chunk is written in pieces, so that a slow download shows its progress",
  ...needs("net"),
  fn: async () => {
    const lengths: number[] = [];
    using _ = replaceMethod(
      ServerResponse.prototype,
      "write",
      (write) =>
        function (this: ServerResponse, ...args: Parameters<typeof write>) {
          lengths.push(args[0].length);
          return write.apply(this, args);
        } as typeof write,
    );
    await using fixture = await Fixture.open(() => ({ body: ReadableStream.from([new Uint8Array(1024 ** 2)]) }));
    using connection = await fixture.connect();
    assertEquals((await connection.ask({ target: "/" })).body.length, 1024 ** 2);
    assertEquals(Math.max(...lengths), 128 * 1024);
  },
});

/** The timeout for stalled transfers comes before all others. */
const stallsFirst = { stallMs: 3000, idleMs: 3_600_000 };

const answeredEarly: [string, string][] = [
  ["a GET", "GET / HTTP/1.1\r\nHost: a\r\nContent-Length: 9\r\n\r\nabc"],
  ["a GET in chunks", "GET / HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\n"],
  ["a POST", "POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 9\r\n\r\n"],
];
for (const [what, bytes] of answeredEarly) {
  Deno.test({
    name: `the server does not wait for the rest of ${what} that was answered before its body`,
    ...needs("net"),
    fn: async () => {
      using clock = new TestClock();
      await using fixture = await Fixture.open(() => ({ body: "early" }), stallsFirst);
      using connection = await fixture.connect();
      await connection.send(bytes);
      assertEquals((await connection.receive()).text, "early");
      await clock.advanceUntil(() => fixture.traffic.connections === 0, { what: "the end" });
      assert(await connection.isEnded());
    },
  });
}

Deno.test({
  name: "a body that drips in after the reply does not keep the connection open",
  ...needs("net"),
  fn: async () => {
    using clock = new TestClock();
    await using fixture = await Fixture.open(() => ({ status: 401 }), stallsFirst);
    using connection = await fixture.connect();
    await connection.send("PUT / HTTP/1.1\r\nHost: a\r\nContent-Length: 60000\r\n\r\n");
    assertEquals((await connection.receive()).status, 401);
    await clock.advanceUntil(async () => {
      // The server may close the connection at any moment.
      await connection.send("x").catch(() => {});
      return fixture.traffic.connections === 0;
    }, { what: "the end" });
  },
});

Deno.test({
  name: "a new connection replaces an idle one, and no other",
  ...needs("net"),
  fn: async () => {
    const { promise: gate, resolve: open } = Promise.withResolvers<void>();
    const admission = new Admission({ connectionsMax: 2, perAddressMax: 0 });
    await using fixture = await Fixture.open(echoAfter(gate), { admission });
    using busy = await fixture.connect();
    await busy.send(encodeRequest({ target: "/busy" }));
    await eventually(() => fixture.underWay === 1, { what: "the request" });
    using idle = await fixture.connect();
    await eventually(() => fixture.traffic.connections === 2, { what: "both connections" });
    using newcomer = await fixture.connect();
    assert(await idle.isEnded());
    await newcomer.send(encodeRequest({ target: "/new" }));
    await eventually(() => fixture.underWay === 2, { what: "the second request" });
    using late = await fixture.connect();
    assert(await late.isEnded(), "no connection is idle");
    assertEquals(fixture.traffic.refusals.counts.get("connections"), 1);
    open();
    assertEquals((await busy.receive()).text, "/busy 0");
    assertEquals((await newcomer.receive()).text, "/new 0");
  },
});

Deno.test({
  name: "connections that are refused because all are busy do not make the server listen again",
  ...needs("net"),
  fn: async () => {
    const { promise: gate, resolve: open } = Promise.withResolvers<void>();
    const admission = new Admission({ connectionsMax: 1, perAddressMax: 0 });
    await using fixture = await Fixture.open(echoAfter(gate), { admission });
    let listened = 0;
    using _ = replaceMethod(Server.prototype, "listen", (listen) =>
      function (this: Server, ...where: unknown[]) {
        listened++;
        return Reflect.apply(listen, this, where);
      });
    using busy = await fixture.connect();
    await busy.send(encodeRequest({ target: "/busy" }));
    await eventually(() => fixture.underWay === 1, { what: "the request" });
    // Enough connections to make the server check its listener more than once.
    for (let count = 0; count < 5000; count++) {
      // The server may close the connection before `connect` returns.
      using beyond = await fixture.connect().catch(ignoreReset);
      assert(beyond === undefined || await beyond.isEnded());
    }
    open();
    assertEquals((await busy.receive()).text, "/busy 0");
    assertEquals(listened, 0);
  },
});

Deno.test({
  name: `${connectionsDefault} connections are served at a time, and another one replaces an idle one`,
  ignore: needs("net").ignore || Deno.build.os !== "linux",
  fn: async () => {
    await using fixture = await Fixture.open(echo, {
      admission: new Admission({ perAddressMax: 0 }),
      // On a slow machine, the first connections wait long for the last one.
      headMs: 3_600_000,
      idleMs: 3_600_000,
    });
    const connections: HttpConnection[] = [];
    try {
      while (connections.length < connectionsDefault) connections.push(await fixture.connect());
      await eventually(() => fixture.traffic.connections === connectionsDefault, {
        what: "all connections to be accepted",
      });
      using beyond = await fixture.connect();
      assertEquals((await beyond.ask({ target: "/" })).status, 200);
      assert(await connections[0]?.isEnded());
      for (const connection of [connections[1], connections.at(-1)]) {
        assertEquals((await connection?.ask({ target: "/" }))?.status, 200);
      }
    } finally {
      for (const connection of connections) connection.close();
    }
  },
});

for (const isEncrypted of [false, true]) {
  Deno.test({
    name: `a connection${
      isEncrypted ? " over TLS" : ""
    } on which no further request comes is ended, and others are not`,
    ...(isEncrypted ? needsOpenssl : needs("net")),
    fn: async () => {
      await using fixture = await Fixture.open(echo, { idleMs: 200, isEncrypted });
      const isServed = (connection: HttpConnection) =>
        connection.ask({ target: "/" }).then(({ status }) => status === 200, () => false);
      // If this process stands still, the bystander is idle, too. Then the test begins again.
      await eventually(async () => {
        using bystander = await fixture.connect();
        if (!await isServed(bystander)) return false;
        using idle = await fixture.connect();
        if (!await isServed(idle)) return false;
        let isClosed = false;
        // Over TLS, reading throws an error if the connection is cut off.
        const closing = idle.isEnded().finally(() => isClosed = true);
        await eventually(async () => isClosed || !await isServed(bystander));
        assert(await closing);
        return await isServed(bystander);
      }, { what: "the bystander to outlast an idle connection" });
    },
  });
}

const userAgent = "Mozilla/5.0 (X11; Linux x86_64; rv:153.0) Gecko/20100101 Firefox/153.0";
const browser = { "User-Agent": userAgent, "Connection": "keep-alive" };
/** Fields that a backend gets from programs, and from proxies that forward the request of a browser. */
const others: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  "nginx, Caddy or HAProxy": { "User-Agent": userAgent },
  "Apache": { ...browser, "X-Forwarded-For": "192.0.2.1" },
  "a program for S3": { "User-Agent": "aws-cli/2.9.19", "Connection": "keep-alive" },
  "KDE": { "User-Agent": "Mozilla/5.0 (X11) KIO/5", "Connection": "keep-alive" },
};
for (const parser of ["QuickReader", "node:http"]) {
  Deno.test({
    name: `${parser} ends the idle connection of a browser early, and not that of a proxy`,
    ...needs("net"),
    fn: async () => {
      const options = { browserIdleMs: 1000, isQuick: parser === "QuickReader" };
      await using fixture = await Fixture.open(() => ({ body: "a page" }), options);
      using visitor = await fixture.connect();
      assertEquals((await visitor.ask({ target: "/", headers: browser })).header("keep-alive"), "timeout=1");
      using kept = new DisposableStack();
      const connections = await Promise.all(
        Object.entries(others).map(async ([name, headers]) => {
          const connection = kept.use(await fixture.connect());
          const reply = await connection.ask({ target: "/", headers });
          assertEquals(reply.header("keep-alive"), "timeout=60", name);
          return { name, connection };
        }),
      );
      assert(await visitor.isEnded());
      for (const { name, connection } of connections) {
        assertEquals((await connection.ask({ target: "/" })).status, 200, name);
      }
    },
  });
}

Deno.test({
  name: "drain() ends idle connections at once, and busy or new ones after their replies",
  ...needs("net"),
  fn: async () => {
    const { promise: gate, resolve: open } = Promise.withResolvers<void>();
    await using fixture = await Fixture.open((request) => request.url === "/first" ? {} : echoAfter(gate)(request));
    using idle = await fixture.connect();
    await idle.ask({ target: "/first" });
    using busy = await fixture.connect();
    using unused = await fixture.connect();
    await busy.send(encodeRequest({ target: "/a" }));
    await eventually(() => fixture.underWay === 1, { what: "the request" });
    await eventually(() => fixture.traffic.connections === 3, { what: "all connections" });
    fixture.web.drain();
    assert(await idle.isEnded());
    open();
    assertEquals([(await unused.ask({ target: "/b" })).text, await unused.isEnded()], ["/b 0", true]);
    const answer = await busy.receive();
    assertEquals([answer.text, answer.header("connection")], ["/a 0", "close"]);
    assert(await busy.isEnded());
    assertEquals(fixture.underWay, 0);
    await untilRefused(() => fixture.connect());
  },
});

Deno.test({
  name: "close() lets clients receive complete replies, and cuts off the others",
  ...needs("net"),
  fn: async () => {
    // More than the system's buffers hold.
    const body = new Uint8Array(8 * 1024 * 1024);
    await using fixture = await Fixture.open(({ url }) => {
      if (url === "/complete") return { body };
      const headers = { "Content-Length": String(body.length) };
      return { headers, body: (output) => void output.write("x") };
    });
    using complete = await fixture.connect();
    using endless = await fixture.connect();
    await complete.send(encodeRequest({ target: "/complete" }));
    await endless.send(encodeRequest({ target: "/endless" }));
    assertEquals((await endless.receiveHead()).status, 200);
    assertEquals((await complete.receiveHead()).status, 200);
    const closed = fixture.web.close();
    let received = 0;
    for (let chunk = await complete.read(); chunk; chunk = await complete.read()) {
      received += chunk.length;
    }
    assertEquals(received, body.length);
    await closed;
    await endless.read();
    assert(await endless.isEnded());
  },
});

Deno.test({
  name: "requests, bytes and connections are counted, even if the client disconnects",
  ...needs("net"),
  fn: async () => {
    await using fixture = await Fixture.open((request) => {
      return request.url === "/never" ? new Promise(() => {}) : echo(request);
    });
    const { traffic } = fixture;
    {
      using connection = await fixture.connect();
      await connection.ask({ method: "PUT", target: "/a", body: "x".repeat(1000) });
      await connection.ask({ target: "/a" });
      await connection.send("BREW / HTTP/1.1\r\n\r\n");
      await connection.receive();
    }
    {
      const socket = connect(fixture.web.port, "127.0.0.1");
      socket.write(encodeRequest({ target: "/never" }));
      await eventually(() => fixture.underWay === 1, { what: "the request" });
      socket.resetAndDestroy();
    }
    await eventually(() => traffic.connections === 0, { what: "the connections to end" });
    assertEquals(Object.fromEntries(traffic.answered), { "PUT 200": 1, "GET 200": 1, "GET 499": 1, "OTHER 405": 1 });
    assertEquals([traffic.requests, traffic.puts, traffic.gets], [4, 1, 2]);
    assert(traffic.bytesReceived > 1000 && traffic.bytesSent > 200);
  },
});

function ignoreReset(error: unknown): undefined {
  if (!(error instanceof Deno.errors.ConnectionReset)) throw error;
}

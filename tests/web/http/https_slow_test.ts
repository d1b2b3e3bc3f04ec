/** Tests the web server over TLS, and its redirects from plain HTTP. */
import { assert, assertEquals, assertMatch } from "@std/assert";
import { setTimeout as delay } from "node:timers/promises";
import { makeSelfSignedCertificate } from "../../../lib/certificates/certificate.ts";
import { Credentials } from "../../../lib/protocol/wire/credentials.ts";
import { Secret } from "../../../lib/protocol/wire/secret.ts";
import type { Handler } from "../../../lib/web/http/reply.ts";
import { isEncrypted } from "../../../lib/web/http/request.ts";
import { WebServer } from "../../../lib/web/http/web_server.ts";
import { Site } from "../../../lib/web/site.ts";
import { Authority, needsOpenssl } from "../../support/certificate_authority.ts";
import { eventually } from "../../support/eventually.ts";
import { ask, encodeRequest, HttpConnection } from "../exchange.ts";
import { FakeBackend } from "../fake_backend.ts";
import { echo as echoPlain, Fixture } from "../web_server_fixture.ts";

/** Answers with the target, how many bytes the body has, and whether the request was encrypted. */
const echo: Handler = async (request) => {
  const reply = await echoPlain(request);
  const body = "body" in reply ? reply.body : "";
  return { body: `${body} ${isEncrypted(request)}` };
};

Deno.test({
  name: "pipelined requests are answered over TLS after the client has closed its side",
  ...needsOpenssl,
  fn: async () => {
    await using fixture = await Fixture.open(echo, { isEncrypted: true });
    using connection = await fixture.connect();
    for (const target of ["/1", "/2", "/3"]) {
      await connection.send(encodeRequest({ method: "POST", target, body: "abc" }));
    }
    await connection.endSending();
    for (const target of ["/1", "/2", "/3"]) {
      assertEquals((await connection.receive("POST")).text, `${target} 3 true`);
    }
    assert(await connection.isEnded());
  },
});

Deno.test({
  name: "every plain HTTP request is redirected to HTTPS",
  ...needsOpenssl,
  fn: async () => {
    await using fixture = await Fixture.open(echo, { isEncrypted: true });
    const { port } = fixture.web;
    const headers = { "Host": "ring.example:8043" };
    for (const method of ["GET", "PUT", "DELETE"]) {
      const answer = await ask(port, { method, target: "/a%20b?c=d", headers });
      assertEquals(answer.status, 308);
      assertEquals(answer.header("location"), "https://ring.example:8043/a%20b?c=d");
      assertEquals(answer.header("connection"), "close");
    }
    // Without a host and a path there is no address to redirect to.
    using old = await HttpConnection.open(port);
    await old.send("GET / HTTP/1.0\r\n\r\n");
    assertEquals((await old.receive()).status, 400);
    using stray = await HttpConnection.open(port);
    await stray.send("hello\r\n\r\n");
    assertEquals((await stray.receive()).status, 400);
    assertEquals((await ask(port, { target: "http://a/b", headers })).status, 400);
  },
});

Deno.test({
  name: "an upload waits for its handler, and does not fill the memory",
  ...needsOpenssl,
  fn: async () => {
    const { promise: mayRead, resolve: letRead } = Promise.withResolvers<void>();
    await using fixture = await Fixture.open(async (request) => {
      await mayRead;
      return await echo(request);
    }, { isEncrypted: true });
    using connection = await fixture.connect();
    const size = 64 * 1024 * 1024;
    await connection.send(`PUT /a HTTP/1.1\r\nHost: a\r\nContent-Length: ${size}\r\n\r\n`);
    let sent = 0;
    const chunk = new Uint8Array(64 * 1024);
    const sending = (async () => {
      for (; sent < size; sent += chunk.length) await connection.send(chunk);
    })();
    let stalledAt = -1;
    while (stalledAt !== sent) {
      stalledAt = sent;
      await delay(200);
    }
    assert(sent < size / 2, `${sent} bytes were taken that nobody had asked for`);
    letRead();
    await sending;
    assertEquals((await connection.receive("PUT")).text, `/a ${size} true`);
  },
});

Deno.test({
  name: "a client that reads nothing is not sent more than the buffers hold",
  ...needsOpenssl,
  fn: async () => {
    const size = 64 * 1024 * 1024;
    let written = 0;
    async function* chunks(): AsyncGenerator<Uint8Array> {
      const chunk = new Uint8Array(64 * 1024);
      for (; written < size; written += chunk.length) yield chunk;
    }
    await using fixture = await Fixture.open(() => ({ body: chunks() }), { isEncrypted: true });
    using connection = await fixture.connect();
    await connection.send(encodeRequest({ target: "/" }));
    let stalledAt = -1;
    while (stalledAt !== written || written === 0) {
      stalledAt = written;
      await delay(200);
    }
    assert(written < size / 2, `${written} bytes were written`);
  },
});

Deno.test({
  name: "a server closes although clients have sent nothing, or only a part of a handshake",
  ...needsOpenssl,
  fn: async () => {
    await using fixture = await Fixture.open(echo, { isEncrypted: true });
    const open = () => Deno.connect({ hostname: "127.0.0.1", port: fixture.web.port });
    const [silent, begun] = await Promise.all([open(), open()]);
    await begun.write(new Uint8Array([0x16, 0x03, 0x01, 0x02, 0x00, 0x01]));
    // A client that connects after them is served.
    using connection = await fixture.connect();
    assertEquals((await connection.ask({ target: "/" })).text, "/ 0 true");
    await fixture.web.close();
    for (const conn of [silent, begun]) {
      assertEquals(await conn.read(new Uint8Array(1)).catch(() => null), null);
      conn.close();
    }
  },
});

Deno.test({
  name: "a head that takes too long is answered with 408, and others are served",
  ...needsOpenssl,
  fn: async () => {
    await using fixture = await Fixture.open(echo, { isEncrypted: true, headMs: 2000 });
    using slow = await fixture.connect();
    await slow.send("GET / HT");
    // The beginning of a TLS handshake. The handshake has the same time limit.
    using begun = await HttpConnection.open(fixture.web.port);
    await begun.send(new Uint8Array([0x16, 0x03, 0x01, 0x02, 0x00, 0x01]));
    await eventually(() => fixture.traffic.connections === 1);
    // Waits for the server to close the connection first: the timeout of `receive` could be too short.
    await eventually(() => fixture.traffic.connections === 0, { what: "the slow client to be closed" });
    assertEquals((await slow.receive()).status, 408);
    assert(await begun.isEnded());
    assertEquals(fixture.traffic.refusals.counts.get("silence"), 1);
    // The server has checked its listener meanwhile. If that had failed, it would accept at most 16 connections.
    const others: HttpConnection[] = [];
    for (let count = 0; count < 40; count++) {
      // Each asks at once, as it has only the same short time on a busy machine.
      const other = await fixture.connect();
      others.push(other);
      assertEquals((await other.ask({ target: "/" })).text, "/ 0 true");
    }
    for (const other of others) other.close();
  },
});

Deno.test({
  name: "over TLS a session's cookie is Secure, and pages without TLS may not write",
  ...needsOpenssl,
  fn: async () => {
    const text = Secret.generate();
    const site = new Site(new FakeBackend(), { secret: new Secret(text) });
    await using fixture = await Fixture.open((...exchange) => site.handle(...exchange, "whole"), { isEncrypted: true });
    using connection = await fixture.connect();
    const host = "ring.example";
    const login = (origin: string) =>
      connection.ask({
        method: "POST",
        target: "/_ring/login",
        headers: { "Host": host, "Origin": origin, "Content-Type": "application/x-www-form-urlencoded" },
        body: `secret=${text}`,
      });
    assertEquals((await login(`http://${host}`)).status, 403);
    const answer = await login(`https://${host}`);
    assertEquals(answer.status, 303);
    assertMatch(answer.header("set-cookie") ?? "", /; HttpOnly; SameSite=Lax; Secure$/);
  },
});

Deno.test({
  name: "a connection ends if something else than TLS follows the handshake",
  ...needsOpenssl,
  fn: async () => {
    await using fixture = await Fixture.open(echo, { isEncrypted: true });
    using relay = Deno.listen({ hostname: "127.0.0.1", port: 0 });
    const near = relay.accept();
    const opening = fixture.connect(relay.addr.port);
    using client = await near;
    using server = await Deno.connect({ hostname: "127.0.0.1", port: fixture.web.port });
    const there = client.readable.pipeTo(server.writable, { preventClose: true }).catch(() => {});
    const back = server.readable.pipeTo(client.writable).catch(() => {});
    using connection = await opening;
    assertEquals((await connection.ask({ target: "/a" })).status, 200);
    await server.write(new Uint8Array(100).fill(7));
    await back;
    connection.close();
    await there;
  },
});

Deno.test({
  name: "the server's header fields are in every reply, and HSTS only over TLS",
  ...needsOpenssl,
  fn: async () => {
    const options = { isEncrypted: true, hsts: "max-age=60", fields: { "X-Robots-Tag": "noindex" } };
    await using fixture = await Fixture.open(echo, options);
    const requests = [
      [200, encodeRequest({ target: "/" })],
      [400, "hello\r\n\r\n"],
      [405, "BREW / HTTP/1.1\r\nHost: a\r\n\r\n"],
      [405, "CONNECT a:1 HTTP/1.1\r\nHost: a\r\n\r\n"],
      [431, encodeRequest({ target: "/", headers: { "X-Long": "a".repeat(20_000) } })],
    ] as const;
    for (const [status, request] of requests) {
      using connection = await fixture.connect();
      await connection.send(request);
      const answer = await connection.receive();
      const fields = [answer.header("strict-transport-security"), answer.header("x-robots-tag")];
      assertEquals([answer.status, ...fields], [status, "max-age=60", "noindex"]);
    }
    const plain = await ask(fixture.web.port, "/");
    assertEquals([plain.header("strict-transport-security"), plain.header("x-robots-tag")], [undefined, "noindex"]);
  },
});

Deno.test({
  name: "the HSTS of a reply, as from _headers, is sent over TLS unless the server has its own",
  ...needsOpenssl,
  fn: async () => {
    const reply = () => ({ status: 200, headers: { "Strict-Transport-Security": "max-age=1" } });
    for (const hsts of [undefined, "max-age=60"]) {
      const options = { isEncrypted: true, hsts };
      await using fixture = await Fixture.open(reply, options);
      using connection = await fixture.connect();
      await connection.send(encodeRequest({ target: "/" }));
      assertEquals((await connection.receive()).header("strict-transport-security"), hsts ?? "max-age=1");
    }
  },
});

Deno.test("a visitor who comes during the start does not get the provisional certificate", needsOpenssl, async () => {
  await using authority = await Authority.create();
  const [credentials, real] = [new Credentials(makeSelfSignedCertificate()), await authority.credentials("a")];
  const web = await WebServer.listen({ ip: "127.0.0.1", port: 0, firstPort: 0, credentials, isProvisional: true });
  await using _ = { [Symbol.asyncDispose]: () => web.close() };
  using visitor = await HttpConnection.openTls(web.port, authority.certificate);
  const answer = visitor.ask({ target: "/a" });
  // The server has read the visitor's first bytes when it has answered a later client.
  assertEquals((await ask(web.port, "/")).status, 308);
  assertEquals((await ask(web.port, "/_ring/serving")).status, 503, "a load balancer takes a redirect for healthy");
  web.renew(() => real);
  web.serve({ handle: echoPlain, version: () => undefined });
  assertEquals((await answer).text, "/a 0");
});

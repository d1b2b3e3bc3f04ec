/**
 * Isolation of connections: bytes that a client sends after the end of its connection never become part of another
 * client's request. `node:http` reuses its parsers. If a parser were freed while its old connection still sends it
 * bytes, it would mix the bytes of two connections.
 */
import { assertEquals } from "@std/assert";
import type { Handler } from "../../../lib/web/http/reply.ts";
import { readText } from "../../../lib/web/http/request.ts";
import { needsOpenssl } from "../../support/certificate_authority.ts";
import { eventually } from "../../support/eventually.ts";
import { needs } from "../../support/permission.ts";
import type { HttpConnection } from "../exchange.ts";
import { Fixture, type FixtureOptions } from "../web_server_fixture.ts";

/** The bytes that a client sends after the end, and the size of the pieces in which it sends them. */
const foreign = "DELETE /foreign HTTP/1.1\r\nHost: b\r\n\r\n".repeat(2);
const chunkBytes = 5;

/** How many other clients send a request at the same time. */
const othersCount = 8;

/** A way for a connection to end. */
interface Ending {
  /** Describes the action of the client, for the name of the test. */
  readonly what: string;
  /** The bytes that the client sends. */
  readonly bytes: string;
  readonly options?: FixtureOptions;
  /** Whether the connection has ended. If absent, it has ended when the client has received an answer. */
  readonly isOver?: (fixture: Fixture) => boolean;
}

const put = "PUT /a HTTP/1.1\r\nHost: a\r\n";

const endings: readonly Ending[] = [
  { what: "invalid bytes", bytes: "hello\r\n\r\n" },
  { what: "a space before a colon", bytes: "GET / HTTP/1.1\r\nAccept : a\r\n" },
  { what: "an unknown method", bytes: "BREW /a HTTP/1.1\r\nHost: a\r\n\r\n" },
  { what: "a long header", bytes: `GET / HTTP/1.1\r\nHost: a\r\nX: ${"x".repeat(17_000)}` },
  { what: "101 fields", bytes: `GET / HTTP/1.1\r\nHost: a\r\n${"X: x\r\n".repeat(100)}\r\n` },
  { what: "an unreadable body", bytes: `${put}Transfer-Encoding: chunked\r\n\r\nzz\r\n` },
  { what: "a path that is not percent-encoded", bytes: "GET /ü HTTP/1.1\r\nHost: a\r\n\r\n" },
  { what: "a CONNECT", bytes: "CONNECT a:443 HTTP/1.1\r\nHost: a:443\r\n\r\n" },
  { what: "an upgrade", bytes: `${put}Connection: Upgrade, close\r\nUpgrade: websocket\r\n\r\n` },
  { what: "a last request", bytes: `${put}Connection: close\r\n\r\n` },
  {
    what: "a head that took too long",
    bytes: "GET / HTTP/1.1\r\nHo",
    // The other clients need this time, too: the server may check them while their heads are incomplete.
    options: { headMs: 2_000 },
  },
  {
    what: "invalid bytes behind a request that is being answered",
    bytes: "GET /held HTTP/1.1\r\nHost: a\r\n\r\nhello\r\n\r\n",
    isOver: ({ underWay }) => underWay === 1,
  },
  {
    what: "a stalled body",
    bytes: `${put}Content-Length: 9\r\n\r\nabc`,
    options: { stallMs: 50 },
    isOver: ({ traffic }) => traffic.refusals.counts.get("silence") === 1,
  },
];

for (const ending of endings) {
  Deno.test({
    name: `bytes after ${ending.what} reach no other request`,
    ...needs("net"),
    fn: () => testEnding(ending),
  });
  Deno.test({
    name: `over TLS, bytes after ${ending.what} reach no other request`,
    ...needsOpenssl,
    fn: () => testEnding(ending, true),
  });
}

async function testEnding({ bytes, options, isOver }: Ending, isEncrypted = false): Promise<void> {
  const answered: string[] = [];
  await using fixture = await Fixture.open(answerAndNote(answered), { ...options, isEncrypted });
  using ended = await fixture.connect();
  await ended.send(bytes);
  if (isOver === undefined) await ended.receiveHead();
  else await eventually(() => isOver(fixture), { what: "the end" });
  answered.length = 0;
  const others: HttpConnection[] = [];
  try {
    while (others.length < othersCount) others.push(await fixture.connect());
    await sendInPieces(ended);
    for (const [index, other] of others.entries()) await other.send(`PUT /${index} HTTP/1.1\r\nHo`);
    await sendInPieces(ended);
    for (const other of others) await other.send("st: a\r\nContent-Length: 6\r\n\r\nabc");
    await sendInPieces(ended);
    for (const other of others) await other.send("def");
    for (const [index, other] of others.entries()) {
      const { status, text } = await other.receive("PUT");
      assertEquals([status, text], [200, `PUT /${index} abcdef`]);
    }
  } finally {
    for (const other of others) other.close();
  }
  assertEquals(answered.toSorted(), others.map((_, index) => `PUT /${index} abcdef`));
}

/**
 * Answers with the method, the target and the body of the request, and adds them to `answered`. Never answers `/held`.
 */
function answerAndNote(answered: string[]): Handler {
  return async (request) => {
    if (request.url === "/held") return await new Promise(() => {});
    const text = `${request.method} ${request.url} ${await readText(request, Infinity)}`;
    answered.push(text);
    return { body: text };
  };
}

/** Sends the bytes in pieces until the connection is closed. */
async function sendInPieces(connection: HttpConnection): Promise<void> {
  for (let start = 0; start < foreign.length; start += chunkBytes) {
    try {
      await connection.send(foreign.slice(start, start + chunkBytes));
    } catch {
      // The server has closed the connection.
      return;
    }
  }
}

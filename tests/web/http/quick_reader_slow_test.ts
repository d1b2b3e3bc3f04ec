/** The quick reader sends the same bytes as `node:http`, for all requests, and in whatever pieces they arrive. */
import { Buffer } from "node:buffer";
import { once } from "node:events";
import { IncomingMessage } from "node:http";
import type { Socket } from "node:net";
import { Duplex } from "node:stream";
import { assert, assertEquals, assertMatch } from "@std/assert";
import { QuickReader } from "../../../lib/web/http/quick_reader.ts";
import { type Reply, writeChunks } from "../../../lib/web/http/reply.ts";
import { WebServer } from "../../../lib/web/http/web_server.ts";
import { Site } from "../../../lib/web/site.ts";
import { bytesOf, sha256Of } from "../../storage/sample.ts";
import { testWithNet } from "../../support/permission.ts";
import fc from "../../support/property.ts";
import { HttpConnection } from "../exchange.ts";
import { FakeBackend } from "../fake_backend.ts";
import { openSite, serviceOf } from "../open_site.ts";
import { requestKinds } from "./request_kinds.ts";

const encoder = new TextEncoder();
const page = "<!doctype html>\n<title>Ring</title>\n".repeat(50);
const last = "GET /s.bin HTTP/1.1\r\nHost: ring.example\r\nConnection: close\r\n\r\n";

/** All bytes that a new server replies to a request sent in pieces. */
async function answersTo(
  request: string,
  { isQuick, chunkBytes }: { isQuick: boolean; chunkBytes: number },
): Promise<string> {
  const backend = new FakeBackend();
  backend.put("f.html", page);
  backend.put("s.bin", new Uint8Array(3));
  const site = new Site(backend, {});
  const web = await WebServer.listen({ ip: "127.0.0.1", port: 0, firstPort: 0 });
  try {
    const service = serviceOf(site);
    web.serve(isQuick ? service : { ...service, version: () => undefined });
    using connection = await HttpConnection.open(web.port);
    const bytes = encoder.encode(request + last);
    for (let at = 0; at < bytes.length; at += chunkBytes) {
      if (at > 0) await new Promise((resolve) => setTimeout(resolve));
      // The server may refuse the request, and close the connection before all is sent.
      await connection.send(bytes.subarray(at, at + chunkBytes)).catch(() => {});
    }
    // The rest of an announced body never arrives.
    await connection.endSending().catch(() => {});
    let answers = "";
    for (let part = await connection.read(); part !== undefined; part = await connection.read()) {
      answers += new TextDecoder("latin1").decode(part);
    }
    // The field `Connection` of the last answer depends on when the server notices the end of the connection.
    return answers.replaceAll(/\r\n(Date|Connection|Keep-Alive): [^\r]*/g, "");
  } finally {
    await web.close();
  }
}

/** The answers of the quick reader and of `node:http` to the same request. */
function askBoth(request: string, chunkBytes = Infinity): Promise<string[]> {
  return Promise.all([true, false].map((isQuick) => answersTo(request, { isQuick, chunkBytes })));
}

const requests = Object.entries(requestKinds).map(([kind, text]) => ({
  kind,
  request: text.replace("{host}", "Host: ring.example\r\n").replace("{etag}", sha256Of(encoder.encode(page))),
}));

/**
 * Replaces the error for the last request. `node:http` derives the message from the part of the request line that it
 * has received, which may begin with the end of the previous body.
 */
function withoutCause(answers = ""): string {
  return answers.replace(/HTTP\/1\.1 40[05] (?:(?!HTTP\/1\.1 \d)[^])*$/, "refused");
}

for (const chunkBytes of [Infinity, 37, 5]) {
  const how = chunkBytes === Infinity ? "whole" : `in pieces of ${chunkBytes} bytes`;
  testWithNet(`QuickReader answers all kinds of requests as node:http does, ${how}`, async () => {
    await Promise.all(requests.map(async ({ kind, request }) => {
      const [quick, plain] = await askBoth(request, chunkBytes);
      if (chunkBytes === Infinity) assertEquals(quick, plain, kind);
      assertEquals(withoutCause(quick), withoutCause(plain), kind);
      assert(quick?.startsWith("HTTP/1.1 "), kind);
    }));
  });
}

testWithNet("a client that sends nothing after its request gets a reply that takes time", async () => {
  const { request = "" } = requests.find(({ kind }) => kind === "browser") ?? {};
  const ask = () => answersTo(request, { isQuick: true, chunkBytes: Infinity });
  const answers = new Set(await Promise.all(Array.from({ length: 20 }, ask)));
  assertEquals(answers.size, 1);
  for (const answer of answers) assertMatch(answer, /^HTTP\/1.1 200 [^]*Content-Encoding: br/);
});

testWithNet("QuickReader answers damaged requests as node:http does", async () => {
  const damaged = fc.record({
    request: fc.constantFrom(...requests.map(({ request }) => request)),
    at: fc.nat(300),
    removed: fc.nat(3),
    added: fc.stringMatching(/^[ -~\t\r\n]{0,3}$/),
  }).map(({ request, at, removed, added }) => request.slice(0, at) + added + request.slice(at + removed));
  await fc.assert(
    fc.asyncProperty(fc.array(damaged, { minLength: 30, maxLength: 30 }), async (batch) => {
      await Promise.all(batch.map(async (request) => {
        const [quick, plain] = await askBoth(request);
        assertEquals(withoutCause(quick), withoutCause(plain), JSON.stringify(request));
      }));
    }),
    { numRuns: 10, endOnFailure: true },
  );
});

testWithNet("QuickReader answers the most common requests without node:http", async () => {
  await using site = await openSite({}, { "f.html": page, "s.bin": new Uint8Array(3) });
  const handled: Socket[] = [];
  const handle = site.site.handle.bind(site.site);
  site.site.handle = (request, side) => {
    if (request instanceof IncomingMessage) handled.push(request.socket);
    return handle(request, side);
  };
  using connection = await site.connect();
  const most = [
    "plain",
    "browser",
    "query",
    "encoded",
    "head",
    "inm",
    "inmWeak",
    "inmList",
    "absent",
    "put",
    "putType",
    "putEmpty",
    "putInm",
    "putOrigin",
  ];
  for (const { kind, request } of requests.filter(({ kind }) => most.includes(kind))) {
    await connection.send(request);
    await connection.receive(request.startsWith("HEAD") ? "HEAD" : "GET");
    assertEquals(handled.length, 0, kind);
  }
  await connection.ask({ target: "/f.html", headers: { "X-Mine": "a" } });
  assertEquals(handled.length, 1);
});

testWithNet("QuickReader reads the requests after a PUT when that is answered", async () => {
  await using site = await openSite();
  using connection = await site.connect();
  const put = (text: string) => `PUT /a.txt HTTP/1.1\r\nHost: a\r\nContent-Length: ${text.length}\r\n\r\n${text}`;
  const get = "GET /a.txt HTTP/1.1\r\nHost: a\r\n\r\n";
  await connection.send(put("GET /") + get + put("") + get + put("new") + get);
  const replies = [];
  for (let count = 0; count < 6; count++) {
    const { status, body } = await connection.receive();
    replies.push([status, new TextDecoder().decode(body)]);
  }
  assertEquals(replies, [[201, ""], [200, "GET /"], [204, ""], [200, ""], [204, ""], [200, "new"]]);
});

testWithNet("QuickReader frees a reply whose client has gone, and counts the request", async () => {
  const socket = new Duplex({ read: () => {}, write: (_chunk, _encoding, done) => done() });
  const { promise, resolve } = Promise.withResolvers<Reply>();
  const ended = Promise.withResolvers<number | undefined>();
  new QuickReader({ idleMs: 1000 }).read(socket as Socket, {
    service: { version: () => 1, handle: () => promise },
    beginReply: () => socket.destroy(),
    endReply: ({ status }) => ended.resolve(status),
    handOver: () => assert(false, "a closed socket is not read any more"),
  });
  socket.push("GET /a HTTP/1.1\r\nHost: a\r\n\r\n");
  let isReleased = false;
  resolve({ release: () => isReleased = true });
  assertEquals([await ended.promise, isReleased], [undefined, true]);
});

testWithNet("QuickReader sends replies in the order of their requests, whatever their size", async () => {
  const large = bytesOf(1_500_000);
  await using site = await openSite({}, { "large.bin": large, "f.html": page });
  await site.ask("/large.bin");
  using connection = await site.connect();
  const get = (name: string, field = "") => `GET /${name} HTTP/1.1\r\nHost: a\r\n${field}\r\n`;
  const asked = ["large.bin", "f.html", "large.bin", "f.html"];
  await connection.send(`${asked.map((name) => get(name)).join("\r\n")}${get("f.html", "X-A: a\r\n")}`);
  for (const name of [...asked, "f.html"]) {
    const { status, body } = await connection.receive();
    assertEquals([status, sha256Of(body)], [200, sha256Of(name === "f.html" ? encoder.encode(page) : large)]);
  }
});

Deno.test("QuickReader answers nothing after the end of a connection", async () => {
  const socket = new Duplex({ read: () => {}, write: (_chunk, _encoding, done) => done() });
  const body = bytesOf(300_000);
  const service = { version: () => 1, handle: () => ({ body }) };
  const reader = new QuickReader({ idleMs: 1000 });
  let answered = 0;
  reader.read(socket as Socket, {
    service,
    beginReply: () => {},
    // A server that stops ends the connection in this way.
    endReply: () => {
      answered++;
      socket.end();
      socket.push(null);
    },
    handOver: () => {},
  });
  const closed = once(socket, "close");
  socket.push("GET /a HTTP/1.1\r\nHost: a\r\n\r\n".repeat(2));
  await closed;
  assertEquals(answered, 1);
});

Deno.test("QuickReader sends the replies of one turn after it has read all requests", async () => {
  const events: string[] = [];
  const handle = ({ url }: { url?: string | undefined }) => {
    events.push(`read ${url}`);
    return { body: "text" };
  };
  const reader = new QuickReader({ idleMs: 1000 });
  const sockets = ["/a", "/b"].map((url) => {
    const write = (_chunk: unknown, _encoding: unknown, done: () => void) => {
      events.push(`sent ${url}`);
      done();
    };
    const socket = new Duplex({ read: () => {}, write });
    const connection = { beginReply: () => {}, endReply: () => {}, handOver: () => {} };
    reader.read(socket as Socket, { ...connection, service: { version: () => 1, handle } });
    socket.emit("data", Buffer.from(`GET ${url} HTTP/1.1\r\nHost: a\r\n\r\n`));
    return socket;
  });
  await new Promise((resolve) => setImmediate(resolve));
  assertEquals(events, ["read /a", "read /b", "sent /a", "sent /b"]);
  for (const socket of sockets) socket.destroy();
});

Deno.test("writeChunks() writes one piece after the other, and reports whether all were written", () => {
  for (const takenMax of [Infinity, 2]) {
    const pieces: Uint8Array[] = [];
    const written: ((error?: Error) => void)[] = [];
    const ends: boolean[] = [];
    const sink = {
      write: (piece: Uint8Array, callback: (error?: Error) => void) => {
        pieces.push(piece);
        written.push(callback);
      },
    };
    const body = bytesOf(300_000);
    writeChunks(sink, body, { onEnd: (isComplete) => ends.push(isComplete) });
    for (let taken = 0; written.length > taken; taken++) {
      assertEquals(written.length, taken + 1);
      written[taken]?.(taken + 1 >= takenMax ? new Error("gone") : undefined);
    }
    assertEquals(ends, [takenMax === Infinity]);
    assertEquals(Buffer.concat(pieces).length, takenMax === Infinity ? 300_000 : 262_144);
  }
});

testWithNet("QuickReader keeps and closes connections as node:http does", async () => {
  await using site = await openSite({}, { "f.html": page });
  for (const kind of ["plain", "close", "Close"]) {
    const { request = "" } = requests.find((request) => request.kind === kind) ?? {};
    const answers = await Promise.all(["", "X-Mine: a\r\n"].map(async (doubt) => {
      using connection = await site.connect();
      await connection.send(request.replace("Host:", `${doubt}Host:`));
      const { fields } = await connection.receiveHead();
      return fields.filter(([name]) => name !== "date");
    }));
    assertEquals(answers[0], answers[1], kind);
  }
});

testWithNet("QuickReader sends no header that node:http would refuse", async () => {
  await using site = await openSite();
  site.backend.put("a.txt", "a", "text/plain\r\nSet-Cookie: a=b");
  for (let times = 0; times < 3; times++) {
    const { status, header } = await site.ask("/a.txt");
    assertEquals([status, header("set-cookie")], [500, undefined]);
  }
});

testWithNet("QuickReader does not repeat a reply after a file has changed", async () => {
  await using site = await openSite({}, { "a": "0" });
  using connection = await site.connect();
  for (let n = 0; n < 50; n++) {
    site.backend.put("a", `${n}`);
    for (let times = 0; times < 3; times++) {
      assertEquals((await connection.ask({ target: "/a" })).text, `${n}`);
    }
  }
  site.backend.delete("a");
  assertEquals((await connection.ask({ target: "/a" })).status, 404);
});

Deno.test("writeChunks() writes large pieces only to a client that has taken many bytes quickly", () => {
  const lengthsFor = (fastBytes: number) => {
    const lengths: number[] = [];
    const sink = { write: ({ length }: Uint8Array) => void lengths.push(length) };
    writeChunks(sink, bytesOf(2 ** 21), { onEnd() {}, pace: { fastBytes } });
    return lengths;
  };
  assertEquals([lengthsFor(2 ** 23), lengthsFor(2 ** 24)], [[2 ** 17], [2 ** 20]]);
});

/** The web server over HTTP/2: cancelled and stalled streams, the budget, and the end of connections. */
import { assert, assertEquals, assertRejects } from "@std/assert";
import { Buffer } from "node:buffer";
import { randomBytes } from "node:crypto";
import { connect } from "node:net";
import type { Writable } from "node:stream";
import { sha256Of } from "../../../../lib/storage/body.ts";
import type { Handler } from "../../../../lib/web/http/reply.ts";
import { interruptBody, isEncrypted, readText, type WebRequest } from "../../../../lib/web/http/request.ts";
import { http2Limits } from "../../../../lib/web/http/http2/budget.ts";
import { replaceMethod } from "../../../server/double.ts";
import { needsOpenssl } from "../../../support/certificate_authority.ts";
import { eventually } from "../../../support/eventually.ts";
import { TestClock } from "../../../support/test_clock.ts";
import { ask } from "../../exchange.ts";
import { echo, Fixture, type FixtureOptions } from "../../web_server_fixture.ts";
import { codes, Http2Client } from "./client.ts";

const film = new Uint8Array(randomBytes(3_000_000));
const paused = { windowBytes: 1000 };
const browser = { "User-Agent": "Mozilla/5.0 (X11) Gecko/20100101 Firefox/140.0" };

const filmOrEcho: Handler = (request) => request.url === "/film" ? { body: film } : echo(request);

function test(name: string, fn: () => Promise<void>): void {
  // `Deno.serve` ends the streams of a closed connection some turns later.
  Deno.test({ name: `over HTTP/2, ${name}`, ...needsOpenssl, sanitizeOps: false, sanitizeResources: false, fn });
}

function open(handle: Handler, options?: FixtureOptions): Promise<Fixture> {
  return Fixture.open(handle, { isEncrypted: true, http2: http2Limits, ...options });
}

function beginUpload(client: Http2Client, headers = {}) {
  return client.begin({ method: "PUT", target: "/up", headers }, { hasBody: true });
}

test("a handler gets the target as it was sent, the host, and the client's own socket", async () => {
  await using fixture = await open((request) => {
    const { url, headers, socket } = request;
    return { body: `${url} ${headers.host} ${socket.remotePort} ${isEncrypted(request)}` };
  });
  await using client = await Http2Client.open(fixture.web.port);
  const { text } = await client.ask({ target: "//a/../%2f%7E?b='", headers: { Host: "a.org:8" } });
  assertEquals(text, `//a/../%2f%7E?b=' a.org:8 ${client.socket.localPort} true`);
});

test("heads that HTTP/1.1 refuses are refused", async () => {
  await using fixture = await open(echo);
  await using client = await Http2Client.open(fixture.web.port);
  const many = Object.fromEntries(Array.from({ length: 101 }, (_, n) => [`x-${n}`, "1"]));
  for (const [headers, status] of [[many, 431], [{ x: "a".repeat(20_000) }, 431], [{ Host: "a@b" }, 400]] as const) {
    assertEquals((await client.ask({ target: "/", headers })).status, status);
  }
});

test("the inner server answers no other program", async () => {
  let port = 0;
  using _ = replaceMethod(Deno, "serve", (serve) =>
    ((options: Deno.ServeTcpOptions, handler: Deno.ServeHandler) => {
      return serve({ ...options, onListen: (address) => port = address.port }, handler);
    }) as typeof serve);
  await using fixture = await open(echo);
  await using client = await Http2Client.open(fixture.web.port);
  assertEquals((await client.ask({ target: "/" })).status, 200);
  assertEquals((await ask(port, "/")).status, 403);
});

test("an upload without a length arrives whole", async () => {
  await using fixture = await open(echo);
  await using client = await Http2Client.open(fixture.web.port);
  const upload = beginUpload(client);
  await client.send(upload, film);
  client.finish(upload);
  assertEquals((await upload.answer()).text, `/up ${film.length}`);
});

for (const [how, code] of Object.entries({ ...codes, closed: undefined })) {
  test(`no cancelled upload looks complete: ${how}`, async () => {
    const bodies: Promise<boolean>[] = [];
    await using fixture = await open(async (request) => {
      bodies.push(readText(request, Infinity).then(() => true, () => false));
      await bodies.at(-1);
      return {};
    }, { http2: { ...http2Limits, streamsMax: 1500 } });
    await using stack = new AsyncDisposableStack();
    const uploads = [];
    // With so many, the last cancellation is reported dozens of turns after the end of its body.
    while (uploads.length < 1500) {
      const client = stack.use(await Http2Client.open(fixture.web.port));
      for (let n = 0; n < 150; n++) {
        const stream = beginUpload(client, n % 9 ? {} : { "Content-Length": "99" });
        await client.send(stream, film.subarray(0, 9));
        uploads.push({ client, stream });
      }
    }
    await eventually(() => bodies.length === uploads.length);
    for (const { client, stream } of uploads) {
      if (code === undefined) client.socket.end();
      else client.reset(stream, code);
    }
    assertEquals(new Set(await Promise.all(bodies)), new Set([false]));
  });
}

test("an interrupted or stalled upload fails alone", async () => {
  const requests: WebRequest[] = [];
  await using fixture = await open((request) => (requests.push(request), echo(request)), { stallMs: 1500 });
  await using client = await Http2Client.open(fixture.web.port);
  const length = { "Content-Length": "9" };
  const uploads = [length, length, {}].map((headers) => beginUpload(client, headers));
  interruptBody(await eventually(() => requests[0]));
  for (const upload of uploads) assertEquals((await upload.answer()).status, 400);
  assertEquals([(await client.ask({ target: "/a" })).text, client.hasGoAway], ["/a 0", false]);
});

test("an upload may wait for its turn while its client sends another", async () => {
  let begunCount = 0;
  await using fixture = await open((request) => (begunCount++, echo(request)), { stallMs: 1500 });
  await using client = await Http2Client.open(fixture.web.port);
  await using silent = await Http2Client.open(fixture.web.port);
  const [first, second] = [beginUpload(client), beginUpload(client, { "Content-Length": "9" })];
  await client.send(first, film);
  await eventually(() => begunCount === 2);
  // This later upload shows when the timeout has passed.
  const later = beginUpload(silent, { "Content-Length": "9" });
  while (later.status === 0) await client.send(first, film);
  client.finish(first);
  await client.send(second, film.subarray(0, 9));
  client.finish(second);
  assertEquals([later.status, (await first.answer()).status, (await second.answer()).status], [400, 200, 200]);
});

test("an upload does not stall while the server does not read another one, which can fill their window", async () => {
  using clock = new TestClock();
  const { promise: gate, resolve: read } = Promise.withResolvers<void>();
  let begunCount = 0;
  await using fixture = await open(async (request) => {
    if (++begunCount === 1) await gate;
    return await echo(request);
  });
  await using client = await Http2Client.open(fixture.web.port);
  const uploads = [1, 2].map(() => beginUpload(client, { "Content-Length": `${film.length}` }));
  await eventually(() => begunCount === 2);
  // The clock must not jump while the server still sends its settings: that would be a stalled write.
  await client.ask({ target: "/" });
  for (let second = 0; second < 100; second++) clock.advance(1000);
  read();
  for (const upload of uploads) {
    await client.send(upload, film);
    client.finish(upload);
    assertEquals((await upload.answer()).text, `/up ${film.length}`);
  }
});

test("chunks may use their memory again, and a failure among them resets the stream", async () => {
  async function* chunks(url?: string): AsyncGenerator<Uint8Array> {
    const chunk = new Uint8Array(10_000);
    for (let start = 0; start < film.length; start += chunk.length) {
      chunk.set(film.subarray(start, start + chunk.length));
      yield chunk;
    }
    if (url === "/damaged") throw new Error("damaged");
  }
  await using fixture = await open(({ url }) => ({ body: chunks(url) }));
  await using client = await Http2Client.open(fixture.web.port);
  assertEquals(await client.begin({ target: "/damaged" }).end.promise, "reset");
  assertEquals(sha256Of((await client.ask({ target: "/" })).body), sha256Of(film));
});

test("a stalled download ends by itself, after the other streams of its connection", async () => {
  const gate = Promise.withResolvers<void>();
  let released = 0;
  const handle: Handler = ({ url }) =>
    url === "/film" ? { body: film, release: () => released++ } : gate.promise.then(() => ({ body: "late" }));
  await using fixture = await open(handle, { stallMs: 500 });
  await using client = await Http2Client.open(fixture.web.port, paused);
  const [stalled, other] = [client.begin({ target: "/film" }), client.begin({ target: "/" })];
  await using later = await Http2Client.open(fixture.web.port, paused);
  assertEquals([await later.begin({ target: "/film" }).end.promise, client.hasGoAway], ["closed", false]);
  gate.resolve();
  assertEquals([(await other.answer()).text, await stalled.end.promise], ["late", "closed"]);
  await eventually(() => released === 2);
});

test("an idle browser is sent away, also beside a stream of events, and a program is not", async () => {
  let events: Writable | undefined;
  const handle: Handler = ({ url }) => url === "/events" ? { body: (output) => events = output } : {};
  await using fixture = await open(handle, { browserIdleMs: 200 });
  await using program = await Http2Client.open(fixture.web.port);
  await using visitor = await Http2Client.open(fixture.web.port);
  await using listener = await Http2Client.open(fixture.web.port);
  await program.ask({ target: "/" });
  await visitor.ask({ target: "/", headers: browser });
  const stream = listener.begin({ target: "/events", headers: browser });
  await visitor.closed;
  await eventually(() => listener.hasGoAway);
  events?.end("news");
  assertEquals([(await stream.answer()).text, visitor.hasGoAway, program.hasGoAway], ["news", true, false]);
});

test("a request that crosses GOAWAY on the line is answered", async () => {
  await using fixture = await open(echo, { browserIdleMs: 200 });
  await using client = await Http2Client.open(fixture.web.port);
  await client.ask({ target: "/", headers: browser });
  client.socket.pause();
  await using later = await Http2Client.open(fixture.web.port);
  await later.ask({ target: "/", headers: browser });
  await later.closed;
  const crossing = client.begin({ target: "/late" });
  client.socket.resume();
  assertEquals((await crossing.answer()).text, "/late 0");
});

test("an idle Chromium gets no GOAWAY, and a request that crosses the close is not carried out", async () => {
  const headers = { "User-Agent": "Mozilla/5.0 (X11) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/140.0.0.0" };
  await using fixture = await open(() => ({ body: film.subarray(0, 5000) }), { browserIdleMs: 200 });
  await using slow = await Http2Client.open(fixture.web.port, paused);
  await using client = await Http2Client.open(fixture.web.port);
  await client.ask({ target: "/", headers });
  // The socket sends this when the server has ended its side.
  client.socket.cork();
  const crossing = client.begin({ method: "DELETE", target: "/late" });
  const unread = slow.begin({ target: "/", headers });
  await eventually(() => slow.hasGoAway);
  slow.resume(unread);
  assertEquals((await unread.answer()).body.length, 5000);
  assertEquals([await crossing.end.promise, client.hasGoAway, fixture.traffic.requests], ["closed", false, 2]);
});

test("a server that stops finishes its downloads", async () => {
  await using fixture = await open(filmOrEcho);
  await using client = await Http2Client.open(fixture.web.port, paused);
  const streams = Array.from({ length: 5 }, () => client.begin({ target: "/film" }));
  await eventually(() => streams.every(({ status }) => status === 200));
  fixture.web.drain();
  await eventually(() => client.hasGoAway);
  for (const stream of streams) client.resume(stream);
  await eventually(() => fixture.underWay === 0);
  await fixture.web.close();
  for (const stream of streams) assertEquals(sha256Of((await stream.answer()).body), sha256Of(film));
});

test("streams beyond the budget wait, others get their page, and new clients HTTP/1.1", async () => {
  await using fixture = await open(filmOrEcho, { http2: { ...http2Limits, streamsMax: 4, waitingMax: 8 } });
  await using greedy = await Http2Client.open(fixture.web.port, paused);
  await using visitor = await Http2Client.open(fixture.web.port);
  const streams = Array.from({ length: 12 }, () => greedy.begin({ target: "/film" }));
  assertEquals((await greedy.ask({ target: "/film" })).header("Retry-After"), "1");
  await eventually(() => streams.filter(({ status }) => status === 200).length === 4);
  assertEquals((await visitor.ask({ target: "/page" })).text, "/page 0");
  await assertRejects(() => Http2Client.open(fixture.web.port), Error, "does not offer");
  for (const stream of streams) greedy.resume(stream);
  for (const stream of streams) assertEquals((await stream.answer()).body.length, film.length);
  await using _ = await Http2Client.open(fixture.web.port);
});

test("a cancelled stream counts until its handler returns, and its reply is released", async () => {
  const gate = Promise.withResolvers<void>();
  let [called, released] = [0, 0];
  const handle = () => (called++, gate.promise.then(() => ({ body: film, release: () => released++ })));
  await using fixture = await open(handle, { http2: { ...http2Limits, streamsMax: 4 } });
  await using client = await Http2Client.open(fixture.web.port);
  const streams = Array.from({ length: 6 }, () => beginUpload(client, { "Content-Length": "9" }));
  await eventually(() => called === 6);
  for (const stream of streams) client.reset(stream);
  for (let n = 0; n < 50; n++) {
    const stream = client.begin({ target: "/" });
    assertEquals((await client.ask({ method: "PUT", target: "/", body: "" })).status, 503);
    client.reset(stream);
  }
  assertEquals(called, 6);
  gate.resolve();
  await eventually(() => fixture.underWay === 0);
  assert(released === called && called <= 7);
});

test("a server that stops answers a connection that it has accepted, also before the handshake", async () => {
  await using fixture = await open(echo);
  await using unused = await Http2Client.open(fixture.web.port);
  const socket = connect(fixture.web.port, "127.0.0.1");
  await eventually(() => fixture.web.openRequests.length === 2);
  fixture.web.drain();
  await using late = await Http2Client.open(fixture.web.port, { socket });
  for (const client of [unused, late]) {
    assertEquals([client.hasGoAway, (await client.ask({ target: "/a" })).text], [false, "/a 0"]);
    await client.closed;
  }
});

test("at a stop, a download counts until the client has read its last byte", async () => {
  await using fixture = await open(() => ({ body: film.subarray(0, 500_000) }));
  await using client = await Http2Client.open(fixture.web.port);
  client.socket.pause();
  const stream = client.begin({ target: "/" });
  await eventually(() => fixture.traffic.requests === 1, { what: "the reply to be in the system's buffers" });
  fixture.web.confirmDownloads();
  assertEquals(fixture.web.openRequests.map(({ kind }) => kind), ["download"]);
  client.socket.resume();
  await eventually(() => fixture.underWay === 0);
  assertEquals(Buffer.concat(stream.chunks).length, 500_000);
});

test("a script and the first photos arrive early, also beside a film and a paused download", async () => {
  const photo = film.subarray(0, 500_000);
  await using fixture = await open(({ url }) => ({ body: url === "/film" ? new Uint8Array(30e6) : photo }));
  await using client = await Http2Client.open(fixture.web.port, paused);
  const begin = (target: string, Priority: string) => client.begin({ target, headers: { Priority } });
  client.socket.cork();
  begin("/paused", "u=0");
  const large = begin("/film", "u=0");
  const photos = Array.from({ length: 40 }, () => begin("/photo", "i"));
  const script = begin("/script", "u=3");
  const all = [large, ...photos, script];
  for (const stream of all) client.resume(stream);
  client.socket.uncork();
  await Promise.all([script, ...photos.slice(0, 3)].map((stream) => stream.answer()));
  const { length } = Buffer.concat(all.flatMap(({ chunks }) => chunks));
  assert(length < 20 * photo.length, `${length} bytes came first`);
  await Promise.all(all.map((stream) => stream.answer()));
});

test("sixty cancelled pictures that arrive at once do not end a download", async () => {
  await using fixture = await open(filmOrEcho);
  await using client = await Http2Client.open(fixture.web.port, paused);
  const download = client.begin({ target: "/film" });
  await eventually(() => download.status === 200);
  for (let round = 0; round < 4; round++) {
    client.socket.cork();
    const pictures = Array.from({ length: 60 }, (_, n) => {
      const picture = client.begin({ target: `/${round}-${n}.jpg` });
      if (round % 2 === 0) client.reset(picture);
      return picture;
    });
    if (round % 2 === 1) { for (const picture of pictures) client.reset(picture); }
    client.socket.uncork();
    await client.ask({ target: "/" });
  }
  client.resume(download);
  assertEquals((await download.answer()).body.length, film.length);
});

test("small replies that a client does not take stay in the budget, except for the first few", async () => {
  await using fixture = await open(() => ({ body: film.subarray(0, 65_000) }));
  await using client = await Http2Client.open(fixture.web.port, paused);
  for (let n = 0; n < 20; n++) {
    const stream = client.begin({ target: "/" });
    await eventually(() => stream.chunks.length > 0);
  }
  assert(fixture.underWay >= 12, `${fixture.underWay} streams count`);
});

test("a download of any size ends if it is cancelled before its handler returns", async () => {
  const gate = Promise.withResolvers<void>();
  let released = 0;
  await using fixture = await open(async ({ url = "" }) => {
    if (url === "/") return {};
    await gate.promise;
    return { body: url === "/events" ? () => {} : film.subarray(0, Number(url.slice(1))), release: () => released++ };
  });
  await using client = await Http2Client.open(fixture.web.port, paused);
  const streams = ["/0", "/10", "/60000", "/3000000", "/events"].map((target) => client.begin({ target }));
  await client.ask({ target: "/" });
  for (const stream of streams) client.reset(stream);
  await client.ask({ target: "/" });
  gate.resolve();
  await eventually(() => released === streams.length && fixture.underWay === 0);
});

import { assert, assertEquals, assertStringIncludes } from "@std/assert";
import { MountError } from "../../lib/files/problem.ts";
import { Secret } from "../../lib/protocol/wire/secret.ts";
import { davAllow } from "../../lib/features/webdav/dav.ts";
import { testWithNet } from "../support/permission.ts";
import { encodeRequest } from "./exchange.ts";
import { openSite } from "./open_site.ts";

const secret = new Secret("a-secret-of-tests");
const authorized = { "Authorization": `Bearer ${secret.reveal()}` };

testWithNet("OPTIONS lists the methods of a file, a folder and the server", async () => {
  await using site = await openSite({}, { "a": "abc" });
  for (const target of ["/a", "/nothing", "/folder/", "*"]) {
    const answer = await site.ask({ method: "OPTIONS", target });
    assertEquals([answer.status, answer.header("allow")], [200, davAllow], target);
    assertEquals([answer.header("dav"), answer.header("ms-author-via")], ["1, 2, 3", "DAV"]);
    assertEquals(answer.header("access-control-allow-origin"), undefined);
    assertEquals(answer.header("x-content-type-options"), "nosniff");
  }
});

testWithNet("another method returns 405 with a list of the supported ones", async () => {
  await using site = await openSite({}, { "a": "abc" });
  using connection = await site.connect();
  for (const method of ["POST", "PATCH", "TRACE", "SEARCH"]) {
    const answer = await connection.ask({ method, target: "/a", body: "small" });
    assertEquals([answer.status, answer.header("allow")], [405, davAllow], method);
  }
  assertEquals((await site.ask({ target: "*" })).status, 405);
});

testWithNet("paths under /_ring/ can only be read, and OPTIONS says so", async () => {
  await using site = await openSite({ cors: "*" });
  const reading = "GET, HEAD, OPTIONS";
  const headers = { "Origin": "https://page.test", "Access-Control-Request-Method": "PUT" };
  for (const path of ["_ring", "_ring/", "_ring/page.css", "_ring/health", "_ring/events", "_ring/a"]) {
    const target = `/${path}`;
    const options = await site.ask({ method: "OPTIONS", target, headers });
    assertEquals([options.status, options.header("allow")], [204, reading], target);
    assert(options.fields.every(([name]) => !name.startsWith("access-control-")));
    assertEquals(options.header("x-content-type-options"), "nosniff");
    for (const method of ["PUT", "DELETE", "POST"]) {
      const answer = await site.ask({ method, target, body: "x" });
      assertEquals([answer.status, answer.header("allow")], [405, reading], `${method} ${target}`);
      assertEquals(answer.header("content-type"), "application/problem+json");
    }
  }
  assertEquals(site.backend.asked, []);
});

testWithNet("without WebDAV a folder cannot be put or deleted", async () => {
  await using site = await openSite({ dav: false }, { "f/a": "abc" });
  for (const target of ["/f/", "/", "/g/"]) {
    assertEquals((await site.ask({ method: "PUT", target, body: "x" })).status, 409);
    assertEquals((await site.ask({ method: "DELETE", target })).status, 409);
  }
  assertEquals(site.backend.asked, []);
});

testWithNet("a file can be put, read and deleted", async () => {
  await using site = await openSite();
  const put = await site.ask({ method: "PUT", target: "/a%20b.txt", body: "abc" });
  assertEquals([put.status, put.header("location")], [201, "a%20b.txt"]);
  const got = await site.ask("/a%20b.txt");
  assertEquals([got.text, got.header("etag")], ["abc", put.header("etag")]);
  assertEquals((await site.ask({ method: "DELETE", target: "/a%20b.txt" })).status, 204);
  assertEquals((await site.ask("/a%20b.txt")).status, 404);
});

testWithNet("the Location of a new file is correct, also behind a proxy", async () => {
  await using site = await openSite();
  const targets = ["/a/b", "/a%2Fc", "//d", "/a//e", "/a/./f", "/a:b", "/%2Fg", "/100%25%3F%23"];
  for (const target of targets) {
    const put = await site.ask({ method: "PUT", target, body: target });
    assertEquals(put.status, 201, target);
    for (const base of ["http://ring.test", "http://ring.test/files"]) {
      const led = new URL(put.header("location") ?? "", base + target).href;
      assertEquals((await site.ask(led.slice(base.length))).text, target, led);
    }
  }
});

/** The size of a body that does not fit into the buffers of a connection. */
const bodyBytes = 20_000_000;

/** Requests that are refused before their body was read, or within it. */
const refusedEarly: readonly [number, string, string, Readonly<Record<string, string>>][] = [
  [401, "PUT", "/new", {}],
  [403, "PUT", "/new", { "Origin": "https://elsewhere.example" }],
  [405, "POST", "/a", authorized],
  [412, "PUT", "/a", { ...authorized, "If-None-Match": "*" }],
  [413, "PUT", "/new", authorized],
  [413, "PUT", "/new", { ...authorized, "Transfer-Encoding": "chunked" }],
  [400, "PUT", "/a/../b", authorized],
  [400, "PUT", "/new", { "Host": "a b" }],
  [400, "PUT", "/a b", authorized],
];
for (const [status, method, target, headers] of refusedEarly) {
  const fields = Object.keys(headers).filter((name) => name !== "Authorization").join();
  testWithNet(
    `a client can send a long body before it reads the ${status} of ${method} ${target} ${fields}`,
    async () => {
      const fileBytesMax = status === 413 ? bodyBytes - 1 : bodyBytes;
      await using site = await openSite({ secret, fileBytesMax }, { "a": "abc" });
      using connection = await site.connect();
      const isChunked = headers["Transfer-Encoding"] !== undefined;
      const length = isChunked ? {} : { "Content-Length": String(bodyBytes) };
      await connection.send(encodeRequest({ method, target, headers: { ...length, ...headers } }));
      if (isChunked) await connection.send(`${bodyBytes.toString(16)}\r\n`);
      await connection.send(new Uint8Array(bodyBytes));
      if (isChunked) await connection.send("\r\n0\r\n\r\n");
      const answer = await connection.receive();
      assertEquals([answer.status, answer.header("connection")], [status, "close"]);
      assert(await connection.isEnded());
    },
  );
}

testWithNet("a refused client gets its answer also while it goes on sending", async () => {
  await using site = await openSite();
  using connection = await site.connect();
  await connection.send("POST /a HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\n");
  const answer = await connection.receive();
  assertEquals([answer.status, answer.header("connection")], [405, "close"]);
  await connection.send(`1\r\nx\r\n0\r\n\r\n`);
  assert(await connection.isEnded());
});

testWithNet('a refused client that waits for "100 Continue" does not get it', async () => {
  await using site = await openSite();
  using connection = await site.connect();
  await connection.send("PUT /a/ HTTP/1.1\r\nHost: a\r\nExpect: 100-continue\r\nContent-Length: 5\r\n\r\n");
  const answer = await connection.receive();
  assertEquals([answer.status, answer.interim, answer.header("connection")], [409, [], "close"]);
});

testWithNet('an empty upload gets its "100 Continue" even if it is refused: boto3 would hang', async () => {
  await using site = await openSite();
  using connection = await site.connect();
  await connection.send("PUT /_ring/a HTTP/1.1\r\nHost: a\r\nExpect: 100-continue\r\nContent-Length: 0\r\n\r\n");
  const { status, interim } = await connection.receive();
  assertEquals([status >= 400, interim.length], [true, 1]);
});

testWithNet("pages of other origins may not read files without --cors", async () => {
  await using site = await openSite({}, { "a": "abc" });
  const headers = { Origin: "https://page.test" };
  const answer = await site.ask({ target: "/a", headers });
  assertEquals([answer.status, answer.header("access-control-allow-origin")], [200, undefined]);
});

testWithNet("pages of the origin in --cors may read every reply, and write", async () => {
  for (const cors of ["https://page.test", "*"]) {
    await using site = await openSite({ cors }, { "a": "abc" });
    const headers = { Origin: "https://page.test" };
    for (const target of ["/a", "/nothing", "/.."]) {
      const answer = await site.ask({ target, headers });
      assertEquals(answer.header("access-control-allow-origin"), cors);
      assertStringIncludes(answer.header("access-control-expose-headers") ?? "", "ETag");
    }
    const preflight = await site.ask({
      method: "OPTIONS",
      target: "/a",
      headers: {
        ...headers,
        "Access-Control-Request-Method": "PUT",
        "Access-Control-Request-Headers": "if-match, content-type",
      },
    });
    assertEquals(preflight.status, 200);
    assertEquals(preflight.header("access-control-allow-origin"), cors);
    assertEquals(preflight.header("access-control-allow-methods"), davAllow);
    const allowed = preflight.header("access-control-allow-headers") ?? "";
    for (const name of ["Content-Type", "If-Match", "Range", "Depth", "Destination", "*"]) {
      assertStringIncludes(allowed, name);
    }
    assertEquals(preflight.header("access-control-max-age"), "86400");
  }
});

testWithNet("pages of the origin in --cors may read why a request has failed", async () => {
  await using site = await openSite({ cors: "*" }, { "folder/a": "abc" });
  const detail = "The store does not answer";
  site.backend.list = () => Promise.reject(new MountError(detail));
  const answer = await site.ask({ target: "/folder/" });
  assertEquals([answer.status, answer.header("access-control-allow-origin")], [502, "*"]);
  assertStringIncludes(answer.text, detail);
});

testWithNet("a preflight request is not permitted without --cors", async () => {
  await using site = await openSite();
  const headers = { "Origin": "https://page.test", "Access-Control-Request-Method": "PUT" };
  const answer = await site.ask({ method: "OPTIONS", target: "/a", headers });
  assertEquals(answer.status, 200);
  assert(answer.fields.every(([name]) => !name.startsWith("access-control-")));
});

testWithNet(
  "after its downloads, a server that stops answers reads, refuses writes, and says when to try again",
  async () => {
    await using site = await openSite({}, { "a": "abc" });
    Object.assign(site.backend, { isStopping: true, accepts: "reads" });
    for (const method of ["GET", "HEAD"]) assertEquals((await site.ask({ method, target: "/a" })).status, 200);
    for (const method of ["PUT", "DELETE"]) {
      using connection = await site.connect();
      const answer = await connection.ask({ method, target: "/a" });
      assertEquals([answer.status, answer.header("retry-after")], [503, "1"]);
      assertEquals(answer.header("connection"), "close");
      assert(await connection.isEnded());
    }
    assertEquals((await site.ask("/_ring/health")).status, 200);
  },
);

testWithNet("paths under /_ring/ are pages of the ring, never files", async () => {
  await using site = await openSite({ spa: true }, { "index.html": "app", "_rings": "file" });
  const lead = await site.ask("/_ring");
  assertEquals([lead.status, lead.header("location")], [308, "_ring/"]);
  assertEquals((await site.ask("/_ring?a=b")).header("location"), "_ring/?a=b");
  assertEquals((await site.ask("/_ring/")).header("content-type"), "text/html; charset=utf-8");
  assertEquals((await site.ask("/_ring/health")).status, 200);
  assertEquals((await site.ask("/_ring/nothing")).status, 404);
  assertEquals((await site.ask("/_rings")).text, "file");
  const { status } = await site.ask({ method: "PUT", target: "/%5Fring/a", body: "x" });
  assertEquals(status, 405);
  assertEquals(site.backend.asked, []);
});

testWithNet("a preflight gets the CORS fields of _headers, and no others", async () => {
  const _headers = "/api/*\n  Access-Control-Allow-Origin: *\n  Access-Control-Allow-Headers: X-Token\n  X-Other: 1\n";
  await using site = await openSite({}, { _headers });
  const fieldsAt = async (target: string) => {
    const headers = { "Origin": "https://a.org", "Access-Control-Request-Method": "GET" };
    const answer = await site.ask({ method: "OPTIONS", target, headers });
    return ["access-control-allow-origin", "access-control-allow-headers", "x-other"].map((name) =>
      answer.header(name)
    );
  };
  assertEquals(await fieldsAt("/api/a.json"), ["*", "X-Token", undefined]);
  assertEquals(await fieldsAt("/a.json"), [undefined, undefined, undefined]);
});

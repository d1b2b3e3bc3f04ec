import { assert, assertEquals, assertMatch, assertStringIncludes } from "@std/assert";
import { gzipSync } from "node:zlib";
import { setTimeout as delay } from "node:timers/promises";
import { Secret } from "../../../lib/protocol/wire/secret.ts";
import { bytesOf, sha256Of } from "../../storage/sample.ts";
import { eventually } from "../../support/eventually.ts";
import { needs, testWithNet } from "../../support/permission.ts";
import { encodeRequest, type HttpRequest } from "../exchange.ts";
import { openSite } from "../open_site.ts";

const small = bytesOf(1000);
const large = bytesOf(200_000);

for (const [size, body] of [["small", small], ["large", large], ["empty", bytesOf(0)]] as const) {
  Deno.test({
    name: `a PUT of a new ${size} file returns 201, and replacing it returns 204`,
    ...needs("net"),
    fn: async () => {
      await using site = await openSite();
      const first = await site.ask({ method: "PUT", target: "/a%20b.txt", body });
      assertEquals(first.status, 201, first.text);
      assertEquals(first.header("location"), "a%20b.txt");
      assertMatch(first.header("etag") ?? "", new RegExp(`^"${sha256Of(body)}`));
      assertEquals(first.header("ring-copies"), "3");
      assertEquals(first.header("last-modified"), "Tue, 14 Nov 2023 22:13:20 GMT");
      const second = await site.ask({ method: "PUT", target: "/a%20b.txt", body });
      assertEquals([second.status, second.header("location")], [204, undefined]);
      const record = site.backend.look("a b.txt");
      assertEquals(record?.size, body.length);
      // The bytes of the body are not valid UTF-8, unless the body is empty.
      assertEquals(record?.contentType, size === "empty" ? "text/plain; charset=utf-8" : "text/plain");
      const answer = await site.ask("/a%20b.txt");
      assertEquals([answer.body, answer.header("etag")], [body, first.header("etag")]);
    },
  });
}

Deno.test({
  name: "a PUT in chunks without Content-Length stores the whole file",
  ...needs("net"),
  fn: async () => {
    await using site = await openSite();
    for (const body of [small, large]) {
      using connection = await site.connect();
      await connection.send("PUT /chunked HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\n");
      for (let at = 0; at < body.length; at += 30_000) {
        const chunk = body.subarray(at, at + 30_000);
        await connection.send(`${chunk.length.toString(16)}\r\n`);
        await connection.send(chunk);
        await connection.send("\r\n");
      }
      await connection.send("0\r\n\r\n");
      const answer = await connection.receive("PUT");
      assertEquals(answer.header("etag"), `"${sha256Of(body)}"`);
      assertEquals((await connection.ask({ target: "/chunked" })).body, body);
    }
  },
});

Deno.test({
  name: "a PUT without a body returns 411, and changes nothing",
  ...needs("net"),
  fn: async () => {
    await using site = await openSite({}, { "a.txt": "here" });
    for (const version of ["1.0", "1.1"]) {
      const answer = await site.ask({ method: "PUT", target: "/a.txt", version });
      assertEquals([answer.status, (await site.ask("/a.txt")).text], [411, "here"], version);
    }
  },
});

Deno.test({
  name: "the content type follows from the name, or from the request if the ending is unknown",
  ...needs("net"),
  fn: async () => {
    await using site = await openSite();
    const put = (target: string, type: string) =>
      site.ask({ method: "PUT", target, body: "x", headers: { "Content-Type": type } });
    await put("/a.html", "text/plain");
    await put("/plain", "text/plain; charset=utf-8");
    await put("/odd", "not a type");
    assertEquals(site.backend.look("a.html")?.contentType, "text/html; charset=utf-8");
    assertEquals(site.backend.look("plain")?.contentType, "text/plain; charset=utf-8");
    assertEquals(site.backend.look("odd")?.contentType, "application/octet-stream");
  },
});

Deno.test({
  name: "an incomplete body stores nothing",
  ...needs("net"),
  fn: async () => {
    await using site = await openSite();
    for (const [length, sent] of [[1000, 999], [200_000, 150_000], [200_000, 10]] as const) {
      {
        using connection = await site.connect();
        await connection.send(`PUT /broken HTTP/1.1\r\nHost: a\r\nContent-Length: ${length}\r\n\r\n`);
        await connection.send(large.subarray(0, sent));
        await eventually(() => site.underWay === 1, { what: "the request to be under way" });
      }
      await eventually(() => site.underWay === 0, { what: "the request to be over" });
    }
    assertEquals(site.backend.asked, []);
    assertEquals([...site.backend.bodies.keys()], []);
  },
});

Deno.test({
  name: "a client that ends an incomplete body gets a 400 after the earlier replies",
  ...needs("net"),
  fn: async () => {
    await using site = await openSite({}, { "a": "abc" });
    for (const before of ["", "GET /a HTTP/1.1\r\nHost: a\r\n\r\n"]) {
      using connection = await site.connect();
      await connection.send(`${before}PUT /b HTTP/1.1\r\nHost: a\r\nContent-Length: 3\r\n\r\nab`);
      await connection.endSending();
      if (before !== "") assertEquals((await connection.receive()).text, "abc");
      assertEquals((await connection.receive()).status, 400);
      assert(await connection.isEnded());
    }
    assertEquals([site.backend.asked, site.backend.look("b")], [[], undefined]);
  },
});

Deno.test({
  name: "a malformed chunk returns 400, and stores nothing",
  ...needs("net"),
  fn: async () => {
    await using site = await openSite();
    using connection = await site.connect();
    await connection.send("PUT /a HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\n");
    await connection.send("3\r\nabc\r\nzz\r\n");
    assertEquals((await connection.receive("PUT")).status, 400);
    assertEquals(site.backend.asked, []);
  },
});

Deno.test({
  name: "a file that is too large is refused before its body is sent",
  ...needs("net"),
  fn: async () => {
    await using site = await openSite({ fileBytesMax: 1000 });
    for (const expect of ["", "Expect: 100-continue\r\n"]) {
      using connection = await site.connect();
      await connection.send(`PUT /a HTTP/1.1\r\nHost: a\r\n${expect}Content-Length: 1001\r\n\r\n`);
      const answer = await connection.receive("PUT");
      assertEquals([answer.status, answer.interim], [413, []]);
      assertStringIncludes(answer.text, "1000 bytes");
    }
    assertEquals((await site.ask({ method: "PUT", target: "/a", body: small })).status, 201);
  },
});

Deno.test({
  name: "a file in chunks that becomes too large is refused, and stores nothing",
  ...needs("net"),
  fn: async () => {
    await using site = await openSite({ fileBytesMax: 100_000 });
    using connection = await site.connect();
    await connection.send("PUT /a HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\n");
    await connection.send(`${large.length.toString(16)}\r\n`);
    await connection.send(large);
    assertEquals((await connection.receive("PUT")).status, 413);
    assertEquals([site.backend.asked, site.backend.bodies.size], [[], 0]);
  },
});

Deno.test({
  name: "Expect: 100-continue works, except with HTTP/1.0",
  ...needs("net"),
  fn: async () => {
    await using site = await openSite();
    using connection = await site.connect();
    const head = (version: string) =>
      `PUT /a HTTP/${version}\r\nHost: a\r\nExpect: 100-continue\r\nContent-Length: 3\r\n\r\n`;
    await connection.send(head("1.1"));
    assertEquals((await connection.receiveHead()).status, 100);
    await connection.send("abc");
    assertEquals((await connection.receive("PUT")).status, 201);
    using old = await site.connect();
    await old.send(`${head("1.0")}abc`);
    const answer = await old.receive("PUT");
    assertEquals([answer.status, answer.interim], [204, []]);
  },
});

const refusals: [string, Record<string, string>, number][] = [
  ["a part of a file", { "Content-Range": "bytes 0-2/10" }, 400],
  ["a file in compressed form", { "Content-Encoding": "gzip" }, 415],
  ["a form", { "Content-Type": "multipart/form-data; boundary=b" }, 415],
];
for (const [what, headers, status] of refusals) {
  Deno.test({
    name: `a PUT of ${what} is refused with ${status}`,
    ...needs("net"),
    fn: async () => {
      await using site = await openSite();
      const answer = await site.ask({ method: "PUT", target: "/a", headers, body: "abc" });
      assertEquals(answer.status, status);
      assertEquals(answer.header("content-type"), "application/problem+json");
      assertEquals(site.backend.asked, []);
    },
  });
}

Deno.test({
  name: "a PUT of a folder is refused with 409",
  ...needs("net"),
  fn: async () => {
    await using site = await openSite();
    for (const target of ["/", "/a/"]) {
      assertEquals((await site.ask({ method: "PUT", target, body: "abc" })).status, 409);
    }
  },
});

Deno.test({
  name: "a PUT is refused before its body if its conditions do not hold",
  ...needs("net"),
  fn: async () => {
    await using site = await openSite({}, { "a.txt": "old" });
    const etag = `"${site.backend.look("a.txt")?.sha256}"`;
    const date = "Tue, 14 Nov 2023 22:13:20 GMT";
    const cases: [string, Record<string, string>, number][] = [
      ["/a.txt", { "If-None-Match": "*" }, 412],
      ["/new.txt", { "If-None-Match": "*" }, 201],
      ["/absent.txt", { "If-Match": "*" }, 412],
      ["/a.txt", { "If-Match": '"other"' }, 412],
      ["/a.txt", { "If-Unmodified-Since": "Tue, 14 Nov 2023 22:13:19 GMT" }, 412],
      ["/a.txt", { "If-Unmodified-Since": date }, 204],
      ["/a.txt", { "If-Match": etag }, 204],
    ];
    for (const [target, headers, status] of cases) {
      const body = target === "/a.txt" ? "old" : "new";
      const answer = await site.ask({ method: "PUT", target, headers, body });
      assertEquals(answer.status, status, `${target} ${JSON.stringify(headers)}`);
    }
    const expect = { "If-None-Match": "*", "Expect": "100-continue" };
    const waiting = await site.ask({ method: "PUT", target: "/a.txt", headers: expect, body: "x" });
    assertEquals([waiting.status, waiting.interim], [412, []]);
  },
});

Deno.test({
  name: "a PUT of a new file with If-None-Match: * asks the ring only once",
  ...needs("net"),
  fn: async () => {
    await using site = await openSite();
    const headers = { "If-None-Match": "*" };
    const put = await site.ask({ method: "PUT", target: "/new.txt", headers, body: "a" });
    assertEquals([put.status, site.backend.asked.map(({ type }) => type)], [201, ["PUT"]]);
  },
});

Deno.test({
  name: "conditions are checked against the ring's file while this server may lack files",
  ...needs("net"),
  fn: async () => {
    await using site = await openSite({}, { a: "old" });
    site.backend.isCurrent = false;
    const headers = { "If-None-Match": "*" };
    assertEquals((await site.ask({ method: "PUT", target: "/a", headers, body: "x" })).status, 412);
    assertEquals(site.backend.openBodies, 0);
    site.backend.answer = { status: 503, error: "Nobody knows" };
    assertEquals((await site.ask({ method: "PUT", target: "/a", headers, body: "x" })).status, 503);
  },
});

for (const [status, error] of [[503, "2 servers of 3"], [507, "No room"]] as const) {
  Deno.test({
    name: `a PUT is refused with ${status} before its body is sent`,
    ...needs("net"),
    fn: async () => {
      await using site = await openSite();
      site.backend.refusal = { status, error };
      const headers = { Expect: "100-continue", "Content-Length": "100000" };
      using connection = await site.connect();
      await connection.send(encodeRequest({ method: "PUT", target: "/a", headers }));
      const answer = await connection.receive("PUT");
      assertEquals([answer.status, answer.interim], [status, []]);
      assertEquals(answer.header("retry-after"), status === 503 ? "1" : undefined);
      assertStringIncludes(answer.text, error);
    },
  });
}

for (const [status, error] of [[503, "too few"], [504, "unknown outcome"], [507, "full"]] as const) {
  Deno.test({
    name: `a write that the ring refuses with ${status} returns that status`,
    ...needs("net"),
    fn: async () => {
      await using site = await openSite({}, { a: "x" });
      site.backend.answer = { status, error };
      for (const method of ["DELETE", "PUT"]) {
        const body = method === "PUT" ? { body: "abc" } : {};
        const answer = await site.ask({ method, target: "/a", ...body });
        assertEquals(answer.status, status);
        assertEquals(JSON.parse(answer.text).detail, error);
        assertMatch(answer.header("retry-after") ?? "none", status === 503 ? /^1$/ : /^none$/);
      }
    },
  });
}

Deno.test({
  name: "a PUT returns 507 if the disk becomes full while the body arrives",
  ...needs("net"),
  fn: async () => {
    await using site = await openSite();
    site.backend.receive = () => Promise.reject(new Error("full"));
    site.backend.refusalOf = () => ({ status: 507, error: "There is no room left" });
    const answer = await site.ask({ method: "PUT", target: "/a", body: large });
    assertEquals(answer.status, 507);
    assertStringIncludes(answer.text, "There is no room left");
  },
});

Deno.test({
  name: "a body is received no faster than it is stored",
  ...needs("net"),
  fn: async () => {
    await using site = await openSite();
    const { promise: gate, resolve: open } = Promise.withResolvers<void>();
    let stored = 0;
    site.backend.receive = async (chunks) => {
      for await (const chunk of chunks) {
        stored += chunk.length;
        await gate;
      }
      return { sha256: sha256Of(small), size: stored };
    };
    site.backend.request = ({ type, item }) =>
      Promise.resolve({ answer: { type, item, status: 201, sha256: sha256Of(small) } });
    using connection = await site.connect();
    const size = 64 * 1024 * 1024;
    await connection.send(`PUT /a HTTP/1.1\r\nHost: a\r\nContent-Length: ${size}\r\n\r\n`);
    const chunk = new Uint8Array(1024 * 1024);
    let sent = 0;
    const sending = (async () => {
      for (; sent < size; sent += chunk.length) await connection.send(chunk);
    })();
    let before = -1;
    await eventually(async () => {
      before = sent;
      await delay(200);
      return stored > 0 && sent === before;
    }, { what: "the client to be held up" });
    assert(sent < size / 2, `${sent} bytes were taken while the first chunk was being stored`);
    open();
    await sending;
    assertEquals((await connection.receive("PUT")).status, 201);
    assertEquals(stored, size);
  },
});

for (const [size, length] of [["small", 100], ["large", 200_000]] as const) {
  const body = "x".repeat(length);
  Deno.test({
    name: `one of several PUTs of a ${size} file with If-None-Match: * is stored`,
    ...needs("net"),
    fn: async () => {
      await using site = await openSite();
      const connections = await Promise.all(Array.from({ length: 5 }, () => site.connect()));
      // All clients receive "100 Continue" before the first file is stored.
      for (const connection of connections) {
        await connection.send(
          "PUT /a HTTP/1.1\r\nHost: a\r\nIf-None-Match: *\r\nExpect: 100-continue\r\n" +
            `Content-Length: ${body.length}\r\n\r\n`,
        );
        assertEquals((await connection.receiveHead()).status, 100);
      }
      const answers = await Promise.all(connections.map(async (connection) => {
        await connection.send(body);
        return (await connection.receive("PUT")).status;
      }));
      assertEquals(answers.toSorted(), [201, 412, 412, 412, 412]);
      connections.forEach((connection) => connection.close());
    },
  });
}

testWithNet("of several conditional writes of one name one succeeds, and other names are independent", async () => {
  await using site = await openSite({}, { "a": "old", "b": "old" });
  const [a, b] = await Promise.all(["/a", "/b"].map(async (target) => {
    return (await site.ask(target)).header("etag") ?? "";
  }));
  const ask = (method: string, target: string, etag = "") =>
    site.ask({ method, target, headers: { "If-Match": etag }, body: "new" });
  const answers = await Promise.all([
    ...[ask("PUT", "/a", a), ask("PUT", "/a", a), ask("DELETE", "/a", a)],
    ask("PUT", "/b", b),
  ]);
  const statuses = answers.map(({ status }) => status);
  assertEquals(statuses.slice(0, 3).toSorted(), [204, 412, 412]);
  assertEquals(statuses[3], 204);
});

testWithNet("a conditional write accepts the entity tag of any form of the file", async () => {
  const html = `<p>${"text ".repeat(1000)}</p>`;
  const files = { "a.html": html, "b.html": html, "b.html.gz": gzipSync(html, { level: 1 }) };
  await using site = await openSite({}, files);
  const tags = new Set<string>();
  for (const name of ["a.html", "b.html"]) {
    const target = `/${name}`;
    const headers = { "Accept-Encoding": "gzip, identity;q=0" };
    const put = (match: string) => site.ask({ method: "PUT", target, headers: { "If-Match": match }, body: "new" });
    // The server checks the sidecar in the background before it uses it.
    let etag = "";
    await eventually(async () => {
      etag = (await site.ask({ target, headers })).header("etag") ?? "";
      return /-gzip"$/.test(etag) === (name === "a.html");
    }, { what: `${name} in its compressed form` });
    tags.add(etag);
    assertEquals((await put(`W/${etag}`)).status, 412);
    assertEquals((await put(etag)).status, 204);
    assertEquals((await put(etag)).status, 412);
  }
  assertEquals(tags.size, 2);
});

Deno.test({
  name: "a DELETE returns 204, and then 404",
  ...needs("net"),
  fn: async () => {
    await using site = await openSite({}, { "a b": "x" });
    const first = await site.ask({ method: "DELETE", target: "/a%20b" });
    assertEquals([first.status, first.header("ring-copies")], [204, "3"]);
    assertEquals(first.header("x-content-type-options"), "nosniff");
    assertEquals((await site.ask({ method: "DELETE", target: "/a%20b" })).status, 404);
    assertEquals((await site.ask("/a%20b")).status, 404);
  },
});

Deno.test({
  name: "a DELETE is refused if its conditions do not hold",
  ...needs("net"),
  fn: async () => {
    await using site = await openSite({}, { a: "x" });
    const etag = `"${site.backend.look("a")?.sha256}"`;
    const ask = (ifMatch: string) => site.ask({ method: "DELETE", target: "/a", headers: { "If-Match": ifMatch } });
    assertEquals((await ask('"other"')).status, 412);
    assertEquals((await ask(`"other", ${etag}`)).status, 204);
    assertEquals((await ask("*")).status, 412);
  },
});

function signed(authorization: string): Record<string, string> {
  return { "Authorization": authorization };
}

/** Writes that have another meaning for an object store. */
const foreign: readonly HttpRequest[] = [
  { method: "PUT", headers: { "x-amz-copy-source": "/bucket/b.txt" }, target: "/a.txt", body: "" },
  { method: "PUT", headers: { "x-goog-copy-source": "bucket/b" }, target: "/a.txt", body: "" },
  { method: "PUT", headers: { "x-copy-from": "/bucket/b" }, target: "/a.txt", body: "" },
  { method: "PUT", headers: { "x-amz-write-offset-bytes": "3" }, target: "/a.txt", body: "more" },
  {
    method: "PUT",
    headers: { "x-amz-content-sha256": "STREAMING-AWS4-HMAC-SHA256-PAYLOAD" },
    target: "/a.txt",
    body: "3;chunk-signature=00\r\nabc\r\n0;chunk-signature=00\r\n\r\n",
  },
  { method: "PUT", target: "/a.txt?tagging", body: "<Tagging/>" },
  { method: "PUT", target: "/a.txt?tagging=", body: "<Tagging/>" },
  { method: "PUT", target: "/a.txt?acl", body: "<AccessControlPolicy/>" },
  { method: "PUT", target: "/a.txt?partNumber=2&uploadId=abc", body: "a part" },
  { method: "PUT", headers: signed("GOOG4-RSA-SHA256 a"), target: "/bucket", body: "" },
  { method: "DELETE", headers: signed("SharedKey a:b"), target: "/a.txt" },
  { method: "PUT", target: "/b.txt?X-Amz-Credential=a&X-Amz-Signature=b", body: "b" },
  { method: "DELETE", target: "/a.txt?tagging" },
  { method: "DELETE", target: "/a.txt?versionId=3" },
  { method: "DELETE", target: "/a.txt?uploadId=abc" },
];

Deno.test({
  name: "requests for an object store return 501, and change nothing",
  ...needs("net"),
  fn: async () => {
    for (const secret of [undefined, new Secret(Secret.generate())]) {
      await using site = await openSite({ ...secret && { secret } }, { "a.txt": "here" });
      for (const request of foreign) {
        const answer = await site.ask(request);
        assertEquals(answer.status, 501, JSON.stringify(request));
        assertMatch(answer.text, /Nothing was changed/);
      }
      assertEquals(site.backend.asked, []);
      assertEquals((await site.ask("/a.txt")).text, "here");
    }
  },
});

Deno.test({
  name: "a write ignores other queries, and the signature of a whole body",
  ...needs("net"),
  fn: async () => {
    await using site = await openSite();
    const headers = { "x-amz-content-sha256": "UNSIGNED-PAYLOAD" };
    for (const query of ["?x-id=PutObject", "?v=3", "?tagging=blue", "?X-Amz-Signature=00"]) {
      const answer = await site.ask({ method: "PUT", target: `/a${query}`, headers, body: query });
      assertEquals([answer.status, (await site.ask("/a")).text], [query === "?x-id=PutObject" ? 201 : 204, query]);
    }
    assertEquals((await site.ask({ method: "DELETE", target: "/a?v=3" })).status, 204);
  },
});

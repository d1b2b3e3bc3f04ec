/** The files of the page, as they are served. */
import { assert, assertEquals, assertStringIncludes } from "@std/assert";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { isPagePath, servePage } from "../../lib/web/page.ts";
import { needs } from "../support/permission.ts";

async function withServer(act: (origin: string) => Promise<void>): Promise<void> {
  const server = createServer((request, response) =>
    servePage(request, response, new URL(request.url ?? "", "http://ring.test").pathname).catch((error) => {
      response.statusCode = 500;
      response.end(String(error));
    })
  );
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  try {
    await act(`http://127.0.0.1:${(server.address() as AddressInfo).port}`);
  } finally {
    const closed = new Promise<void>((resolve) => server.close(() => resolve()));
    server.closeAllConnections();
    await closed;
  }
}

Deno.test({
  name: "servePage() serves the files of the page and of the lab, and says their types",
  ...needs("read", "write", "net", "run", "env"),
  fn: () =>
    withServer(async (origin) => {
      const files = [
        ["/_ring/", "text/html", "<title>ring</title>"],
        ["/_ring/page.css", "text/css", ".alarm"],
        ["/_ring/page.js", "text/javascript", "status.json"],
        ["/_ring/lab/", "text/html", "<title>ring lab</title>"],
        ["/_ring/lab/lab.css", "text/css", ".hero"],
        ["/_ring/lab/lab.js", "text/javascript", "FORWARD"],
      ] as const;
      for (const [path, type, part] of files) {
        assert(isPagePath(path), path);
        const answer = await fetch(origin + path);
        assertStringIncludes(await answer.text(), part);
        assertEquals(answer.status, 200);
        assertEquals(answer.headers.get("content-type"), `${type}; charset=utf-8`);
      }
    }),
});

Deno.test({
  name: "servePage() also serves the page at /, with links to the same files",
  ...needs("read", "net"),
  fn: () =>
    withServer(async (origin) => {
      const linksOf = async (path: string) => {
        const text = await (await fetch(origin + path)).text();
        return [...text.matchAll(/(?:href|src)="(?!data:|#)([^"]+)"/g)].map(([, link = ""]) =>
          new URL(link, `http://proxy.test/files${path}`).pathname
        );
      };
      const links = await linksOf("/_ring/");
      assert(links.includes("/files/_ring/page.js"));
      for (const path of ["/", "/?a=b", "/_ring/?x"]) assertEquals(await linksOf(path), links);
      assertEquals([isPagePath("/_ring/../page.ts"), isPagePath("/_ring/status.json")], [false, false]);
    }),
});

Deno.test({
  name: "servePage() permits only the page's own scripts and content",
  ...needs("net"),
  fn: () =>
    withServer(async (origin) => {
      const { headers, body } = await fetch(`${origin}/_ring/`);
      await body?.cancel();
      const policy = (headers.get("content-security-policy") ?? "").split("; ");
      assertEquals(policy[0], "default-src 'none'");
      assert(policy.includes("script-src 'self'"));
      assert(policy.includes("style-src 'self'"));
      assert(policy.includes("frame-ancestors 'none'"));
      assertEquals(policy.some((part) => /unsafe|\*/.test(part)), false);
      assertEquals(headers.get("x-content-type-options"), "nosniff");
    }),
});

Deno.test({
  name: "servePage() sends a browser only what it does not have",
  ...needs("read", "write", "net", "run", "env"),
  fn: () =>
    withServer(async (origin) => {
      const first = await fetch(`${origin}/_ring/page.js`);
      await first.body?.cancel();
      const etag = first.headers.get("etag") ?? "";
      assertEquals(first.headers.get("cache-control"), "no-cache");
      for (const header of [etag, `W/${etag}`, `"other", ${etag}`, "*"]) {
        const again = await fetch(`${origin}/_ring/page.js`, { headers: { "If-None-Match": header } });
        assertEquals([again.status, await again.text()], [304, ""]);
        assertEquals(again.headers.get("etag"), etag);
      }
      const other = await fetch(`${origin}/_ring/page.css`, { headers: { "If-None-Match": etag } });
      await other.body?.cancel();
      assertEquals(other.status, 200);
    }),
});

Deno.test({
  name: "servePage() compresses for browsers that accept it, with another tag",
  ...needs("net"),
  fn: () =>
    withServer(async (origin) => {
      const url = `${origin}/_ring/page.css`;
      const { byteLength } = await (await fetch(url)).arrayBuffer();
      const [plain, small] = await Promise.all(["identity", "gzip, br"].map(async (coding) => {
        const { headers } = await fetch(url, { method: "HEAD", headers: { "Accept-Encoding": coding } });
        assertEquals(headers.get("vary"), "Accept-Encoding");
        return { length: Number(headers.get("content-length")), etag: headers.get("etag") };
      }));
      assertEquals(plain?.length, byteLength);
      assert(small !== undefined && small.length < byteLength / 3 && small.etag !== plain?.etag);
    }),
});

Deno.test({
  name: "servePage() refuses writes",
  ...needs("net"),
  fn: () =>
    withServer(async (origin) => {
      const answer = await fetch(`${origin}/_ring/`, { method: "POST", body: "x" });
      await answer.body?.cancel();
      assertEquals([answer.status, answer.headers.get("allow")], [405, "GET, HEAD"]);
    }),
});

Deno.test({
  name: "all that the page loads first has less than 147 kB, without compression",
  ...needs("read", "write", "net", "run", "env"),
  fn: () =>
    withServer(async (origin) => {
      const sizes = await Promise.all(["", "page.css", "page.js"].map(async (path) => {
        const answer = await fetch(`${origin}/_ring/${path}`);
        return (await answer.arrayBuffer()).byteLength;
      }));
      const size = sizes.reduce((sum, bytes) => sum + bytes, 0);
      assert(size < 147_000, `${sizes.join(" + ")} = ${size} bytes`);
    }),
});

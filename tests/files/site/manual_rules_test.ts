/** Caching and `Content-Encoding` in `_headers`, with the lines of the manual as they are written there. */
import { assert, assertEquals } from "@std/assert";
import { randomBytes } from "node:crypto";
import { brotliCompressSync, gzipSync } from "node:zlib";
import manual from "../../../docs/reference/sites.md" with { type: "text" };
import { SiteHeaders } from "../../../lib/files/site/site_headers.ts";
import { testWithNet } from "../../support/permission.ts";
import { openSite } from "../../web/open_site.ts";

/** The block of the manual that begins with this comment. */
function rulesFor(comment: string): string {
  const rules = manual.split("```text\n").find((block) => block.startsWith(`# ${comment}`))?.split("```")[0];
  assert(rules !== undefined, comment);
  assertEquals(new SiteHeaders(rules).problems, []);
  return rules;
}

const assets = ["assets/index-CVYKr8x9.js", "_astro/client.ib7v9FQf.js", "_next/static/chunks/0cz1d0mv5g_q7.js"];

testWithNet("the rules for Vite, Astro and Next.js cache assets for a year, and no page", async () => {
  const files = Object.fromEntries([...assets, "index.html"].map((name) => [name, name]));
  await using site = await openSite({}, { ...files, "_headers": rulesFor("Vite") });
  for (const name of assets) {
    assertEquals((await site.ask(`/${name}`)).header("cache-control"), "public, max-age=31536000, immutable");
  }
  assertEquals((await site.ask("/")).header("cache-control"), "no-cache");
});

testWithNet("no cache keeps the reply to a missing asset under these rules", async () => {
  const _headers = `${rulesFor("Vite")}/*\n CDN-Cache-Control: max-age=31536000\n Surrogate-Control: max-age=31536000`;
  const cases = [
    [{}, {}, 404, "no-store"],
    [{}, { "404.html": "none" }, 404, "no-cache"],
    [{ spa: true }, {}, 200, "no-cache"],
    [{}, { "_redirects": "/* /index.html 200" }, 200, "no-cache"],
    [{}, { "_redirects": "/* /index.html 200!" }, 200, "no-cache"],
    [{}, { "_redirects": "/* /index.html 404" }, 404, "no-cache"],
    [{}, { "_redirects": "/* /index.html 301" }, 301, "no-store"],
  ] as const;
  for (const [options, files, ...expected] of cases) {
    await using site = await openSite(options, { ...files, _headers, "index.html": "home" });
    for (const name of assets) {
      const { status, header, fields } = await site.ask({ target: `/${name}`, headers: { "Accept": "text/html" } });
      assertEquals([status, header("cache-control")], expected);
      assertEquals(fields.filter(([, value]) => value.includes("31536000")), []);
    }
  }
});

const script = "let a;\n".repeat(1000);

for (const [coding, ending, compress] of [["gzip", "gz", gzipSync], ["br", "br", brotliCompressSync]] as const) {
  const pack = (content: string | Uint8Array) => new Uint8Array(compress(content));

  testWithNet(`a Unity build with ${coding} is sent as it is stored, whole or in part`, async () => {
    const _headers = rulesFor("Unity").replaceAll(".gz", `.${ending}`).replace("gzip", coding);
    const cases = [
      [`Build/a.framework.js.${ending}`, pack(script), "text/javascript"],
      [`Build/a.wasm.${ending}`, pack(randomBytes(100_000)), "application/wasm"],
    ] as const;
    await using site = await openSite({}, { _headers, ...Object.fromEntries(cases) });
    for (const [name, bytes, type] of cases) {
      const ask = async (headers: Record<string, string>, method = "GET") => {
        const { status, header, body } = await site.ask({ target: `/${name}`, method, headers });
        return [status, header("content-encoding"), header("content-type"), header("content-length"), body.toHex()];
      };
      const head = [200, coding, type, `${bytes.length}`];
      for (const accepted of ["gzip, br", "identity", `${coding}, identity;q=0`]) {
        assertEquals(await ask({ "Accept-Encoding": accepted }), [...head, bytes.toHex()]);
      }
      assertEquals(await ask({}, "HEAD"), [...head, ""]);
      const etag = (await site.ask(`/${name}`)).header("etag") ?? "";
      assertEquals(await ask({ "Range": "bytes=2-4", "If-Range": etag }), [
        206,
        coding,
        type,
        "3",
        bytes.slice(2, 5).toHex(),
      ]);
      assertEquals(await ask({ "Range": "bytes=0-0,9-9" }), [...head, bytes.toHex()]);
      assertEquals((await ask({ "Range": "bytes=999999-" })).slice(0, 2), [416, undefined]);
      assertEquals((await ask({ "If-None-Match": etag, "Accept-Encoding": coding }))[0], 304);
      // Programs for WebDAV would unpack it.
      assertEquals(await ask({ "Depth": "0" }), [200, undefined, type, `${bytes.length}`, bytes.toHex()]);
    }
  });

  testWithNet(`Content-Encoding: ${coding} for all paths is sent only with compressed files`, async () => {
    const plain = { "loader.js": script, "a.png": randomBytes(9), "a.wasm": new Uint8Array([0, 97, 115, 109, 255]) };
    await using site = await openSite({}, {
      ...plain,
      "_headers": `/*\n Content-Encoding: ${coding}`,
      "_redirects": "/app/* /index.html 200\n/old /new 301",
      "index.html": "home",
      "sub/404.html": "none",
      "packed/index.html": pack(script),
      "packed/404.html": pack("none"),
    });
    for (const path of [...Object.keys(plain), "", "app/a.js.gz", "old", "none.js.gz", "sub/none.js.gz"]) {
      assertEquals((await site.ask(`/${path}`)).header("content-encoding"), undefined, path);
    }
    for (const [target, text] of [["/packed/", script], ["/packed/none", "none"]] as const) {
      const { header, body } = await site.ask({ target, headers: { "Accept-Encoding": "br, gzip" } });
      assertEquals([header("content-encoding"), body.toHex()], [coding, pack(text).toHex()]);
    }
    // A preview asks like this for a page that gets its bar.
    const unpacked = await site.ask({ target: "/packed/", headers: { "Accept-Encoding": "identity" } });
    assertEquals([unpacked.header("content-encoding"), unpacked.text], [undefined, script]);
  });

  testWithNet(
    `a rewrite to a file with ${coding} has the coding of either path, as soon as it is declared`,
    async () => {
      await using site = await openSite({}, { "_redirects": `/a.js /b.${ending} 200`, [`b.${ending}`]: pack(script) });
      const headers = { "If-None-Match": (await site.ask("/a.js")).header("etag") ?? "" };
      for (const path of ["/a.js", `/b.${ending}`]) {
        site.backend.put("_headers", `${path}\n Content-Encoding: ${coding}`);
        const { status, header } = await site.ask({ target: "/a.js", headers });
        assertEquals([status, header("content-encoding")], [200, coding]);
      }
    },
  );
}

/** The lines for `_headers` that the manual gives, as they are written there. */
import { assert, assertEquals } from "@std/assert";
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

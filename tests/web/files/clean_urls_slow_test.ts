/** Compares the addresses of pages with those of Cloudflare Pages. `record_cloudflare_answers.ts` makes the table. */
import { assertEquals } from "@std/assert";
import { testWithNet } from "../../support/permission.ts";
import type { HttpConnection } from "../exchange.ts";
import { openSite } from "../open_site.ts";
import { sites } from "./cloudflare_answers.ts";

const browser = { Accept: "text/html,application/xhtml+xml,*/*;q=0.8" };
const program = { Accept: "*/*" };

/** The status, the content of a file, and its address after all redirects, as in the table. */
async function follow(connection: HttpConnection, path: string, headers: Record<string, string>): Promise<string> {
  for (let hops = 0; hops < 5; hops++) {
    const { status, text, header } = await connection.ask({ target: path, headers });
    const location = header("location");
    if (location === undefined) {
      const isFile = !/^(?:<!doctype|\{)/.test(text);
      return `${status} ${isFile ? text : "-"} ${path}`;
    }
    path = new URL(location, `http://ring.test${path}`).pathname;
  }
  throw new Error(`${path} redirects for ever`);
}

for (const [client, headers, listing] of [["browsers", browser, false], ["programs", program, true]] as const) {
  testWithNet(`${client} find each page where Cloudflare Pages has it`, async () => {
    for (const { files, answers } of sites) {
      await using site = await openSite({ listing }, Object.fromEntries(files.map((name) => [name, name])));
      using connection = await site.connect();
      for (const [path, recorded] of Object.entries(answers)) {
        const isMissing = recorded.startsWith("404");
        // The start page is that of the ring, and there may be a list.
        if (isMissing && (path === "/" || listing)) continue;
        // `/a/index` has the content of `a/index.html`, and does not lead to `a.html`.
        const isIndex = /\/index\/?$/.test(path);
        if (isIndex && !recorded.includes("index.html")) continue;
        // A file can also be read at its own name.
        const address = path.endsWith(".html") || isIndex ? path.replace(/\/$/, "") : undefined;
        const expected = address === undefined ? recorded : recorded.replace(/\S+$/, address);
        const what = `${path} with ${files.join(", ")}`;
        assertEquals(await follow(connection, path, headers), expected, what);
      }
    }
  });
}

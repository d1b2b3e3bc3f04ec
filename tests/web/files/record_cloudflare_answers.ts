/**
 * Records how Cloudflare Pages answers for folders made at random, in `cloudflare_answers.ts`:
 *
 *     deno run -A tests/web/files/record_cloudflare_answers.ts
 *
 * `clean_urls_slow_test.ts` compares this server with the table. So the tests do not need Cloudflare's package, which
 * installs a whole runtime. It is `@cloudflare/pages-shared`, the code with which Cloudflare itself answers.
 */
import fc from "../../support/property.ts";

const version = "0.13.189";
const { generateHandler } = await import(`npm:@cloudflare/pages-shared@${version}/dist/asset-server/handler.js`);

/** The same folders each time. */
const seed = 43;
const sitesCount = 60;

/** A name cannot be a file and a folder at the same time, so `a` is one of the two. */
const names = [...["index.html", "404.html", "a.html", "b.html", "a/index.html", "a/404.html", "a/b.html"], ...[
  "a/b/index.html",
  "a/b/404.html",
  "a/b/c.txt",
  "b",
  "a.txt",
]];

const paths = [...["", "index", "index/", "index.html", "a", "a/", "a.html", "a/index", "a/index/", "b", "b/"], ...[
  "b.html",
  "a/b",
  "a/b/",
  "a/b.html",
  "a/b/index",
  "a/b/c",
  "a/b/c/",
  "a/b/c.txt",
  "a/c",
  "c/",
], ...["a.txt", "a.txt/"]];

/** The status, the file that the visitor gets, or `-`, and its address after all redirects: `200 a/index.html /a/`. */
async function answerOf(files: ReadonlySet<string>, path: string): Promise<string> {
  for (let hops = 0; hops < 5; hops++) {
    const response: Response = await generateHandler({
      request: new Request(`https://ring.test/${path}`),
      metadata: {},
      logError: (error: Error) => {
        throw error;
      },
      findAssetEntryForPath: (path: string) => Promise.resolve(files.has(path.slice(1)) ? path.slice(1) : null),
      getAssetKey: (name: string) => name,
      negotiateContent: () => ({ encoding: null }),
      fetchAsset: (name: string) => Promise.resolve({ body: new Response(name).body, contentType: "text/plain" }),
      // Without this, each site without a 404.html would be a single-page application.
      generateNotFoundResponse: () => Promise.resolve(new Response(null, { status: 404 })),
    });
    const location = response.headers.get("location");
    if (location === null) return `${response.status} ${await response.text() || "-"} /${path}`;
    path = new URL(location, `https://ring.test/${path}`).pathname.slice(1);
  }
  throw new Error(`${path} redirects for ever`);
}

const sites = [];
const samples = fc.sample(fc.uniqueArray(fc.constantFrom(...names), { minLength: 1 }), { seed, numRuns: sitesCount });
for (const sample of samples) {
  const files = new Set(sample.toSorted());
  const answers: Record<string, string> = {};
  for (const path of paths) answers[`/${path}`] = await answerOf(files, path);
  sites.push({ files: [...files], answers });
}
const lines = sites.map((site) => `  ${JSON.stringify(site)},\n`).join("");
await Deno.writeTextFile(
  new URL("cloudflare_answers.ts", import.meta.url),
  `// deno-fmt-ignore-file
/** Recorded by \`record_cloudflare_answers.ts\` with @cloudflare/pages-shared ${version}. */
export const sites: readonly {
  readonly files: readonly string[];
  /** By the requested path: the status, the file or \`-\`, and its address after all redirects. */
  readonly answers: Readonly<Record<string, string>>;
}[] = [
${lines}];
`,
);

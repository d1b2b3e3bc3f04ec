/**
 * The page that shows the ring: `/_ring/`, and `/` while there is no `index.html`.
 *
 * Its files are part of the program, and load data only from the servers of the ring. The table below has all paths:
 * the path of a request is never used as a path on disk.
 */
import { createHash } from "node:crypto";
import type { IncomingMessage, ServerResponse } from "node:http";
import { gzipSync } from "node:zlib";
import browserFile, { type BrowserFile } from "#browser_files";
import { fullBuildText, isPlainBuild } from "../runtime/permissions.ts";
import { acceptedCodings } from "./http/codings.ts";
import { type Reply, sendReply } from "./http/reply.ts";
import type { WebRequest } from "./http/request.ts";

const html = "text/html; charset=utf-8";
const css = "text/css; charset=utf-8";
const javascript = "text/javascript; charset=utf-8";

/**
 * `connect-src` permits any host, because the page listens to every server of the ring, and their addresses change.
 * That is safe, because only the page's own scripts run.
 */
const contentSecurityPolicy = [
  "default-src 'none'",
  "script-src 'self'",
  "style-src 'self'",
  "connect-src 'self' http: https:",
  "manifest-src 'self'",
  "img-src 'self' data:",
  // Previews of files; scripts in them do not run.
  "media-src 'self'",
  "frame-src 'self'",
  "base-uri 'none'",
  "form-action 'none'",
  "frame-ancestors 'none'",
].join("; ");

/** One file of the page. */
interface Asset {
  readonly contentType: string;
  readonly body: Uint8Array;
  readonly etag: string;
  /** Returns the body compressed with gzip; absent for pictures. */
  readonly gzip?: () => Uint8Array;
}

/** The page at `/`, one folder above its files. */
const home = once(async () => asset(html, (await browserFile("page.html")).replaceAll('="./', '="./_ring/')));

/** The widths of the icons for home screens, in pixels. */
const iconSizes = [192, 512] as const;

/** Lets phones put the page on their home screen, and into their share menu (`lib/page/uploads/inbox.ts`). */
const manifest = {
  name: "ring",
  short_name: "ring",
  start_url: "./",
  scope: "./",
  display: "standalone",
  background_color: "#faf9f6",
  theme_color: "#faf9f6",
  icons: iconSizes.map((size) => ({
    src: `icon-${size}.png`,
    sizes: `${size}x${size}`,
    type: "image/png",
    purpose: "any maskable",
  })),
  share_target: {
    action: "inbox",
    method: "POST",
    enctype: "multipart/form-data",
    params: { files: [{ name: "files", accept: ["image/*", "video/*", "*/*"] }] },
  },
};

/** Every file of the page and of the lab, by its path. Scripts are bundled at the first request. */
const assets = new Map<string, () => Asset | Promise<Asset>>([
  ["/", home],
  ["/_ring/", built(html, "page.html")],
  ["/_ring/page.css", built(css, "page.css")],
  ["/_ring/bin.css", built(css, "bin.css")],
  ["/_ring/on_demand.css", built(css, "on_demand.css")],
  ...iconSizes.map((size) => [`/_ring/icon-${size}.png`, picture(`icon-${size}.png`)] as const),
  ["/_ring/manifest.json", once(() => asset("application/manifest+json", JSON.stringify(manifest)))],
  ["/_ring/page.js", built(javascript, "page.js")],
  ["/_ring/on_demand.js", built(javascript, "on_demand.js")],
  ["/_ring/owner.js", built(javascript, "owner.js")],
  ["/_ring/thumbnail_worker.js", built(javascript, "thumbnail_worker.js")],
  ["/_ring/inbox_worker.js", built(javascript, "inbox_worker.js")],
  ["/_ring/lab/", built(html, "lab/index.html")],
  ["/_ring/lab/lab.css", built(css, "lab/lab.css")],
  ["/_ring/lab/lab.js", built(javascript, "lab/lab.js")],
]);

/** Whether the page has a file at this path, for example `/_ring/page.css`. */
export function isPagePath(path: string): boolean {
  return assets.has(path);
}

/** The paths of the files that the page and the lab load, as `routes.ts` has them: `_ring/page.css`. */
export const pagePaths: readonly string[] = assets.keys().filter((path) => path !== "/" && path !== "/_ring/")
  .map((path) => path.slice(1)).toArray();

/**
 * The reply to a request for the file of the page at `path`. If there is no such file, replies with the page at `/`.
 * `change` adapts its text to the client.
 */
export async function pageReply(
  { method, headers }: WebRequest,
  path: string,
  change?: (text: string) => string,
): Promise<Reply> {
  if (method !== "GET" && method !== "HEAD") {
    const detail = `${method} is not allowed: the web UI's files can only be read`;
    return { status: 405, detail, headers: { "Allow": "GET, HEAD" } };
  }
  if (isPlainBuild) return { status: 501, detail: fullBuildText("the web UI") };
  const file = await (assets.get(path) ?? home)();
  const { contentType, body, etag: plainEtag, gzip } = change === undefined
    ? file
    : asset(file.contentType, change(new TextDecoder().decode(file.body)));
  const isCompressed = gzip !== undefined && acceptedCodings(headers["accept-encoding"]).includes("gzip");
  const etag = isCompressed ? plainEtag.replace(/"$/, '-gzip"') : plainEtag;
  const caching = { "Cache-Control": "no-cache", "ETag": etag, "Vary": "Accept-Encoding" };
  if (isKnown(headers["if-none-match"], etag)) return { status: 304, headers: caching };
  return {
    headers: {
      ...caching,
      "Content-Type": contentType,
      "Content-Encoding": isCompressed ? "gzip" : undefined,
      "Content-Security-Policy": contentSecurityPolicy,
      "Referrer-Policy": "no-referrer",
    },
    body: isCompressed ? gzip() : body,
  };
}

/** Sends the file of the page at `path` as the response of another `node:http` server. */
export async function servePage(request: IncomingMessage, response: ServerResponse, path: string): Promise<void> {
  sendReply({ request, response }, await pageReply(request, path));
}

/** Makes a value at the first call. */
function once<Value>(make: () => Value): () => Value {
  let value: Value | undefined;
  return () => value ??= make();
}

/** A file that the build makes. If the program runs from source, the first request makes it. */
function built(contentType: string, name: BrowserFile): () => Promise<Asset> {
  return once(async () => asset(contentType, await browserFile(name)));
}

function picture(name: BrowserFile): () => Promise<Asset> {
  return once(async () => asset("image/png", Uint8Array.fromBase64(await browserFile(name))));
}

function asset(contentType: string, content: string | Uint8Array): Asset {
  const isText = typeof content === "string";
  const body = isText ? new TextEncoder().encode(content) : content;
  const sha256 = createHash("sha256").update(body).digest("hex");
  return { contentType, body, etag: `"${sha256}"`, ...(isText && { gzip: once(() => gzipSync(body)) }) };
}

/** Whether an `If-None-Match` has this tag. The comparison is weak (RFC 9110, section 13.1.2). */
function isKnown(header: string | undefined, etag: string): boolean {
  const tags = (header ?? "").split(",").map((tag) => tag.trim().replace(/^W\//, ""));
  return tags.includes("*") || tags.includes(etag);
}

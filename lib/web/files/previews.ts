/**
 * Previews: show a site with a change that is not published yet, to everybody who has the address of the preview.
 *
 * 1. `/_ring/preview/HASH/docs/` sets a cookie, and redirects to `/docs/`. HASH is the hash of the preview's list of
 *    files.
 * 2. Reads with that cookie are answered from the files of the preview. Writes still change the published site.
 * 3. `/_ring/preview/` removes the cookie.
 *
 * In place of HASH, the address of a named preview has its alias. Programs send the cookie themselves, or get it as a
 * query in the redirect.
 *
 * A preview never changes: it takes its other files from the site as it was when the preview was made. Once it is
 * published, its address leads to the site.
 *
 * A file that needs a password on the published site needs it in a preview, too. If the file was protected when the
 * preview was made, and is no longer, it needs the ring's secret.
 *
 * Pages that a browser opens have a bar at their end, which says that this is a preview. It consists of an element and
 * a stylesheet, so a `Content-Security-Policy` that allows no styles of the site itself leaves a line of text. Programs
 * and scripts get the files as they are.
 *
 * No preview installs a service worker, and a site that has one is previewed at another origin
 * (`lib/files/site/service_workers.ts`).
 */
import { getBOMEncoding } from "@exodus/bytes/encoding-lite";
import { BoundedMap } from "../../runtime/bounded_map.ts";
import { previewedFiles } from "../../files/access/previewed_files.ts";
import type { Backend, Preview, PreviewBase } from "../../files/admin.ts";
import { andThen, asProblem, type Problem } from "../../files/problem.ts";
import type { Files } from "../../files/backend.ts";
import { hasPreviewOrigin, isPreviewHost, workerNames } from "../../files/site/service_workers.ts";
import { optional } from "../../protocol/field.ts";
import { previewCookie } from "../../protocol/records/deploy_names.ts";
import { encodeReference } from "../../protocol/records/name.ts";
import { PendingRecords } from "../../storage/pending_records.ts";
import { stagedMs } from "../../storage/versions/version_rules.ts";
import type { Reads } from "./reads.ts";
import { jsonReply, problemOf, redirect, type Reply, withFields } from "../http/reply.ts";
import { cookiesNamed, isEncrypted, paramsOf, prefersHtml, referenceToRoot, type WebRequest } from "../http/request.ts";
import type { Side } from "../web_options.ts";

/** Where the addresses of previews begin. */
const previewFolder = "_ring/preview/";

/** How many previews are open at a time. Each has a cache of its own for small files. */
const openMax = 4;

/**
 * How long a browser shows a preview. The next day people get the site again, even if they forgot to leave the preview.
 */
const cookieMs = 24 * 60 * 60 * 1000;

/**
 * Scripts cannot read the cookie. Browsers send it when the user follows a link from another site, but not when another
 * site embeds an image of this one.
 */
const attributes = "Path=/; HttpOnly; SameSite=Lax";

/**
 * Makes the browser drop the live files that it has cached, and would use in the preview without a request. Browsers
 * accept it over HTTPS and from loopback. A server behind a proxy cannot tell, so it is always sent.
 */
const clearCache = { "Clear-Site-Data": '"cache"' };

/**
 * Gives the pages of a preview a process of their own. Chromium keeps live files in the memory of the tab's process, and
 * `Clear-Site-Data` leaves them there. The price: images and scripts of other sites are requested without cookies.
 */
const ownProcess = { "Document-Isolation-Policy": "isolate-and-credentialless" };

/** The address of the stylesheet, below {@linkcode previewFolder}. */
const styleName = "bar.css";

const style = `:host {
  all: initial; position: fixed; inset: auto 0 0; z-index: 2147483647; padding: .5rem 1rem;
  font: 1rem/1.5 system-ui, sans-serif; text-align: center; color: #fff; background: #5b21b6;
}
a { color: inherit }
@media print { :host { display: none } }
`;

/** The bar. `home` is the reference from the page to the root. */
function barOf(home: string): Uint8Array {
  const folder = home + previewFolder;
  // The styles and scripts of the site do not reach into a shadow root.
  return new TextEncoder().encode(
    `<ring-preview role="note"><template shadowrootmode="open">` +
      `<link rel="stylesheet" href="${folder}${styleName}">` +
      `This is a preview. <a href="${folder}">Show the site as it is now</a>` +
      `</template></ring-preview>`,
  );
}

interface OpenPreview {
  readonly preview: Preview;
  /** The files that it shows, and the base for which they were chosen. */
  shown?: { readonly base: PreviewBase; readonly reads: Promise<Reads> };
}

const noBase: PreviewBase = { files: [], readers: new Map(), isLost: false };

/** The previews of one web front. */
export class Previews {
  readonly #backend: Backend;
  readonly #makeReads: (files: Files, preview: Preview) => Reads;
  /** Open previews by the hashes of their lists, the most recently used last. */
  readonly #open = new BoundedMap<string, OpenPreview>(openMax);
  readonly #opening = new Map<string, Promise<OpenPreview | Problem>>();

  /** The `Reads` that `makeReads` returns answer from the given files. */
  constructor(backend: Backend, makeReads: (files: Files, preview: Preview) => Reads) {
    this.#backend = backend;
    this.#makeReads = makeReads;
  }

  /** The reply to a request for the list of previews. It has the newest one of each name. */
  async list(): Promise<Reply> {
    const named = Map.groupBy(await this.#backend.listPreviews(), ({ id, folder, name }) => name ? folder + name : id);
    return jsonReply<"previews.json">({
      previews: [...named.values()].flatMap((all) => all.slice(0, 1)).map(({ made, until, ...preview }) => ({
        ...preview,
        ...(this.#hasOwnOrigin(preview.folder) && { hasOwnOrigin: true }),
        made: new Date(made).toISOString(),
        until: new Date(until).toISOString(),
      })),
    });
  }

  /** The reply to a request for the list of deploys. */
  async listDeploys(request: WebRequest): Promise<Reply> {
    const query = paramsOf(request);
    const [prefix, before] = [query.get("folder") ?? "", query.get("before") ?? undefined];
    const { deploys, next } = await this.#backend.listDeploys({ prefix, ...optional("before", before) });
    const dated = deploys.map((deploy) => ({ ...deploy, made: new Date(deploy.made).toISOString() }));
    return jsonReply<"deploys.json">({ deploys: dated, next });
  }

  /** Whether the live site in a folder has a service worker, and its previews can get away from that. */
  #hasOwnOrigin(folder: string): boolean {
    const status = this.#backend.status();
    const site = status.sites?.findLast((site) => folder.startsWith(site.folder));
    if (site === undefined || !hasPreviewOrigin(new URL(site.url), status)) return false;
    const workers = workerNames.flatMap((name) => [site.folder + name, folder + name]);
    return workers.map((name) => this.#backend.look(name)).some((file) => file && !file.deleted);
  }

  /**
   * Answers a request for the address of a preview, or for `/_ring/preview/`, which leaves the preview.
   * `site` is the root of the site, if the request has come to another origin.
   */
  async enter(request: WebRequest, path: string, site?: string): Promise<Reply> {
    const [, given = "", target = ""] = /^_ring\/preview\/([^/]*)\/?(.*)$/.exec(path) ?? [];
    const location = (site ?? referenceToRoot(request.url)) + encodeReference(target) || "./";
    const { host = "" } = request.headers;
    const live = site === undefined && isPreviewHost(host)
      ? `//${host.replace(/\.(:\d+)?$/, "$1")}/${encodeReference(target)}`
      : location;
    const leave = redirect(303, live, { "Set-Cookie": `${previewCookie}=; Max-Age=0; ${attributes}`, ...clearCache });
    if (given === "") return leave;
    if (given === styleName) {
      const headers = { "Content-Type": "text/css; charset=utf-8", "Cache-Control": "no-cache" };
      return { headers, body: style };
    }
    const list = await this.#backend.resolvePreview(given) ?? given;
    const opened = await this.#find(list, request);
    if ("detail" in opened) return opened;
    const { until, isPublished, readBase } = opened.preview;
    if (isPublished()) return leave;
    const end = await findEnd(opened.preview, request);
    if (end !== undefined) return end;
    if ((await readBase?.())?.isLost) return await this.#explainLoss(request);
    const seconds = Math.ceil(Math.min(until - Date.now(), cookieMs) / 1000);
    const cookie = `${previewCookie}=${list}`;
    // A program may follow the redirect without the cookie.
    return redirect(303, prefersHtml(request) ? location : `${location}?${cookie}`, {
      "Set-Cookie": `${cookie}; Max-Age=${seconds}; ${attributes}${isEncrypted(request) ? "; Secure" : ""}`,
      ...clearCache,
    });
  }

  /** The answer if this server lacks a version that a preview shows. A new one may still be fetching it. */
  async #explainLoss(request: WebRequest): Promise<Problem> {
    const lack = await this.#backend.past.findLack();
    const gone = "This preview has ended, as some of its files are no longer kept: make it again";
    return { ...asProblem(lack ? { status: 503, ...lack } : { status: 410, error: gone }), link: linkToSite(request) };
  }

  /** Calls `answer`, with the files of a preview if the request is a read that has its cookie. */
  handle(request: WebRequest, side: Side, answer: (preview?: Reads) => Reply | Promise<Reply>): Reply | Promise<Reply> {
    const { method, headers, headers: { cookie } } = request;
    const isRead = method === "GET" || method === "HEAD";
    // Also without a preview: the worker would answer for the next one.
    if (isForWorker(request) && isPreviewHost(headers.host)) return noWorker;
    const inQuery = request.url?.includes(previewCookie) &&
      paramsOf(request).get(previewCookie);
    if (!(inQuery || cookie) || !isRead || side === "ring") return answer();
    const list = inQuery || cookiesNamed(previewCookie, cookie ?? "").find((value) => value !== "");
    if (list === undefined) return answer();
    return andThen(this.#find(list, request), async (opened) => {
      if ("detail" in opened) return opened;
      if (opened.preview.isPublished()) return answer();
      const end = await findEnd(opened.preview, request);
      if (end !== undefined) return end;
      if (isForWorker(request)) return noWorker;
      const base = await opened.preview.readBase?.() ?? noBase;
      if (base.isLost) return await this.#explainLoss(request);
      if (opened.shown?.base !== base) opened.shown = { base, reads: this.#readsOf(opened.preview, base) };
      const reads = await opened.shown.reads;
      if (!hasBar(request)) return markReply(await answer(reads));
      // A browser may have the page without the bar.
      for (const name of ["if-none-match", "if-modified-since", "range"]) delete headers[name];
      headers["accept-encoding"] = "identity";
      return markReply(addBar(await answer(reads), barOf(referenceToRoot(request.url))));
    });
  }

  #find(list: string, request: WebRequest): OpenPreview | Promise<OpenPreview | Problem> {
    const known = this.#open.get(list);
    if (known !== undefined && known.preview.until > Date.now()) {
      this.#open.set(list, known);
      return known;
    }
    const opening = this.#opening.getOrInsertComputed(
      list,
      () => this.#openPreview(list).finally(() => this.#opening.delete(list)),
    );
    return opening.then((opened) => "detail" in opened ? { ...opened, link: linkToSite(request) } : opened);
  }

  async #openPreview(list: string): Promise<OpenPreview | Problem> {
    // Only the complete hash opens a preview.
    const preview = /^[0-9a-f]{64}$/.test(list)
      ? await this.#backend.openPreview(list)
      : { status: 404, error: "This is not the whole address of a preview" };
    if ("status" in preview) return problemOf(preview, "The preview cannot be opened");
    const opened = { preview };
    this.#open.set(list, opened);
    return opened;
  }

  async #readsOf(preview: Preview, base: PreviewBase): Promise<Reads> {
    const records = await PendingRecords.from([...preview.files, ...base.files]);
    const readers = new Map([...base.readers, ...preview.readers ?? []]);
    const files = previewedFiles(this.#backend, records, { made: preview.until - stagedMs });
    return this.#makeReads(files, { ...preview, readers });
  }
}

async function findEnd(preview: Preview, request: WebRequest): Promise<Problem | undefined> {
  const end = await preview.findEnd?.();
  return end && { ...problemOf(end, "This preview has ended"), link: linkToSite(request) };
}

function linkToSite({ url }: WebRequest): NonNullable<Problem["link"]> {
  return { href: referenceToRoot(url) + previewFolder, text: "Show the site as it is now" };
}

const noWorker: Problem = { status: 403, detail: "A preview installs no service worker" };

/** Whether a browser asks for a script in order to install it as a service worker. */
function isForWorker({ headers }: WebRequest): boolean {
  return headers["service-worker"] !== undefined;
}

/** Whether a page has the bar: it is opened in a window of a browser. Programs compare bytes. */
function hasBar(request: WebRequest): boolean {
  const { method, headers: { "sec-fetch-dest": destination = "document" } } = request;
  return method === "GET" && destination === "document" && prefersHtml(request);
}

/** Adds the bar to a page in memory. Browsers add what comes after the end of a page to its body. */
function addBar(reply: Reply, bar: Uint8Array): Reply {
  if ("detail" in reply || !(reply.body instanceof Uint8Array)) return reply;
  const { body, headers = {} } = reply;
  const { "Content-Type": type = "", "Content-Encoding": coding } = headers;
  if (!/^text\/html\b/i.test(type) || coding !== undefined || getBOMEncoding(body)?.startsWith("utf-16")) {
    return reply;
  }
  const page = new Uint8Array(body.length + bar.length);
  page.set(body);
  page.set(bar, body.length);
  const fields = { "ETag": undefined, "Repr-Digest": undefined, "Accept-Ranges": undefined };
  return { ...reply, body: page, headers: { ...headers, ...fields, "Content-Length": undefined } };
}

/** Marks a reply as part of a preview, and prevents browsers from caching it. */
function markReply(reply: Reply): Reply {
  return withFields(reply, {
    "Cache-Control": "no-store",
    "Ring-Preview": `to leave it, open /${previewFolder}`,
    ...ownProcess,
  });
}

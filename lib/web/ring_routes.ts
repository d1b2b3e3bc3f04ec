/** The routes under `/_ring/`, which are about the ring itself: its page, its status, the login, and its actions. */
import type { Key } from "../files/access/key.ts";
import type { SiteRules } from "../files/access/site_rules.ts";
import { andThen, type Problem } from "../files/problem.ts";
import type { Backend, StandIn } from "../files/server_backend.ts";
import { handleFor } from "../load/client_changes.ts";
import type { PictureStore } from "../storage/store.ts";
import type { Authorization } from "./auth/authorization.ts";
import type { Keys } from "./auth/keys.ts";
import type { Login } from "./auth/login.ts";
import type { Logins } from "./auth/logins.ts";
import { packedPutsPath, putPacked } from "./files/packed_puts.ts";
import type { Passwords } from "./files/passwords.ts";
import type { HandlersByKey } from "./handlers.ts";
import { redirect, redirectToFolder, refuseMethod, type Reply, stopping, withFields } from "./http/reply.ts";
import { allowReading, queryOf, type WebRequest } from "./http/request.ts";
import type { Origins } from "./origins.ts";
import { isPagePath, pageReply } from "./page.ts";
import { photoPaths, Photos } from "./photos.ts";
import { isPreviewPath, type Previews, previewsPath } from "./previews.ts";
import { act, isAction } from "./status/actions.ts";
import { listMirrors, mirrorsPath } from "./status/mirror_file.ts";
import { atFolder, isAboutPast, pastFileIn, type PastFiles, refuseOwn, replyAboutPast } from "./status/past.ts";
import { listShares, sharesPath } from "./status/shares.ts";
import { isUploadPath, UploadRoutes } from "./upload_routes.ts";
import type { Side, WebOptions } from "./web_options.ts";

/** Paths that everybody may read, even in a private ring: load balancers need them. */
export const openPaths: ReadonlySet<string> = new Set(["_ring/health", "_ring/ready"]);

/** Paths that the site needs for its own login, even if all others are only at `--ring-http-port`. */
const siteLoginPaths: ReadonlySet<string> = new Set(["/_ring/login", "/_ring/logout", "/_ring/page.css"]);

/** Paths under `/_ring/` that a key can read, besides the page. The replies contain only files that the key may use. */
const keyPaths: ReadonlySet<string> = new Set([...openPaths, ...[
  "_ring",
  "_ring/",
  "_ring/lab",
  "_ring/status.json",
  "_ring/files.json",
], ...["_ring/folder.json", "_ring/locks.json", "_ring/events", "_ring/versions.json"]]);

/** The parts of a site that its routes use. Those for logins and keys are absent in a ring without a secret. */
export interface RouteParts {
  readonly options: WebOptions;
  readonly authorization: Authorization;
  readonly handlers: HandlersByKey;
  readonly passwords: Passwords;
  readonly rules: SiteRules;
  readonly previews: Previews;
  readonly origins: Origins;
  readonly keys: Keys | undefined;
  readonly login: Login | undefined;
  readonly logins: Logins | undefined;
  readonly findStandIn: (() => StandIn | undefined) | undefined;
  readonly pictures: PictureStore | undefined;
  /** Answers the PUT of one file of a pack, with all checks of the site. */
  readonly putOne: (put: WebRequest, side: Side) => Reply | Promise<Reply>;
}

/** Answers the requests under `/_ring/` of one site. */
export class RingRoutes {
  readonly #backend: Backend;
  readonly #parts: RouteParts;
  readonly #options: WebOptions;
  readonly #authorization: Authorization;
  readonly #handlers: HandlersByKey;
  readonly #uploads: UploadRoutes;
  readonly #photos: Photos;

  constructor(backend: Backend, parts: RouteParts) {
    this.#backend = backend;
    this.#parts = parts;
    this.#options = parts.options;
    this.#authorization = parts.authorization;
    this.#handlers = parts.handlers;
    this.#uploads = new UploadRoutes(backend, parts);
    this.#photos = new Photos(backend, parts);
  }

  /** Ends the work in the background. */
  close(): Promise<void> {
    return this.#photos.pictures.close();
  }

  /** Answers a request for a path under `/_ring/`: to read there, to log in, or for one of the actions. */
  handle(request: WebRequest, path: string, side: Side): Reply | Promise<Reply> {
    const { method } = request;
    const isOpen = openPaths.has(path);
    if (isPreviewPath(path)) {
      return method === "GET" || method === "HEAD"
        ? this.#parts.previews.enter(request, path, side === "ring" ? this.#parts.origins.siteFor(request) : undefined)
        : refuseMethod(request, "GET, HEAD");
    }
    const isElsewhere = side === "site"
      ? this.#options.ringHttpPort !== undefined && !siteLoginPaths.has(`/${path}`)
      : side === "files";
    if (isElsewhere && !isOpen) {
      const detail = `The page of the ring is at ${this.#parts.origins.pageFor(request)}_ring/`;
      return { status: 404, detail };
    }
    const aboutLogin = this.#parts.login?.handle(request, { path, side });
    if (aboutLogin !== undefined) return aboutLogin;
    if (isUploadPath(path)) return this.#uploads.handle(request, path, side);
    if (photoPaths.includes(path)) return this.#photos.handle(request, path, side);
    const key = this.#authorization.keyOf(request) ??
      (path === "_ring/events" ? this.#parts.keys?.inTicket(request) : undefined);
    if (path === packedPutsPath) return this.#putPacked(request, side);
    const keyRefusal = key && refusalAtRing(request, { path, key });
    if (keyRefusal !== undefined) return keyRefusal;
    if (isAction(path)) return this.#act(request, path, side);
    if (method === "OPTIONS") return { status: 204, headers: { "Allow": allowReading } };
    if (method !== "GET" && method !== "HEAD") return refuseMethod(request, allowReading);
    if (path === "_ring" || path === "_ring/lab") return redirectToFolder(request);
    if (path === "_ring/" && side === "site" && request.headers.authorization === undefined) {
      return this.#parts.origins.leadToPage(request, path);
    }
    const isForWriters = isAboutPast(path) || [previewsPath, sharesPath, mirrorsPath].includes(path);
    const intent = isForWriters ? "write" : "list";
    const problem = isOpen ? undefined : this.#authorization.refusalOf(request, intent, side);
    // Without the secret the page could not load any data.
    if (path === "_ring/" && problem !== undefined) return redirect(303, "login");
    if (path === "_ring/") return this.page(request, "/_ring/");
    if (isPagePath(`/${path}`)) return pageReply(request, `/${path}`);
    const { control } = this.#handlers.of(key);
    if (problem !== undefined && !control.isTicketed(request, path)) return problem;
    if (path === previewsPath) return this.#parts.previews.list();
    if (path === mirrorsPath) {
      const { passwords, rules } = this.#parts;
      const hasSecret = passwords.hasSecret(request);
      return listMirrors(this.#backend, (name) => !hasSecret && rules.isProtected(name));
    }
    if (path === sharesPath) return listShares(this.#backend, request);
    if (isAboutPast(path)) {
      return this.#guardPast(request, path, (files) => replyAboutPast(files, request, path));
    }
    const isVisitor = key === undefined && !this.#parts.passwords.hasSecret(request);
    const { metricsControl, countingControl, openControl } = this.#handlers;
    const isOwner = control.ticketOf(request, path) === "login";
    const open = path === "_ring/metrics" ? metricsControl : isOwner ? countingControl : openControl;
    const reply = (isVisitor ? open : control).handle(request, path);
    if (reply === undefined) return { status: 404, detail: "There is no such page of the ring" };
    const logins = path === "_ring/events" ? this.#parts.logins : undefined;
    return andThen(reply, (reply) => logins?.whileLoggedIn(request, reply) ?? reply);
  }

  /** The page of the ring at a path. Caches must not send it to another client, which may not see it. */
  async page(request: WebRequest, path: string): Promise<Reply> {
    const reply = await pageReply(request, path);
    if (this.#options.secret === undefined) return reply;
    return withFields(reply, { "ETag": undefined, "Cache-Control": "no-store" });
  }

  /** Answers a request with many small files, as it would answer a PUT of each. */
  #putPacked(request: WebRequest, side: Side): Reply | Promise<Reply> {
    if (request.method !== "POST") return refuseMethod(request, "POST");
    return this.#authorization.refusalOf(request, "write", side) ??
      putPacked(request, (put) => this.#parts.putOne(put, side));
  }

  #act(request: WebRequest, path: string, side: Side): Reply | Promise<Reply> {
    if (request.method !== "POST") return refuseMethod(request, "POST");
    const problem = this.#authorization.refusalOf(request, "write", side);
    if (problem !== undefined) return problem;
    if (this.#backend.isStopping) return stopping;
    return this.#guardPast(request, path, (files) => {
      const context = { ...this.#options, ...files };
      return handleFor(this.#authorization.requesterOf(request), () => act(request, path, context));
    });
  }

  /** Replies about older versions, unless the client may not use the file that the request names. */
  #guardPast(
    request: WebRequest,
    path: string,
    reply: (files: PastFiles) => Reply | Promise<Reply>,
  ): Reply | Promise<Reply> {
    const { passwords } = this.#parts;
    const key = this.#authorization.keyOf(request);
    const { files: backend } = this.#handlers.of(key);
    const mayUse = (name: string) => passwords.mayUse(request, name, { isPast: true });
    const name = pastFileIn(request, path);
    const refusal = name === undefined
      ? undefined
      : refuseOwn(name) ?? passwords.refusalOf(request, name, { isPast: true });
    // A server that lacks versions cannot tell which of them need a password. An action shows no version, and the
    // stand-in keeps its permission. But the stand-in knows nothing of the limits of a key.
    const mayAsk = isAction(path) ? key === undefined : passwords.hasSecret(request);
    const standIn = mayAsk ? this.#parts.findStandIn?.() : undefined;
    const files = { backend, mayUse, ...(standIn && { standIn }) };
    return andThen(refusal, (refusal) => refusal ?? reply(files));
  }
}

/**
 * Why a key may not use a path under `/_ring/`: the path concerns the whole ring. `undefined` if the key may use it.
 */
function refusalAtRing(
  { url }: WebRequest,
  { path, key }: { readonly path: string; readonly key: Key },
): Problem | undefined {
  const query = new URLSearchParams(queryOf(url));
  const isForFile = path === "_ring/restore" && !query.has("at");
  const isForAll = path === "_ring/log.json" || path === "_ring/metrics";
  const may = keyPaths.has(path) || isPagePath(`/${path}`) || isForFile ||
    path.startsWith(atFolder) || (isForAll && key.mayWrite("") && !key.isLink);
  return may ? undefined : key.refuse("do this: it needs the ring's secret");
}

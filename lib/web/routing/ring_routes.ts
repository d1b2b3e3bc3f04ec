/**
 * Answers the requests under `/_ring/`: checks a request against its row in `routes.ts`, and has the parts that its
 * handler needs.
 */
import type { Key } from "../../files/access/key.ts";
import { findAudiences } from "../../files/access/path_audiences.ts";
import type { Admin, Backend } from "../../files/admin.ts";
import { andThen, type Problem } from "../../files/problem.ts";
import { assert } from "../../ring/assert.ts";
import type { Login } from "../auth/login.ts";
import { putPacked } from "../files/packed_puts.ts";
import { encodeQuery, jsonReply, redirect, refuseMethod, type Reply, stopping, withFields } from "../http/reply.ts";
import { paramsOf, prefersHtml, queryOf, type WebRequest } from "../http/request.ts";
import { writeFor } from "../auth/link_changes.ts";
import { pageReply } from "../page.ts";
import type { Features } from "../../features/features.ts";
import type { Call, RouteParts } from "../api/route.ts";
import { missingRoute, type Route, routeOf } from "./routes.ts";
import type { Action } from "../api/actions.ts";
import type { Control } from "../api/control.ts";
import { listMirrors, readCurrentList } from "../api/mirror_file.ts";
import { lacksVersions, pastFileIn, type PastFiles, type PastHandler, refuseOwn } from "../api/past.ts";
import { linkPhoto, listShares } from "../api/shares.ts";
import { UploadRoutes } from "../api/tus.ts";
import type { Side } from "../web_options.ts";

/** How old the health may be, in milliseconds: for a new one, this server asks all others. */
const healthAgeMsMax = { page: 2000, metrics: 30_000 };

/** Answers the requests under `/_ring/` of one site. */
export class RingRoutes {
  readonly parts: RouteParts;
  readonly uploads: UploadRoutes;
  readonly features: Features;
  readonly #backend: Backend;

  constructor(backend: Backend, { parts, features }: { readonly parts: RouteParts; readonly features: Features }) {
    this.#backend = backend;
    this.parts = parts;
    this.uploads = new UploadRoutes(backend, {
      ...parts,
      lockProblem: (request, name) => features.webdav.lockProblem(request, name),
    });
    this.features = features;
  }

  /** Only for routes with `needsSecret`. */
  get login(): Login {
    assert(this.parts.login !== undefined, "a route for logins needs a secret");
    return this.parts.login;
  }

  /** Answers a request for a path under `/_ring/`. */
  handle(request: WebRequest, path: string, side: Side): Reply | Promise<Reply> {
    const { authorization, keys, login, origins } = this.parts;
    const found = routeOf(path);
    const route = found.needsSecret && login === undefined ? missingRoute : found;
    if (!this.#isAtPort(route, side)) {
      return { status: 404, detail: `The web UI is at ${origins.pageFor(request)}_ring/` };
    }
    const key = authorization.keyOf(request) ?? (route.takesTicket ? keys?.inTicket(request) : undefined);
    const { methods, forKeys = false } = route;
    if (key !== undefined && !(typeof forKeys === "function" ? forKeys(key, request) : forKeys)) return refuseKey(key);
    if (methods !== "any") {
      if (!methods.split(", ").includes(request.method ?? "")) return refuseMethod(request, methods);
      if (request.method === "OPTIONS") return { status: 204, headers: { "Allow": methods } };
    }
    const call = { request, path, side, key };
    return this.#refusalOf(route, call) ?? route.handle(this, call);
  }

  #isAtPort({ ports }: Route, side: Side): boolean {
    if (ports === "all") return true;
    if (side === "site") return ports === "site" || this.parts.options.ringHttpPort === undefined;
    return side !== "files";
  }

  #refusalOf({ right, takesTicket, hasNoNames }: Route, { request, side, key }: Call): Problem | undefined {
    const { authorization, handlers } = this.parts;
    if (right === "none") return undefined;
    if (right === "secret" && key !== undefined) return refuseKey(key);
    const foreignHost = hasNoNames ? undefined : authorization.hostProblem(request);
    if (foreignHost !== undefined) return foreignHost;
    const problem = authorization.refusalOf(request, right === "list" ? "list" : "write", side);
    const hasTicket = problem !== undefined && takesTicket && handlers.of(key).control.ticketOf(request) !== undefined;
    return hasTicket ? undefined : problem;
  }

  /** Tells the web UI who can read the names in a folder, before it uploads a local one there. */
  async audiences({ request, key }: Call): Promise<Reply> {
    const place = paramsOf(request).get("folder") ?? "";
    const audiences = await findAudiences(this.#backend, { place, key }) ?? [{ place, audience: "unknown" }];
    return jsonReply<"audiences.json">({ audiences });
  }

  /** Answers `/_ring/` itself. */
  showPage({ request, path, side }: Call): Reply | Promise<Reply> {
    const { authorization, origins, login, logins } = this.parts;
    const query = queryOf(request.url);
    if (side === "site" && request.headers.authorization === undefined && !logins?.hasLinkTicket(request)) {
      return origins.leadToPage(request, path + encodeQuery(query));
    }
    // A saved address may have only the name of a link, and a messenger may have cut its ticket.
    const isOfLink = /[?&](?:link=|ticket=[\w-]*(?:&|$))/.test(query);
    if (login !== undefined && isOfLink && !authorization.keyOf(request)?.isLink) return login.refuseLink(request);
    // Without the secret the page could not load any data.
    if (authorization.refusalOf(request, "list", side) !== undefined) return redirect(303, "login");
    return this.page(request, "/_ring/");
  }

  /** The page of the ring at a path. Caches must not send it to another client, which may not see it. */
  async page(request: WebRequest, path: string): Promise<Reply> {
    // A browser is told why the page would get no data. A load balancer may check `/`.
    const foreignHost = prefersHtml(request) ? this.parts.authorization.hostProblem(request) : undefined;
    if (this.parts.options.secret === undefined) return foreignHost ?? await pageReply(request, path);
    const key = this.parts.authorization.keyOf(request);
    const reply = key?.isLink
      ? await this.login.showLink(request, { key, path, opening: await this.features.photos.opening(request) })
      : await this.login.showPage(request, path);
    return withFields(reply, { "ETag": undefined, "Cache-Control": "no-store" });
  }

  /** The reports for a client. A visitor gets `forVisitors`, which shows only public files. */
  controlFor({ request, key }: Call, forVisitors: Control = this.parts.handlers.openControl): Control {
    const { handlers, passwords } = this.parts;
    return key === undefined && !passwords.hasSecret(request) ? forVisitors : handlers.of(key).control;
  }

  async metrics(call: Call): Promise<Reply> {
    const [list, health] = await Promise.all([
      readCurrentList(this.#backend),
      this.#backend.health({ ageMsMax: healthAgeMsMax.metrics }),
    ]);
    return this.controlFor(call, this.parts.handlers.metricsControl).metrics({ list, health });
  }

  /** Answers with the health of the ring, without the names that the client may not read. */
  async health(call: Call): Promise<Reply> {
    const health = await this.#backend.health({ ageMsMax: healthAgeMsMax.page });
    const problems = health.problems.map((problem) => ({
      ...problem,
      // The folder of a backup is a path on another machine, which `mirrors.json` shows, too.
      ...problem.kind !== "backup" && problem.names &&
        { names: problem.names.filter((name) => !this.#isHidden(call, name)) },
    }));
    return jsonReply<"health.json">({ ...health, problems });
  }

  /** Streams the events, until the login of the client ends. */
  listen(call: Call): Reply | Promise<Reply> {
    const { handlers, logins } = this.parts;
    const { request, key } = call;
    const isOwner = handlers.of(key).control.ticketOf(request) === "login";
    const reply = this.controlFor(call, isOwner ? handlers.countingControl : undefined).listen(request);
    return andThen(reply, (reply) => logins?.whileLoggedIn(request, reply) ?? reply);
  }

  enterPreview({ request, path, side }: Call): Reply | Promise<Reply> {
    const { previews, origins } = this.parts;
    return previews.enter(request, path, side === "ring" ? origins.siteFor(request) : undefined);
  }

  linkPhoto({ request, key }: Call): Promise<Reply> {
    return linkPhoto(this.#backend, { key, name: paramsOf(request).get("file") ?? "" });
  }

  listShares({ request }: Call): Reply | Promise<Reply> {
    return listShares(this.#backend, { request, rules: this.parts.rules });
  }

  listMirrors(call: Call): Promise<Reply> {
    return listMirrors(this.#backend, (name) => this.#isHidden(call, name));
  }

  /** Whether a client that may write must not see a name. In a ring without a secret, everybody may write. */
  #isHidden({ request }: Call, name: string): boolean {
    const { passwords, rules } = this.parts;
    return !passwords.hasSecret(request) && rules.isProtected(name);
  }

  /** Answers a request with many small files, as it would answer a PUT of each. */
  putPacked({ request, side }: Call): Reply | Promise<Reply> {
    return putPacked(request, (put) => this.parts.putOne(put, side));
  }

  /** Answers a request about older versions. */
  showPast(call: Call, reply: PastHandler): Reply | Promise<Reply> {
    const { request, path } = call;
    // A server that lacks versions cannot tell which of them need a password.
    return this.#guardPast(call, { mayUseProxy: this.parts.passwords.hasSecret(request) }, (files) => {
      if (!files.backend.server.isCurrent && files.proxy === undefined) return lacksVersions;
      return reply(files, paramsOf(request), { request, path });
    });
  }

  /** The actions on the whole ring, for a client that may write and has no key. */
  adminFor({ key }: Call): Admin {
    assert(key === undefined, "no route gives a key the actions on the whole ring");
    return this.#backend;
  }

  act(call: Call, action: Action): Reply | Promise<Reply> {
    const { options, authorization } = this.parts;
    const { request, key } = call;
    if (this.#backend.server.accepts !== "all") return stopping;
    // An action shows no version, and the proxy keeps its permission. But it knows nothing of the limits of a key.
    return this.#guardPast(call, { mayUseProxy: key === undefined }, (files) => {
      const context = { ...options, ...files, request, query: paramsOf(request) };
      return writeFor(authorization.requesterOf(request), () => action(context));
    });
  }

  /** Calls `reply` with the older versions, unless the client may not use the file that the request names. */
  #guardPast(
    { request, path, key }: Call,
    { mayUseProxy }: { readonly mayUseProxy: boolean },
    reply: (files: PastFiles) => Reply | Promise<Reply>,
  ): Reply | Promise<Reply> {
    const { passwords, handlers, findProxy } = this.parts;
    const { files: backend } = handlers.of(key);
    const mayUse = (name: string) => passwords.mayUse(request, name, { isPast: true });
    const name = pastFileIn(request, path);
    const refusal = name === undefined
      ? undefined
      : refuseOwn(name) ?? passwords.refusalOf(request, name, { isPast: true });
    const proxy = mayUseProxy ? findProxy?.() : undefined;
    const files = { backend, mayUse, ...(proxy && { proxy }) };
    return andThen(refusal, (refusal) => refusal ?? reply(files));
  }
}

function refuseKey(key: Key): Problem {
  return key.refuse("do this: it needs the ring's secret");
}

/**
 * The table of the routes under `/_ring/`, which are about the ring itself: its page, its status, the login, and its
 * actions. `ring_routes.ts` checks the ports, the keys, the methods and the right of a row, in this order, and then
 * calls its handler. `tests/web/routing/route_answers.txt` has the result for each kind of client.
 */
import type { Key } from "../../files/access/key.ts";
import { redirectToFolder, type Reply } from "../http/reply.ts";
import { allowReading, healthChecks, paramsOf, type WebRequest } from "../http/request.ts";
import { pagePaths, pageReply } from "../page.ts";
import type { RingRoutes } from "./ring_routes.ts";
import * as actions from "../api/actions.ts";
import { empty, replyWithDeleted, replyWithProtected, undelete } from "../api/trash.ts";
import type { Control } from "../api/control.ts";
import { atFolder, type PastHandler, replyAtTime, replyWithLog, replyWithVersions } from "../api/past.ts";
import { extend, relink, setAccess, share, showLink, unshare } from "../api/shares.ts";
import { judgeTransfer } from "../api/verdicts.ts";
import { additionsPath, tusPath } from "../api/tus.ts";
import { type Access, type Call, compressed, forReaders, type Route as RouteOf } from "../api/route.ts";
import { featureRoutes } from "../../features/features.ts";

export type Route = RouteOf<RingRoutes>;
type Handle = Route["handle"];

const [get, post] = ["GET, HEAD", "POST"];

/** Load balancers need these, even in a private ring. */
const probe: Access = { methods: allowReading, right: "none", forKeys: true, ports: "all", whileCatchingUp: "all" };
const pageFile: Access = { methods: allowReading, right: "none", forKeys: true, whileCatchingUp: "all" };
const forWriters: Access = { methods: allowReading, right: "write" };
/** The handler checks the right, as it also admits the pages of other servers. */
const forTus: Omit<Route, "path"> = {
  methods: "any",
  right: "none",
  forKeys: true,
  isUpload: true,
  handle: ({ uploads }, call) => uploads.resume(call),
};
const login: Access = { methods: post, right: "none", forKeys: true, needsSecret: true };

/** All routes. */
export const routes: readonly Route[] = [
  // The page.
  { path: "_ring", methods: allowReading, right: "none", forKeys: true, handle: toFolder },
  { path: "_ring/lab", methods: allowReading, right: "none", forKeys: true, handle: toFolder },
  { path: "_ring/", ...pageFile, whileCatchingUp: "secret", handle: (routes, call) => routes.showPage(call) },
  // The form for the login at a site needs the styles.
  { path: "_ring/page.css", ...pageFile, ports: "site", handle: sendPageFile },
  ...pagePaths.filter((path) => path !== "_ring/page.css").map((path) => ({ path, ...pageFile, handle: sendPageFile })),

  // The server and its files.
  ...healthChecks.map((check) => ({ path: `_ring/${check}`, ...probe, handle: report((control) => control[check]()) })),
  // The owner must be able to look at a server that cannot reach the others.
  {
    path: "_ring/status.json",
    ...forReaders,
    whileCatchingUp: "secret",
    handle: (routes, call) =>
      routes.controlFor(call).status(call.request, {
        ...routes.parts.authorization.loginOf(call.request),
        rules: routes.parts.rules,
      }),
  },
  {
    path: "_ring/health.json",
    ...forWriters,
    whileCatchingUp: "secret",
    handle: (routes, call) => routes.health(call),
  },
  {
    path: "_ring/files.json",
    ...forReaders,
    handle: compressed((routes, call) => routes.controlFor(call).files(call.request, routes.parts.rules)),
  },
  {
    path: "_ring/folder.json",
    ...forReaders,
    handle: compressed((routes, call) => routes.controlFor(call).folder(call.request, routes.parts.rules)),
  },
  { path: "_ring/audiences.json", ...forWriters, forKeys: true, handle: (routes, call) => routes.audiences(call) },
  { path: "_ring/events", ...forReaders, takesTicket: true, handle: (routes, call) => routes.listen(call) },
  {
    path: "_ring/metrics",
    ...forReaders,
    forKeys: readsAll,
    hasNoNames: true,
    handle: (routes, call) => routes.metrics(call),
  },

  // Older versions, previews, links and mirrors.
  { path: "_ring/log.json", ...forWriters, forKeys: writesAll, handle: past(replyWithLog) },
  { path: "_ring/versions.json", ...forWriters, forKeys: true, handle: past(replyWithVersions) },
  { path: "_ring/deleted.json", ...forWriters, forKeys: (key) => !key.isLink, handle: past(replyWithDeleted) },
  { path: atFolder, isFolder: true, ...forWriters, forKeys: true, handle: past(replyAtTime) },
  {
    path: "_ring/protected.json",
    ...forWriters,
    right: "secret",
    handle: (routes, call) => replyWithProtected(routes.adminFor(call)),
  },
  { path: "_ring/previews.json", ...forWriters, handle: ({ parts }) => parts.previews.list() },
  { path: "_ring/shares.json", ...forWriters, handle: (routes, call) => routes.listShares(call) },
  { path: "_ring/mirrors.json", ...forWriters, handle: (routes, call) => routes.listMirrors(call) },
  {
    path: "_ring/deploys.json",
    ...forWriters,
    handle: ({ parts }, { request }) => parts.previews.listDeploys(request),
  },
  // The address of a preview is its password.
  ...[{ path: "_ring/preview" }, { path: "_ring/preview/", isFolder: true } as const].map((address): Route => ({
    ...address,
    methods: get,
    right: "none",
    forKeys: true,
    ports: "all",
    handle: (routes, call) => routes.enterPreview(call),
  })),

  // Logins.
  {
    path: "_ring/login",
    ...login,
    methods: `${get}, ${post}`,
    ports: "site",
    whileCatchingUp: "all",
    handle: ({ login }, { request, side }) =>
      request.method === post ? login.logIn(request, side) : login.show(request, side),
  },
  { path: "_ring/logout", ...login, ports: "site", handle: ({ login }, { request }) => login.logOut(request) },
  {
    path: "_ring/logins.json",
    ...login,
    methods: get,
    right: "secret",
    handle: ({ login }, { request }) => login.list(request),
  },
  { path: "_ring/end-login", ...login, right: "secret", handle: ({ login }, { request }) => login.end(request) },

  // Uploads.
  { path: "_ring/put", methods: post, right: "write", forKeys: true, handle: (routes, call) => routes.putPacked(call) },
  {
    path: additionsPath,
    isFolder: true,
    methods: "PUT, DELETE",
    right: "write",
    forKeys: true,
    isUpload: true,
    handle: ({ uploads }, call) => uploads.add(call),
  },
  { path: tusPath, isFolder: true, ...forTus },
  { path: tusPath.slice(0, -1), ...forTus },

  // Actions.
  { path: "_ring/undo", ...action(actions.undo, { hasDryRun: true }) },
  {
    path: "_ring/restore",
    ...action(actions.restore, { hasDryRun: true }),
    forKeys: (_, request) => !paramsOf(request).has("at"),
  },
  { path: "_ring/undelete", ...action(undelete, { hasDryRun: true }), forKeys: (key) => !key.isLink },
  { path: "_ring/empty", ...adminAction(empty, { hasDryRun: true }) },
  {
    path: "_ring/judge",
    ...action(judgeTransfer, { hasDryRun: true }),
    needsSecret: true,
    forKeys: (key) => !key.isLink,
  },
  { path: "_ring/publish", ...adminAction(actions.publish, { hasDryRun: true }) },
  { path: "_ring/end-preview", ...adminAction(actions.endPreview) },
  { path: "_ring/forget", ...adminAction(actions.forget) },
  { path: "_ring/computers.json", ...adminAction(actions.listComputers), methods: get },
  { path: "_ring/access.json", ...adminAction(actions.listAccess), methods: get, needsSecret: true },
  { path: "_ring/forget-computer", ...adminAction(actions.forgetComputer) },
  { path: "_ring/leave", ...adminAction(actions.leave) },
  { path: "_ring/invite", ...adminAction(actions.invite) },
  { path: "_ring/pass", ...action(actions.pass) },
  { path: "_ring/share", ...action(share) },
  { path: "_ring/link", ...action(showLink) },
  { path: "_ring/photo-link", ...forReaders, methods: post, handle: (routes, call) => routes.linkPhoto(call) },
  { path: "_ring/extend", ...action(extend) },
  { path: "_ring/relink", ...adminAction(relink) },
  { path: "_ring/unshare", ...action(unshare) },
  { path: "_ring/access", ...action(setAccess) },

  ...featureRoutes,
];

/** The route of all other paths. */
export const missingRoute: Route = {
  path: "",
  methods: allowReading,
  right: "list",
  handle: () => ({ status: 404, detail: "There is no such page of the ring" }),
};

const routesByPath = new Map(routes.map((route) => [route.path, route]));
const folderRoutes = routes.filter(({ isFolder }) => isFolder);

/** The route of a path such as `_ring/health`. */
export function routeOf(path: string): Route {
  return routesByPath.get(path) ?? folderRoutes.find((route) => path.startsWith(route.path)) ?? missingRoute;
}

function toFolder(_: RingRoutes, { request }: Call): Reply {
  return redirectToFolder(request);
}

function sendPageFile(_: RingRoutes, { request, path }: Call): Promise<Reply> {
  return pageReply(request, `/${path}`);
}

function readsAll(key: Key): boolean {
  return key.mayRead("") && !key.isLink;
}

function writesAll(key: Key): boolean {
  return key.mayWrite("") && !key.isLink;
}

/** A handler that tells a client about the server, as far as that client may know. */
function report(reply: (control: Control, request: WebRequest) => Reply | Promise<Reply>): Handle {
  return (routes, call) => reply(routes.controlFor(call), call.request);
}

function past(reply: PastHandler): Handle {
  return (routes, call) => routes.showPast(call, reply);
}

/** An action without a dry run refuses `dry-run`: its client expects that nothing changes. */
function action(act: actions.Action, { hasDryRun = false } = {}): Omit<Route, "path"> {
  const checked: actions.Action = (context) =>
    hasDryRun || !context.query.has("dry-run") ? act(context) : { status: 400, detail: "This action has no dry run" };
  return { methods: post, right: "write", handle: (routes, call) => routes.act(call, checked) };
}

/** The route of such an action must not be `forKeys`. */
function adminAction(act: actions.AdminAction, { hasDryRun = false } = {}): Omit<Route, "path"> {
  const handle: Handle = (routes, call) =>
    action((context) => act(context, routes.adminFor(call)), { hasDryRun }).handle(routes, call);
  return { methods: post, right: "write", handle };
}

/**
 * Partial lists: a program gets a complete list, or an error.
 *
 * A server may lack files, and have nobody to ask (`lib/files/missing.ts`). Then a program gets 503:
 *
 * - for a list that would have such a file. `rclone move` would take it for a stored copy, and delete its own;
 * - where the names are not known, for each request that needs all names of a folder, or the absence of a name. A
 *   program that syncs would take these files for deleted, and delete its copies;
 * - for each list, if the server has started alone, and another one may have run meanwhile.
 *
 * Browsers get the lists, with a mark or a warning.
 */
import { andThen, asProblem, type Problem } from "../../files/problem.ts";
import type { Files } from "../../files/backend.ts";
import {
  explainWait,
  findMissing,
  isMissing,
  isUnknown,
  type ListedNames,
  refuseMissing,
  unknownNames,
} from "../../files/missing.ts";
import { lasting, releaseReply, type Reply } from "../http/reply.ts";
import { isFromBrowser, isFromDav, isRestic, queryOf, type WebRequest } from "../http/request.ts";

/** The refusal where the names are not known. */
export const partialList: Problem = lasting(asProblem(unknownNames));

/** The refusal of a request that needs this file. */
export function missingFile(name: string): Problem {
  return lasting(asProblem(refuseMissing(name)));
}

/** Whether a request is from a program, whatever its login. KDE calls itself a browser. */
export function isFromTool(request: WebRequest): boolean {
  return isFromDav(request) || isRestic(request) || !isFromBrowser(request);
}

/** Whether a program uses the ring as storage. `hasLogin` says whether the client has the secret or a key. */
export function isStoring(request: WebRequest, hasLogin: () => boolean): boolean {
  if (request.method !== "GET" && request.method !== "HEAD") return isFromTool(request);
  return isFromDav(request) || isRestic(request) || (request.headers.authorization !== undefined && hasLogin());
}

/**
 * Answers a request over HTTP, WebDAV or restic's REST with `handle`, unless the answer depends on files that this server
 * lacks.
 */
export function unlessPartial(
  request: WebRequest,
  { backend, name, hasLogin, mayRead, handle }: {
    readonly backend: Files;
    readonly name: string;
    readonly hasLogin: () => boolean;
    readonly mayRead: ListedNames["mayRead"];
    readonly handle: () => Reply | Promise<Reply>;
  },
): Reply | Promise<Reply> {
  if (!isStoring(request, hasLogin)) return handle();
  if (needsAllNames(request, name) && isUnknown(backend, name)) return partialList;
  const wait = isList(request, name) ? explainWait(backend, { folder: name, hasLogin }) : undefined;
  const isFile = () => (backend.look(name) ?? { deleted: true }).deleted !== true;
  if (wait !== undefined && !isFile()) return lasting(asProblem(wait));
  const lacking = findListed(request, { backend, name, mayRead });
  return andThen(andThen(lacking, (lacking) => lacking === undefined ? handle() : missingFile(lacking)), (reply) => {
    if (reply.status !== 404 || !isUnknown(backend, name)) return reply;
    releaseReply(reply);
    return partialList;
  });
}

/** Finds a lacking file that the reply to a PROPFIND, or a list of restic, would have. */
function findListed(
  request: WebRequest,
  { backend, name, mayRead }: { readonly backend: Files; readonly name: string } & Pick<ListedNames, "mayRead">,
): string | undefined | Promise<string | undefined> {
  const { method, headers } = request;
  const prefix = name === "" || name.endsWith("/") ? name : `${name}/`;
  if (method === "GET" && isRestic(request) && prefix === name) return findMissing(backend, { prefix, mayRead });
  if (method !== "PROPFIND") return undefined;
  if (isMissing(backend, name)) return name;
  return headers.depth === "1" ? findMissing(backend, { prefix, delimiter: "/", mayRead }) : undefined;
}

/** Whether a request is a list of WebDAV or restic. */
function isList(request: WebRequest, name: string): boolean {
  if (request.method === "PROPFIND") return request.headers.depth !== "0";
  return request.method === "GET" && isRestic(request) && (name === "" || name.endsWith("/"));
}

/** Whether a request lists a folder, or acts only if a file is absent. */
function needsAllNames(request: WebRequest, name: string): boolean {
  const { method, headers, url } = request;
  if (method !== "PUT" && method !== "POST") return isList(request, name);
  return (headers["if-none-match"] ?? headers["if-match"]) !== undefined || queryOf(url) === "?create=true";
}

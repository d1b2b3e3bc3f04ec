/** WebDAV at one site: the handler of each client, and the routes with which the web UI moves files and shows locks. */
import type { Key } from "../../files/access/key.ts";
import type { Files } from "../../files/backend.ts";
import type { Problem, ReplyFields } from "../../files/problem.ts";
import type { Lock } from "../../protocol/http_replies.ts";
import { ownerText } from "../../protocol/internal_files/lock_file.ts";
import { appendOnlyRefusal } from "../../web/api/actions.ts";
import { readMoveList } from "../../web/api/move_list.ts";
import { type Call, forReaders, type Route, type RouteParts } from "../../web/api/route.ts";
import { writeFor } from "../../web/auth/link_changes.ts";
import { FileTree } from "../../web/files/file_tree.ts";
import { jsonReply, type Reply, stopping } from "../../web/http/reply.ts";
import { allow, paramsOf, type WebRequest } from "../../web/http/request.ts";
import { Dav, davAllow, davMethods } from "./dav.ts";
import { Locks } from "./locks.ts";
import { EmptiedFolders } from "./resources.ts";

/** The most locks in one reply to `locks.json`. */
const locksMax = 1000;

/** The methods with `--append-only`. There are no locks. */
const appendOnlyAllow = "GET, HEAD, PUT, OPTIONS, PROPFIND, MKCOL";

export const webDavRoutes: readonly Route<{ readonly features: { readonly webdav: WebDav } }>[] = [
  { path: "_ring/locks.json", ...forReaders, handle: ({ features }, call) => features.webdav.listLocks(call) },
  {
    path: "_ring/move",
    methods: "POST",
    right: "write",
    forKeys: true,
    handle: ({ features }, call) => features.webdav.moveFiles(call),
  },
];

export class WebDav {
  readonly #backend: Files;
  readonly #parts: RouteParts;
  readonly #emptied = new EmptiedFolders();
  readonly #handlers = new WeakMap<Files, Dav>();

  constructor(backend: Files, parts: RouteParts) {
    this.#backend = backend;
    this.#parts = parts;
  }

  /** The handler for the clients with a key, or for those without one; `undefined` if WebDAV is switched off. */
  of(key: Key | undefined): Dav | undefined {
    if (this.#parts.options.dav === false) return undefined;
    const { files } = this.#parts.handlers.of(key);
    return this.#handlers.getOrInsertComputed(files, () => new Dav(files, this.#parts, this.#emptied));
  }

  /** Why a lock forbids a request of another protocol to write a file. */
  async lockProblem(request: WebRequest, name: string): Promise<Problem | undefined> {
    const locks = this.of(this.#parts.authorization.keyOf(request))?.locks;
    return await locks?.refusalOf(request, { type: "file", name, root: "" });
  }

  /** The right that a method needs; `undefined` if it is none of WebDAV, or WebDAV is switched off. */
  rightFor(method: string | undefined): "read" | "write" | undefined {
    return this.#parts.options.dav === false ? undefined : davMethods.get(method);
  }

  /** The methods that files support. */
  get allow(): string {
    const { dav, isAppendOnly } = this.#parts.options;
    return dav === false ? allow : isAppendOnly ? appendOnlyAllow : davAllow;
  }

  /** The fields that announce WebDAV in the reply to OPTIONS. */
  get optionsFields(): ReplyFields {
    const { dav, isAppendOnly } = this.#parts.options;
    // Microsoft Office opens documents read-only without `MS-Author-Via`.
    return dav === false ? {} : { "DAV": isAppendOnly ? "1, 3" : "1, 2, 3", "MS-Author-Via": "DAV" };
  }

  /** The first locks, sorted by the names of their files. A visitor gets only those of public files. */
  async listLocks({ request, key }: Call): Promise<Reply> {
    const { handlers, passwords } = this.#parts;
    const files = key === undefined && !passwords.hasSecret(request) ? passwords.openFiles : handlers.of(key).files;
    const locks: Lock[] = [];
    for await (const lock of new Locks(new FileTree(files)).list("")) {
      if (locks.length >= locksMax) break;
      const { path, until, isShared, isDeep } = lock;
      locks.push({ name: path, owner: ownerText(lock), until: new Date(until).toISOString(), isShared, isDeep });
    }
    return jsonReply<"locks.json">({ locks });
  }

  /** Moves the files that the body lists, or with `?copy` copies them. */
  async moveFiles({ request, key }: Call): Promise<Reply> {
    const { options, authorization } = this.#parts;
    const [dav, query] = [this.of(key), paramsOf(request)];
    if (this.#backend.server.accepts !== "all") return stopping;
    if (options.isAppendOnly) return appendOnlyRefusal;
    if (dav === undefined) return { status: 403, detail: "This server moves no files, as WebDAV is switched off" };
    if (query.has("dry-run")) return { status: 400, detail: "This action has no dry run" };
    const moves = await readMoveList(request);
    if ("detail" in moves) return moves;
    const isMove = !query.has("copy");
    return await writeFor(authorization.requesterOf(request), () => dav.copyFiles(request, { moves, isMove }));
  }
}

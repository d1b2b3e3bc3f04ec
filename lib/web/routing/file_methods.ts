/** The methods of files: chooses the handler of a request that the client may make, and applies `--append-only`. */
import { isAscii } from "../../files/file_request.ts";
import { isOnDisk } from "../../files/find_file.ts";
import type { ReplyFields } from "../../files/problem.ts";
import { spellingOf } from "../../files/access/spellings.ts";
import { internalNames } from "../../protocol/internal_files/names.ts";
import type { Features } from "../../features/features.ts";
import { etagInSite } from "../files/conditional.ts";
import type { Reads } from "../files/reads.ts";
import { deleteFile, putFile } from "../files/writes.ts";
import type { Handlers } from "../api/handlers.ts";
import { preflightFields } from "../http/cors.ts";
import { refuseMethod, type Reply, withFields } from "../http/reply.ts";
import {
  allowReading,
  isJson,
  isRestic,
  pathAt,
  queryOf,
  type RootedTarget,
  targetName,
  type WebRequest,
} from "../http/request.ts";
import { adaptToRestic, hasBlob, resticLock } from "../files/restic.ts";
import { appendOnlyRefusal } from "../api/actions.ts";
import { MistakenDeletions } from "../files/mistaken_deletions.ts";
import { movedToItself, MovesToItself } from "../files/moves_to_itself.ts";
import type { RouteParts } from "../api/route.ts";
import { fileBytesFor, type Side } from "../web_options.ts";

type Writers = Pick<Handlers, "files"> & { readonly dav: ReturnType<Features["webdav"]["of"]> };
type Parts = RouteParts & Pick<Features, "webdav">;

/** Answers the requests for the files and folders of one site. */
export class FileMethods {
  readonly #parts: Parts;
  readonly #deletions: MistakenDeletions;
  readonly #moves: MovesToItself;

  constructor(parts: Parts) {
    this.#parts = parts;
    this.#deletions = new MistakenDeletions(parts.authorization);
    this.#moves = new MovesToItself(parts.authorization);
  }

  /** Answers a request with any method but OPTIONS. `reads` has the published files, or those of a preview. */
  handle(request: WebRequest, target: RootedTarget, reads: Reads): Reply | Promise<Reply> {
    const { isAppendOnly = false, dav } = this.#parts.options;
    const problem = isAppendOnly ? appendOnlyProblem(request, target) : undefined;
    if (problem !== undefined) return problem;
    const mayBeRestic = dav !== false && (target.type === "folder" || isRestic(request));
    const { passwords } = reads;
    const adapted = mayBeRestic ? adaptToRestic(passwords.filesFor(request), request, target) : undefined;
    if (adapted === undefined) return this.#replyToMethod(request, target, reads);
    return adapted.then(async (found) => {
      if (!("type" in found)) return found;
      // A pack is stored under another name than restic asks for. That name may have passwords, too.
      const refusal = await passwords.refusalOf(request, targetName(found));
      return refusal ?? this.#replyToMethod(request, found, reads);
    });
  }

  #replyToMethod(request: WebRequest, target: RootedTarget, reads: Reads): Reply | Promise<Reply> {
    const method = this.#parts.options.dav === false ? request.method : meantMethod(request);
    if (method === "GET" || method === "HEAD") return reads.handle(request, target);
    const { authorization, handlers, webdav } = this.#parts;
    const key = authorization.keyOf(request);
    const [{ files }, dav] = [handlers.of(key), webdav.of(key)];
    switch (method) {
      case "PUT":
        return target.type === "folder" ? folderName : this.#put(request, target, { files, dav });
      case "DELETE":
        return this.#delete(request, target, { files, dav });
      default:
        if (dav === undefined || webdav.rightFor(method) === undefined) return refuseMethod(request, this.allow);
        if (method === "PROPFIND") this.#moves.noteLookup(request, targetName(target));
        return dav.handle(request, target).then((reply) => {
          if (method === "MKCOL") {
            const name = targetName(target);
            const listed = listedSpelling(files, internalNames.markers + name.replace(/\/$/, ""));
            this.#deletions.noteFolder(request, { name, status: reply.status ?? 200, listed });
          }
          return reply;
        });
    }
  }

  #delete(request: WebRequest, target: RootedTarget, { files, dav }: Writers): Reply | Promise<Reply> {
    const name = targetName(target);
    // A name without a file may be that of a folder.
    const record = isOnDisk(files, name) ? files.look(name) : undefined;
    const hasContent = record?.size !== 0 || record.deleted === true;
    const mistaken = this.#deletions.replyTo(request, { name, hasContent });
    if (mistaken !== undefined) return mistaken;
    if (target.type === "file" && this.#moves.includes(request, name)) return { status: 409, detail: movedToItself };
    if (target.type === "file") return dav?.deleteFile(request, target) ?? deleteFile(files, request, name);
    return dav?.handle(request, target) ?? folderName;
  }

  async #put(request: WebRequest, target: RootedTarget & { type: "file" }, writers: Writers): Promise<Reply> {
    let status = 500;
    try {
      const reply = await this.#store(request, target, writers);
      status = reply.status ?? 200;
      return reply;
    } finally {
      const { name } = target;
      this.#deletions.notePut(request, { name, status, listed: listedSpelling(writers.files, name) });
    }
  }

  async #store(request: WebRequest, target: RootedTarget & { type: "file" }, { files, dav }: Writers): Promise<Reply> {
    const { name } = target;
    const { isAppendOnly } = this.#parts.options;
    const key = this.#parts.authorization.keyOf(request);
    const { fileBytesMax = fileBytesFor(key, this.#parts.options) } = files.folderOf(name);
    if (isAppendOnly && request.method === "POST" && hasBlob(files, name)) {
      return { status: 200 };
    }
    const asksForPrivate = request.headers["x-amz-acl"] === "private";
    const canClose = this.#parts.options.secret !== undefined && !files.isForGuest &&
      files.folderOf(name).hasRecords;
    if (asksForPrivate && !canClose) return cannotClose;
    // The write checks the limit again. This check can save a guest from sending the file.
    const limit = key?.limit;
    if (limit !== undefined) {
      const growth = Number(request.headers["content-length"]) - (files.look(name)?.size ?? 0);
      if (growth > 0) await this.#parts.handlers.quota.check(limit, growth);
    }
    const reply = await putFile(files, request, {
      name,
      fileBytesMax,
      lockProblem: () => dav?.locks.refusalOf(request, target),
    });
    const etag = reply.headers?.["ETag"];
    if (etag === undefined) return reply;
    return withFields(reply, { "ETag": await etagInSite(this.#parts.rules, { ...target, etag }) });
  }

  /** Refuses a POST that no login would help, such as that of a visitor's form. */
  refusalOfPost(request: WebRequest): Reply | undefined {
    const createsRepository = queryOf(request.url).startsWith("?create=true");
    return meantMethod(request) === "POST" && !createsRepository ? refuseMethod(request, this.allow) : undefined;
  }

  /** The methods that files support. */
  get allow(): string {
    return this.#parts.webdav.allow;
  }

  /**
   * Answers OPTIONS, which needs no permission. A preflight gets the CORS fields of `--cors`, and those in `_headers`.
   */
  async replyToOptions(
    { headers }: WebRequest,
    { side, target, site }: { side: Side; target: RootedTarget | undefined; site: string | undefined },
  ): Promise<Reply> {
    const isPreflight = side !== "ring" && headers["access-control-request-method"] !== undefined;
    const ofSite = isPreflight && target !== undefined ? await this.#corsFieldsOf(target) : {};
    const { cors, sites } = this.#parts.options;
    const ofVisitors = target && sites.now.settingsOf(target.root, site).cors && allowReading;
    const allowed = cors === undefined ? ofVisitors : this.allow;
    return {
      headers: {
        "Allow": this.allow,
        ...this.#parts.webdav.optionsFields,
        ...isPreflight && allowed && { ...preflightFields, "Access-Control-Allow-Methods": allowed },
        ...ofSite,
      },
    };
  }

  /** The CORS fields that the `_headers` of a site sets for a path. */
  async #corsFieldsOf(target: RootedTarget): Promise<ReplyFields> {
    const { headers } = await this.#parts.rules.files.rulesOf(target.root);
    const fields = headers?.find(`/${pathAt(target, targetName(target))}`) ?? {};
    return Object.fromEntries(Object.entries(fields).filter(([name]) => /^access-control-/i.test(name)));
  }
}

/** The last part of the name of a file or a marker in the lists of WebDAV; `undefined` if it is not known. */
function listedSpelling(files: Writers["files"], name: string): string | undefined {
  const record = isAscii(name) ? undefined : files.look(name);
  return record && spellingOf(record);
}

/** A folder exists while there are files in it. It cannot be put or deleted like a file. */
const folderName: Reply = {
  status: 409,
  detail: "A name that ends with a slash is the name of a folder, not of a file",
};

const cannotClose: Reply = {
  status: 501,
  detail: "This file cannot be private by itself, as x-amz-acl asks: that needs a ring with a secret, " +
    "and works neither with a link nor in a bucket. Nothing was changed",
};

/** The method that a client means: Terraform and restic send files with POST. */
function meantMethod(request: WebRequest): string | undefined {
  const { method } = request;
  return method === "POST" && (isRestic(request) || isJson(request)) ? "PUT" : method;
}

/** Methods that change nothing, and those that can only add a file or a folder. */
const readingMethods: ReadonlySet<string | undefined> = new Set(["GET", "HEAD", "OPTIONS", "PROPFIND"]);
const addingMethods: ReadonlySet<string | undefined> = new Set(["PUT", "POST", "MKCOL"]);

/**
 * Why `--append-only` forbids a request; `undefined` if it does not. Adds a condition to writes, so that they cannot
 * replace a file. So malware on a client cannot destroy the client's backups.
 */
function appendOnlyProblem({ method, headers }: WebRequest, target: RootedTarget): Reply | undefined {
  if (readingMethods.has(method)) return undefined;
  if (addingMethods.has(method)) {
    headers["if-none-match"] = "*";
    return undefined;
  }
  if (method === "DELETE" && target.type === "file" && resticLock.test(target.name)) {
    return undefined;
  }
  return appendOnlyRefusal;
}

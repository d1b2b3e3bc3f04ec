/**
 * Locks (RFC 4918, sections 6 and 7): while a program has a lock, only it may change a file or a folder.
 *
 * Locks are small internal files, one for each locked name, which are changed by conditional writes. So every
 * server knows them, and two programs cannot get a lock for the same file, even from different servers. If a program
 * crashes, its lock expires after a timeout.
 *
 * WebDAV clients ask for a lock in XML, Terraform and OpenTofu (their backend `http`) in JSON.
 */
import { tagOf } from "../../files/client_file.ts";
import { randomBytes } from "node:crypto";
import type { IncomingHttpHeaders } from "node:http";
import { type Lock, type LockAtPath, readLocks } from "../../protocol/internal_files/lock_file.ts";
import { asProblem, type Problem, ResourceError } from "../../files/problem.ts";
import { internalNames } from "../../protocol/internal_files/names.ts";
import { foldersOf, parentOf } from "../../protocol/records/name.ts";
import { childElements, escapeXml, type XmlElement, XmlError } from "../../runtime/xml.ts";
import { withoutSuffix } from "../../web/files/conditional.ts";
import type { FileTree } from "../../web/files/file_tree.ts";
import type { Reply } from "../../web/http/reply.ts";
import { paramsOf, readText, type RootedTarget, type WebRequest } from "../../web/http/request.ts";
import { type DavTarget, davTarget, pathOf } from "./resources.ts";
import { elementsIn, isDav, writeChildren } from "./xml.ts";

/** How long a lock lasts by default, and at most, in seconds. */
const secondsDefault = 3600;
const secondsMax = 24 * 3600;

/** How many programs may share the lock of one name. */
export const sharedLocksMax = 16;

/** Bytes in a token. Programs have little space for the header field `If`, which has tokens and long entity tags. */
const tokenBytes = 12;

/** The longest description of an owner that is stored, in characters. A longer one is left out. */
const ownerLengthMax = 1000;

/** The longest description of a lock in JSON, in bytes. */
const infoBytesMax = 1000;

/** How long a lock of Terraform lasts, in milliseconds. It is not refreshed while Terraform runs. */
const stateLockMs = 24 * 3_600_000;

/** A change that a lock may forbid. */
export interface Change {
  readonly path: string;
  /** Whether it adds a name to a folder, or removes one. */
  readonly isMembership?: boolean;
  /** Whether it also changes everything in the folder. */
  readonly isDeep?: boolean;
}

/** All locks of a ring. */
export class Locks {
  readonly #files: FileTree;
  /** The last result of {@linkcode any}, and the version of the internal files then. */
  #known: { readonly version: number | undefined; readonly any: boolean } = { version: undefined, any: false };

  constructor(files: FileTree) {
    this.#files = files;
  }

  /** Why a PUT or a DELETE of a file is refused: because of a lock, or because its header field `If` does not hold. */
  async refusalOf(request: WebRequest, placed: RootedTarget): Promise<Problem | undefined> {
    if (request.headers["if"] === undefined && !await this.any()) return undefined;
    const target = davTarget(request, placed);
    const { path } = target;
    try {
      const isMembership = request.method === "DELETE" || await this.#files.file(path) === undefined;
      // Terraform's writes have the token of its lock as `ID`.
      await this.check(request.headers, target, [{ path, isMembership }], paramsOf(request).get("ID") ?? undefined);
      return undefined;
    } catch (error) {
      if (!(error instanceof ResourceError)) throw error;
      return asProblem(error);
    }
  }

  /**
   * Checks that a write is allowed: the header field `If` holds, and the request has the tokens of all locks on what it
   * changes, in that field or as `token`.
   *
   * @throws {ResourceError} 412 or 423 if it is not.
   */
  async check(
    headers: IncomingHttpHeaders,
    target: DavTarget,
    changes: readonly Change[],
    token?: string,
  ): Promise<void> {
    if (headers["if"] === undefined && !await this.any()) return;
    const tokens = new Set([...await this.#judge(headers, target), ...token ? [token] : []]);
    for (const change of changes) {
      const locked = (await this.#locksOf(change)).find((lock) => !tokens.has(lock.token));
      if (locked === undefined) continue;
      // Each program that shares a lock has its own token.
      const sharers = await this.at(locked.path);
      if (locked.isShared && sharers.some(({ token }) => tokens.has(token))) continue;
      throw lockedError(locked);
    }
  }

  async #locksOf({ path, isMembership, isDeep }: Change): Promise<readonly LockAtPath[]> {
    return [
      ...await this.on(path),
      ...isMembership ? await this.at(parentOf(path)) : [],
      ...isDeep ? await this.#within(path) : [],
    ];
  }

  /** Judges the header field `If`, and returns the tokens in it. */
  async #judge(headers: IncomingHttpHeaders, target: DavTarget): Promise<ReadonlySet<string>> {
    const text = headers["if"]?.toString();
    if (text === undefined) return new Set();
    const lists = parseIf(text);
    if (lists === undefined) throw new ResourceError(400, "The header field If is malformed");
    for (const list of lists) {
      if (!await this.#holds(list, target)) continue;
      // A PUT or a DELETE replaces only the version that was judged here.
      const etag = etagIn(list, target);
      if (etag !== undefined) headers["if-match"] ??= etag;
      return tokensIn(lists);
    }
    throw new ResourceError(412, "The conditions in the header field If do not hold");
  }

  async #holds({ resource, conditions }: ConditionList, target: DavTarget): Promise<boolean> {
    const place = resource === undefined ? target.path : pathOf(resource, target);
    const locks = place === undefined ? [] : await this.on(place);
    const file = place === undefined ? undefined : await this.#files.file(place);
    return conditions.every(({ isNegated, token, etag }) => {
      const holds = token === undefined
        ? file !== undefined && withoutSuffix(etag ?? "") === `"${tagOf(file)}"`
        : locks.some((lock) => lock.token === token);
      return holds !== isNegated;
    });
  }

  /** Takes a lock. Without a document, extends the lock that the header field `If` names. */
  async lock(headers: IncomingHttpHeaders, target: DavTarget, document: XmlElement | undefined): Promise<LockAtPath> {
    const { path } = target;
    const until = Date.now() + secondsIn(headers["timeout"]?.toString()) * 1000;
    if (document === undefined) return await this.#extend(headers, target, until);
    const lock = { ...readLockInfo(document), isDeep: headers["depth"] !== "0", until };
    const obstacle = await this.take(path, lock);
    if (obstacle !== undefined) throw lockedError(obstacle);
    return { ...lock, path };
  }

  async #extend(headers: IncomingHttpHeaders, target: DavTarget, until: number): Promise<LockAtPath> {
    const tokens = await this.#judge(headers, target);
    const lock = (await this.on(target.path)).find(({ token }) => tokens.has(token));
    if (lock === undefined) {
      const detail = "Name the lock in the If header, or describe a new one in the body";
      throw new ResourceError(412, detail);
    }
    await this.refresh(lock, until);
    return { ...lock, until };
  }

  /** Ends the lock that `Lock-Token` names. */
  async unlock(headers: IncomingHttpHeaders, path: string): Promise<void> {
    // The package `webdav` of npm leaves out the angle brackets.
    const [, token] = /^\s*<?([^<>\s]+)>?\s*$/.exec(headers["lock-token"]?.toString() ?? "") ?? [];
    if (token === undefined) {
      throw new ResourceError(400, "Name the lock to be released in the header field Lock-Token");
    }
    const lock = (await this.on(path)).find((each) => each.token === token);
    if (lock === undefined || !await this.release(lock.path, token)) {
      throw new ResourceError(409, "There is no such lock here");
    }
  }

  /** Takes a lock for Terraform. Replies with 423 and the description of the other lock if there is one. */
  async lockState(request: WebRequest, path: string): Promise<Reply> {
    const info = await readText(request, infoBytesMax);
    const token = idOf(info);
    if (token === undefined) throw new ResourceError(400, "The lock needs an ID");
    const obstacle = await this.take(path, {
      token,
      isShared: false,
      isDeep: false,
      until: Date.now() + stateLockMs,
      owner: escapeXml(info),
      info,
    });
    if (obstacle === undefined) return stateReply(200, info);
    const { token: ID, owner: Who } = obstacle;
    return stateReply(423, obstacle.info ?? JSON.stringify({ ID, Who }));
  }

  /** Ends a lock of Terraform. `terraform force-unlock` sends no ID: that ends any lock. */
  async unlockState(request: WebRequest, path: string): Promise<Reply> {
    const text = await readText(request, infoBytesMax);
    const id = text === "" ? undefined : idOf(text);
    for (const { token, info } of await this.at(path)) {
      if (info !== undefined && (id === undefined || token === id)) await this.release(path, token);
    }
    return stateReply(200, "{}");
  }

  /**
   * Whether there may be any lock. An expired lock counts until its file is removed. If no server can tell, writes
   * continue as if there were none.
   */
  async any(): Promise<boolean> {
    const { isCurrent, activity } = this.#files.backend.server;
    const version = isCurrent ? activity.internalFiles : undefined;
    if (version !== undefined && version === this.#known.version) return this.#known.any;
    try {
      const any = await this.#files.hasFiles(internalNames.locks);
      this.#known = { version, any };
      return any;
    } catch (error) {
      if (error instanceof ResourceError) return false;
      throw error;
    }
  }

  /** The locks on a file or a folder: its own, and those of the folders that it is in. */
  async on(path: string): Promise<readonly LockAtPath[]> {
    const found = [...await this.at(path)];
    for (const folder of foldersOf(path).toReversed()) {
      found.push(...(await this.at(folder)).filter(({ isDeep }) => isDeep));
    }
    return found;
  }

  /** Returns a function like {@linkcode on} for the children of a folder, which has the locks `onFolder`. */
  async onChildren(
    folder: string,
    onFolder: readonly LockAtPath[],
  ): Promise<(path: string) => Promise<readonly LockAtPath[]>> {
    const read = await this.#files.readerOfChildren(internalNames.locks, folder);
    const inherited = onFolder.filter(({ isDeep }) => isDeep);
    return async (path) => [...await this.#locksIn(await read(path), path), ...inherited];
  }

  /** The locks that were taken for exactly this path. */
  async at(path: string): Promise<readonly LockAtPath[]> {
    const text = path === "" ? undefined : await this.#files.internal.text(internalNames.locks + path);
    return await this.#locksIn(text, path);
  }

  async #locksIn(text: string | undefined, path: string): Promise<readonly LockAtPath[]> {
    const locks = readLocks(text);
    // Removes a file whose locks have all ended.
    if (text !== undefined && locks.length === 0) await this.#removeEnded(path);
    return locks.map((lock) => this.#placed(lock, path));
  }

  /** A lock as this client sees it. Programs describe their user with an address or a host name: not for guests. */
  #placed({ info, ...lock }: Lock, path: string): LockAtPath {
    if (this.#files.backend.isForGuest) return { ...lock, owner: "", path };
    return { ...lock, ...(info !== undefined && { info }), path };
  }

  async #removeEnded(path: string): Promise<void> {
    try {
      await this.#change(path, (locks) => locks);
    } catch (error) {
      // This client may only read. Another client will remove the file.
      if (!(error instanceof ResourceError && error.status === 403)) throw error;
    }
  }

  /** The locks of everything in a folder. */
  #within(path: string): Promise<readonly LockAtPath[]> {
    return Array.fromAsync(this.list(`${path}/`));
  }

  /** The locks of all paths that begin with `prefix`. */
  async *list(prefix: string): AsyncGenerator<LockAtPath, void, void> {
    for await (const { name } of this.#files.filesIn(internalNames.locks + prefix)) {
      const path = name.slice(internalNames.locks.length);
      yield* readLocks(await this.#files.internal.text(name)).map((lock) => this.#placed(lock, path));
    }
  }

  /** Takes a lock. If another lock excludes it, returns that one. */
  async take(path: string, lock: Lock): Promise<LockAtPath | undefined> {
    const before = await this.#obstacle(path, lock);
    if (before !== undefined) return before;
    let obstacle: Lock | undefined;
    await this.#change(path, (locks) => {
      obstacle = locks.find((other) => excludes(other, lock)) ??
        (locks.length >= sharedLocksMax ? locks[0] : undefined);
      return obstacle === undefined ? [...locks, lock] : locks;
    });
    if (obstacle !== undefined) return this.#placed(obstacle, path);
    // At the same time, another program may have locked a folder above this path, or a file below it.
    let isFree = false;
    try {
      const late = await this.#obstacle(path, lock);
      isFree = late === undefined;
      return late;
    } finally {
      if (!isFree) await this.release(path, lock.token);
    }
  }

  /** Changes when a lock ends. */
  async refresh({ path, token }: LockAtPath, until: number): Promise<void> {
    await this.#change(path, (locks) => locks.map((lock) => lock.token === token ? { ...lock, until } : lock));
  }

  /** Ends a lock; returns whether there was one. */
  async release(path: string, token: string): Promise<boolean> {
    let isThere = false;
    await this.#change(path, (locks) => {
      isThere = locks.some((lock) => lock.token === token);
      return locks.filter((lock) => lock.token !== token);
    });
    return isThere;
  }

  async #obstacle(path: string, lock: Lock): Promise<LockAtPath | undefined> {
    const others = [...await this.on(path), ...lock.isDeep ? await this.#within(path) : []];
    return others.find((other) => excludes(other, lock));
  }

  #change(path: string, change: (locks: readonly Lock[]) => readonly Lock[]): Promise<void> {
    return this.#files.internal.change(internalNames.locks + path, (text) => {
      const locks = change(readLocks(text));
      return locks.length === 0 ? undefined : JSON.stringify(locks);
    });
  }
}

/** Whether two locks cannot exist together. */
function excludes(a: Lock, b: Lock): boolean {
  return a.token !== b.token && !(a.isShared && b.isShared);
}

function lockedError({ path, until }: LockAtPath): ResourceError {
  const end = new Date(until).toISOString().replace(/\.\d+/, "");
  return new ResourceError(423, `"${path}" is locked by another program until ${end}`);
}

/** The property `lockdiscovery`. `hrefOf` formats a path for clients. */
export function describeLocks(locks: readonly LockAtPath[], hrefOf: (path: string) => string): string {
  return locks.map(({ token, isShared, isDeep, until, owner, path }) => {
    const seconds = Math.max(0, Math.ceil((until - Date.now()) / 1000));
    return "<D:activelock><D:locktype><D:write/></D:locktype>" +
      `<D:lockscope><D:${isShared ? "shared" : "exclusive"}/></D:lockscope>` +
      `<D:depth>${isDeep ? "infinity" : "0"}</D:depth>` +
      (owner === "" ? "" : `<D:owner>${owner}</D:owner>`) +
      `<D:timeout>Second-${seconds}</D:timeout>` +
      `<D:locktoken><D:href>${escapeXml(token)}</D:href></D:locktoken>` +
      `<D:lockroot><D:href>${escapeXml(hrefOf(path))}</D:href></D:lockroot></D:activelock>`;
  }).join("");
}

/** The property `supportedlock`. */
export const supportedLocks: string = ["exclusive", "shared"].map((scope) =>
  `<D:lockentry><D:lockscope><D:${scope}/></D:lockscope>` + "<D:locktype><D:write/></D:locktype></D:lockentry>"
).join("");

function readLockInfo(document: XmlElement): Pick<Lock, "token" | "isShared" | "owner"> {
  const scope = isDav(document, "lockinfo") ? elementsIn(document, "lockscope")?.[0] : undefined;
  if (scope === undefined) throw new XmlError("A LOCK needs a lockinfo with a lockscope");
  const element = childElements(document).find((child) => isDav(child, "owner"));
  const owner = element === undefined ? "" : writeChildren(element);
  return {
    token: `ring:${randomBytes(tokenBytes).toString("hex")}`,
    isShared: isDav(scope, "shared"),
    owner: owner.length > ownerLengthMax ? "" : owner,
  };
}

/** The time that a program asks for: `Second-600`, `Infinite`, or several of them. */
function secondsIn(timeout = ""): number {
  const [first = ""] = timeout.split(",");
  const seconds = /^\s*Second-(\d{1,10})\s*$/i.exec(first)?.[1];
  if (seconds === undefined) return /^\s*Infinite/i.test(first) ? secondsMax : secondsDefault;
  return Math.min(secondsMax, Number(seconds));
}

function idOf(info: string): string | undefined {
  try {
    const { ID } = JSON.parse(info);
    return typeof ID === "string" && ID !== "" ? ID : undefined;
  } catch {
    throw new ResourceError(400, "The body of the request is not valid JSON");
  }
}

function stateReply(status: number, json: string): Reply {
  return { status, headers: { "Content-Type": "application/json" }, body: json };
}

/** One condition in the header field `If`: a lock's token, or an entity tag with its quotes. */
interface Condition {
  readonly isNegated: boolean;
  readonly token?: string;
  readonly etag?: string;
}

/** Conditions that have to hold together. */
export interface ConditionList {
  /** The URL or path that they are about; absent for the one of the request. */
  readonly resource: string | undefined;
  readonly conditions: readonly Condition[];
}

const symbol = /[ \t]*(?:<([^>]*)>|(\()|(\))|(Not)\b|\[((?:W\/)?"[^"]*")\])[ \t]*/iy;

/**
 * Parses the header field `If` (RFC 4918, section 10.4). It holds if all conditions of one list hold. `undefined` if
 * it is malformed.
 */
export function parseIf(text: string): readonly ConditionList[] | undefined {
  const lists: ConditionList[] = [];
  let resource: string | undefined;
  let conditions: Condition[] | undefined;
  let isNegated = false;
  symbol.lastIndex = 0;
  while (symbol.lastIndex < text.length) {
    const found = symbol.exec(text);
    if (found === null) return undefined;
    const [, uri, opens, closes, not, etag] = found;
    if (conditions === undefined) {
      if (opens !== undefined) conditions = [];
      else if (uri !== undefined) resource = uri;
      else return undefined;
    } else if (closes !== undefined) {
      if (conditions.length === 0 || isNegated) return undefined;
      lists.push({ resource, conditions });
      conditions = undefined;
    } else if (not !== undefined) {
      isNegated = true;
    } else if (opens !== undefined) {
      return undefined;
    } else {
      conditions.push({ isNegated, ...uri === undefined ? { etag: etag ?? "" } : { token: uri } });
      isNegated = false;
    }
  }
  return conditions === undefined && lists.length > 0 ? lists : undefined;
}

/** The entity tag that a list requires of the resource of the request. */
function etagIn({ resource, conditions }: ConditionList, target: DavTarget): string | undefined {
  if (resource !== undefined && pathOf(resource, target) !== target.path) return undefined;
  return conditions.find(({ isNegated, etag }) => !isNegated && etag !== undefined)?.etag;
}

/** The tokens that a program proves to have: all in the field, except negated ones. */
export function tokensIn(lists: readonly ConditionList[]): ReadonlySet<string> {
  return new Set(
    lists.flatMap(({ conditions }) =>
      conditions.flatMap(({ isNegated, token }) => isNegated || token === undefined ? [] : [token])
    ),
  );
}

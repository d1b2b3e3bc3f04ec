/**
 * WebDAV (RFC 4918), classes 1, 2 and 3: lets programs use a ring as a network folder. The files have the same URLs as
 * for browsers.
 *
 * COPY, MOVE and DELETE of a folder are one change: all files in it change at one moment, if the ring can do that
 * (`folder_copy.ts`).
 */
import type { SiteRules } from "../../files/access/site_rules.ts";
import { type ClientFile, isInRing } from "../../files/client_file.ts";
import { bucketRefusal } from "../../files/change.ts";
import type { LockAtPath } from "../../protocol/internal_files/lock_file.ts";
import { assertKnown, findMissing, missingError } from "../../files/missing.ts";
import { asProblem, type Problem, ResourceError, StatusError } from "../../files/problem.ts";
import { spellingOf } from "../../files/access/spellings.ts";
import type { FileChange, Files } from "../../files/backend.ts";
import { internalNames } from "../../protocol/internal_files/names.ts";
import { foldersOf, nameError, parentOf, toName } from "../../protocol/records/name.ts";
import { childElements, decodeXml, escapeXml, type XmlElement, XmlError, type XmlName } from "../../runtime/xml.ts";
import { Turns } from "../../runtime/turn.ts";
import { etagInSite, judge, lastModifiedOf, storedEtag, versionOf } from "../../web/files/conditional.ts";
import { ignoreRefusal } from "../../web/files/file_tree.ts";
import type { Entry } from "../../web/files/listing.ts";
import type { Passwords } from "../../web/files/passwords.ts";
import type { Reads } from "../../web/files/reads.ts";
import { deleteFile } from "../../web/files/writes.ts";
import type { Reply } from "../../web/http/reply.ts";
import {
  allow,
  BodyError,
  isJson,
  parseTarget,
  readText,
  type RootedTarget,
  type WebRequest,
} from "../../web/http/request.ts";
import { copyFile, listChanges } from "./file_copy.ts";
import { FolderCopy } from "./folder_copy.ts";
import { describeLocks, Locks } from "./locks.ts";
import type { FileMove } from "../../web/api/move_list.ts";
import {
  keyOf,
  liveProperties,
  notedDate,
  noteProperties,
  parseProperties,
  type Properties,
  type Property,
  propstat,
  quotaProperties,
  wantsQuota,
  writePropstat,
} from "./properties.ts";
import {
  assertChanged,
  ChangedError,
  type DavTarget,
  davTarget,
  type EmptiedFolders,
  hrefOf,
  httpUrl,
  Resources,
  spelledPathOf,
} from "./resources.ts";
import { dav, elementsIn, isDav, readRequestXml, writeChildren, writeElement } from "./xml.ts";

/** The largest request body, in bytes. */
const bodyBytesMax = 64 * 1024;

/** The most characters that the names in a PROPFIND add to the reply, for each file. File managers need 3,000. */
const wantedLengthMax = 16 * 1024;

/** How many characters of a long reply are sent at a time. */
const chunkLength = 64 * 1024;

/** How many files of a list are described at the same time: their properties may be on another server. */
const describedAtOnce = 32;

/** The path of a resource, its locks, and the properties that programs have set. */
interface Described {
  readonly path: string;
  /** The path as the reply has it. It begins with the requested one, or rclone would ignore the resource. */
  readonly spelled: string;
  readonly locks: readonly LockAtPath[];
  readonly noted: Properties;
}

/** The methods that only WebDAV has, and the permission that each one needs. */
export const davMethods: ReadonlyMap<string | undefined, "read" | "write"> = new Map([
  ["PROPFIND", "read"],
  ["PROPPATCH", "write"],
  ["MKCOL", "write"],
  ["COPY", "write"],
  ["MOVE", "write"],
  ["LOCK", "write"],
  ["UNLOCK", "write"],
]);

/** The methods that files support with WebDAV. */
export const davAllow: string = [allow, ...davMethods.keys()].join(", ");

/** How often a change of a folder is tried while others change files in it. */
const triesMax = 5;

/** Answers the methods of WebDAV for one web front. */
export class Dav {
  readonly #backend: Files;
  readonly #passwords: Passwords;
  readonly #rules: SiteRules;
  readonly #resources: Resources;
  readonly locks: Locks;

  /** `emptied` is the same for all clients. */
  constructor(backend: Files, { passwords, rules }: Pick<Reads, "passwords" | "rules">, emptied: EmptiedFolders) {
    this.#backend = backend;
    this.#passwords = passwords;
    this.#rules = rules;
    this.#resources = new Resources(backend, emptied);
    this.locks = new Locks(this.#resources);
  }

  /**
   * Deletes a file, with its locks and properties, or a folder: file managers leave out the slash at the end of its
   * name.
   */
  async deleteFile(request: WebRequest, target: RootedTarget & { readonly type: "file" }): Promise<Reply> {
    const problem = await this.locks.refusalOf(request, target);
    if (problem !== undefined) return problem;
    const { path } = davTarget(request, target);
    // Leftover locks and properties do no harm, so a refusal to read or delete them is ignored.
    // Reads the locks and properties before the deletion. Afterwards they may belong to a new file of the same name.
    const own = await ignoreRefusal(this.#resources.internalFiles(path)) ?? [];
    const reply = await deleteFile(this.#backend, request, target.name);
    if (reply.status === 404) return await this.handle(request, target);
    if (!("detail" in reply)) await ignoreRefusal(this.#resources.removeOwn(path, own));
    return reply;
  }

  /** Answers a request with one of the methods, or a DELETE of a folder. */
  async handle(request: WebRequest, placed: RootedTarget): Promise<Reply> {
    const target = davTarget(request, placed);
    try {
      switch (request.method) {
        case "PROPFIND":
          return await this.#find(request, target);
        case "PROPPATCH":
          return await this.#patch(request, target);
        case "MKCOL":
          return await this.#makeFolder(request, target);
        case "DELETE":
          return await tryAgain(() => this.#deleteFolder(request, target));
        case "LOCK":
          if (isJson(request)) return await this.locks.lockState(request, target.path);
          return await this.#lock(request, target);
        case "UNLOCK":
          if (isJson(request)) return await this.locks.unlockState(request, target.path);
          await this.locks.unlock(request.headers, target.path);
          return { status: 204 };
        default: {
          const folder = new FolderCopy(this.#resources);
          return await tryAgain(() => this.#copy(request, target, folder));
        }
      }
    } catch (error) {
      if (error instanceof StatusError) return asProblem(error);
      if (error instanceof XmlError) return { status: 400, detail: error.message };
      if (!(error instanceof BodyError)) throw error;
      return { status: error.kind === "tooLarge" ? 413 : 400, detail: error.message };
    }
  }

  async #find(request: WebRequest, target: DavTarget): Promise<Reply> {
    const { path } = target;
    const { depth = "infinity" } = request.headers;
    const wanted = wantedIn(await readDocument(request));
    const own = await this.#entryOf(target);
    if ((own.type === "folder") !== target.hasSlash && path !== "") {
      // `Site` has checked the name as the client wrote it. A file and a folder of one name may have different readers.
      const name = own.type === "folder" ? `${path}/` : path;
      const refusal = await this.#passwords.refusalOf(request, name);
      if (refusal !== undefined) return refusal;
    }
    if (own.type === "folder" && depth !== "0" && depth !== "1") {
      throw new ResourceError(403, "A PROPFIND of a folder needs Depth: 0 or Depth: 1");
    }
    const quota = typeof wanted !== "string" && wantsQuota(wanted)
      ? quotaProperties({
        bytes: this.#passwords.filesFor(request).status().bytes,
        bytesLeft: this.#backend.server.bytesLeft,
      })
      : [];
    const hasLocks = await this.locks.any();
    const describe = async (entry: Entry, { path, spelled, locks, noted }: Described) => {
      const isFolder = entry.type === "folder";
      const found = new Map([
        ...liveProperties(entry, {
          locks: describeLocks(locks, (path) => hrefOf(path, { ...target, isFolder })),
          etag: entry.type === "folder" ? "" : await this.#etagOf(entry, { ...target, path }),
        }),
        ...isFolder ? quota : [],
        ...noted,
      ]);
      // Written only when the client is ready for it: with many wanted properties, it is long.
      return () => responseOf(hrefOf(spelled, { ...target, isFolder }), writePropstat(wanted, found));
    };
    // Describes the requested resource before the reply begins: an error can then still set the status.
    const locks = hasLocks ? await this.locks.on(path) : [];
    const noted = parseProperties(await this.#resources.internal.text(internalNames.properties + path));
    const first = await describe(own, { path, spelled: target.spelled, locks, noted });
    if (depth === "0" || own.type === "file") return multistatus([first()]);
    const children = new Resources(this.#passwords.filesFor(request)).childrenOf(path);
    const [locksOn, readNoted] = await Promise.all([
      hasLocks ? this.locks.onChildren(path, locks) : () => [],
      this.#resources.readerOfChildren(internalNames.properties, path),
    ]);
    const describeChild = async (entry: Entry) => {
      const name = entry.name.replace(/\/$/, "");
      const [child, spelling] = [join(path, name), spellingOf({ name, more: entry.more })];
      return await describe({ ...entry, name: spelling }, {
        path: child,
        spelled: join(target.spelled, spelling),
        locks: await locksOn(child),
        noted: parseProperties(await readNoted(child)),
      });
    };
    // Reads the first page now, too: without a server that has all markers, the reply would break off.
    const start = await children.next();
    const turns = new Turns();
    async function* describeSome(entries: readonly Entry[]): AsyncGenerator<string> {
      for (const write of await Promise.all(entries.map(describeChild))) {
        if (turns.isOver) await turns.share();
        yield write();
      }
    }
    async function* describeAll(): AsyncGenerator<string> {
      yield first();
      const entries = start.done ? [] : [start.value];
      for await (const entry of children) {
        if (entries.push(entry) < describedAtOnce) continue;
        yield* describeSome(entries.splice(0));
      }
      yield* describeSome(entries);
    }
    return multistatus(describeAll());
  }

  /** The entity tag that a GET of a file returns. */
  #etagOf(
    entry: Extract<Entry, { type: "file" }>,
    { path: name, root }: Pick<DavTarget, "path" | "root">,
  ): string | Promise<string> {
    const { contentType } = entry;
    const etag = storedEtag({ ...entry, name }, { contentType, coding: "identity" });
    return etagInSite(this.#rules, { etag, name, root });
  }

  async #patch(request: WebRequest, target: DavTarget): Promise<Reply> {
    const { path } = target;
    const document = await readDocument(request);
    if (document === undefined || !isDav(document, "propertyupdate")) {
      throw new XmlError("A PROPPATCH needs a propertyupdate");
    }
    const own = await this.#entryOf(target);
    await this.locks.check(request.headers, target, [{ path }]);
    const changes = new Map<string, Property | undefined>();
    const names: XmlName[] = [];
    for (const change of childElements(document)) {
      for (const property of elementsIn(change, "prop") ?? []) {
        names.push(property);
        const isRemoved = isDav(change, "remove");
        const noted = { key: property, content: writeChildren(property) };
        changes.set(keyOf(property), isRemoved ? undefined : noted);
      }
    }
    // Clients cannot change the properties that the RFC defines. Either all changes are made, or none.
    const fixed = names.filter(({ namespace }) => namespace === dav);
    const others = names.filter(({ namespace }) => namespace !== dav);
    const isDone = fixed.length === 0 && await noteProperties(this.#resources, path, changes);
    const date = isDone ? notedDate(changes) : undefined;
    const file = date === undefined ? undefined : await this.#resources.file(path);
    if (date !== undefined && file !== undefined) await this.#resources.setDate(file, date);
    const status = isDone ? 200 : fixed.length > 0 ? 424 : 507;
    const response = responseOf(
      hrefOf(target.spelled, { ...target, isFolder: own.type === "folder" }),
      propstat(status, others.map((name) => writeElement(name, ""))) +
        propstat(403, fixed.map((name) => writeElement(name, ""))),
    );
    return multistatus([response]);
  }

  async #makeFolder({ headers }: WebRequest, target: DavTarget): Promise<Reply> {
    const { path, root } = target;
    const { "content-length": length = "0", "transfer-encoding": coding } = headers;
    if (length !== "0" || coding !== undefined) {
      throw new ResourceError(415, "A MKCOL has no body");
    }
    const detail = "There is already a file or folder of this name";
    if (makesParents(headers) && await this.#resources.isFolder(path)) return { status: 200 };
    if (await this.#exists(path)) throw new ResourceError(405, detail);
    const parents = await this.#findNewParents(path, { headers, root });
    await this.locks.check(headers, target, [{ path: parents[0] ?? path, isMembership: true }]);
    if (!await this.#resources.makeFolder(target.spelled)) throw new ResourceError(405, detail);
    await this.#markParents(parents);
    return { status: 201 };
  }

  /** Locks a file or a folder. If there is none of this name, creates an empty file. */
  async #lock(request: WebRequest, target: DavTarget): Promise<Reply> {
    const { headers } = request;
    const { path, root } = target;
    if (isRoot(target)) throw new ResourceError(403, "The root folder cannot be locked");
    const document = await readDocument(request);
    let isThere = await this.#exists(path) || this.#resources.wasFolder(path);
    if (!isThere) {
      // The empty file would replace one that this server lacks.
      assertKnown(this.#backend, path);
      await this.#assertParent(path, root);
      await this.locks.check(headers, target, [{ path, isMembership: true }]);
    }
    const lock = await this.locks.lock(headers, target, document);
    try {
      // Another client may have put a file meanwhile.
      if (!isThere) isThere = !await this.#resources.create(target.spelled);
    } catch (error) {
      // The client does not get the token, and could not even lock the file again.
      await ignoreRefusal(this.locks.release(path, lock.token));
      throw error;
    }
    const isFolder = isThere && await this.#resources.file(path) === undefined;
    const described = describeLocks([lock], (path) => hrefOf(path, { ...target, isFolder }));
    return {
      status: isThere ? 200 : 201,
      headers: { "Content-Type": xmlType, "Lock-Token": document === undefined ? undefined : `<${lock.token}>` },
      body: `<?xml version="1.0" encoding="utf-8"?>\n<D:prop xmlns:D="DAV:">` +
        `<D:lockdiscovery>${described}</D:lockdiscovery></D:prop>\n`,
    };
  }

  async #deleteFolder(request: WebRequest, target: DavTarget): Promise<Reply> {
    const { path } = target;
    if (isRoot(target)) throw new ResourceError(403, "The root folder cannot be deleted");
    assertKnown(this.#backend, `${path}/`);
    if (await this.#folderDate(target) === undefined) throw notFound();
    assertAsExpected(request, undefined);
    const refusal = await this.#refusalIn(request, path);
    if (refusal !== undefined) return refusal;
    await this.locks.check(request.headers, target, [{ path, isMembership: true, isDeep: true }]);
    await this.#resources.removeFolder(path);
    return { status: 204 };
  }

  /** Answers a COPY or a MOVE. If the source is a folder, `folder` copies it. */
  async #copy(request: WebRequest, target: DavTarget, folder: FolderCopy): Promise<Reply> {
    const { method, headers } = request;
    const { path, root } = target;
    const { depth } = headers;
    const overwrite = String(headers.overwrite ?? "T").toUpperCase();
    if (overwrite !== "T" && overwrite !== "F") throw new ResourceError(400, "Overwrite is T or F");
    const { path: to, spelled } = destinationOf(request, target);
    const isMove = method === "MOVE";
    const isFolder = (target.hasSlash || await this.#resources.file(path) === undefined) &&
      await this.#resources.isFolder(path);
    assertKnown(this.#backend, isFolder ? `${path}/` : path);
    const file = isFolder ? undefined : await this.#findElsewhere(path);
    if (to === path) throw new ResourceError(403, "The source and the destination are the same");
    const refusal = await this.#passwords.refusalOf(request, to) ??
      (isFolder ? await this.#refusalIn(request, path) : undefined);
    if (refusal !== undefined) return refusal;
    assertAsExpected(request, file);
    const isDeep = isMove || depth !== "0";
    const mayRead = (name: string) => this.#passwords.mayUse(request, name);
    const lacking = isFolder && isDeep ? await findMissing(this.#backend, { prefix: `${path}/`, mayRead }) : undefined;
    if (lacking !== undefined) throw missingError(lacking);
    if (isFolder && `${to}/`.startsWith(`${path}/`)) {
      throw new ResourceError(409, "A folder cannot be copied or moved into itself");
    }
    if (`${path}/`.startsWith(`${to}/`)) {
      throw new ResourceError(409, "A file or folder cannot replace the folder that it is in");
    }
    const parents = await this.#findNewParents(to, { headers, root });
    // The destination of a MOVE that has failed halfway has files that are no longer in the source.
    const isRepeated = isMove && isFolder && await this.#resources.internal.text(internalNames.markers + path) === to;
    const isThere = !isRepeated && await this.#exists(to);
    if (isThere && overwrite === "F") {
      throw new ResourceError(412, "The destination exists, and Overwrite is F");
    }
    if (file !== undefined && await this.#resources.hasFiles(`${to}/`)) {
      // `Overwrite` is T by default. A user who means `mv a.txt photos/` would lose the files in the folder.
      throw new ResourceError(409, "A file cannot replace a folder with files in it");
    }
    await this.locks.check(headers, target, [
      { path: parents[0] ?? to, isMembership: !isThere, isDeep: true },
      ...(isMove ? [{ path, isMembership: true, isDeep: true }] : []),
    ]);
    const replaces = overwrite === "F" ? "" : undefined;
    const copying = { from: path, to, spelled, isMove, replaces } as const;
    if (file === undefined) {
      await folder.copy({ ...copying, isDeep, isRepeated });
    } else {
      // A name cannot be a file and a folder at the same time.
      if (isThere && await this.#resources.isFolder(to)) await this.#resources.removeFolder(to);
      const check = (newer: ClientFile) => assertAsExpected(request, newer);
      if (!await copyFile(this.#resources, { ...copying, file, check })) throw notFound();
    }
    await this.#markParents(parents);
    return { status: isThere ? 204 : 201 };
  }

  /**
   * Moves or copies a list of files atomically, with the checks of a MOVE or a COPY of each. It replaces no file. After
   * a status of 4xx, nothing has changed.
   *
   * @throws {StatusError} If a file or a folder is missing or locked, or if the ring refuses the change.
   */
  async copyFiles(
    request: WebRequest,
    { moves, isMove }: { readonly moves: readonly FileMove[]; readonly isMove: boolean },
  ): Promise<Reply> {
    if (moves.length === 0) return { status: 204 };
    const names = moves.flatMap(({ from, to }) => [from, to]);
    if (new Set(names).size < names.length) return { status: 409, detail: "The list has a name twice" };
    const [files, turns]: [FileChange[], Turns] = [[], new Turns()];
    for (const { from, to } of moves) {
      await turns.share();
      const refusal = await this.#passwords.refusalOf(request, from, { isWrite: isMove }) ??
        await this.#passwords.refusalOf(request, to, { isWrite: true });
      if (refusal !== undefined) return refusal;
      const source = await this.#findElsewhere(from);
      if (!isInRing(source) || bucketRefusal(this.#backend, to)) {
        return { status: 409, detail: "These files cannot change atomically: send a MOVE or a COPY for each" };
      }
      await this.#assertParent(to, "");
      if (await this.#exists(to)) return { status: 412, detail: "A destination exists" };
      const paths = (isMove ? [to, from] : [to]).map((path) => ({ path, isMembership: true, isDeep: true }));
      await this.locks.check({}, { path: from, spelled: from, root: "", hasSlash: false, base: "" }, paths);
      files.push(...await listChanges(this.#resources, { from, to, isMove, replaces: "", source, copy: undefined }));
    }
    const { refused } = await this.#resources.changeFiles(files);
    if (refused.values().some(({ status }) => status === 412)) {
      return { status: 412, detail: "Somebody else has just changed one of the files" };
    }
    assertChanged({ refused });
    for (const { from } of isMove ? moves : []) this.#resources.noteEmptied(from);
    return { status: 204 };
  }

  /** Why a client may not copy, move or delete a folder: it may not read all files in it. */
  async #refusalIn(request: WebRequest, path: string): Promise<Problem | undefined> {
    for await (const { name } of this.#resources.filesToChange(`${path}/`)) {
      const refusal = await this.#passwords.refusalOf(request, name);
      if (refusal !== undefined) return refusal;
    }
    return undefined;
  }

  /** The file or folder at a path, as it is listed. */
  async #entryOf(target: DavTarget): Promise<Entry> {
    const { path, spelled, hasSlash } = target;
    const name = spelled.slice(spelled.lastIndexOf("/") + 1);
    const isFolder = hasSlash && await this.#resources.isFolder(path);
    const file = isFolder ? undefined : await this.#resources.file(path);
    if (file !== undefined) return entryOf(file, name);
    const modified = await this.#folderDate(target);
    if (modified !== undefined) return { type: "folder", name: `${name}/`, modified };
    return entryOf(await this.#findElsewhere(path), name);
  }

  /** Finds a file that seems to be missing: like a GET, this asks the other servers before it fails. */
  async #findElsewhere(path: string): Promise<ClientFile> {
    const file = await this.#resources.file(path, { isGuess: false });
    if (file !== undefined) return file;
    throw notFound();
  }

  async #exists(path: string): Promise<boolean> {
    return await this.#resources.file(path) !== undefined || await this.#resources.isFolder(path);
  }

  /**
   * The date of a folder, in milliseconds since 1970; `undefined` if there is none. The folder of a host name always
   * exists, and others for a moment after they have lost their last file.
   */
  async #folderDate({ path, root }: Pick<DavTarget, "path" | "root">): Promise<number | undefined> {
    const exists = isRoot({ path, root }) || this.#resources.wasFolder(path);
    return await this.#resources.folderDate(path) ?? (exists ? Date.now() : undefined);
  }

  /** The missing folders above a path, the outermost first. Throws if there are any, unless the client wants them. */
  async #findNewParents(
    path: string,
    { headers, root }: Pick<WebRequest, "headers"> & Pick<DavTarget, "root">,
  ): Promise<readonly string[]> {
    if (!makesParents(headers)) await this.#assertParent(path, root);
    const missing: string[] = [];
    for (const parent of makesParents(headers) ? foldersOf(path).toReversed() : []) {
      if (isRoot({ path: parent, root }) || await this.#resources.isFolder(parent)) break;
      missing.unshift(parent);
    }
    return missing;
  }

  /** Marks the folders that a write has begun. They exist already, so this comes last: a refusal leaves none behind. */
  async #markParents(parents: readonly string[]): Promise<void> {
    for (const parent of parents) await ignoreRefusal(this.#resources.makeFolder(parent));
  }

  async #assertParent(path: string, root: string): Promise<void> {
    const parent = parentOf(path);
    const isThere = isRoot({ path: parent, root }) || await this.#folderDate({ path: parent, root }) !== undefined;
    if (isThere) return;
    throw new ResourceError(409, "The folder above does not exist: create it first");
  }
}

/** Whether a MKCOL, MOVE or COPY makes the missing folders, as `mkdir -p` does. The web UI asks for that. */
function makesParents(headers: WebRequest["headers"]): boolean {
  return headers["ring-parents"] === "T";
}

const xmlType = "application/xml; charset=utf-8";

/** A reply with the status of several resources, which is sent while they are read. */
function multistatus(responses: Iterable<string> | AsyncIterable<string>): Reply {
  async function* body(): AsyncGenerator<string> {
    let text = `<?xml version="1.0" encoding="utf-8"?>\n<D:multistatus xmlns:D="DAV:">`;
    for await (const response of responses) {
      text += response;
      if (text.length < chunkLength) continue;
      yield text;
      text = "";
    }
    yield `${text}</D:multistatus>\n`;
  }
  return { status: 207, headers: { "Content-Type": xmlType }, body: body() };
}

function responseOf(href: string, status: string): string {
  return `<D:response><D:href>${escapeXml(href)}</D:href>${status}</D:response>\n`;
}

/** The XML document in a request; `undefined` if it has no body. */
async function readDocument(request: WebRequest): Promise<XmlElement | undefined> {
  const text = await readText(request, bodyBytesMax, { decode: decodeXml });
  return text.trim() === "" ? undefined : readRequestXml(text);
}

/** The properties that a PROPFIND asks for: all, if it has no body. */
function wantedIn(document: XmlElement | undefined): "all" | "names" | readonly XmlName[] {
  if (document === undefined) return "all";
  if (!isDav(document, "propfind")) throw new XmlError("The body of a PROPFIND is a propfind");
  if (childElements(document).some((child) => isDav(child, "propname"))) return "names";
  const names = elementsIn(document, "prop");
  if (names === undefined) return "all";
  if (names.reduce((sum, name) => sum + writeElement(name, "").length, 0) > wantedLengthMax) {
    throw new XmlError("The PROPFIND names too many properties; ask for fewer at a time");
  }
  // The reply would have a large property as often as the request names it.
  return [...new Map(names.map((name) => [keyOf(name), name])).values()];
}

function entryOf(record: ClientFile, name: string): Entry {
  const { size, contentType, sha256, etag, more } = record;
  const modified = lastModifiedOf(record);
  return { type: "file", name, size, contentType, sha256, etag, more, modified };
}

function isRoot({ path, root }: Pick<DavTarget, "path" | "root">): boolean {
  return path === "" || `${path}/` === root;
}

function join(path: string, name: string): string {
  return path === "" ? name : `${path}/${name}`;
}

/** Reads the header field `Destination`: a URL of this server or its proxy, or a path. */
function destinationOf(request: WebRequest, target: DavTarget): Pick<DavTarget, "path" | "spelled"> {
  const { destination } = request.headers;
  if (typeof destination !== "string" || destination === "") {
    throw new ResourceError(400, "The header field Destination is missing");
  }
  if (isElsewhere(destination, request)) {
    const detail = "The destination is at another host. A reverse proxy must pass on the Host field";
    throw new ResourceError(502, detail);
  }
  const spelled = spelledPathOf(destination, target);
  if (spelled === undefined) {
    const found = parseTarget(destination);
    const reason = found.type === "invalid" ? found.detail : "The destination is not a file or a folder";
    throw new ResourceError(403, reason);
  }
  const path = toName(spelled);
  const error = nameError(path);
  if (`${spelled}/` !== target.root && path !== "" && error === undefined) return { path, spelled };
  throw new ResourceError(403, error ?? "The root folder cannot be replaced");
}

/** Whether a URL has another host than the request. */
function isElsewhere(url: string, { headers, httpVersion }: WebRequest): boolean {
  const [origin, scheme = ""] = /^(https?:\/\/)[^/?]*/i.exec(httpUrl(url)) ?? [];
  // By default, nginx replaces the `Host`, and sends HTTP/1.0, which no WebDAV client does.
  if (origin === undefined || httpVersion === "1.0") return false;
  if (!URL.canParse(origin)) return true;
  const { host, hostname } = new URL(origin);
  return ![headers.host, headers["x-forwarded-host"]].some((field) => {
    const asked = `${scheme}${field}`;
    // Many proxies leave out the port.
    return URL.canParse(asked) && (new URL(asked).host === host || field === hostname);
  });
}

/** Answers a request again, with all its checks, while others change the same files. */
async function tryAgain(answer: () => Promise<Reply>): Promise<Reply> {
  for (let tries = 1;; tries++) {
    try {
      return await answer();
    } catch (error) {
      if (!(error instanceof ChangedError) || tries === triesMax) throw error;
    }
  }
}

/**
 * Checks `If-Match` and `If-Unmodified-Since` for a file, or without one for a folder. A folder has no entity tag, so
 * only `*` matches it.
 */
function assertAsExpected({ headers }: WebRequest, file: ClientFile | undefined): void {
  const { "if-match": match, "if-unmodified-since": since } = headers;
  const conditions = { "if-match": match, "if-unmodified-since": since };
  const holds = file === undefined
    ? match === undefined || match.trim() === "*"
    : judge(conditions, { current: versionOf(file), isRead: false }) === "proceed";
  if (holds) return;
  throw new ResourceError(412, file ? "The file has changed" : "A folder has no ETag to match");
}

function notFound(): ResourceError {
  return new ResourceError(404, "There is no such file or folder");
}

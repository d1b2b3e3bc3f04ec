/** Requests: the type that handlers take, the checks of the header, the file or folder in the URL, and the body. */
import { type IncomingHttpHeaders, IncomingMessage } from "node:http";
import type { Socket } from "node:net";
import { Readable } from "node:stream";
import type { Problem } from "../../files/problem.ts";
import type { Requester } from "../../files/client_changes.ts";
import { encodeReference, nameError } from "../../protocol/records/name.ts";
import { readKind } from "../../protocol/records/facts.ts";
import { shortenWhat } from "../../protocol/records/origin.ts";
import { parseFields } from "../../protocol/wire/frame.ts";
import { ignoring } from "../../runtime/errors.ts";
import { joinText } from "../../runtime/joined_text.ts";

/** The methods that files support. */
export const allow = "GET, HEAD, PUT, DELETE, OPTIONS";

/** The methods that resources support which can only be read. */
export const allowReading = "GET, HEAD, OPTIONS";

/** How many fields the header of a request may have. */
export const headerFieldsMax = 100;

/** The error for a header with more. */
export const tooManyFields = `The header has more than ${headerFieldsMax} fields`;

/** Valid characters of a `Host`: a name or an address, and a port (RFC 3986, section 3.2). */
export const hostPattern = /^[\w.~!$&'()*+,;=%:[\]-]*$/;

/** A request as handlers get it, from `node:http`, the quick reader or HTTP/2. */
export interface WebRequest {
  readonly method?: string | undefined;
  /** The request target, as it was sent. */
  readonly url?: string | undefined;
  /** `1.0`, `1.1` or `2.0`. */
  readonly httpVersion?: string;
  readonly headers: IncomingHttpHeaders;
  readonly socket: Socket;
  /** The whole body, if the quick reader has read it. */
  readonly body?: Uint8Array;
  /** Otherwise the request is the stream of its body, and this says whether all of it has arrived. */
  readonly complete?: boolean;
  /** Sends "100 Continue"; set if the client waits for that before it sends the body. */
  sendContinue?: () => void;
}

/**
 * Why a request is refused because of its head alone; `undefined` if it is not. A head that two servers could
 * understand in different ways is refused, never interpreted (request smuggling; RFC 9112, sections 3.2 and 6.1).
 */
export function headProblem(request: IncomingMessage): Problem | undefined {
  const { rawHeaders, headers, httpVersionMajor } = request;
  if (httpVersionMajor !== 1) return refuse(505, "This server requires HTTP/1.1");
  if (rawHeaders.length > 2 * headerFieldsMax) {
    // `node:http` drops the fields beyond the limit. They could be the conditions of a write.
    return refuse(431, tooManyFields);
  }
  const detail = hostError(request);
  if (detail !== undefined) return refuse(400, detail);
  const coding = headers["transfer-encoding"];
  if (coding === undefined || coding.trim().toLowerCase() === "chunked") return undefined;
  return refuse(501, "The only supported Transfer-Encoding is chunked");
}

function refuse(status: number, detail: string): Problem {
  return { status, detail, headers: { "Connection": "close" } };
}

/** HTTP/1.0 does not require a `Host`. */
function hostError({ rawHeaders, httpVersionMinor }: IncomingMessage): string | undefined {
  const [host, another] = hostsOf(rawHeaders);
  if (host === undefined) return httpVersionMinor === 0 ? undefined : "The field Host is missing";
  if (another !== undefined) return "There is more than one field Host";
  return hostPattern.test(host) ? undefined : "The field Host is neither a name nor an address";
}

/** The values of all `Host` fields; `headers` has only the first. `rawHeaders` alternates names and values. */
function hostsOf(rawHeaders: readonly string[]): readonly string[] {
  const hosts: string[] = [];
  for (let index = 0; index + 1 < rawHeaders.length; index += 2) {
    const name = rawHeaders[index];
    if (name?.length !== 4 || name.toLowerCase() !== "host") continue;
    hosts.push(rawHeaders[index + 1] ?? "");
  }
  return hosts;
}

/** Whether a request came over TLS. */
export function isEncrypted({ socket }: { readonly socket: object }): boolean {
  return "encrypted" in socket && socket.encrypted === true;
}

/** Whether the `Accept` field names HTML first: browsers do that, curl does not. */
export function prefersHtml({ headers }: Pick<WebRequest, "headers">): boolean {
  const first = (headers.accept ?? "").split(",", 1)[0] ?? "";
  return /^\s*(text\/html|application\/xhtml\+xml)\s*(;|$)/i.test(first);
}

/**
 * The engines of browsers, which all name Gecko. Programs such as KDE's (`Mozilla/5.0 (X11) KIO/5`) and PowerShell
 * only begin like a browser.
 */
const browserPattern = /^Mozilla\/.*Gecko/;

/** Whether a browser has sent a request, directly or through a proxy. */
export function isFromBrowser({ headers }: Pick<WebRequest, "headers">): boolean {
  return browserPattern.test(headers["user-agent"] ?? "");
}

/**
 * Whether a program that speaks WebDAV reads a file: some send `Depth` with each request, and Microsoft's ask for the
 * source of a file with `Translate`.
 */
export function isFromDav({ headers }: Pick<WebRequest, "headers">): boolean {
  return headers.depth !== undefined || headers.translate === "f";
}

/** The fields in which proxies name their clients. */
export const forwardedFields = ["x-forwarded-for", "x-real-ip", "forwarded"] as const;

/** How long a connection may be without a request, in milliseconds. */
export interface IdleLimits {
  readonly idleMs: number;
  /** The same for the connection of a browser; `idleMs` if absent. */
  readonly browserIdleMs?: number;
}

/** How long a connection may be without a request after this one, in milliseconds. */
export function idleMsAfter(
  request: Pick<WebRequest, "headers" | "httpVersion">,
  { idleMs, browserIdleMs = idleMs }: IdleLimits,
): number {
  return isBrowserConnection(request) ? Math.min(idleMs, browserIdleMs) : idleMs;
}

/**
 * Whether a connection belongs to a browser, not to a proxy that forwards the requests of browsers. Browsers ask to
 * keep a connection. Proxies such as nginx, Caddy and HAProxy remove that field (RFC 9110, section 7.6.1), and others
 * name their client. HTTP/2 has no such field.
 */
function isBrowserConnection(request: Pick<WebRequest, "headers" | "httpVersion">): boolean {
  const { headers, httpVersion } = request;
  return (httpVersion === "2.0" || headers.connection?.toLowerCase() === "keep-alive") && isFromBrowser(request) &&
    !forwardedFields.some((name) => headers[name] !== undefined);
}

/** The IP address of a client, for the log. */
export function clientOf({ socket: { remoteAddress = "-" } }: Pick<WebRequest, "socket">): string {
  // A socket that listens for both versions gives an IPv4 address in the form of IPv6.
  return remoteAddress.replace(/^::ffff:(?=\d+\.)/i, "");
}

/** Whether restic has sent a request. */
export function isRestic({ headers }: Pick<WebRequest, "headers">): boolean {
  return headers.accept?.startsWith("application/vnd.x.restic.rest.") === true;
}

/** Query parameters that only presigned URLs of S3 have. */
const linkParameter = /[?&](?:X-Amz-Algorithm|AWSAccessKeyId)=/;

/** Whether a request is signed, and so for S3. Browsers do not sign preflight requests. */
export function isSigned({ method, headers, url = "" }: Omit<WebRequest, "socket">): boolean {
  if (method === "OPTIONS") return false;
  return headers.authorization?.startsWith("AWS") === true || (url.includes("?") && linkParameter.test(url));
}

/** A request that lists a bucket of S3: the path of the bucket, and a query parameter that only such requests have. */
const listParameter = /^\/[^/?]+\/?\?(?:.*&)?(?:list-type=2|max-keys=\d+|encoding-type=url)(?:&|$)/;

/** Whether a request without a signature lists a bucket of S3. */
export function isOpenList({ method, headers, url = "" }: Omit<WebRequest, "socket">): boolean {
  return method === "GET" && headers.authorization === undefined && url.includes("?") && listParameter.test(url);
}

/** Header fields that programs for S3 send with every request, signed or not. */
const s3Fields = ["amz-sdk-invocation-id", "x-amz-date"] as const;

/** Whether a program for S3 sends a request without a signature: it understands only the answers of S3. */
export function isOpenS3({ method, headers }: Pick<WebRequest, "method" | "headers">): boolean {
  return headers.authorization === undefined && method !== "OPTIONS" &&
    s3Fields.some((name) => headers[name] !== undefined);
}

/** A form in which a web page uploads a file to a bucket of S3: the path of the bucket. */
const bucketPath = /^\/[^/?]+\/?$/;

/** Whether a web page uploads a file to a bucket of S3. */
export function isForm({ method, headers, url = "" }: Omit<WebRequest, "socket">): boolean {
  return method === "POST" && bucketPath.test(url) &&
    headers["content-type"]?.toLowerCase().startsWith("multipart/form-data") === true;
}

/** The values of the cookies with this name (RFC 6265, section 4.2.1). */
export function cookiesNamed(name: string, cookies = ""): readonly string[] {
  return cookies.split(";").map((cookie) => cookie.trim().split("=", 2)).flatMap(([found, value = ""]) =>
    found === name ? [value] : []
  );
}

/** The program that sends a request, in one word: `curl`, `WebDAVFS`, `browser`. */
export function programOf(request: Pick<WebRequest, "headers" | "url">): string {
  // restic does not name itself when it creates a repository, but that belongs to the same command as its first files.
  if (isRestic(request) || queryOf(request.url) === "?create=true") return "restic";
  const [, product = "HTTP"] = /^([\w.-]{1,40})(?:[\s/]|$)/.exec(request.headers["user-agent"] ?? "") ?? [];
  return product === "Mozilla" ? "browser" : product;
}

/**
 * The client that sends a request, and the command that the request belongs to. The ring's page sends the command in
 * `Ring-Command`: an ID (`lib/protocol/records/origin.ts`), a space, and the command as people write it,
 * percent-encoded. `Ring-Command-Kind` has its kind as percent-encoded JSON. Writes of other programs are grouped by the
 * name of the program.
 */
export function requesterOf(request: Pick<WebRequest, "headers" | "socket" | "url" | "httpVersion">): Requester {
  const [, command, encoded = ""] =
    /^([0-9a-z]{10}) ([\x21-\x7e]+)$/.exec(`${request.headers["ring-command"] ?? ""}`) ?? [];
  const text = command === undefined ? undefined : decode(encoded);
  const client = { by: clientOf(request), ...sharingOf(request) };
  if (command === undefined || text === undefined) {
    return { ...client, kind: { type: "program" }, what: programOf(request) };
  }
  const kind = readKind(parseFields(decode(`${request.headers["ring-command-kind"] ?? ""}`)), "Ring-Command-Kind");
  return { ...client, command, what: shortenWhat(text), kind };
}

/** The field of a {@linkcode Requester} that says whether other requests use its connection at the same time. */
export function sharingOf({ httpVersion }: Pick<WebRequest, "httpVersion">): Pick<Requester, "sharesConnection"> {
  return httpVersion === "2.0" ? { sharesConnection: true } : {};
}

/**
 * The origin of `url`, one of this server's addresses, with the host name that the client has used: the browser may
 * have a session there.
 */
export function originFor({ headers: { host = "" } }: WebRequest, url: string): string {
  const found = new URL(url);
  const asked = `http://${host}`;
  if (URL.canParse(asked)) found.hostname = new URL(asked).hostname;
  return found.origin;
}

/**
 * The resource that a request is about (RFC 9112, section 3.2). The path is decoded once. The result is a valid name
 * of a file, which is a key and never becomes a path on a disk. The query is ignored.
 */
export type RequestTarget =
  | { readonly type: "file"; readonly name: string }
  /** A folder: `prefix` ends with `/`, or is empty for all files. */
  | { readonly type: "folder"; readonly prefix: string }
  /** A path under `/_ring/`, decoded: `_ring/health`. */
  | { readonly type: "ring"; readonly path: string }
  /** The server as a whole: `*`. */
  | { readonly type: "server" }
  | { readonly type: "invalid"; readonly detail: string };

/** A file or a folder. */
export type FileTarget = Extract<RequestTarget, { type: "file" | "folder" }>;

/** A file or a folder, by its name in the ring, and the folders of the address at which it was requested. */
export type RootedTarget = FileTarget & SiteRoot;

/** The folders that an address shows. */
export interface SiteRoot {
  /** The folder at `/`: empty, or with a slash at the end. */
  readonly root: string;
  /**
   * Whether a path is in one of the top folders that it also shows, under their own names: those that a ring with a
   * site folder publishes.
   */
  readonly isOther?: (path: string) => boolean;
}

/** The name in the ring of a path at an address. The path has no slash at its beginning. */
export function nameAt({ root, isOther }: SiteRoot, path: string): string {
  return isOther?.(path) ? path : root + path;
}

/** The path of a name of the ring at an address, without a slash at its beginning. */
export function pathAt({ root }: SiteRoot, name: string): string {
  return name.startsWith(root) ? name.slice(root.length) : name;
}

/** A fast path for most names: those that need no decoding and are valid. */
const plain = /^\/(?!_ring)[A-Za-z0-9-_~][A-Za-z0-9-_~.]*(?:\/[A-Za-z0-9-_~][A-Za-z0-9-_~.]*)*$/;
const plainLengthMax = 1024;

/** Decodes a request target. */
export function parseTarget(target: string): RequestTarget {
  if (target.length <= plainLengthMax && plain.test(target)) {
    return { type: "file", name: target.slice(1) };
  }
  if (target === "*") return { type: "server" };
  const path = pathOf(target);
  if (path === undefined) return invalid("The request target is neither a path nor a URL");
  const decoded = decode(path);
  if (decoded === undefined) return invalid("The request target is not percent-encoded UTF-8");
  return parsePath(decoded);
}

function parsePath(decoded: string): RequestTarget {
  const name = mergeSlashes(decoded);
  if (name === "") return { type: "folder", prefix: "" };
  const detail = nameError(name);
  if (detail !== undefined) return invalid(detail);
  const isFolder = /\/\.?$/.test(decoded);
  const path = isFolder ? `${name}/` : name;
  if (path === "_ring" || path.startsWith("_ring/")) return { type: "ring", path };
  return isFolder ? { type: "folder", prefix: path } : { type: "file", name };
}

/**
 * Removes empty segments and `.`: clients that join a base and a path ask for `//a` and `/a//b`, and apt asks for
 * `/a/./b`. Like nginx, this server treats them as the same file, for reads and writes. `..` stays, and is refused.
 */
function mergeSlashes(path: string): string {
  return path.split("/").filter((segment) => segment !== "" && segment !== ".").join("/");
}

/** Encodes a name as the path of a URL. */
export function encodeName(name: string): string {
  return `/${encodeReference(name)}`;
}

/** The relative reference from a valid target to itself: for `/a/b`, `b`. */
export function referenceToItself(target = ""): string {
  const path = pathOf(target) ?? "";
  // An encoded slash does not separate segments of the reference.
  const last = decodeURIComponent(path.slice(path.lastIndexOf("/") + 1));
  return encodeReference(mergeSlashes(last));
}

/** The relative reference from a target to the root, which has `/_ring/`: for `/a/b`, `../`. */
export function referenceToRoot(target = ""): string {
  const depth = (pathOf(target) ?? "").split("/").length - 2;
  return "../".repeat(Math.max(0, depth));
}

/** The query of a target, with its `?`; empty if there is none. */
export function queryOf(target = ""): string {
  const start = target.indexOf("?");
  return start === -1 ? "" : target.slice(start);
}

/** The path of a target, which may be a URL, without the query. */
function pathOf(target: string): string | undefined {
  // These characters are only valid in percent-encoding.
  if (/[#\s]/.test(target)) return undefined;
  const [, afterHost] = /^https?:\/\/[^/?]+(.*)$/i.exec(target) ?? [];
  const origin = afterHost === undefined ? target : afterHost.startsWith("/") ? afterHost : `/${afterHost}`;
  return origin.startsWith("/") ? origin.split("?", 1)[0] : undefined;
}

/** Decodes percent-encoded UTF-8; `undefined` if it is invalid. */
function decode(path: string): string | undefined {
  return ignoring([URIError], () => decodeURIComponent(path));
}

function invalid(detail: string): RequestTarget {
  return { type: "invalid", detail };
}

/** The body of a request is too large, or ended early. The part that was received must not be used. */
export class BodyError extends Error {
  override readonly name = "BodyError";
  constructor(readonly kind: "tooLarge" | "broken", message: string, options?: ErrorOptions) {
    super(message, options);
  }
}

/**
 * Reads a small body of a known size. This is faster than `readBody`, because it needs no iterator.
 *
 * @throws {BodyError} When the body ends early.
 */
export function readWhole(request: WebRequest, size: number): Promise<Uint8Array> {
  if (request.body !== undefined) return Promise.resolve(request.body);
  const incoming = openBody(request);
  return new Promise((resolve, reject) => {
    const body = new Uint8Array(size);
    let filled = 0;
    let isOver = false;
    const fail = (cause?: unknown) => {
      const message = `The body ended after ${filled} of ${size} bytes`;
      reject(new BodyError("broken", message, { cause }));
    };
    if (incoming.destroyed) return fail();
    incoming.on("data", (chunk: Uint8Array) => {
      // The parsers deliver no more than `Content-Length` says.
      body.set(chunk, filled);
      filled += chunk.length;
    });
    incoming.on("end", () => {
      isOver = true;
      if (filled === size) resolve(body);
      else fail();
    });
    incoming.on("error", fail);
    incoming.on("close", () => {
      if (!isOver) fail();
    });
  });
}

/**
 * Yields the chunks of a body as they arrive, no faster than they are taken. If the caller stops early, the rest
 * stays in the connection.
 *
 * @throws {BodyError} When the body has more than `bytesMax` bytes, or ends early.
 */
export async function* readBody(
  request: WebRequest,
  { size, bytesMax }: { size: number | undefined; bytesMax: number },
): AsyncGenerator<Uint8Array> {
  const tooLarge = () => new BodyError("tooLarge", `The body is larger than ${bytesMax} bytes`);
  if (request.body !== undefined) {
    if (request.body.length > bytesMax) throw tooLarge();
    yield request.body;
    return;
  }
  const incoming = openBody(request);
  let bytes = 0;
  try {
    for await (const chunk of incoming.iterator({ destroyOnReturn: false })) {
      bytes += chunk.length;
      if (bytes > bytesMax) throw tooLarge();
      yield chunk;
    }
  } catch (error) {
    if (error instanceof BodyError) throw error;
    throw new BodyError("broken", `The body ended after ${bytes} bytes`, { cause: error });
  }
  if (!request.complete || (size !== undefined && bytes !== size)) {
    throw new BodyError("broken", `The body ended after ${bytes} of ${size} bytes`);
  }
}

/**
 * Reads a body as text: in UTF-8, unless `decode` is given.
 *
 * @throws {BodyError} When the body has more than `bytesMax` bytes, or ends early.
 */
export function readText(
  request: WebRequest,
  bytesMax: number,
  { decode }: { readonly decode?: (bytes: Uint8Array) => string } = {},
): Promise<string> {
  return joinText(readBody(request, { size: undefined, bytesMax }), decode);
}

/** The stream of a body. Tells a client that waits for "100 Continue" to send it. */
function openBody(request: WebRequest): Readable {
  request.sendContinue?.();
  if (request instanceof Readable) return request;
  throw new TypeError("This request has no body");
}

/** Breaks off a body that is still arriving. HTTP/1 has to close the connection for that. */
export function interruptBody(request: WebRequest): void {
  if (!(request instanceof Readable) || request.complete) return;
  (request instanceof IncomingMessage ? request.socket : request).destroy();
}

/** The name of a file, or that of a folder with a slash at its end. */
export function targetName(target: FileTarget): string {
  return target.type === "file" ? target.name : target.prefix;
}

/** Whether a request is Terraform's: in JSON, not in the XML of WebDAV. */
export function isJson({ headers }: Pick<WebRequest, "headers">): boolean {
  return /^application\/json\b/i.test(headers["content-type"] ?? "");
}

/** The health checks, by their paths below `/_ring/`. */
export const healthChecks = ["health", "ready", "serving"] as const;
export type HealthCheck = typeof healthChecks[number];

/** The health check that a GET or HEAD asks for, if any. */
export function healthCheckOf({ method, url = "" }: WebRequest): HealthCheck | undefined {
  const [path] = url.split("?", 1);
  return method === "GET" || method === "HEAD" ? healthChecks.find((check) => path === `/_ring/${check}`) : undefined;
}

/** The parameters in the query of a request. */
export function paramsOf({ url }: { readonly url?: string | undefined }): URLSearchParams {
  return new URLSearchParams(queryOf(url));
}

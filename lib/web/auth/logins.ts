/**
 * Logins: decides which session of a request counts, and stores, lists and revokes logins for all servers.
 *
 * Browsers send a cookie to all ports of a host, and scripts at each of these ports can set cookies. So
 * {@linkcode Logins.admit} looks at the cookies before any other part does, and leaves at most one session in them.
 *
 * | the browser has logged in with        | its session counts while                                       |
 * | ------------------------------------- | -------------------------------------------------------------- |
 * | the secret, a key's password, a code  | the file of its login exists (`login_files.ts`)                |
 * | a link that shares a folder           | the link exists, and no file says that it has logged out       |
 *
 * A browser can have a login and several links, each in a cookie of its own. The page of a link names it in the
 * parameter `link`, and every other page sends `as=login`, for which no link counts. Without either, the login counts,
 * or else the link that may use the file: guests have bookmarks of such addresses. A request with the ticket of a link
 * (`lib/protocol/wire/link_ticket.ts`) needs no cookie: it gets a session of that link in place of all others.
 *
 * The page itself opens no link by its cookie in a browser that has had a login (`login_mark.ts`).
 *
 * Links are not stored as logins: hundreds of people may open one, and each can open it again. Sessions without a
 * stored login are treated like those of links. Such a session also begins while the ring cannot store files: the owner
 * has to be able to log in to a full ring, to delete something. It then lasts only for an hour.
 */
import type { Backend } from "../../files/admin.ts";
import { listOrEmpty } from "../../files/walk.ts";
import { isActive } from "../../protocol/internal_files/computer.ts";
import { exists } from "../../ring/file_record.ts";
import { BoundedMap } from "../../runtime/bounded_map.ts";
import { receiveBytes } from "../../files/file_request.ts";
import { type Problem, StatusError } from "../../files/problem.ts";
import { logger } from "../../runtime/log.ts";
import {
  currentLogins,
  decodeLogin,
  encodeLogin,
  loginIdDigits,
  type StoredLogin,
} from "../../protocol/internal_files/login_files.ts";
import { internalNames } from "../../protocol/internal_files/names.ts";
import { decodeLinkTicket, type LinkTicket } from "../../protocol/wire/link_ticket.ts";
import type { Secret } from "../../protocol/wire/secret.ts";
import {
  computerOf,
  decodeToken,
  isSession,
  isUploadTicket,
  loginIdOf,
  makeNonce,
  makeStoredNonce,
  type Session,
  type SessionOptions,
  sessionSeconds,
  sessionsIn,
  startSession,
  staySeconds,
  type Token,
  withOnlySession,
} from "../../protocol/wire/token.ts";
import { stampMillis } from "../../ring/stamp.ts";
import { takeSmallText } from "../../storage/body.ts";
import { problemOf, releaseReply, type Reply } from "../http/reply.ts";
import {
  clientOf,
  isFromBrowser,
  paramsOf,
  parseTarget,
  programOf,
  queryOf,
  targetName,
  type WebRequest,
} from "../http/request.ts";
import type { Side } from "../web_options.ts";
import { isCrossSite } from "./authorization.ts";
import type { Keys } from "./keys.ts";
import { loginMarkOf } from "./login_mark.ts";

/** How long a stream of events lasts at most, in milliseconds: timers have 31 bits. */
const streamMsMax = 2 ** 31 - 1;

/** The most logins with the ring's secret, or with one key; and with all of them. A further one ends the oldest. */
export const loginsPerUserMax = 50;
const loginsMax = 1000;

/** The most sessions in one request that are verified. */
const sessionsMax = 64;

/** How long a login lasts that could not be stored, in seconds. */
const unstoredSeconds = 3600;

/** A folder with an empty file for each token that is used up, named by its nonce; and how long a file is needed. */
interface SpentFolder {
  readonly prefix: string;
  readonly keepMs: number;
}

const usedCodes: SpentFolder = { prefix: internalNames.usedCodes, keepMs: 3600_000 };
const logouts: SpentFolder = { prefix: internalNames.logouts, keepMs: sessionSeconds * 1000 };

/** The most files in such a folder. Further tokens are used up only at the server that has seen them. */
const spentMax = 1000;

const log = logger("web");

/** The logins of a ring, as one server knows them. */
export class Logins {
  readonly #backend: Backend;
  readonly #secret: Secret;
  readonly #keys: Keys;
  /** The valid sessions of the requests that are being answered, and the one that counts. */
  readonly #admitted = new WeakMap<
    WebRequest,
    { readonly sessions: readonly Session[]; readonly chosen: Session | undefined; readonly hasTicket?: true }
  >();
  /** The nonces that this server has used up, the oldest first. The ring may not have stored them. */
  readonly #spentHere = new BoundedMap<string, true>(spentMax);

  constructor(backend: Backend, { secret, keys }: { secret: Secret; keys: Keys }) {
    this.#backend = backend;
    this.#secret = secret;
    this.#keys = keys;
  }

  /** Removes all sessions from the cookies of a request, except the one that counts at this side. */
  admit(request: WebRequest, side: Side): void {
    const { headers, headers: { cookie } } = request;
    const ticket = linkTicketIn(request, side);
    if (!cookie?.includes("ring_") && ticket === undefined) return;
    const sessions = side === "ring" && isEmbedded(request)
      ? []
      : sessionsIn(cookie).filter((session) => this.#isFor(session, side)).slice(0, sessionsMax).filter((session) =>
        this.#isGenuine(session) && !this.#hasEnded(session)
      ).sort((a, b) => this.#rankOf(a) - this.#rankOf(b) || b.end - a.end);
    const chosen = ticket === undefined ? this.#choose(request, sessions) : this.#sessionFor(request, ticket, sessions);
    this.#admitted.set(request, { sessions, chosen, ...(ticket && { hasTicket: true }) });
    if (ticket !== undefined) delete headers.authorization;
    headers.cookie = ticket === undefined ? withOnlySession(cookie ?? "", chosen) : chosen?.cookie ?? "";
  }

  /** Whether a request has the ticket of a link, valid or not. */
  hasLinkTicket(request: WebRequest): boolean {
    return this.#admitted.get(request)?.hasTicket === true;
  }

  /** Makes a session for one request with the ticket of a link; `undefined` if the ticket is not valid. */
  #sessionFor(request: WebRequest, ticket: LinkTicket, sessions: readonly Session[]): Session | undefined {
    const key = this.#keys.admitTicket(request, ticket);
    if (key === undefined) return undefined;
    // The nonce tells which files this browser has added. Without cookies, it is derived from a number that the page
    // has.
    const visit = paramsOf(request).get("visit") ?? makeNonce();
    const { nonce = this.#secret.prove("ring visit", [visit]).slice(0, 32) } =
      sessions.find(({ user }) => user === key.name) ?? {};
    return sessionsIn(startSession(key.secret, { isEncrypted: false, nonce }))[0];
  }

  /** Chooses the session that counts: the one that the page names, or the first one, or a link that fits better. */
  #choose(request: WebRequest, sessions: readonly Session[]): Session | undefined {
    if (this.excludesLinks(request, request.headers.cookie)) return sessions.find((session) => !this.isLink(session));
    const { url = "", method } = request;
    const [first] = sessions;
    const name = url.includes("link=") ? new URLSearchParams(queryOf(url)).get("link") : null;
    if (first === undefined || (name === null && !this.isLink(first))) return first;
    const target = parseTarget(url);
    const named = sessions.find(({ user }) => user === name);
    // A page of a site may have a parameter of the same name.
    if (named !== undefined || (name !== null && target.type === "ring")) return named;
    if (!this.isLink(first)) return first;
    if (sessions.length === 1 || (target.type !== "file" && target.type !== "folder")) return first;
    const intent = ["GET", "HEAD", "PROPFIND"].includes(method ?? "") ? "read" : "write";
    return sessions.find(({ user = "" }) =>
      this.#keys.get(user)?.refusalOf(targetName(target), intent) === undefined
    ) ?? first;
  }

  /**
   * Whether no link counts for a request. Either it comes from a page that was not opened with a link, or a browser
   * that has had a login asks for the page, and names no link. `cookies` are all that it has sent.
   */
  excludesLinks(request: WebRequest, cookies: string | undefined): boolean {
    const { url = "" } = request;
    if (/[?&]as=login(?:&|$)/.test(queryOf(url))) return true;
    const isPage = /^\/_ring\/(?:\?|$)/.test(url) && !/[?&]link=/.test(url);
    const isLogin = (session: Session) => session.user === undefined || loginIdOf(session) !== undefined;
    return isPage && (loginMarkOf(request) !== undefined ||
      sessionsIn(cookies).filter(isLogin).slice(0, sessionsMax).some((session) => this.#isGenuine(session)));
  }

  /** The owner's session comes first, so a script of the site cannot make the owner a guest by setting a cookie. */
  #rankOf(session: Session): number {
    return session.user === undefined ? 0 : this.isLink(session) ? 2 : 1;
  }

  /** Whether a token belongs to a link. */
  isLink({ user = "" }: Token): boolean {
    return this.#keys.get(user)?.isLink === true;
  }

  /** All valid sessions of a request. */
  sessionsOf(request: WebRequest): readonly Session[] {
    return this.#admitted.get(request)?.sessions ?? [];
  }

  /** Whether a token is an upload ticket whose login has not ended. */
  admitsUploads(ticket: Token): boolean {
    const secret = this.secretOf(ticket);
    return secret !== undefined && isUploadTicket(ticket, secret) && !this.#hasEnded(ticket);
  }

  /** The session that counts for a request. */
  sessionOf(request: WebRequest): Session | undefined {
    return this.#admitted.get(request)?.chosen;
  }

  /** Refuses a request if its key, its session or its ticket may have been revoked while this server was away. */
  findMissedRevocation(request: WebRequest): Promise<Problem | undefined> | undefined {
    if (this.#backend.server.isCurrent) return undefined;
    const texts = [paramsOf(request).get("ticket"), request.headers["ring-ticket"]];
    const tickets = texts.flatMap((text) => decodeToken(`${text}`) ?? []);
    const files = [...tickets, this.sessionOf(request) ?? []].flat().flatMap((token) => {
      const [id, computer] = [loginIdOf(token), computerOf(token)];
      const login = id === undefined ? logouts.prefix + token.nonce : internalNames.logins + id;
      return computer === undefined ? [login] : [login, internalNames.computers + computer];
    });
    const key = this.#keys.of(request) ?? this.#keys.get(tickets[0]?.user ?? "");
    return this.#keys.missedRevocations.find(key, files);
  }

  /** The secret with which the tokens of this user are made; `undefined` if there is no such key. */
  secretOf({ user }: Pick<Token, "user">): Secret | undefined {
    return user === undefined ? this.#secret : this.#keys.get(user)?.secret;
  }

  /** Stores a new login in place of those that the browser has, and returns the settings of its session. */
  async begin(
    request: WebRequest,
    { user, computer = "", stays }: Pick<Secret, "user" | "computer"> & { readonly stays: boolean },
  ): Promise<Pick<SessionOptions, "nonce" | "seconds">> {
    await this.#revokeStored(request);
    await this.#makeSpace(user);
    const [id, since] = [makeNonce().slice(0, loginIdDigits), Date.now()];
    const seconds = stays ? staySeconds : sessionSeconds;
    const body = encodeLogin({
      id,
      ...(user !== undefined && { user }),
      ...(computer !== "" && { computer }),
      browser: browserOf(request),
      client: clientOf(request),
      since,
      until: since + seconds * 1000,
    });
    if (await this.#create(internalNames.logins + id, body) < 300) {
      return { nonce: makeStoredNonce(id) + computer, seconds };
    }
    log.warn(
      `The ring cannot store the login of ${clientOf(request)}: it lasts an hour, and is not listed. ` +
        "If this repeats, see: ring status",
    );
    return { nonce: makeNonce() + computer, seconds: unstoredSeconds };
  }

  /** Whether a computer has asked for a code, and has ended since. */
  async isOrphaned(code: Token): Promise<boolean> {
    const id = computerOf(code);
    return id !== undefined && await this.#backend.computerKeeper?.computers.findActive(id) === undefined;
  }

  /** Uses up a code. Returns `false` if it was used before. */
  useCode(code: Token): Promise<boolean> {
    return this.#spend(usedCodes, code);
  }

  /** Revokes all logins of the browser that has sent a request. Returns why that has failed, if it has. */
  async logOut(request: WebRequest, { keepsLinks = false } = {}): Promise<Problem | undefined> {
    for (const session of this.sessionsOf(request)) {
      if (keepsLinks && this.isLink(session)) continue;
      if (loginIdOf(session) === undefined) await this.#spend(logouts, session);
    }
    return await this.#revokeStored(request);
  }

  /** Revokes the stored logins of the browser that has sent a request. */
  async #revokeStored(request: WebRequest): Promise<Problem | undefined> {
    const ids = this.sessionsOf(request).flatMap((session) => loginIdOf(session) ?? []);
    return (await Promise.all(ids.map((id) => this.end(id)))).find(Boolean);
  }

  /** Revokes a login at all servers. Returns why that has failed, if it has. */
  async end(id: string): Promise<Problem | undefined> {
    const { answer } = await this.#backend.request({ type: "DELETE", item: internalNames.logins + id });
    // Another client may have ended it already.
    if (answer.status < 300 || answer.status === 404) return undefined;
    return problemOf(answer, "The login could not be revoked; try again");
  }

  /** The logins that still work, the oldest first; `undefined` if no server with all files answers. */
  async list(): Promise<readonly StoredLogin[] | undefined> {
    const stored = await this.#readAll();
    return stored && this.#current(stored);
  }

  /** Sends a stream of events only while the login of its session, or of its ticket, has not ended. */
  whileLoggedIn(request: WebRequest, reply: Reply): Reply {
    const ticket = decodeToken(paramsOf(request).get("ticket") ?? "");
    const session = this.sessionOf(request);
    const tokens = [ticket ?? [], session ?? []].flat();
    const hasEnded = () => tokens.some((token) => this.#hasEnded(token));
    if (hasEnded()) {
      releaseReply(reply);
      return { status: 401, detail: "This login has expired or was revoked: log in again" };
    }
    if ("detail" in reply || typeof reply.body !== "function" || tokens.length === 0) return reply;
    const [write, { activity }] = [reply.body, this.#backend.server];
    return {
      ...reply,
      body(output) {
        let { internalFiles } = activity;
        const unsubscribe = activity.subscribe(() => {
          if (activity.internalFiles !== internalFiles && hasEnded()) output.destroy();
          internalFiles = activity.internalFiles;
        });
        // No event reports that a login has expired.
        const leftMs = Math.min((session?.end ?? Infinity) * 1000 - Date.now(), streamMsMax);
        const expiry = setTimeout(() => output.destroy(), leftMs);
        output.once("close", () => {
          unsubscribe();
          clearTimeout(expiry);
        });
        write(output);
      },
    };
  }

  /** Sends a download only while the login or the key of its client has not ended. */
  whileAdmitted(request: WebRequest, reply: Reply): Reply {
    const { body } = "detail" in reply ? {} : reply;
    if (typeof body !== "object" || body instanceof Uint8Array) return reply;
    const [session, key, { activity }] = [this.sessionOf(request), this.#keys.of(request), this.#backend.server];
    if (session === undefined && key === undefined) return reply;
    const hasEnded = () =>
      (session !== undefined && this.#hasEnded(session)) ||
      (key !== undefined && this.#backend.look(key.record.name)?.stamp !== key.record.stamp);
    async function* chunks(source: AsyncIterable<Uint8Array | string>) {
      let internalFiles: number | undefined;
      for await (const chunk of source) {
        if (activity.internalFiles !== internalFiles && hasEnded()) {
          throw new StatusError(401, "This login or key has expired or was revoked");
        }
        internalFiles = activity.internalFiles;
        yield chunk;
      }
    }
    return { ...reply, body: chunks(body) };
  }

  /** Whether a session is made for the origin of this side. */
  #isFor({ origin, user }: Session, side: Side): boolean {
    if (side === "site") return origin === "site" && user !== undefined;
    if (side === "ring" && this.#backend.server.page !== undefined) return origin === "page";
    return origin === "site";
  }

  /** Whether this ring has made a session, and it has not expired. */
  #isGenuine(session: Session): boolean {
    const secret = this.secretOf(session);
    return secret !== undefined && isSession(session, secret);
  }

  #hasEnded(token: Token): boolean {
    const computer = computerOf(token);
    if (computer !== undefined && !isActive(this.#backend.computerKeeper?.computers.look(computer))) return true;
    const id = loginIdOf(token);
    return id === undefined ? this.#isSpent(logouts, token) : !exists(this.#backend.look(internalNames.logins + id));
  }

  #isSpent({ prefix }: SpentFolder, { nonce }: Token): boolean {
    return this.#spentHere.has(nonce) || exists(this.#backend.look(prefix + nonce));
  }

  /** Uses up a token. Returns `false` if it was used up before, also at the same moment at another server. */
  async #spend(folder: SpentFolder, token: Token): Promise<boolean> {
    if (this.#isSpent(folder, token)) return false;
    this.#spentHere.set(token.nonce, true);
    const { prefix, keepMs } = folder;
    const files = await listOrEmpty(this.#backend, { prefix, limit: spentMax });
    const expired = files.filter(({ stamp }) => stampMillis(stamp) + keepMs < Date.now());
    await Promise.all(expired.map(({ name }) => this.#backend.request({ type: "DELETE", item: name })));
    if (files.length - expired.length >= spentMax) return true;
    return await this.#create(prefix + token.nonce, new Uint8Array()) !== 412;
  }

  /** Deletes the logins that do not work any more, and the oldest ones if a login of `user` would be too many. */
  async #makeSpace(user: string | undefined): Promise<void> {
    const stored = await this.#readAll() ?? [];
    const current = this.#current(stored);
    const own = current.filter((login) => login.user === user);
    const oldest = own.length >= loginsPerUserMax
      ? own.slice(0, own.length + 1 - loginsPerUserMax)
      // Logins with keys never displace those with the secret.
      : current.filter((login) => login.user !== undefined).slice(0, Math.max(0, current.length + 1 - loginsMax));
    const ended = [...stored.filter((login) => !current.includes(login)), ...oldest];
    await Promise.all(ended.map(({ id }) => this.end(id)));
  }

  #current(stored: readonly StoredLogin[]): StoredLogin[] {
    return currentLogins(stored, (name) => this.#keys.get(name) !== undefined);
  }

  async #readAll(): Promise<StoredLogin[] | undefined> {
    const files = await this.#backend.list({ prefix: internalNames.logins, after: "", limit: loginsMax });
    return files?.flatMap(({ sha256 }) => decodeLogin(takeSmallText(this.#backend.openBody(sha256))) ?? []);
  }

  /** Stores a file unless it exists. Returns the status of the answer. */
  async #create(name: string, body: Uint8Array): Promise<number> {
    const refusal = this.#backend.putRefusal(name, body.length);
    if (refusal !== undefined) return refusal.status;
    const ask = await receiveBytes(this.#backend, name, body);
    return (await this.#backend.request({ ...ask, replaces: "" })).answer.status;
  }
}

/**
 * The ticket of a link in the address of a request. The site sends browsers to the page, where no script can read it.
 */
function linkTicketIn(request: WebRequest, side: Side): LinkTicket | undefined {
  const { url = "" } = request;
  if (!url.includes("ticket=") || side === "files" || (side === "site" && isFromBrowser(request))) return undefined;
  const ticket = decodeLinkTicket(new URLSearchParams(queryOf(url)).get("ticket") ?? "");
  // A page of a site may have a parameter of the same name.
  return url.startsWith("/_ring/") || url.includes("visit=") ? ticket : undefined;
}

/** Whether a page of another origin asks for something, other than by opening it in a window. */
function isEmbedded(request: WebRequest): boolean {
  return isCrossSite(request) && request.headers["sec-fetch-dest"] !== "document";
}

/** Words in `User-Agent`, and their names. The first that is found counts: most browsers also name others. */
const browserNames = { Edg: "Edge", Firefox: "Firefox", Chrome: "Chrome", Safari: "Safari" };
const systemNames = {
  iPhone: "iPhone",
  iPad: "iPad",
  Android: "Android",
  Windows: "Windows",
  Macintosh: "Mac",
  Linux: "Linux",
};

/** The browser that has sent a request, so that people recognize their device: `Firefox on Android`. */
function browserOf(request: WebRequest): string {
  if (!isFromBrowser(request)) return programOf(request);
  const find = (names: Readonly<Record<string, string>>) =>
    Object.entries(names).find(([word]) => request.headers["user-agent"]?.includes(word))?.[1];
  return `${find(browserNames) ?? "a browser"} on ${find(systemNames) ?? "an unknown system"}`;
}

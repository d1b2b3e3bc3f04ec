/**
 * Tokens: texts by which a server recognizes a browser that has sent the ring's secret before.
 *
 * Each has a time of expiry, a nonce, and an HMAC with the ring's secret, so every server can verify it. Whether its
 * login was revoked is decided in `lib/web/auth/logins.ts`. There are four kinds:
 *
 * - A session is in a cookie (RFC 6265). A browser gets it when its user logs in.
 * - A ticket is in a URL. A page gets it with the status of its server, and uses it to listen to the events of the
 *   other servers, for which the browser has no session. It permits nothing else, and has the nonce of the session.
 * - An upload ticket is in a header field. With it, the page goes on with its uploads at another server
 *   (`lib/web/api/tus.ts`).
 * - A pass is in a URL, and starts a session: the code that `ring login` prints, or a share link with `?link=`
 *   (`link_ticket.ts` has the present form).
 *
 * A browser can also log in with the password of a key (`lib/web/auth/keys.ts`). Its tokens begin with the name of the
 * key and a colon.
 *
 * If a computer has asked for the login, the nonce of each token ends with the ID of that computer.
 */
import { randomBytes } from "node:crypto";
import { loginIdDigits } from "../internal_files/login_files.ts";
import type { Secret } from "./secret.ts";

/** How long a session lasts, in seconds: a week. */
export const sessionSeconds = 7 * 24 * 3600;

/** How long it lasts with "Stay logged in on this device", in seconds: 30 days. */
export const staySeconds = 30 * 24 * 3600;

/** How long a ticket lasts, in seconds. It is short because URLs are logged. */
const ticketSeconds = 3600;

/** How long an upload ticket lasts, in seconds. The page cannot get a new one while its own server is away. */
const uploadTicketSeconds = 24 * 3600;

/** How long a code lasts, in seconds. */
const codeSeconds = 60;

/** The nonce of a stored login begins with this, and goes on with its ID. */
const storedMark = "0".repeat(12);

/**
 * Scripts cannot read the cookie. Browsers send it when the user follows a link from a mail, but not with other
 * requests of other sites.
 */
const attributes = "Path=/; HttpOnly; SameSite=Lax";

/** A token for one purpose is not accepted for another. */
type Purpose =
  | "ring session"
  | "ring stored session"
  | "ring page session"
  | "ring ticket"
  | "ring upload ticket"
  | "ring visitor ticket"
  | "ring pass";

/** The parts of a token. */
export interface Token {
  /** The name of the key; absent for the ring's secret. */
  readonly user?: string;
  /** When it expires, in seconds since 1970. */
  readonly end: number;
  readonly nonce: string;
  readonly proof: string;
}

/**
 * The origin for which a session is made: that of the ring's page, or that of the site, which may have the page, too.
 */
export type SessionOrigin = "page" | "site";

/** A session in the cookies of a request. */
export interface Session extends Token {
  readonly origin: SessionOrigin;
  /** The cookie, as `name=value`. */
  readonly cookie: string;
}

/** Settings of {@linkcode startSession}. */
export interface SessionOptions {
  /** Whether the page came over HTTPS: then the cookie is not sent over plain HTTP. */
  readonly isEncrypted: boolean;
  /** `site` if absent. */
  readonly origin?: SessionOrigin;
  /** The end of the cookie's name. Cookies ignore ports, so each ring on a machine needs names of its own. */
  readonly suffix?: string;
  readonly nonce?: string;
  /** How long it lasts, in seconds; a week if absent. */
  readonly seconds?: number;
}

const cookieNames: Readonly<Record<SessionOrigin, string>> = { page: "ring_page", site: "ring_session" };

const cookiePattern = /^ring_(page|session)\w*=(.*)$/;

/** A `Set-Cookie` with a new session. */
export function startSession(secret: Secret, options: SessionOptions): string {
  const { origin = "site", suffix = "", nonce = makeNonce(), seconds = sessionSeconds } = options;
  const value = makeToken(secret, { purpose: purposeOf({ origin, nonce }), seconds, nonce });
  const secure = options.isEncrypted ? "; Secure" : "";
  return `${cookieNames[origin]}${suffix}=${value}; Max-Age=${seconds}; ${attributes}${secure}`;
}

/** A `Set-Cookie` that deletes a session. */
export function endSession({ cookie }: Session): string {
  return `${cookie.split("=", 1)[0]}=; Max-Age=0; ${attributes}`;
}

/** The sessions in the cookies of a request, of all rings on this host. They are not verified. */
export function sessionsIn(cookies = ""): readonly Session[] {
  return cookies.split(";").flatMap((text) => {
    const [cookie = "", kind, value = ""] = cookiePattern.exec(text.trim()) ?? [];
    const token = decodeToken(value);
    return token ? [{ ...token, origin: kind === "page" ? "page" : "site", cookie }] : [];
  });
}

/** The cookies of a request with only this session, or with none. */
export function withOnlySession(cookies: string, session: Session | undefined): string {
  return cookies.split(";").map((text) => text.trim()).filter((cookie) =>
    cookie === session?.cookie || !cookiePattern.test(cookie)
  ).join("; ");
}

/** Whether a session was made with this secret, and has not expired. */
export function isSession(session: Session, secret: Secret): boolean {
  return isValid(session, secret, purposeOf(session));
}

/** Whether the cookies of a request have a valid session. `Logins.admit` has removed those that do not count. */
export function hasSession(cookies: string | undefined, secret: Secret): boolean {
  return sessionsIn(cookies).some((session) => isSession(session, secret));
}

/**
 * The name of the key in the session cookie of a request; `undefined` if the session belongs to no key. The session is
 * not verified.
 */
export function userOfSession(cookies: string): string | undefined {
  return sessionsIn(cookies).find(({ user }) => user !== undefined)?.user;
}

/** The name of the key in a ticket. The ticket is not verified, as in {@linkcode userOfSession}. */
export function userOfTicket(text: string): string | undefined {
  return /^([\w-]+):/.exec(text)?.[1];
}

/** A new ticket. It ends with the session in these cookies, if there is one. */
export function issueTicket(secret: Secret, cookies?: string): string {
  const [{ nonce } = { nonce: makeNonce() }] = sessionsIn(cookies);
  return makeToken(secret, { purpose: "ring ticket", seconds: ticketSeconds, nonce });
}

/** A new upload ticket that ends with the session in these cookies; `undefined` if they have none. */
export function issueUploadTicket(secret: Secret, cookies?: string): string | undefined {
  const { nonce } = sessionsIn(cookies).find((session) => isSession(session, secret)) ?? {};
  const options = { purpose: "ring upload ticket", seconds: uploadTicketSeconds } as const;
  return nonce && makeToken(secret, { ...options, nonce });
}

/** Whether a token is a valid upload ticket. */
export function isUploadTicket(token: Token, secret: Secret): boolean {
  return isValid(token, secret, "ring upload ticket");
}

/** A new ticket for a client without a login. It counts only while the ring is public. */
export function issueVisitorTicket(secret: Secret): string {
  return makeToken(secret, { purpose: "ring visitor ticket", seconds: ticketSeconds, nonce: makeNonce() });
}

/** Whether a text is a valid ticket of a visitor. */
export function isVisitorTicket(text: string, secret: Secret): boolean {
  return isValid(decodeToken(text), secret, "ring visitor ticket");
}

/** Whether a text is a valid ticket. */
export function isTicket(text: string, secret: Secret): boolean {
  return isValid(decodeToken(text), secret, "ring ticket");
}

/** The URL that logs a browser in, at a server whose `/_ring/` is at `web`. */
export function makeLoginUrl(secret: Secret, web: string): string {
  return `${new URL(makeLoginReference(secret), web)}`;
}

/**
 * The same URL as a reference, relative to the root of a server. The login is revoked with the `computer` of this ID.
 */
export function makeLoginReference(secret: Secret, computer = ""): string {
  const pass = makeToken(secret, { purpose: "ring pass", seconds: codeSeconds, nonce: makeNonce() + computer });
  // The log of requests hides the value of a `ticket`.
  return `_ring/login?ticket=${pass}`;
}

/** Whether a pass was made for a link. Older versions gave it the end of the link, which may have been extended. */
export function isLinkPass({ proof, end, nonce }: Token, secret: Secret): boolean {
  return secret.verifies(proof, "ring pass", [`${end}`, nonce]);
}

/** Whether a pass is valid. */
export function isPass(pass: Token, secret: Secret): boolean {
  return isValid(pass, secret, "ring pass");
}

/**
 * Whether a pass is a code, which works once, and not a link that shares a folder. A link has a key, and lasts for
 * days. The clock that has made a code may be ahead.
 */
export function isCode({ user, end }: Token): boolean {
  return user === undefined || end - Date.now() / 1000 <= 2 * codeSeconds;
}

/** A new nonce. */
export function makeNonce(): string {
  return randomBytes(16).toString("hex");
}

/** A new nonce for the tokens of a login that is stored under this ID. */
export function makeStoredNonce(id: string): string {
  return (storedMark + id + makeNonce()).slice(0, 32);
}

/** The ID under which the login of a token is stored; `undefined` if it is not stored. */
export function loginIdOf({ nonce }: Pick<Token, "nonce">): string | undefined {
  if (!nonce.startsWith(storedMark)) return undefined;
  return nonce.slice(storedMark.length, storedMark.length + loginIdDigits);
}

/** The ID of the computer with which a token is revoked, if there is one. */
export function computerOf({ nonce }: Pick<Token, "nonce">): string | undefined {
  return nonce.slice(32) || undefined;
}

/** Splits a token into its parts; `undefined` if the text is no token. */
export function decodeToken(text: string): Token | undefined {
  const [, user, end, nonce = "", proof = ""] =
    /^(?:([\w-]+):)?([0-9]{1,12})\.([0-9a-f]{32}|[0-9a-f]{48})\.([0-9a-f]{64})$/.exec(text) ?? [];
  if (end === undefined) return undefined;
  return { ...(user !== undefined && { user }), end: Number(end), nonce, proof };
}

/** Each kind of session has its own purpose, so that none passes for another. */
function purposeOf(session: Pick<Session, "origin" | "nonce">): Purpose {
  if (session.origin === "page") return "ring page session";
  return loginIdOf(session) === undefined ? "ring session" : "ring stored session";
}

function makeToken(
  secret: Secret,
  { purpose, seconds, nonce }: { purpose: Purpose; seconds: number; nonce: string },
): string {
  const end = String(Math.floor(Date.now() / 1000) + seconds);
  const user = secret.user === undefined ? "" : `${secret.user}:`;
  return `${user}${end}.${nonce}.${secret.prove(purpose, [end, nonce])}`;
}

function isValid(token: Token | undefined, secret: Secret, purpose: Purpose): boolean {
  if (token === undefined || token.end * 1000 <= Date.now()) return false;
  return secret.verifies(token.proof, purpose, [String(token.end), token.nonce]);
}

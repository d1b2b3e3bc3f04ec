/**
 * The login mark: a cookie that says that a browser has used the page with a login. It permits nothing.
 *
 * The cookie of a session disappears when it expires. Without the mark, an owner who has once opened a link would then
 * look like its guest. The page sets the mark, so that existing logins get it, too.
 */
import type { WebRequest } from "../http/request.ts";

/** `out` after the user has chosen "Log out": the page then does not ask for a login by itself. */
export type LoginMark = "in" | "out";

/** How long the mark lasts, in seconds. Browsers keep no cookie longer. */
const markSeconds = 400 * 24 * 3600;

/** The mark in the cookies of a request. */
export function loginMarkOf(request: WebRequest): LoginMark | undefined {
  const cookies = request.headers.cookie?.split(/; */);
  return (["in", "out"] as const).find((mark) => cookies?.includes(cookieOf(request, mark)));
}

/** A `Set-Cookie` with a mark. */
export function setLoginMark(request: WebRequest, mark: LoginMark): string {
  return `${cookieOf(request, mark)}; Max-Age=${markSeconds}; Path=/; HttpOnly; SameSite=Lax`;
}

/** The name has the port, as browsers send a cookie to all rings on a host. */
function cookieOf({ headers: { host = "" } }: WebRequest, mark: LoginMark): string {
  return `ring_login${/:(\d+)$/.exec(host)?.[1] ?? ""}=${mark}`;
}

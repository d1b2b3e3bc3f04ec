/**
 * The files in which a ring stores the logins of browsers, and where these count (`lib/web/auth/logins.ts`).
 */
import { ignoring } from "../../runtime/errors.ts";
import { objectOf, readCount, textUpTo } from "../field.ts";
import { ProtocolError } from "../wire/protocol_error.ts";

const readText = textUpTo(Infinity);

/** A browser that has logged in with the ring's secret, or with a key. */
export type StoredLogin = ReturnType<typeof readLogin>;
const readLogin = objectOf({
  id: readText,
  /** The browser and its system, such as `Firefox on Android`. */
  browser: readText,
  /** The IP address from which it has logged in. */
  client: readText,
  /** When the login began, and when it expires, in milliseconds since 1970. */
  since: readCount,
  until: readCount,
}, {
  /** The name of the key; absent for the ring's secret. */
  user: readText,
  /** The ID of the computer with which it is revoked. */
  computer: readText,
});

/** How many hexadecimal digits the ID of a login has. */
export const loginIdDigits = 10;

/** Whether a text has the form of an ID of a login. */
export function isLoginId(text: string): boolean {
  return text.length === loginIdDigits && /^[0-9a-f]+$/.test(text);
}

/** The content of the file of a login. */
export function encodeLogin(login: StoredLogin): Uint8Array<ArrayBuffer> {
  return new TextEncoder().encode(`${JSON.stringify({ version: 1, ...login })}\n`);
}

/** Reads the file of a login; `undefined` if it is damaged. */
export function decodeLogin(text: string): StoredLogin | undefined {
  return ignoring([SyntaxError, ProtocolError], () => readLogin(JSON.parse(text), "the login"));
}

/** The logins that still work, the oldest first. `hasKey` returns whether the ring still has a key. */
export function currentLogins(logins: readonly StoredLogin[], hasKey: (name: string) => boolean): StoredLogin[] {
  return logins.filter(({ user, until }) => until > Date.now() && (user === undefined || hasKey(user))).sort((a, b) =>
    a.since - b.since
  );
}

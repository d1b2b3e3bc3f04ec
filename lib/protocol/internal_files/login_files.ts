/**
 * The files in which a ring stores the logins of browsers, and where these count (`lib/web/auth/logins.ts`).
 */
import { parseFields } from "../wire/frame.ts";

/** A browser that has logged in with the ring's secret, or with a key. */
export interface StoredLogin {
  readonly id: string;
  /** The name of the key; absent for the ring's secret. */
  readonly user?: string;
  /** The ID of the computer with which it ends. */
  readonly computer?: string;
  /** The browser and its system, such as `Firefox on Android`. */
  readonly browser: string;
  /** The IP address from which it has logged in. */
  readonly client: string;
  /** When the login began, and when it ends by itself, in milliseconds since 1970. */
  readonly since: number;
  readonly until: number;
}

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
  const { id, user, computer, browser, client, since, until } = parseFields(text);
  const isValid = typeof id === "string" && typeof browser === "string" &&
    typeof client === "string" && typeof since === "number" && typeof until === "number";
  if (!isValid) return undefined;
  return {
    id,
    ...(typeof user === "string" && { user }),
    ...(typeof computer === "string" && { computer }),
    browser,
    client,
    since,
    until,
  };
}

/** The logins that still work, the oldest first. `hasKey` returns whether the ring still has a key. */
export function currentLogins(logins: readonly StoredLogin[], hasKey: (name: string) => boolean): StoredLogin[] {
  return logins.filter(({ user, until }) => until > Date.now() && (user === undefined || hasKey(user))).sort((a, b) =>
    a.since - b.since
  );
}

/**
 * Basic authentication (RFC 7617): the names and passwords that give visitors access to a part of a site. Only hashes
 * of them are kept.
 */
import { Buffer, isUtf8 } from "node:buffer";
import { hash, timingSafeEqual } from "node:crypto";

/** The access to a file. Clients with the ring's secret always have it. */
export interface Protection {
  /** The path of the rule that protects the file. */
  readonly path: string;
  /** That path from the top of the site, if the rule is in the `_headers` of another folder. */
  readonly realm?: string;
  /**
   * The decoded path of a folder, if the rule names only that, as `/staff/` does. Such a rule protects the files in the
   * folder that would be public without it. It gives way to every other password, and opens no private file.
   */
  readonly fallbackIn?: string;
  /** The SHA-256 of each `name:password`; none if only the secret gives access. */
  readonly users: readonly string[];
  /** Whether the site also sets `Cache-Control` for the file. */
  readonly setsCaching: boolean;
}

/**
 * Reads pairs such as `ada:secret grace:hopper`; `undefined` if one is not valid, as it may be the end of a password
 * with a space. Leaves out a pair that was not in UTF-8: some of its letters are lost.
 */
export function parseUsers(text: string): readonly string[] | undefined {
  const pairs = text.trim().split(/\s+/);
  const areValid = pairs.every((pair) => /^[^:\p{C}]+:\P{C}+$/u.test(pair));
  return areValid ? pairs.filter((pair) => !pair.includes("\ufffd")).map(hashOf) : undefined;
}

/** Whether an `Authorization` field has one of the pairs; compares in constant time. */
export function hasUser({ users }: Pick<Protection, "users">, authorization: string): boolean {
  const given = Buffer.from(hashOf(pairIn(authorization) ?? ""));
  return users.filter((user) => timingSafeEqual(Buffer.from(user), given)).length > 0;
}

/** The name and the password in an `Authorization` field, as `name:password`. */
export function pairIn(authorization: string): string | undefined {
  const [, text = ""] = /^Basic +([\x21-\x7e]+) *$/i.exec(authorization) ?? [];
  const bytes = Buffer.from(text, "base64");
  // Some clients, such as Python's requests, ignore the charset that the server asks for.
  const pair = bytes.toString(isUtf8(bytes) ? "utf8" : "latin1");
  return pair.includes(":") ? pair : undefined;
}

/** The user in an `Authorization` field; `undefined` for a bearer token, which has none. */
export function userIn(authorization: string): string | undefined {
  return pairIn(authorization)?.split(":", 1)[0];
}

/** The secret in an `Authorization` field: a bearer token, or the password of any user. */
export function secretIn(authorization = ""): string | undefined {
  const [, token] = /^Bearer +([\x21-\x7e]+) *$/i.exec(authorization) ?? [];
  const pair = pairIn(authorization);
  return token ?? pair?.slice(pair.indexOf(":") + 1);
}

function hashOf(pair: string): string {
  return hash("sha256", pair.normalize(), "hex");
}

/** The folder that a rule such as `/members/*` in a `_headers` protects. A rule for one path protects only the file. */
export function protectedPath(
  { path, fallbackIn }: Protection,
  { name, folder }: { name: string; folder: string },
): string {
  if (fallbackIn !== undefined) return folder + fallbackIn.slice(1);
  const decoded = decodeURI(path);
  const [start = ""] = decoded.split(/\*|(?<=\/):/, 1);
  return start === decoded ? name : name.slice(0, folder.length + start.lastIndexOf("/"));
}

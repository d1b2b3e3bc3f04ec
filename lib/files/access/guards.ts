/** Guards: what protects a file, and where. These functions decide among the `_headers` that they are given. */
import type { Readers } from "../../protocol/requests.ts";
import type { SiteHeaders } from "../site/site_headers.ts";
import { andThen, type Problem } from "../problem.ts";
import { headersName, indexName } from "../../protocol/records/name.ts";
import { protectedPath, type Protection } from "../site/basic_auth.ts";

/** How deeply the folder of a site can be nested. To check a path with thousands of folders would take too long. */
const siteDepthMax = 16;

/** That file, and the copies beside it, such as `_headers~`, `._headers.swp` and `Copy of _headers`. */
const headersOrCopy = /^\/(?:[^/]*[ .#])?_headers(?![a-z])[^/]*$/;

/** The protection of a `_headers` with passwords: only the ring's secret gives access. */
export const secretOnly: Protection = { path: `/${headersName}`, users: [], setsCaching: false };

/** The protection of a site whose `_headers` has passwords that protect nothing. */
export const siteClosed: Protection = { ...secretOnly, path: "/*" };

/** Refuses requests for files that might need a password. */
export const unreadable: Problem = {
  status: 503,
  detail: `The passwords of this site, in ${headersName}, cannot be read now; try again`,
};

/** The passwords of a file, or the reason why the server cannot find them now; `undefined` if everybody may read it. */
export type FoundProtection = Protection | Problem | undefined;

export type FoundHeaders = SiteHeaders | Problem | undefined;

/** The location of a file in a site: the folder of the site, and the path in it, which begins with a slash. */
export interface Place {
  readonly folder: string;
  readonly path: string;
}

/** The protection of a file, and its location. */
export interface Guard {
  readonly protection: Protection | Problem;
  /** The file itself, or the folder that is protected, with a slash at its end; empty for all files. */
  readonly place: string;
  /** The folder of the `_headers` that has the rule; empty if that is the site's, and the file is outside the site. */
  readonly site?: string;
  /** The private file or folder, if there is one; also if passwords open it. */
  readonly closed?: string;
  /** Present if the file is the start page of the folder `site`, but lies beside it ({@linkcode searchBeside}). */
  readonly isBeside?: true;
}

export type FoundGuard = Guard | undefined | Promise<Guard | undefined>;

/** The passwords for a path in a `_headers`. */
export function protectionIn(
  headers: FoundHeaders,
  path: string,
  { isRepaired }: { readonly isRepaired?: boolean | undefined } = {},
): FoundProtection {
  // A compressed copy may have passwords that the `_headers` beside it no longer has.
  if (path === `/${headersName}.gz` || path === `/${headersName}.br`) return secretOnly;
  if (headers === undefined || "detail" in headers) return headers;
  if (headers.flaw !== undefined && !isRepaired) return siteClosed;
  return headers.hasPasswords && headersOrCopy.test(path) ? secretOnly : headers.protectionOf(path);
}

/** The readers of the files behind a guard. */
export function readersAt(guard: Guard): Readers {
  const { place, closed } = guard;
  const users = usersOf(guard);
  // Passwords that cannot be read stay in force when the folder is opened.
  return closed === undefined || "detail" in guard.protection
    ? { users, place }
    : { users, place: closed, isPrivate: true };
}

/**
 * Finds what protects a file by rules that are not those of a ring. `closed` is its nearest private folder.
 * `site` is the site folder, if its passwords count last for this file in another one.
 */
export function guardAmong(
  name: string,
  { headersIn, closed, site }: {
    readonly headersIn: (folder: string) => SiteHeaders | "damaged" | undefined;
    readonly closed: string | undefined;
    readonly site?: string | undefined;
  },
): Guard | undefined {
  const headersAt = (folder: string) => {
    const headers = headersIn(folder);
    return headers === "damaged" ? unreadable : headers;
  };
  const find = ({ folder, path }: Place) => protectionIn(headersAt(folder), path);
  const findAtSite = ({ folder, path }: Place) => folder === "" && site ? find({ folder: site, path }) : undefined;
  const [own, atSite] = [search(name, find), search(name, findAtSite)];
  const inherited = atSite && site ? { ...atSite, site } : undefined;
  const found = [own, inherited].find((guard) => guard && fallbackOf(guard.protection) === undefined) ?? own ??
    inherited;
  return nearer(found ?? searchBeside(name, { find, headersIn: headersAt }), closed);
}

/** The folder whose start page a file may be: `members/` for `members.html`, as Astro and Next write it. */
export function folderBeside(name: string): string | undefined {
  const end = /(?<=[^/])\.html(?:\.br|\.gz)?$/.exec(name);
  return end === null ? undefined : `${name.slice(0, end.index)}/`;
}

/** The reverse of {@linkcode folderBeside}. The names of the page's compressed copies begin with the result. */
export function pageBeside(folder: string): string {
  return `${folder.slice(0, -1)}.html`;
}

/** The path that such a page has for the `_headers` in its folder. */
export const startPagePath = `/${indexName}`;

/** How a search finds the passwords of a path, and the `_headers` of a folder. */
interface Lookup<Later = never> {
  readonly find: (place: Place) => FoundProtection | (Later & Promise<FoundProtection>);
  readonly headersIn: (folder: string) => FoundHeaders | (Later & Promise<FoundHeaders>);
}

/**
 * Finds the passwords of `members/index.html` in `members/_headers` for `members.html`, unless a rule names that page
 * with `! Basic-Auth`. Only for a page that has no other passwords: these logins must not open it.
 */
export function searchBeside(name: string, lookup: Lookup): Guard | undefined;
export function searchBeside(name: string, lookup: Lookup<unknown>): FoundGuard;
export function searchBeside(name: string, { find, headersIn }: Lookup<unknown>): FoundGuard {
  const site = folderBeside(name);
  if (site === undefined) return undefined;
  const findNaming = ({ folder, path }: Place) =>
    andThen(headersIn(folder), (headers) => {
      const rule = headers === undefined || "detail" in headers ? undefined : headers.exceptionFor(path);
      return rule?.path.includes("*") ? undefined : rule;
    });
  return andThen(find({ folder: site, path: startPagePath }), (found) => {
    if (found === undefined) return undefined;
    const protection = "detail" in found ? found : { ...found, fallbackIn: "/", setsCaching: false };
    const guard: Guard = { protection, place: name, site, isBeside: true };
    return andThen(search(name, findNaming), (naming) => naming === undefined ? guard : undefined);
  });
}

/** The users who get past a guard with a password. */
export function usersOf({ protection }: Guard): readonly string[] {
  return "detail" in protection ? [] : protection.users;
}

/** The guard that lets only those in whom both guards let in. */
export function bothOf(a: Guard | undefined, b: Guard | undefined): Guard | undefined {
  if (a === undefined || b === undefined || "detail" in a.protection) return a ?? b;
  if ("detail" in b.protection) return b;
  return { ...a, protection: { ...a.protection, users: usersOf(a).filter((user) => usersOf(b).includes(user)) } };
}

/**
 * Whether a file's password also opens its private path. It does only if that is a folder, and the password is for the
 * same folder or a part of it.
 */
export function opens(password: Guard, closed: string): boolean {
  const isFolder = closed === "" || closed.endsWith("/");
  return isFolder && password.place.length >= closed.length && fallbackOf(password.protection) === undefined;
}

/** The `fallbackIn` of a protection. */
export function fallbackOf(protection: FoundProtection): string | undefined {
  return protection && "fallbackIn" in protection ? protection.fallbackIn : undefined;
}

/** Goes on with the `next` search unless the `first` one has found a guard that is more than a fallback. */
export function orElse(first: FoundGuard, next: () => FoundGuard): FoundGuard {
  return andThen(first, (guard) => {
    if (guard === undefined) return next();
    if (fallbackOf(guard.protection) === undefined) return guard;
    return andThen(next(), (other) => other && fallbackOf(other.protection) === undefined ? other : guard);
  });
}

/** Decides between the passwords for a path, and the permission `private` of a path. */
export function nearer(password: Guard | undefined, place: string | Problem | undefined): Guard | undefined {
  if (typeof place === "object") return { protection: place, place: "" };
  if (place === undefined) return password;
  const decides = password !== undefined && (opens(password, place) || "detail" in password.protection);
  return { ...(decides ? password : { protection: secretOnly, place }), closed: place };
}

/** Searches all sites that a file can be in, from the innermost folder upwards. */
export function search(name: string, find: (place: Place) => FoundProtection): Guard | undefined;
export function search(name: string, find: (place: Place) => FoundProtection | Promise<FoundProtection>): FoundGuard;
export function search(name: string, find: (place: Place) => FoundProtection | Promise<FoundProtection>): FoundGuard {
  let end = -1;
  for (let depth = 0; depth < siteDepthMax; depth++) {
    const next = name.indexOf("/", end + 1);
    if (next === -1) break;
    end = next;
  }
  const searchFrom = (end: number): FoundGuard => {
    const folder = name.slice(0, end + 1);
    return andThen(find({ folder, path: `/${name.slice(end + 1)}` }), (protection) => {
      const guard = protection &&
        {
          protection,
          place: "detail" in protection ? folder : protectedPath(protection, { name, folder }),
          site: folder,
        };
      return end === -1 ? guard : orElse(guard, () => searchFrom(name.lastIndexOf("/", end - 1)));
    });
  };
  return searchFrom(end);
}

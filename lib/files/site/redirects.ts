/**
 * Redirects: the file `_redirects` of a site, in the syntax that Netlify and Cloudflare Pages share.
 *
 *     /old          /new                   301
 *     /blog/:year/* /archive/:year/:splat
 *     /app/*        /app/index.html        200
 *
 * A redirect tells the browser another address. With the status 200 or 404, the visitor gets another file at the same
 * address. A rule applies only if there is no file at its path, unless it has a `!` after its status.
 *
 * `/a /a/ 301` applies to `/a`, but not to `/a/`: the browser would go round for ever. For the same reason, a rule that
 * only adds or removes the slash never replaces a file: that redirects to its own address.
 */
import { decomposed, type Name, toName } from "../../protocol/records/name.ts";
import { isInvalidText } from "../../runtime/text.ts";
import {
  type Captures,
  fillIn,
  type LineProblem,
  type Match,
  notUtf8,
  PathTable,
  placeholdersIn,
  readLines,
  withoutSlash,
} from "./path_table.ts";

/** The name of the file, in the folder of a site. */
export const redirectsName = "_redirects";

/** The result of a rule for a request. */
export interface Redirect {
  /** 200 and 404 send the file at `location`; the others redirect. */
  readonly status: number;
  /** A path or a URL, percent-encoded. */
  readonly location: string;
  /** Whether it also replaces a file that exists. */
  readonly isForced: boolean;
  /** Whether the location is the requested path, but for the slash at its end. */
  readonly isOnlySlash?: boolean;
}

/** The status of a rule without one: a temporary redirect, which browsers do not cache. */
const statusDefault = 302;

/** The longest line, in characters. Servers and proxies refuse longer addresses. */
const lineLengthMax = 16_384;

/** How many rules a file has at most: those for one path, and those with `:name` or `*`. */
const plainRedirectsMax = 50_000;
const patternRedirectsMax = 5000;

const redirecting: readonly number[] = [301, 302, 303, 307, 308];
const rewriting: readonly number[] = [200, 404];

/** The rules of a site. */
export class Redirects {
  readonly #table = new PathTable<Redirect>({ plainMax: plainRedirectsMax, patternsMax: patternRedirectsMax });
  /** The lines that cannot be used. */
  readonly problems: readonly LineProblem[];
  /** Whether a rule may replace a file that exists. */
  readonly areForced: boolean;

  constructor(text: string) {
    const problems: LineProblem[] = [];
    let areForced = false;
    for (const { line, text: rule } of readLines(text)) {
      const parsed = parseRule(rule);
      const reason = typeof parsed === "string" ? parsed : this.#table.add(parsed.from, parsed);
      if (reason !== undefined) problems.push({ line, reason });
      else if (typeof parsed === "object") areForced ||= parsed.isForced;
    }
    this.problems = problems;
    this.areForced = areForced;
  }

  /** Why rules are left out because of their number; `undefined` if none is. */
  get overflow(): string | undefined {
    return this.#table.overflow;
  }

  /**
   * The result of the first rule for a decoded path that does not redirect to the same path. `sent` is that path as the
   * client has sent it.
   */
  find(asked: string, sent?: string): Redirect | undefined {
    const path = toName(asked);
    for (const match of this.#table.match(path)) {
      const { rule } = match;
      // Two slashes would begin the name of another host, which the author of a link could choose (open redirect). At
      // the end, `/a/* /a/:splat/` would add one each time.
      const location = locationOf(match, { path, sent }).replace(/^\/{2,}|(?<!\/)\/{2,}(?=[?#]|$)/g, "/");
      const to = isRedirect(rule) ? pathIn(location) : undefined;
      if (path === to) continue;
      const isOnlySlash = to !== undefined && withoutSlash(path) === withoutSlash(to);
      return { ...rule, location, ...isOnlySlash && { isOnlySlash, isForced: false } };
    }
    return undefined;
  }
}

/** Whether a rule redirects to another address, rather than sending another file at the same address. */
export function isRedirect({ status }: Pick<Redirect, "status">): boolean {
  return !rewriting.includes(status);
}

/** The destination of a rule. A redirect copies the path as it was sent: another host may tell `%2F` from `/`. */
function locationOf(match: Match<Redirect>, { path, sent }: { path: Name; sent: string | undefined }): string {
  const { rule, captures, spans } = match;
  const copied = spans && sent !== undefined && isRedirect(rule) ? capturesAsSent(spans, { path, sent }) : undefined;
  if (copied === undefined) return fillIn(rule.location, captures);
  // In the host and in the query, characters such as `@` and `&` would get another meaning.
  const [, host = "", to = "", query = "", fragment = ""] =
    /^(\w+:\/\/[^/?#]*)?([^?#]*)([^#]*)(.*)$/.exec(rule.location) ?? [];
  // A header field has only visible ASCII, and browsers read a backslash as a slash.
  const copy = (text: string) => fillIn(text, copied, (part) => part.replace(/[^!-~]+|\\/g, encodeURIComponent));
  return fillIn(host, captures) + copy(to) + fillIn(query, captures) + copy(fragment);
}

/** One character of a path as it was sent. The group has an empty or `.` segment, which the decoded path lacks. */
const sentCharacter = /(?<=\/|%2f)((?:\.|%2e)?(?:\/|%2f|$))|%[c-f].(?:%[89ab].)+|%..|./gisu;

/** Finds the captures of a decoded path in the path that was sent; `undefined` if that is another path. */
function capturesAsSent(
  spans: NonNullable<Match<Redirect>["spans"]>,
  { path, sent }: { path: Name; sent: string },
): Captures | undefined {
  if (pathIn(sent) !== path) return undefined;
  // For each position in the decomposed path, where it is in `sent`. Only that form can be counted character by character.
  const offsets = [0];
  for (const { 0: text, 1: skipped, index } of sent.matchAll(sentCharacter)) {
    const length = skipped === undefined ? decomposed(decodeURIComponent(text)).length : 0;
    for (let count = 0; count < length; count++) offsets.push(index + text.length);
  }
  offsets[offsets.length - 1] = sent.length;
  const offsetOf = (at: number) => offsets[decomposed(path.slice(0, at)).length];
  return Object.fromEntries(
    Object.entries(spans).map(([name, [start, end] = [0, 0]]) => {
      const text = sent.slice(offsetOf(start), offsetOf(end));
      // `:name` is one segment, without the skipped ones around it.
      return [name, name === "splat" ? text : text.split("/").find((part) => part !== "" && part !== ".") ?? ""];
    }),
  );
}

/** The decoded path in a location, without empty and `.` segments; `undefined` if it cannot be decoded. */
function pathIn(location: string): string | undefined {
  const [path = ""] = location.split(/[?#]/, 1);
  try {
    return toName(decodeURIComponent(path)).replace(/(?<=\/)\.?(?:\/|$)/g, "");
  } catch {
    return undefined;
  }
}

/** Returns a sentence if the rule cannot be used. */
function parseRule(rule: string): (Redirect & { readonly from: string }) | string {
  if (isInvalidText(rule)) return notUtf8;
  if (rule.length > lineLengthMax) return `it is longer than ${lineLengthMax} characters`;
  const words = rule.split(/\s+/);
  const comment = words.findIndex((word) => word.startsWith("#"));
  const [from = "", ...others] = comment === -1 ? words : words.slice(0, comment);
  const [to = "", code = String(statusDefault), ...conditions] = others;
  if (/^[\w-]+=/.test(to)) return `rules for a query (${to}) are not supported`;
  const condition = [code, ...conditions].find((word) => word.includes("="));
  if (condition !== undefined) return `the condition ${condition} is not supported`;
  if (to === "" || /^\d{3}!?$/.test(to)) return "the destination is missing";
  const isUrl = /^https?:\/\/[^/]/i.test(to);
  if (!isUrl && !/^\/(?![/\\])/.test(to)) return "the destination has to begin with / or https://";
  const [, digits, force] = /^(\d{3})(!?)$/.exec(code) ?? [];
  const status = Number(digits);
  if (![...redirecting, ...rewriting].includes(status) || conditions.length > 0) {
    const wrong = [code, ...conditions].join(" ");
    return `the status ${wrong} is not supported; use ${redirecting.join(", ")}, 200 or 404`;
  }
  if (isUrl && rewriting.includes(status)) {
    return "files of other servers cannot be sent (proxying)";
  }
  const captured = from.replace("*", ":splat");
  const known = placeholdersIn(from);
  const unknown = to.match(/(?<=\/):[A-Za-z]\w*/g)?.find((name) => !known.has(name));
  if (unknown !== undefined) return `${unknown} is not in the path`;
  const [path = ""] = to.split(/[?#]/, 1);
  if (path === captured && redirecting.includes(status)) return "it redirects to itself";
  const location = to.replace(/[^\x21-\x7e]+/g, encodeURIComponent);
  return { from, location, status, isForced: force === "!" };
}

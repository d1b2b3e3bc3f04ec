/**
 * Path tables: rules by path, as the files `_headers` and `_redirects` of a site have them.
 *
 * - `/a/b` is one path. Every rule applies with and without a slash at the end of the path.
 * - `:name` stands for one segment: `/blog/:year`.
 * - `*` stands for any text: `/blog/*`, `/*.html`. It is called `:splat`.
 *
 * Rules for one path are found in a map. The others are in a tree of their first segments, so a request tries only the
 * patterns that begin like its path.
 */

import { encodeReference, quotePath, toName } from "../../protocol/records/name.ts";
import { numberText } from "../../runtime/counts.ts";

/** How many rules a table has at most: those for one path, and those with `:name` or `*`. */
export interface RuleLimits {
  readonly plainMax: number;
  readonly patternsMax: number;
}

/** How many segments of a pattern decide its place in the tree. */
const branchDepthMax = 8;

/** The longest path of a rule, in characters: more than the longest name has when it is percent-encoded. */
const pathLengthMax = 4096;

/** The parts of a path that `:name` and `*` have matched. */
export type Captures = Readonly<Record<string, string>>;

/** Replaces `:name` and `:splat` in a text by what they have matched, percent-encoded. Other names stay. */
export function fillIn(text: string, captures: Captures, encode = encodeReference): string {
  return text.replace(/:([A-Za-z]\w*)/g, (text, name: string) => {
    const isKnown = Object.hasOwn(captures, name);
    return isKnown ? encode(captures[name] ?? "") : text;
  });
}

/** The placeholders that the path of a rule defines, such as `:year` and `:splat`. */
export function placeholdersIn(path: string): ReadonlySet<string> {
  return new Set(path.match(/:[A-Za-z]\w*|\*/g)?.map((name) => name === "*" ? ":splat" : name));
}

interface Entry<Rule> {
  readonly rule: Rule;
  readonly order: number;
}

/** The patterns whose whole segments before `*` are the same, and those that have more. */
interface Branch<Rule> {
  readonly entries: (Entry<Rule> & Pattern)[];
  /** By the next segment; {@linkcode anySegment} for `:name`. */
  next?: Map<string, Branch<Rule>>;
}

/** No segment has a slash. */
const anySegment = "/";

/** A path with `:name` or `*`, and the keys of its branch. */
interface Pattern {
  readonly pattern: RegExp;
  readonly keys: readonly string[];
  /** The text after `*`. A search for it is much faster than the pattern. */
  readonly tail: string;
}

/** A rule, and what it has matched. */
export interface Match<Rule> {
  readonly rule: Rule;
  readonly captures: Captures;
  /** Where each capture begins and ends in the path, in its composed form. */
  readonly spans?: Readonly<Record<string, readonly [number, number] | undefined>> | undefined;
}

/** The rules of one file, in their order. */
export class PathTable<Rule> {
  readonly #plain = new Map<string, Entry<Rule>[]>();
  readonly #patterns: Branch<Rule> = { entries: [] };
  readonly #limits: RuleLimits;
  #plainCount = 0;
  #patternCount = 0;
  /** Why it has left out a rule because of its limits; `undefined` if it has not. */
  overflow: string | undefined;

  constructor(limits: RuleLimits) {
    this.#limits = limits;
  }

  /**
   * Adds a rule. Returns a sentence that says why it cannot be used, or `undefined`.
   *
   * @param options.withBelow Whether a path with `:name` or `*` also matches everything below its matches.
   */
  add(path: string, rule: Rule, { withBelow = false } = {}): string | undefined {
    const parsed = parsePath(path, withBelow);
    const order = this.#plainCount + this.#patternCount;
    const { plainMax, patternsMax } = this.#limits;
    if (typeof parsed === "string") {
      if (this.#plainCount === plainMax) return this.overflow = `there are more than ${numberText(plainMax)} rules`;
      this.#plainCount++;
      this.#plain.getOrInsert(parsed, []).push({ rule, order });
      return undefined;
    }
    if ("problem" in parsed) return parsed.problem;
    if (this.#patternCount === patternsMax) {
      return this.overflow = `there are more than ${numberText(patternsMax)} rules with * or :name`;
    }
    this.#patternCount++;
    let branch = this.#patterns;
    for (const key of parsed.keys) branch = (branch.next ??= new Map()).getOrInsert(key, { entries: [] });
    branch.entries.push({ rule, order, ...parsed });
    return undefined;
  }

  /** The rules for a decoded path, in their order. */
  match(asked: string): readonly Match<Rule>[] {
    // Clients may use another form of Unicode than the file with the rules.
    const path = toName(asked);
    const found: (Match<Rule> & { readonly order: number })[] = [];
    for (const { rule, order } of this.#plain.get(withoutSlash(path)) ?? []) {
      found.push({ rule, order, captures: {} });
    }
    const search = ({ entries, next }: Branch<Rule>, start: number) => {
      for (const { rule, order, pattern, tail } of entries) {
        if (!path.includes(tail)) continue;
        const { groups, indices } = pattern.exec(path) ?? {};
        if (groups !== undefined) found.push({ rule, order, captures: groups, spans: indices?.groups });
      }
      if (next === undefined || start > path.length) return;
      const slash = path.indexOf("/", start);
      const end = slash === -1 ? path.length : slash;
      for (const branch of [next.get(path.slice(start, end)), next.get(anySegment)]) {
        if (branch) search(branch, end + 1);
      }
    };
    search(this.#patterns, 1);
    return found.sort((one, other) => one.order - other.order);
  }
}

/**
 * Returns a pattern for a path with `:name` or `*`, and the decoded text of any other path. Returns a problem if the
 * path cannot be used.
 */
function parsePath(path: string, withBelow: boolean): Pattern | string | { readonly problem: string } {
  const problem = problemOf(path);
  if (problem !== undefined) return { problem };
  let decoded: string;
  try {
    // An encoded `*` or `:` stands for the character itself.
    decoded = toName(decodeURIComponent(withoutSlash(path).replace(/%(?=2a|3a)/gi, "%25")));
  } catch {
    return { problem: "the path is not percent-encoded UTF-8" };
  }
  if (!/\*|\/:[A-Za-z]/.test(decoded)) return unescapeMarks(decoded);
  // Text and placeholders alternate.
  const parts = decoded.split(/(\/\*$|\*|(?<=\/):\w+)/);
  const names = new Set<string>();
  let source = "";
  for (const [index, part] of parts.entries()) {
    if (index % 2 === 0) {
      if (part.startsWith(":") || (part.endsWith(":") && index === parts.length - 1)) return { problem: strayColon };
      source += RegExp.escape(unescapeMarks(part));
      continue;
    }
    const name = part.startsWith(":") ? part.slice(1) : "splat";
    if (/^\d/.test(name)) return { problem: ":name has to begin with a letter" };
    if (names.has(name)) return { problem: `:${name} appears twice${name === "splat" ? ", as * has that name" : ""}` };
    names.add(name);
    source += part === "/*" ? "(?:/(?<splat>.*))?" : part === "*" ? "(?<splat>.*)" : `(?<${name}>[^/]+)`;
  }
  const keys = decoded.replace(/\/[^/]*\*.*/s, "").split("/").slice(1, branchDepthMax + 1).map((segment) =>
    segment.startsWith(":") ? anySegment : unescapeMarks(segment)
  );
  const tail = decoded.includes("*") ? unescapeMarks(parts.at(-1) ?? "") : "";
  if (withBelow) return { keys, tail, pattern: new RegExp(`^${source}(?:/|$)`, "su") };
  // `/*.js` is meant for files, not for a folder such as `/next.js/`.
  return { keys, tail, pattern: new RegExp(`^${source}${/\*[^/]*$/.test(decoded) ? "" : "/?"}$`, "dsu") };
}

/** The error for a path such as `/*:`, which people write who know YAML. */
export const strayColon = "remove the colon from the path, or write %3A if the address really has one";

/** The error for a line that is not UTF-8. */
export const notUtf8 = "the file is not in UTF-8";

function problemOf(path: string): string | undefined {
  if (path.includes("\ufffd")) return notUtf8;
  if (path.length > pathLengthMax) return `the path is longer than ${pathLengthMax} characters`;
  if (/^https?:/i.test(path)) return "rules for one host name are not supported; begin with /";
  if (!path.startsWith("/")) return "the path has to begin with /";
  if (path.includes("?")) return "rules for a query are not supported";
  if (/^\/_ring(?:\/|$)/.test(path)) return "/_ring/ belongs to the ring itself";
  // A regular expression with several `*` could be slow.
  if (/\*.*\*/.test(path)) return "there can only be one *";
  if (/\*.*\/:[A-Za-z]/.test(path)) return ":name cannot come after *";
  const names: readonly string[] = path.match(/:[A-Za-z]\w*/g) ?? [];
  const parts = new Set(path.split("/"));
  return names.every((name) => parts.has(name)) ? undefined : ":name has to be a whole part between slashes";
}

function unescapeMarks(text: string): string {
  return text.replace(/%2a/gi, "*").replace(/%3a/gi, ":");
}

/** The path in a rule for a file or a folder, whose name begins at the folder of the rules. */
export function rulePathOf(name: string): string {
  return `/${name.replace(/[%:?#\s]/g, encodeURIComponent).replaceAll("*", "%2A")}`;
}

/** The decoded path of a rule up to its first placeholder, without the slash at its beginning. */
export function fixedStartOf(path: string): string {
  const [start = ""] = path.split(/\*|(?<=\/):/, 1);
  return toName(decodeURIComponent(start.slice(1)));
}

/** A path without the slash at its end. */
export function withoutSlash(path: string): string {
  return path.length > 1 && path.endsWith("/") ? path.slice(0, -1) : path;
}

/** A line of a file that cannot be used. */
export interface LineProblem {
  /** Counted from 1. */
  readonly line: number;
  /** Why, as the end of a sentence. */
  readonly reason: string;
  /** Present if the rest of the line counts. */
  readonly isPartial?: true;
  /** Present if the whole line counts, but probably not as it was meant. */
  readonly isUsed?: true;
}

/** How many lines one sentence names, and how many sentences a file gets. */
const [namedLinesMax, sentencesMax] = [5, 20];

/** One sentence for each reason why lines of a file are ignored. */
export function describeIgnored(path: string, problems: readonly LineProblem[]): readonly string[] {
  const groups = [...Map.groupBy(problems, ({ reason }) => reason)];
  const rest = groups.splice(sentencesMax).flatMap(([, alike]) => alike);
  if (rest.length > 0) groups.push(["they have other mistakes", rest]);
  return groups.map(([reason, alike]) => {
    const start = alike[0]?.isUsed ? "Check" : `The servers will ignore${alike[0]?.isPartial ? " a part of" : ""}`;
    return `${start} ${linesText(alike)} of ${quotePath(path)}: ${reason}`;
  });
}

/** For example `line 3`, or `lines 1, 2, 3, 5, 8 and 79 more`. */
function linesText(problems: readonly LineProblem[]): string {
  const named = problems.slice(0, namedLinesMax).map(({ line }) => line);
  const more = problems.length - named.length;
  return `${named.length === 1 ? "line" : "lines"} ${named.join(", ")}${more === 0 ? "" : ` and ${more} more`}`;
}

/** The largest `_headers` or `_redirects`, in bytes: enough for 10,000 rules of 100 bytes. */
export const ruleBytesMax = 1024 * 1024;

/** The lines of a file that are neither empty nor comments, with their numbers. */
export function readLines(text: string): readonly { readonly line: number; readonly text: string }[] {
  return text.split(/\r\n|\n|\r/).map((text, index) => ({ line: index + 1, text: text.trim() }))
    .filter(({ text }) => text !== "" && !text.startsWith("#"));
}

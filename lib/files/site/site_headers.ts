/**
 * Site headers: the file `_headers` of a site, in the syntax that Netlify and Cloudflare Pages share.
 *
 *     /*
 *       X-Frame-Options: DENY
 *     /assets/*
 *       Cache-Control: public, max-age=31536000
 *       ! X-Frame-Options
 *
 * A file gets the fields of all rules for its path. If several rules set the same field, the longest path decides. `!`
 * removes a field that a shorter path has set. `:name` and `:splat` in a value stand for what the path has matched.
 *
 * `Content-Encoding` says that the files at a path are stored compressed (`lib/web/files/representation.ts`).
 *
 * `Basic-Auth` is not sent as a header field. It has the names and passwords of the users who may read the files below
 * a path, as on Netlify:
 *
 *     /members/*
 *       Basic-Auth: ada:secret grace:hopper
 *
 * Passwords for a path with a final slash, such as `/members/`, also protect the otherwise public files of that folder.
 *
 * If a line with passwords belongs to no path, nobody can know which files are protected. Servers refuse such a file
 * ({@linkcode headersProblem}). If the ring has one already, only the ring's secret gives access to its site.
 *
 * Servers also refuse passwords below a path with a final colon, such as `/members:`. But a stored file may have them.
 * Those passwords protect the path without the colon, and everything below it. The rule's other lines have no effect.
 */
import { toName } from "../../protocol/records/name.ts";
import { BoundedMap } from "../../runtime/bounded_map.ts";
import { decodeText } from "../../runtime/text.ts";
import type { ReplyFields } from "../problem.ts";
import { parseUsers, type Protection } from "./basic_auth.ts";
import { fillIn, type LineProblem, notUtf8, PathTable, placeholdersIn, readLines, strayColon } from "./path_table.ts";

/** For how many paths the header fields are kept, and how many characters the values of one path may have. */
const keptMax = 500;
const keptLengthMax = 4096;

/** How many rules a file has at most, as on Cloudflare Pages. */
const plainHeadersMax = 2000;
const patternHeadersMax = 100;
const limits = { plainMax: plainHeadersMax, patternsMax: patternHeadersMax };

/** The longest line, in characters. */
const lineLengthMax = 2000;

/** How deep a folder with a rule such as `/members/` can be. To check thousands of folders would take too long. */
const folderDepthMax = 64;

/** How often the values of a file may use `:name` and `:splat`. Each use adds up to a whole path to a reply. */
const placeholdersMax = 1000;
const tooManyPlaceholders = `the values use :name and :splat more than ${placeholdersMax} times`;

/** Fields that follow from the file and the connection. Another value would break them. */
const reserved: ReadonlySet<string> = new Set([
  ...["accept-ranges", "age", "allow", "alt-svc", "connection"],
  ...["content-length", "content-range", "date", "etag", "keep-alive", "last-modified"],
  ...["proxy-authenticate", "repr-digest", "te", "trailer", "transfer-encoding", "upgrade", "vary"],
  ...["www-authenticate"],
]);

/** Fields that this server does not support here, and why. */
const unsupported: ReadonlyMap<string, string> = new Map([
  ["location", "use _redirects"],
  ["set-cookie", "all visitors would get the same cookie"],
]);

/** The name `_headers`, and those that the file gets by mistake, for example from an editor that adds `.txt`. */
export const likeHeaders = /(?:^|\/)(?:_headers?(?:\.(?!(?:br|gz)$)\w+)*|\.?headers(?:\.txt)?)$/i;

interface Rule {
  readonly line: number;
  readonly path: string;
  /** With its comment, which may also be a part of a name. Passwords protect both paths. */
  readonly written: string;
  /** Whether it was written with a final colon. Then `path` is the path that was meant. */
  readonly hasColon: boolean;
  readonly placeholders: ReadonlySet<string>;
  /** Values by name; `undefined` for a field to remove. */
  readonly fields: Map<string, string | undefined>;
  /**
   * The users in its `Basic-Auth`, as in {@linkcode Protection}; `undefined` if everybody may read (`! Basic-Auth`).
   */
  users?: string[] | undefined;
}

/** The rules of a site. */
export class SiteHeaders {
  readonly #table = new PathTable<Rule>(limits);
  /** The rules with passwords, by `path` and by `written`. A single table would not have space for both. */
  readonly #protected = new PathTable<Rule>(limits);
  readonly #protectedAsWritten = new PathTable<Rule>(limits);
  /** The rules with a final colon. They protect, but exempt nothing. */
  readonly #withColon = new PathTable<Rule>(limits);
  /** The last results of `find`, by path. */
  readonly #found = new BoundedMap<string, ReplyFields>(keptMax);
  /** Whether a rule sets `Content-Encoding`. */
  readonly #hasCodings: boolean;
  /** Whether a rule with passwords has a final slash. */
  readonly #hasFolderRules: boolean;
  /** The paths of the rules that ask for a password. */
  readonly protectedPaths: readonly string[];
  /** The paths of the rules with `! Basic-Auth`. */
  readonly openPaths: readonly string[];
  /** The same rules with their users, as texts that can be compared. */
  readonly passwordRules: ReadonlySet<string>;
  /** The lines that cannot be used. */
  readonly problems: readonly LineProblem[];
  /** Whether the text may have passwords, also in comments and in lines that cannot be used. */
  readonly hasPasswords: boolean;
  /** Whether a rule sets or removes a header field. */
  readonly hasFields: boolean;
  /** The first line with passwords that protect nothing; `undefined` if there is none. */
  readonly flaw: LineProblem | undefined;
  /**
   * The first line with a public path that stands directly above a path with passwords, as if both shared them. Unlike
   * a `flaw`, it does not close a site that has the file already.
   */
  readonly stackedLine: number | undefined;
  /** The first line with `Basic-Auth` below a path with a final colon. It does not close a site either. */
  readonly belowColon: LineProblem | undefined;
  /** The line of the first path that asks for a password, but has no login that works. */
  readonly lockedLine: number | undefined;

  /** `text` comes from {@linkcode decodeText}. */
  constructor(text: string) {
    const problems: LineProblem[] = [];
    const flaws: LineProblem[] = [];
    // Text with NUL is invalid. It closes its folder only if it may have passwords: otherwise a site would go down.
    this.hasPasswords = /basic[\W_]?auth/i.test(text.replaceAll("\0", ""));
    if (this.hasPasswords && text.includes("\0")) flaws.push({ line: 1, reason: notUtf8 });
    const usable: Rule[] = [];
    let rule: Rule | undefined;
    let placeholders = 0;
    /** Why the next lines may be meant for a path that is not known. */
    let lost: string | undefined = noPath;
    for (const { line, text: content } of readLines(text)) {
      let reason: string | undefined;
      let isFlaw = false;
      if (/^(?:\/|https?:\/\/)/i.test(content)) {
        rule = ruleAt(line, content);
        lost = (rule.hasColon ? this.#withColon : this.#table).add(rule.path, rule, { withBelow: rule.hasColon });
        reason = rule.hasColon ? strayColon : lost;
        if (lost === undefined) usable.push(rule);
        isFlaw = /\sbasic[\W_]?auth\s*:/i.test(content);
        if (isFlaw) reason = "write the passwords into the next line";
      } else if (/^(?:!\s*)?basic[-_ ]?auth\b/i.test(content)) {
        isFlaw = lost !== undefined;
        reason = lost ?? (rule && this.#addUsers(rule, content));
        if (rule?.hasColon) this.belowColon ??= { line, reason: strayColon };
      } else {
        const uses = rule === undefined ? 0 : countPlaceholders(rule, content);
        const isTooMany = uses > 0 && (placeholders += uses) > placeholdersMax;
        reason = rule === undefined ? noPath : isTooMany ? tooManyPlaceholders : addField(rule, content);
        isFlaw = /^\W*basic[\W_]?auth/i.test(content);
        // The line may be a path without its slash.
        if (!/^(?:[\w-]+\s*:|!\s*[\w-]+$)/.test(content)) lost ??= `line ${line} is not a path`;
      }
      if (reason === undefined) continue;
      problems.push({
        line,
        reason,
        ...(reason === lostLetters && { isPartial: true }),
        ...(reason === quotedPair && { isUsed: true }),
      });
      if (isFlaw) flaws.push({ line, reason });
    }
    this.protectedPaths = usable.filter(({ users }) => users !== undefined).map(({ path }) => path);
    this.openPaths = usable.filter((rule) => rule.users === undefined && "users" in rule).map(({ path }) => path);
    this.#hasFolderRules = this.protectedPaths.some((path) => path.length > 1 && path.endsWith("/"));
    this.passwordRules = new Set(usable.flatMap(({ path, users }) => users ? `${path} ${users.toSorted()}` : []));
    this.problems = problems;
    this.hasFields = usable.some(({ fields, hasColon }) => fields.size > 0 && !hasColon);
    this.#hasCodings = usable.some(({ fields }) => fields.has("Content-Encoding"));
    this.flaw = flaws[0];
    this.lockedLine = usable.find(({ users }) => users?.length === 0)?.line;
    this.stackedLine = usable.find(({ line, path, hasColon }, index) => {
      const next = usable[index + 1];
      return !hasColon && next?.line === line + 1 && next.users !== undefined && this.protectionOf(path) === undefined;
    })?.line;
  }

  /** The files and folders, relative to this file, in which its passwords may let visitors in. */
  get passwordPaths(): readonly string[] {
    if (this.flaw !== undefined) return [""];
    return this.protectedPaths.map((path) => toName(decodeURI(path)).slice(1).replace(/[^/]*[*:].*/s, ""));
  }

  /** The header fields for a decoded path: often the same object as before, which has a known entity tag. */
  find(path: string): ReplyFields {
    const known = this.#found.get(path);
    if (known !== undefined) return known;
    const fields = this.#find(path);
    if (Object.values(fields).join("").length > keptLengthMax) return fields;
    this.#found.set(path, fields);
    return fields;
  }

  /** The `Content-Encoding` for a decoded path. */
  codingOf(path: string): "br" | "gzip" | undefined {
    const coding = this.#hasCodings ? this.find(path)["Content-Encoding"] : undefined;
    return coding === "br" || coding === "gzip" ? coding : undefined;
  }

  #find(path: string): ReplyFields {
    const values: Record<string, string> = {};
    const matches = [...this.#table.match(path)].sort((one, other) => rankOf(one.rule) - rankOf(other.rule));
    for (const { rule, captures } of matches) {
      for (const [name, value] of rule.fields) {
        if (value === undefined) delete values[name];
        else values[name] = fillIn(value, captures);
      }
    }
    return values;
  }

  /**
   * The passwords for a decoded path; `undefined` if everybody may read it. The rule for the innermost folder decides.
   * An exception counts only if it is the longest rule, too: `/*.html` opens nothing in `/staff/*`, nor the other way
   * round.
   */
  protectionOf(path: string): Protection | undefined {
    if (!this.hasPasswords) return undefined;
    const byLength = this.#rulesWithUsers(path).toSorted((one, other) => one.path.length - other.path.length);
    const innermost = byLength.toSorted((one, other) => depthOf(one) - depthOf(other)).at(-1);
    const rule = innermost?.users === undefined ? byLength.at(-1) : innermost;
    if (rule?.users === undefined) return this.#fallbackFor(path);
    const setsCaching = this.#table.match(path).some(({ rule: other }) =>
      isCoveredBy(other.path, rule.path) && other.fields.get("Cache-Control") !== undefined
    );
    return { path: rule.path, users: rule.users, setsCaching };
  }

  /** The passwords of the innermost folder above a path whose rule has a final slash, unless an exception is in it. */
  #fallbackFor(path: string): Protection | undefined {
    if (!this.#hasFolderRules) return undefined;
    const parts = path.split("/", folderDepthMax + 2);
    for (let depth = parts.length - 1; depth > 1; depth--) {
      const fallbackIn = `${parts.slice(0, depth).join("/")}/`;
      const { rule } = this.#protected.match(fallbackIn).findLast(({ rule }) => rule.path.endsWith("/")) ?? {};
      if (rule === undefined) continue;
      const { length } = rule.path;
      const isException = (other: Rule) =>
        other.users === undefined && other.path.length >= length && depthOf(other) >= Math.min(depthOf(rule), length);
      if (rule.users === undefined || this.#rulesWithUsers(path).some(isException)) return undefined;
      return { path: rule.path, users: rule.users, setsCaching: false, fallbackIn };
    }
    return undefined;
  }

  /** The paths of all rules whose passwords match a decoded path, also if another rule decides; none if it is public. */
  matchingPaths(path: string): readonly string[] {
    const protection = this.protectionOf(path);
    if (protection === undefined) return [];
    if (protection.fallbackIn !== undefined) return [protection.path];
    return this.#rulesWithUsers(path).flatMap((rule) => rule.users === undefined ? [] : rule.path);
  }

  /** Whether the path of a rule only spells out the start page of another one, as `/members` does for `/members/*`. */
  isRedundant(path: string): boolean {
    return this.protectedPaths.includes(`${path.replace(/\/$|\.html$/, "")}/*`);
  }

  /** The innermost rule that says `! Basic-Auth` for a decoded path, as a protection without users. */
  exceptionFor(path: string): Protection | undefined {
    const rules = this.#rulesWithUsers(path).filter(({ users }) => users === undefined);
    const rule = rules.sort((one, other) => depthOf(one) - depthOf(other)).at(-1);
    return rule && { path: rule.path, users: [], setsCaching: false };
  }

  /** The folder, such as `b/`, whose rule `/b/*` or `/b/*.pdf` exempts a public path from a password. */
  exemptedFolderOf(path: string): string | undefined {
    if (this.#rulesWithUsers(path).every(({ users }) => users === undefined)) return undefined;
    const [, folder] = /^\/([^/]+\/)\*/.exec(this.exceptionFor(path)?.path ?? "") ?? [];
    return folder && toName(decodeURIComponent(folder));
  }

  #rulesWithUsers(path: string): readonly Rule[] {
    return addressesOf(path).flatMap((path) =>
      [this.#protected, this.#protectedAsWritten, this.#withColon].flatMap((table) => table.match(path))
        .map(({ rule }) => rule).filter(({ hasColon, users }) => !hasColon || users !== undefined)
        .sort((one, other) => one.line - other.line)
    );
  }

  /** Adds a line with passwords. If it cannot be used, nobody can read the path without the ring's secret. */
  #addUsers(rule: Rule, line: string): string | undefined {
    if (!("users" in rule)) {
      if (!rule.hasColon) this.#protected.add(rule.path, rule);
      if (rule.written !== rule.path) this.#protectedAsWritten.add(rule.written, rule);
    }
    if (line.startsWith("!")) return void (rule.users = undefined);
    const [, value = ""] = /^basic-auth\s*:(.*)$/i.exec(line) ?? [];
    const users = parseUsers(value);
    rule.users ??= [];
    if (users === undefined) return wrongPair;
    for (const user of users) rule.users.push(user);
    if (value.includes("\ufffd")) return lostLetters;
    return quotedName.test(value) ? quotedPair : undefined;
  }
}

/** The rule that begins at a line with a path. */
function ruleAt(line: number, content: string): Rule {
  const typed = content.replace(/\s#.*/s, "").trimEnd();
  const rule = { line, placeholders: placeholdersIn(typed), fields: new Map() };
  if (!typed.endsWith(":")) return { ...rule, path: typed, written: content, hasColon: false };
  const meant = typed.slice(0, -1).trimEnd().replace(/\/$/, "");
  // A file whose name ends with a colon keeps its password, too.
  const written = `${typed.slice(0, -1)}%3A`;
  return { ...rule, path: meant.includes("*") ? meant : `${meant}/*`, written, hasColon: true };
}

const noPath = "there is no path above it";

/** Explains why a `_headers` of more than `ruleBytesMax` is refused. */
export const headersTooLarge = "It is larger than 1 MiB, so the servers could not read its passwords: make it shorter";

/**
 * Explains in one sentence why a `_headers` is refused: it may have passwords that protect nothing. `undefined` if it
 * can be used.
 */
export function headersProblem(bytes: Uint8Array): string | undefined {
  // Some programs that deploy over S3 compress every file. These two bytes begin the format gzip.
  if (bytes[0] === 0x1f && bytes[1] === 0x8b) {
    return "It is compressed, so the servers could not read its passwords: upload it as plain text";
  }
  const { belowColon, flaw = belowColon, stackedLine } = new SiteHeaders(decodeText(bytes));
  // deno-lint-ignore ring/no-text-match -- The parser gives this very constant.
  if (flaw?.reason === notUtf8) {
    return "It is not in UTF-8, so passwords in it would protect nothing: save it as UTF-8";
  }
  if (flaw === undefined && stackedLine !== undefined) {
    return `The path in line ${stackedLine} would be public, as passwords protect only the last path above them: ` +
      "give each path its own line with Basic-Auth";
  }
  return flaw &&
    `The passwords in line ${flaw.line} would protect nothing: ${flaw.reason}. ` +
      "Write them below a path that begins with a slash: /* for the folder of this file, or /NAME/* for a folder in it";
}

const wrongPair = "write names with their passwords, without spaces: " +
  "Basic-Auth: ada:secret grace:hopper. Until then, only clients with the ring's secret can read this path";

/** A name that begins with a quote, as in `"ada:secret"`. */
const quotedName = /(?:^|\s)["'“„‘]/;

const quotedPair = "visitors have to type the quotes, too; write Basic-Auth: ada:secret";

const lostLetters = "only its logins in ASCII work, until you save the file as UTF-8";

/** Orders the rules for one header field by their length. `/docs/` comes after `/docs/*`, which only looks longer. */
function rankOf({ path }: Rule): number {
  return path.endsWith("*") ? path.length - 1.5 : path.length;
}

/** How much of a path a rule names before its first placeholder. A rule without one names all of it. */
function depthOf({ path }: Rule): number {
  const at = path.search(/\*|(?<=\/):[A-Za-z]/);
  return at < 0 ? Number.MAX_SAFE_INTEGER : at;
}

/**
 * The paths at which a file can be read: `/a/index.html.gz` has the content of `/a/index.html`, `/a/index` and `/a/`.
 */
export function addressesOf(path: string): readonly string[] {
  const file = path.replace(/\.(?:br|gz)$/, "");
  const page = file.replace(/\.html$/, "");
  return [...new Set([path, file, page, page.replace(/(?<=\/)index$/, "")])];
}

/** How often a line uses the placeholders of its rule. */
function countPlaceholders({ placeholders }: Rule, line: string): number {
  return placeholders.size === 0
    ? 0
    : line.match(/:[A-Za-z]\w*/g)?.filter((name) => placeholders.has(name)).length ?? 0;
}

/** Returns a sentence if the line cannot be used. */
function addField({ fields }: Rule, line: string): string | undefined {
  if (line.length > lineLengthMax) return `it is longer than ${lineLengthMax} characters`;
  const [, removed] = /^!\s*([\w-]+)$/.exec(line) ?? [];
  if (removed !== undefined) return void fields.set(canonicalName(removed), undefined);
  const [, field, value = ""] = /^([\w-]+)\s*:\s*(.*)$/.exec(line) ?? [];
  if (field === undefined) return "it is neither a path nor a header field (Name: value)";
  const key = field.toLowerCase();
  if (reserved.has(key)) return `the server itself sets ${field}`;
  const reason = unsupported.get(key);
  if (reason !== undefined) return `${field} is not possible: ${reason}`;
  if (!/^[\t\x20-\x7e]+$/.test(value)) return "the value has to be visible ASCII characters";
  const name = canonicalName(field);
  if (name === "Content-Encoding") {
    if (!/^(?:br|gzip)$/i.test(value)) return `${field} has to be gzip or br`;
    return void fields.set(name, value.toLowerCase());
  }
  const before = fields.get(name);
  fields.set(name, before === undefined ? value : `${before}, ${value}`);
  return undefined;
}

/** The spelling that replies use: `Cache-Control`. */
function canonicalName(name: string): string {
  return name.toLowerCase().replace(/(?<![^-])[a-z]/g, (letter) => letter.toUpperCase());
}

/** Whether the paths of one rule are certainly among those of another. */
function isCoveredBy(inner: string, outer: string): boolean {
  const [start = "", end, ...more] = outer.split("*");
  return inner === outer || (end !== undefined && more.length === 0 && inner.startsWith(start) && inner.endsWith(end));
}

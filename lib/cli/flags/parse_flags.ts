/**
 * The flags of a command.
 *
 * The `FlagTable` of a command has one row for each flag. The parser, `--help`, the suggestions in error messages and
 * the checks of which flags go together all read that table. To add a flag that sets an option, add a row with `sets`,
 * and use the option.
 *
 * `parseArgs` of the standard library splits the arguments. Unlike `parseArgs`, this module rejects unknown flags,
 * repeated flags and missing values. A single dash works too, as in the original program: `-get` is `--get`.
 */
import { parseArgs } from "@std/cli";
import { closestString } from "@std/text";
import { levenshteinDistance } from "@std/text/levenshtein-distance";
import { parseAddress } from "../../ring/address.ts";
import { readVariable } from "../../runtime/permissions.ts";
import { UsageError } from "../errors.ts";
import { FlagValue } from "./flag_value.ts";
import { readVariables, variableOf, type Variables } from "./variables.ts";

/** One flag of a command. `Options` are the options that it may set. */
export interface Flag<Options extends object = object> {
  /** The name without dashes: `port`. */
  readonly name: string;
  /** A single letter that is short for it: `p`. */
  readonly short?: string;
  /** Names of this flag in other programs: `host` for `ip`. The error message for such a word suggests this flag. */
  readonly synonyms?: readonly string[];
  /** The placeholder for its value in the help: `PORT`. A flag without a value is a switch. */
  readonly value?: string;
  /** The value may be left out. */
  readonly optional?: true;
  /** Several values may follow, and the flag may be repeated. */
  readonly many?: true;
  /** The flag may be repeated, each time with one value. The repetitions of a switch are counted. */
  readonly repeated?: true;
  /** The value may be HOST:PORT, as ring prints addresses. The port then goes to this flag. */
  readonly portFlag?: string;
  /** The value is the name of an existing file, which may contain curly quotes. */
  readonly existing?: true;
  /** The value is any text, such as a commit message. It may be empty, or begin with a dash if it is no single word. */
  readonly isProse?: true;
  /** The value is a file or a folder of the ring, or its URL. Shells complete it with their names. */
  readonly isInRing?: true;
  /** The words with which shells complete the value. */
  readonly choices?: readonly string[];
  /** The description in the help. */
  readonly help: string;
  /** The flag is only allowed together with one of these. */
  readonly needs?: readonly string[];
  /** The flag is not allowed together with any of these. */
  readonly excludes?: readonly string[];
  /** An environment variable can set the flag, too (`variables.ts`). */
  readonly isVariable?: boolean;
  /** A server remembers the flag, until `--no-NAME` ends it (`lib/cli/server/remembered_flags.ts`). */
  readonly isLasting?: true;
  /** Reads the value, and returns the option that it sets. */
  readonly sets?: (value: FlagValue) => Partial<Options>;
}

/** Flags that stand together in the help. */
export interface FlagGroup<Options extends object = object> {
  readonly title: string;
  readonly flags: readonly Flag<Options>[];
}

/** The flags of a command. */
export interface FlagTable {
  /** The name of the command: `ring get`. */
  readonly command: string;
  /** The words that are no flags, as a flag with the name of the command. */
  readonly stem?: Flag | undefined;
  readonly groups: readonly FlagGroup[];
}

/** Where the flags of a command have come from. */
interface Sources {
  /** The flags that environment variables set. */
  readonly fromVariables?: ReadonlySet<string>;
  /** The flags of a server's last start. */
  readonly remembered?: ReadonlySet<string>;
  /** The lasting flags that `--no-NAME` or the value `false` of a variable ends. */
  readonly ended?: ReadonlySet<string>;
  /** The flag that has the argument of the command. */
  readonly argumentName?: string;
}

/** The flags that were given on a command line, or by environment variables. */
export class GivenFlags {
  readonly #table: FlagTable;
  readonly #values: ReadonlyMap<string, readonly string[]>;
  readonly #sources: Sources;
  readonly #argumentName: string;

  /** @param values The values by flag. A switch has one, `true`, for each repetition. */
  constructor(table: FlagTable, values: ReadonlyMap<string, readonly string[]>, sources: Sources = {}) {
    this.#table = table;
    this.#values = values;
    this.#sources = sources;
    this.#argumentName = sources.argumentName ?? table.stem?.name ?? "";
  }

  /** The words that are no flags: `a.txt` in `ring get a.txt`. There may be none. */
  get argument(): FlagValue {
    return this.value(this.#argumentName) ?? new FlagValue("", { texts: [], command: this.#table.command });
  }

  /** Whether the argument is the value of a flag, as in `ring client --get a.txt`. */
  get isArgumentOfFlag(): boolean {
    return this.#argumentName !== this.#table.stem?.name;
  }

  /** The same flags, with the value of this one as the argument. */
  withArgument(argumentName: string): GivenFlags {
    return new GivenFlags(this.#table, this.#values, { ...this.#sources, argumentName });
  }

  /** The same flags, and those of a server's last start. */
  withRemembered(flags: readonly { readonly name: string; readonly texts: readonly string[] }[]): GivenFlags {
    const added = new Map(flags.map(({ name, texts }) => [name, texts]));
    const sources = { ...this.#sources, remembered: new Set(added.keys()) };
    return new GivenFlags(this.#table, new Map([...this.#values, ...added]), sources);
  }

  /** The same flags, with other values for one of them. */
  withValue(name: string, texts: readonly string[]): GivenFlags {
    return new GivenFlags(this.#table, new Map(this.#values).set(name, texts), this.#sources);
  }

  /** The URLs that stand for files or folders of the ring. */
  get urls(): readonly string[] {
    return this.#inRing.flatMap(({ name }) => this.#values.get(name) ?? []).filter((text) =>
      /^https?:\/\//i.test(text) && URL.canParse(text)
    );
  }

  /** The same flags, with names in place of {@linkcode urls}. */
  withNames(names: ReadonlyMap<string, string>): GivenFlags {
    const values = new Map(this.#values);
    for (const { name } of this.#inRing.filter(({ name }) => this.has(name))) {
      values.set(name, values.get(name)?.map((text) => names.get(text) ?? text) ?? []);
    }
    return new GivenFlags(this.#table, values, this.#sources);
  }

  get #inRing(): readonly Flag[] {
    return [this.#table.stem ?? [], flagsOf(this.#table)].flat().filter(({ isInRing }) => isInRing);
  }

  without(names: readonly string[]): GivenFlags {
    return new GivenFlags(
      this.#table,
      new Map([...this.#values].filter(([name]) => !names.includes(name))),
      this.#sources,
    );
  }

  isRemembered(name: string): boolean {
    return this.#sources.remembered?.has(name) === true;
  }

  /** Whether the user has ended a lasting flag. */
  ends(name: string): boolean {
    return this.#sources.ended?.has(name) === true;
  }

  /** @throws {UsageError} if one of these flags is given with one that it excludes, or without one that it needs. */
  assertGoTogether(flags: readonly Flag[]): void {
    for (const { name, needs = [], excludes = [] } of flags.filter(({ name }) => this.has(name))) {
      const spelling = this.spelling(name);
      const excluded = excludes.find((other) => this.has(other));
      if (excluded !== undefined) {
        throw this.error(`${spelling} and ${this.spelling(excluded)} cannot be given together`);
      }
      if (needs.length === 0 || needs.some((other) => this.has(other))) continue;
      const isVariable = spelling === variableOf(name);
      const others = needs.map((other) => isVariable ? variableOf(other) : `--${other}`).join(" or ");
      throw this.error(`${spelling} can only be given together with ${others}`);
    }
  }

  /** An error about this command line. */
  error(message: string): UsageError {
    return new UsageError(message, this.#table.command);
  }

  has(name: string): boolean {
    return this.#values.has(name);
  }

  /** Whether a switch is given more than once. */
  isRepeated(name: string): boolean {
    return (this.#values.get(name)?.length ?? 0) > 0;
  }

  /** The value of a flag, or `undefined` if the flag was not given. */
  value(name: string): FlagValue | undefined {
    const texts = this.#values.get(name);
    const { command } = this.#table;
    return texts && new FlagValue(this.spelling(name), { texts, command });
  }

  /** How the user has set a flag, for error messages: `--get`, `get` if the command stands for it, or `RING_PORT`. */
  spelling(name: string): string {
    return this.#sources.fromVariables?.has(name) ? variableOf(name) : spellingOf(name, this.#table);
  }

  /**
   * The options that these flags set, if they were given.
   *
   * @throws {UsageError} if a value is not valid.
   */
  options<Options extends object>(flags: readonly Flag<Options>[]): Partial<Options> {
    return flags.reduce<Partial<Options>>((options, { name, sets }) => {
      const value = this.value(name);
      return value === undefined ? options : { ...options, ...sets?.(value) };
    }, {});
  }
}

/** How a user writes a flag: `--get`, or `get` if the command stands for it. */
function spellingOf(name: string, { stem }: { readonly stem?: Flag | undefined }): string {
  return name === stem?.name ? name : `--${name}`;
}

/** The name that ends a lasting flag: `no-spa` for `spa`, and `dav` for `no-dav`. */
export function oppositeOf(name: string): string {
  return name.startsWith("no-") ? name.slice("no-".length) : `no-${name}`;
}

/** All flags of a command, in the order of the help. */
export function flagsOf({ groups }: Pick<FlagTable, "groups">): readonly Flag[] {
  return groups.flatMap(({ flags }) => flags);
}

/**
 * Reads the arguments of a command. If `--help` is among them, the others are not checked.
 *
 * @param variables The environment variables, which can set some of the other flags.
 * @throws {UsageError} if a flag is unknown, repeated, lacks its value or does not go with another one, or if an
 * argument belongs to no flag.
 */
export function parseFlags(
  words: readonly string[],
  table: FlagTable,
  variables: Variables = readVariable,
): GivenFlags {
  const { command, stem } = table;
  const flags = [...(stem === undefined ? [] : [stem]), ...flagsOf(table)];
  const endedBy = (word: string) =>
    flags.find(({ name, isLasting }) => isLasting && word.replace(/^--?/, "-") === `-${oppositeOf(name)}`);
  const args = words.filter((word) => endedBy(word) === undefined);
  const ended = new Set(words.flatMap((word) => endedBy(word)?.name ?? []));
  const valued = flags.filter((flag) => flag.value !== undefined);
  const unknown: string[] = [];
  const parsed = parseArgs(normalizeArgs(args, { command, flags }), {
    string: ["_", ...valued.map((flag) => flag.name)],
    boolean: flags.filter((flag) => flag.value === undefined).map((flag) => flag.name),
    collect: flags.flatMap(({ name, value, repeated }) => value !== undefined || repeated ? [name] : []),
    alias: Object.fromEntries(flags.flatMap(({ name, short }) => short === undefined ? [] : [[short, name]])),
    unknown: (arg, key) => key === undefined || (unknown.push(arg), false),
  });
  if (parsed.help === true) return new GivenFlags(table, new Map([["help", []]]));
  assertNoLongDashes(args, { command, flags });

  const given = new Map<string, readonly string[]>();
  const rest = texts(parsed._);
  for (const flag of flags) {
    const isStem = flag === stem;
    // The values may have gone to an unknown flag, which is reported below.
    if (isStem && unknown.length > 0) break;
    // `parseArgs` reads the unknown `-prev` as `-p -r -e -v`.
    if (unknown.some((arg) => /^-\w/.test(arg) && flag.short && arg.includes(flag.short))) continue;
    const switches = [parsed[flag.name]].flat().filter((value) => value === true);
    if (switches.length > 0 || isStem) given.set(flag.name, switches.slice(1).map(String));
    let values = texts(parsed[flag.name]);
    if (isStem && flag.value !== undefined) values = [...values, ...rest.splice(0, 1)];
    else if (values.length === 0) continue;
    if (flag.many) values = [...values, ...rest.splice(0)].filter((value) => value !== "");
    assertValues(flag, values, { args, command, flags, stem });
    given.set(flag.name, values);
  }
  // Does not suggest --list to a user who has typed `ring list`.
  const suggested = { command, flags: flagsOf(table) };
  if (unknown[0] !== undefined) throw unknownFlag(unknown[0], suggested);
  if (rest[0] !== undefined) throw unexpectedArgument(rest[0], suggested);
  const twice = [...ended].find((name) => given.has(name));
  if (twice !== undefined) {
    throw new UsageError(`--${twice} and --${oppositeOf(twice)} cannot be given together`, command);
  }
  splitPorts(given, { command, flags });
  const { values, off } = readVariables(flags, { given, ended, variables, command });
  const set = new Map(values);
  splitPorts(set, { command, flags });
  for (const name of given.keys()) set.delete(name);
  const sources = { fromVariables: new Set(set.keys()), ended: ended.union(off) };
  const all = new GivenFlags(table, new Map([...given, ...set]), sources);
  // A server checks its lasting flags together with those that it remembers.
  all.assertGoTogether(flags.filter(({ isLasting }) => !isLasting));
  return all;
}

/** The flags that arguments are compared with, and the command for error messages. */
interface Known {
  readonly command: string;
  readonly flags: readonly Flag[];
  readonly stem?: Flag | undefined;
}

/**
 * Divides each HOST:PORT between its flag and the flag for its port.
 *
 * @throws {UsageError} if that gives a flag two ports.
 */
function splitPorts(values: Map<string, readonly string[]>, { command, flags }: Known): void {
  for (const { name, portFlag } of flags) {
    const texts = values.get(name) ?? [];
    const ports = texts.flatMap((text) => parseAddress(text)?.port.toString() ?? []);
    if (portFlag === undefined || ports.length === 0) continue;
    const all = [...new Set([...ports, ...values.get(portFlag) ?? []])];
    if (all.length > 1) throw new UsageError(`--${name} can have only one port, not ${all.join(" and ")}`, command);
    values.set(name, texts.map((text) => parseAddress(text)?.host ?? text)).set(portFlag, all);
  }
}

/**
 * Writes flags as `parseArgs` understands them:
 *
 * - Long flags get two dashes.
 * - Switches get an explicit value. Otherwise `parseArgs` would read a following `true` as their value.
 * - The value `-` is joined to its flag, and so is prose, with a blank for no text. Otherwise `parseArgs` would read it as a flag.
 */
function normalizeArgs(args: readonly string[], known: Known): string[] {
  const end = args.indexOf("--");
  const flags = end === -1 ? args : args.slice(0, end);
  const normalized: string[] = [];
  for (const arg of flags.map((arg) => normalizeArg(arg, known))) {
    const before = normalized.at(-1);
    const isProse = /\s|^$/.test(arg) && known.flags.some(({ name, isProse }) => isProse && before === `--${name}`);
    const joins = isProse || (arg === "-" && before?.startsWith("--") && !before.includes("="));
    if (joins) normalized.splice(-1, 1, `${before}=${arg || " "}`);
    else normalized.push(arg);
  }
  return [...normalized, ...args.slice(flags.length)];
}

function normalizeArg(arg: string, { command, flags }: Known): string {
  const match = /^(--?)([a-z][a-z\d-]*)(=.*)?$/s.exec(arg);
  if (match === null) return arg;
  const [, dashes, name, value = ""] = match;
  const flag = flags.find((flag) => flag.name === name || (dashes === "-" && flag.short === name));
  if (flag === undefined) return arg;
  if (flag.value !== undefined) return `--${flag.name}${value}`;
  if (value !== "") throw new UsageError(`--${flag.name} takes no value`, command);
  // `parseArgs` would read `--no-http=true` as the opposite of `--http`.
  return flag.name.startsWith("no-") ? `--${flag.name}` : `--${flag.name}=true`;
}

function assertValues(
  { name, value, many, repeated, optional, existing, isProse }: Flag,
  given: readonly string[],
  { args, ...known }: Known & { args: readonly string[] },
): void {
  const { command } = known;
  const flag = spellingOf(name, known);
  if (given.length > 1 && !many && !repeated) {
    throw new UsageError(`${flag} is given twice`, command);
  }
  if (given.length === 0 || given.includes("")) {
    if (optional) return;
    const isFollowedByDash = args.some((arg, index) =>
      arg.startsWith("-") && normalizeArg(args[index - 1] ?? "", known) === `--${name}`
    );
    const hint = isFollowedByDash ? `; if it begins with a dash, write --${name}=${value}` : "";
    const missing = flag === name ? `An argument is missing: ${command}` : `${flag} needs a value: ${flag}`;
    throw new UsageError(`${missing} ${value}${hint}`, command);
  }
  const straight = existing || isProse ? undefined : withoutCurlyQuotes(given[0] ?? "");
  if (straight === undefined) return;
  throw new UsageError(
    `The value of ${flag} is in curly quotes; use straight ones: ${JSON.stringify(straight)}`,
    command,
  );
}

function unknownFlag(arg: string, { command, flags }: Known): UsageError {
  const typed = arg.replace(/=.*$/s, "");
  const word = typed.replace(/^-+/, "");
  // In other web servers it names the folder of the site. `--data` would write a database there.
  if (word === "root" && command === "ring server") {
    return new UsageError("There is no flag --root: start the server, then upload your site with ring sync", command);
  }
  const name = nearestFlag(word, flags);
  const meant = word === "version" ? "ring --version" : name === undefined ? "" : `--${name}`;
  const hint = meant === "" ? "" : `; did you mean ${meant}?`;
  return new UsageError(`There is no flag ${typed}${hint}`, command);
}

function unexpectedArgument(word: string, { command, flags }: Known): UsageError {
  const name = nearestFlag(word, flags);
  const hint = name === undefined ? curlyQuotesHint(word) : `; did you mean --${name}?`;
  return new UsageError(`Unexpected argument ${JSON.stringify(word)}${hint}`, command);
}

/** The strings in a list that `parseArgs` made; empty if there is no such list. */
function texts(value: unknown): string[] {
  if (!Array.isArray(value)) return [];
  return value.filter((element) => typeof element === "string");
}

/** The name of the flag that the user most likely meant by a mistyped word, or by the word of another program. */
export function nearestFlag(word: string, flags: readonly Pick<Flag, "name" | "synonyms">[]): string | undefined {
  const typed = word.toLowerCase();
  const meant = flags.find(({ synonyms }) => synonyms?.includes(typed));
  return meant?.name ?? nearest(word, flags.map(({ name }) => name));
}

/** The longest word, in characters, for which a suggestion is made. */
const wordLengthMax = 64;

/**
 * The candidate that a mistyped word most likely stands for, or `undefined` if none is similar. Accepts the first
 * letters of a candidate (at least two), a candidate with another word behind it (`data-dir`), or a third of wrong
 * letters.
 */
export function nearest(word: string, candidates: readonly string[]): string | undefined {
  if (word.length > wordLengthMax || candidates.length === 0) return undefined;
  const typed = word.toLowerCase();
  if (typed.length < 2) return undefined;
  const longer = candidates.find((candidate) => candidate.startsWith(typed) || typed.startsWith(`${candidate}-`));
  // `sit` means `site` rather than `site-url`.
  const stem = candidates.find((candidate) => candidate.startsWith(typed) && longer?.startsWith(`${candidate}-`));
  const closest = closestString(typed, candidates, { compareFn: countMistakes });
  // `keep-montly` means `keep-monthly` rather than `keep`.
  if (typed.startsWith(`${longer}-`) && countMistakes(typed, closest) <= 1) return closest;
  if (longer !== undefined || typed.length === 2) return stem ?? longer;
  return countMistakes(typed, closest) <= Math.ceil(typed.length / 3) ? closest : undefined;
}

/** The letters to add, remove or change; two swapped letters (`prot`) count as one mistake. */
function countMistakes(typed: string, meant: string): number {
  const sorted = (word: string) => [...word].sort().join("");
  const swapped = typed !== meant && sorted(typed) === sorted(meant);
  return levenshteinDistance(typed, meant) - (swapped ? 1 : 0);
}

// Word processors replace `--` by a long dash, and straight quotes by curly ones, which a shell does not remove.

/** Any dashes, a word, and perhaps a value. */
const dashed = /^(\p{Dash}+)([a-z][a-z\d-]*)(?:=.*)?$/isu;

const quotes = "[“”„‟‘’‚‛]";
const quoted = new RegExp(`^${quotes}(.+)${quotes}$`, "s");
const quotedAtOneEnd = new RegExp(`^${quotes}|${quotes}$`);

/**
 * Rejects a flag that is typed with a long dash.
 *
 * @throws {UsageError} that names the flag.
 */
export function assertNoLongDashes(
  args: readonly string[],
  { command, flags }: { readonly command: string; readonly flags: readonly Pick<Flag, "name" | "short">[] },
): void {
  for (const arg of args) {
    if (arg === "--") return;
    const [, dashes = "", word = ""] = dashed.exec(arg) ?? [];
    if (/^-*$/.test(dashes)) continue;
    const name = nearest(word, flags.map((flag) => flag.name));
    const isShort = flags.some(({ short }) => short === word);
    if (!isShort && name === undefined) continue;
    const meant = isShort ? `-${word}` : `--${name}`;
    throw new UsageError(`${JSON.stringify(arg)} begins with a long dash; write ${meant}`, command);
  }
}

/** A text without the curly quotes around it; `undefined` if it has none. */
export function withoutCurlyQuotes(text: string): string | undefined {
  return quoted.exec(text)?.[1];
}

/** A hint for an error message about an argument that may have been split because of its curly quotes. */
export function curlyQuotesHint(word: string): string {
  return quotedAtOneEnd.test(word) ? "; use straight quotes instead of curly ones" : "";
}

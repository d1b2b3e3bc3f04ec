/** The type of a command, and the way from the words after `ring` to its call. `commands.ts` has the table. */
import type { CommandContext, Outcome } from "./context.ts";
import {
  type CommonSettings,
  exitCodeNote,
  helpFlag,
  jsonFlag,
  quietFlag,
  readCommonSettings,
  ringGroups,
  ringNote,
} from "./connection/common_flags.ts";
import type { Manual } from "./flags/help.ts";
import {
  type Flag,
  type FlagGroup,
  flagsOf,
  type FlagTable,
  type GivenFlags,
  parseFlags,
} from "./flags/parse_flags.ts";
import type { Variables } from "./flags/variables.ts";

/** A row of the table of commands. */
export interface Row {
  /** The word that follows `ring`. */
  readonly name: string;
  /** The words of other programs for it. The error message for such a word suggests this command. */
  readonly synonyms?: readonly string[];
  /** Its line in the help of `ring`. */
  readonly help: string;
  /** Imports its flags, examples and function. Importing all commands would add a tenth to the time of a short one. */
  readonly load: () => Promise<Command<unknown>>;
}

/** A command. Only `usage` and `run` are required. */
export interface Command<Options = GivenFlags> {
  /** The words that follow its name, and are no flags. */
  readonly argument?: Omit<Flag, "name" | "help">;
  /** Its own flags. The runner adds the common ones. */
  readonly flags?: readonly Flag[];
  /** Indented examples, and then perhaps an explanation. */
  readonly usage: string;
  /** The text after the list of flags. */
  readonly notes?: string;
  /** Turns the flags into the options of `run`, or throws a `UsageError`. Without it, `run` gets the flags. */
  read?(given: GivenFlags, line: { readonly args: readonly string[]; readonly variables: Variables }): Options;
  run(context: CommandContext, options: Options): Outcome | Promise<Outcome>;

  /**
   * How it uses a ring, unless it may change the one that `find_ring.ts` finds:
   *
   * - `none`: it has no flags to reach one.
   * - `reads`: a server of another ring in the current folder is no reason for a warning.
   * - `prefersFolder`: the server in the current folder comes before a ring that the user has joined.
   * - `stopsServer`: without `--ip`, it chooses only a server on this machine.
   */
  readonly ring?: "none" | "reads" | "prefersFolder" | "stopsServer";
  /** Whether its requests must not share one connection, for example because hours pass between them. */
  reconnects?(options: Options): boolean;
  /** The commands that a second word chooses, such as `add` in `ring key add`. */
  readonly subcommands?: Readonly<Record<string, Command<unknown>>>;
  /** Returns the arguments to parse, such as those that it passes to no other program. `read` gets the given ones. */
  ownArgs?(args: readonly string[]): readonly string[];
  /** Returns the call of another command, if these arguments stand for one. */
  rewrite?(args: readonly string[], parsing: Parsing): Promise<Call | undefined>;

  /** The first line of its help, instead of that of its row. */
  readonly headline?: string;
  /** The line above its examples, instead of "Usage". */
  readonly usageTitle?: string;
  /**
   * Makes the help short: `flags` and the common ones are one list with this title, and the common notes are left out.
   */
  readonly flagsTitle?: string;
  /** More flags of its own, in lists with their own titles. */
  groups?(commands: readonly Row[]): readonly FlagGroup[] | Promise<readonly FlagGroup[]>;
}

/** The surroundings of a command line. */
export interface Parsing {
  readonly commands: readonly Row[];
  readonly variables: Variables;
}

/** A valid command line. */
export type Call = { readonly type: "help"; readonly manual: Manual } | RunCall | UrlCall;

/** A command with its arguments. */
export interface RunCall {
  readonly type: "run";
  /** The words that name the command: `key add`. */
  readonly name: string;
  readonly command: Command<unknown>;
  readonly options: unknown;
  readonly settings: CommonSettings;
}

/** A command with URLs among its arguments. It can read them once the ring has told their names. */
export interface UrlCall extends Omit<RunCall, "type" | "options"> {
  readonly type: "urls";
  readonly urls: readonly string[];
  readonly readOptions: (names: ReadonlyMap<string, string>) => unknown;
}

/**
 * Reads the arguments that follow the name of a command.
 *
 * @throws {UsageError} if they are not valid.
 */
export async function parseCall(row: Row, args: readonly string[], parsing: Parsing): Promise<Call> {
  const command = await row.load();
  const second = subcommandsOf(row, command).find(({ name }) => name === `${row.name} ${args[0]}`);
  if (second !== undefined) return await parseCall(second, args.slice(1), parsing);
  const rewritten = await command.rewrite?.(args, parsing);
  if (rewritten !== undefined) return rewritten;
  const manual = await manualOf(row, parsing.commands);
  const given = parseFlags(command.ownArgs?.(args) ?? args, manual, parsing.variables);
  if (given.has("help")) return { type: "help", manual };
  return callOf(command, { name: row.name, given, args, variables: parsing.variables });
}

/**
 * The call of a command with these flags.
 *
 * @throws {UsageError} if their values are not valid.
 */
export function callOf(
  command: Command<unknown>,
  { name, given, args, variables }: { name: string; given: GivenFlags; args: readonly string[]; variables: Variables },
): RunCall | UrlCall {
  const read = (given: GivenFlags) => command.read === undefined ? given : command.read(given, { args, variables });
  const { urls } = given;
  const call = urls.length > 0 && command.ring !== "none"
    ? { type: "urls" as const, urls, readOptions: (names: ReadonlyMap<string, string>) => read(given.withNames(names)) }
    : { type: "run" as const, options: read(given) };
  const settings = readCommonSettings(given, { variables, usesRing: command.ring !== "none" });
  return { ...call, name, command, settings };
}

/** The subcommands of a command, as rows with names such as `key add`. */
export function subcommandsOf({ name, help }: Row, { subcommands = {} }: Command<unknown>): readonly Row[] {
  return Object.entries(subcommands).map(([word, command]) => ({
    name: `${name} ${word}`,
    help,
    load: () => Promise.resolve(command),
  }));
}

/** All flags of a command, and the texts of its help. */
export async function manualOf({ name, help, load }: Row, commands: readonly Row[]): Promise<Manual> {
  const command = await load();
  const { headline = `ring ${name}: ${help}`, usageTitle = "Usage", usage, notes, ring, flagsTitle } = command;
  const hasCommonNotes = ring !== "none" && flagsTitle === undefined;
  return {
    ...tableOf(name, { command, groups: await command.groups?.(commands) }),
    headline,
    usage: `${usageTitle}\n${usage}`,
    notes,
    words: command.argument?.choices ?? Object.keys(command.subcommands ?? {}),
    ...(hasCommonNotes && { ringNote: ring === "stopsServer" ? "" : ringNote, exitCodeNote }),
  };
}

/** All flags of a command: its `groups`, its `flags`, and the common ones. */
export function tableOf(
  name: string,
  { command, groups }: { command: Command<unknown>; groups?: readonly FlagGroup[] | undefined },
): FlagTable {
  const { argument, flags = [], flagsTitle, ring } = command;
  const isOwn = ({ name }: Flag) => flagsOf({ groups: groups ?? [] }).some((flag) => flag.name === name);
  const output = { title: "Output", flags: [jsonFlag, quietFlag, helpFlag].filter((flag) => !isOwn(flag)) };
  const lists = [{ title: "Options", flags }, ...ring === "none" ? [output] : ringGroups];
  const listed = flagsTitle === undefined ? lists : [{ title: flagsTitle, flags: flagsOf({ groups: lists }) }];
  const hasStem = argument !== undefined || (ring !== "none" && groups === undefined);
  const word = name.replace(/.* /, "");
  // `ring public` also has the flag `--public`.
  const isTaken = flagsOf({ groups: lists }).some((flag) => flag.name === word);
  return {
    command: `ring ${name}`,
    stem: hasStem ? { name: isTaken ? `${word}-argument` : word, help: "", ...argument } : undefined,
    groups: [...groups ?? [], ...listed].filter(({ flags }) => flags.length > 0),
  };
}

/** The flags of a command that may ask before it acts: whether to act without a question, or not at all. */
export interface Caution {
  readonly yes: boolean;
  readonly dryRun: boolean;
}

/** Reads `--yes` and `--dry-run`. */
export function readCaution(given: GivenFlags): Caution {
  return { yes: given.has("yes"), dryRun: given.has("dry-run") };
}

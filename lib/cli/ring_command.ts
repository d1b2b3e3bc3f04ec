/** `ring` itself: its help, its version, and the short commands of the client, such as `ring put`. */
import config from "../../deno.json" with { type: "json" };
import { Secret } from "../protocol/wire/secret.ts";
import { commands } from "./commands.ts";
import { type ExitCode, exitCode, UsageError } from "./errors.ts";
import { reportFailure } from "./failure.ts";
import { actionFlags, fileActions, ringActions } from "./flags/client_actions.ts";
import { shortCommandFlags } from "./flags/client_flags.ts";
import { helpText, twoColumns } from "./flags/help.ts";
import { assertNoLongDashes, type Flag, helpFlag, nearestFlag } from "./flags/parse_flags.ts";
import { printLine, printText } from "./output.ts";

/** The version of this program, for example `0.1.0`. */
export const version: string = config.version;

const ringHelp = `\
ring: web servers that each have a copy of every file

Usage
  ring COMMAND --help     explains a command and its flags
  ring --version          prints the version

Servers, access and buckets
${twoColumns(commands.map(({ name, help }) => [`ring ${name}`, help]))}
Files, from any machine
${actionList(fileActions)}
The ring, from any machine
${actionList(ringActions)}
Try it: start three servers, each in a terminal of its own. Upload a file to one of them,
and download it from another.
  ring server
  ring server --prev-port 4043
  ring server --prev-port 4043
  ring put index.html
  ring get index.html --port 4045

Exit codes
  0 done   1 failed   2 wrong usage   3 not found   5 no server answered
`;

function actionList(actions: readonly Flag[]): string {
  return twoColumns(actions.map(({ name, value = "", help }) => [`ring ${name} ${value}`, help]));
}

/** Runs `ring` with arguments that do not begin with a command that has a module of its own. */
export async function runRing(args: readonly string[]): Promise<ExitCode> {
  const [word = "", ...others] = args;
  const short = shortCommandFlags(word);
  if (short !== undefined) {
    return await (await import("./client/client_command.ts")).runClient(others, short);
  }
  try {
    switch (parseRingCommand(args)) {
      case "help":
        await printText(await helpOn(args.find((arg) => !helpWords.includes(arg)) ?? "ring"));
        return exitCode.done;
      case "version":
        printLine(`ring ${version}`);
        return exitCode.done;
      case "secret":
        printLine(Secret.generate());
        return exitCode.done;
      case "nothing":
        console.error(ringHelp.trimEnd());
        return exitCode.usage;
    }
  } catch (error) {
    return reportFailure(error);
  }
}

/** The help on a command; that of `ring` itself if the command has none. Imports only that command. */
export async function helpOn(command: string): Promise<string> {
  const manual = await commands.find(({ name }) => name === command)?.manual?.() ??
    shortCommandFlags(command) ?? ringHelp;
  return typeof manual === "string" ? manual : helpText(manual);
}

const helpWords = ["--help", "-help", "-h", "help"];
const versionFlag: Flag = { name: "version", short: "V", help: "print the version" };
const versionWords = ["--version", "-version", "-V", "version"];

/**
 * Reads the arguments of `ring`.
 *
 * @throws {UsageError} if they are not valid.
 */
export function parseRingCommand(
  args: readonly string[],
): "help" | "version" | "secret" | "nothing" {
  const [word, extra] = args;
  if (word === undefined) return "nothing";
  if (helpWords.includes(word)) return "help";
  if (word !== "secret" && !versionWords.includes(word)) throw unknownWord(word);
  if (extra === undefined) return word === "secret" ? "secret" : "version";
  if (helpWords.includes(extra)) return "help";
  throw new UsageError(`${word} takes no arguments, and ${JSON.stringify(extra)} is given`);
}

function unknownWord(word: string): UsageError {
  const known = [...commands, ...actionFlags];
  if (!word.startsWith("-")) {
    assertNoLongDashes([word], { command: "ring", flags: [helpFlag, versionFlag] });
    return unknown("command", word, nearestFlag(word, known));
  }
  const name = word.replace(/^-+/, "");
  const command = known.find((command) => command.name === name);
  if (command !== undefined) return unknown("flag", word, `ring ${name}`);
  const flag = nearestFlag(name, [helpFlag, versionFlag]);
  return unknown("flag", word, flag && `--${flag}`);
}

function unknown(what: string, word: string, meant: string | undefined): UsageError {
  const hint = meant === undefined ? "" : `; did you mean ${meant}?`;
  return new UsageError(`There is no ${what} ${JSON.stringify(word)}${hint}`);
}

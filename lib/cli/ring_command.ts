/** `ring` itself: its help, its version, and the short commands of the client, such as `ring put`. */
import config from "../../deno.json" with { type: "json" };
import { commands } from "./commands.ts";
import { type ExitCode, exitCode, UsageError } from "./errors.ts";
import { reportFailure } from "./failure.ts";
import { actionFlags } from "./flags/client_actions.ts";
import { shortCommandFlags } from "./flags/client_flags.ts";
import { helpText } from "./flags/help.ts";
import { assertNoLongDashes, type Flag, type FlagTable, helpFlag, nearestFlag } from "./flags/parse_flags.ts";
import { printLine, printText } from "./output.ts";
import { overview } from "./overview.ts";

/** The version of this program, for example `1.2.0`. */
export const version: string = config.version;

/** The build replaces this with the beginning of the commit's hash. */
const commit: string = "@COMMIT@";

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
        // One word, as `ring upgrade` of earlier releases expects.
        printLine(`ring ${version}${/^\w+$/.test(commit) ? `+${commit}` : ""}`);
        return exitCode.done;
      case "licenses":
        await printText(readNotices());
        return exitCode.done;
      case "nothing":
        console.error(overview.trimEnd());
        return exitCode.usage;
    }
  } catch (error) {
    return reportFailure(error);
  }
}

/** The flags of a command, or the text of its help; `undefined` if there is no such command. Imports only that command. */
export async function manualOf(command: string): Promise<FlagTable | string | undefined> {
  return await commands.find(({ name }) => name === command)?.manual() ?? shortCommandFlags(command);
}

/** The help on a command; that of `ring` itself for any other word. */
export async function helpOn(command: string): Promise<string> {
  const manual = await manualOf(command) ?? overview;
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
export function parseRingCommand(args: readonly string[]): "help" | "version" | "licenses" | "nothing" {
  const [word, extra] = args;
  if (word === undefined) return "nothing";
  if (helpWords.includes(word)) return "help";
  if (word === "--licenses") return "licenses";
  if (!versionWords.includes(word)) throw unknownWord(word);
  if (extra === undefined) return "version";
  if (helpWords.includes(extra)) return "help";
  throw new UsageError(`${word} takes no arguments, and ${JSON.stringify(extra)} is given`);
}

/** The licences of all that the program contains. The build puts them beside its bundles. */
function readNotices(): string {
  const path = import.meta.url.endsWith(".ts") ? "../../LICENSE" : "notices.txt";
  return Deno.readTextFileSync(new URL(path, import.meta.url));
}

function unknownWord(word: string): UsageError {
  const known = [...commands, ...actionFlags];
  if (word === "stop") {
    return new UsageError("To stop a server, press Ctrl-C, or type sudo systemctl stop ring; to remove it, ring leave");
  }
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

/** `ring` without a command: the overview of all commands, the help on one, the release, and the licences. */
import config from "../../deno.json" with { type: "json" };
import { bundleUrl } from "../runtime/bundle_url.ts";
import { fullBuildText, isPlainBuild } from "../runtime/permissions.ts";
import { LocalError } from "../sync/local_error.ts";
import { manualOf, type Row } from "./command.ts";
import { commandGroups, commands } from "./commands.ts";
import { type ExitCode, exitCode, UsageError } from "./errors.ts";
import { helpFlag } from "./connection/common_flags.ts";
import { helpText, twoColumns } from "./flags/help.ts";
import { assertNoLongDashes, type Flag, nearestFlag } from "./flags/parse_flags.ts";
import { printLine, printText, widthOf } from "./output.ts";

/** The number of this release, from `deno.json`. */
export const version: string = config.version;

/** The build replaces this with the beginning of the commit's hash. */
const commit: string = "@COMMIT@";

/** The first line of the help, and of the man page. */
export const summary = "web servers that each have a copy of every file";

function groupList(): string {
  const width = widthOf(commands.map(({ name }) => name));
  const lineOf = ({ name, help }: Row) => [`ring ${name.padEnd(width)}`, help] as const;
  return Object.entries(commandGroups).map(([title, rows]) => `${title}\n${twoColumns(rows.map(lineOf))}`).join("\n");
}

/** The text of `ring --help`. */
export const overview = `\
ring: ${summary}

Try it, with a terminal for each server
  ring server                                 start a server
  ring server --prev-port 4043                add another one after it
  ring client --put index.html --port 4043    upload a file to the first; short: ring put
  ring client --get index.html --port 4044    download it from the other; short: ring get

${groupList()}
\`ring COMMAND --help\` explains a command. \`ring --version\` prints the version,
and \`ring --licenses\` the licences.

Exit codes
  0 done   1 failed   2 wrong usage   3 not found   5 no server answered
`;

/** Runs `ring` with arguments that do not begin with a command. */
export async function runWithoutCommand(args: readonly string[]): Promise<ExitCode> {
  switch (parseRingCommand(args)) {
    case "help":
      await printText(await helpOn(args.find((arg) => !helpWords.includes(arg)) ?? "ring"));
      return exitCode.done;
    case "version":
      // One word, as `ring upgrade` expects.
      printLine(`ring ${version}${/^\w+$/.test(commit) ? `+${commit}` : ""}`);
      return exitCode.done;
    case "licenses":
      await printText(readNotices());
      return exitCode.done;
    case "nothing":
      console.error(overview.trimEnd());
      return exitCode.usage;
  }
}

/** The help on a command; that of `ring` itself for any other word. */
export async function helpOn(word: string): Promise<string> {
  const row = commands.find(({ name }) => name === word);
  return row === undefined ? overview : helpText(await manualOf(row, commands));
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

/** The licences of all that the program contains. The build puts them into the folder of its bundles. */
function readNotices(): string {
  if (isPlainBuild) throw new LocalError(fullBuildText("the texts of the licences"));
  const url = bundleUrl === undefined ? new URL("../../LICENSE", import.meta.url) : new URL("notices.txt", bundleUrl);
  return Deno.readTextFileSync(url);
}

function unknownWord(word: string): UsageError {
  if (word === "stop") {
    return new UsageError(
      'There is no command "stop". To stop a server, press Ctrl-C in its terminal; for a service, run `sudo ' +
        "systemctl stop ring`. To remove a server from its ring, run `ring leave`",
    );
  }
  if (!word.startsWith("-")) {
    assertNoLongDashes([word], { command: "ring", flags: [helpFlag, versionFlag] });
    return unknown("command", word, nearestFlag(word, commands));
  }
  const name = word.replace(/^-+/, "");
  const command = commands.find((command) => command.name === name);
  if (command !== undefined) return unknown("flag", word, `ring ${name}`);
  const flag = nearestFlag(name, [helpFlag, versionFlag]);
  return unknown("flag", word, flag && `--${flag}`);
}

function unknown(what: string, word: string, meant: string | undefined): UsageError {
  const hint = meant === undefined ? "" : `; did you mean ${meant}?`;
  return new UsageError(`There is no ${what} ${JSON.stringify(word)}${hint}`);
}

import { assert, assertEquals, assertThrows } from "@std/assert";
import { manualOf } from "../../../lib/cli/command.ts";
import { commands } from "../../../lib/cli/commands.ts";
import { UsageError } from "../../../lib/cli/errors.ts";
import { helpText } from "../../../lib/cli/flags/help.ts";
import { flagsOf, oppositeOf } from "../../../lib/cli/flags/parse_flags.ts";
import { helpOn, parseRingCommand, version } from "../../../lib/cli/overview.ts";

/** The maximum width of the help, so that it fits into a terminal. */
const columnsMax = 90;

const commandNames = commands.map(({ name }) => name);
const manuals = await Promise.all(commands.map((row) => manualOf(row, commands)));

/** The commands whose examples show the flags of other commands. */
const showingOthers = ["ring service", "ring secret", "ring site"];

for (const table of manuals) {
  Deno.test(`the help of ${table.command} lists every flag of the parser`, () => {
    const listed = [...helpText(table).matchAll(/^ {2}(?:-(\w), | {4})--([a-z\d-]+)(?: (\S+))? {2}/gm)];
    const known = flagsOf(table).map(({ short, name, value }) => [short, name, value]);
    assertEquals(listed.map(([, short, name, value]) => [short, name, value]), known);
  });

  Deno.test(`the flags that ${table.command} combines or excludes exist`, () => {
    const names = new Set(flagsOf(table).map(({ name }) => name));
    const others = flagsOf(table).flatMap(({ needs = [], excludes = [] }) => [...needs, ...excludes]);
    assertEquals(others.filter((name) => !names.has(name)), []);
  });
}

for (const table of manuals.filter(({ command }) => !showingOthers.includes(command))) {
  Deno.test(`the help of ${table.command} mentions only flags that exist`, () => {
    // The help on invitations shows how other commands use them.
    const names = new Set(flagsOf(table).flatMap(({ name, isLasting }) => isLasting ? [name, oppositeOf(name)] : name))
      .add("join");
    const mentioned = [...helpText(table).matchAll(/--([a-z\d-]+)/g)].map(([, name]) => name ?? "");
    assertEquals(mentioned.filter((name) => !names.has(name)), []);
  });
}

Deno.test("each command has one row, and its own help", async () => {
  assertEquals([...new Set(commandNames)], commandNames);
  for (const name of commandNames) assert((await helpOn(name)).startsWith(`ring ${name}: `), name);
});

for (const topic of ["ring", ...commandNames]) {
  Deno.test(`the help on ${topic} fits ${columnsMax} columns, and ends in one line break`, async () => {
    const lines = (await helpOn(topic)).split("\n");
    assertEquals(lines.filter((line) => line.length > columnsMax || line !== line.trimEnd()), []);
    assert(lines.at(-1) === "" && lines.at(-2) !== "");
  });
}

for (
  const [args, expected] of [
    [[], "nothing"],
    [["--help"], "help"],
    [["-h"], "help"],
    [["help"], "help"],
    [["help", "server"], "help"],
    [["--version"], "version"],
    [["version"], "version"],
  ] as const
) {
  Deno.test(`ring ${args.join(" ")} selects ${expected}`, () => {
    assertEquals<string>(parseRingCommand(args), expected);
  });
}

for (
  const [args, message] of [
    [["sever"], 'There is no command "sever"; did you mean server?'],
    [["clinet"], 'There is no command "clinet"; did you mean client?'],
    [["stauts"], 'There is no command "stauts"; did you mean status?'],
    [["ls"], 'There is no command "ls"; did you mean list?'],
    [["rm", "a"], 'There is no command "rm"; did you mean delete?'],
    [["serve"], 'There is no command "serve"; did you mean server?'],
    [["frobnicate"], 'There is no command "frobnicate"'],
    [["--hlep"], 'There is no flag "--hlep"; did you mean --help?'],
    [["--port"], 'There is no flag "--port"'],
    [["--put", "a"], 'There is no flag "--put"; did you mean ring put?'],
    [["—help"], '"—help" begins with a long dash; write --help'],
    [["--version", "x"], '--version takes no arguments, and "x" is given'],
  ] as const
) {
  Deno.test(`ring ${args.join(" ")} is refused: ${message}`, () => {
    assertThrows(() => parseRingCommand(args), UsageError, message);
  });
}

Deno.test("the version has three numbers", () => {
  assert(/^\d+\.\d+\.\d+$/.test(version));
});

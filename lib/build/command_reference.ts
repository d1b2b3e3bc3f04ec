/** Makes the reference of all commands and flags in the manual, from the table of commands: `deno task reference`. */
import { manualOf, type Row, subcommandsOf } from "../cli/command.ts";
import { commandGroups, commands } from "../cli/commands.ts";
import { connectionFlags, outputFlags, ringNote } from "../cli/connection/common_flags.ts";
import { flagText, type Manual, wrap } from "../cli/flags/help.ts";
import type { Flag } from "../cli/flags/parse_flags.ts";

/** The file with the reference. */
export const referenceUrl = new URL("../../docs/reference/commands.md", import.meta.url);

/** The width of the manual's lines. */
const columns = 120;

const commonFlags: readonly Flag[] = [...connectionFlags, ...outputFlags];

/** The text of the reference. */
export async function makeReference(): Promise<string> {
  const groups = Object.entries(commandGroups);
  const linksTo = (rows: readonly Row[]) => rows.map(({ name }) => `[${name}](#ring-${name})`).join(", ");
  const blocks = [
    "<!-- deno-fmt-ignore-file -->\n<!-- `deno task reference` makes this page from lib/cli/commands.ts. -->",
    "# Commands and flags",
    paragraph("`ring COMMAND --help` and `man ring` have the same texts. Defaults are in brackets."),
    groups.map(([title, rows]) => `- **${title}:** ${linksTo(rows)}`).join("\n"),
    ...await commonBlocks(),
  ];
  for (const [title, rows] of groups) {
    blocks.push(`## ${title}`);
    for (const row of rows) blocks.push(...await commandBlocks(row));
  }
  return `${blocks.join("\n\n")}\n`;
}

async function commonBlocks(): Promise<string[]> {
  const local: string[] = [];
  for (const { name, load } of commands) if ((await load()).ring === "none") local.push(`\`${name}\``);
  return [
    "## Common flags",
    flagTable(outputFlags),
    paragraph(
      "Every command has --json and --quiet. The object has `ok`, the `command`, its results, and in `notes` the " +
        "warnings that would go to stderr. If a command cannot be carried out, it has `ok` and `error`. --quiet does " +
        "not hide what you have asked for, such as a file or a password.",
    ),
    "### Reaching a ring",
    paragraph(ringNote.replace("this uses", "a command uses")),
    paragraph(
      `All commands have these flags, and --verbose, except ${local.join(", ")}. Environment variables can set ` +
        "them, too: RING_IP=10.0.0.1.",
    ),
    flagTable(connectionFlags),
    "### Exit codes",
    table(["Code", "Meaning"], [
      ["0", "done"],
      ["1", "failed, at least for one file or server"],
      ["2", "wrong usage; nothing was done"],
      ["3", "not found"],
      ["5", "no server answered, or the ring cannot do it now"],
    ]),
  ];
}

/** The section of a command, and those of its subcommands that have a help of their own. */
async function commandBlocks(row: Row): Promise<string[]> {
  const manual = await manualOf(row, commands);
  const blocks = section(manual);
  for (const second of subcommandsOf(row, await row.load())) {
    const own = await manualOf(second, commands);
    if (own.usage !== manual.usage) blocks.push(...section(own));
  }
  return blocks;
}

function section(manual: Manual): string[] {
  const { command, headline, usage, notes = "" } = manual;
  const sentence = headline.replace(/^.*?: (.)/, (_, first) => first.toUpperCase());
  const groups = manual.groups.map(({ title, flags }) => ({
    title: title.replace(", with defaults in brackets", ""),
    flags: flags.filter((flag) => !commonFlags.includes(flag) || flag.name === "public" && command === "ring server"),
  })).filter(({ flags }) => flags.length > 0);
  return [
    `### ${command}`,
    paragraph(`${sentence}.`),
    ...synopsis(manual),
    ...textBlocks(usage.replace(/^Usage\n/, "")),
    ...groups.flatMap(({ title, flags }) => [...groups.length > 1 ? [`**${title}**`] : [], flagTable(flags)]),
    ...textBlocks(notes),
  ];
}

/** The form of a command with an argument: `ring get NAME...`. */
function synopsis({ command, stem, words }: Manual): string[] {
  if (stem?.value === undefined) return [];
  const second = stem.choices === undefined && words.length > 0 ? ` ${words.join("|")}` : "";
  const value = stem.many && !stem.value.endsWith("...") ? `${stem.value}...` : stem.value;
  const isOptional = (stem.optional || second !== "") && !value.startsWith("[");
  return [`Usage: \`${command}${second} ${isOptional ? `[${value}]` : value} [FLAGS]\``];
}

/** Turns a text of the help into Markdown. Its indented lines are examples, unless they are sentences below a title. */
function textBlocks(text: string): string[] {
  return text.split(/\n\n/).filter(Boolean).flatMap((part) => {
    const [, title, indented = ""] = /^([A-Z][a-z ]{1,12})\n( .*)$/s.exec(part) ?? [];
    if (title !== undefined) return [`**${title}**`, ...textBlocks(indented.replace(/^ {2}/gm, ""))];
    return (part.match(/(?:^ .*\n?)+|(?:^\S.*\n?)+/gm) ?? []).map((lines) =>
      lines.startsWith(" ") ? `\`\`\`text\n${lines.replace(/^ {2}/gm, "").trimEnd()}\n\`\`\`` : paragraph(lines)
    );
  });
}

function flagTable(flags: readonly Flag[]): string {
  return table(
    ["Flag", "Meaning"],
    flags.map((flag) => [`\`${flagText(flag).trim()}\``, withCode(flag.help)]),
  );
}

function table(titles: readonly string[], rows: readonly (readonly string[])[]): string {
  return [titles, titles.map(() => "---"), ...rows].map((cells) => `| ${cells.join(" | ")} |`).join("\n");
}

function paragraph(text: string): string {
  const line = withCode(text.trim().replace(/\s*\n/g, " ").replace(/ {3}/g, ", "));
  // Keeps each piece of code on one line.
  const joined = line.replace(/`[^`]*`/g, (code) => code.replaceAll(" ", "\0"));
  return wrap(joined, columns).join("\n").replaceAll("\0", " ");
}

/** Flags, variables, and names of files with a dot, a star or an underscore at the beginning. */
const codeWord =
  /`[^`]*`|(?<=^|[\s(])(?:--?[a-z][a-z\d-]*|\$?(?:RING|AWS)_\w+(?:=[^\s,]*[\w/])?|(?:[.*_]|\/\w)[\w./*~-]*[\w/~])/g;

/** Marks the words that users type as code. */
function withCode(text: string): string {
  return text.replace(codeWord, (word) => word.startsWith("`") ? word : `\`${word}\``);
}

if (import.meta.main) Deno.writeTextFileSync(referenceUrl, await makeReference());

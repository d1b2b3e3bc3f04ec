/** Makes the man page, `ring(1)`, from the tables of commands and flags. */
import { connectionFlags, outputFlags } from "../cli/flags/client_flags.ts";
import { flagText } from "../cli/flags/help.ts";
import type { Flag, FlagTable } from "../cli/flags/parse_flags.ts";
import { commandGroups, overview, summary } from "../cli/overview.ts";
import { manualOf, version } from "../cli/ring_command.ts";

/** The flags that are described once, for all commands that use a ring. */
const commonFlags: readonly Flag[] = [...connectionFlags, ...outputFlags];

/** The man page, in roff. */
export async function makeManPage(): Promise<string> {
  const lines = [
    `.TH RING 1 "" "ring ${version}" "User Commands"`,
    ...[".SH NAME", `ring \\- ${summary}`],
    ...[".SH SYNOPSIS", "\\fBring\\fR \\fICOMMAND\\fR [\\fIARGUMENTS\\fR] [\\fIFLAGS\\fR]"],
    ...[".SH DESCRIPTION", verbatim(overview.slice(overview.indexOf("\n\n")))],
    ...[".SH COMMON FLAGS", "All commands that use a ring have these flags."],
    ...commonFlags.map(describeFlag),
    ".SH COMMANDS",
  ];
  for (const name of Object.values(commandGroups).flat()) {
    const manual = await manualOf(name) ?? "";
    lines.push(`.SS ring ${name}`, typeof manual === "string" ? verbatim(manual) : describe(manual));
  }
  return `${lines.join("\n")}\n`;
}

function describe({ introduction, groups, notes }: FlagTable): string {
  const own = groups.flatMap(({ flags }) => flags).filter((flag) => !commonFlags.includes(flag));
  return [verbatim(introduction), ...own.map(describeFlag), ...notes ? [verbatim(notes)] : []].join("\n");
}

function describeFlag(flag: Flag): string {
  return `.TP\n\\fB${escape(flagText(flag).trim())}\\fR\n${escape(flag.help)}`;
}

/** A text whose lines and spaces stay as they are. */
function verbatim(text: string): string {
  return `.PP\n.nf\n${escape(text.trim())}\n.fi`;
}

const escapes: Readonly<Record<string, string>> = {
  "\\": "\\e",
  "-": "\\-",
  "'": "\\(aq",
  "`": "\\(ga",
  "~": "\\(ti",
  "^": "\\(ha",
};

/** Escapes the characters that roff would replace, and a dot that would begin a request. */
function escape(text: string): string {
  const unicode = (character: string) =>
    `\\[u${character.codePointAt(0)?.toString(16).toUpperCase().padStart(4, "0")}]`;
  return text.replace(/[\\\-'`~^]|\P{ASCII}/gu, (found) => escapes[found] ?? unicode(found)).replace(/^\./gm, "\\&.");
}

/** Makes the man page, `ring(1)`, from the tables of commands and flags. */
import { manualOf } from "../cli/command.ts";
import { commands } from "../cli/commands.ts";
import { ringGroups } from "../cli/connection/common_flags.ts";
import { flagText, introductionOf, type Manual } from "../cli/flags/help.ts";
import { type Flag, flagsOf } from "../cli/flags/parse_flags.ts";
import { overview, summary, version } from "../cli/overview.ts";

/** The flags that are described once, for all commands that use a ring. */
const commonFlags: readonly Flag[] = flagsOf({ groups: ringGroups });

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
  for (const row of commands) lines.push(`.SS ring ${row.name}`, describe(await manualOf(row, commands)));
  return `${lines.join("\n")}\n`;
}

function describe(manual: Manual): string {
  const own = flagsOf(manual).filter((flag) => !commonFlags.includes(flag));
  const notes = [manual.notes, manual.exitCodeNote].filter(Boolean).join("\n");
  return [verbatim(introductionOf(manual)), ...own.map(describeFlag), ...notes ? [verbatim(notes)] : []].join("\n");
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

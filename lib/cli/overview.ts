/** The help of `ring` itself: all commands, grouped by what people want to do. The most common ones come first. */
import { commands } from "./commands.ts";
import { actionFlags } from "./flags/client_actions.ts";
import { twoColumns } from "./flags/help.ts";
import { widthOf } from "./output.ts";

/** The first line of the help, and of the man page. */
export const summary = "web servers that each have a copy of every file";

/** The names of all commands, by the titles of their groups. */
export const commandGroups: Readonly<Record<string, readonly string[]>> = {
  "Start": ["server", "join", "status"],
  "To the ring": ["put", "sync", "publish"],
  "From the ring": ["get", "backup", "list"],
  "Both ways": ["mirror"],
  "Within the ring": ["delete", "move", "mount", "unmount"],
  "Who may read": ["site", "private", "public", "key", "login"],
  "The past": ["log", "versions", "undo", "restore", "purge"],
  "Servers": ["invite", "secret", "service", "upgrade", "verify", "leave", "forget", "gc"],
  "Learn": ["lab", "grade"],
  "Other": ["client", "completion"],
};

function groupList(): string {
  const all = [...commands, ...actionFlags];
  const width = widthOf(all.map(({ name }) => name));
  return Object.entries(commandGroups).map(([title, names]) => {
    const rows = names.map((name) =>
      [`ring ${name.padEnd(width)}`, all.find((other) => other.name === name)?.help ?? ""] as const
    );
    return `${title}\n${twoColumns(rows)}`;
  }).join("\n");
}

/** The text of `ring --help`. */
export const overview = `\
ring: ${summary}

Try it, with a terminal for each server
  ring server                        start a server
  ring server --prev-port 4043       add another one after it
  ring put index.html --port 4043    upload a file to the first
  ring get index.html --port 4044    download it from the other

${groupList()}
\`ring COMMAND --help\` explains a command. \`ring --version\` prints the version,
and \`ring --licenses\` the licences.

Exit codes
  0 done   1 failed   2 wrong usage   3 not found   5 no server answered
`;

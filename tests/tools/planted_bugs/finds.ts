/** Reads and writes `finds.txt`. */
import type { Script } from "../../histories/script.ts";

/** The script of a history, the seed of a simulation, or the path of a test of the core, that finds a planted bug. */
export type Find = Script | number | string;

const file = new URL("./finds.txt", import.meta.url);

const heading = `\
# For each planted bug: its name, and on the next line the script of a history or the seed of a simulation that finds it.
# \`deno task planted --save\` writes this file. A script may also be written by hand, and so may the path of a test file.
`;

/** The stored finds, by the names of their bugs. */
export function readFinds(): Map<string, Find> {
  const entries = Deno.readTextFileSync(file).matchAll(/^# (.*)\n([{"\d].*)$/gm);
  return new Map(entries.map(([, name = "", json = ""]) => [name, JSON.parse(json)]));
}

/** Stores the find of one bug, and keeps the others. */
export function saveFind(name: string, find: Find): void {
  const entries = Array.from(readFinds().set(name, find), ([name, find]) => `# ${name}\n${JSON.stringify(find)}\n`);
  Deno.writeTextFileSync(file, [heading, ...entries.sort()].join("\n"));
}

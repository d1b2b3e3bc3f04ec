/** Formats the help of a command from its table of flags. */
import { widthOf } from "../output.ts";
import type { Flag, FlagTable } from "./parse_flags.ts";

/** The width of the help, in characters. */
const columns = 90;

/** The help of a command; ends in a line break. */
export function helpText({ introduction, groups, notes }: FlagTable): string {
  const lists = groups.map(({ title, flags }) => `${title}\n${flagList(flags)}`);
  return [introduction, ...lists, ...(notes === undefined ? [] : [notes])].join("\n");
}

function flagList(flags: readonly Flag[]): string {
  return twoColumns(flags.map((flag) => [flagText(flag), describe(flag)]));
}

function describe({ help, formerly }: Flag): string {
  return formerly === undefined ? help : `${help}; formerly --${formerly}`;
}

/** A list of flags or commands, each with its description. */
export function twoColumns(rows: readonly (readonly [string, string])[]): string {
  const width = widthOf(rows.map(([left]) => left));
  const indent = " ".repeat(width + 4);
  return rows.map(([left, help]) => {
    const [first = "", ...others] = wrap(help, columns - indent.length);
    const lines = [`  ${left.padEnd(width)}  ${first}`, ...others.map((line) => indent + line)];
    return `${lines.join("\n")}\n`;
  }).join("");
}

/** A flag as the help shows it: `-p, --port PORT`. */
export function flagText({ name, short, value }: Flag): string {
  const dashed = short === undefined ? `    --${name}` : `-${short}, --${name}`;
  return value === undefined ? dashed : `${dashed} ${value}`;
}

/** Splits a text into lines of at most `width` characters. */
export function wrap(text: string, width: number): string[] {
  const lines: string[] = [];
  for (const word of text.split(" ")) {
    const last = lines.at(-1);
    if (last !== undefined && last.length + 1 + word.length <= width) {
      lines.splice(-1, 1, `${last} ${word}`);
    } else lines.push(word);
  }
  return lines;
}

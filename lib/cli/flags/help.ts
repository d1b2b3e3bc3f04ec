/** Formats the help of a command from its table of flags. */
import { widthOf } from "../output.ts";
import type { Flag, FlagTable } from "./parse_flags.ts";

/** The width of the help, in characters. */
const columns = 90;

/** The flags of a command, and the texts around them in its help. */
export interface Manual extends FlagTable {
  readonly headline: string;
  /** The examples, with their title and their explanation. */
  readonly usage: string;
  readonly notes?: string | undefined;
  /** The words that can follow the command, such as `add` for `ring key`. */
  readonly words: readonly string[];
  /** The texts that many commands have. The manual has them only once. */
  readonly ringNote?: string;
  readonly exitCodeNote?: string;
}

/** The help of a command; ends in a line break. */
export function helpText(manual: Manual): string {
  const lists = manual.groups.map(({ title, flags }) => `${title}\n${flagList(flags)}`);
  return [introductionOf(manual), ...lists, manual.notes, manual.exitCodeNote].filter(Boolean).join("\n");
}

/** The text before the flags. */
export function introductionOf({ headline, usage, ringNote }: Manual): string {
  return [`${headline}\n`, usage, ringNote].filter((text) => text !== undefined).join("\n");
}

function flagList(flags: readonly Flag[]): string {
  return twoColumns(flags.map((flag) => [flagText(flag), flag.help]));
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

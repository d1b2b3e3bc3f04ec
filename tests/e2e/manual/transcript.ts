/**
 * The `console` blocks of a page, and how their output is compared with a real one.
 *
 * A line that begins with `$ ` is a command, and the lines below it are its output. A line `…` stands for lines that
 * are left out. The order of lines is not compared, as files are sent in parallel.
 */

/** A command of a page. */
export interface Example {
  readonly command: string;
  readonly shown: readonly string[];
}

const block = /^( *)```console\n(.*?)^ *```$/gms;

/** Values that differ from run to run, and that a later command may repeat: invitations, passwords, IDs and hashes. */
const token = /(?<=\/)\w{36}\b|(?<=ticket=)\S+|key\.\w+\.[\w-]{43}|\b[0-9a-f]{8,}\b|\b\d[0-9a-z]{9}\b/g;

const time = /\w{3} \d+ \w{3} \d{4}, .*\)|\d{4}-\d\d-\d\d[ _][\d:-]+|\d\d:\d\d\b|\d+ (?:s|min) ago/g;

/** All commands of a page, in their order. */
export function examplesIn(markdown: string): Example[] {
  return [...markdown.matchAll(block)].flatMap(([, indent = "", text = ""]) => examplesOfBlock(text, indent));
}

/** Returns the page with other examples, one for each of {@linkcode examplesIn}. */
export function withExamples(markdown: string, examples: readonly Example[]): string {
  const rest = [...examples];
  return markdown.replaceAll(block, (_, indent: string, text: string) => {
    const lines = rest.splice(0, examplesOfBlock(text, indent).length)
      .flatMap(({ command, shown }) => [`$ ${command}`, ...shown]);
    return ["```console", ...lines, "```"].map((line) => line === "" ? "" : indent + line).join("\n");
  });
}

function examplesOfBlock(text: string, indent: string): Example[] {
  return text.replaceAll(new RegExp(`^${indent}`, "gm"), "").split(/^\$ /m).slice(1).map((example) => {
    const [command = "", ...shown] = example.trimEnd().split("\n");
    return { command, shown };
  });
}

/** Returns the printed line for each shown one, or `undefined` if the page shows something else than was printed. */
export function findPrinted(shown: readonly string[], printed: readonly string[]): string[] | undefined {
  const rest = [...printed];
  const found: string[] = [];
  for (const line of shown) {
    const index = rest.findIndex((other) => masked(other) === masked(line));
    if (index === -1 && line !== "…") return undefined;
    found.push(...index === -1 ? [line] : rest.splice(index, 1));
  }
  return rest.length === 0 || shown.includes("…") ? found : undefined;
}

/**
 * Removes what differs from run to run: times, tokens, the number of internal records, the order of names, and the
 * server that has answered. On a busy machine, a command may reach the second one first.
 */
function masked(line: string): string {
  return line.replaceAll(/\b10\.0\.0\.[12]\b/g, "HOST").replace(", this server", "").replaceAll(time, "TIME")
    .replaceAll(token, "TOKEN").replaceAll(/ +/g, " ")
    .replace(/\d+ records/, "N records").replace(/".*"/, (names) => names.split(", ").sort().join(", "));
}

/** The real invitations, passwords and IDs that stand for those of a page. */
export class Tokens {
  readonly #real = new Map<string, string>();

  /** Takes them from a result of {@linkcode findPrinted}. */
  learn(shown: readonly string[], printed: readonly string[]): void {
    const real = printed.join("\n").match(token) ?? [];
    shown.join("\n").match(token)?.forEach((text, index) => this.#real.set(text, real[index] ?? text));
  }

  fillIn(command: string): string {
    return command.replaceAll(token, (text) => this.#real.get(text) ?? text);
  }
}

/** `ring completion`: lets a shell complete commands, flags, and the names of the ring's files. */
import type { RingClient } from "../../client/client.ts";
import { printable } from "../../protocol/records/name.ts";
import { callOf, type Command, manualOf, type Row, tableOf } from "../command.ts";
import { connectionFlags } from "../connection/common_flags.ts";
import { flagsOf, parseFlags } from "../flags/parse_flags.ts";
import { scripts } from "./scripts.ts";

/** The most names of the ring that are offered. */
const namesMax = 1000;

export const completionCommand: Command<string> = {
  argument: { value: "SHELL", choices: [...scripts.keys()] },
  usageTitle: "Add the line for your shell to its file, and open a new terminal",
  usage: `\
  source <(ring completion bash)                            ~/.bashrc
  source <(ring completion zsh)                             ~/.zshrc, after compinit
  ring completion fish | source                             ~/.config/fish/config.fish
  ring completion powershell | Out-String | Invoke-Expression     $PROFILE
`,
  flagsTitle: "Flags",
  ring: "none",
  // The scripts call `ring completion --words -- WORDS`. Older versions of PowerShell drop an empty last word.
  async rewrite([mode, , ...words], { commands, variables }) {
    if (mode !== "--words" && mode !== "--new-word") return undefined;
    const completion = await complete(mode === "--words" ? words : [...words, ""], commands);
    const args = completion.type === "names" ? completion.connection : [];
    // The shell waits for this, and cannot be used meanwhile.
    const timeout = completion.type === "words" || args.some((word) => word.startsWith("--timeout"))
      ? []
      : ["--timeout=1s"];
    const command = printerOf(completion);
    const given = parseFlags([...args, ...timeout], tableOf("completion", { command }), variables);
    return callOf(command, { name: "completion", given, args, variables });
  },
  read(given) {
    const script = scripts.get(given.argument.text);
    if (script === undefined) throw given.error(`Name a shell: ${[...scripts.keys()].join(", ")}`);
    return script;
  },
  run(context, script) {
    context.printAnswer(script.trimEnd());
    return { json: { script } };
  },
};

/** The candidates for a word: a list, or the names of the ring that these flags reach. */
export type Completion = { readonly type: "words"; readonly words: readonly string[] } | {
  readonly type: "names";
  readonly start: string;
  readonly connection: readonly string[];
};

/** Completes the last of the words that follow `ring`. */
export async function complete(words: readonly string[], commands: readonly Row[]): Promise<Completion> {
  const [before, start] = [words.slice(0, -1), words.at(-1) ?? ""];
  const among = (all: readonly string[]) =>
    ({ type: "words", words: all.filter((word) => word.startsWith(start)) }) as const;
  const [command = "help"] = before;
  if (command === "help") return among(commands.map(({ name }) => name));
  const row = commands.find(({ name }) => name === command);
  if (row === undefined) return among([]);
  const table = await manualOf(row, commands);
  const flags = flagsOf(table);
  if (start.startsWith("-")) return among(flags.map(({ name }) => `--${name}`));
  const flagOf = (word = "") => flags.find(({ name, short }) => word === `--${name}` || word === `-${short}`);
  const previous = flagOf(before.at(-1));
  const isValue = previous?.value !== undefined;
  if (!isValue && before.length === 1 && table.words.length > 0) return among(table.words);
  if (!(isValue ? previous : table.stem)?.isInRing) return among([]);
  const connection = before.flatMap((word, index) => {
    const flag = flagOf(word.replace(/=.*/s, ""));
    if (flag === undefined || !connectionFlags.includes(flag)) return [];
    return flag.value === undefined || word.includes("=") ? word : before.slice(index, index + 2);
  });
  return { type: "names", start, connection };
}

/** The command that prints the candidates, one in each line. */
function printerOf(completion: Completion): Command {
  return {
    usage: "",
    ring: completion.type === "words" ? "none" : "reads",
    async run(context) {
      const candidates = completion.type === "words"
        ? completion.words
        : await context.ask((client) => listLevel(client, completion.start));
      for (const word of candidates) context.printAnswer(word);
      return { json: { candidates } };
    },
  };
}

/** The files and folders whose names begin with `start`, without the files in those folders. */
export async function listLevel(client: RingClient, start: string): Promise<string[]> {
  const names: string[] = [];
  let after: string | undefined = "";
  while (after !== undefined && names.length < namesMax) {
    const records: AsyncIterable<{ readonly name: string }> = client.list(start, { after });
    after = undefined;
    let skipped = 0;
    for await (const { name } of records) {
      const entry = name.slice(0, name.indexOf("/", start.length) + 1 || undefined);
      if (entry !== names.at(-1)) {
        skipped = 0;
        if (names.push(entry) === namesMax) break;
      } else if (++skipped === namesMax) {
        // Jumps over the rest of a large folder.
        after = `${entry}\u{10ffff}`;
        break;
      }
    }
  }
  // A line break would make two candidates of one name, and other control characters would reach the terminal.
  return names.filter((name) => printable(name) === name);
}

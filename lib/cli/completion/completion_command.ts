/** `ring completion`: lets a shell complete commands, flags, and the names of the ring's files. */
import type { RingClient } from "../../client/client.ts";
import { printable } from "../../protocol/records/name.ts";
import { ringFlags, runAtRing } from "../client/known_ring.ts";
import { type ExitCode, exitCode, UsageError } from "../errors.ts";
import { connectionFlags } from "../flags/client_flags.ts";
import { flagsOf, type FlagTable, helpFlag } from "../flags/parse_flags.ts";
import { printLine, printText } from "../output.ts";
import { commandGroups } from "../overview.ts";
import { manualOf } from "../ring_command.ts";
import { runCommand } from "../run_command.ts";
import { scripts } from "./scripts.ts";

/** The most names of the ring that are offered. */
const namesMax = 1000;

/** The flags of `ring completion`, and its help. */
export const completionFlags: FlagTable = {
  command: "ring completion",
  stem: { name: "completion", value: "SHELL", help: "the shell" },
  subcommands: [...scripts.keys()],
  introduction: `\
ring completion: let the Tab key complete commands, flags, and the ring's files

Add the line for your shell to its file, and open a new terminal
  source <(ring completion bash)                            ~/.bashrc
  source <(ring completion zsh)                             ~/.zshrc, after compinit
  ring completion fish | source                             ~/.config/fish/config.fish
  ring completion powershell | Out-String | Invoke-Expression     $PROFILE
`,
  groups: [{ title: "Flags", flags: [helpFlag] }],
};

/** The candidates for a word: a list, or the names of the ring that these flags reach. */
export type Completion = { readonly type: "words"; readonly words: readonly string[] } | {
  readonly type: "names";
  readonly start: string;
  readonly connection: readonly string[];
};

/** Runs `ring completion` with the arguments that follow these words; returns the exit code. */
export async function runCompletion(args: readonly string[]): Promise<ExitCode> {
  const [mode, , ...words] = args;
  if (mode === "--words" || mode === "--new-word") {
    return await printCandidates(await complete(mode === "--words" ? words : [...words, ""]));
  }
  return await runCommand(args, completionFlags, async (given) => {
    const script = scripts.get(given.value("completion")?.text ?? "");
    if (script === undefined) {
      throw new UsageError(`Name a shell: ${[...scripts.keys()].join(", ")}`, "ring completion");
    }
    await printText(script);
    return exitCode.done;
  });
}

/** Completes the last of the words that follow `ring`. */
export async function complete(words: readonly string[]): Promise<Completion> {
  const [before, start] = [words.slice(0, -1), words.at(-1) ?? ""];
  const among = (all: readonly string[]) =>
    ({ type: "words", words: all.filter((word) => word.startsWith(start)) }) as const;
  const [command = "help"] = before;
  if (command === "help") return among(Object.values(commandGroups).flat());
  const table = await manualOf(command);
  if (typeof table !== "object") return among([]);
  const flags = flagsOf(table);
  if (start.startsWith("-")) return among(flags.map(({ name }) => `--${name}`));
  const flagOf = (word = "") => flags.find(({ name, short }) => word === `--${name}` || word === `-${short}`);
  const previous = flagOf(before.at(-1));
  const isValue = previous?.value !== undefined;
  if (!isValue && before.length === 1 && table.subcommands) return among(table.subcommands);
  if (!(isValue ? previous : table.stem)?.isInRing) return among([]);
  const connection = before.flatMap((word, index) => {
    const flag = flagOf(word.replace(/=.*/s, ""));
    if (flag === undefined || !connectionFlags.includes(flag)) return [];
    return flag.value === undefined || word.includes("=") ? word : before.slice(index, index + 2);
  });
  return { type: "names", start, connection };
}

async function printCandidates(completion: Completion): Promise<ExitCode> {
  if (completion.type === "words") {
    for (const word of completion.words) printLine(word);
    return exitCode.done;
  }
  const { start, connection } = completion;
  // The shell waits for this, and cannot be used meanwhile.
  const timeout = connection.some((word) => word.startsWith("--timeout")) ? [] : ["--timeout=1s"];
  const table = { ...completionFlags, stem: undefined, groups: [{ title: "", flags: ringFlags }] };
  return await runAtRing([...connection, ...timeout], table, async (context) => {
    for (const name of await context.ask((client) => listLevel(client, start))) printLine(name);
    return {};
  });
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

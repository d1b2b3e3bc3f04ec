/**
 * `ring client`: the commands as flags, as in the original program. It only rewrites its arguments:
 * `ring client --put a` calls `ring put` with the argument `a`. The two lists below are complete: new commands and
 * flags are not added to them.
 */
import { type Call, callOf, type Command, parseCall, type Parsing, type Row, tableOf } from "./command.ts";
import { rowOf } from "./commands.ts";
import { type ExitCode, UsageError } from "./errors.ts";
import { uploadNote } from "./connection/common_flags.ts";
import { type Flag, type FlagGroup, type GivenFlags, parseFlags } from "./flags/parse_flags.ts";
import { beginCommand, runCall } from "./runner.ts";

/** The commands that are also flags. */
const actions = [
  ...["put", "sync", "mirror", "publish", "get", "delete", "undo", "restore", "backup", "log", "versions", "purge"],
  ...["list", "join", "status", "leave", "forget", "verify", "gc"],
];

/** The flags of these commands that `ring client` has, each with the actions that it goes with. */
const details: Readonly<Record<string, readonly string[]>> = {
  "as": ["put"],
  "output": ["get"],
  "all": ["put", "sync"],
  "to": ["put", "sync"],
  "no-delete": ["sync"],
  "delete-private": ["sync"],
  "dry-run": ["put", "sync", "mirror", "publish", "get", "delete", "backup", "undo", "restore", "purge"],
  "watch": ["sync"],
  "preview": ["sync"],
  "yes": ["delete", "sync", "mirror", "publish", "undo", "restore", "backup", "purge", "leave", "forget"],
  "at": ["get", "restore"],
  "from": ["restore"],
  "lost": ["restore"],
  "limit": ["log"],
  "long": ["list"],
  "dismiss": ["status"],
  "locks": ["list"],
};

/** Runs `ring client` with these arguments, and returns its exit code. */
export async function runClient(args: readonly string[]): Promise<ExitCode> {
  return await runCall(await parseClient(args, beginCommand()));
}

/**
 * Reads the arguments of `ring client`. Without an action, it prints its own help, or the error.
 *
 * @throws {UsageError} if they are not valid.
 */
export async function parseClient(args: readonly string[], parsing: Parsing): Promise<Call> {
  return await findAction(args, parsing) ?? await parseCall(rowOf("client"), args, parsing);
}

/** The flags and the help of `ring client`. */
export const clientCommand: Command<never> = {
  headline: "ring client: the commands for the files and servers of a ring, as flags",
  usage: `\
  ring client --put index.html     the same as ring put index.html
  ring client --list               the same as ring list, and so on

Only --put differs for a folder: \`ring client --put site\` uploads the files in it without
its name, as \`ring put site/\` does.
`,
  notes: uploadNote,
  groups: async (commands) => groupsOf(await loadActions(actions, commands)),
  read() {
    throw new UsageError(
      `An action is missing; give one of: ${actions.map((name) => `--${name}`).join(", ")}`,
      "ring client",
    );
  },
  run: (_, unreachable) => unreachable,
};

type Action = Row & { readonly command: Command<unknown> };

/** The call of the command that a flag names, if there is one. */
async function findAction(args: readonly string[], { commands, variables }: Parsing): Promise<Call | undefined> {
  const words = args.map((arg) => /^--?([a-z]+)(?:=|$)/.exec(arg)?.[1]);
  const named = await loadActions(actions.filter((name) => words.includes(name)), commands);
  let given: GivenFlags;
  try {
    given = parseFlags(args, tableOf("client", { command: clientCommand, groups: groupsOf(named) }), variables);
  } catch (error) {
    // The error is reported after parsing with all flags, which gives better suggestions.
    if (error instanceof UsageError) return undefined;
    throw error;
  }
  const [action, second] = named.filter(({ name }) => given.has(name));
  if (action === undefined) return undefined;
  const { name, command } = action;
  if (second !== undefined) throw given.error(`--${name} and --${second.name} cannot be given together`);
  return callOf(command, { name, given: given.withArgument(name), args, variables });
}

function loadActions(names: readonly string[], commands: readonly Row[]): Promise<Action[]> {
  const rows = names.flatMap((name) => commands.filter((row) => row.name === name));
  return Promise.all(rows.map(async (row) => ({ ...row, command: await row.load() })));
}

/** The flags for these actions. */
function groupsOf(loaded: readonly Action[]): readonly FlagGroup[] {
  const options = Object.entries(details).flatMap(([name, needs]): Flag[] => {
    const flags = loaded.flatMap((action) => needs.includes(action.name) ? action.command.flags ?? [] : []);
    const flag = flags.find((flag) => flag.name === name);
    return flag === undefined ? [] : [{ ...flag, needs, help: `${needs.join(", ")}: ${flag.help}` }];
  });
  return [
    {
      title: "Actions (give one of them)",
      flags: loaded.map(({ command, ...row }) => ({ ...row, ...command.argument })),
    },
    { title: "Options of these actions", flags: options },
  ];
}

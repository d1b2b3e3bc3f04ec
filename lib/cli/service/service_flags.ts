/** The flags of a command as a service needs them: it runs in another folder, and as another user. */
import { dirname, resolve } from "node:path";
import { quotePath } from "../../protocol/records/name.ts";
import { ignoring } from "../../runtime/errors.ts";
import { isDataDirectory } from "../../storage/system/data_directory.ts";
import { LocalError } from "../../sync/local_error.ts";
import type { Report } from "../../sync/report.ts";
import { isStandardOutput } from "../../web/http/access_log.ts";
import { callOf, type Command, tableOf } from "../command.ts";
import type { CommonSettings } from "../connection/common_flags.ts";
import { type Flag, flagsOf, type FlagTable, type GivenFlags, parseFlags } from "../flags/parse_flags.ts";
import type { Variables } from "../flags/variables.ts";
import type { ServeCommand } from "../server/server_flags.ts";
import type { WrittenFolders } from "./systemd_units.ts";

/** The errors if a file is missing, or belongs to another user. */
const unreadable = [Deno.errors.NotFound, Deno.errors.PermissionDenied];

/**
 * The values of a flag, with absolute paths; `undefined` if it is not given. The given ones are relative to `folder`.
 */
export function textsOf(
  given: GivenFlags,
  { flag, folder }: { readonly flag: Flag; readonly folder: string },
): readonly string[] | undefined {
  const isPath = flag.value === "FILE" || flag.value === "DIR";
  const texts = given.value(flag.name)?.texts;
  return texts?.map((text) => isPath && text !== "-" ? resolve(folder, text) : text);
}

/** The flags that are given, as words of a command. Their paths are relative to `folder`. */
export function wordsOf(
  given: GivenFlags,
  { table, folder }: { readonly table: FlagTable; readonly folder: string },
): string[] {
  return flagsOf(table).flatMap((flag) => {
    const texts = textsOf(given, { flag, folder });
    if (texts === undefined) return [];
    return flag.value ? texts.flatMap((text) => [`--${flag.name}`, text]) : ["", ...texts].map(() => `--${flag.name}`);
  });
}

/**
 * Reads the arguments of `ring mirror` or `ring backup`. Returns the absolute path of its folder, and its flags as
 * {@linkcode wordsOf} does.
 *
 * @throws {UsageError} if the command would reject them.
 */
export function readFolderCommand(
  args: readonly string[],
  { name, command, folder, variables = () => undefined }: {
    readonly name: string;
    readonly command: Command<unknown>;
    readonly folder: string;
    readonly variables?: Variables | undefined;
  },
): { readonly path: string; readonly flags: readonly string[]; readonly settings: CommonSettings } {
  const table = tableOf(name, { command });
  const given = parseFlags(args, table, variables);
  const { settings } = callOf(command, { name, given, args, variables });
  return { path: resolve(folder, given.argument.path), flags: wordsOf(given, { table, folder }), settings };
}

/** The folders that the flags of a server name for writing. Their paths are relative to `folder`. */
export function writtenFolders({ data, accessLog }: ServeCommand, folder: string): WrittenFolders {
  return {
    ...(data !== undefined && data !== "memory" && { dataFolder: resolve(folder, data.directory) }),
    ...(accessLog !== undefined && !isStandardOutput(accessLog) && { logFolder: dirname(resolve(folder, accessLog)) }),
  };
}

/**
 * Warns of files that the user of the service may be unable to read.
 *
 * @throws {LocalError} if the data folder has other files.
 */
export function checkFiles(command: ServeCommand, { folder, report }: { folder: string; report: Report }): void {
  const { dataFolder } = writtenFolders(command, folder);
  const names = dataFolder === undefined
    ? []
    : ignoring(unreadable, () => Array.from(Deno.readDirSync(dataFolder))) ?? [];
  const others = names.map(({ name }) => name).filter((name) => name !== "lost+found" && name !== "secret");
  if (dataFolder !== undefined && others.length > 0 && !isDataDirectory(others)) {
    const own = quotePath(`${dataFolder}/ring`);
    throw new LocalError(
      `${quotePath(dataFolder)} has other files. The server needs a folder of its own: --data ${own}`,
    );
  }
  for (const path of [command.secretFile, command.tls?.key].filter((path) => path !== undefined)) {
    const { mode, uid, gid } = ignoring(unreadable, () => Deno.statSync(resolve(folder, path))) ?? {};
    if (uid !== 0 || ((mode ?? 0) & (gid === 0 ? 0o004 : 0o044)) !== 0) continue;
    report.warn(
      `The service runs as the user ring, and cannot read ${quotePath(path)} until you run: sudo chown ring ${path}`,
    );
  }
}

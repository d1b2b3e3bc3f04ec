/** `ring log` and `ring versions`: list the changes of files. */
import type { RingClient } from "../../client/client.ts";
import { RingError } from "../../client/ring_error.ts";
import { commandTime } from "../../protocol/records/command_id.ts";
import { endsWithName } from "../../protocol/records/command_text.ts";
import { movedFrom, movedTo } from "../../protocol/records/move.ts";
import { quoteText } from "../../protocol/records/name.ts";
import { originJson, originOf } from "../../protocol/records/origin.ts";
import type { LoggedCommand } from "../../protocol/requests.ts";
import { logRecordsMax } from "../../protocol/wire/history_messages.ts";
import { stampMillis } from "../../ring/stamp.ts";
import { numberText, sizeText } from "../../runtime/counts.ts";
import { formatAgo } from "../../status/units.ts";
import { compareStamps } from "../../storage/versions/version_rules.ts";
import { dateText } from "../../sync/words.ts";
import type { Command } from "../command.ts";
import type { CommandContext, Outcome } from "../context.ts";
import { readFileName } from "../flags/ring_names.ts";
import { columns } from "../output.ts";

/** How many commands `ring log` shows. */
const logLengthDefault = 20;

export const logCommand: Command<number> = {
  usage: `\
  ring log                 show the last ${logLengthDefault} commands
  ring log --limit 500     show more
`,
  flags: [{
    name: "limit",
    synonyms: ["count", "lines", "max-count"],
    value: "NUMBER",
    help: `show this many commands (${logLengthDefault})`,
  }],
  ring: "reads",
  read: (given) => given.value("limit")?.wholeNumber({ min: 1, max: 1_000_000 }) ?? logLengthDefault,
  run: showLog,
};

export const versionsCommand: Command<string> = {
  argument: { value: "NAME", existing: true, isInRing: true },
  usage: `\
  ring versions index.html

\`ring get\` prints a file as it was at any of these times, \`ring restore\` brings it back.
`,
  ring: "reads",
  read: (given) => readFileName(given.argument),
  run: showVersions,
};

/** Limits the search for a command by the time in its ID, in milliseconds. It allows for clocks that differ. */
const searchMs = 86_400_000;

/** How many writes of one file by one program the log lists, and how many it leaves out at most. */
const repeatsMax = 3;
const foldedMax = 10_000;

/** Lists commands, the newest first. */
async function showLog(context: CommandContext, limit: number): Promise<Outcome> {
  await context.useProxy();
  return await context.askPast(async (client) => {
    const { commands, folded } = context.json
      ? { commands: await Array.fromAsync(client.log({ limit })), folded: new Map() }
      : await foldRepeats(client, limit);
    const now = Date.now();
    const rows = commands.map((command) => [
      command.id,
      formatAgo(now - command.until),
      command.computer ?? command.by ?? "",
      describeCommand(command) + (folded.get(command) ?? ""),
    ]);
    for (const line of columns(rows)) context.print(line);
    if (commands.length === 0) {
      context.remark("The log is empty. A server with --keep-versions 0 keeps no log");
    }
    return { json: { commands: commands.map(commandJson) } };
  });
}

/**
 * Reads up to `limit` commands. If a program writes one file again and again, its earlier writes are left out, as they
 * would hide all other commands: `folded` has a remark for the last one that is listed.
 */
export async function foldRepeats(
  client: Pick<RingClient, "log">,
  limit: number,
): Promise<{ commands: readonly LoggedCommand[]; folded: ReadonlyMap<LoggedCommand, string> }> {
  const first = await Array.fromAsync(client.log({ limit }));
  const repeats = new Map<string, LoggedCommand[]>();
  const commands: LoggedCommand[] = [];
  const folded = new Map<LoggedCommand, string>();
  const add = (command: LoggedCommand) => {
    const { by, computer = by, what, put, deleted, names: [name] } = command;
    const key = put === 1 && deleted === 0 ? JSON.stringify([computer, what, name]) : undefined;
    const same = key === undefined ? [] : repeats.get(key) ?? [];
    const last = same[repeatsMax - 1];
    if (last !== undefined) folded.set(last, `, and earlier: ring versions ${name}`);
    else commands.push(command);
    if (key !== undefined && last === undefined) repeats.set(key, [...same, command]);
  };
  first.forEach(add);
  if (folded.size === 0 || first.length < limit) return { commands, folded };
  const seen = new Set(first.map(({ id }) => id));
  for await (const command of client.log({ limit: limit + foldedMax })) {
    if (!seen.has(command.id)) add(command);
    if (commands.length === limit) break;
  }
  return { commands, folded };
}

/** Describes a command and its changes: `sync site/: 31 put, 2 deleted`. */
export function describeCommand(command: LoggedCommand): string {
  const { what = "", put, deleted, names: [name = ""], moved = 0, move, adopted = 0 } = command;
  const { madeFolders = [], removedFolders = [] } = command;
  const isOne = put + deleted === 1 && adopted === 0;
  if (isOne && endsWithName(what, name)) return what;
  const changes = isOne ? [`${put === 1 ? "put" : "deleted"} ${name}`] : [
    ...(move === undefined ? [] : [describeMove(move, moved)]),
    ...(put > moved + adopted ? [`${numberText(put - moved - adopted)} put`] : []),
    ...(deleted > moved ? [`${numberText(deleted - moved)} deleted`] : []),
    ...(adopted > 0 ? [`${numberText(adopted)} unchanged`] : []),
    ...madeFolders.map((folder) => `made ${folder}`),
    ...removedFolders.map((folder) => `deleted ${folder}`),
  ];
  const least = put + deleted >= logRecordsMax ? "at least " : "";
  return `${what === "" ? "" : `${what}: `}${least}${changes.join(", ")}`;
}

/** For example `moved a.txt to b.txt`, or `moved 24 files from a/ to b/`. */
function describeMove({ from, to, files }: NonNullable<LoggedCommand["move"]>, moved: number): string {
  const others = moved > files ? ` and ${numberText(moved - files)} more` : "";
  return `moved ${files === 1 ? "" : `${numberText(files)} files from `}${from || "/"} to ${to || "/"}${others}`;
}

function commandJson({ from, until, kind: _, ...command }: LoggedCommand): Record<string, unknown> {
  return { ...command, from: new Date(from), until: new Date(until) };
}

/** Lists the versions of a file, the newest first, with deletions and those under earlier names. */
async function showVersions(context: CommandContext, name: string): Promise<Outcome> {
  // Users ask a new server for versions to see whether it has them, before they switch off the old one.
  await context.useProxy({ onlyIfFull: true });
  return await context.ask(async (client) => {
    const own = await Array.fromAsync(client.versions(name));
    const earlier = own.some(movedFrom) ? await client.earlierVersions(name) : [];
    const versions = [...own, ...earlier].sort(compareStamps);
    if (versions.length === 0) {
      throw new RingError("notFound", `Cannot find ${quoteText(name)}: the ring has no versions of such a file`);
    }
    const rows = versions.map((record) => {
      const { command = "", by = "", computer = by, what = "" } = originOf(record);
      const [from, to] = [movedFrom(record), movedTo(record)];
      const size = to ? "moved" : record.deleted ? "deleted" : sizeText(record.size);
      const names = [
        earlier.includes(record) && `as ${record.name}`,
        from && `moved from ${from}`,
        to && `moved to ${to}`,
      ].filter(Boolean).join(", ");
      const date = dateText(new Date(stampMillis(record.stamp)), { hasSeconds: true });
      return [size, date, command, computer, names ? `${what} (${names})` : what];
    });
    for (const line of columns(rows)) context.print(line);
    const json = versions.map((record) => {
      const { stamp, size, sha256, contentType, deleted } = record;
      const written = new Date(stampMillis(stamp));
      const names = {
        ...(earlier.includes(record) && { name: record.name }),
        movedFrom: movedFrom(record),
        movedTo: movedTo(record),
      };
      return deleted
        ? { written, deleted, stamp, ...originJson(record), ...names }
        : { written, size, sha256, contentType, stamp, ...originJson(record), ...names };
    });
    return { json: { name, versions: json } };
  });
}

/** The command with this ID, if the log still has it. */
export async function findCommand(client: RingClient, id: string): Promise<LoggedCommand | undefined> {
  for await (const command of client.log()) {
    if (command.id === id) return command;
    if (command.until < commandTime(id) - searchMs) return undefined;
  }
  return undefined;
}

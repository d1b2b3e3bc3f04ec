/** Groups the writes in the log into commands. */
import { isMarker } from "../../protocol/internal_files/marker.ts";
import { placeOf } from "../../protocol/internal_files/names.ts";
import { commandTime } from "../../protocol/records/command_id.ts";
import { factOf, type Move } from "../../protocol/records/facts.ts";
import { movedTo } from "../../protocol/records/move.ts";
import { originOf } from "../../protocol/records/origin.ts";
import type { LoggedCommand } from "../../protocol/requests.ts";
import { logNamesMax } from "../../protocol/wire/history_messages.ts";
import type { FileRecord } from "../../ring/file_record.ts";
import { stampMillis } from "../../ring/stamp.ts";
import { BoundedMap } from "../../runtime/bounded_map.ts";

/**
 * How far the clocks of clients and servers may differ, in milliseconds. With a greater difference, the log may count
 * too few writes of a command.
 */
export const clockSkewMs = 600_000;

/** The longest pause between two writes of a command, in milliseconds: a large file takes long. */
const commandPauseMs = 600_000;

/** Writes without a command ID count as one command if the pauses between them are not longer, in milliseconds. */
const unnamedPauseMs = 10_000;

/** After so many writes of other commands in a row, no command is searched for before the time in its ID. */
const unlistedMax = 256;

/** How many names are remembered to count a file once that was saved again. */
const putNamesMax = 1000;

/** Groups writes by their commands, for one page of the log. */
export class CommandList {
  readonly list: LoggedCommand[] = [];
  readonly #max: number;
  /** How many writes in a row were those of other commands. */
  #unlisted = 0;
  /** The fact of the last move of each command, by its ID. */
  readonly #moves = new Map<string, Move>();
  /** The last files that were put, each after the index of its command. A program may save a file many times. */
  readonly #putNames = new BoundedMap<string, true>(putNamesMax);

  constructor(max: number) {
    this.#max = max;
  }

  /**
   * Counts a write, which must be older than all before. Returns `false` if its command is not listed, as the list is
   * full. `hasReplaced` says that the write has given a file another content.
   */
  add(record: FileRecord, { hasReplaced = false } = {}): boolean {
    const { command: id = "", by, computer, login, what, kind } = originOf(record);
    const time = stampMillis(record.stamp);
    const index = this.list.findIndex((command) => command.id === id && (id !== "" || mayHaveWritten(command, time)));
    const known = index === -1 ? undefined : this.list[index];
    const isListed = known !== undefined || this.list.length < this.#max;
    this.#unlisted = isListed ? 0 : this.#unlisted + 1;
    if (!isListed) return false;
    const origin = {
      id,
      from: time,
      until: known?.until ?? time,
      ...(by === undefined ? {} : { by }),
      ...(computer === undefined ? {} : { computer }),
      ...(login === undefined ? {} : { login }),
      ...(what === undefined ? {} : { what }),
      ...(kind === undefined ? {} : { kind }),
    };
    const at = known === undefined ? this.list.length : index;
    if (isMarker(record.name)) {
      this.list[at] = withFolder({ put: 0, deleted: 0, names: [], ...known, ...origin }, record);
      return true;
    }
    const folder = folderWith(record.name, known?.names.length ? known.folder ?? "" : record.name);
    const isPut = !record.deleted && !this.#putNames.has(`${at} ${record.name}`);
    if (!record.deleted) this.#putNames.set(`${at} ${record.name}`, true);
    const isPicture = isPut && record.contentType.startsWith("image/");
    const pictures = (known?.pictures ?? 0) + (isPicture ? 1 : 0);
    const adopted = (known?.adopted ?? 0) + (factOf(record, "adopted") ? 1 : 0);
    const replaced = (known?.replaced ?? 0) + (hasReplaced ? 1 : 0);
    this.list[at] = {
      ...origin,
      put: (known?.put ?? 0) + (isPut ? 1 : 0),
      deleted: (known?.deleted ?? 0) + (record.deleted ? 1 : 0),
      names: [...isPut || record.deleted ? [record.name] : [], ...known?.names ?? []].slice(0, logNamesMax),
      ...(folder === "" ? {} : { folder }),
      ...(pictures === 0 ? {} : { pictures }),
      ...(replaced === 0 ? {} : { replaced }),
      ...(adopted === 0 ? {} : { adopted }),
      ...this.#countMove(record, known ?? { id }),
    };
    return true;
  }

  /** The moves of a command with one more of its writes. */
  #countMove(
    record: FileRecord,
    { id, moved = 0, move }: Pick<LoggedCommand, "id" | "moved" | "move">,
  ): Pick<LoggedCommand, "moved" | "move"> {
    const fact = record.deleted && factOf(record, "moved");
    if (!fact) return move === undefined ? {} : { moved, move };
    const last = this.#moves.getOrInsert(id, fact);
    if (move === undefined) return { moved: 1, move: { from: record.name, to: movedTo(record) ?? fact.to, files: 1 } };
    const isSame = last.from === fact.from && last.to === fact.to && fact.from !== record.name;
    return { moved: moved + 1, move: isSame ? { ...fact, files: move.files + 1 } : move };
  }

  /** Whether one of the listed commands may have more writes at this time or earlier. */
  mayGoOn(time: number): boolean {
    const trustsClocks = this.#unlisted > unlistedMax;
    return this.list.some((command) =>
      mayHaveWritten(command, time) && !(trustsClocks && command.id !== "" && time < commandTime(command.id))
    );
  }
}

/** Whether a command may have made a write at this time. `from` is the time of its earliest write so far. */
export function mayHaveWritten({ id, from }: Pick<LoggedCommand, "id" | "from">, time: number): boolean {
  if (id === "") return time >= from - unnamedPauseMs;
  return time >= from - commandPauseMs || time >= commandTime(id) - clockSkewMs;
}

/** Adds the folder of a marker to a command that has changed no file. An outer folder stands for those in it. */
function withFolder(command: LoggedCommand, marker: FileRecord): LoggedCommand {
  const [folder = "", field] = [placeOf(marker.name), marker.deleted ? "removedFolders" : "madeFolders"] as const;
  const others = command[field] ?? [];
  if (command.names.length > 0 || others.some((other) => folder.startsWith(other))) return command;
  return {
    ...command,
    [field]: [folder, ...others.filter((other) => !other.startsWith(folder))].slice(0, logNamesMax),
  };
}

/** The innermost folder that has a file, and another file or folder. */
function folderWith(name: string, other: string): string {
  let length = 0;
  while (length < other.length && name[length] === other[length]) length++;
  return other.slice(0, other.slice(0, length).lastIndexOf("/") + 1);
}

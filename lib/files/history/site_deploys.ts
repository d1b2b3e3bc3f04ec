/**
 * The deploys of sites in the log. Such a deploy is undone whole, or not at all.
 *
 * A deploy writes only the files that differ, and its other files depend on those. So a later deploy may need a script
 * that it has never written, and an undo of the earlier one would delete that script.
 *
 * The undo of a deploy counts as a deploy. The restore of a folder blocks earlier undos, but is undone file by file.
 */
import { isForVisitors } from "../../protocol/internal_files/visited_folder.ts";
import { commandKindOf, undoneBy } from "../../protocol/records/command_kind.ts";
import { factOf } from "../../protocol/records/facts.ts";
import { foldersAbove, toName } from "../../protocol/records/name.ts";
import { deployDepthIn, deployDepthOf, type Origin, originOf, putByOf } from "../../protocol/records/origin.ts";
import type { FileRecord } from "../../ring/file_record.ts";
import type { Stamp } from "../../ring/stamp.ts";
import { haveSameContent } from "../versions/past_steps.ts";
import type { CommandLog, DatedCommand, FoundCommand } from "./command_log.ts";
import type { HistorySource } from "./history_source.ts";

/** A command, with the stamp of its last write. */
type Command = FoundCommand & Origin & { readonly stamp: Stamp };

/** The deploy of a site. `folder` is empty for all files, or ends with a slash. */
export interface SiteDeploy {
  readonly id: string;
  readonly folder: string;
}

/** Finds the deploys of sites in one store. */
export class SiteDeploys {
  readonly #source: HistorySource;
  readonly #log: CommandLog;

  constructor(source: HistorySource, log: CommandLog) {
    this.#source = source;
    this.#log = log;
  }

  /** The deploy that a command is; `undefined` for other commands, and if visitors cannot read its folder. */
  async find(command: Command): Promise<SiteDeploy | undefined> {
    const folder = await this.#findFolder(command);
    const status = folder === undefined ? undefined : this.#source.files?.status?.();
    if (folder === undefined || status === undefined) return undefined;
    const look = (name: string) => this.#source.read((store) => store.look(name));
    return isForVisitors(folder, { status, look }) ? { id: command.id, folder } : undefined;
  }

  /** The newest deploy that has changed the site after this one, and is not undone. */
  async findLater(deploy: SiteDeploy): Promise<DatedCommand | undefined> {
    const standing = new Map<string, DatedCommand>();
    const undos = new Map<string, string>();
    for await (const command of this.#log.commands()) {
      if (command.id === deploy.id) break;
      const undo = undos.get(command.id);
      // A command and its undo cancel each other.
      if (undo !== undefined) standing.delete(undo);
      const undone = undoneBy(command);
      if (undo !== undefined || undone === deploy.id) continue;
      // An interrupted undo may have been repeated.
      if (undone !== undefined && undos.has(undone)) continue;
      if (undone !== undefined) undos.set(undone, command.id);
      if (["deploy", "undo", "restore"].includes(commandKindOf(command).type)) standing.set(command.id, command);
    }
    for (const command of standing.values()) {
      if (await this.#hasChanged(command, deploy)) return command;
    }
    return undefined;
  }

  /** Whether a later deploy has changed a site. The deploy of an inner folder counts only for files that both wrote. */
  async #hasChanged(later: DatedCommand, { id, folder }: SiteDeploy): Promise<boolean> {
    const kind = commandKindOf(later);
    const other = kind.type === "restore" ? kind.folder && toName(kind.folder) : await this.#findFolder(later);
    if (other === undefined || !(folder.startsWith(other) || other.startsWith(folder))) return false;
    for await (const writes of this.#log.fileWritesOf(later)) {
      for (const write of writes.filter(({ name }) => toName(name).startsWith(folder))) {
        const records = this.#source.history.versions(write.name);
        if (other.length > folder.length && !records.some((record) => originOf(record).command === id)) continue;
        const before = records.find(({ stamp }) => stamp < write.stamp);
        if (before === undefined ? !factOf(write, "adopted") : !haveSameContent(before, write)) return true;
      }
    }
    return false;
  }

  /** The folder of a deploy, or of the deploy that an undo has reverted. */
  async #findFolder(command: Command): Promise<string | undefined> {
    const kind = commandKindOf(command);
    if (kind.type === "undo") {
      const [undone] = await this.#log.findByStart(kind.id);
      return undone !== undefined && undone.stamp < command.stamp ? await this.#findFolder(undone) : undefined;
    }
    if (kind.type !== "deploy") return undefined;
    let deletion: FileRecord | undefined;
    for await (const writes of this.#log.fileWritesOf(command)) {
      for (const write of writes) {
        // A program may call its command `sync …`, too.
        if (!write.deleted && putByOf(write) !== "sync") continue;
        const depth = deployDepthOf(write) ?? deployDepthIn(command);
        if (depth !== undefined) return folderAt(write.name, depth);
        deletion ??= write;
      }
    }
    if (deletion === undefined) return undefined;
    // A preview that only deletes files names no folder. The deploy that has put them does.
    const depths = this.#source.history.versions(deletion.name).map(deployDepthOf);
    return folderAt(deletion.name, depths.find((depth) => depth !== undefined) ?? 1);
  }
}

function folderAt(name: string, depth: number): string {
  return foldersAbove(toName(name)).slice(0, depth).at(-1) ?? "";
}

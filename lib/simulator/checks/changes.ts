/**
 * Checks of changes of several files at one moment.
 *
 * `whole`: after a client has read one file of a change, it reads no older version of the others from the same server.
 * When a change is acknowledged, every server that is alive has all its files, stored or due. `heard_records.ts` checks
 * the servers that have missed a change of first files.
 */
import { decodeList, recordOfListed } from "../../protocol/change_list.ts";
import type { ListedFile } from "../../protocol/requests.ts";
import { changeName, type FileRecord } from "../../ring/file_record.ts";
import type { Stamp } from "../../ring/stamp.ts";
import { isStaged } from "../../storage/versions/version_rules.ts";
import { isListed } from "../changing_clients.ts";
import { fail } from "../failure.ts";
import type { Process } from "../process.ts";
import type { Server } from "../server.ts";
import type { World } from "../world.ts";
import type { Answering } from "./checks.ts";

/** Whether the checks of single writes do not apply to a name. */
export function isOfChange(item: string): boolean {
  return isListed(item) || item === changeName || isStaged(item);
}

/** Checks the changes of a world. */
export class Changes {
  readonly #world: World;
  /** The files of each change, by its stamp. */
  readonly #lists = new Map<Stamp, readonly ListedFile[]>();
  /** The changes that a process has stored. */
  readonly #stored = new Map<Process, Set<Stamp>>();
  /** The changes of which a process has returned a file to a client, and the time of the first such answer. */
  readonly #shown = new Map<Process, Map<Stamp, number>>();

  constructor(world: World) {
    this.#world = world;
  }

  /** Handles a record that a server is about to store. */
  handleStore({ disk }: Server, { name, stamp, sha256 }: FileRecord): void {
    const list = name === changeName && !this.#lists.has(stamp) ? disk.body(sha256) : undefined;
    if (list !== undefined) this.#lists.set(stamp, [...decodeList(list)]);
  }

  /** The records that a write changes. */
  recordsIn(write: FileRecord): readonly FileRecord[] {
    if (write.name !== changeName) return [write];
    return (this.#lists.get(write.stamp) ?? []).map((file) => recordOfListed(file, write));
  }

  handleStored({ process }: Server, { name, stamp }: FileRecord): void {
    if (name !== changeName || process === undefined) return;
    const stored = this.#stored.get(process) ?? new Set();
    this.#stored.set(process, stored.add(stamp));
  }

  /** Checks the answer to a request for a file that may have been changed with others. */
  handleAnswer(server: Server, answering: Answering): void {
    const { ask, answer } = answering;
    if (ask.type === "GET" && isListed(ask.item)) return this.#handleRead(server, answering);
    if (ask.type !== "CHANGE") return;
    const { statistics, checks } = this.#world;
    if (answer.status === 412) statistics.countSituation("a change of several files is refused");
    if (answer.status !== 200 || answer.stamp === undefined) return;
    statistics.countSituation("a change of several files is done");
    const { stamp } = answer;
    for (const file of this.#lists.get(stamp) ?? []) {
      this.#assertStored(file, { stamp, process: answering.process });
      const isDeletion = file.sha256 === undefined;
      const written = { stamp, isDeletion, mayBeGone: isDeletion, replaces: file.replaces };
      checks.conditions.handleWritten(server, { item: file.name, written, process: answering.process });
    }
  }

  #assertStored({ name }: ListedFile, { stamp, process }: { stamp: Stamp; process: Process }): void {
    const live = process.liveIds;
    for (const { name: server, disk, process } of this.#world.servers) {
      if (process?.isAliveFor(name) !== true || !live.has(disk.id) || disk.wasDamaged) continue;
      if ((disk.look(name)?.stamp ?? "") < stamp && !process.hasDue({ name, stamp })) {
        fail("whole", `${server} lacks "${name}" of the change ${stamp}, which was acknowledged`);
      }
    }
  }

  #handleRead({ name: server, disk }: Server, answering: Answering): void {
    const { ask: { item }, askedAt, answer: { stamp = "" }, process } = answering;
    if (!process.isAliveFor(item) || disk.wasDamaged) return;
    const shown = this.#shown.get(process) ?? new Map<Stamp, number>();
    this.#shown.set(process, shown);
    const newest = stamp === "" ? disk.look(item)?.stamp : stamp;
    // The tombstone was dropped.
    if (newest === undefined) return;
    for (const [change, at] of shown) {
      if (at > askedAt || newest >= change) continue;
      if (this.#lists.get(change)?.some(({ name }) => name === item)) {
        fail("whole", `${server} shows "${item}" as it was before the change ${change}, but other files of it as new`);
      }
    }
    const isStored = this.#stored.get(process)?.has(stamp);
    if (isStored && !shown.has(stamp)) shown.set(stamp, this.#world.now);
  }
}

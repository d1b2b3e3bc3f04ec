/**
 * Checks of dropped tombstones (`deleted`): they may be dropped only when every disk has them and no older
 * write is on its way, and the deleted files never come back.
 */
import type { FileRecord } from "../../ring/file_record.ts";
import type { Member, MemberId } from "../../ring/membership/member.ts";
import type { Inserted, Update } from "../../ring/message.ts";
import type { Stamp } from "../../ring/stamp.ts";
import type { SavedRing } from "../../ring/step.ts";
import type { Disk } from "../disk.ts";
import { isListed } from "../changing_clients.ts";
import { isContested } from "../conditional_clients.ts";
import { fail } from "../failure.ts";
import type { Process } from "../process.ts";
import type { Server } from "../server.ts";
import type { World } from "../world.ts";

/** A write, and where and when it was made. */
interface Made {
  readonly record: FileRecord;
  readonly process: Process;
  readonly at: number;
}

/** The tombstones that one server drops at once. */
export interface Drop {
  /** The highest stamp that may be dropped. */
  readonly upTo: Stamp;
  readonly dropped: readonly FileRecord[];
}

/** Checks when tombstones are dropped, and whether deleted files come back. */
export class Tombstones {
  readonly #world: World;
  /** The newest dropped tombstone of each name. */
  readonly #dropped = new Map<string, Stamp>();
  readonly #made = new Map<Stamp, Made>();
  /** The stamp that each new server has received together with its position, and when. */
  readonly #positions = new Map<Disk, { readonly stamp: Stamp; readonly at: number }>();

  constructor(world: World) {
    this.#world = world;
  }

  /** Handles a message that gives a server its position, and a stamp: its own stamps have to be higher. */
  handlePlace({ disk, process }: Server, { members, stamp }: Inserted | Update): void {
    const isThere = (list: readonly Member[]) => list.some(({ id }) => id === disk.id);
    if (isThere(process?.members ?? []) || !isThere(members)) return;
    this.#positions.set(disk, { stamp, at: this.#world.now });
  }

  /** Checks a saved list: a server that has taken its position must have saved the stamp, too. */
  handleSave({ disk, name }: Server, { members, stampCeiling }: Pick<SavedRing, "members" | "stampCeiling">): void {
    const position = this.#positions.get(disk);
    this.#positions.delete(disk);
    const isEntering = position?.at === this.#world.now && members.some(({ id }) => id === disk.id);
    if (isEntering && stampCeiling < position.stamp) {
      fail("stamps", `${name} has joined, but may make stamps below ${position.stamp}`);
    }
  }

  /** Handles a record that a server is about to store, and may have just made. */
  handleStore({ disk, process }: Server, record: FileRecord): void {
    const { stamp } = record;
    if (process === undefined || !stamp.endsWith(disk.id) || this.#made.has(stamp)) return;
    this.#made.set(stamp, { record, process, at: this.#world.now });
  }

  /** Checks tombstones that a server has dropped. */
  handleDropped(server: Server, drop: Drop): void {
    const others = this.#others(server);
    if (drop.dropped.length > 0) this.#assertNothingOlder(server, { upTo: drop.upTo, others });
    for (const tombstone of drop.dropped) {
      this.#assertEverywhere(server, { tombstone, others });
      this.noteDropped(tombstone);
    }
  }

  /** Whether a tombstone of the same name was dropped that was at least as new. */
  wasDropped({ name, stamp }: FileRecord): boolean {
    return (this.#dropped.get(name) ?? "") >= stamp;
  }

  /** Checks a stored record: it may not be a deleted file whose tombstone was dropped. */
  assertNotBack({ name: server }: Server, record: FileRecord): void {
    if (record.deleted !== true && this.wasDropped(record)) {
      fail(
        "deleted",
        `The deleted file "${record.name}" is back: ${server} has stored it again, as no tombstone ` +
          `was left to prevent it`,
      );
    }
  }

  /** Notes a dropped tombstone: from now on the deleted file may not come back. */
  noteDropped({ name, stamp }: FileRecord): void {
    if (stamp > (this.#dropped.get(name) ?? "")) this.#dropped.set(name, stamp);
  }

  /** The ids of the other members in the list of a server. */
  #others({ disk, process }: Server): ReadonlySet<MemberId> {
    const members = process?.members ?? [];
    const others = members.filter(({ id, status }) => id !== disk.id && status !== "forgotten");
    return new Set(others.map(({ id }) => id));
  }

  /** Checks that all disks have a tombstone, so that no server can bring the file back. */
  #assertEverywhere(
    { name }: Server,
    { tombstone, others }: { tombstone: FileRecord; others: ReadonlySet<MemberId> },
  ): void {
    const { history } = this.#world.checks;
    const without = this.#world.allDisks.find((disk) =>
      others.has(disk.id) && !disk.wasDamaged && !history.holds(disk, tombstone)
    );
    if (without !== undefined) {
      const other = this.#world.trace.nameOf(without.id);
      fail("deleted", `${name} dropped the tombstone of "${tombstone.name}" when ${other} did not have it`);
    }
  }

  /** Checks that no older write of a member can still arrive. */
  #assertNothingOlder({ name }: Server, { upTo, others }: { upTo: Stamp; others: ReadonlySet<MemberId> }): void {
    const older = [...this.#made.values()].find(({ record, process, at }) =>
      record.stamp <= upTo && others.has(process.id) &&
      !this.#world.checks.history.isAcknowledged(record) &&
      process.state !== "ended" && process.isWriting(record.name, at) &&
      // Ignores conditional writes: all servers may have such a write while it still waits for other claims of its
      // name.
      !isContested(record.name) && !isListed(record.name)
    );
    if (older !== undefined) {
      fail(
        "deleted",
        `${name} dropped tombstones up to ${upTo} when a write to "${older.record.name}" ` + `was not answered`,
      );
    }
  }
}

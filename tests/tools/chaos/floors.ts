/**
 * Computes the floor of each file at each server: the oldest version that the server may still return.
 *
 * Three rules raise a floor:
 * 1. A server has every version on disk that it has acknowledged or returned.
 * 2. A write with as many copies as there are reachable servers is on each of them.
 * 3. While all running servers can reach each other, each returns every acknowledged write, from its disk
 *    or by asking another server.
 */
import type { Stamp } from "../../../lib/ring/stamp.ts";

/** An operation that a server answered with a stamp. */
export interface Sighting {
  readonly name: string;
  /** The server that was asked, by number from 0. */
  readonly server: number;
  /** Milliseconds on the clock of `performance.now()`. */
  readonly start: number;
  readonly end: number;
  readonly stamp: Stamp;
}

/** The numbers of servers that can reach each other, but no others. */
export type Group = readonly number[];

/** For requests that start after a given time, a server must not return a version with a lower stamp. */
interface Floor {
  readonly stamp: Stamp;
  readonly from: number;
}

/** The floors of all names at all servers. */
export class Floors {
  readonly #servers: Group;
  /** By name, then by server. */
  readonly #own = new Map<string, Map<number, Floor>>();
  /** By name: floors for all servers, which apply until the next fault. */
  readonly #shared = new Map<string, Floor>();
  readonly #wipedAt = new Map<number, number>();
  #groups: readonly Group[];
  #groupsSince = -Infinity;
  #isWhole = false;
  /**
   * Writes that start after this time raise the floors of all servers (rule 3). `Infinity` while rule 3 does not
   * apply.
   */
  #sharedSince = Infinity;

  constructor(servers: number) {
    this.#servers = Array.from({ length: servers }, (_, server) => server);
    this.#groups = [this.#servers];
  }

  /**
   * From now on only these servers run, and only servers of the same group can reach each other. By default all
   * servers form one group.
   */
  noteGroups(groups: readonly Group[] = [this.#servers], now: number): void {
    this.#groups = groups;
    this.#groupsSince = now;
  }

  /** A fault begins. It `divides` the ring if running servers may miss writes that others acknowledge. */
  noteFault({ divides, now }: { readonly divides: boolean; readonly now: number }): void {
    this.#shared.clear();
    this.#sharedSince = this.#isWhole && !divides ? now : Infinity;
    this.#isWhole = false;
  }

  /**
   * All servers report that all are alive. So each must return the acknowledged writes, the one with the greatest
   * stamp for each name.
   */
  noteWhole(acknowledged: ReadonlyMap<string, Stamp>, now: number): void {
    this.#isWhole = true;
    for (const [name, stamp] of acknowledged) {
      for (const server of this.#servers) this.#raise(name, { server, stamp, from: now });
    }
  }

  /** A server has lost its disk. Its own floors, and running operations, no longer apply to it. */
  wipe(server: number, now: number): void {
    this.#wipedAt.set(server, now);
    for (const floors of this.#own.values()) floors.delete(server);
  }

  /** A server has returned a version. */
  addRead(sighting: Sighting): void {
    this.#bind(sighting, sighting.server);
  }

  /** A server has acknowledged a write with this number of copies. */
  addWrite(sighting: Sighting, copies: number): void {
    const { name, start, stamp, end: from } = sighting;
    for (const server of this.#holders(sighting, copies)) this.#bind(sighting, server);
    if (start < this.#sharedSince || stamp <= (this.#shared.get(name)?.stamp ?? "")) return;
    this.#shared.set(name, { stamp, from });
  }

  /** The maximum number of copies that a write may report, if it began at `start` at this server. */
  copiesMax({ server, start }: Pick<Sighting, "server" | "start">): number {
    return this.#groupOf(server, start)?.length ?? this.#servers.length;
  }

  /** The floor of a name at a server, for a request that begins at `start`. */
  at({ name, server, start }: Pick<Sighting, "name" | "server" | "start">): Stamp | undefined {
    const floors = [this.#own.get(name)?.get(server), this.#shared.get(name)];
    const stamps = floors.flatMap((floor) => floor !== undefined && floor.from <= start ? [floor.stamp] : []);
    return stamps.sort().at(-1);
  }

  /** The servers that certainly have a write with this number of copies. */
  #holders({ server, start }: Sighting, copies: number): Group {
    if (copies === this.#servers.length) return this.#servers;
    const group = this.#groupOf(server, start) ?? [];
    return copies === group.length ? group : [server];
  }

  /**
   * The group of servers, including this one, that could reach each other since `start`; `undefined` if the groups
   * have changed since.
   */
  #groupOf(server: number, start: number): Group | undefined {
    if (start <= this.#groupsSince) return undefined;
    return this.#groups.find((group) => group.includes(server));
  }

  #bind({ name, start, end, stamp }: Sighting, server: number): void {
    if (start <= (this.#wipedAt.get(server) ?? -Infinity)) return;
    this.#raise(name, { server, stamp, from: end });
  }

  #raise(name: string, { server, stamp, from }: Floor & { readonly server: number }): void {
    const floors = this.#own.get(name) ?? new Map<number, Floor>();
    this.#own.set(name, floors);
    if (stamp > (floors.get(server)?.stamp ?? "")) floors.set(server, { stamp, from });
  }
}

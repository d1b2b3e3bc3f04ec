/** The view: what the picture shows of a run. */
import type { Member as PageMember } from "../../status/members.ts";
import type { Equality } from "../../status/state.ts";
import type { FileRecord } from "../../ring/file_record.ts";
import { isLive, type Member } from "../../ring/membership/member.ts";
import type { Server } from "../../simulator/server.ts";
import type { Run } from "./run.ts";
import { colourOf, lastItem } from "./versions.ts";

/** A server as it is shown. */
export interface ServerView {
  member: PageMember;
  /** The shortest unique name. */
  name: string;
  isChosen: boolean;
  /** In words. */
  state: string;
  /** In words; empty if not known. */
  files: string;
  equality: Equality;
  /** Of the last file, by its writer. */
  version?: { writer: string; colour: string; deleted: boolean };
}

/** Everything that the picture shows. */
export interface View {
  /** In the order of the circle. */
  readonly servers: readonly ServerView[];
  /** The next server of each server, by their ids. */
  readonly ways: ReadonlyMap<string, string>;
  /** Pairs of ids: the first cannot send to the second. */
  readonly cuts: readonly (readonly [string, string])[];
}

/** The files on a server's disk, without deleted ones. */
export function filesOf({ disk }: Server): readonly FileRecord[] {
  return disk.records.filter(({ deleted }) => deleted !== true);
}

/**
 * The ids of the servers in each ring. Empty while the servers of a ring have different lists.
 */
export function ringsOf(run: Run): readonly string[] {
  const up = run.world.servers.filter(({ running }) => running !== undefined);
  const rings = new Set(up.map((server) => run.listOf(server).filter(isLive).map(({ id }) => id).sort().join()));
  const inAll = [...rings].reduce((sum, ring) => sum + ring.split(",").length, 0);
  return inAll === up.length ? [...rings] : [];
}

/** Shows a run, with one server chosen; `""` for none. */
export function viewOf(run: Run, chosen: string): View {
  const { servers, network } = run.world;
  const positions = new Map(run.watcher.members.map(({ id, position }) => [id, position]));
  const order = (server: Server) => `${positions.get(server.disk.id) ?? "~"} ${server.name}`;
  const sorted = [...servers].sort((a, b) => order(a) < order(b) ? -1 : 1);
  const ways = sorted.flatMap((server) => {
    const next = run.successorOf(server);
    return next === undefined || !server.isUp ? [] : [[server.disk.id, next.disk.id] as const];
  });
  const cuts = network.isCut
    ? servers.flatMap((from) =>
      servers.filter((to) => to !== from && network.isCutFrom(from.address, to.address)).map((to) =>
        [from.disk.id, to.disk.id] as const
      )
    )
    : [];
  const running = sorted.filter(({ running }) => running !== undefined);
  const first = running.find(({ name }) => name === chosen) ?? running[0];
  return { servers: sorted.map((server) => serverView(run, server, { chosen, first })), ways: new Map(ways), cuts };
}

/** The status that the picture shows: dead only if no running server lists it as live. */
function statusOf(run: Run, server: Server): Member["status"] {
  const own = run.listOf(server).find(({ id }) => id === server.disk.id);
  if (server.running !== undefined) return own?.status === "alive" ? "alive" : "joining";
  const others = run.world.servers.filter((other) => other !== server && other.running);
  const listed = others.flatMap((other) => run.listOf(other).find(({ id }) => id === server.disk.id) ?? []);
  if (listed.some(isLive)) return "suspect";
  return listed.some(({ status }) => status === "left") ? "left" : "dead";
}

function serverView(
  run: Run,
  server: Server,
  { chosen, first }: { chosen: string; first: Server | undefined },
): ServerView {
  const { disk, process, name, address } = server;
  const status = statusOf(run, server);
  const position = run.watcher.members.find(({ id }) => id === disk.id)?.position ?? "";
  const count = filesOf(server).length;
  const isFull = disk.isFull && server.isUp;
  const record = disk.look(lastItem(run) ?? "");
  const writer = record && run.writerOf(record.stamp);
  const words = {
    alive: isFull ? "its disk is full" : "alive",
    joining: isFull ? "its disk is full" : "catching up",
    suspect: process?.state === "paused" ? "frozen" : "has stopped",
    dead: process?.state === "paused" ? "frozen" : "stopped",
    left: "left",
    forgotten: "",
  };
  return {
    member: { id: disk.id, incarnation: 0, status, address, position, ...(isFull ? { full: true } : {}) },
    name,
    isChosen: name === chosen,
    state: words[status],
    files: count === 0 ? "" : count === 1 ? "1 file" : `${count} files`,
    ...(writer === undefined
      ? {}
      : { version: { writer, colour: colourOf(run, writer), deleted: record?.deleted === true } }),
    equality: first === undefined || server.running === undefined || first === server
      ? "unknown"
      : disk.digest === first.disk.digest
      ? "equal"
      : "differs",
  };
}

/**
 * Actions of a person in the lab. Each is one short word of a link, such as `kill.B`, and changes the simulated world
 * as a fault or a client of the simulator does.
 */
import type { FileRequest } from "../../ring/step.ts";
import { expectDetours, expectGone, expectMerged } from "../../simulator/checks/deadline.ts";
import { assertSettled } from "../../simulator/checks/final_checks.ts";
import { fileOf } from "../../simulator/disk.ts";
import { killNoticeMsMax, leaveMsMax, pauseNoticeMsMax } from "../../simulator/faults/process_faults.ts";
import type { Server } from "../../simulator/server.ts";
import type { World } from "../../simulator/world.ts";

/** The most servers in the lab. */
export const serversMax = 7;

/** The longest name of a file in the lab. */
export const itemLengthMax = 40;

/** How far the action `clock` sets a server's clock forward, in milliseconds. */
export const clockMs = 120_000;

/** How long a ring may take to recover after the end of all faults, in milliseconds. */
export const settleMs = 20_000;

/** Actions on a server, on the link from one server to another, on a file, and on the whole ring. */
export const actionTypes = [
  ...["add", "start", "kill", "stop", "go", "leave", "fill", "empty", "clock"] as const,
  ...["cut", "join", "part"] as const,
  ...["put", "get", "delete"] as const,
  ...["mend", "settle"] as const,
] as const;

export interface Action {
  readonly type: typeof actionTypes[number];
  /** The name of a server, such as `B`; of several for `part`, such as `AB`; empty for the whole ring. */
  readonly server: string;
  /** The other server, or the name of a file; empty if there is none. */
  readonly object: string;
}

/** Makes an action. */
export function action(type: Action["type"], server = "", object = ""): Action {
  return { type, server, object };
}

/** Performs an action; returns a sentence about it, or `undefined` if it is not possible now. */
export function perform(world: World, { type, server: name, object }: Action): string | undefined {
  const server = world.servers.find((each) => each.name === name);
  switch (type) {
    case "mend": {
      const wasCut = world.network.isCut;
      world.mend();
      if (wasCut) expectMerged(world);
      for (const server of world.servers) {
        if (!server.isUp && server.process?.endedAs !== "left") actOnServer(world, server, "start");
      }
      return "You end all faults and start all stopped servers.";
    }
    case "settle": {
      world.mend();
      const { disturbances } = world;
      world.schedule(settleMs, () => {
        const isQuiet = world.disturbances === disturbances &&
          world.servers.every(({ process }) => process?.hasWriteInFlight !== true);
        if (isQuiet) assertSettled(world);
      });
      return "You end all faults. The ring has 20 s to recover.";
    }
    case "part":
      return part(world, name);
    case "add":
      return server && add(world, server);
    case "cut":
    case "join": {
      const other = world.servers.find((each) => each.name === object);
      return server && other && server !== other ? setLink(world, type, server, other) : undefined;
    }
    case "put":
    case "get":
    case "delete":
      return server && ask(world, server, { type, item: object });
    default:
      return server && actOnServer(world, server, type);
  }
}

function add(world: World, { address, name }: Server): string | undefined {
  if (world.servers.length >= serversMax) return undefined;
  const server = world.addServer();
  server.start({ previous: address });
  return `You start ${server.name} after ${name}.`;
}

/** An action on a single server. */
type ServerAction = Exclude<
  Action["type"],
  "mend" | "settle" | "part" | "add" | "cut" | "join" | "put" | "get" | "delete"
>;

function actOnServer(world: World, server: Server, type: ServerAction): string | undefined {
  const { process, disk, name } = server;
  const victims = [server];
  switch (type) {
    case "start": {
      if (server.isUp) return undefined;
      // A server that was never in a ring joins after another one, as at its first start.
      const isNew = disk.load().members.length === 0;
      const previous = isNew ? world.servers.find(({ isUp }) => isUp)?.address : undefined;
      if (isNew && previous === undefined) return undefined;
      server.start(previous === undefined ? {} : { previous });
      return `You start ${name} again.`;
    }
    case "kill":
      if (process === undefined || !server.isUp) return undefined;
      world.disturb({ harms: true });
      expectGone(world, { victims, withinMs: killNoticeMsMax });
      process.kill();
      return `You kill ${name} without warning.`;
    case "stop":
      if (process?.state !== "running") return undefined;
      world.disturb({ stalls: true });
      expectGone(world, { victims, withinMs: pauseNoticeMsMax });
      process.pause();
      return `You freeze ${name}: its machine accepts connections, but nothing answers.`;
    case "go":
      if (process?.state !== "paused") return undefined;
      world.disturb({ stalls: true });
      process.resume();
      return `You unfreeze ${name}.`;
    case "leave":
      if (process === undefined || !server.isUp) return undefined;
      world.disturb({ harms: true });
      process.leave();
      world.schedule(leaveMsMax, () => process.kill());
      return `You ask ${name} to leave, as Ctrl-C does.`;
    case "fill":
    case "empty":
      if (disk.isFull === (type === "fill")) return undefined;
      world.disturb({ stalls: true });
      disk.isFull = type === "fill";
      return type === "fill" ? `You fill the disk of ${name}.` : `You free space on the disk of ${name}.`;
    case "clock":
      world.disturb({ mistimes: true });
      server.wall.step(world.now, clockMs);
      return `You set the clock of ${name} two minutes ahead.`;
  }
}

function setLink(
  world: World,
  type: "cut" | "join",
  { address: from, name }: Server,
  { address: to, name: otherName }: Server,
): string | undefined {
  const { network } = world;
  if (network.isCutFrom(from, to) === (type === "cut")) return undefined;
  const wasCut = network.isCut;
  world.disturb({ stalls: true });
  if (type === "join") {
    network.heal(from, to);
    if (!network.isCut) expectMerged(world);
    return `You repair the link from ${name} to ${otherName}.`;
  }
  // A third server confirms that the unreachable one is alive.
  const others = world.servers.filter(({ isUp }) => isUp);
  if (!wasCut && others.length > 2) expectDetours(world);
  network.cut(from, to);
  return `You cut the link from ${name} to ${otherName}. The other direction still works.`;
}

/** Cuts all links between some servers and the others. */
function part(world: World, names: string): string | undefined {
  const ours = world.servers.filter(({ name }) => names.includes(name));
  const theirs = world.servers.filter(({ name }) => !names.includes(name));
  if (ours.length === 0 || theirs.length === 0) return undefined;
  world.disturb({ stalls: true });
  for (const { address: from } of ours) {
    for (const { address: to } of theirs) {
      if (!world.network.isCutFrom(from, to)) world.network.cut(from, to);
      if (!world.network.isCutFrom(to, from)) world.network.cut(to, from);
    }
  }
  const list = (servers: readonly Server[]) => servers.map(({ name }) => name).join(", ");
  return `You split the network: ${list(ours)} on one side, ${list(theirs)} on the other.`;
}

/** Sends a client's request to a running server. Each write has new contents. */
function ask(
  world: World,
  { process, name, disk }: Server,
  { type, item }: { type: "put" | "get" | "delete"; item: string },
): string | undefined {
  if (process === undefined || process.state === "ended" || process.isLeaving) return undefined;
  const known = disk.look(item);
  const isThere = known !== undefined && known.deleted !== true;
  process.ask(requestOf(type, item, `${item}, ${name}, ${world.now}`), () => {});
  if (type === "put") return `You put ${isThere ? "another" : "a new"} ${item} at ${name}.`;
  return type === "get" ? `You ask ${name} for ${item}.` : `You delete ${item} at ${name}.`;
}

function requestOf(type: "put" | "get" | "delete", item: string, text: string): FileRequest {
  if (type === "get") return { type: "GET", item };
  if (type === "delete") return { type: "DELETE", item };
  return { type: "PUT", item, ...fileOf(text), contentType: "text/html" };
}

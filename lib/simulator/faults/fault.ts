/**
 * The interface of a fault, and what several kinds of faults need.
 *
 * A fault ends by itself before `until`, but a server that was stopped may stay down forever. After every fault except
 * a power cut, at least one running server is `alive`.
 */
import type { Address } from "../../ring/address.ts";
import type { Member } from "../../ring/membership/member.ts";
import { join, type Server } from "../server.ts";
import type { Random } from "../random.ts";
import type { World } from "../world.ts";

/** The most servers in a ring. */
export const serversMax = 7;

/** Where a fault may act, and until when. */
export interface FaultContext {
  readonly world: World;
  /** A random generator of its own, so that the fault is the same whether or not others are injected. */
  readonly random: Random;
  /** When all faults must have ended, in virtual milliseconds. */
  readonly until: number;
}

/** One kind of fault. */
export interface Fault {
  readonly name: string;
  /** How often it is drawn, in comparison with the others. */
  readonly weight: number;
  /** Injects the fault; returns `false` if there is no server that it could affect. */
  inject(context: FaultContext): boolean;
}

const restartChance = 0.7;
const otherAddressChance = 0.3;
const restartMsMax = 12_000;
const quickRestartChance = 0.3;
const quickRestartMsMax = 100;

/** Picks an established server, if there is another one. */
export function pickVictim({ world, random }: FaultContext): Server | undefined {
  const [, victim] = random.shuffle(world.established);
  return victim;
}

/** Draws how long a fault lasts, in milliseconds. */
export function drawLength(
  { world, random, until }: FaultContext,
  { least, most }: { least: number; most: number },
): number {
  return Math.max(0, Math.min(random.between(least, most), until - world.now));
}

/** Restarts a server some time later, or leaves it down forever. */
export function restartPerhaps(context: FaultContext, server: Server): void {
  if (context.random.chance(restartChance)) restartLater(context, server);
}

/** Restarts a server within some seconds; returns after how many milliseconds. */
export function restartLater(context: FaultContext, server: Server): number {
  const isQuick = context.random.chance(quickRestartChance);
  const delay = drawLength(context, { least: 1, most: isQuick ? quickRestartMsMax : restartMsMax });
  context.world.schedule(delay, () => restart(context, server));
  return delay;
}

/**
 * Restarts a server with its data: at its old address or another one, with or without the address of a running
 * server.
 */
function restart({ world, random, until }: FaultContext, server: Server): void {
  if (server.isUp) return;
  // A server that never joined a ring is started like a newcomer, after another server.
  if (server.disk.load().members.length === 0) {
    return join(world, { server, before: world.established, random, until });
  }
  const moves = random.chance(otherAddressChance);
  let previous = random.chance(0.4) ? random.pick(world.established)?.address : undefined;
  const address = moves ? newAddress(world, { random, server }) : server.address;
  if (previous === undefined && isLost(world, { server, address })) {
    previous = random.pick(world.upServers)?.address;
  }
  if (moves) world.statistics.countSituation("a server returns at a new address");
  else world.statistics.countSituation("a server returns at its old address");
  server.start({ ...(previous !== undefined && { previous }), address });
}

/**
 * Whether a server at this address and the others cannot find each other, as all have moved since their last
 * contact. No protocol can help then: the server has to be started with the address of another one.
 */
function isLost(world: World, { server, address }: { server: Server; address: Address }): boolean {
  const knows = (one: Server, other: Server, at: Address) =>
    findsAt(one.disk.load().members, { id: other.disk.id, address: at });
  return world.upServers.every((other) => !knows(server, other, other.address) && !knows(other, server, address));
}

/**
 * Whether a server with this list finds a member that is at `address` now. It sends a CHECK to that address if any
 * member in the list, or the server itself, was there.
 */
export function findsAt(list: readonly Member[], { id, address }: Pick<Member, "id" | "address">): boolean {
  return list.some((member) => member.id === id) &&
    list.some((member) => member.address === address && member.status !== "forgotten");
}

/** Draws another port, or the address of a server that is down. */
function newAddress(world: World, { random, server }: { random: Random; server: Server }): Address {
  const taken = random.pick(world.servers.filter(({ isUp }) => !isUp));
  return taken !== undefined && taken !== server && random.chance(0.3) ? taken.address : server.freeAddress();
}

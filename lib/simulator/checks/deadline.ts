/**
 * Checks of how soon a ring notices changes (`deadlines`), and how well it serves its clients (`service`,
 * `refusals`).
 *
 * `deadlines`: dead servers leave the lists in time, live ones stay in them, and after a partition there is one
 * ring again. This is checked only if the network works, all servers agree, and there is no other fault
 * meanwhile.
 *
 * `service`: an undisturbed server answers in time, and without an error. This is checked only while nothing was ever
 * interrupted: the network was good, no server was paused, and every disk had space. Servers may have died, left and
 * joined.
 */
import { isLive, type MemberId } from "../../ring/membership/member.ts";
import { fail } from "../failure.ts";
import type { NetworkQuality } from "../network/network.ts";
import type { Server } from "../server.ts";
import type { World } from "../world.ts";
import type { Answering } from "./checks.ts";

/** The slowest network on which deadlines hold, in milliseconds for a message. */
const delayMsMax = 60;
/** How long the ring must have been undisturbed before, in milliseconds. */
const calmMs = 5_000;

/** Expects that the survivors remove some servers from their lists in time; called when these are stopped. */
export function expectGone(
  world: World,
  { victims, withinMs }: { victims: readonly Server[]; withinMs: number },
): void {
  const survivors = world.servers.filter((server) => server.isUp && !victims.includes(server));
  const gone = new Set(victims.map(({ disk }) => disk.id));
  const staying = new Set(survivors.map(({ disk }) => disk.id));
  if (!isOrderly(world, [...survivors, ...victims])) return;
  // Without their relay, homes lose each other.
  if (world.hasHomes && victims.some(({ router }) => router === undefined)) return;
  const { disturbances } = world;
  const processes = survivors.map(({ process }) => process);
  world.schedule(withinMs, () => {
    if (world.disturbances > disturbances) return;
    // A server that has died from an earlier fault does not count as a survivor.
    if (survivors.some(({ isUp, process }, at) => !isUp || process !== processes[at])) return;
    for (const survivor of survivors) {
      const seen = survivor.process?.members ?? [];
      const wrong = seen.find((member) => isLive(member) ? gone.has(member.id) : staying.has(member.id));
      if (wrong !== undefined) {
        fail(
          "deadlines",
          `${survivor.name} says ${withinMs} ms after ${victims.map(({ name }) => name)} stopped` +
            ` that ${world.trace.nameOf(wrong.id)} is ${wrong.status}`,
        );
      }
    }
    world.statistics.countSituation("a dead server is removed from the circle");
  });
}

/** How often a message may be sent again before its connection breaks, so that deadlines hold. */
const resendsMax = 4;
/** How often the lists are checked for live servers that are missing, in milliseconds. */
const keptLookMs = 500;
/** How soon after a partition all lists must be the same, in milliseconds. */
const mergeMsMax = 10_000;

/** Expects that all lists are the same in time; called at the end of a partition. */
export function expectMerged(world: World): void {
  // Ignores servers that have not joined a ring yet: they may find it by then, or give up.
  const isInside = ({ running }: Server) => running !== undefined && running.members.length > 0;
  const servers = world.servers.filter(isInside);
  const { previouslyDisturbedAt, now } = world;
  const isUndisturbed = now - previouslyDisturbedAt >= calmMs;
  if (!isPrompt(world) || !isUndisturbed) return;
  const { disturbances } = world;
  world.schedule(mergeMsMax, () => {
    if (world.disturbances > disturbances) return;
    const all = new Set(world.servers.filter(isInside).map(({ disk }) => disk.id));
    for (const { name, process } of servers) {
      const live = process?.liveIds ?? new Set();
      if (!isSameSet(all, live)) {
        fail("deadlines", `${name} knows ${live.size} of ${all.size} live servers ${mergeMsMax} ms after a partition`);
      }
    }
    world.statistics.countSituation("the ring is one again in time after a partition");
  });
}

/** Expects that no server is declared dead for a while; called at the beginning of a short fault. */
export function expectKept(world: World, { forMs }: { forMs: number }): void {
  const servers = world.upServers;
  if (world.hasHomes || !isOrderly(world, servers)) return;
  const { disturbances } = world;
  const until = world.now + forMs;
  const look = () => {
    if (world.disturbances > disturbances) return;
    assertNobodyGone(world, servers);
    if (world.now >= until) {
      world.statistics.countSituation("a slow server is not declared dead too early");
    } else world.schedule(Math.min(keptLookMs, until - world.now), look);
  };
  look();
}

function assertNobodyGone(world: World, servers: readonly Server[]): void {
  for (const { name, process } of servers) {
    const gone = process?.members.find((member) =>
      !isLive(member) && servers.some(({ disk }) => disk.id === member.id)
    );
    if (gone !== undefined) fail("deadlines", `${name} declared ${world.trace.nameOf(gone.id)} dead too soon`);
  }
}

/** Expects that all requests are served; called when a single link breaks in one direction. */
export function expectDetours(world: World): void {
  const servers = world.upServers;
  const isEnough = servers.length >= world.minCopies && servers.every(({ disk }) => !disk.isFull);
  // The link to a relay carries the messages of other links, too.
  if (isEnough && !world.hasHomes && isOrderly(world, servers)) world.detourSince = world.now;
}

/** Whether all servers are alive, no link is cut, and nothing has happened for a while. */
function isOrderly(world: World, servers: readonly Server[]): boolean {
  return isPrompt(world) && world.now - world.previouslyDisturbedAt >= calmMs && areOneRing(servers);
}

/** Whether these servers are alive, and exactly they are live in all their lists. */
export function areOneRing(servers: readonly Server[]): boolean {
  const all = new Set(servers.map(({ disk }) => disk.id));
  return servers.every(({ process }) => process?.isAlive === true && isSameSet(all, process.liveIds));
}

/** Whether deadlines hold: the network and all processes are quick, and no message is still delayed by a cut link. */
function isPrompt({ network, quality, servers }: World): boolean {
  return isGood(quality) && !network.isCut && !servers.some(({ process }) => process?.isSlow) &&
    (network.wasReliable || quality.resends <= resendsMax);
}

/** Whether the network neither loses nor delays messages by chance, and has no slow links. */
export function isGood({ breakChance, lossChance, slowChance, hasLinks, ...quality }: NetworkQuality): boolean {
  return !hasLinks && breakChance + lossChance + slowChance === 0 && quality.delayMsMax <= delayMsMax;
}

function isSameSet(all: ReadonlySet<MemberId>, ids: ReadonlySet<MemberId>): boolean {
  return ids.size === all.size && [...ids].every((id) => all.has(id));
}

/** How long an answer may take, whatever server dies meanwhile, in milliseconds. */
const answerMsMax = 2_500;
/**
 * The same if one link is broken, in milliseconds: a message that is lost on it is sent again after a second.
 */
const detourMsMax = 7_000;
/** The same for a conditional write, which may wait for another one of the same name. */
const contestedMsMax = 2 * detourMsMax;
/** The additional time for each server that joins meanwhile, in milliseconds: it gets the write only then. */
const joinMsMax = 1_000;
/** How many syncs in a row an answer may wait for. */
const syncsMax = 4;
/** The clock difference from which a server has to refuse writes, in milliseconds. */
const clockMsMax = 66_000;
/** How long a server may take until it knows the clocks of the others, in milliseconds. */
const clockNoticeMs = 10_000;

/** Whether a GET has asked for a due file, and no other live member has stored that record or a newer one. */
function isDueAndOutOfReach({ servers }: World, { ask, knew: { dueStamp }, process }: Answering): boolean {
  if (ask.type !== "GET" || dueStamp === undefined) return false;
  const others = process.members.filter((member) => isLive(member) && member.id !== process.id).map(({ id }) => id);
  return !servers.some(({ disk }) => others.includes(disk.id) && (disk.look(ask.item)?.stamp ?? "") >= dueStamp);
}

/** Throws a `SimulationFailure` if an answer is late, or an unexpected error. */
export function assertService(world: World, server: Server, answering: Answering): void {
  const { ask, askedAt, answer, knew, process } = answering;
  assertRefusal(world, server, answering);
  // A change may have to wait for others of the same files.
  if (ask.type === "CHANGE") return;
  assertDetour(world, server, answering);
  if (!world.isBrisk || !isGood(world.quality)) return;
  const tookMs = world.now - askedAt;
  const { length: joined } = world.servers.filter(({ disk, process }) =>
    process !== undefined && (process.startedAt > askedAt || !knew.live.has(disk.id))
  );
  if (tookMs > answerMsMax + joined * joinMsMax + syncsMax * world.syncMsMax) {
    fail("service", `${server.name} took ${tookMs} ms to answer ${ask.type} "${ask.item}"`);
  }
  const hasEnough = world.minCopies === 1;
  // All other servers that have the damaged file may have died.
  const isDamaged = server.disk.damaged.has(ask.item);
  const isRefused = answer.status === 503 &&
    (!process.isAlive || !hasEnough || world.isMistimed || isDamaged || isDueAndOutOfReach(world, answering));
  // If a server has died or joined, it may have replaced the record before: the outcome is unknown.
  const isContested = "replaces" in ask && (joined > 0 || world.previouslyDisturbedAt >= askedAt - joinMsMax);
  const isUnknown = answer.status === 504 && (!hasEnough || isContested);
  if (answer.status >= 500 && !isRefused && !isUnknown) {
    fail("service", `${server.name} answered ${ask.type} "${ask.item}" with ${answer.status}`);
  }
}

/**
 * Checks that a single broken link stops no request, as there is another way. Large bodies wait until the link
 * is given up.
 */
function assertDetour(world: World, server: Server, { ask, askedAt, answer }: Answering): void {
  const { detourSince = Infinity, isMistimed } = world;
  if (askedAt < detourSince || isMistimed) return;
  if (ask.type === "PUT" && ask.body === undefined) return;
  world.statistics.countSituation("a message takes another way around a broken link");
  const tookMs = world.now - askedAt;
  const mostMs = "replaces" in ask ? contestedMsMax : detourMsMax;
  if (answer.status >= 500 || tookMs > mostMs + syncsMax * world.syncMsMax) {
    fail(
      "service",
      `${server.name} answered ${ask.type} "${ask.item}" with ${answer.status} after ${tookMs} ms` +
        ", though only one link was broken",
    );
  }
}

/** Checks that a server with a wrong clock, or with too few others, has refused a write. */
function assertRefusal(world: World, server: Server, answering: Answering): void {
  const { ask, askedAt, answer, knew, process } = answering;
  if (ask.type === "GET" || answer.status === 503 || answer.status === 404) return;
  // A request waits in a paused or slow server, which may learn of other servers before it handles the request.
  if (process.isSlow || process.disturbedAt >= askedAt) return;
  if (knew.live.size < world.minCopies) {
    fail(
      "refusals",
      `${server.name} accepted a write with ${knew.live.size} live servers, and needs ${world.minCopies}`,
    );
  }
  if (Math.abs(knew.clockError) >= clockMsMax && isPlain(world, server)) {
    fail("refusals", `${server.name} accepted a write while its clock was wrong by ${knew.clockError} ms`);
  }
}

/** Whether the clocks of all other servers are right, and this server has seen some of them. */
function isPlain(world: World, server: Server): boolean {
  const { process } = server;
  if (process === undefined) return false;
  if (!world.network.wasReliable || !isGood(world.quality)) return false;
  const since = world.now - clockNoticeMs;
  const others = world.servers.filter((other) => other !== server && other.isUp);
  return process.startedAt < since && process.disturbedAt < since && others.length > 0 &&
    process.members.length === world.servers.length &&
    others.every(({ process, wall: { rightSince = Infinity } }) =>
      process?.isAlive === true && process.startedAt < since && rightSince <= since
    );
}

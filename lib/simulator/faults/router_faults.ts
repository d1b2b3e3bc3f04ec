/** Faults of the routers in front of hidden servers (`../network/routers.ts`). */
import { expectMerged } from "../checks/deadline.ts";
import { drawLength, type Fault, type FaultContext } from "./fault.ts";

/** How long a hidden server takes to notice that its lines are broken, and to open new ones, in milliseconds. */
const noticeMs = { least: 100, most: 4_500 };
/** How long it takes to try again when the router is back, in milliseconds. */
const retryMsMax = 2_500;

/** Faults of routers. For a server, they differ only in how long its home is offline. */
export const routerFaults: readonly [Fault, ...Fault[]] = [
  { name: "router forgets connections", weight: 3, inject: (context) => restart(context, 0) },
  { name: "router gets a new address", weight: 3, inject: (context) => restart(context, 3_000) },
  { name: "home without internet", weight: 2, inject: (context) => restart(context, 25_000) },
];

/** Lets a router forget its connections, and keeps it offline for up to so many milliseconds. */
function restart(context: FaultContext, offlineMsMax: number): boolean {
  const { world, random, world: { now } } = context;
  const router = random.pick(world.servers.flatMap(({ router }) => router ?? []));
  if (router === undefined) return false;
  const offlineMs = drawLength(context, { least: 0, most: offlineMsMax });
  const lineMs = Math.max(drawLength(context, noticeMs), offlineMs + random.integer(retryMsMax));
  world.disturb({ stalls: true });
  world.network.noteBreak();
  router.restarts++;
  router.offlineUntil = Math.max(router.offlineUntil, now + offlineMs);
  router.linesFrom = Math.max(router.linesFrom, now + lineMs);
  world.schedule(lineMs, () => expectMerged(world));
  return true;
}

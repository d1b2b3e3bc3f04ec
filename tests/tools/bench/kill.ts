/** Measures the time from `kill -9` of one of five servers until the other four have printed the new ring. */
import { Machine, waitForRing } from "../../e2e/ring_process.ts";

/** The deadline, in milliseconds. */
const closeMsMax = 60_000;

/** The servers have no other load during the measurement. */
export async function measureKill(): Promise<ReadonlyMap<string, number>> {
  return new Map([["kill -9 of one of five, ring closed on all four, ms", await timeToClose()]]);
}

/**
 * Returns this time in milliseconds. A server that is only stopped (SIGSTOP) does not refuse connections, so it is
 * noticed later.
 */
export async function timeToClose(signal: "SIGKILL" | "SIGSTOP" = "SIGKILL"): Promise<number> {
  await using machine = await Machine.create();
  const servers = await machine.startRing(5);
  const [, , dies] = servers;
  if (dies === undefined) throw new Error("There is no ring");
  const start = performance.now();
  dies.kill(signal);
  await waitForRing(servers.filter((server) => server !== dies), { withinMs: closeMsMax });
  return performance.now() - start;
}

/** Sends requests with `wrk`, and measures the CPU time of the servers. */
import { cpuSeconds } from "../../e2e/process_cost.ts";
import { runWrk } from "./wrk.ts";

const connections = 32;

/** The URL to request, and the processes that answer it. */
export interface Target {
  readonly url: string;
  /** The IDs of the processes whose CPU time is measured. */
  readonly pids: readonly number[];
  /** A `wrk` script in Lua. By default `wrk` sends GETs for the URL. */
  readonly script?: string;
}

/** Totals of a load test; those of several tests can be added up. */
export interface Load {
  readonly requests: number;
  readonly seconds: number;
  readonly cpuSeconds: number;
}

/**
 * Sends requests from one thread over {@linkcode connections} connections. Each connection waits for the answer
 * before its next request.
 *
 * @throws {Error} if any request failed.
 */
export async function runLoad({ url, pids, script }: Target, seconds: number): Promise<Load> {
  const before = await cpuOf(pids);
  const report = await runWrk({ url, connections, seconds, script });
  const cpuSeconds = await cpuOf(pids) - before;
  return { requests: report.requests, seconds: report.seconds, cpuSeconds };
}

/** Adds up the totals of two runs. */
export function addLoad(a: Load, b: Load): Load {
  return { requests: a.requests + b.requests, seconds: a.seconds + b.seconds, cpuSeconds: a.cpuSeconds + b.cpuSeconds };
}

/** The total CPU time of several processes, in seconds. */
export async function cpuOf(pids: readonly number[]): Promise<number> {
  const each = await Promise.all(pids.map(cpuSeconds));
  return each.reduce((sum, seconds) => sum + seconds, 0);
}

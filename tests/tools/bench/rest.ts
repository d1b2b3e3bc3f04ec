/** Measures the CPU time and memory of processes that have nothing to do, on Linux. */
import { residentMiB } from "../../e2e/process_cost.ts";
import { pause } from "../chaos/pause.ts";

/** The cost of some processes together. */
export interface Rest {
  /** Their own memory (`RssAnon`), without the pages of the program's file, which processes share. */
  readonly memoryMiB: number;
  /** Their CPU time, in percent of a core. */
  readonly cpuPercent: number;
}

/** Watches processes for some milliseconds. */
export async function measureRest(pids: readonly number[], milliseconds: number): Promise<Rest> {
  const before = await threadTimes(pids);
  await pause(milliseconds);
  let cpuMs = 0;
  for (const [thread, ms] of await threadTimes(pids)) cpuMs += ms - (before.get(thread) ?? 0);
  let memoryMiB = 0;
  for (const pid of pids) memoryMiB += await residentMiB(pid, "RssAnon");
  return { memoryMiB, cpuPercent: 100 * cpuMs / milliseconds };
}

/** The CPU time of each thread, in milliseconds. The ticks in `/proc/PID/stat` are too coarse for rest. */
async function threadTimes(pids: readonly number[]): Promise<ReadonlyMap<string, number>> {
  const args = ["-c", `grep -H . ${pids.map((pid) => `/proc/${pid}/task/*/schedstat`).join(" ")}`];
  const { stdout } = await new Deno.Command("sh", { args }).output();
  const lines = new TextDecoder().decode(stdout).matchAll(/^(.+):(\d+) /gm);
  return new Map(lines.map(([, thread = "", nanoseconds]) => [thread, Number(nanoseconds) / 1e6]));
}

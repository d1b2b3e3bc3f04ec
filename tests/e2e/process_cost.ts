/** CPU time and memory of a process, on Linux. */
import { readProc } from "../support/proc.ts";

/** Clock ticks per second: USER_HZ, which is 100 on all systems that Deno supports. */
const ticksPerSecond = 100;

/** The CPU time of a process in seconds: user and system time together. */
export async function cpuSeconds(pid: number): Promise<number> {
  const stat = await readProc(`${pid}/stat`);
  // Reads fields 14 and 15 of proc(5), utime and stime. They are counted from the name, which is in parentheses.
  const fields = stat.slice(stat.lastIndexOf(")") + 2).split(" ");
  return (Number(fields[14 - 3]) + Number(fields[15 - 3])) / ticksPerSecond;
}

/** The resident memory of a process in MiB: now (`VmRSS`), at its peak (`VmHWM`), or now without files (`RssAnon`). */
export async function residentMiB(pid: number, field: "VmRSS" | "VmHWM" | "RssAnon"): Promise<number> {
  const status = await readProc(`${pid}/status`);
  const kibibytes = new RegExp(`^${field}:\\s+(\\d+) kB$`, "m").exec(status)?.[1];
  return Number(kibibytes) / 1024;
}

/** Measures the memory and open files of a process, and limits their growth. */

/** Resource usage of a process, from `/proc`. */
export interface Usage {
  /** Bytes of memory in use, shared ones too (resident set). */
  readonly memory: number;
  /** Open file descriptors. */
  readonly descriptors: number;
}

/** Resource usage of one process after its warm-up, and the peak of each value since then. */
export interface Growth {
  readonly warm: Usage;
  readonly peak: Usage;
}

/**
 * How much the memory may grow after the warm-up, in bytes: for the caches, which hold 64 MiB, and for pages that the
 * process does not release.
 */
const memorySlack = 96 * 1024 * 1024;

/** How many more descriptors may be open: a network partition leaves hanging connections, and new ones replace them. */
const descriptorSlack = 128;

/** Describes which resource of a process has grown too much; returns `undefined` if none has. */
export function excessOf({ warm, peak }: Growth): string | undefined {
  if (peak.memory > warm.memory + memorySlack) {
    return `grew from ${mebibytes(warm.memory)} to ${mebibytes(peak.memory)}`;
  }
  if (peak.descriptors > warm.descriptors + descriptorSlack) {
    return `had ${peak.descriptors} open descriptors, and ${warm.descriptors} when it was warm`;
  }
  return undefined;
}

/** Returns the maximum of each value. */
export function greatest(a: Usage, b: Usage): Usage {
  return { memory: Math.max(a.memory, b.memory), descriptors: Math.max(a.descriptors, b.descriptors) };
}

/** Reads the resource usage of a process; `undefined` if the process has ended or may not be inspected. */
export async function readUsage(pid: number): Promise<Usage | undefined> {
  try {
    const status = await Deno.readTextFile(`/proc/${pid}/status`);
    const [, kibibytes] = /^VmRSS:\s+(\d+) kB$/m.exec(status) ?? [];
    let descriptors = 0;
    for await (const _ of Deno.readDir(`/proc/${pid}/fd`)) descriptors++;
    return kibibytes === undefined ? undefined : { memory: Number(kibibytes) * 1024, descriptors };
  } catch (error) {
    // The process has just ended, or this program may not read its usage.
    if (error instanceof Deno.errors.NotCapable || isGone(error)) return undefined;
    throw error;
  }
}

/** Formats a number of bytes in MiB. */
export function mebibytes(bytes: number): string {
  return `${Math.round(bytes / 1024 / 1024)} MiB`;
}

function isGone(error: unknown): boolean {
  return error instanceof Deno.errors.NotFound || (error instanceof Error && error.message.includes("No such process"));
}

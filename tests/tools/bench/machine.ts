/** Describes the machine on which the measurements run. */
import { hash } from "node:crypto";

/** Returns cores, processor, memory, kernel and runtime in one line. */
export function describeMachine(): string {
  const cores = navigator.hardwareConcurrency;
  const memory = Math.round(Deno.systemMemoryInfo().total / 1024 ** 3);
  return `${cores} cores (${processor()}; ${describeHashing()}), ${memory} GiB of memory, ${Deno.build.os} ` +
    `${Deno.osRelease()}, Deno ${Deno.version.deno}`;
}

/** Returns the load average of the last minute. */
export function loadAverage(): string {
  const [lastMinute = NaN] = Deno.loadavg();
  return lastMinute.toFixed(1);
}

function processor(): string {
  return /^model name\s*: (.+)$/m.exec(readCpuInfo())?.[1]?.trim() ?? "of unknown make";
}

/** Says whether the processor has instructions for SHA-256, which decide the cost of large uploads. */
function describeHashing(): string {
  const mebibyte = new Uint8Array(2 ** 20);
  const times = Array.from({ length: 20 }, () => {
    const start = performance.now();
    hash("sha256", mebibyte);
    return performance.now() - start;
  });
  const has = /\bsha(?:_ni|2)\b/.test(readCpuInfo()) ? "with" : "without";
  return `${has} instructions for SHA-256, ${Math.min(...times).toFixed(1)} ms for a MiB`;
}

/** Uses `cat`, because Deno itself reads `/proc` only with all permissions. */
function readCpuInfo(): string {
  const command = new Deno.Command("cat", { args: ["/proc/cpuinfo"], stderr: "null" });
  return new TextDecoder().decode(command.outputSync().stdout);
}

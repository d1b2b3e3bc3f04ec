/**
 * Control groups of Linux: processes with as little memory and CPU time as on a small virtual machine.
 *
 * Only root can make one. Supports both versions of control groups: version 1 has a folder for each kind of limit,
 * version 2 one folder with all limits.
 */
import { needs } from "./permission.ts";

/** The limits of a control group, for all its processes together. */
export interface Limits {
  /** The memory in MiB, with the files that the system keeps in memory for them. There is no swap space besides. */
  readonly memoryMiB?: number | undefined;
  /** The CPU time in percent of one core. */
  readonly cpuPercent?: number | undefined;
}

/** How often the CPU time is given out, in microseconds: the default of Linux. */
const cpuPeriod = 100_000;

/** Makes the control group $1 with $2 bytes of memory and $3 µs of CPU time in each period; prints its folders. */
const makeScript = `
  set -e
  cd /sys/fs/cgroup
  if [ -d memory ]; then
    mkdir "memory/$1" "cpu/$1"
    echo "$2" >"memory/$1/memory.limit_in_bytes"
    [ ! -e "memory/$1/memory.memsw.limit_in_bytes" ] || echo "$2" >"memory/$1/memory.memsw.limit_in_bytes"
    echo "$3" >"cpu/$1/cpu.cfs_quota_us"
    echo "$PWD/memory/$1" "$PWD/cpu/$1"
  else
    echo "+memory +cpu" >cgroup.subtree_control
    mkdir "$1"
    echo "$2" | sed s/-1/max/ >"$1/memory.max"
    [ ! -e "$1/memory.swap.max" ] || echo 0 >"$1/memory.swap.max"
    echo "$3 ${cpuPeriod}" | sed s/-1/max/ >"$1/cpu.max"
    echo "$PWD/$1"
  fi`;

/** Enters the control groups in $0, and becomes the command in the other arguments. */
const enterScript = 'for group in $0; do echo $$ >"$group/cgroup.procs" || exit 1; done; exec "$@"';

/** Ends the processes in control groups, and removes the groups. The system needs a moment for both. */
const removeScript = `
  for group; do
    for try in 1 2 3 4 5 6 7 8 9; do
      kill -KILL $(cat "$group/cgroup.procs") 2>/dev/null
      rmdir "$group" && break
      sleep 0.1
    done
  done`;

/** A control group. When it is disposed of, its processes end. */
export class ControlGroup implements AsyncDisposable {
  readonly #folders: readonly string[];

  private constructor(folders: readonly string[]) {
    this.#folders = folders;
  }

  /** @throws {Error} if this machine does not allow control groups with these limits. */
  static async open({ memoryMiB, cpuPercent }: Limits): Promise<ControlGroup> {
    const name = `ring-test-${crypto.randomUUID().slice(0, 8)}`;
    const bytes = memoryMiB === undefined ? -1 : memoryMiB * 1024 ** 2;
    const quota = cpuPercent === undefined ? -1 : cpuPercent * cpuPeriod / 100;
    const { success, stdout, stderr } = await shell(makeScript, [name, `${bytes}`, `${quota}`]);
    if (!success) throw new Error(`Cannot make a control group: ${stderr.trim()}`);
    return new ControlGroup(stdout.trim().split(" "));
  }

  /** Wraps a command so that it runs in this group. */
  within(command: readonly string[]): readonly string[] {
    return ["sh", "-c", enterScript, this.#folders.join(" "), ...command];
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await shell(removeScript, this.#folders);
  }
}

/** Returns the options for a test that needs control groups. If there are none, prints why the test is ignored. */
export async function needsControlGroups(): Promise<{ ignore: boolean }> {
  if (needs("run").ignore || Deno.build.os !== "linux") return { ignore: true };
  try {
    await using _ = await ControlGroup.open({ memoryMiB: 64, cpuPercent: 50 });
    return { ignore: false };
  } catch (error) {
    if (!(error instanceof Error)) throw error;
    console.info(`Tests with little memory are ignored. ${error.message}`);
    return { ignore: true };
  }
}

async function shell(
  script: string,
  args: readonly string[],
): Promise<{ success: boolean; stdout: string; stderr: string }> {
  const { success, stdout, stderr } = await new Deno.Command("sh", { args: ["-c", script, "sh", ...args] }).output();
  const decoder = new TextDecoder();
  return { success, stdout: decoder.decode(stdout), stderr: decoder.decode(stderr) };
}

/**
 * Runs a measurement in a child process with its own namespaces for networks, mounts and processes. So the kernel
 * removes all servers, links and disks when that process ends, even if it is killed.
 */
import { sendSignal } from "../../e2e/ring_process.ts";
import { runCommand } from "../chaos/command.ts";
import { reasonMissing } from "./peers/programs.ts";

const unshareFlags = ["--net", "--pid", "--mount-proc", "--kill-child"];

/** Prepares the namespaces, and runs its arguments. `ip netns` keeps its names in `/run/netns`. */
const prepareScript = 'ip link set lo up && mkdir -p /run/netns && mount -t tmpfs tmpfs /run/netns && exec "$@"';

/** Why this machine cannot make the namespaces; `undefined` if it can. */
export async function findNamespaceObstacle(): Promise<string | undefined> {
  if (Deno.build.os !== "linux" || Deno.uid() !== 0) return "it needs root on Linux, to make networks";
  const missing = reasonMissing(["unshare"]);
  if (missing !== undefined) return `a program is ${missing}`;
  try {
    await runCommand(["unshare", ...unshareFlags, "true"]);
    return undefined;
  } catch (error) {
    return `this machine allows no namespaces (${error})`;
  }
}

/** Starts a script with a piped stdout. A signal kills it. Dispose of the result after its end, to remove its files. */
export function spawnInNamespaces(
  script: string,
  args: readonly string[],
): Disposable & { readonly child: Deno.ChildProcess } {
  const stack = new DisposableStack();
  const directory = Deno.makeTempDirSync({ prefix: "ring-bench-" });
  stack.defer(() => Deno.removeSync(directory, { recursive: true }));
  // davfs2 uses its cache as another user.
  Deno.chmodSync(directory, 0o711);
  const child = new Deno.Command("unshare", {
    args: [...unshareFlags, "sh", "-c", prepareScript, "sh", Deno.execPath(), "run", "-A", script, ...args],
    env: { TMPDIR: directory, XDG_CONFIG_HOME: directory, NO_PROXY: "*" },
    stdout: "piped",
  }).spawn();
  const kill = () => sendSignal(child, "SIGKILL");
  for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"] as const) {
    Deno.addSignalListener(signal, kill);
    stack.defer(() => Deno.removeSignalListener(signal, kill));
  }
  return Object.assign(stack, { child });
}

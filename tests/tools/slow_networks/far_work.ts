/**
 * Runs servers that are far apart in a separate process with the necessary permissions, for tests and measurements.
 *
 * The process has its own network namespace, so that no network interface of this machine appears or disappears.
 * Browsers would abort their requests then.
 */
import { fileURLToPath } from "node:url";
import type { Finding } from "./work.ts";

const alone = ["unshare", "--net"];

/** Whether this machine and user support it: Linux, root, iproute2, /dev/net/tun. */
export function canBeFar(): boolean {
  if (Deno.build.os !== "linux") return false;
  try {
    return runSync([...alone, "ip", "tuntap", "add", "mode", "tun", "name", "probe"]).success;
  } catch (error) {
    if (error instanceof Deno.errors.NotFound) return false;
    throw error;
  }
}

/**
 * Runs `main.ts` with `args`, which choose the links and the work.
 *
 * @throws {Error} if the program fails. Wrong results are reported in the findings.
 */
export async function doFarWork(args: readonly string[]): Promise<readonly Finding[]> {
  const logs = await Deno.makeTempDir({ prefix: "ring-links-" });
  const main = fileURLToPath(new URL("main.ts", import.meta.url));
  const config = fileURLToPath(new URL("../../../deno.json", import.meta.url));
  const [program = "", ...words] = [
    ...[...alone, Deno.execPath(), "run", "-A", "--quiet", "--config", config, main],
    ...["--json", "--logs", logs, ...args],
  ];
  const { success, stdout, stderr } = await new Deno.Command(program, { args: words }).output();
  const decoder = new TextDecoder();
  if (!success) {
    throw new Error(`tests/tools/slow_networks/main.ts failed; logs are in ${logs}: ${decoder.decode(stderr)}`);
  }
  await Deno.remove(logs, { recursive: true });
  return decoder.decode(stdout).trimEnd().split("\n").map((line) => JSON.parse(line));
}

function runSync([program = "", ...args]: readonly string[]): Deno.CommandOutput {
  return new Deno.Command(program, { args }).outputSync();
}

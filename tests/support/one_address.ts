/**
 * Runs programs on a simulated machine with a single address, so that tests can use a loopback address that the
 * machine does not have.
 */
import { needs } from "./permission.ts";

/** A shell script that gives the loopback interface only the address $0, and then runs the command in its arguments. */
const script = 'ip link set lo up && ip addr flush dev lo && ip addr add "$0/32" dev lo && exec "$@"';

/** Returns the command prefix that runs a program in a network namespace whose only address is `ip`. */
export function withOneAddress(ip: string): readonly string[] {
  return ["unshare", "--net", "--map-root-user", "sh", "-c", script, ip];
}

/**
 * Returns the options for a test that needs {@linkcode withOneAddress}. If this machine does not support it, the test
 * is ignored, and the reason is printed.
 */
export function needsOneAddress(): { ignore: boolean } {
  const { ignore } = needs("run", "net");
  if (ignore || Deno.build.os !== "linux") return { ignore: true };
  const [command = "", ...args] = withOneAddress("127.0.0.1");
  try {
    const isAllowed = new Deno.Command(command, { args: [...args, "true"], stderr: "null" }).outputSync().success;
    if (!isAllowed) {
      console.info("Tests of missing addresses are ignored: no network namespace can be made.");
    }
    return { ignore: !isAllowed };
  } catch (error) {
    if (error instanceof Deno.errors.NotFound) return { ignore: true };
    throw error;
  }
}

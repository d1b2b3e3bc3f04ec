/**
 * Runs programs on a simulated machine with a single address, so that tests can use a loopback address that the
 * machine does not have.
 */
import { ignoring } from "../../lib/runtime/errors.ts";
import { skip } from "./permission.ts";
import { needsLinux } from "./system.ts";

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
  if (needsLinux("missing addresses", "run", "net").ignore) return { ignore: true };
  const [command = "", ...args] = withOneAddress("127.0.0.1");
  const result = ignoring(
    [Deno.errors.NotFound],
    () => new Deno.Command(command, { args: [...args, "true"] }).outputSync(),
  );
  return result?.success ? { ignore: false } : skip("Tests of missing addresses", "no network namespace can be made");
}

/** A separate network for a test: one simulated machine with any addresses, which cannot reach other machines. */
import { needs } from "./permission.ts";

/** A shell script that gives the loopback interface the addresses in $0, and waits until its stdin is closed. */
const script = 'ip link set lo up && for ip in $0; do ip addr add "$ip/32" dev lo || exit 1; done && echo ready && cat';

/** A network namespace, which is removed when it is disposed of. */
export class OwnNetwork implements AsyncDisposable {
  readonly #child: Deno.ChildProcess;

  private constructor(child: Deno.ChildProcess) {
    this.#child = child;
  }

  /** @throws {Error} if this machine does not allow network namespaces. */
  static async open(addresses: readonly string[]): Promise<OwnNetwork> {
    const child = new Deno.Command("unshare", {
      args: ["--net", "--map-root-user", "sh", "-c", script, addresses.join(" ")],
      stdin: "piped",
      stdout: "piped",
      stderr: "null",
    }).spawn();
    const reader = child.stdout.getReader();
    const { done } = await reader.read();
    reader.releaseLock();
    const network = new OwnNetwork(child);
    if (!done) return network;
    await network[Symbol.asyncDispose]();
    throw new Error("Cannot make a network namespace: this needs unshare, ip and the permission to use them");
  }

  /** Wraps a command so that it runs in this network. */
  within(command: readonly string[]): readonly string[] {
    const { pid } = this.#child;
    return ["nsenter", "--target", `${pid}`, "--user", "--preserve-credentials", "--net", ...command];
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#child.stdin.close();
    await this.#child.stdout.cancel();
    await this.#child.status;
  }
}

/**
 * Returns the options for a test that needs such a network. If none can be made, the test is ignored, and the reason
 * is printed.
 */
export async function needsOwnNetwork(): Promise<{ ignore: boolean }> {
  const { ignore } = needs("run", "net");
  if (ignore || Deno.build.os !== "linux") return { ignore: true };
  try {
    await using network = await OwnNetwork.open(["10.0.0.1"]);
    const [command = "", ...args] = network.within(["true"]);
    const { success } = await new Deno.Command(command, { args, stderr: "null" }).output();
    return { ignore: !success };
  } catch {
    console.info("Tests with separate networks are ignored: no network namespace can be made.");
    return { ignore: true };
  }
}

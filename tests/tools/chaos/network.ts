/**
 * The network between the servers. Each server has its own address. All or some packets between two servers can be
 * dropped, in one direction or both.
 *
 * With root, iproute2 and nftables each server has its own network namespace, and a bridge connects them. Otherwise
 * each server has a loopback address, and no packets can be dropped.
 */
import { runCommand } from "./command.ts";

/** The timeout for the test connection between two servers, in seconds. */
const reachSecondsMax = 5;

/** Dropped packets from one server to another; servers are given by their numbers. */
export interface Cut {
  readonly from: number;
  readonly to: number;
  /** The share of dropped packets in percent; all if absent. */
  readonly percent?: number;
}

/** The network of the servers. */
export interface Network extends AsyncDisposable {
  /** A short description for the log. */
  readonly description: string;
  /** Whether {@linkcode setCuts} can be called. */
  readonly canCut: boolean;
  /** The address of a server. */
  ip(server: number): string;
  /** The command prefix that runs a program in the network namespace of a server; empty on loopback. */
  prefix(server: number): readonly string[];
  /** Drops exactly these packets from now on. Packets of the test program itself are never dropped. */
  setCuts(cuts: readonly Cut[]): Promise<void>;
}

export interface NetworkOptions {
  /** Whether to use loopback addresses even if the machine allows namespaces. */
  readonly isLoopback: boolean;
  /**
   * Whether the test program can connect to the servers. This needs a new network interface on the machine. Browsers
   * abort their requests when an interface appears, so it must not be used while browser tests run.
   */
  readonly isReachable: boolean;
}

/** Opens a network for `count` servers: with namespaces if the machine allows them, unless `isLoopback` is set. */
export async function openNetwork(servers: number, { isLoopback, isReachable }: NetworkOptions): Promise<Network> {
  if (isLoopback) return new Loopback();
  const namespaces = new Namespaces(servers, isReachable);
  try {
    await namespaces.open();
    return namespaces;
  } catch (error) {
    await namespaces[Symbol.asyncDispose]();
    const reason = error instanceof Error ? error.message : String(error);
    console.log(`No network namespaces here, so no cuts: ${reason}`);
    return new Loopback();
  }
}

/** Loopback addresses, which Linux accepts without configuration. */
class Loopback implements Network {
  readonly description = "loopback addresses";
  readonly canCut = false;
  readonly #net = `127.${randomByte(1, 254)}.${randomByte(0, 255)}`;

  ip(server: number): string {
    return `${this.#net}.${server + 1}`;
  }

  prefix(): readonly string[] {
    return [];
  }

  setCuts(): Promise<void> {
    return Promise.reject(new Error("Cannot cut a network of loopback addresses"));
  }

  async [Symbol.asyncDispose](): Promise<void> {}
}

/**
 * Network namespaces that are connected by a bridge. Their names and addresses are random, so that several runs do
 * not collide.
 */
class Namespaces implements Network {
  readonly description = "network namespaces";
  readonly canCut = true;
  readonly #name = `ring${randomByte(0, 255).toString(16)}${randomByte(0, 255).toString(16)}`;
  readonly #net = `10.${randomByte(64, 254)}.${randomByte(0, 255)}`;
  readonly #servers: readonly number[];
  readonly #isReachable: boolean;

  constructor(servers: number, isReachable: boolean) {
    this.#servers = Array.from({ length: servers }, (_, server) => server);
    this.#isReachable = isReachable;
  }

  ip(server: number): string {
    return `${this.#net}.${server + 1}`;
  }

  prefix(server: number): readonly string[] {
    return ["ip", "netns", "exec", this.#namespace(server)];
  }

  async open(): Promise<void> {
    const bridge = this.#name;
    if (!this.#isReachable) await runCommand(["ip", "netns", "add", bridge]);
    await this.#runAtBridge("link", "add", bridge, "type", "bridge");
    await this.#runAtBridge("addr", "add", `${this.#net}.254/24`, "dev", bridge);
    await this.#runAtBridge("link", "set", bridge, "up");
    for (const server of this.#servers) await this.#openNamespace(server);
    // Tries a rule of each kind, because some kernels lack the modules for them.
    await this.setCuts([{ from: 0, to: 1 }, { from: 0, to: 1, percent: 1 }]);
    await this.setCuts([]);
    await this.#assertReachable();
  }

  async setCuts(cuts: readonly Cut[]): Promise<void> {
    await Promise.all(this.#servers.map((server) => {
      const rules = cuts.filter(({ to }) => to === server).map((cut) => this.#rule(cut));
      return runCommand([...this.prefix(server), "nft", "-f", "-"], ruleset(rules));
    }));
  }

  /** Removes all namespaces and interfaces. Ignores those that do not exist. */
  async [Symbol.asyncDispose](): Promise<void> {
    const remove = [
      ...this.#servers.map((server) => ["ip", "netns", "delete", this.#namespace(server)]),
      ...this.#servers.map((server) => ["ip", "link", "delete", this.#link(server)]),
      ["ip", "link", "delete", this.#name],
      ["ip", "netns", "delete", this.#name],
    ];
    for (const command of remove) await runCommand(command).catch(() => {});
  }

  /** Checks that the servers can reach each other. A firewall for bridges, for example of Docker, can prevent it. */
  async #assertReachable(): Promise<void> {
    const program = `await Deno.connect({ hostname: "${this.ip(1)}", port: 1 }).catch((error) => {
      if (!(error instanceof Deno.errors.ConnectionRefused)) throw error;
    });`;
    const give = ["timeout", "--signal", "KILL", String(reachSecondsMax)];
    await runCommand([...give, ...this.prefix(0), Deno.execPath(), "eval", program]);
  }

  async #openNamespace(server: number): Promise<void> {
    const [namespace, link] = [this.#namespace(server), this.#link(server)];
    await runCommand(["ip", "netns", "add", namespace]);
    const ends = ["type", "veth", "peer", "name", "eth0", "netns", namespace];
    await this.#runAtBridge("link", "add", link, ...ends);
    await this.#runAtBridge("link", "set", link, "master", this.#name, "up");
    await runCommand(["ip", "-n", namespace, "link", "set", "lo", "up"]);
    await runCommand(["ip", "-n", namespace, "addr", "add", `${this.ip(server)}/24`, "dev", "eth0"]);
    await runCommand(["ip", "-n", namespace, "link", "set", "eth0", "up"]);
  }

  /** Runs `ip` in the namespace of the bridge: that of the machine, or a separate one. */
  async #runAtBridge(...args: readonly string[]): Promise<void> {
    await runCommand(["ip", ...(this.#isReachable ? [] : ["-n", this.#name]), ...args]);
  }

  #rule({ from, percent }: Cut): string {
    const some = percent === undefined ? "" : `numgen random mod 100 < ${percent} `;
    return `ip saddr ${this.ip(from)} ${some}drop`;
  }

  #namespace(server: number): string {
    return `${this.#name}-${server}`;
  }

  #link(server: number): string {
    return `${this.#name}v${server}`;
  }
}

/** Returns a table of rules for nftables, which replaces the previous one in one transaction. */
function ruleset(rules: readonly string[]): string {
  return [
    "add table inet chaos",
    "delete table inet chaos",
    "table inet chaos {",
    "chain input { type filter hook input priority 0; policy accept;",
    ...rules,
    "}",
    "}",
    "",
  ].join("\n");
}

function randomByte(least: number, most: number): number {
  const [byte = 0] = crypto.getRandomValues(new Uint8Array(1));
  return least + byte % (most - least + 1);
}

/**
 * A rented machine and homes: server 0 can be reached, and each other one is behind a masquerading router, at the same
 * private address.
 *
 * The routers are the namespaces of `network.ts`, and the "internet" is a second subnet on their bridge. They forward
 * the connections of the test program, and no others. They are strict: packets of connections that they do not know are
 * dropped without an error.
 */
import { runCommand } from "./command.ts";
import type { Cut, Network } from "./network.ts";

/** The address of every server at home. */
export const homeIp = "192.168.1.10";

/** The first two parts of the addresses in the internet. The third one is the number of the server. */
const internet = "172.31";

/** The address of the rented machine. */
export const rentedIp = `${internet}.0.1`;

/** The network of a rented machine and homes. */
export class Homes implements Network {
  readonly description = "a rented machine, and homes behind routers";
  readonly canCut = true;
  readonly #outer: Network;
  /** The last part of each machine's address in the internet. */
  readonly #hosts: number[];

  private constructor(outer: Network, servers: number) {
    this.#outer = outer;
    this.#hosts = Array.from({ length: servers }, () => 1);
  }

  /** Builds the homes behind the namespaces of `outer`, which the caller disposes of afterwards. */
  static async open(outer: Network, servers: number): Promise<Homes> {
    if (!outer.canCut) {
      throw new Error("Homes need network namespaces: root, iproute2 and nftables");
    }
    await using stack = new AsyncDisposableStack();
    const homes = stack.use(new Homes(outer, servers));
    for (let server = 0; server < servers; server++) await homes.#build(server);
    stack.move();
    return homes;
  }

  /** The address at which the test program reaches a server. */
  ip(server: number): string {
    return this.#outer.ip(server);
  }

  prefix(server: number): readonly string[] {
    return server === 0 ? this.#outer.prefix(0) : ["ip", "netns", "exec", this.#home(server)];
  }

  /** Cuts between two homes have no effect: there is no link between them. */
  async setCuts(cuts: readonly Cut[]): Promise<void> {
    await Promise.all(this.#hosts.map((_, server) => {
      const rules = cuts.filter(({ to }) => to === server).map(({ from, percent }) => {
        const some = percent === undefined ? "" : `numgen random mod 100 < ${percent}`;
        return `ip saddr ${internet}.${from}.0/24 ${some} drop`;
      });
      const chain = `chain cuts { type filter hook prerouting priority -300; ${rules.join("\n")}\n}`;
      return this.#setTable(server, { name: "cuts", chains: [chain] });
    }));
  }

  /**
   * Limits the line of a home in both directions, with a queue of `queueMs`. The packets of the test program bypass the
   * limit. Both ends use CUBIC, the default of Linux, which fills that queue.
   */
  async limit(server: number, { megabits, queueMs }: { megabits: number; queueMs: number }): Promise<void> {
    const shaping = ["eth0", "lan"].flatMap((device) => [
      `tc qdisc add dev ${device} root handle 1: htb`,
      // HTB only selects the packets, and TBF limits them.
      `tc class add dev ${device} parent 1: classid 1:1 htb rate 1gbit quantum 1514`,
      `tc qdisc add dev ${device} parent 1:1 tbf rate ${megabits}mbit burst 16k latency ${queueMs}ms`,
      `tc filter add dev ${device} parent 1: protocol ip u32 match ip src ${internet}.0.0/16 flowid 1:1`,
    ]);
    await this.#run(server, shaping.join(" && "));
    await this.#run(server, `ip -n ${this.#home(server)} route add ${rentedIp} via 192.168.1.1 congctl cubic`);
    await this.#run(0, `ip route add ${internet}.${server}.0/24 dev eth0 congctl cubic`);
  }

  /** Takes a router's address away. It forgets all connections of its home. */
  async disconnect(server: number): Promise<void> {
    await this.#run(server, `ip addr delete ${this.#wanOf(server)} dev eth0`);
  }

  /** Gives a router its address again, or a new one. */
  async connect(server: number, { isNew }: { isNew: boolean }): Promise<void> {
    if (isNew) this.#hosts[server] = (this.#hosts[server] ?? 0) % 250 + 1;
    await this.#run(server, `ip addr add ${this.#wanOf(server)} dev eth0`);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (let server = 1; server < this.#hosts.length; server++) {
      // The namespace may not have been made.
      await runCommand(["ip", "netns", "delete", this.#home(server)]).catch(() => {});
    }
  }

  async #build(server: number): Promise<void> {
    await this.connect(server, { isNew: false });
    const forward = `chain test { type nat hook prerouting priority -100; ip daddr ${this.ip(server)} dnat ip to ${
      server === 0 ? rentedIp : homeIp
    }; }`;
    if (server === 0) return await this.#setTable(server, { name: "router", chains: [forward] });
    const home = this.#home(server);
    await runCommand(["ip", "netns", "add", home]);
    await this.#run(
      server,
      [
        `ip link add lan type veth peer name eth0 netns ${home}`,
        "ip addr add 192.168.1.1/24 dev lan && ip link set lan up",
        `ip -n ${home} link set lo up && ip -n ${home} link set eth0 up`,
        `ip -n ${home} addr add ${homeIp}/24 dev eth0`,
        `ip -n ${home} route add default via 192.168.1.1`,
        "echo 1 > /proc/sys/net/ipv4/ip_forward",
      ].join(" && "),
    );
    const chains = [
      forward,
      "chain out { type nat hook postrouting priority 100; oifname eth0 masquerade random; }",
      "chain in { type filter hook input priority 0; iifname eth0 drop; }",
      "chain through { type filter hook forward priority 0; ct state invalid drop; }",
    ];
    await this.#setTable(server, { name: "router", chains });
    await this.#run(server, "echo 0 > /proc/sys/net/netfilter/nf_conntrack_tcp_loose");
  }

  /** Replaces a table of nftables at the rented machine, or at a router. */
  #setTable(server: number, { name, chains }: { name: string; chains: readonly string[] }): Promise<void> {
    const table = `table inet ${name}`;
    const text = [`add ${table}`, `delete ${table}`, `${table} {`, ...chains, "}", ""].join("\n");
    return runCommand([...this.#outer.prefix(server), "nft", "-f", "-"], text);
  }

  #run(server: number, script: string): Promise<void> {
    return runCommand([...this.#outer.prefix(server), "sh", "-c", script]);
  }

  #wanOf(server: number): string {
    return `${internet}.${server}.${this.#hosts[server]}/16`;
  }

  #home(server: number): string {
    return `${this.#outer.prefix(server).at(-1)}-home`;
  }
}

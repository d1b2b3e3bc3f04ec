/** Servers with their own network, disks and clocks. */
import { join } from "node:path";
import { ControlGroup, type Limits } from "../../support/control_group.ts";
import { DataDisk } from "./data_disk.ts";
import { Homes } from "./homes.ts";
import { type Network, openNetwork } from "./network.ts";
import type { FaultKind } from "./schedule.ts";
import { ServerProcess } from "./server_process.ts";
import { canSetClocks, WallClock } from "./wall_clock.ts";

export interface ClusterOptions {
  /** How many servers there are. */
  readonly serversCount: number;
  /** The memory and CPU time of each server; everything if absent. */
  readonly limits?: Limits | undefined;
  /** The directory for logs, and for the data of servers without a separate file system. */
  readonly directory: string;
  /** Whether to work without network namespaces, mounts and changed clocks, which need root. */
  readonly isLoopback: boolean;
  /** Whether all servers but the first are behind routers. */
  readonly hasHomes?: boolean;
  /** Arguments for every server. */
  readonly serverArgs: readonly string[];
  /** Called with a message when a server breaks a guarantee. */
  readonly onViolation: (text: string) => void;
}

/** The servers, and the functions that disturb their network, disks and clocks. */
export class Cluster implements AsyncDisposable {
  readonly servers: readonly ServerProcess[];
  readonly network: Network;
  readonly #clocks: readonly WallClock[];
  readonly #resources: AsyncDisposableStack;

  private constructor(
    parts: {
      servers: readonly ServerProcess[];
      network: Network;
      clocks: readonly WallClock[];
      resources: AsyncDisposableStack;
    },
  ) {
    this.servers = parts.servers;
    this.network = parts.network;
    this.#clocks = parts.clocks;
    this.#resources = parts.resources;
  }

  /** Prepares the network, disks and clocks, but starts no server. */
  static async open(options: ClusterOptions): Promise<Cluster> {
    const { serversCount, limits, directory, isLoopback, serverArgs, onViolation } = options;
    await using resources = new AsyncDisposableStack();
    const outer = resources.use(await openNetwork(serversCount, { isLoopback, isReachable: true }));
    const network = options.hasHomes ? resources.use(await Homes.open(outer, serversCount)) : outer;
    const hasClocks = !isLoopback && await canSetClocks(directory);
    const [servers, clocks]: [ServerProcess[], WallClock[]] = [[], []];
    for (let index = 0; index < serversCount; index++) {
      const home = join(directory, `disk-${index + 1}`);
      // Files in memory would count as memory of the server.
      const medium = isLoopback ? "directory" : limits === undefined ? "memory" : "image";
      const disk = resources.use(await DataDisk.open(home, medium));
      const group = limits && resources.use(await ControlGroup.open(limits));
      const clock = hasClocks ? await WallClock.create(directory, `clock-${index + 1}`) : undefined;
      if (clock !== undefined) clocks.push(clock);
      const server = new ServerProcess({
        index,
        ip: network.ip(index),
        disk,
        directory,
        prefix: [...group?.within([]) ?? [], ...network.prefix(index)],
        environment: clock?.environment ?? {},
        args: serverArgs,
        ...(options.hasHomes && { rented: () => servers[0] }),
        onViolation,
      });
      resources.defer(() => server.kill());
      servers.push(server);
    }
    return new Cluster({ servers, network, clocks, resources: resources.move() });
  }

  /** The routers, if the ring has homes. */
  get homes(): Homes | undefined {
    return this.network instanceof Homes ? this.network : undefined;
  }

  /** Whether a kind of fault can happen on this machine. */
  canSuffer(kind: FaultKind): boolean {
    switch (kind) {
      case "cut in halves":
      case "cut off one":
      case "cut to successor":
      case "cut from successor":
      case "packet loss":
        return this.network.canCut;
      case "full disk":
        return this.servers.every(({ disk }) => disk.canFill);
      case "clock step":
        return this.#clocks.length > 0;
      default:
        return true;
    }
  }

  /** Starts all servers, each inserted after the previous one. */
  async start(): Promise<void> {
    let previous: ServerProcess | undefined;
    for (const server of this.servers) {
      await server.start({ previous });
      previous = server;
    }
  }

  /** Sets the clock of a server. Does nothing if this machine does not support it. */
  async setClock(server: ServerProcess, milliseconds: number): Promise<void> {
    await this.#clocks[server.index]?.set(milliseconds);
  }

  /** Repairs all faults: restores connections, disk space and clocks, and continues or starts all servers. */
  async restore(): Promise<void> {
    if (this.network.canCut) await this.network.setCuts([]);
    await Promise.all(this.servers.map(async (server) => {
      await server.disk.free();
      await this.setClock(server, 0);
      server.continue();
      await server.start();
    }));
  }

  /** Kills all servers, and removes everything except the directory. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.#resources.disposeAsync();
  }
}

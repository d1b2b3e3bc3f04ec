/** The servers of the bad day: one on a rented machine with a small disk, and two in homes behind thin lines. */
import { randomBytes } from "node:crypto";
import { RingClient } from "../../../../lib/client/client.ts";
import type { StatusAnswer } from "../../../../lib/protocol/requests.ts";
import { Secret } from "../../../../lib/protocol/wire/secret.ts";
import { type Machine, ringCommand, type ServerProcess, withCodeCache } from "../../../e2e/ring_process.ts";
import { eventually } from "../../../support/eventually.ts";
import { DataDisk } from "../../chaos/data_disk.ts";
import { homeIp, Homes, rentedIp } from "../../chaos/homes.ts";
import { openNetwork } from "../../chaos/network.ts";
import { secretText } from "../real_ring.ts";
import { secretMark } from "./site.ts";

/** The line of each home, in both directions. */
export const line = { megabits: 5, queueMs: 300 } as const;

/** The deadline for a server to catch up. */
const catchUpMsMax = 300_000;

/** The timeout of a request for the status of a server. */
const timeoutMs = 30_000;

const filesPerFolder = 100;

/** Where and how a server runs. */
interface ServerOptions {
  readonly machine: Machine;
  readonly homes: Homes;
  /** The number of its machine in `homes`. */
  readonly index: number;
  readonly data: string;
}

/** A server, whether its process runs or not. This program reaches it without the thin line. */
export class Server {
  readonly index: number;
  /** The address of the site. */
  readonly url: string;
  readonly #ip: string;
  readonly #options: ServerOptions;
  #process: ServerProcess | undefined;

  constructor(readonly name: string, options: ServerOptions) {
    this.#options = options;
    this.index = options.index;
    this.#ip = options.homes.ip(options.index);
    this.url = `http://${this.#ip}:8043/`;
  }

  /** Whether the server was started, and not killed on purpose. So a crash shows as failed requests. */
  get isStarted(): boolean {
    return this.#process !== undefined;
  }

  /** The number of servers in the ring that this server has printed last. */
  get ringSize(): number {
    return this.#process?.circle().length ?? 0;
  }

  /** Starts a process, and waits until it listens for visitors. */
  async start(): Promise<void> {
    const { machine, homes, index, data } = this.#options;
    const flags = index === 0 ? ["--site", "www/"] : ["--prev-ip", rentedIp, "--hidden"];
    this.#process = machine.spawnServer(["--name", this.name, "--data", data, ...flags], {
      ip: index === 0 ? rentedIp : homeIp,
      program: [...homes.prefix(index), ...withCodeCache(ringCommand())],
    });
    await this.#process.waitForLine(/^web /);
  }

  /** Kills the process, and waits until it has ended. */
  async kill(): Promise<void> {
    await this.#process?.stop("SIGKILL");
    this.#process = undefined;
  }

  /** Freezes or continues the process. */
  signal(name: "SIGSTOP" | "SIGCONT"): void {
    this.#process?.kill(name);
  }

  /** Returns the status code of a path at the site's port. */
  async probe(path: string): Promise<number> {
    const response = await fetch(new URL(path, this.url), { signal: AbortSignal.timeout(timeoutMs) });
    await response.bytes();
    return response.status;
  }

  /** Waits until a path answers 200. */
  async waitFor(path: string): Promise<void> {
    const what = `${path} at ${this.name}`;
    await eventually(async () => await this.probe(path) === 200, { what, withinMs: catchUpMsMax });
  }

  async status(): Promise<StatusAnswer> {
    const client = await RingClient.connect(`${this.#ip}:4043`, { timeoutMs, secret: new Secret(secretText) });
    try {
      return await client.status();
    } finally {
      client.close();
    }
  }

  /** Runs a command of ring at this server, and throws if it fails. */
  async run(args: readonly string[]): Promise<void> {
    const { code, stderr } = await this.#options.machine.run([...args, "--ip", this.#ip, "--quiet"]);
    if (code !== 0) throw new Error(`ring ${args[0]} has failed at ${this.name}: ${stderr.trim()}`);
  }

  /** Uploads private files with these numbers of random bytes, from `0/0.dat` on. */
  async put(folder: string, sizes: readonly number[]): Promise<void> {
    const directory = await Deno.makeTempDir({ dir: this.#options.machine.directory });
    const mark = new TextEncoder().encode(secretMark);
    for (const [index, size] of sizes.entries()) {
      const parent = `${directory}/${Math.floor(index / filesPerFolder)}`;
      if (index % filesPerFolder === 0) await Deno.mkdir(parent);
      const content = randomBytes(size);
      content.set(mark);
      await Deno.writeFile(`${parent}/${index}.dat`, content);
    }
    await this.run(["put", `${directory}/`, "--to", folder]);
  }
}

/** All servers, and their network. */
export class Servers implements AsyncDisposable {
  readonly rented: Server;
  readonly home: Server;
  /** The server of a second home, which a scene starts. */
  readonly newcomer: Server;
  /** The disk of the rented machine. */
  readonly disk: DataDisk;
  readonly #homes: Homes;
  readonly #resources = new AsyncDisposableStack();

  private constructor(machine: Machine, { homes, disk }: { readonly homes: Homes; readonly disk: DataDisk }) {
    this.#homes = homes;
    this.disk = disk;
    this.rented = new Server("rented", { machine, homes, index: 0, data: disk.data });
    this.home = new Server("home", { machine, homes, index: 1, data: machine.path("home") });
    this.newcomer = new Server("newcomer", { machine, homes, index: 2, data: machine.path("newcomer") });
  }

  /** Starts a ring of the rented server and the one at home. The lines have no limit yet. */
  static async open(machine: Machine): Promise<Servers> {
    await using stack = new AsyncDisposableStack();
    const outer = stack.use(await openNetwork(3, { isLoopback: false, isReachable: true }));
    const homes = stack.use(await Homes.open(outer, 3));
    const disk = stack.use(await DataDisk.open(machine.path("rented"), "image"));
    const servers = new Servers(machine, { homes, disk });
    stack.defer(async () => {
      for (const server of servers.started) await server.kill();
    });
    for (const server of [servers.rented, servers.home]) {
      await server.start();
      await server.waitFor("/_ring/ready");
    }
    servers.#resources.use(stack.move());
    return servers;
  }

  get started(): readonly Server[] {
    return [this.rented, this.home, this.newcomer].filter(({ isStarted }) => isStarted);
  }

  /** Puts both homes behind a thin {@linkcode line}. */
  async limitLines(): Promise<void> {
    for (const { index } of [this.home, this.newcomer]) await this.#homes.limit(index, line);
  }

  /** Drops all packets between the rented machine and the first home, or lets them pass again. */
  setCut(isCut: boolean): Promise<void> {
    const [from, to] = [this.rented.index, this.home.index];
    return this.#homes.setCuts(isCut ? [{ from, to }, { from: to, to: from }] : []);
  }

  /** Waits until the started servers are one ring, are ready, and have the same files. */
  async waitUntilEqual(): Promise<void> {
    const { started } = this;
    await eventually(async () => {
      for (const server of started) {
        if (server.ringSize !== started.length || await server.probe("/_ring/ready") !== 200) return false;
      }
      const statuses = await Promise.all(started.map((server) => server.status()));
      return new Set(statuses.map(({ digest }) => digest)).size === 1;
    }, { what: "ready servers with the same files", withinMs: catchUpMsMax });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#resources.disposeAsync();
  }
}

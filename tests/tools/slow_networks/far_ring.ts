/** Real servers on machines that are far apart (`far_network.ts`), and functions that use them. */
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { RingClient } from "../../../lib/client/client.ts";
import type { Credentials } from "../../../lib/protocol/wire/credentials.ts";
import { ringCommand } from "../../e2e/ring_process.ts";
import { Authority } from "../../support/certificate_authority.ts";
import { DataDisk } from "../chaos/data_disk.ts";
import { Observer } from "../chaos/observer.ts";
import { ServerProcess } from "../chaos/server_process.ts";
import { FarNetwork } from "./far_network.ts";
import type { LinkKind } from "./link.ts";

/** The deadline for a ring to become complete, in milliseconds. */
const wholeMsMax = 120_000;

/** How long a client waits for an answer, in milliseconds. */
const timeoutMs = 120_000;

/** The port for plain TCP transfers, which no server uses. */
const plainPort = 5000;

/** The command that runs `transfer.ts`; its arguments are appended. */
const transfer: readonly string[] = [...[Deno.execPath(), "run", "-A", "--quiet"], ...[
  "--config",
  fileURLToPath(new URL("../../../deno.json", import.meta.url)),
], fileURLToPath(new URL("transfer.ts", import.meta.url))];

/** The exit code, duration and output of a command. */
export interface CommandResult {
  readonly seconds: number;
  readonly code: number;
  readonly stdout: string;
  readonly stderr: string;
}

/** The certificates for servers and clients. */
interface Encryption {
  /** The directory with the certificate (`ring.pem`), its key, and the certificate of the authority (`ca.pem`). */
  readonly directory: string;
  readonly flags: readonly string[];
  readonly credentials: Credentials;
}

/** How to start a ring. */
export interface FarRingOptions {
  readonly servers: number;
  readonly kind: LinkKind;
  /** The congestion control of TCP, for example `cubic`. By default that of this machine. */
  readonly congestionControl?: string | undefined;
  /** Whether all connections are encrypted. */
  readonly isEncrypted: boolean;
  /** Arguments for every server. */
  readonly serverArgs: readonly string[];
  /** The directory for data and logs; each server has one log file. */
  readonly directory: string;
}

/** The network and the processes of a ring. */
interface Parts {
  readonly network: FarNetwork;
  readonly servers: readonly ServerProcess[];
  readonly newcomer: ServerProcess;
  readonly observer: Observer;
  readonly encryption: Encryption | undefined;
  readonly resources: AsyncDisposableStack;
}

/** The servers. The last one (`newcomer`) is not started with the others, so that it can join them later. */
export class FarRing implements AsyncDisposable {
  readonly directory: string;
  readonly kind: LinkKind;
  readonly network: FarNetwork;
  readonly servers: readonly ServerProcess[];
  readonly newcomer: ServerProcess;
  readonly observer: Observer;
  /** The server at which clients put files. */
  readonly first: ServerProcess;
  readonly #encryption: Encryption | undefined;
  readonly #resources: AsyncDisposableStack;

  private constructor({ directory, kind }: FarRingOptions, parts: Parts) {
    this.directory = directory;
    this.kind = kind;
    this.network = parts.network;
    this.servers = parts.servers;
    const [first] = parts.servers;
    if (first === undefined) throw new RangeError("A ring needs at least one server");
    this.first = first;
    this.newcomer = parts.newcomer;
    this.observer = parts.observer;
    this.#encryption = parts.encryption;
    this.#resources = parts.resources;
  }

  /** Makes the network, starts the servers one after the other, and waits until they form one ring. */
  static async open(options: FarRingOptions): Promise<FarRing> {
    const { servers: count, kind, congestionControl, directory } = options;
    await using resources = new AsyncDisposableStack();
    const network = resources.use(await FarNetwork.open({ machines: count + 1, kind, congestionControl }));
    const encryption = options.isEncrypted
      ? await encrypt(resources.use(await Authority.create()), network.addresses)
      : undefined;
    const all = await Promise.all(Array.from({ length: count + 1 }, async (_, index) => {
      const home = join(directory, `disk-${index + 1}`);
      const server = new ServerProcess({
        index,
        ip: network.ip(index),
        disk: await DataDisk.open(home, "directory"),
        directory,
        prefix: network.prefix(index),
        environment: {},
        args: [...encryption?.flags ?? [], ...options.serverArgs],
        onViolation: (text) => console.error(text),
      });
      resources.defer(async () => {
        await server.kill();
        await Deno.remove(home, { recursive: true });
      });
      return server;
    }));
    const [servers, newcomer] = [all.slice(0, count), all[count]];
    if (newcomer === undefined) throw new Error("There is no server that can join");
    const watching = new AbortController();
    const observer = new Observer(all, watching.signal, encryption?.credentials);
    resources.defer(async () => {
      watching.abort();
      await observer.ended;
    });
    let previous: ServerProcess | undefined;
    for (const server of servers) {
      await server.start({ previous });
      previous = server;
    }
    const parts = { network, servers, newcomer, observer, encryption, resources: resources.move() };
    const ring = new FarRing(options, parts);
    try {
      await ring.waitUntilWhole();
      return ring;
    } catch (error) {
      await ring[Symbol.asyncDispose]();
      throw error;
    }
  }

  /** Waits until all running servers report that all of them are alive. */
  async waitUntilWhole(): Promise<void> {
    const since = performance.now();
    const running = [...this.servers, this.newcomer].filter(({ isUp }) => isUp);
    await this.waitUntil("one ring", () => this.observer.agree([running], since));
  }

  /** Waits for a condition that the observer can check. */
  async waitUntil(what: string, probe: () => boolean): Promise<void> {
    const took = await this.observer.waitUntil(probe, { withinMs: wholeMsMax });
    if (took !== undefined) return;
    const seconds = wholeMsMax / 1000;
    throw new Error(`Waited ${seconds} s for ${what}: ${this.observer.describe()}`);
  }

  /** Waits until all servers except the newcomer have the same files. */
  async waitUntilEqual(): Promise<void> {
    const since = performance.now();
    await this.waitUntil("servers with the same files", () => {
      const digests = this.servers.map((server) => this.observer.status(server)?.digest);
      return this.observer.seenAt >= since && new Set(digests).size === 1;
    });
  }

  /** Prepares a measurement while the links have no delay, loss or limit. */
  async atHome(prepare: () => Promise<void>): Promise<void> {
    this.network.setKind({ delayMs: 0, jitterMs: 0, lossPercent: 0, megabits: Infinity });
    await prepare();
    this.network.setKind(this.kind);
  }

  /** Connects to a server, by default the first one, without the delay of the links. */
  connect({ address } = this.first): Promise<RingClient> {
    const credentials = this.#encryption?.credentials;
    return RingClient.connect(address, { timeoutMs, ...(credentials && { credentials }) });
  }

  /** Runs `ring client` on the machine of the first server. */
  async runClient(args: readonly string[]): Promise<CommandResult> {
    const [host = "", port = ""] = this.first.address.split(":");
    const command = [...ringCommand(), "client", "--ip", host, "--port", port];
    command.push(...this.#encryption?.flags ?? [], ...args);
    const start = performance.now();
    const { code, stdout, stderr } = await this.#spawn(this.first, command).output();
    const seconds = (performance.now() - start) / 1000;
    const decoder = new TextDecoder();
    return { code, seconds, stdout: decoder.decode(stdout), stderr: decoder.decode(stderr) };
  }

  /** Sends bytes from the first machine to the second, as plain TCP; returns how many seconds it took. */
  async sendPlain(bytes: number): Promise<number> {
    const to = [this.network.ip(1), String(plainPort)];
    const receiver = this.#spawn(this.servers[1], [...transfer, "receive", ...to]);
    const output = receiver.stdout.pipeThrough(new TextDecoderStream()).getReader();
    await output.read();
    const seconds = await this.#time(this.first, ["send", ...to, String(bytes)]);
    await Promise.all([output.cancel(), receiver.stderr.cancel(), receiver.status]);
    return seconds;
  }

  /** Downloads a file from the first server to the machine of the newcomer; returns how many seconds it took. */
  async getFromAfar(name: string): Promise<number> {
    const directory = this.#encryption?.directory;
    const args = ["get", this.first.address, name, ...(directory === undefined ? [] : [directory])];
    return await this.#time(this.newcomer, args);
  }

  async #time(place: ServerProcess, args: readonly string[]): Promise<number> {
    const { stdout, stderr } = await this.#spawn(place, [...transfer, ...args]).output();
    const decoder = new TextDecoder();
    const seconds = Number.parseFloat(decoder.decode(stdout));
    if (Number.isFinite(seconds)) return seconds;
    throw new Error(`Cannot ${args.join(" ")}: ${decoder.decode(stderr)}`);
  }

  /** Runs a command on the machine of a server, which need not run. */
  #spawn(place: ServerProcess | undefined, command: readonly string[]): Deno.ChildProcess {
    const [program = "", ...args] = [...this.network.prefix(place?.index ?? 0), ...command];
    return new Deno.Command(program, { args, cwd: this.directory, stdin: "null", stdout: "piped", stderr: "piped" })
      .spawn();
  }

  /** Counts the lines in all logs so far that match `pattern`. */
  async countLogged(pattern: RegExp): Promise<number> {
    const texts = await Promise.all(
      [...this.servers, this.newcomer].map(({ logFile }) =>
        Deno.readTextFile(logFile).catch((error) => {
          if (error instanceof Deno.errors.NotFound) return "";
          throw error;
        })
      ),
    );
    return texts.flatMap((text) => text.split("\n")).filter((line) => pattern.test(line)).length;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#resources.disposeAsync();
  }
}

/** Makes one certificate for all addresses, because all servers run on this machine. */
async function encrypt(authority: Authority, addresses: readonly string[]): Promise<Encryption> {
  await authority.issue("ring", { hosts: addresses.map((address) => `IP:${address}`) });
  const [certificate, key] = [authority.path("ring.pem"), authority.path("ring.key")];
  return {
    directory: authority.directory,
    flags: ["--tls-cert", certificate, "--tls-key", key, "--tls-ca", authority.path("ca.pem")],
    credentials: await authority.credentials("client"),
  };
}

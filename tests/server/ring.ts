/** Rings of real servers on loopback, in this process, for as long as a test runs. */
import type { Secret } from "../../lib/protocol/wire/secret.ts";
import type { RunningServer, ServerOptions } from "../../lib/server/options.ts";
import { startServer } from "../../lib/server/server.ts";
import { eventually } from "../support/eventually.ts";
import { Wire } from "./wire.ts";

/** The IP address on which test servers listen. */
export const ip = "127.0.0.1";

/** How to start a ring. */
export interface RingOptions {
  /** How many servers; one if absent. */
  readonly size?: number;
  /** Keeps the data on disk, in a directory of their own that is removed afterwards. */
  readonly onDisk?: boolean;
  readonly server?: Partial<ServerOptions>;
}

/** Servers that form a ring; stops them, and removes their data, when it is disposed of. */
export class Ring implements AsyncDisposable {
  readonly servers: RunningServer[] = [];
  /** The data directory of each server, if they have one. */
  readonly directories: string[] = [];

  private constructor(private readonly options: RingOptions, private readonly secret = options.server?.secret) {}

  /** Starts a ring, and waits until every server lists every other one as alive. */
  static async start(options: RingOptions = {}): Promise<Ring> {
    const ring = new Ring(options);
    await ring.add(options.size);
    return ring;
  }

  /** Lets more servers join, and waits until every server lists every other one as alive. */
  async add(count = 1): Promise<void> {
    for (let i = 0; i < count; i++) {
      const previous = this.servers[0]?.address;
      const directory = this.options.onDisk ? await Deno.makeTempDir({ prefix: "ring-test-" }) : undefined;
      if (directory !== undefined) this.directories.push(directory);
      this.servers.push(
        await startServer({
          ip,
          port: 0,
          ...(previous === undefined ? {} : { previous }),
          ...(directory === undefined ? {} : { dataDirectory: () => directory }),
          ...this.options.server,
        }),
      );
    }
    for (const { address } of this.servers) await untilAlive(address, this.servers.length, this.secret);
  }

  server(index = 0): RunningServer {
    const server = this.servers[index];
    if (server === undefined) throw new Error(`There is no server ${index}`);
    return server;
  }

  connect(index = 0): Promise<Wire> {
    return Wire.connect(this.server(index).address, this.secret);
  }

  /** The names under `bodies/` of a server: those of stored large bodies, and of bodies that are still arriving. */
  bodies(index = 0): { kept: string[]; temporary: string[] } {
    const directory = `${this.directories[index]}/bodies`;
    const folders = [...Deno.readDirSync(directory)].map(({ name }) => name);
    const list = (folder: string) => [...Deno.readDirSync(`${directory}/${folder}`)].map(({ name }) => name);
    return { kept: folders.filter((name) => name !== "tmp").flatMap(list), temporary: list("tmp") };
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.servers.map((server) => server.stop()));
    for (const directory of this.directories) await Deno.remove(directory, { recursive: true });
  }
}

/** Waits until the server at an address lists `count` members as alive, including itself. */
export async function untilAlive(address: string, count: number, secret?: Secret): Promise<void> {
  using wire = await Wire.connect(address, secret);
  await eventually(async () => {
    const status = await wire.ask({ type: "STATUS" });
    if (status.type !== "STATUS") throw new Error(`${address} answered ${status.type}`);
    return status.members.filter((member) => member.status === "alive").length === count;
  }, { what: `${count} members at ${address}` });
}

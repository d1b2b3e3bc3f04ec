/**
 * A server is cut off and returns while clients write and read at the others. The answers of these others must always
 * be right.
 */
import type { RingClient } from "../../../lib/client/client.ts";
import { RingError } from "../../../lib/client/ring_error.ts";
import { pause } from "../chaos/pause.ts";
import type { ServerProcess } from "../chaos/server_process.ts";
import type { FarRing } from "./far_ring.ts";
import type { Bench } from "./work.ts";

const outageMs = 12_000;

/** How long the clients continue after the link is restored, in milliseconds. */
const afterMs = 3000;

const writersPerServer = 8;
const readersPerServer = 4;

/** Observations after the link was back. */
interface Count {
  puts: number;
  fewCopies: number;
  failed: number;
  gets: number;
  oldVersions: number;
}

/** Cuts off each server in turn, and writes and reads at all others until some time after its return. */
export async function runReturn({ ring, measure }: Bench): Promise<void> {
  for (const away of ring.servers) {
    const others = ring.servers.filter((server) => server !== away);
    await measure(`return of ${away.name} after 12 s`, async () => {
      ring.network.setBroken(others.map(({ index }) => [index, away.index]));
      const clients = new Clients(ring, others);
      const ended = clients.run();
      await pause(outageMs);
      ring.network.setBroken([]);
      clients.isCounting = true;
      await pause(afterMs);
      clients.isEnding = true;
      await ended;
      const { count } = clients;
      const isWrong = count.fewCopies + count.oldVersions + count.failed > 0;
      return {
        ...count,
        ...(isWrong ? { fault: clients.failure || "writes had too few copies, or reads returned old versions" } : {}),
      };
    });
    await measure("  until the ring is whole", async () => {
      await ring.waitUntilWhole();
      return {};
    });
  }
}

/** Clients at servers that are not cut off. Each writer has its own file, whose content is the time of the write. */
class Clients {
  isCounting = false;
  isEnding = false;
  readonly count: Count = { puts: 0, fewCopies: 0, failed: 0, gets: 0, oldVersions: 0 };
  /** The error of the last failed PUT. */
  failure = "";
  /** The newest version of each name that was acknowledged. */
  readonly #acknowledged = new Map<string, number>();
  readonly #ring: FarRing;
  readonly #servers: readonly ServerProcess[];

  constructor(ring: FarRing, servers: readonly ServerProcess[]) {
    this.#ring = ring;
    this.#servers = servers;
  }

  async run(): Promise<void> {
    await Promise.all(
      this.#servers.flatMap((
        server,
      ) => [
        ...Array.from(
          { length: writersPerServer },
          (_, writer) => this.#write(server, `return/${server.index}-${writer}`),
        ),
        ...Array.from({ length: readersPerServer }, () => this.#read(server)),
      ]),
    );
  }

  async #write(server: ServerProcess, name: string): Promise<void> {
    while (!this.isEnding) {
      const client = await this.#ring.connect(server);
      while (!this.isEnding && !client.closed) await this.#put(client, name);
      client.close();
    }
  }

  async #put(client: RingClient, name: string): Promise<void> {
    const version = Math.ceil(performance.now());
    const body = new TextEncoder().encode(String(version));
    try {
      const { copies = 0 } = await client.put(name, { size: body.length, body });
      this.#acknowledged.set(name, version);
      if (!this.isCounting) return;
      this.count.puts++;
      if (copies < this.#servers.length) this.count.fewCopies++;
    } catch (error) {
      if (!(error instanceof RingError)) throw error;
      if (!this.isCounting) return;
      this.count.failed++;
      this.failure = error.message;
    }
  }

  async #read(server: ServerProcess): Promise<void> {
    const client = await this.#ring.connect(server);
    while (!this.isEnding) {
      const names = [...this.#acknowledged.keys()];
      const name = names[Math.floor(Math.random() * names.length)];
      await pause(name === undefined ? 100 : 5);
      if (name === undefined) continue;
      const least = this.#acknowledged.get(name) ?? 0;
      const version = await readVersion(client, name).catch(ignoreRingError);
      if (!this.isCounting) continue;
      this.count.gets++;
      if (version !== undefined && version < least) this.count.oldVersions++;
    }
    client.close();
  }
}

async function readVersion(client: RingClient, name: string): Promise<number> {
  const { body } = await client.get(name);
  const chunks = await Array.fromAsync(body, (chunk) => chunk.slice());
  return Number(await new Blob(chunks).text());
}

function ignoreRingError(error: unknown): undefined {
  if (!(error instanceof RingError)) throw error;
}

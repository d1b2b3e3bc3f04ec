/** A ring with hidden servers on loopback, in this process. A proxy in front of the first server plays the internet. */
import { Buffer } from "node:buffer";
import { RingClient } from "../../../../lib/client/client.ts";
import { Secret } from "../../../../lib/protocol/wire/secret.ts";
import { type Address, parseAddress } from "../../../../lib/ring/address.ts";
import { writeAll } from "../../../../lib/runtime/write_all.ts";
import type { RunningServer, ServerOptions } from "../../../../lib/server/options.ts";
import { startServer } from "../../../../lib/server/server.ts";
import { eventually } from "../../../support/eventually.ts";
import { freePort } from "../../../support/free_port.ts";
import { ip } from "../../ring.ts";

export const secret = new Secret(Secret.generate());
export const timeoutMs = 60_000;

/** A server, and the address at which the test reaches it. */
export interface Started {
  readonly server: RunningServer;
  readonly door: Address;
}

/** A rented server, and homes that all claim the same address, at which nothing listens. */
export class Homes implements AsyncDisposable {
  readonly #stack = new AsyncDisposableStack();
  readonly #listener = Deno.listen({ hostname: ip, port: 0 });
  readonly #homeAddress = `${ip}:${freePort(ip)}`;
  readonly #conns = new Set<Deno.TcpConn>();
  readonly #chunks: Uint8Array[] = [];
  readonly #passing: Promise<void>[] = [];
  /** Raised to forget all connections. */
  #generation = 0;
  /** The address of the rented server. */
  readonly rented: Address = `${ip}:${this.#listener.addr.port}`;

  /** Starts the rented server. */
  async startRented(options: Partial<ServerOptions> = {}): Promise<Started> {
    const started = await this.start({ advertise: this.rented, ...options });
    this.#passing.push(this.#accept(parseAddress(started.door)?.port ?? 0));
    return started;
  }

  /** Starts a hidden server that only the rented one can connect to. */
  startHome(options: Partial<ServerOptions> = {}): Promise<Started> {
    const place = { isHidden: true, advertise: this.#homeAddress, previous: this.rented };
    return this.start({ ...place, ...options });
  }

  /** Starts any server with the ring's secret. */
  async start(options: Partial<ServerOptions>): Promise<Started> {
    let door = "";
    const onListening = (address: Address) => door = address;
    const server = await startServer({ ip, port: 0, secret, onListening, ...options });
    this.#stack.defer(() => server.stop());
    return { server, door };
  }

  /** Drops all further bytes of the open connections, as a router does that was restarted. */
  forget(): void {
    this.#generation++;
  }

  /** Whether a text has passed the proxy as it is. */
  hasSeen(text: string): boolean {
    return Buffer.concat(this.#chunks).includes(text);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#stack.disposeAsync();
    this.#listener.close();
    await this.#passing[0];
    for (const conn of this.#conns) conn[Symbol.dispose]();
    await Promise.all(this.#passing);
  }

  async #accept(port: number): Promise<void> {
    for await (const near of this.#listener) {
      this.#conns.add(near);
      const far = await Deno.connect({ hostname: ip, port }).catch(() => near.close());
      if (far === undefined) continue;
      this.#conns.add(far);
      this.#passing.push(this.#copy(near, far), this.#copy(far, near));
    }
  }

  async #copy(from: Deno.TcpConn, to: Deno.TcpConn): Promise<void> {
    const [generation, buffer] = [this.#generation, new Uint8Array(64 * 1024)];
    to.setNoDelay(true);
    try {
      for (let count = await from.read(buffer); count !== null; count = await from.read(buffer)) {
        this.#chunks.push(buffer.slice(0, count));
        if (generation === this.#generation) await writeAll(to, buffer.subarray(0, count));
      }
      if (generation === this.#generation) await to.closeWrite();
    } catch {
      // One side has reset the connection.
      if (generation === this.#generation) to[Symbol.dispose]();
    }
  }
}

/** Asks the server at an address, over a connection of its own. */
export async function ask<Answer>(address: Address, request: (client: RingClient) => Promise<Answer>): Promise<Answer> {
  const client = await RingClient.connect(address, { timeoutMs, secret });
  try {
    return await request(client);
  } finally {
    client.close();
  }
}

/** Waits until each of the servers lists all of them as alive. */
export async function untilWhole(servers: readonly Started[]): Promise<void> {
  for (const { door } of servers) {
    await eventually(async () => {
      const { members } = await ask(door, (client) => client.status());
      return members.filter(({ status }) => status === "alive").length === servers.length;
    }, { what: `a whole ring at ${door}` });
  }
}

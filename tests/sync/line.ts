/** A line between clients and a server, which counts the bytes and can break. */
import { parseAddress } from "../../lib/ring/address.ts";
import { writeAll } from "../../lib/runtime/write_all.ts";
import { ip } from "../server/ring.ts";

/** Passes connections on to a server. */
export class Line implements AsyncDisposable {
  /** How many bytes have passed in both directions. */
  bytes = 0;
  /** A connection breaks after so many bytes in one direction. */
  breaksAfter = Infinity;
  /** Called when a connection breaks, before the client notices it. */
  onBreak: () => unknown = () => {};
  /** Whether new connections are closed at once. */
  isDown = false;
  readonly #listener = Deno.listen({ hostname: ip, port: 0 });
  readonly #open = new Set<Deno.Conn>();
  readonly #running: Promise<unknown>[] = [];
  readonly #accepting = this.#accept();

  /** `target` is the address of the server. */
  constructor(public target: string) {}

  get address(): string {
    return `${ip}:${this.#listener.addr.port}`;
  }

  /** Returns how many bytes have passed during `act`. */
  async count(act: () => Promise<unknown>): Promise<number> {
    const before = this.bytes;
    await act();
    return this.bytes - before;
  }

  async #accept(): Promise<void> {
    for await (const client of this.#listener) {
      if (this.isDown) client.close();
      else this.#running.push(this.#serve(client));
    }
  }

  /** After a break each side still gets all bytes that have passed, so that tests do not depend on the timing. */
  async #serve(client: Deno.Conn): Promise<void> {
    const { host: hostname = "", port = 0 } = parseAddress(this.target) ?? {};
    this.#open.add(client);
    const server = await Deno.connect({ hostname, port }).catch(() => undefined);
    if (server !== undefined) {
      this.#open.add(server);
      let isUpBroken = false;
      const up = this.#pass(client, server).then(async (isBroken) => {
        isUpBroken = isBroken;
        // The server closes its side when it has read everything.
        await server.closeWrite().catch(() => {});
      });
      // After a break, the client does not get the server's complaint.
      const isDownBroken = await this.#pass(server, client, () => isUpBroken);
      if (isDownBroken || isUpBroken) await this.onBreak();
      await client.closeWrite().catch(() => {});
      this.#close(server);
      await up;
      // Closing with unread bytes would reset the connection.
      await client.readable.pipeTo(new WritableStream()).catch(() => {});
    }
    this.#close(client);
  }

  /** Copies bytes until one side ends. Returns whether the line has broken instead. */
  async #pass(from: Deno.Conn, to: Deno.Conn, isMute = () => false): Promise<boolean> {
    const buffer = new Uint8Array(256 * 1024);
    try {
      for (let left = this.breaksAfter; left > 0;) {
        const count = await from.read(buffer.subarray(0, Math.min(left, buffer.length)));
        if (count === null) return false;
        if (isMute()) continue;
        this.bytes += count;
        left -= count;
        await writeAll(to, buffer.subarray(0, count));
      }
      return true;
    } catch {
      return false; // one side has closed its connection
    }
  }

  #close(connection: Deno.Conn): void {
    try {
      if (this.#open.delete(connection)) connection.close();
    } catch {
      // The end of its stream has closed it.
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#listener.close();
    await this.#accepting;
    for (const connection of this.#open) this.#close(connection);
    await Promise.all(this.#running);
  }
}

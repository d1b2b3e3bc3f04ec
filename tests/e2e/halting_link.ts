/** A link to a server that pauses during an upload, so that a test can do something in the middle of a command. */
import { once } from "node:events";
import { type AddressInfo, connect, createServer, type Server, type Socket } from "node:net";
import { pipeline } from "node:stream";
import { parseAddress } from "../../lib/ring/address.ts";
import type { ServerProcess } from "./ring_process.ts";

/** The link pauses when a client has sent this many bytes over one connection. */
export const haltingBytes = 256 * 1024;

/** Passes connections on to a server. Large uploads wait until {@linkcode HaltingLink.resume}. */
export class HaltingLink implements Disposable {
  readonly #listener: Server;
  readonly #sockets: Socket[] = [];
  readonly #resumed = Promise.withResolvers<void>();
  #isHalted = false;

  private constructor(server: ServerProcess) {
    const { host = "", port = 0 } = parseAddress(server.address) ?? {};
    this.#listener = createServer((client) => {
      const upstream = connect({ host, port });
      this.#sockets.push(client, upstream);
      // An error ends both connections, and the command reports it.
      pipeline(client, (chunks) => this.#pass(chunks), upstream, client, () => {});
    });
  }

  static async open(server: ServerProcess): Promise<HaltingLink> {
    const link = new HaltingLink(server);
    await once(link.#listener.listen(0, "127.0.0.1"), "listening");
    return link;
  }

  /** The arguments with which a client uses this link. */
  get clientFlags(): readonly string[] {
    return ["--ip", "127.0.0.1", "--port", `${(this.#listener.address() as AddressInfo).port}`];
  }

  /** Whether an upload has reached the pause. */
  get isHalted(): boolean {
    return this.#isHalted;
  }

  /** Lets this upload, and all later ones, go on. */
  resume(): void {
    this.#resumed.resolve();
  }

  [Symbol.dispose](): void {
    this.resume();
    this.#listener.close();
    for (const socket of this.#sockets) socket.destroy();
  }

  async *#pass(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array, void, void> {
    let bytes = 0;
    for await (const chunk of chunks) {
      bytes += chunk.length;
      if (bytes > haltingBytes) {
        this.#isHalted = true;
        await this.#resumed.promise;
      }
      yield chunk;
    }
  }
}

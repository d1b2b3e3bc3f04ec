/** The line of a phone: a relay between a browser and a server that counts bytes, and can be slow or broken. */
import { connect, createServer, type Socket } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";

/** A relay at a free port of the server's address. */
export class Line implements Disposable {
  /** How many bytes the browser has sent. */
  sentBytes = 0;
  /** The speed of all uploads together. */
  bytesPerSecond = Infinity;
  /** The line breaks when `sentBytes` reaches this. */
  breaksAt = Infinity;
  isBroken = false;
  readonly #target: URL;
  /** The connections to the browser, and to the server. */
  readonly #near = new Set<Socket>();
  readonly #far = new Set<Socket>();
  readonly #server = createServer((socket) => this.#accept(socket));
  /** When the bytes that were read so far have passed, in milliseconds of `performance.now()`. */
  #freeAt = 0;

  private constructor(origin: string) {
    this.#target = new URL(origin);
  }

  static async to(origin: string): Promise<Line> {
    const line = new Line(origin);
    await new Promise<void>((resolve) => line.#server.listen(0, line.#target.hostname, resolve));
    return line;
  }

  /** The address that browsers use in place of the server's. */
  get origin(): string {
    const address = this.#server.address();
    return `http://${this.#target.hostname}:${typeof address === "object" ? address?.port : ""}`;
  }

  /** Ends all connections, and refuses new ones while `isBroken`. The server is not told, as in a tunnel. */
  break(): void {
    [this.isBroken, this.breaksAt] = [true, Infinity];
    for (const socket of this.#near) socket.destroy();
  }

  #accept(near: Socket): void {
    if (this.isBroken) return void near.destroy();
    const far = connect(Number(this.#target.port), this.#target.hostname);
    for (const [socket, sockets] of [[near, this.#near], [far, this.#far]] as const) {
      // A reset is a normal end here, and `close` follows.
      sockets.add(socket.on("error", () => {}).on("close", () => sockets.delete(socket)));
    }
    far.on("data", (bytes) => near.destroyed || near.write(bytes)).on("close", () => near.end());
    near.on("end", () => far.end()).on("data", async (bytes) => {
      this.sentBytes += bytes.length;
      near.pause();
      await new Promise((resolve) => far.write(bytes, resolve));
      const now = performance.now();
      // A timer that is late does not slow the line down.
      this.#freeAt = Math.max(this.#freeAt, now - 100) + 1000 * bytes.length / this.bytesPerSecond;
      if (this.#freeAt > now) await sleep(this.#freeAt - now);
      if (this.sentBytes >= this.breaksAt) this.break();
      near.resume();
    });
  }

  [Symbol.dispose](): void {
    this.#server.close();
    for (const socket of [...this.#near, ...this.#far]) socket.destroy();
  }
}

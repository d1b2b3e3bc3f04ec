/**
 * Closes the site port of a server to the other servers of this process.
 *
 * Importing this file wraps `Deno.connect` for good.
 */
import type { Server } from "../servers.ts";

const closedPorts = new Set<number>();

const { connect } = Deno;

Object.assign(Deno, {
  connect: (options: Deno.ConnectOptions) =>
    closedPorts.has(options.port) ? Promise.reject(new Deno.errors.ConnectionRefused()) : connect(options),
});

/** A rule that lasts until it is disposed. */
export class Firewall implements Disposable {
  readonly #port: number;

  /** `witnesses` are the servers that have reached the port. */
  constructor(readonly server: Server, readonly witnesses: readonly Server[] = []) {
    closedPorts.add(this.#port = Number(server.url.port));
  }

  /** Whether the server runs behind the rule. Each start gives it another port. */
  get isInEffect(): boolean {
    return this.server.isRunning && Number(this.server.url.port) === this.#port;
  }

  [Symbol.dispose](): void {
    closedPorts.delete(this.#port);
  }
}

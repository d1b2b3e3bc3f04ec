/** The scene of the tests for large files: an owner who reaches the ring over a line. */
import { assertEquals } from "@std/assert";
import { Buffer } from "node:buffer";
import { dirname } from "node:path";
import { RingClient } from "../../lib/client/client.ts";
import { chunkedBytesMin } from "../../lib/protocol/chunks.ts";
import { Secret } from "../../lib/protocol/wire/secret.ts";
import { bytesOf } from "../../lib/sync/ring_files.ts";
import { Owner } from "../cli/owner.ts";
import { sampleBytes, sha256 } from "../e2e/sample.ts";
import { Ring, type RingOptions } from "../server/ring.ts";
import { needs } from "../support/permission.ts";
import { TempDirectory } from "../support/temp_directory.ts";
import { Line } from "./line.ts";

/** A file that is just large enough to travel in pieces. */
export const large = sampleBytes(chunkedBytesMin + 1000);

/** The same with one more byte in its middle. */
export const edited = new Uint8Array(
  Buffer.concat([large.subarray(0, 2_000_000), Buffer.of(1), large.subarray(2_000_000)]),
);

/** More than a small change costs, in bytes. */
export const fewBytes = 600_000;

/** The options of a test with a {@linkcode LargeOwner}. */
export const permissions = needs("net", "read", "write", "env");

/** An owner with large files, who reaches a ring on disk over a line. */
export class LargeOwner extends Owner implements AsyncDisposable {
  readonly #stack = new AsyncDisposableStack();
  readonly line = new Line(this.ring.server().address);

  /** Starts a new ring, and returns its owner. */
  static async start(
    { hasSecret = false, size = 1, server = {} }: RingOptions & { readonly hasSecret?: boolean } = {},
  ): Promise<LargeOwner> {
    await using stack = new AsyncDisposableStack();
    const home = stack.use(new TempDirectory()).path;
    const secret = hasSecret ? new Secret(Secret.generate()) : undefined;
    const options = { ...server, ...(secret && { secret }) };
    const ring = stack.use(await Ring.start({ size, onDisk: true, server: options }));
    const owner = new LargeOwner(ring, home, secret);
    owner.address = stack.use(owner.line).address;
    owner.#stack.use(stack.move());
    return owner;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#stack.disposeAsync();
  }

  /** Saves a local file. */
  write(name: string, bytes: Uint8Array): void {
    Deno.mkdirSync(dirname(this.path(name)), { recursive: true });
    Deno.writeFileSync(this.path(name), bytes);
  }

  /** Runs a command that has to succeed. */
  async succeed(line: string): Promise<void> {
    const { exitCode, output } = await this.run(line);
    assertEquals(exitCode, 0, output);
  }

  /** Runs a command, and returns whether it has failed. */
  fails(line: string): Promise<boolean> {
    return this.run(line).then(({ exitCode }) => exitCode !== 0, () => true);
  }

  /** Asks a server with the ring's secret, and without the line. */
  async ask<T>(request: (client: RingClient) => Promise<T>, server = 0): Promise<T> {
    const options = { timeoutMs: 60_000, ...(this.secret && { secret: this.secret }) };
    const client = await RingClient.connect(this.ring.server(server).address, options);
    return await request(client).finally(() => client.close());
  }

  /** Puts a file whole, and without the line. */
  async store(name: string, body: Uint8Array): Promise<void> {
    await this.ask((client) => client.put(name, { size: body.length, body }));
  }

  /** Checks the content of a file in the ring. */
  async assertStored(name: string, bytes: Uint8Array, server = 0): Promise<void> {
    const got = await this.ask(async (client) => bytesOf((await client.get(name)).body), server);
    assertEquals(sha256(got), sha256(bytes), name);
  }

  /** The path of a body in the data folder of a server. */
  bodyPath(bytes: Uint8Array, server = 0): string {
    return `${this.ring.directories[server]}/bodies/${sha256(bytes).slice(0, 2)}/${sha256(bytes)}`;
  }
}

/** Changes a byte of a file. */
export function damage(path: string): void {
  using file = Deno.openSync(path, { write: true });
  file.seekSync(100, Deno.SeekMode.Start);
  file.writeSync(Uint8Array.of(~(large[100] ?? 0)));
}

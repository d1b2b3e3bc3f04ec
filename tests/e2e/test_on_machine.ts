/** Declares tests with real processes. */
import { RingClient } from "../../lib/client/client.ts";
import { needsLinux } from "../support/system.ts";
import { Machine, type ServerProcess } from "./ring_process.ts";

/** Every test needs its own loopback address. Only Linux has more than one. */
const needed = needsLinux("servers at the default ports", "run", "read", "write", "net", "env");

/** Whether tests of this file share a ring. Its servers may write to their logs during any test of the file. */
let isRingShared = false;

/** A ring that several tests use, one after the other. */
export class SharedRing {
  constructor(readonly machine: Machine, readonly servers: readonly ServerProcess[]) {}

  get first(): ServerProcess {
    return this.#server(0);
  }

  get second(): ServerProcess {
    return this.#server(1);
  }

  get third(): ServerProcess {
    return this.#server(2);
  }

  #server(index: number): ServerProcess {
    const server = this.servers[index];
    if (server === undefined) throw new Error(`The ring has only ${this.servers.length} servers`);
    return server;
  }
}

/**
 * Declares a test that gets a machine of its own. If the test fails, prints what the servers printed.
 *
 * @param options `ignore` skips the test, for example because a program is missing.
 */
export function testOnMachine(
  name: string,
  body: (machine: Machine, t: Deno.TestContext) => Promise<void>,
  { ignore = false }: { ignore?: boolean } = {},
): void {
  Deno.test({
    name,
    ignore: needed.ignore || ignore,
    sanitizeOps: !isRingShared,
    async fn(t) {
      await using machine = await Machine.create();
      await runBody(machine, () => body(machine, t));
    },
  });
}

/**
 * Returns a function that declares tests on a ring of `size` servers. All these tests use the same servers, one after
 * the other, as servers take longer to start than most tests to run. So a test may not stop or change them. Each test
 * finds a ring without files, and a machine with no files but the servers' data.
 *
 * @example
 * ```ts ignore
 * const testOnRing = shareRing(2); testOnRing("a file is stored on both servers", async ({ first, second }) => {});
 * ```
 */
export function shareRing(
  size: number,
  flags: readonly string[] = [],
): (name: string, body: (ring: SharedRing) => Promise<void>, options?: { ignore?: boolean }) => void {
  isRingShared = true;
  let ring: SharedRing | undefined;
  const stop = async () => {
    await ring?.machine[Symbol.asyncDispose]();
    ring = undefined;
  };
  Deno.test.afterAll(stop);
  return (name, body, { ignore = false } = {}) =>
    Deno.test({
      name,
      ignore: needed.ignore || ignore,
      // The servers run longer than the test.
      sanitizeOps: false,
      sanitizeResources: false,
      async fn() {
        const current = ring ??= await startSharedRing(size, flags);
        try {
          await runBody(current.machine, () => body(current));
          await removeFiles(current);
        } catch (error) {
          // The failed test may have damaged the ring, so the next one gets a new one.
          await stop();
          throw error;
        }
      },
    });
}

async function runBody(machine: Machine, body: () => Promise<void>): Promise<void> {
  try {
    await body();
  } catch (error) {
    for (const server of machine.servers) console.error(server.transcript);
    throw error;
  }
}

async function startSharedRing(size: number, flags: readonly string[]): Promise<SharedRing> {
  const machine = await Machine.create();
  try {
    return new SharedRing(machine, await machine.startRing(size, flags));
  } catch (error) {
    await machine[Symbol.asyncDispose]();
    throw error;
  }
}

/** Removes all files of a ring, and those of its machine that are not the servers' data. */
async function removeFiles({ machine, first }: SharedRing): Promise<void> {
  const client = await RingClient.connect(first.address, { timeoutMs: 20_000 });
  try {
    const deletions: Promise<unknown>[] = [];
    for await (const { name } of client.list()) deletions.push(client.delete(name));
    await Promise.all(deletions);
  } finally {
    client.close();
  }
  for (const { name } of Deno.readDirSync(machine.directory)) {
    if (name !== "ring-data") await Deno.remove(machine.path(name), { recursive: true });
  }
}

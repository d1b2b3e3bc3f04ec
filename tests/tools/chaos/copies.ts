/** Checks that writes reach all servers of a ring with homes: when it has formed, and after a fault of a router. */
import { RingClient } from "../../../lib/client/client.ts";
import { perform } from "./client_operation.ts";
import type { FaultScene } from "./faults.ts";
import { pause } from "./pause.ts";

/** How soon after a fault of a router each server has to make a write with all copies, in milliseconds. */
export const copiesMsMax = 15_000;

/**
 * Writes at each server until all have the write. Returns how long that took in milliseconds, even if it was too long.
 */
export async function timeUntilAllCopies(
  { cluster: { servers }, history }: Pick<FaultScene, "cluster" | "history">,
): Promise<number> {
  const since = performance.now();
  await Promise.all(servers.map(async (server) => {
    let client: RingClient | undefined;
    const options = { timeoutMs: copiesMsMax, ...server.access };
    const connect = async () => client = await RingClient.connect(server.address, options);
    while (performance.now() - since <= 2 * copiesMsMax) {
      const [name, body] = [`copies/${server.index}`, crypto.getRandomValues(new Uint8Array(32))];
      const { copies } = await perform({ type: "PUT", name, body }, { server, connect, history });
      client?.close();
      if (copies === servers.length) return;
      await pause(200);
    }
  }));
  return performance.now() - since;
}

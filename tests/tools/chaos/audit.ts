/**
 * Reads the latest writes from every server just after faults, when a server is most likely to lack them. Clients
 * read at random times, so they would rarely hit the second in which a returned server is not up to date.
 */
import { RingClient } from "../../../lib/client/client.ts";
import { perform } from "./client_operation.ts";
import type { History } from "./history.ts";
import type { ServerProcess } from "./server_process.ts";

/** How many of the latest names are read at each server. */
const namesMax = 40;

/** The timeouts for answers and for connecting, in milliseconds. */
const timeouts = { timeoutMs: 3_000, connectMs: 1_000 };

/** Reads the latest writes from every server. The history checks the answers. */
export async function readBack(servers: readonly ServerProcess[], history: History): Promise<void> {
  const names = history.lastWritten(namesMax);
  await Promise.all(servers.map(async (server) => {
    let client: RingClient | undefined;
    const options = { ...timeouts, ...server.access };
    const connect = async () => client ??= await RingClient.connect(server.address, options);
    for (const name of names) {
      const { outcome } = await perform({ type: "GET", name }, { server, connect, history });
      // The server is down, or needs other servers that are down.
      if (outcome === "refused") break;
    }
    client?.close();
  }));
}

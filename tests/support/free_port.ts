/** Ports must be below this limit: from 32768 on, Linux assigns ports to connections, and to listeners at port 0. */
const portMax = 32_768;
const portMin = 20_000;

/** The ports that were returned already. They are not reused, because a program may not listen on its port yet. */
const given = new Set<number>();

/**
 * Returns a free port, for programs that cannot choose one themselves. Other tests use port 0 at the same time, so
 * the port is outside the range from which the system assigns ports.
 */
export function freePort(hostname: string): number {
  for (;;) {
    const port = portMin + Math.floor(Math.random() * (portMax - portMin));
    if (given.has(port)) continue;
    try {
      using _listener = Deno.listen({ hostname, port });
      given.add(port);
      return port;
    } catch (error) {
      if (!(error instanceof Deno.errors.AddrInUse)) throw error;
    }
  }
}

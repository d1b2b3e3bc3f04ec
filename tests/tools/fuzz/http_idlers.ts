/** Clients that begin an HTTP request or answer and then stall: the server has to close the connection. */
import { setTimeout as delay } from "node:timers/promises";
import { readProc } from "../../support/proc.ts";
import { bytesOfText } from "./http_requests.ts";
import type { Target } from "./target.ts";

/** The number of clients of each kind. */
const idlersCount = 30;

/** The time within which a server has to close a stalled connection, in milliseconds. */
const patienceMsMax = 45_000;

/** How long the clients stall in a short run, in which the server need not close the connections, in milliseconds. */
const shortMs = 2000;

/** A file that is larger than what fits in the buffers of two sockets. */
const largeBytes = 16 * 1024 * 1024;

/** The kinds of clients: `begin` is sent first, then `drip` once per second, if it is not empty. */
const kinds: readonly { name: string; begin: string; drip: string }[] = [
  { name: "slow heads", begin: "GET / HTTP/1.1\r\nHost: ring\r\nX: ", drip: "x" },
  {
    name: "slow bodies",
    begin: "PUT /hostile/slow HTTP/1.1\r\nHost: ring\r\nContent-Length: 1000000\r\n\r\nhello",
    drip: "",
  },
  {
    name: "dripping bodies",
    begin: "PUT /hostile/drip HTTP/1.1\r\nHost: ring\r\nContent-Length: 1000000\r\n\r\n",
    drip: "x",
  },
  {
    name: "slow chunks",
    begin: "PUT /hostile/slow HTTP/1.1\r\nHost: ring\r\nTransfer-Encoding: chunked\r\n\r\nffff\r\nhe",
    drip: "",
  },
  { name: "unread answers", begin: "GET /hostile/large HTTP/1.1\r\nHost: ring\r\n\r\n".repeat(3), drip: "" },
];

/** A summary for the log, and an error for each connection that no server has closed. */
export interface Idled {
  readonly text: string;
  readonly failures: readonly string[];
}

/**
 * Opens stalled connections. In a long run, waits until the servers have closed them; in a short run, closes them
 * itself.
 */
export async function holdOpen(target: Target, length: "long" | "short"): Promise<Idled> {
  const [web = ""] = target.servers.map((server) => server.web);
  const body = new Uint8Array(largeBytes);
  await (await fetch(`${web}hostile/large`, { method: "PUT", body })).body?.cancel();
  const began = performance.now();
  const ports = target.servers.map((server) => Number(new URL(server.web).port));
  const failures: string[] = [];
  await Promise.all(kinds.flatMap(({ name, begin, drip }) =>
    Array.from({ length: idlersCount }, async (_, index) => {
      const port = ports[index % ports.length] ?? 0;
      const isEnded = await idle(port, { begin, drip, length });
      if (!isEnded && length === "long") {
        failures.push(`A server did not close a connection with ${name}`);
      }
    })
  ));
  const seconds = ((performance.now() - began) / 1000).toFixed(1);
  const names = kinds.map(({ name }) => name).join(", ");
  return { failures, text: `${idlersCount} each of ${names}: all gone after ${seconds} s` };
}

/** Opens a stalled connection; returns whether the server has closed it. */
async function idle(
  port: number,
  { begin, drip, length }: { begin: string; drip: string; length: "long" | "short" },
): Promise<boolean> {
  using connection = await Deno.connect({ hostname: "127.0.0.1", port });
  await connection.write(bytesOfText(begin));
  const end = performance.now() + (length === "long" ? patienceMsMax : shortMs);
  while (performance.now() < end) {
    await delay(1000);
    // Only a long run needs the answer, and the table of sockets takes long to read.
    if (drip === "" && length === "short") continue;
    if (!await isOpen(connection, port, drip)) return true;
  }
  return false;
}

/**
 * Whether the connection is still open. Reads this from `/proc/net/tcp`, not from the connection: reading would make
 * room for more of the answer, and the end of the connection comes only after all unread bytes.
 */
async function isOpen(connection: Deno.TcpConn, port: number, drip: string): Promise<boolean> {
  if (drip !== "") {
    return await connection.write(bytesOfText(drip)).then(() => true, () => false);
  }
  const local = connection.localAddr.port.toString(16).toUpperCase().padStart(4, "0");
  const remote = port.toString(16).toUpperCase().padStart(4, "0");
  const table = await readProc("net/tcp");
  const established = "01";
  return table.split("\n").some((line) => {
    const [, from = "", to = "", state = ""] = line.trim().split(/\s+/);
    return from.endsWith(`:${remote}`) && to.endsWith(`:${local}`) && state === established;
  });
}

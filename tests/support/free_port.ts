/**
 * The ports of one test process. The system would give a released port to any other process, while a test still takes
 * it for closed, or wants it back. So each process claims a block of ports, by listening at the first one.
 */
import { ignoring } from "../../lib/runtime/errors.ts";
import { isGranted } from "./permission.ts";

const blockPorts = 125;

/**
 * The first port of each block. Systems assign the ports from 32768 on. The gaps are for the web ports that a server
 * derives from its own, 4000 and 5000 higher.
 */
const blocks = [20_000, 11_000].flatMap((first) =>
  Array.from({ length: 4000 / blockPorts }, (_, index) => first + index * blockPorts)
);

const { listen } = Deno;

/** It is opened before any test, which would otherwise count it as a leak. */
const claim = isGranted("net") ? claimBlock() : undefined;
let count = 0;

function claimBlock(): Deno.TcpListener | undefined {
  // Begins elsewhere than the last process, whose children may still be closing their ports.
  const start = Deno.pid % blocks.length;
  for (const port of [...blocks.slice(start), ...blocks.slice(0, start)]) {
    // A new network namespace may have no loopback yet.
    const listener = ignoring([Deno.errors.AddrNotAvailable], () => listenIfFree({ hostname: "127.0.0.1", port }));
    if (listener !== undefined) return listener;
  }
  return undefined;
}

function listenIfFree(options: Deno.TcpListenOptions): Deno.TcpListener | undefined {
  return ignoring([Deno.errors.AddrInUse], () => listen(options));
}

/** Listens at the next free port of the block. A port comes again only after all others. */
function listenInBlock(options: Omit<Deno.TcpListenOptions, "port">): Deno.TcpListener {
  for (let tries = 0; claim !== undefined && tries < blockPorts; tries++) {
    const listener = listenIfFree({ ...options, port: claim.addr.port + 1 + count++ % (blockPorts - 1) });
    if (listener !== undefined) return listener;
  }
  throw new Error("The tests have no free port left: end their other runs");
}

/** Returns a port at which nobody listens, and that no other test process takes. */
export function freePort(hostname: string): number {
  using listener = listenInBlock({ hostname });
  return listener.addr.port;
}

/** Lets `Deno.listen` take port 0 from the block, for good. */
export function useOwnPorts(): void {
  if (claim === undefined) return;
  Object.assign(Deno, {
    listen: (options: Deno.TcpListenOptions) => options.port === 0 ? listenInBlock(options) : listen(options),
  });
}

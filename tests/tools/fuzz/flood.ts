/** The campaign with a flood of connections: more than the limit of open files of a server. */
import { setTimeout as delay } from "node:timers/promises";
import { connectTcp } from "../../../lib/protocol/wire/opening.ts";
import { parseAddress } from "../../../lib/ring/address.ts";
import { isReset } from "../../support/eventually.ts";
import type { CampaignOptions } from "./campaign.ts";
import { besiege } from "./siege.ts";
import type { Target } from "./target.ts";

/** How many files each server may have open. */
const openFilesMax = 256;

/** The maximum number of simultaneous connections, to all servers together. */
const waveConnections = 1500;

/** How long the connections of a wave stay open, in milliseconds. */
const waveMs = 3000;

/** The minimum number of connections for checking the times of answers: the 99th percentile needs many answers. */
const connectionsTimedMin = 3000;

/** Runs the campaign; `frames` counts connections. Returns the errors that it found. */
export function fuzzFlood({ seed, frames, print }: CampaignOptions): Promise<readonly string[]> {
  return besiege({
    seed,
    print,
    openFilesMax,
    isTimed: frames >= connectionsTimedMin,
    attack: async (target, isEarnest) => {
      let opened = 0;
      for (let left = isEarnest ? frames : waveConnections; left > 0; left -= waveConnections) {
        opened += await wave(target, Math.min(left, waveConnections));
      }
      if (isEarnest) {
        print(`${opened} connections to servers with a limit of ${openFilesMax} open files`);
      }
      return [];
    },
  });
}

/** Opens connections to the ring ports and the web fronts in turn, holds them open, and closes them. */
async function wave(target: Target, count: number): Promise<number> {
  const ports = target.servers.flatMap((
    { address, web },
  ) => [parseAddress(address)?.port ?? 0, Number(new URL(web).port)]);
  const connections: Deno.TcpConn[] = [];
  try {
    for (let index = 0; index < count; index++) {
      const port = ports[index % ports.length] ?? 0;
      const connection = await connect(port);
      if (connection !== undefined) connections.push(connection);
    }
    await delay(waveMs);
    return connections.length;
  } finally {
    for (const connection of connections) connection.close();
  }
}

/** Opens a connection; returns `undefined` if the server has no room for it. */
async function connect(port: number): Promise<Deno.TcpConn | undefined> {
  const timeout = new AbortController();
  const timer = setTimeout(() => timeout.abort(), 200);
  try {
    return await connectTcp({ host: "127.0.0.1", port, signal: timeout.signal });
  } catch (error) {
    const isRefused = error instanceof Deno.errors.ConnectionRefused || isReset(error) || timeout.signal.aborted;
    if (isRefused) return undefined;
    throw error;
  } finally {
    clearTimeout(timer);
  }
}

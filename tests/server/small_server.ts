/** A small rented server, and a large one at home. The rented one lacks each {@linkcode large} file. */
import { assertEquals } from "@std/assert";
import { Buffer } from "node:buffer";
import { RingClient } from "../../lib/client/client.ts";
import type { ServerOptions } from "../../lib/server/options.ts";
import { type Owner, testAsOwner } from "../cli/owner.ts";
import { eventually } from "../support/eventually.ts";
import { checkIntervalMs, startSecond } from "./access/club.ts";
import { untilAlive } from "./ring.ts";

const bytesMax = 1_000_000;

/** A content that does not fit on the rented server. */
export function large(text: string): string {
  return text.padEnd(bytesMax + 1);
}

/** Defines a test whose commands go to the rented server. `home` has the options of the other one. */
export function testAtSmallServer(
  name: string,
  body: (owner: Owner) => Promise<void>,
  home: Partial<ServerOptions> = {},
): void {
  testAsOwner(name, async (owner) => {
    const { address } = owner.ring.server();
    await startSecond(owner, { previous: address, ...home });
    await untilAlive(address, 2, owner.secret);
    await body(owner);
  }, { onDisk: true, server: { checkIntervalMs, bytesMax } });
}

/** Stores files at home, with the ring's secret. */
export async function putAtHome({ ring, secret }: Owner, texts: Readonly<Record<string, string>>): Promise<void> {
  const client = await RingClient.connect(ring.server(1).address, { timeoutMs: 60_000, ...(secret && { secret }) });
  try {
    for (const [name, text] of Object.entries(texts)) {
      const body = new TextEncoder().encode(text);
      await client.put(name, { size: body.length, body });
    }
  } finally {
    client.close();
  }
}

/** Waits until the rented server is `joining`, as it lacks files of a live server, or `alive`. */
export async function untilRented(owner: Owner, status: "joining" | "alive"): Promise<void> {
  await eventually(async () => {
    const { id, members } = await owner.context().status();
    return members.some((member) => member.id === id && member.status === status);
  }, { what: `the rented server is ${status}` });
}

/** Stops the server at home, and waits until the rented one answers by itself. */
export async function stopHome(owner: Owner): Promise<void> {
  await owner.ring.server(1).stop();
  await untilRented(owner, "alive");
}

/**
 * Stores files only at home, does something `meanwhile`, and stops home. The files are padded, but they would fit on the
 * rented server.
 */
export async function makeDue(
  owner: Owner,
  texts: Readonly<Record<string, string>>,
  meanwhile?: () => Promise<unknown>,
): Promise<void> {
  const filler = "x".repeat(bytesMax * 0.89);
  await owner.context().ask((client) => client.put("filler", { size: filler.length, body: Buffer.from(filler) }));
  await putAtHome(owner, Object.fromEntries(Object.entries(texts).map(([name, text]) => [name, text.padEnd(30_000)])));
  await untilRented(owner, "joining");
  await meanwhile?.();
  await stopHome(owner);
}

/** Forgets the stopped server at home, which gives up its files. */
export async function giveUpHome(owner: Owner): Promise<void> {
  assertEquals((await owner.run(`forget ${owner.ring.server(1).address} --yes`)).exitCode, 0);
  await eventually(() =>
    owner.context().ask(async (client) => {
      const lost = new Set<string>();
      await Array.fromAsync(client.list("", { lost }));
      return lost.size === 0;
    })
  );
}

/** A damaged version is fetched from another server, and dropped only if every other server says that it has none. */
import { assert, assertEquals } from "@std/assert";
import { Buffer } from "node:buffer";
import { randomBytes } from "node:crypto";
import { RingClient } from "../../../lib/client/client.ts";
import { startServer } from "../../../lib/server/server.ts";
import type { Store } from "../../../lib/storage/store.ts";
import { whole } from "../../storage/deltas/large_versions.ts";
import { flipBit } from "../../storage/sample.ts";
import { needs } from "../../support/permission.ts";
import { ip, Ring, untilAlive } from "../ring.ts";

const permissions = needs("net", "read", "write");

const [older, newer] = [randomBytes(100_000), randomBytes(100_000)];

/** Starts a ring in which the file `a` has an older version. `ask` sends a request to its first server. */
async function startRing(size: number) {
  const stores: Store[] = [];
  const ring = await Ring.start({ size, onDisk: true, server: { onStore: (store) => stores.push(store) } });
  const ask = async <Result>(request: (client: RingClient) => Promise<Result>) => {
    const client = await RingClient.connect(ring.server(0).address, { timeoutMs: 60_000 });
    return await request(client).finally(() => client.close());
  };
  const { stamp = "" } = await ask((client) => client.put("a", { size: older.length, body: older }));
  await ask((client) => client.put("a", { size: newer.length, body: newer }));
  const damage = (index: number, body: Uint8Array) => {
    const bytes = Buffer.from(body);
    flipBit(bytes);
    Deno.writeFileSync(`${ring.directories[index]}/bodies/${whole(body)}`, bytes);
  };
  const readOlder = () =>
    ask(async (client) => {
      const { body } = await client.get("a", { stamp });
      return Buffer.concat(await Array.fromAsync(body, (chunk) => Buffer.from(chunk)));
    });
  const verify = async () => (await ask((client) => client.verify())).versions;
  return { ring, stores, ask, damage, readOlder, verify, [Symbol.asyncDispose]: () => ring[Symbol.asyncDispose]() };
}

const none = { repaired: 0, lost: 0, waiting: 0, names: ["a"] };

Deno.test(
  "a read that finds a damaged version starts its repair, and the next VERIFY says so once",
  permissions,
  async () => {
    await using played = await startRing(2);
    played.damage(0, older);
    assertEquals(await played.readOlder().catch(() => "failed"), "failed");
    assert(older.equals(await played.readOlder()));
    assertEquals([await played.verify(), await played.verify()], [{ ...none, repaired: 1 }, undefined]);
  },
);

Deno.test(
  "a range over HTTP never has wrong bytes, and its next request gets the right ones",
  permissions,
  async () => {
    await using played = await startRing(2);
    const front = await startServer({
      ip,
      port: 0,
      previous: played.ring.server(0).address,
      web: { ip, port: 0 },
      dataDirectory: () => played.ring.directories[2] ??= Deno.makeTempDirSync(),
    });
    played.ring.servers.push(front);
    await untilAlive(front.address, 3);
    played.damage(2, newer);
    const get = async () => {
      const response = await fetch(`${front.web}a`, { headers: { range: "bytes=1-99998" } });
      return Buffer.from(await response.arrayBuffer()).equals(newer.subarray(1, 99_999)) || response.status;
    };
    const first = await get().catch(() => "failed");
    assert(first !== 206, "wrong bytes with a success");
    assertEquals(await get(), true);
  },
);

Deno.test("a damaged version waits for a server that is away", permissions, async () => {
  await using played = await startRing(2);
  const { ring, stores: [store] } = played;
  const port = Number(ring.server(1).address.split(":")[1]);
  await ring.server(1).stop();
  await untilAlive(ring.server(0).address, 1);
  played.damage(0, older);
  assertEquals(await played.verify(), { ...none, waiting: 1 });
  assertEquals(store?.versions({ limit: 9 }).length, 1);
  ring.servers[1] = await startServer({ ip, port, dataDirectory: () => ring.directories[1] ?? "" });
  await untilAlive(ring.server(0).address, 2);
  assertEquals(await played.verify(), { ...none, repaired: 1 });
  assert(older.equals(await played.readOlder()));
});

Deno.test("a version that all servers have lost is dropped, with that reason", permissions, async () => {
  await using played = await startRing(2);
  const [store] = played.stores;
  played.damage(0, older);
  Deno.removeSync(`${played.ring.directories[1]}/bodies/${whole(older)}`);
  assertEquals(await played.verify(), { ...none, lost: 1 });
  assertEquals([store?.versions({ limit: 9 }), store?.removals.countOf("lost").versions], [[], 1]);
});

Deno.test("the plan of a restore calls a version lost whose body no server has", permissions, async () => {
  await using played = await startRing(1);
  const [{ ended = 0 } = {}] = played.stores[0]?.endedAfter({ after: "", limit: 1 }).versions ?? [];
  Deno.removeSync(`${played.ring.directories[0]}/bodies/${whole(older)}`);
  const { steps } = await played.ask((client) => client.plan({ prefix: "a", at: ended - 1 }));
  assertEquals(steps.map(({ item, lost }) => [item, lost]), [["a", true]]);
});

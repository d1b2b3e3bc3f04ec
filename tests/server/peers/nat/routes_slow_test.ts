/** Rings with servers that only connect out. */
import { assert, assertEquals, assertRejects } from "@std/assert";
import { RingClient } from "../../../../lib/client/client.ts";
import { connectToFirst } from "../../../../lib/client/first_answer.ts";
import { RingError } from "../../../../lib/client/ring_error.ts";
import { entranceOf } from "../../../../lib/protocol/wire/entrances.ts";
import { Secret } from "../../../../lib/protocol/wire/secret.ts";
import { hideAddress, isHidden } from "../../../../lib/ring/address.ts";
import { probe } from "../../../../lib/server/peers/nat/probe.ts";
import { ServerError } from "../../../../lib/server/options.ts";
import { Dialler } from "../../../../lib/server/peers/dialler.ts";
import { startServer } from "../../../../lib/server/server.ts";
import { readText } from "../../../../lib/sync/ring_files.ts";
import { eventually } from "../../../support/eventually.ts";
import { freePort } from "../../../support/free_port.ts";
import { needs, testWithNet } from "../../../support/permission.ts";
import { ip } from "../../ring.ts";
import { ask, Homes, secret, type Started, timeoutMs, untilWhole } from "./homes.ts";

/** Writes until a write has so many copies: on a busy machine, a server may be taken for dead for a moment. */
async function put(
  { door }: Started,
  { name, text, copies }: { name: string; text: string; copies: number },
): Promise<void> {
  const body = new TextEncoder().encode(text);
  await eventually(async () => {
    try {
      const answer = await ask(door, (client) => client.put(name, { size: body.length, body }));
      return answer.copies === copies;
    } catch (error) {
      if (error instanceof RingError) return false;
      throw error;
    }
  }, { what: `${copies} copies of ${name}` });
}

testWithNet("a rented server and two homes with the same address are one ring", async ({ step }) => {
  await using homes = new Homes();
  const rented = await homes.startRented({ web: { port: 0 } });
  const [one, two] = [await homes.startHome({ web: { port: 0 } }), await homes.startHome()];
  const all = [rented, one, two];
  await untilWhole(all);

  await step("every write has three copies, and the relay sees none of its bytes", async () => {
    for (const [index, server] of all.entries()) {
      const [name, text] = [`${index}.txt`, "our diary ".repeat(index === 1 ? 20_000 : 1)];
      await put(server, { name, text, copies: 3 });
      assertEquals(await ask(two.door, (client) => readText(client, name)), text);
    }
    assert(!homes.hasSeen("our diary") && !homes.hasSeen("FORWARD"));
  });

  await step("the status says how each server is reached, and where others enter", async () => {
    const wayOf = async (from: Started, to: Started) => {
      const { members } = await ask(from.door, (client) => client.status());
      return members.find(({ address }) => address === to.server.address)?.relay;
    };
    await eventually(async () => await wayOf(rented, one) === undefined);
    await eventually(async () => await wayOf(one, two) === homes.rented);
    const status = await ask(one.door, (client) => client.status());
    assertEquals([entranceOf(status), status.outerPage], [homes.rented, rented.server.web]);
  });

  await step("a link that is made at home leads to the rented server", async () => {
    const link = await eventually(async () => {
      const reply = await fetch(`${one.server.web}_ring/share?file=0.txt&kind=read`, {
        method: "POST",
        headers: { authorization: `Bearer ${secret.reveal()}` },
      });
      const { link }: { link?: string } = await reply.json().catch(() => ({}));
      return link;
    });
    assert(link.startsWith(`${rented.server.web}_ring/?ticket=`), link);
  });

  await step("a client with the secret reaches a home through the relay", async () => {
    const options = { timeoutMs, secret, relays: [homes.rented] };
    const client = await eventually(() => RingClient.connect(two.server.address, options).catch(() => false as const));
    assertEquals((await client.status().finally(() => client.close())).address, two.server.address);
  });

  await step("the ring is whole again after the routers have forgotten it", async () => {
    homes.forget();
    await put(one, { name: "later.txt", text: "later", copies: 3 });
    await untilWhole(all);
  });

  await step("a home serves on without the rented server", async () => {
    await rented.server.stop();
    await put(one, { name: "alone.txt", text: "alone", copies: 1 });
  });
});

testWithNet("a laptop prefers the hidden server in its network, and no other one at its address", async () => {
  await using homes = new Homes();
  await homes.startRented();
  const home = await homes.start({ isHidden: true, previous: homes.rented });
  const choose = async (address: string) => {
    const client = await connectToFirst([homes.rented, address], {
      connect: async (other, signal) => {
        // The rented server is far away.
        if (other === homes.rented && address === home.server.address) {
          await eventually(() => signal.aborted);
        }
        return await RingClient.connect(other, { timeoutMs, secret, signal });
      },
      delayMs: 10 * timeoutMs,
      prefersNearby: true,
    });
    client.close();
    return client.address;
  };
  assertEquals(await choose(home.server.address), home.server.address);
  const otherHome = hideAddress(home.door, "0".repeat(32));
  assertEquals(await choose(otherHome), homes.rented);
  await assertRejects(() => ask(otherHome, (client) => client.status()), RingError, "another server");
});

Deno.test({
  name: "a server stays hidden until it advertises an address, and needs a secret",
  ...needs("net", "read", "write"),
  fn: async () => {
    await using stack = new AsyncDisposableStack();
    const folder = await Deno.makeTempDir({ prefix: "ring-test-" });
    stack.defer(() => Deno.remove(folder, { recursive: true }));
    const options = { ip, port: 0, dataDirectory: () => folder };
    const isHiddenWith = async (more: { isHidden?: boolean; advertise?: string }) => {
      const server = await startServer({ ...options, ...more, secret });
      await server.stop();
      return isHidden(server.address);
    };
    assertEquals([await isHiddenWith({ isHidden: true }), await isHiddenWith({})], [true, true]);
    await assertRejects(() => startServer(options), ServerError, "needs a secret");
    assertEquals([await isHiddenWith({ advertise: ip }), await isHiddenWith({})], [false, false]);
  },
});

testWithNet("a server whose first join has failed tries again, and starts no ring of its own", async () => {
  await using homes = new Homes();
  const rented = await homes.startRented();
  await untilWhole([rented, await homes.start({ follow: { via: homes.rented } })]);
});

testWithNet("a newcomer finds out whether the ring can connect to it", async () => {
  await using homes = new Homes();
  const rented = await homes.startRented();
  const home = await homes.start({ isHidden: true });
  const reachOf = (previous: Started, how: { claims?: string; known?: Secret } = {}) => {
    const listener = Deno.listen({ hostname: ip, port: 0 });
    const { claims: address = `${ip}:${listener.addr.port}`, known = secret } = how;
    const dialler = new Dialler({ party: { secret: known, id: "a".repeat(32) } });
    return probe(previous.door, { address, listener, dialler });
  };
  const expect = (reach: string, ...args: Parameters<typeof reachOf>) =>
    eventually(async () => await reachOf(...args) === reach, { what: reach });
  await expect("reachable", rented);
  await expect("hidden", rented, { claims: `${ip}:${freePort(ip)}` });
  // As two containers do that both have 172.17.0.2.
  await expect("hidden", rented, { claims: rented.door });
  await expect("hidden", home);
  await expect("unknown", rented, { known: new Secret(Secret.generate()) });
});

/** Conditional writes at all servers of a ring at the same time, as through a load balancer. */
import { assert, assertEquals, assertMatch, assertRejects } from "@std/assert";
import { RingClient } from "../../../lib/client/client.ts";
import { RingError } from "../../../lib/client/ring_error.ts";
import type { Stamp } from "../../../lib/ring/stamp.ts";
import { needs } from "../../support/permission.ts";
import { ask } from "../../web/exchange.ts";
import { ip, Ring } from "../ring.ts";

const size = 3;
const clients = 9;
const countsEach = 5;

Deno.test({
  name: "of many clients that put a file only if there is none, exactly one succeeds",
  ...needs("net"),
  fn: async () => {
    await using ring = await startWebRing();
    for (let round = 0; round < countsEach; round++) {
      const answers = await Promise.all(
        Array.from(
          { length: clients },
          (_, client) =>
            ask(webOf(ring, client), {
              method: "PUT",
              target: `/lock-${round}`,
              headers: { "If-None-Match": "*" },
              body: `${client}`,
            }),
        ),
      );
      const statuses = answers.map(({ status }) => status).toSorted();
      assertEquals(statuses, [201, ...Array<number>(clients - 1).fill(412)]);
    }
  },
});

Deno.test({
  name: "a counter that several clients increase at different servers has the right sum",
  ...needs("net"),
  fn: async () => {
    await using ring = await startWebRing();
    await ask(webOf(ring, 0), { method: "PUT", target: "/count", body: "0" });
    await Promise.all(Array.from({ length: clients }, async (_, client) => {
      for (let done = 0, turn = client; done < countsEach; turn++) {
        const read = await ask(webOf(ring, turn), { method: "GET", target: "/count" });
        const { status } = await ask(webOf(ring, turn + 1), {
          method: "PUT",
          target: "/count",
          headers: { "If-Match": read.header("etag") ?? "" },
          body: `${Number(read.text) + 1}`,
        });
        if (status === 204) done++;
        else assertEquals(status, 412);
      }
    }));
    const { text } = await ask(webOf(ring, 1), { method: "GET", target: "/count" });
    assertEquals(text, `${clients * countsEach}`);
  },
});

Deno.test({
  name: "at the ring's port, too, a write replaces only the file that its client has read",
  ...needs("net"),
  fn: async () => {
    await using ring = await Ring.start({ size });
    const [ada, bob] = await Promise.all(
      [0, 1].map((index) => RingClient.connect(ring.server(index).address, { timeoutMs: 20_000 })),
    );
    assert(ada && bob);
    try {
      const put = (client: RingClient, text: string, replaces?: Stamp) => {
        const body = new TextEncoder().encode(text);
        const condition = replaces === undefined ? {} : { replaces };
        return client.put("a", { size: body.length, body, ...condition });
      };
      const { stamp: first = "" } = await put(ada, "one", "");
      await put(bob, "two", first);
      const refused = [put(ada, "three", first), put(ada, "three", ""), ada.delete("a", { replaces: first })];
      for (const result of await Promise.allSettled(refused)) {
        assert(result.status === "rejected");
        assertEquals(result.reason.kind, "conflict");
        assertMatch(result.reason.message, /somebody else has changed it in the meantime/);
      }
      // Succeeds although the condition is outdated: the file has the wanted content already.
      const { stamp: second = "" } = await put(ada, "two", first);
      await bob.delete("a", { replaces: second });
      await assertRejects(() => ada.delete("a", { replaces: second }), RingError, "deleted already");
      await assertRejects(() => put(ada, "three", second), RingError, "has deleted it");
      // A large body is on the disk before its condition is checked.
      const large = new Uint8Array(100_000);
      const options = { size: large.length, body: large, replaces: first };
      await assertRejects(() => ada.put("a", options), RingError, "has deleted it");
    } finally {
      ada.close();
      bob.close();
    }
  },
});

function startWebRing(): Promise<Ring> {
  return Ring.start({ size, server: { web: { ip, port: 0 } } });
}

function webOf(ring: Ring, index: number): number {
  return Number(new URL(ring.server(index % size).web ?? "").port);
}

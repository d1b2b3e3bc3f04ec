import { assert, assertEquals, assertRejects } from "@std/assert";
import type { Member } from "../../../../lib/ring/membership/member.ts";
import { BodyTransfers } from "../../../../lib/server/peers/bodies/body_transfers.ts";
import { Dialler } from "../../../../lib/server/peers/dialler.ts";
import { Refusals } from "../../../../lib/status/traffic/activity.ts";
import { MemoryStore } from "../../../../lib/storage/memory/memory_store.ts";
import { bytesOf, sha256Of } from "../../../storage/sample.ts";
import { eventually } from "../../../support/eventually.ts";
import { needs } from "../../../support/permission.ts";
import { TestClock } from "../../../support/test_clock.ts";
import { type Behaviour, FakeSource, fetchAnswer } from "../../fake_source.ts";
import { membersWith } from "../fake_members.ts";

const net = needs("net");

const large = bytesOf(200_000);

/** The record of the large body. */
const record = { name: "large", stamp: "", sha256: sha256Of(large), size: large.length, contentType: "" };

/** A server that has sent an upload round the ring. */
const creator = "c".repeat(32);

/** The transfers of one server, and a second server. It sends bodies to the second one after that has joined. */
function start(behave?: Behaviour, { isAlone = false } = {}) {
  const next = new FakeSource(new Map(), behave);
  const member: Member = { id: "b".repeat(32), incarnation: 1, status: "alive", address: next.address, position: "8" };
  const store = new MemoryStore();
  const transfers = new BodyTransfers({
    self: store.id,
    boot: "boot",
    store,
    dialler: new Dialler(),
    refusals: new Refusals(),
    members: membersWith(() => behave === undefined || isAlone ? [] : [member, { ...member, id: creator }]),
  });
  return {
    /** The next server joins the ring. */
    join: () => isAlone = false,
    next,
    store,
    transfers,
    receive: (name: string, chunks: AsyncIterable<Uint8Array>) =>
      transfers.receive(chunks, { name, size: large.length, visited: [] }),
    /** Waits for an upload in the same way as its record, without other sources. */
    wait: (upload: string) => transfers.fetch({ record, sources: [], upload }, () => {}),
    [Symbol.asyncDispose]: async () => {
      transfers.close();
      await next[Symbol.asyncDispose]();
    },
  };
}

async function* inHalves(wait?: Promise<void>): AsyncGenerator<Uint8Array> {
  yield large.subarray(0, 100_000);
  await wait;
  yield large.subarray(100_000);
}

Deno.test({
  name: "a server passes on several bodies over one connection, one after the other",
  ...net,
  fn: async () => {
    const passed: string[] = [];
    await using started = start(async (connection) => {
      for (let head = await connection.nextHead(); head !== undefined;) {
        passed.push(`${head.upload} ${sha256Of(await connection.rest())}`);
        head = await connection.nextHead();
      }
    });
    const sha256 = sha256Of(large);
    for (const name of ["one", "two", "three"]) {
      assertEquals(await started.receive(name, inHalves()), { sha256, size: large.length });
      await eventually(() => passed.at(-1) === `${name} ${sha256}`, { what: `${name} to arrive` });
    }
    assertEquals([passed.length, started.next.connections], [3, 1]);
  },
});

Deno.test({
  name: "a body of unknown size is sent to the next server once it is stored",
  ...net,
  fn: async () => {
    const passed = Promise.withResolvers<string>();
    await using started = start(async (connection) => {
      const head = await connection.nextHead();
      passed.resolve(`${head?.upload} ${sha256Of(await connection.rest())}`);
      await connection.nextHead();
    });
    const { upload, sha256 } = await started.transfers.receiveFile(inHalves(), { name: "a" });
    assertEquals(await passed.promise, `${upload} ${sha256}`);
  },
});

Deno.test({
  name: "a body is sent to a server that has joined while the body arrived",
  ...net,
  fn: async () => {
    const passed: string[] = [];
    await using started = start(async (connection) => {
      const head = await connection.nextHead();
      passed.push(`${head?.upload} ${sha256Of(await connection.rest())}`);
    }, { isAlone: true });
    const { promise: half, resolve: goOn } = Promise.withResolvers<void>();
    const received = started.receive("one", inHalves(half));
    started.join();
    goOn();
    const { sha256 } = await received;
    await eventually(() => passed.length > 0, { what: "the body to arrive" });
    assertEquals(passed, [`one ${sha256}`]);
  },
});

Deno.test({
  name: "if the upload of a body is interrupted, so is its transfer to the next server",
  ...net,
  fn: async () => {
    const cut = Promise.withResolvers<boolean>();
    const begun = Promise.withResolvers<void>();
    await using started = start(async (connection) => {
      await connection.nextHead();
      begun.resolve();
      await connection.rest().then(() => cut.resolve(false), () => cut.resolve(true));
    });
    const broken = begun.promise.then(() => Promise.reject(new Error("broken")));
    await assertRejects(() => started.receive("one", inHalves(broken)), Error, "broken");
    assertEquals(await cut.promise, true);
  },
});

Deno.test({
  name: "the next server gets an empty body when a client's upload was interrupted",
  ...net,
  fn: async () => {
    const told = Promise.withResolvers<string>();
    const begun = Promise.withResolvers<void>();
    await using started = start(async (connection, number) => {
      const head = await connection.nextHead();
      if (number > 1) return told.resolve(`${head?.upload} has ${head?.size} bytes`);
      begun.resolve();
      await connection.rest();
    });
    const broken = begun.promise.then(() => Promise.reject(new Error("broken")));
    await assertRejects(() => started.receive("one", inHalves(broken)), Error, "broken");
    assertEquals(await told.promise, "one has 0 bytes");
  },
});

Deno.test({
  name: "a next server that does not read does not delay an upload, and gets the rest later",
  ...net,
  fn: async () => {
    const isBack = Promise.withResolvers<void>();
    const arrived: string[] = [];
    await using started = start(async (connection) => {
      await connection.nextHead();
      await isBack.promise;
      arrived.push(sha256Of(await connection.rest()));
      await connection.nextHead();
      arrived.push(sha256Of(await connection.rest()));
    });
    // More than the system buffers on a connection that is not read.
    const chunk = bytesOf(1 << 20);
    const size = 24 * chunk.length;
    const chunks = async function* () {
      for (let sent = 0; sent < size; sent += chunk.length) yield chunk;
    };
    const { sha256 } = await started.transfers.receive(chunks(), { name: "one", size, visited: [] });
    isBack.resolve();
    await eventually(() => arrived[0] === sha256, { what: "the rest" });
    await started.receive("two", inHalves());
    await eventually(() => arrived[1] === sha256Of(large), { what: "the next body" });
    assertEquals(started.next.connections, 1);
  },
});

Deno.test({
  name: "the next server does not notice that the rest of a body comes from another source",
  ...net,
  fn: async () => {
    const arrived = Promise.withResolvers<string>();
    await using started = start(async (connection) => {
      await connection.nextHead();
      arrived.resolve(sha256Of(await connection.rest()));
    });
    const broken = Promise.reject(new Error("broken"));
    broken.catch(() => {});
    const upload = { name: "one", size: large.length, visited: [creator] };
    await assertRejects(() => started.transfers.receive(inHalves(broken), upload), Error, "broken");
    await using other = new FakeSource(new Map([[record.sha256, large]]), async (connection) => {
      await connection.answerRest(await connection.nextFetch() ?? "");
      assertEquals(connection.offset, 100_000);
      await connection.untilClosed();
    });
    const task = { record, sources: [other.address], upload: "one" };
    assertEquals(await started.transfers.fetch(task, () => {}), "stored");
    assertEquals(await arrived.promise, record.sha256);
  },
});

Deno.test({
  name: "a partial body is not kept if the server that would send its record is gone",
  ...net,
  fn: async () => {
    await using started = start(() => Promise.resolve());
    const broken = Promise.reject(new Error("broken"));
    broken.catch(() => {});
    const upload = { name: "one", size: large.length, visited: ["d".repeat(32)] };
    await assertRejects(() => started.transfers.receive(inHalves(broken), upload), Error, "broken");
    let offset = -1;
    await using other = new FakeSource(new Map([[record.sha256, large]]), async (connection) => {
      await connection.answerRest(await connection.nextFetch() ?? "");
      ({ offset } = connection);
      await connection.untilClosed();
    });
    const task = { record, sources: [other.address], upload: "one" };
    assertEquals(await started.transfers.fetch(task, () => {}), "stored");
    assertEquals(offset, 0);
  },
});

Deno.test({
  name: "a body is stored while the next server is still receiving it",
  ...net,
  fn: async () => {
    const released = Promise.withResolvers<void>();
    await using started = start(() => released.promise);
    await started.receive("one", inHalves());
    await started.wait("one");
    released.resolve();
  },
});

Deno.test({
  name: "a record waits for an upload that begins after it, and not for one that has ended",
  ...net,
  fn: async () => {
    await using started = start();
    const rest = Promise.withResolvers<void>();
    let hasArrived = false;
    const arrival = started.wait("one").then(() => hasArrived = true);
    const received = started.receive("one", inHalves(rest.promise));
    await Promise.resolve();
    assertEquals(hasArrived, false);
    rest.resolve();
    await received;
    await arrival;
    // The timeout would take seconds.
    await started.wait("one");
  },
});

Deno.test({
  name: "a record does not wait for an upload that does not begin, nor when the server stops",
  ...net,
  fn: async () => {
    using clock = new TestClock();
    await using started = start();
    await clock.advanceDuring(started.wait("one"));
    const arrival = started.wait("two");
    started.transfers.close();
    await arrival;
  },
});

for (const sentBytes of [0, 100_000]) {
  Deno.test({
    name: `a fetch ends when its source is dead, after ${sentBytes} bytes`,
    ...net,
    fn: async () => {
      const asked = Promise.withResolvers<void>();
      await using started = start(async (connection) => {
        await connection.nextFetch();
        if (sentBytes > 0) await connection.send(fetchAnswer(record.sha256, large), large.subarray(0, sentBytes));
        asked.resolve();
        await connection.untilClosed();
      }, { isAlone: true });
      const { transfers, next, next: { address } } = started;
      const source: Member = { id: creator, incarnation: 1, status: "alive", address, position: "8" };
      const fetch = () => transfers.fetch({ record, sources: [address] }, () => {});
      transfers.handleCircle([source]);
      const fetched = fetch();
      await asked.promise;
      const diedAt = performance.now();
      transfers.handleCircle([]);
      // The second fetch is that of another visitor, who has waited for the first.
      assertEquals([await fetched, await fetch(), next.connections], ["missing", "missing", 1]);
      assert(performance.now() - diedAt < 6000, "the fetch has waited for its usual timeout");
    },
  });
}

Deno.test({
  name: "a body whose record was refused is discarded when it has arrived",
  ...net,
  fn: async () => {
    await using started = start();
    const discarded: boolean[] = [];
    started.store.discardBody = ({ sha256 }) => void discarded.push(started.store.hasBody(sha256));
    const { promise: half, resolve: goOn } = Promise.withResolvers<void>();
    started.transfers.discard(record);
    const received = started.transfers.receive(inHalves(half), { name: "one", size: large.length, visited: [creator] });
    goOn();
    await received;
    assertEquals(discarded, [true]);
  },
});

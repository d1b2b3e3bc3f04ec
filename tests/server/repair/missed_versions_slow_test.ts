/** Servers that were away, or are new, get the versions that other servers have kept. */
import { assert, assertEquals } from "@std/assert";
import type { EndedVersion } from "../../../lib/protocol/requests.ts";
import { Dialler } from "../../../lib/server/peers/dialler.ts";
import { MissedVersions } from "../../../lib/server/repair/missed_versions.ts";
import { startServer } from "../../../lib/server/server.ts";
import { MemoryStore } from "../../../lib/storage/memory/memory_store.ts";
import { randomId } from "../../../lib/storage/store.ts";
import { memberOf } from "../../ring/sample.ts";
import { bytesOf, inline, sha256Of } from "../../storage/sample.ts";
import { eventually } from "../../support/eventually.ts";
import { needs } from "../../support/permission.ts";
import { TestClock } from "../../support/test_clock.ts";
import { membersWith } from "../peers/fake_members.ts";
import { ip, Ring, untilAlive } from "../ring.ts";

const large = 100_000;

/** The versions that a server has kept, and since when they are complete. */
async function versionsAt(ring: Ring, index: number) {
  using wire = await ring.connect(index);
  const versions: EndedVersion[] = [];
  for (let after: string | undefined = "0";;) {
    const answer = await wire.ask({ type: "ENDED", after });
    assert(answer.type === "ENDED");
    versions.push(...answer.versions);
    if (answer.next === undefined) return { versions, keptFrom: answer.keptFrom };
    after = answer.next;
  }
}

/** The names, stamps and hashes of the versions that a server has kept. */
async function keysAt(ring: Ring, index: number): Promise<readonly string[]> {
  const { versions } = await versionsAt(ring, index);
  return versions.map(({ record }) => `${record.name} ${record.stamp} ${record.sha256}`).sort();
}

/** Waits until a server has the same versions as the first one, and knows that it has all of them. */
async function untilSame(ring: Ring, index: number): Promise<void> {
  const expected = await keysAt(ring, 0);
  const { versions } = await versionsAt(ring, 0);
  const first = Math.min(...versions.map(({ ended }) => ended));
  await eventually(async () => {
    const isSame = (await keysAt(ring, index)).join("\n") === expected.join("\n");
    return isSame && (await versionsAt(ring, index)).keptFrom <= first;
  }, { what: `the versions at server ${index}` });
}

Deno.test({
  name: "a server that was away, and a new one, get the versions that they have missed",
  ...needs("net", "read", "write"),
  fn: async () => {
    await using ring = await Ring.start({ size: 2, onDisk: true });
    using wire = await ring.connect();
    const directory = ring.directories[1] ?? "";
    await wire.put("a", bytesOf(10, 1));
    await ring.server(1).stop();
    for (let seed = 2; seed < 6; seed++) {
      await wire.put("a", bytesOf(seed === 4 ? large : 10, seed));
    }
    for (let n = 0; n < 300; n++) {
      await wire.put(`many/${n}`, bytesOf(1, n));
      assertEquals((await wire.ask({ type: "DELETE", item: `many/${n}` })).status, 200);
    }
    assertEquals((await keysAt(ring, 0)).length, 304);

    ring.servers[1] = await startServer({ ip, port: 0, dataDirectory: () => directory });
    await untilAlive(ring.server(1).address, 2);
    await untilSame(ring, 1);
    ring.servers.push(await startServer({ ip, port: 0, previous: ring.server(1).address }));
    await untilAlive(ring.server(2).address, 3);
    await untilSame(ring, 2);

    // Their bodies, too.
    using newcomer = await ring.connect(2);
    for (const seed of [1, 2, 3, 4]) {
      const body = bytesOf(seed === 4 ? large : 10, seed);
      await newcomer.send({ type: "FETCH", sha256: sha256Of(body) });
      assertEquals((await newcomer.receive())?.body, body);
    }
  },
});

/** Writes files, and deletes them. */
async function writePast(ring: Ring): Promise<void> {
  using wire = await ring.connect();
  for (let n = 0; n < 300; n++) await wire.put(`photos/${n}`, bytesOf(n === 7 ? large : 2000, n));
  for (let n = 0; n < 300; n++) await wire.ask({ type: "DELETE", item: `photos/${n}` });
}

Deno.test({
  name: "a server that is asked to leave safely stays until a new one has its versions",
  ...needs("net", "read", "write"),
  fn: async () => {
    await using ring = await Ring.start({ onDisk: true });
    await writePast(ring);
    const expected = await keysAt(ring, 0);
    const directory = await Deno.makeTempDir({ prefix: "ring-test-" });
    ring.directories.push(directory);
    const previous = ring.server().address;
    ring.servers.push(await startServer({ ip, port: 0, previous, dataDirectory: () => directory }));
    await untilAlive(previous, 2);
    await eventually(async () => {
      using wire = await ring.connect();
      const answer = await wire.ask({ type: "LEAVE", safely: true });
      assert(answer.type === "LEAVE" || (answer.type === "ERROR" && answer.busy));
      return answer.type === "LEAVE";
    }, { what: "the server to leave" });
    await ring.server().finished;
    assertEquals(await keysAt(ring, 1), expected);
  },
});

Deno.test({
  name: "a server does not leave safely if the others keep no versions, and says so",
  ...needs("net", "read", "write"),
  fn: async () => {
    await using ring = await Ring.start();
    await writePast(ring);
    const previous = ring.server().address;
    ring.servers.push(await startServer({ ip, port: 0, previous, keepVersionsMs: 0 }));
    await untilAlive(previous, 2);
    using wire = await ring.connect();
    const answer = await wire.ask({ type: "LEAVE", safely: true });
    assert(answer.type === "ERROR" && answer.status === 409, JSON.stringify(answer));
    assertEquals([answer.code, answer.args], ["onlyCopies", { of: "versions" }]);
    assertEquals((await wire.ask({ type: "LEAVE" })).status, 200);
    await ring.server().finished;
  },
});

Deno.test({
  name: "a server does not leave safely with the only copy of the file that was deleted last",
  ...needs("net", "read", "write"),
  fn: async () => {
    await using ring = await Ring.start();
    using wire = await ring.connect();
    await wire.put("photo", bytesOf(large));
    await wire.ask({ type: "DELETE", item: "photo" });
    const previous = ring.server().address;
    ring.servers.push(await startServer({ ip, port: 0, previous, bytesMax: large / 2 }));
    await untilAlive(previous, 2);
    const answer = await eventually(async () => {
      const answer = await wire.ask({ type: "LEAVE", safely: true });
      return !(answer.type === "ERROR" && answer.busy) && answer;
    });
    assert(answer.type === "ERROR" && answer.status === 409, JSON.stringify(answer));
    assertEquals([answer.code, answer.args], ["onlyCopies", { of: "versions" }]);
  },
});

Deno.test({
  name: "a server whose connection fails continues to fetch versions where it was interrupted",
  ...needs("net", "read", "write"),
  fn: async () => {
    await using ring = await Ring.start();
    using wire = await ring.connect();
    const bodies = new Map<string, Uint8Array>();
    for (let n = 0; n <= 600; n++) {
      const body = bytesOf(9, n);
      bodies.set(sha256Of(body), body);
      await wire.put(`a/${n % 7}`, body);
    }
    const store = new MemoryStore(randomId());
    const created = store.versionsFrom;
    const asked: string[] = [];
    const dialler = new Dialler();
    const { address } = ring.server();
    const versions = new MissedVersions({
      store,
      driver: {
        writes: { finishSteps: () => Promise.resolve() },
        freshness: { isCurrent: true },
        members: membersWith(() => [{ ...memberOf("B"), address }]),
        read: (read) => read(store),
      },
      dialler: {
        dial: async (address, options) => {
          const connection = await dialler.dial(address, options);
          // Allows two answers: the first one only shows how far the history goes back.
          let left = 2;
          const receive = connection.receive.bind(connection);
          connection.receive = () => {
            if (--left < 0) connection.close();
            return receive();
          };
          return connection;
        },
      },
      fetcher: {
        fetch: ({ record: { sha256 } }) => {
          asked.push(sha256);
          assert(store.versionsFrom > created, "the store says that versions are missing");
          const body = bodies.get(sha256);
          return Promise.resolve(body === undefined ? { ok: false } : { ok: true, body });
        },
      },
    });
    versions.start();
    await eventually(() => store.versionsFrom < created, { what: "all versions" });
    await versions.close();
    const expected = (await versionsAt(ring, 0)).versions;
    assertEquals(store.endedAfter({ after: "0", limit: 1000 }).versions, expected);
    assertEquals(asked.length, new Set(asked).size);
  },
});

Deno.test({
  name: "a server that joins a newer one keeps its history, unless files have changed in between",
  ...needs("net", "read", "write"),
  fn: async () => {
    const hourMs = 3_600_000;
    const created = Date.now() - 3 * hourMs;
    await using ring = await Ring.start();
    const { address } = ring.server();
    const { keptFrom } = await versionsAt(ring, 0);
    for (const hasChanged of [false, true]) {
      const store = new MemoryStore(randomId(), { versions: { date: () => created } });
      store.write([inline("a", { stamp: created + hourMs, body: bytesOf(9, 1) })]);
      const versions = new MissedVersions({
        store,
        driver: {
          writes: { finishSteps: () => Promise.resolve() },
          freshness: { isCurrent: true },
          members: membersWith(() => [{ ...memberOf("B"), address }]),
          read: (read) => read(store),
        },
        dialler: new Dialler(),
        fetcher: { fetch: () => Promise.resolve({ ok: false }) },
      });
      // This write arrives while the server catches up. Others may have come before it.
      if (hasChanged) store.write([inline("a", { stamp: created + 2 * hourMs, body: bytesOf(9) })]);
      versions.start();
      await eventually(() => versions.hasAllVersions, { what: "all versions" });
      await versions.close();
      assertEquals(store.versionsFrom, hasChanged ? keptFrom : created);
    }
  },
});

Deno.test("a server that is alive before the other one still fetches the versions of that one", async () => {
  using clock = new TestClock();
  const store = new MemoryStore(randomId());
  const node = { circle: [memberOf("A")] };
  let looks = 0;
  const versions = new MissedVersions({
    store,
    driver: {
      writes: { finishSteps: () => Promise.resolve() },
      get freshness() {
        looks += 1;
        return { isCurrent: node.circle[0]?.status === "alive" };
      },
      members: membersWith(() => node.circle.slice(1), () => node.circle[0] ?? memberOf("A")),
      read: (read) => read(store),
    },
    dialler: { dial: () => Promise.reject(new Error("B does not answer yet")) },
    fetcher: { fetch: () => Promise.resolve({ ok: false }) },
  });
  const afterLooks = () => {
    const until = looks + 6;
    return clock.advanceUntil(() => looks >= until, { what: "some regular checks" });
  };
  versions.start();
  try {
    await afterLooks();
    // Both catch up with each other, and A has finished before its next regular check.
    node.circle = [memberOf("A", { status: "joining" }), memberOf("B")];
    versions.handleList();
    node.circle = [memberOf("A"), memberOf("B", { status: "joining" })];
    await afterLooks();
    assert(versions.hasAllVersions, "A waits for B, which may be full and never finish");
    node.circle = [memberOf("A"), memberOf("B")];
    assert(!versions.hasAllVersions, "A plans restores without the versions of B");
    await afterLooks();
    assert(!versions.hasAllVersions, "A plans restores before B has answered");
  } finally {
    await versions.close();
  }
});

Deno.test({
  name: "a server keeps no gap if the other one stalls before it has answered, and then returns",
  ...needs("net", "read", "write"),
  fn: async () => {
    await using ring = await Ring.start();
    const { address } = ring.server();
    const { keptFrom } = await versionsAt(ring, 0);
    const store = new MemoryStore(randomId());
    const other = { isListed: true, isStalled: true, dials: 0, looks: 0 };
    const versions = new MissedVersions({
      store,
      driver: {
        writes: { finishSteps: () => Promise.resolve() },
        get freshness() {
          other.looks += 1;
          return { isCurrent: true };
        },
        members: membersWith(() => other.isListed ? [{ ...memberOf("B"), address }] : []),
        read: (read) => read(store),
      },
      dialler: {
        dial(address, options) {
          other.dials += 1;
          return other.isStalled ? Promise.reject(new Error("B has stalled")) : new Dialler().dial(address, options);
        },
      },
      fetcher: { fetch: () => Promise.resolve({ ok: false }) },
    });
    versions.start();
    try {
      await eventually(() => other.dials > 0, { what: "the first attempt" });
      Object.assign(other, { isListed: false, looks: 0 });
      await eventually(() => other.looks > 0, { what: "a check without B" });
      assert(versions.hasAllVersions, "A waits for a server that may never return");
      assert(versions.list("0").keptFrom > keptFrom, "A hides its gap from a new server");
      Object.assign(other, { isListed: true, isStalled: false });
      assertEquals(versions.list("0").partial, true);
      await eventually(() => versions.hasAllVersions, { what: "all versions" });
      assertEquals(store.versionsFrom, keptFrom);
    } finally {
      await versions.close();
    }
  },
});

/** Fetches the versions of a ring's server into a store. */
function fetchInto(store: MemoryStore, { address, dialler }: { address: string; dialler: Pick<Dialler, "dial"> }) {
  const versions = new MissedVersions({
    store,
    driver: {
      writes: { finishSteps: () => Promise.resolve() },
      freshness: { isCurrent: true },
      members: membersWith(() => [{ ...memberOf("B"), address }]),
      read: (read) => read(store),
    },
    dialler,
    fetcher: { fetch: () => Promise.resolve({ ok: false }) },
  });
  versions.start();
  return { versions, [Symbol.asyncDispose]: () => versions.close() };
}

Deno.test({
  name: "a server closes the gap that a kill has left in 2.0.0, however young its ring is",
  ...needs("net", "read", "write"),
  fn: async () => {
    await using ring = await Ring.start();
    const { keptFrom } = await versionsAt(ring, 0);
    const store = new MemoryStore(randomId());
    store.write([inline("a", { stamp: Date.now(), body: bytesOf(9) })]);
    store.keepVersions([], { until: keptFrom + 1 });
    await using fetch = fetchInto(store, { address: ring.server().address, dialler: new Dialler() });
    await eventually(() => fetch.versions.hasAllVersions, { what: "all versions" });
    assertEquals(store.versionsFrom, keptFrom);
  },
});

Deno.test({
  name: "a server that has gone on without the versions of another one asks it again",
  ...needs("net", "read", "write"),
  fn: async () => {
    await using ring = await Ring.start();
    const { keptFrom } = await versionsAt(ring, 0);
    const [store, other] = [new MemoryStore(randomId()), { isFull: true }];
    const dial: Dialler["dial"] = (...args) =>
      other.isFull ? Promise.reject(new Error("The disk of B is full")) : new Dialler().dial(...args);
    await using fetch = fetchInto(store, { address: ring.server().address, dialler: { dial } });
    await eventually(() => fetch.versions.hasAllVersions, { what: "the last attempt" });
    assert(store.versionsFrom > keptFrom, "the gap is hidden");
    other.isFull = false;
    await eventually(() => store.versionsFrom === keptFrom, { what: "the end of the gap" });
  },
});

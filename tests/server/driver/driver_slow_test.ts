import { createHash } from "node:crypto";
import { assert, assertEquals } from "@std/assert";
import { encodeList } from "../../../lib/protocol/change_list.ts";
import { changeListType, changeName, emptySha256, stagingFolder } from "../../../lib/ring/file_record.ts";
import { checkIntervalDefaultMs, lateMsMax } from "../../../lib/ring/membership/failure_detector.ts";
import { Node } from "../../../lib/ring/node.ts";
import { collectRecordsMax } from "../../../lib/ring/repair/tombstone_gc.ts";
import type { FileRequest } from "../../../lib/ring/step.ts";
import { forgetVisitors, nextTurn, noteVisitor } from "../../../lib/runtime/turn.ts";
import { BodyTransfers } from "../../../lib/server/peers/bodies/body_transfers.ts";
import { Fetcher } from "../../../lib/server/peers/bodies/fetcher.ts";
import { Driver } from "../../../lib/server/driver/driver.ts";
import { Dialler } from "../../../lib/server/peers/dialler.ts";
import { Peers } from "../../../lib/server/peers/peers.ts";
import { batchWritesMax } from "../../../lib/server/driver/write_queue.ts";
import { MemberList } from "../../../lib/server/peers/member_list.ts";
import { Activity, Refusals } from "../../../lib/status/traffic/activity.ts";
import { MemoryStore } from "../../../lib/storage/memory/memory_store.ts";
import { StoreFailedError } from "../../../lib/storage/store.ts";
import { sha256Of, tombstone } from "../../storage/sample.ts";
import { eventually } from "../../support/eventually.ts";
import { countCalls, longestTurn } from "../../support/longest_turn.ts";
import { replaceMethod } from "../double.ts";
import { needs } from "../../support/permission.ts";
import { Ring } from "../ring.ts";

const body = new Uint8Array([1]);

function put(item: string): Extract<FileRequest, { type: "PUT" }> {
  const { length: size } = body;
  return { type: "PUT", item, size, sha256: sha256Of(body), contentType: "text/plain", body };
}

/** A driver of a single server, with a store that records how many writes each transaction had. */
class Fixture implements AsyncDisposable {
  readonly batches: number[] = [];
  readonly failures: unknown[] = [];
  readonly bodies = new Map<string, Uint8Array>();
  readonly store = new MemoryStore(undefined, { bodies: this.bodies });
  readonly driver: Driver;

  constructor() {
    const { store } = this;
    const write = store.write.bind(store);
    store.write = (batch) => {
      this.batches.push(batch.length);
      return write(batch);
    };
    const [dialler, members] = [new Dialler(), new MemberList()];
    const peers = new Peers({ dialler, onDistrust: () => {}, refusals: new Refusals() });
    const transfers = new BodyTransfers({
      self: store.id,
      boot: "boot",
      store,
      dialler,
      refusals: new Refusals(),
      members,
    });
    this.driver = new Driver({
      isForVisitors: () => true,
      node: {
        id: store.id,
        address: "127.0.0.1:4043",
        stored: store.load(),
        files: store.summary().digest,
        boot: "boot",
        sha256: (text) => createHash("sha256").update(text).digest("hex"),
      },
      store,
      peers,
      fetcher: new Fetcher(dialler, transfers),
      activity: new Activity(),
      members,
      onStop: () => {},
      onFatal: (error) => this.failures.push(error),
    });
    this.driver.handle({ type: "start" });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.driver.close();
  }
}

Deno.test("Driver stores the writes of one turn in one transaction, and then answers", async () => {
  await using fixture = new Fixture();
  const { driver, batches } = fixture;
  const answers = await Promise.all(Array.from({ length: 100 }, (_, i) => driver.request(put(`${i}`))));
  assertEquals(batches, [100]);
  for (const [i, { answer }] of answers.entries()) {
    assertEquals([answer.item, answer.status], [`${i}`, 201]);
  }
  assertEquals(driver.requestsUnderWay, 0);
});

Deno.test({
  name: "Driver passes on messages that have arrived before it wakes the core late",
  ...needs("net"),
  fn: async () => {
    using listener = Deno.listen({ hostname: "127.0.0.1", port: 0 });
    const [accepted, sender] = await Promise.all([
      listener.accept(),
      Deno.connect({ hostname: "127.0.0.1", port: listener.addr.port }),
    ]);
    // Created after the connection: on a busy machine, its timer could fire while the test connects.
    await using fixture = new Fixture();
    const { driver } = fixture;
    const inputs: string[] = [];
    const handle = driver.handle.bind(driver);
    driver.handle = (input) => {
      inputs.push(input.type);
      handle(input);
    };
    const reading = accepted.read(new Uint8Array(1)).then(() => inputs.push("read"));
    const wake = Promise.withResolvers<void>();
    using _ = replaceMethod(Node.prototype, "step", () => () => {
      wake.resolve();
      return [];
    });
    // Not awaited here: the timer could fire meanwhile, in time.
    const writing = sender.write(body);
    // Blocks the event loop until the timer of the core is late.
    const until = performance.now() + checkIntervalDefaultMs + 2 * lateMsMax;
    while (performance.now() < until);
    await Promise.all([writing, reading, wake.promise]);
    assertEquals(inputs, ["read", "wake"]);
    accepted.close();
    sender.close();
  },
});

Deno.test("Driver stores many writes in short transactions while visitors come", async () => {
  await using fixture = new Fixture();
  const { driver, batches } = fixture;
  const putMany = () => Promise.all(Array.from({ length: 96 }, (_, i) => driver.request(put(`${i}`))));
  // Each write takes half a millisecond.
  const start = Math.ceil(performance.now());
  using _clock = replaceMethod(performance, "now", () => () => batches.reduce((ms, size) => ms + size / 2, start));
  using _visitors = { [Symbol.dispose]: forgetVisitors };
  await putMany();
  noteVisitor();
  await putMany();
  forgetVisitors();
  await putMany();
  assertEquals(batches, [96, 24, 24, 24, 24, 96]);
});

Deno.test("a job waits for the steps of the write queue, and takes none of its own meanwhile", async () => {
  await using fixture = new Fixture();
  const { driver, batches, store } = fixture;
  let stepsLeft = 10;
  store.applyChange = () => --stepsLeft > 0;
  await driver.request(put("a"));
  await driver.writes.finishSteps();
  // The queue writes a batch before each of its steps.
  assertEquals(batches.length, 10);

  stepsLeft = 3;
  await driver.writes.finishSteps();
  assertEquals(stepsLeft, 0);

  stepsLeft = Infinity;
  await driver.request(put("a"));
  await Promise.all([driver.writes.finishSteps(), driver.close()]);
});

Deno.test("Driver stores many writes in transactions of bounded size, in order", async () => {
  await using fixture = new Fixture();
  const { driver, batches, store } = fixture;
  const count = 2 * batchWritesMax + 1;
  await Promise.all(Array.from({ length: count }, (_, i) => driver.request(put(`${i % batchWritesMax}`))));
  assertEquals(batches, [batchWritesMax, batchWritesMax, 1]);
  const stamps = Array.from({ length: batchWritesMax }, (_, i) => store.look(`${i}`)?.stamp ?? "");
  assert((stamps[0] ?? "") > (stamps[1] ?? ""), "the last write is not the newest");
});

Deno.test("Driver stores a change of many files when the last one is in place", async () => {
  await using fixture = new Fixture();
  const { driver, store } = fixture;
  const lists = await Promise.all(["a", "b", "c"].map(async (name) => {
    const bytes = encodeList([{ name, replaces: "", sha256: emptySha256, size: 0 }]);
    const [sha256, size] = [sha256Of(bytes), bytes.length];
    await driver.request({ ...put(stagingFolder + sha256), size, sha256, body: bytes });
    return { sha256, size };
  }));
  let steps = 0;
  const stepsBefore: number[] = [];
  const write = store.write.bind(store);
  store.write = (batch) => {
    if (batch.some(({ listed }) => listed !== undefined)) {
      stepsBefore.push(steps);
      steps = 3;
    }
    return write(batch);
  };
  store.applyChange = () => steps > 0 && --steps > 0;
  const answers = await Promise.all(lists.map((list) => driver.request({ type: "CHANGE", item: changeName, list })));
  assertEquals(answers.map(({ answer }) => answer.status), [200, 200, 200]);
  assertEquals(stepsBefore, [0, 0, 0]);
  assertEquals(["a", "b", "c"].map((name) => store.look(name)?.size), [0, 0, 0]);
});

Deno.test("Driver answers a long change before its first step, and lets the command list its files first", async () => {
  await using fixture = new Fixture();
  const { driver, store } = fixture;
  const body = encodeList(
    Array.from({ length: batchWritesMax + 1 }, (_, index) => ({ name: `${index}`, sha256: emptySha256, size: 0 })),
  );
  const list = { sha256: sha256Of(body), size: body.length };
  await driver.request({ ...put(stagingFolder + list.sha256), ...list, body });
  let [now, steps] = [performance.now(), 0];
  using _ = replaceMethod(performance, "now", () => () => now);
  store.applyChange = () => ++steps < 100;
  const stepsAfter = async (ms: number) => {
    now += ms;
    for (let turn = 0; turn < 3; turn++) await nextTurn();
    return steps;
  };
  const { answer } = await driver.request({ type: "CHANGE", item: changeName, list });
  assertEquals([answer.status, await stepsAfter(0)], [200, 0]);
  // Each page extends the wait, but a long list cannot stop the steps.
  const seen: number[] = [];
  for (let page = 0; page < 6; page++) {
    driver.rememberListed([], driver.filesVersion);
    seen.push(await stepsAfter(90));
  }
  assertEquals(seen, [0, 0, 0, 0, 0, 1]);
  // The clock stands still from here on: other work ends the wait.
  assertEquals((await driver.request(put("other"))).answer.status, 201);
  await driver.writes.whenChangeApplied();
  assertEquals(steps, 100);
});

Deno.test("Driver begins the time limit of a change when the last one is in place", async () => {
  await using fixture = new Fixture();
  const { driver, store } = fixture;
  const bytes = encodeList([{ name: "a", sha256: emptySha256, size: 0 }]);
  const list = { sha256: sha256Of(bytes), size: bytes.length };
  let steps = 20;
  store.applyChange = () => steps > 0 && --steps > 0;
  await driver.request({ ...put(stagingFolder + list.sha256), ...list, body: bytes });
  assert(driver.writes.isApplyingChange);
  const stepsLeft: number[] = [];
  using _ = replaceMethod(Node.prototype, "step", (step) =>
    function (this: Node, input, now) {
      if (input.type === "request") stepsLeft.push(steps);
      return step.call(this, input, now);
    });
  const { answer } = await driver.request({ type: "CHANGE", item: changeName, list });
  assertEquals([answer.status, stepsLeft], [200, [0]]);
});

Deno.test("Driver answers a write when the disk has synced it, and not before", async () => {
  await using fixture = new Fixture();
  const { driver, store } = fixture;
  const [begun, synced] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
  store.sync = () => {
    begun.resolve();
    return synced.promise;
  };
  let status = 0;
  const answered = driver.request(put("a")).then(({ answer }) => {
    status = answer.status;
  });
  await begun.promise;
  assert(store.look("a") !== undefined, "it is synced before it is written");
  assertEquals([status, driver.requestsUnderWay], [0, 1]);
  synced.resolve();
  await answered;
  assertEquals(status, 201);
});

Deno.test("Driver writes records that arrive during a disk sync in the next transaction", async () => {
  await using fixture = new Fixture();
  const { driver, batches, store } = fixture;
  const [begun, synced] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
  store.sync = () => {
    begun.resolve();
    return synced.promise;
  };
  const first = driver.request(put("first"));
  await begun.promise;
  const others = Array.from({ length: 10 }, (_, i) => driver.request(put(`${i}`)));
  assertEquals(batches, [1]);
  synced.resolve();
  await Promise.all([first, ...others]);
  assertEquals(batches, [1, 10]);
});

Deno.test("Driver stops the server when the disk cannot sync a write", async () => {
  await using fixture = new Fixture();
  const { driver, failures, store } = fixture;
  store.sync = () => Promise.reject(new StoreFailedError("Cannot sync: input/output error"));
  const { answer } = await driver.request(put("a"));
  assertEquals([answer.status, failures.length], [504, 1]);
});

Deno.test("Driver opens the body of a GET at once, before the next request can delete it", async () => {
  await using fixture = new Fixture();
  const { driver } = fixture;
  await driver.request(put("a"));
  const got = driver.request({ type: "GET", item: "a" });
  const deleted = driver.request({ type: "DELETE", item: "a" });
  const { answer, body: reader } = await got;
  assertEquals((await deleted).answer.status, 200);
  assertEquals([answer.status, reader?.bytes], [200, body]);
  reader?.close();
});

Deno.test("Driver stops the server only once when the store fails, and answers all requests", async () => {
  await using fixture = new Fixture();
  const { driver, failures, store } = fixture;
  store.write = () => {
    throw new StoreFailedError("Cannot write a batch: input/output error");
  };
  const answers = await Promise.all([driver.request(put("a")), driver.request(put("b"))]);
  assertEquals(failures.length, 1);
  for (const { answer } of answers) assert(answer.status >= 500, `answered ${answer.status}`);
  const { answer } = await driver.request({ type: "GET", item: "a" });
  assert(answer.status >= 500, `answered ${answer.status} when it had been closed`);
});

Deno.test("Driver gets a missing body from the ring, and answers with it", async () => {
  await using fixture = new Fixture();
  const { driver, store } = fixture;
  await driver.request(put("a"));
  const openBody = store.openBody.bind(store);
  let opened = 0;
  store.openBody = (sha256) => opened++ === 0 ? undefined : openBody(sha256);
  const { answer, body: reader } = await driver.request({ type: "GET", item: "a" });
  assertEquals([answer.status, reader?.bytes, opened], [200, body, 2]);
  reader?.close();
});

Deno.test("Driver asks the ring only once for a missing body, and then answers 503", async () => {
  await using fixture = new Fixture();
  const { driver, store } = fixture;
  await driver.request(put("a"));
  let opened = 0;
  store.openBody = () => (opened++, undefined);
  const { answer } = await driver.request({ type: "GET", item: "a" });
  assertEquals([answer.status, opened], [503, 2]);
  assertEquals(
    answer.error,
    'The content of "a" is missing on this server, and no other server has sent it; try again later',
  );
  assertEquals(driver.requestsUnderWay, 0);
});

Deno.test("Driver drops tombstones, and returns their number", async () => {
  await using fixture = new Fixture();
  const { driver, store } = fixture;
  for (const item of ["a", "b", "c"]) await driver.request(put(item));
  for (const item of ["a", "b"]) await driver.request({ type: "DELETE", item });
  assertEquals(await driver.collect(), { type: "GC", status: 200, dropped: 2 });
  assertEquals(store.scan({ limit: 9, tombstones: true }).map(({ name }) => name), ["c"]);
  assertEquals(driver.requestsUnderWay, 0);
});

Deno.test("Driver drops each page of tombstones in a turn of its own", async () => {
  await using fixture = new Fixture();
  const { driver, store } = fixture;
  store.write(Array.from({ length: 5 * collectRecordsMax }, (_, i) => tombstone(`${i}`, 1)));
  await driver.repair([]);
  const longest = await longestTurn((step) => {
    countCalls(store, "collect", step);
    return driver.collect();
  });
  assertEquals([longest, store.scan({ limit: 1, tombstones: true })], [1, []]);
});

Deno.test("Driver returns which of the damaged files are lost", async () => {
  await using fixture = new Fixture();
  const { driver, bodies } = fixture;
  await driver.request(put("a"));
  assertEquals(await driver.repair([]), []);
  assertEquals(await driver.repair(["a"]), []);
  bodies.clear();
  assertEquals(await driver.repair(["a"]), ["a"]);
});

Deno.test("close() answers all waiting requests", async () => {
  await using fixture = new Fixture();
  const { driver, store } = fixture;
  await driver.request(put("a"));
  // The store closes the driver during the look-up, so there is no answer.
  store.look = () => {
    driver.close();
    return undefined;
  };
  assertEquals(await driver.repair(["a"]), undefined);
  assertEquals(await driver.repair(["a"]), undefined);
  assertEquals((await driver.collect()).status, 504);
});

Deno.test("Driver compares the list of a change as soon as it has the list", async () => {
  await using fixture = new Fixture();
  const { driver, store } = fixture;
  const compared: string[] = [];
  const look = store.look.bind(store);
  store.look = (name) => {
    if (!name.startsWith("_ring/")) compared.push(name);
    return look(name);
  };
  const stage = async (name: string, contentType: string) => {
    const body = encodeList([{ name, replaces: "", sha256: emptySha256, size: 0 }]);
    const list = { sha256: sha256Of(body), size: body.length };
    const item = stagingFolder + list.sha256;
    await driver.request({ type: "PUT", item, ...list, contentType, body });
    return list;
  };
  await stage("of a preview", "application/octet-stream");
  await stage("of a change", changeListType);
  await eventually(() => compared.length > 0);
  assertEquals(compared, ["of a change"]);
  // On a busy machine, the comparison yields before it ends.
  for (let turn = 0; turn < 3; turn++) await nextTurn();
});

Deno.test(
  "a search for an invalid name is answered at once, and is not sent to other servers",
  needs("net", "read", "write", "env"),
  async () => {
    const drivers = new Set<Driver>();
    using _ = replaceMethod(Driver.prototype, "handle", (handle) =>
      function (this: Driver, input) {
        drivers.add(this);
        handle.call(this, input);
      });
    await using _ring = await Ring.start({ size: 2 });
    // WebDAV asks for the first name when it looks for the properties of the root folder.
    const items = ["_ring/properties/", "missing"];
    const answers = await Promise.all(
      [...drivers].flatMap((one) => items.map((item) => one.request({ type: "GET", item }))),
    );
    assertEquals(answers.map(({ answer }) => answer.status), [404, 404, 404, 404]);
  },
);

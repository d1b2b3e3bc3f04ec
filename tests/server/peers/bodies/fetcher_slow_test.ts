import { assert, assertEquals, assertRejects } from "@std/assert";
import { FrameConnection } from "../../../../lib/protocol/wire/connection.ts";
import { encodeAnswer, encodeMessage } from "../../../../lib/protocol/wire/messages.ts";
import { type FileRecord, inlineBytesMax } from "../../../../lib/ring/file_record.ts";
import type { Member } from "../../../../lib/ring/membership/member.ts";
import { BodyTransfers } from "../../../../lib/server/peers/bodies/body_transfers.ts";
import { type Fetched, Fetcher } from "../../../../lib/server/peers/bodies/fetcher.ts";
import { GrowingBody } from "../../../../lib/server/peers/bodies/growing_body.ts";
import { Dialler } from "../../../../lib/server/peers/dialler.ts";
import { peerIdleMs } from "../../../../lib/server/peers/peers.ts";
import { Refusals } from "../../../../lib/status/traffic/activity.ts";
import { MemoryStore } from "../../../../lib/storage/memory/memory_store.ts";
import { memberMessages } from "../../../protocol/sample.ts";
import { bytesOf, sha256Of, stampAt } from "../../../storage/sample.ts";
import { eventually } from "../../../support/eventually.ts";
import { needs } from "../../../support/permission.ts";
import { replaceMethod } from "../../double.ts";
import { FakeSource, fetchAnswer, type SourceConnection } from "../../fake_source.ts";
import { membersWith } from "../fake_members.ts";

const net = needs("net");

/** A file: its record, and its body. */
interface File {
  readonly record: FileRecord;
  readonly body: Uint8Array;
}

/** `count` different files of `size` bytes. */
function filesOf(count: number, bytes = 1000): File[] {
  return Array.from({ length: count }, (_, index) => {
    const body = bytesOf(bytes, index);
    const record = {
      name: `file-${index}`,
      stamp: stampAt(index + 1),
      sha256: sha256Of(body),
      size: body.length,
      contentType: "",
    };
    return { record, body };
  });
}

function bodiesOf(files: readonly File[]): ReadonlyMap<string, Uint8Array> {
  return new Map(files.map(({ record, body }) => [record.sha256, body]));
}

/** How long a test waits for a fetch, in milliseconds. */
const deadlineMs = 20_000;

/** The server that has sent an upload round the ring. */
const uploader: Member = { id: "a".repeat(32), incarnation: 1, status: "alive", address: "127.0.0.1:1", position: "8" };

/** A fetcher, and the store for large bodies. */
function startFetcher() {
  const store = new MemoryStore();
  const dialler = new Dialler();
  const transfers = new BodyTransfers({
    self: store.id,
    boot: "boot",
    store,
    dialler,
    refusals: new Refusals(),
    members: membersWith(() => [uploader]),
  });
  const fetcher = new Fetcher(dialler, transfers);
  const late = Promise.withResolvers<never>();
  const timer = setTimeout(() => late.reject(new Error("Nothing is fetched")), deadlineMs);
  const fetchAll = (files: readonly File[], sources: readonly FakeSource[]) => {
    const addresses = sources.map(({ address }) => address);
    const fetches = files.map(({ record }) => fetcher.fetch({ record, sources: addresses }));
    return Promise.race([Promise.all(fetches), late.promise]);
  };
  return {
    fetcher,
    transfers,
    store,
    fetchAll,
    [Symbol.dispose]: () => {
      clearTimeout(timer);
      fetcher.close();
      transfers.close();
    },
  };
}

function assertFetched(fetched: readonly Fetched[], files: readonly File[]): void {
  assertEquals(fetched, files.map(({ body }) => ({ ok: true, body })));
}

Deno.test({
  name: "Fetcher requests many small bodies on one connection before the first has arrived",
  ...net,
  fn: async () => {
    const files = filesOf(200);
    await using source = new FakeSource(bodiesOf(files), async (connection) => {
      const asked: string[] = [];
      while (asked.length < files.length) asked.push(await connection.nextFetch() ?? "");
      for (const sha256 of asked) await connection.answer(sha256);
      await connection.answerAll();
    });
    using started = startFetcher();
    assertFetched(await started.fetchAll(files, [source]), files);
    const again = files.slice(0, 3);
    assertFetched(await started.fetchAll(again, [source]), again);
    assertEquals(source.connections, 1);
  },
});

Deno.test({
  name: "Fetcher asks the next source only for the small bodies that the first does not have",
  ...net,
  fn: async () => {
    const files = filesOf(9);
    const some = files.filter((_, index) => index % 3 === 0);
    const others = files.filter((_, index) => index % 3 !== 0);
    await using first = new FakeSource(bodiesOf(some));
    await using second = new FakeSource(bodiesOf(others));
    using started = startFetcher();
    assertFetched(await started.fetchAll(files, [first, second]), files);
    assertEquals([first.connections, second.connections], [1, 1]);
    assertEquals(await started.fetchAll(others, [first]), others.map(() => ({ ok: false })));
  },
});

const other = bytesOf(1000, 12345);

const large = bytesOf(300_000);

Deno.test({
  name: "Fetcher opens a body at another server, which can be read as a whole and in parts, and does not store it",
  ...net,
  fn: async () => {
    for (const [file] of [filesOf(1), filesOf(1, large.length)]) {
      assert(file !== undefined);
      await using without = new FakeSource(new Map());
      await using source = new FakeSource(bodiesOf([file]));
      using started = startFetcher();
      const sources = [without.address, source.address];
      const body = await started.fetcher.open({ record: file.record, sources });
      assert(body !== undefined);
      assertEquals(body.size, file.body.length);
      assertEquals(await bytesIn(body.chunks()), file.body);
      for (const [start, end] of [[10, 20], [0, 0], [5, file.body.length], [0, 999]] as const) {
        assertEquals(await bytesIn(body.chunks({ start, end })), file.body.slice(start, end));
      }
      body.close();
      assertEquals(started.store.hasBody(file.record.sha256), false);
    }
  },
});

Deno.test({
  name: "a body from another server ends with an error if its hash is wrong, or its source fails",
  ...net,
  fn: async () => {
    const [file] = filesOf(1, large.length);
    assert(file !== undefined);
    const wrong = file.body.map((byte, index) => index === 7 ? byte ^ 1 : byte);
    for (const sent of [wrong, file.body.subarray(1)]) {
      await using source = new FakeSource(new Map(), async (connection) => {
        const sha256 = await connection.nextFetch() ?? "";
        await connection.send(fetchAnswer(sha256, file.body), sent);
        await connection.close();
      });
      using started = startFetcher();
      const elsewhere = { record: file.record, sources: [source.address] };
      const body = await started.fetcher.open(elsewhere);
      assert(body !== undefined);
      let count = 0;
      await assertRejects(async () => {
        for await (const chunk of body.chunks()) count += chunk.length;
      });
      assert(count < file.body.length);
    }
  },
});

async function bytesIn(chunks: AsyncIterable<Uint8Array>): Promise<Uint8Array> {
  const pieces = await Array.fromAsync(chunks);
  return new Uint8Array(await new Blob(pieces as BlobPart[]).arrayBuffer());
}

/** Disables the time limit for answers, so that a fault must be detected in another way. */
function withoutSilence(): Disposable {
  return replaceMethod(FrameConnection.prototype, "expectAnswer", () => () => {});
}

/** Faults of a source: each happens when the body `sha256` is requested, after one correct answer. */
const faults: readonly {
  readonly name: string;
  readonly fault: (connection: SourceConnection, sha256: string) => Promise<void>;
}[] = [
  { name: "closes the connection", fault: (connection) => connection.close() },
  {
    name: "sends a body with another hash",
    fault: (connection, sha256) => connection.send(fetchAnswer(sha256, other), other),
  },
  {
    name: "sends a body of another size",
    fault: (connection, sha256) => {
      const longer = bytesOf(1001);
      return connection.send(fetchAnswer(sha256, longer), longer);
    },
  },
  {
    name: "answers for another hash",
    fault: (connection) => connection.send(fetchAnswer(sha256Of(other), other), other),
  },
  {
    name: "answers 404 for another hash",
    fault: (connection) => connection.send(encodeAnswer({ type: "FETCH", status: 404, sha256: sha256Of(other) })),
  },
  {
    name: "answers with an error",
    fault: (connection) => connection.send(encodeAnswer({ type: "ERROR", status: 400, error: "No." })),
  },
  {
    name: "sends a message instead of an answer",
    fault: (connection) => {
      const [message] = memberMessages;
      assert(message !== undefined);
      return connection.send(encodeMessage(message).head);
    },
  },
  { name: "sends an invalid frame", fault: (connection) => connection.send(new Uint8Array(4)) },
  {
    name: "stops in the middle of a body",
    fault: async (connection, sha256) => {
      await connection.send(fetchAnswer(sha256, other), other.subarray(1));
      await connection.close();
    },
  },
];

for (const { name, fault } of faults) {
  Deno.test({
    name: `Fetcher asks the next source for all pending bodies when one ${name}`,
    ...net,
    fn: async () => {
      using _ = withoutSilence();
      const files = filesOf(20);
      await using bad = new FakeSource(bodiesOf(files), async (connection) => {
        await connection.answer(await connection.nextFetch() ?? "");
        await fault(connection, await connection.nextFetch() ?? "");
        await connection.untilClosed();
      });
      await using good = new FakeSource(bodiesOf(files));
      using started = startFetcher();
      assertFetched(await started.fetchAll(files, [bad, good]), files);
      assertEquals(good.connections, 1);
      assert(bad.connections <= 2, `${bad.connections} connections to a source that is bad`);
    },
  });
}

Deno.test({
  name: "Fetcher asks the next source if it cannot connect to one",
  ...net,
  fn: async () => {
    const files = filesOf(20);
    const gone = new FakeSource(new Map());
    await gone[Symbol.asyncDispose]();
    await using good = new FakeSource(bodiesOf(files));
    using started = startFetcher();
    assertFetched(await started.fetchAll(files, [gone, good]), files);
  },
});

Deno.test({
  name: "Fetcher asks the next source if one stops answering",
  ...net,
  fn: async () => {
    const files = filesOf(5);
    await using good = new FakeSource(bodiesOf(files));
    using started = startFetcher();
    await Promise.all([0, 2].map(async (answers) => {
      await using mute = new FakeSource(bodiesOf(files), async (connection) => {
        for (let i = 0; i < answers; i++) {
          await connection.answer(await connection.nextFetch() ?? "");
        }
        await connection.untilClosed();
      });
      assertFetched(await started.fetchAll(files, [mute, good]), files);
      assertEquals(mute.connections, 1);
    }));
  },
});

Deno.test({
  name: "Fetcher asks again on a new connection when a source has closed the one that was idle",
  ...net,
  fn: async () => {
    for (const bytes of [1000, inlineBytesMax + 1]) {
      const files = filesOf(3, bytes);
      const bodies = bodiesOf(files);
      await using source = new FakeSource(bodies, async (connection, number) => {
        if (number > 1) return await connection.answerAll();
        await connection.answer(await connection.nextFetch() ?? "");
        // Ignores a request, as if the source had closed the connection just before.
        await connection.nextFetch();
        await connection.close();
      });
      using started = startFetcher();
      const [first, ...rest] = files;
      assert(first !== undefined);
      for (const fetched of await started.fetchAll([first], [source])) assert(fetched.ok);
      for (const fetched of await started.fetchAll(rest, [source])) assert(fetched.ok);
      assert(source.connections > 1);
    }
  },
});

/** Sends a large body up to byte `end`, and closes the connection. */
async function breakOff(connection: SourceConnection, { body }: File, end: number): Promise<void> {
  const sha256 = await connection.nextFetch() ?? "";
  await connection.send(fetchAnswer(sha256, body), body.subarray(0, end));
  await connection.close();
}

Deno.test({
  name: "Fetcher resumes an interrupted transfer of a large body at another source",
  ...net,
  fn: async () => {
    const [file] = filesOf(1, large.length);
    assert(file !== undefined);
    let offset = 0;
    await using first = new FakeSource(new Map(), (connection) => breakOff(connection, file, 200_000));
    await using second = new FakeSource(bodiesOf([file]), async (connection) => {
      const sha256 = await connection.nextFetch() ?? "";
      offset = connection.offset;
      await connection.answerRest(sha256);
      await connection.untilClosed();
    });
    using started = startFetcher();
    assertEquals(await started.fetchAll([file], [first, second]), [{ ok: true }]);
    assertEquals(offset, 200_000);
    assert(started.store.hasBody(file.record.sha256));
  },
});

Deno.test({
  name: "Fetcher asks the same source for the rest of a large body if there is no other",
  ...net,
  fn: async () => {
    const [file] = filesOf(1, large.length);
    assert(file !== undefined);
    const offsets: number[] = [];
    await using source = new FakeSource(bodiesOf([file]), async (connection, number) => {
      if (number === 1) return await breakOff(connection, file, 200_000);
      const sha256 = await connection.nextFetch() ?? "";
      offsets.push(connection.offset);
      await connection.answerRest(sha256);
      await connection.untilClosed();
    });
    using started = startFetcher();
    assertEquals(await started.fetchAll([file], [source]), [{ ok: true }]);
    assertEquals(offsets, [200_000]);
  },
});

Deno.test({
  name: "Fetcher requests the whole of a large body if the first part came from another one",
  ...net,
  fn: async () => {
    const [file, other] = filesOf(2, large.length);
    assert(file !== undefined && other !== undefined);
    const offsets: number[] = [];
    await using wrong = new FakeSource(new Map(), (connection) => breakOff(connection, other, 200_000));
    await using good = new FakeSource(bodiesOf([file]), async (connection) => {
      for (let sha256 = await connection.nextFetch(); sha256 !== undefined;) {
        offsets.push(connection.offset);
        await connection.answerRest(sha256);
        sha256 = await connection.nextFetch();
      }
    });
    using started = startFetcher();
    assertEquals(await started.fetchAll([file], [wrong, good]), [{ ok: true }]);
    assertEquals(offsets, [200_000, 0]);
  },
});

Deno.test({
  name: "Fetcher stops asking a source that has a damaged body",
  ...net,
  fn: async () => {
    const [file] = filesOf(1, large.length);
    assert(file !== undefined);
    const damaged = { ...file, body: file.body.map((byte, at) => at === 7 ? byte ^ 1 : byte) };
    const offsets: number[] = [];
    await using source = new FakeSource(new Map([[file.record.sha256, damaged.body]]), async (connection) => {
      const sha256 = await connection.nextFetch() ?? "";
      const { offset } = connection;
      offsets.push(offset);
      if (offset > 0) return await connection.answerRest(sha256);
      // A source that reads the whole body notices the damage before its end.
      await connection.send(fetchAnswer(sha256, damaged.body), damaged.body.subarray(0, 200_000));
      await connection.close();
    });
    using started = startFetcher();
    assertEquals(await started.fetchAll([file], [source]), [{ ok: false }]);
    assertEquals(offsets, [0, 200_000, 0]);
  },
});

Deno.test({
  name: "Fetcher gets the rest of an interrupted upload",
  ...net,
  fn: async () => {
    const [file] = filesOf(1, large.length);
    assert(file !== undefined);
    let offset = 0;
    await using source = new FakeSource(bodiesOf([file]), async (connection) => {
      const sha256 = await connection.nextFetch() ?? "";
      offset = connection.offset;
      await connection.answerRest(sha256);
      await connection.untilClosed();
    });
    using started = startFetcher();
    const { transfers, fetcher } = started;
    const broken = async function* () {
      yield file.body.subarray(0, 123_456);
      await Promise.reject(new Error("broken"));
    };
    const upload = { name: "upload", size: file.body.length, visited: [uploader.id] };
    await assertRejects(() => transfers.receive(broken(), upload), Error, "broken");
    const task = { record: file.record, sources: [source.address], upload: "upload" };
    assertEquals(await fetcher.fetch(task), { ok: true });
    assertEquals(offset, 123_456);
  },
});

Deno.test({
  name: "Fetcher uses separate connections for large bodies, so that small ones do not wait",
  ...net,
  fn: async () => {
    const [last, ...large] = filesOf(4, inlineBytesMax + 1);
    assert(last !== undefined);
    const small = filesOf(10);
    const released = Promise.withResolvers<void>();
    await using source = new FakeSource(bodiesOf([last, ...large, ...small]), async (connection) => {
      for (let sha256 = await connection.nextFetch(); sha256 !== undefined;) {
        if (large.some(({ record }) => record.sha256 === sha256)) await released.promise;
        await connection.answer(sha256);
        sha256 = await connection.nextFetch();
      }
    });
    using started = startFetcher();
    const fetching = started.fetchAll(large, [source]);
    await eventually(() => source.connections === large.length, { what: "the connections" });
    assertFetched(await started.fetchAll(small, [source]), small);
    released.resolve();
    assertEquals(await fetching, large.map(() => ({ ok: true })));
    for (const { record } of large) assert(started.store.hasBody(record.sha256));
    assertEquals(source.connections, large.length + 1);
    assertEquals(await started.fetchAll([last], [source]), [{ ok: true }]);
    assertEquals(source.connections, large.length + 1, "a connection is there for the next body");
  },
});

Deno.test({
  name: "Fetcher.sweep() closes a connection for small bodies once it has been idle for long",
  ...net,
  fn: async () => {
    const files = filesOf(2);
    let ended = false;
    await using source = new FakeSource(bodiesOf(files), async (connection) => {
      await connection.answerAll();
      ended = true;
    });
    using started = startFetcher();
    await started.fetchAll(files, [source]);
    started.fetcher.sweep();
    await started.fetchAll(files, [source]);
    assertEquals(source.connections, 1);
    {
      using _ = replaceMethod(performance, "now", (now) => () => now.call(performance) + peerIdleMs + 1000);
      started.fetcher.sweep();
    }
    await eventually(() => ended, { what: "the connection to end" });
    assertFetched(await started.fetchAll(files, [source]), files);
    assertEquals(source.connections, 2);
  },
});

Deno.test({
  name: "Fetcher.close() ends all fetches, and starts no more",
  ...net,
  fn: async () => {
    using _ = withoutSilence();
    const files = filesOf(5);
    await using source = new FakeSource(bodiesOf(files), (connection) => connection.untilClosed());
    using started = startFetcher();
    const connecting = started.fetchAll(files, [source]);
    await eventually(() => source.connections === 1, { what: "the connection" });
    started.fetcher.close();
    const nothing = files.map(() => ({ ok: false }));
    assertEquals(await connecting, nothing);
    assertEquals(await started.fetchAll(files, [source]), nothing);
    assertEquals(source.connections, 1);
  },
});

Deno.test({
  name: "a cancelled fetch of a large body closes its connection, and the next one asks only for the rest",
  ...net,
  fn: async () => {
    const [file] = filesOf(1, 1_000_000);
    assert(file !== undefined);
    const { record, body } = file;
    const offsets: number[] = [];
    await using source = new FakeSource(bodiesOf([file]), async (connection, number) => {
      await connection.nextFetch();
      offsets.push(connection.offset);
      if (number > 1) await connection.answerRest(record.sha256);
      else await connection.send(fetchAnswer(record.sha256, body), body.subarray(0, body.length / 2));
      await connection.untilClosed();
    });
    using started = startFetcher();
    const cancel = new AbortController();
    const bodies: GrowingBody[] = [];
    using _ = replaceMethod(GrowingBody.prototype, "add", (add) =>
      function (this: GrowingBody, chunks) {
        bodies.push(this);
        return add.call(this, chunks);
      });
    const cancelled = started.fetcher.fetch({ record, sources: [source.address], signal: cancel.signal });
    await eventually(() => bodies[0]?.size === body.length / 2);
    cancel.abort();
    assertEquals(await cancelled, { ok: false });
    assertEquals(await started.fetchAll([file], [source]), [{ ok: true }]);
    assertEquals(offsets, [0, body.length / 2]);
  },
});

Deno.test({
  name: "if the fetch of a small body is cancelled, those behind it go on at once on a new connection",
  ...net,
  fn: async () => {
    const [first, ...others] = filesOf(3);
    assert(first !== undefined);
    const cancel = new AbortController();
    await using source = new FakeSource(bodiesOf([first, ...others]), async (connection, number) => {
      if (number > 1) return await connection.answerAll();
      await connection.nextFetch();
      cancel.abort();
      await connection.untilClosed();
    });
    using started = startFetcher();
    const cancelled = started.fetcher.fetch({ record: first.record, sources: [source.address], signal: cancel.signal });
    assertFetched(await started.fetchAll(others, [source]), others);
    assertEquals(await cancelled, { ok: false });
  },
});

import { assert, assertEquals, assertRejects } from "@std/assert";
import { ConnectionError, gatherMs, sendHighWaterBytes } from "../../../lib/protocol/wire/connection.ts";
import { encodeFrame, sendQueueBytesMax } from "../../../lib/protocol/wire/frame.ts";
import { ProtocolError } from "../../../lib/protocol/wire/protocol_error.ts";
import { bytesOf } from "../bytes.ts";
import { connect, inChunks, isSettled } from "./connection_fixture.ts";

Deno.test("FrameConnection.send() writes the frames of one turn together", async () => {
  const { a, b, near } = connect();
  const frames = [1, 2, 3].map((n) => encodeFrame({ n }));
  for (const frame of frames) a.send(frame);
  await a.flush();
  assertEquals(near.writes, [frames.reduce((sum, frame) => sum + frame.length, 0)]);
  for (const n of [1, 2, 3]) assertEquals((await b.receive())?.value, { n });
  a.close();
  b.close();
});

Deno.test("FrameConnection.send() does not wait for the end of a long turn", async () => {
  const { a, b, near } = connect();
  const frames = [1, 2, 3].map((n) => encodeFrame({ n }));
  const [first, second, third] = frames;
  assert(first !== undefined && second !== undefined && third !== undefined);
  a.send(first);
  await a.flush();
  a.send(second);
  const began = performance.now();
  while (performance.now() - began <= gatherMs) continue;
  a.send(third);
  // Runs the microtasks, which belong to the same turn of the event loop.
  for (let step = 0; step < 10; step++) await Promise.resolve();
  assertEquals(near.writes, [first.length, second.length + third.length]);
  for (const n of [1, 2, 3]) assertEquals((await b.receive())?.value, { n });
  a.close();
  b.close();
});

Deno.test("FrameConnection.sendLater() writes a message together with the next one, in order", async () => {
  const { a, b, near } = connect();
  const frames = [1, 2, 3].map((n) => encodeFrame({ n }));
  const [first, second, third] = frames;
  assert(first !== undefined && second !== undefined && third !== undefined);
  {
    // On a busy machine, the short timer would be due before the next line.
    const { setTimeout } = globalThis;
    using _ = { [Symbol.dispose]: () => void Object.assign(globalThis, { setTimeout }) };
    Object.assign(globalThis, { setTimeout: (act: () => void) => setTimeout(act, 600_000) });
    a.sendLater(() => [first]);
  }
  await new Promise((resolve) => setImmediate(resolve));
  await new Promise((resolve) => setImmediate(resolve));
  assertEquals(near.writes, []);
  a.send(second);
  a.sendLater(() => [third]);
  await a.flush();
  assertEquals(near.writes, [frames.reduce((sum, frame) => sum + frame.length, 0)]);
  for (const n of [1, 2, 3]) assertEquals((await b.receive())?.value, { n });
  a.close();
  b.close();
});

Deno.test("FrameConnection.sendLater() writes a message after a short time if no other one follows", async () => {
  const { a, b } = connect();
  a.sendLater(() => [encodeFrame({ n: 1 })]);
  assertEquals((await b.receive())?.value, { n: 1 });
  a.close();
  b.close();
});

Deno.test("FrameConnection.close() discards the messages of sendLater()", async () => {
  const { a, b, near } = connect();
  a.sendLater(() => [encodeFrame({ n: 1 })]);
  a.close();
  await assertRejects(() => a.flush(), ConnectionError);
  assertEquals(near.writes, []);
  b.close();
});

Deno.test("FrameConnection sends all bytes over a stream that accepts only a few at a time", async () => {
  const { a, b } = connect({ writeBytesMax: 3, capacity: 10 });
  a.send(encodeFrame({ size: 5 }), bytesOf("hello"));
  a.send(encodeFrame({ size: 6 }));
  a.sendBody(6, inChunks("wo", "", "rld!"));
  a.send(encodeFrame({ last: true }));
  await b.receive();
  assertEquals(await b.readBody(5), bytesOf("hello"));
  await b.receive();
  assertEquals(await b.readBody(6), bytesOf("world!"));
  assertEquals(await b.receive(), { value: { last: true }, size: undefined });
  await a.flush();
  a.close();
  b.close();
});

Deno.test("FrameConnection.send() resolves only when the queue is below the high-water mark", async () => {
  const { a, b } = connect({ capacity: 64 * 1024 });
  const frame = encodeFrame({ a: "x".repeat(100_000) });
  const waits: Promise<void>[] = [];
  for (let sent = 0; sent <= sendHighWaterBytes; sent += frame.length) waits.push(a.send(frame));
  const last = waits.pop();
  assert(last !== undefined);
  await Promise.all(waits);
  assert(!await isSettled(last));
  await b.receive();
  await b.receive();
  await last;
  a.close();
  b.close();
});

Deno.test("FrameConnection closes the connection if the other side does not read, and the queue is full", async () => {
  const { a, b } = connect({ capacity: 10 });
  const frame = new Uint8Array(1 << 20);
  const waiting = a.receive();
  const first = a.send(frame);
  for (let sent = frame.length; sent < sendQueueBytesMax; sent += frame.length) a.send(frame);
  assert(!a.closed);
  await assertRejects(() => a.send(frame), ConnectionError, "at most 8388608 may be");
  assert(a.closed);
  await assertRejects(() => first, ConnectionError);
  await assertRejects(() => a.flush(), ConnectionError);
  await assertRejects(() => waiting, ConnectionError);
  b.close();
});

Deno.test("FrameConnection.sendBody() reads its source only as fast as the other side receives", async () => {
  const { a, b } = connect({ capacity: 8 });
  let chunksRead = 0;
  async function* source() {
    for (; chunksRead < 100; chunksRead++) yield await Promise.resolve(bytesOf("12345678"));
  }
  a.send(encodeFrame({ size: 800 }));
  const sent = a.sendBody(800, source());
  await b.receive();
  const chunks = b.body();
  await chunks.next();
  assert(!await isSettled(sent));
  assert(chunksRead < 5, `${chunksRead} chunks were read`);
  await chunks.return();
  await b.skipBody();
  await sent;
  assertEquals(chunksRead, 100);
  a.close();
  b.close();
});

Deno.test("FrameConnection.sendBody() closes the connection if the source has another size", async () => {
  for (const [size, text] of [[5, "four"], [3, "four"], [0, "x"]] as const) {
    const { a, b } = connect();
    a.send(encodeFrame({ size }));
    await assertRejects(() => a.sendBody(size, inChunks(text)), ConnectionError, "Cannot send");
    assert(a.closed);
    await assertRejects(() => a.receive(), ConnectionError, "Cannot send a body");
    b.close();
  }
});

Deno.test("FrameConnection.sendBody() fails if its source fails, and so do the bodies queued after it", async () => {
  const { a, b } = connect();
  const cause = new Error("the disk is gone");
  async function* source() {
    yield await Promise.resolve(bytesOf("ab"));
    throw cause;
  }
  a.send(encodeFrame({ size: 10 }));
  const first = a.sendBody(10, source());
  const second = a.sendBody(1, inChunks("x"));
  const error = await assertRejects(() => first, ConnectionError, "the disk is gone");
  assertEquals(error.cause, cause);
  await assertRejects(() => second, ConnectionError);
  await b.receive();
  await assertRejects(() => b.readBody(10), ProtocolError, "8 bytes before its end");
  b.close();
});

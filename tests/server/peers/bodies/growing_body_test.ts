import { setImmediate } from "node:timers";
import { assertEquals, assertRejects } from "@std/assert";
import { GrowingBody } from "../../../../lib/server/peers/bodies/growing_body.ts";
import { MemoryStore } from "../../../../lib/storage/memory/memory_store.ts";
import { BodyDamagedError, StoreFullError } from "../../../../lib/storage/store.ts";
import { bytesOf, sha256Of } from "../../../storage/sample.ts";
import fc from "../../../support/property.ts";
import { replaceMethod } from "../../double.ts";

const whole = bytesOf(1000);

/** Some chunks of a body. Then the source fails, unless the body is complete. */
async function* chunks(start: number, end: number): AsyncGenerator<Uint8Array> {
  for (let at = start; at < end; at += 100) yield whole.slice(at, Math.min(end, at + 100));
  if (end < whole.length) throw new Error("broken");
}

async function read(body: GrowingBody, slow: () => Promise<void> = async () => {}) {
  const pieces: Uint8Array[] = [];
  for await (const chunk of body.chunks()) {
    pieces.push(chunk);
    await slow();
  }
  return new Uint8Array(await new Blob(pieces as BlobPart[]).arrayBuffer());
}

Deno.test("a GrowingBody keeps the received part when its source fails, and gets the rest from another source", async () => {
  const body = new GrowingBody(new MemoryStore(), { isRead: true });
  const reading = read(body);
  await assertRejects(() => body.add(chunks(0, 250)), Error, "broken");
  assertEquals([body.size, body.isOver], [250, false]);
  await body.add(chunks(250, 1000));
  assertEquals(await body.commit(), { sha256: sha256Of(whole), size: 1000 });
  assertEquals(body.isOver, true);
  assertEquals(await reading, whole, "its reader does not notice");
});

Deno.test("even a slow reader of a GrowingBody gets the whole body", async () => {
  const pause = (turns: number) => async () => {
    for (let turn = 0; turn < turns; turn++) await new Promise((resolve) => setImmediate(resolve));
  };
  const delays = fc.array(fc.nat({ max: 3 }), { minLength: 1, maxLength: 10 });
  await fc.assert(
    fc.asyncProperty(delays, delays, fc.nat({ max: 12 }), async (ins, outs, late) => {
      // The reader is slower than the source from the beginning.
      using _ = replaceMethod(
        globalThis,
        "setTimeout",
        (original) => Object.assign((run: () => void) => original(run, 0), original),
      );
      const body = new GrowingBody(new MemoryStore(), { isRead: true });
      let [came, went] = [0, 0];
      const source = async function* () {
        for await (const chunk of chunks(0, 1000)) {
          await pause(ins[came++ % ins.length] ?? 0)();
          yield chunk;
        }
      };
      const added = body.add(source()).then(() => body.commit());
      await pause(late)();
      assertEquals(await read(body, () => pause(outs[went++ % outs.length] ?? 0)()), whole);
      await added;
    }),
    { numRuns: 200 },
  );
});

Deno.test("the reader of a GrowingBody that is aborted gets an error", async () => {
  const body = new GrowingBody(new MemoryStore(), { isRead: true });
  const reading = assertRejects(() => read(body), BodyDamagedError, "incomplete");
  await assertRejects(() => body.add(chunks(0, 250)), Error, "broken");
  await body.abort();
  await reading;
});

Deno.test("a GrowingBody ends when the store has no room for it", async () => {
  const body = new GrowingBody(new MemoryStore(undefined, { bytesMax: 100 }));
  await assertRejects(() => body.add(chunks(0, 1000)), StoreFullError);
  assertEquals(body.isOver, true);
});

Deno.test("a stored body can be read like a growing one, until it is deleted", async () => {
  const store = new MemoryStore();
  const body = new GrowingBody(store);
  await body.add(chunks(0, 1000));
  const stored = await body.commit();
  assertEquals(await read(GrowingBody.stored(store, stored)), whole);
  const gone = GrowingBody.stored(new MemoryStore(), stored);
  await assertRejects(() => read(gone), BodyDamagedError, "it is gone");
});

Deno.test("a GrowingBody reports about once a second that it grows", async () => {
  let time = 0;
  using _ = replaceMethod(performance, "now", () => () => time);
  const body = new GrowingBody(new MemoryStore());
  const told: number[] = [];
  body.onMoving = () => told.push(time);
  await body.add(async function* () {
    for (; time < 2500; time += 500) yield await Promise.resolve(new Uint8Array(1));
  }());
  assertEquals(told, [1000, 2000]);
  assertEquals(body.stillForMs, 500);
});

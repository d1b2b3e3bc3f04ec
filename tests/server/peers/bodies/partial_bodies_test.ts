import { assert, assertEquals, assertRejects } from "@std/assert";
import type { Member } from "../../../../lib/ring/membership/member.ts";
import { GrowingBody } from "../../../../lib/server/peers/bodies/growing_body.ts";
import {
  labelOf,
  PartialBodies,
  partialBodiesMax,
  partialBodyMs,
  resumableMs,
} from "../../../../lib/server/peers/bodies/partial_bodies.ts";
import { MemoryStore } from "../../../../lib/storage/memory/memory_store.ts";
import { bytesOf } from "../../../storage/sample.ts";
import { replaceMethod } from "../../double.ts";

const whole = bytesOf(1000);

/** Some chunks of a body. Then the source fails, unless the body is complete. */
async function* chunks(start: number, end: number): AsyncGenerator<Uint8Array> {
  for (let at = start; at < end; at += 100) yield whole.slice(at, Math.min(end, at + 100));
  if (end < whole.length) throw new Error("broken");
}

async function partOf(end: number): Promise<GrowingBody> {
  const body = new GrowingBody(new MemoryStore());
  await assertRejects(() => body.add(chunks(0, end)), Error, "broken");
  return body;
}

Deno.test("PartialBodies returns each partial body once", async () => {
  const bodies = new PartialBodies();
  const body = await partOf(250);
  bodies.keep("a", body);
  assertEquals(bodies.take("b"), undefined);
  assertEquals(bodies.take("a"), body);
  assertEquals(bodies.take("a"), undefined);
  assert(!body.isOver);
});

Deno.test("PartialBodies does not keep empty bodies and abandoned uploads", async () => {
  const bodies = new PartialBodies();
  bodies.keep("empty", new GrowingBody(new MemoryStore()));
  assertEquals(bodies.take("empty"), undefined);
  const [before, after] = [await partOf(250), await partOf(250)];
  bodies.keep("a", before);
  bodies.abandon("a");
  bodies.keep("a", after);
  assert(before.isOver && after.isOver);
  assertEquals(bodies.take("a"), undefined);
  bodies.close();
  const late = await partOf(250);
  bodies.keep("late", late);
  assert(late.isOver);
});

Deno.test("PartialBodies deletes the uploads of a server that is gone", async () => {
  const bodies = new PartialBodies();
  const member: Member = {
    id: "a".repeat(32),
    incarnation: 1,
    status: "alive",
    address: "127.0.0.1:4043",
    position: "8",
  };
  const [upload, orphan, fetched] = [await partOf(100), await partOf(100), await partOf(100)];
  bodies.keep("upload", upload, member.id);
  bodies.keep("orphan", orphan, "b".repeat(32));
  bodies.keep("fetched", fetched);
  bodies.handleCircle([member]);
  assertEquals([upload, orphan, fetched].map(({ isOver }) => isOver), [false, true, false]);
});

Deno.test("PartialBodies keeps a limited number for a limited time", async () => {
  const bodies = new PartialBodies();
  const all = await Promise.all(Array.from({ length: partialBodiesMax + 1 }, () => partOf(100)));
  all.forEach((body, index) => bodies.keep(`${index}`, body));
  assertEquals(all.map(({ isOver }) => isOver), all.map((_, index) => index === 0));
  bodies.sweep();
  assert(!all[1]?.isOver);
  using _ = replaceMethod(performance, "now", (now) => () => now.call(performance) + partialBodyMs + 1000);
  bodies.sweep();
  assert(all.every(({ isOver }) => isOver));
});

Deno.test("PartialBodies keeps one part of each file for its client, for a longer time", async () => {
  const bodies = new PartialBodies();
  const [older, newer] = [await partOf(100), await partOf(200)];
  const label = labelOf({ file: "a", content: "newer" });
  const upload = { name: "1", label: labelOf({ file: "a", content: "older" }), isPassedOn: true };
  bodies.keepResumable(upload, older);
  bodies.keepResumable({ ...upload, name: "2", label }, newer);
  bodies.handleCircle([]);
  assertEquals([older.isOver, bodies.find(upload.label)], [true, undefined]);
  for (const [ms, size] of [[partialBodyMs, 200], [resumableMs, undefined]] as const) {
    using _ = replaceMethod(performance, "now", (now) => () => now.call(performance) + ms + 1000);
    bodies.sweep();
    assertEquals(bodies.find(label)?.body.size, size);
  }
});

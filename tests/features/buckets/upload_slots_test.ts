import { assertEquals } from "@std/assert";
import { setImmediate } from "node:timers/promises";
import { UploadSlots } from "../../../lib/features/buckets/upload_slots.ts";

const mebibyte = 1024 ** 2;

/** How many uploads of this size run at a time. */
async function countRunning(size: number | undefined): Promise<number> {
  const slots = new UploadSlots();
  let count = 0;
  for (let upload = 0; upload < 20; upload++) void slots.take(size).then(() => count++);
  await setImmediate();
  return count;
}

Deno.test("uploads take the memory that they need", async () => {
  const sizes = [100_000, 10 * mebibyte, 1000 * mebibyte, undefined, 1024 ** 4];
  assertEquals(await Promise.all(sizes.map(countRunning)), [16, 12, 8, 8, 1]);
});

Deno.test("uploads above the limit wait, and continue in their order", async () => {
  const slots = new UploadSlots();
  const ends = await Promise.all(Array.from({ length: 8 }, () => slots.take()));
  const begun: string[] = [];
  const waiting = ["a", "b"].map((name) => slots.take().then(() => begun.push(name)));
  ends[0]?.();
  await waiting[0];
  assertEquals(begun, ["a"]);
  ends[1]?.();
  await waiting[1];
  assertEquals(begun, ["a", "b"]);
});

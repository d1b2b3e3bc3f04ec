import { assertEquals, assertRejects } from "@std/assert";
import { MountError } from "../../../lib/files/problem.ts";
import { UploadSlots } from "../../../lib/server/buckets/upload_slots.ts";

const mebibyte = 1024 ** 2;

/** How many uploads of this size run at a time. */
async function countRunning(size: number | undefined): Promise<number> {
  const slots = new UploadSlots();
  for (let count = 0;; count++) {
    try {
      await slots.take(size, { waitMs: 1 });
    } catch (error) {
      if (error instanceof MountError) return count;
      throw error;
    }
  }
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

Deno.test("an upload that waits for too long is refused, and takes no room", async () => {
  const slots = new UploadSlots();
  const ends = await Promise.all(Array.from({ length: 8 }, () => slots.take()));
  await assertRejects(() => slots.take(1, { waitMs: 1 }), MountError, "try again");
  ends[0]?.();
  await slots.take(undefined, { waitMs: 1 });
});

import { assertEquals } from "@std/assert";
import { UploadLimit, uploadsAtFirst, uploadsMax } from "../../lib/client/upload_limit.ts";

/** Resolves when all uploads that may begin have begun. */
function settled(): Promise<void> {
  return new Promise((resolve) => queueMicrotask(() => setTimeout(resolve)));
}

/** Starts uploads, and returns a function that counts those that have begun. */
async function beginAll(limit: UploadLimit, count: number): Promise<() => number> {
  let begun = 0;
  for (let n = 0; n < count; n++) limit.begin().then(() => begun++);
  await settled();
  return () => begun;
}

Deno.test("UploadLimit starts some uploads, and allows one more after each quick one, up to a maximum", async () => {
  const limit = new UploadLimit();
  const begun = await beginAll(limit, 100);
  assertEquals(begun(), uploadsAtFirst);
  limit.end({ size: 1000, ms: 10 });
  await settled();
  assertEquals(begun(), uploadsAtFirst + 2);
  for (let n = 0; n < 50; n++) limit.end({ size: 1000, ms: 10 });
  assertEquals(limit.max, uploadsMax);
});

Deno.test("UploadLimit halves the number of uploads when they are slow, but always allows one", async () => {
  const limit = new UploadLimit();
  const begun = await beginAll(limit, 10);
  for (let n = 0; n < uploadsAtFirst; n++) limit.end({ size: 60_000, ms: 10_000 });
  await settled();
  assertEquals(limit.max, 1);
  assertEquals(begun(), uploadsAtFirst + 1);
});

Deno.test("UploadLimit allows more time for a large file", () => {
  const limit = new UploadLimit();
  limit.end({ size: 10_000_000, ms: 80_000 });
  assertEquals(limit.max, uploadsAtFirst + 1);
});

Deno.test("UploadLimit starts another upload when one ends without a file", async () => {
  const limit = new UploadLimit();
  const begun = await beginAll(limit, uploadsAtFirst + 1);
  limit.end();
  await settled();
  assertEquals(begun(), uploadsAtFirst + 1);
});

Deno.test("UploadLimit allows one more for each round of uploads after a connection has had to wait", () => {
  const limit = new UploadLimit();
  limit.noteConnection(1000);
  const limits = Array.from({ length: 9 }, () => {
    limit.noteUpload({ size: 1000, ms: 10 });
    return limit.max;
  });
  assertEquals(limits, [4, 4, 4, 5, 5, 5, 5, 5, 6]);
});

/** Finds out how a store differs from Amazon S3, with three tiny objects that are deleted afterwards. */
import { randomUUID } from "node:crypto";
import type { StoreHabits } from "../../protocol/requests.ts";
import type { Bucket } from "../../storage/bucket/bucket.ts";
import { BucketError } from "../../storage/bucket/bucket_error.ts";

/**
 * Tests a store.
 *
 * @throws {BucketError} If the store fails, or the key may not write.
 */
export async function findHabits(bucket: Bucket): Promise<StoreHabits> {
  const start = `.ring-test-${randomUUID()}`;
  const [file, inFolder, beside] = [start, `${start}/a`, `${start}-a`];
  const written = new Set<string>();
  const isAccepted = async (key: string, condition = {}) => {
    try {
      // A repeated write counts as done if the object has its content, so a second one needs another content.
      const body = new Uint8Array(written.has(key) ? 1 : 0);
      await bucket.put(key, ReadableStream.from([body]), { size: body.length, ...condition });
      written.add(key);
      return true;
    } catch (error) {
      const isRefusal = error instanceof BucketError && written.size > 0 &&
        (error.kind === "conflict" || error.kind === "failed");
      if (isRefusal) return false;
      throw error;
    }
  };
  const listKeys = async () => (await bucket.list({ prefix: start })).objects.map(({ key }) => key);
  try {
    await isAccepted(inFolder, { ifNoneMatch: "*" });
    const checksConditions = bucket.sendsConditions &&
      !await isAccepted(inFolder, { ifNoneMatch: "*" }) &&
      !await isAccepted(inFolder, { ifMatch: "0".repeat(32) });
    await isAccepted(beside);
    const listsInOrder = (await listKeys())[0] === beside;
    // A store that lists folder by folder has real folders, so the last test is not needed.
    const hasFlatKeys = listsInOrder && await isAccepted(file) && (await listKeys()).includes(inFolder);
    return { checksConditions, listsInOrder, hasFlatKeys };
  } finally {
    // A key that may not delete leaves the objects behind. The habits are still valid.
    await Promise.allSettled(written.values().map((key) => bucket.delete(key)));
    // SeaweedFS keeps the empty folder.
    if (written.size > 0) await Promise.allSettled([bucket.delete(`${start}/`)]);
  }
}

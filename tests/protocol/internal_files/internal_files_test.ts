/** The names of the internal files, such as locks and keys. */
import { assertEquals } from "@std/assert";
import { MemoryStore } from "../../../lib/storage/memory/memory_store.ts";
import { needs } from "../../support/permission.ts";
import { replaceMethod } from "../../server/double.ts";
import { Ring } from "../../server/ring.ts";

Deno.test({
  name: "a client cannot put a file whose name belongs to the ring",
  ...needs("net"),
  fn: async () => {
    await using ring = await Ring.start();
    using wire = await ring.connect();
    const body = new TextEncoder().encode("text");
    const put = (item: string) => wire.ask({ type: "PUT", item, size: body.length }, body);
    assertEquals((await put("_ring/a")).status, 409);
    assertEquals((await put("_ringa")).status, 201);
  },
});

Deno.test({
  name: "the status is valid while an own file that has shrunk is not durable yet",
  ...needs("net"),
  fn: async () => {
    await using ring = await Ring.start();
    using writer = await ring.connect();
    using reader = await ring.connect();
    await writer.put("_ring/locks/a", new Uint8Array(1000));
    await reader.ask({ type: "STATUS" });
    const [begun, synced] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
    using _ = replaceMethod(MemoryStore.prototype, "sync", () => () => {
      begun.resolve();
      return synced.promise;
    });
    const written = writer.put("_ring/locks/a", new Uint8Array(0));
    await begun.promise;
    const status = await reader.ask({ type: "STATUS" }).finally(synced.resolve);
    await written;
    assertEquals(status.type === "STATUS" && status.bytes, 0);
  },
});

/** The order in which the writes of clients reach the core. */
import { assertEquals } from "@std/assert";
import type { NameOptions, WriteRequest } from "../../../lib/files/backend.ts";
import { ServerBackend } from "../../../lib/server/backend/backend.ts";
import { Driver } from "../../../lib/server/driver/driver.ts";
import { sha256Of } from "../../../lib/storage/body.ts";
import { eventually } from "../../support/eventually.ts";
import { testWithNet } from "../../support/permission.ts";
import { replaceMethod } from "../double.ts";
import { Ring } from "../ring.ts";

type Write = readonly [WriteRequest, NameOptions?];

function put(item: string, text: string): WriteRequest {
  const body = new TextEncoder().encode(text);
  return { type: "PUT", item, body, size: body.length, sha256: sha256Of(body), contentType: "text/plain" };
}

/**
 * Passes writes to a server in one go, and holds back the answers of its core. Returns the writes in the order in
 * which the core has got them, and how many it had before any promise was settled.
 */
async function play(writes: readonly Write[]): Promise<{ order: readonly string[]; atOnce: number }> {
  const started = Promise.withResolvers<ServerBackend>();
  using _status = replaceMethod(ServerBackend.prototype, "status", (status) =>
    function (this: ServerBackend) {
      started.resolve(this);
      return status.call(this);
    });
  await using _ring = await Ring.start();
  const [backend, released] = [await started.promise, Promise.withResolvers<void>()];
  const order: string[] = [];
  using _request = replaceMethod(Driver.prototype, "request", (request) =>
    function (this: Driver, ask) {
      if (ask.item.startsWith("_ring/")) return request.call(this, ask);
      order.push(ask.type === "PUT" ? new TextDecoder().decode(ask.body) : ask.type);
      return request.call(this, ask).finally(() => released.promise);
    });
  const answers = writes.map(([ask, options]) => backend.request(ask, options));
  const atOnce = order.length;
  await eventually(() => order.length === writes.length).finally(released.resolve);
  await Promise.all(answers);
  return { order, atOnce };
}

testWithNet("plain writes reach the core within their calls", async () => {
  const writes: Write[] = [[put("a", "1")], [{ type: "DELETE", item: "a" }], [put("a", "2")]];
  assertEquals(await play(writes), { order: ["1", "DELETE", "2"], atOnce: 3 });
});

testWithNet("a write waits for an earlier one of its name until that is sent, and for no other name", async () => {
  const copy: Write = [put("a", "copy"), { sources: [{ name: "source" }] }];
  assertEquals(await play([copy, [put("a", "later")], [put("b", "other")]]), {
    order: ["other", "copy", "later"],
    atOnce: 1,
  });
});

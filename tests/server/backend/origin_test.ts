/** Every server of a ring knows which client has made a write, and in which command. */
import { assertEquals, assertMatch, assertNotEquals } from "@std/assert";
import { type Origin, originOf } from "../../../lib/protocol/records/origin.ts";
import { needs } from "../../support/permission.ts";
import { ask } from "../../web/exchange.ts";
import { ip, Ring } from "../ring.ts";

/** The origins of all files in the list of one server. */
async function originsAt(ring: Ring, index: number): Promise<Record<string, Origin>> {
  using wire = await ring.connect(index);
  const answer = await wire.ask({ type: "LIST" });
  if (answer.type !== "LIST") throw new Error(`The answer is ${answer.type}`);
  return Object.fromEntries(answer.files.map((file) => [file.name, originOf(file)]));
}

Deno.test({
  name: "every server knows which client has written a file, and in which command",
  ...needs("net"),
  fn: async () => {
    await using ring = await Ring.start({ size: 3, server: { web: { ip, port: 0 } } });
    using wire = await ring.connect(1);
    const inCommand = { command: "mwu5xb9ka0", what: "sync site/" };
    await wire.ask({ type: "PUT", item: "a", size: 1, ...inCommand }, new Uint8Array(1));
    await wire.put("old-client", new Uint8Array(1));
    const port = Number(new URL(ring.server(2).web ?? "").port);
    const put = (target: string, agent: string) =>
      ask(port, { method: "PUT", target, headers: { "User-Agent": agent }, body: "text" });
    await put("/b", "curl/8.14.1");
    await put("/é", "curl/8.14.1");
    await put("/c", "Mozilla/5.0 (X11; Linux x86_64)");
    const origins = await originsAt(ring, 0);
    for (const index of [1, 2]) assertEquals(await originsAt(ring, index), origins);
    const { a, b, c, é, "old-client": old } = origins;
    assertEquals(a, { by: ip, ...inCommand });
    assertEquals([old?.by, old?.what, b?.what, é?.what, c?.what], [...[ip, undefined, "curl", "curl", "browser"]]);
    assertMatch(b?.command ?? "", /^[0-9a-z]{10}$/);
    assertEquals(b?.command, é?.command);
    assertNotEquals(b?.command, c?.command);
  },
});

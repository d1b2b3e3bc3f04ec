/** A purge removes the content of a file from all servers, and never separates them. */
import { assertEquals, assertMatch } from "@std/assert";
import { bytesOf, sha256Of } from "../../storage/sample.ts";
import { eventually } from "../../support/eventually.ts";
import { needs } from "../../support/permission.ts";
import { Ring } from "../ring.ts";

Deno.test({
  name: "a purged file is on no server any more, in none of its Unicode forms, and not staged",
  ...needs("net", "read", "write"),
  fn: async () => {
    await using ring = await Ring.start({ size: 2, server: { keepVersionsMs: 0 } });
    using wire = await ring.connect();
    using other = await ring.connect(1);
    const body = bytesOf(1000, 7);
    const { length: size } = body;
    await wire.send({ type: "PUT", item: "é.txt", size, beside: true }, body);
    await wire.receive();
    await wire.put("é.txt", body);
    assertEquals((await other.ask({ type: "PURGE", item: "é.txt".normalize("NFD") })).status, 200);
    for (const server of [wire, other]) {
      await eventually(async () => {
        await server.send({ type: "FETCH", sha256: sha256Of(body) });
        return (await server.receive())?.value["status"] === 404;
      }, { what: "the content to be gone" });
    }
  },
});

Deno.test({
  name: "a file whose name is too long for the mark of a purge is not purged, and the ring goes on",
  ...needs("net", "read", "write"),
  fn: async () => {
    await using ring = await Ring.start({ size: 2 });
    using wire = await ring.connect();
    const item = "a".repeat(1020);
    await wire.put(item, bytesOf(10));
    const answer = await wire.ask({ type: "PURGE", item });
    assertEquals(answer.status, 409);
    assertMatch("error" in answer ? answer.error ?? "" : "", /too long/);
    await wire.put("b", bytesOf(10));
    using other = await ring.connect(1);
    assertEquals((await other.ask({ type: "GET", item: "b" })).status, 200);
  },
});

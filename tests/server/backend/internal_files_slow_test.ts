/** Lists beside very many internal files. */
import { assertEquals } from "@std/assert";
import { pageRecordsMax } from "../../../lib/ring/file_record.ts";
import { needs } from "../../support/permission.ts";
import { Ring } from "../ring.ts";

Deno.test({
  name: "lists pass over the ring's own files, however many there are",
  ...needs("net"),
  fn: async () => {
    await using ring = await Ring.start();
    using wire = await ring.connect();
    const own = Array.from({ length: 3 * pageRecordsMax }, (_, i) => `_ring/locks/${i}`);
    for (const item of ["B", "_a", ...own, "_z", "c"]) await wire.put(item, new Uint8Array(0));
    const list = async (prefix: string, after = "") => {
      const answer = await wire.ask({ type: "LIST", prefix, after });
      return answer.type === "LIST" ? answer.files.map(({ name }) => name) : [];
    };
    assertEquals(await list(""), ["B", "_a", "_z", "c"]);
    assertEquals(await list("_"), ["_a", "_z"]);
    assertEquals(await list("", "_a"), ["_z", "c"]);
    assertEquals((await list("_ring/locks/")).length, pageRecordsMax);
  },
});

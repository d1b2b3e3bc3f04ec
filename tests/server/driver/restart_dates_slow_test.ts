/** The dates of versions that are written right after a restart. */
import { assert, assertEquals } from "@std/assert";
import { cpSync } from "node:fs";
import { stampMillis } from "../../../lib/ring/stamp.ts";
import { startServer } from "../../../lib/server/server.ts";
import { bytesOf } from "../../storage/sample.ts";
import { needs } from "../../support/permission.ts";
import { ip, Ring, untilAlive } from "../ring.ts";

for (const isCrash of [false, true]) {
  Deno.test({
    name: `after ${isCrash ? "a crash" : "a stop"}, no server dates a version ahead`,
    ...needs("net", "read", "write"),
    fn: async () => {
      await using ring = await Ring.start({ size: 2, onDisk: true });
      const [, folder = ""] = ring.directories;
      {
        using wire = await ring.connect(1);
        assertEquals((await wire.put("old", bytesOf(1))).status, 201);
      }
      // A copy of the folder of a running server is what a crash leaves.
      const copy = Deno.makeTempDirSync({ prefix: "ring-test-" });
      ring.directories.push(copy);
      cpSync(folder, copy, { recursive: true });
      const { address } = ring.server(1);
      await ring.server(1).stop();
      ring.servers[1] = await startServer({
        ip,
        port: Number(address.split(":")[1]),
        dataDirectory: () => isCrash ? copy : folder,
      });
      await untilAlive(address, 2);

      for (const index of [1, 0]) {
        using wire = await ring.connect(index);
        const answer = await wire.put(`new-${index}`, bytesOf(1));
        assert(answer.type === "PUT" && answer.stamp !== undefined);
        const at = Date.now();
        assert(stampMillis(answer.stamp) <= at, `${stampMillis(answer.stamp) - at} ms ahead`);
        const plan = await wire.ask({ type: "PLAN", prefix: "", at, after: "" });
        assertEquals(plan.type === "PLAN" && [plan.status, plan.steps], [200, []]);
      }
    },
  });
}

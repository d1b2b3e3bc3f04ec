/**
 * A short chaos test, only with faults that do not change the settings of the machine. `deno task chaos` has all
 * faults.
 */
import { assertEquals } from "@std/assert";
import { needs } from "../../support/permission.ts";
import { runChaos } from "../../tools/chaos/chaos.ts";

const lastsMs = 15_000;

Deno.test({
  name: "five servers lose no file while servers are killed, stopped and wiped for 15 s",
  ...needs("run", "net", "read", "write", "env"),
  async fn() {
    const lines: string[] = [];
    const result = await runChaos({ seed: "test", lastsMs, isLoopback: true, print: (line) => lines.push(line) });
    const log = [`logs and data are in ${result.directory}`, ...lines].join("\n");
    assertEquals(result.violations, [], log);
    assertEquals(result.faults > 0 && result.operations > 0, true, log);
  },
});

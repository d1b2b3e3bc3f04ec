/**
 * Three real servers with slow links of low bandwidth that lose packets. `tests/tools/slow_networks/main.ts` has
 * more kinds of links and more tasks.
 */
import { assertEquals } from "@std/assert";
import { needs } from "../../support/permission.ts";
import { canBeFar, doFarWork } from "../../tools/slow_networks/far_work.ts";

/**
 * The traffic limit of the first server for 6 MB of files: each byte once, and as much again for retries.
 */
const sentBytesMax = 12_000_000;

const permissions = needs("run", "read", "write", "env");
const isPossible = !permissions.ignore && canBeFar();
if (!permissions.ignore && !isPossible) {
  console.info("A test with slow links is ignored: it needs root, iproute2 and /dev/net/tun.");
}

Deno.test({
  name: "100 uploads of 60 kB succeed over slow links that lose packets, without too many retries",
  ignore: !isPossible,
  async fn() {
    const links = ["--delay", "40", "--jitter", "10", "--loss", "0.1", "--rate", "20"];
    // Every kernel has TCP Reno, which slows down after lost packets like the usual default.
    links.push("--tcp", "reno");
    const args = ["--source", "--servers", "3", ...links, "--work", "folder"];
    const findings = await doFarWork(args);
    const report = JSON.stringify(findings, undefined, 2);
    assertEquals(findings.map(({ outcome }) => outcome), [{}, { done: 100 }, {}], report);
    const [first] = findings[1]?.sent ?? [];
    assertEquals(first !== undefined && first.bytes < sentBytesMax, true, report);
  },
});

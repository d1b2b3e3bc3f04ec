/** Writes of large bodies that arrive slowly at another server. */
import { assertEquals } from "@std/assert";
import { partsFolder } from "../../../lib/ring/file_record.ts";
import { partWaitMs, writeTimeoutMs } from "../../../lib/ring/replication/writes.ts";
import { inRingWith, type Server } from "../harness.ts";
import { report } from "./replication_harness.ts";

const part = `${partsFolder}upload/00001`;

/** Puts 8 MB at A. B stores them at once, and C reports progress. */
function begin(item: string, minCopies = 1) {
  const server = inRingWith({ minCopies }, "B", "C");
  const large = { size: 8_000_000, sha256: "1".repeat(64), contentType: "", upload: "upload 1" };
  server.disk.bodies.add(large.sha256);
  const request = server.ask({ type: "PUT", item, ...large });
  report(server, "B");
  return { server, answer: () => server.answerTo(request) };
}

function progress(server: Server, ms: number): void {
  for (let passedMs = 0; passedMs < ms; passedMs += 1000) {
    report(server, "C", { deed: "passed" });
    server.advance(1000);
  }
}

for (const [item, minCopies] of [["a.mp4", 1], [part, 3]] as const) {
  Deno.test(`${item} with --min-copies ${minCopies} waits for all copies while its body arrives`, () => {
    const { server, answer } = begin(item, minCopies);
    progress(server, 600_000);
    assertEquals(answer(), undefined);
    report(server, "C");
    assertEquals([answer()?.status, answer()?.copies, server.node.arePartsLagging], [201, 3, false]);
  });
}

for (const minCopies of [1, 2]) {
  Deno.test(`a part with --min-copies ${minCopies} is answered after partWaitMs, and the next ones are not sent ahead`, () => {
    const { server, answer } = begin(part, minCopies);
    progress(server, partWaitMs - 1000);
    assertEquals(answer(), undefined);
    progress(server, 1000);
    assertEquals([answer()?.status, answer()?.copies, server.node.arePartsLagging], [201, 2, true]);
    server.advance(2 * partWaitMs);
    assertEquals(server.node.arePartsLagging, false);
  });
}

Deno.test("a body that stops arriving has an unknown outcome, and the error names no internal file", () => {
  const errors = (["a.mp4", part] as const).map((item) => {
    const { server, answer } = begin(item, 3);
    progress(server, 60_000);
    server.advance(writeTimeoutMs + 1000);
    return `${answer()?.status} ${answer()?.error?.split(":")[0]}`;
  });
  assertEquals(errors, ['504 The outcome for "a.mp4" is unknown', "504 The outcome is unknown"]);
});

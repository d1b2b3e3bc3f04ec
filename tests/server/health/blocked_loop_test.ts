import { assertEquals } from "@std/assert";
import process from "node:process";
import { BlockedLoop } from "../../../lib/server/health/blocked_loop.ts";
import { RecordTable } from "../../../lib/storage/database/record_table.ts";
import { attempt } from "../../../lib/storage/system/disk_error.ts";
import { eventually } from "../../support/eventually.ts";
import { needs } from "../../support/permission.ts";
import { replaceMethod } from "../double.ts";
import { recordLog } from "../recorded_log.ts";
import { Ring } from "../ring.ts";

/** Lets time pass, with or without CPU time. */
interface Machine {
  wait(ms: number): void;
  compute(ms: number): void;
}

/** Returns the log of a server that does each of these things after a second at rest, just before its timer. */
function logOf(...blocks: ((machine: Machine) => void)[]): readonly string[] {
  let [now, cpuMs] = [0, 0];
  using _clock = replaceMethod(performance, "now", () => () => now);
  using _cpu = replaceMethod(process, "cpuUsage", () => () => ({ user: 1000 * cpuMs, system: 0 }));
  using log = recordLog();
  const loop = new BlockedLoop();
  loop.run();
  for (const block of blocks) {
    now += 1000;
    block({ wait: (ms) => now += ms, compute: (ms) => [now, cpuMs] = [now + ms, cpuMs + ms] });
    loop.run();
  }
  return log.lines;
}

Deno.test("a blocked loop is logged with the innermost action that took the time", () => {
  const lines = logOf(({ wait, compute }) =>
    attempt("write records", () => {
      compute(300);
      for (let n = 0; n < 4; n++) attempt("copy the log", () => wait(500));
    })
  );
  assertEquals(lines, ["This server was blocked for at least 2.3 s: it took 2.0 s to copy the log"]);
});

Deno.test("work outside the store is logged with its CPU time", () => {
  assertEquals(logOf(({ compute }) => compute(900)), [
    "This server was blocked for at least 0.9 s: it used 0.9 s of CPU time, mostly not for its disk",
  ]);
});

Deno.test("short work is not logged, nor a stop of the process after it", () => {
  assertEquals(logOf(({ compute }) => attempt("read", () => compute(400)), ({ wait }) => wait(700)), []);
});

Deno.test("a further block is logged only if it is twice as long, or ten minutes later", () => {
  const block = (ms: number) => ({ compute }: Machine) => compute(ms);
  const lines = logOf(block(1000), block(1900), block(2000), ({ wait }) => wait(600_000), block(600));
  assertEquals(lines.map((line) => /[\d.]+/.exec(line)?.[0]), ["1.0", "2.0", "0.6"]);
});

Deno.test("a server logs that its scrub has blocked it", needs("net", "read", "write"), async () => {
  let aheadMs = 0;
  const now = performance.now.bind(performance);
  using _clock = replaceMethod(performance, "now", () => () => now() + aheadMs);
  using _slow = replaceMethod(RecordTable.prototype, "page", (page) =>
    function (this: RecordTable, ...values) {
      aheadMs = 2500;
      return page.apply(this, values);
    });
  using log = recordLog();
  await using ring = await Ring.start({ onDisk: true });
  using wire = await ring.connect();
  await wire.ask({ type: "VERIFY" });
  await eventually(() => log.lines.some((line) => /^This server was blocked .* to check the records$/.test(line)));
});

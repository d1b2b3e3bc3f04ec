import { assert, assertEquals } from "@std/assert";
import { TestClock } from "./test_clock.ts";

const hourMs = 3_600_000;

Deno.test("TestClock fires the timers that are due, in their order, and no cancelled one", () => {
  using clock = new TestClock();
  const fired: string[] = [];
  const begunAt = performance.now();
  setTimeout(() => fired.push("late"), 5 * hourMs);
  const cancelled = setTimeout(() => fired.push("cancelled"), 2 * hourMs);
  const interval = setInterval(() => fired.push("interval"), 2 * hourMs);
  setTimeout(() => {
    fired.push("early");
    clearTimeout(cancelled);
  }, hourMs);
  clock.advance(4 * hourMs);
  assertEquals(fired, ["early", "interval"]);
  clock.advance(4 * hourMs);
  assertEquals(fired, ["early", "interval", "late", "interval"]);
  clearInterval(interval);
  assert(performance.now() - begunAt >= 8 * hourMs);
});

Deno.test("TestClock restores the real clock and the real timers", () => {
  const globals = () => [performance.now, setTimeout, setInterval, clearTimeout, clearInterval];
  const before = globals();
  new TestClock()[Symbol.dispose]();
  assertEquals(globals(), before);
});

import { assert, assertEquals } from "@std/assert";
import { every } from "../../lib/runtime/shared_timer.ts";
import { replaceMethod } from "../server/double.ts";
import { Ring } from "../server/ring.ts";
import { eventually } from "../support/eventually.ts";
import { needs } from "../support/permission.ts";

/** Notes the intervals of all timers that run, in milliseconds, until it is disposed of. */
function watchIntervals(): Disposable & { readonly running: Map<unknown, number> } {
  const running = new Map<unknown, number>();
  const starts = replaceMethod(globalThis, "setInterval", (start) => {
    const noted = (call: () => void, milliseconds = 0) => {
      const id = start(call, milliseconds);
      running.set(id, milliseconds);
      return id;
    };
    return Object.assign(noted, start);
  });
  const ends = replaceMethod(globalThis, "clearInterval", (end) => (id) => {
    running.delete(id);
    end(id);
  });
  return {
    running,
    [Symbol.dispose]: () => {
      starts[Symbol.dispose]();
      ends[Symbol.dispose]();
    },
  };
}

Deno.test("regular checks with the same interval share one timer, which ends with the last of them", async () => {
  using timers = watchIntervals();
  const calls: string[] = [];
  const stopFirst = every(1, () => {
    calls.push("first");
    stopSecond();
  });
  const stopSecond = every(1, () => calls.push("second"));
  const stopOther = every(2, () => calls.push("other"));
  assertEquals([...timers.running.values()], [1, 2]);
  await eventually(() => calls.length > 3 && calls.includes("other"), { what: "some checks" });
  assert(!calls.includes("second"), "a check was called after it had ended");
  stopFirst();
  stopOther();
  stopOther();
  assertEquals(timers.running.size, 0);
});

Deno.test({
  name: "three servers at rest have one timer for all checks of each second",
  ...needs("net"),
  fn: async () => {
    using timers = watchIntervals();
    await using _ = await Ring.start({ size: 3, server: { web: { port: 0 } } });
    const frequent = () => [...timers.running.values()].filter((interval) => interval <= 1000);
    await eventually(() => frequent().length <= 1, { what: "a single timer" });
    assertEquals(frequent(), [1000]);
  },
});

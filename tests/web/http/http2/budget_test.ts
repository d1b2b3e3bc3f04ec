import { assert, assertEquals } from "@std/assert";
import { Budget, type Claim } from "../../../../lib/web/http/http2/budget.ts";
import fc from "../../../support/property.ts";

const limits = { connectionsMax: 4, streamsMax: 4, ownStreams: 2, waitingMax: 8 };

Deno.test("the budget has room for another connection when one has closed", () => {
  const budget = new Budget(limits);
  const first = budget.open();
  assertEquals([budget.hasSpaceFor(3), budget.hasSpaceFor(4)], [true, false]);
  budget.close(first);
  assert(budget.hasSpaceFor(4));
});

Deno.test("the budget keeps its limits, and lets no stream wait that could start", () => {
  const step = fc.tuple(fc.nat(3), fc.constantFrom("get", "get", "put", "end", "end"), fc.nat(9));
  fc.assert(fc.property(fc.array(step, { minLength: 100 }), (steps) => {
    const budget = new Budget(limits);
    const connections = [0, 1, 2, 3].map(() => ({ share: budget.open(), streams: [] as Claim[] }));
    const started = new Set<Claim>();
    for (const [at, action, index] of steps) {
      const { share, streams } = connections[at]!;
      const stream: Claim = { rank: index, serial: 0, canWait: action === "get", start: () => started.add(stream) };
      if (action === "end") {
        for (const ended of streams.splice(index % streams.length, 1)) {
          started.delete(ended);
          budget.leave(share, ended);
        }
      } else if (budget.enter(share, stream)) streams.push(stream);
      let [waiting, shared] = [0, 0];
      for (const { streams } of connections) {
        const active = streams.filter((one) => started.has(one)).length;
        assert(streams.every((one) => one.canWait || started.has(one)), "an upload waits");
        assert(active === streams.length || (active >= limits.ownStreams && started.size >= limits.streamsMax));
        waiting += streams.length - active;
        shared += Math.max(0, active - limits.ownStreams);
      }
      assert(waiting <= limits.waitingMax && shared <= 1.5 * limits.streamsMax);
    }
  }));
});

/** The timeline of the lab: going back and forward again leads to the same state. */
import { assert, assertEquals } from "@std/assert";
import { simulate } from "../../../lib/simulator/simulation.ts";
import { action } from "../../../lib/teaching/lab/action.ts";
import { bugs } from "../../../lib/teaching/lab/bugs.ts";
import { type Experiment, freshRing, readLink, writeLink } from "../../../lib/teaching/lab/experiment.ts";
import { Timeline } from "../../../lib/teaching/lab/timeline.ts";
import { linkTo } from "../../simulator/main.ts";
import fc from "../../support/property.ts";

/** The state at the current time of a timeline, for comparison. */
function stateOf({ run, now }: Timeline) {
  return [now, run.world.trace.hash, run.watcher.stepCount, run.travels.length];
}

Deno.test("a moment has the same state whether it is reached forward, back or by a link", () => {
  const timeline = new Timeline(freshRing());
  timeline.seek(700);
  timeline.perform(action("put", "A", "a.html"));
  timeline.perform(action("kill", "C"));
  const early = stateOf(timeline);
  timeline.seek(30_000);
  const late = stateOf(timeline);
  while (timeline.tend());
  timeline.seek(702);
  assertEquals(stateOf(timeline), early);
  timeline.seek(30_000);
  assertEquals(stateOf(timeline), late);
  assertEquals(stateOf(new Timeline(timeline.experiment, 30_000)), late);
});

Deno.test("stepBack() returns to the state before the last step", () => {
  const timeline = new Timeline(freshRing());
  timeline.seek(2000);
  timeline.stepForward();
  const texts = timeline.run.watcher.steps.map(({ text }) => text);
  timeline.stepForward();
  const state = stateOf(timeline);
  assert(timeline.run.watcher.steps.length > texts.length);
  timeline.stepBack();
  assertEquals(timeline.run.watcher.steps.map(({ text }) => text), texts);
  timeline.stepForward();
  assertEquals(stateOf(timeline), state);
});

Deno.test("an action after going back discards the later actions", () => {
  const timeline = new Timeline(freshRing());
  timeline.seek(1000);
  timeline.perform(action("put", "A", "a.html"));
  timeline.seek(5000);
  timeline.perform(action("kill", "B"));
  timeline.seek(20_000);
  while (timeline.tend());
  timeline.seek(3000);
  timeline.perform(action("put", "B", "b.html"));
  timeline.seek(20_000);
  assertEquals(timeline.experiment.actions.map(({ action: { type } }) => type), ["put", "put"]);
  assert(timeline.run.world.servers.every(({ isUp, disk }) => isUp && disk.records.length === 2));
  assertEquals(stateOf(new Timeline(timeline.experiment, 20_000)), stateOf(timeline));
});

Deno.test("a seed gives the same run in the lab as in the simulator", () => {
  const experiment: Experiment = { subject: { type: "seed", kind: "plain" }, seed: 11, bug: "", actions: [] };
  const timeline = new Timeline(experiment);
  timeline.seek(3_000_000);
  assertEquals([timeline.run.isOver, timeline.run.broken], [true, undefined]);
  assertEquals(timeline.run.world.events, simulate(11).events);
});

Deno.test("an impossible action changes nothing, and keeps the later events", () => {
  const timeline = new Timeline(freshRing(7));
  timeline.seek(1000);
  assert(timeline.perform(action("put", "A", "a.html")));
  timeline.seek(500);
  assertEquals(timeline.perform(action("add", "A")), false);
  assertEquals([timeline.experiment.actions.length, timeline.end > 999], [1, true]);
  timeline.seek(timeline.end);
  assertEquals(timeline.perform(action("add", "A")), false);
  assertEquals(timeline.experiment.actions.length, 1);
});

Deno.test("an action is performed even if it breaks a promise at once", () => {
  for (const { key, shownBy } of bugs) {
    const timeline = new Timeline({ ...freshRing(), bug: key });
    for (const { at, action } of shownBy) {
      timeline.seek(at);
      if (timeline.run.isOver) break;
      assert(timeline.perform(action), `${key}: ${action.type}`);
    }
    timeline.seek(60_000);
    assert(timeline.run.broken, key);
  }
});

Deno.test("random actions break no promise, and a link to them leads to the same state", () => {
  const types = ["put", "get", "delete", "kill", "start", "stop", "go", "leave", "cut", "join"] as const;
  const more = ["fill", "empty", "clock", "add", "part", "mend"] as const;
  const step = fc.record({
    type: fc.constantFrom(...types, ...types, ...more),
    server: fc.constantFrom("A", "B", "C", "D"),
    object: fc.constantFrom("A", "B", "C", "D"),
    waitMs: fc.constantFrom(0, 1, 60, 700, 6000),
  });
  fc.assert(
    fc.property(fc.array(step, { maxLength: 12 }), (steps) => {
      const timeline = new Timeline(freshRing());
      for (const { type, server, object, waitMs } of steps) {
        timeline.perform(action(type, server, object));
        timeline.seek(timeline.now + waitMs);
      }
      timeline.seek(timeline.now + 12_000);
      assertEquals(timeline.run.broken, undefined);
      const { experiment, at } = readLink(writeLink({ experiment: timeline.experiment, at: timeline.now }));
      assertEquals(stateOf(new Timeline(experiment, at)), stateOf(timeline));
    }),
    { seed: 22, numRuns: 60 },
  );
});

Deno.test("tend() finishes the snapshots after a limited number of calls", () => {
  const timeline = new Timeline(freshRing());
  for (let at = 9000; at > 0; at -= 100) timeline.seek(at);
  timeline.seek(120_000);
  let slices = 0;
  while (timeline.tend()) assert(++slices < 2000);
});

Deno.test("the link to a failed seed leads to the moment of the failure", () => {
  const lines = ["   0.004 A   starts", "  15.123 !   durable: it is gone"];
  const failed = { seed: 7, kind: "contest", check: "durable", message: "it is gone", lines } as const;
  const faults = [{ number: 2, name: "kill one", at: 9000 }];
  const { experiment, at } = readLink(linkTo({ ...failed, faults, faultsDrawn: 3 }));
  assertEquals(experiment.subject, { type: "seed", kind: "contest", faults: [2] });
  assertEquals([experiment.seed, at], [7, 15_123]);
});

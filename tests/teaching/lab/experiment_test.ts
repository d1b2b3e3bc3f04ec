/** Links to moments of the lab. */
import { assertEquals, assertThrows } from "@std/assert";
import { actionTypes, itemLengthMax } from "../../../lib/teaching/lab/action.ts";
import { bugs } from "../../../lib/teaching/lab/bugs.ts";
import {
  actionsMax,
  type Experiment,
  freshRing,
  LinkError,
  readLink,
  timeMsMax,
  writeLink,
} from "../../../lib/teaching/lab/experiment.ts";
import { anyText } from "../../protocol/any_text.ts";
import fc from "../../support/property.ts";

const time = fc.nat(timeMsMax);
const actions = fc.array(
  fc.record({
    at: time,
    action: fc.record({
      type: fc.constantFrom(...actionTypes),
      server: fc.constantFrom("", "A", "BC"),
      object: anyText({ maxLength: itemLengthMax / 2 }),
    }),
  }),
  { maxLength: 20 },
).map((list) => list.sort((a, b) => a.at - b.at));
const subject: fc.Arbitrary<Experiment["subject"]> = fc.oneof(
  fc.record({ type: fc.constant("ring"), servers: fc.constant(5), minCopies: fc.integer({ min: 1, max: 5 }) }),
  fc.record({ type: fc.constant("seed"), kind: fc.constantFrom("plain", "links", "contest") }),
  fc.record({
    type: fc.constant("seed"),
    kind: fc.constantFrom("plain", "links", "contest"),
    faults: fc.array(fc.nat(9), { maxLength: 3 }),
  }),
);

Deno.test("a link contains the whole experiment", () => {
  const bug = fc.constantFrom("", ...bugs.map(({ key }) => key));
  const experiment = fc.record({ subject, seed: fc.nat(), bug, actions }).map((all) =>
    // Only rings accept actions. A run of the simulator can only be watched.
    all.subject.type === "ring" ? all : { ...all, actions: [] }
  );
  fc.assert(
    fc.property(experiment, time, (experiment, at) => {
      const link = writeLink({ experiment, at });
      assertEquals(new URL(`http://a/#${link}`).hash, `#${link}`);
      assertEquals(readLink(link), { experiment, at });
    }),
    { seed: 22 },
  );
});

Deno.test("the error for a damaged link describes the problem", () => {
  const words = Array.from({ length: actionsMax + 1 }, () => "1.mend").join("~");
  for (
    const [text, wrong] of [
      ["ring=8", "from 1 to 7"],
      ["ring=4&copies=5", "from 1 to 4"],
      ["sim=odd", "must be one of"],
      ["bug=none", "no planted bug"],
      ["do=5.fly.A", "not an action"],
      ["do=5.put.A.%zz", "not an action"],
      [`do=5.put.A.${"a".repeat(itemLengthMax + 1)}`, "not an action"],
      [`do=${words}`, "more than"],
      ["at=-1", '"at"'],
    ] as const
  ) assertThrows(() => readLink(text), LinkError, wrong);
  assertEquals(readLink("").experiment, freshRing());
});

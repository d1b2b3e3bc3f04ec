import { assertEquals } from "@std/assert";
import { hopTimeoutMs, hopTriesMax } from "../../../lib/ring/circulation/circles.ts";
import type { Circle, DeliveryStatus } from "../../../lib/ring/message.ts";
import { CirclesHarness, payload } from "./circles_harness.ts";
import { envelope } from "../harness.ts";
import { circleOf, idOf, type Name, nameOf, path, visitsOf } from "../sample.ts";

/** Circles that have to get past a broken link. */
class DetourHarness extends CirclesHarness {
  /** Passes a duplicate of a circle to this server; returns the hops that it sends. */
  relay(circle: Circle): string[] {
    this.step(() => this.circles.passDuplicate(circle, payload));
    return this.hops();
  }

  /** Waits until the current hop is given up. */
  giveUp(): string[] {
    for (let tries = 0; tries < hopTriesMax; tries++) {
      this.takeSent("FORWARD");
      this.step(() => this.circles.wake(), hopTimeoutMs);
    }
    return this.hops();
  }
}

/** A circle that has visited or skipped some members; each visit is [member, status, skipped by]. */
function visited(creator: Name, ...visits: [Name, DeliveryStatus, Name?][]): Circle {
  return circleOf(creator, {
    visited: visits.map(([name, deed, by]) => ({
      id: idOf(name),
      deed,
      ...(by === undefined ? {} : { by: idOf(by) }),
    })),
  });
}

Deno.test("a member that one other server has skipped is tried last, and gets the body", () => {
  const harness = new DetourHarness("B", "C", "D");
  const circle = visited("B", ["B", "passed"], ["C", "skipped", "B"], ["A", "passed"]);
  assertEquals(harness.pass(circle), [`to D after ${path(circle)}`]);
  const last = visited(
    "B",
    ...[["B", "passed"], ["C", "skipped", "B"], ["D", "passed"], ["A", "passed"]] satisfies [
      Name,
      DeliveryStatus,
      Name?,
    ][],
  );
  assertEquals(harness.pass(last), [`to C after ${path(last)}`]);
  assertEquals(harness.bodies, [true, true]);
});

Deno.test("a member that two others have skipped is not tried a third time", () => {
  const harness = new DetourHarness("B", "C", "D");
  const circle = visited(
    "B",
    ["B", "passed"],
    ["C", "skipped", "B"],
    ["D", "passed"],
    ["C", "skipped", "D"],
    ["A", "passed"],
  );
  assertEquals(harness.pass(circle), [`to B after ${path(circle)}`]);
});

Deno.test("a server does not try a member again that it has skipped itself", () => {
  const harness = new DetourHarness("B", "C");
  const circle = visited("B", ["B", "passed"], ["A", "passed"]);
  harness.pass(circle);
  assertEquals(harness.giveUp(), ["to B after B:passed A:passed C:skipped by A"]);
});

Deno.test("a member that was skipped, and then reached through another server, is not tried again", () => {
  const harness = new DetourHarness("B", "C", "D");
  const circle = visited("B", ["B", "passed"], ["D", "passed"], ["C", "stored"], ["A", "passed"]);
  assertEquals(harness.pass(circle), [`to B after ${path(circle)}`]);
});

Deno.test("a server that was skipped, and then reached, replaces the skip by its own visit", () => {
  const harness = new DetourHarness("B", "C");
  const circle = visited("B", ["B", "passed"], ["A", "skipped", "B"], ["C", "passed"]);
  harness.step(() => harness.circles.visitAndPass(circle, payload));
  assertEquals(harness.hops(), ["to B after B:passed C:passed A:passed"]);
});

Deno.test("if the last server cannot reach the creator, it returns the circle through another member", () => {
  const harness = new DetourHarness("B", "C", "D");
  harness.pass(visited("B", ["B", "passed"], ["C", "passed"], ["D", "passed"], ["A", "stored"]));
  const through = "B:passed C:passed D:passed A:stored B:skipped by A";
  assertEquals(harness.giveUp(), [`to C after ${through}`]);
  assertEquals(harness.bodies, [false, false]);
});

Deno.test("if that member cannot be reached either, the server tries the next one", () => {
  const harness = new DetourHarness("B", "C", "D");
  harness.pass(visited("B", ["B", "passed"], ["C", "passed"], ["D", "passed"], ["A", "stored"]));
  harness.giveUp();
  const through = "B:passed C:passed D:passed A:stored B:skipped by A C:skipped by A";
  assertEquals(harness.giveUp(), [`to D after ${through}`]);
  assertEquals(harness.giveUp(), []);
  assertEquals(harness.circles.hopsUnderWay, 0);
});

Deno.test("a circle in a ring of two ends if the link back to its creator is broken", () => {
  const harness = new DetourHarness("B");
  harness.pass(visited("B", ["B", "passed"], ["A", "stored"]));
  assertEquals(harness.giveUp(), []);
  assertEquals(harness.circles.hopsUnderWay, 0);
});

Deno.test("a duplicate is passed on to its creator if the sender could not reach the creator", () => {
  const harness = new DetourHarness("B", "C", "D");
  const circle = visited("B", ["B", "passed"], ["A", "passed"], ["D", "stored"], ["B", "skipped", "D"]);
  assertEquals(harness.relay(circle), [`to B after ${path(circle)}`]);
});

Deno.test("any other duplicate is not passed on", () => {
  const harness = new DetourHarness("B", "C", "D");
  const cases = [
    visited("B", ["B", "passed"], ["A", "passed"], ["D", "passed"]),
    visited("B", ["B", "passed"], ["A", "passed"], ["D", "passed"], ["B", "skipped", "A"]),
    visited("B", ["B", "passed"], ["A", "passed"], ["B", "skipped", "C"], ["B", "skipped", "D"]),
    visited("B", ["B", "passed"], ["A", "passed"], ["C", "skipped", "D"]),
  ];
  for (const circle of cases) assertEquals(harness.relay(circle), [], path(circle));
});

Deno.test("a circle ends if the server that relays it cannot reach the creator either", () => {
  const harness = new DetourHarness("B", "C", "D");
  const circle = visited(
    "B",
    ["B", "passed"],
    ["A", "passed"],
    ["C", "passed"],
    ["D", "passed"],
    ["B", "skipped", "D"],
  );
  harness.relay(circle);
  assertEquals(harness.giveUp(), []);
  assertEquals(harness.circles.hopsUnderWay, 0);
});

Deno.test("a server sends its own circle to a member that one other server has skipped", () => {
  const harness = new DetourHarness("B", "C");
  const circle = visited("A", ["A", "passed"], ["B", "passed"], ["C", "skipped", "B"]);
  assertEquals(harness.pass(circle), [`to C after ${path(circle)}`]);
  assertEquals(harness.returned, []);
});

Deno.test("next() returns an unvisited member, or one that a single other server has skipped, or undefined", () => {
  const { circles } = new DetourHarness("B", "C", "D");
  const all = visitsOf("passed", "A", "B", "C", "D");
  const cases: readonly [Circle, Name | undefined][] = [
    [visited("A", ["A", "passed"], ["B", "skipped", "C"], ["C", "passed"]), "D"],
    [visited("A", ["A", "passed"], ["B", "skipped", "C"], ["C", "passed"], ["D", "passed"]), "B"],
    [visited("A", ["A", "passed"], ["B", "skipped", "A"], ["C", "passed"], ["D", "passed"]), undefined],
    [circleOf("A", { visited: all }), undefined],
  ];
  for (const [circle, expected] of cases) {
    assertEquals(nameOf(circles.next(circle)?.id ?? ""), expected, path(circle));
  }
});

Deno.test("an acknowledgement ends a hop to a member that was skipped before", () => {
  const harness = new DetourHarness("B", "C");
  harness.step(() => {
    const circle = visited("B", ["B", "passed"], ["C", "skipped", "B"], ["A", "passed"]);
    harness.circles.pass(circle, payload);
    harness.circles.handleAck({ type: "ACK", ...envelope("C"), hop: 1 });
  });
  assertEquals(harness.circles.hopsUnderWay, 0);
});

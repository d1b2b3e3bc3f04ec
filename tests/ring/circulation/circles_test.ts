import { assertEquals } from "@std/assert";
import { circleKey, hopTimeoutMs, hopTriesMax, receivedCirclesMax } from "../../../lib/ring/circulation/circles.ts";
import { type Visit, visitsMax } from "../../../lib/ring/message.ts";
import fc from "../../support/property.ts";
import { envelope } from "../harness.ts";
import { addressOf, circleOf, idOf, memberOf, type Name, nameOf, path, visitsOf } from "../sample.ts";
import { CirclesHarness, payload } from "./circles_harness.ts";

const { body } = payload;

Deno.test("pass() sends to the next live member that the circle has not visited", () => {
  const cases: readonly [Name[], string][] = [
    [["A"], "to C after A:passed"],
    [["A", "C"], "to E after A:passed C:passed"],
    [["A", "E"], "to C after A:passed E:passed"],
  ];
  for (const [visited, expected] of cases) {
    const harness = new CirclesHarness(memberOf("B", { status: "dead" }), "C", "E");
    assertEquals(harness.pass(circleOf("A", { visited: visitsOf("passed", ...visited) })), [expected]);
  }
});

Deno.test("pass() counts joining and suspect members as live", () => {
  for (const status of ["joining", "suspect"] as const) {
    const harness = new CirclesHarness(memberOf("B", { status }), "C");
    assertEquals(harness.pass(circleOf("A")), ["to B after A:passed"]);
  }
});

Deno.test("pass() numbers its hops, and names sender and receiver", () => {
  const harness = new CirclesHarness("B");
  harness.step(() => harness.circles.pass(circleOf("A"), payload));
  harness.step(() => harness.circles.pass(circleOf("A", { sequence: 2 }), payload));
  const sends = harness.take("send");
  assertEquals(sends.map(({ address }) => address), [addressOf("B"), addressOf("B")]);
  const messages = sends.map(({ message }) => message);
  const common = { type: "FORWARD", from: idOf("A"), to: idOf("B") } as const;
  const { errand } = payload;
  assertEquals<unknown>(messages, [
    { ...common, hop: 1, circle: circleOf("A"), errand, body },
    { ...common, hop: 2, circle: circleOf("A", { sequence: 2 }), errand, body },
  ]);
});

Deno.test("pass() ends this server's own circle when it has visited all members", () => {
  const harness = new CirclesHarness("B");
  const circle = circleOf("A", { visited: visitsOf("stored", "A", "B") });
  assertEquals(harness.pass(circle), []);
  assertEquals(harness.returned, [circle]);
});

Deno.test("pass() returns the circle of another server to its creator at the end, without the body", () => {
  const harness = new CirclesHarness("B");
  const circle = circleOf("B", { visited: visitsOf("passed", "B", "A") });
  harness.step(() => harness.circles.pass(circle, payload));
  const [message] = harness.takeSent("FORWARD");
  assertEquals(message?.to, idOf("B"));
  assertEquals(message?.body, undefined);
  assertEquals(message?.errand, payload.errand);
});

Deno.test("pass() drops a circle at its end if its creator is dead or unknown", () => {
  const visited = visitsOf("passed", "B", "A");
  const dead = new CirclesHarness(memberOf("B", { status: "dead" }));
  assertEquals(dead.pass(circleOf("B", { visited })), []);
  const unknown = new CirclesHarness();
  assertEquals(unknown.pass(circleOf("B", { visited })), []);
});

Deno.test("visitAndPass() adds this server once, as the last visit, with the given status", () => {
  const harness = new CirclesHarness("B", "C");
  const circle = circleOf("B");
  const again = { ...circle, visited: [...visitsOf("passed", "A"), ...circle.visited] };
  harness.step(() => harness.circles.visitAndPass(again, payload, "stored"));
  assertEquals(harness.hops(), ["to C after B:passed A:stored"]);
  harness.step(() => harness.circles.visitAndPass(circle, payload));
  assertEquals(harness.hops(), ["to C after B:passed A:passed"]);
});

Deno.test("passTo() sends to a certain member first, even a dead one", () => {
  const harness = new CirclesHarness("B", memberOf("C", { status: "dead" }));
  harness.step(() => harness.circles.passTo(idOf("C"), circleOf("A"), payload));
  assertEquals(harness.hops(), ["to C after A:passed"]);
});

Deno.test("an acknowledged hop is not sent again", () => {
  const harness = new CirclesHarness("B");
  harness.pass(circleOf("A"));
  assertEquals(harness.circles.hopsUnderWay, 1);
  harness.circles.handleAck({ type: "ACK", ...envelope("B"), hop: 1 });
  assertEquals(harness.circles.hopsUnderWay, 0);
  assertEquals(harness.circles.dueAt, Infinity);
  assertEquals(harness.wake(10 * hopTimeoutMs), []);
});

Deno.test("an acknowledgement of an unknown hop changes nothing", () => {
  const harness = new CirclesHarness("B");
  harness.pass(circleOf("A"));
  harness.circles.handleAck({ type: "ACK", ...envelope("B"), hop: 99 });
  assertEquals(harness.circles.hopsUnderWay, 1);
});

Deno.test("an acknowledgement is ignored unless it comes from the receiver of the hop", () => {
  const harness = new CirclesHarness("B", "C");
  harness.pass(circleOf("A"));
  harness.circles.handleAck({ type: "ACK", ...envelope("C"), hop: 1 });
  assertEquals(harness.circles.hopsUnderWay, 1);
});

Deno.test("pass() drops a circle with more visits than a ring can have", () => {
  const harness = new CirclesHarness("B");
  const visit = { id: idOf("C"), deed: "passed" as const };
  const full = { ...circleOf("C"), visited: new Array<typeof visit>(visitsMax - 1).fill(visit) };
  harness.step(() => harness.circles.visitAndPass(full, payload));
  assertEquals(harness.takeSent("FORWARD").length, 1);
  const over = { ...full, visited: [...full.visited, visit] };
  harness.step(() => harness.circles.visitAndPass(over, payload));
  assertEquals(harness.takeSent("FORWARD"), []);
});

Deno.test("a hop without an answer is sent hopTriesMax times, every hopTimeoutMs; then the member is skipped", () => {
  const harness = new CirclesHarness("B", "C");
  harness.pass(circleOf("A"));
  assertEquals(harness.circles.dueAt, hopTimeoutMs);
  assertEquals(harness.wake(hopTimeoutMs - 1), []);
  assertEquals(harness.wake(1), ["to B after A:passed"]);
  assertEquals(hopTriesMax, 2);
  assertEquals(harness.wake(hopTimeoutMs - 1), []);
  assertEquals(harness.wake(1), ["to C after A:passed B:skipped by A"]);
});

Deno.test("a hop is sent again with the same number", () => {
  const harness = new CirclesHarness("B");
  harness.step(() => harness.circles.pass(circleOf("A"), payload));
  harness.step(() => harness.circles.wake(), hopTimeoutMs);
  assertEquals(harness.takeSent("FORWARD").map(({ hop }) => hop), [1, 1]);
});

Deno.test("a circle comes back with all members skipped if none of them answers", () => {
  const harness = new CirclesHarness("B", "C");
  harness.pass(circleOf("A"));
  for (let n = 0; n < 2 * hopTriesMax; n++) harness.wake(hopTimeoutMs);
  assertEquals(harness.returned.map(path), ["A:passed B:skipped by A C:skipped by A"]);
});

Deno.test("a member that refuses the connection is skipped at once", () => {
  const harness = new CirclesHarness("B", "C");
  harness.pass(circleOf("A"));
  harness.step(() => harness.circles.handleUnreachable(idOf("B"), "refused"));
  assertEquals(harness.hops(), ["to C after A:passed B:skipped by A"]);
});

Deno.test("a hop is sent again at once if its connection broke, but only hopTriesMax times in all", () => {
  const harness = new CirclesHarness("B", "C");
  const breakConnection = () => {
    harness.step(() => harness.circles.handleUnreachable(idOf("B"), "closed"));
    return harness.hops();
  };
  harness.pass(circleOf("A"));
  assertEquals(breakConnection(), ["to B after A:passed"]);
  assertEquals(breakConnection(), []);
  assertEquals(harness.wake(hopTimeoutMs), ["to C after A:passed B:skipped by A"]);
});

Deno.test("handleUnreachable() changes only the hops to that member", () => {
  const harness = new CirclesHarness("B", "C");
  harness.pass(circleOf("A"));
  harness.step(() => harness.circles.handleUnreachable(idOf("C"), "refused"));
  assertEquals(harness.hops(), []);
});

Deno.test("reroute() sends a hop to the next member as soon as its receiver is dead or has left", () => {
  for (const status of ["dead", "left"] as const) {
    const harness = new CirclesHarness("B", "C");
    harness.pass(circleOf("A"));
    assertEquals(harness.change(memberOf("B", { status })), ["to C after A:passed B:skipped by A"]);
  }
});

Deno.test("reroute() leaves hops to suspect members alone", () => {
  const harness = new CirclesHarness("B", "C");
  harness.pass(circleOf("A"));
  assertEquals(harness.change(memberOf("B", { status: "suspect" })), []);
});

Deno.test("wake() sends the overdue hops again, in the order in which they were sent", () => {
  const harness = new CirclesHarness("B", "C");
  harness.pass(circleOf("A", { sequence: 1 }));
  harness.monotonic += 100;
  harness.pass(circleOf("A", { sequence: 2, visited: visitsOf("passed", "A", "B") }));
  assertEquals(harness.wake(hopTimeoutMs - 100), ["to B after A:passed"]);
  assertEquals(harness.circles.dueAt, hopTimeoutMs + 100);
  assertEquals(harness.wake(100), ["to C after A:passed B:passed"]);
});

Deno.test("receive() distinguishes a new circle, one that was sent again, and a duplicate", () => {
  const { circles } = new CirclesHarness("B");
  const attempts = [0, 0, 2, 2, 1].map((attempt) => circles.receive(circleOf("B", { attempt })).arrival);
  assertEquals(attempts, ["new", "duplicate", "resent", "duplicate", "duplicate"]);
});

Deno.test("receive() does not treat a second copy as a duplicate if it has visited all other servers", () => {
  const { circles } = new CirclesHarness("B", "C");
  const arrivalOf = (...visited: Visit[]) => circles.receive(circleOf("C", { visited })).arrival;
  const skipped = { id: idOf("A"), deed: "skipped", by: idOf("C") } as const;
  assertEquals(arrivalOf(...visitsOf("passed", "C")), "new");
  assertEquals(arrivalOf(...visitsOf("passed", "C"), skipped), "duplicate", "B lacks it");
  assertEquals(arrivalOf(...visitsOf("passed", "C", "B"), skipped), "resent");
  assertEquals(arrivalOf(...visitsOf("passed", "C", "B")), "duplicate", "nobody has skipped A");
});

Deno.test("receive() identifies circles by creator, boot and sequence together", () => {
  const { circles } = new CirclesHarness("B");
  const changes = { boot: "later" };
  for (const circle of [circleOf("B"), circleOf("C"), circleOf("B", changes)]) {
    assertEquals(circles.receive(circle).arrival, "new");
    assertEquals(circles.receive({ ...circle, sequence: 2 }).arrival, "new");
  }
});

Deno.test("receive() remembers receivedCirclesMax circles, and forgets the oldest first", () => {
  const { circles } = new CirclesHarness("B");
  const arrivalOf = (sequence: number) => circles.receive(circleOf("B", { sequence })).arrival;
  for (let sequence = 0; sequence <= receivedCirclesMax; sequence++) arrivalOf(sequence);
  assertEquals([1, 0, 1].map(arrivalOf), ["duplicate", "new", "new"]);
});

Deno.test("receive() returns the same record each time that a circle arrives", () => {
  const { circles } = new CirclesHarness("B");
  const { received } = circles.receive(circleOf("B"));
  assertEquals(received.status, "passed");
  received.status = "stored";
  assertEquals(circles.receive(circleOf("B", { attempt: 1 })).received.status, "stored");
});

Deno.test("name() never returns the same name twice", () => {
  const { circles } = new CirclesHarness();
  const keys = Array.from({ length: 100 }, () => circleKey(circles.name()));
  assertEquals(new Set(keys).size, keys.length);
  assertEquals(keys[0], `${idOf("A")}/boot-A/1`);
});

Deno.test("a circle tries every live member once, in order, and comes back", () => {
  const others = fc.subarray<Name>(["B", "C", "D", "E", "F"]);
  const isSilent = fc.array(fc.boolean(), { minLength: 5, maxLength: 5 });
  fc.assert(fc.property(others, isSilent, (others, isSilent) => {
    const harness = new CirclesHarness(...others);
    harness.step(() => harness.circles.pass(circleOf("A"), payload));
    const visited: Name[] = [];
    for (const silent of isSilent) {
      const [message] = harness.takeSent("FORWARD");
      const name = nameOf(message?.to ?? "");
      if (message === undefined || name === undefined) break;
      visited.push(name);
      const circle = { ...message.circle, visited: [...message.circle.visited, ...visitsOf("stored", name)] };
      harness.step(() => {
        if (silent) return harness.circles.handleUnreachable(message.to, "refused");
        harness.circles.handleAck({ type: "ACK", ...envelope(name), hop: message.hop });
        harness.circles.pass(circle, payload);
      });
    }
    assertEquals(visited, others);
    assertEquals(harness.returned.length, 1);
    assertEquals(harness.circles.hopsUnderWay, 0);
  }));
});

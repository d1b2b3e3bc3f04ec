import { assert, assertEquals, assertMatch } from "@std/assert";
import {
  type Broadcast,
  type BroadcastEnd,
  type BroadcastPlan,
  Broadcasts,
  mergeStatus,
  resendMs,
  resendMsMax,
} from "../../../lib/ring/circulation/broadcasts.ts";
import { Circles, hopTimeoutMs } from "../../../lib/ring/circulation/circles.ts";
import type { MemberId } from "../../../lib/ring/membership/member.ts";
import { type Circle, type Command, type DeliveryStatus, deliveryStatuses } from "../../../lib/ring/message.ts";
import fc from "../../support/property.ts";
import { envelope, last } from "../harness.ts";
import { PartHarness, partsFrom } from "../part_harness.ts";
import { bodyOf, idOf, memberOf, type Name, nameOf, path, recordOf, stampAt, visitsOf } from "../sample.ts";

const record = recordOf("a", "text");
const writeCommand: Command = { type: "WRITE", records: [record], holder: idOf("A"), list: "" };
const timeoutMs = 9000;

/** One broadcast of A, in a ring with other members, and how it has ended. */
class BroadcastHarness extends PartHarness {
  readonly broadcasts: Broadcasts;
  readonly circles: Circles;
  readonly broadcast: Broadcast;
  readonly events: string[] = [];

  constructor(
    others: Name[],
    { command = writeCommand, ...plan }: Partial<BroadcastPlan> & { command?: Command } = {},
  ) {
    super(memberOf("A"), ...others.map((name) => memberOf(name)));
    const { clock, effects, membership, peers } = this;
    const node = { self: idOf("A"), boot: "boot-A", membership, effects, clock, peers };
    this.circles = new Circles(
      partsFrom({
        ...node,
        broadcasts: { handleReturn: (circle, command) => this.broadcasts.handleReturn(circle, command) },
      }),
    );
    this.broadcasts = new Broadcasts(partsFrom({ ...node, follower: this.follower, circles: this.circles }));
    this.broadcast = this.begin(command, plan);
  }

  begin(command = writeCommand, plan: Partial<BroadcastPlan> = {}): Broadcast {
    const then = ({ type }: BroadcastEnd) => this.events.push(`${type} with ${this.broadcast.copies}`);
    return this.broadcasts.begin(command, { timeoutMs, then, ...plan });
  }

  send(broadcast = this.broadcast): this {
    this.step(() => this.broadcasts.send(broadcast));
    return this;
  }

  report(from: Name, deed: DeliveryStatus, circle = this.broadcast.circle): void {
    this.step(() => this.broadcasts.handleReport({ type: "REPORT", ...envelope(from), circle, deed }));
  }

  own(status: DeliveryStatus): void {
    this.step(() => this.broadcasts.noteOwn(this.broadcast, status));
  }

  comeBack(visited: Circle["visited"], command: Command = writeCommand): void {
    const circle = { ...this.broadcast.circle, attempt: this.broadcast.attempt, visited };
    this.step(() => this.broadcasts.handleReturn(circle, command));
  }

  /** Acknowledges every hop, so that none is sent again by itself; returns what was sent. */
  hops(): string[] {
    return this.takeSent("FORWARD").map(({ hop, to, circle }) => {
      this.acknowledge(to, hop);
      return `to ${nameOf(to)}, attempt ${circle.attempt}, after ${path(circle)}`;
    });
  }

  acknowledge(to: MemberId, hop: number): void {
    this.step(() => this.circles.handleAck({ type: "ACK", from: to, to: idOf("A"), hop }));
  }

  wake(milliseconds: number): string[] {
    this.step(() => this.broadcasts.wake(), milliseconds);
    return this.hops();
  }
}

Deno.test("send() sends a circle to the next member, with this server as the first visited one", () => {
  const harness = new BroadcastHarness(["B", "C"]).send();
  assertEquals(harness.hops(), ["to B, attempt 0, after A:passed"]);
});

Deno.test("a broadcast is complete when every live member has stored it, including this server", () => {
  const harness = new BroadcastHarness(["B", "C"]).send();
  harness.report("B", "stored");
  harness.report("C", "stored");
  assertEquals(harness.events, []);
  harness.own("stored");
  assertEquals(harness.events, ["complete with 3"]);
});

Deno.test("members that could not store a broadcast also complete it, but do not count as copies", () => {
  const harness = new BroadcastHarness(["B", "C"]).send();
  harness.own("stored");
  harness.report("B", "failed");
  harness.report("C", "stored");
  assertEquals(harness.events, ["complete with 2"]);
});

Deno.test("a broadcast is not complete while members have only passed it on, or were skipped", () => {
  const harness = new BroadcastHarness(["B", "C"]).send();
  harness.own("stored");
  harness.comeBack([...visitsOf("passed", "A", "B"), ...visitsOf("skipped", "C")]);
  assertEquals(harness.events, []);
});

Deno.test("a broadcast reads the statuses of members from the envelope that comes back", () => {
  const harness = new BroadcastHarness(["B", "C"]).send();
  harness.own("stored");
  harness.comeBack(visitsOf("stored", "A", "B", "C"));
  assertEquals(harness.events, ["complete with 3"]);
});

Deno.test("a later status of a member is never replaced by an earlier one", () => {
  const harness = new BroadcastHarness(["B", "C"]).send();
  harness.report("B", "stored");
  harness.comeBack(visitsOf("passed", "A", "B", "C"));
  harness.report("B", "failed");
  harness.own("stored");
  harness.report("C", "stored");
  assertEquals(harness.events, ["complete with 3"]);
});

Deno.test("a broadcast is completed once, and ignores all later messages", () => {
  const harness = new BroadcastHarness(["B"]).send();
  harness.hops();
  harness.own("stored");
  harness.report("B", "stored");
  harness.report("B", "stored");
  harness.comeBack(visitsOf("stored", "A", "B"));
  harness.step(() => harness.broadcasts.reconsider());
  assertEquals(harness.wake(2 * timeoutMs), []);
  assertEquals(harness.events, ["complete with 2"]);
  assertEquals(harness.broadcasts.dueAt, Infinity);
});

Deno.test("a broadcast ignores reports about other circles, or from before a restart", () => {
  const harness = new BroadcastHarness(["B"]).send();
  harness.own("stored");
  harness.report("B", "stored", { ...harness.broadcast.circle, sequence: 99 });
  harness.report("B", "stored", { ...harness.broadcast.circle, boot: "earlier" });
  assertEquals(harness.events, []);
});

Deno.test("a broadcast does not wait for a member that dies, nor count it as a copy", () => {
  const harness = new BroadcastHarness(["B", "C"]).send();
  harness.own("stored");
  harness.report("B", "stored");
  harness.membership.merge([memberOf("B", { status: "dead" }), memberOf("C", { status: "dead" })]);
  harness.step(() => harness.broadcasts.reconsider());
  assertEquals(harness.events, ["complete with 1"]);
});

Deno.test("a broadcast also waits for a member that joins meanwhile", () => {
  const harness = new BroadcastHarness(["B"]).send();
  harness.own("stored");
  harness.membership.merge([memberOf("C", { status: "joining" })]);
  harness.report("B", "stored");
  assertEquals(harness.events, []);
  harness.report("C", "stored");
  assertEquals(harness.events, ["complete with 3"]);
});

Deno.test("a circle that comes back without visiting a newcomer is sent to the newcomer at once", () => {
  const harness = new BroadcastHarness(["B"]).send();
  harness.hops();
  harness.own("stored");
  harness.membership.merge([memberOf("C", { status: "joining" })]);
  harness.comeBack(visitsOf("stored", "A", "B"));
  const hops = harness.hops();
  assertEquals(hops.length, 1);
  assertMatch(last(hops), /^to C, attempt \d, after A:stored B:stored$/);
});

Deno.test("a circle that is sent on to a newcomer does not visit other members again", () => {
  const harness = new BroadcastHarness(["B"]).send();
  harness.hops();
  harness.own("stored");
  harness.membership.merge([memberOf("C", { status: "joining" })]);
  // B is still writing and does not know C yet: sent to B, the circle would come back at once, again.
  harness.comeBack(visitsOf("passed", "A", "B"));
  assertEquals(harness.hops().filter((hop) => hop.startsWith("to B")), []);
});

Deno.test("a broadcast is sent again each second, with a higher attempt", () => {
  const harness = new BroadcastHarness(["B", "C"]).send();
  harness.hops();
  assertEquals(harness.broadcasts.dueAt, resendMs);
  assertEquals(harness.wake(resendMs - 1), []);
  assertEquals(harness.wake(1), ["to B, attempt 1, after A:passed"]);
  harness.own("stored");
  assertEquals(harness.wake(resendMs), ["to B, attempt 2, after A:stored"]);
});

Deno.test("a broadcast is not sent again while its first hop is not acknowledged and may still arrive", () => {
  const harness = new BroadcastHarness(["B"]).send();
  const { to, hop } = last(harness.takeSent("FORWARD"));
  assertEquals(harness.wake(resendMs), []);
  harness.acknowledge(to, hop);
  assertEquals(harness.wake(resendMs - 1), []);
  assertEquals(harness.wake(1), ["to B, attempt 1, after A:passed"]);
});

Deno.test("a broadcast is not sent again while it, or an earlier one, makes progress", () => {
  const harness = new BroadcastHarness(["B", "C"]).send();
  harness.send(harness.begin());
  harness.hops();
  harness.wake(resendMs / 4);
  harness.report("B", "passed");
  assertEquals(harness.wake(resendMs - 1), []);
  assertEquals(harness.wake(1).length, 2);
});

Deno.test("when a broadcast is complete, the time without progress begins again for the next one", () => {
  const harness = new BroadcastHarness(["B"]).send();
  harness.send(harness.begin());
  harness.hops();
  harness.own("stored");
  harness.wake(resendMs / 4);
  harness.report("B", "stored");
  assertEquals(harness.events, ["complete with 2"]);
  assertEquals(harness.wake(resendMs - 1), []);
  assertEquals(harness.wake(1), ["to B, attempt 1, after A:passed"]);
});

Deno.test("the time before a broadcast is sent again grows with slow reports, up to resendMsMax", () => {
  const harness = new BroadcastHarness(["B", "C"]).send();
  harness.hops();
  harness.wake(resendMs - 1);
  harness.report("B", "passed");
  assertEquals(harness.broadcasts.dueAt - harness.monotonic, 3 * (resendMs - 1));
  harness.wake(3 * (resendMs - 1) - 1);
  harness.report("B", "passed");
  assertEquals(harness.broadcasts.dueAt - harness.monotonic, resendMsMax);
});

Deno.test("a broadcast is sent again without its body if this server has stored the body", () => {
  for (const deed of ["stored", "failed"] as const) {
    const harness = new BroadcastHarness(["B", "C"], { body: bodyOf("text") }).send();
    harness.hops();
    harness.own(deed);
    harness.step(() => harness.broadcasts.wake(), resendMs);
    const { body } = last(harness.takeSent("FORWARD"));
    assertEquals(body, deed === "stored" ? undefined : bodyOf("text"));
  }
});

Deno.test("with timeoutMsMax, each report extends the timeout of a broadcast", () => {
  const harness = new BroadcastHarness(["B"], { timeoutMsMax: 2.5 * timeoutMs }).send();
  harness.hops();
  harness.own("stored");
  harness.wake(timeoutMs - 1);
  harness.report("B", "passed");
  harness.wake(timeoutMs - 1);
  harness.report("B", "passed");
  assertEquals(harness.events, []);
  harness.wake(timeoutMs / 2 + 2);
  assertEquals(harness.events, ["timeout with 1"]);
});

Deno.test("a broadcast is sent again only to members without a result, and every third time to all", () => {
  const harness = new BroadcastHarness(["B", "C", "D"]).send();
  harness.hops();
  harness.own("stored");
  harness.report("B", "failed");
  harness.report("C", "stored");
  assertEquals(Array.from({ length: 5 }, () => harness.wake(resendMs)).flat(), [
    "to D, attempt 1, after A:stored B:failed C:stored",
    "to B, attempt 2, after A:stored",
    "to D, attempt 3, after A:stored B:failed C:stored",
    "to D, attempt 4, after A:stored B:failed C:stored",
    "to B, attempt 5, after A:stored",
  ]);
});

Deno.test("a broadcast that waits only for its own server is sent again only every third time", () => {
  const harness = new BroadcastHarness(["B"]).send();
  harness.hops();
  harness.report("B", "stored");
  assertEquals(harness.wake(resendMs), []);
  assertEquals(harness.wake(resendMs), ["to B, attempt 2, after A:passed"]);
});

/** B dies, and returns. */
function returnB({ membership }: BroadcastHarness): void {
  membership.merge([memberOf("B", { status: "dead" })]);
  membership.merge([memberOf("B", { incarnation: 2 })]);
}

Deno.test("isNowhere is true if all recipients have failed, and none of them is dead", () => {
  const harness = new BroadcastHarness(["B", "C"]).send();
  harness.own("failed");
  harness.report("B", "failed");
  assert(!harness.broadcast.isNowhere);
  harness.report("C", "failed");
  assert(harness.broadcast.isNowhere);
  harness.membership.merge([memberOf("B", { status: "dead" })]);
  assert(!harness.broadcast.isNowhere);
  returnB(harness);
  assert(harness.broadcast.isNowhere);
});

for (const deed of ["stored", "passed"] as const) {
  Deno.test(`isNowhere is false if a member has ${deed} the broadcast, and then died and returned`, () => {
    const harness = new BroadcastHarness(["B", "C"]).send();
    harness.own("failed");
    harness.report("B", deed);
    harness.report("C", "failed");
    returnB(harness);
    assert(!harness.broadcast.isNowhere);
  });
}

Deno.test("isNowhere is false if a recipient has died and returned without a report", () => {
  const harness = new BroadcastHarness(["B", "C"]).send();
  harness.own("failed");
  harness.report("C", "failed");
  returnB(harness);
  assert(!harness.broadcast.isNowhere);
});

Deno.test("a WRITE carries the digest of the list that this server has when it is sent", () => {
  const harness = new BroadcastHarness(["B"]).send();
  const { digest } = harness.membership;
  const sentList = () => {
    const { to, hop, errand } = last(harness.takeSent("FORWARD"));
    harness.acknowledge(to, hop);
    return errand.type === "WRITE" ? errand.list : "";
  };
  const lists = [sentList()];
  harness.membership.merge([memberOf("C", { status: "joining" })]);
  harness.step(() => harness.broadcasts.wake(), resendMs);
  lists.push(sentList());
  assert(digest !== harness.membership.digest);
  assertEquals(lists, [digest, harness.membership.digest]);
});

Deno.test("a WRITE that is sent on to a newcomer has its body, and the digest of the current list", () => {
  const harness = new BroadcastHarness(["B"], { body: bodyOf("text") }).send();
  harness.takeSent("FORWARD");
  harness.membership.merge([memberOf("C", { status: "joining" })]);
  harness.comeBack(visitsOf("passed", "A", "B"));
  const { errand, body } = last(harness.takeSent("FORWARD"));
  assertEquals(body, bodyOf("text"));
  assertEquals(errand, { ...writeCommand, list: harness.membership.digest });
});

Deno.test("a circle that is back is sent to a member that one other server has skipped", () => {
  const harness = new BroadcastHarness(["B", "C"]).send();
  harness.hops();
  const skipped = { id: idOf("C"), deed: "skipped" as const, by: idOf("B") };
  harness.comeBack([...visitsOf("passed", "A", "B"), skipped]);
  assertEquals(harness.hops(), ["to C, attempt 0, after A:passed B:passed C:skipped by B"]);
});

Deno.test("if several copies come back, each attempt is sent on to a member only once", () => {
  const harness = new BroadcastHarness(["B", "C"]).send();
  harness.hops();
  const skipped = { id: idOf("C"), deed: "skipped" as const, by: idOf("B") };
  const visited = [...visitsOf("passed", "A", "B"), skipped];
  for (let copy = 0; copy < 3; copy++) harness.comeBack(visited);
  assertEquals(harness.hops().length, 1);
  harness.wake(resendMsMax);
  harness.comeBack(visited);
  assertEquals(harness.hops(), ["to C, attempt 1, after A:passed B:passed C:skipped by B"]);
});

Deno.test("a circle that is back is not sent to a member that this server itself has skipped", () => {
  const harness = new BroadcastHarness(["B", "C"]).send();
  harness.hops();
  const skipped = { id: idOf("C"), deed: "skipped" as const, by: idOf("A") };
  harness.comeBack([...visitsOf("passed", "A", "B"), skipped]);
  assertEquals(harness.hops(), []);
});

Deno.test("a circle that came back through another member does not visit its creator again", () => {
  const harness = new BroadcastHarness(["B", "C"]).send();
  harness.hops();
  harness.membership.merge([memberOf("D", { status: "joining" })]);
  const skipped = { id: idOf("A"), deed: "skipped" as const, by: idOf("B") };
  harness.comeBack([...visitsOf("passed", "A", "C", "B"), skipped]);
  assertEquals(harness.hops(), ["to D, attempt 0, after A:passed C:passed B:passed"]);
});

Deno.test("a SURVEY is sent on to a newcomer with the answers that it has collected", () => {
  const harness = new BroadcastHarness(["B"]).send();
  harness.hops();
  harness.membership.merge([memberOf("C", { status: "joining" })]);
  const surveys = [{ id: idOf("B"), list: "", files: "", isSettled: true }];
  const survey: Command = { type: "SURVEY", upTo: stampAt(1), surveys };
  harness.comeBack(visitsOf("passed", "A", "B"), survey);
  assertEquals(last(harness.takeSent("FORWARD")).errand, survey);
});

Deno.test("isServing is true until a WRITE is complete, or has timed out", () => {
  for (const isSettled of [true, false]) {
    const harness = new BroadcastHarness(["B"]).send();
    assert(harness.broadcasts.isServing);
    if (isSettled) {
      harness.own("stored");
      harness.report("B", "stored");
    } else harness.wake(timeoutMs);
    assert(!harness.broadcasts.isServing);
  }
});

Deno.test("isServing is true while a FIND is under way, but not for a SURVEY or a COLLECT", () => {
  const upTo = stampAt(1);
  const cases: readonly [Command, boolean][] = [
    [{ type: "FIND", item: "a" }, true],
    [{ type: "SURVEY", upTo, surveys: [] }, false],
    [{ type: "COLLECT", upTo, list: "" }, false],
  ];
  for (const [command, isServing] of cases) {
    assertEquals(new BroadcastHarness(["B"], { command }).broadcasts.isServing, isServing);
  }
});

Deno.test("a broadcast times out once, at its deadline", () => {
  const harness = new BroadcastHarness(["B"]).send();
  harness.hops();
  for (let at = resendMs; at < timeoutMs; at += resendMs) harness.wake(resendMs);
  assertEquals(harness.events, []);
  harness.wake(resendMs);
  assertEquals(harness.events, ["timeout with 0"]);
  assertEquals(harness.take("refused"), [{ type: "refused", bound: "circle_time" }]);
  assertEquals(harness.broadcasts.dueAt, Infinity);
});

Deno.test("a broadcast in a ring of one server is complete when that server has stored it", () => {
  const harness = new BroadcastHarness([]).send();
  assertEquals(harness.events, []);
  harness.own("stored");
  assertEquals(harness.events, ["complete with 1"]);
});

Deno.test("a FIND is complete when it is back and has visited every live member; it returns its result", () => {
  const found = { record: recordOf("a", "text"), holder: idOf("B") };
  const command: Command = { type: "FIND", item: "a", found };
  const cases: readonly [visited: Name[], skipped: Name[], isComplete: boolean][] = [
    [["A", "B", "C"], [], true],
    [["B", "C"], [], true],
    [["A", "B"], [], false],
    [["A", "B"], ["C"], false],
    [["A", "B", "C"], ["C"], true],
  ];
  for (const [visited, skipped, isComplete] of cases) {
    const ends: BroadcastEnd[] = [];
    const plan = { command, then: (end: BroadcastEnd) => ends.push(end) };
    const harness = new BroadcastHarness(["B", "C"], plan).send();
    harness.membership.merge([memberOf("D", { status: "dead" })]);
    harness.comeBack([...visitsOf("skipped", ...skipped), ...visitsOf("passed", ...visited)], command);
    assertEquals(ends, isComplete ? [{ type: "complete", command }] : []);
  }
});

Deno.test("the time before a broadcast is sent again is the sum of all answer timeouts, up to resendMsMax", () => {
  for (const [answerMs, expected] of [[100, resendMs], [500, 3000], [2000, resendMsMax]] as const) {
    const harness = new BroadcastHarness(["B", "C"]).send();
    for (const name of ["B", "C"] as const) {
      harness.peers.of(idOf(name)).noteCheckSent(1, 0);
      harness.peers.of(idOf(name)).noteCheckAnswered(1, answerMs);
    }
    assertEquals(harness.broadcasts.dueAt, expected);
  }
});

Deno.test("a silent successor delays a broadcast only until its hop has timed out twice", () => {
  const harness = new BroadcastHarness(["B", "C"]).send();
  harness.takeSent("FORWARD");
  harness.step(() => harness.circles.wake(), hopTimeoutMs);
  harness.takeSent("FORWARD");
  harness.step(() => harness.circles.wake(), hopTimeoutMs);
  assert(harness.monotonic <= resendMs);
  assertEquals(harness.hops(), ["to C, attempt 0, after A:passed B:skipped by A"]);
});

Deno.test("mergeStatus() returns the later status in the order skipped, passed, failed, stored", () => {
  const deed = fc.constantFrom<DeliveryStatus>(...deliveryStatuses);
  fc.assert(fc.property(deed, deed, (a, b) => {
    const greater = deliveryStatuses.indexOf(a) > deliveryStatuses.indexOf(b) ? a : b;
    assertEquals(mergeStatus(a, b), greater);
    assertEquals(mergeStatus(b, a), greater);
    assertEquals(mergeStatus(undefined, a), a);
  }));
});

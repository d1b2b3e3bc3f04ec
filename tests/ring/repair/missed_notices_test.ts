import { assertEquals } from "@std/assert";
import type { Member, MemberStatus } from "../../../lib/ring/membership/member.ts";
import { missedRetryMs, missedSendsMax, Repair } from "../../../lib/ring/repair/repair.ts";
import { noDigests } from "../disk.ts";
import { envelope } from "../harness.ts";
import { PartHarness, partsFrom } from "../part_harness.ts";
import { idOf, memberOf, type Name, nameOf } from "../sample.ts";

/** Members that return to A, which begins with these members in its list. */
class ReturnsHarness extends PartHarness {
  readonly repair: Repair = new Repair(partsFrom(this));

  constructor(...members: Member[]) {
    super(...members);
    this.step(() => this.repair.noticeReturns());
  }

  /** Merges a record of a member; returns the members that get MISSED then. */
  receive(name: Name, status: MemberStatus, incarnation = 1): string {
    this.membership.merge([memberOf(name, { status, incarnation })]);
    this.step(() => this.repair.noticeReturns());
    return this.told();
  }

  wake(milliseconds: number): string {
    this.step(() => this.repair.wake(), milliseconds);
    return this.told();
  }

  /** A member that catches up compares with A. */
  compare(name: Name): void {
    const member = memberOf(name, { status: "joining" });
    const about = { sequence: 1, member, digests: noDigests, after: "" };
    this.step(() => this.repair.handleCompare({ type: "COMPARE", ...envelope(name), ...about }, 1));
  }

  told(): string {
    return this.takeSent("MISSED").map(({ to }) => nameOf(to)).join(" ");
  }
}

const joining = memberOf("A", { status: "joining" });

/** Server A after a restart, alive in a ring of three. */
function alive(status: MemberStatus = "alive"): ReturnsHarness {
  const harness = new ReturnsHarness(joining, memberOf("B", { status }), memberOf("C"));
  harness.receive("A", "alive");
  return harness;
}

for (const gone of ["dead", "left", "forgotten"] as const) {
  for (const back of ["joining", "alive", "suspect"] as const) {
    Deno.test(`a member that was ${gone}, and is ${back}, gets MISSED`, () => {
      const harness = alive();
      assertEquals(harness.receive("B", gone), "");
      assertEquals(harness.receive("B", back, 2), "B");
    });
  }
}

Deno.test("a member that is asked for a page gets MISSED again", () => {
  const harness = alive();
  harness.receive("B", "dead");
  assertEquals(harness.receive("B", "alive", 2), "B");
  const remind = (milliseconds: number) => {
    harness.step(() => harness.repair.remind(idOf("B")), milliseconds);
    return harness.told();
  };
  assertEquals(remind(0), "", "in the same step");
  assertEquals(remind(10), "B");
  harness.compare("B");
  assertEquals(remind(10), "", "after its COMPARE");
});

Deno.test("a member that was never gone gets no MISSED", () => {
  const harness = alive();
  assertEquals(harness.receive("B", "suspect"), "");
  assertEquals(harness.receive("B", "alive", 2), "");
  assertEquals(harness.repair.dueAt, Infinity);
});

Deno.test("a server that is alive sends MISSED to unknown members", () => {
  assertEquals(alive().receive("D", "joining"), "D");
});

Deno.test("a server that was alive before sends MISSED to unknown members", () => {
  const harness = alive();
  harness.receive("A", "joining", 2);
  assertEquals(harness.receive("D", "alive"), "D");
});

Deno.test("a server that remembers a ring sends MISSED to unknown members", () => {
  const harness = new ReturnsHarness(joining, memberOf("B"));
  assertEquals(harness.told(), "");
  assertEquals(harness.receive("D", "alive"), "D");
});

Deno.test("a server that was a ring of its own sends MISSED to the ring that it joins", () => {
  assertEquals(new ReturnsHarness(joining).receive("D", "alive"), "D");
});

Deno.test("a newcomer sends no MISSED to unknown members", () => {
  const harness = new ReturnsHarness();
  assertEquals(harness.receive("A", "joining") + harness.receive("D", "alive"), "");
  assertEquals([harness.receive("A", "alive"), harness.repair.dueAt], ["", Infinity]);
});

Deno.test("a server that is joining sends MISSED to members that return", () => {
  const harness = alive("dead");
  harness.receive("A", "joining", 2);
  assertEquals(harness.receive("B", "alive", 2), "B");
});

Deno.test("a member that was gone when this server started gets MISSED when it returns", () => {
  assertEquals(alive("dead").receive("B", "alive", 2), "B");
});

Deno.test("a member that returns gets MISSED every missedRetryMs, until it compares", () => {
  const harness = alive("dead");
  harness.receive("B", "alive", 2);
  assertEquals(harness.repair.dueAt, missedRetryMs);
  assertEquals(harness.wake(missedRetryMs - 1), "");
  assertEquals([harness.wake(1), harness.wake(missedRetryMs)], ["B", "B"]);
  harness.compare("B");
  assertEquals([harness.wake(missedRetryMs), harness.repair.dueAt], ["", Infinity]);
});

Deno.test("a member that returns and does not compare gets MISSED missedSendsMax times", () => {
  const harness = alive("dead");
  const told = [harness.receive("B", "alive", 2)];
  while (told.length < missedSendsMax) told.push(harness.wake(missedRetryMs));
  assertEquals(told, Array.from({ length: missedSendsMax }, () => "B"));
  assertEquals([harness.wake(missedRetryMs), harness.repair.dueAt], ["", Infinity]);
  assertEquals(harness.receive("B", "suspect", 2), "");
  assertEquals(harness.receive("B", "dead", 2), "");
  assertEquals([harness.receive("B", "alive", 3), harness.wake(missedRetryMs)], ["B", "B"]);
});

Deno.test("MISSED does not count as sent while the member does not answer CHECKs", () => {
  const harness = alive("dead");
  const peer = harness.peers.of(idOf("B"));
  peer.noteCheckSent(1, harness.monotonic - 1);
  harness.receive("B", "alive", 2);
  for (let n = 0; n < 2 * missedSendsMax; n++) assertEquals(harness.wake(missedRetryMs), "B");
  peer.noteCheckAnswered(1, harness.monotonic);
  for (let n = 0; n < missedSendsMax; n++) assertEquals(harness.wake(missedRetryMs), "B");
  assertEquals([harness.wake(missedRetryMs), harness.repair.dueAt], ["", Infinity]);
});

Deno.test("a member that is gone again gets MISSED again when it returns", () => {
  const harness = alive("dead");
  harness.receive("B", "alive", 2);
  assertEquals(harness.receive("B", "dead", 2), "");
  assertEquals([harness.wake(missedRetryMs), harness.repair.dueAt], ["", Infinity]);
  assertEquals(harness.receive("B", "joining", 3), "B");
});

Deno.test("each of two members that return gets its own MISSED", () => {
  const harness = alive("dead");
  harness.receive("C", "dead");
  harness.receive("B", "alive", 2);
  assertEquals(harness.receive("C", "alive", 2), "C");
  harness.compare("C");
  assertEquals(harness.wake(missedRetryMs), "B");
});

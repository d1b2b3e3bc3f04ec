import { assertEquals } from "@std/assert";
import { Circles } from "../../../lib/ring/circulation/circles.ts";
import type { MemberStatus } from "../../../lib/ring/membership/member.ts";
import { DueFetches } from "../../../lib/ring/repair/due_fetches.ts";
import { Repair } from "../../../lib/ring/repair/repair.ts";
import { PartHarness, partsFrom } from "../part_harness.ts";
import { idOf, memberOf, type Name } from "../sample.ts";

/** Server A in a ring with B and C, when it may have missed writes. */
class SyncHarness extends PartHarness {
  readonly boot = "boot-A";
  readonly web = undefined;
  readonly rounds = { handleReturn: () => {} };
  readonly circles: Circles = new Circles(partsFrom(this));
  readonly dueFetches: DueFetches = new DueFetches(partsFrom(this));
  readonly repair: Repair = new Repair(partsFrom(this));

  constructor(status: MemberStatus = "alive") {
    super(memberOf("A", { status }), memberOf("B"), memberOf("C"));
    this.step(() => this.repair.continueSync());
  }

  requireSync(settledAt?: number): void {
    this.step(() => this.repair.requireSync(settledAt));
  }

  /** B sends a list in which A has this status. */
  receive(status: MemberStatus, incarnation = 1): void {
    const list = [memberOf("A", { status, incarnation })];
    this.step(() => this.membership.handleList(list, idOf("B")));
  }

  /** Whether the server begins a new pull. It pulls from C first, and no pull ends here. */
  get startsOver(): boolean {
    return this.step(() => this.repair.continueSync()).some(({ type }) => type === "digest");
  }

  /** The members that have to be pulled from although they were already. */
  get required(): string {
    const isRequired = (name: Name) => this.peers.of(idOf(name)).syncRequiredUntil !== undefined;
    return (["B", "C"] as const).filter(isRequired).join(" ");
  }
}

Deno.test("requireSync() makes an alive server joining, raises its incarnation, and sends an UPDATE", () => {
  const harness = new SyncHarness();
  harness.requireSync();
  assertEquals(harness.membership.self, memberOf("A", { incarnation: 2, status: "joining" }));
  const [update] = harness.takeSent("UPDATE");
  assertEquals(update?.members[0], harness.membership.self);
  assertEquals(harness.startsOver, true);
});

Deno.test("requireSync() makes a joining server start over, without an UPDATE", () => {
  const harness = new SyncHarness("joining");
  assertEquals(harness.startsOver, false);
  harness.requireSync();
  assertEquals(harness.membership.self, memberOf("A", { status: "joining" }));
  assertEquals(harness.takeSent("UPDATE"), []);
  assertEquals(harness.startsOver, true);
});

Deno.test("requireSync() does not change a server that has left", () => {
  const harness = new SyncHarness("left");
  harness.requireSync();
  assertEquals(harness.membership.self?.status, "left");
});

Deno.test("a sync begins when the last of the missed writes is settled", () => {
  const harness = new SyncHarness();
  for (const settledAt of [undefined, 9000, 5000, undefined, 9500]) harness.requireSync(settledAt);
  harness.step(() => harness.repair.continueSync());
  assertEquals([harness.repair.dueAt, harness.repair.isPulling], [9500, false]);
  harness.step(() => {
    harness.repair.wake();
    harness.repair.continueSync();
  }, 9500);
  assertEquals(harness.repair.isPulling, true);
});

Deno.test("a server has to sync if it was dead or gone in another list, but not if it was suspect", () => {
  const cases: readonly [MemberStatus, string][] = [["suspect", ""], ["dead", "B"], ["left", "B"], ["forgotten", "B"]];
  for (const [status, required] of cases) {
    for (const own of ["alive", "joining"] as const) {
      const harness = new SyncHarness(own);
      harness.receive(status);
      assertEquals(harness.required, required, `${own} heard ${status}`);
      assertEquals(harness.startsOver, required !== "");
    }
  }
});

Deno.test("a server that is declared dead twice starts over once", () => {
  const harness = new SyncHarness();
  harness.receive("dead");
  assertEquals(harness.startsOver, true);
  harness.receive("dead");
  assertEquals(harness.startsOver, false);
});

Deno.test("a joining server pulls again, once, from a member in whose list it was dead", () => {
  const harness = new SyncHarness();
  harness.requireSync();
  assertEquals([harness.startsOver, harness.required], [true, ""]);
  harness.receive("dead");
  assertEquals([harness.startsOver, harness.required], [false, "B"]);
  harness.peers.of(idOf("B")).syncRequiredUntil = undefined;
  harness.receive("dead");
  assertEquals([harness.startsOver, harness.required], [false, ""]);
});

Deno.test("a server that is alive again does not sync because of an old list", () => {
  const harness = new SyncHarness();
  harness.receive("dead");
  assertEquals(harness.startsOver, true);
  harness.step(() => harness.membership.becomeAlive());
  harness.receive("dead");
  assertEquals(harness.membership.self?.status, "alive");
});

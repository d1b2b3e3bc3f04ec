import { assertEquals } from "@std/assert";
import { Circles } from "../../../lib/ring/circulation/circles.ts";
import { findTimeoutMs, Reads, type SearchResult } from "../../../lib/ring/replication/reads.ts";
import type { Circle, Command, Find } from "../../../lib/ring/message.ts";
import { Broadcasts, resendMs } from "../../../lib/ring/circulation/broadcasts.ts";
import { last } from "../harness.ts";
import { PartHarness, partsFrom } from "../part_harness.ts";
import { circleOf, idOf, memberOf, type Name, path, recordOf, visitsOf } from "../sample.ts";

/** The searches of A, in a ring with other members, and their results. */
class FindHarness extends PartHarness {
  readonly reads: Reads;
  readonly searches: SearchResult[] = [];
  readonly #broadcasts: Broadcasts;
  readonly #circles: Circles;

  constructor(...others: Name[]) {
    super(memberOf("A"), ...others.map((name) => memberOf(name)));
    const { clock, known, effects, membership, peers } = this;
    const node = { self: idOf("A"), boot: "boot-A", membership, effects, clock, peers, known, follower: this.follower };
    const circles = this.#circles = new Circles(partsFrom(node));
    const broadcasts = this.#broadcasts = new Broadcasts(partsFrom({ ...node, circles }));
    this.reads = new Reads(partsFrom({ ...node, circles, broadcasts }));
  }

  search(own = false): Command | undefined {
    const record = own ? recordOf("a", "mine") : undefined;
    this.step(() => this.reads.search("a", record, (search) => this.searches.push(search)));
    return this.takeSent("FORWARD").at(-1)?.errand;
  }

  comeBack(visited: Circle["visited"], found?: Find): void {
    const circle = { ...circleOf("A", { visited }), boot: "boot-A", sequence: 1 };
    const errand = { type: "FIND" as const, item: "a", ...(found === undefined ? {} : { found }) };
    this.step(() => this.#broadcasts.handleReturn(circle, errand));
  }

  /** Acknowledges the hop that was sent last; returns the circle that it carried. */
  takeHop(): Circle {
    const { to, hop, circle } = last(this.takeSent("FORWARD"));
    this.#circles.handleAck({ type: "ACK", from: to, to: idOf("A"), hop });
    return circle;
  }

  wake(milliseconds: number): void {
    this.step(() => this.#broadcasts.wake(), milliseconds);
  }
}

const find: Find = { record: recordOf("a", "theirs"), holder: idOf("B") };

Deno.test("search() on a server that is alone returns its own record at once", () => {
  const harness = new FindHarness();
  assertEquals([harness.search(), harness.search(true)], [undefined, undefined]);
  const mine = { record: recordOf("a", "mine"), holder: idOf("A") };
  assertEquals(harness.searches, [{ outcome: "known", find: undefined }, { outcome: "known", find: mine }]);
});

Deno.test("search() sends a FIND with this server's record, and returns the record that comes back", () => {
  const harness = new FindHarness("B", "C");
  const found = { record: recordOf("a", "mine"), holder: idOf("A") };
  assertEquals(harness.search(true), { type: "FIND", item: "a", found });
  assertEquals(harness.searches, []);
  harness.comeBack(visitsOf("passed", "A", "B", "C"), find);
  assertEquals(harness.searches, [{ outcome: "known", find }]);
});

Deno.test("search() finds no record only if the circle has visited all members", () => {
  const harness = new FindHarness("B", "C");
  harness.search();
  harness.comeBack(visitsOf("passed", "A", "B"));
  harness.comeBack([...visitsOf("passed", "A", "B"), ...visitsOf("skipped", "C")], find);
  assertEquals(harness.searches, []);
  harness.comeBack(visitsOf("passed", "A", "C", "B"));
  assertEquals(harness.searches, [{ outcome: "known", find: undefined }]);
});

Deno.test("search() accepts a member that one server has skipped and another one has reached", () => {
  const harness = new FindHarness("B", "C");
  harness.search();
  const skipped = { id: idOf("C"), deed: "skipped" as const, by: idOf("B") };
  harness.comeBack([...visitsOf("passed", "A", "B"), skipped, ...visitsOf("passed", "C")]);
  assertEquals(harness.searches.length, 1);
});

Deno.test("search() does not wait for a member that has died meanwhile", () => {
  const harness = new FindHarness("B", "C");
  harness.search();
  harness.membership.merge([memberOf("C", { status: "dead" })]);
  harness.comeBack(visitsOf("passed", "A", "B"));
  assertEquals(harness.searches.length, 1);
});

Deno.test("search() sends the FIND again every second, and fails after findTimeoutMs", () => {
  const harness = new FindHarness("B");
  harness.step(() => harness.reads.search("a", undefined, (search) => harness.searches.push(search)));
  harness.takeHop();
  for (let at = resendMs; at < findTimeoutMs; at += resendMs) {
    harness.wake(resendMs);
    assertEquals(harness.takeHop().attempt, at / resendMs);
  }
  assertEquals(harness.searches, []);
  harness.wake(resendMs);
  const error = 'Cannot tell whether there is a file "a": not every server has answered; try again';
  assertEquals(harness.searches, [{ outcome: "unknown", error }]);
});

Deno.test("handleFind() passes the FIND on only after it has read this server's record", () => {
  const harness = new FindHarness("B", "C");
  harness.step(() => harness.reads.handleFind(circleOf("C"), { type: "FIND", item: "a" }));
  assertEquals(harness.takeSent("FORWARD"), []);
  const record = recordOf("a", "mine");
  for (const { token } of harness.take("look")) harness.finish({ type: "looked", token, record });
  const { circle, errand } = last(harness.takeSent("FORWARD"));
  assertEquals(path(circle), "C:passed A:passed");
  assertEquals(errand, { type: "FIND", item: "a", found: { record, holder: idOf("A") } });
});

Deno.test("handleFind() does not replace a record with the same stamp, nor its holder", () => {
  const harness = new FindHarness("B", "C");
  const errand = { type: "FIND" as const, item: "a", found: find };
  harness.step(() => harness.reads.handleFind(circleOf("C"), errand));
  const record = recordOf("a", "mine");
  for (const { token } of harness.take("look")) harness.finish({ type: "looked", token, record });
  assertEquals(last(harness.takeSent("FORWARD")).errand, errand);
});

import { assert, assertEquals, assertMatch, assertStringIncludes } from "@std/assert";
import { checkIntervalDefaultMs } from "../../../lib/ring/membership/failure_detector.ts";
import { denialsMax, type Member, memberStatuses } from "../../../lib/ring/membership/member.ts";
import type { Update } from "../../../lib/ring/message.ts";
import { stampZero } from "../../../lib/ring/stamp.ts";
import fc from "../../support/property.ts";
import { envelope, inRing, last, returning, type Server } from "../harness.ts";
import { addressOf, circleOf, idOf, memberOf, type Name, nameOf, names, path, visitsOf } from "../sample.ts";

/** The last record of itself that a server has sent. */
function lastOwnRecord(server: Server): Member | undefined {
  return last(server.sent("UPDATE")).members.find((member) => member.id === idOf("A"));
}

/** An UPDATE of a circle, passed on by C. */
function updateOf(creator: Name, visitors: readonly Name[], members: readonly Member[]): Update {
  const circle = circleOf(creator, { visited: visitsOf("stored", ...visitors) });
  return { type: "UPDATE", ...envelope("C"), hop: 5, circle, stamp: stampZero, members };
}

Deno.test("a server that is suspect in another list raises its incarnation, and sends an UPDATE", () => {
  const server = inRing("B", "C");
  server.learn("B", memberOf("A", { status: "suspect" }));
  assertEquals(server.own, memberOf("A", { incarnation: 2, status: "alive" }));
  assertEquals(lastOwnRecord(server), server.own);
});

Deno.test("a server that was dead or gone in another list is joining until it has caught up", () => {
  for (const status of ["dead", "left"] as const) {
    const server = inRing("B", "C");
    server.learn("B", memberOf("A", { status }));
    assertEquals(server.own, memberOf("A", { incarnation: 2, status: "joining" }));
    assertEquals(lastOwnRecord(server), server.own);
    assertEquals(server.sent("COMPARE").length, 1);
  }
});

Deno.test("a joining server that is suspect in another list stays joining", () => {
  const server = returning(memberOf("B"));
  server.forget().learn("B", memberOf("A", { incarnation: 2, status: "suspect" }));
  assertEquals(server.own, memberOf("A", { incarnation: 3, status: "joining" }));
});

Deno.test("a server raises its incarnation above the one in any other list", () => {
  const server = inRing("B");
  server.learn("B", memberOf("A", { incarnation: 41, status: "alive", address: addressOf("F") }));
  assertEquals(server.own, memberOf("A", { incarnation: 42 }));
});

Deno.test("a server ignores old or equal records of itself", () => {
  const server = returning(memberOf("B"));
  server.forget().learn("B", memberOf("A", { incarnation: 1, status: "dead" }));
  server.learn("B", memberOf("A", { incarnation: 2, status: "joining" }));
  assertEquals(server.own, memberOf("A", { incarnation: 2, status: "joining" }));
  assertEquals(server.effectsOf("save"), []);
});

Deno.test("a raised incarnation is saved before it is sent", () => {
  const server = inRing("B");
  server.learn("B", memberOf("A", { status: "suspect" }));
  const [first] = server.effects;
  assert(first?.type === "save");
  assertEquals(first.incarnation, 2);
  assertEquals(first.members.find(({ id }) => id === idOf("A"))?.incarnation, 2);
  assertEquals(first.members.length, 2);
});

Deno.test("a list is saved when it changes, and only then", () => {
  const server = inRing("B");
  server.learn("B", memberOf("B"));
  assertEquals(server.effectsOf("save"), []);
  server.learn("B", memberOf("C"));
  assertEquals(server.effectsOf("save").length, 1);
});

Deno.test("a server that is leaving keeps its status, whatever other lists contain", () => {
  const server = inRing("B");
  server.answering.clear();
  server.step({ type: "leave" });
  server.learn("B", memberOf("A", { incarnation: 1, status: "dead" }));
  assertEquals(server.own?.status, "left");
  server.forget().learn("B", memberOf("A", { incarnation: 9, status: "alive" }));
  assertEquals(server.own?.status, "left");
  const told = server.sent("UPDATE").filter(({ circle }) => circle.creator === idOf("A"));
  assertEquals(told, []);
});

Deno.test("a server stays live with the highest incarnation, whatever other lists contain", () => {
  const news = fc.record({
    name: fc.constantFrom(...names),
    incarnation: fc.integer({ min: 1, max: 4 }),
    status: fc.constantFrom(...memberStatuses),
  });
  fc.assert(fc.property(fc.array(news, { maxLength: 20 }), (all) => {
    const server = inRing("B", "C");
    for (const { name, ...changes } of all) {
      server.learn("B", memberOf(name, changes));
      const { own } = server;
      assert(own !== undefined && (own.status === "alive" || own.status === "joining"));
      if (name === "A") assert(own.incarnation >= changes.incarnation);
    }
  }));
});

Deno.test("an UPDATE is merged, acknowledged, and passed on with the merged list", () => {
  const server = inRing("B", "C");
  server.hear(updateOf("C", ["C"], [memberOf("D")]));
  assertEquals(server.circle, "A B C D");
  assertEquals(server.sent("ACK"), [{ type: "ACK", from: idOf("A"), to: idOf("C"), hop: 5 }]);
  const passed = last(server.sent("UPDATE"));
  assertEquals(nameOf(passed.to), "B");
  assertEquals(path(passed.circle), "C:stored A:stored");
  assertEquals(passed.members.map(({ id }) => nameOf(id)), ["A", "B", "C", "D"]);
});

Deno.test("a repeated UPDATE is acknowledged and merged, and not passed on again", () => {
  const server = inRing("B", "C");
  server.hear(updateOf("C", ["C"], []));
  server.forget().hear(updateOf("C", ["C"], [memberOf("D")]));
  assertEquals(server.sent("ACK").length, 1);
  assertEquals(server.sent("UPDATE"), []);
  assertEquals(server.circle, "A B C D");
});

Deno.test("a server does not pass on its own UPDATE when it is back", () => {
  const server = inRing("B", "C");
  server.hear(updateOf("A", ["A", "B", "C"], [memberOf("D")]));
  assertEquals(server.sent("UPDATE"), []);
  assertEquals(server.circle, "A B C D");
});

Deno.test("a member that is gone can be forgotten, and gets no more CHECKs", () => {
  const server = inRing("B");
  server.learn("B", memberOf("C", { status: "dead" }));
  server.forget().step({ type: "forget", member: idOf("C") });
  assertEquals(server.member("C")?.status, "forgotten");
  assertEquals(last(server.sent("UPDATE")).members.at(-1)?.status, "forgotten");
  server.forget().advance(60_000);
  assertEquals(server.sent("CHECK", "C"), []);
});

Deno.test("a member that is live cannot be forgotten", () => {
  const server = inRing("B");
  server.step({ type: "forget", member: idOf("B") });
  assertEquals(server.circle, "A B");
});

Deno.test("a forgotten member that returns is in the ring again", () => {
  const server = inRing("B");
  server.learn("B", memberOf("A", { status: "forgotten" }));
  assertEquals(server.own, memberOf("A", { incarnation: 2, status: "joining" }));
});

Deno.test("a server sends its uptime to another one with the same id", () => {
  const server = inRing("B");
  const elsewhere = "10.9.9.9:4043";
  server.advance(60_000);
  const copy = memberOf("A", { incarnation: 2, status: "joining", address: elsewhere });
  server.forget().learn("B", copy);
  const [refuse] = server.sent("REFUSE");
  assertEquals([refuse?.status, refuse?.to, refuse?.uptime], [409, idOf("A"), 60_000]);
  assertStringIncludes(refuse?.error ?? "", `The server at ${addressOf("A")} has run for longer`);
  assertEquals(server.own, memberOf("A", { incarnation: 3, status: "alive" }));
});

Deno.test("if two servers have the same id, the one that was started later stops", () => {
  const cases: readonly [number, string[]][] = [[5001, ["cloned"]], [4999, []]];
  for (const [uptime, reasons] of cases) {
    const server = inRing("B");
    // The wall clock does not matter, only the uptime.
    server.wallJump = -3_600_000;
    server.advance(5000);
    const told = { type: "REFUSE" as const, from: idOf("A"), to: idOf("A"), status: 409 as const };
    server.hear({ ...told, intended: idOf("A"), uptime, error: "The data directory is a copy" });
    assertEquals(server.effectsOf("stop").map(({ reason }) => reason), reasons);
  }
});

Deno.test("a server ignores a REFUSE 409 from another id, or without an uptime", () => {
  for (const lie of [{ from: idOf("B"), uptime: 9999 }, { from: idOf("A") }]) {
    const server = inRing("B");
    const told = { type: "REFUSE" as const, to: idOf("A"), status: 409 as const, ...lie };
    server.hear({ ...told, intended: idOf("A"), error: "The data directory is a copy" });
    assertEquals(server.effectsOf("stop"), []);
  }
});

Deno.test("a server that others cannot connect to stays dead until one of them does", () => {
  const server = inRing("B");
  /** Lets B answer a CHECK of A with a list in which A is dead. */
  const declareDead = () => {
    const { sequence, list, files } = last(server.sent("CHECK", "B"));
    const members = [memberOf("A", { ...server.own, status: "dead" }), memberOf("B")];
    const answer = { type: "CHECKED" as const, ...envelope("B"), sequence, list, files };
    const message = { ...answer, wall: server.now.wall, members };
    server.step({ type: "message", link: 0, address: addressOf("B"), message });
  };
  server.answering.clear();
  server.advance(checkIntervalDefaultMs);
  for (let time = 0; time < denialsMax; time++) {
    declareDead();
    assertEquals(server.own?.status, "joining");
  }
  declareDead();
  assertEquals([server.own?.status, server.circle], ["dead", ""]);
  assertMatch(last(server.effectsOf("note")).text, /cannot connect to .*: open TCP port 4043/);
  declareDead();
  assertEquals(server.own?.status, "dead");
  server.hear({ type: "MISSED", ...envelope("B") });
  assertEquals([server.own?.status, server.circle], ["joining", "A B"]);
});

import { assertEquals, assertStringIncludes } from "@std/assert";
import { clockDifferenceMaxMs } from "../../../lib/ring/membership/peer.ts";
import { envelope, inRing, inRingWith, returning, type Server } from "../harness.ts";
import { addressOf, insertOf, memberOf, type Name, putOf, recordOf } from "../sample.ts";
import { report } from "./replication_harness.ts";

Deno.test("a write is refused while fewer servers are live than minCopies", () => {
  const server = inRingWith({ minCopies: 3 }, "B", "C");
  server.learn("B", memberOf("C", { status: "dead" }));
  const answer = server.forget().answerTo(server.ask(putOf("a", "text")));
  assertEquals(answer?.status, 503);
  assertStringIncludes(answer?.error ?? "", "3 copies are required (--min-copies), but only 2 servers are live");
  assertEquals(server.effects.map(({ type }) => type), ["answer"]);
});

Deno.test("the answer is 504 if fewer servers than minCopies have stored a write", () => {
  const server = inRingWith({ minCopies: 3 }, "B", "C");
  const request = server.ask(putOf("a", "text"));
  report(server, "B");
  report(server, "C", { deed: "failed" });
  assertEquals(server.answerTo(request)?.status, 504);
  assertStringIncludes(server.answerTo(request)?.error ?? "", "2 of 3 copies");
});

Deno.test("a write that skips the quorum needs one copy", () => {
  const server = inRingWith({ minCopies: 3 }, "B", "C");
  server.learn("B", memberOf("C", { status: "dead" }));
  const request = server.forget().ask({ ...putOf("a", "text"), skipsQuorum: true });
  report(server, "B", { deed: "failed" });
  assertEquals([server.answerTo(request)?.status, server.answerTo(request)?.copies], [201, 1]);
});

Deno.test("a server whose clock is far from the median of the others refuses writes of clients", () => {
  const far = clockDifferenceMaxMs + 1000;
  const cases: readonly { jump: number; clocks: Partial<Record<Name, number>>; error?: string }[] = [
    { jump: 0, clocks: {} },
    { jump: far, clocks: {}, error: "61 s ahead of" },
    { jump: -far, clocks: {}, error: "61 s behind" },
    { jump: clockDifferenceMaxMs, clocks: {} },
    // One of three other clocks is wrong, but the median is right.
    { jump: 0, clocks: { B: 3_600_000 } },
    { jump: 0, clocks: { D: -3_600_000 } },
    // One half of the clocks is wrong: the last common time decides.
    { jump: 0, clocks: { B: 3_600_000, C: 3_600_000 } },
    { jump: 0, clocks: { B: 3_600_000, C: 3_600_000, D: 3_600_000 }, error: "3600 s behind" },
  ];
  for (const { jump, clocks, error } of cases) {
    const server = inRing("B", "C", "D");
    for (const name of ["B", "C", "D"] as const) tellClock(server, name, clocks[name] ?? 0);
    server.wallJump = jump;
    const answer = server.answerTo(server.ask(putOf("a", "text")));
    if (error === undefined) assertEquals(answer, undefined);
    else assertStringIncludes(answer?.error ?? "", error, JSON.stringify({ jump, clocks }));
  }
});

Deno.test("one wrong clock does not stop the writes of two other servers", () => {
  for (const wrong of [-3_600_000, 3_600_000]) {
    for (const [b, c] of [[0, wrong], [wrong, 0]] as const) {
      const server = inRing("B", "C");
      tellClock(server, "B", b);
      tellClock(server, "C", c);
      assertEquals(server.answerTo(server.ask(putOf("a", "text"))), undefined);
    }
    const alone = inRing("B", "C");
    for (const name of ["B", "C"] as const) tellClock(alone, name, wrong);
    const answer = alone.answerTo(alone.ask(putOf("a", "text")));
    assertStringIncludes(answer?.error ?? "", "3600 s");
  }
});

Deno.test("if the clock of one of two servers jumps, only that server refuses writes", () => {
  for (const jump of [-3_600_000, 3_600_000]) {
    const right = inRing("B");
    const wrong = inRing("B");
    for (const server of [right, wrong]) server.advance(2000);
    wrong.wallJump = jump;
    for (let second = 0; second < 3; second++) {
      tellClock(right, "B", jump);
      tellClock(wrong, "B", -jump);
      assertEquals(refusalOf(right), undefined);
      assertStringIncludes(refusalOf(wrong) ?? "", "3600 s");
      for (const server of [right, wrong]) server.advance(1000);
    }
  }
});

Deno.test("two servers accept writes again when both clocks have been set", () => {
  const server = inRing("B");
  server.advance(2000);
  server.answering.clear();
  server.wallJump = 3_600_000;
  assertStringIncludes(refusalOf(server) ?? "", "3600 s ahead of");
  tellClock(server, "B", 0);
  assertEquals(refusalOf(server), undefined);
});

Deno.test("if the clocks of two servers drift apart, both refuse writes", () => {
  const server = inRing("B");
  for (let ahead = 0; ahead <= clockDifferenceMaxMs; ahead += 10_000) {
    tellClock(server, "B", ahead);
    assertEquals(refusalOf(server), undefined);
    server.advance(1000);
  }
  tellClock(server, "B", clockDifferenceMaxMs + 1000);
  assertStringIncludes(refusalOf(server) ?? "", "61 s behind");
});

Deno.test("if two servers with different clocks are both restarted, both refuse writes", () => {
  const server = returning(memberOf("B"));
  server.answering.clear();
  tellClock(server, "B", 3_600_000);
  server.advance(1000);
  assertStringIncludes(refusalOf(server) ?? "", "3600 s behind");
});

Deno.test("a wrong clock of a newcomer that has not sent its time stops only the newcomer's own writes", () => {
  const server = inRing();
  server.advance(1000);
  server.hear(insertOf("B"));
  tellClock(server, "B", -3_600_000);
  assertEquals([server.circle, refusalOf(server)], ["A B", undefined]);
});

Deno.test("a server logs once for each clock that it differs, with both times", () => {
  const server = inRing("B", "C");
  server.answering.clear();
  tellClock(server, "B", 86_400_000);
  server.forget().advance(1000);
  tellClock(server, "B", 86_400_000);
  server.advance(1000);
  const texts = () => server.effectsOf("note").map(({ text }) => text).filter(isAboutClocks);
  assertEquals(texts(), [
    `The clock of ${addressOf("B")} shows 2026-01-02 00:00:01 UTC, this server's clock ` +
    "2026-01-01 00:00:01 UTC. Correct the wrong clock: until then, its server refuses writes",
  ]);
  tellClock(server, "B", 0);
  server.advance(1000);
  tellClock(server, "B", 86_400_000);
  server.advance(1000);
  assertEquals(texts().length, 2);
});

Deno.test("a GET is answered even if the clock is wrong, or too few servers are live", () => {
  const server = inRingWith({ minCopies: 3 }, "B");
  tellClock(server, "B", 3_600_000);
  server.disk.add(recordOf("a", "text"));
  assertEquals(server.answerTo(server.ask({ type: "GET", item: "a" }))?.status, 200);
});

/** A member CHECKs the server, and its clock differs from the server's. */
function tellClock(server: Server, from: Name, difference: number): void {
  const wall = server.now.wall + difference;
  server.hear({ type: "CHECK", ...envelope(from), sequence: 1, list: "", files: "", wall });
}

/** Why a write is refused; absent if it is accepted. */
function refusalOf(server: Server): string | undefined {
  return server.answerTo(server.ask(putOf("a", "text")))?.error;
}

function isAboutClocks(text: string): boolean {
  return text.startsWith("The clock of");
}

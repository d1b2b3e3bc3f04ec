import { assertEquals } from "@std/assert";
import {
  checkIntervalDefaultMs,
  deadAfter,
  lateTicksPerMiss,
  leftBehindWaitMs,
  suspectAfter,
} from "../../../lib/ring/membership/failure_detector.ts";
import { hopTimeoutMs } from "../../../lib/ring/circulation/circles.ts";
import { behindMsMax, pauseMsMin } from "../../../lib/ring/node.ts";
import { envelope, inRing, last, type Server } from "../harness.ts";
import { memberOf, putOf } from "../sample.ts";

/** A late tick of a server that has too little CPU time, in milliseconds after the last one. */
const lateMs = 1.8 * checkIntervalDefaultMs;

Deno.test("a slow server is patient with silent members: only one late tick of four counts", () => {
  const server = inRing("B", "C");
  server.answering.delete("B");
  server.advance(checkIntervalDefaultMs);
  for (let ticks = 1; ticks < lateTicksPerMiss * deadAfter; ticks++) server.pause(lateMs);
  assertEquals(server.member("B")?.status, "suspect");
  server.pause(lateMs);
  assertEquals(server.member("B")?.status, "dead");
});

Deno.test("a server that is stopped again and again still finds a dead member", () => {
  const server = inRing("B", "C");
  server.answering.delete("B");
  for (let ticks = 0; ticks <= lateTicksPerMiss * deadAfter; ticks++) server.pause(2 * pauseMsMin);
  assertEquals(server.member("B")?.status, "dead");
  assertEquals(server.circle, "A C");
});

Deno.test("a server that is stopped again and again notes it once in ten minutes, or if it was much longer", () => {
  const server = inRing("B", "C");
  const pauses = () => server.effectsOf("note").filter(({ text }) => text.includes("was stopped for")).length;
  for (let times = 0; times < 20; times++) server.pause(pauseMsMin);
  assertEquals(pauses(), 1);
  server.pause(3 * pauseMsMin);
  assertEquals(pauses(), 2);
  server.advance(10 * 60_000);
  server.pause(pauseMsMin);
  assertEquals(pauses(), 3);
});

Deno.test("a slow server reads the waiting answers before it sends a message again", () => {
  const server = inRing("B", "C");
  server.answering.delete("B");
  server.ask(putOf("a.txt", "hello"));
  const { hop } = last(server.sent("FORWARD"));
  server.stopFor(1.5 * hopTimeoutMs);
  server.hear({ type: "VOUCH", ...envelope("C"), suspect: envelope("B").from });
  assertEquals(server.sent("FORWARD").length, 1);
  server.hear({ type: "ACK", ...envelope("B"), hop });
  server.step({ type: "wake" });
  assertEquals(server.sent("FORWARD").length, 1);
});

Deno.test("a server whose inputs wait for seconds catches up before it answers from its store", () => {
  const server = inRing("B", "C");
  server.advance(checkIntervalDefaultMs);
  handleLate(server, pauseMsMin);
  assertEquals(server.member("A")?.status, "alive");
  handleLate(server, checkIntervalDefaultMs);
  assertEquals(server.member("A")?.status, "joining");
});

Deno.test("a slow server whose CHECKs have no answer for three seconds catches up, a quick one goes on", () => {
  for (const [tickMs, status] of [[1.2, "joining"], [1, "alive"]] as const) {
    const server = inRing("B", "C");
    server.answering.clear();
    server.advance(checkIntervalDefaultMs);
    for (let ticks = 0; ticks < suspectAfter; ticks++) {
      server.pause(tickMs * checkIntervalDefaultMs);
    }
    assertEquals(server.member("A")?.status, status);
  }
});

Deno.test("one timer that is a little late does not make a server catch up with a silent member", () => {
  for (let lateTick = 0; lateTick < deadAfter; lateTick++) {
    const server = inRing("B");
    server.answering.clear();
    for (let tick = 0; tick < deadAfter; tick++) {
      server.advance(0.99 * checkIntervalDefaultMs);
      if (tick === lateTick) server.pause(0.3 * checkIntervalDefaultMs);
      assertEquals(server.node.isCurrentAt(server.now), true);
    }
  }
});

Deno.test("a delay before the last answer of a member does not make a server catch up when that falls silent", () => {
  const server = inRing("B");
  server.pause(2.5 * checkIntervalDefaultMs);
  server.answering.clear();
  for (let tick = 0; tick < deadAfter; tick++) {
    server.advance(checkIntervalDefaultMs);
    assertEquals(server.node.isCurrentAt(server.now), true);
  }
});

Deno.test("a slow server stops answering from its store between two ticks, when its CHECK is three seconds old", () => {
  const server = inRing("B");
  server.answering.clear();
  server.advance(suspectAfter * checkIntervalDefaultMs);
  assertEquals(server.node.isCurrentAt(server.now), true);
  server.stopFor(1.5 * checkIntervalDefaultMs);
  assertEquals(server.node.isCurrentAt(server.now), false);
  server.ask({ type: "GET", item: "a.txt" });
  assertEquals(server.own?.status, "joining");
});

Deno.test("a server that was stopped begins to catch up only when a new CHECK has been answered", () => {
  const server = inRing("B");
  server.answering.clear();
  server.pause(pauseMsMin);
  assertEquals(server.sent("COMPARE").length, 0);
  server.answering.add("B");
  server.advance(checkIntervalDefaultMs);
  assertEquals(server.sent("COMPARE").length, 1);
});

Deno.test("a server that was stopped waits a minute for a silent member, which may have newer files", () => {
  const server = inRing("B");
  server.answering.clear();
  server.pause(2 * pauseMsMin);
  const request = server.ask({ type: "GET", item: "a.txt" });
  server.advance(leftBehindWaitMs);
  assertEquals(server.answerTo(request)?.status, 503);
  assertEquals(server.circle, "A B");
  server.advance(checkIntervalDefaultMs);
  assertEquals(server.circle, "A");
});

Deno.test("a member that is catching up itself does not end that wait", () => {
  const server = inRing("B", "C");
  server.learn("C", memberOf("C", { status: "joining", incarnation: 9 }));
  server.answering.delete("B");
  server.pause(2 * pauseMsMin);
  server.advance(leftBehindWaitMs / 2);
  assertEquals(server.circle, "A B C");
});

Deno.test("a page that was sent before the server was stopped does not end that wait", () => {
  const server = inRing("B");
  server.pause(pauseMsMin);
  const { sequence } = last(server.sent("COMPARE"));
  server.answering.clear();
  server.stopFor(2 * pauseMsMin);
  server.hear({ type: "PAGE", ...envelope("B"), sequence, records: [] });
  server.advance(leftBehindWaitMs);
  assertEquals([server.circle, server.own?.status], ["A B", "joining"]);
});

Deno.test("a slow server that is declared dead waits as long, although it had no pause", () => {
  const server = inRing("B");
  server.answering.clear();
  server.pause(lateMs);
  server.learn("B", memberOf("A", { status: "dead" }));
  server.advance(leftBehindWaitMs - checkIntervalDefaultMs);
  assertEquals(server.circle, "A B");
});

for (
  const [situation, happen] of [
    ["its machine was suspended", (server) => server.suspend(leftBehindWaitMs)],
    ["its timers were only late", (server) => server.pause(lateMs)],
    ["another member answers, and is alive", (server) => server.pause(2 * pauseMsMin)],
    ["it has caught up from another member", catchUpAfterPause],
  ] satisfies [string, (server: Server) => void][]
) {
  Deno.test(`a server does not wait longer for a silent member if ${situation}`, () => {
    const server = inRing("B", "C");
    server.answering.delete("B");
    happen(server);
    server.advance((deadAfter + 2) * checkIntervalDefaultMs);
    assertEquals(server.circle, "A C");
  });
}

Deno.test("a server that was stopped does not wait for a member whose host refuses connections", () => {
  const server = inRing("B");
  server.answering.clear();
  server.pause(2 * pauseMsMin);
  server.unreachable("B", "refused");
  server.unreachable("B", "refused");
  assertEquals([server.circle, server.own?.status], ["A", "alive"]);
});

Deno.test("a server that cannot keep up answers 503", () => {
  const server = inRing("B", "C");
  server.advance(checkIntervalDefaultMs);
  handleLate(server, pauseMsMin + checkIntervalDefaultMs + 2 * behindMsMax);
  const late = server.ask({ type: "GET", item: "a.txt" });
  assertEquals(server.answerTo(late)?.status, 503);
  server.step({ type: "wake" });
  const next = server.ask({ type: "GET", item: "a.txt" });
  assertEquals(server.answerTo(next), undefined);
});

/** Stops the server for a while; then it gets all files from C. */
function catchUpAfterPause(server: Server): void {
  server.pause(2 * pauseMsMin);
  const { sequence } = last(server.sent("COMPARE", "C"));
  server.hear({ type: "PAGE", ...envelope("C"), sequence, records: [] });
}

/** Lets the server handle one message after the other for so long, while its timer waits behind them. */
function handleLate(server: Server, milliseconds: number): void {
  const stepMs = 500;
  for (let passed = 0; passed < milliseconds; passed += stepMs) {
    server.stopFor(stepMs);
    server.hear({ type: "VOUCH", ...envelope("C"), suspect: envelope("B").from });
  }
}

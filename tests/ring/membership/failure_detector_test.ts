import { assert, assertEquals } from "@std/assert";
import {
  checkIntervalDefaultMs,
  deadAfter,
  probeIntervalMs,
  probesMax,
  recheckDelayMs,
  suspectAfter,
} from "../../../lib/ring/membership/failure_detector.ts";
import type { MemberMessage } from "../../../lib/ring/message.ts";
import { stampZero } from "../../../lib/ring/stamp.ts";
import { envelope, inRing, last, returning, Server } from "../harness.ts";
import { report } from "../replication/replication_harness.ts";
import { addressOf, idOf, idOfNumber, memberOf, type Name, putOf, recordOf } from "../sample.ts";

const interval = checkIntervalDefaultMs;

Deno.test("only the successor is checked once an interval, while it answers", () => {
  const server = inRing("B", "C", "D");
  server.advance(2 * interval);
  assertEquals(server.receivers("CHECK"), "B B");
});

Deno.test("the members beyond the successor are checked in turn, half of them every 3 s", () => {
  const server = inRing("B", "C", "D");
  server.advance(4 * probeIntervalMs);
  assertEquals(server.sent("CHECK", "C").length, 2);
  assertEquals(server.sent("CHECK", "D").length, 2);
});

Deno.test("the interval is the one in the options", () => {
  const server = new Server({ checkIntervalMs: 250 }).start();
  server.answering.add("B");
  server.learn("B", memberOf("B"));
  server.forget().advance(interval);
  assertEquals(server.sent("CHECK").length, 4);
});

Deno.test("each CHECK has a number of its own", () => {
  const server = inRing("B");
  server.advance(3 * interval);
  const sequences = server.sent("CHECK").map(({ sequence }) => sequence);
  assertEquals(new Set(sequences).size, 3);
});

Deno.test("a server that is alone sends no CHECKs", () => {
  const server = inRing();
  server.advance(10 * interval);
  assertEquals(server.sent("CHECK"), []);
});

Deno.test("a silent member is suspect after 3 missed answers, and dead after 5", () => {
  const server = inRing("B", "C");
  server.answering.delete("B");
  server.advance(interval);
  const statuses = Array.from({ length: deadAfter }, () => {
    server.advance(interval);
    return server.member("B")?.status;
  });
  assertEquals([suspectAfter, deadAfter], [3, 5]);
  assertEquals(statuses, ["alive", "alive", "suspect", "suspect", "dead"]);
  assertEquals(server.circle, "A C");
});

Deno.test("a new status is sent round the ring in an UPDATE, and logged", () => {
  const server = inRing("B", "C");
  server.answering.delete("B");
  server.advance((1 + deadAfter) * interval);
  const told = last(server.sent("UPDATE", "C")).members;
  assertEquals(told.find(({ id }) => id === idOf("B"))?.status, "dead");
  assertEquals(server.effectsOf("note").map(({ level, text }) => `${level}: ${text}`), [
    `warning: ${addressOf("B")} is suspect`,
    `warning: ${addressOf("B")} is dead`,
  ]);
});

Deno.test("an answer resets the count of missed answers", () => {
  const server = inRing("B", "C");
  server.answering.delete("B");
  server.advance((suspectAfter - 1) * interval);
  server.answering.add("B");
  server.advance(interval);
  server.answering.delete("B");
  server.advance(suspectAfter * interval);
  assertEquals(server.member("B")?.status, "alive");
  server.advance(interval);
  assertEquals(server.member("B")?.status, "suspect");
});

Deno.test("a restart begins the count of missed answers again, but only once", () => {
  const server = inRing("B", "C");
  server.answering.delete("B");
  const statuses = [2, 3].map((incarnation) => {
    server.advance((deadAfter - 1) * interval);
    server.learn("C", memberOf("B", { incarnation, status: "joining" }));
    if (incarnation === 3) server.advance(interval);
    return server.member("B")?.status;
  });
  assertEquals(statuses, ["joining", "dead"]);
});

Deno.test("every other member is checked from the first missed answer on", () => {
  const server = inRing("B", "C", "D");
  server.answering.delete("B");
  server.advance(interval);
  assertEquals(server.receivers("CHECK"), "B");
  server.forget().advance(interval);
  assertEquals(server.receivers("CHECK"), "B C D");
});

Deno.test("two neighbours that stop together are declared dead together", () => {
  const server = inRing("B", "C", "D");
  server.answering.delete("B");
  server.answering.delete("C");
  server.advance((1 + deadAfter) * interval);
  assertEquals(server.circle, "A C D");
  server.advance(interval);
  assertEquals(server.circle, "A D");
});

Deno.test("if all other members stop together, they are declared dead within 8 s", () => {
  const server = inRing("B", "C", "D", "E", "F");
  server.answering.clear();
  server.advance(8000);
  assertEquals(server.circle, "A");
});

Deno.test("the next live member is checked at once when the successor is dead", () => {
  const server = inRing("B", "C");
  server.answering.delete("B");
  server.unreachable("B", "refused");
  server.forget().unreachable("B", "refused");
  assertEquals(server.receivers("CHECK"), "C");
});

Deno.test("a member whose host refuses is checked again at once, and then dead", () => {
  const server = inRing("B", "C");
  server.answering.delete("B");
  server.unreachable("B", "refused");
  assertEquals(server.receivers("CHECK"), "B");
  assertEquals(server.member("B")?.status, "alive");
  server.unreachable("B", "refused");
  assertEquals(server.member("B")?.status, "dead");
});

Deno.test("a member that answers between two refusals is not dead", () => {
  const server = inRing("B", "C");
  server.answering.delete("B");
  server.unreachable("B", "refused");
  const { sequence, list, files } = last(server.sent("CHECK", "B"));
  server.hear({ type: "CHECKED", ...envelope("B"), sequence, list, files, wall: 0 });
  server.unreachable("B", "refused");
  assertEquals(server.member("B")?.status, "alive");
});

Deno.test("a broken connection does not prove that a member is dead: the member is checked at once", () => {
  const server = inRing("B", "C");
  server.answering.delete("B");
  server.unreachable("B", "closed");
  assertEquals(server.receivers("CHECK"), "B");
  assertEquals(server.member("B")?.status, "alive");
});

Deno.test("if connections break again and again, the member is checked at most every 50 ms", () => {
  assertEquals(recheckDelayMs, 50);
  const server = inRing("B", "C");
  server.answering.delete("B");
  server.unreachable("B", "closed");
  server.forget();
  for (let n = 0; n < 10; n++) server.unreachable("B", "closed");
  assertEquals(server.receivers("CHECK"), "");
  server.advance(recheckDelayMs - 1);
  assertEquals(server.receivers("CHECK"), "");
  server.advance(1);
  assertEquals(server.receivers("CHECK"), "B");
  server.advance(5 * recheckDelayMs);
  assertEquals(server.receivers("CHECK"), "B");
});

Deno.test("a member that acknowledges hops does not become suspect, even if it answers no CHECK", () => {
  const server = inRing("B", "C");
  server.answering.clear();
  for (let n = 0; n < 2 * deadAfter; n++) {
    server.ask(putOf(`file ${n}`, "text"));
    const { hop } = last(server.sent("FORWARD", "B"));
    server.hear({ type: "ACK", ...envelope("B"), hop });
    for (const name of ["B", "C"] as const) report(server, name);
    server.advance(checkIntervalDefaultMs);
  }
  assertEquals(server.member("B"), memberOf("B"));
  // Repeated acknowledgements of an old message prove nothing.
  for (let n = 0; n < suspectAfter + 1; n++) {
    server.hear({ type: "ACK", ...envelope("B"), hop: 1 });
    server.advance(checkIntervalDefaultMs);
  }
  assertEquals(server.member("B")?.status, "suspect");
});

Deno.test("a member that is declared dead after its connection broke is not checked again", () => {
  const server = inRing("B", "C");
  server.answering.delete("B");
  server.unreachable("B", "closed");
  server.unreachable("B", "closed");
  server.learn("C", memberOf("B", { status: "dead" }));
  server.forget().advance(recheckDelayMs);
  assertEquals(server.receivers("CHECK"), "");
});

Deno.test("refused connections do not count any more when the member returns", () => {
  const server = inRing("B", "C");
  server.answering.delete("B");
  for (let n = 0; n < 2; n++) server.unreachable("B", "refused");
  server.learn("B", memberOf("B", { incarnation: 2 }));
  server.unreachable("B", "refused");
  assertEquals(server.member("B")?.status, "alive");
});

Deno.test("a member that has denied its death is only suspect if a firewall goes on refusing", () => {
  const server = inRing("B", "C");
  server.answering.delete("B");
  for (let n = 0; n < 2; n++) server.unreachable("B", "refused");
  server.learn("C", memberOf("B", { incarnation: 2 }));
  for (let n = 0; n < 2; n++) server.unreachable("B", "refused");
  server.forget().advance((1 + suspectAfter) * interval);
  assertEquals([server.member("B")?.status, server.sent("ASK", "C").length > 0], ["suspect", true]);
});

Deno.test("a dead member that sends a CHECK with the same list is cut off, and is checked at once", () => {
  const server = inRing("B");
  server.answering.clear();
  for (let n = 0; n < 2; n++) server.unreachable("B", "refused");
  const isCutOff = () => server.node.isCutOffAt(memberOf("B", { status: "dead" }), server.now);
  for (const list of ["another", server.list]) {
    assertEquals(isCutOff(), false);
    server.forget().hear({ type: "CHECK", ...envelope("B"), sequence: 1, list, files: "", wall: server.now.wall });
  }
  assertEquals([isCutOff(), server.receivers("CHECK")], [true, "B"]);
  server.advance(10 * interval);
  assertEquals(isCutOff(), false);
});

Deno.test("an unreachable address that belongs to no member is ignored", () => {
  const server = inRing("B");
  server.unreachable("F", "refused");
  server.unreachable("F", "refused");
  assertEquals(server.circle, "A B");
});

Deno.test("another member is asked to check a suspect", () => {
  const server = inRing("B", "C");
  server.answering.delete("B");
  server.advance((1 + suspectAfter) * interval);
  const asked = { from: idOf("A"), to: idOf("C"), type: "ASK" as const, suspect: idOf("B") };
  assertEquals(server.sent("ASK"), [asked]);
});

Deno.test("a silent member is not asked about a suspect", () => {
  const server = inRing("B", "C");
  server.answering.clear();
  server.advance((1 + suspectAfter) * interval);
  assertEquals(server.sent("ASK"), []);
});

Deno.test("a VOUCH keeps a member alive behind a link that is broken in one direction", () => {
  const server = inRing("B", "C");
  server.answering.delete("B");
  for (let seconds = 0; seconds < 30; seconds++) {
    server.forget().advance(interval);
    if (server.sent("ASK").length === 0) continue;
    server.hear({ type: "VOUCH", ...envelope("C"), suspect: idOf("B") });
  }
  assertEquals(server.member("B")?.status, "suspect");
  assertEquals(server.circle, "A B C");
});

Deno.test("a different member is asked about a suspect each time, as one may be slow", () => {
  const server = inRing("B", "C", "D");
  server.answering.delete("B");
  server.advance((deadAfter + 1) * interval);
  assertEquals(server.receivers("ASK"), "D C");
});

Deno.test("a server that gets an ASK sends a CHECK to the suspect, and answers VOUCH once", () => {
  const server = inRing("B", "C");
  server.answering.delete("C");
  server.hear({ type: "ASK", ...envelope("B"), suspect: idOf("C") });
  const { sequence, list, files } = last(server.sent("CHECK", "C"));
  assertEquals(server.sent("VOUCH"), []);
  for (let n = 0; n < 2; n++) {
    server.hear({ type: "CHECKED", ...envelope("C"), sequence, list, files, wall: 0 });
  }
  const vouch = { from: idOf("A"), to: idOf("B"), type: "VOUCH" as const, suspect: idOf("C") };
  assertEquals(server.sent("VOUCH"), [vouch]);
});

Deno.test("an ASK about this server, or about an unknown one, is ignored", () => {
  const server = inRing("B");
  server.hear({ type: "ASK", ...envelope("B"), suspect: idOf("A") });
  server.hear({ type: "ASK", ...envelope("B"), suspect: idOf("F") });
  assertEquals(server.sent("CHECK"), []);
});

Deno.test("the silence of others during a pause of this server does not count", () => {
  const server = inRing("B", "C");
  server.answering.clear();
  server.advance((deadAfter - 1) * interval);
  server.pause(60_000);
  assertEquals(server.circle, "A B C");
  assertEquals(server.member("B")?.status, "suspect");
  server.answering.add("B").add("C");
  server.advance(10 * interval);
  assertEquals(server.circle, "A B C");
});

Deno.test("a server that was paused sends CHECKs as soon as it continues", () => {
  const server = inRing("B");
  server.advance(interval);
  server.forget().pause(60_000);
  assertEquals(server.receivers("CHECK"), "B");
});

Deno.test("dead members are checked for ever, half of them every 3 s", () => {
  const server = inRing("B");
  server.learn("B", memberOf("C", { status: "dead" }), memberOf("D", { status: "dead" }));
  server.forget().advance(4 * probeIntervalMs);
  assertEquals(server.sent("CHECK", "C").length, 2);
  assertEquals(server.sent("CHECK", "D").length, 2);
  server.forget().advance(100 * probeIntervalMs);
  assertEquals(server.sent("CHECK", "C").length, 50);
});

Deno.test("each dead member is checked within 6 s, but at most eight at a time", () => {
  for (const [count, probed] of [[5, 6], [2 * probesMax, 2 * probesMax], [400, 2 * probesMax]]) {
    const server = inRing("B");
    const gone = Array.from(
      { length: count ?? 0 },
      (_, n) => (memberOf("C", { id: idOfNumber(n), address: `10.1.0.${n % 250}:${4000 + n}`, status: "dead" })),
    );
    server.learn("B", ...gone);
    server.forget().advance(2 * probeIntervalMs);
    const ids = server.sent("CHECK").map(({ to }) => to).filter((id) => id !== idOf("B"));
    assertEquals(ids.length, probed);
    assertEquals(new Set(ids).size, Math.min(count ?? 0, 2 * probesMax));
  }
});

Deno.test("members that have left are checked, too: they may have returned unnoticed", () => {
  const server = inRing("B");
  server.learn("B", memberOf("C", { status: "left" }), memberOf("D", { status: "dead" }));
  server.forget().advance(10 * probeIntervalMs);
  assertEquals(server.sent("CHECK", "C").length, 5);
  assertEquals(server.sent("CHECK", "D").length, 5);
});

Deno.test("a dead member that answers a CHECK gets the list, so that it can deny that it is dead", () => {
  const server = inRing("B");
  server.learn("B", memberOf("C", { status: "dead" }));
  server.forget().advance(probeIntervalMs);
  const { sequence } = last(server.sent("CHECK", "C"));
  const members = [memberOf("A"), memberOf("C"), memberOf("B")];
  server.forget().hear({ type: "CHECKED", ...envelope("C"), sequence, list: "another", files: "", wall: 0, members });
  const [update] = server.sent("UPDATE", "C");
  assert(update !== undefined);
  assertEquals(update.members.find(({ id }) => id === idOf("C"))?.status, "dead");
});

Deno.test("a returning server checks all members that are gone at once", () => {
  const [dead, left] = [{ status: "dead" }, { status: "left" }] as const;
  const server = returning(memberOf("B"), memberOf("C", dead), memberOf("D", left));
  assertEquals(server.sent("CHECK", "C").length, 1);
  assertEquals(server.sent("CHECK", "D").length, 1);
});

Deno.test("a REFUSE 421 proves that a member is no longer at its address", () => {
  const server = inRing("B", "C");
  const intended = idOf("B");
  const refuse = { type: "REFUSE", ...envelope("F"), status: 421, intended, error: "" } as const;
  server.hear(refuse);
  assertEquals(server.member("B")?.status, "dead");
  assertEquals(server.member("C")?.status, "alive");
  server.hear(refuse);
  const notes = server.effectsOf("note").filter(({ text }) => text.includes("Another server"));
  assertEquals(notes.length, 1, "logs once that the other server may have lost its disk");
});

/** The messages that a server has sent to an address. */
function sentTo(server: Server, address: string): readonly MemberMessage[] {
  return server.effectsOf("send").filter((effect) => effect.address === address).map(({ message }) => message);
}

/** Another server than the intended one answers at an address. */
function misdirected(
  server: Server,
  { from, intended, address }: { from: Name; intended: string; address: string },
): void {
  const refuse = { type: "REFUSE", ...envelope(from), status: 421, intended, error: "" } as const;
  server.step({ type: "message", link: 0, message: refuse, address });
}

Deno.test("a member that answers at the address of another one is checked there", () => {
  const server = inRing("B", "C");
  const address = addressOf("B");
  server.forget();
  misdirected(server, { from: "C", intended: idOf("B"), address });
  assertEquals(server.member("B")?.status, "dead");
  assertEquals(sentTo(server, address).map(({ type }) => type), ["CHECK"]);
});

Deno.test("a member that has moved is not dead because another server is at its old address", () => {
  const server = inRing("B", "C");
  misdirected(server, { from: "C", intended: idOf("B"), address: "10.0.0.99:4043" });
  assertEquals(server.member("B")?.status, "alive");
});

Deno.test("a server that returns at another address asks which server is at its former one", () => {
  const former = "10.0.0.99:4043";
  const members = [memberOf("A", { address: former }), memberOf("B", { status: "left" })];
  const stored = { incarnation: 1, members, highestStamp: stampZero };
  const server = new Server({ stored }).start();
  server.answering.add("B");
  const [check] = sentTo(server, former);
  assert(check?.type === "CHECK");
  server.forget();
  misdirected(server, { from: "B", intended: check.to, address: former });
  assertEquals(sentTo(server, former).map((message) => "to" in message && message.to), [idOf("B")]);
  // From now on the list contains the new address of B.
  server.learn("B", memberOf("B", { incarnation: 2, address: former }));
  server.forget().advance(2 * probeIntervalMs);
  assertEquals(sentTo(server, former).filter((message) => "to" in message && message.to === check.to), []);
});

Deno.test("a copy of this server's data that answers at the address of a member is refused", () => {
  const server = inRing("B");
  const address = addressOf("B");
  server.forget();
  misdirected(server, { from: "A", intended: idOf("B"), address });
  const refusals = sentTo(server, address).flatMap((message) => message.type === "REFUSE" ? [message.status] : []);
  assertEquals(refusals, [409]);
  // A server that has connected to itself is not a copy.
  server.forget();
  misdirected(server, { from: "A", intended: idOf("B"), address: addressOf("A") });
  assertEquals(server.sent("REFUSE"), []);
});

Deno.test("a REFUSE 421 about this server itself is ignored", () => {
  const server = inRing("B");
  const intended = idOf("A");
  const refuse = { type: "REFUSE", ...envelope("B"), status: 421, intended, error: "" } as const;
  server.hear(refuse);
  assertEquals(server.own?.status, "alive");
});

Deno.test("a server that was paused for three intervals catches up before it answers from its own disk", () => {
  const cases: readonly [number, string][] = [[2 * interval, "alive"], [60_000, "joining"]];
  for (const [milliseconds, status] of cases) {
    const server = inRing("B");
    server.answering.clear();
    server.advance(interval / 2);
    server.pause(milliseconds);
    assertEquals(server.own?.status, status, `after ${milliseconds} ms`);
  }
});

Deno.test("a server whose machine was suspended asks the others before its first answer", () => {
  const server = inRing("B", "C");
  server.disk.add(recordOf("a", "old"));
  server.advance(interval);
  assertEquals([server.own?.status, server.node.isCurrentAt(server.now)], ["alive", true]);
  server.forget().suspend(60_000);
  assertEquals(server.node.isCurrentAt(server.now), false);
  const request = server.ask({ type: "GET", item: "a" });
  assertEquals([server.own?.status, server.answerTo(request)], ["joining", undefined]);
  assertEquals(server.sent("FORWARD").map(({ errand }) => errand.type), ["FIND"]);
  assertEquals(server.receivers("CHECK"), "B C");
  // The server knows the clocks of the others again, so it accepts writes.
  assertEquals(server.node.putRefusal, undefined);
});

Deno.test("a clock that is set back, or ahead by less than three seconds, does not count as a pause", () => {
  const cases: readonly [number, string][] = [[2000, "alive"], [-60_000, "alive"], [5000, "joining"]];
  for (const [jump, status] of cases) {
    const server = inRing("B");
    server.answering.clear();
    server.wallJump = jump;
    server.advance(interval);
    assertEquals(server.own?.status, status, `after ${jump} ms`);
  }
});

Deno.test("a newcomer whose clock is set sends no CHECKs before it has joined", () => {
  const server = new Server({ previous: addressOf("B") }).start();
  server.wallJump = 60_000;
  server.forget().advance(3000);
  assertEquals(server.sent("CHECK"), []);
  assertEquals(server.node.members, []);
});

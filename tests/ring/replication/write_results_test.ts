import { assert, assertEquals } from "@std/assert";
import { writeTimeoutMs } from "../../../lib/ring/replication/writes.ts";
import { resendMs } from "../../../lib/ring/circulation/broadcasts.ts";
import { envelope, inRing, last, type Server } from "../harness.ts";
import { report, sentRound } from "./replication_harness.ts";
import { idOf, memberOf, nameOf, path, putOf, visitsOf } from "../sample.ts";

const newcomer = memberOf("D", { status: "joining" });

/** The list of a member that knows of a newcomer. */
function listWith(server: Server) {
  return [...server.node.members, newcomer];
}

/** The last circle of A comes back. */
function comeBack(server: Server, visited: ReturnType<typeof visitsOf>): void {
  const { errand, circle } = last(server.sent("FORWARD").filter(({ circle }) => circle.creator === idOf("A")));
  const about = { hop: 9, circle: { ...circle, visited }, errand };
  server.hear({ type: "FORWARD", ...envelope("B"), ...about });
}

Deno.test("if a report contains a new member, the creator waits for that member, too", () => {
  const server = inRing("B", "C");
  server.answering.add("D");
  const request = server.ask(putOf("a", "text"));
  report(server, "B");
  report(server, "C", { members: listWith(server) });
  assertEquals(server.circle, "A B C D");
  assertEquals(server.answerTo(request), undefined);
  report(server, "D", { circle: sentRound(server) });
  assertEquals(server.answerTo(request)?.copies, 4);
});

Deno.test("a new member from a report gets the write with the next attempt at the latest", () => {
  const server = inRing("B");
  server.answering.add("D");
  server.ask(putOf("a", "text"));
  report(server, "B", { members: listWith(server) });
  server.forget().advance(resendMs);
  comeBack(server, visitsOf("stored", "A", "B"));
  const forward = last(server.sent("FORWARD"));
  assertEquals([nameOf(forward.to), forward.body], ["D", putOf("a", "text").body]);
});

Deno.test("the list in a late report is still merged", () => {
  const server = inRing("B");
  const request = server.ask(putOf("a", "text"));
  report(server, "B");
  assertEquals(server.answerTo(request)?.copies, 2);
  report(server, "B", { circle: sentRound(server), members: listWith(server) });
  assertEquals(server.circle, "A B D");
});

Deno.test("a write is also settled by an envelope that lists the members which have stored it", () => {
  const server = inRing("B", "C");
  const request = server.ask(putOf("a", "text"));
  comeBack(server, visitsOf("passed", "A", "B", "C"));
  assertEquals(server.answerTo(request), undefined);
  server.advance(resendMs);
  comeBack(server, visitsOf("stored", "A", "B", "C"));
  assertEquals(server.answerTo(request)?.copies, 3);
});

Deno.test("the creator sends a returned circle to a member that was skipped, with the body", () => {
  const server = inRing("B", "C");
  server.ask(putOf("a", "text"));
  const skipped = { id: idOf("C"), deed: "skipped" as const, by: idOf("B") };
  comeBack(server, [...visitsOf("passed", "A", "B"), skipped]);
  const { to, circle, body } = last(server.sent("FORWARD"));
  assertEquals([nameOf(to), path(circle)], ["C", "A:passed B:passed C:skipped by B"]);
  assertEquals(body, putOf("a", "text").body);
});

Deno.test("a creator that could not store its write is joining if another server has it", () => {
  const server = inRing("B");
  const before = server.own?.incarnation ?? 0;
  server.disk.full = true;
  const request = server.ask(putOf("a", "text"));
  assertEquals(server.own?.status, "alive");
  report(server, "B");
  assertEquals(server.answerTo(request)?.status, 201);
  assertEquals([server.own?.status, server.own?.incarnation], ["joining", before + 1]);
  assertEquals(server.sent("COMPARE").length, 1);
});

Deno.test("a creator that could not store its write stays alive if no server has it", () => {
  const server = inRing("B");
  server.disk.full = true;
  const request = server.ask(putOf("a", "text"));
  report(server, "B", { deed: "failed" });
  assertEquals(server.answerTo(request)?.status, 507);
  assertEquals(server.own, memberOf("A"));
});

Deno.test("a write is not sent any more after the answer 507", () => {
  const server = inRing("B");
  // The REPORT of B arrives, but its ACK is lost.
  server.answering.delete("B");
  server.disk.full = true;
  const request = server.ask(putOf("a", "text"));
  report(server, "B", { deed: "failed" });
  assertEquals(server.answerTo(request)?.status, 507);
  server.answering.add("B").add("C");
  server.forget().learn("B", memberOf("C"));
  server.advance(2 * resendMs);
  assertEquals(server.sent("FORWARD"), []);
});

Deno.test("if no server has room, the answer is 504 and not 507 if the write was sent more than once", () => {
  const server = inRing("B");
  server.disk.full = true;
  const request = server.ask(putOf("a", "text"));
  server.advance(resendMs);
  // A server that returns may still receive the first copy of the write.
  report(server, "B", { deed: "failed" });
  assertEquals(server.answerTo(request)?.status, 504);
});

Deno.test("a creator that could not store its write is joining if another server may have it", () => {
  const server = inRing("B");
  server.disk.full = true;
  const request = server.ask(putOf("a", "text"));
  server.advance(writeTimeoutMs);
  assertEquals(server.answerTo(request)?.status, 504);
  assertEquals(server.own?.status, "joining");
});

Deno.test("a creator is also joining if its disk turns out to be full only after the answer 504", () => {
  const server = inRing("B");
  server.held.add("write");
  const request = server.ask(putOf("a", "text"));
  report(server, "B");
  server.advance(writeTimeoutMs);
  assertEquals(server.answerTo(request)?.status, 504);
  assertEquals(server.own, memberOf("A"));
  server.disk.full = true;
  server.release("write");
  assertEquals(server.own?.status, "joining");
});

Deno.test("the answer is 504, and the creator joining, if a dead member may have the write", () => {
  const server = inRing("B", "C");
  server.disk.full = true;
  const request = server.ask(putOf("a", "text"));
  report(server, "C", { deed: "failed" });
  // B may have stored the write, and died before its REPORT.
  server.learn("C", memberOf("B", { status: "dead" }));
  const error = 'The outcome for "a" is unknown: 0 of 1 copies were made';
  assertEquals(server.answerTo(request), { type: "PUT", item: "a", status: 504, error });
  assertEquals(server.own?.status, "joining");
});

Deno.test("if no server has room, the answer is 504 and not 507 if a member has died", () => {
  const server = inRing("B", "C");
  server.disk.full = true;
  const request = server.ask(putOf("a", "text"));
  report(server, "B", { deed: "failed" });
  server.learn("C", memberOf("B", { status: "dead" }));
  report(server, "C", { deed: "failed" });
  assertEquals(server.answerTo(request)?.status, 504);
});

Deno.test("a creator that has stored a write with an unknown outcome stays alive", () => {
  const server = inRing("B");
  const request = server.ask(putOf("a", "text"));
  server.advance(writeTimeoutMs);
  assertEquals(server.answerTo(request)?.status, 504);
  assertEquals(server.own, memberOf("A"));
});

Deno.test("the ceiling above a stamp is saved before the write is sent, and before it is stored", () => {
  const server = inRing("B");
  server.held.add("write");
  server.ask(putOf("a", "text"));
  const types = server.effects.map(({ type }) => type);
  assert(types.indexOf("save") >= 0 && types.indexOf("save") < types.indexOf("send"));
  const { errand } = last(server.sent("FORWARD"));
  assert(errand.type === "WRITE");
  assert(last(server.effectsOf("save")).stampCeiling > (errand.records[0]?.stamp ?? "f"));
});

Deno.test("the ceiling is not saved again for every write", () => {
  const server = inRing();
  for (let n = 0; n < 50; n++) server.ask(putOf(`file ${n}`, "text"));
  assertEquals(server.effectsOf("save").length, 1);
});

Deno.test("the answer is 504 and not 507 if a newcomer may have received the write before it died", () => {
  const server = inRing("B");
  server.answering.add("C");
  server.disk.full = true;
  const request = server.ask(putOf("a", "text"));
  const { errand, circle } = last(server.sent("FORWARD"));
  server.learn("B", memberOf("C", { status: "joining" }));
  const back = { ...circle, visited: visitsOf("passed", "A", "B") };
  server.hear({ type: "FORWARD", ...envelope("B"), hop: 9, circle: back, errand });
  report(server, "B", { deed: "failed" });
  server.learn("B", memberOf("C", { status: "dead" }));
  assertEquals(server.answerTo(request)?.status, 504);
});

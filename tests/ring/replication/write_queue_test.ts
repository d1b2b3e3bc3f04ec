import { assert, assertEquals } from "@std/assert";
import { inlineBytesMax } from "../../../lib/ring/file_record.ts";
import type { Forward } from "../../../lib/ring/message.ts";
import { resendMs } from "../../../lib/ring/circulation/broadcasts.ts";
import { gatherMsMax, writeCirclesMax, writesMax, writeTimeoutMs } from "../../../lib/ring/replication/writes.ts";
import { inRing, last, type Server } from "../harness.ts";
import { forward, report } from "./replication_harness.ts";
import { bodyOf, idOf, memberOf, nameOf, path, putOf, recordOf } from "../sample.ts";

/** The circles of A's own writes: the names of the files in each. */
function circles(server: Server): string[] {
  return own(server).map(({ errand }) =>
    errand.type === "WRITE" ? errand.records.map(({ name }) => name).join(" ") : errand.type
  );
}

function own(server: Server): readonly Forward[] {
  return server.sent("FORWARD").filter(({ circle }) => circle.creator === idOf("A"));
}

/** Sends as many writes as are sent without a delay: `0`, `1`, … */
function fill(server: Server): readonly number[] {
  return Array.from({ length: writeCirclesMax }, (_, n) => server.ask(putOf(`${n}`, "text")));
}

/** Completes the first circle of A. */
function settleFirst(server: Server): void {
  const [first] = own(server);
  assert(first !== undefined);
  report(server, "B", { circle: first.circle });
}

Deno.test("a write is sent at once while few others are under way", () => {
  const server = inRing("B");
  fill(server);
  assertEquals(circles(server), ["0", "1"]);
});

Deno.test("writes that wait for others are sent together when one of these is settled", () => {
  const server = inRing("B");
  fill(server);
  const requests = ["a", "b", "c"].map((name) => server.ask(putOf(name, `text of ${name}`)));
  assertEquals(circles(server), ["0", "1"]);
  settleFirst(server);
  assertEquals(circles(server), ["0", "1", "a b c"]);
  assertEquals(last(own(server)).body, bodyOf("text of atext of btext of c"));
  report(server, "B");
  const answers = requests.map((request) => server.answerTo(request));
  assertEquals(answers.map((answer) => [answer?.item, answer?.status, answer?.copies]), [
    ["a", 201, 2],
    ["b", 201, 2],
    ["c", 201, 2],
  ]);
  const stamps = answers.map((answer) => answer?.stamp ?? "");
  assertEquals(stamps, [...new Set(stamps)].sort());
});

Deno.test("a write that waits in the queue is not stored, and has no stamp yet", () => {
  const server = inRing("B");
  fill(server);
  server.ask(putOf("a", "text"));
  assertEquals(server.disk.records.has("a"), false);
  settleFirst(server);
  assertEquals(server.disk.records.has("a"), true);
});

Deno.test("a write does not wait for longer than gatherMsMax", () => {
  const server = inRing("B");
  fill(server);
  server.ask(putOf("a", "text"));
  server.advance(gatherMsMax - 1);
  server.ask(putOf("b", "text"));
  assertEquals(circles(server).length, writeCirclesMax);
  server.advance(1);
  assertEquals(last(circles(server)), "a b");
});

Deno.test("a large write does not wait, and no other write waits for it", () => {
  const server = inRing("B");
  const large = { size: inlineBytesMax + 1, sha256: "1".repeat(64), contentType: "" };
  server.disk.bodies.add(large.sha256);
  const names = Array.from({ length: writeCirclesMax }, (_, n) => `large ${n}`);
  for (const item of names) server.ask({ type: "PUT", item, ...large, upload: item });
  fill(server);
  assertEquals(circles(server), [...names, "0", "1"]);
});

Deno.test("writes do not wait on a server that is alone", () => {
  const server = inRing();
  server.held.add("write");
  for (let n = 0; n < 3 * writeCirclesMax; n++) server.ask(putOf(`${n}`, "text"));
  assertEquals(server.jobs("write").length, 3 * writeCirclesMax);
});

Deno.test("at most writesMax writes are sent together, with at most inlineBytesMax bytes of bodies", () => {
  const cases: readonly [count: number, bytes: number, first: number][] = [
    [writesMax + 1, 4, writesMax],
    [5, inlineBytesMax / 4, 4],
    [2, inlineBytesMax, 1],
  ];
  for (const [count, bytes, first] of cases) {
    const server = inRing("B");
    fill(server);
    for (let n = 0; n < count; n++) server.ask(putOf(`more ${n}`, "x".repeat(bytes)));
    server.advance(gatherMsMax);
    const [, , ...sent] = own(server).map(({ errand }) => errand.type === "WRITE" ? errand.records.length : 0);
    assertEquals(sent[0], first);
    assertEquals(sent.reduce((sum, records) => sum + records, 0), count);
  }
});

Deno.test("if a server could not store all writes of a circle, each write is sent again alone", () => {
  const server = inRing("B", "C");
  fill(server);
  const requests = ["a", "b"].map((name) => server.ask(putOf(name, "text")));
  server.advance(gatherMsMax);
  const together = last(own(server));
  report(server, "B", { deed: "failed" });
  report(server, "C");
  assertEquals(requests.map((request) => server.answerTo(request)), [undefined, undefined]);
  assertEquals(circles(server).slice(writeCirclesMax), ["a b", "a", "b"]);
  const [a, b] = own(server).slice(-2);
  assert(together.errand.type === "WRITE" && a?.errand.type === "WRITE" && b !== undefined);
  assertEquals(a.errand.records[0]?.stamp, together.errand.records[0]?.stamp);
  assertEquals([a.body, path(a.circle)], [bodyOf("text"), "A:passed"]);
  for (const name of ["B", "C"] as const) report(server, name, { circle: a.circle });
  report(server, "B", { circle: b.circle, deed: "failed" });
  report(server, "C", { circle: b.circle });
  assertEquals(requests.map((request) => server.answerTo(request)?.copies), [3, 2]);
});

Deno.test("if the creator can store only one of its writes, only that one is acknowledged", () => {
  const server = inRing("B");
  server.ask(putOf("old", "text"));
  report(server, "B");
  fill(server);
  server.disk.full = true;
  const requests = [server.ask({ type: "DELETE", item: "old" }), server.ask(putOf("new", "text"))];
  server.advance(gatherMsMax);
  assertEquals(last(circles(server)), "old new");
  report(server, "B");
  const [, ...apart] = own(server).slice(-3);
  for (const { circle } of apart) report(server, "B", { circle, deed: "failed" });
  const statuses = requests.map((request) => server.answerTo(request)?.status);
  assertEquals(statuses, [200, 507]);
});

Deno.test("the answer is 504 and not 507 if a server may have stored the write before it left", () => {
  const server = inRing("B", "C");
  fill(server);
  server.disk.full = true;
  const requests = ["a", "b"].map((name) => server.ask(putOf(name, "text")));
  server.advance(gatherMsMax);
  report(server, "B", { deed: "failed" });
  server.learn("B", memberOf("C", { status: "left" }));
  for (const { circle } of own(server).slice(-2)) {
    report(server, "B", { circle, deed: "failed" });
  }
  assertEquals(requests.map((request) => server.answerTo(request)?.status), [504, 504]);
});

Deno.test("the answer is 504 and not 507 if a newcomer may have stored the write before it died", () => {
  for (const together of [1, 2]) {
    const server = inRing("B");
    fill(server);
    server.disk.full = true;
    const requests = ["a", "b"].slice(0, together).map((name) => server.ask(putOf(name, "text")));
    server.advance(gatherMsMax);
    // C has joined after B, and may have received the writes from B.
    server.learn("B", memberOf("C", { status: "joining" }));
    server.learn("B", memberOf("C", { status: "dead" }));
    report(server, "B", { deed: "failed" });
    for (const { circle } of own(server).slice(-together)) {
      report(server, "B", { circle, deed: "failed" });
    }
    const statuses = requests.map((request) => server.answerTo(request)?.status);
    assertEquals(statuses, requests.map(() => 504));
  }
});

Deno.test("the answer is 504 and not 507 if writes were sent more than once before they are sent alone", () => {
  const server = inRing("B");
  fill(server);
  server.disk.full = true;
  const requests = ["a", "b"].map((name) => server.ask(putOf(name, "text")));
  server.advance(gatherMsMax + resendMs);
  report(server, "B", { circle: last(own(server)).circle, deed: "failed" });
  for (const { circle } of own(server).slice(-2)) report(server, "B", { circle, deed: "failed" });
  assertEquals(requests.map((request) => server.answerTo(request)?.status), [504, 504]);
});

Deno.test("of two writes to one name the later one wins, even if it is large and the first one still waits", () => {
  const server = inRing("B");
  fill(server);
  const large = { size: inlineBytesMax + 1, sha256: "1".repeat(64), contentType: "" };
  server.disk.bodies.add(large.sha256);
  server.ask(putOf("a", "first"));
  server.ask({ type: "PUT", item: "a", ...large, upload: "second" });
  server.advance(gatherMsMax);
  assertEquals(server.disk.records.get("a")?.sha256, large.sha256);
});

Deno.test("the timeout of a write does not begin again when it is sent again alone", () => {
  const server = inRing("B", "C");
  fill(server);
  const requests = ["a", "b"].map((name) => server.ask(putOf(name, "text")));
  server.advance(gatherMsMax);
  const together = last(own(server)).circle;
  server.advance(writeTimeoutMs - 2000);
  report(server, "B", { circle: together, deed: "failed" });
  report(server, "C", { circle: together });
  server.advance(2000);
  assertEquals(requests.map((request) => server.answerTo(request)?.status), [504, 504]);
});

Deno.test("writes that another server has sent together are reported once, when all are on disk", () => {
  const server = inRing("B", "C");
  server.held.add("write");
  const [a, b] = [recordOf("a", "text of a"), recordOf("b", "text of b")];
  const errand = { type: "WRITE", records: [a, b], holder: idOf("C"), list: server.list } as const;
  forward(server, errand, { body: bodyOf("text of atext of b") });
  const [first, second] = server.jobs("write");
  assert(first !== undefined && second !== undefined);
  assertEquals(
    [first.write, second.write],
    [{ record: a, body: bodyOf("text of a") }, { record: b, body: bodyOf("text of b") }],
  );
  server.finish(first);
  assertEquals(server.sent("REPORT"), []);
  server.finish(second);
  assertEquals(server.sent("REPORT").map(({ to, deed }) => [nameOf(to), deed]), [["C", "stored"]]);
});

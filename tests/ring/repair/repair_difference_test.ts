import { assert, assertEquals } from "@std/assert";
import { checkIntervalDefaultMs } from "../../../lib/ring/membership/failure_detector.ts";
import { busyDifferencesMin, differencePause, differencesMin } from "../../../lib/ring/repair/repair.ts";
import { pageTimeoutMs, pageTriesMax } from "../../../lib/ring/repair/pull.ts";
import { envelope, inRing, last, returning } from "../harness.ts";
import { known, page, tell } from "./repair_harness.ts";
import { forward, report, write } from "../replication/replication_harness.ts";
import { bodyOf, memberOf, putOf, recordOf, stampAt } from "../sample.ts";
import { writeTimeoutMs } from "../../../lib/ring/replication/writes.ts";

Deno.test("two different digests in one CHECK do not cause a pull", () => {
  const server = inRing("B", "C");
  tell(server, "theirs");
  tell(server, "theirs", "C");
  assertEquals(server.sent("COMPARE"), []);
});

Deno.test("the same two different digests in two CHECKs cause a pull, one at a time", () => {
  assertEquals(differencesMin, 2);
  const server = inRing("B", "C");
  for (const from of ["B", "B", "B", "C", "C"] as const) tell(server, "theirs", from);
  assertEquals(server.receivers("COMPARE"), "B");
  page(server, "B", { records: [known(server, "a")] });
  assertEquals(server.disk.records.size, 1);
  assertEquals(server.own, memberOf("A"));
  assertEquals(server.sent("UPDATE"), []);
});

Deno.test("different digests that change with each CHECK do not cause a pull", () => {
  const server = inRing("B");
  for (const files of ["1", "2", "3", "4"]) tell(server, files);
  for (const name of ["a", "b", "c"]) {
    server.ask(putOf(name, "text"));
    report(server, "B");
    tell(server, "4");
  }
  assertEquals(server.sent("COMPARE"), []);
});

Deno.test("digests that differ in many CHECKs cause a pull, even if they change with each one", () => {
  const server = inRing("B", "C");
  for (let n = 1; n < busyDifferencesMin; n++) tell(server, `theirs ${n}`);
  assertEquals(server.sent("COMPARE"), []);
  tell(server, "theirs at last");
  assertEquals(server.receivers("COMPARE"), "B");
  page(server, "B");
  for (let n = 1; n < busyDifferencesMin; n++) tell(server, `theirs again ${n}`);
  assertEquals(server.receivers("COMPARE"), "B");
  tell(server, "theirs after all");
  assertEquals(server.receivers("COMPARE"), "B B");
});

/**
 * Pulls two files that are 3 s and 9 s old, after a write that took `arrivalMs` to arrive; returns the names that are
 * fetched.
 */
function fetchedWhere(arrivalMs: number): readonly string[] {
  const server = inRing("B", "C");
  const now = server.now.wall;
  const record = recordOf("a", "a", { stamp: stampAt(now - arrivalMs) });
  forward(server, write(server, record), { body: bodyOf("a") });
  const records = [
    recordOf("new", "new", { stamp: stampAt(now - 3000) }),
    recordOf("old", "old", { stamp: stampAt(now - writeTimeoutMs) }),
  ];
  for (let n = 0; n < differencesMin; n++) tell(server, "theirs");
  page(server, "B", { records });
  return server.jobs("fetch").map(({ record }) => record.name);
}

Deno.test("a pull leaves out records that are so new that their circles may still bring them", () => {
  assertEquals(fetchedWhere(3000), ["old"]);
  // If circles are fast, a write that has not arrived after seconds was missed.
  assertEquals(fetchedWhere(20), ["new", "old"]);
});

Deno.test("the different digests of two members are counted separately", () => {
  const server = inRing("B", "C");
  for (let n = 1; n < busyDifferencesMin; n++) {
    tell(server, `of B ${n}`, "B");
    tell(server, `of C ${n}`, "C");
  }
  assertEquals(server.sent("COMPARE"), []);
});

Deno.test("equal digests reset the count", () => {
  const server = inRing("B");
  for (let n = 1; n < busyDifferencesMin; n++) tell(server, `theirs ${n}`);
  tell(server, server.disk.digest);
  tell(server, "theirs");
  assertEquals(server.sent("COMPARE"), []);
});

Deno.test("the digest in the answer to a CHECK counts, too", () => {
  const server = inRing("B");
  server.answering.delete("B");
  for (let n = 0; n < differencesMin; n++) {
    server.advance(checkIntervalDefaultMs);
    const { sequence, list } = last(server.sent("CHECK"));
    server.hear({ type: "CHECKED", ...envelope("B"), sequence, list, files: "theirs", wall: 0 });
  }
  assertEquals(server.receivers("COMPARE"), "B");
});

Deno.test("digests that still differ after a pull cause another one after a pause", () => {
  const server = inRing("B");
  for (let n = 0; n < differencesMin; n++) tell(server, "theirs");
  page(server, "B");
  for (let n = 0; n < differencePause; n++) tell(server, "theirs");
  assertEquals(server.receivers("COMPARE"), "B");
  for (let n = 0; n < differencesMin; n++) tell(server, "theirs");
  assertEquals(server.receivers("COMPARE"), "B B");
});

Deno.test("a pull sends the current digests", () => {
  const server = inRing("B");
  server.disk.add(recordOf("a", "text"));
  for (let n = 0; n < differencesMin; n++) tell(server, "theirs");
  assertEquals(last(server.sent("COMPARE")).digests, server.disk.digests);
});

Deno.test("different digests do not cause a pull on a joining server: it pulls everything anyway", () => {
  const server = returning(memberOf("B"), memberOf("C"));
  for (let n = 0; n < 3 * busyDifferencesMin; n++) tell(server, "theirs");
  assertEquals(server.receivers("COMPARE"), "C");
});

Deno.test("a pull because of different digests is given up if the member does not answer", () => {
  const server = inRing("B", "C");
  for (let n = 0; n < differencesMin; n++) tell(server, "theirs");
  server.advance((pageTriesMax + 5) * pageTimeoutMs);
  assertEquals(server.receivers("COMPARE"), "B B B");
});

Deno.test("a member that is gone in the list is not pulled from, although its CHECKs arrive", () => {
  const server = inRing("B", "C");
  server.learn("C", memberOf("B", { status: "dead" }));
  for (let n = 0; n < 2 * busyDifferencesMin; n++) tell(server, "theirs");
  assertEquals(server.sent("COMPARE"), []);
});

Deno.test("a page of an old pull does not make a server alive that was stopped meanwhile", () => {
  const server = inRing("B");
  for (let n = 0; n < differencesMin; n++) tell(server, "theirs");
  server.stopFor(60_000);
  page(server, "B");
  assertEquals(server.own, memberOf("A", { incarnation: 2, status: "joining" }));
  page(server, "B");
  assertEquals(server.own?.status, "alive");
});

Deno.test("a server that has no room for the missing files stays alive, and pulls again later", () => {
  const server = inRing("B");
  server.disk.full = true;
  for (let n = 0; n < differencesMin; n++) tell(server, "theirs");
  page(server, "B", { records: [known(server, "a")] });
  assertEquals(server.own, memberOf("A"));
  for (let n = 0; n < differencePause + differencesMin; n++) tell(server, "theirs");
  assert(server.sent("COMPARE").length === 2);
});

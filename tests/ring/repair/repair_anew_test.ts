import { assertEquals } from "@std/assert";
import { type FileRecord, hasLargeBody } from "../../../lib/ring/file_record.ts";
import { settleMsMax } from "../../../lib/ring/replication/received_writes.ts";
import { writeTimeoutMs } from "../../../lib/ring/replication/writes.ts";
import { envelope, last, returning, type Server } from "../harness.ts";
import { known, page } from "./repair_harness.ts";
import { forward, write } from "../replication/replication_harness.ts";
import { bodyOf, circleOf, memberOf, recordOf } from "../sample.ts";

const joining = { status: "joining" } as const;

/** Sends a write to the server while its disk is full. */
function missWrite(server: Server, sequence = 1, changes: Partial<FileRecord> = {}): void {
  server.disk.full = true;
  const circle = circleOf("C", { sequence });
  const record = recordOf("missed", "text", changes);
  // A large body arrives before its record.
  if (hasLargeBody(record)) server.disk.bodies.add(record.sha256);
  forward(server, write(server, record), { circle, body: bodyOf("text") });
  server.disk.full = false;
}

Deno.test("a server that misses a write while it pulls starts over, and ignores old pages", () => {
  const server = returning(memberOf("B"), memberOf("C"));
  missWrite(server);
  page(server, "C");
  assertEquals(server.own?.status, "joining");
  server.forget().advance(writeTimeoutMs);
  assertEquals(server.sent("COMPARE").map(({ after }) => after), [""]);
  for (const name of ["C", "B"] as const) page(server, name);
  assertEquals(server.own?.status, "alive");
});

Deno.test("a server that missed a write does not pull before that write is settled", () => {
  const server = returning(memberOf("B"), memberOf("C"));
  missWrite(server);
  server.forget().advance(writeTimeoutMs - 1);
  assertEquals(server.sent("COMPARE"), []);
  server.advance(1);
  assertEquals(server.sent("COMPARE").length, 1);
});

Deno.test("a server that missed an internal write is not alive before the write is settled, even if its sender is gone", () => {
  const server = returning(memberOf("C", { status: "dead" }));
  assertEquals(server.own?.status, "alive");
  missWrite(server, 1, { name: "_ring/a" });
  server.advance(writeTimeoutMs - 1);
  assertEquals(server.own?.status, "joining");
  server.advance(1);
  assertEquals(server.own?.status, "alive");
});

Deno.test("a lone server is alive at once if the write that it has missed is due", () => {
  const server = returning(memberOf("C", { status: "dead" }));
  missWrite(server);
  assertEquals([server.own?.status, server.node.privateDue.size], ["alive", 1]);
});

Deno.test("a server waits at most settleMsMax for a missed write, however large it is", () => {
  const server = returning(memberOf("B"), memberOf("C"));
  missWrite(server, 1, { size: Number.MAX_SAFE_INTEGER });
  server.forget().advance(settleMsMax - 1);
  assertEquals(server.sent("COMPARE"), []);
  server.advance(1);
  assertEquals(server.sent("COMPARE").length, 1);
});

Deno.test("a server does not wait for a large write whose creator is gone", () => {
  const server = returning(memberOf("B"), memberOf("C"));
  server.learn("B", memberOf("C", { status: "dead" }));
  missWrite(server, 1, { size: Number.MAX_SAFE_INTEGER });
  server.forget().advance(writeTimeoutMs);
  assertEquals(server.sent("COMPARE").length, 1);
});

Deno.test("a server that misses several writes waits until the last one is settled", () => {
  const server = returning(memberOf("B"), memberOf("C"));
  missWrite(server, 1);
  server.advance(5000);
  missWrite(server, 2);
  server.forget().advance(writeTimeoutMs - 1);
  assertEquals(server.sent("COMPARE"), []);
  server.advance(1);
  assertEquals(server.sent("COMPARE").length, 1);
});

Deno.test("a server that was stopped while it pulled starts over, at once", () => {
  const server = returning(memberOf("B"));
  page(server, "B", { records: [known(server, "a")], next: "a" });
  server.forget().pause(4000);
  assertEquals(last(server.sent("COMPARE")).after, "");
});

Deno.test("the last page of a pull does not make a server alive that was stopped meanwhile", () => {
  const server = returning(memberOf("B"));
  server.stopFor(60_000);
  page(server, "B");
  assertEquals(server.own?.status, "joining");
  assertEquals(server.receivers("COMPARE"), "B B");
  page(server, "B");
  assertEquals(server.own?.status, "alive");
});

Deno.test("the last stored record of a pull does not make a server alive that was stopped meanwhile", () => {
  const server = returning(memberOf("B"));
  server.held.add("write");
  page(server, "B", { records: [known(server, "a")] });
  server.stopFor(60_000);
  server.release("write");
  assertEquals(server.own?.status, "joining");
  page(server, "B");
  assertEquals(server.own?.status, "alive");
});

Deno.test("a joining server that was declared dead starts over", () => {
  const server = returning(memberOf("B"), memberOf("C"));
  page(server, "C", { records: [known(server, "a")], next: "a" });
  const old = last(server.sent("COMPARE"));
  server.forget().learn("B", memberOf("A", { incarnation: 2, status: "dead" }));
  server.hear({ type: "PAGE", ...envelope("C"), sequence: old.sequence, records: [] });
  assertEquals(server.own, memberOf("A", { incarnation: 3, status: "joining" }));
  const [compare] = server.sent("COMPARE");
  assertEquals([compare?.after, compare?.member], ["", server.own]);
});

Deno.test("a joining server that was declared dead pulls from all members again", () => {
  const server = returning(memberOf("B", joining), memberOf("C", joining));
  page(server, "C", { partial: true });
  server.learn("B", memberOf("A", { incarnation: 2, status: "dead" }));
  page(server, "C", { partial: true });
  assertEquals(server.own?.status, "joining");
  assertEquals(server.receivers("COMPARE"), "C B C B");
});

import { assert, assertEquals } from "@std/assert";
import { claimedNamesMax, Claims, claimsMax, claimsMsMax } from "../../../lib/ring/replication/conditional_writes.ts";
import { type Stamp, stampZero } from "../../../lib/ring/stamp.ts";
import { writeTimeoutMs } from "../../../lib/ring/replication/writes.ts";
import { envelope, epochMs, inRing, last, type Server } from "../harness.ts";
import { circleOf, idOf, putOf, recordOf, stampAt } from "../sample.ts";
import { comeBack, everywhere, forward, report, sentRound } from "./replication_harness.ts";

/** A stamp that the wall clock of a test does not reach. */
const later = stampAt(epochMs + 3_600_000, "B");

/** The claims that A has sent round. */
function claimsOf(server: Server): readonly Stamp[] {
  return server.sent("FORWARD").flatMap(({ errand }) =>
    errand.type === "FIND" && errand.claim?.endsWith(idOf("A")) ? [errand.claim] : []
  );
}

/** Whether A has sent a write round. */
function isWriting(server: Server): boolean {
  return last(server.sent("FORWARD")).errand.type === "WRITE";
}

/** Reports to A that B has stored its write, and which greater claims B already knew. */
function reportClaims(server: Server, ...claims: Stamp[]): void {
  const { creator, boot, sequence } = sentRound(server);
  const about = { circle: { creator, boot, sequence }, deed: "stored" as const, claims };
  server.hear({ type: "REPORT", ...envelope("B"), ...about });
}

Deno.test("a conditional write has the stamp under which its name was claimed", () => {
  const server = inRing("B", "C");
  const request = server.ask({ ...putOf("a", "text"), replaces: "" });
  const [claim] = claimsOf(server);
  comeBack(server, { visited: everywhere });
  assert(isWriting(server));
  report(server, "B");
  report(server, "C");
  assertEquals(server.answerTo(request)?.status, 201);
  assertEquals(server.answerTo(request)?.stamp, claim);
});

Deno.test("a write that would replace an older record is answered 412, with the newest record", () => {
  const record = recordOf("a", "theirs", { stamp: stampAt(epochMs - 1, "C") });
  const found = { record, holder: idOf("C") };
  for (const replaces of ["", stampAt(1)]) {
    const server = inRing("B", "C");
    const request = server.ask({ ...putOf("a", "text"), replaces });
    comeBack(server, { visited: everywhere, found });
    const { status, stamp, sha256 } = server.answerTo(request) ?? {};
    assertEquals({ status, stamp, sha256 }, { status: 412, stamp: record.stamp, sha256: record.sha256 });
  }
  const server = inRing("B", "C");
  server.ask({ ...putOf("a", "text"), replaces: record.stamp });
  comeBack(server, { visited: everywhere, found });
  assert(isWriting(server));
});

Deno.test("the answer to a claim contains a record that is still being stored", () => {
  const server = inRing("B", "C");
  server.held.add("write");
  server.ask(putOf("a", "text"));
  const circle = circleOf("C", { sequence: 9 });
  forward(server, { type: "FIND", item: "a", claim: later }, { circle });
  const { errand } = last(server.sent("FORWARD"));
  assert(errand.type === "FIND" && errand.found?.record.sha256 === recordOf("a", "text").sha256);
});

Deno.test("if there is a greater claim, the creator claims the name again above it, and gives up after a while", () => {
  const server = inRing("B", "C");
  const request = server.ask({ ...putOf("a", "text"), replaces: "" });
  forward(server, { type: "FIND", item: "a", claim: later });
  comeBackOwn(server);
  assertEquals(claimsOf(server).length, 1);
  server.advance(1000);
  const second = claimsOf(server).at(-1) ?? "";
  assert(second > later);
  for (let passed = 0; passed < writeTimeoutMs; passed += 1000) {
    const greater = stampAt(epochMs + 7_200_000 + passed, "B");
    forward(server, { type: "FIND", item: "a", claim: greater }, { circle: circleOf("C", { sequence: 10 + passed }) });
    comeBackOwn(server);
    server.advance(1000);
  }
  assertEquals(server.answerTo(request)?.status, 503);
});

Deno.test("a write is not acknowledged before the servers with greater claims know it", () => {
  const server = inRing("B", "C");
  const request = server.ask({ ...putOf("a", "text"), replaces: "" });
  comeBackOwn(server);
  report(server, "C");
  reportClaims(server, later);
  assertEquals(server.answerTo(request), undefined);
  forward(server, { type: "FIND", item: "a", claim: later });
  assertEquals(server.answerTo(request)?.status, 201);
});

Deno.test("if a greater claim does not arrive, the same file is written again with a stamp above it", () => {
  const server = inRing("B");
  const request = server.ask({ ...putOf("a", "text"), replaces: "" });
  const [first] = claimsOf(server);
  comeBackOwn(server);
  reportClaims(server, later);
  server.advance(claimsMsMax + 1000);
  assert((claimsOf(server).at(-1) ?? "") > later);
  comeBackOwn(server);
  assert(isWriting(server));
  reportClaims(server);
  const { status, stamp = "" } = server.answerTo(request) ?? {};
  assertEquals(status, 201);
  assert(stamp > later && stamp !== first);
});

Deno.test("conditional writes to the same name wait for each other, those to other names do not", () => {
  const server = inRing("B");
  const requests = ["a", "a", "b"].map((item) => server.ask({ ...putOf(item, "text"), replaces: "" }));
  assertEquals(claimsOf(server).length, 2);
  const items = server.sent("FORWARD").map(({ errand }) => errand.type === "FIND" && errand.item);
  assertEquals(items, ["a", "b"]);
  assertEquals(requests.map((request) => server.answerTo(request)), [undefined, undefined, undefined]);
});

/** The last claim of A returns after it has visited all members. */
function comeBackOwn(server: Server): void {
  const own = last(
    server.sent("FORWARD").filter(({ circle, errand }) => circle.creator === idOf("A") && errand.type === "FIND"),
  );
  const visited = everywhere;
  const hop = { hop: 99, circle: { ...own.circle, visited }, errand: own.errand };
  server.hear({ type: "FORWARD", ...envelope("B"), ...hop });
}

Deno.test("above() returns the greater claims of a name in order", () => {
  const claims = new Claims(stampZero);
  for (const millis of [3, 1, 2, 3]) claims.add("a", stampAt(millis));
  claims.add("b", stampAt(9));
  assertEquals(claims.above("a", stampAt(1)), [stampAt(2), stampAt(3)]);
  assertEquals(claims.above("a", stampAt(3)), []);
});

Deno.test("forgotten claims count as one greater claim that belongs to no server", () => {
  const restarted = new Claims(stampAt(5));
  assertEquals(restarted.above("a", stampAt(4)).length, 1);
  assertEquals(restarted.above("a", stampAt(6)), []);

  const ofOneName = new Claims(stampZero);
  for (let millis = 1; millis <= claimsMax + 1; millis++) ofOneName.add("a", stampAt(millis));
  const above = ofOneName.above("a", stampZero);
  assertEquals(above.length, claimsMax + 1);
  assert(above[0] !== stampAt(1) && above[0]?.slice(0, 17) === stampAt(1).slice(0, 17));

  const ofMany = new Claims(stampZero);
  for (let name = 0; name <= claimedNamesMax; name++) ofMany.add(`${name}`, stampAt(name + 1));
  assertEquals(ofMany.above("0", stampZero).length, 1);
  assertEquals(ofMany.above("0", stampAt(2)), []);
});

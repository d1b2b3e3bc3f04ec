import { assert, assertEquals, assertStringIncludes } from "@std/assert";
import { changeName } from "../../../lib/ring/file_record.ts";
import { findTimeoutMs } from "../../../lib/ring/replication/reads.ts";
import { type Stamp, stampZero } from "../../../lib/ring/stamp.ts";
import { envelope, epochMs, inRing, last, type Server } from "../harness.ts";
import { circleOf, idOf, putOf, sha256, stampAt } from "../sample.ts";
import { comeBack, everywhere, forward, report } from "./replication_harness.ts";

const list = { sha256: sha256("the list"), size: 100 };
const change = { type: "CHANGE", item: changeName, list } as const;
/** A stamp that the wall clock of a test does not reach. */
const later = stampAt(epochMs + 3_600_000, "B");

/** The FIND that A has sent last, or its WRITE. */
function sentCommand(server: Server) {
  return last(server.sent("FORWARD")).errand;
}

function sentClaim(server: Server): Stamp {
  const command = sentCommand(server);
  assert(command.type === "FIND" && command.claim !== undefined);
  return command.claim;
}

Deno.test("a change is stored under the stamp with which it has claimed all names", () => {
  const server = inRing("B", "C");
  server.disk.bodies.add(list.sha256);
  const request = server.ask(change);
  const claim = sentClaim(server);
  assertEquals(sentCommand(server), { type: "FIND", item: changeName, claim, list });
  comeBack(server, { visited: everywhere });
  const command = sentCommand(server);
  assert(command.type === "WRITE");
  assertEquals(command.records, [{ name: changeName, ...list, contentType: "", stamp: claim }]);
  for (const name of ["B", "C"] as const) report(server, name);
  const { status, stamp, copies } = server.answerTo(request) ?? {};
  assertEquals({ status, stamp, copies }, { status: 200, stamp: claim, copies: 3 });
});

Deno.test("if a file differs on any server, nothing is written, and the answer contains its name", () => {
  const server = inRing("B", "C");
  server.listCheck = { changed: ["a"], names: new Set(["a"]) };
  const request = server.ask(change);
  comeBack(server, { visited: everywhere, changed: ["b", "a"] });
  const { status, changed } = server.answerTo(request) ?? {};
  assertEquals({ status, changed }, { status: 412, changed: ["b", "a"] });
  assertEquals(sentCommand(server).type, "FIND");
});

Deno.test("a change waits for greater claims, and then claims the names again", () => {
  for (const wait of ["greater", "claimed"]) {
    const server = inRing("B", "C");
    server.listCheck = { changed: [], names: new Set(["a"]) };
    server.ask(change);
    const claim = sentClaim(server);
    // It may also come when the list is being compared.
    server.held.add("check");
    comeBack(server, { visited: everywhere, ...(wait === "greater" && { greater: later }) });
    if (wait === "claimed") forward(server, { type: "FIND", item: "a", claim: later });
    server.release("check");
    assertEquals(sentCommand(server).type, "FIND");
    server.held.delete("check");
    server.advance(1000);
    assert(sentClaim(server) > claim);
  }
});

Deno.test("a change is acknowledged when greater claims have arrived; otherwise its outcome is unknown", () => {
  for (const isLost of [false, true]) {
    const server = inRing("B", "C");
    server.disk.bodies.add(list.sha256);
    const request = server.ask(change);
    comeBack(server, { visited: everywhere });
    for (const name of ["B", "C"] as const) report(server, name, { claims: [later] });
    assertEquals(server.answerTo(request), undefined);
    if (isLost) server.advance(findTimeoutMs + 1000);
    else forward(server, { type: "FIND", item: changeName, claim: later, list });
    assertEquals(server.answerTo(request)?.status, isLost ? 504 : 200);
  }
});

Deno.test("a server that was suspended claims the names of a change again", () => {
  const server = inRing("B", "C");
  server.ask(change);
  const claim = sentClaim(server);
  server.suspend(10_000);
  comeBack(server, { visited: everywhere });
  server.advance(1000);
  assert(sentClaim(server) > claim);
});

Deno.test("if the servers take too long to compare a list, its names are claimed again", () => {
  const server = inRing("B", "C");
  const request = server.ask(change);
  const claim = sentClaim(server);
  server.advance(findTimeoutMs);
  assert(sentClaim(server) > claim);
  assertEquals(server.answerTo(request), undefined);
  comeBack(server, { visited: everywhere });
  assertEquals(sentCommand(server).type, "WRITE");
});

Deno.test("if the servers always take too long to compare a list, the change is refused", () => {
  const server = inRing("B", "C");
  const request = server.ask(change);
  server.advance(60_000);
  const { status, error } = server.answerTo(request) ?? {};
  assertEquals(status, 503);
  assertStringIncludes(error ?? "", "not every server has answered");
  assertEquals(sentCommand(server).type, "FIND");
});

Deno.test("a server adds the files that differ on its disk to the claim of another one", () => {
  const server = inRing("B", "C");
  server.listCheck = { changed: ["a"], names: new Set(["a"]) };
  forward(server, { type: "FIND", item: changeName, claim: later, list, changed: ["b"] });
  const command = sentCommand(server);
  assert(command.type === "FIND");
  assertEquals(command.changed, ["b", "a"]);
  assertEquals(command.greater, undefined);
  // Its own writes are newer from now on.
  server.ask(putOf("c", "text"));
  const write = sentCommand(server);
  assert(write.type === "WRITE" && (write.records[0]?.stamp ?? stampZero) > later);
});

Deno.test("a conditional write claims its name again if a change has claimed all names meanwhile", () => {
  const server = inRing("B", "C");
  server.ask({ ...putOf("a", "text"), replaces: "" });
  const claim = sentClaim(server);
  const own = last(server.sent("FORWARD"));
  forward(server, { type: "FIND", item: changeName, claim: later, list });
  const { circle, errand } = own;
  const back = { hop: 99, circle: { ...circle, visited: everywhere }, errand };
  server.hear({ type: "FORWARD", ...envelope("B"), ...back });
  server.advance(1000);
  assert(sentClaim(server) > later && claim < later);
});

Deno.test("a claim of one name is answered only after a change that may contain it is stored", () => {
  const server = inRing("B", "C");
  server.held.add("write");
  server.disk.bodies.add(list.sha256);
  const record = { name: changeName, ...list, contentType: "", stamp: later };
  const write = { type: "WRITE", records: [record], holder: idOf("C"), list: server.list } as const;
  forward(server, write);
  server.forget();
  const claim = stampAt(epochMs + 7_200_000, "B");
  forward(server, { type: "FIND", item: "a", claim }, { circle: circleOf("C", { sequence: 9 }) });
  assertEquals(server.sent("FORWARD"), []);
  server.release("write");
  assertEquals(sentCommand(server).type, "FIND");
});

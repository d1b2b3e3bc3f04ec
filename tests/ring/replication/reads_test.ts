import { assert, assertEquals, assertObjectMatch } from "@std/assert";
import type { FileAnswer } from "../../../lib/protocol/requests.ts";
import { resendMs } from "../../../lib/ring/circulation/broadcasts.ts";
import { findTimeoutMs, lookUpsPerSecond, TokenBucket } from "../../../lib/ring/replication/reads.ts";
import { envelope, inRing, inRingWith, last, Server } from "../harness.ts";
import {
  addressOf,
  idOf,
  memberOf,
  type Name,
  path,
  putOf,
  recordOf,
  stampAt,
  tombstoneOf,
  visitsOf,
} from "../sample.ts";
import { comeBack, everywhere, forward, joining, report, sentRound } from "./replication_harness.ts";

Deno.test("GET is answered from this server's own disk while it is alive", () => {
  const server = inRing("B", "C");
  const record = recordOf("a", "text");
  server.disk.add(record);
  const { size, sha256, contentType, stamp } = record;
  const answer = { type: "GET" as const, item: "a", status: 200, size, sha256, contentType, stamp };
  assertEquals(server.answerTo(server.ask({ type: "GET", item: "a" })), answer);
  assertEquals(server.sent("FORWARD"), []);
});

Deno.test("GET with asksAll sends a FIND, although this server has the file", () => {
  const server = inRing("B", "C");
  server.disk.add(recordOf("a", "text"));
  const request = server.ask({ type: "GET", item: "a", asksAll: true });
  assertEquals(server.answerTo(request), undefined);
  comeBack(server, { visited: everywhere });
  assertEquals(server.answerTo(request)?.status, 200);
});

Deno.test("a look-up finds the newest tombstone of all servers, and stores nothing", () => {
  const server = inRing("B", "C");
  server.disk.add(recordOf("a", "text", { stamp: stampAt(1) }));
  const request = server.ask({ type: "GET", item: "a", isLookUp: true });
  const record = tombstoneOf("a", stampAt(2));
  comeBack(server, { visited: everywhere, found: { record, holder: idOf("C") } });
  const { status, stamp } = server.answerTo(request) as FileAnswer;
  assertEquals([status, stamp], [404, record.stamp]);
  assertEquals(server.answerTo(server.ask({ type: "GET", item: "a" }))?.status, 200);
});

Deno.test("a server catches up before it takes a file that only a joining member has", () => {
  for (const status of ["alive", "joining"] as const) {
    const server = inRing("B", "C");
    const members = [memberOf("C", { status, incarnation: 2 })];
    server.hear({ type: "INSERTED", ...envelope("C"), stamp: stampAt(1), members });
    server.ask({ type: "GET", item: "a" });
    const found = { record: recordOf("a", "text"), holder: idOf("C") };
    comeBack(server, { visited: everywhere, found });
    assertEquals(server.node.isCurrent, status === "alive");
  }
});

Deno.test("GET of a file that is deleted here is 404, without asking others", () => {
  const server = inRing("B", "C");
  server.disk.add(tombstoneOf("a", stampAt(1)));
  const request = server.ask({ type: "GET", item: "a" });
  const error = "No server has a file of this name";
  assertEquals(server.answerTo(request), { type: "GET", item: "a", status: 404, error });
  assertEquals(server.sent("FORWARD"), []);
});

Deno.test("GET of a missing file on a server that is alone is 404 at once", () => {
  const server = inRing();
  assertEquals(server.answerTo(server.ask({ type: "GET", item: "a" }))?.status, 404);
});

Deno.test("GET of a missing file sends a FIND, and is answered 404 if no server has the file", () => {
  const server = inRing("B", "C");
  const request = server.ask({ type: "GET", item: "a" });
  const [message] = server.sent("FORWARD");
  assertEquals(message?.errand, { type: "FIND", item: "a" });
  assertEquals(server.answerTo(request), undefined);
  comeBack(server, { visited: everywhere });
  assertEquals(server.answerTo(request)?.status, 404);
});

Deno.test("GET of a file whose write may have been interrupted sends the write again before the answer", () => {
  const members = [memberOf("A"), memberOf("B"), memberOf("C")];
  const highestStamp = stampAt(100_000);
  const server = new Server({ stored: { incarnation: 1, members, highestStamp } }).start();
  for (const [name, millis, isNew] of [["new", 90_000, true], ["old", 9000, false]] as const) {
    const record = recordOf(name, "text", { stamp: stampAt(millis) });
    server.disk.add(record);
    const request = server.ask({ type: "GET", item: name });
    comeBack(server, { visited: everywhere, found: { record, holder: idOf("A") } });
    assertEquals(server.answerTo(request)?.status, isNew ? undefined : 200);
    if (!isNew) continue;
    for (const other of ["B", "C"] as const) report(server, other);
    assertEquals(server.answerTo(request)?.status, 200);
  }
});

Deno.test("GET is answered if the server's own disk refuses the write that it sends again", () => {
  const server = inRingWith({ stored: { incarnation: 0, members: [], highestStamp: stampAt(100_000) } }, "B", "C");
  const record = recordOf("a", "text", { stamp: stampAt(90_000) });
  server.disk.add(record);
  server.disk.write = () => ({ outcome: "full" });
  const request = server.ask({ type: "GET", item: "a", asksAll: true });
  comeBack(server, { visited: everywhere, found: { record, holder: idOf("A") } });
  for (const other of ["B", "C"] as const) report(server, other);
  assertEquals([server.answerTo(request)?.status, server.own?.status], [200, "alive"]);
});

Deno.test("GET fetches a file that only another server has, stores it, and returns it", () => {
  const server = inRing("B", "C");
  const record = recordOf("a", "text");
  const request = server.ask({ type: "GET", item: "a" });
  comeBack(server, { visited: everywhere, found: { record, holder: idOf("C") } });
  const [fetch] = server.jobs("fetch");
  assertEquals([fetch?.record, fetch?.sources], [record, [addressOf("C"), addressOf("B")]]);
  assertEquals(server.answerTo(request), undefined);
  if (fetch !== undefined) server.fetched(fetch, true);
  assertEquals(server.answerTo(request)?.status, 200);
  assertEquals(server.answerTo(request)?.sha256, record.sha256);
  assertEquals(server.disk.records.get("a"), record);
});

Deno.test("GET is answered 503 if no server that has the file can be reached", () => {
  const server = inRing("B", "C");
  const request = server.ask({ type: "GET", item: "a" });
  const found = { record: recordOf("a", "text"), holder: idOf("C") };
  comeBack(server, { visited: everywhere, found });
  for (const fetch of server.jobs("fetch")) server.fetched(fetch, false);
  assertObjectMatch(server.answerTo(request) ?? {}, { type: "GET", item: "a", status: 503, code: "unavailable" });
});

Deno.test("GET on a full disk passes on the file from another server", () => {
  const server = inRing("B", "C");
  server.disk.full = true;
  const request = server.ask({ type: "GET", item: "a" });
  const record = recordOf("a", "text");
  comeBack(server, { visited: everywhere, found: { record, holder: idOf("C") } });
  for (const fetch of server.jobs("fetch")) server.fetched(fetch, true);
  assertEquals(server.answerTo(request)?.sha256, record.sha256);
  const [answer] = server.effectsOf("answer");
  assertEquals(answer?.elsewhere, { record, sources: [addressOf("C"), addressOf("B")] });
  assertEquals(server.disk.records.get("a"), undefined);
});

Deno.test("GET is 404 when the newest record found is a tombstone", () => {
  const server = inRing("B", "C");
  const request = server.ask({ type: "GET", item: "a" });
  const found = { record: tombstoneOf("a", stampAt(9)), holder: idOf("C") };
  comeBack(server, { visited: everywhere, found });
  assertEquals(server.answerTo(request)?.status, 404);
});

Deno.test("GET on a joining server asks the others, even if the server has the file", () => {
  const server = joining();
  const record = recordOf("a", "text");
  server.disk.add(record);
  const request = server.ask({ type: "GET", item: "a" });
  const found = { record, holder: idOf("A") };
  assertEquals(last(server.sent("FORWARD")).errand, { type: "FIND", item: "a", found });
  comeBack(server, { visited: everywhere });
  assertEquals(server.answerTo(request)?.sha256, record.sha256);
  assertEquals(server.jobs("fetch"), []);
});

Deno.test("GET on a joining server answers with the newer version of another", () => {
  const server = joining();
  server.disk.add(recordOf("a", "old"));
  const request = server.ask({ type: "GET", item: "a" });
  const record = recordOf("a", "new", { stamp: stampAt(2000) });
  comeBack(server, { visited: everywhere, found: { record, holder: idOf("B") } });
  for (const fetch of server.jobs("fetch")) server.fetched(fetch, true);
  assertEquals(server.answerTo(request)?.sha256, record.sha256);
});

Deno.test("GET is never answered 404 if a live member was skipped: the FIND is repeated, and then the answer is 503", () => {
  const server = inRing("B", "C");
  const request = server.ask({ type: "GET", item: "a" });
  const skipped = [...visitsOf("passed", "A", "B"), ...visitsOf("skipped", "C")];
  comeBack(server, { visited: skipped });
  assertEquals(server.answerTo(request), undefined);
  server.advance(resendMs);
  assertEquals(sentRound(server).attempt, 1);
  server.advance(findTimeoutMs - resendMs);
  const error = 'Cannot tell whether there is a file "a": not every server has answered; try again';
  assertEquals(server.answerTo(request), { type: "GET", item: "a", status: 503, error });
});

Deno.test("DELETE stores a tombstone here and everywhere, and counts its copies", () => {
  const server = inRing("B", "C");
  server.disk.add(recordOf("a", "text"));
  const request = server.ask({ type: "DELETE", item: "a" });
  const tombstone = server.disk.records.get("a");
  assertEquals(tombstone, tombstoneOf("a", tombstone?.stamp ?? ""));
  assert((tombstone?.stamp ?? "") > stampAt(1000));
  const { errand, body } = last(server.sent("FORWARD"));
  assertEquals(
    [errand, body],
    [{ type: "WRITE", records: [tombstone], holder: idOf("A"), list: server.list }, undefined],
  );
  report(server, "B");
  report(server, "C");
  const answer = { type: "DELETE" as const, item: "a", status: 200, copies: 3 };
  assertEquals(server.answerTo(request), { ...answer, stamp: tombstone?.stamp ?? "" });
});

Deno.test("DELETE of a name that no server has is answered 404, and makes no tombstone", () => {
  const server = inRing("B", "C");
  const request = server.ask({ type: "DELETE", item: "a" });
  comeBack(server, { visited: everywhere });
  assertEquals(server.answerTo(request)?.status, 404);
  assertEquals(server.disk.records.size, 0);
});

Deno.test("DELETE of a deleted name is 404, and leaves the tombstone as it is", () => {
  const server = inRing();
  const tombstone = tombstoneOf("a", stampAt(1));
  server.disk.add(tombstone);
  assertEquals(server.answerTo(server.ask({ type: "DELETE", item: "a" }))?.status, 404);
  assertEquals(server.disk.records.get("a"), tombstone);
});

Deno.test("DELETE of a file that only another server has gets a higher stamp than the file", () => {
  const server = inRing("B", "C");
  const request = server.ask({ type: "DELETE", item: "a" });
  const record = recordOf("a", "text", { stamp: stampAt(2 ** 43) });
  comeBack(server, { visited: everywhere, found: { record, holder: idOf("C") } });
  report(server, "B");
  report(server, "C");
  assertEquals(server.answerTo(request)?.status, 200);
  assert((server.disk.records.get("a")?.stamp ?? "") > record.stamp);
});

Deno.test("DELETE is answered 503 if it is unknown whether the file exists", () => {
  const server = inRing("B", "C");
  const request = server.ask({ type: "DELETE", item: "a" });
  server.advance(findTimeoutMs);
  assertEquals(server.answerTo(request)?.status, 503);
  assertEquals(server.disk.records.size, 0);
});

Deno.test("a FIND contains the newest record of all servers that it has visited", () => {
  const mine = recordOf("a", "mine", { stamp: stampAt(5) });
  const cases: readonly { has: boolean; at?: number; holder: Name | undefined }[] = [
    { has: false, holder: undefined },
    { has: true, holder: "A" },
    { has: false, at: 3, holder: "C" },
    { has: true, at: 3, holder: "A" },
    { has: true, at: 9, holder: "C" },
  ];
  for (const { has, at, holder } of cases) {
    const server = inRing("B", "C");
    if (has) server.disk.add(mine);
    const record = recordOf("a", "theirs", { stamp: stampAt(at ?? 0) });
    const found = at === undefined ? {} : { found: { record, holder: idOf("C") } };
    forward(server, { type: "FIND", item: "a", ...found });
    const { errand, circle } = last(server.sent("FORWARD"));
    assert(errand.type === "FIND");
    assertEquals(errand.found?.holder, holder === undefined ? undefined : idOf(holder));
    assertEquals(path(circle), "C:passed A:passed");
  }
});

Deno.test("a FIND also contains tombstones: the file may be deleted", () => {
  const server = inRing("B", "C");
  const tombstone = tombstoneOf("a", stampAt(9));
  server.disk.add(tombstone);
  const found = { record: recordOf("a", "text", { stamp: stampAt(3) }), holder: idOf("C") };
  forward(server, { type: "FIND", item: "a", found });
  const { errand } = last(server.sent("FORWARD"));
  assert(errand.type === "FIND");
  assertEquals(errand.found, { record: tombstone, holder: idOf("A") });
});

Deno.test("a FIND that is sent on to a newcomer keeps what it has found", () => {
  const server = inRing("B");
  server.ask({ type: "GET", item: "a" });
  const found = { record: recordOf("a", "text"), holder: idOf("B") };
  server.learn("B", memberOf("C", { status: "joining" }));
  comeBack(server, { found, visited: visitsOf("passed", "A", "B") });
  const { errand, to } = last(server.sent("FORWARD"));
  assert(errand.type === "FIND");
  assertEquals([to, errand.found], [idOf("C"), found]);
});

Deno.test("a joining server asks for the newest stamp of a name before it writes to that name", () => {
  const server = joining();
  const request = server.ask(putOf("a", "mine"));
  const theirs = recordOf("a", "theirs", { stamp: stampAt(server.now.wall + 5000) });
  comeBack(server, { found: { record: theirs, holder: idOf("B") }, visited: everywhere });
  const { errand } = last(server.sent("FORWARD"));
  assert(errand.type === "WRITE");
  assert((errand.records[0]?.stamp ?? "") > theirs.stamp);
  assertEquals(server.answerTo(request), undefined);
});

Deno.test("GET of a file whose body is lost fetches the body from any other server", () => {
  const server = inRing("B", "C");
  const record = recordOf("a", "text");
  server.disk.add(record);
  server.disk.lose("a", "body");
  const request = server.ask({ type: "GET", item: "a", bodyLost: true });
  const found = { record, holder: idOf("A") };
  assertEquals(last(server.sent("FORWARD")).errand, { type: "FIND", item: "a", found });
  comeBack(server, { visited: everywhere });
  const [fetch] = server.jobs("fetch");
  assertEquals(fetch?.sources, [addressOf("B"), addressOf("C")]);
  assertEquals(server.answerTo(request), undefined);
  if (fetch !== undefined) server.fetched(fetch, true);
  assertEquals(server.answerTo(request)?.status, 200);
});

Deno.test("GET of a file whose body is lost returns the file that has replaced it meanwhile", () => {
  const server = inRing("B", "C");
  server.disk.add(recordOf("a", "old"));
  server.disk.lose("a", "body");
  const request = server.ask({ type: "GET", item: "a", bodyLost: true });
  comeBack(server, { visited: everywhere });
  const newer = recordOf("a", "new", { stamp: stampAt(2000) });
  server.disk.add(newer);
  for (const fetch of server.jobs("fetch")) server.fetched(fetch, true);
  assertEquals(server.answerTo(request)?.sha256, newer.sha256);
});

Deno.test("GET of a file whose body is lost returns a newer version from another server", () => {
  const server = inRing("B", "C");
  server.disk.add(recordOf("a", "old"));
  server.disk.lose("a", "body");
  const request = server.ask({ type: "GET", item: "a", bodyLost: true });
  const newer = recordOf("a", "new", { stamp: stampAt(2000) });
  comeBack(server, { visited: everywhere, found: { record: newer, holder: idOf("C") } });
  for (const fetch of server.jobs("fetch")) server.fetched(fetch, true);
  assertEquals(server.answerTo(request)?.sha256, newer.sha256);
});

Deno.test("GET of a file whose body is lost is answered 503 at once if no other server has the body", () => {
  const alone = inRing();
  alone.disk.add(recordOf("a", "text"));
  alone.disk.lose("a", "body");
  const request = alone.ask({ type: "GET", item: "a", bodyLost: true });
  assertObjectMatch(alone.answerTo(request) ?? {}, { type: "GET", item: "a", status: 503, code: "unavailable" });
});

/** A server that has reached the limit of missing names in this second. */
function exhausted(): Server {
  const server = inRing("B", "C");
  for (let n = 0; n < lookUpsPerSecond; n++) server.ask({ type: "GET", item: `missing ${n}` });
  return server;
}

function statusOf(server: Server, request: number): number | undefined {
  return server.answerTo(request)?.status;
}

for (const type of ["GET", "DELETE"] as const) {
  Deno.test(`${type} of a missing name is answered 503 above the limit, and sends nothing`, () => {
    const server = exhausted();
    const sent = server.sent("FORWARD").length;
    const request = server.ask({ type, item: "one more" });
    const error = `This server looks for at most ${lookUpsPerSecond} names a second on the ` + "others; try again";
    assertEquals(server.answerTo(request), { type, item: "one more", status: 503, error });
    assertEquals(server.sent("FORWARD").length, sent);
    assertEquals(server.effectsOf("refused"), [{ type: "refused", bound: "look_ups" }]);
  });
}

Deno.test("the limit for missing names does not apply to files that this server has", () => {
  const server = exhausted();
  server.disk.add(recordOf("here", "text"));
  server.disk.add(tombstoneOf("gone", stampAt(1)));
  assertEquals(statusOf(server, server.ask({ type: "GET", item: "here" })), 200);
  assertEquals(statusOf(server, server.ask({ type: "GET", item: "gone" })), 404);
  const sent = server.sent("FORWARD").length;
  server.ask(putOf("here", "new"));
  server.ask({ type: "DELETE", item: "here" });
  assertEquals(server.sent("FORWARD").length - sent, 2);
  assertEquals(server.effectsOf("refused"), []);
});

Deno.test("a server looks for missing names again as time passes", () => {
  const server = exhausted();
  assertEquals(statusOf(server, server.ask({ type: "GET", item: "a" })), 503);
  server.advance(10);
  const request = server.ask({ type: "GET", item: "a" });
  comeBack(server, { visited: everywhere });
  assertEquals(statusOf(server, request), 404);
});

Deno.test("the limit for missing names does not apply to a server that is alone", () => {
  const server = inRing();
  for (let n = 0; n < 2 * lookUpsPerSecond; n++) {
    assertEquals(statusOf(server, server.ask({ type: "GET", item: "a" })), 404);
  }
});

/** How many of 100 attempts at the same time get a token. */
function taken(bucket: TokenBucket, now: number): number {
  return Array.from({ length: 100 }, () => bucket.take(now)).filter((is) => is).length;
}

Deno.test("TokenBucket has the tokens of one second at the start, and then gets more as time passes", () => {
  const bucket = new TokenBucket(10);
  assertEquals(taken(bucket, 5000), 10);
  assertEquals(taken(bucket, 5099), 0);
  assertEquals(taken(bucket, 5100), 1);
  assertEquals(taken(bucket, 5600), 5);
});

Deno.test("TokenBucket never has more than the tokens of one second", () => {
  const bucket = new TokenBucket(10);
  assertEquals(taken(bucket, 0), 10);
  assertEquals(taken(bucket, 3_600_000), 10);
});

/** A record of the site counts as soon as a server knows of it. Its body follows. */
import { assert, assertEquals } from "@std/assert";
import { type FileRecord, pageRecordsMax } from "../../../lib/ring/file_record.ts";
import { windowBytes } from "../../../lib/ring/repair/due_fetches.ts";
import { type DueEntry, mergeDue } from "../../../lib/ring/repair/due_set.ts";
import { confirmMs } from "../../../lib/ring/repair/repair.ts";
import { awaitedBytesMax } from "../../../lib/ring/replication/reads.ts";
import { writeTimeoutMs } from "../../../lib/ring/replication/writes.ts";
import { stampZero } from "../../../lib/ring/stamp.ts";
import { envelope, inRing, inRingWith, last, Server } from "../harness.ts";
import { comeBack, everywhere, forward, report, write } from "../replication/replication_harness.ts";
import { circleOf, idOf, memberOf, putOf, recordOf, stampAt, tombstoneOf } from "../sample.ts";
import { page } from "./repair_harness.ts";
import { claim, fetching, first, hasSite, inFirstRound, miss, receive, withSite } from "./site_harness.ts";

const [older, newer] = [stampAt(1, "C"), stampAt(2, "C")];

/** A newer file of a content type and a size. */
function fileOf(name: string, { contentType = "text/html", size = 10 } = {}): FileRecord {
  return { ...recordOf(name, `new ${name}`, { stamp: newer }), contentType, size };
}

function photoOf(name: string, size = windowBytes): FileRecord {
  return fileOf(name, { contentType: "image/jpeg", size });
}

/** Server A with the older `www/a`, after C has listed these records. */
function afterList(...records: FileRecord[]): Server {
  const server = inFirstRound("C");
  server.disk.add(recordOf("www/a", "old", { stamp: older }));
  page(server, "C", { records });
  return server;
}

function leaveAlone(server: Server): void {
  server.answering.delete("C");
  server.learn("C", memberOf("C", { status: "dead" }));
  server.release("fetch");
}

/** The same disk in a new process, whose other member is gone. */
function restarted(server: Server, omittedAt: readonly string[] = []): Server {
  const entries = new Map<string, DueEntry>();
  for (const { due } of server.effectsOf("save")) mergeDue(entries, due?.entries ?? []);
  const members = [memberOf("A"), memberOf("C", { status: "dead" })];
  const stored = {
    incarnation: 9,
    members,
    highestStamp: stampZero,
    due: { entries: [...entries.values()], omittedAt },
  };
  const next = new Server({ disk: server.disk, stored });
  next.step(first);
  next.start();
  next.release("fetch");
  return next;
}

/** The status of the answer to a GET, if no server sends a body. */
function get(server: Server, item: string): number | undefined {
  const request = server.ask({ type: "GET", item });
  server.release("fetch");
  return server.answerTo(request)?.status;
}

/** The stamp that counts for readers. */
function newest({ node, disk }: Server, name: string): string | undefined {
  return node.due.newest(name, disk.records.get(name))?.stamp;
}

/** A has no room for a deploy that replaces `www/a`, deletes `www/b`, and adds `www/c`. */
function withRefusedDeploy(): { readonly server: Server; readonly stamp: string } {
  const server = withSite();
  for (const name of ["www/a", "www/b"]) server.disk.add(recordOf(name, "old", { stamp: older }));
  const change = claim(server, "www/a", "www/b", "www/c");
  const { stamp } = change;
  const records = [recordOf("www/a", "a", { stamp }), tombstoneOf("www/b", stamp), recordOf("www/c", "c", { stamp })];
  server.listCheck = { changed: [], records };
  miss(server, change);
  return { server, stamp };
}

function deployed(server: Server): readonly unknown[] {
  return ["www/a", "www/b", "www/c"].map((name) => newest(server, name));
}

Deno.test("a visitor of an unchanged page waits for no body and no other server", () => {
  const server = afterList(photoOf("www/photo")).forget();
  assertEquals(server.answerTo(server.ask({ type: "GET", item: "www/a" }))?.status, 200);
  assertEquals([fetching(server), server.sent("FORWARD")], [["www/photo"], []]);
});

for (
  const { name, isGone, stays } of [
    { name: "www/a", isGone: true, stays: true },
    { name: "www/a", isGone: false, stays: false },
    { name: "www/_headers", isGone: true, stays: false },
  ]
) {
  const title = `${name} ${stays ? "stays" : "is replaced"} if its upload breaks off`;
  Deno.test(`${title}, and the sender is ${isGone ? "gone" : "live"}`, () => {
    const server = withSite();
    server.disk.add(recordOf(name, "old", { stamp: older }));
    forward(server, write(server, photoOf(name), { upload: "upload 1" }));
    if (isGone) {
      server.answering.delete("C");
      server.learn("C", memberOf("C", { status: "left" }));
    }
    server.fetched(last(server.jobs("fetch")), false);
    assertEquals(newest(server, name), stays ? older : newer);
  });
}

Deno.test("permissions are fetched first, then pages, then media, and of each the smallest first", () => {
  const large = (name: string, size: number) => fileOf(name, { size: windowBytes + size });
  const records = [photoOf("www/b.jpg", windowBytes + 1), large("www/d", 9), photoOf("www/c.jpg"), large("www/e", 8)];
  const server = afterList(...records, large("www/_headers", 10));
  for (let count = 0; count < 5; count++) {
    assertEquals(fetching(server).length, 1);
    server.fetched(last(server.jobs("fetch")), true);
  }
  const names = server.effectsOf("fetch").map(({ record }) => record.name.slice("www/".length));
  assertEquals(names, ["_headers", "e", "d", "c.jpg", "b.jpg"]);
});

Deno.test("a visitor's photo interrupts the other one, which goes on afterwards", () => {
  const server = afterList(photoOf("www/b.jpg"), photoOf("www/c.jpg", 2 * windowBytes));
  const background = last(server.jobs("fetch"));
  const request = server.ask({ type: "GET", item: "www/c.jpg" });
  assertEquals(server.effectsOf("cancel"), [{ type: "cancel", fetch: background.token }]);
  server.fetched(background, false);
  assertEquals([fetching(server), server.node.isOutOfReach("www/b.jpg")], [["www/c.jpg"], false]);
  server.fetched(last(server.jobs("fetch")), true);
  assertEquals([server.answerTo(request)?.status, fetching(server)], [200, ["www/b.jpg"]]);
});

Deno.test("a due video is passed on while it arrives", () => {
  const server = afterList(photoOf("www/film", awaitedBytesMax + 1));
  server.ask({ type: "GET", item: "www/film" });
  assertEquals(last(server.effectsOf("answer")).elsewhere?.record.stamp, newer);
});

Deno.test("a server that is left alone answers 503 for a due body, and 404 for a deletion; also after a restart", () => {
  const server = inFirstRound("C");
  for (const name of ["www/a", "www/b"]) server.disk.add(recordOf(name, "old", { stamp: older }));
  server.disk.full = true;
  page(server, "C", { records: [fileOf("www/a"), tombstoneOf("www/b", newer), fileOf("www/c")] });
  leaveAlone(server);
  for (const one of [server, restarted(server)]) {
    assertEquals(["www/a", "www/b", "www/c"].map((name) => get(one, name)), [503, 404, 503]);
    assertEquals([one.node.siteStateAt(one.now), one.node.completenessAt(one.now).isComplete], ["partial", false]);
  }
});

Deno.test("a part of a list does not count when its source dies", () => {
  const server = inFirstRound("C");
  const records = Array.from({ length: pageRecordsMax }, (_, index) => tombstoneOf(`www/${index}/_headers`, newer));
  page(server, "C", { records, next: "www/9" });
  leaveAlone(server);
  assertEquals([server.node.due.isEmpty, server.disk.records.size], [true, 0]);
});

Deno.test("a list is saved at once, with a ceiling that lets later writes of this server win", () => {
  const ahead = { ...photoOf("www/b.jpg"), stamp: stampAt(inFirstRound().now.wall + 30_000, "C") };
  const page = fileOf("www/a", { size: windowBytes });
  assertEquals(last(afterList(page).effectsOf("save")).due?.entries, [{ name: "www/a", confirmed: page }]);
  assert(last(afterList(page, ahead).effectsOf("save")).stampCeiling >= ahead.stamp);
});

Deno.test("a deploy at a lone server ends a due record", () => {
  const server = afterList(fileOf("www/a"));
  leaveAlone(server);
  server.ask(putOf("www/a", "again"));
  assertEquals([server.node.due.isEmpty, get(server, "www/a")], [true, 200]);
});

Deno.test("a search does not bring back what an unconfirmed deploy has deleted", () => {
  const { server } = withRefusedDeploy();
  const request = server.ask({ type: "GET", item: "www/b" });
  comeBack(server, { visited: everywhere });
  assertEquals(server.answerTo(request)?.status, 404);
});

for (const [what, ask] of [["a GET", {}], ["a look-up", { isLookUp: true }]] as const) {
  Deno.test(`${what} does not go back behind a due record that is stored during its search`, () => {
    const { server, stamp } = withRefusedDeploy();
    const request = server.ask({ type: "GET", item: "www/b", ...ask });
    const search = last(server.sent("FORWARD"));
    server.hear({ type: "REPORT", ...envelope("C"), circle: circleOf("C"), deed: "stored", outcomeOf: stamp });
    assertEquals([server.node.due.has("www/b"), server.answerTo(request)], [false, undefined]);
    server.hear({ ...search, ...envelope("C"), circle: { ...search.circle, visited: everywhere } });
    assertEquals(server.answerTo(request)?.status, 404);
  });
}

Deno.test("of a deploy with an unknown outcome, only the replacements and deletions count", () => {
  const { server, stamp } = withRefusedDeploy();
  assertEquals([deployed(server), hasSite(server)], [[stamp, stamp, undefined], true]);
  leaveAlone(server);
  assertEquals(deployed(restarted(server)), [stamp, stamp, undefined]);
});

Deno.test("the end of a password and a publication count only when they are confirmed, the opposites at once", () => {
  const server = withSite();
  server.step({ ...first, places: ["www/", "_ring/privacy/"], closing: ["_ring/privacy/private"] });
  page(server, "C");
  server.disk.add(recordOf("www/_headers", "password", { stamp: older }));
  const counts = (record: FileRecord) => {
    miss(server, record);
    return newest(server, record.name) === newer;
  };
  const opens = [tombstoneOf("www/_headers", newer), recordOf("_ring/privacy/published", "", { stamp: newer })];
  const closes = [fileOf("www/shop/_headers"), recordOf("_ring/privacy/private", "", { stamp: newer })];
  assertEquals([opens.map(counts), closes.map(counts)], [[false, false], [true, true]]);
});

Deno.test("the creator's report confirms a refused deploy, or ends it", () => {
  for (const deed of ["stored", "failed"] as const) {
    const { server, stamp } = withRefusedDeploy();
    server.hear({ type: "REPORT", ...envelope("C"), circle: circleOf("C"), deed, outcomeOf: stamp });
    const expected = deed === "stored" ? [stamp, stamp, stamp] : [older, older, undefined];
    for (const one of [server, restarted(server)]) {
      assertEquals([deployed(one), one.node.due.hasUnconfirmed], [expected, false]);
    }
  }
});

Deno.test("if the creator tells no outcome, a list confirms its deploy within a moment", () => {
  const { server, stamp } = withRefusedDeploy();
  server.advance(confirmMs);
  page(server, "C", { records: [recordOf("www/c", "c", { stamp })] });
  assertEquals([newest(server, "www/c"), hasSite(server)], [stamp, true]);
});

Deno.test("a list without a refused deploy ends it only when no server can store it any more", () => {
  const { server, stamp } = withRefusedDeploy();
  server.advance(confirmMs);
  page(server, "C");
  assertEquals(deployed(server), [stamp, stamp, undefined]);
  for (let ms = 0; ms <= writeTimeoutMs && server.node.due.hasUnconfirmed; ms += confirmMs) {
    server.advance(confirmMs);
    const { sequence } = last(server.sent("COMPARE").filter(({ within }) => within !== undefined));
    server.hear({ type: "PAGE", ...envelope("C"), sequence, records: [] });
  }
  assertEquals(deployed(server), [older, older, undefined]);
});

Deno.test("the creator tells a server without room the outcome of a write", () => {
  for (const deed of ["stored", "failed"] as const) {
    const server = inRing("B", "C");
    server.step(first);
    server.disk.full = true;
    const request = server.ask(putOf("www/a", "a"));
    report(server, "B", { deed: "failed" });
    report(server, "C", { deed });
    assertEquals(server.sent("REPORT", "B").map((told) => [told.deed, "outcomeOf" in told]), [[deed, true]]);
    assertEquals(
      [server.answerTo(request)?.status, server.node.due.names],
      deed === "stored" ? [201, ["www/a"]] : [507, []],
    );
  }
});

Deno.test("a newer first file that a search finds starts a list, and the end of a password waits for that", () => {
  const server = inRing("B", "C");
  server.step(first);
  server.disk.add(recordOf("www/_headers", "password", { stamp: older }));
  server.ask({ type: "GET", item: "www/_headers", asksAll: true });
  comeBack(server, { visited: everywhere, found: { record: fileOf("www/_headers"), holder: idOf("C") } });
  assertEquals([hasSite(server), fetching(server), server.disk.records.get("www/_headers")?.stamp], [false, [], older]);
});

Deno.test("a deploy that arrives during a visitor's search starts no list", () => {
  const server = inRing("B", "C");
  server.step(first);
  const request = server.ask({ type: "GET", item: "www/a" });
  const search = last(server.sent("FORWARD"));
  receive(server, fileOf("www/a"));
  const errand = { type: "FIND", item: "www/a", found: { record: fileOf("www/a"), holder: idOf("C") } } as const;
  server.hear({ ...search, ...envelope("C"), circle: { ...search.circle, visited: everywhere }, errand });
  assertEquals([server.answerTo(request)?.status, server.own?.status, server.node.due.isEmpty], [200, "alive", true]);
});

Deno.test("records that could not be saved close the site only while their holder is gone", () => {
  const server = restarted(withSite(), [idOf("C")]);
  assertEquals(server.node.siteStateAt(server.now), "closed");
  server.answering.add("C");
  server.learn("C", memberOf("C", { incarnation: 2 }));
  assertEquals(server.node.siteStateAt(server.now) === "closed", false);
  server.hear({ type: "MISSED", ...envelope("C") });
  page(server, "C");
  leaveAlone(server);
  assertEquals(server.node.siteStateAt(server.now), "whole");
});

Deno.test("only the copy of a private file is spare, and only while enough other servers are live", () => {
  const isSpare = (server: Server, name: string) => {
    server.step(first);
    server.ask(putOf(name, "text"));
    const { errand } = last(server.sent("FORWARD"));
    return errand.type === "WRITE" && errand.isSpare === true;
  };
  assertEquals(["photo", "www/a", "_ring/keys/a"].map((name) => isSpare(inRing("B"), name)), [true, false, false]);
  assertEquals(isSpare(inRingWith({ minCopies: 2 }, "B"), "photo"), false);
});

Deno.test("a write that only a server with a reserve can store is sent again as required", () => {
  const server = inRing("B");
  server.step(first);
  server.disk.full = true;
  const request = server.ask(putOf("photo", "photo"));
  report(server, "B", { deed: "failed" });
  assertEquals(server.sent("FORWARD").map(({ errand }) => "isSpare" in errand), [true, false]);
  report(server, "B");
  assertEquals(server.answerTo(request)?.status, 201);
});

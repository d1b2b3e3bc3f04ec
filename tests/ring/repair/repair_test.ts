import { assert, assertEquals } from "@std/assert";
import { smallFetchesMax } from "../../../lib/ring/replication/fetch_queues.ts";
import { pageRecordsMax } from "../../../lib/ring/file_record.ts";
import { pageTimeoutMs, pageTriesMax } from "../../../lib/ring/repair/pull.ts";
import { restartMsMax } from "../../../lib/ring/repair/round.ts";
import { envelope, last, returning } from "../harness.ts";
import { report } from "../replication/replication_harness.ts";
import { empty, known, page } from "./repair_harness.ts";
import { addressOf, idOf, memberOf, putOf, recordOf, stampAt, tombstoneOf } from "../sample.ts";

const joining = { status: "joining" } as const;

Deno.test("a joining server sends its own record and its digests to its predecessor", () => {
  const server = returning(memberOf("B"), memberOf("C"), memberOf("D"));
  const compare = { type: "COMPARE" as const, from: idOf("A"), to: idOf("D") };
  const member = memberOf("A", { incarnation: 2, ...joining });
  const { digests } = server.disk;
  const about = { sequence: 1, member, digests, after: "", bodies: true as const };
  assertEquals(server.sent("COMPARE"), [{ ...compare, ...about }]);
});

Deno.test("a joining server prefers a member that is alive to a nearer one that is not", () => {
  const server = returning(memberOf("B"), memberOf("C"), memberOf("D", joining));
  assertEquals(server.receivers("COMPARE"), "C");
});

Deno.test("a joining server pulls page by page, and then announces that it is alive", () => {
  const server = returning(memberOf("B"));
  const records = ["a", "b", "c"].map((name) => known(server, name));
  page(server, "B", { records: records.slice(0, 2), next: "b" });
  assertEquals(last(server.sent("COMPARE")).after, "b");
  assertEquals(server.own?.status, "joining");
  server.forget();
  server.hear({ type: "PAGE", ...envelope("B"), sequence: 2, records: records.slice(2) });
  assertEquals(server.own, memberOf("A", { incarnation: 2, status: "alive" }));
  assertEquals(server.disk.sorted, records);
  const told = last(server.sent("UPDATE")).members.find(({ id }) => id === idOf("A"));
  assertEquals(told?.status, "alive");
});

Deno.test("a joining server pulls from all members before it is alive", () => {
  const server = returning(memberOf("B"), memberOf("C"), memberOf("D", joining));
  for (const name of ["C", "B"] as const) page(server, name);
  assertEquals(server.own?.status, "joining");
  page(server, "D", { partial: true });
  assertEquals(server.own?.status, "alive");
  assertEquals(server.receivers("COMPARE"), "C B D");
});

Deno.test("a joining server does not wait for silent members if another one has sent everything", () => {
  for (const [status, partial] of [["alive", undefined], ["joining", true]] as const) {
    const server = returning(memberOf("B", { status }), memberOf("C"));
    server.advance(pageTimeoutMs * pageTriesMax);
    page(server, "B", { ...(partial && { partial }) });
    assertEquals(server.own?.status, status);
    assertEquals(server.receivers("COMPARE"), "C C C B");
  }
});

Deno.test("all pages of a pull are requested with the digests from its beginning", () => {
  const server = returning(memberOf("B"));
  const { digests } = last(server.sent("COMPARE"));
  page(server, "B", { records: [empty(server, "a")], next: "a" });
  assert(server.disk.digests !== digests);
  assertEquals(last(server.sent("COMPARE")).digests, digests);
});

Deno.test("the next page is requested when half of the previous one is on disk", () => {
  const server = returning(memberOf("B"));
  server.held.add("write");
  const names = Array.from({ length: pageRecordsMax }, (_, n) => `file ${n}`);
  page(server, "B", { records: names.map((name) => empty(server, name)), next: "more" });
  const jobs = server.jobs("write");
  for (const job of jobs.slice(0, pageRecordsMax / 2 - 1)) server.finish(job);
  assertEquals(server.receivers("COMPARE"), "B");
  for (const job of jobs.slice(pageRecordsMax / 2 - 1)) server.finish(job);
  assertEquals(server.sent("COMPARE").map(({ after }) => after), ["", "more"]);
});

Deno.test("a joining server is not alive before every record of every page is on disk", () => {
  const server = returning(memberOf("B"));
  server.held.add("write");
  page(server, "B", { records: [known(server, "a")], next: "a" });
  page(server, "B", { records: [known(server, "b")] });
  const [first, second] = server.jobs("write");
  assert(first !== undefined && second !== undefined);
  server.finish(second);
  assertEquals(server.own?.status, "joining");
  server.finish(first);
  assertEquals(server.own?.status, "alive");
});

Deno.test("tombstones are pulled like any record", () => {
  const server = returning(memberOf("B"));
  const tombstone = tombstoneOf("a", stampAt(5));
  page(server, "B", { records: [tombstone] });
  assertEquals(server.disk.records.get("a"), tombstone);
});

Deno.test("a body that is missing is fetched, from the source first, and then written", () => {
  const server = returning(memberOf("B"), memberOf("C"), memberOf("D"));
  const record = recordOf("a", "text");
  page(server, "D", { records: [record] });
  const [fetch] = server.jobs("fetch");
  assert(fetch !== undefined);
  assertEquals(fetch.sources, [addressOf("D"), addressOf("B"), addressOf("C")]);
  assertEquals(server.own?.status, "joining");
  server.fetched(fetch, true);
  assertEquals(server.disk.records.get("a"), record);
  for (const name of ["C", "B"] as const) page(server, name);
  assertEquals(server.own?.status, "alive");
});

Deno.test("a server that returns sends a write again that the others have missed, and is alive then", () => {
  const server = returning(memberOf("B"));
  const newer = recordOf("a", "new", { stamp: stampAt(2000) });
  server.disk.add(newer);
  page(server, "B", { records: [recordOf("a", "old")] });
  assertEquals(server.effectsOf("fetch"), []);
  assertEquals(server.disk.records.get("a"), newer);
  const { errand } = last(server.sent("FORWARD", "B"));
  assertEquals(errand.type === "WRITE" && errand.records, [newer]);
  assertEquals(server.own?.status, "joining");
  report(server, "B");
  assertEquals(server.own?.status, "alive");
});

Deno.test("at most smallFetchesMax small bodies are fetched at once", () => {
  const server = returning(memberOf("B"));
  const names = Array.from({ length: 2 * smallFetchesMax }, (_, n) => `file ${n}`);
  page(server, "B", { records: names.map((name) => recordOf(name, name)) });
  assertEquals(server.jobs("fetch").length, smallFetchesMax);
  for (let open = server.jobs("fetch"); open.length > 0; open = server.jobs("fetch")) {
    assert(open.length <= smallFetchesMax);
    for (const fetch of open.slice(0, 50)) server.fetched(fetch, true);
  }
  assertEquals(server.disk.records.size, names.length);
  assertEquals(server.own?.status, "alive");
});

Deno.test("a page that does not answer the last COMPARE changes nothing", () => {
  const server = returning(memberOf("B"));
  const { sequence } = last(server.sent("COMPARE"));
  for (const wrong of [sequence - 1, sequence + 1, -1]) {
    const record = known(server, "a");
    server.hear({ type: "PAGE", ...envelope("B"), sequence: wrong, records: [record] });
  }
  assertEquals(server.own?.status, "joining");
  assertEquals(server.disk.records.size, 0);
});

Deno.test("a page that arrives twice is applied once", () => {
  const server = returning(memberOf("B"));
  server.held.add("write");
  page(server, "B", { records: [known(server, "a")] });
  page(server, "B", { records: [known(server, "a")] });
  assertEquals(server.jobs("write").length, 1);
});

Deno.test("a page is requested again after 2 s, and after three attempts from another member", () => {
  const server = returning(memberOf("B"), memberOf("C"));
  server.advance(pageTimeoutMs - 1);
  assertEquals(server.receivers("COMPARE"), "C");
  server.advance(1);
  assertEquals(server.receivers("COMPARE"), "C C");
  server.advance((pageTriesMax - 1) * pageTimeoutMs);
  assertEquals(server.receivers("COMPARE"), "C C C B");
});

Deno.test("a page is not requested again while its records are applied", () => {
  const server = returning(memberOf("B"));
  page(server, "B", { records: [recordOf("a", "text")] });
  server.forget().advance(20 * pageTimeoutMs);
  assertEquals(server.sent("COMPARE"), []);
});

Deno.test("if the source dies, the pull begins again at once with another member", () => {
  const server = returning(memberOf("B"), memberOf("C"));
  page(server, "C", { records: [known(server, "a")], next: "a" });
  server.forget().learn("B", memberOf("C", { status: "dead" }));
  const [compare] = server.sent("COMPARE", "B");
  assertEquals([compare?.after, compare?.digests], ["", server.disk.digests]);
});

Deno.test("records from a dead source are still stored, but do not complete the pull", () => {
  const server = returning(memberOf("B"), memberOf("C"));
  server.held.add("write");
  page(server, "C", { records: [known(server, "a")] });
  server.learn("B", memberOf("C", { status: "dead" }));
  server.release("write");
  assertEquals(server.disk.records.size, 1);
  assertEquals(server.own?.status, "joining");
  assertEquals(server.receivers("COMPARE"), "C B");
});

Deno.test("a joining server is alive if all other members are dead", () => {
  const server = returning(memberOf("B"));
  server.learn("B", memberOf("B", { status: "dead" }));
  assertEquals(server.own?.status, "alive");
});

Deno.test("a server that is alive because all others were gone pulls from them when they return", () => {
  const server = returning(memberOf("B"), memberOf("C"));
  server.learn("B", memberOf("C", { status: "dead" }), memberOf("B", { status: "dead" }));
  assertEquals(server.own?.status, "alive");
  server.forget().learn("B", memberOf("B", { incarnation: 2, ...joining }));
  assertEquals([server.own?.status, server.receivers("COMPARE")], ["joining", "B"]);
});

Deno.test("a server that has everything does not pull from members that return", () => {
  const server = returning(memberOf("B"), memberOf("C", { status: "dead" }));
  page(server, "B");
  server.forget().learn("B", memberOf("C", { incarnation: 2, ...joining }));
  assertEquals([server.own?.status, server.receivers("COMPARE")], ["alive", ""]);
});

Deno.test("if all pages are partial, a server is alive after it has pulled from each member", () => {
  const server = returning(memberOf("B", joining), memberOf("C", joining));
  page(server, "C", { partial: true });
  assertEquals(server.own?.status, "joining");
  page(server, "B", { partial: true });
  assertEquals(server.receivers("COMPARE"), "C B");
  assertEquals(server.own?.status, "alive");
});

Deno.test("one partial page makes the whole pull partial", () => {
  const server = returning(memberOf("B"), memberOf("C"));
  page(server, "C", { records: [known(server, "a")], next: "a", partial: true });
  page(server, "C");
  assertEquals(server.own?.status, "joining");
  assertEquals(server.receivers("COMPARE"), "C C B");
});

Deno.test("if all pages are partial, a server also pulls from a member that joins meanwhile", () => {
  const server = returning(memberOf("B", joining), memberOf("C", joining));
  page(server, "C", { partial: true });
  server.learn("C", memberOf("D", joining));
  page(server, "B", { partial: true });
  assertEquals(server.own?.status, "joining");
  page(server, "D", { partial: true });
  assertEquals(server.own?.status, "alive");
});

Deno.test("a server pulls from all members again if one dies before it was pulled from", () => {
  const server = returning(memberOf("B", joining), memberOf("C", joining), memberOf("D", joining));
  page(server, "D", { partial: true });
  // B may have sent a write that only B had to D, after A had pulled from D.
  server.learn("C", memberOf("B", { status: "dead" }));
  page(server, "C", { partial: true });
  assertEquals(server.own?.status, "joining");
  assertEquals(server.receivers("COMPARE"), "D C D");
  for (const name of ["D", "C"] as const) page(server, name, { partial: true });
  assertEquals(server.own?.status, "alive");
});

Deno.test("a server pulls from no member again if one dies after it was pulled from", () => {
  const server = returning(memberOf("B", joining), memberOf("C", joining), memberOf("D", joining));
  for (const name of ["D", "C"] as const) page(server, name, { partial: true });
  server.learn("C", memberOf("D", { status: "dead" }));
  page(server, "B", { partial: true });
  assertEquals(server.receivers("COMPARE"), "D C B");
  assertEquals(server.own?.status, "alive");
});

Deno.test("a failed pull does not count", () => {
  const server = returning(memberOf("B", joining), memberOf("C", joining));
  page(server, "C", { records: [recordOf("a", "text")], partial: true });
  for (const fetch of server.jobs("fetch")) server.fetched(fetch, false);
  page(server, "B", { partial: true });
  assertEquals(server.own?.status, "joining");
  assertEquals(server.receivers("COMPARE"), "C B");
});

Deno.test("a server stays joining if no server has a body; it asks all members, and again after 2 s", () => {
  const server = returning(memberOf("B"), memberOf("C"));
  for (const name of ["C", "B"] as const) {
    page(server, name, { records: [recordOf("a", "text")] });
    for (const fetch of server.jobs("fetch")) server.fetched(fetch, false);
  }
  assertEquals(server.own?.status, "joining");
  assertEquals(server.receivers("COMPARE"), "C B");
  server.advance(pageTimeoutMs);
  assertEquals(server.receivers("COMPARE"), "C B C");
  page(server, "C", { records: [recordOf("a", "text")] });
  for (const fetch of server.jobs("fetch")) server.fetched(fetch, true);
  page(server, "B");
  assertEquals(server.own?.status, "alive");
});

Deno.test("after an internal file whose body no server has, the next page is requested only 2 s later", () => {
  const server = returning(memberOf("B"));
  const names = Array.from({ length: pageRecordsMax }, (_, n) => `file ${n}`);
  page(server, "B", { records: names.map((name) => recordOf(`_ring/${name}`, name)), next: "more" });
  for (const fetch of server.jobs("fetch")) server.fetched(fetch, false);
  server.advance(pageTimeoutMs - 1);
  assertEquals(server.sent("COMPARE").map(({ after }) => after), [""]);
  server.advance(1);
  assertEquals(server.sent("COMPARE").map(({ after }) => after), ["", "more"]);
});

Deno.test("after a private file whose body no server has, the next bodies are requested only 2 s later", () => {
  const server = returning(memberOf("B"));
  const names = Array.from({ length: pageRecordsMax }, (_, n) => `file ${n}`);
  page(server, "B", { records: names.map((name) => recordOf(name, name)), next: "more" });
  page(server, "B", { records: [recordOf("last", "last")] });
  for (const fetch of server.jobs("fetch")) server.fetched(fetch, false);
  server.advance(pageTimeoutMs - 1);
  assertEquals(server.jobs("fetch"), []);
  server.advance(1);
  assertEquals(server.jobs("fetch").map(({ record }) => record.name), ["last"]);
});

Deno.test("waiting bodies are not fetched any more when the pull was interrupted", () => {
  const server = returning(memberOf("B"), memberOf("C"));
  const names = Array.from({ length: smallFetchesMax + 50 }, (_, n) => `file ${n}`);
  page(server, "C", { records: names.map((name) => recordOf(name, name)) });
  server.learn("B", memberOf("C", { status: "dead" }));
  const fetches = server.jobs("fetch");
  assertEquals(fetches.length, smallFetchesMax);
  for (const fetch of fetches) server.fetched(fetch, false);
  assertEquals(server.jobs("fetch"), []);
});

Deno.test("a server that cannot catch up tries again for ever, at least every restartMsMax", () => {
  const server = returning(memberOf("B"));
  const pauses = Array.from({ length: 6 }, () => {
    page(server, "B", { records: [recordOf("a", "text")] });
    for (const fetch of server.jobs("fetch")) server.fetched(fetch, false);
    server.forget();
    let pauseMs = 0;
    for (; pauseMs < 60_000 && server.sent("COMPARE").length === 0; pauseMs += 100) {
      server.advance(100);
    }
    return pauseMs;
  });
  assertEquals(pauses, [2000, 4000, 8000, 8000, 8000, 8000]);
  assertEquals(restartMsMax, 8000);
});

Deno.test("a server that cannot catch up does not wait for its next try once it is alone", () => {
  const server = returning(memberOf("B"));
  page(server, "B", { records: [recordOf("a", "text")] });
  for (const fetch of server.jobs("fetch")) server.fetched(fetch, false);
  assertEquals(server.own?.status, "joining");
  server.learn("B", memberOf("B", { status: "left" }));
  assertEquals(server.own?.status, "alive");
});

Deno.test("a full server does not wait for its next try once it has room", () => {
  const server = returning(memberOf("B"));
  page(server, "B", { records: [recordOf("a", "text")] });
  server.step({ type: "room", isFull: true });
  for (const fetch of server.jobs("fetch")) server.fetched(fetch, false);
  assertEquals(server.own?.status, "joining");
  server.step({ type: "room", isFull: false });
  page(server, "B", { records: [] });
  assertEquals(server.own?.status, "alive");
});

Deno.test("compared counts the records that a joining server has compared", () => {
  const server = returning(memberOf("B"));
  assertEquals(server.node.compared, 0);
  page(server, "B", { records: [empty(server, "a"), empty(server, "b")], next: "b" });
  assertEquals(server.node.compared, 2);
  page(server, "B");
  assertEquals(server.node.compared, undefined);
});

Deno.test("a joining server's own write does not end its pull", () => {
  const server = returning(memberOf("B"));
  server.ask(putOf("a", "text"));
  assertEquals(server.own?.status, "joining");
  page(server, "B");
  assertEquals(server.own?.status, "alive");
});

Deno.test("a partial pull starts over if a member dies that was not pulled from", () => {
  const server = returning(memberOf("B", joining), memberOf("C", joining));
  page(server, "C", { records: [known(server, "x")], next: "x", partial: true });
  server.learn("C", memberOf("B", { status: "dead" }));
  server.hear({ type: "PAGE", ...envelope("C"), sequence: 2, records: [], partial: true });
  assertEquals(server.own?.status, "joining");
  assertEquals(last(server.sent("COMPARE", "C")).after, "");
});

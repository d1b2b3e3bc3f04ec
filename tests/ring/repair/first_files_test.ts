/** A joining server pulls the first files before all others, and then answers for them. */
import { assertEquals } from "@std/assert";
import { changeName, pageRecordsMax } from "../../../lib/ring/file_record.ts";
import { pageTimeoutMs, pageTriesMax } from "../../../lib/ring/repair/pull.ts";
import { writeTimeoutMs } from "../../../lib/ring/replication/writes.ts";
import { envelope, inRing, last, returning, type Server } from "../harness.ts";
import { idOf, memberOf, recordOf, stampAt } from "../sample.ts";
import { known, page } from "./repair_harness.ts";
import { claim, fetching, first, hasSite, inFirstRound, miss, pulled, receive, withSite } from "./site_harness.ts";

Deno.test("the first round asks every member, and stores only first files", () => {
  const server = inFirstRound("B", "C");
  page(server, "C", { records: [known(server, "photo"), known(server, "www/a")] });
  assertEquals([hasSite(server), pulled(server)], [false, "www/"]);
  page(server, "B");
  assertEquals([hasSite(server), server.node.knowsNewestAt("photo", server.now)], [true, false]);
  assertEquals([[...server.disk.records.keys()], server.own?.status], [["www/a"], "joining"]);
  assertEquals(server.node.completenessAt(server.now).uncompared.length, 2);
});

Deno.test("a client's GET of a first file is answered here, and goes round if the file is missing", () => {
  const server = withSite();
  server.disk.add(recordOf("www/a", "a"));
  assertEquals(server.answerTo(server.ask({ type: "GET", item: "www/a" }))?.status, 200);
  server.ask({ type: "GET", item: "www/b" });
  assertEquals(server.sent("FORWARD").map(({ errand }) => errand), [{ type: "FIND", item: "www/b" }]);
});

Deno.test("no record counts before its list is complete, and then all do", () => {
  const server = inFirstRound("C");
  const pages = Array.from({ length: 2 * pageRecordsMax }, (_, index) => known(server, `www/${index}`));
  page(server, "C", { records: pages.slice(0, pageRecordsMax), next: "www/5" });
  page(server, "C", { records: pages.slice(pageRecordsMax), next: "www/9" });
  assertEquals([server.node.due.isEmpty, server.disk.records.size], [true, 0]);
  page(server, "C", { records: [recordOf("www/_headers", "password"), known(server, "www/_DSC1.jpg")] });
  assertEquals([fetching(server), server.node.due.names, hasSite(server)], [["www/_headers"], ["www/_headers"], true]);
  server.fetched(last(server.jobs("fetch")), true);
  assertEquals([server.disk.records.size, server.node.due.isEmpty], [pages.length + 2, true]);
});

const ends: Readonly<Record<string, (server: Server) => void>> = {
  "a pause": (server) => server.stopFor(5000),
  "leaving": (server) => server.step({ type: "leave" }),
  "MISSED": (server) => {
    server.learn("C", memberOf("C", { incarnation: 2 }));
    server.hear({ type: "MISSED", ...envelope("C") });
  },
  "a list in which it is dead": (server) => server.learn("C", memberOf("A", { incarnation: 2, status: "dead" })),
  "a member that enters the circle": (server) => server.learn("C", memberOf("B")),
  "a first file that only the pull of all files has": (server) =>
    page(server, "C", { records: [recordOf("www/b", "b")] }),
  "a deploy without room, whose list cannot be read": (server) => miss(server, claim(server, "photo", "www/b")),
  "an unknown change without room": (server) => miss(server, recordOf(changeName, "list")),
  "damage to a first file": (server) => server.damaged("www/b"),
  "a further place": (server) => server.step({ ...first, places: ["www/", "shop/"] }),
};

for (const [name, end] of Object.entries(ends)) {
  Deno.test(`a server stops answering for the first files after ${name}`, () => {
    const server = withSite();
    const { listVersion } = server.node;
    end(server);
    assertEquals(hasSite(server), false);
    server.step({ type: "wake" });
    assertEquals(server.node.listVersion > listVersion, true, "a read that is under way is repeated");
  });
}

const harmless: Readonly<Record<string, (server: Server) => void>> = {
  "a first file without room": (server) => miss(server, recordOf("www/b", "b")),
  "a private file without room": (server) => miss(server, recordOf("www-old/a", "a")),
  "a private change without room": (server) => miss(server, claim(server, "photo", "film")),
  "damage to a private file": (server) => server.damaged("photo"),
  "the same places": (server) => server.step(first),
  "the death of a member": (server) => server.learn("C", memberOf("B", { status: "dead" })),
};

for (const [name, act] of Object.entries(harmless)) {
  Deno.test(`a server goes on answering for the first files after ${name}`, () => {
    const [alive, joining] = [inRing("B", "C"), inFirstRound("B", "C")];
    alive.step(first);
    for (const name of ["C", "B"] as const) page(joining, name);
    for (const server of [alive, joining]) {
      server.answering.delete("B");
      act(server);
      assertEquals(server.node.knowsAbsence("www/a", server.now), true);
    }
  });
}

Deno.test("private writes without room do not keep the first round from ending", () => {
  const server = inFirstRound("C");
  miss(server, recordOf("photo", "photo"));
  page(server, "C");
  assertEquals(hasSite(server), true);
});

Deno.test("the first round waits until a missed write is settled, if its folder is published later", () => {
  const server = withSite().forget();
  miss(server, recordOf("shop/b", "b"));
  server.step({ ...first, places: ["www/", "shop/"] });
  assertEquals(server.node.siteStateAt(server.now) === "comparing", false);
  server.advance(writeTimeoutMs - 1);
  assertEquals(server.sent("COMPARE").length, 0);
  server.advance(1);
  page(server, "C");
  assertEquals(hasSite(server), true);
});

Deno.test("visitors wait for a repeated first round, but only for a moment", () => {
  const server = withSite();
  server.damaged("www/b");
  assertEquals(server.node.siteStateAt(server.now) === "comparing", true);
  server.advance(1500);
  assertEquals(server.node.siteStateAt(server.now) === "comparing", false);
});

Deno.test("a due file that cannot be fetched keeps no other file away, and comes with the pull of all files", () => {
  const server = inFirstRound("C");
  page(server, "C", { records: [recordOf("www/a", "a")] });
  server.release("fetch");
  assertEquals([hasSite(server), pulled(server)], [true, "all"]);
  page(server, "C", { records: [recordOf("photo", "photo"), recordOf("www/a", "a")] });
  for (const job of server.jobs("fetch")) server.fetched(job, true);
  assertEquals([server.own?.status, server.node.due.isEmpty], ["alive", true]);
});

Deno.test("a first round that fails is repeated beside the pull of all files", () => {
  const server = inFirstRound("C");
  server.advance(pageTriesMax * pageTimeoutMs);
  assertEquals([hasSite(server), pulled(server)], [false, "all"]);
  server.advance(pageTimeoutMs);
  assertEquals(server.sent("COMPARE").slice(-2).some(({ within }) => within !== undefined), true);
});

Deno.test("a first file whose body no server has does not start the pull of all files over", () => {
  const [server, record] = [withSite(), recordOf("www/a", "a")];
  server.disk.add(record);
  server.disk.lose("www/a", "body");
  page(server, "C", { records: [record] });
  server.release("fetch");
  assertEquals(hasSite(server), true);
});

Deno.test("a repeated first round cancels the private bodies that are under way", () => {
  const server = withSite();
  page(server, "C", { records: [recordOf("photo", "photo")] });
  server.learn("C", memberOf("B"));
  assertEquals(server.effectsOf("cancel"), [{ type: "cancel", fetch: last(server.jobs("fetch")).token }]);
});

Deno.test("a member that has given only its first files is pulled from when it returns", () => {
  const server = inFirstRound("B", "C");
  for (const name of ["C", "B"] as const) page(server, name);
  server.answering.delete("B");
  server.learn("C", memberOf("B", { status: "dead" }));
  page(server, "C");
  assertEquals(server.own?.status, "alive");
  server.learn("C", memberOf("B", { incarnation: 2 }));
  assertEquals(server.own?.status, "joining");
});

Deno.test("a missing file is in doubt from the claim of a deploy until it is stored, or has timed out", () => {
  for (const isSent of [true, false]) {
    const server = withSite();
    const change = claim(server, "www/a");
    assertEquals(server.node.knowsAbsence("www/b", server.now), false);
    if (isSent) receive(server, change);
    else server.advance(35_000);
    assertEquals(server.node.knowsAbsence("www/b", server.now), true);
  }
});

Deno.test("a pull leaves out a deploy that is on its way, but no other new file, and is no comparison then", () => {
  const server = withSite();
  const { stamp } = claim(server, "www/a", "www/b");
  const young = { ...known(server, "www/c"), stamp: stampAt(server.now.wall, "B") };
  page(server, "C", { records: [{ ...known(server, "www/a"), stamp }, young] });
  assertEquals([...server.disk.records.keys()], ["www/c"]);
  assertEquals(server.node.completenessAt(server.now).uncompared, [idOf("C")]);
});

Deno.test("a new server takes over from another new one which member has the first files", () => {
  for (const firstFilesAt of [[idOf("B")], []]) {
    const server = returning(memberOf("B", { status: "dead" }), memberOf("C"));
    server.step({ ...first, isNew: true });
    const { sequence } = last(server.sent("COMPARE", "C"));
    server.hear({ type: "PAGE", ...envelope("C"), sequence, records: [], firstFilesAt });
    assertEquals(server.node.siteStateAt(server.now) === "lacking", firstFilesAt.length > 0);
  }
});

Deno.test("a new server lacks the first files only when the last member that has them is gone", () => {
  const server = returning(memberOf("B"), memberOf("C"));
  server.step({ ...first, isNew: true });
  const lacks = (["B", "C"] as const).map((name) => {
    server.answering.delete(name);
    server.learn(name, memberOf(name, { status: "left" }));
    return server.node.siteStateAt(server.now) === "lacking";
  });
  assertEquals(lacks, [false, true]);
});

/** A server to which no other one can connect. `lib/simulator/closed_port.ts` plays whole rings. */
import { assertEquals, assertMatch } from "@std/assert";
import type { FileRecord } from "../../../lib/ring/file_record.ts";
import { listDigest, type Member } from "../../../lib/ring/membership/member.ts";
import { pauseMsMin } from "../../../lib/ring/node.ts";
import { relistMs } from "../../../lib/ring/repair/follower.ts";
import { pageTimeoutMs, pageTriesMax } from "../../../lib/ring/repair/pull.ts";
import { stampZero } from "../../../lib/ring/stamp.ts";
import { envelope, last, Server } from "../harness.ts";
import { addressOf, idOf, memberOf, putOf, recordOf, sha256, stampAt, tombstoneOf } from "../sample.ts";
import { fetching, first } from "./site_harness.ts";

const origin = { type: "message", link: 0, address: addressOf("B") } as const;
const dead = memberOf("A", { status: "dead" });

/** Server A after a restart. It was cut off from B, and has an old page. */
function cutOff(): Server {
  const server = new Server({ stored: { incarnation: 1, members: [dead, memberOf("B")], highestStamp: stampZero } });
  server.disk.add(recordOf("www/old", "old"));
  server.step(first);
  return server.start();
}

/** The same after its first list. */
function following(): Server {
  const server = cutOff();
  answerCheck(server, "1");
  sendPage(server, []);
  return server;
}

/** B answers the last CHECK with a digest of its files, and perhaps with another list. */
function answerCheck(server: Server, files: string, members?: readonly Member[]): void {
  const { sequence, list } = last(server.sent("CHECK", "B"));
  const lists = members === undefined ? { list } : { list: listDigest(members, sha256), members };
  const answer = { type: "CHECKED", ...envelope("B"), sequence, files, wall: server.now.wall } as const;
  server.step({ ...origin, message: { ...answer, ...lists } });
}

/** B answers the last COMPARE. */
function sendPage(server: Server, records: readonly FileRecord[], next?: string): void {
  const { sequence, from } = last(server.sent("COMPARE"));
  const page = { type: "PAGE", from: idOf("B"), to: from, sequence, records } as const;
  server.step({ ...origin, message: { ...page, ...(next && { next }) } });
}

/** Lets time pass, in which B answers each CHECK with this digest. */
function pass(server: Server, { ms, files }: { ms: number; files: string }): void {
  for (let passed = 0; passed < ms; passed += 1000) {
    server.advance(1000);
    answerCheck(server, files);
  }
}

function get(server: Server, item: string): number | undefined {
  return server.answerTo(server.ask({ type: "GET", item }))?.status;
}

Deno.test("a server that is cut off answers after its first list, and refuses writes", () => {
  const server = cutOff();
  const request = server.ask({ type: "GET", item: "www/old" });
  answerCheck(server, "1");
  assertEquals(server.answerTo(request), undefined);
  sendPage(server, [tombstoneOf("www/old", stampAt(2000))]);
  assertEquals([server.answerTo(request)?.status, get(server, "none"), server.own?.status], [404, 404, "dead"]);
  assertMatch(server.answerTo(server.ask(putOf("a", "a")))?.error ?? "", /takes no writes: open TCP port 4043/);
  assertEquals([server.sent("FORWARD"), server.sent("REFUSE")], [[], []]);
});

Deno.test("it lists again when the digest changes, and goes on answering meanwhile", () => {
  const server = following();
  pass(server.forget(), { ms: 2000, files: "1" });
  assertEquals(server.sent("COMPARE"), []);
  answerCheck(server, "2");
  assertEquals(get(server, "www/old"), 200);
  sendPage(server, ["www/old", "photo"].map((name) => recordOf(name, `new ${name}`, { stamp: stampAt(2000) })));
  assertEquals([get(server, "www/old"), fetching(server)], [undefined, ["www/old", "photo"]]);
});

Deno.test("it repeats a fetch that has failed", () => {
  const server = following();
  const photo = recordOf("photo", "photo");
  answerCheck(server, "2");
  sendPage(server, [photo]);
  server.fetched(last(server.jobs("fetch")), false);
  pass(server, { ms: relistMs, files: "2" });
  sendPage(server, [photo]);
  assertEquals(fetching(server), ["photo"]);
});

Deno.test("a deploy between two pages counts whole, and a later one not in part", () => {
  const server = following();
  const password = recordOf("www/_headers", "password", { stamp: stampAt(2000) });
  const page = recordOf("www/a", "a", { stamp: stampAt(2000) });
  const later = recordOf("www/b", "b", { stamp: stampAt(3000) });
  answerCheck(server, "2");
  const passes = [[[], [page]], [[password], [page]], [[password], [page, later]]] as const;
  for (const [firstPage, lastPage] of passes) {
    assertEquals(server.node.due.names, []);
    sendPage(server, firstPage, "next");
    sendPage(server, lastPage);
  }
  assertEquals(server.node.due.names.toSorted(), ["www/_headers", "www/a"]);
});

Deno.test("it stops answering if the other server has changes, and does not list them", () => {
  const server = following();
  pass(server, { ms: pageTriesMax * pageTimeoutMs + 1000, files: "2" });
  const request = server.ask({ type: "GET", item: "www/old" });
  pass(server, { ms: 5000, files: "2" });
  assertEquals(server.answerTo(request)?.status, 503);
});

Deno.test("after a pause it answers only when it has listed again", () => {
  const server = following();
  server.pause(pauseMsMin + 1000);
  assertEquals(get(server, "www/old"), undefined);
  answerCheck(server, "1");
  sendPage(server, []);
  assertEquals(get(server, "www/old"), 200);
});

Deno.test("it takes writes while it is alone, and makes no server wait that returns", () => {
  const server = following();
  for (const _ of [1, 2]) server.unreachable("B", "refused");
  assertEquals([server.own?.status, server.answerTo(server.ask(putOf("a", "a")))?.status], ["alive", 201]);
  server.forget().advance(3000);
  answerCheck(server, "2", [dead, memberOf("B", { incarnation: 2 })]);
  assertEquals([server.own?.status, server.sent("MISSED")], ["dead", []]);
  server.hear({ type: "CHECK", ...envelope("B"), sequence: 1, list: server.list, files: "2", wall: server.now.wall });
  assertEquals([server.own?.status, server.receivers("MISSED")], ["joining", "B"]);
});

Deno.test("a server that was cut off takes part at once if it starts at another address", () => {
  const stored = { incarnation: 1, members: [dead, memberOf("B")], highestStamp: stampZero };
  assertEquals(new Server({ stored, address: addressOf("C") }).start().own?.status, "joining");
});

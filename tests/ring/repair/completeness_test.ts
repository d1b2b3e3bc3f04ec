/** Whether a server knows that it has everything. */
import { assert, assertEquals } from "@std/assert";
import type { Member } from "../../../lib/ring/membership/member.ts";
import type { Page } from "../../../lib/ring/message.ts";
import { stampZero } from "../../../lib/ring/stamp.ts";
import { envelope, inRing, last, returning, Server } from "../harness.ts";
import { idOf, memberOf, type Name, nameOf, recordOf } from "../sample.ts";
import { empty, known, page, tell } from "./repair_harness.ts";

/** `complete`, or the members that the server has not compared with, and how many files it lacks, if it knows. */
function stateOf(server: Server): string {
  const { isComplete, uncompared, lacking } = server.node.completenessAt(server.now);
  const files = server.node.hasUnknownMembers ? "unknown" : lacking;
  return isComplete ? "complete" : `${uncompared.map(nameOf).join(" ")}: ${files}`;
}

function pageWith(server: Server, from: Name, fields: Partial<Page>): void {
  const { sequence } = last(server.sent("COMPARE", from));
  server.hear({ type: "PAGE", ...envelope(from), sequence, records: [], ...fields });
}

function kill(server: Server, name: Name): void {
  server.answering.delete(name);
  for (let count = 0; count < 3; count++) server.unreachable(name, "refused");
  assertEquals(server.member(name)?.status, "dead");
}

function restart(server: Server): Server {
  const { type: _, stampCeiling: highestStamp, ...saved } = last(server.effectsOf("save"));
  return new Server({ disk: server.disk, stored: { ...saved, highestStamp } }).start();
}

/** A server that had no room for two of the files of B, which is dead now. */
function leftWithPart(): Server {
  const server = returning(memberOf("B"));
  server.disk.full = true;
  page(server, "B", { records: [known(server, "a"), known(server, "b")] });
  kill(server, "B");
  server.advance(10_000);
  assertEquals(server.own?.status, "alive");
  return server;
}

const dead = (name: Name): Member => memberOf(name, { status: "dead" });

Deno.test("a server that has always been alone is complete, also after a pause and a restart", () => {
  const server = new Server().start();
  server.pause(60_000);
  assertEquals([stateOf(server), stateOf(restart(server))], ["complete", "complete"]);
});

Deno.test("a server stays complete while another one joins and dies, until it is away itself", () => {
  const server = inRing();
  server.learn("B", memberOf("B", { status: "joining" }));
  assertEquals(stateOf(server), "complete");
  kill(server, "B");
  assertEquals(stateOf(server), "complete");
  server.pause(60_000);
  assertEquals([server.own?.status, stateOf(server)], ["alive", "B: 0"]);
  server.step({ type: "forget", member: idOf("B") });
  assertEquals(stateOf(server), "complete");
});

Deno.test("a server that returns is complete when it has pulled from all", () => {
  const server = returning(memberOf("B"), memberOf("C"));
  assertEquals(stateOf(server), "B C: 0");
  page(server, "C");
  assertEquals(stateOf(server), "B: 0");
  page(server, "B");
  assertEquals(stateOf(server), "complete");
});

Deno.test("a dead member stays a doubt unless the source of a pull has compared with it", () => {
  for (const [fields, state] of [[{}, "C: 0"], [{ compared: [idOf("C")] }, "complete"]] as const) {
    const server = returning(memberOf("B"), dead("C"));
    pageWith(server, "B", fields);
    assertEquals([server.own?.status, stateOf(server)], ["alive", state]);
  }
});

Deno.test("a lack outlasts the death of the other server, a restart without the log, and `forget`", () => {
  const server = leftWithPart();
  assertEquals(stateOf(server), "B: 2");
  const again = restart(server);
  again.step({ type: "forget", member: idOf("B") });
  assertEquals([stateOf(again), stateOf(restart(again))], ["B: unknown", "B: unknown"]);
});

Deno.test("a lack ends when the other server returns, and its files arrive", () => {
  const server = leftWithPart();
  server.disk.full = false;
  server.answering.add("B");
  server.learn("B", memberOf("B", { incarnation: 5 }));
  page(server, "B", { records: [known(server, "a"), known(server, "b")] });
  assertEquals([stateOf(server), last(server.effectsOf("save")).completeness], ["complete", undefined]);
});

Deno.test("a server does not take over the lack of files that it has itself", () => {
  for (const [lackedHere, state] of [[5, "B: 0"], [7, "B: 0"], [3, "B: unknown"]] as const) {
    const server = returning(dead("B"), memberOf("C"));
    const lacks = [{ id: idOf("B"), files: 5 }, { id: idOf("A"), files: lackedHere }];
    pageWith(server, "C", { lacks, named: [idOf("B"), idOf("A")] });
    // The source has lost the names of B before it sends its due records.
    pageWith(server, "C", { due: [] });
    assertEquals(stateOf(server), state);
  }
});

Deno.test("a member stays unknown until another one has all its files", () => {
  for (const [fields, state] of [[{}, "B: unknown"], [{ compared: [idOf("B")] }, "complete"]] as const) {
    const members = [memberOf("A"), dead("B"), memberOf("C")];
    const completeness = { lacks: [{ id: idOf("B"), files: 2 }] };
    const server = new Server({ stored: { incarnation: 1, members, highestStamp: stampZero, completeness } }).start();
    pageWith(server, "C", { records: [known(server, "a")], ...fields });
    assertEquals(stateOf(server), state);
  }
});

Deno.test("a list that breaks off makes its source unknown, if that has more files or a newer one", () => {
  for (
    const [fileCount, names, state] of [[600, [], "B: unknown"], [391, ["a"], "B: unknown"], [391, [], "B: 0"]] as const
  ) {
    const stored = { incarnation: 1, members: [memberOf("A"), memberOf("B")], highestStamp: stampZero };
    const server = new Server({ stored });
    server.held.add("digest");
    server.start();
    server.step({ type: "digested", token: last(server.jobs("digest")).token, digests: "", fileCount: 391 });
    pageWith(server, "B", { fileCount, records: names.map((name) => empty(server, name)), next: "b" });
    kill(server, "B");
    assertEquals(stateOf(restart(server)), state);
  }
});

Deno.test("the files of a page that were not fetched are a lack, even if the source does not count its files", () => {
  const server = returning(memberOf("B"));
  page(server, "B", { records: [recordOf("a", "a"), recordOf("b", "b")] });
  kill(server, "B");
  assertEquals(stateOf(server), "B: 2");
});

Deno.test("equal digests count as a comparison", () => {
  const server = inRing("B");
  assertEquals(stateOf(server), "B: 0");
  tell(server, server.disk.digest);
  assertEquals(stateOf(server), "complete");
});

Deno.test("a late digest of a member that is dead does not end a lack", () => {
  const server = leftWithPart();
  tell(server, server.disk.digest);
  assertEquals(stateOf(server), "B: 2");
});

Deno.test("a server remembers up to where it has dropped tombstones, until it loses a record", () => {
  const upTo = (server: Server) => server.node.completenessAt(server.now).collectedUpTo;
  const server = new Server().start();
  server.collect();
  assertEquals(upTo(server), stampZero);
  const tombstone = recordOf("a", "", { deleted: true, stamp: stampZero });
  server.disk.add(tombstone);
  server.collect();
  const again = restart(server);
  again.damaged();
  assert(upTo(again) > tombstone.stamp);
  again.damaged("b");
  assertEquals(upTo(restart(again)), stampZero);
});

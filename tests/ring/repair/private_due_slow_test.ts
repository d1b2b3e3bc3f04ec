/** A server knows by name which private files it lacks. */
import { assert, assertEquals } from "@std/assert";
import { type FileRecord, pageRecordsMax } from "../../../lib/ring/file_record.ts";
import type { Page } from "../../../lib/ring/message.ts";
import { type DueEntry, mergeDue } from "../../../lib/ring/repair/due_set.ts";
import { privateDueMax } from "../../../lib/ring/repair/private_due.ts";
import { restartMsMax } from "../../../lib/ring/repair/round.ts";
import { writeTimeoutMs } from "../../../lib/ring/replication/writes.ts";
import { envelope, last, returning, Server } from "../harness.ts";
import { forward, write } from "../replication/replication_harness.ts";
import { bodyOf, circleOf, idOf, memberOf, type Name, putOf, recordOf, stampAt, tombstoneOf } from "../sample.ts";
import { page } from "./repair_harness.ts";

const [older, newer] = [stampAt(1, "C"), stampAt(2, "C")];

function edited(name: string): FileRecord {
  return recordOf(name, `new ${name}`, { stamp: newer });
}

function kill(server: Server, name: Name): void {
  server.answering.delete(name);
  server.learn(name, memberOf(name, { status: "dead" }));
  server.release("fetch");
}

/** Server A with the older `a`, which has begun to pull from these members. */
function catchingUp(...names: Name[]): Server {
  const server = returning(...names.map((name) => memberOf(name)));
  server.disk.add(recordOf("a", "old", { stamp: older }));
  return server;
}

/** The same server is complete, and then has no space for C's edit of `a`. */
function withRefusedEdit(): Server {
  const server = catchingUp("C");
  page(server, "C");
  server.disk.full = true;
  forward(server, write(server, edited("a")), { circle: circleOf("C"), body: bodyOf("new a") });
  return server;
}

function tellOutcome(server: Server, deed: "stored" | "failed"): void {
  server.hear({ type: "REPORT", ...envelope("C"), circle: circleOf("C"), deed, outcomeOf: newer });
}

/** The same disk in a new process. `laterRuns` are those of an older release, which does not write the log. */
function restarted(server: Server, { laterRuns = 0 } = {}): Server {
  const { type: _, stampCeiling: highestStamp, incarnation, ...saved } = last(server.effectsOf("save"));
  const entries = new Map<string, DueEntry>();
  for (const log of server.effectsOf("log")) {
    if (log.areAll) entries.clear();
    mergeDue(entries, log.entries);
  }
  const privateDue = { ...last(server.effectsOf("log")), entries: [...entries.values()] };
  const stored = { ...saved, highestStamp, incarnation: incarnation + laterRuns, privateDue };
  return new Server({ disk: server.disk, stored }).start();
}

/** The status of the answer to a GET, if no server sends a body. */
function get(server: Server, item: string): number | undefined {
  const request = server.ask({ type: "GET", item });
  server.release("fetch");
  // The host cannot pass a body on without a source.
  return last(server.effectsOf("answer")).elsewhere?.sources.length === 0 ? 503 : server.answerTo(request)?.status;
}

/** How many files of C the server counts, and whether it knows their names. */
function lackOf({ node, now }: Server): string {
  const files = node.completenessAt(now).onlyAt?.find(({ id }) => id === idOf("C"))?.files ?? 0;
  return `${files} ${node.knowsNamesAt(idOf("C")) ? "named" : "unnamed"}`;
}

Deno.test("a pull lists all private files before it fetches one", () => {
  const server = catchingUp("C");
  const names = Array.from({ length: pageRecordsMax }, (_, n) => `photo ${n}`);
  page(server, "C", { records: names.map((name) => recordOf(name, name)), next: "more" });
  assertEquals([last(server.sent("COMPARE")).after, server.jobs("fetch")], ["more", []]);
  page(server, "C", { records: [edited("a")] });
  assertEquals(server.jobs("fetch").length, pageRecordsMax);
  kill(server, "C");
  assertEquals([lackOf(server), get(server, "a"), get(server, "b")], [`${pageRecordsMax + 1} named`, 503, 404]);
});

Deno.test("the records of a broken list are due, but its names are not all", () => {
  const server = catchingUp("C");
  page(server, "C", { records: [edited("a")], next: "a" });
  kill(server, "C");
  for (const one of [server, restarted(server)]) assertEquals([lackOf(one), get(one, "a")], ["1 unnamed", 503]);
});

Deno.test("a deletion that a pull cannot store is due, and hides the stored file", () => {
  const server = catchingUp("C");
  server.held.add("write");
  page(server, "C", { records: [tombstoneOf("a", newer)] });
  server.finish(last(server.jobs("write")), { outcome: "full" });
  kill(server, "C");
  server.advance(restartMsMax + writeTimeoutMs);
  assertEquals([server.node.privateDue.names, get(server, "a")], [["a"], 404]);
});

Deno.test("a refused write is in the log before its report is sent", () => {
  const types = withRefusedEdit().effects.map((effect) => effect.type === "send" ? effect.message.type : effect.type);
  assert(types.includes("log") && types.lastIndexOf("log") < types.lastIndexOf("REPORT"));
});

for (const [outcome, lack, status] of [["stored", 1, 503], [undefined, 1, 503], ["failed", 0, 200]] as const) {
  Deno.test(`a lone server answers ${status} for a refused edit whose outcome is ${outcome ?? "open"}`, () => {
    const server = withRefusedEdit();
    if (outcome !== undefined) tellOutcome(server, outcome);
    kill(server, "C");
    assertEquals(server.own?.status, "alive");
    for (const one of [server, restarted(server)]) {
      assertEquals([lackOf(one), get(one, "a")], [`${lack} named`, status]);
    }
  });
}

Deno.test("the names are not all after an older release has run", () => {
  const server = withRefusedEdit();
  kill(server, "C");
  const again = restarted(server, { laterRuns: 1 });
  assertEquals([lackOf(again), get(again, "a")], ["1 unnamed", 503]);
});

Deno.test("a server that has restarted alone catches up when the holder of its due files returns", () => {
  const server = withRefusedEdit();
  kill(server, "C");
  const again = restarted(server);
  again.advance(restartMsMax + writeTimeoutMs);
  const status = () => again.node.members.find(({ id }) => id === idOf("A"))?.status;
  assertEquals(status(), "alive");
  again.answering.add("C");
  again.learn("C", memberOf("C", { incarnation: 5, status: "joining" }));
  assertEquals(status(), "joining");
});

Deno.test("a conditional write is judged against the due record, and ends the lack", () => {
  const server = withRefusedEdit();
  kill(server, "C");
  server.disk.full = false;
  const put = (replaces: string) => server.answerTo(server.ask({ ...putOf("a", "mine"), replaces }))?.status;
  assertEquals([put(older), put(newer), get(server, "a"), lackOf(server)], [412, 200, 200, "0 named"]);
  assertEquals(last(server.effectsOf("log")).entries, []);
});

Deno.test("a due file that its only holder has lost is dropped", () => {
  const server = withRefusedEdit();
  tellOutcome(server, "stored");
  server.advance(writeTimeoutMs);
  page(server, "C", { records: [edited("b")] });
  assertEquals(server.node.privateDue.names, ["b"]);
});

Deno.test("a due file of a member that is gone outlasts the list of another one", () => {
  const server = catchingUp("B", "C");
  page(server, "C", { records: [edited("a")] });
  kill(server, "C");
  const { sequence } = last(server.sent("COMPARE", "B"));
  server.hear({ type: "PAGE", ...envelope("B"), sequence, records: [], compared: [idOf("C")] });
  assertEquals([server.own?.status, lackOf(server), get(server, "a")], ["alive", "1 named", 503]);
});

Deno.test("a full server knows which due files a live member lacks, too", () => {
  const server = catchingUp("B", "C");
  server.disk.full = true;
  page(server, "C", { records: [edited("a"), edited("b")] });
  for (const fetch of server.jobs("fetch")) server.fetched(fetch, false);
  page(server, "B", { records: [edited("b")] });
  const reach = () => ["a", "b"].map((name) => server.node.isOutOfReach(name));
  assertEquals([reach(), server.node.knowsAllNamesAt(server.now)], [[false, false], true]);
  kill(server, "C");
  assertEquals(reach(), [true, false]);
});

Deno.test("the stored file counts again when the owner gives the due one up, until its holder returns", () => {
  const server = withRefusedEdit();
  kill(server, "C");
  server.step({ type: "giveUpDue" });
  assertEquals([lackOf(server), get(server, "a"), server.node.goneHoldersOfDue], ["1 unnamed", 200, []]);
  server.answering.add("C");
  server.learn("C", memberOf("C", { incarnation: 5 }));
  server.advance(restartMsMax + writeTimeoutMs);
  page(server, "C", { records: [edited("a")] });
  kill(server, "C");
  assertEquals(server.node.privateDue.names, ["a"]);
});

/** The same server has refused a change with more new files than may be due. */
function pastTheBound(): Server {
  const server = withRefusedEdit();
  const records = Array.from({ length: privateDueMax }, (_, n) => ({ ...edited("a"), name: `photo ${n}` }));
  server.listCheck = { changed: [], records };
  const change = recordOf("_ring/change", "list", { stamp: stampAt(3, "C") });
  forward(server, write(server, change), { circle: circleOf("C", { sequence: 2 }), body: bodyOf("list") });
  return server;
}

Deno.test("past the bound, the holder is unknown, and an edit takes the place of a new name", () => {
  const server = pastTheBound();
  assertEquals([server.node.privateDue.size, server.node.knowsNamesAt(idOf("C"))], [privateDueMax, false]);
  server.disk.full = false;
  server.disk.add(recordOf("b", "old", { stamp: older }));
  server.disk.full = true;
  const edit = recordOf("b", "new b", { stamp: stampAt(4, "C") });
  forward(server, write(server, edit), { circle: circleOf("C", { sequence: 3 }), body: bodyOf("new b") });
  kill(server, "C");
  assertEquals([server.node.privateDue.size, get(server, "a"), get(server, "b")], [privateDueMax, 503, 503]);
});

Deno.test("a missing file whose body is on the disk is stored, also if its outcome is open", () => {
  const server = withRefusedEdit();
  kill(server, "C");
  server.disk.full = false;
  server.disk.add(recordOf("staged", "new a"));
  server.step({ type: "storeDue", name: "a" });
  assertEquals([lackOf(server), get(server, "a")], ["0 named", 200]);
});

/** Answers the last COMPARE of a server. */
function answer(server: Server, from: Name, fields: Partial<Page>): void {
  const { sequence } = last(server.sent("COMPARE", from));
  server.hear({ type: "PAGE", ...envelope(from), sequence, records: [], ...fields });
}

/** Server A with the older `a`, which has the list of B. That knows the names of two files of C, which is dead. */
function besideFullServer(): Server {
  const server = returning(memberOf("B"), memberOf("C", { status: "dead" }));
  server.disk.add(recordOf("a", "old", { stamp: older }));
  answer(server, "B", { lacks: [{ id: idOf("C"), files: 2 }], named: [idOf("C")] });
  return server;
}

Deno.test("a list ends with the due records of its source, page by page", () => {
  const server = besideFullServer();
  assertEquals([last(server.sent("COMPARE")).due, lackOf(server)], [true, "1 unnamed"]);
  answer(server, "B", { due: [{ name: "a", confirmed: edited("a") }], named: [idOf("C")], next: "a" });
  const open = { name: "b", unconfirmed: [{ record: edited("b"), holders: [idOf("A"), idOf("C")] }] };
  answer(server, "B", { due: [open], named: [idOf("C")] });
  assertEquals([server.own?.status, server.node.known.isUnconfirmed("b")], ["alive", true]);
  kill(server, "B");
  for (const one of [server, restarted(server)]) {
    assertEquals([lackOf(one), get(one, "a"), get(one, "b"), get(one, "c")], ["2 named", 503, 503, 404]);
  }
});

Deno.test("the holder stays unknown if the source loses its names, or dies, between two pages of due records", () => {
  const [lost, broken] = [besideFullServer(), besideFullServer()];
  answer(lost, "B", { due: [{ name: "a", confirmed: edited("a") }], named: [] });
  kill(broken, "B");
  assertEquals([lackOf(lost), lackOf(broken)], ["1 unnamed", "1 unnamed"]);
});

Deno.test("a page is ignored if one of its due records has an impossible stamp", () => {
  const server = besideFullServer();
  const confirmed = { ...edited("a"), stamp: "f".repeat(12) + newer.slice(12) };
  answer(server, "B", { due: [{ name: "a", confirmed }], named: [idOf("C")] });
  assertEquals(server.node.privateDue.names, []);
});

Deno.test("a server sends all its due records to a member that asks for them", () => {
  const server = pastTheBound();
  server.learn("B", memberOf("B", { status: "joining" }));
  const names = new Set<string>();
  for (let after: string | undefined = "", sequence = 1; after !== undefined; sequence++) {
    const member = memberOf("B", { status: "joining" });
    server.hear({ type: "COMPARE", ...envelope("B"), sequence, member, digests: "", after, due: true });
    const { due = [], next }: Page = last(server.sent("PAGE"));
    for (const { name } of due) names.add(name);
    after = next;
  }
  assertEquals(names.size, privateDueMax);
});

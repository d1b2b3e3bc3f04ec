/** One absent server is one problem, and only `ring forget` gives its files up. */
import { assert, assertEquals, assertMatch, assertNotMatch } from "@std/assert";
import type { Code } from "../../lib/protocol/codes.ts";
import type { ListedMirror } from "../../lib/protocol/internal_files/mirror_list.ts";
import type { Health } from "../../lib/protocol/requests.ts";
import { areAllGivenUp, idForGivingUp } from "../../lib/status/given_up.ts";
import { describeState } from "../../lib/status/state.ts";
import { type Difference, healthWith, memberOf } from "./seen_servers.ts";

const since = {};
const holderOf = (id: string) => ({ id, incarnation: 1, files: 12 });
const lacksOf = (...ids: string[]) => ({ isComplete: false, uncompared: ids, lacking: 12, onlyAt: ids.map(holderOf) });
const lacking = { count: 11, folders: [{ name: "videos/", count: 11 }] };
const small: Difference = { completeness: lacksOf("b"), condition: { since, lacking } };
const dead: Difference = { status: "dead" };

function titlesOf({ problems }: Health): string[] {
  return problems.map(({ kind, title }) => `${kind} ${title}`);
}

function mirrorWith(codes: readonly Code[], stuckCount = codes.length): ListedMirror {
  const stuck = codes.map((code, index) => ({ name: `${index}.mp4`, reason: "", code }));
  return { machine: "laptop", path: "/v", folder: "videos/", state: "stuck", waiting: 0, seenAt: 0, stuck, stuckCount };
}

const [held, wanted] = ["onlyInMirror", "missing"] as const;

Deno.test("a server with the only copies is one problem, which names the folders, and advises to forget it last", () => {
  const health = healthWith({ a: small, b: dead });
  assertEquals(titlesOf(health), ["gone b:4043 does not answer: 11 files are missing"]);
  assertEquals(health.servers[0]?.text, "11 files are missing");
  assertMatch(
    health.problems[0]?.steps.join("\n") ?? "",
    /start the server.*\n.*restore \/ --lost.*\n.*will delete.*forget b`$/,
  );
  const servers = [{ name: "a", address: "a:4043", isOwn: true, state: "alive", equality: "equal" } as const];
  assertEquals(describeState({ servers, health }).names, ["11 files in videos/"]);
});

Deno.test("without the names, the status gives no number", () => {
  const health = healthWith({ a: { completeness: lacksOf("b"), isPartial: true }, b: dead });
  assertEquals(titlesOf(health), ["gone b:4043 does not answer: an unknown number of files is missing"]);
  assertNotMatch(JSON.stringify([health.problems[0]?.risk, health.servers]), /about|12/i);
});

Deno.test("the problem also has the files of the site, the quorum, and a server that waits", () => {
  const condition = { since, lacking, minCopies: 2, unserved: { count: 1, names: ["www/a.mp4"] } };
  const health = healthWith({ a: { ...small, condition }, b: { status: "left" } });
  assertEquals(titlesOf(health), ["gone b:4043 was stopped: 12 files are missing"]);
  assertMatch(health.problems[0]?.risk ?? "", /Visitors get 503.*--min-copies 2/);
  assertEquals(health.problems[0]?.names, ["www/a.mp4"]);
  const { problems } = healthWith({
    a: { completeness: { isComplete: false, uncompared: ["b"], awaited: ["b"] }, rotates: true },
    b: dead,
  });
  assertEquals(problems.length, 1);
  assertMatch(problems[0]?.risk ?? "", /a:4043 has started alone.*503/);
});

Deno.test("a mirror or a backup is a further problem only if it fails by itself", () => {
  const backup = { machine: "nas", path: "/b", triedAt: Date.now() };
  const cases = [
    [{ mirrors: [mirrorWith([held, wanted])] }, 1],
    [{ mirrors: [mirrorWith([held, wanted], 11)] }, 1],
    [{ mirrors: [mirrorWith([held, wanted], 12)] }, 2],
    [{ mirrors: [mirrorWith([held, "permissionDenied"])] }, 2],
    [{ backups: [{ ...backup, failure: "reworded", code: "backupIncomplete" }] }, 1],
    // A backup of 2.0.0 sends no code.
    [{ backups: [{ ...backup, failure: "files of the ring are missing" }] }, 1],
    [{ backups: [{ ...backup, failure: "no space left" }] }, 2],
  ] as const;
  for (const [facts, count] of cases) {
    assertEquals(healthWith({ a: small, b: dead }, facts).problems.length, count, JSON.stringify(facts));
  }
  assertEquals(healthWith({ a: {} }, cases[4][0]).problems.map(({ kind }) => kind), ["backup"]);
});

Deno.test("only a running mirror that has a missing file is named as its holder", () => {
  const namesWith = (mirror: ListedMirror) =>
    healthWith({ a: small, b: dead }, { mirrors: [mirror] }).problems[0]?.names;
  assertEquals(namesWith(mirrorWith([held])), ["a copy is in laptop:/v"]);
  assertEquals(namesWith(mirrorWith([wanted])), undefined);
  assertEquals(namesWith({ ...mirrorWith([held]), state: "away", seenAt: Date.now() }), undefined);
});

Deno.test("a dismissal silences the files of a forgotten server, and the notes of ring forget give them up", () => {
  const [lacks, members] = [lacksOf("b"), [memberOf("a")]];
  const { id } = healthWith({ a: small }).problems[0] ?? {};
  const silenced = (other: string) => other === id;
  assertEquals(healthWith({ a: small }, { isDismissed: silenced }).dismissed, 1);
  assert(!areAllGivenUp(lacks, { members, isDismissed: silenced }));
  const isDismissed = (other: string) => other === idForGivingUp("b", lacks);
  assert(areAllGivenUp(lacks, { members, isDismissed }));
  const { problems, dismissed, copies } = healthWith({ a: small }, { isDismissed });
  assertEquals([problems, dismissed, copies], [[], 0, 1]);
  assert(!areAllGivenUp(lacksOf("b", "c"), { members, isDismissed }));
});

Deno.test("the IDs that give files up are those of release 1.4.0", () => {
  assertEquals([lacksOf("b"), { uncompared: ["b"] }].map((lacks) => idForGivingUp("b", lacks)), [
    "89e86cb2",
    "7857b7cf",
  ]);
  const isDismissed = (id: string) => ["3097433d", idForGivingUp("d", lacksOf("d"))].includes(id);
  assert(areAllGivenUp(lacksOf("b", "c"), { members: [], isDismissed }));
  assert(areAllGivenUp(lacksOf("b", "c", "d"), { members: [], isDismissed }));
});

Deno.test("giving files up does not hold for a later absence of the same server", () => {
  const lacks = lacksOf("b");
  const later = { ...lacks, onlyAt: [{ id: "b", incarnation: 99, files: 1 }] };
  assert(!areAllGivenUp(later, { members: [], isDismissed: (id) => id === idForGivingUp("b", lacks) }));
});

Deno.test("the advice for a full server fits its quota, and blames no small protected file", () => {
  const stepsWith = (facts: { hasQuota?: true; protectedBytes?: number }) => {
    const condition = { since, room: { freeBytes: 0, bytesInAll: 10e6 }, ...facts };
    return healthWith({ a: { readOnly: true, condition }, b: { bytes: 24e6 } }).problems[0]?.steps.join() ?? "";
  };
  assertMatch(stepsWith({ hasQuota: true }), /--max-bytes 50MB/);
  assertNotMatch(stepsWith({ protectedBytes: 393 }), /--max-bytes|protects/);
  assertMatch(stepsWith({ protectedBytes: 3e6 }), /protects 3 MB/);
});

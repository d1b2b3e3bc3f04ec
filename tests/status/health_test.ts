/** The health of a ring, from facts. */
import { assert, assertEquals, assertMatch, assertNotEquals } from "@std/assert";
import { lostFilesMax, problemKinds, problemsMax } from "../../lib/protocol/health.ts";
import { describeWell } from "../../lib/status/problems.ts";
import { type Difference, healthWith } from "./seen_servers.ts";

const now = Date.UTC(2026, 11, 24);
const dayMs = 86_400_000;
const since = {};
const lacks = (id: string, lacking: number) => ({ isComplete: false, uncompared: [id], lacking });
const lost = { since: 5, lastAt: 9, count: 30, names: ["tax/2025.pdf"] };

/**
 * The difference of the second server, the kind and the title of its problem, and the copies of the least safe file.
 */
const cases: readonly (readonly [Difference, string, string, number | undefined])[] = [
  [{ status: "dead" }, "gone", "b:4043 does not answer", 1],
  [{ status: "dead", isCutOff: true }, "gone", "The other servers cannot connect to b:4043", 1],
  [{ status: "left" }, "left", "b:4043 was stopped", 1],
  [
    { files: 393, condition: { since: { behind: 1 }, progress: { files: 393, ms: 393_000 } } },
    "behind",
    "b:4043 is catching up, 393 of 600 files, about 4 min left",
    1,
  ],
  [{ completeness: lacks("a", 0) }, "behind", "b:4043 is catching up", 1],
  [{ condition: { since, isRepairing: true } }, "behind", "b:4043 is repairing damaged files", 1],
  [{ completeness: lacks("z", 7) }, "missing", "A server is forgotten: 7 files are missing", 1],
  [{ condition: { since, lost } }, "lost", "b:4043 has lost 30 files", 1],
  [
    { condition: { since, failingMounts: { since: 1, count: 1, names: ["films/"] } } },
    "mount",
    "b:4043 cannot use the store of 1 mounted folder",
    2,
  ],
  [{ readOnly: true }, "full", "b:4043 is full, and takes no new files", 2],
  [
    { condition: { since, clock: { seconds: 7200, side: "behind" } } },
    "clock",
    "The clock of b:4043 is 2 h 0 min behind the others",
    2,
  ],
  [
    { condition: { since, webhook: { state: "failing" } } },
    "webhook",
    "The webhook of b:4043 does not accept messages",
    2,
  ],
  [{ condition: { since, room: { freeBytes: 4, bytesInAll: 100 } } }, "room", "b:4043 is almost full", 2],
  [{ condition: { since, minCopies: 3 } }, "copies", "Fewer than 3 servers are live", 2],
  [{ without: "a" }, "apart", "b:4043 cannot reach a:4043", 2],
  [
    { condition: { since, rebuiltAt: 1 } },
    "rebuilt",
    "The database of b:4043 was damaged, and was rebuilt from what was left",
    2,
  ],
  [
    { condition: { since, assumedFlags: ["append-only", "keep-versions"] } },
    "flags",
    "b:4043 is append-only, and keeps more older versions than it may need to, as its flags.json was damaged",
    2,
  ],
  [{ condition: { since, certificate: { hosts: "a.org" } } }, "certificate", "There is no certificate for a.org", 2],
  [
    { condition: { since, certificate: { hosts: "a.org", until: now - 1.5 * dayMs } } },
    "certificate",
    "The certificate of a.org expired on 22 Dec 2026",
    2,
  ],
  [
    { condition: { since, closedPort: { port: 443, cause: "taken" } } },
    "listen",
    "b:4043 cannot open port 443 for the ring's domains",
    2,
  ],
  [{ condition: { since, port: { usual: 8043, used: 8044 } } }, "port", "b:4043 uses port 8044 instead of 8043", 2],
  [
    { condition: { since, dropped: { since: now - 9 * dayMs, lastAt: now - 9 * dayMs, count: 1, names: ["a.jpg"] } } },
    "dropped",
    "b:4043 has evicted 1 deleted file early to free disk space",
    2,
  ],
];

Deno.test("all is well if every server says that it has everything", () => {
  const health = healthWith({ a: {}, b: {}, c: { dropped: { versions: 1, bytes: 1, lastAt: now - dayMs } } }, { now });
  assertEquals([health.problems, health.copies], [[], 3]);
  assertEquals(describeWell(health), "All is well: every file is on all 3 servers.");
  assertMatch(describeWell(healthWith({ a: {} })), /no file has a second copy/);
});

Deno.test("each fact of a server is one problem, with a risk and something to do", () => {
  for (const [b, kind, title, copies] of cases) {
    const health = healthWith({ a: {}, b }, { now });
    assertEquals([health.problems.map((one) => [one.kind, one.title]), health.copies], [[[kind, title]], copies]);
    assert(health.problems.every(({ risk, steps }) => risk.endsWith(".") && steps.length > 0), title);
  }
  const testedElsewhere = ["closed", "domain", "headers", "merge", "unserved", "unsaved"];
  const played = new Set([...cases.map(([, kind]) => kind), "backup", "mirror", "unwatched", ...testedElsewhere]);
  assertEquals(played, new Set(problemKinds));
});

Deno.test("a server that the others cannot connect to has that one problem, and says whether it serves", () => {
  const riskWith = (condition: NonNullable<Difference["condition"]>) => {
    const a = { without: "a", condition, completeness: lacks("b", 0) };
    const { problems, copies } = healthWith({ a, b: { without: "a" } });
    assertEquals([problems.map(({ title }) => title), copies], [["The other servers cannot connect to a:4043"], 1]);
    assertMatch(problems[0]?.steps[0] ?? "", /^Open TCP port 4043/);
    return problems[0]?.risk ?? "";
  };
  assertMatch(riskWith({ since }), /^It serves its visitors/);
  assertMatch(riskWith({ since: { behind: 1 } }), /^Its visitors get errors/);
});

Deno.test("a site port that was never reached is a note, and no problem", () => {
  const condition = { since, neverReached: [{ server: "b", port: 443 }] };
  const { problems, servers } = healthWith({ a: { condition }, b: {} }, { hasSite: true });
  assertEquals([problems, servers.map(({ unreachedPort }) => unreachedPort)], [[], [undefined, 443]]);
});

Deno.test("when a server dies, the other one has every file only if it says so", () => {
  const riskWith = (a: Difference) => {
    const { problems, copies } = healthWith({ a, b: { status: "dead" } });
    return [problems.find(({ kind }) => kind === "gone")?.risk, copies];
  };
  const only = "Some files may be only on that server. a:4043:";
  assertEquals(riskWith({}), ["a:4043 has every file, and is the only full copy.", 1]);
  assertEquals(riskWith({ files: 393, completeness: lacks("b", 207) })[1], 0);
  assertEquals(riskWith({ condition: { since, lost } }), [`${only} has lost 30 files.`, 0]);
  assertEquals(riskWith({ completeness: lacks("b", 0) }), [
    `${only} cannot know whether files are missing.`,
    undefined,
  ]);
});

Deno.test("a server that is not admitted is not told to start", () => {
  const [problem] = healthWith({ a: {}, b: { status: "dead", distrust: "it has another secret" } }).problems;
  assertMatch(problem?.steps[0] ?? "", /rejects it: it has another secret/);
});

Deno.test("servers that are each whole, but differ, are a problem", () => {
  assertEquals(healthWith({ a: {}, b: {} }, { areDifferent: true }).problems.map(({ kind }) => kind), ["behind"]);
});

Deno.test("a certificate that all servers share is one problem", () => {
  const server = { condition: { since, certificate: { hosts: "a.org", until: now + dayMs } } };
  assertEquals(healthWith({ a: server, b: server }, { now }).problems.length, 1);
});

Deno.test("the advice for a certificate names DNS only if the authority did not find the ring", () => {
  const cases = [[{ failure: "x" }, true], [{ failure: "x", cause: "ring" }, false], [
    { failure: "x", cause: "authority" },
    false,
  ], [{}, false]] as const;
  for (const [facts, namesDns] of cases) {
    const condition = { since, certificate: { hosts: "a.org", ...facts } };
    const { problems } = healthWith({ a: { condition } }, { now });
    assertEquals(problems.map(({ steps }) => steps.join().includes("DNS")), [namesDns], JSON.stringify(facts));
  }
});

Deno.test("each certificate of a server is a problem of its own, so that dismissing one hides no other", () => {
  const condition = {
    since,
    certificate: { hosts: "a.org" },
    moreCertificates: [{ hosts: "b.org", until: now + dayMs }],
  };
  assertEquals(new Set(healthWith({ a: { condition } }, { now }).problems.map(({ id }) => id)).size, 2);
});

Deno.test("only the field `names` has names of files and folders", () => {
  const source = { machine: "nas", path: "/tax" };
  const stuck = [{ name: "tax.pdf", reason: "tax.pdf is locked" }];
  const { problems } = healthWith({ a: { condition: { since, lost } } }, {
    now,
    backups: [{ ...source, triedAt: now, failure: "tax.txt is in the way" }],
    mirrors: [{ ...source, folder: "tax/", state: "stuck", waiting: 0, stuck, stuckCount: 1, seenAt: now }],
  });
  assertEquals(problems.map(({ kind }) => kind), ["lost", "backup", "mirror"]);
  for (const { names, ...rest } of problems) {
    assertEquals([/tax/.test(String(names)), /tax/.test(JSON.stringify(rest))], [true, false]);
  }
});

Deno.test("a dismissed problem returns when it gets worse, and a server that is gone cannot be dismissed", () => {
  const ring = (lastAt: number) => ({ a: { condition: { since, lost: { ...lost, lastAt } } } });
  const id = healthWith(ring(9)).problems[0]?.id;
  assertNotEquals(id, undefined);
  const isDismissed = (other: string) => other === id;
  const health = healthWith(ring(9), { isDismissed });
  assertEquals(describeWell(health), "All is well, apart from 1 problem that you have dismissed.");
  assertEquals([health.problems.length, healthWith(ring(10), { isDismissed }).problems.length], [0, 1]);
  assertEquals(healthWith({ a: {}, b: { status: "left" } }, { isDismissed: () => true }).problems.length, 1);
});

Deno.test("the count of lost files, and the list of problems, are bounded", () => {
  const gone = Array.from({ length: problemsMax }, (_, index) => [`s${index}`, { status: "dead" }]);
  const a = { condition: { since, lost: { ...lost, count: lostFilesMax } } };
  const { problems } = healthWith({ a, ...Object.fromEntries(gone) });
  assertEquals([problems.length, problems[0]?.title], [problemsMax, "a:4043 has lost at least 1,024 files"]);
});

Deno.test("a server that went while this one was off may be rebooting, but is gone if it has the only copies", () => {
  const kindWith = (lacking: number) =>
    healthWith({ a: { completeness: lacks("b", lacking) }, b: { status: "dead", isUnmet: true } }).problems[0]?.kind;
  assertEquals([kindWith(0), kindWith(207)], ["left", "gone"]);
});

Deno.test("the only server with --notify is a problem, unless it is alone, or another one may have that flag", () => {
  const on: Difference = { condition: { since, webhook: { state: "working" } } };
  const off: Difference = { condition: { since, webhook: { state: "none" } } };
  const unwatchedIn = (ring: Record<string, Difference>) =>
    healthWith(ring).problems.filter(({ kind }) => kind === "unwatched").map(({ server }) => server);
  assertEquals(unwatchedIn({ a: off, b: on, c: off }), ["b"]);
  assertEquals(unwatchedIn({ a: on }), []);
  for (const c of [on, {}, { status: "dead" }] as const) assertEquals(unwatchedIn({ a: on, b: off, c }), []);
  for (const b of [off, {}]) assertEquals(unwatchedIn({ a: off, b }), []);
});

Deno.test("a disk is almost full if files leave less than a twentieth, or other programs also less than 5 GB", () => {
  const gigabytes = [[940, 60, 1000, 0], [960, 40, 1000, 1], [10, 40, 1000, 0], [10, 4, 1000, 1], [
    1,
    4,
    16,
    0,
  ]] as const;
  for (const [files, free, all, count] of gigabytes) {
    const room = { freeBytes: free * 1e9, bytesInAll: all * 1e9 };
    assertEquals(healthWith({ a: { bytes: files * 1e9, condition: { since, room } } }).problems.length, count);
  }
});

Deno.test("a mirror that is away is a problem after two weeks, or with a former secret, or without its folder", () => {
  const away = { machine: "pc", path: "/a", folder: "", state: "away", waiting: 0, stuck: [], stuckCount: 0 } as const;
  const mirrors = [
    [{ seenAt: now - 13 * dayMs, secretMark: "new" }, undefined],
    [{ seenAt: now }, undefined],
    [{ seenAt: now - 15 * dayMs }, "The mirror on pc has not connected for 15 days"],
    [{ seenAt: now, secretMark: "old" }, "The mirror on pc has not connected since the secret was changed"],
    [{ seenAt: now, folderGoneAt: now }, "The folder of the mirror on pc is gone"],
  ] as const;
  for (const [fields, title] of mirrors) {
    const { problems } = healthWith({ a: {} }, { now, secretMarks: ["new"], mirrors: [{ ...away, ...fields }] });
    assertEquals(problems[0]?.title, title);
  }
});

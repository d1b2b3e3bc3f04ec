/** The sentences of all problems: the manual has their words, and their advice fits each way to start a server. */
import { assert, assertEquals, assertMatch, assertNotMatch } from "@std/assert";
import { problemKinds } from "../../lib/protocol/health.ts";
import type { ListedMirror } from "../../lib/protocol/internal_files/mirror_list.ts";
import type { Condition, Problem } from "../../lib/protocol/requests.ts";
import { hideAddress } from "../../lib/ring/address.ts";
import { stampZero } from "../../lib/ring/stamp.ts";
import { readPage } from "../support/manual_pages.ts";
import { needs } from "../support/permission.ts";
import { type Difference, healthWith, memberOf } from "./seen_servers.ts";

const dayMs = 86_400_000;
const now = 30 * dayMs;

const mirror: ListedMirror = {
  machine: "laptop",
  path: "/a",
  folder: "",
  state: "away",
  waiting: 0,
  stuck: [],
  stuckCount: 0,
  seenAt: 0,
};
const backup = { machine: "nas", path: "/b", triedAt: 0, doneAt: 0, periodMs: dayMs };
const lacking = { isComplete: false, uncompared: ["c"], lacking: 7, onlyAt: [{ id: "c", incarnation: 1, files: 7 }] };

const conditions: readonly Partial<Condition>[] = [
  { lost: { since: 0, lastAt: 0, count: 1, names: ["a"] } },
  { unserved: { count: 1, names: ["a"] }, hasUnsavedRecords: true },
  { failingMounts: { since: 0, count: 1, names: ["a/"] } },
  { clock: { seconds: 90, side: "behind" }, minCopies: 3, rebuiltAt: 0, assumedFlags: ["append-only"] },
  { certificate: { hosts: "a.org" } },
  { certificate: { hosts: "a.org", failure: "No route" } },
  { certificate: { hosts: "a.org", until: 0, failure: "Refused", cause: "authority" } },
  { certificate: { hosts: "a.org", until: now + dayMs } },
  ...(["taken", "forbidden", "other"] as const).map((cause) => ({ closedPort: { port: 443, cause } })),
  { port: { usual: 8043, used: 8044 } },
  { webhook: { state: "failing", failure: "status 404" } },
  { room: { freeBytes: 1, bytesInAll: 1000 } },
  { room: { freeBytes: 900, bytesInAll: 1000 }, protectedBytes: 600, blocksUploads: true },
  { dropped: { since: 0, lastAt: 0, count: 1, names: ["a"] } },
  { since: { behind: 0 } },
  { isRepairing: true },
  { siteLooks: [{ server: "a", port: 8043, dismissals: 0, isOpen: false, closedSince: 0 }] },
];

const differences: readonly Difference[] = [
  ...conditions.map((condition) => ({ condition: { since: {}, ...condition } })),
  { status: "dead" },
  { status: "dead", isUnmet: true },
  { status: "left" },
  { readOnly: true },
  { readOnly: true, condition: { since: {}, siteReserveBytes: 1000 } },
  { condition: { since: { full: 0 } } },
  { without: "a" },
  { completeness: { isComplete: false, uncompared: ["z"], lacking: 7 } },
  { dropped: { versions: 2, bytes: 10, lastAt: now } },
];

/** A ring in which only the second server knows that the third one is too old. */
const withTooOld: Readonly<Record<string, Difference>> = {
  a: {},
  b: { members: [memberOf("a"), memberOf("b"), { ...memberOf("c", "dead"), version: "1.2.0" }] },
  c: { status: "dead" },
};

/** A problem with each title that the status has. */
function allProblems(): Problem[] {
  const a: Difference = { condition: { since: {}, webhook: { state: "none" } } };
  const named = { since: {}, lacking: { count: 7, folders: [] } };
  return [
    ...differences.map((b) => healthWith({ a, b }, { now })),
    healthWith({ b: { completeness: lacking }, c: { status: "dead" } }),
    healthWith({ b: { completeness: lacking, condition: named }, c: { status: "dead" } }),
    healthWith(withTooOld),
    healthWith({ a, b: { status: "dead", isCutOff: true } }),
    healthWith({ a: { without: "a" }, b: { without: "a" } }),
    healthWith({ a, b: {} }, { areDifferent: true }),
    healthWith({ a }, { mixedSites: [{ folder: "www/", since: 0 }], lockedFiles: [{ name: "a", stamp: stampZero }] }),
    healthWith({ a }, { domains: [{ name: "a.org", folder: "a/", isClosed: true }] }),
    healthWith({ a }, { flawedHeaders: [{ name: "_headers", since: 0, reason: "line 1", closesAll: true }] }),
    ...[{}, { state: "stuck", stuckCount: 1 } as const, { folderGoneAt: 0 }, { secretMark: "old" }].map((fields) =>
      healthWith({ a }, { now, mirrors: [{ ...mirror, ...fields }], secretMarks: ["new"] })
    ),
    ...[{}, { triedAt: now, failure: "no disk" }, { triedAt: now, failure: "many deletions", held: "2026" }].map((
      fields,
    ) => healthWith({ a }, { now, backups: [{ ...backup, doneAt: fields.triedAt ?? 0, ...fields }] })),
  ].flatMap(({ problems }) => problems);
}

Deno.test("the manual's table has the words of each problem, and no others", needs("read"), () => {
  const problems = allProblems();
  const page = readPage("docs/reference/monitoring.md");
  for (const kind of problemKinds) {
    const [, cell = ""] = new RegExp(`^\\| \`${kind}\` +\\|([^|]*)`, "m").exec(page) ?? [];
    const quotes = [...cell.matchAll(/`([^`]+)`/g)].map(([, quote = ""]) => quote).filter((one) => one.includes(" "));
    const titles = problems.filter((problem) => problem.kind === kind).map(({ title }) => title);
    assert(titles.length > 0, `This test needs an example of the problem ${kind}`);
    assertEquals(titles.filter((title) => !quotes.some((quote) => title.includes(quote))), [], `${kind}: not quoted`);
    assertEquals(quotes.filter((quote) => !titles.some((title) => title.includes(quote))), [], `${kind}: never said`);
  }
});

Deno.test("a server that is too old is to be upgraded, and not forgotten", () => {
  const [problem] = healthWith(withTooOld).problems;
  assertEquals(problem?.title, "c:4043 runs ring 1.2.0, which is too old");
  assertNotMatch(problem?.steps.join() ?? "", /forget/);
});

Deno.test("a command for a service is advised only on the condition that there is one", () => {
  const gone = healthWith({ a: {}, b: { status: "dead", goneSince: 0 } }, { now }).problems;
  const steps = [...allProblems(), ...gone].flatMap(({ steps }) => steps);
  const forServices = steps.filter((step) => /systemctl|journalctl|ring service/.test(step))
    // This step makes one.
    .filter((step) => !step.startsWith("Run the server as a service"));
  assert(forServices.length > 10);
  for (const step of forServices) assertMatch(step, /(For|If it is) a service\b[^`]*`[^`]+`$/);
});

Deno.test("if the only reachable server may have moved, both sides name --join at once, and no internal address", () => {
  const address = hideAddress("192.168.1.10:4043", "c2f54653");
  const textOf = (ring: Record<string, Difference>) => JSON.stringify(healthWith(ring));
  const atHome = textOf({ home: { address }, rented: { status: "dead" } });
  assertMatch(atHome, /If it has a new IP address, .* start each other server once with `--join`/);
  const atRented = textOf({ rented: {}, home: { address, status: "dead" } });
  assertMatch(atRented, /new secret or address, start that server once with `--join`/);
  assertNotMatch(atHome + atRented, /\.hidden/);
  assertNotMatch(textOf({ a: {}, home: { address }, rented: { status: "dead" } }), /--join/);
});
